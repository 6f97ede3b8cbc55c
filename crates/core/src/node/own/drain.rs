//! Draining: this member tells every other member that its instances take no new work, until all of those members have
//! confirmed it.
//!
//! Rumors spread the same records, but they do not show which members have received them. So this member also sends the
//! records to each member directly, in notices. A member answers each notice with a receipt once it has stored the
//! records. Its driver may delay that receipt while calls are open. Unreachable members are not waited for.

use std::sync::Arc;
use std::time::Duration;

use crate::effect::{DeliveryResult, Event, InputError, Outbox, UnconfirmedMember, UnconfirmedReason};
use crate::membership::{MemberState, NodeId, Peer};
use crate::node::Node;
use crate::records::batch::BULK_MIN;
use crate::records::{Instance, InstanceStatus, Key, PackedInstance, RecordContent};
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::{NOTICE_RECORDS_BYTES_MAX, Record, RecordBody, WireError, encode_instance};

/// Limit on the members that a notice is sent to at once. The next ones follow a moment later, so that the datagrams do
/// not overflow network queues.
pub const NOTICES_AT_ONCE: usize = 128;

/// The longest time until a notice without a receipt is sent again.
pub const NOTICE_REPEAT_MAX: Duration = Duration::from_secs(1);

/// Time until a notice without a receipt is sent again for the first time. It doubles each time.
const NOTICE_REPEAT: Duration = Duration::from_millis(60);

/// Time between two groups of members that a notice is sent to.
const BURST_EVERY: Duration = Duration::from_millis(2);

/// Records that are sent to every member directly, and which members have yet to confirm them.
#[derive(Debug)]
struct DirectNotice {
    /// The instance whose record to send; `None` for all instances of this member.
    instance: Option<Key>,
    /// The keys of the records, grouped by the datagrams that they fit into.
    datagrams: Vec<Vec<Key>>,
    /// The number of the first of these datagrams. The others have the numbers that follow.
    first: u32,
    waiting: SortedMap<NodeId, NoticeProgress>,
    /// The waiting members, in the order in which they get their next datagrams.
    queue: SortedSet<(Time, NodeId)>,
    /// Members that the present input has found unreachable or gone.
    lost: Vec<NodeId>,
    confirmed: usize,
    unreachable: SortedMap<NodeId, UnconfirmedMember>,
    until: Time,
    next_at: Time,
    is_over: bool,
}

/// What one member has yet to confirm.
#[derive(Debug)]
struct NoticeProgress {
    /// The index of the next datagram that the member should confirm.
    next: usize,
    send_at: Time,
    repeat_after: Duration,
}

impl DirectNotice {
    /// Lets these members confirm all datagrams, from the first one on.
    fn begin_waiting(&mut self, now: Time, members: impl Iterator<Item = NodeId>) {
        let progress = || NoticeProgress { next: 0, send_at: now, repeat_after: NOTICE_REPEAT };
        self.waiting = members.map(|id| (id, progress())).collect();
        self.queue = self.waiting.keys().map(|id| (now, *id)).collect();
        self.next_at = now;
    }

    /// Returns whether the member was waited for.
    fn stop_waiting(&mut self, member: NodeId) -> bool {
        self.waiting.remove(&member).is_some_and(|one| self.queue.remove(&(one.send_at, member)))
    }

    /// Whether the member should confirm the datagram with this number next.
    fn awaits(&self, member: NodeId, number: u32) -> bool {
        self.waiting.get(&member).is_some_and(|one| one.next == number.wrapping_sub(self.first) as usize)
    }
}

/// The notices of this member: records that it sends to every other member directly.
#[derive(Default, Debug)]
pub(in crate::node) struct Notices {
    /// Whether this member takes no new work.
    is_draining: bool,
    current: Vec<DirectNotice>,
    /// The number of the next datagram with a notice.
    next_number: u32,
    /// The receipts of the present input.
    receipts: Vec<OutgoingReceipt>,
}

/// A datagram in the outbox that confirms another member's notice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OutgoingReceipt {
    /// Its index among the datagrams of the outbox.
    pub index: usize,
    /// The member that drains.
    pub to: NodeId,
    /// The number of the notice, which a repeated notice keeps.
    pub number: u32,
}

impl Notices {
    /// Call this whenever the outbox is emptied.
    pub(in crate::node) fn forget_receipts(&mut self) {
        self.receipts.clear();
    }

    /// When [`Node::repeat_notices`] must be called next.
    pub(in crate::node) fn next_wake(&self) -> Option<Time> {
        self.current.iter().map(|notice| notice.next_at.min(notice.until)).min()
    }

