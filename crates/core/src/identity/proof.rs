//! The proof of a record: the hash of its owner's whole set after that change, and the owner's signature.

use ring::digest::{Context, SHA256};

use super::{IdentityName, PublicKeys, Purpose, Signature, StartKeys};
use crate::records::{Key, Version};
use crate::sorted_map::SortedMap;
use crate::wire::{BodyRef, Proof, Record, RecordBody};

/// The first 192 bits of SHA-256. A forger needs a second preimage: a collision would help only the owner.
pub(crate) type ShortHash = [u8; 24];

/// The number of branches in the tree. It is about the root of the most records of an owner, so a change is cheap.
const BRANCHES: u64 = 128;

/// A hash tree of two levels over the live records of one owner.
#[derive(Default, Debug)]
pub(crate) struct SetHash(SortedMap<u64, Branch>);

#[derive(Default, Debug)]
struct Branch {
    versions: Vec<Version>,
    /// The hashes of the records, in order of their versions.
    leaves: Vec<ShortHash>,
    hash: Option<ShortHash>,
}

impl SetHash {
    /// Adds a record. A tombstone adds nothing.
    pub(crate) fn insert(&mut self, key: &Key, (version, superseded): (Version, u8), body: BodyRef<'_>) {
        if matches!(body, BodyRef::Live(_)) {
            let branch = self.0.entry(version % BRANCHES).or_default();
            let at = branch.versions.partition_point(|other| *other < version);
            branch.versions.insert(at, version);
            branch.leaves.insert(at, leaf(key, (version, superseded), body));
            branch.hash = None;
        }
    }

    pub(crate) fn remove(&mut self, version: Version) {
        let Some(branch) = self.0.get_mut(&(version % BRANCHES)) else { return };
        if let Ok(at) = branch.versions.binary_search(&version) {
            branch.versions.remove(at);
            branch.leaves.remove(at);
            branch.hash = None;
        }
    }

    pub(crate) fn root(&mut self) -> ShortHash {
        let branches = self.0.values_mut().filter(|branch| !branch.leaves.is_empty());
        let hash_of = |one: &mut Branch| *one.hash.get_or_insert_with(|| hash(&[b"b", one.leaves.as_flattened()]));
        hash(&[b"r", branches.map(hash_of).collect::<Vec<_>>().as_flattened()])
    }
}

/// Signs a record, after which its owner has the set with the hash `root`.
pub(crate) fn sign(keys: &StartKeys, signer: &IdentityName, record: &Record, root: &ShortHash) -> Proof {
    let content = signed_content(record, root).expect("an owner has the content of its records");
    Proof([root, keys.sign(Purpose::Record, signer, &content).bytes()].concat().into())
}

/// Whether `signer` has signed the record with these keys.
pub(crate) fn is_signed(keys: &PublicKeys, signer: &IdentityName, record: &Record) -> bool {
    let Some((root, signature)) = record.proof.0.split_first_chunk() else { return false };
    let parts = signed_content(record, root).zip(Signature::read(signature));
    parts.is_some_and(|(content, signature)| keys.has_signed(Purpose::Record, signer, &content, &signature))
}

/// The set hash that a record names.
pub(crate) fn root_of(record: &Record) -> Option<&ShortHash> {
    record.proof.0.first_chunk()
}

/// `None` if the content of the record has yet to be fetched.
pub(crate) fn body_of(record: &Record) -> Option<BodyRef<'_>> {
    match &record.body {
        RecordBody::Gone => Some(BodyRef::Gone),
        RecordBody::Live(bytes) => Some(BodyRef::Live(bytes)),
        RecordBody::Large { .. } => None,
    }
}

fn signed_content(record: &Record, root: &ShortHash) -> Option<Vec<u8>> {
    let leaf = leaf(&record.key, (record.version, record.superseded), body_of(record)?);
    Some([&record.owner.id.0.to_le_bytes()[..], &record.owner.epoch.to_le_bytes(), &leaf, root].concat())
}

fn leaf(key: &Key, (version, superseded): (Version, u8), body: BodyRef<'_>) -> ShortHash {
    let (kind, content) = match body {
        BodyRef::Live(bytes) => (b'l', bytes),
        BodyRef::Gone => (b'g', &[][..]),
    };
    let key = key.as_str().as_bytes();
    let [low, high, ..] = key.len().to_le_bytes();
    hash(&[&[kind, superseded, low, high], &version.to_le_bytes(), key, content])
}

pub(super) fn hash(parts: &[&[u8]]) -> ShortHash {
    let mut context = Context::new(&SHA256);
    parts.iter().for_each(|part| context.update(part));
    *context.finish().as_ref().first_chunk().expect("SHA-256 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set_of(versions: impl Iterator<Item = Version>) -> SetHash {
        let mut set = SetHash::default();
        versions.for_each(|version| set.insert(&"web".into(), (version, 0), BodyRef::Live(b"address")));
        set
    }

    #[test]
    fn the_hash_depends_on_the_set_and_not_on_its_history() {
        let mut set = set_of(1..300);
        for first in 1..300 {
            let before = set.root();
            assert_eq!(before, set_of((first..300).rev()).root());
            set.remove(first);
            assert_ne!(before, set.root());
        }
    }
}
