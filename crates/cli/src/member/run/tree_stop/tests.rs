//! The rule for stopping, on invented trees of processes.

use proptest::prelude::*;

use super::*;

const COMMAND: i32 = 2;
const SERVER: i32 = 3;
const WORKER: i32 = 4;
const HELPER: i32 = 5;
const READER: i32 = 6;
const CLEANUP: i32 = 7;
const TIMEOUT: Duration = Duration::from_secs(5);

const BOTH: &[i32] = &[COMMAND, SERVER];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Program,
    Shell,
    TrappingShell,
}

fn process(number: i32, parent: i32, kind: Kind) -> Process {
    Process {
        id: ProcessId { number, started: 0 },
        parent,
        is_shell: kind != Kind::Program,
        handlers: if kind == Kind::TrappingShell { u64::MAX } else { 0 },
        reads_pipe: number == READER,
        ..Process::default()
    }
}

/// A stop in which the server has the port during some milliseconds. Each row is a time, and the processes that run
/// then. Returns what has happened.
fn stop(command: Kind, listens: std::ops::Range<u64>, rows: &[(u64, &[i32])]) -> Vec<String> {
    let began = Instant::now();
    let named = |number: &i32| match *number {
        COMMAND => process(COMMAND, 1, command),
        WORKER => process(WORKER, SERVER, Kind::Program),
        other => process(other, COMMAND, Kind::Program),
    };
    let mut stop = TreeStop::new(COMMAND, Signal::TERM, began, TIMEOUT);
    let mut happened = Vec::new();
    let mut has_timed_out = false;
    for (millis, numbers) in rows {
        let now = began + Duration::from_millis(*millis);
        let tree: Vec<Process> = numbers.iter().map(named).collect();
        stop.observe(&tree, now, || listens.contains(millis).then(|| named(&SERVER).id).into_iter().collect_tree());
        let step = stop.step(now, false);
        happened.extend(step.to_tell.iter().map(|one| format!("{millis} tell {}", one.id.number)));
        happened.extend(step.to_kill.iter().map(|one| format!("{millis} kill {}", one.id.number)));
        if stop.has_timed_out(now) && !std::mem::replace(&mut has_timed_out, true) {
            happened.push(format!("{millis} timeout"));
        }
        happened.extend(stop.is_over(&tree, now).then(|| format!("{millis} over")));
    }
    happened
}

#[test]
fn behind_a_shell_the_server_comes_first_and_the_reader_of_a_pipe_last() {
    let rows: [(u64, &[i32]); 7] = [
        (0, &[COMMAND, SERVER, WORKER, HELPER, READER]),
        (1_000, &[SERVER, WORKER, HELPER, READER]),
        (2_000, &[HELPER, READER]),
        (3_000, &[HELPER, READER]),
        (3_100, &[READER]),
        (4_100, &[READER]),
        (4_200, &[]),
    ];
    assert_eq!(stop(Kind::Shell, 0..1, &rows), ["0 tell 2", "0 tell 3", "3000 tell 5", "4100 tell 6", "4200 over"]);
}

#[test]
fn a_program_decides_about_its_children_until_the_timeout() {
    let rows = [(0, BOTH), (1_000, BOTH), (4_900, BOTH), (5_000, BOTH), (6_000, BOTH), (60_000, BOTH)];
    for listens in [0..0, 0..60_000] {
        assert_eq!(stop(Kind::Program, listens, &rows), ["0 tell 2", "5000 timeout", "6000 tell 3"]);
    }
    assert_eq!(stop(Kind::Program, 0..500, &rows), ["0 tell 2", "5000 timeout"]);
}

