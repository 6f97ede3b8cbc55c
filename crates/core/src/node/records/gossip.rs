//! Gossip: sends new records and status updates to the other members, and repeats them on later datagrams.

use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

use crate::effect::Outbox;
use crate::membership::roster::Roster;
use crate::membership::status_update::{Finding, StatusUpdate};
use crate::membership::{Generation, NodeId, Peer};
use crate::node::{Node, QueueLengths};
use crate::records::batch::BULK_MIN;
use crate::records::rumors::Rumors;
use crate::records::spare_copies::SpareCopies;
use crate::records::table::RecordTable;
use crate::records::{Key, Owner, Version};
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{BodyRef, DatagramBuilder, Fingerprints, Record, RecordBody, STATUS_UPDATE_BYTES_MAX, rumor_bytes};

/// Limit on the leave messages that are kept to pass them on. Beyond it, leave messages of unknown members are dropped
/// and counted.
pub const LEAVE_MESSAGES_MAX: usize = 4_096;

/// How long a leave message is kept.
const LEAVE_MESSAGES_KEPT: Duration = Duration::from_secs(30);

/// How long after the first leave message this member repeats it.
const LEAVE_REPEATED_AFTER: [Duration; 2] = [Duration::from_millis(40), Duration::from_millis(110)];

/// Minimum time between two rounds of sending gossip, so that rumors travel together. It doubles for each point of the
/// local health score, up to half a second: an overloaded machine then has fewer datagrams to handle.
const FLUSH_EVERY: Duration = Duration::from_millis(2);

/// Limit on the status updates in one datagram.
pub(in crate::node) const STATUS_UPDATES_MAX: usize = 20;

/// How many random members get a status update directly, beside the gossip tree: one, and one more for each eighth of
/// the probes that stays unanswered.
const DIRECT_SENDS_BY_LOSS: f64 = 8.0;
/// Limit on the random members that get a status update directly, beside the gossip tree.
const DIRECT_SENDS_MAX: usize = 6;

/// Minimum time between two deliveries of the latest status updates to a member whose fingerprints differ.
const SEND_RECENT_EVERY: Duration = Duration::from_millis(150);

/// For this long after a refutation, other fingerprints most likely mean that it is still on its way. When a partition
/// ends, every datagram would otherwise be answered with the latest status updates.
const REFUTATION_SPREADS_FOR: Duration = Duration::from_millis(100);

/// Up to this many records are repeated without a sign that any member lacks them. That costs few bytes, and a member
/// that has missed a single change need not ask for it. A join leaves a repeat for each record of each new member.
const BLIND_REPEATS_MAX: usize = 4;

const _: () = assert!(
    crate::wire::HEADER_BYTES + 3 + 8 + STATUS_UPDATES_MAX * STATUS_UPDATE_BYTES_MAX + 3 + 17 + crate::wire::SEAL_BYTES
        <= crate::wire::DATAGRAM_BYTES_MAX
);

/// The records, status updates and leave messages that this member passes on, and when it sends them next.
#[derive(Debug)]
pub(in crate::node) struct Gossip {
    records: Rumors<(Owner, Key)>,
    spare_copies: SpareCopies,
    updates: Rumors<(NodeId, Generation)>,
    /// When each member was last sent the latest status updates because its fingerprints differed.
    recent_updates_sent_at: SortedMap<NodeId, Time>,
    /// Until when the latest status update spreads, if it is a refutation.
    refutation_spreads_until: Time,
    /// Leave messages to pass on, and when they arrived. The other records of their senders are deleted already.
    leave_messages: SortedMap<NodeId, (Time, Record)>,
    /// When this member repeats its own leave message.
    own_leave_repeats_at: Vec<Time>,
    /// The fingerprints over records and over members that arrived last, from any member.
    last_heard: Option<(u64, u64)>,
    flushed_at: Time,
    flush_at: Option<Time>,
}

