//! Identities from the command line: the authority, the policy, revocation, and `tidings run`.
#![cfg(unix)]

mod mistakes;
mod rules;

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::{Value, json};

use crate::support::blocking::block_on;
use crate::support::cluster;
use crate::support::polling::{eventually, poll};
use crate::support::process::{ANY_PORT, Process, node, output, tidings};
use crate::support::request::request;

/// A folder with the authority `ca`, in which commands run. Each identity has the folder of its own name.
struct Site(tempfile::TempDir);

struct SiteAgent {
    process: Process,
    addr: String,
    http: String,
    dns: String,
}

impl Site {
    fn with(identities: &[&str]) -> Self {
        let site = Self(tempfile::tempdir().expect("a temporary folder"));
        site.ok(&format!("ca init --cluster {} --dir ca", cluster()));
        identities.iter().for_each(|identity| site.issue(identity, "ca"));
        site
    }

    fn issue(&self, identity: &str, authority: &str) {
        let (_, name) = identity.split_once('/').expect("it has a kind");
        self.ok(&format!("ca issue {identity} --dir {authority} --out {name}"));
    }

    fn run(&self, line: &str) -> (Option<i32>, String) {
        let (code, out, errors) = output(tidings(&[]).args(line.split_whitespace()).current_dir(&self.0));
        (code, out + &errors)
    }

    #[track_caller]
    fn ok(&self, line: &str) -> String {
        self.ends(line, 0, "")
    }

    #[track_caller]
    fn ends(&self, line: &str, code: i32, wanted: &str) -> String {
        let (found, text) = self.run(line);
        assert!(found == Some(code) && text.contains(wanted), "{line}: {found:?} {text}");
        text
    }

    fn until(&self, line: &str, wanted: &str) {
        block_on(poll(async || {
            let (_, text) = self.run(line);
            if text.contains(wanted) { Ok(()) } else { Err(text) }
        }));
    }

    fn agent(&self, name: &str, options: &str) -> SiteAgent {
        let mut command = node(name, &options.split_whitespace().collect::<Vec<_>>());
        let process = Process::start(
            command.args(["--http", ANY_PORT, "--dns", ANY_PORT]).current_dir(&self.0).stdin(Stdio::piped()),
        );
        let ready = process.until("ready", |_| true);
        let [addr, http, dns] = ["addr", "http", "dns"].map(|key| ready[key].as_str().expect("an address").to_owned());
        SiteAgent { process, addr, http, dns }
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).expect("it can be read")
    }

    fn write(&self, file: &str, content: impl AsRef<[u8]>) {
        let path = self.0.path().join(file);
        fs::write(&path, content).expect("it can be written");
        fs::set_permissions(path, fs::Permissions::from_mode(0o600)).expect("it is ours");
    }
}

impl SiteAgent {
    fn ask(&self, command: &str) -> String {
        format!("{command} --api {}", self.http)
    }

    fn send(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let (status, text) = request(&self.http, method, path, "", body).expect("an answer");
        (status, serde_json::from_str(&text).unwrap_or_default())
    }
}

#[test]
fn certificates_are_small_and_their_keys_private_and_always_new() {
    let site = Site::with(&[]);
    site.ok("ca init --cluster shop --dir shop");
    site.issue("service/payments", "shop");
    let der = CertificateDer::from_pem_slice(site.read("payments/tls.crt").as_bytes()).expect("PEM");
    assert!(der.len() < 430, "{}", der.len());
    let first = site.read("payments/tls.key");
    site.issue("service/payments", "shop");
    assert_ne!(site.read("payments/tls.key"), first);
    for key in ["shop/ca.key", "payments/tls.key"] {
        assert_eq!(site.0.path().join(key).metadata().expect("it exists").permissions().mode() & 0o777, 0o600);
    }
}

#[test]
fn a_refused_command_of_the_authority_changes_no_file() {
    let site = Site::with(&["service/web"]);
    let files = || ["ca/ca.key", "ca/ca.crt", "web/tls.key", "web/ca.crt"].map(|file| site.read(file));
    let before = files();
    site.ends("ca init --cluster shop --dir ca", 1, "never overwritten");
    site.ends("ca issue service/web --dir ca --out ca", 1, "never overwritten");
    site.ends("ca issue web --dir ca --out other", 2, "service/NAME");
    site.ends("ca issue service/* --dir ca --out other", 2, "letters");
    site.ends("ca issue service/db --dir ca --out web", 2, "holds service/web");
    site.ends("ca issue service/web --dir ca --out web --valid-for 0s", 2, "must last");
    site.ok(&format!("ca init --cluster {} --dir new", cluster()));
    site.write("new/ca.crt", site.read("ca/ca.crt"));
    site.ends("ca issue service/web --dir new --out web", 1, "lacks the certificate");
    assert_eq!(files(), before);
}

