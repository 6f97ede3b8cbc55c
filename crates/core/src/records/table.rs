//! The records of all owners as this node knows them, and which ones are missing. The table does not know which members
//! are reachable.
//!
//! Only an owner changes its records, and each change gets the owner's next version. So merging means keeping the
//! larger version. The **watermark** of an owner is the version up to which no record is missing. A record above the
//! watermark is applied at once, but the watermark moves only when the missing versions below that record have arrived.
//! Tombstones are deleted after a while, and the **floor** is the highest version of a deleted one. A member that asks
//! for the changes since a version below the floor gets the complete set of the owner instead.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::owner_records::{LiveTotals, OwnerRecords};
pub(crate) use super::owner_records::{SINGLE_PROOFS_MAX, record_bytes};
use super::owners::Owners;
use crate::membership::{Epoch, NodeId};
use crate::records::interner::Interner;
use crate::records::stored::{StoredBody, StoredRecord};
use crate::records::{Key, Owner, PackedInstance, RecordContent, Version};
use crate::sorted_map::SortedSet;
use crate::time::Time;
use crate::wire::{BodyRef, Delta, OwnerDigest, Proof, Record, RecordBody, content_hash, decode_content};

/// The most records of one owner, tombstones included. Further ones are dropped and counted.
pub const RECORDS_PER_OWNER_MAX: usize = 20_000;

/// The most records of all owners together, tombstones included. Further ones are dropped and counted.
pub const RECORDS_MAX: usize = 2_000_000;

/// How long a tombstone is kept.
pub const TOMBSTONE_KEPT: Duration = Duration::from_secs(300);

/// The number of buckets into which owners are divided. Anti-entropy compares the sums of the buckets first.
pub(crate) const BUCKETS: usize = 256;

/// The result of merging a record.
#[derive(Debug)]
pub(crate) enum MergeResult {
    /// The record is new here. `before` is the earlier instance of its key, and `after` the new one.
    New { before: Option<PackedInstance>, after: Option<PackedInstance> },
    /// This version of the record, or a later one, is known already.
    Known,
    /// The record belongs to another start of its owner than the stored records, usually to an earlier one.
    OldEpoch,
    /// The record does not include its content, so it cannot be stored.
    Malformed,
    /// The owner, or all owners together, have too many records.
    TooMany,
}

/// The records of one owner, which several tables can share.
#[derive(Debug)]
pub(crate) struct AdoptableRecords(Arc<OwnerRecords>);

/// The records of all owners, as this node knows them.
#[derive(Debug)]
pub(crate) struct RecordTable {
    owners: Owners,
    buckets: Box<[u64; BUCKETS]>,
    /// The totals over all live records. Owners that are down or have left do not count.
    counted: LiveTotals,
    /// The number of all records, tombstones included.
    records: usize,
    /// Owners with a missing version below their highest known one.
    gapped: SortedSet<NodeId>,
    /// No tombstone is older than this. `None` if there are no tombstones.
    oldest_tombstone: Option<Time>,
    /// The interner through which this table shares equal records with other nodes. Outside of `Node::handle_sharing`
    /// it shares nothing.
    interner: Interner,
}

/// The bucket that an owner belongs to.
fn bucket(id: NodeId) -> usize {
    (xxh3_64(&id.0.to_le_bytes()) & 0xff) as usize
}

/// The value that one live record adds to a fingerprint.
fn fingerprint_of(owner: Owner, key: &Key, version: Version, content: &[u8]) -> u64 {
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&owner.id.0.to_le_bytes());
    bytes[8..16].copy_from_slice(&owner.epoch.to_le_bytes());
    bytes[16..24].copy_from_slice(&version.to_le_bytes());
    bytes[24..].copy_from_slice(&content_hash(content).to_le_bytes());
    xxh3_64_with_seed(key.as_str().as_bytes(), xxh3_64(&bytes))
}

impl RecordTable {
    pub(crate) fn new() -> Self {
        Self {
            owners: Owners::new(),
            buckets: Box::new([0; BUCKETS]),
            counted: LiveTotals::default(),
            records: 0,
            gapped: SortedSet::new(),
            oldest_tombstone: None,
            interner: Interner::default(),
        }
    }

    /// Shares through `interner`, until [`return_interner`](Self::return_interner).
    pub(crate) fn borrow_interner(&mut self, interner: Interner) {
        self.interner = interner;
        self.owners.follow_changes();
    }

    pub(crate) fn return_interner(&mut self) -> Interner {
        self.owners.share_changed(&mut self.interner);
        std::mem::take(&mut self.interner)
    }

    pub(crate) const fn interner(&mut self) -> &mut Interner {
        &mut self.interner
    }

