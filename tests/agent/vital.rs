//! An agent stays usable when file descriptors run short, when a certificate ends, and after an operator's mistake.
#![cfg(target_os = "linux")]

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::support::PATIENCE;
use crate::support::blocking::eventually;
use crate::support::process::{ANY_PORT, Process, node, output, tidings, tidings_at, without_settings};
use crate::support::request::request;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use serde_json::{Value, json};

const HTTPS: [&str; 4] = ["--http-cert", "http.crt", "--http-key", "http.key"];

/// A member with its log in a file.
struct LoggedMember {
    process: Process,
    log: tempfile::NamedTempFile,
}

impl LoggedMember {
    fn start(command: &mut Command) -> Self {
        let log = tempfile::NamedTempFile::new().expect("a temporary file");
        command.args(["--log-level", "info"]).stdin(Stdio::piped()).stderr(log.reopen().expect("it exists"));
        Self { process: Process::start(command), log }
    }

    /// An agent with room for 68 connections and 64 runs of checks, and its HTTP address.
    fn with_few_descriptors(more: &[&str]) -> (Self, String) {
        let (agent, mut shell) = (node("a", more), without_settings("sh"));
        shell.args(["-c", "ulimit -n 200; exec \"$0\" \"$@\""]).arg(agent.get_program()).args(agent.get_args());
        let agent = Self::start(shell.args(["--http", ANY_PORT]));
        let http = agent.process.ready("http");
        (agent, http)
    }

    /// Waits for a text in the log, and returns the rest of its line.
    fn logged(&self, text: &str) -> String {
        let rest = || Some(std::fs::read_to_string(&self.log).ok()?.split_once(text)?.1.split_once('\n')?.0.to_owned());
        eventually(text, || rest().is_some());
        rest().expect("it was found")
    }

    fn reload(&self) -> Value {
        self.process.signal("HUP");
        self.process.until("reloaded", |_| true)
    }
}

fn stat(http: &str, name: &str) -> u64 {
    let (_, stats) = request(http, "GET", "/v2/stats", "", &Value::Null).expect("an answer");
    let section = if name.starts_with("http_") { "http" } else { "stats" };
    serde_json::from_str::<Value>(&stats).expect("JSON")[section][name].as_u64().expect("a number")
}

fn send(http: &str, host: &str, path: &str) -> TcpStream {
    let mut stream = TcpStream::connect(http).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    stream.write_all(format!("GET {path} HTTP/1.1\r\nhost: {host}\r\n\r\n").as_bytes()).expect("it reads");
    stream
}

fn head(stream: &TcpStream) -> String {
    let lines = BufReader::new(stream).lines().map(|line| line.expect("an answer") + "\n");
    lines.take_while(|line| line != "\n").collect()
}

#[test]
fn the_oldest_blocking_query_makes_room_for_a_new_client() {
    for (path, header, parameter) in [
        ("/v1/health/service/quiet", "x-consul-index: ", "index"),
        ("/v1/kv/quiet", "x-consul-index: ", "index"),
        ("/v1/agent/service/one", "x-consul-contenthash: ", "hash"),
    ] {
        let (agent, http) = LoggedMember::with_few_descriptors(&["--service", "name=web,id=one,addr=127.0.0.1:80"]);
        let first = head(&send(&http, &http, path));
        let value = first.lines().find_map(|line| line.strip_prefix(header)).expect("it has the header");
        let mut queries = Vec::new();
        for sent in 1..=80 {
            queries.push(send(&http, &http, &format!("{path}?{parameter}={value}&wait=10m")));
            eventually("it waits", || stat(&http, "http_polls_open") + stat(&http, "http_polls_ended_early") >= sent);
        }
        let early = head(&queries[0]);
        assert_eq!(early.lines().next(), first.lines().next());
        assert!(early.contains(&format!("{header}{value}")) && early.contains("connection: close"), "{early}");
        agent.logged("blocking queries are answered early");
    }
}

