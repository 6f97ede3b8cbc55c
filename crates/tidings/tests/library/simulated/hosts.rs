//! Hosts and their programs: starts, signals, clocks, the log, and what cannot be simulated.

use std::cell::Cell;
use std::future::pending;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

use tidings::registry::JoinPolicy;
use tidings::select::names::ResolvedService;
use tidings::simulation::{Simulation, terminated};
use tidings::{Builder, Registry};
use tidings_test_support::cluster;
use tokio::time::{Instant, sleep};

use super::{Ended, cluster_of, idle, listed, ms, panic_of, secs};

type Setting = fn(Builder) -> Builder;
type Action = fn(&mut Simulation);

fn healthy_at(simulation: &Simulation, name: &str) -> usize {
    simulation.member(name).lookup("web").map_or(0, |web| web.healthy().len())
}

#[test]
fn a_kill_is_found_at_once_a_partition_later_and_a_pause_last() {
    let faults: [Action; 3] = [|it| it.kill("c"), |it| it.partition(["c"]), |it| it.pause("c")];
    let took = faults.map(|fault| {
        let mut simulation = cluster_of(&["a", "b", "c"], async |it: Builder| listed(it.process_pause(secs(5))).await);
        simulation.run_for(secs(5));
        let began = simulation.now();
        fault(&mut simulation);
        simulation.run_until(|it| healthy_at(it, "a") == 2);
        simulation.now() - began
    });
    assert!(took[0] < ms(200) && took[1] < secs(3) && took[1] > ms(300) && took[2] > secs(4), "{took:?}");
}

#[test]
fn a_host_can_be_added_during_a_partition_and_restarted_in_one() {
    let mut simulation = cluster_of(&["a", "b", "c"], listed);
    simulation.partition(["c"]);
    simulation.host("d", listed);
    simulation.restart("c");
    simulation.settle();
    assert_eq!(["a", "c", "d"].map(|name| healthy_at(&simulation, name)), [3, 1, 3]);
    simulation.heal();
    simulation.settle();
    assert_eq!(["a", "c", "d"].map(|name| healthy_at(&simulation, name)), [4; 3]);
}

#[test]
fn a_pause_stops_spawned_tasks_but_not_the_clock_and_a_kill_ends_them() {
    let mut simulation = Simulation::new(1);
    simulation.host("a", async |_| pending::<Ended>().await);
    let (tell, mut gaps) = tokio::sync::mpsc::unbounded_channel();
    simulation.run_on("a", async move {
        tokio::spawn(async move {
            for _ in 0..1_000 {
                let began = Instant::now();
                sleep(ms(703)).await;
                tell.send(began.elapsed()).unwrap();
            }
        });
    });
    simulation.run_for(secs(1));
    simulation.pause("a");
    simulation.run_for(secs(60));
    simulation.resume("a");
    simulation.run_for(ms(10));
    simulation.kill("a");
    assert_eq!([gaps.try_recv().unwrap(), gaps.try_recv().unwrap()], [ms(703), ms(60_307)]);
    assert!(gaps.is_closed());
}

#[test]
fn sigterm_kills_a_program_unless_that_catches_it_and_a_second_one_always_does() {
    let mut simulation = Simulation::new(1);
    let caught = Rc::new(Cell::new(false));
    let seen = Rc::clone(&caught);
    simulation.host("plain", idle);
    simulation.host("catching", async move |_| -> Ended {
        terminated().await;
        caught.set(true);
        pending().await
    });
    simulation.run_for(ms(10));
    for name in ["plain", "catching"] {
        simulation.terminate(name);
    }
    simulation.run_for(ms(10));
    assert!(!simulation.is_running("plain") && simulation.is_running("catching") && seen.get());
    simulation.terminate("catching");
    assert!(!simulation.is_running("catching"));
}

#[test]
fn random_faults_wait_for_a_program_that_starts_slowly() {
    let mut simulation = cluster_of(&["a", "b"], async |builder| {
        sleep(secs(5)).await;
        listed(builder).await
    });
    simulation.run_for(secs(6));
    simulation.host("reader", async |builder: Builder| -> Ended {
        let member = builder.start().await?;
        for _ in 0..10_000 {
            assert!(member.lookup("web").is_ok(), "both instances are gone");
            sleep(ms(100)).await;
        }
        Ok(())
    });
    simulation.run_with_faults(["a", "b"], secs(150));
    assert!(simulation.log().contains("restart of"));
}

