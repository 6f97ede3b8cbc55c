//! An interner through which the nodes of one process share what they agree on.

use std::sync::Arc;

use super::owner_records::OwnerRecords;
use super::stored::{StoredBody, StoredRecord};
use crate::membership::{NodeId, Peer};
use crate::name_hash::NameHash;
use crate::wire::Record;

/// The interner drops unused values of a kind when it contains more than twice as many as the last cleanup left, plus
/// this number.
const CLEANUP_AFTER: usize = 1_024;

/// Nodes of one process share equal records, equal sets of an owner's records and equal identities through an interner.
///
/// Without it, each of a thousand nodes in a simulator would store its own copy of all these. [`Interner::default`]
/// shares nothing, which is right for a process with a single node. The outputs of a node do not depend on the
/// interner.
#[derive(Debug, Default)]
pub struct Interner(Option<Box<InternedKinds>>);

#[derive(Debug, Default)]
struct InternedKinds {
    /// By the value that a record adds to the fingerprint.
    records: Interned<StoredRecord>,
    /// By the sum of these values and the id of the owner.
    owners: Interned<OwnerRecords>,
    peers: Interned<Peer>,
}

/// Values by a hash. Different values have different hashes, except by chance.
#[derive(Debug)]
struct Interned<T> {
    #[expect(clippy::disallowed_types, reason = "nothing depends on the order")]
    values: std::collections::HashMap<u64, Arc<T>, NameHash>,
    /// The number of values that the last cleanup left.
    cleaned_len: usize,
}

impl Interner {
    /// An interner that shares. Lend it to each node: see [`crate::node::Node::handle_sharing`].
    pub fn sharing() -> Self {
        Self(Some(Box::default()))
    }

    /// The number of records in the interner, including unused ones that are not dropped yet.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |kinds| kinds.records.values.len())
    }

    /// Whether the interner contains no record.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(crate) const fn is_sharing(&self) -> bool {
        self.0.is_some()
    }

    /// Returns a live record in the form in which it is stored. If another node of this process already stores an equal
    /// record, both nodes share it.
    pub(crate) fn intern(&mut self, record: &Record, bytes: &[u8], share: u64) -> Arc<StoredRecord> {
        let Some(kinds) = &mut self.0 else { return Arc::new(StoredRecord::packed(record, bytes, share)) };
        let is_equal = |held: &StoredRecord| {
            matches!(&held.body, StoredBody::Live { bytes: known, .. } if **known == *bytes)
                && (held.version, held.superseded()) == (record.version, record.superseded)
                && held.key == record.key
                && *held.proof() == record.proof
        };
        kinds.records.find_or_add(share, is_equal, || Arc::new(StoredRecord::decoded(record, bytes, share)))
    }

    pub(crate) fn intern_peer(&mut self, peer: Peer) -> Arc<Peer> {
        let Some(kinds) = &mut self.0 else { return Arc::new(peer) };
        kinds.peers.find_or_add(peer.id.0 ^ peer.nonce, |held| *held == peer, || Arc::new(peer))
    }

    /// Replaces the records of the owner `id` by an equal set that other nodes hold, if there is one.
    pub(super) fn intern_owner(&mut self, id: NodeId, owned: &mut Arc<OwnerRecords>) {
        if let Some(kinds) = self.0.as_mut()
            && owned.is_worth_sharing()
        {
            let hash = id.0 ^ owned.totals().sum ^ u64::from(owned.is_counted);
            *owned = kinds.owners.find_or_add(hash, |held| held.is_same_as(owned), || Arc::clone(owned));
        }
    }
}

impl<T> Interned<T> {
    fn find_or_add(&mut self, hash: u64, is_equal: impl Fn(&T) -> bool, new: impl FnOnce() -> Arc<T>) -> Arc<T> {
        if let Some(held) = self.values.get(&hash).filter(|held| is_equal(held)) {
            return Arc::clone(held);
        }
        if self.values.len() > 2 * self.cleaned_len + CLEANUP_AFTER {
            self.values.retain(|_, held| Arc::strong_count(held) > 1);
            self.cleaned_len = self.values.len();
        }
        let held = new();
        self.values.insert(hash, Arc::clone(&held));
        held
    }
}

impl<T> Default for Interned<T> {
    fn default() -> Self {
        Self { values: Default::default(), cleaned_len: 0 }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::records::{Owner, Version};
    use crate::wire::{Proof, RecordBody};

    fn bytes(number: u64) -> Bytes {
        Bytes::copy_from_slice(&number.to_le_bytes())
    }

    fn live(pool: &mut Interner, key: &str, version: Version, number: u64, share: u64) -> Arc<StoredRecord> {
        let (owner, bytes) = (Owner { id: NodeId(1), epoch: 1 }, bytes(number));
        let body = RecordBody::Live(bytes.clone());
        pool.intern(
            &Record { owner, key: key.into(), version, superseded: 0, body, proof: Proof::default() },
            &bytes,
            share,
        )
    }

    #[test]
    fn equal_records_are_held_once_and_others_are_not_mixed_up() {
        let mut pool = Interner::sharing();
        let first = live(&mut pool, "a", 1, 1, 7);
        assert!(Arc::ptr_eq(&first, &live(&mut pool, "a", 1, 1, 7)));
        // These records differ, although their fingerprint values are equal by chance.
        for (key, version, number) in [("b", 1, 1), ("a", 2, 1), ("a", 1, 2)] {
            let other = live(&mut pool, key, version, number, 7);
            assert_eq!((other.key.as_str(), other.version), (key, version));
            assert!(matches!(&other.body, StoredBody::Live { bytes: known, .. } if **known == *bytes(number)));
        }
    }

    #[test]
    fn unused_records_are_dropped() {
        let mut pool = Interner::sharing();
        let kept = live(&mut pool, "kept", 1, 0, 0);
        for share in 1..=20 * CLEANUP_AFTER as u64 {
            live(&mut pool, "a", share, share, share);
            assert!(pool.len() <= 2 * CLEANUP_AFTER, "{}", pool.len());
        }
        assert!(Arc::ptr_eq(&kept, &live(&mut pool, "kept", 1, 0, 0)));
    }

    #[test]
    fn a_pool_that_does_not_share_keeps_nothing() {
        let mut pool = Interner::default();
        let held = live(&mut pool, "a", 1, 1, 7);
        assert!(pool.is_empty() && !pool.is_sharing());
        assert_eq!(Arc::strong_count(&held), 1);
    }
}
