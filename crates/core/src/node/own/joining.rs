//! Joining: fetches all records from a member that is ready, or finds out that this member is the first of its cluster.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use rand::RngExt;

use crate::effect::{Event, Fatal, Outbox, StreamFailure, Warning};
use crate::membership::join::PresentMembers;
use crate::membership::roster::{Roster, RosterEntry};
use crate::membership::{MemberState, NodeId, Peer};
use crate::node::Node;
use crate::node::records::open_requests::OpenRequest;
use crate::records::anti_entropy::{DELTA_BYTES_MAX, PAGE_BYTES_MAX};
use crate::records::table::BUCKETS;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{Delta, DeltaRequest, FrameRequest};

/// How long after a failed attempt to fetch all records the next one begins.
const PULL_AGAIN_AFTER: Duration = Duration::from_millis(150);

/// That time doubles after this many failures in a row. A busy seed refuses a few attempts in any large start.
const FAILED_PULLS_PER_DOUBLING: u32 = 16;
/// How often that time doubles at most.
const PULL_DOUBLINGS_MAX: u32 = 3;

/// How often a joining member fetches all records from members that are themselves joining, before it treats what it
/// got as complete.
const PULLS_FROM_JOINING_MAX: u32 = 4;

/// The same limit while a reachable member has failed to answer. That member may be ready, and only busy.
const PULLS_BESIDE_BUSY_MAX: u32 = 20;

/// How many random members are asked for the next page. Then every second attempt goes to the last source.
const RANDOM_SOURCES_FIRST: u32 = 3;

/// After this many attempts to get the next page, the pull begins again.
const PAGE_ATTEMPTS_MAX: u32 = 32;

/// No owner is behind this id, so the page that begins there only tells whether its sender is ready.
const BEHIND_ALL_OWNERS: NodeId = NodeId(u64::MAX);

/// If a large page takes longer, the link is slow. The other records then come in requests of an eighth of that size.
const SLOW_PAGE_AFTER: Duration = Duration::from_secs(2);

/// How long a member without seeds looks for the members that it remembers, before it takes itself to be the first of
/// its cluster.
const REMEMBERED_SEARCH: Duration = Duration::from_secs(1);

/// Longest wait for the answer of a member with the same name. One question ends sooner, but the address of a lost seed
/// is asked again and again.
const NAMESAKE_WAIT_MAX: Duration = Duration::from_secs(6);

/// After this many rounds of asking all seeds without an answer, the operator is warned.
const SEED_ROUNDS_BEFORE_WARNING: u32 = 6;

/// How far a pull of several pages has come. Any member that is ready can send the next page.
#[derive(Debug)]
struct PullProgress {
    /// The owner behind which the next page begins.
    after: NodeId,
    /// The records that did not fit into the pages so far.
    rest: Vec<DeltaRequest>,
    /// The member that sent the last page. It was ready.
    source: Peer,
    /// The attempts to get the next page from another member.
    attempts: u32,
}

/// How far this member has come with joining.
#[derive(Debug)]
pub(in crate::node) struct Joining {
    /// Whether this member must still fetch all records from another one. It asks no earlier than `pull_at`.
    needs_pull: bool,
    pull_at: Time,
    /// Members to fetch all records from, beginning with the last one in the list. That is the seed that answered,
    /// because it knows most while many members join. The others are members that the seed named, in case the seed is
    /// overloaded. A request also tells them about this member. If they first heard of it through gossip, they would
    /// have to ask who it is.
    pull_candidates: Vec<Peer>,
    progress: Option<PullProgress>,
    /// When the last page was requested.
    asked_at: Time,
    /// How many requests for a page have failed in a row.
    failed_pulls: u32,
    is_link_slow: bool,
    /// Where the pages begin that the last request has left out, because the link is slow.
    skipped_pages: Option<Option<NodeId>>,
    /// How often records were fetched from a member that was itself still joining.
    pulls_from_joining: u32,
    /// The first member that has failed to answer a pull, and has not said since that it is joining.
    busy_source: Option<Peer>,
    /// Whether this member expects others, and has never fetched all records. It may be ready, if it started alone.
    lacks_records: bool,
    /// What the view was last told of `lacks_records`.
    is_lack_reported: bool,
    /// Whether the program no longer waits for a seed.
    may_start_alone: bool,
    /// When this member has joined. It is also ready, unless a member with the same name may still answer.
    joined_at: Option<Time>,
    ready_at: Option<Time>,
    /// Members with the same name as this one, and whether they had it when this one joined.
    namesakes: SortedMap<NodeId, bool>,
    /// Whether the operator was warned that no seed answers.
    has_warned: bool,
}

