//! The tags of a member in real agents: settings, commands, `/v2` and Consul's API.
#![cfg(unix)]

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use crate::support::PATIENCE;
use crate::support::process::{ANY_PORT, Process, node, output, tidings, tidings_at};
use crate::support::request::request;
use serde_json::{Value, json};

pub(crate) fn get(http: &str, path: &str) -> Value {
    let (status, body) = request(http, "GET", path, "", &Value::Null).expect("an answer");
    assert_eq!(status, 200, "{path}: {body}");
    serde_json::from_str(&body).expect("JSON")
}

/// Runs a client command that must succeed, and returns its output.
pub(crate) fn shown(http: &str, arguments: &[&str]) -> String {
    let (code, stdout, stderr) = output(&mut tidings_at(http, arguments));
    assert_eq!(code, Some(0), "{stderr}");
    stdout
}

/// Writes a file that only its owner can read, and returns its path.
pub(crate) fn write(dir: &Path, name: &str, text: &str) -> String {
    let path = dir.join(name);
    std::fs::write(&path, text).expect("it is written");
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600)).expect("it is ours");
    path.display().to_string()
}

/// Sends a GET request, and does not wait for the response.
pub(crate) fn begin_get(http: &str, path: &str) -> BufReader<TcpStream> {
    let mut stream = TcpStream::connect(http).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    write!(stream, "GET {path} HTTP/1.1\r\nhost: {http}\r\nconnection: close\r\n\r\n").expect("it is sent");
    BufReader::new(stream)
}

/// Reads lines until one contains `part`, and returns that line.
pub(crate) fn line_with(response: &mut BufReader<TcpStream>, part: &str) -> String {
    // Keep-alive comments would keep the read timeout from ever ending the wait.
    let deadline = tokio::time::Instant::now() + std::time::Duration::from_secs(60);
    let in_time = response.lines().take_while(|_| tokio::time::Instant::now() < deadline);
    in_time.map(|line| line.expect("in time")).find(|line| line.contains(part)).expect(part)
}

/// Begins a blocking query with the present index of `path`.
pub(crate) fn begin_blocking(http: &str, path: &str) -> BufReader<TcpStream> {
    let header = line_with(&mut begin_get(http, path), "-index: ");
    begin_get(http, &format!("{path}&wait=10m&index={}", header.rsplit(' ').next().expect("a number")))
}