#[test]
fn streams_leave_connections_for_other_requests() {
    let (agent, http) = LoggedMember::with_few_descriptors(&[]);
    let open = || Some(send(&http, &http, "/v2/events")).filter(|stream| head(stream).contains("200 OK"));
    let mut streams: Vec<_> = (0..80).filter_map(|_| open()).collect();
    assert_eq!((streams.len(), stat(&http, "http_streams_refused")), (60, 20));
    agent.logged("new streams and sessions are refused");
    streams.pop();
    eventually("there is room again", || open().is_some());
}

#[test]
fn checks_that_hang_stay_within_their_share_of_the_descriptors() {
    let hanging = TcpListener::bind(ANY_PORT).expect("a free port");
    let check = format!("http://{}/ interval=1s timeout=1m", hanging.local_addr().expect("it is bound"));
    let service = |port| format!("--service=name=slow,addr=127.0.0.1:{port},check={check}");
    let services: Vec<_> = (1..=220).map(service).collect();
    let (agent, http) = LoggedMember::with_few_descriptors(&services.iter().map(String::as_str).collect::<Vec<_>>());
    eventually("the others wait", || stat(&http, "agent_checks_not_run") == 220 - 64);
    agent.logged("share 64 file descriptors");
}

/// A directory with `ca.crt`, and the certificates that this authority has signed.
struct TestAuthority {
    dir: tempfile::TempDir,
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl TestAuthority {
    fn new() -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("it signs");
        let dir = tempfile::tempdir().expect("a temporary directory");
        write_pem(&dir.path().join("ca.crt"), "CERTIFICATE", issuer.as_ref().der());
        Self { dir, issuer }
    }

    /// Writes `NAME.crt` and `NAME.key`. Returns the end in Unix seconds.
    fn sign(&self, name: &str, seconds_left: i64) -> u64 {
        let end = unix_seconds().saturating_add_signed(seconds_left);
        let names = ["127.0.0.1", tidings::registry::MEMBER_NAME].map(str::to_owned);
        let (mut params, key) = (CertificateParams::new(names).expect("names"), KeyPair::generate().expect("a key"));
        params.not_after = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(end);
        let (path, certificate) = (self.dir.path().join(name), params.signed_by(&key, &self.issuer).expect("it signs"));
        write_pem(&path.with_extension("crt"), "CERTIFICATE", certificate.der());
        write_pem(&path.with_extension("key"), "PRIVATE KEY", &key.serialize_der());
        end
    }

    fn ask(&self, https: &str) -> (Option<i32>, String, String) {
        output(tidings_at(&format!("https://{https}"), &["members", "--ca", "ca.crt"]).current_dir(&self.dir))
    }
}

fn unix_seconds() -> u64 {
    tidings::internal::unix_ms() / 1_000
}

fn write_pem(path: &Path, label: &str, der: &[u8]) {
    let text = format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", data_encoding::BASE64.encode(der));
    std::fs::write(path, text).expect("it is written");
}

#[test]
fn an_expired_certificate_is_named_and_never_replaces_a_valid_one() {
    let authority = TestAuthority::new();
    authority.sign("http", -3_600);
    let mut command = node("a", &["--http", ANY_PORT, "--http", ANY_PORT]);
    let agent = LoggedMember::start(command.args(HTTPS).current_dir(&authority.dir));
    let (https, local) = (agent.process.ready("http"), agent.logged("serving local HTTP at http://"));
    agent.logged("expired at");
    let (_, _, error) = authority.ask(&https);
    assert!(error.contains("has expired") && !error.contains("--ca"), "{error}");

    let end = authority.sign("http", 3_600);
    assert_eq!(agent.reload()["changed"], json!(["http_cert"]));
    authority.sign("http", -60);
    assert!(agent.reload()["failed"].to_string().contains("expired at"));
    assert_eq!(authority.ask(&https).0, Some(0));
    assert_eq!(stat(&local, "http_certificate_end_seconds"), end);
    assert_eq!(stat(&local, "member_certificate_end_seconds"), 0);
}