#[test]
fn a_log_line_has_the_simulated_time_and_the_host() {
    let mut simulation = Simulation::new(1);
    simulation.host("shop", async |_| -> Ended {
        sleep(ms(90_004)).await;
        tokio::spawn(async { tracing::info!("sold") }).await?;
        Ok(())
    });
    simulation.run_until(|it| !it.is_running("shop"));
    let log = simulation.log();
    let words: Vec<_> = log.lines().next().unwrap().split_whitespace().collect();
    assert_eq!((words[0], words[1], words[4]), ("90.004s", "shop", "sold"), "{log}");
}

#[test]
fn a_failed_join_has_its_diagnosis() {
    let mut simulation = Simulation::new(1);
    simulation.host("db", async |_| pending::<Ended>().await);
    let start = Registry::builder(cluster(), "a").bind(([0, 0, 0, 0], 0).into()).insecure(true).join(["db:7000"]);
    let error = simulation.run_on("db", start.join_policy(JoinPolicy::Require(secs(20))).start()).unwrap_err();
    assert!(error.to_string().contains("refuses UDP"), "{error}");
}

#[test]
fn what_cannot_be_simulated_is_refused() {
    let settings: [(&str, Setting); 3] = [
        ("record", |it| it.record("file", 9_999)),
        ("identity", |it| it.identity("identity")),
        ("a join target with srv:, file: or exec:", |it| it.join(["exec:true"])),
    ];
    for (what, set) in settings {
        let text = panic_of(|it| {
            it.host("a", async move |builder| idle(set(builder)).await);
            it.settle();
        });
        assert_eq!(text, format!("the program of \"a\" failed: {what} cannot be simulated: leave it out"));
    }
    let mut simulation = cluster_of(&["a", "b"], listed);
    let error = simulation.run_on("a", async { Builder::from_env().unwrap_err() });
    assert!(error.to_string().contains("start the builder that it gets"), "{error}");

    let error = simulation.run_on("a", async { ResolvedService::follow("db", "exec:true").unwrap_err() });
    assert!(error.to_string().contains("cannot be simulated"), "{error}");
    let a = simulation.member("a");
    assert!(catch_unwind(AssertUnwindSafe(|| a.service("web"))).is_err(), "it would get the real clock");

    let _ = tidings::internal::tls::all_algorithms().install_default();
    let by_name = tidings::select::reqwest::ByName::new(&simulation.member("a"), reqwest::Client::builder);
    let error = simulation.run_on("a", async { by_name.into_client().unwrap().get("http://web/").send().await });
    assert!(format!("{:?}", error.unwrap_err()).contains("use HttpClient"));
}

#[test]
fn a_mistake_in_the_test_says_what_to_do() {
    let mistakes: [(Action, &str); 9] = [
        (|it| it.run_with_overlapping_faults(["a"], secs(1), 0), "at least 1 host that may be out"),
        (|it| it.set_latency("a", std::time::Duration::MAX), "a latency is at most 600s"),
        (|it| it.kill("b"), "has no host \"b\", only [\"a\"]"),
        (|it| it.host("a", idle), "two hosts are named \"a\""),
        (|it| it.set_loss("a", 5.0), "such as 0.05 for 5 %, not 5"),
        (|it| drop(it.member("a")), "call settle first"),
        (|_| drop(Simulation::new(2)), "has a simulation already"),
        (|it| it.run_on("a", async { tidings::blocking::wait(pending::<()>()) }), "use the async API"),
        (|it| it.run_on("a", pending::<()>()), "did not complete within 600s"),
    ];
    for (mistake, advice) in mistakes {
        let text = panic_of(|it| {
            it.host("a", async |_| pending::<Ended>().await);
            mistake(it);
        });
        assert!(text.contains(advice), "{text}");
    }
}

#[test]
fn a_member_outside_the_hosts_stays_real() {
    let _simulation = cluster_of(&["a"], idle);
    let real = tidings::blocking::wait(Registry::builder(cluster(), "real").start()).unwrap();
    assert!(std::net::UdpSocket::bind(real.local_addr()).is_err(), "it has the kernel's port");
}
