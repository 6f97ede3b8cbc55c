//! The playground: what members believe after each command, and which requests the server refuses.

use std::time::Duration;

use oxhttp::model::{Body, Request};
use serde_json::{Value, json};
use tidings_sim::playground::PlayCommand::{self, *};
use tidings_sim::playground::server::PlayServer;
use tidings_sim::playground::{PlaySettings, Playground};

/// The snapshot of eight members after these commands, each followed by ten seconds.
fn after(commands: &[PlayCommand]) -> Value {
    let mut playground = Playground::new(8).expect("eight are allowed");
    for command in commands {
        playground.apply(*command).expect("the command is valid");
        playground.advance(Duration::from_secs(10));
    }
    json!(playground.snapshot())
}

/// The settings for a heartbeat interval, a timeout, the length of a pause and the time between pauses.
fn settings([interval, timeout, pause, pause_every]: [&str; 4]) -> Value {
    json!({"probe_interval": interval, "probe_timeout": timeout, "pause": pause, "pause_every": pause_every})
}

/// Runs these settings for a minute, then pulls a cable, and returns the figures of all settings so far.
fn try_out(playground: &mut Playground, typed: [&str; 4]) -> Value {
    let settings: PlaySettings = serde_json::from_value(settings(typed)).expect("it has all fields");
    playground.try_settings(&settings).expect("they are valid");
    playground.advance(Duration::from_secs(60));
    playground.apply(PullCable(1)).expect("it exists");
    playground.advance(Duration::from_secs(15));
    json!(playground.snapshot())["trials"].take()
}

