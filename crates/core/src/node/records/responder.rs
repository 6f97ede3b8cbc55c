//! Answers the requests of other members from what this member knows.

use crate::membership::roster::{Roster, fingerprint_of};
use crate::membership::status_update::{Finding, MemberStatus};
use crate::membership::{Generation, MemberState, NodeId, Peer};
use crate::records::anti_entropy::{DELTA_BYTES_MAX, delta_bytes};
use crate::records::table::RecordTable;
use crate::records::{Key, Owner, Version};
use crate::sorted_map::SortedSet;
use crate::wire::{
    BodyRef, Delta, DeltaRequest, Differences, FRAME_BYTES_MAX, FrameResponse, ListedMember, ListedState, MemberBuckets,
};

/// Upper limit on the encoded size of a listed member: id, IPv6 address, generation, nonce and status.
const LISTED_BYTES_MAX: usize = 80;

/// Bytes in a page that are left for everything except its members and records.
const FRAME_SPARE: usize = 1_024;

const _: () = assert!(
    FRAME_SPARE
        + (crate::membership::roster::MEMBERS_MAX + 2) * LISTED_BYTES_MAX
        + crate::records::limits::RECORD_BYTES_MAX
        < FRAME_BYTES_MAX
);

/// The status of a member that was never reported as unreachable.
const NEVER_UNREACHABLE: ListedState =
    ListedState::Known { incarnation: 0, finding: Finding::Clear, by: NodeId(0), confirmations: 0 };

/// What this member knows, to answer the requests of other members.
pub(in crate::node) struct Responder<'a> {
    pub(super) me: Peer,
    pub(super) own_status: MemberStatus,
    pub(super) is_ready: bool,
    pub(super) roster: &'a Roster,
    pub(super) table: &'a RecordTable,
}

impl Responder<'_> {
    /// A page of all records, beginning behind the owner `after`. The first page also lists the members.
    pub(super) fn page(&self, asker: &Peer, after: Option<NodeId>) -> FrameResponse {
        let teller = self.me;
        let is_ready = self.is_ready;
        let mut members = if after.is_none() { self.members(|_| true) } else { Vec::new() };
        members.extend(self.later_start(asker).map(|peer| ListedMember { peer, state: NEVER_UNREACHABLE }));
        let mut deltas: Vec<Delta> = Vec::new();
        let mut room =
            DELTA_BYTES_MAX.min(FRAME_BYTES_MAX.saturating_sub(FRAME_SPARE + members.len() * LISTED_BYTES_MAX));
        let mut last = None;
        for owner in self.table.counted().filter(|owner| after.is_none_or(|after| owner.id > after)) {
            if room == 0 {
                return FrameResponse::Pulled { teller, is_ready, members, deltas, after: last };
            }
            if let Some(delta) = self.table.delta(owner.id, owner.epoch, 0, true, room) {
                room = if delta.more { 0 } else { room.saturating_sub(delta_bytes(&delta)) };
                deltas.push(delta);
            }
            last = Some(owner.id);
        }
        FrameResponse::Pulled { teller, is_ready, members, deltas, after: None }
    }

    /// A later start of the id of `asker`, if this member knows one. Members do not accept the earlier start, so
    /// `asker` must learn of the later one.
    fn later_start(&self, asker: &Peer) -> Option<Peer> {
        let known = self.roster.get(asker.id).map(|entry| *entry.peer).filter(|peer| peer.epoch() > asker.epoch());
        // A member that has left cannot return in the same epoch, not even in a later generation.
        let gone = self
            .roster
            .tombstone(asker.id)
            .filter(|gone| gone.renewals() == u16::MAX || gone.epoch() > asker.epoch())
            .filter(|gone| gone.epoch() >= asker.epoch())
            .map(|gone| Peer { generation: Generation::first(gone.epoch()), nonce: u64::MAX, ..*asker });
        known.into_iter().chain(gone).max_by_key(Peer::rank)
    }

    /// The members that `is_meant` selects from the roster and this member, each with its status.
    fn members(&self, is_meant: impl Fn(NodeId) -> bool) -> Vec<ListedMember> {
        let listed = |status: &MemberStatus| {
            let MemberStatus { incarnation, finding, by, confirmations, .. } = *status;
            ListedState::Known { incarnation, finding, by, confirmations }
        };
        let others = self.roster.iter().filter(|(id, _)| is_meant(*id)).map(|(_, entry)| match entry.state {
            MemberState::Left => (*entry.peer, ListedState::Left),
            _ => (*entry.peer, listed(&entry.status)),
        });
        let me = is_meant(self.me.id).then(|| (self.me, listed(&self.own_status)));
        others.chain(me).map(|(peer, state)| ListedMember { peer, state }).collect()
    }

    /// The known members in some buckets.
    pub(in crate::node) fn members_in(&self, buckets: &MemberBuckets) -> Vec<ListedMember> {
        if buckets.is_empty() { Vec::new() } else { self.members(|id| buckets.contains(id)) }
    }

    /// The present members, this one included, each with what it adds to the fingerprint.
    pub(super) fn member_fingerprints(&self) -> impl Iterator<Item = (NodeId, u64)> {
        let others = self.roster.present().map(|entry| (&*entry.peer, &entry.status));
        let all = others.chain([(&self.me, &self.own_status)]);
        all.map(|(peer, status)| (peer.id, fingerprint_of(peer, status.unreachable_incarnation())))
    }

    /// Compares the checksums `sums` of another member with those of this one, and lists the members in the buckets
    /// that differ.
    pub(super) fn differences(&self, salt: u64, sums: &[u64], member_buckets: MemberBuckets) -> Differences {
        let ours = self.table.salted_buckets(salt);
        let buckets: SortedSet<u8> = (0..=255).filter(|at| sums[usize::from(*at)] != ours[usize::from(*at)]).collect();
        let digests = self.table.digests(salt, |bucket| buckets.contains(&bucket));
        let members = self.members_in(&member_buckets);
        Differences { buckets: buckets.into_iter().collect(), digests, member_buckets, members }
    }

    /// The records that another member wants, as many as fit into `room` bytes.
    pub(super) fn deltas(&self, wants: &[DeltaRequest], mut room: usize) -> Vec<Delta> {
        let mut deltas = Vec::new();
        for want in wants {
            if room == 0 {
                break;
            }
            if let Some(delta) = self.table.delta(want.id, want.epoch, want.since, want.whole, room) {
                room = if delta.more { 0 } else { room.saturating_sub(delta_bytes(&delta)) };
                deltas.push(delta);
            }
        }
        deltas
    }

    /// The content of a large record, if this version of it is known.
    pub(super) fn content(&self, owner: Owner, key: &Key, version: Version) -> FrameResponse {
        match self.table.body(owner, key) {
            Some(((known, _), BodyRef::Live(bytes), _)) if known == version => {
                FrameResponse::Content { bytes: bytes.to_vec().into() }
            }
            _ => FrameResponse::Missing,
        }
    }
}
