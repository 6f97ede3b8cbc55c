//! `tidings-sim tune` answers with settings, or says why it cannot.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};
use tidings_sim::scenario::Scenario;
use tidings_sim::tune::{TuneQuestion, TuneRequirements, advise};

/// Runs the simulator in `dir`. Returns the exit code, and all that it printed.
fn sim(dir: &Path, line: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_tidings-sim"));
    let output = command.args(line.split_whitespace()).current_dir(dir).output().expect("it starts");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code().expect("it ends by itself"), text)
}

fn json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).expect("it was written")).expect("it is JSON")
}

fn row<'a>(result: &'a Value, flag: &str) -> &'a Value {
    result["candidates"].as_array().expect("a list").iter().find(|row| row[flag] == true).expect(flag)
}

#[test]
fn each_kind_of_long_pause_gets_its_setting_which_holds_with_other_seeds() {
    let dir = tempfile::tempdir().expect("a directory");
    let question = "tune --nodes 12 --zones 3 --rtt 2ms --pauses 1500ms/60s --process-pauses 3s/120s \
        --seeds 1 --out a.json --html a.html";
    let (code, text) = sim(dir.path(), question);
    assert_eq!(code, 0, "{text}");
    let result = json(&dir.path().join("a.json"));
    let (in_use, answer) = (row(&result, "is_in_use"), row(&result, "is_answer"));
    assert!(in_use["ejections"].as_u64() > Some(0) && in_use["crashes"].as_u64() < Some(100), "{text}");
    assert_eq!((&answer["ejections"], &answer["crashes"]), (&0.into(), &300.into()), "{text}");
    assert!(answer["confirmed_from_seed"].as_u64() > Some(1_000), "{answer}");

    assert!(answer["failed_calls_per_day"].as_f64() < in_use["failed_calls_per_day"].as_f64(), "{text}");
    for form in [
        "[tuning]\nprobe_interval = \"450ms\"\nprobe_timeout = \"80ms\"\nprocess_pause = \"3",
        "--tuning probe_interval=450ms --tuning probe_timeout=80ms --tuning process_pause=3",
        ".machine_pause(Duration::from_millis(1",
        "99 of 100 crashes within",
    ] {
        assert!(text.contains(form), "no {form} in {text}");
    }

    fs::write(dir.path().join("a.toml"), result["scenario"].as_str().expect("text")).expect("it can be written");
    let ejections = |settings: &str| {
        sim(dir.path(), &format!("run a.toml --seed 77 --set lasts=10m {settings} --result r.json"));
        json(&dir.path().join("r.json"))["figures"]["ejections"].as_f64().expect("it was measured")
    };
    assert!(ejections("") == 0.0 && ejections("--set machine_pause=0s") > 0.0);

    assert_eq!(sim(dir.path(), "report a.json -o b.html").0, 0);
    let [page, again] = ["a.html", "b.html"].map(|name| fs::read_to_string(dir.path().join(name)).expect(name));
    assert_eq!((page.matches("<svg").count(), page.matches("class=\"chosen\"").count()), (6, 6));
    assert!(page == again && !page.contains("NaN") && !page.contains("<script"));
}

#[test]
fn the_ejections_of_a_new_cluster_are_a_count_and_a_rate_that_was_not_seen_is_not_shown() {
    let dir = tempfile::tempdir().expect("a directory");
    // The test needs a seed without a late ejection. Some have one, because a member has measured too short a stall.
    let line = "tune --nodes 20 --pauses 700ms/30s --seeds 1 --from 101 --candidates 1 --out a.json";
    let (code, text) = sim(dir.path(), line);
    assert!(code == 0 && text.starts_with("Keep ") && !text.contains("all goals are met"), "{text}");
    assert!(text.contains("(not proven, goal: 1/month)") && text.contains("of a new cluster"), "{text}");
    let result = json(&dir.path().join("a.json"));
    assert_eq!(result["verdicts"], json!({"detection": "met", "ejections": "not_shown", "traffic": "met"}));
    assert!(result["start"]["ejections"].as_u64() > Some(0) && row(&result, "is_in_use")["ejections"] == 0, "{text}");
}

#[test]
fn frequent_pauses_get_a_margin_that_is_proven_with_its_price() {
    let (code, text) = sim(Path::new("."), "tune --nodes 12 --loss 0.5% --pauses 400ms/60s --seeds 1");
    assert!(code == 0 && text.starts_with("Use ") && text.contains("all goals are met"), "{text}");
    for words in ["pauses of 400ms with", "You can keep the settings in use", "processes alone never pause"] {
        assert!(text.contains(words), "no {words} in {text}");
    }
    // Without slack, the answer says what a proof would take.
    let (_, text) = sim(Path::new("."), "tune --nodes 12 --loss 0.5% --pauses 400ms/60s --seeds 1 --candidates 1");
    assert!(text.contains("(not proven, goal: 1/month)") && text.contains("needs at least --seeds "), "{text}");
}