    /// The sum of the fingerprints of all live records, whatever their order. Owners that are down or have left do not
    /// count.
    pub(crate) const fn fingerprint(&self) -> u64 {
        self.counted.sum
    }

    /// The number of live records. Owners that are down or have left do not count.
    pub(crate) const fn live_len(&self) -> usize {
        self.counted.len
    }

    /// The size of the contents of those records.
    pub(crate) const fn live_bytes(&self) -> u64 {
        self.counted.bytes
    }

    /// The same for each owner.
    pub(crate) fn sizes(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.owners.iter().filter(|(_, owned)| owned.is_counted).map(|(id, owned)| (id, owned.totals().bytes))
    }

    /// The epoch of the start of `id` whose records are stored.
    pub(crate) fn epoch(&self, id: NodeId) -> Option<Epoch> {
        self.owners.get(id).map(OwnerRecords::epoch)
    }

    /// The version of a record, live or withdrawn; 0 if the key is not known.
    pub(crate) fn version(&self, owner: Owner, key: &Key) -> Version {
        self.of_start(owner).and_then(|owned| owned.entry(key)).map_or(0, |held| held.version)
    }

    /// The version, body and proof of a record, for sending it to other members.
    pub(crate) fn body(&self, owner: Owner, key: &Key) -> Option<((Version, u8), BodyRef<'_>, &Proof)> {
        let held = self.of_start(owner)?.entry(key)?;
        Some(((held.version, held.superseded()), held.body_ref(), held.proof()))
    }

    /// A record with its whole content.
    pub(crate) fn record(&self, owner: Owner, key: &Key) -> Option<Record> {
        let ((version, superseded), body, proof) = self.body(owner, key)?;
        Some(Record { owner, key: key.clone(), version, superseded, body: body.to_owned(), proof: proof.clone() })
    }

    /// The version up to which no record of this start of an owner is missing.
    pub(crate) fn watermark(&self, owner: Owner) -> Version {
        self.of_start(owner).map_or(0, OwnerRecords::watermark)
    }

    /// The number of an owner's records, tombstones included.
    pub(crate) fn stored_count(&self, id: NodeId) -> usize {
        self.owners.get(id).map_or(0, OwnerRecords::len)
    }

    /// How many further records the table takes, of all owners together.
    pub(crate) const fn free_len(&self) -> usize {
        RECORDS_MAX.saturating_sub(self.records)
    }

    /// Whether the table is so full that no single identity may fill it any further.
    pub(crate) const fn is_half_full(&self) -> bool {
        self.records >= RECORDS_MAX / 2
    }

    /// The live records of an owner, in order of their keys.
    pub(crate) fn live(&self, id: NodeId) -> impl Iterator<Item = (&Key, Version, &Arc<StoredRecord>)> {
        let live = self.owners.get(id).into_iter().flat_map(OwnerRecords::live);
        live.map(|held| (&held.key, held.version, held))
    }

    /// The encoded contents of an owner's live records, in order of their keys.
    pub(crate) fn live_bodies(&self, id: NodeId) -> impl Iterator<Item = (Key, Bytes)> {
        self.owners.get(id).into_iter().flat_map(OwnerRecords::live_bodies)
    }

    /// The own record of a member, unless it is withdrawn. Its key is the first.
    pub(crate) fn member_record(&self, id: NodeId) -> Option<&Arc<StoredRecord>> {
        self.owners.get(id)?.live().next().filter(|first| first.key.is_member())
    }

    /// Decodes the content of one live record.
    pub(crate) fn content(&self, id: NodeId, key: &Key) -> Option<RecordContent> {
        self.owners.get(id)?.entry(key)?.content()
    }

    /// The import in one live record, with the id of its stand-in.
    pub(crate) fn import(&self, id: NodeId, key: &Key) -> Option<(NodeId, PackedInstance)> {
        self.owners.get(id)?.entry(key)?.import()
    }

    /// The stored copy of a record's key. Callers share it instead of keeping their own copy.
    pub(crate) fn key(&self, id: NodeId, key: &Key) -> Option<&Key> {
        Some(&self.owners.get(id)?.entry(key)?.key)
    }

    /// The decoded content of a live record; `None` if it cannot be decoded. Most records arrive repeatedly, so the
    /// stored content is returned if the bytes are the same.
    pub(crate) fn decode(&mut self, record: &Record) -> Option<RecordContent> {
        let RecordBody::Live(bytes) = &record.body else { return None };
        let known = self.owners.get(record.owner.id).and_then(|owned| owned.entry(&record.key));
        if let Some(held) = known
            && matches!(&held.body, StoredBody::Live { bytes: known, .. } if **known == **bytes)
        {
            return held.content();
        }
        if self.interner.is_sharing() {
            let share = fingerprint_of(record.owner, &record.key, record.version, bytes);
            return self.interner.intern(record, bytes, share).content();
        }
        decode_content(&record.key, bytes).ok()
    }

