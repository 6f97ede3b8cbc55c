//! Backlogs: a rumor shows that this member lacks bulk of an owner, so it fetches the records over a stream.
//!
//! It asks the member that sent the rumor along the gossip tree, so an owner serves four members however many there
//! are. That member may still be fetching the records itself, and is then asked again. One request is open at a time,
//! for all backlogs together, so each record arrives once.

use std::time::Duration;

use super::exchange::{next_round, remaining_wants};
use super::open_requests::OpenRequest;
use crate::effect::Outbox;
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::records::batch::BULK_MIN;
use crate::records::table::RecordTable;
use crate::records::{Owner, Version};
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{Delta, DeltaRequest};

/// The pause after each fetch. The sources take turns, so each level of the gossip tree may cost one for each owner.
const FETCH_AGAIN_AFTER: Duration = Duration::from_millis(50);

/// A backlog that does not shrink for this long is left to anti-entropy. One that was fetched is remembered for as
/// long, because the last batch of a burst may leave only a small gap.
const PROGRESS_WITHIN: Duration = Duration::from_secs(3);

/// While other backlogs shrink, one may stand still for this long. The members are then busy with those, and its source
/// may not have reached it yet. Anti-entropy would add connections and second copies to their load.
const PROGRESS_AMONG_OTHERS_WITHIN: Duration = Duration::from_secs(15);

/// For how long rumors cause no fetch after a backlog was left to anti-entropy.
const GIVEN_UP_FOR: Duration = Duration::from_secs(30);

/// Limit on the owners in one request. The others are in the next ones.
const OWNERS_PER_FETCH_MAX: usize = 64;

/// The backlogs of this member, at most one for each known member.
#[derive(Debug)]
pub(in crate::node) struct Backlogs {
    by_owner: SortedMap<NodeId, Backlog>,
    /// The owner whose source was asked last. The sources take turns.
    turn: NodeId,
    /// Whether records may be missing that no request was sent for.
    is_pending: bool,
    is_fetching: bool,
    not_before: Time,
    /// When any backlog shrank last.
    progress_at: Option<Time>,
}

#[derive(Debug)]
struct Backlog {
    owner: Owner,
    /// The highest version that a rumor had.
    version: Version,
    /// The member to fetch from.
    source: NodeId,
    progress_at: Time,
    is_given_up: bool,
}

impl Backlog {
    /// The request for what is still missing; `None` if nothing is, or this start of the owner is over.
    fn want(&self, table: &RecordTable) -> Option<DeltaRequest> {
        let Owner { id, epoch } = self.owner;
        let digest = table.digest(id, 0).filter(|digest| digest.owner == self.owner)?;
        (digest.watermark < self.version).then_some(DeltaRequest { id, epoch, since: digest.watermark, whole: false })
    }
}

impl Backlogs {
    pub(super) const fn new(now: Time) -> Self {
        Self {
            by_owner: SortedMap::new(),
            turn: NodeId(0),
            is_pending: false,
            is_fetching: false,
            not_before: now,
            progress_at: None,
        }
    }

    /// When [`Node::fetch_backlogs`] must be called next.
    pub(super) fn next_wake(&self) -> Option<Time> {
        (self.is_pending && !self.is_fetching).then_some(self.not_before)
    }

    /// Whether records of an owner are being fetched as a backlog. Anti-entropy would bring a second copy of them.
    pub(in crate::node) fn covers(&self, id: NodeId, table: &RecordTable) -> bool {
        self.by_owner.get(&id).is_some_and(|backlog| !backlog.is_given_up && backlog.want(table).is_some())
    }

    /// Whether an owner is in a burst of changes, or was a moment ago.
    pub(super) fn is_in_burst(&self, id: NodeId) -> bool {
        self.by_owner.get(&id).is_some_and(|backlog| !backlog.is_given_up)
    }

    /// Whether this member has fetched bulk a moment ago.
    fn are_shrinking(&self, now: Time) -> bool {
        self.progress_at.is_some_and(|at| now.since(at) < PROGRESS_WITHIN)
    }

    /// Removes the backlogs that were fetched or given up a while ago.
    pub(in crate::node) fn remove_old(&mut self, now: Time, table: &RecordTable) {
        self.by_owner.retain(|_, backlog| match backlog.want(table) {
            Some(_) => !backlog.is_given_up || now.since(backlog.progress_at) < GIVEN_UP_FOR,
            None => now.since(backlog.progress_at) < PROGRESS_WITHIN,
        });
    }

    /// The requests for all backlogs, beginning with the one whose turn it is.
    fn wants(&self, table: &RecordTable) -> Vec<DeltaRequest> {
        let open = self.by_owner.values().filter(|backlog| !backlog.is_given_up);
        let mut wants: Vec<_> = open.filter_map(|backlog| backlog.want(table)).collect();
        let first = wants.partition_point(|want| want.id <= self.turn);
        wants.rotate_left(first);
        wants
    }