#[test]
fn the_price_of_waiting_for_a_process_is_that_of_a_hung_one() {
    let dir = tempfile::tempdir().expect("a directory");
    let (_, text) = sim(dir.path(), "tune --nodes 8 --process-pauses 2500ms/1h --seeds 1 --out a.json");
    let result = json(&dir.path().join("a.json"));
    let later_ms = |name: &str| {
        let [new, old] = ["is_answer", "is_in_use"].map(|flag| row(&result, flag)[name].as_f64().expect(name));
        new - old
    };
    assert!(later_ms("hang_mean_ms") > 1_400.0 && later_ms("detect_mean_ms") < 200.0, "{text}");
    assert!(text.contains("a hung process is known after"), "{text}");
}

#[test]
fn an_answer_between_two_round_intervals_is_found() {
    let (code, text) = sim(Path::new("."), "tune --nodes 16 --detect-p99 0.8s --budget 2kbit/s --seeds 1");
    assert!(code == 0 && text.starts_with("Use probe_interval 700ms"), "{text}");
}

#[test]
fn one_ejection_a_month_is_shown_for_members_that_do_not_pause() {
    let (code, text) = sim(Path::new("."), "tune --nodes 6 --loss 1% --seeds 1");
    assert!(code == 0 && text.contains("all goals are met") && text.contains("lost packets in a row"), "{text}");
}

#[test]
fn crashes_are_measured_after_the_members_have_learnt_their_rare_pauses() {
    let (_, text) = sim(Path::new("."), "tune --nodes 10 --process-pauses 800ms/30m --detect-p99 1s --candidates 1");
    assert!(text.contains("(NOT MET, goal: 1.00 s)"), "{text}");
}

#[test]
fn traffic_that_the_instances_cause_counts_and_is_named() {
    let dir = tempfile::tempdir().expect("a directory");
    let scenario = "lasts = '60s'\ntopology.nodes = 6\nworkload = { record_bytes = '2KiB', changes_per_s = 10.0 }";
    fs::write(dir.path().join("busy.toml"), scenario).expect("it can be written");
    let (code, text) = sim(dir.path(), "tune busy.toml --seeds 1");
    assert!(code == 1 && text.contains("(NOT MET, goal: 20.00 kbit/s)"), "{text}");
    assert!(text.contains("Instances and their changes cause"), "{text}");

    let rare = "lasts = '60s'\ntopology.nodes = 8\nworkload = { record_bytes = '60000B', changes_per_s = 0.004 }";
    fs::write(dir.path().join("rare.toml"), rare).expect("it can be written");
    let (_, text) = sim(dir.path(), "tune rare.toml --budget 3kbit/s --candidates 1");
    assert!(text.contains("(NOT MET, goal: 3.00 kbit/s)"), "{text}");
}

#[test]
fn ejections_by_rare_pauses_follow_their_frequency() {
    let question = "tune --nodes 6 --ejections 1/day --seeds 1 --pauses";
    // Six pauses a month cannot eject more than six members.
    let (code, text) = sim(Path::new("."), &format!("{question} 2s/730h"));
    assert!(code == 0 && text.starts_with("Keep "), "{text}");
    assert!(text.contains("30 in 30 pauses of 2s, so below 0.2/day"), "{text}");

    let dir = tempfile::tempdir().expect("a directory");
    let (code, text) = sim(dir.path(), &format!("{question} 2s/72h --candidates 3 --html a.html"));
    assert!(code == 0 && text.contains("--tuning machine_pause=2s"), "{text}");
    let page = fs::read_to_string(dir.path().join("a.html")).expect("it was written");
    // More calls fail with the answer, so the user learns how to keep the settings.
    for words in [" pauses of 2s, so below", "otherwise 0 in", "relax the goals to about --ejections 3/day"] {
        assert!(text.contains(words) && page.contains(words), "no {words} in {text}");
    }
}