impl Gossip {
    pub(super) fn new(now: Time) -> Self {
        Self {
            records: Rumors::default(),
            spare_copies: SpareCopies::new(now),
            updates: Rumors::default(),
            recent_updates_sent_at: SortedMap::new(),
            refutation_spreads_until: now,
            leave_messages: SortedMap::new(),
            own_leave_repeats_at: Vec::new(),
            last_heard: None,
            flushed_at: now,
            flush_at: None,
        }
    }

    /// The lengths of the queues for gossip. The other fields of the result are 0.
    pub(super) fn queue_lengths(&self) -> QueueLengths {
        QueueLengths {
            rumors: self.records.len(),
            repeats: self.records.waiting_len(),
            status_updates: self.updates.len(),
            leave_messages: self.leave_messages.len(),
            ..QueueLengths::default()
        }
    }

    /// Handles a known record that arrived again. `until` ends the part of the ring to which this member passes it on.
    pub(in crate::node) fn receive_record_again(&mut self, record: &Record, until: Option<u64>) {
        self.records.receive_again(&(record.owner, record.key.clone()), record.version, until.unwrap_or(0));
    }

    /// Handles a known status update that arrived again. `until` ends the part of the ring to which this member passes
    /// it on.
    pub(in crate::node) fn receive_update_again(&mut self, update: &StatusUpdate, until: u64) {
        self.updates.receive_again(&(update.subject, update.generation), update.version(), until);
    }

    /// Notes the fingerprints of another member, which show whether repeats are needed.
    pub(in crate::node) const fn note_fingerprints(&mut self, theirs: Fingerprints) {
        self.last_heard = Some((theirs.records, theirs.members));
    }

    /// Whether the leave message of an unknown member can be kept.
    pub(super) fn has_room_for_leave_message(&self) -> bool {
        self.leave_messages.len() < LEAVE_MESSAGES_MAX
    }

    /// Keeps the leave message of another member, to pass it on.
    pub(in crate::node) fn keep_leave_message(&mut self, now: Time, record: &Record) {
        self.leave_messages.insert(record.owner.id, (now, record.clone()));
    }

    /// Schedules the repeats of this member's own leave message.
    pub(in crate::node) fn schedule_leave_repeats(&mut self, now: Time) {
        self.own_leave_repeats_at = LEAVE_REPEATED_AFTER.iter().map(|after| now + *after).collect();
    }

    /// Repeats this member's own leave message if that is due. The message is version `version` of the member record of
    /// `me`.
    pub(in crate::node) fn repeat_leave_message(&mut self, now: Time, me: Owner, version: Version, position: u64) {
        if self.next_leave_repeat().is_some_and(|at| at <= now) {
            self.own_leave_repeats_at.remove(0);
            self.records.add((me, Key::member()), version, position, now);
        }
    }

    pub(in crate::node) fn next_leave_repeat(&self) -> Option<Time> {
        self.own_leave_repeats_at.first().copied()
    }

    /// Whether there is a new record to send, or a new status update among those that `is_sendable` selects.
    fn has_due(&self, now: Time, is_sendable: impl Fn(&(NodeId, Generation)) -> bool) -> bool {
        self.records.has_due(|_| true) || self.spare_copies.are_due(now) || self.updates.has_due(is_sendable)
    }

    /// When to send the gossip that waits; `None` if none waits.
    pub(in crate::node) fn next_flush(&self) -> Option<Time> {
        self.flush_at.or(self.spare_copies.next_wake())
    }

    /// Whether to send gossip now. If there is gossip to send (`has_due`), but the last round was a moment ago,
    /// schedules the next round. `health` is the local health score.
    pub(super) fn is_flush_due(&mut self, now: Time, has_due: bool, health: u8) -> bool {
        let may_at = self.flushed_at + FLUSH_EVERY * (1 << health);
        let is_due = has_due && (now >= may_at || self.flush_at.is_some_and(|at| now >= at));
        if !is_due {
            self.flush_at = has_due.then_some(may_at);
        }
        is_due
    }

