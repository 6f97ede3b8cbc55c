//! Stores the records of other members that arrive. Records of an unknown owner (orphan records) wait until their owner
//! is known.

use std::sync::Arc;
use std::time::Duration;

use crate::effect::Outbox;
use crate::membership::{Generation, MemberState, NodeId, Peer};
use crate::node::Node;
use crate::records::table::{MergeResult, record_bytes};
use crate::records::{Key, MemberRecord, Owner, RecordContent};
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{Record, RecordBody};

/// Limit on orphan records, whose owner is not known yet. Further ones are dropped and counted.
pub const ORPHANS_MAX: usize = 1_024;

/// Limit on the bytes of all orphan records together.
pub const ORPHAN_BYTES_MAX: usize = 4 * 1024 * 1024;

/// How long an orphan record is kept.
pub(in crate::node) const ORPHANS_KEPT: Duration = Duration::from_secs(30);

/// What became of a record that arrived.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::node) enum StoreResult {
    /// The record is new, and stored.
    Stored,
    /// The record was known already, or it names this member as its owner.
    Known,
    /// The record is not stored, although it may be new. It may be stored later, when its owner or its content is
    /// known.
    NotStored,
}

impl Node {
    /// Stores a record that arrived. `until` ends the part of the ring to which this member passes it on; with `None`
    /// it is not passed on. `from` is the sender. If the record came without its content, the content is fetched from
    /// there.
    pub(in crate::node) fn store_record(
        &mut self,
        now: Time,
        record: Record,
        until: Option<u64>,
        from: Option<Peer>,
        out: &mut Outbox,
    ) -> StoreResult {
        match self.guard {
            Some(_) => self.store_if_signed(now, record, until, from, out),
            None => self.store_trusted(now, record, until, from, out),
        }
    }

    /// Like [`store_record`](Self::store_record), for a record that needs no further proof.
    pub(in crate::node) fn store_trusted(
        &mut self,
        now: Time,
        record: Record,
        until: Option<u64>,
        from: Option<Peer>,
        out: &mut Outbox,
    ) -> StoreResult {
        let owner = record.owner;
        if owner.id == self.config.id {
            self.on_own_record(now, &record, out);
            return StoreResult::Known;
        }
        let said = self.decode_member_record(&record);
        if said.as_ref().is_some_and(|said| said.has_left) {
            return self.on_leave_record(now, record, until, out);
        }
        if let Some(said) = &said
            && self.is_newer_generation(owner, said.generation)
        {
            let peer = Peer { id: owner.id, addr: said.addr, generation: said.generation, nonce: said.nonce };
            let is_doubtful =
                from.is_some_and(|from| from.id != owner.id && !self.is_strict() && self.was_away(now, from.id));
            self.add_reported_by_other(now, peer, is_doubtful, out);
        }
        match self.roster.get(owner.id).map(|entry| (entry.peer.epoch(), entry.state)) {
            Some((epoch, state)) if epoch == owner.epoch && state != MemberState::Left => {
                self.store_known(now, record, until, from, out)
            }
            Some((epoch, _)) if epoch > owner.epoch => {
                self.counters.records_of_old_epochs += 1;
                StoreResult::NotStored
            }
            _ => {
                self.keep_orphan(now, record, until);
                StoreResult::NotStored
            }
        }
    }

    /// Whether a member changes its records faster than the rate limit allows. The caller then drops `record`, which
    /// has just arrived.
    pub(in crate::node) fn exceeds_change_limit(&mut self, now: Time, record: &Record) -> bool {
        // A forged record must not use up the limit of its owner, so the guard counts it after its signature.
        !self.is_strict() && self.is_change_too_fast(now, record)
    }

    pub(in crate::node) fn is_change_too_fast(&mut self, now: Time, record: &Record) -> bool {
        let owner = record.owner;
        let is_news = owner.id != self.config.id
            && self.roster.get(owner.id).is_some()
            && record.version > self.table.version(owner, &record.key);
        is_news && !self.limits.take_change(now, owner.id)
    }

    fn is_newer_generation(&self, owner: Owner, generation: Generation) -> bool {
        self.roster
            .get(owner.id)
            .is_none_or(|entry| generation > entry.peer.generation && generation.epoch() == owner.epoch)
    }

    fn on_leave_record(&mut self, now: Time, record: Record, until: Option<u64>, out: &mut Outbox) -> StoreResult {
        let is_known = self.roster.has_tombstone(record.owner.id, Generation::new(record.owner.epoch, u16::MAX));
        if is_known {
            self.records.gossip.receive_record_again(&record, until);
            return StoreResult::Known;
        }
        if !self.records.gossip.has_room_for_leave_message() && self.roster.get(record.owner.id).is_none() {
            self.counters.leave_messages_limited += 1;
            return StoreResult::NotStored;
        }
        let Some(said) = self.decode_member_record(&record) else { return StoreResult::NotStored };
        if said.generation.epoch() != record.owner.epoch {
            self.counters.records_limited += 1;
            return StoreResult::NotStored;
        }
        self.counters.rumors_new += 1;
        self.on_leave_message(now, &record, &said, out);
        self.gossip_record(now, &record, until);
        StoreResult::Stored
    }

