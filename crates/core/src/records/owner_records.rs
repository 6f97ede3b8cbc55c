//! The records of one owner, tombstones included. Also computes the digests and deltas with which other members get the
//! same records.

use std::cell::LazyCell;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::known_versions::KnownVersions;
use super::record_list::RecordList;
use crate::membership::{Epoch, NodeId};
use crate::records::stored::{StoredBody, StoredRecord};
use crate::records::{Key, Owner, Version};
use crate::sorted_map::SortedSet;
use crate::time::Time;
use crate::wire::{Delta, OwnerDigest, Proof, Record, RecordBody};

/// The most records in a set that nodes share. A node copies a shared set before it changes it.
const SHARED_RECORDS_MAX: usize = 8;

/// In a delta with more records than this, the signature of the newest stands for all.
pub(crate) const SINGLE_PROOFS_MAX: usize = 64;

/// The records of one owner.
#[derive(Clone, Debug)]
pub(super) struct OwnerRecords {
    epoch: Epoch,
    versions: KnownVersions,
    /// The highest version of a deleted tombstone.
    floor: Version,
    /// The records, sorted by key. Most owners have one or two, which are stored inline.
    entries: RecordList,
    /// The sum of the fingerprints of all live records.
    sum: u64,
    /// The number of live records.
    live: u32,
    /// The size of their contents. The limits keep it below 2 GiB.
    bytes: u32,
    /// Whether the table's fingerprint includes this owner: only if it is neither down nor left.
    pub(super) is_counted: bool,
}

/// What the live records of one or more owners add up to.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct LiveTotals {
    /// The number of the records.
    pub(super) len: usize,
    /// The size of their contents.
    pub(super) bytes: u64,
    /// The sum of the fingerprints of the records, whatever their order.
    pub(super) sum: u64,
}

/// The approximate size of a record without its key, proof and content.
const RECORD_HEAD_BYTES: usize = 48;

/// The approximate size of a record in a stream frame, in bytes.
pub(crate) fn record_bytes(record: &Record) -> usize {
    let body = if let RecordBody::Live(bytes) = &record.body { bytes.len() } else { 0 };
    RECORD_HEAD_BYTES + record.key.as_str().len() + record.proof.0.len() + body
}

impl OwnerRecords {
    pub(super) fn new(epoch: Epoch) -> Self {
        let versions = KnownVersions::default();
        Self { epoch, versions, floor: 0, entries: RecordList::default(), sum: 0, live: 0, bytes: 0, is_counted: false }
    }

    pub(super) const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The number of records, tombstones included.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn has_tombstones(&self) -> bool {
        self.entries.len() != self.live as usize
    }

    /// Whether other nodes may hold an equal set. Tombstones and gaps have the times of this node.
    pub(super) fn is_worth_sharing(&self) -> bool {
        self.len() <= SHARED_RECORDS_MAX && !self.has_tombstones() && self.missing_since().is_none()
    }

    /// Whether the sets are equal, and share all their records.
    pub(super) fn is_same_as(&self, other: &Self) -> bool {
        let Self { epoch, versions, floor, entries, sum: _, live: _, bytes: _, is_counted } = self;
        (*epoch, versions, *floor, *is_counted) == (other.epoch, &other.versions, other.floor, other.is_counted)
            && entries.iter().map(Arc::as_ptr).eq(other.entries.iter().map(Arc::as_ptr))
    }

    pub(super) const fn watermark(&self) -> Version {
        self.versions.watermark()
    }

    pub(super) const fn totals(&self) -> LiveTotals {
        LiveTotals { len: self.live as usize, bytes: self.bytes as u64, sum: self.sum }
    }

    pub(super) const fn floor(&self) -> Version {
        self.floor
    }

    /// Since when a version is missing; `None` if none is.
    pub(super) fn missing_since(&self) -> Option<Time> {
        self.versions.missing_since()
    }

    pub(super) fn missing_up_to(&self, version: Version) -> u64 {
        self.versions.missing_up_to(version)
    }

    pub(super) fn entry(&self, key: &Key) -> Option<&Arc<StoredRecord>> {
        self.entries.find(key)
    }

    /// The live records, in order of their keys.
    pub(super) fn live(&self) -> impl Iterator<Item = &Arc<StoredRecord>> {
        self.entries.iter().filter(|held| !held.is_gone())
    }

