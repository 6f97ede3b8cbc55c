//! Experiments with values, messages and queries. The world's model checks every delivery.

use std::time::Duration;

use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use tidings_core::messaging::limits::{MESSAGE_BYTES_MAX, MessageRetention};
use tidings_core::time::Time;

use super::{Measurement, join, settle};
use crate::scenario::units::Size;
use crate::world::{HostIndex, IdentitiesConfig, MessagingAction, MessagingLoad, SIMULATED_TOPIC, World};

/// A trial has this many steps. Each may begin or end a fault, and lets programs act.
const STEPS: u32 = 200;
const STEP: Duration = Duration::from_millis(200);

/// Bounds that the faults of a trial cross.
const SMALL_RETENTION: MessageRetention = MessageRetention {
    kept_for: Duration::from_secs(4),
    own_bytes: 6 * 1_024,
    others_bytes: 12 * 1_024,
    waiting_bytes: 8 * 1_024,
};

/// With these bounds, a repair that stands still is not ended by the expiry of its messages.
const FEW_BYTES_RETENTION: MessageRetention =
    MessageRetention { kept_for: MessageRetention::USUAL.kept_for, waiting_bytes: 3 * 1_024, ..SMALL_RETENTION };

/// Once the views agree, all subscribers have caught up within this time.
const REPAIRED_WITHIN: Duration = Duration::from_secs(10);

/// A member cannot notice a stall between two of its timers, so a handler may begin this long after its deadline.
const HANDLER_LATE_MAX: Duration = Duration::from_secs(1);

/// The shortest time over which the datagrams of a member are counted.
const PEAK_WINDOW: Duration = Duration::from_millis(10);

/// Draws loss, cuts, pauses, restarts and bounds, while programs set values, publish and ask.
pub(super) fn random_trial(world: &mut World, nodes: usize) -> Result<Vec<Measurement>, String> {
    let retention = pick(world, [SMALL_RETENTION, FEW_BYTES_RETENTION, MessageRetention::USUAL]);
    let load = MessagingLoad {
        value_bytes: Size(pick(world, [8, 200, 2_000])),
        message_bytes: Size(pick(world, [8, 200, MESSAGE_BYTES_MAX - SIMULATED_TOPIC.len()])),
        answer_bytes: Size(pick(world, [0, 200, 3_000])),
        ..MessagingLoad::default()
    };
    world.run_messaging_programs(load, retention);
    if world.rng().random_bool(0.1) {
        world.set_identities(IdentitiesConfig::default());
    }
    join(world, nodes)?;
    let activity = pick(world, [0.05, 0.5, 1.0]);
    let fault_share = pick(world, [0.05, 0.15, 0.15]);
    for _ in 0..STEPS {
        if world.rng().random_bool(fault_share) {
            draw_fault(world)?;
        }
        world.check_prompt_notices()?;
        if world.rng().random_bool(activity) {
            draw_actions(world);
        }
        world.run_for(STEP);
    }
    world.end_faults();
    let deadline = world.now() + STEP * STEPS;
    // Several silent hosts would count as a partition, and stay in the views.
    while world.host_count() - world.running().count() > 1 && world.now() < deadline {
        restart_one(world);
        world.run_for(STEP);
    }
    settle(world)?;
    check_calm(world, retention)?;
    if retention == MessageRetention::USUAL {
        check_expiries(world, retention.kept_for)?;
    }
    let figures = world.messaging_figures().expect("the programs run");
    Ok(vec![
        Measurement { name: "deliveries", value: figures.arrivals.len() as f64 },
        Measurement { name: "messages_lost", value: figures.messages_lost as f64 },
    ])
}

/// The faults reach none of the usual bounds. Only the messages of a sender that has ended can expire, if all members
/// that had them have ended too, and the trial outlasts their retention.
fn check_expiries(world: &World, kept_for: Duration) -> Result<(), String> {
    for &(at, host, sender) in &world.messaging_figures().expect("the programs run").expiries {
        if at < Time::ZERO + kept_for || world.running().any(|(_, node)| node.peer().nonce == sender) {
            return Err(format!("at {at:?}, host {host} gave messages up although the bounds were not reached"));
        }
    }
    Ok(())
}

/// Checks that all is repaired soon after the faults, and that the notices end.
fn check_calm(world: &mut World, retention: MessageRetention) -> Result<(), String> {
    world.run_for(REPAIRED_WITHIN);
    let calm_since = world.now();
    world.check_caught_up(Time::ZERO + calm_since.since(Time::ZERO + retention.kept_for * 10))?;
    world.settle_messaging()?;
    while world.has_lasting_notice() {
        if world.now().since(calm_since) > retention.kept_for + REPAIRED_WITHIN {
            return Err("a notice still holds long after the last fault".to_owned());
        }
        world.run_for(STEP);
    }
    for _ in 0..STEPS / 10 {
        if let Some(host) = free_host(world) {
            world.act_messaging(host, MessagingAction::Publish);
        }
        world.run_for(STEP);
    }
    world.check_no_notice_since(calm_since)?;
    match world.latest_handler() {
        late if late > HANDLER_LATE_MAX => Err(format!("a handler began {late:?} after the deadline of its query")),
        _ => Ok(()),
    }
}

