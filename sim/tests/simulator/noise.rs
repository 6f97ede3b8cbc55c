//! Noise at one member costs only its neighbours: stalls, lost addresses, and differences between member lists.

use std::time::Duration;

use tidings_core::counters::Counters;
use tidings_core::node::{Node, Tuning};
use tidings_sim::world::{HostIndex, HostSoftware, World, WorldConfig};

const fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn cluster(members: usize) -> World {
    let mut world = World::new(WorldConfig::new(1));
    world.add_preloaded(members, Duration::from_millis(500));
    world.run_for(secs(12));
    world
}

fn node(world: &World, host: HostIndex) -> &Node {
    world.node(host).unwrap().as_tidings().unwrap()
}

fn total(world: &World, counter: fn(&Counters) -> u64) -> u64 {
    world.running().map(|(host, _)| counter(&node(world, host).counters())).sum()
}

/// Freezes the hosts together, five times. Returns the ejections that this has caused.
fn freeze(world: &mut World, hosts: &[HostIndex], millis: u64) -> u64 {
    let before = world.report_log().ejections();
    for _ in 0..5 {
        hosts.iter().for_each(|host| world.freeze(*host));
        world.run_for(Duration::from_millis(millis));
        hosts.iter().for_each(|host| world.resume(*host));
        world.run_for(Duration::from_millis(4_130));
    }
    world.report_log().ejections() - before
}

fn members_with_figure_of(world: &World, host: HostIndex) -> usize {
    let id = node(world, host).peer().id;
    world.running().filter(|(other, _)| node(world, *other).stall_figures().contains_key(&id)).count()
}

#[test]
fn a_stall_figure_reaches_32_members_and_changes_no_record() {
    let world = &mut cluster(60);
    let records = node(world, 0).digest().records;
    assert!(freeze(world, &[7], 700) > 0);
    assert_eq!(freeze(world, &[7], 500), 0);
    world.run_for(secs(90));
    assert_eq!(members_with_figure_of(world, 7), 1 + 32);
    assert_eq!(node(world, 0).digest().records, records);
}

#[test]
fn neighbours_that_freeze_together_and_new_members_have_their_allowance() {
    let world = &mut cluster(60);
    let noisy: Vec<_> = (1..=20).collect();
    freeze(world, &noisy, 700);
    assert_eq!(freeze(world, &noisy, 500), 0);
    let new: Vec<_> = (0..10).map(|_| world.add_node(&[0])).collect();
    world.run_for(secs(3));
    assert_eq!(freeze(world, &new, 500), 0);
}

#[test]
fn a_lost_address_gets_a_hello_every_five_seconds_from_the_whole_cluster() {
    let world = &mut cluster(30);
    let hellos = |world: &World| total(world, |counters| counters.hellos_sent);
    world.crash(7);
    world.run_for(secs(100));
    let before = hellos(world);
    world.run_for(secs(150));
    let sent = hellos(world) - before;
    assert!((25..35).contains(&sent), "{sent}");
}

#[test]
fn sides_that_have_long_forgotten_each_other_merge_without_seeds() {
    let mut tuning = Tuning::default();
    tuning.detector.partition_hold = Duration::ZERO;
    let world = &mut World::new(WorldConfig { mode: HostSoftware::Tidings(tuning), ..WorldConfig::new(1) });
    world.add_preloaded(12, Duration::from_millis(500));
    world.partition(&[(0..5).collect()]);
    world.run_for(secs(900));
    assert_eq!([0, 11].map(|host| node(world, host).digest().live_members), [5, 7]);
    world.end_partition();
    assert!(world.run_until_settled(secs(15)).is_some());
}

#[test]
fn a_member_that_has_missed_a_join_gets_only_a_part_of_the_list() {
    let world = &mut cluster(200);
    let bytes = |world: &World| total(world, |counters| counters.stream_response_bytes);
    world.set_isolated(7, true);
    world.add_node(&[0]);
    world.run_for(secs(15));
    let before = bytes(world);
    world.set_isolated(7, false);
    world.run_until_settled(secs(10)).unwrap();
    let sent = bytes(world) - before;
    // One whole list has 9,000 bytes.
    assert!((1..4_500).contains(&sent), "{sent}");
}
