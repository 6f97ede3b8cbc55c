//! An instance without a check gets no calls while its port is closed.
#![cfg(target_os = "linux")]

use std::net::{TcpListener, UdpSocket};

use serde_json::Value;

use crate::support::blocking::eventually;
use crate::support::port::reserve;
use crate::support::process::{ANY_PORT, Process, output, tidings_at};
use crate::support::request::request;

const CLOSED: &str = "127.0.0.1:1";

fn agent(default_check: &str, more: &[&str]) -> (Process, String) {
    Process::agent("a", &[&["--default-check", default_check], more].concat())
}

fn register(http: &str, spec: &str) {
    let (code, _, errors) = output(&mut tidings_at(http, &["register", spec]));
    assert_eq!(code, Some(0), "{errors}");
}

fn status(http: &str, service: &str) -> String {
    let (_, text) = request(http, "GET", "/v2/instances", "", &Value::Null).expect("an answer");
    let all: Value = serde_json::from_str(&text).expect("JSON");
    let records = all["instances"].as_array().expect("a list").iter().map(|one| &one["record"]);
    let mut states = records.filter(|one| one["service"] == service).filter_map(|one| one["status"]["state"].as_str());
    states.next().unwrap_or("absent").to_owned()
}

#[test]
fn an_instance_is_starting_until_its_port_opens_and_critical_when_that_closes() {
    let (_agent, http) = agent("true", &[]);
    let port = reserve();
    let said = output(tidings_at(&http, &["register", "web", &port.addr.to_string()]).args(["--output", "table"])).1;
    assert!(said.contains("starting until its port is open"), "{said}");
    assert_eq!(status(&http, "web"), "starting");
    let (_, why, _) = output(&mut tidings_at(&http, &["explain", "web"]));
    assert!(why.contains("check=none") && why.contains("--default-check false"), "{why}");
    let server = TcpListener::bind(port.addr).unwrap();
    eventually("it has the check", || {
        request(&http, "GET", "/v1/agent/checks", "", &Value::Null).unwrap().1.contains("default check")
    });
    assert_eq!(status(&http, "web"), "passing");
    drop(server);
    eventually("it is critical", || status(&http, "web") == "critical");
}

#[test]
fn what_is_served_or_not_checked_passes_from_its_registration() {
    let (_agent, http) = agent("true", &[]);
    let tcp = TcpListener::bind(ANY_PORT).unwrap();
    let udp = UdpSocket::bind(ANY_PORT).unwrap();
    for (service, rest) in [
        ("tcp", tcp.local_addr().unwrap().to_string()),
        ("udp", udp.local_addr().unwrap().to_string()),
        ("placeholder", format!("{CLOSED},check=none")),
        ("elsewhere", "192.0.2.1:1".to_owned()),
    ] {
        register(&http, &format!("name={service},addr={rest}"));
        assert_eq!(status(&http, service), "passing", "{service}");
    }
}

#[test]
fn a_restart_keeps_a_closed_port_out_and_the_setting_ends_all_default_checks() {
    let dir = tempfile::tempdir().unwrap();
    let configured = format!("name=configured,addr={CLOSED}");
    let options = ["--data-dir", dir.path().to_str().unwrap(), "--service", &configured];
    let statuses = |http: &str| ["configured", "never", "ended"].map(|service| status(http, service));
    let (mut running, http) = agent("true", &options);
    let port = reserve();
    let server = TcpListener::bind(port.addr).unwrap();
    register(&http, &format!("name=never,addr={CLOSED}"));
    register(&http, &format!("name=ended,addr={}", port.addr));
    eventually("it has the check", || {
        request(&http, "GET", "/v1/agent/checks", "", &Value::Null).unwrap().1.contains("default check")
    });
    drop(server);
    eventually("it is critical", || status(&http, "ended") == "critical");
    for (setting, expected) in [("true", ["starting", "starting", "critical"]), ("false", ["passing"; 3])] {
        running.signal("USR2");
        running.end();
        let http;
        (running, http) = agent(setting, &options);
        assert_eq!(statuses(&http), expected);
    }
}
