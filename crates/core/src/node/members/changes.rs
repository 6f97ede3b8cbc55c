//! Handles members that join, fail and leave, whether a member shows that itself or others report it. Also decides
//! which member lives at an address that several members claim.

use std::net::SocketAddr;
use std::time::Duration;

use crate::effect::{Event, Fatal, GoneReason, InputError, Outbox, Warning};
use crate::membership::roster::{MEMBERS_MAX, RosterEntry};
use crate::membership::{Generation, MemberState, NodeId, Peer};
use crate::node::Node;
use crate::records::{MemberRecord, Owner};
use crate::time::Time;
use crate::wire::Record;

/// A member that was away may still list members that are gone. So for this long after its return, the members that it
/// lists must answer a Hello before they are added. Afterwards it has dropped those that are gone.
const AWAY_REPORTS_DOUBTED_FOR: Duration = Duration::from_secs(180);

/// If the process of a member had been running for longer than this when the member appeared, the member was away.
/// Start times come from wall clocks. If a clock is wrong, some members only get a needless Hello.
const JUST_STARTED: Duration = Duration::from_secs(120);

impl Node {
    /// Handles a member that answered a Hello, and the `others` that its answer names. The answer proves that the
    /// member lives at the address `from`. If the member advertises another address, that address must answer a Hello
    /// as well.
    pub(in crate::node) fn on_member_answer(
        &mut self,
        now: Time,
        peer: Peer,
        from: SocketAddr,
        others: &[Peer],
        out: &mut Outbox,
    ) {
        let was_alone = self.roster.present_len() == 0;
        let was_present = self.is_present(&peer);
        let was_known = self.present(peer.id) == Some(peer);
        let is_proven = from == peer.addr;
        self.add_reported(now, peer, is_proven, out);
        if !is_proven {
            self.contacts.ask(peer.addr, now, &mut self.rng);
            if self.contacts.is_own_addr(peer.addr) {
                self.warn(now, peer.addr, Warning::ReachesItself { addr: peer.addr }, out);
            }
        }
        let Some(entry) = self.roster.get(peer.id).filter(|entry| entry.peer.is_same_start(&peer)) else { return };
        entry.note_heard(now);
        self.check_namesake(now, &peer, out);
        if !self.is_present(&peer) {
            return;
        }
        self.contacts.forget(peer.addr);
        if was_alone {
            let others = others.iter().copied().filter(|other| other.id != self.config.id);
            self.own.joining.pull_from_any(now, others.chain([peer]).collect());
            self.pull_if_needed(now, out);
        } else if !was_present {
            // Compare records with a member that was gone or unknown. It may know many members that this one does not,
            // for example after a partition.
            self.compare_with(now, peer, 0, out);
            self.contacts.note_found(from, now);
        }
        if !was_alone && (!was_known || self.is_cut_off()) {
            // The other member may not know this one, and learns nothing from a Hello. A comparison may have to wait,
            // and the probes of this member may all go to others.
            self.request_fingerprints(&peer, out);
        }
    }

    pub(in crate::node) fn is_present(&self, peer: &Peer) -> bool {
        self.roster.get(peer.id).is_some_and(|entry| entry.state.is_present() && entry.peer.is_same_start(peer))
    }

    /// Adds a reported member. `is_proven` if it answered this member itself, at its own address.
    pub(in crate::node) fn add_reported(&mut self, now: Time, peer: Peer, is_proven: bool, out: &mut Outbox) {
        if !self.is_vouched_for(&peer) {
            return;
        }
        if peer.id == self.config.id {
            self.on_rival(now, &peer, is_proven, out);
            return;
        }
        if self.has_generation_ended(now, &peer, is_proven, out) {
            return;
        }
        self.resolve_address_conflict(now, &peer, is_proven, out);
        let known = self.roster.get(peer.id);
        if known.is_some_and(|entry| entry.peer.rank() == peer.rank() && entry.state.is_present()) {
            return;
        }
        if known.is_none() && !self.make_room(now, out) {
            self.counters.members_limited += 1;
            if self.joined_at().is_none() {
                // The others have as many present members without this one, so they refuse it in turn.
                self.stop_with(Fatal::ClusterFull { limit: MEMBERS_MAX }, out);
            }
            return;
        }
        self.make_present(now, peer, out);
    }

    /// Adds a member that another one reported. The report is doubtful (`is_doubtful`) if its sender was away, or takes
    /// the member to be unreachable: an unknown member may then have died or left long ago. So it is added only when it
    /// answers a Hello.
    pub(in crate::node) fn add_reported_by_other(
        &mut self,
        now: Time,
        peer: Peer,
        is_doubtful: bool,
        out: &mut Outbox,
    ) {
        if !self.is_vouched_for(&peer) {
            return;
        }
        let is_unknown = self.is_ready() && peer.id != self.config.id && self.roster.get(peer.id).is_none();
        let must_answer = is_unknown && (is_doubtful || self.may_be_replayed(now, &peer));
        if !must_answer {
            return self.add_reported(now, peer, false, out);
        }
        if is_doubtful || self.roster.has_tombstone(peer.id, peer.generation) {
            self.contacts.ask(peer.addr, now, &mut self.rng);
        } else {
            // Nothing suggests that it has ended, and it gets no calls from here until it answers.
            self.contacts.ask_without_backoff(peer.addr, now, &mut self.rng);
        }
    }

