//! Tracks the keys of one member.

use std::collections::BTreeSet;

use super::Shards;
use tidings_core::membership::NodeId;

/// Tracks which of a set of keys belong to this member, and reports changes.
#[derive(Clone, Debug)]
pub(crate) struct OwnedKeys<K> {
    me: NodeId,
    keys: BTreeSet<K>,
    held: BTreeSet<K>,
    fence: u64,
}

/// The keys that this member gained and lost.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct KeyChanges<K> {
    /// Keys that belong to this member from now on.
    pub gained: Vec<K>,
    /// Keys that no longer belong to this member. Stop their jobs first, then start those of the gained keys.
    pub lost: Vec<K>,
    /// The fence of the instances that caused this change; see [`Shards::fence`].
    pub fence: u64,
}

impl<K> KeyChanges<K> {
    /// Whether no key was gained or lost.
    pub fn is_empty(&self) -> bool {
        self.gained.is_empty() && self.lost.is_empty()
    }
}

impl<K: AsRef<[u8]> + Clone + Ord> OwnedKeys<K> {
    /// Tracks these keys for the member `me`. The member owns no key before the first update.
    pub(crate) fn new(me: NodeId, keys: impl IntoIterator<Item = K>) -> Self {
        Self { me, keys: keys.into_iter().collect(), held: BTreeSet::new(), fence: 0 }
    }

    /// Replaces the set of keys. The next [`update`](Self::update) reports what this changes for the member.
    pub(crate) fn set_keys(&mut self, keys: impl IntoIterator<Item = K>) {
        self.keys = keys.into_iter().collect();
    }

    pub(super) fn set_me(&mut self, me: NodeId) {
        self.me = me;
    }

    /// Divides the keys among the current instances, and returns what changed for this member.
    pub(crate) fn update(&mut self, shards: &Shards) -> KeyChanges<K> {
        let is_mine = |key: &&K| shards.assign(key.as_ref()).is_some_and(|place| place.owner == self.me);
        let now: BTreeSet<K> = self.keys.iter().filter(is_mine).cloned().collect();
        let gained = now.difference(&self.held).cloned().collect();
        let lost = self.held.difference(&now).cloned().collect();
        self.held = now;
        self.fence = shards.fence();
        KeyChanges { gained, lost, fence: self.fence }
    }

    /// Gives up all keys. Call this when the view can no longer be trusted: the member is isolated, or stops.
    pub(crate) fn give_up(&mut self) -> KeyChanges<K> {
        let lost = std::mem::take(&mut self.held).into_iter().collect();
        KeyChanges { gained: Vec::new(), lost, fence: self.fence }
    }

    /// The id of the member whose keys are tracked.
    pub(crate) fn me(&self) -> NodeId {
        self.me
    }

    /// The keys that belong to this member now.
    pub(crate) fn held(&self) -> &BTreeSet<K> {
        &self.held
    }
}
