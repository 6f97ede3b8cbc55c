//! A setting in the configuration file takes effect or is refused.
#![cfg(unix)]

pub mod support;

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;

use serde_json::Value;
use support::port::reserve;
use support::process::{ANY_PORT, Process, output, tidings};
use support::request::request;
use support::{certificates, cluster};
use tempfile::TempDir;

const TOKEN: &str = "0123456789abcdef0123";

/// Writes a file that only its owner can read, and returns its path.
fn write(dir: &TempDir, name: &str, text: &str) -> String {
    let path = dir.path().join(name);
    fs::write(&path, text).expect("it is written");
    fs::set_permissions(&path, Permissions::from_mode(0o600)).expect("it is ours");
    path.display().to_string()
}

/// A configuration file of an agent, with further lines.
fn config(dir: &TempDir, more: &str) -> String {
    let addresses = format!("bind = {ANY_PORT:?}\nhttp = {ANY_PORT:?}\ndns = {ANY_PORT:?}");
    let output = "output = \"jsonl\"\ncontrol = \"stdin\"";
    write(dir, "tidings.toml", &format!("cluster = {:?}\nname = \"a\"\n{addresses}\n{output}\n{more}\n", cluster()))
}

#[test]
fn the_file_is_read_after_global_flags() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = config(&dir, &format!("http_tokens = {:?}", write(&dir, "tokens", &format!("{TOKEN} write\n"))));
    let lines: [&[&str]; 3] = [
        &["--log-format", "json", "node"],
        &["--log-format=json", "--log-level", "node=warn", "node"],
        &["--log-level", "warn", "dev"],
    ];
    for line in lines {
        let agent = Process::start(tidings(line).args(["--config", &file]).stdin(Stdio::piped()));
        let http = agent.ready("http");
        let status = |token| request(&http, "GET", "/v2/members", token, &Value::Null).expect("a response").0;
        assert_eq!((status(""), status(TOKEN)), (401, 200), "{line:?}");
    }
}

#[test]
fn run_beside_the_agent_of_a_file_joins_it_and_requires_its_tokens() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (agent, gossip) = Process::node("agent", &[]);
    let tokens = write(&dir, "tokens", &format!("{TOKEN} write\n"));
    let settings = format!("cluster = {:?}\nname = \"agent\"\nbind = {gossip:?}\nhttp_tokens = {tokens:?}", cluster());
    let (file, http) = (write(&dir, "agent.toml", &settings), reserve());
    let http_address = http.addr.to_string();
    let options = ["run", "web:80", "--no-check", "--config", &file, "--http", &http_address];
    // The command ends with its input, so it does not outlive the test.
    let _run = Process::start(tidings(&options).args(["--", "cat"]).stdin(Stdio::piped()));
    agent.until("service_up", |line| line["record"]["service"] == "web");
    assert_eq!(request(&http_address, "GET", "/v2/members", "", &Value::Null).expect("a response").0, 401);
}

#[test]
fn a_part_of_a_tls_setting_in_the_file_is_refused() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let parts = [
        ("http_cert = \"c\"", "http_key"),
        ("http_key = \"k\"", "http_cert"),
        ("xds_client_ca = \"a\"", "http_cert and http_key"),
        ("tls_ca = \"a\"\ntls_cert = \"c\"", "tls_key"),
        ("tls_key = \"k\"", "tls_ca and tls_cert"),
    ];
    for (part, missing) in parts {
        let file = config(&dir, part);
        for command in [&["node"][..], &["dev"], &["config", "check"]] {
            let (code, _, error) = output(tidings(command).args(["--config", &file]));
            assert_eq!(code, Some(2), "{command:?} with {part}: {error}");
            assert!(error.contains(&format!("tidings.toml:8) without {missing};")), "{error}");
        }
    }
}

#[test]
fn the_parts_of_a_tls_setting_may_come_from_different_places() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let made = certificates::localhost();
    let certificate = write(&dir, "cert.pem", &certificates::pem("CERTIFICATE", made.cert.der()));
    let key = write(&dir, "key.pem", &certificates::pem("PRIVATE KEY", &made.signing_key.serialize_der()));
    let file = config(&dir, &format!("http_cert = {certificate:?}"));
    let (_agent, http) = Process::agent("a", &["--config", &file, "--http-key", &key]);
    assert_eq!(request(&http, "GET", "/livez", "", &Value::Null), None, "it does not speak plain HTTP");
}