impl Joining {
    pub(super) const fn new(now: Time) -> Self {
        Self {
            needs_pull: true,
            pull_at: now,
            pull_candidates: Vec::new(),
            progress: None,
            asked_at: now,
            failed_pulls: 0,
            is_link_slow: false,
            skipped_pages: None,
            pulls_from_joining: 0,
            busy_source: None,
            lacks_records: true,
            is_lack_reported: false,
            may_start_alone: false,
            joined_at: None,
            ready_at: None,
            namesakes: SortedMap::new(),
            has_warned: false,
        }
    }

    pub(in crate::node) const fn is_ready(&self) -> bool {
        self.ready_at.is_some()
    }

    /// When this member became ready; `None` while it is joining.
    pub(in crate::node) const fn ready_at(&self) -> Option<Time> {
        self.ready_at
    }

    /// Whether this member must still fetch all records from another one.
    pub(in crate::node) const fn needs_pull(&self) -> bool {
        self.needs_pull
    }

    /// Whether this member has fetched all records, or is the first of its cluster.
    pub(in crate::node) const fn has_met_cluster(&self) -> bool {
        !self.lacks_records
    }

    /// Makes this member fetch all records from one of `candidates`, beginning with the last.
    pub(in crate::node) fn pull_from_any(&mut self, now: Time, candidates: Vec<Peer>) {
        self.needs_pull = true;
        self.pull_at = now;
        self.pull_candidates = candidates;
        self.progress = None;
    }

    /// Whether this member lacks the records of its cluster, if that has changed since the last call.
    pub(in crate::node) fn take_lack_of_records(&mut self) -> Option<bool> {
        (std::mem::replace(&mut self.is_lack_reported, self.lacks_records) != self.lacks_records)
            .then_some(self.lacks_records)
    }

    /// Notes how long a page has taken. A sender that gives up on a slow answer ends its stream, as for a refusal.
    pub(in crate::node) fn note_page(&mut self, now: Time, result: &Result<Bytes, StreamFailure>) {
        self.failed_pulls = if result.is_ok() { 0 } else { self.failed_pulls.saturating_add(1) };
        let may_be_large = match result {
            Ok(page) => page.len() > 2 * PAGE_BYTES_MAX,
            Err(failure) => *failure == StreamFailure::Refused,
        };
        self.is_link_slow |= may_be_large && now.since(self.asked_at) > SLOW_PAGE_AFTER;
    }

    fn end_pull(&mut self) {
        self.is_link_slow = false;
        self.pulls_from_joining = 0;
        self.needs_pull = false;
        self.lacks_records = false;
        self.busy_source = None;
        self.pull_candidates.clear();
        self.progress = None;
    }

    /// Notes that another member has the name of this one.
    pub(in crate::node) fn add_namesake(&mut self, id: NodeId) {
        self.namesakes.entry(id).or_insert(self.ready_at.is_none());
    }

    /// Notes that another member is gone, or does not have the name of this one.
    pub(in crate::node) fn remove_namesake(&mut self, id: NodeId) {
        self.namesakes.remove(&id);
    }

    /// Becomes ready. From now on, a member with the same name that answers only causes a warning, and does not stop
    /// this one.
    fn become_ready(&mut self, now: Time) {
        self.ready_at = Some(now);
        self.namesakes.values_mut().for_each(|was_first| *was_first = false);
    }
}

/// Tells the search for members which ones are present.
pub(in crate::node) struct KnownMembers<'a> {
    pub(in crate::node) roster: &'a Roster,
    /// A member that is cut off suspects no further member, so it may hold a seed as reachable that has restarted.
    pub(in crate::node) is_cut_off: bool,
}