#[test]
fn a_changed_tag_reaches_the_events_filters_and_blocking_queries_of_another_agent() {
    let (a, at_a) = Process::agent("a", &[]);
    let seed = get(&at_a, "/v2/agent")["member"]["addr"].as_str().expect("an address").to_owned();
    let tags = ["--tags", "role=replica,canary=", "--tags", "rack=b7"];
    let (_b, at_b) = Process::agent("b", &[&tags[..], &["--join", &seed, "--service", "name=db,addr=h:1"]].concat());
    let up = a.until("member_up", |line| line["member"] == "b");
    assert_eq!(up["tags"], json!({ "canary": "", "rack": "b7", "role": "replica" }));
    a.until("service_up", |_| true);
    let fingerprint = get(&at_a, "/v2/view")["fingerprint"].clone();
    let mut events = begin_get(&at_a, "/v2/events?event=member_changed");
    line_with(&mut events, "200 OK");
    let waiting = [
        ("/v2/members?tag=role=primary", r#""member":"b""#),
        ("/v1/catalog/nodes?node-meta=role:primary", r#""Node":"b""#),
        ("/v1/catalog/services?node-meta=role:primary", r#""db""#),
        ("/v1/catalog/service/db?node-meta=role:primary", r#""NodeMeta":{"rack":"b7","role":"primary""#),
        ("/v1/health/service/db?node-meta=role:primary", r#""Meta":{"rack":"b7","role":"primary""#),
        ("/v1/health/state/any?node-meta=role:primary", r#""Node":"b""#),
    ];
    let waiting = waiting.map(|(path, part)| (path, part, begin_blocking(&at_a, path)));

    let changed = shown(&at_b, &["tags", "role=primary", "--remove", "canary"]);
    assert_eq!(changed.split_whitespace().collect::<Vec<_>>(), ["KEY", "VALUE", "rack", "b7", "role", "primary"]);
    assert_eq!(a.until("member_tags", |_| true)["tags"], json!({ "rack": "b7", "role": "primary" }));
    line_with(&mut events, r#""role":"primary""#);
    for (path, part, mut response) in waiting {
        let mut text = String::new();
        response.read_to_string(&mut text).expect(path);
        assert!(text.contains(part), "{path}: {text}");
    }
    let members = shown(&at_a, &["members", "--tag", "rack", "--tag", "role=primary"]);
    assert!(members.lines().count() == 2 && members.contains("rack=b7,role=primary"), "{members}");
    assert_eq!(shown(&at_a, &["members", "--tag", "canary"]), "no member matches\n");
    let serf_tags = &get(&at_a, "/v1/agent/members")[1]["Tags"];
    assert_eq!((&serf_tags["rack"], &serf_tags["role"]), (&json!("b7"), &json!("node")));
    assert_eq!(get(&at_a, "/v2/view")["fingerprint"], fingerprint, "agents without tags must get the same one");
}

#[test]
fn a_change_over_http_needs_the_write_token_and_valid_tags() {
    const READ: &str = "0123456789abcdef-read";
    const WRITE: &str = "0123456789abcdef-write";
    let dir = tempfile::tempdir().expect("a temporary directory");
    let tokens = write(dir.path(), "tokens", &format!("{READ} read\n{WRITE} write\n"));
    let (_a, http) = Process::agent("a", &["--http-tokens", &tokens, "--tags", "a=1"]);
    for (method, token, body, status, part) in [
        ("PUT", READ, json!({ "tags": {} }), 403, "write"),
        ("POST", READ, json!({ "remove": ["a"] }), 403, "write"),
        ("PUT", WRITE, json!({}), 400, "missing field `tags`"),
        ("POST", WRITE, json!({ "set": { "b": "1,c=2" } }), 400, "commas"),
        ("POST", WRITE, json!({ "set": { "b": "x".repeat(298) } }), 400, "304 bytes"),
        ("GET", READ, Value::Null, 200, r#""tags":{"a":"1"}"#),
        ("PUT", WRITE, json!({ "tags": { "b": "2" } }), 200, r#""tags":{"b":"2"}"#),
        ("GET", READ, Value::Null, 200, r#""tags":{"b":"2"}"#),
    ] {
        let answer = request(&http, method, "/v2/tags", token, &body).expect("an answer");
        assert!(answer.0 == status && answer.1.contains(part), "{method} {body}: {answer:?}");
    }
}

#[test]
fn a_sighup_applies_what_changed_in_the_file_and_keeps_other_tags() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let config = |tags: &str| write(dir.path(), "tidings.toml", &format!("http = {ANY_PORT:?}\n[tags]\n{tags}"));
    let (a, http) = Process::agent("a", &["--config", &config("role = 'replica'\nrack = 7\ncanary = true")]);
    shown(&http, &["tags", "role=primary,owner=me"]);
    config("role = 'replica'\nrack = 8");
    a.signal("HUP");
    assert_eq!(a.until("reloaded", |_| true)["changed"], json!(["tags"]));
    assert_eq!(get(&http, "/v2/tags")["tags"], json!({ "owner": "me", "rack": "8", "role": "primary" }));

    config(&format!("role = 'replica'\nrack = '{}'", "x".repeat(280)));
    a.signal("HUP");
    assert!(a.until("reloaded", |_| true)["failed"].to_string().contains("the limit is 300"));
    shown(&http, &["tags", "--remove", "owner"]);
    a.until("reloaded", |line| line["failed"] == json!([]));
    assert_eq!(get(&http, "/v2/tags")["tags"]["rack"], "x".repeat(280));
}

#[test]
fn invalid_tags_in_the_settings_are_refused() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let check = |name, text| tidings(&["config", "check", "--config", &write(dir.path(), name, text)]);
    let mut by_variable = node("a", &[]);
    by_variable.env("TIDINGS_TAGS", "a=1,v1");
    for (mut command, part) in [
        (by_variable, "\"v1\" is not KEY=VALUE"),
        (node("a", &["--tags", "a=1", "--tags", "a=2"]), "\"a\" is given twice"),
        (check("list", "tags = ['a=1', 'a=2']"), "\"a\" is given twice"),
        (check("table", "[tags]\na = '1,b=2'"), "table:2: tags: the value of the tag \"a\" contains ','"),
    ] {
        let (code, _, stderr) = output(&mut command);
        assert!(code == Some(2) && stderr.contains(part), "{code:?}: {stderr}");
    }
}
