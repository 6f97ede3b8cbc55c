//! What a caller says about an instance as time passes.

use std::time::Duration;

use tidings::internal::CallRow;
use tidings::select::balance::RoundRobin;
use tidings::select::{Ejection, Picker};
use tidings::simulation::Simulation;
use tidings::{Call, Instance, Outcome, Registry};
use tokio::time::sleep;

use super::{idle, ms, secs};

/// Runs a caller of a service with this many instances, and returns its log.
fn with_instances(count: u16, history: impl AsyncFnOnce(Registry) + 'static) -> String {
    let mut simulation = Simulation::new(1);
    simulation.host("shop", idle);
    simulation.settle();
    let member = simulation.member("shop");
    simulation.run_on("shop", async move {
        for port in 1..=count {
            member.register(Instance::on_port("web", port).unwrap()).await.unwrap().keep();
        }
        history(member).await;
    });
    simulation.log()
}

/// What `doctor` is told.
async fn troubled(member: &Registry) -> Vec<CallRow> {
    let survey = member.seam().survey_callers(None).await.unwrap();
    survey.reports.into_iter().flat_map(|(_, report)| report.rows).collect()
}

#[test]
fn an_ejection_is_told_although_its_calls_are_long_ago() {
    with_instances(3, async |member| {
        let long = Ejection::default().with_base(secs(400));
        let picker = Picker::new(member.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
        let picker = picker.with_ejection(long).unwrap();
        for _ in 0..350 {
            let pick = picker.pick().unwrap();
            let outcome = if pick.address().port == 1 { Outcome::Failed } else { Outcome::Succeeded };
            pick.finish(outcome);
            sleep(if picker.stats().ejected_now == 0 { ms(1) } else { secs(1) }).await;
        }
        let rows = troubled(&member).await;
        assert_eq!((rows[0].calls, rows[0].is_ejected), (0, true));
    });
}

#[test]
fn an_instance_that_gets_no_more_calls_is_not_ejected_for_old_failures() {
    with_instances(1, async |member| {
        let client = member.service("web");
        (0..10).for_each(|_| client.pick().unwrap().finish(Outcome::Failed));
        assert!(troubled(&member).await[0].is_ejected);
        sleep(Duration::from_mins(2)).await;
        assert_eq!(troubled(&member).await, []);
    });
}

#[test]
fn calls_that_all_fail_for_one_key_are_told() {
    with_instances(1, async |member| {
        let client = member.service("web");
        (0..50).for_each(|_| client.pick_for(&Call::by_key(b"tenant")).unwrap().finish(Outcome::Failed));
        let rows = troubled(&member).await;
        assert_eq!((rows[0].failed, rows[0].is_ejected), (50, false));
    });
}

#[test]
fn a_caller_logs_only_the_first_of_many_ejections() {
    let log = with_instances(30, async |member| {
        let client = member.service("web");
        (0..100).for_each(|_| client.pick().unwrap().finish(Outcome::Refused));
    });
    let lines: Vec<_> = log.lines().filter(|line| line.contains("ejects an instance for 30s")).collect();
    assert!(lines.len() == 5 && lines.iter().all(|line| line.contains("INFO") && line.contains("web@shop")), "{log}");
}

#[test]
fn long_calls_are_no_trouble() {
    with_instances(1, async |member| {
        let (client, mut open) = (member.service("web"), Vec::new());
        for _ in 0..30 {
            open.push(client.pick().unwrap());
            sleep(ms(600)).await;
        }
        assert_eq!(troubled(&member).await, []);
    });
}
