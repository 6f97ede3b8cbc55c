//! Checks fetched records all at once: with them, this member must have a set that the owner has signed.

use std::time::Duration;

use super::UNPROVEN;
use super::admission::Provenance;
use crate::effect::Outbox;
use crate::identity::IdentityCheck;
use crate::identity::credentials::Credential;
use crate::identity::proof::{self, SetHash};
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::node::records::storing::StoreResult;
use crate::records::Key;
use crate::records::anti_entropy::delta_bytes;
use crate::records::table::SINGLE_PROOFS_MAX;
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::{BodyRef, Delta, DeltaRequest, Proof, Record, RecordBody};

/// The most bytes of fetched records that wait for the rest of their sets. Beyond it, they are fetched again.
pub const PARTIAL_SET_BYTES_MAX: usize = 256 * 1024 * 1024;

/// How long a part of a set waits for the next one.
const NEXT_PART_WITHIN: Duration = Duration::from_secs(10);

/// The first parts of deltas that did not fit into one answer, by their owner and their sender.
#[derive(Default, Debug)]
pub(super) struct PartialSets(SortedMap<(NodeId, NodeId), PartialSet>);

#[derive(Debug)]
struct PartialSet {
    delta: Delta,
    bytes: usize,
    at: Time,
}

impl PartialSets {
    pub(super) fn remove_old(&mut self, now: Time) {
        self.0.retain(|_, set| now.since(set.at) < NEXT_PART_WITHIN);
    }

    /// Adds a part. After the last one, returns the whole delta, with the latest record of each key.
    fn complete(&mut self, now: Time, sender: NodeId, mut delta: Delta) -> Option<Delta> {
        let place = (delta.owner.id, sender);
        let mut bytes = delta_bytes(&delta);
        let goes_on = |set: &PartialSet| (set.delta.owner, set.delta.watermark) == (delta.owner, delta.since);
        if let Some(mut earlier) = self.0.remove(&place).filter(goes_on) {
            earlier.delta.records.append(&mut delta.records);
            delta = Delta { watermark: delta.watermark, more: delta.more, ..earlier.delta };
            bytes += earlier.bytes;
        }
        if !delta.more {
            keep_latest_of_each_key(&mut delta.records);
            return Some(delta);
        }
        let waiting: usize = self.0.values().map(|set| set.bytes).sum();
        if sender != UNPROVEN && waiting + bytes <= PARTIAL_SET_BYTES_MAX {
            self.0.insert(place, PartialSet { delta, bytes, at: now });
        }
        None
    }
}

fn keep_latest_of_each_key(records: &mut Vec<Record>) {
    records.sort_shared_by_key(|record| record.version);
    let mut keys: Vec<_> = records.iter().map(|record| record.key.as_str()).zip(0..).collect();
    keys.sort_shared();
    let replaced: SortedSet<usize> = keys.windows(2).filter(|two| two[0].0 == two[1].0).map(|two| two[0].1).collect();
    let mut positions = 0..;
    records.retain(|_| positions.next().is_some_and(|at| !replaced.contains(&at)));
}

impl Node {
    /// Stores what the owner has signed of a delta. Returns whether any record was new.
    pub(in crate::node) fn take_signed_delta(
        &mut self,
        now: Time,
        part: Delta,
        until: Option<u64>,
        from: Peer,
        out: &mut Outbox,
    ) -> bool {
        let complete = self.guard.as_mut().and_then(|guard| guard.partial_sets.complete(now, from.id, part));
        let Some(mut delta) = complete else { return false };
        let owner = delta.owner;
        let watermark = self.table.watermark(delta.owner);
        let mut brought = self.take_owner(now, &delta, until, from, out);
        let is_admitted = owner.id != self.config.id && self.table.epoch(owner.id) == Some(owner.epoch);
        let may_be_old = from.id == UNPROVEN && self.awaits_set_of(owner.id);
        let is_news = delta.watermark > watermark || (delta.is_whole && delta.watermark == watermark);
        let mut singles = std::mem::take(&mut delta.records);
        if is_admitted && is_news && !may_be_old {
            let later = singles.split_off(singles.partition_point(|record| record.version <= delta.watermark));
            delta.records = std::mem::replace(&mut singles, later);
            // The set hash does not cover tombstones. These tell this member nothing, so they are not worth a risk.
            let known = watermark.min(delta.watermark.saturating_sub(1));
            delta.records.retain(|record| record.version > known || record.body != RecordBody::Gone);
            if self.is_signed_set(&delta) {
                self.drop_unchecked_proofs(&mut delta, until);
                brought |= self.take_trusted_delta(now, delta, until, from, out);
                self.store_orphans(now, owner, out);
            } else {
                self.ask_owner_for_set(&delta, from, out);
                singles.append(&mut delta.records);
            }
        }
        for record in singles.into_iter().filter(|record| !record.proof.0.is_empty()).take(SINGLE_PROOFS_MAX) {
            brought |= self.store_record(now, record, until, Some(from), out) == StoreResult::Stored;
        }
        brought
    }