    /// The subjects of the latest status updates, to send them to a member whose fingerprints differ. Empty if that
    /// member got them a moment ago.
    pub(in crate::node) fn recent_updates_for(&mut self, now: Time, to: NodeId) -> Vec<(NodeId, Generation)> {
        let is_due = self.recent_updates_sent_at.get(&to).is_none_or(|at| now.since(*at) >= SEND_RECENT_EVERY);
        if self.updates.len() == 0 || !is_due || now < self.refutation_spreads_until {
            return Vec::new();
        }
        self.recent_updates_sent_at.insert(to, now);
        self.updates.recent(STATUS_UPDATES_MAX).into_iter().copied().collect()
    }

    /// Takes the subjects of up to `count` status updates that are still to be repeated, for a datagram to `to`.
    fn take_update_repeats(&mut self, to: NodeId, count: usize) -> Vec<(NodeId, Generation)> {
        let mut subjects = Vec::new();
        self.updates.repeat(|subject| {
            if subjects.len() >= count || subject.0 == to {
                return false;
            }
            subjects.push(*subject);
            true
        });
        subjects
    }

    /// Takes the encoded records that are still to be repeated and fit into `room` bytes, for a datagram to `to`.
    fn take_record_repeats(&mut self, to: NodeId, room: usize, table: &RecordTable) -> Vec<Vec<u8>> {
        let leave_messages = &self.leave_messages;
        let mut records: Vec<Vec<u8>> = Vec::new();
        let mut bytes = 0;
        self.records.repeat(|(owner, key)| {
            let Some(record) = encode_rumor(table, leave_messages, *owner, key) else { return true };
            if owner.id == to {
                return true;
            }
            if rumor_bytes(bytes + record.len()) > room {
                return false;
            }
            bytes += record.len();
            records.push(record);
            true
        });
        records
    }

    /// Forgets rumors that are old.
    pub(in crate::node) fn forget_rumors(&mut self, now: Time) {
        self.records.forget(now);
        self.updates.forget(now);
        if self.updates.len() == 0 {
            self.recent_updates_sent_at.clear();
        }
    }

    /// Forgets leave messages that are old.
    pub(super) fn forget_leave_messages(&mut self, now: Time) {
        self.leave_messages.retain(|_, (since, _)| now.since(*since) <= LEAVE_MESSAGES_KEPT);
    }
}

/// Whether a status update is exempt from the rate limit on failure traffic. No other member can refute a report about
/// this one, and overload causes no closed ports.
fn is_urgent(subject: NodeId, me: NodeId, roster: &Roster) -> bool {
    subject == me || roster.get(subject).is_some_and(|entry| entry.status.finding == Finding::Refused)
}

/// Encodes a record for a rumor; `None` if the record is no longer stored.
fn encode_rumor(
    table: &RecordTable,
    leave_messages: &SortedMap<NodeId, (Time, Record)>,
    owner: Owner,
    key: &Key,
) -> Option<Vec<u8>> {
    if let Some((version, body, proof)) = table.body(owner, key) {
        return Some(Record::encode(owner, key, version, body, proof));
    }
    let (_, left) = leave_messages.get(&owner.id).filter(|(_, record)| record.owner == owner && record.key == *key)?;
    let RecordBody::Live(bytes) = &left.body else { return None };
    Some(Record::encode(owner, key, (left.version, left.superseded), BodyRef::Live(bytes), &left.proof))
}

/// Chooses the members that get each rumor: those along the gossip tree, the successor on the ring, and some at random.
pub(super) struct RumorRoutes<'a> {
    roster: &'a Roster,
    /// The members that get a new rumor beside the gossip tree.
    beside: Vec<NodeId>,
    /// For each part of the ring, by its end: the members that pass rumors on there, each with the end of its own part.
    children: SortedMap<u64, Vec<(NodeId, u64)>>,
}

