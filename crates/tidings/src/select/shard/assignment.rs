//! Computes the owner of a key from a list of instances.

use crate::select::candidate::InstanceRef;
use crate::select::hash::{bid, instance_hash, key_hash, pair_hash};
use crate::select::selector::Selector;
use tidings_core::membership::NodeId;
use tidings_core::view::{Service, ServiceInstance};

/// The instances of a service among which keys are divided.
#[derive(Clone, PartialEq, Debug)]
pub struct Shards {
    seats: Vec<ShardInstance>,
    fence: u64,
}

#[derive(Clone, Debug)]
pub(super) struct ShardInstance {
    pub(super) hash: u64,
    pub(super) place: InstanceRef,
    pub(super) weight: u32,
    pub(super) offered: ServiceInstance,
}

/// Only what assigns keys is compared.
impl PartialEq for ShardInstance {
    fn eq(&self, other: &Self) -> bool {
        (self.hash, &self.place, self.weight) == (other.hash, &other.place, other.weight)
    }
}

impl ShardInstance {
    pub(super) fn of(offered: &ServiceInstance) -> Self {
        Self {
            hash: instance_hash(&offered.member.name, offered.instance.id.as_str()),
            place: InstanceRef::of(offered),
            weight: offered.instance.weight,
            offered: offered.clone(),
        }
    }

    /// Whether both have the same member name and instance id, as after a restart.
    pub(super) fn has_name_of(&self, other: &Self) -> bool {
        self.hash == other.hash
    }
}

/// Instances on loopback count on every machine, because all members must get the same result.
fn possible_owners(service: &Service) -> impl Iterator<Item = &ServiceInstance> {
    service.all().iter().filter(|one| one.is_healthy_on_its_machine())
}

impl Shards {
    /// Divides keys among the healthy instances that the selector accepts. The selector's near zones and its minimum
    /// ratio of healthy instances are ignored, because all members must get the same result.
    pub fn of(service: &Service, selector: &Selector) -> Self {
        Self::among(possible_owners(service).filter(|o| selector.mismatch(o).is_none()).map(ShardInstance::of))
    }

    pub(super) fn among(instances: impl Iterator<Item = ShardInstance>) -> Self {
        let mut seats: Vec<_> = instances.collect();
        seats.sort_by(|a, b| (a.hash, &a.place).cmp(&(b.hash, &b.place)));
        let fence = seats.iter().fold(0, |fence, seat| {
            pair_hash(fence, pair_hash(seat.place.token(), pair_hash(seat.hash, seat.weight.into())))
        });
        Self { seats, fence }
    }

    /// The instance that owns the key; `None` if there is no instance.
    pub fn assign(&self, key: &[u8]) -> Option<&InstanceRef> {
        self.lowest_bid(key_hash(key)).map(|(_, seat)| &seat.place)
    }

    pub(super) fn lowest_bid(&self, key: u64) -> Option<(f64, &ShardInstance)> {
        self.bids(key).min_by(|(a, _), (b, _)| a.total_cmp(b))
    }

    /// The instance that owns the key, or that would own it if this member had none.
    pub(super) fn best_beside(&self, me: NodeId, key: &[u8]) -> Option<&ServiceInstance> {
        let others = self.bids(key_hash(key)).filter(|(_, seat)| seat.place.owner != me);
        others.min_by(|(a, _), (b, _)| a.total_cmp(b)).map(|(_, seat)| &seat.offered)
    }

    /// The first `count` owners of the key, in order, for replicas; fewer if there are fewer instances. The first is
    /// the one that [`assign`](Self::assign) returns. If an owner goes, the later ones move up in the same order.
    ///
    /// The owners are different instances. Two of them can belong to the same member.
    pub fn owners(&self, key: &[u8], count: usize) -> Vec<&InstanceRef> {
        let mut bids: Vec<_> = self.bids(key_hash(key)).collect();
        bids.sort_by(|(a, _), (b, _)| a.total_cmp(b));
        bids.into_iter().take(count).map(|(_, seat)| &seat.place).collect()
    }

    /// The bid of each instance for the key. The lowest bid wins, and of equal bids the first. All members have the
    /// bids in the same order.
    fn bids(&self, key: u64) -> impl Iterator<Item = (f64, &ShardInstance)> {
        self.seats.iter().map(move |seat| (bid(key, seat.hash, f64::from(seat.weight)), seat))
    }

    /// A hash of the instances, with their starts and weights. Two members with the same fence assign all keys alike. 0
    /// if there is no instance.
    pub fn fence(&self) -> u64 {
        self.fence
    }

    /// How many instances the keys are divided among.
    pub fn len(&self) -> usize {
        self.seats.len()
    }

    /// Whether there is no instance, so that no key has an owner.
    pub fn is_empty(&self) -> bool {
        self.seats.is_empty()
    }
}
