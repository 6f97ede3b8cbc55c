//! What the program does with a user's scenario: its figures, its messages and its exit codes.

use std::fs;
use std::process::Command;

use tidings_sim::html::{ResultFile, RunResult, page};
use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::Scenario;
use tidings_sim::scenario::library;

/// Three lines, so that what follows begins in line 4.
const HEAD: &str = "lasts = \"3s\"\n[topology]\nnodes = 4\n";

/// A pause so short that it meets no packet and no timer.
const HARMLESS: &str = "[[timeline]]\nat = \"1s\"\nlasts = \"1us\"\nfreeze = \"any 1\"\n";

/// The exit code of a command, and all that it printed.
#[derive(Debug)]
struct Ended {
    code: Option<i32>,
    text: String,
}

impl Ended {
    #[track_caller]
    fn figure(&self, name: &str) -> f64 {
        let value =
            self.text.lines().find_map(|line| line.trim().strip_prefix(name)?.split_whitespace().next()?.parse().ok());
        value.unwrap_or_else(|| panic!("no {name}: {self:?}"))
    }

    #[track_caller]
    fn must_be(&self, code: i32, words: &str) {
        assert!(self.code == Some(code) && self.text.contains(words), "not {code} and {words:?}: {self:?}");
    }
}

/// Runs the program in a directory in which `s.toml` has this text.
fn sim(scenario: &str, line: &str) -> Ended {
    let dir = tempfile::tempdir().expect("there is a directory for temporary files");
    fs::write(dir.path().join("s.toml"), scenario).expect("it can be written");
    let mut command = Command::new(env!("CARGO_BIN_EXE_tidings-sim"));
    let output = command.args(line.split_whitespace()).current_dir(&dir).output().expect("it can be run");
    Ended { code: output.status.code(), text: String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into() }
}

#[test]
fn a_run_has_an_answer_in_words() {
    let ended = sim(&format!("{HEAD}[[timeline]]\nat = \"1s\"\ncrash = \"3\"\n"), "run s.toml --set lasts=20s");
    for words in ["At 1s, host 3 falls silent.", "All members knew of a crash after", "calls were lost", "- Held"] {
        ended.must_be(0, words);
    }
    sim(HEAD, "run s.toml").must_be(0, "- Nothing");
    assert!(ended.text.ends_with("pass s.toml: 1 of 1 seeds held\n"), "{ended:?}");
}

#[test]
fn the_answer_names_the_check_that_failed() {
    let text = format!("{HEAD}[[timeline]]\nstop = \"3\"\n[[expect]]\nfigure = \"ejections\"\nat_most = 0\n");
    let ended = sim(&text, "run s.toml --seeds 2");
    for words in ["- Held: the run", "Did NOT hold in 2 of 2 seeds: False reports", "--seed 1"] {
        ended.must_be(1, words);
    }
    let impossible = sim(&format!("{text}[[timeline]]\nat = \"1s\"\nstop = \"3\"\n"), "run s.toml");
    for words in ["Did NOT hold: the run", "Not measured: False reports", "stop needs a running process"] {
        impossible.must_be(1, words);
    }
}

#[test]
fn only_the_host_of_a_paused_process_answers() {
    for (act, answers) in [("stop", true), ("freeze", false), ("block", false), ("isolate", false)] {
        let text = format!("{HEAD}[[timeline]]\nat = \"2s\"\nlasts = \"3s\"\n{act} = \"3\"\n");
        let written = Scenario::parse(&text, act).expect("it is valid").to_toml();
        let ended = sim(&written, "run s.toml --set lasts=6s --set process_pause=5s");
        assert_eq!(ended.figure("avoided_pairs") == 0.0, answers, "{act}: {ended:?}");
    }
}

#[test]
fn a_step_cannot_pause_in_both_ways() {
    sim(&format!("{HEAD}[[timeline]]\nstop = \"1\"\nfreeze = \"2\"\n"), "run s.toml")
        .must_be(2, "both freeze and stop");
}

#[test]
fn a_harmless_pause_is_a_result() {
    let text = format!("{HEAD}{HARMLESS}");
    sim(&text, "run s.toml").must_be(0, "note: 1 of the faults had no effect");
    sim(&text, "sweep s.toml --grid probe_interval=450ms,1s --seeds 1").must_be(0, "450ms");
}

#[test]
fn a_fault_without_effect_fails_a_test_of_the_library() {
    let scenario = Scenario::parse(&format!("{HEAD}{HARMLESS}"), "x").expect("it is valid");
    let failures = run(&library::as_test(scenario), 1, RunOptions::default()).failures;
    assert_eq!(failures, ["faults_without_effect must be at most 0, not 1.00"]);
}