/// One member asks all others, and each has an answer of 4 KiB.
pub(super) fn large_query(world: &mut World, nodes: usize) -> Result<Vec<Measurement>, String> {
    let load = MessagingLoad { answer_bytes: Size(4 * 1_024), ..MessagingLoad::default() };
    world.run_messaging_programs(load, MessageRetention::USUAL);
    join(world, nodes)?;
    world.run_for(Duration::from_secs(5));
    world.act_messaging(0, MessagingAction::Query);
    let mut before = datagrams_received(world);
    let mut peak = 0;
    while world.messaging_figures().is_some_and(|figures| figures.queries.is_empty()) {
        world.run_for(PEAK_WINDOW);
        let after = datagrams_received(world);
        peak = after.iter().zip(&before).map(|(after, before)| after - before).fold(peak, u64::max);
        before = after;
    }
    world.settle_messaging()?;
    let figures = world.messaging_figures().expect("the programs run");
    Ok(vec![
        Measurement { name: "query_ms", value: figures.queries[0].as_secs_f64() * 1_000.0 },
        Measurement { name: "answers_timed_out", value: figures.answers_timed_out as f64 },
        Measurement { name: "datagrams_in_worst_10_ms", value: peak as f64 },
        Measurement { name: "ejections", value: world.report_log().ejections() as f64 },
    ])
}

/// The callers' view at its worst: two queries to all members, one after the other, and each answer is as long as a
/// member of a large cluster may make it.
pub(super) fn callers_view(world: &mut World, nodes: usize) -> Result<Vec<Measurement>, String> {
    let load = MessagingLoad { answer_bytes: Size(1_048), ..MessagingLoad::default() };
    world.run_messaging_programs(load, MessageRetention::USUAL);
    join(world, nodes)?;
    world.run_for(Duration::from_secs(5));
    for round in 0..2 {
        world.act_messaging(0, MessagingAction::Query);
        while world.messaging_figures().is_some_and(|figures| figures.queries.len() == round) {
            world.run_for(PEAK_WINDOW);
        }
    }
    world.settle_messaging()?;
    let figures = world.messaging_figures().expect("the programs run");
    Ok(vec![
        Measurement { name: "view_ms", value: figures.queries.iter().sum::<Duration>().as_secs_f64() * 1_000.0 },
        Measurement { name: "answers_timed_out", value: figures.answers_timed_out as f64 },
        Measurement { name: "ejections", value: world.report_log().ejections() as f64 },
    ])
}

fn datagrams_received(world: &World) -> Vec<u64> {
    world.running().map(|(_, node)| node.counters().datagrams_received).collect()
}

fn pick<T: Copy, const N: usize>(world: &mut World, choices: [T; N]) -> T {
    *choices.choose(world.rng()).expect("there are choices")
}

/// A random host whose process runs freely.
fn free_host(world: &mut World) -> Option<HostIndex> {
    let truth = world.ground_truth();
    let hosts: Vec<_> = truth.running().map(|(host, _)| host).filter(|host| truth.runs_normally(*host)).collect();
    hosts.choose(world.rng()).copied()
}

fn draw_actions(world: &mut World) {
    use MessagingAction::{ChangeValue, Publish, Query};
    let Some(host) = free_host(world) else { return };
    let (action, times) =
        pick(world, [(Publish, 1), (Publish, 1), (Publish, 3), (Publish, 20), (ChangeValue, 2), (Query, 1)]);
    (0..times).for_each(|_| world.act_messaging(host, action));
}

fn draw_fault(world: &mut World) -> Result<(), String> {
    let hosts = 0..world.host_count();
    let (any, other) = (world.rng().random_range(hosts.clone()), world.rng().random_range(hosts.clone()));
    // The seed stays, so that a member can always join.
    let victim = free_host(world).filter(|host| *host != 0);
    match (world.rng().random_range(0..14), victim) {
        (0, _) => {
            let loss = pick(world, [0.0, 0.0, 0.1, 0.3, 0.5]);
            world.set_loss(loss);
        }
        (1, _) => {
            let (left, right): (Vec<_>, Vec<_>) = hosts.partition(|_| world.rng().random());
            world.partition(&[left, right]);
        }
        (2, _) if any != other => world.cut(any, other),
        (3, _) => world.heal(),
        (4, Some(host)) => world.freeze(host),
        (5, _) => hosts.for_each(|host| world.resume(host)),
        (ending @ 6..=8, Some(host)) => {
            // Its last message is the one that is most easily lost.
            if world.rng().random() {
                world.act_messaging(host, MessagingAction::Publish);
            }
            match ending {
                6 => world.crash(host),
                7 => world.kill(host),
                _ => world.leave(host).map_err(|error| error.to_string())?,
            }
        }
        (9, _) => world.partition(&[vec![any], hosts.filter(|host| *host != any).collect()]),
        (10, Some(host)) if world.ground_truth().runs_normally(0) => restart_before_answer(world, host),
        _ => restart_one(world),
    }
    Ok(())
}

/// The seed asks. The answer of `host` is lost, and it restarts while the seed still waits.
fn restart_before_answer(world: &mut World, host: HostIndex) {
    world.cut(host, 0);
    world.act_messaging(0, MessagingAction::Query);
    world.run_for(STEP / 10);
    world.kill(host);
    world.end_cut(host, 0);
    if world.rng().random() { world.restart(host) } else { world.restart_without_data(host) }
}

/// Starts a stopped host again.
fn restart_one(world: &mut World) {
    let stopped: Vec<_> = (0..world.host_count()).filter(|host| world.node(*host).is_none()).collect();
    let Some(&host) = stopped.choose(world.rng()) else { return };
    if world.rng().random() { world.restart(host) } else { world.replace(host) }
}
