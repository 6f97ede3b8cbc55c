//! The core of one member: a state machine that takes what happens as inputs, and returns what is to be done.
//!
//! [`Node`] connects six groups of files. Each group has its state in one type, and the other groups see only those
//! fields and methods that it shares with them.
//!
//! - `own`: this member's id, its join, its records, its status and its drain
//! - `members`: other members that join, fail and leave; status updates, SWIM and partitions
//! - `records`: storing the records that arrive, gossip, and anti-entropy
//! - `reports`: what the program is told about members, instances and imports
//! - `messaging`: values, messages and queries
//! - `guard`: signing and checking, for a member with an identity
//!
//! `datagram` hands each section of a datagram to its group.

mod clock;
mod config;
mod datagram;
mod guard;
#[cfg(test)]
mod limit_tests;
mod limits;
mod members;
mod messaging;
mod output;
mod own;
mod preload;
mod queue_lengths;
mod records;
mod reports;

use std::net::SocketAddr;
use std::sync::Arc;

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use crate::counters::Counters;
use crate::detector::{Detector, DetectorMechanism};
use crate::effect::{Event, Fatal, Input, InputError, Outbox, Warning};
use crate::membership::join::Contacts;
use crate::membership::roster::{self, MEMBER_TOMBSTONE_KEPT, Roster};
use crate::membership::{MemberState, NodeId, Peer};
use crate::records::interner::Interner;
use crate::records::table::{RecordTable, TOMBSTONE_KEPT};
use crate::records::{Key, Owner, Version};
use crate::shared_sort::SharedSort as _;
use crate::time::Time;
use crate::wire::WIRE_OLDEST;

pub use self::output::{IdentityOutput, NodeOutput};
use clock::NodeClock;
pub use config::{Config, Tuning};
use guard::Guard;
pub use guard::{
    IdentityConfig, IdentityFigures, PARTIAL_SET_BYTES_MAX, RECORDS_PER_IDENTITY_MAX, RefusedRules, RenewalError,
};
#[cfg(feature = "hostile")]
pub use guard::{Liar, Lie};
use limits::InputLimits;
pub use limits::{CHANGES_AT_ONCE, CHANGES_PER_SECOND, HELLOS_PER_SECOND, REFUSALS_PER_SECOND};
use members::MembersState;
pub use members::forget::{DOWN_KEPT, FORGETS_MAX};
pub use members::measurement::{MEASURE_FOR_MAX, MEASURE_PROBES_PER_SECOND, MEASURED_MEMBERS_MAX, ProbeSeries};
pub use members::partition::{PAIR_HOLD, PARTITION_HOLD};
pub use members::pauses::PauseAllowance;
pub use members::status_updates::Reachability;
use messaging::Messaging;
use own::OwnState;
pub use own::drain::{NOTICE_REPEAT_MAX, NOTICES_AT_ONCE, OutgoingReceipt};
use own::joining::KnownMembers;
pub use own::peer::{EPOCHS_AHEAD_MAX, EPOCHS_TAKEN_MAX, NEW_IDS_AT_ONCE, NEW_IDS_PER_SECOND};
pub use own::records::{OWN_CHANGES_AT_ONCE, OWN_CHANGES_PER_SECOND, RESERVED_FOR_OWN_INSTANCES};
pub use preload::PreloadedMember;
pub use queue_lengths::QueueLengths;
use records::RecordsState;
pub use records::canary::CANARIES_MAX;
pub use records::exchange;
pub use records::gossip::LEAVE_MESSAGES_MAX;
pub use records::storing::{ORPHAN_BYTES_MAX, ORPHANS_MAX};
pub use records::survey::{ASK_AGAIN_AFTER, Agreement, SURVEYED_AT_ONCE};
use reports::Reports;
pub use reports::imports::ABANDONED_IMPORTS_KEPT;
pub use reports::restart::RESTART_WAIT_MAX;