    /// Whether a member is not present, or was away until a short while ago. A member that this one found when it
    /// joined is new only to this one.
    pub(in crate::node) fn was_away(&self, now: Time, id: NodeId) -> bool {
        let ours = self.peer().epoch().saturating_add(self.clock.uptime(now).as_secs());
        let is_here = |entry: &RosterEntry| {
            let known_for = now.since(entry.since);
            let age = ours.saturating_sub(entry.peer.epoch());
            let had_just_started = age <= (known_for + JUST_STARTED).as_secs();
            let was_here_first = self.own.joining.ready_at().is_some_and(|at| entry.since <= at);
            entry.state.is_present() && (known_for >= AWAY_REPORTS_DOUBTED_FOR || had_just_started || was_here_first)
        };
        !self.roster.get(id).is_some_and(is_here)
    }

    /// Whether this member takes the generation of `peer` to be over. If `peer` is alive, it is told so, and begins a
    /// new generation.
    fn has_generation_ended(&mut self, now: Time, peer: &Peer, is_proven: bool, out: &mut Outbox) -> bool {
        let is_buried = self.roster.has_tombstone(peer.id, peer.generation);
        let is_down = match self.roster.get(peer.id) {
            Some(entry) if entry.peer.rank() > peer.rank() => return true,
            Some(entry) if entry.state == MemberState::Left && entry.peer.epoch() >= peer.epoch() => return true,
            Some(entry) => entry.state == MemberState::Down && entry.peer.rank() == peer.rank(),
            None => false,
        };
        if !is_buried && !is_down {
            return false;
        }
        if is_proven {
            self.send_generation_over(peer, out);
        }
        self.contacts.ask(peer.addr, now, &mut self.rng);
        true
    }

    /// Makes sure that only one member lives at the address of `peer`. If `peer` has answered from there (`is_proven`),
    /// all other members at the address are removed. Otherwise a Hello asks which member is there.
    fn resolve_address_conflict(&mut self, now: Time, peer: &Peer, is_proven: bool, out: &mut Outbox) {
        if !is_proven {
            // Stop at the first match, because false reports may put thousands of members at one address.
            let mut others = self.roster.at(peer.addr).filter(|id| *id != peer.id);
            if others.any(|id| self.roster.get(id).is_some_and(|entry| entry.state.is_present())) {
                self.contacts.ask_now(peer.addr, now, &mut self.rng);
            }
            return;
        }
        let others: Vec<_> = self.roster.at(peer.addr).filter(|id| *id != peer.id).collect();
        for id in others {
            if self.roster.is_reachable(id) && !self.have_one_identity(id, peer.id) {
                // The source address of the answer may be forged, so the other identity stays while it answers.
                self.detector.probe_now(now, id, &self.roster);
            } else {
                self.remove_replaced(now, id, out);
            }
        }
    }

    /// Makes a member present, with the given generation.
    pub(super) fn make_present(&mut self, now: Time, peer: Peer, out: &mut Outbox) {
        if peer.addr == self.config.addr {
            // This member listens at that address, so no other can live there. That leaves no tombstone: the address
            // may be a wrong one of both, and this member must agree with the others once it has moved.
            return;
        }
        let known = self.roster.get(peer.id).map(|entry| (*entry.peer, entry.state));
        match known {
            Some((before, MemberState::Left)) if before.epoch() >= peer.epoch() => return,
            Some(_) if !self.roster.is_replaced_by(&peer) => return,
            _ => {}
        }
        self.detector.forget(peer.id);
        if let Some((before, _)) = known.filter(|(before, _)| before.nonce != peer.nonce) {
            self.note_sender_absent(now, peer.id);
            self.detector.stalls.forget(peer.id);
            if self.roster.successor() == Some(peer.id) {
                // The earlier start may still run. It learns of the later one when it answers.
                self.contacts.ask_now(before.addr, now, &mut self.rng);
            }
        }
        let owner = Owner { id: peer.id, epoch: peer.epoch() };
        if self.table.epoch(peer.id).is_some_and(|epoch| epoch < owner.epoch) {
            self.drop_records(peer.id, GoneReason::OwnerRestarted, out);
        }
        self.roster.insert(self.table.interner().intern_peer(peer), MemberState::Reachable, now);
        self.table.begin(owner);
        self.table.set_counted(peer.id, true);
        self.report_member(now, peer.id, out);
        self.store_orphans(now, owner, out);
        if let Some(entry) = self.roster.get(peer.id) {
            entry.begin_silence(now);
        }
    }