impl PresentMembers for KnownMembers<'_> {
    fn connected_len(&self) -> u32 {
        if self.is_cut_off { 1 } else { self.roster.reachable_len() as u32 + 1 }
    }

    fn is_present_at(&self, addr: SocketAddr) -> bool {
        self.roster.is_present_at(addr)
    }

    fn is_reached_at(&self, addr: SocketAddr) -> bool {
        let is_reachable = |id| self.roster.get(id).is_some_and(|entry| entry.state == MemberState::Reachable);
        !self.is_cut_off && self.roster.at(addr).any(is_reachable)
    }

    fn revision(&self) -> u64 {
        self.roster.revision()
    }
}

impl Node {
    /// When to ask a member for all its records; `None` if that is not needed now. Only one of these requests is open
    /// at a time: on an overloaded machine, more requests would only lead to more answers that come too late.
    pub(in crate::node) fn next_pull(&self) -> Option<Time> {
        let may_pull = || self.roster.present_len() > 0 && !self.records.requests.is_pulling();
        (self.own.joining.needs_pull && may_pull()).then_some(self.own.joining.pull_at)
    }

    pub(in crate::node) fn pull_if_needed(&mut self, now: Time, out: &mut Outbox) {
        if self.next_pull().is_none_or(|at| now < at) {
            return;
        }
        if let Some(progress) =
            self.own.joining.progress.take().filter(|progress| progress.attempts < PAGE_ATTEMPTS_MAX)
        {
            self.resume_pull(now, progress, out);
        } else if let Some(with) = self.own.joining.pull_candidates.pop().or_else(|| self.any_member()) {
            self.pull_from(now, with, out);
        }
    }

    /// Asks a random member for the next page. While many members join, few are ready, so the last source is asked too.
    fn resume_pull(&mut self, now: Time, progress: PullProgress, out: &mut Outbox) {
        let is_random = progress.attempts < RANDOM_SOURCES_FIRST || progress.attempts.is_multiple_of(2);
        // A random member might give old records, and the parts of a signed set must have one source.
        let is_random = is_random && !self.is_strict();
        let with = is_random.then(|| self.any_member()).flatten().unwrap_or(progress.source);
        self.pull_later(now);
        self.ask_for_page(with, Some(progress.after), progress.rest.clone(), out);
        self.own.joining.progress = Some(PullProgress { attempts: progress.attempts + 1, ..progress });
    }

    pub(in crate::node) fn pull_from(&mut self, now: Time, with: Peer, out: &mut Outbox) {
        self.pull_later(now);
        self.ask_for_page(with, None, Vec::new(), out);
    }

    /// Schedules the next attempt to fetch all records. The time is random, because members that were refused while
    /// many joined must not return all at once.
    pub(super) fn pull_later(&mut self, now: Time) {
        let doublings = PULL_DOUBLINGS_MAX.min(self.own.joining.failed_pulls / FAILED_PULLS_PER_DOUBLING);
        self.own.joining.pull_at = now + (PULL_AGAIN_AFTER * (1 << doublings)).mul_f64(self.rng.random_range(0.5..1.5));
    }

    pub(in crate::node) fn on_pull_failure(&mut self, now: Time, with: Peer) {
        self.own.joining.busy_source = self.busy_source().or(Some(with));
        self.pull_later(now);
    }

    fn busy_source(&self) -> Option<Peer> {
        let is_reachable =
            |peer: &Peer| self.roster.get(peer.id).is_some_and(|entry| entry.state == MemberState::Reachable);
        self.own.joining.busy_source.filter(is_reachable)
    }

    /// Whether a joining member may take the pages of this one for complete. One that started alone has all there is
    /// while it knows only the asker.
    pub(in crate::node) fn has_all_records(&self) -> bool {
        self.is_ready() && (!self.own.joining.lacks_records || self.roster.present_len() <= 1)
    }

    fn ask_for_page(&mut self, with: Peer, after: Option<NodeId>, rest: Vec<DeltaRequest>, out: &mut Outbox) {
        self.own.joining.asked_at = self.clock.now();
        // On a slow link, an empty page tells whether its sender is ready, and the owners of the others are then
        // listed.
        self.own.joining.skipped_pages =
            (self.own.joining.is_link_slow && after != Some(BEHIND_ALL_OWNERS)).then_some(after);
        let after = self.own.joining.skipped_pages.map_or(after, |_| Some(BEHIND_ALL_OWNERS));
        let owner = self.owner();
        // A member that was alone asks its first joiner, which is already fetching these records.
        // So it sends few of them, and only once.
        let own_bytes_max = if self.is_ready() { PAGE_BYTES_MAX } else { DELTA_BYTES_MAX };
        let is_repeated = self.is_ready() && self.own.joining.pulls_from_joining > 0;
        let is_first = after.is_none() && !is_repeated;
        let own = is_first.then(|| self.table.delta(owner.id, owner.epoch, 0, true, own_bytes_max)).flatten();
        let ask = FrameRequest::Pull { asker: self.peer(), after, own: own.into_iter().collect() };
        self.send_request(with, &ask, OpenRequest::Pull { with, rest }, out);
    }

