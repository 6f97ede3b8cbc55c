//! The simulated world: faults take effect, and the same seed gives the same run.

use std::net::SocketAddr;
use std::ops::Range;
use std::time::Duration;

use tidings_core::effect::UnconfirmedReason;
use tidings_core::node::{Node, Tuning};
use tidings_core::records::{Instance, Key};
use tidings_core::view::{KeepReason, LookupError, ViewReader};
use tidings_sim::experiment::{self, Measurement};
use tidings_sim::world::link::Preset;
use tidings_sim::world::{HostSoftware, Machine};
use tidings_sim::{HostIndex, World, WorldConfig, check};

const SEED: u64 = 42;

/// A world of `nodes` nodes that had time to join.
fn world(seed: u64, nodes: usize) -> World {
    println!("seed {seed}");
    joined(WorldConfig::new(seed), nodes)
}

fn joined(config: WorldConfig, nodes: usize) -> World {
    let mut world = World::new(config);
    let first = world.add_node(&[]);
    for _ in 1..nodes {
        world.add_node(&[first]);
    }
    world.run_until_settled(Duration::from_secs(30)).unwrap_or_else(|| panic!("{:?}", check::settled(&world)));
    world
}

fn instance(name: &str) -> Instance {
    Instance::new(name, SocketAddr::from(([10, 1, 0, 1], 8_080))).expect("a name and an address suffice").with_id(name)
}

/// A world whose hosts share a machine.
fn shared(machine: Machine) -> World {
    World::new(WorldConfig { network: Preset::Loopback.network(), machine: Some(machine), ..WorldConfig::new(SEED) })
}

fn loopback() -> Machine {
    Preset::Loopback.machine().expect("all hosts share one")
}

/// The median of all values of the measurement `name`.
fn median(figures: &[Measurement], name: &str) -> f64 {
    let mut values: Vec<f64> = figures.iter().filter(|figure| figure.name == name).map(|figure| figure.value).collect();
    values.sort_unstable_by(f64::total_cmp);
    values[values.len() / 2]
}

#[test]
fn gossip_takes_longer_on_slower_processors_and_as_long_with_the_same_seed() {
    // On loopback a change waits only for processors, so twice the work takes about twice as long.
    let last_sees = |factor: u32| {
        let machine = loopback();
        let (input, send, tell) = (machine.input * factor, machine.send * factor, machine.event * factor);
        let mut world = shared(Machine { input, send, event: tell, ..machine });
        let figures = experiment::change(&mut world, 20, 5).expect("every change arrives");
        (median(&figures, "last_sees_ms"), world.hash())
    };
    let (once, twice) = (last_sees(1), last_sees(2));
    assert!(twice.0 > 1.6 * once.0 && twice.0 < 2.4 * once.0, "{once:?} {twice:?}");
    assert_eq!(once, last_sees(1));
}

#[test]
fn new_connections_are_refused_while_the_limit_is_reached() {
    let refused = |inbound_max| {
        let mut world = shared(Machine { inbound_max, ..loopback() });
        experiment::join(&mut world, 20).expect("whoever is refused comes again");
        world.fates().streams_failed
    };
    assert!(refused(4) > 0);
    assert_eq!(refused(1_000), 0);
}

#[test]
fn a_drain_of_a_hundred_is_confirmed_by_all_within_a_round_trip_or_two() {
    let mut world = world(SEED, 100);
    for host in 0..100 {
        world.register(host, instance(&format!("web-{host}"))).expect("it runs");
    }
    world.run_for(Duration::from_secs(5));
    for host in 1..=20 {
        world.drain(host, Duration::from_secs(5)).expect("it runs");
        world.run_for(Duration::from_secs(2));
    }
    let mut took: Vec<_> = world.drains().iter().map(|drain| drain.took).collect();
    took.sort_unstable();
    let confirmed: Vec<_> = world.drains().iter().map(|drain| drain.confirmations.confirmed).collect();
    println!("to the last confirmation: {took:?}");
    // The members leave one after another, and all that are left confirm each drain.
    assert_eq!(confirmed, (0..20).map(|gone| 99 - gone).collect::<Vec<_>>());
    assert!(took[19] <= Duration::from_millis(300), "{took:?}");
}

