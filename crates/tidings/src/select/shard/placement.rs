//! Places the replicas of a key on workers. Workers, callers and agents all use it, and all releases must agree on it.

use crate::select::hash::{bid_below, instance_hash, key_hash};
use crate::select::zone_of;
use tidings_core::view::ServiceInstance;

/// The most replicas that a key can have.
pub const REPLICAS_MAX: usize = 9;

/// The part that an instance has in a handover.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Phase {
    /// It receives keys, and holds none yet.
    Starting,
    Serving,
    /// It holds its keys while others receive them.
    Draining,
}

/// All that decides which keys an instance gets.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Bidder {
    /// From the names of the member and the instance, so it is the same after a restart.
    pub(super) hash: u64,
    pub(super) phase: Phase,
    pub(super) weight: u32,
    /// The hash of the zone.
    pub(super) zone: u64,
    /// The hash of the member's name.
    pub(super) worker: u64,
}

impl Bidder {
    pub(super) fn new(offered: &ServiceInstance, phase: Phase) -> Self {
        Self {
            hash: instance_hash(&offered.member.name, offered.instance.id.as_str()),
            phase,
            weight: offered.instance.weight,
            zone: key_hash(zone_of(offered).as_bytes()),
            worker: key_hash(offered.member.name.as_bytes()),
        }
    }
}

/// A bidder, and what it stands for.
pub(super) type Seat<T> = (Bidder, T);

/// The instances among which keys are divided.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Placement<T> {
    seats: Vec<Seat<T>>,
    replicas: usize,
    has_handover: bool,
}

impl<T> Placement<T> {
    /// Of two seats with one hash and phase, the earlier one wins.
    pub(super) fn new(seats: impl IntoIterator<Item = Seat<T>>, replicas: usize) -> Self {
        let mut seats: Vec<_> = seats.into_iter().collect();
        seats.sort_by_key(|(bidder, _)| (bidder.hash, bidder.phase));
        let has_handover = seats.iter().any(|(bidder, _)| bidder.phase != Phase::Serving);
        Self { seats, replicas: replicas.clamp(1, REPLICAS_MAX), has_handover }
    }

    pub(super) fn seats(&self) -> &[Seat<T>] {
        &self.seats
    }

    /// The replicas of a key, in order.
    pub(super) fn holders(&self, key: u64) -> impl Iterator<Item = &Seat<T>> {
        self.replicas_among(key, |seat| seat.0.phase != Phase::Starting)
    }

    /// The seats that become holders of a key when some or all handovers have ended, in whichever order. A seat only
    /// gains by the absence of another, so it is enough to try each beside the serving ones alone.
    pub(super) fn receivers(&self, key: u64) -> Vec<&Seat<T>> {
        if !self.has_handover {
            return Vec::new();
        }
        let serving: Vec<_> = self.replicas_among(key, |seat| seat.0.phase == Phase::Serving).collect();
        let would_hold = |seat: &&Seat<T>| {
            let rivals = std::iter::once(*seat).chain(serving.iter().copied());
            choose(rivals, self.replicas, key, |_| true).any(|chosen| std::ptr::eq(chosen, *seat))
        };
        let in_handover = self.seats.iter().filter(|seat| seat.0.phase != Phase::Serving);
        let mut future: Vec<_> = in_handover.filter(would_hold).chain(serving.iter().copied()).collect();
        self.holders(key).for_each(|holder| future.retain(|seat| !std::ptr::eq(holder, *seat)));
        future
    }

    pub(super) fn replicas_among(
        &self,
        key: u64,
        takes_part: impl Fn(&Seat<T>) -> bool,
    ) -> impl Iterator<Item = &Seat<T>> {
        choose(self.seats.iter(), self.replicas, key, takes_part)
    }
}

/// Each replica goes to the lowest bid in the zones that have the fewest replicas so far. That orders the workers by
/// their rank within their zone, and then by their bid. A worker that comes or goes shifts only the ranks of its own
/// zone, each by one, and so replaces at most one replica.
fn choose<'s, T: 's>(
    seats: impl Iterator<Item = &'s Seat<T>> + Clone,
    replicas: usize,
    key: u64,
    takes_part: impl Fn(&Seat<T>) -> bool,
) -> impl Iterator<Item = &'s Seat<T>> {
    let mut chosen = [(0, 0); REPLICAS_MAX];
    (0..replicas).map_while(move |count| {
        let earlier = &chosen[..count];
        let is_free = |bidder: &Bidder| earlier.iter().all(|(worker, _)| *worker != bidder.worker);
        let in_zone = |bidder: &Bidder| earlier.iter().filter(|(_, zone)| *zone == bidder.zone).count();
        let has_rank = |seat: &Seat<T>, rank| in_zone(&seat.0) == rank && is_free(&seat.0) && takes_part(seat);
        let seat = (0..=count).find_map(|rank| lowest_bid(seats.clone(), key, |seat| has_rank(seat, rank)))?;
        chosen[count] = (seat.0.worker, seat.0.zone);
        Some(seat)
    })
}

