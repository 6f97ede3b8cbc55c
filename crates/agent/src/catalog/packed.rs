//! Decodes instances in passing, so that their service stays packed in the view.

use std::sync::Arc;

use super::listing::ListedInstance;
use tidings_core::membership::MemberState;
use tidings_core::view::calls::{CallVerdict, judged};
use tidings_core::view::{PackedEntry, Service, ServiceInstance};

/// A private copy of an instance.
pub struct UnpackedCopy<'a> {
    pub packed: &'a PackedEntry,
    one: ServiceInstance,
    gets_calls: bool,
    /// Whether its weight is 0, and another instance with a weight gets calls. A list without weights leaves it out.
    pub is_outweighed: bool,
}

impl UnpackedCopy<'_> {
    pub const fn listed(&self) -> ListedInstance<'_> {
        ListedInstance { one: &self.one, gets_calls: self.gets_calls }
    }
}

/// Copies of such instances, in the order of [`listed`](super::listing::listed).
pub fn unpack(service: &Arc<Service>, is_such: impl Fn(&PackedEntry) -> bool) -> Vec<UnpackedCopy<'_>> {
    let mut all: Vec<_> = in_parts(service).filter(|placed| is_such(placed.one)).collect();
    all.sort_by_key(|placed| (!placed.one.is_healthy(), placed.one.instance.id(), placed.one.member.peer.id));
    all.iter().map(EntryInPart::unpack).collect()
}

/// Copies of all instances, one at a time, sorted by the name of their member and by their id.
pub fn unpack_by_member(service: &Arc<Service>) -> impl Iterator<Item = UnpackedCopy<'_>> {
    let mut all: Vec<_> = in_parts(service).collect();
    all.sort_by_key(|&EntryInPart { one, .. }| (&one.member.name, one.instance.id(), one.member.peer.id));
    all.into_iter().map(|placed| placed.unpack())
}

/// For each of two snapshots, copies of such instances that the other one lacks or lists differently.
pub fn unpack_differences(
    snapshots: [&Arc<Service>; 2],
    is_such: impl Fn(&PackedEntry) -> bool,
) -> [Vec<UnpackedCopy<'_>>; 2] {
    let [a, b] = snapshots.map(|service| in_parts(service).collect::<Vec<_>>());
    // Most changes touch one instance, so little is left to sort between the common start and the common end.
    let start = a.iter().zip(&b).take_while(|(a, b)| a.facts() == b.facts()).count();
    let (a, b) = (&a[start..], &b[start..]);
    let end = a.iter().rev().zip(b.iter().rev()).take_while(|(a, b)| a.facts() == b.facts()).count();
    let (a, b) = (&a[..a.len() - end], &b[..b.len() - end]);
    [(a, b), (b, a)].map(|(own, other)| {
        let mut other: Vec<_> = other.iter().map(EntryInPart::facts).collect();
        other.sort_unstable();
        let differing = own.iter().filter(|placed| other.binary_search(&placed.facts()).is_err());
        differing.filter(|placed| is_such(placed.one)).map(EntryInPart::unpack).collect()
    })
}

/// An instance, with the verdict within its namespace and group.
struct EntryInPart<'a> {
    one: &'a PackedEntry,
    verdict: CallVerdict,
    is_outweighed: bool,
}

impl<'a> EntryInPart<'a> {
    fn unpack(&self) -> UnpackedCopy<'a> {
        UnpackedCopy {
            packed: self.one,
            gets_calls: self.verdict.gets_calls(),
            is_outweighed: self.is_outweighed,
            one: self.one.unpack(),
        }
    }

    /// The record, and all else that decides how it is listed.
    fn facts(&self) -> (usize, MemberState, [bool; 4]) {
        let is_last_resort = self.verdict == CallVerdict::LastResort;
        let marks = [self.one.is_present, self.one.is_out_of_reach(), is_last_resort, self.is_outweighed];
        (self.one.instance.identity(), self.one.member.state, marks)
    }
}

fn in_parts(service: &Arc<Service>) -> impl Iterator<Item = EntryInPart<'_>> {
    service.parts().iter().flat_map(|part| {
        let has_weighted = judged(part).any(|(one, verdict)| verdict.gets_calls() && one.instance.has_weight());
        judged(part).map(move |(one, verdict)| {
            let is_outweighed = has_weighted && verdict.gets_calls() && !one.instance.has_weight();
            EntryInPart { one, verdict, is_outweighed }
        })
    })
}
