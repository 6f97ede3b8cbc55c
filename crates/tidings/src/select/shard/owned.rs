//! Tracks the keys of one member.

use std::collections::{BTreeMap, BTreeSet};

use super::Shards;
use super::assignment::ShardInstance;
use super::placement::{Phase, Seat};
use crate::select::key_hash;
use tidings_core::membership::NodeId;
use tidings_core::view::ServiceInstance;

/// Tracks which of a set of keys belong to this member, and reports changes.
#[derive(Clone, Debug)]
pub(crate) struct OwnedKeys<K> {
    me: NodeId,
    keys: BTreeSet<K>,
    held: BTreeSet<K>,
    incoming: BTreeSet<K>,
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
    /// Keys that no longer belong to this member, and incoming ones that it will not gain after all. Stop their jobs
    /// first, then start those of the gained keys.
    pub lost: Vec<K>,
    /// Keys that this member may gain after a [handover](super::KeyWatch::with_handover). Writers include it from now
    /// on, so accept their writes, and fetch the data.
    pub incoming: Vec<K>,
    /// The fence of the instances that caused this change; see [`Shards::fence`].
    pub fence: u64,
    /// The worker that had each gained key, or has each incoming one, with its address. Of several replicas it is the
    /// first. It may have stopped. After a start, or a time without a majority, this is the worker that owns the key
    /// while this member does not. A new key has none.
    pub came_from: BTreeMap<K, ServiceInstance>,
    /// The worker that has each lost key in the place of this one, with its address. A removed key has none, and
    /// neither has any key if this member has stopped, is cut off, or lacks a majority.
    pub went_to: BTreeMap<K, ServiceInstance>,
    /// Whether other workers had given this member's keys away, for example while it was frozen. It may have missed
    /// writes to all keys that it has. It is reported about a second after the return, and only to workers with a
    /// grace, a majority, replicas or a handover.
    pub was_out: bool,
    /// With a handover: whether the instance is starting, and all its incoming keys have been reported.
    pub is_starting: bool,
    /// With a handover: whether the instance drains. In a drain of the member, the other members know that by now.
    pub is_draining: bool,
}

/// The fence stands for the workers.
impl<K: PartialEq> PartialEq for KeyChanges<K> {
    fn eq(&self, other: &Self) -> bool {
        let facts = |it: &Self| (it.fence, it.was_out, it.is_starting, it.is_draining);
        (&self.gained, &self.lost, &self.incoming) == (&other.gained, &other.lost, &other.incoming)
            && facts(self) == facts(other)
    }
}

impl<K: Eq> Eq for KeyChanges<K> {}

impl<K> KeyChanges<K> {
    /// Whether no key was gained or lost, and none is newly incoming.
    pub fn is_empty(&self) -> bool {
        self.gained.is_empty() && self.lost.is_empty() && self.incoming.is_empty()
    }
}

impl<K: AsRef<[u8]> + Clone + Ord> OwnedKeys<K> {
    /// Tracks these keys for the member `me`. The member owns no key before the first update.
    pub(crate) fn new(me: NodeId, keys: impl IntoIterator<Item = K>) -> Self {
        let keys = keys.into_iter().collect();
        Self { me, keys, held: BTreeSet::new(), incoming: BTreeSet::new(), fence: 0, shards: None }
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
        let held: BTreeSet<K> = self.keys.iter().filter(|key| self.is_own(shards, key)).cloned().collect();
        let receives = |key: &&K| shards.placement.receivers(hash(*key)).into_iter().any(|seat| self.is_own_seat(seat));
        let incoming: BTreeSet<K> = self.keys.difference(&held).filter(receives).cloned().collect();
        let before = self.shards.replace(shards.clone());
        self.fence = shards.fence();

        let mut changes = self.no_changes();
        changes.gained = held.difference(&self.held).cloned().collect();
        changes.incoming = incoming.difference(&self.incoming).cloned().collect();
        let cancelled = self.incoming.difference(&incoming).filter(|key| !held.contains(*key));
        changes.lost = self.held.difference(&held).chain(cancelled).cloned().collect();

        let is_new = |key: &K| before.as_ref().is_some_and(|before| self.is_own(before, key));
        let before = before.as_ref().unwrap_or(shards);
        let first_in = |shards, key: &K| Some((key.clone(), self.others(shards, key).next()?.offered.clone()));
        let gained_from = changes.gained.iter().filter(|key| !is_new(key)).filter_map(|key| first_in(before, key));
        let received_from = changes.incoming.iter().filter_map(|key| first_in(shards, key));
        changes.came_from = gained_from.chain(received_from).collect();
        let moved = changes.lost.iter().filter(|key| self.keys.contains(*key));
        changes.went_to = moved.filter_map(|key| Some((key.clone(), self.successor(before, shards, key)?))).collect();
        (self.held, self.incoming) = (held, incoming);
        changes
    }

    pub(super) fn no_changes(&self) -> KeyChanges<K> {
        KeyChanges {
            gained: Vec::new(),
            lost: Vec::new(),
            incoming: Vec::new(),
            fence: self.fence,
            came_from: BTreeMap::new(),
            went_to: BTreeMap::new(),
            was_out: false,
            is_starting: false,
            is_draining: false,
        }
    }

    /// Notes newer records of the same instances, which may have other addresses.
    pub(super) fn refresh(&mut self, shards: Shards) {
        self.shards = Some(shards);
    }

    fn is_own(&self, shards: &Shards, key: &K) -> bool {
        shards.placement.holders(hash(key)).any(|seat| self.is_own_seat(seat))
    }

    fn is_own_seat(&self, (_, one): &Seat<ShardInstance>) -> bool {
        one.place.owner == self.me
    }

    /// The holders of a key if this member had no instance.
    fn others<'s>(&self, shards: &'s Shards, key: &K) -> impl Iterator<Item = &'s ShardInstance> {
        let is_other_holder = |seat: &Seat<_>| seat.0.phase != Phase::Starting && !self.is_own_seat(seat);
        shards.placement.replicas_among(hash(key), is_other_holder).map(|(_, one)| one)
    }

    fn successor(&self, before: &Shards, now: &Shards, key: &K) -> Option<ServiceInstance> {
        let had_it = |one: &&ShardInstance| before.placement.holders(hash(key)).any(|(_, holder)| holder == *one);
        Some(self.others(now, key).min_by_key(had_it)?.offered.clone())
    }

    /// Gives up all keys. Call this when the view can no longer be trusted: the member is isolated, or stops.
    pub(crate) fn give_up(&mut self) -> KeyChanges<K> {
        self.held.append(&mut self.incoming);
        self.shards = None;
        KeyChanges { lost: std::mem::take(&mut self.held).into_iter().collect(), ..self.no_changes() }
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

fn hash(key: &impl AsRef<[u8]>) -> u64 {
    key_hash(key.as_ref())
}
