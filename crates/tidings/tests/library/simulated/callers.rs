//! What a caller says about an instance as time passes.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use tidings::internal::CallRow;
use tidings::select::balance::RoundRobin;
use tidings::select::{Ejection, Picker};
use tidings::simulation::Simulation;
use tidings::{Call, Failure, Instance, Outcome, Registry};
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
    let survey = member.seam().survey_callers(None, 10).await.unwrap();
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

/// How a call ends, given its port and its number.
type Answer = fn(u16, u64) -> (Duration, Outcome);

/// Makes 20 calls a second for 100 s, and returns the id and the cause of each trouble that was seen beyond chance.
fn troubles(zone_of_first: &'static str, answer: Answer) -> BTreeSet<(u16, String)> {
    let found = Rc::new(RefCell::new(BTreeSet::new()));
    let seen = Rc::clone(&found);
    with_instances(0, async move |member| {
        let register = async |port: u16, zone| {
            let instance = Instance::on_port("web", port).unwrap().with_id(&port.to_string()).with_zone(zone);
            member.register(instance).await.unwrap().keep();
        };
        for port in 1..=6 {
            register(port, if port == 1 { zone_of_first } else { "near" }).await;
        }
        let picker = Picker::new(member.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
        for number in 0..2_000 {
            let pick = picker.pick().unwrap();
            let (took, outcome) = answer(pick.address().port, number);
            tokio::spawn(async move {
                sleep(took).await;
                pick.finish(outcome);
            });
            sleep(ms(50)).await;
            if number == NEW_FROM {
                register(7, "near").await;
            }
            for row in if number % 20 == 0 { troubled(&member).await } else { Vec::new() } {
                let trouble = row.trouble.filter(|trouble| trouble.calls >= 3);
                seen.borrow_mut().extend(trouble.map(|it| (row.id.as_str().parse().unwrap(), it.cause.to_string())));
            }
        }
    });
    found.take()
}

/// The call after which the instance 7 is added.
const NEW_FROM: u64 = 200;

fn random(number: u64) -> u64 {
    tidings::select::key_hash(&number.to_le_bytes())
}

#[test]
fn an_instance_is_slow_or_failing_beside_the_others() {
    let slow = |port, _| (ms(if port == 1 { 400 } else { 2 }), Outcome::Succeeded);
    assert_eq!(troubles("near", slow), [(1, "slow".to_owned())].into());
    assert_eq!(troubles("far", slow), [(1, "slow".to_owned())].into());
    let failing = |port, _| (ms(2), if port == 2 { Outcome::TurnedAway } else { Outcome::Succeeded });
    assert_eq!(troubles("near", failing), [(2, "turned_away".to_owned())].into());
    let often =
        |port, number| (ms(2), if port == 2 && random(number) % 10 < 3 { Outcome::Failed } else { Outcome::Succeeded });
    assert_eq!(troubles("near", often), [(2, "failed".to_owned())].into());
}

#[test]
fn long_calls_distance_warming_up_and_rare_failures_are_no_trouble() {
    let cases: [Answer; 5] = [
        |_, _| (secs(1), Outcome::Succeeded),
        |_, number| (ms(random(number) % 30_000), Outcome::Succeeded),
        |port, _| (ms(if port == 1 { 150 } else { 2 }), Outcome::Succeeded),
        |port, number| (ms(if port == 7 && number < NEW_FROM + 800 { 400 } else { 2 }), Outcome::Succeeded),
        |_, number| (ms(2), if random(number).is_multiple_of(100) { Outcome::Failed } else { Outcome::Succeeded }),
    ];
    for (index, answer) in cases.into_iter().enumerate() {
        assert_eq!(troubles("far", answer), BTreeSet::new(), "case {index}");
    }
}

#[test]
fn long_polls_that_the_caller_ends_are_no_trouble() {
    with_instances(2, async |member| {
        let client = member.service("web");
        for number in 0..60 {
            let pick = client.pick().unwrap();
            sleep(secs(1)).await;
            if number % 3 != 2 {
                pick.finish(Outcome::Succeeded);
            }
        }
        assert_eq!(troubled(&member).await, []);
    });
}

#[test]
fn a_call_that_waits_for_an_instance_is_a_miss_only_if_it_gives_up() {
    with_instances(0, async |member| {
        let client = member.service("web").with_deadline(secs(2));
        let call = async || client.call(Call::new(), async |_| Ok::<_, Failure<()>>(())).await.is_ok();
        assert!(!call().await);
        let register = async {
            sleep(secs(1)).await;
            member.register(Instance::on_port("web", 1).unwrap()).await.unwrap().keep();
        };
        assert!(tokio::join!(call(), register).0);
        let survey = member.seam().survey_callers(None, 10).await.unwrap();
        assert_eq!(survey.reports[0].1.misses[0].count, 1);
    });
}
