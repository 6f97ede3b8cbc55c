//! Streams resume, and the commands that keep running outlive a restart of their agent.
#![cfg(unix)]

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::Stdio;

use crate::support::process::{Process, node, output, tidings_at};
use crate::support::{PATIENCE, port};
use crate::tags::{begin_get, get, line_with, shown};
use tidings_test_support::blocking::eventually;

fn resume(http: &str, path: &str, id_line: &str) -> BufReader<TcpStream> {
    let mut stream = TcpStream::connect(http).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    write!(stream, "GET {path} HTTP/1.1\r\nhost: {http}\r\nlast-event-{id_line}\r\n\r\n").expect("it is sent");
    BufReader::new(stream)
}

#[track_caller]
fn wait_for_lines(process: &Process, parts: &[&str]) {
    let mut missing = parts.to_vec();
    while !missing.is_empty() {
        let line = process.line();
        missing.retain(|part| !line.contains(part));
    }
}

#[test]
fn a_stream_resumes_after_its_last_id_or_begins_with_a_notice() {
    let (_a, http) = Process::agent("a", &[]);
    let mut id =
        line_with(&mut begin_get(&http, "/v2/messages/t"), "x-tidings-event-id").replace("x-tidings-event-", "");
    let texts = ["one", "two"];
    for text in texts {
        shown(&http, &["publish", "t", text]);
    }
    for text in texts {
        let mut stream = resume(&http, "/v2/messages/t", &id);
        assert!(line_with(&mut stream, "data: ").contains(text));
        id = line_with(&mut stream, "id: ");
    }
    for (path, id, part) in [
        ("/v2/messages/other", &*id, "the connection broke"),
        ("/v2/messages/t", "id: 0-1", r#""restarted":true"#),
        ("/v2/events", "id: 0-1", "lagged"),
    ] {
        assert!(line_with(&mut resume(&http, path, id), "data: ").contains(part), "{part}");
    }
    line_with(&mut resume(&http, "/v2/messages/t", "id: x"), "400 Bad Request");
}

/// An `EventSource` cannot read a header, and a script may print every event that has data.
#[test]
fn a_stream_begins_with_its_id_which_is_an_event_only_for_standard_clients() {
    let (_a, http) = Process::agent("a", &[]);
    for path in ["/v2/events", "/v2/messages/t"] {
        for (accepted, event) in [
            ("text/event-stream", "event: position\ndata: {\"event\":\"position\"}\n"),
            ("application/json, text/event-stream, text/plain", ""),
        ] {
            let mut stream = TcpStream::connect(&http).expect("it listens");
            stream.set_read_timeout(Some(PATIENCE)).expect("it can be set");
            write!(stream, "GET {path} HTTP/1.0\r\nhost: {http}\r\naccept: {accepted}\r\n\r\n").expect("it is sent");
            let mut stream = BufReader::new(stream);
            let id = line_with(&mut stream, "x-tidings-event-id").replace("x-tidings-event-", "");
            let expected = format!(":\n\n{event}{id}\n\n");
            let body = stream.lines().map(|line| line.expect("in time")).skip_while(|line| !line.is_empty()).skip(1);
            assert_eq!(body.take(expected.lines().count()).collect::<Vec<_>>(), expected.lines().collect::<Vec<_>>());
        }
    }
}

#[test]
fn commands_outlive_a_restart_of_their_agent_and_fail_if_it_stays_away() {
    let reserved = port::reserve();
    let http = reserved.addr.to_string();
    let start_agent = |service| {
        let agent = Process::start(node("a", &["--http", &http, "--service", service]).stdin(Stdio::piped()));
        agent.ready("http");
        agent
    };
    let start =
        |line: &str| Process::start(tidings_at(&http, &line.split(' ').collect::<Vec<_>>()).stderr(Stdio::piped()));
    let first = start_agent("web:81");
    shown(&http, &["values", "--set", "load=1"]);
    let [subscribe, events, watch, values, answer, impatient] = [
        "subscribe t",
        "events",
        "watch web",
        "values --member a --watch",
        "answer t -- echo hi",
        "events --reconnect-for 1s",
    ]
    .map(start);
    eventually("all are connected", || get(&http, "/v2/stats")["http"]["http_streams_open"] == 5);
    shown(&http, &["publish", "t", "before"]);
    for (command, part) in [(&subscribe, "before"), (&watch, ":81"), (&values, "load")] {
        wait_for_lines(command, &[part]);
    }

    first.signal("TERM");
    first.end();
    wait_for_lines(&impatient, &["trying again", "has not returned within 1s"]);
    assert_eq!(impatient.end().code(), Some(5));
    let _second = start_agent("web:82");
    for (command, part) in [
        (&subscribe, "has lost its values"),
        (&events, "lagged"),
        (&watch, ":82"),
        (&values, "no values"),
        (&answer, ""),
    ] {
        wait_for_lines(command, &["connected to the agent again", part]);
    }
    shown(&http, &["publish", "t", "after"]);
    wait_for_lines(&subscribe, &["after"]);
    assert_eq!(output(&mut tidings_at(&http, &["query", "t", "--within", "1m"])).1, "a: hi\n");
}