#[test]
fn the_end_of_a_certificate_of_a_member_is_told_before_it_comes_and_by_a_failed_join() {
    let (authority, key) = (TestAuthority::new(), output(&mut tidings(&["keygen"])).1);
    let member = |name: &str, more: &[&str]| {
        let mut command = node(name, more);
        command.args(["--tls-ca=ca.crt", &format!("--tls-cert={name}.crt"), &format!("--tls-key={name}.key")]);
        LoggedMember::start(command.env("TIDINGS_KEY", key.trim()).current_dir(&authority.dir))
    };
    let end = authority.sign("a", 5);
    let a = member("a", &["--http", ANY_PORT]);
    let ready = a.process.until("ready", |_| true);
    let [addr, http] = ["addr", "http"].map(|field| ready[field].as_str().expect("an address"));
    a.logged("expires at");
    assert_eq!(stat(http, "member_certificate_end_seconds"), end);
    assert_eq!(a.reload()["needs_restart"], json!([]));
    authority.sign("a", 3_600);
    assert_eq!(a.reload()["needs_restart"], json!(["tls_cert"]));

    eventually("it expires", || unix_seconds() > end);
    authority.sign("b", 3_600);
    let why = member("b", &["--join", addr]).logged("not joined yet");
    assert!(why.contains("expired") && !why.contains("MTU"), "{why}");
}

#[test]
fn a_member_on_loopback_says_at_once_that_it_cannot_join_another_machine() {
    // A network namespace of its own has no other machine that could be reached.
    let isolated = || {
        let mut command = without_settings("unshare");
        command.args(["-rn", "sh", "-c", "ip link set lo up && exec \"$0\" \"$@\""]);
        command
    };
    if !isolated().arg("true").status().is_ok_and(|status| status.success()) {
        return eprintln!("skipped: this user cannot make a network namespace");
    }
    let member = node("a", &["--insecure", "--join", "192.0.2.1:7900", "--join-timeout", "500ms"]);
    let member = LoggedMember::start(isolated().arg(member.get_program()).args(member.get_args()));
    assert!(member.logged("listens only on loopback").contains("--bind"));
}

#[test]
fn a_reload_restores_a_configured_instance_that_was_deregistered() {
    let service = "name=web,id=one,addr=127.0.0.1:80";
    let agent = LoggedMember::start(&mut node("a", &["--http", ANY_PORT, "--service", service]));
    assert_eq!(output(&mut tidings_at(&agent.process.ready("http"), &["deregister", "one"])).0, Some(0));
    assert_eq!(agent.reload()["registered"], json!(["one"]));
    assert_eq!(agent.reload()["registered"], json!([]));
}

#[test]
fn the_second_http_address_needs_the_same_tokens() {
    let tokens = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&tokens, "0123456789abcdef read").expect("it is written");
    let mut command = node("a", &[]);
    command.env("TIDINGS_HTTP", format!("{ANY_PORT},{ANY_PORT}")).env("TIDINGS_HTTP_TOKENS", tokens.path());
    let agent = LoggedMember::start(&mut command);
    let local = agent.logged("serving local HTTP at http://");
    let status = |token| request(&local, "GET", "/v2/members", token, &Value::Null).expect("an answer").0;
    assert_eq!([status(""), status("0123456789abcdef")], [401, 200]);
    assert!(head(&send(&local, "other.example", "/v2/members")).contains("403 Forbidden"));
}

#[test]
fn http_addresses_that_do_not_go_together_are_refused() {
    for (addresses, why) in [
        ("0.0.0.0:1,0.0.0.0:2", "one is on loopback"),
        ("127.0.0.1:1,127.0.0.1:2,127.0.0.1:3", "or two"),
        ("127.0.0.1:1,0.0.0.0:1", "another port"),
        ("127.0.0.1:1,0.0.0.0:2", "without protection"),
    ] {
        let (code, _, error) = output(&mut node("a", &["--http", addresses]));
        assert!(code != Some(0) && error.contains(why), "{addresses}: {error}");
    }
}
