//! The playground: what members believe after each command, and which requests the server refuses.

use std::time::Duration;

use oxhttp::model::{Body, Request};
use serde_json::{Value, json};
use tidings_sim::playground::PlayCommand::{self, *};
use tidings_sim::playground::Playground;
use tidings_sim::playground::server::PlayServer;

/// The snapshot of eight members after these commands, each followed by ten seconds.
fn after(commands: &[PlayCommand]) -> Value {
    let mut playground = Playground::new(8).expect("eight are allowed");
    for command in commands {
        playground.apply(*command).expect("the command is valid");
        playground.advance(Duration::from_secs(10));
    }
    json!(playground.snapshot())
}

fn post(host: &str, origin: &str, body: &str) -> (u16, String) {
    let request = Request::post(format!("http://{host}/command")).header("origin", format!("http://{origin}"));
    let response = PlayServer::default().respond(&mut request.body(Body::from(body.to_owned())).expect("it is valid"));
    (response.status().as_u16(), response.into_body().to_string().expect("it is text"))
}

#[test]
fn a_dead_rack_is_noticed_and_gets_no_calls() {
    let snapshot = after(&[KillRack(3)]);
    assert_eq!(snapshot["members"][0]["beliefs"], "rrrrrruu");
    assert_eq!(snapshot["members"][0]["calls"].as_array().map(Vec::len), Some(6));
    assert_eq!(snapshot["members"][7]["beliefs"], "--------");
    assert!(matches!(snapshot["history"][0]["known_after_ms"].as_u64(), Some(100..3_000)), "{snapshot}");
}

#[test]
fn each_side_of_a_cut_reaches_only_itself() {
    let snapshot = after(&[CutRack(0)]);
    assert_eq!(snapshot["members"][0]["beliefs"], "rruuuuuu");
    assert_eq!(snapshot["members"][7]["beliefs"], "uurrrrrr");
}

#[test]
fn every_fault_can_be_repeated_and_undone() {
    let whole = after(&[]);
    for (fault, undo) in [
        (PullCable(1), PlugCable(1)),
        (Kill(0), Restart(0)),
        (KillRack(0), RestartRack(0)),
        (CutRack(2), ConnectRack(2)),
        (Loss(100), Loss(0)),
    ] {
        assert_ne!(after(&[fault])["members"][7], whole["members"][7], "{fault:?}");
        for undo in [undo, Repair] {
            assert_eq!(after(&[fault, fault, undo, undo])["members"], whole["members"], "{fault:?}, {undo:?}");
        }
    }
}

#[test]
fn the_same_commands_give_the_same_snapshot() {
    assert_eq!(after(&[Loss(50), KillRack(1)]), after(&[Loss(50), KillRack(1)]));
}

#[test]
fn time_passes_at_the_chosen_speed() {
    assert_eq!(after(&[Speed(0), Speed(10), Speed(100)])["now_ms"], 11_000);
}

#[test]
fn a_foreign_host_or_origin_is_refused() {
    for (host, origin, status) in [
        ("localhost:1", "localhost:1", 200),
        ("localhost:1", "localhost:2", 403),
        ("127.0.0.1:1", "example.com", 403),
        ("localhost.example.com", "localhost.example.com", 403),
    ] {
        assert_eq!(post(host, origin, "\"repair\"").0, status, "{host} from {origin}");
    }
}

#[test]
fn a_wrong_command_is_refused_with_the_reason() {
    for (body, status, reason) in [
        (r#"{"kill":24}"#, 400, "the member must be 0 to 23, not 24"),
        (r#"{"cut_rack":4}"#, 400, "the rack must be 0 to 3, not 4"),
        (r#"{"loss":101}"#, 400, "must be 0 to 100, not 101"),
        (r#"{"reset":0}"#, 400, "must be 4 to 100, not 0"),
        (r#""explode""#, 400, "expected one of `pull_cable`"),
        (&" ".repeat(257), 413, "at most 256 bytes"),
    ] {
        let answer = post("localhost", "localhost", body);
        assert!(answer.0 == status && answer.1.contains(reason), "{body}: {answer:?}");
    }
}
