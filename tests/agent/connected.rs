//! Registrations that end with their connection.
#![cfg(unix)]

use std::io::{BufReader, Write as _};
use std::net::TcpStream;

use serde_json::{Value, json};

use crate::support::PATIENCE;
use crate::support::blocking::eventually;
use crate::support::process::Process;
use crate::support::request::request;
use crate::tags::{get, line_with, shown, write};

const ROUTE: &str = "/v2/connected-registrations";

fn registration(name: &str) -> Value {
    json!({ "service": name, "id": name, "address": { "port": 80 } })
}

fn connect(http: &str, name: &str, token: &str) -> BufReader<TcpStream> {
    connect_at(ROUTE, http, name, token)
}

fn connect_at(route: &str, http: &str, name: &str, token: &str) -> BufReader<TcpStream> {
    let mut stream = TcpStream::connect(http).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    let body = registration(name).to_string();
    let headers = format!("host: {http}\r\nauthorization: Bearer {token}\r\ncontent-length: {}", body.len());
    write!(stream, "POST {route} HTTP/1.1\r\n{headers}\r\n\r\n{body}").expect("it is sent");
    let mut response = BufReader::new(stream);
    line_with(&mut response, "event: registered");
    response
}

fn gets_calls(http: &str, name: &str) -> bool {
    get(http, &format!("/v2/services/{name}"))["instances"][0]["gets_calls"] == true
}

#[test]
fn only_the_end_of_the_last_connection_takes_the_instance_out() {
    let (_a, http) = Process::agent("a", &[]);
    let mut earlier = connect(&http, "web", "");
    let last = connect(&http, "web", "");
    line_with(&mut earlier, "event: ended");
    drop(earlier);
    eventually("one stream is left", || get(&http, "/v2/stats")["http"]["http_streams_open"] == 1);
    assert!(gets_calls(&http, "web"));

    drop(last);
    eventually("it is out, although it is the only one", || !gets_calls(&http, "web"));
    assert_eq!(get(&http, "/v2/checks")["checks"][0]["output"], "the connection of the client has ended");

    let mut restarted = connect(&http, "web", "");
    assert!(gets_calls(&http, "web"));
    shown(&http, &["deregister", "web"]);
    line_with(&mut restarted, "event: ended");
}

#[test]
fn after_a_planned_restart_an_instance_stays_if_its_client_returns() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let options = ["--data-dir", dir.path().to_str().expect("text")];
    let (a, http) = Process::agent("a", &options);
    let _before = ["returns", "dies"].map(|name| connect(&http, name, ""));
    a.signal("USR2");
    assert!(a.end().success());

    let (_a, http) = Process::agent("a", &options);
    assert!(gets_calls(&http, "returns") && gets_calls(&http, "dies"));
    let _after = connect(&http, "returns", "");
    eventually("the other one is out", || !gets_calls(&http, "dies"));
    assert!(gets_calls(&http, "returns"));
}

#[test]
fn a_token_for_one_service_connects_only_that() {
    const TOKEN: &str = "0123456789abcdef0123456789abcdef";
    let dir = tempfile::tempdir().expect("a temporary directory");
    let tokens = write(dir.path(), "tokens", &format!("{TOKEN} register name=web services=web\n"));
    let (a, http) = Process::agent("a", &["--http-tokens", &tokens]);
    assert_eq!(request(&http, "POST", ROUTE, TOKEN, &registration("db")).expect("an answer").0, 403);
    drop(connect(&http, "web", TOKEN));
    a.find(|line| line.to_string().contains("critical"));
}

#[test]
fn a_client_without_heartbeats_is_out_only_while_another_instance_passes() {
    let (_a, http) = Process::agent("a", &["--service", "name=web,addr=:81,id=other"]);
    let _silent = connect_at(&format!("{ROUTE}?heartbeat=true"), &http, "web", "");
    let own = || get(&http, "/v2/registrations/web")["registration"].clone();
    eventually("it is out", || own()["record"]["status"]["state"] == "critical");
    shown(&http, &["deregister", "other"]);
    eventually("the last instance gets calls", || gets_calls(&http, "web"));

    let path = format!("/v2/checks/{}", own()["checks"][1]["id"].as_str().expect("an id"));
    assert_eq!(own()["record"]["meta"]["tidings-stalled"], "true");
    request(&http, "PUT", &path, "", &json!({ "status": "passing" })).expect("an answer");
    assert_eq!(own()["record"]["meta"]["tidings-stalled"], Value::Null);
}
