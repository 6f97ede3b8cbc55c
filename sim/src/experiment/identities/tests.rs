//! Whole clusters with identities. They are tested here, because the simulator has certificates and a network.

use std::collections::BTreeSet;

use tidings_core::identity::{IdentityPolicy, MEMBERS_PER_IDENTITY_MAX, PolicyRule};

use super::*;
use crate::experiment::named;
use crate::world::WorldConfig;

fn world(seed: u64) -> World {
    World::new(WorldConfig::new(seed))
}

/// What the liars have achieved, if anything.
fn harm(seed: u64, left_out: Option<IdentityCheck>) -> Option<String> {
    let experiment = named("hostile").unwrap()[0];
    let exceeds = |one: &&Measurement| {
        experiment.targets.iter().any(|limit| limit.figure == one.name && one.value > limit.at_most)
    };
    match hostile(&mut world(seed), experiment.nodes, left_out) {
        Ok(measured) => measured.iter().find(exceeds).map(|one| format!("{one:?}")),
        Err(wrong) => Some(wrong),
    }
}

#[test]
fn liars_do_harm_only_if_a_check_is_left_out() {
    use IdentityCheck::*;
    assert_eq!(harm(4, None), None);
    let of_members = [Certificate, MemberId, MemberName, MemberRecord, Freshness, Revocation];
    let of_statements = [Signature, SetHash, PairKey, OwnProbe, Refutation, HelperClaim, Policy, Rules];
    let is_spare = |check: &IdentityCheck| {
        // A false claim keeps a dead member in the views only if a liar is among the helpers each time.
        (4..12).find_map(|seed| harm(seed, Some(*check))).inspect(|harm| println!("{check:?}: {harm}")).is_none()
    };
    assert_eq!(of_members.into_iter().chain(of_statements).filter(is_spare).collect::<Vec<_>>(), []);
}

#[test]
fn a_dead_member_is_found_in_time_although_liars_repeat_their_claim_to_reach_it() {
    assert_eq!(harm(109, None), None);
}

#[test]
fn only_the_quota_limits_invented_members() {
    for left_out in [None, Some(IdentityCheck::Quota)] {
        let mut world = world(1);
        let mut cluster = GuardedCluster::start(&mut world, 2, left_out).unwrap();
        cluster.take_over(1);
        for _ in 0..=MEMBERS_PER_IDENTITY_MAX / 20 {
            (0..20).for_each(|_| cluster.world.tell_lie(1, Lie::InventedMember, cluster.ids[0]));
            cluster.world.run_for(SECOND / 200);
        }
        let of_web = world.reader(0).unwrap().members().len() - 1;
        assert_eq!(of_web > MEMBERS_PER_IDENTITY_MAX, left_out.is_some(), "{of_web}");
    }
}

#[test]
fn a_backdated_tombstone_keeps_no_withdrawn_instance() {
    let mut world = world(1);
    let mut cluster = GuardedCluster::start(&mut world, 5, None).unwrap();
    cluster.take_over(1);
    cluster.world.set_isolated(0, true);
    let withdrawn = cluster.world.registered(4).next().cloned().unwrap();
    cluster.world.withdraw(4, &withdrawn).unwrap();
    cluster.register(4, 81).unwrap();
    cluster.world.run_for(SECOND / 50);
    cluster.world.end_faults();
    cluster.world.tell_lie(1, Lie::BackdatedTombstone, cluster.ids[4]);
    cluster.world.run_for(SECOND / 20);
    let node = world.node(0).unwrap().as_tidings().unwrap();
    assert_eq!(node.identity_figures().unwrap().refusals.get(&IdentityCheck::SetHash), Some(&1));
    assert!(node.present_records().iter().all(|(_, key, _)| *key != withdrawn));
}

#[test]
fn clones_old_copies_and_new_addresses_settle() {
    for seed in 1..5 {
        let mut world = world(seed);
        let mut cluster = GuardedCluster::start(&mut world, 5, None).unwrap();
        cluster.world.give_certificate(5, certificate("service/web"));
        cluster.world.add_clone(3);
        assert_eq!(cluster.world.node(5).unwrap().peer().id, cluster.ids[3]);
        cluster.settle().expect("a clone");
        cluster.world.crash(4);
        cluster.world.restore(4, 2, seed % 2 == 0);
        cluster.settle().expect("an old copy");
        cluster.world.leave(2).unwrap();
        cluster.settle().expect("a leave");
        cluster.world.restore(2, 2, false);
        cluster.settle().expect("an old copy after a leave");
        cluster.world.readdress(1);
        cluster.settle().expect("a new address");
    }
}

#[test]
fn a_set_of_several_pages_reaches_a_member_that_was_away_and_one_that_joins() {
    let mut world = world(1);
    let mut cluster = GuardedCluster::start(&mut world, 3, None).unwrap();
    cluster.world.set_isolated(2, true);
    for number in 0..1_000 {
        let instance = Instance::new("web", "10.1.0.1:80").unwrap().with_meta("filler", "x".repeat(4_000));
        cluster.world.register(1, instance.with_id(&number.to_string())).unwrap();
    }
    cluster.world.run_for(5 * SECOND);
    cluster.world.end_faults();
    cluster.add_member().unwrap();
    cluster.settle().unwrap();
}