#[test]
fn a_sweep_shows_the_ejections_of_paused_members() {
    let text = format!("{HEAD}[[timeline]]\nat = \"0s\"\nlasts = \"2s\"\nfreeze = \"3\"\n");
    let ended = sim(&text, "sweep s.toml --grid probe_timeout=100ms,5s --seeds 1");
    ended.must_be(0, "ejections_per_hour");
    let column = ended.text.split_whitespace().position(|head| head == "ejections_per_hour").expect("it is there");
    let cell = |row: &str| row.split_whitespace().filter(|word| !word.starts_with('±')).nth(column)?.parse().ok();
    let rates: Vec<f64> = ended.text.lines().skip(1).filter_map(cell).collect();
    assert!(matches!(rates[..], [short, 0.0] if short > 0.0), "{ended:?}");
}

#[test]
fn a_sweep_fails_if_a_run_fails() {
    let text = format!("{HEAD}[[expect]]\nfigure = \"bytes_per_s_mean\"\nat_most = 1\n");
    let line = "sweep s.toml --grid probe_interval=450ms,1s --seeds 1";
    sim(&text, line).must_be(1, "probe_interval=1s: 1 seeds failed");
    sim(&format!("known_to_fail = \"it sends more\"\n{text}"), line).must_be(0, "1 seeds failed");
}

#[test]
fn the_answer_of_tune_is_an_input_of_run_and_sweep() {
    let detection = |set| sim("", &format!("run single-crash --nodes 5 {set}")).figure("detect_last_max_ms");
    assert!(detection("--set detect_within=800ms") <= 800.0);
    assert!(detection("--set profile=wan --set detect_within=20s") > 2_000.0);
    sim(HEAD, "sweep s.toml --grid profile=lan,local --grid detect_within=800ms --seeds 1").must_be(0, "local");
    sim(HEAD, "run s.toml --set detect_within=1ms").must_be(2, "detect_within must be");
}

/// One of 20 members is cut off from 5 s to 35 s.
const ISOLATED: &str = "lasts = \"40s\"\ntopology.nodes = 20\n\
    timeline = [{ at = \"5s\", lasts = \"30s\", isolate = \"any 1\" }]\n";

#[test]
fn healing_counts_from_the_end_of_the_last_fault() {
    let heal_ms = |lasts| sim(ISOLATED, &format!("run s.toml --set lasts={lasts}")).figure("heal_ms");
    assert!(heal_ms("35s") > 1.0);
    assert_eq!(heal_ms("35s"), heal_ms("40s"));
    sim(ISOLATED, "run s.toml --set settle.within=1ms").must_be(1, "within 1ms after the last fault ended");
}

#[test]
fn a_crash_without_a_restart_has_healed_when_all_know_of_it() {
    let ended = sim("", "run single-crash --nodes 8");
    assert!((ended.figure("heal_ms") - ended.figure("detect_last_max_ms")).abs() < 50.0, "{ended:?}");
}

#[test]
fn a_profile_that_keeps_dead_members_longer_still_settles() {
    let text = format!("{HEAD}[[timeline]]\nat = \"1s\"\ncrash = \"3\"\n");
    sim(&text, "run s.toml --set lasts=20s --set profile=wan").must_be(0, "pass s.toml");
}

#[test]
fn a_workload_that_never_rests_does_not_delay_healing() {
    let text = "lasts = \"12s\"\ntopology = { nodes = 5, network = \"wan5\" }\nworkload.changes_per_s = 100\n\
        timeline = [{ lasts = \"2s\", split = \"0-1\" }]\n";
    let heal_ms = sim(text, "run s.toml").figure("heal_ms");
    assert!((50.0..8_000.0).contains(&heal_ms), "{heal_ms}");
}

#[test]
fn a_fault_without_an_end_heals_after_the_timeline() {
    let text = format!("{HEAD}[[timeline]]\nisolate = \"3\"\n[[timeline]]\nlasts = \"1s\"\nloss = 0.1\n");
    assert!(sim(&text, "run s.toml --set lasts=20s --set settle.within=15s").figure("heal_ms") < 15_000.0);
}

#[test]
fn the_report_of_a_partition_leads_with_healing_and_marks_the_repair() {
    let scenario = Scenario::parse(ISOLATED, "x").expect("it is valid");
    let outcome = run(&scenario, 1, RunOptions { records_frames: true, ..RunOptions::default() });
    let film = outcome.film.as_ref().expect("it was asked for");
    let (at_s, what) = film.acts.last().expect("the faults end");
    assert_eq!(((at_s - film.at_s[0]).round(), what.as_str()), (35.0, "all faults end"));
    let result = ResultFile::Run(Box::new(RunResult::new(ISOLATED, Vec::new(), &scenario, outcome)));
    assert!(page(&[("x".to_owned(), result)]).contains("<h3>The cluster has healed</h3>"));
}