#[test]
fn a_policy_names_the_services_that_it_hides() {
    let site = Site::with(&["agent/a", "operator/ann"]);
    let a = site.agent("a", "--identity a --service name=pay,addr=127.0.0.1:80");
    site.until(&a.ask("get pay"), "passing");
    site.write("policy.toml", "[[allow]]\nidentities = ['service/web']\nservices = ['web']");
    site.ends(&a.ask("policy apply policy.toml --identity ann"), 0, "\"pay\" at \"a\" is no longer shown");
    site.ends(&a.ask("register pay 127.0.0.1:81"), 7, "see tidings policy");
}

#[test]
fn a_revoked_identity_is_gone_and_its_next_certificate_works() {
    let site = Site::with(&["agent/a", "service/web", "operator/ann"]);
    let a = site.agent("a", "--identity a");
    let of_web = format!("--identity web --join {} --service name=web,addr=127.0.0.1:80", a.addr);
    let web = site.agent("w1", &of_web);
    site.until(&a.ask("get web"), "w1");
    site.ends(&a.ask("members"), 0, "service/web");
    site.ends(&a.ask("explain w1"), 0, "Identity: service/web");
    site.ends(&a.ask("revoke operator/ann --identity web"), 7, "no operator");
    site.ends(&a.ask("revoke operator/ann --identity ann"), 7, "another operator");
    site.ends(&a.ask("revoke agent/a --identity ann"), 7, "name another");
    site.ends(&a.ask("revoke service/* --identity ann"), 2, "no pattern");
    site.ends(&a.ask("revoke service/wbe --identity ann"), 0, "spelling");
    site.ends(&a.ask("revoke service/web --identity ann"), 0, "1 running member");
    assert_eq!(a.send("GET", "/v2/instances", &Value::Null).1["instances"], json!([]));
    drop(web);
    site.issue("service/web", "ca");
    let _web = site.agent("w1", &of_web);
    site.until(&a.ask("get web"), "passing");
    site.until(&a.ask("history"), "operator/ann has signed the revocation of service/web");
}

#[test]
fn the_entries_of_a_revoked_agent_are_withheld_until_an_operator_registers_them() {
    let site = Site::with(&["agent/a", "agent/b", "operator/ann"]);
    let a = site.agent("a", "--identity a");
    let b = site.agent("b", &format!("--identity b --join {}", a.addr));
    for (node, address) in [("old", "127.0.0.8"), ("rds", "127.0.0.9")] {
        let entry = json!({ "Node": node, "Address": address, "Service": { "Service": "db", "Port": 5432 } });
        assert_eq!(b.send("PUT", "/v1/catalog/register", &entry).0, 200);
    }
    site.until(&a.ask("get db"), "127.0.0.9");
    site.ok(&a.ask("revoke agent/b --identity ann"));
    site.until(&a.ask("withheld"), "127.0.0.9");
    assert_eq!(a.send("GET", "/v2/instances", &Value::Null).1["instances"], json!([]));
    site.until(&a.ask("doctor"), "tidings withheld");
    assert_eq!(a.send("PUT", "/v1/catalog/deregister", &json!({ "Node": "old", "ServiceID": "db" })).0, 200);
    site.until(&a.ask("stats -o json"), "\"agent_withheld\": 1");
    let (code, _, errors) = output(tidings(&["withheld", "register", "--all"]).env("TIDINGS_HTTP_ADDR", &a.http));
    assert_eq!(code, Some(0), "{errors}");
    site.until(&a.ask("get db"), "127.0.0.9");
}

#[test]
fn a_forbidden_program_does_not_start_until_the_policy_allows_it() {
    let site = Site::with(&["agent/a", "service/web", "operator/ann"]);
    let a = site.agent("a", "--identity a");
    let run = format!("run shop:80 --identity web --cluster {} --bind {ANY_PORT} --join {}", cluster(), a.addr);
    // Had it tried to start the program, the code would be 127.
    site.ends(&format!("{run} -- ./missing"), 7, "services = [\"shop\"]");
    let rule = format!("[[allow]]\nidentities = ['spiffe://{}/service/web']\nservices = ['shop']", cluster());
    let text = format!("\u{feff}{}{rule}", site.ok(&a.ask("policy show"))).replace('\n', "\r\n");
    site.write("policy.toml", text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>());
    site.ok(&a.ask("policy apply policy.toml --identity ann"));
    site.ends(&a.ask("policy show --identity ann"), 0, "[\"service/web\"]");
    site.ends(&format!("{run} -- echo started"), 0, "started");
}

#[test]
fn run_does_not_take_the_identity_of_its_agent() {
    let site = Site::with(&["agent/a", "service/web"]);
    let a = site.agent("a", "--identity a");
    site.write("agent.toml", format!("cluster = '{}'\nbind = '{}'\nidentity = 'a'", cluster(), a.addr));
    site.ends("run web:80 --config agent.toml -- true", 7, "tidings ca issue");
    site.ends("run web:80 --config agent.toml --identity web -- true", 0, "has joined 1 other member");
    drop(a);
    site.ends("run web:80 --config agent.toml -- true", 7, "tidings ca issue");
}

