//! The other members: which are present, which are reachable, and when one is forgotten.

mod address_signs;
mod changes;
pub(super) mod forget;
mod lists;
pub(super) mod measurement;
mod overdue;
pub(super) mod partition;
pub(super) mod pauses;
#[cfg(test)]
mod status_update_tests;
pub(super) mod status_updates;
mod successors;
mod swim;
#[cfg(test)]
mod swim_tests;

use crate::membership::Peer;
use crate::membership::history::History;
use crate::swim::Swim;
use crate::time::Time;

#[derive(Debug)]
pub(super) struct MembersState {
    pub(super) history: History,
    pub(super) address_signs: address_signs::AddressSigns,
    hosts_to_probe: Vec<Peer>,
    swim: Swim,
    partition: partition::SuspectedPartition,
    forgetting: forget::Forgetting,
    /// The revision of the roster at the last search for successors.
    successors_revision: u64,
    measurement: Option<measurement::Measurement>,
}

impl MembersState {
    pub(super) fn new(me: &Peer, seed: u64, now: Time) -> Self {
        Self {
            history: History::default(),
            address_signs: address_signs::AddressSigns::default(),
            hosts_to_probe: Vec::new(),
            swim: Swim::new(me, seed, now),
            partition: partition::SuspectedPartition::default(),
            forgetting: forget::Forgetting::default(),
            successors_revision: 0,
            measurement: None,
        }
    }

    pub(super) fn begin_input(&mut self) {
        self.hosts_to_probe.clear();
    }

    pub(super) fn next_wake(&self) -> Option<Time> {
        self.measurement.as_ref()?.next_wake()
    }
}
