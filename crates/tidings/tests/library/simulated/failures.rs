//! What fails a test, and what a failure reports.

use std::future::pending;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::{env, fs};

use tidings::simulation::Simulation;
use tokio::time::sleep;

use super::{Ended, idle, listed, ms, panic_of, secs};

const IS_CHILD: &str = "IS_CHILD_OF_FAILURES";

/// The failure of a test whose host spawns this task, and never awaits it.
fn failure_of_task(task: impl Future<Output = ()> + Send + 'static) -> String {
    panic_of(|simulation| {
        simulation.host("a", async |_| pending::<Ended>().await);
        simulation.run_on("a", async { drop(tokio::spawn(task)) });
        simulation.run_for(secs(1));
    })
}

#[test]
fn a_panic_in_any_task_fails_the_test() {
    let expected = "a panic on \"a\": broken\nif the test expects it, call Simulation::allow_panics";
    assert_eq!(failure_of_task(async { panic!("broken") }), expected);
    let blocking = async { drop(tokio::task::spawn_blocking(|| panic!("broken")).await) };
    assert_eq!(failure_of_task(blocking), expected);
}

#[test]
fn a_socket_or_a_signal_of_tokio_fails_the_test_and_names_the_way_out() {
    let of_socket = failure_of_task(async { drop(tokio::net::UdpSocket::bind("127.0.0.1:0").await) });
    let of_signal = failure_of_task(async { drop(tokio::signal::ctrl_c().await) });
    for text in [of_socket, of_signal] {
        assert!(text.contains("TcpListener and terminated of tidings::simulation"), "{text}");
    }
}

#[test]
fn an_allowed_panic_ends_only_its_task_or_its_program() {
    let text = panic_of(|simulation| {
        simulation.allow_panics("expected");
        simulation.host("a", async |_| -> Ended {
            tokio::spawn(async { panic!("an expected one") });
            sleep(secs(1)).await;
            panic!("another expected one");
        });
        simulation.run_for(ms(500));
        assert!(simulation.is_running("a"));
        simulation.run_for(secs(1));
        assert!(!simulation.is_running("a"));
        simulation.host("b", async |_| -> Ended { panic!("a surprise") });
        simulation.run_for(secs(1));
    });
    assert!(text.starts_with("a panic on \"b\": a surprise"), "{text}");
}

#[test]
fn a_panic_that_a_program_passes_on_fails_the_test() {
    let text = panic_of(|simulation| {
        simulation.host("a", async |_| -> Ended { std::panic::resume_unwind(Box::new("of a thread")) });
        simulation.run_for(secs(1));
    });
    assert!(text.starts_with("a panic on \"a\": of a thread"), "{text}");
}

#[test]
fn a_service_that_does_not_recover_fails_the_test() {
    let text = panic_of(|simulation| {
        let is_first_start = std::cell::Cell::new(true);
        simulation.host("a", async move |it| if is_first_start.take() { listed(it).await } else { idle(it).await });
        simulation.run_with_overlapping_faults(["a"], secs(600), 1);
    });
    assert_eq!(text, "\"a\" still lacks a member or an instance 60s after its last fault");
}

/// Runs `failing` in a child process of this test, and returns what it has printed.
fn report_of(test: &str, failing: impl FnOnce()) -> String {
    if env::var_os(IS_CHILD).is_some() {
        failing();
    }
    let mut child = Command::new(env::current_exe().unwrap());
    let name = format!("simulated::failures::{test}");
    let output = child.args(["--exact", &name, "--nocapture"]).env(IS_CHILD, "1").output().unwrap();
    assert!(!output.status.success());
    String::from_utf8(output.stderr).unwrap()
}

/// Four hosts without members. It fails once `b` and `d` have both been started again.
fn fail_after_two_restarts(simulation: &mut Simulation) {
    let starts = std::rc::Rc::new([const { AtomicU32::new(0) }; 4]);
    for (number, name) in ["a", "b", "c", "d"].into_iter().enumerate() {
        let starts = starts.clone();
        simulation.host(name, async move |_| -> Ended {
            tracing::info!("start {}", starts[number].fetch_add(1, Ordering::Relaxed));
            assert!([1, 3].iter().any(|host| starts[*host].load(Ordering::Relaxed) < 2), "both have restarted");
            pending().await
        });
    }
    simulation.run_with_overlapping_faults(["a", "b", "c", "d"], secs(600), 2);
}

#[test]
fn a_failing_seed_is_cut_down_to_rust_with_its_log() {
    let report = report_of("a_failing_seed_is_cut_down_to_rust_with_its_log", || {
        Simulation::for_seeds_in_parallel(5..50, fail_after_two_restarts);
    });
    assert!(report.contains("for_seeds([5], ..) repeats it exactly.\n2 of its "), "{report}");
    for name in ["b", "d"] {
        assert!(report.contains(&format!("    simulation.restart({name:?});")), "{report}");
        assert!(report.contains(&format!("restart of {name}")), "{report}");
    }
    assert!(!report.contains("\"a\"") && !report.contains("\"c\""), "{report}");
    let file = report.lines().find_map(|line| line.strip_prefix("The whole log is in ")).unwrap();
    assert_eq!(fs::read_to_string(file).unwrap().matches(": start ").count(), 6);
}

#[test]
fn a_seed_that_does_not_repeat_is_not_said_to() {
    let report = report_of("a_seed_that_does_not_repeat_is_not_said_to", || {
        let mut runs = 0;
        Simulation::for_seeds([3], |_| {
            runs += 1;
            assert!(runs > 1, "only the first run fails");
        });
    });
    assert!(report.contains("Seed 3 failed") && report.contains("A second run did not fail"), "{report}");
    assert!(report.contains("HashMap") && !report.contains("repeats"), "{report}");
}

#[test]
fn in_parallel_each_seed_runs_once() {
    let runs = Mutex::new(0);
    Simulation::for_seeds_in_parallel(0..20, |_| *runs.lock().unwrap() += 1);
    assert_eq!(runs.into_inner().unwrap(), 20);
}