    /// All owners, in order of their ids. Owners that are down or have left are excluded.
    pub(crate) fn counted(&self) -> impl Iterator<Item = Owner> {
        self.owners.iter().filter(|(_, owned)| owned.is_counted).map(|(id, owned)| Owner { id, epoch: owned.epoch() })
    }

    /// The live records of the owners that `is_meant` selects, in order of owners and keys. Owners that are down or
    /// have left are excluded.
    pub(crate) fn counted_live(
        &self,
        is_meant: impl Fn(NodeId) -> bool,
    ) -> impl Iterator<Item = (Owner, &Key, Version)> {
        let meant = self.owners.iter().filter(move |(id, owned)| owned.is_counted && is_meant(*id));
        meant.flat_map(|(id, owned)| {
            let owner = Owner { id, epoch: owned.epoch() };
            owned.live().map(move |held| (owner, &held.key, held.version))
        })
    }

    /// Sets whether the fingerprint includes an owner.
    pub(crate) fn set_counted(&mut self, id: NodeId, is_counted: bool) {
        if self.owners.get(id).is_none_or(|owned| owned.is_counted == is_counted) {
            return;
        }
        let owned = self.owners.get_mut(id).expect("just looked at");
        owned.is_counted = is_counted;
        let none = LiveTotals::default();
        let totals = owned.totals();
        let (before, after) = if is_counted { (none, totals) } else { (totals, none) };
        self.replace_totals(id, before, after);
    }

    /// Prepares the table for the records of a new start of an owner. Removes the records of the earlier start, and
    /// returns the live ones. A start that is not newer than the known one changes nothing.
    pub(crate) fn begin(&mut self, owner: Owner) -> Vec<Arc<StoredRecord>> {
        match self.epoch(owner.id) {
            Some(epoch) if epoch >= owner.epoch => Vec::new(),
            _ => {
                let gone = self.remove(owner.id);
                self.owners.insert(owner.id, OwnerRecords::new(owner.epoch));
                gone
            }
        }
    }

    /// The records of a present owner, if other tables can [adopt](Self::adopt) them.
    pub(crate) fn adoptable(&self, id: NodeId) -> Option<AdoptableRecords> {
        self.owners.shared(id).filter(|owned| owned.is_counted && owned.is_worth_sharing()).map(AdoptableRecords)
    }

    /// Takes the records of an unknown owner from another table.
    pub(crate) fn adopt(&mut self, id: NodeId, AdoptableRecords(owned): &AdoptableRecords) {
        self.records += owned.len();
        self.replace_totals(id, LiveTotals::default(), owned.totals());
        self.owners.insert_shared(id, Arc::clone(owned));
    }

    /// Removes an owner; returns its live records.
    pub(crate) fn remove(&mut self, id: NodeId) -> Vec<Arc<StoredRecord>> {
        self.set_counted(id, false);
        let Some(owned) = self.owners.remove(id) else { return Vec::new() };
        self.gapped.remove(&id);
        self.records -= owned.len();
        owned.live().cloned().collect()
    }

    /// Merges a record. Its owner must have been announced with [`begin`](Self::begin). A record without its content
    /// ([`RecordBody::Large`]) gives [`MergeResult::Malformed`]: fetch the content first.
    pub(crate) fn merge(&mut self, record: &Record, now: Time) -> MergeResult {
        let Some(owned) = self.owners.get(record.owner.id) else { return MergeResult::OldEpoch };
        if owned.epoch() != record.owner.epoch {
            return MergeResult::OldEpoch;
        }
        let known = owned.entry(&record.key);
        // An unknown key may have been withdrawn, and its tombstone deleted. So versions up to the floor count as
        // known.
        if record.version <= known.map_or(owned.floor(), |held| held.version) {
            if record.version > owned.watermark() {
                self.owners.get_mut(record.owner.id).expect("just looked at").note_superseded(record, now);
                self.mark_gap(record.owner.id);
            }
            return MergeResult::Known;
        }
        let is_added = known.is_none();
        let is_full = owned.len() >= RECORDS_PER_OWNER_MAX || self.records >= RECORDS_MAX;
        if is_added && is_full && !record.key.is_member() {
            // The owner makes room by deleting tombstones, so every member must do that too.
            let may_make_room = owned.len() >= RECORDS_PER_OWNER_MAX && owned.has_tombstones();
            if !may_make_room {
                return MergeResult::TooMany;
            }
            let removed = self.owners.get_mut(record.owner.id).map_or(0, OwnerRecords::thin_out_tombstones);
            self.records -= removed;
            return if removed > 0 { self.merge(record, now) } else { MergeResult::TooMany };
        }
        let held = match &record.body {
            RecordBody::Gone => Arc::new(StoredRecord::new(record, StoredBody::Gone { since: now })),
            RecordBody::Large { .. } => return MergeResult::Malformed,
            RecordBody::Live(bytes) => {
                let share = fingerprint_of(record.owner, &record.key, record.version, bytes);
                self.interner.intern(record, bytes, share)
            }
        };
        let owned = self.owners.get_mut(record.owner.id).expect("just looked at");
        owned.note_superseded(record, now);
        if held.is_gone() {
            self.oldest_tombstone.get_or_insert(now);
        }
        let after = held.instance();
        let totals = owned.totals();
        let before = owned.put(held).and_then(|held| held.instance());
        self.records += usize::from(is_added);
        self.update_totals(record.owner.id, totals);
        self.mark_gap(record.owner.id);
        MergeResult::New { before, after }
    }

