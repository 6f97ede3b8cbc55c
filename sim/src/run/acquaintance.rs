//! Which members have a way to find each other.

use std::collections::BTreeMap;

use crate::world::{HostIndex, World};

/// Behind more loss, an exchange needs so many tries that no protocol with bounded traffic is sure to end it in time.
const LOSS_MAX: f64 = 0.5;

/// The groups of members that are connected by addresses: one member has the present address of another, as that of a
/// seed or of a member, and the link between them works. No protocol can unite two groups, such as a cluster and a
/// member whose only seed died before it named any other.
pub(crate) struct AcquaintedGroups(BTreeMap<HostIndex, HostIndex>);

impl AcquaintedGroups {
    pub(crate) fn of(world: &World) -> Self {
        let truth = world.ground_truth();
        let mut groups = Self(BTreeMap::new());
        for (host, _) in world.running() {
            for other in world.hosts_known_to(host) {
                if truth.answers(other, host) && truth.answers(host, other) && truth.loss(host, other) <= LOSS_MAX {
                    groups.unite(host, other);
                }
            }
        }
        groups
    }

    pub(crate) fn are_together(&self, one: HostIndex, other: HostIndex) -> bool {
        self.first_of(one) == self.first_of(other)
    }

    fn unite(&mut self, one: HostIndex, other: HostIndex) {
        let one = self.first_of(one);
        let other = self.first_of(other);
        if one != other {
            self.0.insert(one.max(other), one.min(other));
        }
    }

    /// The host with the lowest number in the group of `host`.
    fn first_of(&self, mut host: HostIndex) -> HostIndex {
        while let Some(lower) = self.0.get(&host) {
            host = *lower;
        }
        host
    }
}