    /// Learns from the credential and the own record in a delta, without which the rest cannot be checked.
    pub(in crate::node) fn learn_owner(&mut self, now: Time, delta: &Delta, sender: NodeId, out: &mut Outbox) {
        if self.guard.is_none() {
            return;
        }
        let find = |is_meant: fn(&Key) -> bool| delta.records.iter().find(|record| is_meant(&record.key));
        for record in [find(Key::is_of_credential), find(Key::is_member)].into_iter().flatten() {
            self.learn_from(now, record, self.provenance_of(sender), out);
        }
    }

    /// Stores the own record of a delta's owner, which may add that member.
    fn take_owner(&mut self, now: Time, delta: &Delta, until: Option<u64>, from: Peer, out: &mut Outbox) -> bool {
        let provenance = self.provenance_of(from.id);
        self.learn_owner(now, delta, from.id, out);
        let Some(own) = delta.records.iter().find(|record| record.key.is_member()).cloned() else { return false };
        let is_of_other = own.owner.id != self.config.id;
        let stored = if provenance == Provenance::Join && is_of_other && self.is_signed_by_owner(&own) == Some(true) {
            self.store_trusted(now, own, until, Some(from), out)
        } else {
            self.store_record(now, own, until, Some(from), out)
        };
        stored == StoreResult::Stored
    }

    pub(super) fn provenance_of(&self, sender: NodeId) -> Provenance {
        let is_joining = !self.is_ready() || !self.own.joining.has_met_cluster();
        if is_joining && sender != UNPROVEN { Provenance::Join } else { Provenance::Hearsay }
    }

    /// Whether the delta and the stored records give the set that the owner had at the delta's watermark.
    fn is_signed_set(&self, delta: &Delta) -> bool {
        let Some(newest) = delta.records.last().filter(|record| record.version == delta.watermark) else {
            return false;
        };
        // A complete set removes what it lacks, so it must prove itself without the stored records.
        if (delta.is_whole && delta.since > 0) || self.is_signed_by_owner(newest) != Some(true) {
            return false;
        }
        // An invented tombstone with the version of a real record could push that record out.
        if !delta.records.is_sorted_by(|one, next| one.version < next.version) {
            return false;
        }
        let mut set = SetHash::default();
        let mut replaced = SortedSet::new();
        for record in &delta.records {
            let Some(body) = proof::body_of(record) else { return false };
            if let Some(((stored, _), BodyRef::Live(_), _)) = self.table.body(delta.owner, &record.key) {
                // The stored record would stay, although the set was checked without it.
                let stays = record.version < stored || (record.version == stored && record.body == RecordBody::Gone);
                if stays && stored <= delta.watermark {
                    return false;
                }
                replaced.insert(stored);
            }
            set.insert(&record.key, (record.version, record.superseded), body);
        }
        for (key, version, held) in self.table.live(delta.owner.id).filter(|_| !delta.is_whole) {
            if version <= delta.watermark && !replaced.contains(&version) {
                set.insert(key, (version, held.superseded()), held.body_ref());
            }
        }
        proof::root_of(newest) == Some(&set.root())
    }

    /// The set hash does not cover the proofs. So they are checked if they will be passed on, and otherwise dropped.
    fn drop_unchecked_proofs(&self, delta: &mut Delta, until: Option<u64>) {
        let are_rumors = until.is_some() && delta.records.len() <= SINGLE_PROOFS_MAX;
        let credential = self.guard.as_ref().and_then(|guard| guard.credentials.of_owner(delta.owner));
        for record in delta.records.iter_mut().filter(|record| record.version < delta.watermark) {
            let mut checked = credential.into_iter().flat_map(Credential::records);
            if let Some(checked) = checked.find(|checked| checked.version == record.version) {
                record.proof = checked.proof.clone();
            } else if !(are_rumors || record.key.introduces_owner()) || self.is_signed_by_owner(record) != Some(true) {
                record.proof = Proof::default();
            }
        }
    }

    /// Turns to the owner. The sender need not have lied: it may lack a record, or a rumor has overtaken its answer.
    fn ask_owner_for_set(&mut self, delta: &Delta, from: Peer, out: &mut Outbox) {
        self.count_refusal(IdentityCheck::SetHash);
        let (id, epoch) = (delta.owner.id, delta.owner.epoch);
        let was_last_resort = from.id == id && delta.is_whole && delta.since == 0;
        if let Some(owner) = self.present(id)
            && !was_last_resort
            && !self.records.requests.wanted_owners().contains(&id)
        {
            let whole = from.id == id || self.awaits_set_of(id);
            let since = if whole { 0 } else { self.table.watermark(delta.owner) };
            self.request_missing_from(owner, vec![DeltaRequest { id, epoch, since, whole }], 0, out);
        }
    }
}
