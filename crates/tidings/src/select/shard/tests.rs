//! Tests of the assignment of keys, and of the rules on made-up views.

use std::collections::BTreeSet;
use std::time::Duration;

use proptest::prelude::{prop, proptest};

use super::rules::{Abstention, OwnershipRules};
use super::*;
use crate::registry::fixture::{cluster, member, silent, soon, until, web};
use crate::registry::{JoinPolicy, Registry, Status};
use crate::select::Selector;
use crate::select::fixture::{Fleet, instance};
use tidings_core::membership::{MemberState, NodeId};
use tidings_core::records::{Instance, InstanceStatus};
use tidings_core::time::Time;

fn shards(fleet: &Fleet) -> Shards {
    Shards::of(&fleet.service(), &Selector::new())
}

fn keys(n: u64) -> Vec<[u8; 8]> {
    (0..n).map(u64::to_le_bytes).collect()
}

#[test]
fn keys_are_shared_by_weight_and_each_has_one_owner() {
    let fleet = Fleet::of_weights(&[1, 1, 2]);
    let shards = shards(&fleet);
    let mut counts = [0_u32; 3];
    keys(100_000).iter().for_each(|key| counts[shards.assign(key).unwrap().owner.0 as usize] += 1);
    for (count, due) in counts.into_iter().zip([25_000, 25_000, 50_000]) {
        assert!(count.abs_diff(due) < due / 50, "{counts:?}");
    }
    // If all members see the same instances, each key has exactly one owner.
    let mut held: Vec<_> = (0..3)
        .flat_map(|me| {
            let mut keeper = OwnedKeys::new(NodeId(me), keys(1_000));
            keeper.update(&shards).gained
        })
        .collect();
    held.sort_unstable();
    let mut all = keys(1_000);
    all.sort_unstable();
    assert_eq!(held, all);
}

#[test]
fn what_one_loses_others_gain_and_nothing_else_moves() {
    let mut fleet = Fleet::of_weights(&[1; 4]);
    let mut keepers: Vec<_> = (0..4).map(|me| OwnedKeys::new(NodeId(me), keys(10_000))).collect();
    let before = shards(&fleet);
    keepers.iter_mut().for_each(|keeper| drop(keeper.update(&before)));
    let of_second = keepers[1].held().clone();
    fleet.member(1, MemberState::Suspect);
    let after = shards(&fleet);
    assert_ne!(before.fence(), after.fence());
    let moved: Vec<_> = keepers.iter_mut().map(|keeper| keeper.update(&after)).collect();
    assert_eq!(moved[1].lost.len(), of_second.len());
    let gained: BTreeSet<_> = moved.iter().flat_map(|moved| moved.gained.clone()).collect();
    assert_eq!(gained, of_second);
    assert!([0, 2, 3].iter().all(|&n| moved[n as usize].lost.is_empty()));
    fleet.member(1, MemberState::Reachable);
    assert_eq!(shards(&fleet).fence(), before.fence(), "the same set has the same fence again");
}

#[test]
fn the_owners_of_a_key_begin_with_its_owner_and_keep_their_order_when_one_goes() {
    let mut fleet = Fleet::of_weights(&[1, 2, 3, 1, 1]);
    let before = shards(&fleet);
    fleet.withdraw(1);
    let after = shards(&fleet);
    for key in keys(1_000) {
        let mut all = before.owners(&key, usize::MAX);
        assert_eq!((all.len(), all.iter().collect::<BTreeSet<_>>().len()), (5, 5));
        assert_eq!(Some(all[0]), before.assign(&key));
        assert_eq!(before.owners(&key, 3), all[..3]);
        all.retain(|place| place.owner != NodeId(1));
        assert_eq!(after.owners(&key, 3), all[..3]);
    }
    assert!(before.owners(b"k", 0).is_empty() && shards(&Fleet::default()).owners(b"k", 3).is_empty());
}

#[test]
fn the_fence_tells_a_restart_and_a_weight_apart_but_not_what_assigns_nothing() {
    let mut fleet = Fleet::of_weights(&[1, 1]);
    let first = shards(&fleet);
    fleet.change(0, instance("0000").with_tag("new"));
    assert_eq!(shards(&fleet).fence(), first.fence());
    fleet.start(0, 2, instance("0000"));
    let restarted = shards(&fleet);
    assert_ne!(restarted.fence(), first.fence());
    assert!(keys(1_000).iter().all(|key| restarted.assign(key).unwrap().owner == first.assign(key).unwrap().owner));
    fleet.change(0, instance("0000").with_weight(2));
    assert_ne!(shards(&fleet).fence(), restarted.fence());
}