    /// Requests the records that `rest` lists in place of pages. If `with` is ready, others can go on from there.
    pub(in crate::node) fn pull_listed_owners(
        &mut self,
        now: Time,
        with: Peer,
        is_ready: bool,
        rest: Vec<DeltaRequest>,
        out: &mut Outbox,
    ) {
        let progress = || PullProgress { after: BEHIND_ALL_OWNERS, rest: rest.clone(), source: with, attempts: 0 };
        self.own.joining.progress = is_ready.then(progress);
        self.pull_rest(now, with, rest, Some(0), out);
    }

    /// Stores the records of a page, or some that did not fit into one. They are not passed on, because the other
    /// members have them. Returns whether any record was new.
    pub(in crate::node) fn take_page(&mut self, now: Time, with: Peer, deltas: Vec<Delta>, out: &mut Outbox) -> bool {
        let mut brought = false;
        for delta in deltas {
            brought |= self.take_delta(now, delta, None, with, out);
        }
        brought
    }

    /// Goes on fetching all records when a page has arrived. Requests the next page, which begins behind the owner
    /// `after`. After the last page, requests what did not fit into the pages. `is_ready` if the member that sent the
    /// page was ready.
    pub(in crate::node) fn after_page(
        &mut self,
        now: Time,
        with: Peer,
        is_ready: bool,
        rest: Vec<DeltaRequest>,
        after: Option<NodeId>,
        out: &mut Outbox,
    ) {
        let is_resumed = self.own.joining.progress.is_some();
        if is_resumed && !is_ready {
            return self.pull_later(now);
        }
        if let Some(after) = after {
            let progress = is_ready.then(|| PullProgress { after, rest: rest.clone(), source: with, attempts: 0 });
            match progress {
                // The first page, with the members, usually comes from a seed. The others come from a random member.
                Some(progress) if !is_resumed => self.resume_pull(now, progress, out),
                _ => {
                    self.own.joining.progress = progress;
                    self.ask_for_page(with, Some(after), rest, out);
                }
            }
            return;
        }
        self.own.joining.busy_source = self.busy_source().filter(|busy| busy.id != with.id);
        let pulls_max = self.own.joining.busy_source.map_or(PULLS_FROM_JOINING_MAX, |_| PULLS_BESIDE_BUSY_MAX);
        if !is_ready && self.own.joining.pulls_from_joining < pulls_max {
            // The member that sent the page is itself joining, and may know no more than this one. Another member may
            // know everything.
            self.own.joining.pulls_from_joining += 1;
            if self.own.joining.pulls_from_joining > PULLS_FROM_JOINING_MAX {
                self.own.joining.pull_candidates.extend(self.own.joining.busy_source);
            }
            self.pull_later(now);
            return;
        }
        if let Some(after) = self.own.joining.skipped_pages {
            // A comparison with nothing lists all members and owners.
            let ask = FrameRequest::Compare { asker: self.peer(), salt: 0, sums: vec![0; BUCKETS], members: 0 };
            self.send_request(with, &ask, OpenRequest::PullOwners { with, after, rest, is_ready }, out);
        } else if self.own.joining.is_link_slow {
            self.pull_listed_owners(now, with, is_ready, rest, out);
        } else {
            self.pull_rest(now, with, rest, Some(0), out);
        }
    }