#[test]
fn a_drain_names_a_frozen_member_and_does_not_hang() {
    let mut world = world(SEED, 100);
    world.register(5, instance("web")).expect("it runs");
    world.run_for(Duration::from_secs(3));
    // Host 9 answered until a moment ago, so the other members do not know yet that it is frozen.
    world.freeze(9);
    world.drain(5, Duration::from_millis(50)).expect("it runs");
    world.run_for(Duration::from_secs(1));
    let heard = &world.drains()[0].confirmations;
    let named: Vec<_> = heard.unconfirmed.iter().map(|one| (&*one.name, one.reason)).collect();
    assert_eq!((heard.confirmed, named), (98, vec![("n9", UnconfirmedReason::Silent)]));
    // A drain does not wait for members that are known to be unreachable.
    world.register(6, instance("web")).expect("it runs");
    world.drain(6, Duration::from_secs(30)).expect("it runs");
    world.run_for(Duration::from_secs(6));
    let later = &world.drains()[1];
    let named: Vec<_> = later.confirmations.unconfirmed.iter().map(|one| (&*one.name, one.reason)).collect();
    assert_eq!((later.confirmations.confirmed, named), (97, vec![("n9", UnconfirmedReason::Unreachable)]));
    assert!(later.took < Duration::from_secs(4), "{:?}", later.took);
}

/// A cluster of 26 hosts, and the first host's view. Each of the hosts 6 to 25 has an instance of `web`.
fn twenty_instances() -> (World, ViewReader) {
    let mut world = World::new(WorldConfig { views: 1, ..WorldConfig::new(SEED) });
    let first = world.add_node(&[]);
    for host in 1..26 {
        world.add_node(&[first]);
        if host >= 6 {
            let web = instance("web").with_id(&format!("web-{host}"));
            world.register(host, web).expect("it runs");
        }
    }
    world.run_until_settled(Duration::from_secs(30)).expect("nothing is wrong");
    world.run_for(Duration::from_secs(5));
    let reader = world.reader(first).expect("it has a view");
    assert_eq!(reader.lookup("web").expect("it is there").healthy().len(), 20);
    (world, reader)
}

#[test]
fn fifteen_of_twenty_that_crash_at_once_are_kept_as_stale_until_they_return() {
    let (mut world, reader) = twenty_instances();
    (11..26).for_each(|host| world.crash(host));
    let noticed = world.run_until_cond(Duration::from_secs(30), |_| reader.lookup("web").unwrap().healthy().len() == 5);
    noticed.expect("the crashes are noticed");
    for _ in 0..60 {
        let web = reader.lookup("web").expect("five are left");
        assert_eq!((web.healthy().len(), web.stale().count(), web.kept()), (5, 15, Some(KeepReason::MassDrop)));
        world.run_for(Duration::from_secs(1));
    }
    // A restarted process must register its instances again: the records of its earlier start are gone.
    (11..26).for_each(|host| world.restart(host));
    (11..26).for_each(|host| world.register(host, instance("web").with_id(&format!("web-{host}"))).expect("it runs"));
    world.run_until_settled(Duration::from_secs(60)).expect("all is well again");
    let web = reader.lookup("web").expect("it is there");
    assert_eq!((web.healthy().len(), web.stale().count(), web.kept()), (20, 0, None));
}