    /// The encoded contents of the live records, in order of their keys.
    pub(super) fn live_bodies(&self) -> impl Iterator<Item = (Key, Bytes)> {
        self.entries.iter().filter_map(|held| match &held.body {
            StoredBody::Live { bytes, .. } => Some((held.key.clone(), Bytes::copy_from_slice(bytes))),
            StoredBody::Gone { .. } => None,
        })
    }

    /// Inserts a record; returns the previous version of its key.
    pub(super) fn put(&mut self, held: Arc<StoredRecord>) -> Option<Arc<StoredRecord>> {
        if let StoredBody::Live { share, bytes, .. } = &held.body {
            self.live += 1;
            self.bytes += bytes.len() as u32;
            self.sum = self.sum.wrapping_add(*share);
        }
        let before = self.entries.replace(held)?;
        if let StoredBody::Live { share, bytes, .. } = &before.body {
            self.live -= 1;
            self.bytes -= bytes.len() as u32;
            self.sum = self.sum.wrapping_sub(*share);
        }
        Some(before)
    }

    /// Marks the version of a record as known. The versions directly before it that changed the same key count as known
    /// too, because this record replaces them.
    pub(super) fn note_superseded(&mut self, record: &Record, now: Time) {
        let first = record.version.saturating_sub(record.superseded.into()).max(self.versions.watermark() + 1);
        (first..=record.version).for_each(|version| self.versions.note(version, now));
    }

    /// Marks all versions up to `watermark` as known.
    pub(super) fn complete(&mut self, watermark: Version) {
        self.versions.complete(watermark);
    }

    /// Prepares for a complete set of records, see [`RecordTable::before_complete_set`](super::table::RecordTable).
    pub(super) fn before_complete_set(&mut self, whole: &Delta) {
        if whole.more || whole.watermark >= self.floor {
            self.floor = 0;
        }
    }

    /// Removes the records that are missing in a complete set although it covers their versions: the owner has
    /// withdrawn them. Returns the live ones among them.
    pub(super) fn remove_missing(&mut self, whole: &Delta) -> Vec<Arc<StoredRecord>> {
        // Nearly every record is found by its version, which is far cheaper than by its key.
        let keys = LazyCell::new(|| whole.records.iter().map(|record| &record.key).collect::<SortedSet<_>>());
        let is_listed = |held: &StoredRecord| {
            let same_version = whole.records.binary_search_by_key(&held.version, |record| record.version);
            same_version.is_ok_and(|index| whole.records[index].key == held.key) || keys.contains(&held.key)
        };
        let mut dropped = Vec::new();
        let (sum, live, size) = (&mut self.sum, &mut self.live, &mut self.bytes);
        self.entries.retain(|held| {
            let is_meant = whole.since < held.version && held.version <= whole.watermark;
            if !is_meant || is_listed(held) {
                return true;
            }
            if let StoredBody::Live { share, bytes, .. } = &held.body {
                *live -= 1;
                *size -= bytes.len() as u32;
                *sum = sum.wrapping_sub(*share);
                dropped.push(Arc::clone(held));
            }
            false
        });
        // A complete set lacks tombstones. So this member cannot tell others what was withdrawn in that range of
        // versions, and must send them a complete set as well.
        self.floor = self.floor.max(whole.watermark);
        dropped
    }

    /// Deletes the oldest tombstone, however young it is. Returns whether there was one.
    pub(super) fn remove_oldest_tombstone(&mut self) -> bool {
        let gone = self.entries.iter().enumerate().filter(|(_, held)| held.is_gone());
        let Some((oldest, _)) = gone.min_by_key(|(_, held)| held.version) else { return false };
        let held = self.entries.remove(oldest);
        self.floor = self.floor.max(held.version);
        true
    }

    /// Deletes the older half of the tombstones up to the watermark, and returns their number. A floor above the
    /// watermark would hide the records that are still missing.
    pub(super) fn thin_out_tombstones(&mut self) -> usize {
        let gone = self.entries.iter().filter(|held| held.is_gone()).map(|held| held.version);
        let mut versions: Vec<_> = gone.filter(|version| *version <= self.watermark()).collect();
        versions.sort_unstable();
        let Some(&middle) = versions.get(versions.len() / 2) else { return 0 };
        let before = self.len();
        self.entries.retain(|held| !held.is_gone() || held.version > middle);
        self.floor = self.floor.max(middle);
        before - self.len()
    }

