//! What other members have proved about themselves: their identities, keys and addresses.

use super::pair::PairKeys;
use super::{Certified, IdentityName, PublicKeys, StartKeys, proof};
use crate::membership::{NodeId, Peer};
use crate::records::Owner;
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::Record;

/// The most members of one identity: a quarter of all that a cluster can have.
pub const MEMBERS_PER_IDENTITY_MAX: usize = 5_000;

/// The checked credential of the latest known start of a member.
#[derive(Debug)]
pub(crate) struct Credential {
    pub(crate) certified: Certified,
    pub(crate) keys: PublicKeys,
    pub(crate) nonce: u64,
    /// Whether the member is in the mode `refuse`.
    pub(crate) is_strict: bool,
    /// The hash of the rules in the member's latest datagram that told it.
    pub(crate) rules_hash: Option<u64>,
    pub(crate) is_revoked: bool,
    pub(crate) since: Time,
    /// The credential as it was published.
    pub(crate) record: Record,
    /// The latest own record of the member, which may be its leave message, and the peer that it gives.
    pub(crate) member: Option<(Record, Peer)>,
    /// Derived when they are first needed.
    pub(crate) pair: Option<Box<PairKeys>>,
}

/// The credentials of other members. One outlasts its member for as long as the tombstone does.
#[derive(Default, Debug)]
pub(crate) struct Credentials {
    by_member: SortedMap<NodeId, Credential>,
    by_identity: SortedMap<IdentityName, SortedSet<NodeId>>,
}

impl Credential {
    pub(crate) fn has_signed(&self, record: &Record) -> bool {
        self.records().any(|checked| checked == record)
            || proof::is_signed(&self.keys, &self.certified.identity, record)
    }

    /// The records with which a third member can check this one.
    pub(crate) fn records(&self) -> impl Iterator<Item = &Record> {
        [&self.record].into_iter().chain(self.member.as_ref().map(|(record, _)| record))
    }

    pub(crate) fn pair(&mut self, own: &StartKeys) -> &mut PairKeys {
        self.pair.get_or_insert_with(|| Box::new(PairKeys::new(own, &self.keys)))
    }
}

impl Credentials {
    pub(crate) fn len(&self) -> usize {
        self.by_member.len()
    }

    /// The credential of a member, even if it is revoked.
    pub(crate) fn any(&self, id: NodeId) -> Option<&Credential> {
        self.by_member.get(&id)
    }

    pub(crate) fn valid(&self, id: NodeId) -> Option<&Credential> {
        self.any(id).filter(|credential| !credential.is_revoked)
    }

    pub(crate) fn valid_mut(&mut self, id: NodeId) -> Option<&mut Credential> {
        self.by_member.get_mut(&id).filter(|credential| !credential.is_revoked)
    }

    pub(crate) fn of_owner(&self, owner: Owner) -> Option<&Credential> {
        self.valid(owner.id).filter(|credential| credential.record.owner == owner)
    }

    /// The credential of exactly this process.
    pub(crate) fn of_peer(&self, peer: &Peer) -> Option<&Credential> {
        self.valid(peer.id).filter(|credential| credential.nonce == peer.nonce)
    }

    /// Whether the member has signed this address and generation.
    pub(crate) fn vouches_for(&self, peer: &Peer) -> bool {
        self.valid(peer.id).and_then(|one| one.member.as_ref()).is_some_and(|(_, signed)| signed == peer)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &Credential)> {
        self.by_member.iter().map(|(id, credential)| (*id, credential))
    }

    /// Marks exactly the credentials as revoked that `is_revoked` names. Returns those that were valid so far.
    pub(crate) fn set_revoked(&mut self, is_revoked: impl Fn(&Certified) -> bool) -> Vec<NodeId> {
        let mut ended = Vec::new();
        for (id, credential) in &mut self.by_member {
            let was_revoked = std::mem::replace(&mut credential.is_revoked, is_revoked(&credential.certified));
            ended.extend((credential.is_revoked && !was_revoked).then_some(*id));
        }
        ended
    }

    pub(crate) fn by_identity(&self) -> impl Iterator<Item = (&IdentityName, &SortedSet<NodeId>)> {
        self.by_identity.iter()
    }

    /// Whether an identity may have another member. At its limit, one that is no longer listed gives way.
    pub(crate) fn make_room(&mut self, identity: &IdentityName, is_listed: impl Fn(NodeId) -> bool) -> bool {
        let full = self.by_identity.get(identity).filter(|members| members.len() >= MEMBERS_PER_IDENTITY_MAX);
        let Some(members) = full else { return true };
        members.iter().copied().find(|id| !is_listed(*id)).and_then(|id| self.remove(id)).is_some()
    }

    /// Stores a credential. With the same keys as the one before, it keeps what these have proved.
    pub(crate) fn insert(&mut self, mut credential: Credential) {
        let owner = credential.record.owner;
        if let Some(before) = self.remove(owner.id).filter(|before| before.keys == credential.keys) {
            (credential.pair, credential.rules_hash) = (before.pair, before.rules_hash);
            credential.member = before.member.filter(|(record, _)| record.owner == owner);
        }
        self.by_identity.entry(credential.certified.identity.clone()).or_default().insert(owner.id);
        self.by_member.insert(owner.id, credential);
    }

    pub(crate) fn remove(&mut self, id: NodeId) -> Option<Credential> {
        let credential = self.by_member.remove(&id)?;
        let members = self.by_identity.get_mut(&credential.certified.identity).expect("both maps have each member");
        members.remove(&id);
        if members.is_empty() {
            self.by_identity.remove(&credential.certified.identity);
        }
        Some(credential)
    }
}