#[test]
fn fifteen_of_twenty_that_are_withdrawn_are_gone_at_once_and_so_are_the_last_five() {
    let (mut world, reader) = twenty_instances();
    for host in (6..26).rev() {
        world.withdraw(host, &Key::from(format!("web-{host}").as_str())).expect("it is registered");
        world.run_for(Duration::from_millis(100));
        let left = reader.service("web").map_or(0, |web| {
            assert_eq!(web.kept(), None);
            web.all().len()
        });
        assert_eq!(left, host - 6);
    }
    assert!(matches!(reader.last_known("web"), Err(LookupError::UnknownService { .. })));
}

#[test]
fn an_instance_without_an_id_would_be_the_member_record_and_is_refused() {
    let mut world = world(SEED, 1);
    let nameless = Instance::new("web", SocketAddr::from(([10, 1, 0, 1], 8_080))).expect("well formed");
    assert!(world.register(0, nameless).is_err());
    assert!(world.registered(0).next().is_none());
}

#[test]
fn the_same_seed_gives_the_same_run_and_another_seed_another() {
    let hash = |seed| {
        let mut world = world(seed, 5);
        world.set_loss(0.2);
        world.register(1, instance("web")).expect("an empty node takes a record");
        world.run_for(Duration::from_secs(20));
        world.hash()
    };
    assert_eq!(hash(SEED), hash(SEED));
    assert_ne!(hash(SEED), hash(SEED + 1));
}

#[test]
fn nothing_crosses_a_partition_until_it_is_healed() {
    let mut world = world(SEED, 6);
    let sides: [Vec<HostIndex>; 2] = [vec![0, 1, 2], vec![3, 4, 5]];
    world.partition(&sides);
    world.register(0, instance("web")).expect("an empty node takes a record");
    world.run_for(Duration::from_secs(20));
    assert!(world.fates().cut > 0, "nobody tried to cross");
    let lists = |world: &World, host| world.node(host).is_some_and(|node| node.live_records().iter().any(is_instance));
    assert!(sides[0].iter().all(|&host| lists(&world, host)), "this side has the record");
    assert!(!sides[1].iter().any(|&host| lists(&world, host)), "the other side has it too");
    assert!(check::all_views_equal(&world).is_err());

    world.heal();
    world.run_until_settled(Duration::from_secs(30)).unwrap_or_else(|| panic!("{:?}", check::settled(&world)));
    assert!((0..6).all(|host| lists(&world, host)));
}

#[test]
fn a_crashed_node_sends_and_receives_nothing_and_restarts_with_a_later_epoch() {
    let mut world = world(SEED, 4);
    let before = world.node(3).expect("it runs").peer();
    world.crash(3);
    let sent = world.traffic_of(3);
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.traffic_of(3).datagrams, sent.datagrams);
    assert!(world.node(3).is_none());

    world.restart(3);
    let after = world.node(3).expect("it runs again").peer();
    assert_eq!((after.id, after.addr), (before.id, before.addr));
    assert!(after.epoch() > before.epoch() && after.nonce != before.nonce);

    world.crash(3);
    world.replace(3);
    let other = world.node(3).expect("it runs again").peer();
    assert_eq!(other.addr, before.addr);
    assert_ne!(other.id, before.id);
    world.run_until_settled(Duration::from_secs(30)).unwrap_or_else(|| panic!("{:?}", check::settled(&world)));
}

#[test]
fn a_crashed_member_is_removed_in_spite_of_loss_and_in_small_clusters() {
    for (nodes, loss, answer_within) in
        [(6, 0.1, 80), (6, 0.3, 80), (3, 0.0, 300), (4, 0.0, 300), (3, 0.0, 81), (4, 0.1, 81)]
    {
        let mut config = WorldConfig::new(SEED);
        let mut tuning = Tuning::default();
        tuning.detector.probe_timeout = Duration::from_millis(answer_within);
        config.mode = HostSoftware::Tidings(tuning);
        let mut world = joined(config, nodes);
        world.set_loss(loss);
        let last = nodes - 1;
        let crashed = world.node(last).expect("it runs").peer();
        world.crash(last);
        world.run_for(Duration::from_secs(120));
        for host in 0..last {
            let node = world.node(host).expect("it runs");
            let is_kept = node.present_members().iter().any(|peer| peer.id == crashed.id);
            assert!(!is_kept, "host {host} of {nodes}, at a loss of {loss}, {answer_within} ms");
        }
    }
}