impl<'a> RumorRoutes<'a> {
    pub(super) fn new(roster: &'a Roster, random: impl IntoIterator<Item = NodeId>) -> Self {
        let beside = roster.successor().into_iter().chain(random).collect();
        Self { roster, beside, children: SortedMap::new() }
    }

    /// The members that get a rumor about `subject`, each with the end of the part of the ring to which it passes the
    /// rumor on; 0 for none. `until` ends the part of this member.
    pub(super) fn receivers(&mut self, subject: NodeId, until: u64, is_new: bool) -> Vec<(NodeId, u64)> {
        let mut receivers = match until {
            0 => Vec::new(),
            _ => self.children.entry(until).or_insert_with(|| self.roster.gossip_children(until)).clone(),
        };
        for &id in &self.beside {
            if is_new && id != subject && receivers.iter().all(|(other, _)| *other != id) {
                receivers.push((id, 0));
            }
        }
        receivers
    }
}

impl Node {
    /// Passes a record on that is new here. `until` ends the part of the ring that gets it; with `None` it is not
    /// passed on.
    pub(super) fn gossip_record(&mut self, now: Time, record: &Record, until: Option<u64>) {
        // A record of a fetched set may have no signature of its own.
        let Some(until) = until else { return };
        if self.is_strict() && record.proof.0.is_empty() {
            return;
        }
        // Use the copy of the key in the table, if there is one, because it stays in memory anyway.
        let key = self.table.key(record.owner.id, &record.key).unwrap_or(&record.key).clone();
        if !self.records.gossip.records.add((record.owner, key), record.version, until, now) {
            self.counters.rumors_limited += 1;
        }
    }

    /// Passes on the record that announces bulk, although this member has fetched it already. The members below this
    /// one in the gossip tree would otherwise wait for anti-entropy.
    pub(super) fn relay_fetched_announcement(&mut self, now: Time, record: &Record, until: Option<u64>) {
        let is_announcement = until.is_some_and(|until| until != 0)
            && self.table.live_count(record.owner.id) as u64 >= BULK_MIN
            && self.table.watermark(record.owner) == record.version;
        if is_announcement && !self.records.gossip.records.contains(&(record.owner, record.key.clone())) {
            self.gossip_record(now, record, until);
        }
    }

    /// Sends the present version of an own record to all members.
    pub(in crate::node) fn gossip_own_record(&mut self, now: Time, key: &Key) {
        let owner = self.owner();
        let version = self.table.version(owner, key);
        if !self.records.gossip.records.add((owner, key.clone()), version, self.roster.position(), now) {
            self.counters.rumors_limited += 1;
        }
    }

    /// Passes a status update on that is new here. `until` ends the part of the ring that gets it.
    pub(in crate::node) fn gossip_update(&mut self, now: Time, update: &StatusUpdate, until: u64) {
        let is_refutation = update.finding == Finding::Clear;
        self.records.gossip.refutation_spreads_until = if is_refutation { now + REFUTATION_SPREADS_FOR } else { now };
        if !self.records.gossip.updates.add((update.subject, update.generation), update.version(), until, now) {
            self.counters.rumors_limited += 1;
        }
    }

    /// Sends gossip if there is any, and it is time.
    pub(in crate::node) fn flush_if_due(&mut self, now: Time, out: &mut Outbox) {
        let is_limited = self.detector.is_failure_limit_reached(now);
        let has_due = self
            .records
            .gossip
            .has_due(now, |(subject, _)| !is_limited || is_urgent(*subject, self.config.id, &self.roster));
        let has_due = has_due || self.records.canaries.has_due();
        // A rumor that waited until a member has answered would overtake the join. That member would take this one for
        // a lost one, and open a connection of its own to compare their records.
        let is_for_nobody = has_due && self.roster.present_len() == 0;
        if is_for_nobody || self.records.gossip.is_flush_due(now, has_due, self.detector.health().score()) {
            self.flush(now, out);
        }
    }