#[test]
fn a_service_without_instances_assigns_no_key() {
    let fleet = Fleet::default();
    let empty = shards(&fleet);
    assert_eq!((empty.is_empty(), empty.len(), empty.fence(), empty.assign(b"k")), (true, 0, 0, None));
    let full = Fleet::of_weights(&[1]);
    let mut keeper = OwnedKeys::new(NodeId(0), ["a", "b"]);
    assert_eq!(keeper.update(&shards(&full)).gained, ["a", "b"]);
    assert_eq!(keeper.give_up().lost, ["a", "b"]);
    assert!(keeper.held().is_empty());
}

#[tokio::test]
async fn each_key_is_of_one_worker_and_moves_when_one_leaves() {
    let keys: Vec<String> = (0..64).map(|key| format!("key-{key}")).collect();
    let a = member("a", &[]).await;
    let b = member("b", &[&a]).await;
    let _a = soon(a.register(web(80))).await.unwrap();
    let _b = soon(b.register(web(81))).await.unwrap();
    for member in [&a, &b] {
        until(&mut member.watch("web"), |web| web.healthy().len() == 2).await;
    }
    let moves = |of: &Registry| KeyWatch::of(of, "web", Selector::new(), keys.clone());
    let (mut of_a, mut of_b) = (moves(&a), moves(&b));
    let mut held = soon(of_a.next()).await.unwrap().gained.len();
    held += soon(of_b.next()).await.unwrap().gained.len();
    assert_eq!(held, 64);
    soon(b.leave()).await.unwrap();
    while of_a.held().len() < 64 {
        soon(of_a.next()).await.expect("a runs");
    }
    assert_eq!(soon(of_b.next()).await.expect("its last keys").gained, [""; 0]);
    assert!(of_b.held().is_empty() && soon(of_b.next()).await.is_none());
}

#[tokio::test]
async fn a_worker_that_has_not_joined_holds_no_key() {
    let (_silent, seed) = silent();
    let builder = Registry::builder(cluster(), "alone").join([seed.to_string()]);
    let alone = soon(builder.join_policy(JoinPolicy::Background).start()).await.unwrap();
    let _instance = soon(alone.register(web(80))).await.unwrap();
    until(&mut alone.watch("web"), |web| web.all().len() == 1).await;
    assert_eq!(alone.status(), Status::Joining);
    let mut moves = KeyWatch::of(&alone, "web", Selector::new(), ["a", "b"]);
    tokio::select! {
        biased;
        moved = moves.next() => panic!("it has not joined: {moved:?}"),
        () = async {} => {}
    }
    assert!(moves.held().is_empty());
    soon(alone.leave()).await.unwrap();
    assert!(soon(moves.next()).await.is_none());
}

/// If this changes, keys have two owners during an upgrade.
#[test]
fn the_assignment_is_that_of_all_releases() {
    let mut fleet = Fleet::default();
    for (owner, weight) in [(0, 1), (1, 1), (2, 2)] {
        let id = Instance::default_id("web", &format!("member-{owner}"), 80);
        fleet.up(owner, instance(id.as_str()).with_weight(weight));
    }
    let released = shards(&fleet);
    let owner = |n| released.assign(format!("job-{n}").as_bytes()).unwrap().owner.0.to_string();
    assert_eq!((0..48).map(owner).collect::<String>(), "201120222011202212021122222100021220222220011012");
    assert_eq!(released.fence(), 0xa0fd_62a5_877c_033f);
    assert_eq!(decide(&mut rules(0, None), &fleet, 0), Ok(released));
}

fn rules(grace_s: u64, workers: Option<usize>) -> OwnershipRules {
    let mut rules = OwnershipRules::new(Selector::new());
    rules.set_grace(Duration::from_secs(grace_s));
    workers.into_iter().for_each(|workers| rules.set_majority_of(workers));
    rules
}

fn decide(rules: &mut OwnershipRules, fleet: &Fleet, now_s: u64) -> Result<Shards, Abstention> {
    fleet.service().all().iter().for_each(|one| one.member.last_heard.note(at(now_s)));
    rules.decide(&fleet.service(), NodeId(0), at(now_s))
}

/// The clock of a member never says zero.
fn at(seconds: u64) -> Time {
    Time::from(Duration::from_secs(1 + seconds))
}

#[test]
fn quiet_workers_are_probed_and_stop_counting_although_no_one_suspects_them() {
    let (fleet, mut rules, me) = (Fleet::of_weights(&[1; 3]), rules(0, Some(3)), NodeId(0));
    assert!(decide(&mut rules, &fleet, 0).is_ok());
    let service = fleet.service();
    assert_eq!([0, 1].map(|now_s| rules.workers_to_probe(&service, me, at(now_s)).len()), [0, 2]);
    assert!(rules.decide(&service, me, at(2)).is_ok());
    assert_eq!(rules.decide(&service, me, at(3)), Err(Abstention::Minority { reached: 1, workers: 3 }));
    fleet.evidence(1).note(at(3));
    assert_eq!(rules.decide(&service, me, at(3)), Ok(shards(&fleet)));
}