    fn store_known(
        &mut self,
        now: Time,
        record: Record,
        until: Option<u64>,
        from: Option<Peer>,
        out: &mut Outbox,
    ) -> StoreResult {
        if let RecordBody::Large { len, hash } = record.body
            && record.version > self.table.version(record.owner, &record.key)
        {
            self.fetch(&record, (len, hash), until, from, out);
            return StoreResult::NotStored;
        }
        let merge = if self.exceeds_quota(&record) { MergeResult::TooMany } else { self.table.merge(&record, now) };
        let refusals = match &merge {
            MergeResult::New { .. } => None,
            MergeResult::Known => {
                self.relay_fetched_announcement(now, &record, until);
                self.records.gossip.receive_record_again(&record, until);
                return StoreResult::Known;
            }
            MergeResult::OldEpoch => Some(&mut self.counters.records_of_old_epochs),
            MergeResult::Malformed => Some(&mut self.counters.malformed),
            MergeResult::TooMany => Some(&mut self.counters.records_limited),
        };
        if let Some(refusals) = refusals {
            *refusals += 1;
            return StoreResult::NotStored;
        }
        self.note_record(record.owner.id, &record.key);
        self.report_change(&record, merge, out);
        self.gossip_record(now, &record, until);
        self.count_new_record(now, &record.key);
        if record.key.is_member() {
            self.report_member(now, record.owner.id, out);
        }
        self.ask_down_member(now, record.owner.id);
        StoreResult::Stored
    }

    pub(in crate::node) fn count_new_record(&mut self, now: Time, key: &Key) {
        self.counters.rumors_new += 1;
        if !key.is_member() && self.is_ready() {
            self.batch_of(key).count_change(now);
        }
    }

    /// Sends a Hello to a member that is down here but has published a new record, because it may be alive.
    fn ask_down_member(&mut self, now: Time, id: NodeId) {
        if let Some(entry) = self.roster.get(id).filter(|entry| entry.state == MemberState::Down) {
            self.contacts.ask(entry.peer.addr, now, &mut self.rng);
        }
    }

    /// Keeps a record until its owner is known, and also the start of the owner that published it.
    pub(in crate::node) fn keep_orphan(&mut self, now: Time, record: Record, until: Option<u64>) {
        let owner = record.owner;
        if self.roster.has_tombstone(owner.id, Generation::first(owner.epoch)) {
            self.counters.records_of_gone_owners += 1;
            return;
        }
        if !self.records.orphans.has_room(record_bytes(&record)) {
            self.counters.orphan_records_limited += 1;
            return;
        }
        self.counters.orphan_records += 1;
        self.records.orphans.put(OrphanRecord { since: now, record, until });
    }

    /// Stores the orphan records of an owner that is known now.
    pub(in crate::node) fn store_orphans(&mut self, now: Time, owner: Owner, out: &mut Outbox) {
        for waiting in self.records.orphans.take(owner.id) {
            if waiting.record.owner == owner {
                self.store_record(now, waiting.record, waiting.until, None, out);
            }
        }
    }

    /// The content of a member's own record; `None` for any other record.
    pub(in crate::node) fn decode_member_record(&mut self, record: &Record) -> Option<Arc<MemberRecord>> {
        if !record.key.is_member() {
            return None;
        }
        match self.table.decode(record)? {
            RecordContent::Member(said) => Some(said),
            RecordContent::Instance(_) | RecordContent::Unknown => None,
        }
    }
}

/// An orphan record, which waits until its owner is known.
#[derive(Debug)]
struct OrphanRecord {
    since: Time,
    record: Record,
    until: Option<u64>,
}

/// The orphan records: their owners are not known yet. Only the latest version of each record is kept.
#[derive(Debug, Default)]
pub(super) struct OrphanRecords {
    by_owner: SortedMap<NodeId, SortedMap<Key, OrphanRecord>>,
    len: usize,
    bytes: usize,
}

impl OrphanRecords {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.len < ORPHANS_MAX && self.bytes + bytes <= ORPHAN_BYTES_MAX
    }

    fn put(&mut self, waiting: OrphanRecord) {
        let record = &waiting.record;
        let of_owner = self.by_owner.entry(record.owner.id).or_default();
        let rank = |record: &Record| (record.owner.epoch, record.version);
        if of_owner.get(&record.key).is_some_and(|known| rank(&known.record) >= rank(record)) {
            return;
        }
        self.len += 1;
        self.bytes += record_bytes(record);
        if let Some(before) = of_owner.insert(record.key.clone(), waiting) {
            self.len -= 1;
            self.bytes -= record_bytes(&before.record);
        }
    }

    fn take(&mut self, id: NodeId) -> Vec<OrphanRecord> {
        let taken: Vec<_> = self.by_owner.remove(&id).into_iter().flat_map(SortedMap::into_values).collect();
        self.len -= taken.len();
        self.bytes -= taken.iter().map(|waiting| record_bytes(&waiting.record)).sum::<usize>();
        taken
    }

    /// Removes the records that have waited for too long.
    pub(super) fn remove_old(&mut self, now: Time) {
        self.by_owner.retain(|_, of_owner| {
            of_owner.retain(|_, waiting| now.since(waiting.since) <= ORPHANS_KEPT);
            !of_owner.is_empty()
        });
        let left = self.by_owner.values().flat_map(SortedMap::values);
        (self.len, self.bytes) =
            left.fold((0, 0), |(len, bytes), waiting| (len + 1, bytes + record_bytes(&waiting.record)));
    }
}