    /// Sends all that is new: along the gossip tree, to the successor on the ring, and to random members.
    pub(in crate::node) fn flush(&mut self, now: Time, out: &mut Outbox) {
        self.records.gossip.flushed_at = now;
        self.records.gossip.flush_at = None;
        self.flush_updates(out);
        self.flush_canaries(now, out);
        self.flush_records(now, out);
    }

    fn flush_updates(&mut self, out: &mut Outbox) {
        let is_limited = self.detector.is_failure_limit_reached(self.clock.now());
        let due =
            self.records.gossip.updates.take_due(|(id, _)| !is_limited || is_urgent(*id, self.config.id, &self.roster));
        self.counters.status_updates_limited += u64::from(self.records.gossip.updates.has_due(|_| true));
        let reachable = self.roster.reachable_len();
        if reachable == 0 || due.is_empty() {
            return;
        }
        // The more packets are lost, the more members get the update directly. While the local health score is poor,
        // unanswered probes do not count as lost, because the answers are only late.
        let lost = if self.detector.health().is_poor() { 0.0 } else { 1.0 - self.detector.answer_ratio() };
        let direct_sends = 1 + (lost * DIRECT_SENDS_BY_LOSS).ceil() as usize;
        let random: Vec<_> = (0..direct_sends.min(DIRECT_SENDS_MAX))
            .filter_map(|_| self.roster.nth_reachable(self.rng.random_range(0..reachable)))
            .collect();
        let mut routes = RumorRoutes::new(&self.roster, random);
        let mut parcels: SortedMap<(NodeId, u64), Vec<StatusUpdate>> = SortedMap::new();
        for rumor in due {
            let Some(update) = self.unchecked_report(rumor.subject.0).or_else(|| self.current_update(rumor.subject))
            else {
                continue;
            };
            for receiver in routes.receivers(update.subject, rumor.until, rumor.is_new) {
                parcels.entry(receiver).or_default().push(update);
            }
        }
        for ((to, until), updates) in parcels {
            let Some(to) = self.roster.get(to).map(|entry| *entry.peer) else { continue };
            for some in updates.chunks(STATUS_UPDATES_MAX) {
                self.detector.count_failure_datagram(self.clock.now());
                self.counters.status_updates_sent += some.len() as u64;
                self.send_updates(&to, until, some, out);
            }
        }
    }

    /// Sends status updates to a member, in as many datagrams as they need with their signatures.
    pub(in crate::node) fn send_updates(&mut self, to: &Peer, until: u64, updates: &[StatusUpdate], out: &mut Outbox) {
        for some in updates.chunks(STATUS_UPDATES_MAX * STATUS_UPDATE_BYTES_MAX / self.update_bytes_max()) {
            let signed = self.with_signatures(to, some);
            self.send(to, out, |builder| builder.signed_updates(until, &signed));
        }
    }

    fn flush_records(&mut self, now: Time, out: &mut Outbox) {
        let mut due = self.records.gossip.records.take_due(|_| true);
        let has_late_copies = self.records.gossip.spare_copies.are_due(now);
        let has_left = |owner: Owner| {
            self.records.gossip.leave_messages.get(&owner.id).is_some_and(|(_, left)| left.owner == owner)
        };
        self.records.gossip.spare_copies.regroup(
            now,
            &mut due,
            self.detector.has_clean_links() && !self.has_left,
            has_left,
        );
        let reachable = self.roster.reachable_len();
        if reachable == 0 || due.is_empty() {
            return;
        }
        let random = self.roster.nth_reachable(self.rng.random_range(0..reachable));
        let mut routes = RumorRoutes::new(&self.roster, random);
        let mut parcels: SortedMap<(NodeId, u64), Vec<Rc<[u8]>>> = SortedMap::new();
        for rumor in due {
            let (owner, key) = &rumor.subject;
            let receivers = routes.receivers(owner.id, rumor.until, rumor.is_new);
            if receivers.is_empty() {
                continue;
            }
            let Some(record) = encode_rumor(&self.table, &self.records.gossip.leave_messages, *owner, key) else {
                continue;
            };
            let record: Rc<[u8]> = record.into();
            for receiver in receivers {
                parcels.entry(receiver).or_default().push(record.clone());
            }
        }
        for ((to, until), records) in parcels {
            if let Some(to) = self.roster.get(to).map(|entry| *entry.peer) {
                // Late spare copies leave while a newer record is on its way, so fingerprints would differ for nothing.
                let is_late = has_late_copies && until == 0;
                let fingerprints = (!is_late).then(|| self.fingerprints(false));
                self.send_records(&to, until, &records, fingerprints, out);
            }
        }
    }

