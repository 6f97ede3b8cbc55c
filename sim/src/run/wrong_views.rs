//! Sums up for how long members ran, had a wrong view, and suspected a partition. It follows every event, so the times
//! are exact.

use tidings_core::membership::Peer;
use tidings_core::membership::roster::fingerprint_of;
use tidings_core::time::Time;

use super::metrics::RunMetrics;
use crate::world::{HostIndex, World};

#[derive(Default)]
pub(super) struct WrongViewMeter {
    /// `None` for a host without a running member.
    members: Vec<Option<WatchedMember>>,
    /// The world's departures and changes of cuts when the sides were computed.
    truth_of: (u64, u64),
    /// How many members run, have a wrong view, and suspect a partition.
    counts: [usize; 3],
    /// Those counts times the seconds for which they held.
    member_s: [f64; 3],
    counted_until: Time,
    end: Time,
    changes: u64,
}

#[derive(Clone, Copy, PartialEq)]
struct WatchedMember {
    peer: Peer,
    /// The fingerprints of the running members on its side of the network, and of those that it counts as reachable.
    side: u64,
    believed: u64,
    suspects_partition: bool,
}

impl WatchedMember {
    fn on(host: HostIndex, side: u64, world: &World) -> Option<Self> {
        let node = world.node(host)?;
        let suspects_partition = node.as_tidings().is_some_and(|node| node.partition_since().is_some());
        Some(Self { peer: node.peer(), side, believed: node.digest().reachable, suspects_partition })
    }

    fn counts(self) -> [usize; 3] {
        [1, usize::from(self.believed != self.side), usize::from(self.suspects_partition)]
    }
}

impl WrongViewMeter {
    /// Counts from now until `end`. After that, it still notes changes.
    pub(super) fn begin(world: &World, end: Time) -> Self {
        let mut meter = Self { counted_until: world.now(), end, ..Self::default() };
        meter.find_sides(world);
        meter
    }

    /// Call this after every event.
    pub(super) fn observe(&mut self, world: &World) {
        self.observe_host(world.last_active_host(), world);
    }

    /// Call this after an action that may have changed any host.
    pub(super) fn observe_all(&mut self, world: &World) {
        (0..world.host_count()).for_each(|host| self.observe_host(host, world));
    }

    /// Grows whenever a member starts or ends, or counts other members as reachable.
    pub(super) const fn changes(&self) -> u64 {
        self.changes
    }

    pub(super) fn record(&mut self, world: &World, metrics: &mut RunMetrics) {
        self.count_until(world.now());
        let [running_s, wrong_s, partition_s] = self.member_s;
        metrics.record_watched("wrong_view_node_s", (running_s > 0.0).then_some(wrong_s));
        metrics.record_watched("partition_node_s", (running_s > 0.0).then_some(partition_s));
        metrics.record_rate("false_downs_per_node_hour", world.report_log().downs().wrong, running_s / 3_600.0);
    }

    fn observe_host(&mut self, host: HostIndex, world: &World) {
        let known = self.members.get(host).copied().flatten();
        let side = known.map_or(0, |known| known.side);
        let present = world.is_running(host).then(|| WatchedMember::on(host, side, world)).flatten();
        if self.truth_of != truth_of(world) || known.map(|one| one.peer) != present.map(|one| one.peer) {
            self.find_sides(world);
        } else if known != present {
            self.set(host, present, world.now());
        }
    }

    fn find_sides(&mut self, world: &World) {
        self.truth_of = truth_of(world);
        let sides = match world.ground_truth().has_cut() {
            true => world.ground_truth().sides(),
            false => world.clusters().map(|cluster| cluster.running().map(|(host, _)| host).collect()).collect(),
        };
        let mut members = vec![None; world.host_count()];
        for side in sides {
            let peers = side.iter().filter_map(|host| Some(world.node(*host)?.peer()));
            let sum = peers.fold(0, |sum: u64, peer| sum.wrapping_add(fingerprint_of(&peer, 0)));
            side.into_iter().for_each(|host| members[host] = WatchedMember::on(host, sum, world));
        }
        self.members.resize(members.len(), None);
        members.into_iter().enumerate().for_each(|(host, member)| self.set(host, member, world.now()));
    }

    fn set(&mut self, host: HostIndex, member: Option<WatchedMember>, now: Time) {
        self.count_until(now);
        let before = std::mem::replace(&mut self.members[host], member);
        let [before, after] = [before, member].map(|one| one.map_or([0; 3], WatchedMember::counts));
        self.counts = std::array::from_fn(|kind| self.counts[kind] + after[kind] - before[kind]);
        self.changes += 1;
    }

    fn count_until(&mut self, now: Time) {
        let until = now.min(self.end);
        let seconds = until.since(std::mem::replace(&mut self.counted_until, until)).as_secs_f64();
        self.member_s = std::array::from_fn(|kind| self.member_s[kind] + self.counts[kind] as f64 * seconds);
    }
}

fn truth_of(world: &World) -> (u64, u64) {
    (world.departures(), world.ground_truth().cut_changes())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use rand::RngExt as _;

    use super::*;
    use crate::world::WorldConfig;

    fn naive_count(world: &World) -> usize {
        let wrong_on = |side: &Vec<HostIndex>| {
            let nodes = || side.iter().filter_map(|host| world.node(*host));
            let members: BTreeSet<_> = nodes().map(|node| (node.peer().id, node.peer().generation)).collect();
            let views = nodes().map(|node| node.live_members().into_iter().map(|peer| (peer.id, peer.generation)));
            views.map(BTreeSet::from_iter).filter(|view| *view != members).count()
        };
        world.ground_truth().sides().iter().map(wrong_on).sum()
    }

    #[test]
    fn after_every_event_the_wrong_views_are_those_of_a_naive_count() {
        let mut wrong_s = 0.0;
        for seed in 0..8 {
            let mut world = World::new(WorldConfig::new(seed));
            (0..7).for_each(|host| _ = world.add_node(if host == 0 { &[] } else { &[0] }));
            let mut meter = WrongViewMeter::begin(&world, Time::ZERO + Duration::from_secs(3_600));
            for _ in 0..20 {
                let (host, fault) = (world.rng().random_range(1..7), world.rng().random_range(0..6));
                match (fault, world.node(host).is_some()) {
                    (_, false) => world.restart(host),
                    (0, _) => world.crash(host),
                    (1, _) => world.partition(&[(0..host).collect()]),
                    (2, _) if world.ground_truth().runs_normally(host) => world.freeze(host),
                    _ => world.end_faults(),
                }
                meter.observe_all(&world);
                let lasts = Duration::from_millis(world.rng().random_range(0..4_000));
                world.run_until_cond(lasts, |world| {
                    meter.observe(world);
                    assert_eq!(meter.counts[1], naive_count(world), "seed {seed} at {:?}", world.now());
                    false
                });
            }
            wrong_s += meter.member_s[1];
        }
        assert!(wrong_s > 100.0, "{wrong_s}");
    }
}