    /// Prepares for a complete set of records that comes from the owner itself. Such a set is right even about keys
    /// whose tombstones were deleted here, so the floor no longer applies. An exception is a set that the owner sent
    /// before a withdrawal and that arrives late: its watermark is below the floor. If a set comes in several parts,
    /// the watermark of the last part decides.
    pub(crate) fn before_complete_set(&mut self, whole: &Delta) {
        if let Some(owned) = self.of_start_mut(whole.owner) {
            owned.before_complete_set(whole);
        }
    }

    /// Whether a new key of an owner fits. If the owner is at its limit, deletes its oldest tombstone to make room,
    /// even if the tombstone has not expired.
    pub(crate) fn make_room(&mut self, id: NodeId) -> bool {
        if self.records >= RECORDS_MAX {
            return false;
        }
        let Some(owned) = self.owners.get_mut(id) else { return true };
        if owned.len() < RECORDS_PER_OWNER_MAX {
            return true;
        }
        let is_removed = owned.remove_oldest_tombstone();
        self.records -= usize::from(is_removed);
        is_removed
    }

    /// The number of live records of an owner.
    pub(crate) fn live_count(&self, id: NodeId) -> usize {
        self.owners.get(id).map_or(0, |owned| owned.totals().len)
    }

    /// Marks all records of an owner up to `watermark` as known.
    pub(crate) fn complete(&mut self, owner: Owner, watermark: Version) {
        if let Some(owned) = self.of_start_mut(owner) {
            owned.complete(watermark);
            self.mark_gap(owner.id);
        }
    }

    /// Updates whether an owner is in the list of those with missing versions.
    fn mark_gap(&mut self, id: NodeId) {
        if self.owners.get(id).is_some_and(|owned| owned.missing_since().is_some()) {
            self.gapped.insert(id);
        } else if !self.gapped.is_empty() {
            self.gapped.remove(&id);
        }
    }

    /// Removes the records that are missing in a complete set although it covers their versions: the owner has
    /// withdrawn them. Returns the live ones among them. Call this after the set was merged.
    pub(crate) fn remove_missing(&mut self, whole: &Delta) -> Vec<Arc<StoredRecord>> {
        let Some(owned) = self.of_start_mut(whole.owner) else { return Vec::new() };
        let (len, totals) = (owned.len(), owned.totals());
        let dropped = owned.remove_missing(whole);
        let removed = len - owned.len();
        self.records -= removed;
        self.update_totals(whole.owner.id, totals);
        dropped
    }

    /// The sums of all buckets under a salt. Sums that are equal by chance differ under another salt. Salt 0 gives the
    /// stored sums; any other salt reads every record.
    pub(crate) fn salted_buckets(&self, salt: u64) -> [u64; BUCKETS] {
        if salt == 0 {
            return *self.buckets;
        }
        let mut sums = [0u64; BUCKETS];
        for (id, owned) in self.owners.iter().filter(|(_, owned)| owned.is_counted) {
            let sum = &mut sums[bucket(id)];
            *sum = sum.wrapping_add(owned.salted_sum(salt));
        }
        sums
    }

    /// The digests of the owners in the buckets that `wants` selects. Owners that are down or have left are excluded.
    pub(crate) fn digests(&self, salt: u64, wants: impl Fn(u8) -> bool) -> Vec<OwnerDigest> {
        self.owners
            .iter()
            .filter(|(id, owned)| owned.is_counted && wants(bucket(*id) as u8))
            .map(|(id, owned)| owned.digest(id, salt))
            .collect()
    }

