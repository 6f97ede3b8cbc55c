//! The replicas of shared instances that a member knows: each is one agent's record of a registration.

use std::ops::Bound;

use super::LedgerBounds;
use crate::membership::NodeId;
use crate::own::OperatorChanges;
use crate::records::shared::NamedLease;
use crate::records::shared::Rank;
use crate::records::shared::Retention;
use crate::records::shared::metadata::{GUARDED, HOLDER_ONLY, needs_second_opinion};
use crate::records::shared::{SessionKey, SharedId};
use crate::records::{Instance, InstanceStatus, Key, PackedInstance};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;

/// One agent's record of a registration.
#[derive(Clone, Debug)]
pub struct Replica {
    /// The agent that publishes it.
    pub holder: NodeId,
    /// The record.
    pub instance: PackedInstance,
    /// The rank of the registration. It is the same in all its replicas.
    pub rank: Rank,
    /// `None` if the registration lasts until it is removed.
    pub lease: Option<NamedLease>,
    /// Whether the replica still exists.
    pub presence: ReplicaPresence,
    /// Orders the replicas of one registration.
    pub held_since_ms: u64,
    pub(super) is_holder_reachable: bool,
    /// Whether its lease has run out.
    pub has_lost_its_lease: bool,
    /// Whether it has no lease, and drains only because its holder does.
    drains_with_holder: bool,
    /// Whether a check fails at this stand-in, and one further agent should try.
    pub needs_second_opinion: bool,
    /// Whether its holder requires a token for changes.
    pub is_guarded: bool,
    /// Whether its holder takes no changes from other members.
    pub is_holder_only: bool,
}

/// Whether a replica still exists.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReplicaPresence {
    /// Its holder is a member.
    Present,
    /// Its holder is down, and its records are kept.
    HolderDown,
    /// It has vanished with its holder, and may return with it. Only agents remember such a replica.
    Departed {
        /// When it vanished.
        at: Time,
        /// Whether the holder was forgotten without a word. It may then still run, behind a partition.
        may_run: bool,
    },
}

impl Replica {
    /// A replica at a holder that answers. `instance` is `packed`, unpacked.
    pub fn new(holder: NodeId, packed: PackedInstance, instance: &Instance) -> Self {
        let lease = NamedLease::of(instance);
        let drains_with_holder =
            || instance.status == InstanceStatus::Draining && !OperatorChanges::of(instance).is_draining;
        Self {
            holder,
            instance: packed,
            rank: Rank::of(instance),
            lease,
            presence: ReplicaPresence::Present,
            held_since_ms: instance.registered_at,
            is_holder_reachable: true,
            has_lost_its_lease: instance.meta.contains_key(Instance::LEASE_EXPIRED),
            drains_with_holder: lease.is_none() && drains_with_holder(),
            needs_second_opinion: lease.is_none() && needs_second_opinion(instance),
            is_guarded: instance.meta.contains_key(GUARDED),
            is_holder_only: instance.meta.contains_key(HOLDER_ONLY),
        }
    }

    /// Whether its holder answers.
    pub fn has_live_holder(&self) -> bool {
        self.presence == ReplicaPresence::Present && self.is_holder_reachable
    }

    /// Whether its holder answers and goes on serving it, and its lease has not run out.
    pub fn is_served(&self) -> bool {
        self.has_live_holder() && !self.has_lost_its_lease && !self.drains_with_holder
    }

    /// Whether it has vanished with its holder.
    pub const fn has_departed(&self) -> bool {
        matches!(self.presence, ReplicaPresence::Departed { .. })
    }

    /// Whether it has no lease, and its holder stands in for the agent that took its registration.
    pub fn is_stand_in(&self) -> bool {
        self.lease.is_none() && self.rank.is_stand_in_at(self.holder, self.held_since_ms)
    }

    /// The session of its registration.
    pub fn session(&self) -> Option<SessionKey> {
        self.lease?.session
    }

    /// Orders replicas without regard to liveness, so all members agree on it. The greater one is senior.
    pub const fn seniority(&self) -> (Rank, u64, NodeId) {
        (self.rank, self.held_since_ms, self.holder)
    }

    /// How long a statement must be kept that ends this replica.
    pub const fn retention(&self) -> Retention {
        match (self.lease, self.presence) {
            (None, _) | (_, ReplicaPresence::Departed { may_run: true, .. }) => Retention::Lasting,
            _ => Retention::Brief,
        }
    }