#[test]
fn rules_of_an_unknown_authority_are_signed_only_with_their_fingerprint() {
    let site = Site::with(&["agent/a", "operator/ann"]);
    site.ok(&format!("ca init --cluster {} --dir new", cluster()));
    site.issue("operator/bob", "new");
    site.write("a/ca.crt", site.read("ca/ca.crt") + &site.read("new/ca.crt"));
    let a = site.agent("a", "--identity a");
    site.ok(&a.ask("revoke service/web --identity ann"));
    site.ends(&a.ask("revoke service/db --identity bob"), 7, "--accept");
    site.ends(&a.ask("policy sign --identity bob --accept 00"), 7, "fingerprint");
    let shown = site.ok(&a.ask("policy show"));
    let fingerprint = shown.lines().find_map(|line| line.strip_prefix("# Fingerprint: ")).expect("it is shown");
    site.ok(&a.ask(&format!("policy sign --identity bob --accept {fingerprint}")));
    site.ends(&a.ask("policy show --identity bob"), 0, "service/web");
}

#[test]
fn an_agent_refuses_rules_that_were_changed_after_their_signature() {
    let site = Site::with(&["agent/a", "operator/ann"]);
    let a = site.agent("a", "--identity a");
    site.ok(&a.ask("policy sign --identity ann"));
    let mut signed = a.send("GET", "/v2/identity", &Value::Null).1["signed_rules"][0].take();
    signed["json"] = signed["json"].as_str().expect("text").replace("agent/*", "*").into();
    let (status, answer) = a.send("POST", "/v2/identity/rules", &signed);
    assert!(status == 409 && answer.to_string().contains("signature"), "{status} {answer}");
    signed["signature"] = "?".into();
    assert_eq!(a.send("POST", "/v2/identity/rules", &signed).0, 400);
}

#[test]
fn a_mode_without_an_identity_and_a_missing_folder_fail_the_check_of_the_settings() {
    let site = Site::with(&["agent/a"]);
    for (settings, code, wanted) in [
        ("identity = 'a'\nidentity_operators = ['operator/ann', 'ops.example']", 0, ""),
        ("identity_mode = 'report'", 2, "add --identity"),
        ("identity = 'a'\nidentity_mode = 'refused'", 2, "sign"),
        ("identity = 'missing'", 1, "tls.crt"),
    ] {
        site.write("agent.toml", format!("name = 'a'\ncluster = '{}'\n{settings}", cluster()));
        site.ends("config check --config agent.toml", code, wanted);
    }
}

#[test]
fn the_doctor_says_what_is_left_to_do_before_the_mode_refuse() {
    let site = Site::with(&["agent/a", "operator/ann"]);
    site.ok("keygen --output key");
    let old = site.agent("old", "--key-file key");
    assert!(!site.ok(&old.ask("members")).contains("IDENTITY"));
    site.ends(&old.ask("policy show"), 7, "has no identity");
    let a = site.agent("a", &format!("--key-file key --identity a --identity-mode report --join {}", old.addr));
    for wanted in ["--identity-mode refuse", "without a valid identity: old", "policy forbids: 1"] {
        site.until(&a.ask("doctor"), wanted);
    }
    site.ends(&a.ask("policy sign --identity ann"), 0, "no effect before the mode refuse");
    let strict = site.agent("strict", "--identity a");
    assert!(!site.ends(&strict.ask("doctor"), 0, "mode refuse").contains("key"));
}

#[test]
fn the_member_of_a_service_does_not_shadow_an_external_node() {
    let site = Site::with(&["agent/a", "service/web"]);
    let a = site.agent("a", "--identity a");
    let external = json!({ "Node": "rds", "Address": "127.0.0.9", "Service": { "Service": "db", "Port": 5432 } });
    assert_eq!(a.send("PUT", "/v1/catalog/register", &external).0, 200);
    let _web = site.agent("rds", &format!("--identity web --join {}", a.addr));
    a.process.until("member_up", |line| line["member"] == "rds");
    block_on(poll(async || {
        let socket = tokio::net::UdpSocket::bind(ANY_PORT).await.expect("a free port");
        let query = b"\0\x01\0\0\0\x01\0\0\0\0\0\0\x03rds\x04node\x07tidings\0\0\x01\0\x01";
        socket.send_to(query, &a.dns).await.expect("it is sent");
        let mut answer = Vec::with_capacity(512);
        socket.recv_buf(&mut answer).await.expect("an answer");
        let has = |ip: [u8; 4]| answer.windows(4).any(|bytes| bytes == ip);
        if has([127, 0, 0, 9]) && !has([127, 0, 0, 1]) { Ok(()) } else { Err(format!("{answer:?}")) }
    }));
}