#[test]
fn each_silence_has_one_grace_time() {
    let (mut fleet, mut rules) = (Fleet::of_weights(&[1; 3]), rules(5, None));
    let all = shards(&fleet);
    for began in [0, 100] {
        fleet.member(1, MemberState::Suspect);
        assert_eq!(decide(&mut rules, &fleet, began).unwrap(), all);
        fleet.member(1, MemberState::Unreachable);
        assert_eq!(decide(&mut rules, &fleet, began + 4).unwrap(), all);
        for later in [5, 6, 50] {
            assert_eq!(decide(&mut rules, &fleet, began + later).unwrap().len(), 2);
        }
        fleet.member(1, MemberState::Reachable);
        assert_eq!(decide(&mut rules, &fleet, began + 51).unwrap(), all);
    }
}

#[test]
fn the_grace_lasts_until_a_restarted_worker_has_registered() {
    let (mut fleet, mut rules) = (Fleet::of_weights(&[1; 3]), rules(5, None));
    fleet.member(1, MemberState::Unreachable);
    let before = decide(&mut rules, &fleet, 0);
    fleet.withdraw(1);
    assert_eq!(decide(&mut rules, &fleet, 1), before);
    fleet.start(1, 2, instance("0001"));
    assert_eq!(decide(&mut rules, &fleet, 2), Ok(shards(&fleet)));
}

#[test]
fn a_draining_worker_gets_no_grace_but_counts_for_the_majority() {
    let (mut fleet, mut rules) = (Fleet::of_weights(&[1; 2]), rules(5, Some(3)));
    assert_eq!(decide(&mut rules, &fleet, 0).unwrap().len(), 2);
    fleet.status(1, InstanceStatus::Draining);
    assert_eq!(decide(&mut rules, &fleet, 0).unwrap().len(), 1);
}

#[test]
fn a_member_with_two_instances_is_one_worker() {
    let mut fleet = Fleet::of_weights(&[1]);
    fleet.change(0, instance("second"));
    assert_eq!(decide(&mut rules(0, Some(3)), &fleet, 0), Err(Abstention::Minority { reached: 1, workers: 3 }));
}

#[test]
fn surplus_workers_raise_the_majority_until_they_leave() {
    let (mut fleet, mut rules) = (Fleet::of_weights(&[1; 4]), rules(0, Some(3)));
    assert!(decide(&mut rules, &fleet, 0).is_ok());
    fleet.member(2, MemberState::Unreachable);
    fleet.member(3, MemberState::Unreachable);
    assert_eq!(decide(&mut rules, &fleet, 1), Err(Abstention::Minority { reached: 2, workers: 4 }));
    fleet.withdraw(3);
    assert!(decide(&mut rules, &fleet, 2).is_ok());
}

#[test]
fn workers_that_replace_lost_ones_do_not_raise_the_majority() {
    let (mut fleet, mut rules) = (Fleet::of_weights(&[1; 3]), rules(0, Some(3)));
    for lost in 0..10 {
        fleet.member(lost, MemberState::Down);
        assert!(decide(&mut rules, &fleet, lost).is_ok());
        fleet.up(lost + 3, instance("new"));
        assert!(decide(&mut rules, &fleet, lost).is_ok());
    }
}

proptest! {
    #![proptest_config(proptest::test_runner::Config::with_cases(64))]

    /// Each step puts five workers on up to three sides, and lasts for some seconds.
    #[test]
    fn in_any_history_of_partitions_only_the_majority_owns_keys_and_each_once(
        stated in 0..=5_usize,
        grace_s in 0..4_u64,
        steps in prop::collection::vec((prop::array::uniform5(0..3_u8), 0..6_u64), 1..8),
    ) {
        let mut workers: Vec<_> = (0..5).map(|_| (Fleet::of_weights(&[1; 5]), rules(grace_s, Some(stated)))).collect();
        let mut now_s = 0;
        for (sides, span_s) in [([0; 5], 0)].into_iter().chain(steps).chain([([0; 5], 0)]) {
            let is_in_majority = |me: usize| sides.iter().filter(|side| **side == sides[me]).count() >= 3;
            let mut held = Vec::new();
            for (me, (fleet, rules)) in workers.iter_mut().enumerate() {
                for (other, side) in (0..).zip(sides) {
                    let state = if side == sides[me] { MemberState::Reachable } else { MemberState::Unreachable };
                    fleet.member(other, state);
                }
                assert_eq!(decide(rules, fleet, now_s).is_ok(), is_in_majority(me));
                if let Ok(shards) = decide(rules, fleet, now_s + span_s) {
                    held.extend(OwnedKeys::new(NodeId(me as u64), keys(30)).update(&shards).gained);
                }
            }
            now_s += span_s;
            assert_eq!(held.iter().collect::<BTreeSet<_>>().len(), held.len(), "a key has two owners");
            if sides == [0; 5] || (span_s >= grace_s && (0..5).any(is_in_majority)) {
                assert_eq!(held.len(), 30, "a key has no owner");
            }
        }
    }
}