    /// Whether its client has not come to another agent within its lease, after the replica vanished.
    pub(super) fn is_abandoned(&self, now: Time) -> bool {
        let ReplicaPresence::Departed { at, .. } = self.presence else { return false };
        self.lease.is_some_and(|lease| now > at + lease.ttl)
    }

    /// Whether it has vanished so long ago that neither its client nor its holder can bring it back.
    pub(super) fn is_outdated(&self, now: Time, bounds: &LedgerBounds) -> bool {
        let kept = bounds.kept(self.retention()).max(self.lease.map(|lease| lease.ttl).unwrap_or_default());
        matches!(self.presence, ReplicaPresence::Departed { at, .. } if now > at + kept)
    }

    /// Whether this is the present record of this holder under this key.
    pub fn is_at(&self, holder: NodeId, key: &Key) -> bool {
        self.holder == holder && self.instance.id() == key && !self.has_departed()
    }
}

/// All known replicas by id, with indexes.
#[derive(Default, Debug)]
pub struct ReplicaTable {
    by_id: SortedMap<SharedId, Vec<Replica>>,
    /// Without the replicas that have departed.
    by_holder: IdIndex<NodeId>,
    by_session: IdIndex<SessionKey>,
    with_departed: SortedSet<SharedId>,
}

impl ReplicaTable {
    /// The replicas of an id.
    pub fn of(&self, id: &SharedId) -> &[Replica] {
        self.by_id.get(id).map_or(&[], Vec::as_slice)
    }

    /// All ids with their replicas.
    pub fn all(&self) -> impl Iterator<Item = (&SharedId, &[Replica])> {
        self.by_id.iter().map(|(id, replicas)| (id, replicas.as_slice()))
    }

    /// The ids that begin with this prefix.
    pub fn ids_with_prefix(&self, prefix: &SharedId) -> impl Iterator<Item = &SharedId> {
        let from_here = self.by_id.range((Bound::Included(prefix), Bound::Unbounded));
        from_here.map(|(id, _)| id).take_while(move |id| id.starts_with(prefix))
    }

    pub(super) fn ids_of_holder(&self, holder: NodeId) -> impl Iterator<Item = &SharedId> {
        self.by_holder.ids(holder)
    }

    /// The ids that have a replica in this session.
    pub fn ids_of_session(&self, session: SessionKey) -> impl Iterator<Item = &SharedId> {
        self.by_session.ids(session)
    }

    /// The ids that have a replica which has departed.
    pub(super) const fn with_departed(&self) -> &SortedSet<SharedId> {
        &self.with_departed
    }

    /// Changes the replicas of an id.
    pub fn edit(&mut self, id: &SharedId, edit: impl FnOnce(&mut Vec<Replica>)) {
        let (id, mut replicas) = self.by_id.remove_entry(id).unwrap_or_else(|| (id.clone(), Vec::with_capacity(1)));
        self.index(&id, &replicas, false);
        edit(&mut replicas);
        self.index(&id, &replicas, true);
        if !replicas.is_empty() {
            replicas.shrink_to_fit();
            self.by_id.insert(id, replicas);
        }
    }

    fn index(&mut self, id: &SharedId, replicas: &[Replica], is_listed: bool) {
        for replica in replicas {
            match (replica.has_departed(), is_listed) {
                (false, _) => self.by_holder.set(replica.holder, id, is_listed),
                (true, true) => drop(self.with_departed.insert(id.clone())),
                (true, false) => drop(self.with_departed.remove(id)),
            }
            if let Some(session) = replica.session() {
                self.by_session.set(session, id, is_listed);
            }
        }
    }
}

/// Some ids for each key.
#[derive(Debug)]
pub(super) struct IdIndex<K>(SortedSet<(K, Option<SharedId>)>);

impl<K> Default for IdIndex<K> {
    fn default() -> Self {
        Self(SortedSet::new())
    }
}

impl<K: Ord + Copy> IdIndex<K> {
    pub(super) fn ids(&self, key: K) -> impl Iterator<Item = &SharedId> {
        self.0.range((key, None)..).take_while(move |(other, _)| *other == key).filter_map(|(_, id)| id.as_ref())
    }

    pub(super) fn set(&mut self, key: K, id: &SharedId, is_listed: bool) {
        let entry = (key, Some(id.clone()));
        if is_listed {
            self.0.insert(entry);
        } else {
            self.0.remove(&entry);
        }
    }
}