#[test]
fn loss_leaves_the_mobile_network_slow() {
    let mobile = "run s.toml --set workload.changes_per_s=5 --set topology.network=mobile";
    assert!(sim(HEAD, &format!("{mobile} --set topology.link.loss=0.1%")).figure("arrival_p50_ms") > 50.0);
}

#[test]
fn a_pair_with_its_own_loss_keeps_the_delay_of_its_zones() {
    let pairs = "network = \"wan5\"\npairs = [{ from = \"all\", to = \"all\", link = { loss = 0 } }]\n";
    let ended = sim(&format!("{HEAD}{pairs}"), "run s.toml --set workload.changes_per_s=5");
    assert!(ended.figure("arrival_p50_ms") > 50.0, "{ended:?}");
}

#[test]
fn a_wrong_file_ends_with_2_and_names_its_line() {
    for (tail, words) in [
        ("[workload]\nreaders = 5", "5: workload.readers must be at most 4, the number of nodes"),
        ("[workload]\nrecord_bytes = \"9999MiB\"", "5: record_bytes must be 0B to 65280B, not 9999MiB"),
        ("[workload]\nchanges_per_s = 1e12", "5: changes_per_s must be 0 to 2000000"),
        ("[workload]\nchanges_per_s = 1e6", "5: with changes_per_s there are 3000000 actions"),
        ("[workload]\nchanges_per_s = -1.0", "5: changes_per_s must be 0 to"),
        ("[workload]\nchanges_per_s = nan", "5: changes_per_s must be 0 to"),
        ("[workload]\ninstances = 19000\nrecord_bytes = \"60KiB\"", "5: with instances there are 4669440000 bytes"),
        ("[workload]\ninstances = \"2\"", "5: invalid type: string \"2\", expected a whole number"),
        ("[[timeline]]\njoin = 1000000", "5: with join there are 1000004 hosts; the limit is 10000"),
        ("[[timeline]]\njoin = 4\nevery = \"1ms\"", "5: with join there are 12008 hosts"),
        ("[[timeline]]\nfreeze = \"1\"\nevery = \"1ns\"", "6: every must be 1ms to 720h, not 1ns"),
        ("[[timeline]]\ncrash = 3", "5: a bare number is ambiguous: write \"3\" for host 3, or \"any 3\""),
        ("[[timeline]]\ncrash = \"4\"", "5: host 4 does not exist: there are 4"),
        ("[[timeline]]\ncrash = \"any 5\"", "5: any must choose 1 to 4 hosts"),
        ("[[timeline]]\ncrash = \"slow\"", "5: no group \"slow\""),
        ("[[timeline]]\ntake_address = { host = 1, of = 9 }", "5: host 9 does not exist"),
        ("[[timeline]]\nslow = \"1\"", "5: invalid type: string \"1\", expected a table such as { hosts ="),
        ("[timeline]\ncrash = \"1\"", "4: invalid type: map, expected a list in [ ], or tables with two brackets"),
        (
            "zones = [\"a\", \"b\"]\n[[timeline]]\nsplit = \"zone c\"",
            "6: no zone \"c\"; the zones with hosts are [\"a\"",
        ),
        ("zones = [\"a\", \"b\"]\n[[timeline]]\nsplit = \"b\"", "6: no group \"b\"; for the zone, write \"zone b\""),
        ("[groups]\na = \"not b\"\nb = \"1\"", "5: no group \"b\"; the groups here are []; a group can name only"),
        ("[[expect]]\nfigure = \"fals_downs\"\nat_most = 0", "5: no figure \"fals_downs\"; did you mean false_downs?"),
        ("[[expect]]\nfigure = \"heal\"\nat_most = 0", "5: no figure \"heal\"; did you mean heal_ms?"),
        ("[[expect]]\nfigure = \"losses\"\nat_most = \"2s\"", "6: at_most: losses takes a number"),
        ("[tuning]\nprobe_attempts = 2\nprofile = \"moon\"", "6: profile must be lan, wan or local"),
        ("[foca]\nsuspicion = -1", "5: suspicion must be 0 to 1000"),
    ] {
        sim(&format!("{HEAD}{tail}"), "run s.toml").must_be(2, &format!("s.toml:{words}"));
    }
    sim(&HEAD.replace("3s", "9999d"), "run s.toml").must_be(2, "s.toml:1: lasts must be 0s to 720h");
}

#[test]
fn a_wrong_change_ends_with_2_and_is_named() {
    sim("", "run halves-serve --nodes 20")
        .must_be(2, "at most 20, the number of nodes, not 40 (with topology.nodes=20)");
    sim(HEAD, "run s.toml --nodes 60000").must_be(2, "s.toml: nodes must be 1 to 10000, not 60000");
    sim(HEAD, "run s.toml --set topology.link.los=1%").must_be(2, "s.toml: unknown field `los`");
}

