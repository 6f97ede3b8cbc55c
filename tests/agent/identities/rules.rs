//! A revocation holds at every member, or the operator is told where it does not.

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, SanType};
use tidings::internal::unix_ms;

use super::*;

const DAY_S: i64 = 86_400;
const WEB: &str = "--service name=web,addr=127.0.0.1:80";

type Issuer = CertifiedIssuer<'static, KeyPair>;

/// A certificate that begins and ends these many seconds from now.
fn params(name: &str, begins: i64, ends: i64) -> CertificateParams {
    let at = |offset: i64| {
        let second = (unix_ms() / 1_000).saturating_add_signed(offset);
        rcgen::date_time_ymd(1970, 1, 1) + std::time::Duration::from_secs(second)
    };
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    (params.not_before, params.not_after) = (at(begins), at(ends));
    params
}

fn authority(name: &str, above: Option<&Issuer>, ends: i64) -> Issuer {
    let mut params = params(name, -DAY_S, ends);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().unwrap();
    match above {
        Some(above) => Issuer::signed_by(params, key, above).unwrap(),
        None => Issuer::self_signed(params, key).unwrap(),
    }
}

fn leaf(path: &str, issuer: &Issuer, begins: i64, ends: i64) -> Issuer {
    let mut params = params(path, begins, ends);
    params.subject_alt_names = vec![SanType::URI(format!("spiffe://{}{path}", cluster()).try_into().unwrap())];
    params.is_ca = IsCa::ExplicitNoCa;
    Issuer::signed_by(params, KeyPair::generate().unwrap(), issuer).unwrap()
}

impl Site {
    /// Writes the folder of an identity of another issuer.
    fn install(&self, name: &str, chain: &[&Issuer], trusted: &[&Issuer]) {
        let pem = |label: &str, der: &[u8]| {
            format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", data_encoding::BASE64.encode(der))
        };
        let all = |list: &[&Issuer]| list.iter().map(|one| pem("CERTIFICATE", one.der())).collect::<String>();
        fs::create_dir_all(self.0.path().join(name)).unwrap();
        self.write(&format!("{name}/ca.crt"), all(trusted));
        self.write(&format!("{name}/tls.key"), pem("PRIVATE KEY", &chain[0].key().serialize_der()));
        self.write(&format!("{name}/tls.crt"), all(chain));
    }

    fn install_plain(&self, name: &str, path: &str, root: &Issuer, trusted: &[&Issuer]) {
        self.install(name, &[&leaf(path, root, -60, DAY_S)], trusted);
    }

    fn start_fails(&self, options: &str, wanted: &str) {
        let (code, text) = self.run(&format!("node --name new --cluster {} --bind {ANY_PORT} {options}", cluster()));
        assert!(code != Some(0) && text.contains(wanted), "{options}: {code:?} {text}");
    }
}

impl SiteAgent {
    fn get(&self, path: &str) -> Value {
        self.send("GET", path, &Value::Null).1
    }

    fn until_offers(&self, service: &str, count: usize) {
        block_on(poll(async || {
            let found = self.get(&format!("/v1/health/service/{service}?passing"));
            if found.as_array().map_or(0, Vec::len) == count { Ok(()) } else { Err(found.to_string()) }
        }));
    }
}

#[test]
fn a_member_with_an_expired_certificate_gets_a_revocation_and_is_named() {
    let site = Site::with(&["agent/a", "agent/b", "service/web", "operator/ann"]);
    let a = site.agent("a", "--identity a");
    let _web = site.agent("web", &format!("--identity web --join {} {WEB}", a.addr));
    let b = site.agent("b", &format!("--identity b --join {}", a.addr));
    site.ok("ca issue agent/b --dir ca --out b --valid-for 5s");
    b.until_offers("web", 1);
    site.until(&a.ask("doctor"), "has expired at b");
    site.ends(&a.ask("revoke service/web --identity ann"), 0, "members with the rules: a, b");
    b.until_offers("web", 0);
}

#[test]
fn the_later_policy_of_a_revoked_operator_ends_when_the_members_meet() {
    let site = Site::with(&["agent/a", "agent/b", "operator/ann", "operator/bob"]);
    let (a, b) = (site.agent("a", "--identity a"), site.agent("b", "--identity b"));
    site.ok(&a.ask("revoke operator/ann --identity bob"));
    site.write("wide.toml", "[[allow]]\nidentities = ['*']\nservices = ['anything']");
    site.ok(&b.ask("policy apply wide.toml --identity ann"));
    site.ok(&b.ask("revoke service/cart --identity ann"));
    site.ok(&b.ask(&format!("join {}", a.addr)));
    site.until(&b.ask("history"), "service/cart is no longer revoked");
    site.until(&b.ask("policy show"), "operator/ann");
    let said = site.ends(&b.ask("revoke service/db --identity bob"), 0, "members with the rules: a, b");
    assert!(said.contains("revoke each that must not: service/cart"), "{said}");
    for agent in [&a, &b] {
        assert!(!site.ok(&agent.ask("policy show --identity bob")).contains("anything"));
    }
}

