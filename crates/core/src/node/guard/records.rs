//! Signs this member's records, and checks single records of others.

use super::admission::Provenance;
use crate::effect::Outbox;
use crate::identity::{IdentityCheck, proof};
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::node::records::storing::StoreResult;
use crate::time::Time;
use crate::wire::{Record, RecordBody};

/// While the table is half full, an identity with more records than this gets no further ones.
pub const RECORDS_PER_IDENTITY_MAX: usize = 500_000;

impl Node {
    /// Signs the next own record, before it is stored.
    pub(in crate::node) fn sign_record(&mut self, record: &mut Record) {
        let (Some(guard), Some(body)) = (&mut self.guard, proof::body_of(record)) else { return };
        guard.own_set.remove(self.table.version(record.owner, &record.key));
        guard.own_set.insert(&record.key, (record.version, record.superseded), body);
        record.proof = proof::sign(&guard.keys, &guard.certified.identity, record, &guard.own_set.root());
    }

    /// Does what [`store_record`](Self::store_record) says, if the owner has signed the record.
    pub(in crate::node) fn store_if_signed(
        &mut self,
        now: Time,
        record: Record,
        until: Option<u64>,
        from: Option<Peer>,
        out: &mut Outbox,
    ) -> StoreResult {
        let owner = record.owner;
        if self.learn_from(now, &record, Provenance::Hearsay, out) && self.is_strict() {
            self.store_orphans(now, owner, out);
        }
        if !self.enforces(IdentityCheck::Signature) {
            return self.store_trusted(now, record, until, from, out);
        }
        if owner.id == self.config.id {
            return StoreResult::Known;
        }
        if record.version <= self.table.version(owner, &record.key).max(self.table.watermark(owner)) {
            self.records.gossip.receive_record_again(&record, until);
            return StoreResult::Known;
        }
        if let RecordBody::Large { len, hash } = record.body {
            self.fetch(&record, (len, hash), until, from, out);
            return StoreResult::NotStored;
        }
        match self.is_signed_by_owner(&record) {
            Some(true) if self.is_change_too_fast(now, &record) => self.counters.changes_limited += 1,
            Some(true) if !self.awaits_set_of(owner.id) => return self.store_trusted(now, record, until, from, out),
            Some(true) | None => self.keep_orphan(now, record, until),
            // A member that does not refuse yet may pass on a record of a fetched set, which has no proof of its own.
            Some(false) if record.proof.0.is_empty() => self.count_refusal(IdentityCheck::Signature),
            Some(false) => {
                let victim = self.describe(owner.id);
                let sender = from.map_or(super::UNPROVEN, |from| from.id);
                self.note_refusal(IdentityCheck::Signature, sender, |sender| {
                    format!("a record in the name of {victim}, which has not signed it; it came from {sender}")
                });
            }
        }
        StoreResult::NotStored
    }

    /// Whether a record would be a further one of an identity that has used up its share of the table.
    pub(in crate::node) fn exceeds_quota(&self, record: &Record) -> bool {
        let Some(guard) = self.guard.as_ref().filter(|guard| !guard.over_quota.is_empty()) else { return false };
        self.certificate_of(record.owner.id).is_some_and(|owner| guard.over_quota.contains(&owner.identity))
            && !record.key.introduces_owner()
            && self.table.version(record.owner, &record.key) == 0
    }

    pub(super) fn find_identities_over_quota(&mut self) {
        let Some(guard) = self.guard.as_mut().filter(|guard| guard.enforces(IdentityCheck::Quota)) else { return };
        guard.over_quota.clear();
        if !self.table.is_half_full() {
            return;
        }
        for (identity, members) in guard.credentials.by_identity() {
            if members.iter().map(|id| self.table.stored_count(*id)).sum::<usize>() > RECORDS_PER_IDENTITY_MAX {
                guard.over_quota.insert(identity.clone());
            }
        }
    }

    /// `None` if the credential of that start is not known.
    pub(super) fn is_signed_by_owner(&self, record: &Record) -> Option<bool> {
        Some(self.guard.as_ref()?.credentials.of_owner(record.owner)?.has_signed(record))
    }

    /// Whether this member is joining, and lacks the set of an owner. It could not tell an old record from a new one.
    pub(super) fn awaits_set_of(&self, owner: NodeId) -> bool {
        self.enforces(IdentityCheck::Freshness) && !self.is_ready() && self.table.floor(owner) == 0
    }
}