    fn send_records(
        &mut self,
        to: &Peer,
        until: u64,
        records: &[Rc<[u8]>],
        fingerprints: Option<Fingerprints>,
        out: &mut Outbox,
    ) {
        let mut rest = records;
        while !rest.is_empty() {
            let mut builder = self.begin_datagram_to(to);
            let room = builder.room_before_fingerprints();
            let mut bytes = 0;
            let fits = rest.iter().take_while(|record| {
                bytes += record.len();
                rumor_bytes(bytes) <= room
            });
            // A single record always fits into a datagram. An assertion beside the size limits checks that.
            let count = fits.count().max(1);
            let (now, later) = rest.split_at(count);
            rest = later;
            if builder.rumors(until, now.iter().map(|record| &**record)).is_err() {
                self.counters.bugs += 1;
                continue;
            }
            // They come last, so that the receiver compares them after it has stored the records.
            if let Some(fingerprints) = fingerprints {
                self.counters.bugs += u64::from(builder.fingerprints(fingerprints).is_err());
            }
            self.counters.rumors_sent += count as u64;
            self.push_gossip(to, builder, out);
        }
    }

    /// Fills the rest of a datagram with gossip that is still to be repeated.
    pub(in crate::node) fn repeat_gossip(&mut self, to: &Peer, builder: &mut DatagramBuilder) {
        let count = (builder.room().saturating_sub(16) / self.update_bytes_max()).min(STATUS_UPDATES_MAX);
        let subjects = self.records.gossip.take_update_repeats(to.id, count);
        let updates: Vec<_> = subjects.into_iter().filter_map(|subject| self.current_update(subject)).collect();
        if !updates.is_empty() {
            self.counters.status_updates_sent += updates.len() as u64;
            if builder.signed_updates(0, &self.with_signatures(to, &updates)).is_err() {
                self.counters.bugs += 1;
            }
        }
        if !self.can_record_repeats_wait() {
            self.repeat_records(to, builder);
        }
        self.records.canaries.repeat(self.clock.now(), to.id, builder);
    }

    /// Many repeats wait while the others seem to have the records. A member that lacks some sees that in the
    /// fingerprints of a heartbeat, and asks again. Its own fingerprints then end the wait, so the answer has repeats.
    fn can_record_repeats_wait(&self) -> bool {
        self.records.gossip.records.waiting_len() > BLIND_REPEATS_MAX
            && self.detector.has_clean_links()
            && self.records.gossip.last_heard == Some((self.table.fingerprint(), self.members_fingerprint()))
    }

    fn repeat_records(&mut self, to: &Peer, builder: &mut DatagramBuilder) {
        let records = self.records.gossip.take_record_repeats(to.id, builder.room(), &self.table);
        if !records.is_empty() {
            self.counters.rumors_sent += records.len() as u64;
            // The records fit, because only those that fit into the room were taken.
            if builder.rumors(0, records.iter().map(Vec::as_slice)).is_err() {
                self.counters.bugs += 1;
            }
        }
    }
}