#[test]
fn a_difference_between_views_names_host_and_record() {
    let mut world = world(SEED, 4);
    world.register(2, instance("web")).expect("an empty node takes a record");
    // No time has passed, so the other nodes cannot have the record yet.
    let error = check::all_views_equal(&world).expect_err("host 2 knows more than the others");
    assert!(error.contains("[2]") && error.contains("web"), "{error}");
    let error = check::views_are_true(&world).expect_err("host 0 lacks a record");
    assert!(error.contains("host 0: lost") && error.contains("web"), "{error}");
}

#[test]
fn a_withdrawn_record_is_expected_nowhere() {
    let mut world = world(SEED, 4);
    let web = instance("web");
    let key = web.id.clone();
    world.register(1, web).expect("an empty node takes a record");
    world.run_until_settled(Duration::from_secs(10)).expect("one record spreads");
    world.withdraw(1, &key).expect("it is registered");
    assert!(check::views_are_true(&world).is_err(), "the others list it still");
    world.run_until_settled(Duration::from_secs(10)).expect("a withdrawal spreads");
    assert!(world.withdraw(1, &key).is_err() || world.registered(1).next().is_none());
}

fn is_instance((_, key, _): &(tidings_core::records::Owner, Key, u64)) -> bool {
    !key.is_member()
}

#[test]
fn a_member_behind_a_flapping_link_returns_once_and_then_stays_unreachable() {
    let mut world = world(SEED, 20);
    let id = world.node(7).expect("it runs").peer().id;
    let mut changes_until = vec![0];
    for second in 0..600 {
        world.set_isolated(7, second % 4 < 2);
        world.run_for(Duration::from_secs(1));
        let seen = world.node(0).and_then(|node| node.as_tidings()?.reachability(id)).expect("it is listed");
        changes_until.push(seen.status.incarnation);
    }
    assert!(changes_until[20..].iter().all(|changes| *changes == 3), "{changes_until:?}");
}

/// Registers `count` instances at each of the `owners` in one moment. Each has `meta_bytes` of metadata.
fn register_many(world: &mut World, owners: Range<HostIndex>, count: usize, meta_bytes: usize) {
    for host in owners {
        for n in 0..count {
            let instance = instance("web").with_id(&format!("{host}-{n}")).with_meta("m", "x".repeat(meta_bytes));
            world.register(host, instance).expect("it is within the limits");
        }
    }
}

/// Runs `change`, and then until the views are settled. Returns how long that took, and the bytes that all hosts sent
/// until a second later.
fn cost_of(world: &mut World, change: impl FnOnce(&mut World)) -> (Duration, f64) {
    let (began, before) = (world.now(), world.traffic().bytes());
    change(world);
    let end = world.run_until_settled(Duration::from_secs(60)).unwrap_or_else(|| panic!("{:?}", check::settled(world)));
    world.run_for(Duration::from_secs(1));
    (end.since(began), (world.traffic().bytes() - before) as f64)
}

/// The bytes of one copy of all records, which is what a join costs.
fn one_copy(world: &mut World) -> f64 {
    cost_of(world, |world| _ = world.add_node(&[0])).1
}