    /// Notes that a member has the same records as this one. It has fetched those of a long notice over a stream, so
    /// it need not get them again, one datagram after the other.
    pub(in crate::node) fn confirm_bulk(&mut self, member: NodeId) {
        for notice in self.current.iter_mut().filter(|notice| notice.datagrams.len() as u64 >= BULK_MIN) {
            notice.confirmed += usize::from(notice.stop_waiting(member));
        }
    }

    /// Notes that a member is unreachable or gone, so that no notice waits for it.
    pub(in crate::node) fn note_lost(&mut self, member: NodeId) {
        for notice in &mut self.current {
            notice.lost.push(member);
        }
    }

    /// Stops sending the present notices.
    pub(in crate::node) fn stop(&mut self) {
        self.current.clear();
    }
}

impl Node {
    /// Whether the node is draining. Instances can no longer be registered then.
    pub fn is_draining(&self) -> bool {
        self.own.notices.is_draining
    }

    /// The number of members that have yet to confirm what this node sent them in notices.
    pub fn unconfirmed_len(&self) -> usize {
        self.own.notices.current.iter().map(|notice| notice.waiting.len()).sum()
    }

    /// The receipts that the last input has put into the outbox.
    pub fn outgoing_receipts(&self) -> &[OutgoingReceipt] {
        &self.own.notices.receipts
    }

    /// An instance of any member, as that member has published it.
    pub fn published_instance(&self, owner: NodeId, id: &Key) -> Option<Arc<Instance>> {
        match self.table.content(owner, id)? {
            RecordContent::Instance(instance) => Some(instance),
            _ => None,
        }
    }

    /// The instances that this member has published.
    pub fn own_instances(&self) -> Vec<Arc<Instance>> {
        let packed: Vec<_> = self.table.live(self.config.id).filter_map(|(_, _, held)| held.instance()).collect();
        packed.iter().map(PackedInstance::unpack).collect()
    }