#[test]
fn a_member_that_refuses_the_rules_fails_the_command_and_both_doctors() {
    let site = Site::with(&["agent/a", "agent/b", "operator/ann"]);
    let a = site.agent("a", "--identity a");
    let b = site.agent("b", &format!("--identity b --identity-operators operator/bob --join {}", a.addr));
    site.ends(&a.ask("revoke service/web --identity ann"), 6, "other rules than the agent after 10s: b");
    site.ends(&a.ask("doctor"), 1, "other revocations than the agent: b");
    site.ends(&b.ask("doctor"), 1, "operator/ann is no operator");
    let metrics = request(&b.http, "GET", "/metrics", "", &Value::Null).unwrap().1;
    assert!(metrics.contains("tidings_identity_rules_refused 1"), "{metrics}");
    assert_eq!(a.get("/v2/members")["members"][1]["state"], "reachable");
}

#[test]
fn revoke_names_the_clock_if_it_differs_from_that_of_the_agent() {
    use std::io::{BufRead as _, BufReader, Write as _};
    let site = Site::with(&["agent/a", "operator/ann"]);
    let mut told = site.agent("a", "--identity a").get("/v2/identity");
    told["now"] = json!(unix_ms() / 1_000 + 600);
    let listener = std::net::TcpListener::bind(ANY_PORT).unwrap();
    let addr = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        let (mut stream, body) = (listener.accept().unwrap().0, told.to_string());
        BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).for_each(drop);
        write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len()).unwrap();
    });
    site.ends(&format!("revoke service/web --identity ann --api {addr}"), 7, "the clock of this machine");
}

#[test]
fn the_end_of_an_intermediate_is_the_end_of_the_identity() {
    let (site, root) = (Site::with(&[]), authority("root", None, DAY_S));
    let middle = authority("middle", Some(&root), 10);
    site.install("a", &[&leaf("/agent/a", &middle, -60, DAY_S), &middle], &[&root]);
    let a = site.agent("a", "--identity a");
    assert!(a.get("/v2/identity")["own"]["not_after"].as_u64().unwrap() <= unix_ms() / 1_000 + 10);
    site.until(&a.ask("doctor"), "has expired at a");
    site.start_fails("--identity a", "an intermediate in tls.crt expired");
}

#[test]
fn a_new_root_turns_no_rule_off_and_asks_for_a_new_signature() {
    let (site, old, new) = (Site::with(&[]), authority("old", None, 9 * DAY_S), authority("new", None, 9 * DAY_S));
    site.install_plain("ann", "/operator/ann", &old, &[&old]);
    site.install_plain("a", "/agent/a", &old, &[&old]);
    let a = site.agent("a", "--identity a");
    site.ok(&a.ask("revoke service/web --identity ann"));
    site.install_plain("a", "/agent/a", &new, &[&old, &new]);
    site.until(&a.ask("doctor"), "is about to end");
    site.install_plain("a", "/agent/a", &new, &[&new]);
    site.until(&a.ask("doctor"), "is no longer trusted");

    site.install_plain("b", "/agent/b", &new, &[&new]);
    let of_b = format!("--identity b --join {}", a.addr);
    for policy in ["require", "warn"] {
        site.start_fails(&format!("{of_b} --join-policy {policy} --join-timeout 4s"), "--allow-default-policy");
    }
    let b = site.agent("b", &format!("{of_b} --allow-default-policy"));
    site.until(&b.ask("doctor"), "refuses the policy and revocations");
    site.install_plain("ann", "/operator/ann", &new, &[&old, &new]);
    site.ends(&a.ask("policy sign --identity ann"), 0, "members with the rules: a, b");
    site.ends(&b.ask("policy show"), 0, "service/web");
    site.until(&b.ask("doctor"), "the same policy and revocations");
}

#[test]
fn agents_and_operators_with_a_dot_in_their_name_have_their_rights() {
    let site = Site::with(&["agent/db1.example.com", "operator/ann.smith"]);
    let a = site.agent("a", &format!("--identity db1.example.com {WEB}"));
    a.until_offers("web", 1);
    site.ok(&a.ask("policy sign --identity ann.smith"));
}

