//! Admission: publishes this member's credential, checks those of others, and learns their addresses.

use std::time::Duration;

use super::Guard;
use crate::effect::{GoneReason, Outbox};
use crate::identity::credentials::Credential;
use crate::identity::proof::{self, SetHash};
use crate::identity::{Certified, IdentityCheck, MEMBERS_PER_IDENTITY_MAX};
use crate::membership::Peer;
use crate::node::Node;
use crate::node::records::storing::ORPHANS_KEPT;
use crate::records::Key;
use crate::time::Time;
use crate::wire::{CredentialRecord, Record, RecordBody};

/// For this long after its start, a member is added on the word of others. Tombstones last far longer.
const FRESH_FOR: Duration = Duration::from_secs(120);

/// Up to this many members, the keys of a pair are derived at once, so that the first failure does not wait for them.
const PAIRS_AHEAD_MAX: usize = 128;

/// Where a record has come from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::node) enum Provenance {
    /// From the member through which this one joins. Its word counts for members that started long ago.
    Join,
    /// From any member.
    Hearsay,
}

type Refusal = (IdentityCheck, String);

impl Guard {
    fn certify(&self, now: Time, said: &CredentialRecord, provenance: Provenance) -> Result<Certified, Refusal> {
        let message = said.keys.message_to_attest(self.authorities.cluster());
        let unix_s = self.unix_s(now);
        let certified = match self.authorities.verify_attestation(&said.attestation, &message, unix_s) {
            _ if !self.makes(IdentityCheck::Certificate) => self.authorities.read_unverified(&said.attestation.chain),
            Ok(certified) if provenance == Provenance::Hearsay => certified.unexpired(unix_s),
            verified => verified,
        };
        let certified = certified.map_err(|error| (IdentityCheck::Certificate, error.to_string()))?;
        if self.enforces(IdentityCheck::Revocation) && self.rules.access().is_revoked(&certified) {
            return Err((IdentityCheck::Revocation, format!("its certificate for {} is revoked", certified.identity)));
        }
        Ok(certified)
    }

    fn check_credential(
        &self,
        now: Time,
        record: &Record,
        said: &CredentialRecord,
        provenance: Provenance,
    ) -> Result<Credential, Refusal> {
        let certified = self.certify(now, said, provenance)?;
        let id = record.owner.id;
        let identity = &certified.identity;
        let is_taken = self.credentials.any(id).is_some_and(|known| known.certified.identity != *identity);
        if self.makes(IdentityCheck::MemberId) && (is_taken || identity.member_id(said.id_salt) != id) {
            return Err((IdentityCheck::MemberId, format!("this id does not belong to {identity}")));
        }
        if !proof::is_signed(&said.keys, identity, record) {
            return Err((IdentityCheck::Signature, format!("{identity} has not signed it")));
        }
        if !self.keys.can_agree_with(&said.keys) {
            return Err((IdentityCheck::Certificate, format!("{identity} has a key that would keep nothing secret")));
        }
        let CredentialRecord { keys, nonce, is_strict, .. } = *said;
        let record = record.clone();
        Ok(Credential {
            certified,
            keys,
            nonce,
            is_strict,
            rules_hash: None,
            is_revoked: false,
            since: now,
            record,
            member: None,
            pair: None,
        })
    }
}

impl Node {
    /// Begins the signed set of a new epoch or id with its first record.
    pub(in crate::node) fn begin_signed_set(&mut self) {
        if let Some(guard) = &mut self.guard {
            guard.own_set = SetHash::default();
            self.publish_credential();
        }
    }

    pub(super) fn publish_credential(&mut self) {
        let Some(guard) = &mut self.guard else { return };
        guard.is_renewal_due = false;
        let credential = CredentialRecord {
            keys: *guard.keys.public(),
            attestation: guard.attestation.clone(),
            id_salt: guard.id_salt,
            nonce: self.config.nonce,
            is_strict: guard.is_strict(),
        };
        let content = credential.encode().expect("a checked chain is far smaller than a record");
        self.republish_record(self.clock.now(), Key::of_credential(), RecordBody::Live(content));
    }

    /// Learns what a credential or a member's own record proves. Returns whether a credential was news.
    pub(super) fn learn_from(&mut self, now: Time, record: &Record, provenance: Provenance, out: &mut Outbox) -> bool {
        if record.key.is_member() {
            self.learn_address(now, record, out);
        }
        record.key.is_of_credential() && self.learn_credential(now, record, provenance, out)
    }