#[test]
fn a_burst_of_registrations_costs_each_member_little_more_than_one_copy() {
    let mut world = world(SEED, 25);
    let (took, bytes) = cost_of(&mut world, |world| register_many(world, 0..4, 1_000, 200));
    let owner_bytes = (0..4).map(|host| world.traffic_of(host).bytes()).max().expect("there are owners") as f64;
    let copy = one_copy(&mut world);
    let copies = bytes / 24.0 / copy;
    println!("{took:?}, {:.0} bytes and {copies:.2} copies for each member", bytes / 24.0);
    assert!(copies < 1.4 && took < Duration::from_millis(1_500), "{copies} copies in {took:?}");
    assert!(owner_bytes < 8.0 * copy, "an owner serves few members: {owner_bytes} of {copy} bytes");
}

#[test]
fn a_healed_partition_costs_each_member_little_more_than_one_copy() {
    let mut world = world(SEED, 12);
    world.partition(&[(0..6).collect(), (6..12).collect()]);
    world.run_for(Duration::from_secs(5));
    register_many(&mut world, 4..8, 500, 600);
    world.run_for(Duration::from_secs(10));
    let (took, bytes) = cost_of(&mut world, World::end_partition);
    // Each member lacks half of the records.
    let copies = bytes / 6.0 / one_copy(&mut world);
    println!("{took:?}, {copies:.2} copies for each member");
    assert!(copies < 1.4 && took < Duration::from_secs(10), "{copies} copies in {took:?}");
}

#[test]
fn a_drain_of_many_instances_is_confirmed_after_little_more_than_one_copy() {
    let mut world = world(SEED, 12);
    cost_of(&mut world, |world| register_many(world, 3..4, 2_000, 200));
    let copy = one_copy(&mut world);
    let before = world.traffic().bytes();
    world.drain(3, Duration::from_secs(5)).expect("it runs");
    world.run_until_cond(Duration::from_secs(6), |world| !world.drains().is_empty()).expect("a drain ends");
    let copies = (world.traffic().bytes() - before) as f64 / 12.0 / copy;
    println!("{:?}, {copies:.2} copies for each member", world.drains()[0].took);
    assert_eq!(world.drains()[0].confirmations.confirmed, 12);
    assert!(copies < 2.0, "{copies} copies");
}

#[test]
fn steady_changes_and_a_single_one_during_a_burst_do_not_wait_for_a_batch() {
    let mut world = world(SEED, 12);
    let is_everywhere = |world: &World, name: &str| {
        world.running().all(|(_, node)| node.live_records().iter().any(|(_, key, _)| key.as_str() == name))
    };
    for n in 0..300 {
        world.register(1, instance(&format!("steady-{n}"))).expect("it runs");
        world.run_for(Duration::from_micros(2_500));
    }
    world.run_for(Duration::from_millis(20));
    assert!(is_everywhere(&world, "steady-299"));
    register_many(&mut world, 2..3, 500, 0);
    world.run_for(Duration::from_millis(150));
    world.register(3, instance("single")).expect("it runs");
    world.run_for(Duration::from_millis(20));
    assert!(is_everywhere(&world, "single"));
}

#[test]
fn a_join_of_many_pages_is_complete_when_it_is_ready_and_spares_the_seed() {
    let mut world = world(SEED, 12);
    // The records of each owner fill more than two pages.
    cost_of(&mut world, |world| register_many(world, 1..5, 60, 40_000));
    let (seed_before, before) = (world.traffic_of(0).bytes(), world.traffic().bytes());
    for _ in 0..4 {
        let all = world.node(0).expect("it runs").digest().live_records + 1;
        let host = world.add_node(&[0]);
        let is_ready = |world: &World| world.node(host).and_then(|node| node.as_tidings()).is_some_and(Node::is_ready);
        world.run_until_cond(Duration::from_secs(5), is_ready).expect("it joins");
        assert_eq!(world.node(host).expect("it runs").digest().live_records, all);
        world.run_for(Duration::from_secs(1));
    }
    let seed_share = (world.traffic_of(0).bytes() - seed_before) as f64 / (world.traffic().bytes() - before) as f64;
    println!("the seed sent {seed_share:.2} of all bytes");
    assert!(seed_share < 0.5, "{seed_share}");
}