    /// The highest version of a deleted tombstone of an owner.
    pub(crate) fn floor(&self, id: NodeId) -> Version {
        self.owners.get(id).map_or(0, OwnerRecords::floor)
    }

    /// How many versions of an owner up to `version` are missing at least; 0 if this start of it is not known.
    pub(crate) fn missing_up_to(&self, owner: Owner, version: Version) -> u64 {
        self.of_start(owner).map_or(0, |owned| owned.missing_up_to(version))
    }

    /// The digest of one owner, even if the owner is down.
    pub(crate) fn digest(&self, id: NodeId, salt: u64) -> Option<OwnerDigest> {
        self.owners.get(id).map(|owned| owned.digest(id, salt))
    }

    /// The changes of an owner after the version `since`, limited to about `bytes_max` bytes. If they are cut off
    /// there, `more` is true and the watermark tells how far they go. With `whole`, returns the complete set after
    /// `since`. If `since` is below the floor or belongs to an earlier start, returns the complete set from the
    /// beginning. `None` if the owner is not known or has nothing newer.
    pub(crate) fn delta(
        &self,
        id: NodeId,
        epoch: Epoch,
        since: Version,
        whole: bool,
        bytes_max: usize,
    ) -> Option<Delta> {
        self.owners.get(id)?.delta(id, epoch, since, whole, bytes_max)
    }

    /// The owners with a version that has been missing since `before` or longer. Owners that are down or have left are
    /// excluded.
    pub(crate) fn gaps(&self, before: Time) -> impl Iterator<Item = NodeId> {
        let is_long =
            move |owned: &OwnerRecords| owned.is_counted && owned.missing_since().is_some_and(|since| since <= before);
        self.gapped.iter().copied().filter(move |id| self.owners.get(*id).is_some_and(is_long))
    }

    /// Deletes tombstones that are older than `kept`, which is [`TOMBSTONE_KEPT`] except in experiments.
    pub(crate) fn forget_tombstones(&mut self, now: Time, kept: Duration) {
        // Called every second with thousands of records, so it reads none of them before a tombstone can be old enough.
        if self.oldest_tombstone.is_none_or(|oldest| now.since(oldest) <= kept) {
            return;
        }
        let mut oldest: Option<Time> = None;
        let ids: Vec<_> = self.owners.iter().filter(|(_, owned)| owned.has_tombstones()).map(|(id, _)| id).collect();
        for id in ids {
            let owned = self.owners.get_mut(id).expect("just listed");
            let before = owned.len();
            oldest = owned.forget_tombstones(now, kept).into_iter().chain(oldest).min();
            self.records -= before - owned.len();
        }
        self.oldest_tombstone = oldest;
    }

    /// The records of exactly this start of an owner.
    fn of_start(&self, owner: Owner) -> Option<&OwnerRecords> {
        self.owners.get(owner.id).filter(|owned| owned.epoch() == owner.epoch)
    }

    fn of_start_mut(&mut self, owner: Owner) -> Option<&mut OwnerRecords> {
        self.owners.get_mut(owner.id).filter(|owned| owned.epoch() == owner.epoch)
    }

    /// Updates the totals after the live records of an owner changed. `before` are the owner's totals until then.
    fn update_totals(&mut self, id: NodeId, before: LiveTotals) {
        if let Some(owned) = self.owners.get(id).filter(|owned| owned.is_counted) {
            let after = owned.totals();
            self.replace_totals(id, before, after);
        }
    }