#[test]
fn an_odd_identity_gets_a_warning_and_can_be_revoked() {
    let (site, root) = (Site::with(&[]), authority("root", None, 9 * DAY_S));
    site.install_plain("a", "/agent/a", &root, &[&root]);
    site.install_plain("ann", "/operator/ann", &root, &[&root]);
    let a = site.agent("a", "--identity a");
    for (n, path) in ["/service/web/", "/service/web,2", "", "/service/web/../payments"].into_iter().enumerate() {
        let name = format!("odd{n}");
        site.install_plain(&name, path, &root, &[&root]);
        site.ends(&a.ask(&format!("policy show --identity {name}")), 0, "is no valid SPIFFE id");
        let _odd = site.agent(&name, &format!("--identity {name} --join {}", a.addr));
        a.process.until("member_up", |line| line["member"] == *name);
        let told = a.get("/v2/identity");
        let listed = told["members"].as_array().unwrap().iter().find(|one| one["member"] == *name).unwrap();
        let revoke = format!("revoke {} --identity ann", listed["identity"].as_str().unwrap());
        site.ends(&a.ask(&revoke), 0, "1 running member");
    }
}

#[test]
fn the_saved_view_has_no_instance_of_a_revoked_identity() {
    let site = Site::with(&["agent/a", "service/web", "service/db", "operator/ann"]);
    let a = site.agent("a", "--identity a --data-dir data");
    let join = format!("--join {}", a.addr);
    let web = site.agent("web", &format!("--identity web {join} {WEB}"));
    let db = site.agent("db", &format!("--identity db {join} --service name=db,addr=127.0.0.1:5432"));
    let data = site.0.path().join("data");
    let saved = || tidings::registry::SavedView::read(&data, unix_ms() / 1_000).unwrap();
    block_on(poll(async || saved().filter(|view| view.len() == 2).map(drop).ok_or("it is not saved".to_owned())));
    // A start uses the saved view only if it remembers members, and their file is written after the view.
    block_on(eventually("the members are saved", async || site.read("data/member.jsonl").contains(&db.addr)));
    let (alone, addresses) = ("--identity a --data-dir data", [web.addr.clone(), db.addr.clone()]);
    drop((a, web, db));
    // Their ports stay silent, as on machines that are off.
    let _silent = addresses.map(|addr| std::net::UdpSocket::bind(addr).unwrap());
    let a = site.agent("a", alone);
    a.until_offers("web", 1);
    site.ends(&a.ask("revoke service/web --identity ann"), 0, "reaches no other member");
    a.until_offers("web", 0);
    drop(a);
    assert!(saved().unwrap().reader().last_known("web").is_err());
    let a = site.agent("a", alone);
    a.until_offers("db", 1);
    a.until_offers("web", 0);
}

#[test]
fn the_certificate_of_a_member_in_ca_crt_issues_nothing() {
    let (site, root) = (Site::with(&[]), authority("root", None, 9 * DAY_S));
    let web = leaf("/service/web", &root, -60, DAY_S);
    site.install_plain("a", "/agent/a", &root, &[&web, &root]);
    site.install_plain("eve", "/operator/eve", &web, &[&web, &root]);
    let a = site.agent("a", "--identity a");
    site.ends(&a.ask("policy show --identity a"), 0, "service/web, which is no authority");
    site.ends(&a.ask("revoke service/payments --identity eve"), 1, "no authority");
}

#[test]
fn each_mistake_with_a_certificate_names_the_file_and_the_cause() {
    let (site, root) = (Site::with(&[]), authority("root", None, DAY_S));
    let (middle, ended) = (authority("middle", Some(&root), DAY_S), authority("ended", Some(&root), -600));
    let good = leaf("/agent/a", &middle, -60, DAY_S);
    site.install("a", &[&good, &middle], &[&root]);
    let key = site.read("a/tls.key");
    site.write("a/tls.key", key.replace("PRIVATE", "ENCRYPTED PRIVATE"));
    site.start_fails("--identity a", "tls.key\": it is encrypted");
    site.install("a", &[&middle, &good], &[&root]);
    site.write("a/tls.key", key);
    site.start_fails("--identity a", "not the first one in tls.crt");
    site.install("a", &[&leaf("/agent/a", &ended, -60, DAY_S), &ended], &[&root]);
    site.start_fails("--identity a", "an intermediate in tls.crt had expired");

    let mut of_authority = params("a", -60, DAY_S);
    of_authority.subject_alt_names = vec![SanType::DnsName("a.example".try_into().unwrap())];
    of_authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    site.install("a", &[&Issuer::signed_by(of_authority, KeyPair::generate().unwrap(), &root).unwrap()], &[&root]);
    site.start_fails("--identity a", "tls.crt has CA:TRUE");
}