    /// Whether a claim about the address or the generation of a member may be believed.
    pub(in crate::node) fn is_vouched_for(&self, peer: &Peer) -> bool {
        let guard = self.guard.as_ref().filter(|guard| guard.enforces(IdentityCheck::MemberRecord));
        guard.is_none_or(|guard| guard.credentials.vouches_for(peer))
    }

    /// Whether a start may have ended without this member hearing of that, so that its records may be played again.
    pub(in crate::node) fn may_be_replayed(&self, now: Time, peer: &Peer) -> bool {
        let watched_for = self.clock.uptime(now).min(FRESH_FOR).as_secs();
        let guard = self.guard.as_ref().filter(|guard| guard.enforces(IdentityCheck::Freshness));
        guard.is_some_and(|guard| guard.unix_s(now).abs_diff(peer.epoch()) > watched_for)
    }

    pub(super) fn remove_unused_credentials(&mut self, now: Time) {
        let Some(guard) = &mut self.guard else { return };
        let is_remembered = |id| self.roster.get(id).is_some() || self.roster.tombstone(id).is_some();
        let old = guard.credentials.iter().filter(|(_, one)| now.since(one.since) > ORPHANS_KEPT);
        for id in old.map(|(id, _)| id).filter(|id| !is_remembered(*id)).collect::<Vec<_>>() {
            guard.credentials.remove(id);
        }
    }

    fn learn_credential(&mut self, now: Time, record: &Record, provenance: Provenance, out: &Outbox) -> bool {
        let (Some(guard), RecordBody::Live(content)) = (&self.guard, &record.body) else { return false };
        let Ok(said) = CredentialRecord::decode(content) else { return false };
        let owner = record.owner;
        let known = guard.credentials.any(owner.id).map(|one| (one.record.owner.epoch, one.nonce, one.record.version));
        let is_own = owner.id == self.config.id && said.keys == *guard.keys.public();
        if is_own || known >= Some((owner.epoch, said.nonce, record.version)) {
            return false;
        }
        let checked = guard.check_credential(now, record, &said, provenance);
        if let Err((check, why)) = checked.and_then(|credential| self.admit(credential, out)) {
            self.note_refusal(check, owner.id, |member| format!("the credential of {member}: {why}"));
            return false;
        }
        true
    }

    fn admit(&mut self, credential: Credential, out: &Outbox) -> Result<(), Refusal> {
        let Some(guard) = &mut self.guard else { return Ok(()) };
        let owner = credential.record.owner;
        let identity = &credential.certified.identity;
        let needs_room = guard.credentials.any(owner.id).is_none() && guard.makes(IdentityCheck::Quota);
        if needs_room && !guard.credentials.make_room(identity, |id| self.roster.get(id).is_some()) {
            let why = format!("{identity} has {MEMBERS_PER_IDENTITY_MAX} members already; use several identities");
            return Err((IdentityCheck::Quota, why));
        }
        let replaces_clone = guard.credentials.of_owner(owner).is_some_and(|known| known.keys != credential.keys);
        guard.credentials.insert(credential);
        if guard.credentials.len() <= PAIRS_AHEAD_MAX {
            guard.credentials.valid_mut(owner.id).expect("just inserted").pair(&guard.keys);
        }
        if replaces_clone && guard.is_strict() && owner.id != self.config.id && self.table.epoch(owner.id).is_some() {
            // Two processes began in the same second with one data directory. Their records must not mix.
            self.drop_records(owner.id, GoneReason::OwnerRestarted, out);
            self.table.begin(owner);
            self.table.set_counted(owner.id, self.present(owner.id).is_some());
        }
        Ok(())
    }

    fn learn_address(&mut self, now: Time, record: &Record, out: &mut Outbox) {
        let (Some(said), Some(guard)) = (self.decode_member_record(record), &mut self.guard) else { return };
        let peer = Peer { id: record.owner.id, addr: said.addr, generation: said.generation, nonce: said.nonce };
        let Some(credential) = guard.credentials.valid_mut(peer.id) else { return };
        let is_of_start = credential.record.owner == record.owner
            && (peer.epoch(), peer.nonce) == (record.owner.epoch, credential.nonce);
        let is_news = credential.member.as_ref().is_none_or(|(known, _)| known.version < record.version);
        if is_of_start && is_news && credential.has_signed(record) {
            credential.member = Some((record.clone(), peer));
            self.on_rival(now, &peer, false, out);
        }
    }
}