#[test]
fn booleans_words_and_lists_may_have_their_usual_spellings() {
    let text = format!("{HEAD}network = \"LAN\"\n[[timeline]]\nat = \"1s\"\ncrash = \"1, 2,\"\n");
    let line = "sweep s.toml --grid mode=Foca, --grid topology.preloaded=yes,1,False --seeds 1 --format CSV";
    sim(&text, line).must_be(0, "Foca,False,");
    sim(HEAD, "run s.toml --set topology.preloaded=maybe").must_be(2, "must be true or false, not \"maybe\"");
    sim(HEAD, "run s.toml --set lasts=,").must_be(2, "not a setting with values");
}

#[test]
fn too_many_runs_are_refused() {
    for command in ["run s.toml", "sweep s.toml --grid lasts=1s", "fuzz", "experiment join"] {
        sim(HEAD, &format!("{command} --seeds 10000000000")).must_be(2, "200000");
    }
    sim(HEAD, "sweep s.toml --grid lasts=1s,2s --seeds 200000").must_be(2, "the limit of 200000 runs");
    let grid: Vec<String> = (0..12).map(|axis| format!("--grid groups.g{axis}=1,2,3,4,5,6,7,8,9,10")).collect();
    sim(HEAD, &format!("sweep s.toml {}", grid.join(" "))).must_be(2, "1000000000000 combinations, the limit is");
}

#[cfg(unix)]
#[test]
fn an_endless_file_is_refused() {
    for command in ["run", "list", "sweep --grid lasts=1s", "report", "compare --simulated s.toml --real"] {
        sim("", &format!("{command} /dev/zero")).must_be(2, "/dev/zero: it is larger than the limit");
    }
    sim("", "replay /dev/zero").must_be(2, "/dev/zero");
}

#[test]
fn the_answer_comes_before_the_figures() {
    for line in ["run s.toml", "run s.toml --seeds 2"] {
        let text = sim(ISOLATED, line).text;
        let (answer, _) = text.split_once("\n  avoided_all_ms ").expect("the figures follow");
        assert!(answer.starts_with("What happened\n") && answer.contains("Fault 1, the isolation at 5s"), "{text}");
    }
}

#[test]
fn the_help_lists_the_commands_for_maintainers_apart() {
    let text = sim("", "--help").text;
    let (for_users, rest) = text.split_once("Commands to maintain").expect("there are two groups");
    assert!(for_users.contains("\n  tune ") && !for_users.contains("fuzz") && rest.contains("\n  fuzz "), "{text}");
}

#[test]
fn no_command_overwrites_its_input_and_a_wrong_path_is_named() {
    for line in ["report s.toml -o ./s.toml", "run s.toml --result s.toml", "tune s.toml --out a --html a"] {
        sim(HEAD, line).must_be(2, "would be overwritten");
    }
    sim(HEAD, "tune --rtt s.toml --out s.toml").must_be(2, "would be overwritten");
    sim(HEAD, "run s.toml --result no/dir.json").must_be(1, "no/dir.json cannot be written");
}

#[test]
fn the_ejections_of_a_new_cluster_are_a_count_and_no_part_of_the_rate() {
    let text = "lasts = '10m'\ntopology.nodes = 20\ntimeline = [{ every = '1s', lasts = '700ms', freeze = 'any 1' }]";
    let ended = sim(text, "run s.toml");
    assert!(ended.figure("ejections_at_start") > 0.0 && ended.figure("ejections_per_hour") == 0.0, "{ended:?}");
    let beside_long_pauses = text.replace("}]", "}, { every = '61s', lasts = '4s', freeze = 'any 1' }]");
    let ended = sim(&beside_long_pauses, "run s.toml --set lasts=1m");
    assert!(ended.figure("ejections_per_hour") > 0.0 && !ended.text.contains("ejections_at_start"), "{ended:?}");
}

#[test]
fn the_percentile_of_several_runs_is_that_of_all_their_crashes() {
    let text = "lasts = '8s'\ntopology.nodes = 4\ntuning.probe_interval = '1s'\n\
        timeline = [{ at = '2s', crash = 'any 1' }]";
    let many = sim(text, "run s.toml --seeds 100");
    assert!(many.figure("detect_last_p99_ms") > 1.4 * many.figure("detect_last_mean_ms"), "{many:?}");
    assert!(!sim(text, "run s.toml --seeds 99").text.contains("detect_last_p99_ms"));
}

#[test]
fn a_sweep_counts_the_crashes_that_were_never_noticed() {
    let text = "lasts = '200s'\ntopology.nodes = 6\ntimeline = [{ every = '20s', lasts = '2s', crash = 'any 1' }]";
    sim(text, "sweep s.toml --grid probe_interval=8s --seeds 3").must_be(0, " of 33 noticed)");
}