#[test]
fn the_answer_fits_a_screen_the_file_has_its_neighbours_and_the_traffic_is_given_in_whole_packets_too() {
    let dir = tempfile::tempdir().expect("a directory");
    let question = "tune --nodes 6 --seeds 1 --candidates 3";
    let (_, plain) = sim(dir.path(), question);
    let (_, with_file) = sim(dir.path(), &format!("{question} --out a.json"));
    assert!(plain == with_file && plain.starts_with("Keep ") && plain.lines().count() <= 24, "{plain}{with_file}");
    assert!(plain.contains("with IP and UDP headers and encryption"), "{plain}");

    let result = json(&dir.path().join("a.json"));
    assert_eq!(result["candidates"].as_array().map(Vec::len), Some(3));
    let [payload, whole] = ["bytes_per_s", "packet_bytes_per_s"].map(|key| row(&result, "is_answer")[key].as_f64());
    let added = whole.expect("a number") - payload.expect("a number");
    // Each packet gets 48 bytes, and an idle member sends two to five a second.
    assert!((2.0..5.0).contains(&(added / 48.0)), "{added}");
}

#[test]
fn settings_in_use_that_fit_are_kept_and_named() {
    let dir = tempfile::tempdir().expect("a directory");
    let scenario = "lasts = \"20s\"\n[topology]\nnodes = 8\n[tuning]\nprofile = \"wan\"\n\
        [[timeline]]\nat = \"9s\"\nlasts = \"1s\"\nloss = \"1%\"\n";
    fs::write(dir.path().join("mine.toml"), scenario).expect("it can be written");
    let (code, text) = sim(dir.path(), "tune mine.toml --seeds 1 --candidates 1");
    assert_eq!(code, 0, "{text}");
    assert!(text.contains("Keep probe_interval 1s, probe_timeout 300ms") && text.contains("evict_after=60s"), "{text}");
}

#[test]
fn wishes_that_conflict_stand_side_by_side_with_nothing_to_paste() {
    let (code, text) = sim(Path::new("."), "tune --nodes 8 --seeds 1 --detect-p99 1s --budget 1kbit/s");
    assert!(code == 1 && text.contains("that meet all goals.\nIn use: probe_interval 450ms"), "{text}");
    assert!(text.contains("ejections,traffic  detection,ejections\n") && !text.contains("[tuning]"), "{text}");
    let confirmed = text.lines().rfind(|line| line.trim_start().starts_with("confirmed ")).expect("a line of choices");
    assert!(confirmed.split_whitespace().rev().take(2).eq(["yes", "yes"]), "{text}");
    assert!(text.contains("Pick one"), "{text}");
    let relaxed =
        text.split_once("relax the goals to about ").and_then(|(_, rest)| rest.split_once(".\n")).expect("a way out").0;
    let kept = if relaxed.contains("--detect-p99") { "" } else { "--detect-p99 1s" };
    let (code, text) = sim(Path::new("."), &format!("tune --nodes 8 --seeds 1 {relaxed} {kept}"));
    assert_eq!(code, 0, "{text}");
}

#[test]
fn a_choice_that_there_was_no_time_to_confirm_says_so() {
    let scenario = Scenario::parse("lasts = \"20s\"\n[topology]\nnodes = 8\n", "quiet").expect("it is valid");
    let wishes = TuneRequirements { detect_p99_ms: 60e3, false_per_month: 0.0, bytes_per_s: 0.01 };
    // The search asks before each run. Its first measurement has 15 runs, and a confirmation 150.
    let asked = AtomicUsize::new(0);
    let advice = advise(&TuneQuestion::new(scenario, wishes), false, &|| asked.fetch_add(1, Ordering::Relaxed) > 60);
    let text = advice.expect("the settings in use were measured").to_string();
    assert!(text.contains("not confirmed may owe its figures to luck") && text.contains("raise --time-max"), "{text}");
    assert!(text.contains("too few for a percentile") && !text.contains("99 of 100"), "{text}");
    assert!(!text.contains("misses only one goal") && !text.contains("[tuning]"), "{text}");
}

#[test]
fn ranked_settings_that_cost_calls_are_offered_with_their_price() {
    let dir = tempfile::tempdir().expect("a directory");
    let question = "tune --nodes 8 --seeds 1 --detect-p99 1s --budget 1kbit/s --rank traffic,ejections";
    let (code, text) = sim(dir.path(), &format!("{question} --out a.json --html a.html"));
    let page = fs::read_to_string(dir.path().join("a.html")).expect("it was written");
    for shown in [&text, &page] {
        assert!(code == 1 && shown.contains("The price, ") && shown.contains("--tuning"), "{shown}");
    }
    let result = json(&dir.path().join("a.json"));
    assert!(row(&result, "is_answer")["packet_bytes_per_s"].as_f64() <= Some(125.0), "{text}");
    assert!(!page.contains("class=\"chosen\""));
}