    pub(in crate::node) fn drain(&mut self, now: Time, within: Duration, out: &mut Outbox) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        self.own.notices.is_draining = true;
        self.mark_instances_draining(now, out);
        self.begin_notice(now, None, now + within, out);
        Ok(())
    }

    /// Sends the own record `key` to every other member, until each has confirmed it or the time `within` is over.
    pub(in crate::node) fn send_until_confirmed(
        &mut self,
        now: Time,
        key: Key,
        within: Duration,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        self.begin_notice(now, Some(key), now + within, out);
        Ok(())
    }

    /// Replaces the notice of the same instance, if there is one.
    fn begin_notice(&mut self, now: Time, instance: Option<Key>, until: Time, out: &mut Outbox) {
        self.flush(now, out);
        let (parcels, first) = self.numbered_datagrams(instance.as_ref());
        let mut notice = DirectNotice {
            instance,
            datagrams: parcels,
            first,
            waiting: SortedMap::new(),
            queue: SortedSet::new(),
            lost: Vec::new(),
            confirmed: 0,
            unreachable: SortedMap::new(),
            until,
            next_at: now,
            is_over: false,
        };
        if !notice.datagrams.is_empty() {
            notice.begin_waiting(now, self.roster.present().map(|entry| entry.peer.id));
            notice.lost.extend(self.roster.unreachable().map(|entry| entry.peer.id));
        }
        self.send_notice(now, &mut notice, out);
        self.own.notices.current.retain(|other| other.instance != notice.instance);
        self.own.notices.current.push(notice);
    }

    /// Gives the status "draining" to every own instance that takes work, or soon would.
    fn mark_instances_draining(&mut self, now: Time, out: &mut Outbox) {
        let serves = |instance: &Instance| instance.status.is_serving() || instance.status == InstanceStatus::Starting;
        for instance in self.own_instances().into_iter().filter(|instance| serves(instance)) {
            let key = instance.id.clone();
            let draining = Instance::clone(&instance).with_status(InstanceStatus::Draining);
            // The new status takes more bytes, so a very large record may exceed the size limit. Then the instance is
            // withdrawn, which also keeps new work away from it.
            let body = encode_instance(&draining).map_or(RecordBody::Gone, RecordBody::Live);
            self.publish_change(now, key, body, out);
        }
    }

    /// Groups own records by the datagrams that they fit into: only `instance`, or all instances if it is `None`.
    fn group_by_datagram(&self, instance: Option<&Key>) -> Vec<Vec<Key>> {
        let mut parcels: Vec<Vec<Key>> = Vec::new();
        let mut room = 0;
        let is_told = |key: &Key| instance.map_or(!key.is_member() && !key.is_of_source(), |instance| instance == key);
        for (key, _, _) in self.table.live(self.config.id).filter(|(key, _, _)| is_told(key)) {
            let Some(record) = self.own_record(key) else { continue };
            match parcels.last_mut() {
                Some(parcel) if record.len() <= room => parcel.push(key.clone()),
                _ => {
                    parcels.push(vec![key.clone()]);
                    room = NOTICE_RECORDS_BYTES_MAX;
                }
            }
            room = room.saturating_sub(record.len());
        }
        parcels
    }

    /// Groups own instances like [`group_by_datagram`](Self::group_by_datagram), and reserves a number for each group.
    /// Returns the groups and the first number.
    fn numbered_datagrams(&mut self, instance: Option<&Key>) -> (Vec<Vec<Key>>, u32) {
        let parcels = self.group_by_datagram(instance);
        let first = self.own.notices.next_number;
        self.own.notices.next_number = first.wrapping_add(u32::try_from(parcels.len()).unwrap_or(u32::MAX));
        (parcels, first)
    }

    /// Begins the notices again for all members that have not confirmed everything, because the own records have
    /// changed since they were grouped.
    pub(super) fn restart_notices(&mut self, now: Time) {
        let mut notices = std::mem::take(&mut self.own.notices.current);
        notices.iter_mut().for_each(|notice| self.restart_notice(now, notice));
        self.own.notices.current = notices;
    }

    fn restart_notice(&mut self, now: Time, notice: &mut DirectNotice) {
        (notice.datagrams, notice.first) = self.numbered_datagrams(notice.instance.as_ref());
        let members = std::mem::take(&mut notice.waiting).into_keys();
        notice.begin_waiting(now, members);
    }

    fn own_record(&self, key: &Key) -> Option<Vec<u8>> {
        let (version, body, proof) = self.table.body(self.owner(), key)?;
        Some(Record::encode(self.owner(), key, version, body, proof))
    }

    /// Ends the notices whose time is over, and repeats what was not confirmed of the others.
    pub(in crate::node) fn repeat_notices(&mut self, now: Time, out: &mut Outbox) {
        let mut notices = std::mem::take(&mut self.own.notices.current);
        for notice in &mut notices {
            if now >= notice.until {
                notice.is_over = true;
            } else if now >= notice.next_at {
                self.send_notice(now, notice, out);
            }
        }
        self.own.notices.current = notices;
    }

    /// Sends a notice to the members for which it is due.
    fn send_notice(&mut self, now: Time, notice: &mut DirectNotice, out: &mut Outbox) {
        let due = notice.queue.iter().take(NOTICES_AT_ONCE).take_while(|(at, _)| *at <= now);
        for id in due.map(|(_, id)| *id).collect::<Vec<_>>() {
            self.send_next_records(now, id, notice, out);
        }
        let next = notice.queue.first().map_or(notice.until, |(at, _)| *at);
        notice.next_at = next.max(now + BURST_EVERY);
    }

    /// Sends a member the next records that it has not confirmed. If the member is unreachable, it is no longer waited
    /// for.
    fn send_next_records(&mut self, now: Time, id: NodeId, notice: &mut DirectNotice, out: &mut Outbox) {
        let to = if self.is_awaited(id) { self.roster.get(id).map(|entry| *entry.peer) } else { None };
        let Some(to) = to else { return self.drop_unreachable(id, notice) };
        let Some(one) = notice.waiting.get_mut(&id) else { return };
        let keys = notice.datagrams.get(one.next).map_or(&[][..], Vec::as_slice);
        let records: Vec<_> = keys.iter().filter_map(|key| self.own_record(key)).collect();
        if records.len() > 1 && records.iter().map(Vec::len).sum::<usize>() > NOTICE_RECORDS_BYTES_MAX {
            // The records have grown since they were grouped. Send all of them again, in new groups.
            return self.restart_notice(now, notice);
        }
        let is_repeat = one.repeat_after > NOTICE_REPEAT;
        notice.queue.remove(&(one.send_at, id));
        one.send_at = now + one.repeat_after;
        notice.queue.insert((one.send_at, id));
        one.repeat_after = (one.repeat_after * 2).min(NOTICE_REPEAT_MAX);
        notice.next_at = notice.next_at.min(one.send_at);
        let number = notice.first.wrapping_add(u32::try_from(one.next).unwrap_or(u32::MAX));
        self.counters.notices_sent += 1;
        self.counters.notices_repeated += u64::from(is_repeat);
        self.send(&to, out, |builder| builder.notice(number, records.iter().map(Vec::as_slice)));
    }

    fn drop_unreachable(&self, id: NodeId, notice: &mut DirectNotice) {
        if !notice.stop_waiting(id) {
            return;
        }
        // A member that has left, or is forgotten, sends no more requests to the instances here. So the result need not
        // name it.
        if let Some(silent) = self.roster.get(id).filter(|entry| entry.state != MemberState::Left) {
            notice.unreachable.insert(id, self.unconfirmed(*silent.peer, UnconfirmedReason::Unreachable));
        }
    }

    fn unconfirmed(&self, peer: Peer, why: UnconfirmedReason) -> UnconfirmedMember {
        let said = self.roster.get(peer.id).and_then(|entry| entry.reported_record());
        let name = said.map_or_else(|| Arc::from(peer.id.to_string()), |said| Arc::clone(&said.name));
        UnconfirmedMember { name, id: peer.id, addr: peer.addr, reason: why }
    }

    /// Tells the program the result of each notice that all members have confirmed, or whose time is over.
    pub(in crate::node) fn finish_notices(&mut self, out: &mut Outbox) {
        let mut notices = std::mem::take(&mut self.own.notices.current);
        for notice in &mut notices {
            for id in std::mem::take(&mut notice.lost).into_iter().filter(|id| !self.is_awaited(*id)) {
                self.drop_unreachable(id, notice);
            }
        }
        for notice in notices.extract_if(.., |notice| notice.is_over || notice.waiting.is_empty()) {
            let silent = notice.waiting.keys().filter_map(|id| self.roster.get(*id));
            let silent = silent.map(|entry| self.unconfirmed(*entry.peer, UnconfirmedReason::Silent));
            let mut unconfirmed: Vec<_> = notice.unreachable.into_values().chain(silent).collect();
            unconfirmed.sort_shared_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
            let result = Arc::new(DeliveryResult { confirmed: notice.confirmed, unconfirmed });
            out.events.push(Event::Drained { instance: notice.instance, result });
        }
        self.own.notices.current = notices;
    }

    /// Whether to wait until a member confirms the notice. This is also true for a suspected member: others may still
    /// reach it, and it may still send requests to the instances of this member.
    fn is_awaited(&self, id: NodeId) -> bool {
        self.roster.is_reachable(id)
    }

    /// Stores the records of another member's notice, and confirms them once all are complete. If the content of a
    /// large record must first be fetched over a stream, the notice is confirmed when it arrives again.
    pub(in crate::node) fn on_notice(
        &mut self,
        now: Time,
        sender: Peer,
        number: u32,
        records: Vec<Record>,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if records.iter().any(|record| record.owner.id != sender.id) {
            return Err(self.malformed(WireError::Invalid("owner in notice")));
        }
        self.counters.notices_received += 1;
        let mut is_known = true;
        for record in records {
            let owner = record.owner;
            let key = record.key.clone();
            let version = record.version;
            if self.exceeds_change_limit(now, &record) {
                self.counters.changes_limited += 1;
            } else {
                // Bulk is not passed on, because the other members fetch it.
                let is_bulk = self.records.backlogs.covers(owner.id, &self.table);
                self.store_record(now, record, (!is_bulk).then_some(0), Some(sender), out);
            }
            let is_over = self.table.epoch(owner.id).is_some_and(|epoch| epoch > owner.epoch);
            is_known &= is_over || self.table.version(owner, &key) >= version;
        }
        if is_known {
            let before = out.datagrams.len();
            self.send(&sender, out, |builder| builder.receipt(number));
            let sent = before..out.datagrams.len();
            self.own.notices.receipts.extend(sent.map(|index| OutgoingReceipt { index, to: sender.id, number }));
        } else {
            self.counters.notices_unconfirmed += 1;
        }
        Ok(())
    }

    pub(in crate::node) fn on_receipt(&mut self, now: Time, from: NodeId, number: u32, out: &mut Outbox) {
        let mut notices = std::mem::take(&mut self.own.notices.current);
        match notices.iter_mut().find(|notice| notice.awaits(from, number)) {
            Some(notice) => self.confirm_records(now, from, notice, out),
            None => self.counters.receipts_unexpected += 1,
        }
        self.own.notices.current = notices;
    }

    /// Notes that a member has confirmed the last records that it got, and sends it the next ones.
    fn confirm_records(&mut self, now: Time, from: NodeId, notice: &mut DirectNotice, out: &mut Outbox) {
        let Some(one) = notice.waiting.get_mut(&from) else { return };
        self.counters.receipts_received += 1;
        one.next += 1;
        if one.next < notice.datagrams.len() {
            one.repeat_after = NOTICE_REPEAT;
            self.send_next_records(now, from, notice, out);
        } else {
            notice.stop_waiting(from);
            notice.confirmed += 1;
        }
    }
}