    /// Ends a fetch from the member `asked`. The backlogs with that source are fetched from `next` from now on.
    fn end_fetch(&mut self, now: Time, asked: NodeId, next: NodeId) {
        let patience = if self.are_shrinking(now) { PROGRESS_AMONG_OTHERS_WITHIN } else { PROGRESS_WITHIN };
        for backlog in self.by_owner.values_mut().filter(|backlog| backlog.source == asked) {
            backlog.is_given_up |= now.since(backlog.progress_at) >= patience;
            backlog.source = next;
        }
        self.is_fetching = false;
        self.not_before = now + FETCH_AGAIN_AFTER;
    }
}

impl Node {
    /// Notes a backlog if records are missing below the rumor `(owner, version)`, which was just stored. `until` is 0
    /// if `sender` sent the rumor beside the gossip tree.
    pub(in crate::node) fn note_backlog(
        &mut self,
        now: Time,
        (owner, version): (Owner, Version),
        sender: NodeId,
        until: u64,
    ) {
        let missing = self.table.missing_up_to(owner, version);
        if missing == 0 || owner.id == self.config.id {
            return;
        }
        let new = Backlog { owner, version, source: sender, progress_at: now, is_given_up: false };
        match self.records.backlogs.by_owner.get_mut(&owner.id) {
            Some(backlog) if backlog.want(&self.table).is_none() => *backlog = new,
            Some(backlog) if backlog.is_given_up => return,
            Some(backlog) => {
                backlog.version = backlog.version.max(version);
                if until != 0 {
                    backlog.source = sender;
                }
            }
            None if missing < BULK_MIN => return,
            None => drop(self.records.backlogs.by_owner.insert(owner.id, new)),
        }
        self.records.backlogs.is_pending = true;
    }

    /// Requests the records of the backlogs, if that is due.
    pub(in crate::node) fn fetch_backlogs(&mut self, now: Time, out: &mut Outbox) {
        if self.records.backlogs.next_wake().is_none_or(|at| now < at) {
            return;
        }
        let mut want = self.records.backlogs.wants(&self.table);
        self.records.backlogs.is_pending = !want.is_empty();
        if want.is_empty() {
            return;
        }
        self.records.backlogs.not_before = now + FETCH_AGAIN_AFTER;
        let requested = self.records.requests.wanted_owners();
        want.retain(|want| !requested.contains(&want.id));
        want.truncate(OWNERS_PER_FETCH_MAX);
        if self.records.requests.is_pulling() {
            return;
        }
        let Some(first) = want.first() else { return };
        self.records.backlogs.turn = first.id;
        if let Some(with) = self.backlog_source(first.id) {
            self.request_backlogs(with, want, 0, out);
        }
    }

    /// The member to fetch the backlog of `owner` from. Any other one replaces a source that is unreachable.
    fn backlog_source(&mut self, owner: NodeId) -> Option<Peer> {
        let source = self.records.backlogs.by_owner.get(&owner)?.source;
        let with = if self.roster.is_reachable(source) { self.present(source) } else { self.any_member() }?;
        self.records.backlogs.by_owner.get_mut(&owner)?.source = with.id;
        Some(with)
    }

    fn request_backlogs(&mut self, with: Peer, want: Vec<DeltaRequest>, rounds: u16, out: &mut Outbox) {
        let ask = self.ask_for(&want);
        self.records.backlogs.is_fetching =
            self.send_request(with, &ask, OpenRequest::Backlog { with, want, rounds }, out);
    }

    /// Stores the answer to the request for `asked`, and requests what did not fit into it.
    pub(super) fn on_backlog_page(
        &mut self,
        now: Time,
        with: Peer,
        asked: &[DeltaRequest],
        rounds: u16,
        deltas: Vec<Delta>,
        out: &mut Outbox,
    ) {
        let rest = remaining_wants(asked, &deltas);
        let mut brought = false;
        for delta in deltas {
            brought |= self.take_backlog_delta(now, delta, with, out);
        }
        self.records.backlogs.is_fetching = false;
        if let Some(rounds) = next_round(rounds, brought)
            && !rest.is_empty()
        {
            self.request_backlogs(with, rest, rounds, out);
        }
        if !self.records.backlogs.is_fetching {
            self.records.backlogs.end_fetch(now, with.id, with.id);
        }
    }

    /// Returns whether any record was new.
    fn take_backlog_delta(&mut self, now: Time, delta: Delta, from: Peer, out: &mut Outbox) -> bool {
        let id = delta.owner.id;
        let watermark = |table: &RecordTable| table.digest(id, 0).map(|digest| digest.watermark);
        let before = watermark(&self.table);
        let limited = self.counters.records_limited;
        let brought = self.take_delta(now, delta, None, from, out);
        if let Some(backlog) = self.records.backlogs.by_owner.get_mut(&id) {
            if watermark(&self.table) > before {
                backlog.progress_at = now;
                self.records.backlogs.progress_at = Some(now);
            }
            // Records that exceed a limit would be fetched and dropped again and again.
            backlog.is_given_up |= self.counters.records_limited > limited;
        }
        brought
    }

    /// Turns to another member, because `with` is overloaded or gone.
    pub(super) fn on_backlog_failure(&mut self, now: Time, with: Peer) {
        self.counters.anti_entropy_exchanges_failed += 1;
        let next = self.any_member().unwrap_or(with);
        self.records.backlogs.end_fetch(now, with.id, next.id);
    }
}