/// How many of the addresses in [`Config::remembered`] get a Hello as soon as the node starts. The others get theirs
/// one after another.
const REMEMBERED_AT_ONCE: usize = 16;

/// To how many members each node should hold an idle connection. With one, a process whose only neighbour ends at the
/// same time would go unnoticed until the next probe.
pub const NEIGHBOURS: usize = 2;

/// Fingerprints and sizes of what a node knows. Nodes with equal digests have equal views.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ViewDigest {
    /// The fingerprint over live records.
    pub records: u64,
    /// The fingerprint over present members, and the incarnations of those that are unreachable.
    pub members: u64,
    /// The fingerprint over members that are not unreachable.
    pub reachable: u64,
    /// Number of present members (neither down nor left), this node included.
    pub live_members: usize,
    /// Number of live records of present members.
    pub live_records: usize,
}

/// The core of one member. These rules hold:
///
/// 1. Time never goes back.
/// 2. When [`handle`](Self::handle) returns, the outbox holds everything that is to be sent now.
/// 3. Call `handle(now, Input::Wake, ..)` no later than [`next_wake`](Self::next_wake). Earlier and additional calls
///    are harmless. Only `Wake` ends what has timed out. So a driver that was stalled should first pass in the
///    datagrams that have arrived.
/// 4. No input makes the node panic. An `Err` says whether anything changed.
/// 5. Equal seed and equal inputs give equal outputs.
#[derive(Debug)]
pub struct Node {
    config: Config,
    clock: NodeClock,
    rng: Xoshiro256PlusPlus,
    /// Whether this member has left, or stopped after a fatal error.
    has_left: bool,
    counters: Counters,
    limits: InputLimits,
    contacts: Contacts,
    roster: Roster,
    detector: Detector,
    table: RecordTable,

    // The state of each group of files.
    own: OwnState,
    members: MembersState,
    records: RecordsState,
    reports: Reports,
    messaging: Messaging,
    guard: Option<Box<Guard>>,
}

impl Node {
    /// Creates a node. Its first input should be [`Input::Wake`].
    pub fn new(config: Config, now: Time) -> Self {
        let own = OwnState::new(&config, now);
        let me = own.peer.me();
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(config.seed);
        let mut contacts = Contacts::new(config.addr, now);
        contacts.set_seeds(config.seeds.clone(), now);
        for addr in &config.remembered {
            contacts.remember(*addr, now);
        }
        // Do not swap the next two lines. Both draw from `rng`, so another order would change what follows from a seed.
        let detector = Detector::new(config.tuning.detector.clone(), now, &mut rng);
        let records = RecordsState::new(now, &mut rng);
        Self {
            clock: NodeClock::new(now),
            rng,
            has_left: false,
            counters: Counters::default(),
            limits: InputLimits::new(now),
            contacts,
            roster: Roster::new(me.id),
            detector,
            table: RecordTable::new(),
            own,
            members: MembersState::new(&me, config.seed, now),
            records,
            reports: Reports::new(),
            messaging: Messaging::new(now),
            guard: None,
            config,
        }
    }

    /// Handles what happened at `now`, and fills `out` with what is to be done.
    ///
    /// # Errors
    /// See [`InputError`], which says what changed. The outbox is complete even if there is an error.
    pub fn handle(&mut self, now: Time, input: Input<'_>, out: &mut Outbox) -> Result<(), InputError> {
        NodeOutput::only_outbox(out, |output| self.step(now, input, output))
    }

    /// Does the same as [`handle`](Self::handle), but returns all outputs of the node, and decodes no instance.
    ///
    /// # Errors
    /// See [`handle`](Self::handle).
    pub fn step(&mut self, now: Time, input: Input<'_>, output: &mut NodeOutput) -> Result<(), InputError> {
        if let Input::SetTags(tags) = &input
            && !self.clock.has_begun()
        {
            self.begin_with_tags(tags.clone());
        }
        self.as_one_input(now, output, |node, now, out| node.on_input(now, input, out))
    }

