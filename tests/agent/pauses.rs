//! A process that is stopped for a moment publishes a stall figure, and changes nothing else.
#![cfg(unix)]

use std::io::{Write as _, read_to_string};
use std::net::TcpStream;

use crate::support::PATIENCE;
use crate::support::blocking::eventually;
use crate::support::process::{Process, output, tidings, tidings_at};
use crate::support::request::request;
use serde_json::Value;

const ROUNDS_MAX: usize = 20;

fn text(http: &str, path: &str) -> String {
    request(http, "GET", path, "", &Value::Null).expect("an answer").1
}

fn get(http: &str, path: &str) -> Value {
    serde_json::from_str(&text(http, path)).expect("JSON")
}

/// Waits until a counter of an agent has grown by `more`.
fn until_counted(http: &str, counter: &str, more: u64) {
    let count = || get(http, "/v2/stats")["stats"][counter].as_u64().expect(counter);
    let before = count();
    eventually(counter, || count() >= before + more);
}

/// What watchers go by: the indexes, the fingerprint of the view, and the events so far.
fn watched(http: &str) -> (Vec<String>, [Value; 2]) {
    let paths = ["/v2/members", "/v2/services/web", "/v1/catalog/nodes", "/v1/health/service/web"];
    let indexes = paths.map(|path| index_header(http, path));
    let answers = [get(http, "/v2/view")["fingerprint"].take(), get(http, "/v2/history")["events"].take()];
    assert!(!answers.contains(&Value::Null), "{answers:?}");
    (indexes.into(), answers)
}

fn index_header(http: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(http).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    write!(stream, "GET {path} HTTP/1.0\r\nHost: {http}\r\n\r\n").expect("it is open");
    let answer = read_to_string(stream).expect("an answer").to_lowercase();
    answer.lines().find(|line| line.contains("-index:")).expect("an index").to_owned()
}

#[test]
fn short_stops_show_as_a_stall_figure_and_wake_no_watcher() {
    // A busy machine must not make a short stop a long one.
    let grace = "--tuning=process_pause=10s";
    let (_a, http) = Process::agent("a", &[grace]);
    let seed = get(&http, "/v2/agent")["member"]["addr"].as_str().expect("an address").to_owned();
    let (b, http_of_b) = Process::agent("b", &[grace, "--join", &seed, "--service", "name=web,addr=127.0.0.1:1"]);
    eventually("the instance is known", || text(&http, "/v2/history").contains("web"));
    let mut before = watched(&http);
    let have_indexes_followed = (0..ROUNDS_MAX).any(|_| {
        until_counted(&http, "heartbeats_sent", 2);
        std::mem::replace(&mut before, watched(&http)) == before
    });
    assert!(have_indexes_followed);

    let is_figure_known = (0..ROUNDS_MAX).any(|_| {
        b.signal("STOP");
        until_counted(&http, "suspicions", 1);
        b.signal("CONT");
        until_counted(&http_of_b, "heartbeats_sent", 2);
        get(&http, "/v2/members/b")["member"]["stall_figure_ms"].is_u64()
    });
    assert!(is_figure_known);

    assert_eq!(watched(&http), before);
    let shown = |arguments: &[&str]| output(&mut tidings_at(&http, arguments)).1;
    assert!(shown(&["members"]).contains("STALLS"));
    assert!(shown(&["explain", "b"]).contains("Pauses: its longest recent stall is"));
    let stats = get(&http_of_b, "/v2/stats")["stats"].take();
    assert!(stats["stall_figure_ms"].as_u64() > Some(0), "{stats}");
    assert_eq!(["neighbours_refused", "view_instances", "view_services"].map(|name| &stats[name]), [0, 1, 1]);
}

#[test]
fn detect_within_includes_the_pause_of_a_machine() {
    let show = |within| {
        output(&mut tidings(&["config", "show", "--", "--tuning=machine_pause=2s", "--detect-within", within]))
    };
    let (code, _, errors) = show("2s");
    assert!(code == Some(2) && errors.contains("detect_within must be 2"), "{errors}");
    let (_, shown, errors) = show("4s");
    assert!(shown.contains("4.00 s (worst)") && shown.contains("include machine_pause, but not"), "{shown}{errors}");
}