#[test]
fn a_script_that_passes_the_signal_on_causes_no_second_one() {
    let rows = [(0, BOTH), (900, BOTH), (1_000, BOTH), (4_900, BOTH), (60_000, BOTH)];
    assert_eq!(stop(Kind::TrappingShell, 0..500, &rows), ["0 tell 2", "60000 timeout"]);
    assert_eq!(stop(Kind::TrappingShell, 0..0, &rows[..4]), ["0 tell 2"]);
    assert_eq!(stop(Kind::TrappingShell, 0..500, &[(0, BOTH), (1_000, &[SERVER]), (4_900, &[SERVER])]), ["0 tell 2"]);
}

#[test]
fn a_shell_that_survives_may_clean_up_but_its_helper_is_killed() {
    let all: &[i32] = &[COMMAND, SERVER, HELPER];
    let left: &[i32] = &[COMMAND, HELPER, CLEANUP];
    let rows = [(0, all), (1_000, all), (1_100, left), (2_100, left), (6_000, left), (60_000, &[COMMAND, CLEANUP])];
    let expected = ["0 tell 2", "1000 tell 3", "2100 tell 5", "6000 kill 5", "6000 timeout"];
    assert_eq!(stop(Kind::TrappingShell, 0..1_050, &rows), expected);
}

#[test]
fn a_slow_server_is_killed_only_if_the_command_has_ended() {
    assert_eq!(stop(Kind::Shell, 0..1, &[(0, BOTH), (6_000, BOTH), (60_000, BOTH)])[2..], ["6000 timeout"]);
    let rows = [(0, BOTH), (1_000, &[SERVER]), (14_900, &[SERVER]), (15_000, &[SERVER]), (17_000, &[SERVER])];
    for listens in [0..1, 0..0] {
        assert_eq!(stop(Kind::Shell, listens, &rows)[2..], ["15000 kill 3", "15000 timeout", "17000 over"]);
    }
}

#[test]
fn a_shell_that_survives_keeps_the_signal_from_no_program() {
    let rows = [(0, BOTH), (5_000, BOTH), (6_000, BOTH)];
    assert_eq!(stop(Kind::TrappingShell, 0..0, &rows), ["0 tell 2", "5000 timeout", "6000 tell 3"]);
    let rows: [(u64, &[i32]); 3] = [(0, &[COMMAND]), (3_000, BOTH), (4_000, BOTH)];
    assert_eq!(stop(Kind::TrappingShell, 3_000..5_000, &rows), ["0 tell 2", "4000 tell 3"]);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

    /// Each process has a parent, a kind, and the seconds for which it listens and lives.
    #[test]
    fn any_tree_ends_with_one_signal(plan in prop::collection::vec((0..8, 0..3_usize, 0..3_u64, 1..90_u64), 1..8)) {
        let began = Instant::now();
        let mut tree = Vec::new();
        for (number, (parent, kind, ..)) in (COMMAND..).zip(&plan) {
            tree.push(process(number, parent % number, [Kind::Program, Kind::Shell, Kind::TrappingShell][*kind]));
        }
        let of = |one: &Process| plan[usize::try_from(one.id.number - COMMAND).unwrap()];
        let mut stop = TreeStop::new(COMMAND, Signal::TERM, began, TIMEOUT);
        let mut told = BTreeSet::new();
        for second in 0..40 {
            let now = began + Duration::from_secs(second);
            tree.retain(|one| second < if one.id.number == COMMAND { of(one).3.div_ceil(10) } else { of(one).3 });
            stop.observe(&tree, now, || tree.iter().filter(|one| second < of(one).2).map(|one| one.id).collect_tree());
            let step = stop.step(now, false);
            for one in &step.to_tell {
                prop_assert!(told.insert(one.id));
                let is_child_of_program = tree.iter().any(|parent| parent.id.number == one.parent && !parent.is_shell);
                prop_assert!(!is_child_of_program || now >= began + TIMEOUT);
            }
            prop_assert!(step.to_kill.iter().all(|one| told.contains(&one.id) && now >= began + TIMEOUT));
            tree.retain(|one| !step.to_kill.contains(one));
        }
        prop_assert_eq!(tree, []);
    }
}