#[test]
fn settings_that_meet_all_wishes_are_offered_although_they_detect_later() {
    let question = "tune --nodes 12 --rtt 1ms --detect-p99 5s --budget 1.8kbit/s --partition-p95 5s --seeds 1";
    let (code, text) = sim(Path::new("."), question);
    assert!(code == 0 && text.contains("--tuning probe_interval=800ms"), "{text}");
    assert!(text.contains("a silent host is known after") && text.contains("95 of 100 partitions within"), "{text}");
}

#[test]
fn a_partition_that_is_noticed_too_late_misses_its_wish() {
    let (code, text) = sim(Path::new("."), "tune --nodes 8 --partition-p95 200ms --candidates 1");
    assert!(code == 1 && text.contains("NOT MET, goal: 0.20 s") && text.contains("about --partition-p95"), "{text}");
}

#[test]
fn a_search_that_is_cut_short_recommends_nothing() {
    let (code, text) = sim(Path::new("."), "tune --nodes 8 --pauses 2s/10m --detect-p99 1m --candidates 1");
    assert_eq!(code, 1, "{text}");
    assert!(text.contains("ended before an answer was confirmed") && text.contains("raise --candidates"), "{text}");
    assert!(text.contains("relax the goals to about --ejections") && !text.contains("[tuning]"), "{text}");
    assert!(text.contains("(NOT MET, goal: 1/month)"), "{text}");
}

#[test]
fn crashes_meet_the_faults_that_come_in_waves() {
    let dir = tempfile::tempdir().expect("a directory");
    let scenario = "lasts = \"60s\"\n[topology]\nnodes = 8\n\
        [[timeline]]\nat = \"20s\"\nevery = \"40s\"\nlasts = \"20s\"\nslow = { hosts = \"all\", by = \"300ms\" }\n";
    fs::write(dir.path().join("waves.toml"), scenario).expect("it can be written");
    let (code, text) = sim(dir.path(), "tune waves.toml --detect-p99 1s --candidates 1");
    assert!(code == 1 && text.contains("NOT MET, goal: 1.00 s"), "{text}");
}

#[test]
fn two_members_that_pause_get_figures_and_are_told_to_remove_detect_within() {
    let (code, text) = sim(Path::new("."), "tune --nodes 2 --pauses 2s/5s --detect-within 2s --candidates 1");
    assert!(code == 1 && text.contains("30 crashes") && text.contains("replace detect_within"), "{text}");
}

#[test]
fn only_far_zones_are_told_to_run_a_cluster_each() {
    for (rtt, is_far) in [("90ms", true), ("2ms", false)] {
        let (_, text) =
            sim(Path::new("."), &format!("tune --nodes 4 --zones 2 --rtt {rtt} --pauses 2s/5s --candidates 1"));
        assert!(text.contains("In use: ") && text.contains("Run a cluster in each region") == is_far, "{text}");
    }
}

#[test]
fn a_search_that_fails_leaves_no_file_and_a_wrong_path_is_found_before_it() {
    let dir = tempfile::tempdir().expect("a directory");
    assert_eq!(sim(dir.path(), "tune --time-max 0s --out a.json --html a.html").0, 2);
    let (code, text) = sim(dir.path(), "tune --time-max 0s --html no/such/folder.html");
    assert!(code == 1 && text.contains("no/such/folder.html cannot be written"), "{text}");
    assert_eq!(fs::read_dir(dir.path()).expect("it exists").count(), 0);
}

#[test]
fn a_wrong_question_ends_with_2_and_the_right_form() {
    for (flags, expected) in [
        ("--pauses 400ms", "such as 400ms/100s"),
        ("--process-pauses 1ms/10ms", "--process-pauses: 50 members"),
        ("--rank speed", "detection,ejections,traffic"),
        ("--rank traffic,traffic", "at most once"),
        ("--ejections 3", "2/hour"),
        ("--false-per-month nan", "0 or more"),
        ("--partition-p95 soon", "--partition-p95"),
        ("--rank partition", "add --partition-p95"),
        ("--rtt 2", "a time such as 2ms"),
        ("--nodes 1", "members, not 1"),
        ("--detect-within 1ms", "detect_within must be"),
        ("--time-max 0s", "--time-max allows more"),
        ("missing.toml", "missing.toml"),
        ("regions", "remove [regions], and describe one region"),
    ] {
        let (code, text) = sim(Path::new("."), &format!("tune {flags}"));
        assert!(code == 2 && text.contains(expected), "{flags}: {code}, {text}");
    }
}
