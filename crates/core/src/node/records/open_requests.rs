//! The open requests to other members, with what is needed to handle their answers.

use std::net::SocketAddr;

use crate::membership::{NodeId, Peer};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::wire::{DeltaRequest, Record};

/// Limit on open requests to other members. Beyond it, large records wait for anti-entropy.
pub const CONVERSATIONS_MAX: usize = 256;

/// An open request to another member, with what is needed to handle the answer.
#[derive(Debug)]
pub(in crate::node) enum OpenRequest {
    /// Fetches all records, page by page. `rest` lists those that did not fit into the pages.
    Pull { with: Peer, rest: Vec<DeltaRequest> },
    /// Takes the place of the pages behind the owner `after`, on a slow link: it only lists their owners.
    PullOwners { with: Peer, after: Option<NodeId>, rest: Vec<DeltaRequest>, is_ready: bool },
    /// Fetches the records that did not fit into the pages of a [`OpenRequest::Pull`].
    PullRest { with: Peer, want: Vec<DeltaRequest>, rounds: u16 },
    /// Compares the records of both members by their checksums, which depend on `salt`.
    Compare { with: Peer, salt: u64 },
    /// Exchanges the records that a comparison found different. `brought` says whether any of them was new to either
    /// side so far.
    Exchange { with: Peer, want: Vec<DeltaRequest>, rounds: u16, brought: bool },
    /// Fetches missing records from their owner, or from a member that may have them. Runs beside other anti-entropy.
    Repair { with: Peer, want: Vec<DeltaRequest>, rounds: u16 },
    /// Fetches bulk that a rumor has announced.
    Backlog { with: Peer, want: Vec<DeltaRequest>, rounds: u16 },
    /// Fetches the content of a large record.
    Content { record: Record, len: u32, hash: u64, until: Option<u64> },
    /// Exchanges credentials and rules.
    Introduce { with: Peer },
}

/// The open requests, each with the token that its answer will have.
#[derive(Default, Debug)]
pub(in crate::node) struct OpenRequests {
    by_token: SortedMap<u64, OpenRequest>,
    last_token: u64,
}

impl OpenRequests {
    pub(super) fn len(&self) -> usize {
        self.by_token.len()
    }

    pub(super) fn is_full(&self) -> bool {
        self.by_token.len() >= CONVERSATIONS_MAX
    }

    /// Adds a request, and returns its token.
    pub(super) fn add(&mut self, request: OpenRequest) -> u64 {
        self.last_token += 1;
        self.by_token.insert(self.last_token, request);
        self.last_token
    }

    /// Removes and returns the request that an answer belongs to.
    pub(super) fn take(&mut self, token: u64) -> Option<OpenRequest> {
        self.by_token.remove(&token)
    }

    /// Whether this member is fetching all records from another one.
    pub(in crate::node) fn is_pulling(&self) -> bool {
        use OpenRequest::{Pull, PullOwners, PullRest};
        self.by_token.values().any(|open| matches!(open, Pull { .. } | PullOwners { .. } | PullRest { .. }))
    }

    /// The addresses with which an introduction is under way.
    pub(in crate::node) fn introductions(&self) -> impl Iterator<Item = SocketAddr> {
        self.by_token.values().filter_map(|open| match open {
            OpenRequest::Introduce { with } => Some(with.addr),
            _ => None,
        })
    }

    /// Whether missing records are being fetched.
    pub(super) fn is_repairing(&self) -> bool {
        self.by_token.values().any(|open| matches!(open, OpenRequest::Repair { .. }))
    }

    /// The owners whose records anti-entropy is fetching.
    pub(in crate::node) fn wanted_owners(&self) -> SortedSet<NodeId> {
        let wants = self.by_token.values().flat_map(|open| match open {
            OpenRequest::Exchange { want, .. } | OpenRequest::Repair { want, .. } => want.as_slice(),
            _ => &[],
        });
        wants.map(|want| want.id).collect()
    }

    /// Whether the content of `wanted` is being fetched. That record has just arrived again, and `until` ends the part
    /// of the ring to which this member passes it on.
    pub(super) fn is_fetching(&mut self, wanted: &Record, until: Option<u64>) -> bool {
        for open in self.by_token.values_mut() {
            if let OpenRequest::Content { record, until: known, .. } = open
                && (record.owner, &record.key, record.version) == (wanted.owner, &wanted.key, wanted.version)
            {
                // If the record arrives along the gossip tree for the first time, this member must pass it on once it
                // has the content.
                if known.is_none_or(|known| known == 0) {
                    *known = until;
                }
                return true;
            }
        }
        false
    }
}