    /// Marks a member as down, and tells the program.
    pub(in crate::node) fn mark_down(&mut self, now: Time, peer: Peer, out: &mut Outbox) {
        let is_current = self.roster.get(peer.id).is_some_and(|e| e.peer.rank() == peer.rank());
        if !is_current || !self.is_present(&peer) {
            return;
        }
        self.counters.members_down += 1;
        self.detector.forget(peer.id);
        self.roster.insert(self.table.interner().intern_peer(peer), MemberState::Down, now);
        self.table.set_counted(peer.id, false);
        self.own.notices.note_lost(peer.id);
        if self.roster.get(peer.id).is_some_and(RosterEntry::has_ended) {
            self.contacts.remember_ended(peer.addr, now);
        } else {
            self.contacts.remember(peer.addr, now);
        }
        if let Some(shown) = self.report_state(peer.id, MemberState::Down) {
            out.events.push(Event::MemberDown(shown));
            self.report_services_down(peer.id, GoneReason::OwnerDown, out);
        }
    }

    /// Handles the leave message of a member: `record` is its last own record, and `said` its content.
    pub(in crate::node) fn on_leave_message(
        &mut self,
        now: Time,
        record: &Record,
        said: &MemberRecord,
        out: &mut Outbox,
    ) {
        let id = record.owner.id;
        let peer = Peer { id, addr: said.addr, generation: said.generation, nonce: said.nonce };
        let is_over = self.roster.get(id).is_some_and(|entry| entry.peer.epoch() > record.owner.epoch);
        self.roster.add_tombstone(id, Generation::new(record.owner.epoch, u16::MAX), now);
        self.records.gossip.keep_leave_message(now, record);
        self.note_sender_leaves(now, record, said.nonce);
        if is_over {
            return;
        }
        self.counters.members_left += 1;
        self.mark_left(now, peer, out);
    }

    /// Handles a member that another one lists as having left.
    pub(in crate::node) fn handle_left_member(&mut self, now: Time, peer: Peer, out: &mut Outbox) {
        let is_news = self
            .roster
            .get(peer.id)
            .is_some_and(|entry| entry.peer.is_same_start(&peer) && entry.state != MemberState::Left);
        if is_news && peer.id != self.config.id {
            self.counters.members_left += 1;
            self.mark_left(now, peer, out);
        }
    }

    /// Marks a member as left, with or without its leave message.
    pub(super) fn mark_left(&mut self, now: Time, peer: Peer, out: &mut Outbox) {
        let id = peer.id;
        self.note_sender_absent(now, id);
        self.own.notices.note_lost(id);
        self.roster.add_tombstone(id, Generation::new(peer.epoch(), u16::MAX), now);
        let shown = self.roster.set_reported_state(id, MemberState::Left);
        self.drop_records(id, GoneReason::OwnerLeft, out);
        if self.roster.get(id).is_some() || self.roster.has_room() {
            self.roster.insert(peer, MemberState::Left, now);
        }
        self.contacts.forget(peer.addr);
        if let Some(shown) = shown {
            out.events.push(Event::MemberLeft(shown));
        }
    }

    /// Removes a member, because another one has its address or its name.
    pub(in crate::node) fn remove_replaced(&mut self, now: Time, id: NodeId, out: &mut Outbox) {
        let Some(entry) = self.roster.get(id) else { return };
        if entry.state.is_present() {
            self.counters.members_down += 1;
            if let Some(shown) = self.report_state(id, MemberState::Down) {
                out.events.push(Event::MemberDown(shown));
            }
        }
        self.forget_member(now, id, out);
    }

    /// Changes the address at which other members reach this one. This member begins a new generation there, with the
    /// same records.
    pub(in crate::node) fn change_address(
        &mut self,
        now: Time,
        addr: SocketAddr,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        let before = self.config.addr;
        if before == addr {
            return Ok(());
        }
        // Another member that is listed at the new address has moved away, or is listed wrongly. It may return at
        // once, so the versions of its records are kept.
        self.config.addr = addr;
        self.contacts.replace_own_addr(before, addr);
        for peer in self.roster.at(addr).filter_map(|id| self.present(id)).collect::<Vec<_>>() {
            self.mark_down(now, peer, out);
        }
        self.counters.address_changes += 1;
        if self.own.peer.move_to(addr) {
            self.publish_self(now, false, out);
            self.flush(now, out);
        } else {
            self.republish_all(now, out);
        }
        Ok(())
    }

    /// Publishes the leave message, now and twice more.
    pub(in crate::node) fn leave(&mut self, now: Time, out: &mut Outbox) {
        if self.has_left {
            return;
        }
        // In a planned restart, the others keep the instances as they last knew them.
        for key in self.records.batch.take() {
            self.gossip_own_record(now, &key);
        }
        self.report_services_down(self.config.id, GoneReason::OwnerLeft, out);
        self.publish_self(now, true, out);
        self.flush(now, out);
        self.has_left = true;
        self.own.notices.stop();
        self.records.gossip.schedule_leave_repeats(now);
    }
}
