//! When members were last heard from. The node writes these times, and readers load them without asking the node.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::time::Time;

/// How many members share one allocation. With one for each member, the allocation would cost four times the time.
const BLOCK_LEN: u8 = 16;

/// When a member was last heard from directly. The node updates it at every datagram; readers load it without asking
/// the node. Clones share one value.
#[derive(Clone, Default)]
pub struct LastHeard {
    block: HeardBlock,
    slot: u8,
}

impl LastHeard {
    /// Records that the member was heard from at `now`.
    pub fn note(&self, now: Time) {
        self.block.note(self.slot, now);
    }

    /// When the member was last heard from; `None` if never.
    pub fn last(&self) -> Option<Time> {
        self.block.last(self.slot)
    }
}

impl Hash for LastHeard {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.last().hash(state);
    }
}

impl fmt::Debug for LastHeard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("LastHeard").field(&self.last().map_or(0, Time::as_nanos)).finish()
    }
}

/// The times of several members, each in its slot.
#[derive(Clone, Default, Debug)]
pub(super) struct HeardBlock(Arc<[AtomicU64; BLOCK_LEN as usize]>);

impl HeardBlock {
    pub(super) fn note(&self, slot: u8, now: Time) {
        self.0[usize::from(slot)].store(now.as_nanos(), Ordering::Relaxed);
    }

    pub(super) fn last(&self, slot: u8) -> Option<Time> {
        match self.0[usize::from(slot)].load(Ordering::Relaxed) {
            0 => None,
            nanos => Some(Time::from_nanos(nanos)),
        }
    }

    /// The time in a slot, for readers.
    pub(super) fn shared(&self, slot: u8) -> LastHeard {
        LastHeard { block: self.clone(), slot }
    }
}

/// Gives each new member a slot. No slot is given twice, because a reader may still hold a member that is gone.
#[derive(Default, Debug)]
pub(super) struct HeardSlots {
    block: HeardBlock,
    used: u8,
}

impl HeardSlots {
    pub(super) fn take(&mut self) -> (HeardBlock, u8) {
        if self.used == BLOCK_LEN {
            *self = Self::default();
        }
        self.used += 1;
        (self.block.clone(), self.used - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_member_has_a_time_of_its_own() {
        let mut slots = HeardSlots::default();
        let members: Vec<_> = (0..40).map(|_| slots.take()).map(|(block, slot)| block.shared(slot)).collect();
        assert!(members.iter().all(|member| member.last().is_none()));
        for (nanos, member) in (1..).zip(&members) {
            member.clone().note(Time::from_nanos(nanos));
        }
        assert!(members.iter().map(LastHeard::last).eq((1..=40).map(|nanos| Some(Time::from_nanos(nanos)))));
    }
}