    /// Deletes tombstones that are older than `kept`. Returns the time of the oldest one that is left.
    pub(super) fn forget_tombstones(&mut self, now: Time, kept: Duration) -> Option<Time> {
        let mut oldest: Option<Time> = None;
        let floor = &mut self.floor;
        let watermark = self.versions.watermark();
        self.entries.retain(|held| match held.body {
            _ if held.proves_set(watermark) => true,
            StoredBody::Gone { since } if now.since(since) > kept => {
                *floor = (*floor).max(held.version);
                false
            }
            StoredBody::Gone { since } => {
                oldest = Some(oldest.map_or(since, |oldest| oldest.min(since)));
                true
            }
            StoredBody::Live { .. } => true,
        });
        oldest
    }

    pub(super) fn digest(&self, id: NodeId, salt: u64) -> OwnerDigest {
        OwnerDigest {
            owner: Owner { id, epoch: self.epoch },
            watermark: self.versions.watermark(),
            highest: self.versions.highest(),
            sum: self.salted_sum(salt),
        }
    }

    /// The sum of the fingerprints of all live records under a salt. Salt 0 gives the stored sum; any other salt reads
    /// every record.
    pub(super) fn salted_sum(&self, salt: u64) -> u64 {
        if salt == 0 {
            return self.sum;
        }
        let live = self.entries.iter().filter_map(|held| match &held.body {
            StoredBody::Live { share, .. } => Some(share),
            StoredBody::Gone { .. } => None,
        });
        live.fold(0, |sum, one| sum.wrapping_add(xxh3_64_with_seed(&one.to_le_bytes(), salt)))
    }

    /// The changes after the version `since` of the start `epoch`, see
    /// [`RecordTable::delta`](super::table::RecordTable::delta).
    pub(super) fn delta(
        &self,
        id: NodeId,
        epoch: Epoch,
        since: Version,
        whole: bool,
        bytes_max: usize,
    ) -> Option<Delta> {
        if epoch > self.epoch {
            return None;
        }
        let starts_over = epoch < self.epoch || (since < self.floor && !whole);
        let is_whole = whole || starts_over;
        let since = if starts_over { 0 } else { since };
        if !is_whole && self.versions.highest() <= since && self.missing_since().is_none() {
            return None;
        }
        let mut newer: Vec<_> = self
            .entries
            .iter()
            .filter(|held| held.version > since)
            // A later part of a complete set must withdraw what an earlier part has brought.
            .filter(|held| !is_whole || since > 0 || !held.is_gone() || held.proves_set(self.watermark()))
            .map(|held| (held.version, held))
            .collect();
        // Only the records that may fit are sorted, and one more to see that the delta is cut off.
        let fitting = bytes_max / RECORD_HEAD_BYTES + 2;
        if newer.len() > fitting {
            newer.select_nth_unstable_by_key(fitting, |(version, _)| *version);
            newer.truncate(fitting);
        }
        newer.sort_by_key(|(version, _)| *version);
        let owner = Owner { id, epoch: self.epoch };
        // If the asking member is ahead of this member's watermark, it misses nothing up to `since`, and the delta must
        // not claim more than that.
        let watermark = self.versions.watermark().max(since);
        let mut delta = Delta { owner, since, watermark, is_whole, more: false, records: Vec::new() };
        let mut bytes = 0;
        let is_bulk = newer.len() > SINGLE_PROOFS_MAX;
        for (_, held) in newer {
            let body = match &held.body {
                StoredBody::Live { bytes, .. } => RecordBody::Live(Bytes::copy_from_slice(bytes)),
                StoredBody::Gone { .. } => RecordBody::Gone,
            };
            let needs_proof = !is_bulk || held.proves_set(self.watermark()) || held.key.introduces_owner();
            let key = held.key.clone();
            let proof = if needs_proof { held.proof().clone() } else { Proof::default() };
            let record = Record { owner, key, version: held.version, superseded: held.superseded(), body, proof };
            bytes += record_bytes(&record);
            if bytes > bytes_max && !delta.records.is_empty() {
                let last = delta.records.last().map_or(since, |record: &Record| record.version);
                delta.watermark = delta.watermark.min(last).max(since);
                // If this member itself misses a version, the watermark may stay where it is. Then the other member
                // must not ask for more, because it would get the same records again.
                delta.more = delta.watermark > since;
                break;
            }
            delta.records.push(record);
        }
        let says_more = delta.is_whole || !delta.records.is_empty() || delta.watermark > since;
        says_more.then_some(delta)
    }
}
