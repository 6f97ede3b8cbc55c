//! Buckets of members, with which two members find the parts of their lists that differ.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::WireError;
use crate::membership::NodeId;

/// The members in a bucket, on average. A sum takes 5 bytes and a listed member 45, so the sums are 1.4 % of a list.
const MEMBERS_PER_BUCKET: usize = 8;

/// Limit on the buckets.
const BUCKETS_MAX: usize = 1_024;

/// For each bucket, the sum of the fingerprints of its present members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct MemberSums(Vec<u32>);

/// A choice of buckets.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct MemberBuckets {
    /// Into how many buckets the members are divided.
    count: u16,
    /// In ascending order.
    chosen: Vec<u16>,
}

impl MemberSums {
    /// Sums the fingerprints of `members` by bucket. The length `len` of the list decides the number of buckets.
    pub(crate) fn new(len: usize, members: impl Iterator<Item = (NodeId, u64)>) -> Self {
        Self::in_buckets((len / MEMBERS_PER_BUCKET).clamp(1, BUCKETS_MAX), members)
    }

    /// The buckets in which these members have another sum.
    pub(crate) fn compare(&self, members: impl Iterator<Item = (NodeId, u64)>) -> MemberBuckets {
        let count = self.0.len();
        let other = Self::in_buckets(count, members);
        let chosen = (0..count).filter(|at| self.0[*at] != other.0[*at]).map(|at| at as u16).collect();
        MemberBuckets { count: count as u16, chosen }
    }

    pub(super) fn check(&self) -> Result<(), WireError> {
        check_count(self.0.len())
    }

    fn in_buckets(count: usize, members: impl Iterator<Item = (NodeId, u64)>) -> Self {
        let mut sums = vec![0_u32; count];
        for (id, fingerprint) in members {
            let sum = &mut sums[bucket(id, count)];
            *sum = sum.wrapping_add(fingerprint as u32);
        }
        Self(sums)
    }
}

impl MemberBuckets {
    /// All members or none, which is how a request without buckets compares them.
    pub(crate) fn all_if(is_all: bool) -> Self {
        Self { count: 1, chosen: if is_all { vec![0] } else { Vec::new() } }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.chosen.is_empty()
    }

    pub(crate) fn contains(&self, id: NodeId) -> bool {
        self.chosen.binary_search(&(bucket(id, self.count.into()) as u16)).is_ok()
    }

    pub(super) fn check(&self) -> Result<(), WireError> {
        check_count(self.count.into())?;
        if self.chosen.is_sorted() { Ok(()) } else { Err(WireError::Invalid("order of buckets")) }
    }
}

fn bucket(id: NodeId, count: usize) -> usize {
    (xxh3_64(&id.0.to_le_bytes()) % count as u64) as usize
}

fn check_count(count: usize) -> Result<(), WireError> {
    if (1..=BUCKETS_MAX).contains(&count) { Ok(()) } else { Err(WireError::Invalid("number of buckets")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_differences_among_10000_members_choose_only_their_buckets() {
        let members = || (1..=10_000).map(|n| (NodeId(n), n));
        let sums = MemberSums::new(10_000, members());
        assert!(sums.compare(members()).is_empty());
        let differing = sums.compare(members().skip(2).chain([(NodeId(2), 7), (NodeId(10_001), 9)]));
        assert!([1, 2, 10_001].into_iter().all(|n| differing.contains(NodeId(n))));
        assert!(members().filter(|(id, _)| differing.contains(*id)).count() < 50);
    }

    #[test]
    fn no_buckets_or_too_many_are_an_error() {
        for count in [0, BUCKETS_MAX + 1] {
            assert!(MemberSums(vec![0; count]).check().is_err());
            assert!(MemberBuckets { count: count as u16, chosen: Vec::new() }.check().is_err());
        }
    }
}