#[test]
fn a_member_stays_when_its_certificate_expires_also_for_one_that_joins_later() {
    let mut world = world(1);
    let mut cluster = GuardedCluster::start(&mut world, 2, None).unwrap();
    let now = cluster.world.read_clocks(0).unix_us / 1_000_000;
    cluster.world.give_certificate(2, SimulatedAuthority::of(CLUSTER).issue("service/web", now..now + 5));
    cluster.world.add_node(&[0]);
    cluster.world.run_for(10 * SECOND);
    cluster.register(2, 80).unwrap();
    cluster.add_member().unwrap();
    cluster.settle().unwrap();
}

#[test]
fn a_certificate_from_after_the_revocation_joins() {
    let mut world = world(1);
    let mut cluster = GuardedCluster::start(&mut world, 2, None).unwrap();
    cluster.revoke_web().unwrap();
    cluster.world.crash(1);
    cluster.settle().unwrap();
    let now = cluster.world.read_clocks(0).unix_us / 1_000_000;
    cluster.world.give_certificate(1, SimulatedAuthority::of(CLUSTER).issue("service/web", now..now + 600));
    cluster.world.restart(1);
    cluster.register(1, 80).unwrap();
    cluster.settle().unwrap();
}

fn policy_for(services: Vec<String>, at_ms: u64) -> ClusterRules {
    let rule = PolicyRule { identities: vec!["*".to_owned()], services, namespaces: None, rights: Vec::new() };
    let policy = IdentityPolicy { allow: vec![rule] };
    ClusterRules { policy, policy_at_ms: at_ms, signed_at_ms: at_ms, ..ClusterRules::default() }
}

#[test]
fn after_any_history_the_views_show_what_is_registered_and_allowed() {
    for seed in 1..5 {
        let mut world = world(seed);
        let mut cluster = GuardedCluster::start(&mut world, 6, None).unwrap();
        for step in 1..20 {
            let mut allowed = ["web", "orders", "payments"].map(str::to_owned).to_vec();
            allowed.retain(|_| cluster.world.rng().random());
            let (host, operated) = (cluster.world.rng().random_range(1..6), cluster.world.rng().random_range(0..6));
            let first = cluster.world.registered(host).next().cloned();
            match (cluster.world.rng().random_range(0..3), first) {
                (0, Some(key)) => cluster.world.withdraw(host, &key).unwrap(),
                (1, _) => {
                    cluster.world.crash(host);
                    cluster.world.restart(host);
                }
                _ => {}
            }
            // A refused instance is not among the registered ones.
            let _ = cluster.register(host, step);
            let rules = certificate("operator/ann").sign_rules(&policy_for(allowed.clone(), step.into()));
            cluster.world.apply_rules(operated, rules).unwrap();
            cluster.world.run_for(4 * SECOND);
            assert_views_show(cluster.world, &allowed);
        }
    }
}

fn assert_views_show(world: &World, allowed: &[String]) {
    let owners = (0..world.host_count()).filter(|host| allowed.iter().any(|service| service == service_of(*host)));
    let model: BTreeSet<_> = owners.flat_map(|host| world.registered(host)).collect();
    for (host, _) in world.running() {
        let shown: BTreeSet<_> = world.event_view(host).unwrap().present_instances().map(|(_, key, _)| key).collect();
        assert_eq!(shown, model, "seed {}, host {host}, {:?}", world.seed(), world.now());
    }
}

#[test]
fn the_largest_rules_reach_all_members_over_a_lossy_network() {
    let mut world = world(1);
    let cluster = GuardedCluster::start(&mut world, 5, None).unwrap();
    cluster.world.set_loss(0.05);
    let rules = policy_for((0..1_200).map(|number| format!("{number:0100}")).collect(), 1);
    cluster.world.apply_rules(0, certificate("operator/ann").sign_rules(&rules)).unwrap();
    cluster.world.run_for(10 * SECOND);
    for (host, process) in world.running() {
        assert!(process.as_tidings().unwrap().rules().unwrap().access().rules() == &rules, "host {host}");
    }
}

#[test]
fn members_return_if_their_revocation_turns_out_to_be_that_of_a_revoked_operator() {
    let mut world = world(1);
    let mut cluster = GuardedCluster::start(&mut world, 6, None).unwrap();
    cluster.revoke_web().unwrap();
    cluster.world.run_for(5 * SECOND);
    let revoked = [(IdentityName::new(CLUSTER, "operator/ann"), 1)].into();
    let rules = ClusterRules { revoked, signed_at_ms: 1_000, ..ClusterRules::default() };
    cluster.world.apply_rules(0, certificate("operator/bob").sign_rules(&rules)).unwrap();
    cluster.settle().unwrap();
}