    fn on_input(&mut self, now: Time, input: Input<'_>, out: &mut Outbox) -> Result<(), InputError> {
        match input {
            Input::Wake => self.handle_timers(now, out),
            Input::Datagram { from, bytes } => self.on_datagram(now, from, bytes, out)?,
            Input::PortClosed(_) | Input::Doubt(_) if self.has_left => return Err(InputError::HasLeft),
            Input::PortClosed(addr) => self.on_port_closed(now, addr, out),
            Input::Doubt(id) => self.detector.doubt(now, id, &self.roster),
            Input::HostAnswered(id) => self.detector.on_host_answered(now, id, &self.roster),
            Input::Request { from, token, bytes } => self.on_request(now, from, token, &bytes, out)?,
            Input::Response { token, result } => self.on_response(now, token, result, out)?,
            Input::Register(instance) => self.register(now, &instance, out)?,
            Input::Withdraw(key) => self.withdraw(now, &key, out)?,
            Input::Seeds { addrs, are_all } => {
                self.config.must_join = !are_all;
                self.contacts.set_seeds(addrs, now);
            }
            Input::ChangeAddress(addr) => self.change_address(now, addr, out)?,
            Input::Forget(id) => self.forget(now, id, out)?,
            Input::ForceForget(id) => self.force_forget(now, id, out)?,
            Input::Survey => self.begin_survey(now, out)?,
            Input::TakeNewId => self.replace_id(now, out),
            Input::KeepIfRestarting(saved) => self.keep_if_restarting(now, *saved),
            Input::Canary => self.send_canary(now)?,
            Input::StartAlone => self.start_alone(out),
            Input::Drain(within) => self.drain(now, within, out)?,
            Input::Leave => self.begin_leaving(now, out),
            Input::Messaging(input) => self.on_messaging_input(now, *input, out)?,
            Input::Confirm(key, within) => self.send_until_confirmed(now, key, within, out)?,
            Input::SetTags(tags) => self.set_tags(now, tags, out)?,
            Input::SetRestart(phase) => self.set_restart(now, phase, out)?,
            Input::State(statement) => self.state(now, &statement, out)?,
            Input::Identity(input) => self.on_identity_input(now, *input),
            Input::Measure(members, lasts) => self.begin_measurement(now, &members, lasts)?,
        }
        Ok(())
    }

    /// Does what comes before and after each input, around `handle`.
    fn as_one_input(
        &mut self,
        now: Time,
        output: &mut NodeOutput,
        handle: impl FnOnce(&mut Self, Time, &mut Outbox) -> Result<(), InputError>,
    ) -> Result<(), InputError> {
        let NodeOutput { outbox: out, reports, .. } = output;
        let first_report = reports.len();
        self.members.begin_input();
        self.own.notices.forget_receipts();
        self.measure_stall(now);
        let now = self.clock.advance(now);
        let first_event = out.events.len();
        if self.clock.begin() {
            self.begin(now, out);
        }
        self.limits.begin_input();
        let result = handle(self, now, out);
        self.finish_input(now, out);
        self.reports.take_all(first_event, out, reports);
        self.show_values(&reports[first_report..]);
        self.show_allowed(first_report, reports);
        self.hold_back_departures(now, first_report, reports);
        self.count_sent(out);
        self.flush_output(output);
        result
    }

    /// Does the same as [`handle`](Self::handle), but needs less memory in a process with many nodes: equal records are
    /// stored only once for all nodes that get the same `pool`.
    ///
    /// # Errors
    /// See [`handle`](Self::handle).
    pub fn handle_sharing(
        &mut self,
        now: Time,
        input: Input<'_>,
        out: &mut Outbox,
        pool: &mut Interner,
    ) -> Result<(), InputError> {
        self.sharing(pool, |node| node.handle(now, input, out))
    }

    /// Runs `work`, and stores the records that the node gets meanwhile in `pool`.
    pub fn sharing<T>(&mut self, pool: &mut Interner, work: impl FnOnce(&mut Self) -> T) -> T {
        self.table.borrow_interner(std::mem::take(pool));
        let result = work(self);
        *pool = self.table.return_interner();
        result
    }

