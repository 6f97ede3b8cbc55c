//! Computes the owner of a key from a list of instances.

use super::placement::{Bidder, Phase, Placement, Seat};
use crate::select::candidate::InstanceRef;
use crate::select::hash::{bid, key_hash, pair_hash};
use crate::select::selector::Selector;
use tidings_core::view::{Service, ServiceInstance};

/// The instances of a service among which keys are divided.
#[derive(Clone, PartialEq, Debug)]
pub struct Shards {
    pub(super) placement: Placement<ShardInstance>,
    fence: u64,
}

#[derive(Clone, Debug)]
pub(super) struct ShardInstance {
    pub(super) place: InstanceRef,
    pub(super) offered: ServiceInstance,
}

/// Only what assigns keys is compared.
impl PartialEq for ShardInstance {
    fn eq(&self, other: &Self) -> bool {
        self.place == other.place
    }
}

pub(super) fn seat(offered: &ServiceInstance, phase: Phase) -> Seat<ShardInstance> {
    (Bidder::new(offered, phase), ShardInstance { place: InstanceRef::of(offered), offered: offered.clone() })
}

/// Instances on loopback count on every machine, because all members must get the same result.
fn possible_owners(service: &Service) -> impl Iterator<Item = &ServiceInstance> {
    service.all().iter().filter(|one| one.is_healthy_on_its_machine())
}

impl Shards {
    /// Divides keys among the healthy instances that the selector accepts. The selector's near zones and its minimum
    /// ratio of healthy instances are ignored, because all members must get the same result.
    pub fn of(service: &Service, selector: &Selector) -> Self {
        let accepted = possible_owners(service).filter(|one| selector.mismatch(one).is_none());
        Self::among(accepted.map(|one| seat(one, Phase::Serving)), 1)
    }

    pub(super) fn among(seats: impl Iterator<Item = Seat<ShardInstance>>, replicas: usize) -> Self {
        let mut seats: Vec<_> = seats.collect();
        seats.sort_by(|(_, a), (_, b)| a.place.cmp(&b.place));
        let placement = Placement::new(seats, replicas);
        let holding = placement.seats().iter().filter(|(bidder, _)| bidder.phase != Phase::Starting);
        let fence = holding.fold(0, |fence, (bidder, one)| {
            pair_hash(fence, pair_hash(one.place.token(), pair_hash(bidder.hash, bidder.weight.into())))
        });
        Self { placement, fence }
    }

    /// The instance that owns the key; `None` if there is no instance.
    pub fn assign(&self, key: &[u8]) -> Option<&InstanceRef> {
        self.placement.holders(key_hash(key)).next().map(|(_, one)| &one.place)
    }

    /// The first `count` owners of the key, in order; fewer if there are fewer instances. The first is
    /// the one that [`assign`](Self::assign) returns. If an owner goes, the later ones move up in the same order.
    ///
    /// The owners are different instances. Two of them can belong to the same member or zone. For replicas that keep
    /// data, use [`KeyWatch::with_replicas`](super::KeyWatch::with_replicas).
    pub fn owners(&self, key: &[u8], count: usize) -> Vec<&InstanceRef> {
        let key = key_hash(key);
        let seats = self.placement.seats().iter();
        let mut bids: Vec<_> = seats.map(|(bidder, one)| (bid(key, bidder.hash, bidder.weight.into()), one)).collect();
        bids.sort_by(|(a, _), (b, _)| a.total_cmp(b));
        bids.into_iter().take(count).map(|(_, one)| &one.place).collect()
    }

    /// A hash of the instances, with their starts and weights. Two members with the same fence assign all keys alike. 0
    /// if there is no instance.
    pub fn fence(&self) -> u64 {
        self.fence
    }

    /// How many instances the keys are divided among.
    pub fn len(&self) -> usize {
        self.placement.seats().len()
    }

    /// Whether there is no instance, so that no key has an owner.
    pub fn is_empty(&self) -> bool {
        self.placement.seats().is_empty()
    }
}
