//! No automatic protection empties a service, and a drain waits for the callers that poll.
#![cfg(unix)]

use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::support::PATIENCE;
use crate::support::members::{builder, member, soon, until};
use crate::support::polling::eventually;
use tidings::Instance;
use tidings::internal::operator::OperatorChange;
use tidings::select::{Call, Outcome, Picker};
use tidings_agent::checks::{Check, CheckOutcome, HoldDown};
use tidings_agent::services::{ExistingInstance, LocalServices, Origin, ServiceDefinition};
use tidings_core::time::Time;
use tokio::time::Instant;

const HOUR: Duration = Duration::from_secs(3_600);

fn web(id: &str, port: u16) -> Instance {
    Instance::on_port("web", port).unwrap().with_id(id)
}

async fn register(services: &LocalServices, id: &str, check: Check) {
    let definition =
        ServiceDefinition::new(web(id, 80), Origin::Program).with_check(check.every(Duration::from_millis(20)));
    soon(services.register(definition, ExistingInstance::Refuse)).await.unwrap();
}

#[tokio::test]
async fn held_instances_that_pass_all_get_calls_when_no_steady_one_can() {
    let registry = member("a", &[]).await;
    let services = LocalServices::start(registry.clone(), None).await.unwrap();
    let (mut watch, has_database) = (registry.watch("web"), Arc::new(AtomicBool::new(true)));
    for id in ["one", "two"] {
        let has_database = Arc::clone(&has_database);
        let mut check = Check::function(move || {
            let is_well = has_database.load(Ordering::SeqCst);
            async move { if is_well { CheckOutcome::passing("") } else { CheckOutcome::critical("") } }
        });
        check.hold_down = Some(HoldDown { falls: 1, within: HOUR, first: HOUR, longest: HOUR });
        register(&services, id, check).await;
    }
    for (is_well, healthy) in [(true, 2), (false, 0), (true, 2), (false, 0)] {
        has_database.store(is_well, Ordering::SeqCst);
        until(&mut watch, |web| web.healthy().len() == healthy).await;
    }
    let steady = registry.register(web("steady", 80)).await.unwrap();
    let held_before = services.stats().held_down;
    has_database.store(true, Ordering::SeqCst);
    eventually("they are held", async || services.stats().held_down > held_before + 50).await;
    assert_eq!(registry.lookup("web").unwrap().healthy().len(), 1);
    steady.update(|one| one.weight = 0).await.unwrap();
    until(&mut watch, |web| web.healthy().len() == 3).await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_program_that_accepts_nothing_is_critical_only_beside_one_that_passes() {
    let registry = member("a", &[]).await;
    let services = LocalServices::start(registry.clone(), None).await.unwrap();
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    for (id, listener) in ["hung", "idle"].into_iter().zip(&listeners) {
        let mut check = Check::tcp(listener.local_addr().unwrap().to_string());
        (check.is_of_own_program, check.finds_stalls) = (true, true);
        register(&services, id, check).await;
    }
    let mut watch = registry.watch("web");
    until(&mut watch, |web| web.healthy().len() == 2).await;
    assert!(services.instances().iter().all(|one| one.instance.meta.contains_key(Instance::STALLED)));

    let [_hung, idle] = listeners;
    idle.set_nonblocking(true).unwrap();
    let idle = tokio::net::TcpListener::from_std(idle).unwrap();
    let accept_and_ignore = async {
        let mut open = Vec::new();
        while let Ok(connection) = idle.accept().await {
            open.push(connection);
        }
    };
    tokio::select! {
        () = accept_and_ignore => panic!("the listener has failed"),
        _ = until(&mut watch, |web| web.healthy().len() == 1 && web.healthy()[0].instance.id.as_str() == "idle") => {}
    }
}

#[tokio::test]
async fn an_ejected_instance_gets_calls_again_when_the_other_one_fails() {
    let registry = member("a", &[]).await;
    for port in [1, 2] {
        registry.register(web(&port.to_string(), port)).await.unwrap().keep();
    }
    let balancer = Box::new(tidings::select::balance::RoundRobin::default());
    let (picker, mut now) = (Picker::new(registry.reader(), "web").with_balancer(balancer), Time::ZERO);
    for working in [1, 2] {
        let mut call = || {
            now = now + Duration::from_millis(20);
            let pick = picker.pick_at(&Call::new(), now).unwrap();
            let has_worked = pick.address().port == working;
            pick.finish_at(if has_worked { Outcome::Succeeded } else { Outcome::Failed }, now);
            has_worked
        };
        let succeeded = (0..100).filter(|_| call()).count();
        assert!(succeeded > 80, "{succeeded} calls have reached {working}");
    }
}

#[tokio::test]
async fn the_delay_of_a_drain_keeps_the_gate_open_and_does_not_use_up_the_timeout() {
    let (delay, timeout) = (Duration::from_millis(400), Duration::from_millis(200));
    let registry = builder("a", &[]).drain_delay(delay).start().await.unwrap();
    let one = registry.register(web("one", 80)).await.unwrap();
    assert!(one.drain(timeout).await.unwrap().took >= delay);
    let (_endless_call, began) = (registry.gate().call().unwrap(), Instant::now());
    let closed = async {
        registry.gate().closed().await;
        began.elapsed()
    };
    let (drained, closed_after) = soon(async { tokio::join!(registry.drain(timeout), closed) }).await;
    assert!(closed_after >= delay && drained.unwrap().took >= delay + timeout);
}

#[tokio::test]
async fn a_drain_has_no_delay_without_a_timeout_or_a_server() {
    let [a, b] = ["a", "b"].map(|name| builder(name, &[]).drain_delay(HOUR));
    assert!(soon(a.start().await.unwrap().drain(Duration::ZERO)).await.unwrap().is_clean());
    let b = b.start().await.unwrap();
    let skip = async {
        tokio::task::yield_now().await;
        b.seam().skip_drain_delay();
    };
    assert!(soon(async { tokio::join!(b.drain(PATIENCE), skip) }).await.0.unwrap().is_clean());
}

#[tokio::test]
async fn a_drain_at_another_member_returns_after_a_delay_that_is_longer_than_one_request() {
    let delay = Duration::from_millis(5_500);
    let owner = builder("a", &[]).drain_delay(delay).start().await.unwrap();
    let one = owner.register(web("one", 80)).await.unwrap();
    let (asking, began) = (member("b", &[&owner]).await, Instant::now());
    let drained =
        asking.seam().change_at(owner.id(), one.id(), OperatorChange::Drain { timeout_ms: 1_000 }, false).await;
    assert!(drained.unwrap().is_withdrawn && began.elapsed() >= delay);
}
