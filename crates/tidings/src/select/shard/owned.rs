//! Tracks the keys of one member.

use std::collections::{BTreeMap, BTreeSet};

use super::Shards;
use tidings_core::membership::NodeId;
use tidings_core::view::ServiceInstance;

/// Tracks which of a set of keys belong to this member, and reports changes.
#[derive(Clone, Debug)]
pub(crate) struct OwnedKeys<K> {
    me: NodeId,
    keys: BTreeSet<K>,
    held: BTreeSet<K>,
    fence: u64,
    /// The instances of the last update; `None` if the member has given up its keys since.
    shards: Option<Shards>,
}

/// The keys that this member gained and lost.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct KeyChanges<K> {
    /// Keys that belong to this member from now on.
    pub gained: Vec<K>,
    /// Keys that no longer belong to this member. Stop their jobs first, then start those of the gained keys.
    pub lost: Vec<K>,
    /// The fence of the instances that caused this change; see [`Shards::fence`].
    pub fence: u64,
    /// The worker that had each gained key, with its address. It may have stopped. After a start, or a time without
    /// a majority, this is the worker that owns the key while this member does not. A new key has none.
    pub came_from: BTreeMap<K, ServiceInstance>,
    /// The worker that has each lost key now, with its address. A removed key has none, and neither has any key if this
    /// member has stopped, is cut off, or lacks a majority.
    pub went_to: BTreeMap<K, ServiceInstance>,
}

/// The fence stands for the workers.
impl<K: PartialEq> PartialEq for KeyChanges<K> {
    fn eq(&self, other: &Self) -> bool {
        (&self.gained, &self.lost, self.fence) == (&other.gained, &other.lost, other.fence)
    }
}

impl<K: Eq> Eq for KeyChanges<K> {}

impl<K> KeyChanges<K> {
    /// Whether no key was gained or lost.
    pub fn is_empty(&self) -> bool {
        self.gained.is_empty() && self.lost.is_empty()
    }
}

impl<K: AsRef<[u8]> + Clone + Ord> OwnedKeys<K> {
    /// Tracks these keys for the member `me`. The member owns no key before the first update.
    pub(crate) fn new(me: NodeId, keys: impl IntoIterator<Item = K>) -> Self {
        Self { me, keys: keys.into_iter().collect(), held: BTreeSet::new(), fence: 0, shards: None }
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
        let now: BTreeSet<K> = self.keys.iter().filter(|key| self.is_own(shards, key)).cloned().collect();
        let gained: Vec<K> = now.difference(&self.held).cloned().collect();
        let lost: Vec<K> = self.held.difference(&now).cloned().collect();
        let before = self.shards.replace(shards.clone());
        let is_new = |key: &K| before.as_ref().is_some_and(|before| self.is_own(before, key));
        let came_from = self.others(before.as_ref().unwrap_or(shards), gained.iter().filter(|key| !is_new(key)));
        let went_to = self.others(shards, lost.iter().filter(|key| self.keys.contains(*key)));
        self.held = now;
        self.fence = shards.fence();
        KeyChanges { gained, lost, fence: self.fence, came_from, went_to }
    }

    /// Notes newer records of the same instances, which may have other addresses.
    pub(super) fn refresh(&mut self, shards: Shards) {
        self.shards = Some(shards);
    }

    fn is_own(&self, shards: &Shards, key: &K) -> bool {
        shards.assign(key.as_ref()).is_some_and(|place| place.owner == self.me)
    }

    fn others<'k>(&self, shards: &Shards, keys: impl Iterator<Item = &'k K>) -> BTreeMap<K, ServiceInstance>
    where
        K: 'k,
    {
        keys.filter_map(|key| Some((key.clone(), shards.best_beside(self.me, key.as_ref())?.clone()))).collect()
    }

    /// Gives up all keys. Call this when the view can no longer be trusted: the member is isolated, or stops.
    pub(crate) fn give_up(&mut self) -> KeyChanges<K> {
        let lost = std::mem::take(&mut self.held).into_iter().collect();
        self.shards = None;
        KeyChanges { gained: Vec::new(), lost, fence: self.fence, came_from: BTreeMap::new(), went_to: BTreeMap::new() }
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