    /// Requests the records that did not fit into the pages. Ends the pull if there are none, or `rounds` is `None`.
    pub(in crate::node) fn pull_rest(
        &mut self,
        now: Time,
        with: Peer,
        want: Vec<DeltaRequest>,
        rounds: Option<u16>,
        out: &mut Outbox,
    ) {
        let Some(rounds) = rounds.filter(|_| !want.is_empty()) else {
            self.own.joining.end_pull();
            self.await_agents_before_restart(now, out);
            self.announce_own_bulk(now);
            self.become_joined(out);
            return;
        };
        if let Some(progress) = &mut self.own.joining.progress {
            *progress = PullProgress { after: BEHIND_ALL_OWNERS, rest: want.clone(), source: with, attempts: 0 };
        }
        let ask = self.ask_for(&want);
        if !self.send_request(with, &ask, OpenRequest::PullRest { with, want, rounds }, out) {
            self.pull_later(now);
        }
    }

    /// Makes this member the first of its cluster, if there is no member to join and the configuration allows it. Warns
    /// the operator if no seed answers.
    pub(in crate::node) fn become_first(&mut self, now: Time, out: &mut Outbox) {
        if self.own.joining.may_start_alone {
            self.start_alone(out);
        }
        if self.own.joining.is_ready() || self.roster.present_len() > 0 {
            return;
        }
        let seeds = self.contacts.seeds().count();
        let tries = self.contacts.seed_rounds;
        let has_looked = !self.contacts.has_remembered() || self.clock.uptime(now) >= REMEMBERED_SEARCH;
        if seeds == 0 && !self.config.must_join && has_looked {
            if self.config.remembered.is_empty() {
                self.own.joining.end_pull();
            }
            self.become_joined(out);
        } else if seeds > 0 && tries >= SEED_ROUNDS_BEFORE_WARNING && !self.own.joining.has_warned {
            self.own.joining.has_warned = true;
            out.events.push(Event::Warning(Warning::NoSeedAnswers { seeds, tries }));
        }
    }

    /// Becomes ready without records of other members. The node fetches them once it knows a member. If it reaches one
    /// already, it has a part of the records, and stays joining until it has all or reaches no member.
    pub(in crate::node) fn start_alone(&mut self, out: &mut Outbox) {
        self.own.joining.may_start_alone = true;
        // A joining member publishes no failure, so a source that has died stays a suspect.
        let reaches_none = || self.roster.present().all(|entry| entry.state != MemberState::Reachable);
        if self.own.joining.joined_at.is_none() && (self.is_cut_off() || reaches_none()) {
            self.become_joined(out);
        }
    }

    /// Notes that the node has joined and fetched all records. It is ready as soon as no other member with the same
    /// name can still answer.
    fn become_joined(&mut self, out: &mut Outbox) {
        self.own.joining.joined_at.get_or_insert(self.clock.now());
        self.become_ready(out);
    }

    /// When this member has fetched all records, or has given that up. It may become ready only later.
    pub const fn joined_at(&self) -> Option<Time> {
        self.own.joining.joined_at
    }

    pub(in crate::node) fn become_ready(&mut self, out: &mut Outbox) {
        let Some(joined_at) = self.own.joining.joined_at else { return };
        if !self.own.joining.is_ready() && !self.awaits_namesake(joined_at) && !self.lacks_rules_of_seed() {
            self.own.joining.become_ready(self.clock.now());
            out.events.push(Event::Ready);
        }
    }

    fn awaits_namesake(&self, joined_at: Time) -> bool {
        let is_asked = |entry: &RosterEntry| entry.is_alive() && self.contacts.is_asking(entry.peer.addr);
        let may_answer = |id: &NodeId| self.roster.get(*id).is_some_and(is_asked);
        self.clock.now().since(joined_at) < NAMESAKE_WAIT_MAX && self.own.joining.namesakes.keys().any(may_answer)
    }

    /// Handles a live member with the name of this one. If it had the name before this member joined, this member
    /// stops. If both were present before they met, both go on, and this member warns its operator. Which one started
    /// first is not compared: their clocks may differ, and their nonces are random.
    pub(in crate::node) fn check_namesake(&mut self, now: Time, peer: &Peer, out: &mut Outbox) {
        let Some(&was_first) = self.own.joining.namesakes.get(&peer.id) else { return };
        let name = self.config.name.clone();
        let id = peer.id;
        let addr = peer.addr;
        if was_first {
            // Leave the cluster before stopping. The other members know this one already, and should not have to detect
            // that it is gone.
            self.leave(now, out);
            self.has_left = false;
            self.stop_with(Fatal::DuplicateName { name, id, addr }, out);
        } else {
            self.warn(now, addr, Warning::DuplicateName { name, id, addr }, out);
        }
    }
}
