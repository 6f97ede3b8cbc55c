//! An interner through which the nodes of one process share equal records.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::stored::{StoredBody, StoredRecord};
use crate::wire::Record;

/// The interner drops unused records when it contains more than twice as many as the last cleanup left, plus this
/// number.
const CLEANUP_AFTER: usize = 1_024;

/// An interner for records: nodes of one process share equal records through it.
///
/// Without it, each of a thousand nodes in a simulator would store its own copy of every record. [`Interner::default`]
/// shares nothing, which is right for a process with a single node. The outputs of a node do not depend on the
/// interner.
#[derive(Debug, Default)]
pub struct Interner(Option<Box<InternedRecords>>);

#[derive(Debug, Default)]
struct InternedRecords {
    /// The records, by the value that they add to the fingerprint. Different records have different values, except by
    /// chance.
    records: BTreeMap<u64, Arc<StoredRecord>>,
    /// The number of records that the last cleanup left.
    cleaned_len: usize,
}

impl Interner {
    /// An interner that shares records. Lend it to each node: see [`crate::node::Node::handle_sharing`].
    pub fn sharing() -> Self {
        Self(Some(Box::default()))
    }

    /// The number of records in the interner, including unused ones that are not dropped yet.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |shelf| shelf.records.len())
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
        let Some(shelf) = &mut self.0 else { return Arc::new(StoredRecord::packed(record, bytes, share)) };
        if let Some(held) = shelf.records.get(&share) {
            let is_equal = matches!(&held.body, StoredBody::Live { bytes: known, .. } if **known == *bytes);
            let is_same =
                (held.version, held.superseded) == (record.version, record.superseded) && held.key == record.key;
            if is_equal && is_same && held.proof == record.proof {
                return Arc::clone(held);
            }
        }
        if shelf.records.len() > 2 * shelf.cleaned_len + CLEANUP_AFTER {
            shelf.records.retain(|_, held| Arc::strong_count(held) > 1);
            shelf.cleaned_len = shelf.records.len();
        }
        let held = Arc::new(StoredRecord::decoded(record, bytes, share));
        shelf.records.insert(share, Arc::clone(&held));
        held
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::membership::NodeId;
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