/// The median detection time of nine pulled cables. A single one depends on whether its observer pauses just then.
fn median_detection_ms(playground: &mut Playground) -> u64 {
    let mut times: [u64; 9] = std::array::from_fn(|index| {
        for command in [Repair, PullCable(index + 2)] {
            playground.apply(command).expect("the command is valid");
            playground.advance(Duration::from_secs(15));
        }
        json!(playground.snapshot())["trials"][0]["detected_ms"].as_u64().expect("it was detected")
    });
    times.sort_unstable();
    times[times.len() / 2]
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
fn a_longer_timeout_ends_the_ejections_of_paused_members_and_detects_later() {
    let mut playground = Playground::new(12).expect("twelve are allowed");
    // A pause below the interval may fall between two heartbeats, and be measured before any is reported.
    let before = try_out(&mut playground, ["450ms", "80ms", "700ms", "30s"]);
    assert!(before[0]["ejections"].as_u64() > Some(0), "{before}");
    let sooner_ms = median_detection_ms(&mut playground);
    // With a timeout below the pause, a quick check can still eject a member in its first pause.
    let trials = try_out(&mut playground, ["450ms", "900ms", "700ms", "30s"]);
    let figure = |trial: usize, name: &str| trials[trial][name].as_u64().expect(name);
    assert!((24..=36).contains(&figure(0, "pauses")), "twelve members pause 2.5 times each: {trials}");
    assert!(figure(0, "ejections") == 0 && figure(1, "ejections") > 0, "{trials}");
    let later_ms = median_detection_ms(&mut playground);
    assert!(later_ms > sooner_ms, "{later_ms} ms with the longer timeout, and {sooner_ms} ms without");
    assert_eq!(trials[1]["settings"]["probe_timeout"], PlaySettings::default().probe_timeout);
}

#[test]
fn the_detection_time_is_measured_while_pauses_keep_the_views_wrong() {
    let mut playground = Playground::new(24).expect("24 are allowed");
    let trials = try_out(&mut playground, ["450ms", "80ms", "2s", "7s"]);
    assert!(trials[0]["detected_ms"].is_u64(), "{trials}");
    assert_eq!(json!(playground.snapshot())["history"][0]["known_after_ms"], trials[0]["detected_ms"]);
}

#[test]
fn a_cable_and_a_rack_have_their_own_times_and_a_rack_that_was_cut_off_has_none() {
    let times = |commands: &[PlayCommand]| {
        let trial = after(commands)["trials"][0].take();
        ["detected_ms", "rack_detected_ms"].map(|name| trial[name].as_u64())
    };
    let [cable, rack] = times(&[PullCable(1), Repair]);
    assert!(cable.is_some() && rack.is_none());
    assert_eq!(times(&[PullCable(1), Repair, CutRack(3), KillRack(3)]), [cable, None]);
    assert!(matches!(times(&[PullCable(1), Repair, KillRack(3)]), [same, Some(100..)] if same == cable));
}

#[test]
fn a_short_cut_causes_no_needless_ejection() {
    let mut playground = Playground::new(24).expect("24 are allowed");
    for (command, ms) in [(CutRack(2), 1_200), (ConnectRack(2), 10_000)] {
        playground.apply(command).expect("the command is valid");
        playground.advance(Duration::from_millis(ms));
    }
    assert_eq!(json!(playground.snapshot())["trials"][0]["ejections"], 0);
}

#[test]
fn the_rows_stay_when_the_number_of_members_changes() {
    let trials = after(&[PullCable(1), Reset(12)])["trials"].take();
    assert!(trials[0]["members"] == 12 && trials[1]["members"] == 8 && trials[1]["detected_ms"].is_u64(), "{trials}");
}

#[test]
fn an_empty_row_pushes_no_other_out_and_a_row_names_its_faults() {
    let trials = after(&[Loss(5), CutRack(3), Repair, PullCable(1), Reset(12), Reset(8), Reset(12)])["trials"].take();
    assert_eq!(trials.as_array().map(Vec::len), Some(2), "{trials}");
    assert!(trials[1]["loss_percent_max"] == 5 && trials[1]["has_had_cut"] == true, "{trials}");
}

#[test]
fn the_pauses_of_others_do_not_count_as_the_time_in_which_a_kill_is_known() {
    let mut playground = Playground::new(24).expect("24 are allowed");
    try_out(&mut playground, ["450ms", "80ms", "2s", "10s"]);
    for member in 10..14 {
        playground.apply(Kill(member)).expect("the command is valid");
        playground.advance(Duration::from_secs(6));
        let known_ms = json!(playground.snapshot())["history"][0]["known_after_ms"].as_u64();
        assert!(known_ms.is_some_and(|ms| ms < 3_500), "{known_ms:?}");
    }
}

#[test]
fn a_longer_interval_detects_later_with_fewer_packets() {
    let mut playground = Playground::new(8).expect("eight are allowed");
    try_out(&mut playground, ["100ms", "80ms", "0s", "30s"]);
    let trials = try_out(&mut playground, ["10s", "80ms", "0s", "30s"]);
    let ratio = |name: &str| trials[0][name].as_f64().expect(name) / trials[1][name].as_f64().expect(name);
    assert!(ratio("detected_ms") > 2.0 && ratio("estimated_packets_per_s") < 0.1, "{trials}");
    assert_eq!(
        (&trials[0]["pauses"], &trials[0]["ejections"]),
        (&json!(0), &json!(0)),
        "a pulled cable is no ejection"
    );
}

#[test]
fn every_command_works_during_pauses_at_the_limits_of_the_settings() {
    let mut playground = Playground::new(4).expect("four are allowed");
    for typed in [["10ms", "1ms", "999ms", "1s"], ["60s", "10s", "10s", "11s"], ["450ms", "80ms", "1us", "1h"]] {
        try_out(&mut playground, typed);
        for command in [Kill(0), Restart(0), KillRack(2), CutRack(3), Repair, Reset(5)] {
            playground.apply(command).expect("the command is valid");
            playground.advance(Duration::from_millis(1_700));
        }
        assert_eq!(json!(playground.snapshot())["trials"][0]["settings"]["pause"], typed[2], "a reset keeps them");
    }
}

#[test]
fn wrong_settings_are_refused_with_the_reason_and_change_nothing() {
    let server = PlayServer::default();
    let ask = |request: Result<Request<Body>, _>| {
        let response = server.respond(&mut request.expect("it is valid"));
        (response.status().as_u16(), response.into_body().to_string().expect("it is text"))
    };
    for (typed, reason) in [
        (["1ms", "80ms", "0s", "30s"], "probe_interval must be 10ms to 60s, not 1ms"),
        (["1s", "600", "0s", "30s"], "probe_timeout must be a number with us, ms, s, m, h or d, such as 500ms"),
        (["1s", "80ms", "11s", "30s"], "the length of a pause must be 0s to 10s, with a unit, not \"11s\""),
        (["1s", "80ms", "-1s", "30s"], "the length of a pause must be"),
        (["1s", "80ms", "1s", ""], "the time between pauses must be 1s to 1h"),
        (["1s", "80ms", "2s", "2s"], "a pause of 2s must be shorter than the time between pauses"),
    ] {
        let answer = ask(Request::post("http://localhost/settings").body(Body::from(settings(typed).to_string())));
        assert!(answer.0 == 400 && answer.1.starts_with(reason), "{typed:?}: {answer:?}");
    }
    let (_, snapshot) = ask(Request::get("http://localhost/snapshot").body(Body::empty()));
    let trials = serde_json::from_str::<Value>(&snapshot).expect("it is JSON")["trials"].take();
    assert_eq!((&trials[0]["settings"], &trials[1]), (&json!(PlaySettings::default()), &Value::Null));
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