/// Of equal bids the first one wins.
fn lowest_bid<'s, T>(
    seats: impl Iterator<Item = &'s Seat<T>>,
    key: u64,
    takes_part: impl Fn(&Seat<T>) -> bool,
) -> Option<&'s Seat<T>> {
    let (mut best, mut lowest) = (None, f64::INFINITY);
    for seat @ (bidder, _) in seats {
        if let Some(bid) = bid_below(lowest, key, bidder.hash, bidder.weight.into())
            && takes_part(seat)
        {
            (best, lowest) = (Some(seat), bid);
        }
    }
    best
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::{Strategy, prop, proptest};

    use super::*;
    use crate::select::hash::{bid, scramble};

    fn bidder(worker: u64, zone: u64, weight: u32) -> Bidder {
        Bidder { hash: scramble(worker), phase: Phase::Serving, weight, zone, worker }
    }

    fn fleets() -> impl Strategy<Value = Vec<Bidder>> {
        let numbered = |all: Vec<_>| (1..).zip(all).map(|(n, (zone, weight))| bidder(n, zone, weight)).collect();
        prop::collection::vec((0..4_u64, 1..5_u32), 1..12).prop_map(numbered)
    }

    fn placement(fleet: &[Bidder], replicas: usize) -> Placement<()> {
        Placement::new(fleet.iter().map(|bidder| (*bidder, ())), replicas)
    }

    fn holders(fleet: &[Bidder], replicas: usize, key: u64) -> Vec<Bidder> {
        placement(fleet, replicas).holders(key).map(|(bidder, ())| *bidder).collect()
    }

    fn distinct(bidders: &[Bidder], part: fn(&Bidder) -> u64) -> usize {
        bidders.iter().map(part).collect::<BTreeSet<_>>().len()
    }

    proptest! {
        #[test]
        fn replicas_lie_in_different_zones_while_there_are_enough(fleet in fleets(), count in 1..7_usize, key: u64) {
            let found = holders(&fleet, count, key);
            assert_eq!((found.len(), distinct(&found, |one| one.worker)), (count.min(fleet.len()), found.len()));
            assert_eq!(distinct(&found, |one| one.zone), count.min(distinct(&fleet, |one| one.zone)));
        }

        #[test]
        fn the_first_replica_has_the_lowest_bid_and_more_replicas_move_none(fleet in fleets(), key: u64) {
            let bid_of = |one: &Bidder| bid(key, one.hash, one.weight.into());
            let all = holders(&fleet, REPLICAS_MAX, key);
            assert_eq!(all.first(), fleet.iter().min_by(|a, b| bid_of(a).total_cmp(&bid_of(b))));
            assert!((1..REPLICAS_MAX).all(|count| all.starts_with(&holders(&fleet, count, key))));
        }

        #[test]
        fn a_worker_that_comes_or_goes_changes_only_its_own_replica(fleet in fleets(), count in 1..7_usize, key: u64) {
            let with: BTreeSet<_> = holders(&fleet, count, key).into_iter().collect();
            for gone in &fleet {
                let rest: Vec<_> = fleet.iter().filter(|one| *one != gone).copied().collect();
                let without: BTreeSet<_> = holders(&rest, count, key).into_iter().collect();
                assert!(with.difference(&without).all(|one| one == gone));
                assert!(without.difference(&with).count() <= usize::from(with.contains(gone)));
            }
        }

        #[test]
        fn the_receivers_are_the_workers_that_some_order_of_the_handovers_makes_holders(
            mut fleet in fleets(),
            phases in prop::collection::vec(prop::sample::select(&[Phase::Starting, Phase::Draining]), 0..6),
            count in 1..4_usize,
            key: u64,
        ) {
            fleet.iter_mut().zip(&phases).for_each(|(one, phase)| one.phase = *phase);
            let holders_after = |ended: usize| {
                let holds = |(at, one): &(usize, &Bidder)| match one.phase {
                    Phase::Serving => true,
                    phase => (ended >> at & 1 == 1) == (phase == Phase::Starting),
                };
                let rest = fleet.iter().enumerate().filter(holds);
                let rest: Vec<_> = rest.map(|(_, one)| Bidder { phase: Phase::Serving, ..*one }).collect();
                holders(&rest, count, key).into_iter().map(|one| one.worker).collect::<BTreeSet<_>>()
            };
            let ever: BTreeSet<_> = (0..1 << phases.len()).flat_map(holders_after).collect();
            let receivers = placement(&fleet, count).receivers(key).iter().map(|seat| seat.0.worker).collect();
            assert_eq!(&ever - &holders_after(0), receivers);
        }

        #[test]
        fn no_worker_of_equal_zones_has_over_five_fourths_of_its_share(first: u32, count in 1..5_usize) {
            let fleet: Vec<_> = (0..30).map(|n| bidder(u64::from(first) + n, n % 3, 1)).collect();
            let most = shares(&fleet, count).into_iter().max().unwrap();
            assert!(4 * most * 30 <= 5 * 10_000 * count, "{most}");
        }
    }

    fn shares(fleet: &[Bidder], replicas: usize) -> Vec<usize> {
        let placement = Placement::new(fleet.iter().copied().zip(0..), replicas);
        let mut shares = vec![0; fleet.len()];
        (0..10_000).for_each(|key| placement.holders(scramble(key)).for_each(|(_, index)| shares[*index] += 1));
        shares
    }

    #[test]
    fn weights_divide_the_replicas_of_a_zone() {
        let fleet = [bidder(1, 0, 1), bidder(2, 0, 3), bidder(3, 1, 1), bidder(4, 1, 1)];
        let found = shares(&fleet, 2);
        assert!(found.iter().zip([2_500, 7_500, 5_000, 5_000]).all(|(n, due)| n.abs_diff(due) < 200), "{found:?}");
    }

    #[test]
    fn a_member_with_two_instances_holds_one_replica() {
        let fleet = [bidder(1, 0, 1), Bidder { hash: 7, ..bidder(1, 1, 1) }, bidder(2, 0, 1)];
        assert!((0..100).all(|key| distinct(&holders(&fleet, 2, key), |one| one.worker) == 2));
    }
}