    fn replace_totals(&mut self, id: NodeId, before: LiveTotals, after: LiveTotals) {
        let change = after.sum.wrapping_sub(before.sum);
        self.counted.len = self.counted.len + after.len - before.len;
        self.counted.bytes = self.counted.bytes + after.bytes - before.bytes;
        self.counted.sum = self.counted.sum.wrapping_add(change);
        let bucket = &mut self.buckets[bucket(id)];
        *bucket = bucket.wrapping_add(change);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::records::MemberRecord;
    use crate::wire::encode_member;

    const OWNER: Owner = Owner { id: NodeId(1), epoch: 5 };

    fn content() -> Bytes {
        encode_member(&MemberRecord {
            addr: "127.0.0.1:1".parse().expect("an address"),
            generation: crate::membership::Generation::first(5),
            nonce: 1,
            name: "n".into(),
            zone: "".into(),
            addresses: Vec::new(),
            wire: (1, 1),
            software: "".into(),
            has_left: false,
            tags: Default::default(),
            restart: Default::default(),
        })
        .expect("small")
    }

    /// A record with content of an unknown kind, so that any bytes are valid.
    fn live(key: &str, version: Version) -> Record {
        let body = RecordBody::Live(Bytes::copy_from_slice(&[99, version as u8]));
        Record { owner: OWNER, key: key.into(), version, superseded: 0, body, proof: Proof::default() }
    }

    fn gone(key: &str, version: Version) -> Record {
        Record {
            owner: OWNER,
            key: key.into(),
            version,
            superseded: 0,
            body: RecordBody::Gone,
            proof: Proof::default(),
        }
    }

    fn table(records: &[Record]) -> RecordTable {
        let mut table = RecordTable::new();
        table.begin(OWNER);
        table.set_counted(OWNER.id, true);
        for record in records {
            table.merge(record, Time::ZERO);
        }
        table
    }

    fn apply(table: &mut RecordTable, delta: &Delta) {
        for record in &delta.records {
            table.merge(record, Time::ZERO);
        }
        if delta.is_whole {
            table.remove_missing(delta);
        }
        table.complete(delta.owner, delta.watermark);
    }

    #[test]
    fn the_watermark_waits_for_what_is_missing_below() {
        let mut table = table(&[live("a", 1), live("c", 3)]);
        assert_eq!(table.digest(OWNER.id, 0).map(|d| (d.watermark, d.highest)), Some((1, 3)));
        assert_eq!(table.gaps(Time::ZERO).collect::<Vec<_>>(), [OWNER.id]);
        table.merge(&live("b", 2), Time::ZERO);
        assert_eq!(table.digest(OWNER.id, 0).map(|d| (d.watermark, d.highest)), Some((3, 3)));
        assert_eq!(table.gaps(Time::ZERO).count(), 0);
    }

    #[test]
    fn an_old_version_never_replaces_a_newer_one() {
        let mut table = table(&[live("a", 2)]);
        assert!(matches!(table.merge(&gone("a", 1), Time::ZERO), MergeResult::Known));
        assert!(table.content(OWNER.id, &"a".into()).is_some());
        let old = Record { owner: Owner { epoch: 4, ..OWNER }, ..live("a", 9) };
        assert!(matches!(table.merge(&old, Time::ZERO), MergeResult::OldEpoch));
    }

    #[test]
    fn a_new_start_replaces_all_of_the_old_ones_records() {
        let mut table = table(&[live("a", 1), live("b", 2)]);
        let before = table.fingerprint();
        let gone = table.begin(Owner { epoch: 6, ..OWNER });
        assert_eq!(gone.len(), 2);
        assert_ne!(table.fingerprint(), before);
        assert_eq!((table.fingerprint(), table.records, table.live_len()), (0, 0, 0));
        assert!(table.begin(OWNER).is_empty(), "an old start replaces nothing");
        assert_eq!(table.epoch(OWNER.id), Some(6));
    }

    #[test]
    fn the_last_of_several_changes_of_one_record_leaves_no_gap() {
        let last = Record { superseded: 2, ..live("a", 4) };
        let mut told = table(&[live("b", 1), last.clone()]);
        assert_eq!(told.gaps(Time::ZERO).count(), 0);
        told = table(&[last]);
        assert_eq!(told.gaps(Time::ZERO).count(), 1, "version 1 is of another record");
    }

    #[test]
    fn a_proof_is_passed_on_unchanged_with_tombstones_too() {
        let proof = Proof([7; crate::wire::PROOF_BYTES_MAX].into());
        let signed = [live("a", 1), gone("b", 2)].map(|record| Record { proof: proof.clone(), ..record });
        let mut passed_on = table(&[]);
        apply(&mut passed_on, &table(&signed).delta(OWNER.id, OWNER.epoch, 0, false, usize::MAX).expect("news"));
        for key in ["a", "b"] {
            assert_eq!(passed_on.body(OWNER, &key.into()).map(|(.., proof)| proof), Some(&proof), "{key}");
        }
    }

    #[test]
    fn a_peer_below_the_floor_gets_the_whole_set_and_drops_what_is_gone() {
        let mut behind = table(&[live("a", 1), live("b", 2)]);
        let mut ahead = table(&[live("a", 1), live("b", 2), gone("b", 3), live("c", 4)]);
        ahead.forget_tombstones(Time::ZERO + TOMBSTONE_KEPT + Duration::from_secs(1), TOMBSTONE_KEPT);
        let delta = ahead.delta(OWNER.id, OWNER.epoch, 2, false, usize::MAX).expect("news");
        assert!(delta.is_whole);
        apply(&mut behind, &delta);
        assert_eq!(behind.fingerprint(), ahead.fingerprint());
        assert!(behind.content(OWNER.id, &"b".into()).is_none());
    }

    #[test]
    fn a_member_with_a_complete_set_sends_complete_sets_and_accepts_nothing_older() {
        let mut ahead = table(&[live("k", 1), live("a", 2), gone("k", 3)]);
        ahead.forget_tombstones(Time::ZERO + TOMBSTONE_KEPT + Duration::from_secs(1), TOMBSTONE_KEPT);
        let mut joined = table(&[]);
        apply(&mut joined, &ahead.delta(OWNER.id, OWNER.epoch, 0, true, usize::MAX).expect("news"));
        assert!(matches!(joined.merge(&live("k", 1), Time::ZERO), MergeResult::Known), "withdrawn before it joined");
        let mut behind = table(&[live("k", 1), live("a", 2)]);
        apply(&mut behind, &joined.delta(OWNER.id, OWNER.epoch, 2, false, usize::MAX).expect("news"));
        assert_eq!(behind.fingerprint(), ahead.fingerprint());
    }

    #[test]
    fn a_withdrawal_between_two_parts_of_a_complete_set_arrives() {
        let mut owner = table(&[live("k", 1), live("a", 2)]);
        let mut joining = table(&[]);
        apply(&mut joining, &owner.delta(OWNER.id, OWNER.epoch, 0, true, 1).expect("the first part"));
        assert!(joining.content(OWNER.id, &"k".into()).is_some());
        owner.merge(&gone("k", 3), Time::ZERO);
        apply(&mut joining, &owner.delta(OWNER.id, OWNER.epoch, 1, true, usize::MAX).expect("the rest"));
        assert_eq!(joining.fingerprint(), owner.fingerprint());
    }

    #[test]
    fn a_late_set_from_before_a_withdrawal_brings_nothing_back() {
        let said = table(&[live("k", 1), live("a", 2)]);
        let late = said.delta(OWNER.id, OWNER.epoch, 0, true, usize::MAX).expect("all");
        let now = table(&[live("k", 1), live("a", 2), gone("a", 3)]);
        let mut told = table(&[live("k", 1), live("a", 2), gone("a", 3)]);
        // The complete set contains no tombstones, so `told` forgets the one of `a`.
        apply(&mut told, &now.delta(OWNER.id, OWNER.epoch, 0, true, usize::MAX).expect("all"));
        told.before_complete_set(&late);
        apply(&mut told, &late);
        assert!(told.content(OWNER.id, &"a".into()).is_none());
        let again = table(&[live("k", 1), live("a", 4)]);
        let newer = again.delta(OWNER.id, OWNER.epoch, 0, true, usize::MAX).expect("all");
        told.before_complete_set(&newer);
        apply(&mut told, &newer);
        assert!(told.content(OWNER.id, &"a".into()).is_some());
    }

    #[test]
    fn room_for_a_live_record_is_made_by_forgetting_tombstones() {
        let mut table = table(&[]);
        for n in 0..RECORDS_PER_OWNER_MAX as Version {
            table.merge(&gone(&n.to_string(), n + 1), Time::ZERO);
        }
        assert!(table.make_room(OWNER.id));
        assert!(matches!(table.merge(&live("new", 90_000), Time::ZERO), MergeResult::New { .. }));
        assert!(matches!(table.merge(&live("0", 1), Time::ZERO), MergeResult::Known), "it stays withdrawn");
        let received = table.merge(&live("next", 90_001), Time::ZERO);
        assert!(matches!(received, MergeResult::New { .. }), "a member other than the owner makes room too");
        assert!(matches!(table.merge(&live("5", 5), Time::ZERO), MergeResult::Known));
    }

    /// Fills the table with two million records. Each owner has as many as one owner may have.
    #[test]
    fn records_of_all_members_have_a_limit_and_members_themselves_still_fit() {
        let mut table = RecordTable::new();
        let owner = |n: usize| Owner { id: NodeId(n as u64 + 1), epoch: 5 };
        let body = RecordBody::Live(Bytes::from_static(&[99, 1]));
        let record = |n: usize, k: usize| Record {
            owner: owner(n),
            key: k.to_string().as_str().into(),
            version: k as Version + 1,
            superseded: 0,
            body: body.clone(),
            proof: Proof::default(),
        };
        let owners = RECORDS_MAX / RECORDS_PER_OWNER_MAX;
        for n in 0..owners {
            table.begin(owner(n));
            for k in 0..RECORDS_PER_OWNER_MAX {
                assert!(matches!(table.merge(&record(n, k), Time::ZERO), MergeResult::New { .. }), "{n} {k}");
            }
        }
        table.begin(owner(owners));
        assert!(matches!(table.merge(&record(owners, 0), Time::ZERO), MergeResult::TooMany));
        assert!(!table.make_room(owner(owners).id), "no record of another owner is removed for it");
        let member = Record { key: Key::member(), body: RecordBody::Live(content()), ..record(owners, 0) };
        assert!(
            matches!(table.merge(&member, Time::ZERO), MergeResult::New { .. }),
            "the member's own record still fits"
        );
        assert_eq!(table.live_count(owner(0).id), RECORDS_PER_OWNER_MAX);
    }

    #[test]
    fn a_member_with_a_gap_does_not_send_the_same_page_for_ever() {
        let teller = table(&[live("b", 5), live("c", 6), live("d", 7)]);
        let page = teller.delta(OWNER.id, OWNER.epoch, 0, false, 1).expect("news");
        assert!(!page.more);
    }

    #[test]
    fn a_complete_set_in_pages_removes_withdrawn_records_and_ends() {
        let mut behind = table(&[live("a", 1), live("b", 2), live("c", 3)]);
        let mut ahead = table(&[live("a", 1), gone("b", 4), live("d", 5), live("e", 6), live("f", 7)]);
        ahead.complete(OWNER, 7);
        ahead.forget_tombstones(Time::ZERO + TOMBSTONE_KEPT + Duration::from_secs(1), TOMBSTONE_KEPT);
        let (mut since, mut whole, mut pages) = (3, false, 0);
        while let Some(delta) = ahead.delta(OWNER.id, OWNER.epoch, since, whole, 1) {
            apply(&mut behind, &delta);
            (since, whole, pages) = (delta.watermark, delta.is_whole, pages + 1);
            if !delta.more {
                break;
            }
        }
        assert_eq!((behind.fingerprint(), pages), (ahead.fingerprint(), 4));
    }

    #[test]
    fn a_whole_set_drops_nothing_newer_than_itself() {
        let whole = table(&[live("a", 1)]).delta(OWNER.id, OWNER.epoch, 0, true, usize::MAX).expect("news");
        let mut ahead = table(&[live("a", 1), live("b", 2)]);
        apply(&mut ahead, &whole);
        assert!(ahead.content(OWNER.id, &"b".into()).is_some());
    }

    #[test]
    fn an_owner_that_does_not_count_leaves_the_fingerprint() {
        let mut table = table(&[live("a", 1)]);
        table.set_counted(OWNER.id, false);
        assert_eq!((table.fingerprint(), table.live_len()), (0, 0));
        table.merge(&live("b", 2), Time::ZERO);
        assert_eq!(table.fingerprint(), 0);
        table.set_counted(OWNER.id, true);
        assert_eq!(table.fingerprint(), self::table(&[live("a", 1), live("b", 2)]).fingerprint());
    }

    #[test]
    fn an_unreadable_record_is_kept_for_members_that_can_read_it() {
        let mut table = table(&[]);
        let wrong = Record { body: RecordBody::Live(Bytes::from_static(&[2, 1])), ..live("a", 1) };
        let merge = table.merge(&wrong, Time::ZERO);
        assert!(matches!(merge, MergeResult::New { after: None, .. }));
        assert_eq!(table.content(OWNER.id, &wrong.key), Some(RecordContent::Unknown));
        assert_eq!((table.live_len(), table.version(OWNER, &"a".into())), (1, 1));
        let member = Record { key: Key::member(), body: RecordBody::Live(content()), ..live("a", 1) };
        assert!(matches!(table.merge(&member, Time::ZERO), MergeResult::New { .. }));
        assert!(matches!(table.content(OWNER.id, &Key::member()), Some(RecordContent::Member(_))));
    }

    proptest! {
        /// The same records always give the same table, in any order, with any repetition, and divided into any deltas.
        #[test]
        fn merging_is_free_of_order(
            changes in proptest::collection::vec((0u8..5, any::<bool>()), 1..40),
            order in proptest::collection::vec(any::<prop::sample::Index>(), 0..60),
            cut in 60usize..400,
        ) {
            let records: Vec<_> = changes.iter().enumerate().map(|(at, (key, is_live))| {
                let (key, version) = (format!("k{key}"), at as Version + 1);
                if *is_live { live(&key, version) } else { gone(&key, version) }
            }).collect();
            let straight = table(&records);
            let shuffled: Vec<_> = order.iter().map(|index| index.get(&records).clone()).collect();
            let mut other = table(&shuffled);
            for _ in 0..100 {
                let digest = other.digest(OWNER.id, 0).expect("known");
                let Some(delta) = straight.delta(OWNER.id, OWNER.epoch, digest.watermark, false, cut) else { break };
                apply(&mut other, &delta);
            }
            prop_assert_eq!(other.fingerprint(), straight.fingerprint());
            let digest = other.digest(OWNER.id, 0).expect("known");
            prop_assert_eq!(digest.watermark, records.len() as Version);
        }
    }
}