    /// When the node must get [`Input::Wake`] next.
    pub fn next_wake(&self) -> Option<Time> {
        if !self.clock.has_begun() {
            return Some(self.clock.now());
        }
        if self.has_left {
            return self.records.gossip.next_leave_repeat().into_iter().chain(self.records.gossip.next_flush()).min();
        }
        [
            (self.roster.present_len() > 0).then(|| self.detector.next_wake()),
            self.reports.next_states(),
            self.contacts.next_wake(&KnownMembers { roster: &self.roster, is_cut_off: self.is_cut_off() }),
            Some(self.records.next_wake()),
            Some(self.clock.next_housekeeping()),
            self.own.notices.next_wake(),
            self.messaging.next_wake(),
            self.next_pull(),
            self.next_report_check(),
            self.members.next_wake(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// The id, address and present generation of this member.
    pub const fn peer(&self) -> Peer {
        self.own.peer.me()
    }

    /// The zone of this member; may be empty.
    pub fn zone(&self) -> &str {
        &self.config.zone
    }

    /// The nonce of a known member's present start; `None` if the member is unknown.
    pub fn nonce_of(&self, id: NodeId) -> Option<u64> {
        self.roster.get(id).map(|entry| entry.peer.nonce)
    }

    /// The member that this node observes: the next reachable one on the ring, which it probes in each round.
    pub fn observed(&self) -> Option<NodeId> {
        self.roster.successor()
    }

    /// The members to which this node should hold an idle connection: the next reachable ones on the ring. When the
    /// process of such a member ends, its host closes the connection at once; see [`Input::Doubt`].
    pub fn neighbours(&self) -> impl Iterator<Item = Peer> {
        let reachable = self.roster.successors().filter(|(_, state)| *state == MemberState::Reachable);
        reachable.take(NEIGHBOURS).filter_map(|(id, _)| self.roster.get(id)).map(|entry| *entry.peer)
    }

    /// All counters since the start of the node.
    pub fn counters(&self) -> Counters {
        let mut counters = self.counters;
        counters.contacts_limited += self.contacts.limited;
        counters.tombstones_limited += self.roster.tombstones_limited;
        counters.add(&self.detector.counters);
        counters
    }

    /// Whether the node has joined and fetched all records once, or is the first of its cluster.
    pub fn is_ready(&self) -> bool {
        self.own.joining.is_ready()
    }

    /// Whether the node has sent its leave message, or has stopped after a fatal error.
    pub const fn has_left(&self) -> bool {
        self.has_left
    }

    /// Fingerprints and sizes of what the node knows.
    pub fn digest(&self) -> ViewDigest {
        ViewDigest {
            records: self.table.fingerprint(),
            members: self.members_fingerprint(),
            reachable: self.roster.reachable_fingerprint().wrapping_add(roster::fingerprint_of(&self.peer(), 0)),
            live_members: self.roster.present_len() + 1,
            live_records: self.table.live_len(),
        }
    }

    /// The members that are not unreachable, this node included, in order of their ids.
    pub fn live_members(&self) -> Vec<Peer> {
        let reachable = self.roster.present().filter(|entry| entry.state != MemberState::Unreachable);
        let mut members: Vec<_> = reachable.map(|entry| *entry.peer).chain([self.peer()]).collect();
        members.sort_shared_by_key(|peer| peer.id);
        members
    }

    /// The live records of members that are not unreachable, in order of their owners and keys.
    pub fn live_records(&self) -> Vec<(Owner, Key, Version)> {
        self.listed(|id| self.roster.get(id).is_none_or(|entry| entry.state != MemberState::Unreachable))
    }

    fn listed(&self, is_meant: impl Fn(NodeId) -> bool) -> Vec<(Owner, Key, Version)> {
        let mut listed = Vec::with_capacity(self.table.live_len());
        listed.extend(self.table.counted_live(is_meant).map(|(owner, key, version)| (owner, key.clone(), version)));
        listed
    }

    /// The present members, the unreachable ones and this node included, in order of their ids.
    pub fn present_members(&self) -> Vec<Peer> {
        let mut members: Vec<_> = self.roster.present().map(|entry| *entry.peer).chain([self.peer()]).collect();
        members.sort_shared_by_key(|peer| peer.id);
        members
    }

    /// The live records of present members, in order of their owners and keys.
    pub fn present_records(&self) -> Vec<(Owner, Key, Version)> {
        self.listed(|_| true)
    }

    /// This node's own live records, in order of their keys.
    pub fn own_records(&self) -> Vec<(Key, Version)> {
        self.table.live(self.config.id).map(|(key, version, _)| (key.clone(), version)).collect()
    }

    /// For each present member, the version up to which none of its records is missing here; in order of their ids.
    pub fn watermarks(&self) -> Vec<(Owner, Version)> {
        let digest = |owner: Owner| self.table.digest(owner.id, 0).map(|digest| (owner, digest.watermark));
        self.table.counted().filter_map(digest).collect()
    }

    /// The addresses that this member still tries, although no member has answered there. An address is given up when
    /// its member has left.
    pub fn sought_addrs(&self) -> impl Iterator<Item = SocketAddr> {
        self.contacts.remembered()
    }

    /// The seeds at which a member has answered that advertises another address, as behind a balancer. That member may
    /// be this one.
    pub fn seed_aliases(&self) -> impl Iterator<Item = SocketAddr> {
        self.contacts.aliases()
    }

    /// Whether this member knows no other, and each of its seeds has led back to it.
    pub fn has_met_only_itself(&self) -> bool {
        self.roster.present_len() == 0 && self.contacts.seeds().next().is_none()
    }

    /// The size of all live records of present members, in bytes.
    pub const fn record_bytes(&self) -> u64 {
        self.table.live_bytes()
    }

    /// The present members whose live records have more than this many bytes, each with their size.
    pub fn owners_larger_than(&self, bytes: u64) -> impl Iterator<Item = (NodeId, u64)> {
        let owners = (self.table.live_bytes() > bytes).then(|| self.table.sizes());
        owners.into_iter().flatten().filter(move |(_, size)| *size > bytes)
    }

    /// The oldest and the newest wire version that this member reads.
    pub const fn wire_range(&self) -> (u8, u8) {
        (WIRE_OLDEST, self.config.tuning.wire_newest)
    }

    /// The name of the cluster.
    pub const fn cluster(&self) -> &Arc<str> {
        &self.config.cluster
    }

    /// The lengths of the node's queues.
    pub fn queues(&self) -> QueueLengths {
        let (awaited, cases, helps) = self.detector.queue_lengths();
        QueueLengths {
            awaited,
            suspicions: cases,
            indirect_probes: helps,
            contacts: self.contacts.asked_len(),
            tombstones: self.roster.tombstones_len(),
            members: self.roster.len(),
            ..self.records.queue_lengths()
        }
    }

    fn uses(&self, mechanism: DetectorMechanism) -> bool {
        self.config.tuning.detector.uses(mechanism)
    }

    fn owner(&self) -> Owner {
        Owner { id: self.config.id, epoch: self.peer().epoch() }
    }

    fn members_fingerprint(&self) -> u64 {
        self.roster
            .fingerprint()
            .wrapping_add(roster::fingerprint_of(&self.peer(), self.own_status().unreachable_incarnation()))
    }

    fn begin(&mut self, now: Time, out: &mut Outbox) {
        self.begin_records();
        self.publish_self(now, false, out);
        for addr in self.config.remembered.iter().take(REMEMBERED_AT_ONCE) {
            self.contacts.ask(*addr, now, &mut self.rng);
        }
    }

    /// Sends the probes, requests and repeats that are due, and ends what has timed out.
    fn handle_timers(&mut self, now: Time, out: &mut Outbox) {
        if self.has_left {
            return self.repeat_leave_message(now);
        }
        if self.roster.present_len() > 0 {
            self.detector.wake(now, &self.roster, &mut self.rng);
            self.run_detector_actions(now, out);
        } else {
            self.detector.postpone_round(now, &mut self.rng);
        }
        let known = KnownMembers { roster: &self.roster, is_cut_off: self.is_cut_off() };
        for (addr, cookie) in self.contacts.due(now, &known, &mut self.rng) {
            self.send_hello(addr, cookie, out);
        }
        self.become_ready(out);
        self.become_first(now, out);
        self.pull_if_needed(now, out);
        if let Some(step) = self.records.sync.due(now, &mut self.rng) {
            self.run_anti_entropy_step(now, step, out);
        }
        self.repeat_notices(now, out);
        self.step_report_checks(now, out);
        self.send_timed_probe(now, out);
        if self.clock.take_housekeeping(now) {
            self.run_housekeeping(now, out);
        }
        self.wake_messaging(now, out);
    }

    /// Finishes the handling of an input: carries out what the detector wants, tells the program of changed states, and
    /// sends gossip if it is time.
    fn finish_input(&mut self, now: Time, out: &mut Outbox) {
        self.run_detector_actions(now, out);
        self.report_forgotten(out);
        self.report_states(now, out);
        self.finish_notices(out);
        if !self.has_left {
            self.finish_guarded_input(now, out);
            self.gossip_batch(now);
            self.gossip_value_batch(now);
            self.fetch_backlogs(now, out);
        }
        // Status updates that the rate limit holds back are sent after a later input. There is an input at least every
        // second, because the housekeeping needs a wake-up.
        self.flush_if_due(now, out);
        if !self.has_left {
            self.send_messaging(now, out);
        }
    }

    fn run_housekeeping(&mut self, now: Time, out: &mut Outbox) {
        self.end_restarts(now, out);
        self.records.gossip.forget_rumors(now);
        self.detector.remove_outdated(now, &self.roster);
        self.refute_if_allowed(now, out);
        self.remove_predecessors(now, out);
        self.end_isolation_if_last(now);
        self.check_long_unreachable(now);
        self.tick_swim(now, out);
        self.run_detector_actions(now, out);
        self.review_partition(now, out);
        let faster = self.config.tuning.forget_faster;
        self.table.forget_tombstones(now, TOMBSTONE_KEPT / faster);
        self.roster.remove_old_tombstones(now, MEMBER_TOMBSTONE_KEPT / faster);
        self.records.remove_old(now);
        self.members.address_signs.remove_old(now);
        self.limits.remove_unused(now, &self.roster);
        self.forget_gone_members(now, out);
        self.replace_silent_rival(now, out);
        self.end_survey(now);
        self.keep_guard_tidy(now, out);
        self.forget_canaries(now);
        self.keep_messaging_tidy(now);
        self.reports.note_alive(now);
        self.records.backlogs.remove_old(now, &self.table);
        self.request_missing_records(now, out);
    }

    /// Warns an operator. The same warning about the same sender is given once a minute at most.
    fn warn(&mut self, now: Time, from: SocketAddr, warning: Warning, out: &mut Outbox) {
        if !self.has_left && self.limits.take_warning(now, from, &warning) {
            out.events.push(Event::Warning(warning));
        } else {
            self.counters.warnings_limited += 1;
        }
    }

    /// Stops the node after a fatal error. Afterwards the node sends at most repeats of its leave message.
    fn stop_with(&mut self, fatal: Fatal, out: &mut Outbox) {
        if !self.has_left {
            self.has_left = true;
            out.events.push(Event::Fatal(fatal));
        }
    }

    fn count_sent(&mut self, out: &Outbox) {
        self.counters.datagrams_sent += out.datagrams.len() as u64;
        self.counters.sent_bytes += out.datagrams.iter().map(|datagram| datagram.bytes.len() as u64).sum::<u64>();
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod too_old_tests;
