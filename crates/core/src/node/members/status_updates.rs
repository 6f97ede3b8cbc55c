//! What follows from the findings of the detector: status updates are published, applied, disputed and refuted.
//! Unreachable members are marked, and declared down after a long while.

use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;

use super::forget::ALIVE_WITHIN;
use crate::detector::{DetectorAction, DetectorMechanism, Rtt, refutation_wait};
use crate::effect::{Event, Outbox};
use crate::histogram::Histogram;
use crate::identity::IdentityCheck;
use crate::membership::history::{HistoryEvent, Observation};
use crate::membership::roster::RosterEntry;
use crate::membership::status_update::{Finding, INCARNATION_MAX, MemberStatus, StatusUpdate};
use crate::membership::{Generation, MemberState, NodeId, Peer};
use crate::node::Node;
use crate::node::records::gossip::STATUS_UPDATES_MAX;
use crate::settings::estimate::{Conditions, Estimate};
use crate::time::Time;
use crate::wire::{Probe, SuspicionNotice};

/// If a member itself still reaches the subject of a status update, it believes the update only if this many other
/// members have confirmed it.
const QUORUM: usize = 3;

/// How many members a single closed port can concern. There is one at most, unless false reports put several at an
/// address.
const MEMBERS_AT_PORT_MAX: usize = 4;

/// If a message from a member arrived this recently, the member is told at once that others report it as unreachable.
const MESSAGE_FRESH_FOR: Duration = Duration::from_millis(1_500);

/// Limit on the long unreachable members for which the final check, that they are gone, begins at the same time.
const FINAL_CHECKS_AT_ONCE: usize = 4;

/// If a member has been unreachable for this many times `evict_after`, any member may begin the final check, not only
/// its observer. On average one member does that each second.
const CHECKED_BY_ANY_AFTER: u32 = 3;

/// The final check of a member with a closed port begins after this share of `evict_after`, so that the member is down
/// when that time is over.
const ENDED_CHECKED_AT: f64 = 0.9;

/// What a node knows of a member's reachability.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Reachability {
    /// The state of the member.
    pub state: MemberState,
    /// The latest status update about the member.
    pub status: MemberStatus,
    /// The round-trip time, if this node has probed the member.
    pub rtt: Option<Rtt>,
}

impl Node {
    /// What is known of a member's reachability; `None` if the member is unknown, or this node itself.
    pub fn reachability(&self, id: NodeId) -> Option<Reachability> {
        let entry = self.roster.get(id)?;
        Some(Reachability { state: entry.state, status: entry.status, rtt: self.detector.links().rtt(id) })
    }

    /// The members that count as unreachable here, each with the incarnation of the report. This node is one of them
    /// while others report it as unreachable and it has not refuted that.
    pub fn unreachable_incarnations(&self) -> impl Iterator<Item = (NodeId, u32)> {
        let others = self.roster.present().map(|entry| (entry.peer.id, entry.status));
        others
            .chain([(self.config.id, self.own_status())])
            .filter(|(_, s)| s.finding.is_failure())
            .map(|(id, s)| (id, s.incarnation))
    }

    /// Whether no other member answers this node.
    pub fn is_cut_off(&self) -> bool {
        self.detector.connectivity().is_cut_off()
    }

    /// The local health score: 0 is well, 8 the worst (Lifeguard, section IV.A).
    pub fn health(&self) -> u8 {
        self.detector.health().score()
    }

    /// Whether the local health score is so poor that this node waits before it suspects others.
    pub fn is_overloaded(&self) -> bool {
        self.detector.health().is_poor()
    }

    /// The share of this node's recent probes that was answered, from 0 to 1.
    pub fn answer_ratio(&self) -> f64 {
        self.detector.answer_ratio()
    }

    /// The round-trip times to the members that were probed.
    pub fn rtts(&self) -> impl Iterator<Item = (NodeId, Rtt)> {
        self.detector.links().iter()
    }

    /// The round-trip times of all probes that were answered since the start, without those during a stall of this
    /// process.
    pub fn rtts_seen(&self) -> &Histogram {
        &self.detector.answered_rtts
    }

    /// An estimate of detection times and idle traffic, for the settings, members, links, packet loss and usual
    /// stall figure as they are now.
    pub fn estimate(&self) -> Estimate {
        let members = self.roster.present_len() + 1;
        let rtt = self.detector.links().overall;
        let mut tuning = self.config.tuning.clone();
        tuning.detector.machine_pause = tuning.detector.machine_pause.max(self.detector.stalls.usual(&self.roster));
        Estimate::of(&tuning, &Conditions { members, rtt, answered: self.answer_ratio() })
    }

    /// Why a member is in its present state: what happened to it, in order. At most the last
    /// [`HISTORY_MAX`](crate::membership::history::HISTORY_MAX) events of all members are remembered.
    pub fn history(&self, id: NodeId) -> impl Iterator<Item = &HistoryEvent> {
        self.members.history.about(id)
    }

    /// Carries out the actions of the detector until there are none left.
    pub(in crate::node) fn run_detector_actions(&mut self, now: Time, out: &mut Outbox) {
        while self.detector.has_actions() {
            for act in self.detector.take_actions() {
                self.run_detector_action(now, act, out);
            }
        }
    }

    fn run_detector_action(&mut self, now: Time, act: DetectorAction, out: &mut Outbox) {
        match act {
            DetectorAction::SendProbe { to, probe } => self.send_probe(&to, probe, out),
            DetectorAction::ProbeHost(peer) => self.members.hosts_to_probe.push(peer),
            DetectorAction::GreetIfSeed(addr) => self.contacts.ask_suspected_seed(addr, now, &mut self.rng),
            DetectorAction::Greet(addr) => self.contacts.ask_once(addr, now, &mut self.rng),
            DetectorAction::Suspect(id) => {
                if self.roster.set_suspect(id, true) {
                    self.note_sender_absent(now, id);
                    self.reports.schedule_state(now, id, now);
                }
            }
            DetectorAction::Clear(id) => {
                if self.roster.set_suspect(id, false) {
                    self.reports.schedule_state(now, id, now);
                }
            }
            DetectorAction::PublishFailure { peer, finding, witnesses } => {
                self.publish_failure(now, &peer, finding, witnesses, out);
            }
            DetectorAction::CutOff(is_cut_off) => {
                let me = self.config.id;
                self.members.history.add(
                    now,
                    me,
                    if is_cut_off { Observation::CutOff } else { Observation::Reconnected },
                );
                out.events.push(Event::CutOff(is_cut_off));
                self.check_partition(now, out);
                self.report_partition(out);
            }
            DetectorAction::NotGone { id, by } => self.on_not_gone(id, by, out),
            DetectorAction::ReachedByOthers { is_loss_low } => self.on_reached_by_others(now, is_loss_low, out),
            DetectorAction::AddToHistory { subject, seen } => self.members.history.add(now, subject, seen),
        }
    }

    /// Handles the answer of a host that no process has the port at `addr`.
    pub(in crate::node) fn on_port_closed(&mut self, now: Time, addr: SocketAddr, out: &mut Outbox) {
        self.counters.ports_closed += 1;
        let members: Vec<_> = self.roster.at(addr).take(MEMBERS_AT_PORT_MAX).collect();
        members.iter().for_each(|id| self.confirm_report(now, *id, out));
        self.detector.on_port_closed(now, addr, &members, &self.roster, &mut self.rng);
        self.run_detector_actions(now, out);
    }

    /// Sends a probe message. If the receiver counts as unreachable here, the message says so.
    fn send_probe(&mut self, to: &Peer, mut probe: Probe, out: &mut Outbox) {
        let held = self.roster.get(to.id).filter(|entry| *entry.peer == *to && entry.status.finding.is_failure());
        let held = held.map(|entry| SuspicionNotice::new(to, entry.status.incarnation, entry.status.finding));
        if let Probe::Ping { suspicion: accusation, .. } | Probe::Pong { suspicion: accusation, .. } = &mut probe {
            *accusation = held;
        }
        let figures = self.stall_figures_beside(&probe, to);
        self.send(to, out, |builder| {
            builder.probe(&probe)?;
            figures.map_or(Ok(()), |figures| builder.stall_figures(&figures))
        });
    }

    pub(in crate::node) fn on_probe(&mut self, now: Time, from: Peer, probe: Probe, out: &mut Outbox) {
        if !self.is_probe_credible(now, &from, &probe, out) {
            return;
        }
        if let Probe::Pong { number, .. } = probe {
            self.note_own_probe_answer(now, from.id, number);
            if let Some(measurement) = &mut self.members.measurement {
                measurement.note_answer(now, &from, number);
            }
        }
        if let Probe::Ask { suspect, .. } = probe {
            self.contacts.ask_suspected_seed(suspect.addr, now, &mut self.rng);
        }
        self.detector.receive(now, from, probe, &self.roster);
        if let Probe::Ping { suspicion: Some(suspicion), .. } | Probe::Pong { suspicion: Some(suspicion), .. } = probe
            && suspicion.is_about(&self.peer())
        {
            self.on_suspicion(now, from, suspicion, out);
        }
        self.run_detector_actions(now, out);
    }

    /// Tells a live member that its generation counts as over here, so that the member begins a new one. If a later
    /// generation of the member has a tombstone at this member, the message names the later one.
    pub(super) fn send_generation_over(&mut self, to: &Peer, out: &mut Outbox) {
        let generation = self.roster.tombstone(to.id).map_or(to.generation, |grave| grave.max(to.generation));
        let over = MemberStatus {
            incarnation: 1,
            finding: Finding::Down,
            ..MemberStatus::never_unreachable(self.config.id, self.clock.now())
        };
        self.send_updates(to, 0, &[over.as_update(to.id, generation)], out);
    }

    pub(super) fn publish_failure(
        &mut self,
        now: Time,
        peer: &Peer,
        finding: Finding,
        witnesses: u8,
        out: &mut Outbox,
    ) {
        let Some(entry) = self.roster.get(peer.id).filter(|entry| *entry.peer == *peer) else { return };
        let standing = entry.status;
        let is_forgotten = finding == Finding::Down && self.members.forgetting.is_requested(peer.id);
        let finding = if is_forgotten { Finding::Forgotten } else { finding };
        // Another member or a closed port must confirm that a member is down. Otherwise this one may be cut off.
        let is_confirmed = witnesses > 0 || standing.has_ended;
        let turn = match (finding, standing.finding.is_failure()) {
            (Finding::Forgotten, true) => standing.incarnation,
            (Finding::Down, true) if self.may_declare_down(now, peer.id) && is_confirmed => standing.incarnation,
            (Finding::Refused, true) if standing.finding == Finding::Silent => standing.incarnation,
            (Finding::Silent | Finding::Refused | Finding::Lossy, false)
                if self.is_ready() && standing.incarnation < INCARNATION_MAX =>
            {
                standing.incarnation + 1
            }
            // The failure is published already, the subject came back, or this member may not publish the finding now.
            _ => return,
        };
        self.members.history.add(now, peer.id, Observation::FailurePublished { finding, confirmations: witnesses });
        self.publish_update(now, peer, (turn, finding, witnesses), out);
    }

    /// Publishes a finding of this member.
    pub(super) fn publish_update(
        &mut self,
        now: Time,
        peer: &Peer,
        (turn, finding, witnesses): (u32, Finding, u8),
        out: &mut Outbox,
    ) {
        let subject = peer.id;
        let generation = peer.generation;
        let by = self.config.id;
        let update = StatusUpdate { subject, generation, turn, finding, by, witnesses };
        self.counters.status_updates_published += 1;
        self.apply_update(now, &update, out);
        self.gossip_update(now, &update, self.roster.position());
        self.flush(now, out);
    }

    /// Sends status updates to a member. If the rate limit on failure traffic is used up, that member learns them with
    /// a later probe.
    pub(in crate::node) fn reply_with_updates(
        &mut self,
        now: Time,
        to: &Peer,
        until: u64,
        updates: &[StatusUpdate],
        out: &mut Outbox,
    ) {
        if updates.is_empty() {
            return;
        }
        if self.detector.is_failure_limit_reached(now) {
            self.counters.status_updates_limited += 1;
            return;
        }
        self.detector.count_failure_datagram(now);
        self.counters.status_updates_sent += updates.len() as u64;
        self.send_updates(to, until, updates, out);
    }

    /// Handles status updates that a member sent. `until` ends the part of the ring to which this member passes them
    /// on.
    pub(in crate::node) fn handle_updates(
        &mut self,
        now: Time,
        updates: &[StatusUpdate],
        until: u64,
        from: Peer,
        out: &mut Outbox,
    ) {
        let mut later = Vec::new();
        for update in updates {
            self.handle_update(now, update, Some(until), from.id, out);
            // If the sender reports an old incarnation, it must learn the latest one. Otherwise no member believes its
            // reports.
            if self.has_old_incarnation(update) && later.len() < STATUS_UPDATES_MAX {
                later.extend(self.current_update((update.subject, update.generation)));
            }
        }
        self.reply_with_updates(now, &from, 0, &later, out);
    }

    /// Handles a status update. `until` ends the part of the ring to which this member passes it on; with `None` it is
    /// not passed on.
    pub(in crate::node) fn handle_update(
        &mut self,
        now: Time,
        update: &StatusUpdate,
        until: Option<u64>,
        sender: NodeId,
        out: &mut Outbox,
    ) {
        self.counters.status_updates_received += 1;
        let Some(update) = &self.screen_update(update, sender, out) else { return };
        let is_news = if update.subject == self.config.id {
            self.apply_own_update(now, update, out)
        } else {
            self.apply_if_credible(now, update, until, out)
        };
        match until {
            Some(until) if is_news => self.gossip_update(now, update, until),
            Some(until) => self.records.gossip.receive_update_again(update, until),
            None => {}
        }
    }

    /// Whether a status update reports a member with an old incarnation, which was cleared since.
    fn has_old_incarnation(&self, update: &StatusUpdate) -> bool {
        let entry = self.roster.get(update.subject).filter(|entry| entry.peer.generation == update.generation);
        update.finding.is_failure() && entry.is_some_and(|entry| update.turn < entry.status.incarnation)
    }

    /// Applies a status update about another member if it is new and credible. Returns whether to pass it on. A report
    /// from a list of members (without `until`), or from a member that is unreachable here, may have been refuted long
    /// ago. This member then probes the subject itself.
    fn apply_if_credible(&mut self, now: Time, update: &StatusUpdate, until: Option<u64>, out: &mut Outbox) -> bool {
        let Some(entry) = self.roster.get(update.subject) else { return false };
        let peer = *entry.peer;
        let state = entry.state;
        let evidence = entry.last_message();
        let is_open = state.is_present() || (state == MemberState::Down && update.finding == Finding::Forgotten);
        if peer.generation != update.generation || !is_open || !entry.status.is_replaced_by(update) {
            return false;
        }
        let StatusUpdate { finding, turn, by, witnesses, .. } = *update;
        let is_heard = |within| evidence.is_some_and(|at: Time| now.since(at) < within);
        let others = self.roster.reachable_len() - usize::from(self.roster.is_reachable(peer.id));
        let is_weak = usize::from(witnesses) < QUORUM.min(others);
        let is_strange = self.roster.get(by).is_none_or(|entry| entry.state == MemberState::Unreachable);
        let is_hearsay = self.is_ready() && (until.is_none() || (is_strange && by != self.config.id));
        let is_accused = entry.status.finding.is_failure() || state == MemberState::Down;
        let is_contested = match finding {
            Finding::Clear => false,
            // One report is not enough to declare a member down. The member must be unreachable here as well, others
            // must have confirmed the report, and no message from the member may have arrived lately.
            Finding::Down => is_weak || !is_accused || is_heard(self.config.tuning.detector.evict_after / 2),
            // An operator can only shorten the wait for a member that is unreachable already.
            Finding::Forgotten => !is_accused || is_heard(ALIVE_WITHIN),
            Finding::Silent | Finding::Refused | Finding::Lossy => {
                !is_accused && (is_hearsay || (is_weak && self.is_ready())) && self.uses(DetectorMechanism::Disputes)
            }
        };
        // If this member cannot reach the subject either, that confirms the report.
        let is_contested = is_contested && (state != MemberState::Suspect || finding.ends_generation());
        if is_contested && finding == Finding::Down && is_accused {
            // Other members have declared the subject down, so it is time to check that here.
            if self.may_declare_down(now, peer.id) && !is_heard(self.config.tuning.detector.evict_after / 2) {
                self.detector.begin_final_check(now, peer.id, &self.roster, &mut self.rng);
                self.run_detector_actions(now, out);
            }
            return false;
        }
        if is_contested && !self.limits.take_dispute() {
            self.counters.disputes_limited += 1;
            return false;
        }
        if is_contested {
            self.counters.status_updates_disputed += 1;
            self.members.history.add(
                now,
                peer.id,
                Observation::UpdateDisputed { finding, by, confirmations: witnesses },
            );
            // If the subject is alive, it should refute the report itself. If not, the probe will show that.
            self.forward_suspicion(SuspicionNotice::new(&peer, turn, finding), &peer, out);
            self.detector.probe_now(now, peer.id, &self.roster);
            self.run_detector_actions(now, out);
            return false;
        }
        let is_from_join = !self.is_ready() && until.is_none();
        if finding.is_failure() && !is_accused && !is_from_join && self.enforces(IdentityCheck::OwnProbe) {
            return self.check_report(now, update, until.unwrap_or(0), out);
        }
        self.believe_update(now, update, out);
        true
    }

    /// Applies a status update that another member has published.
    pub(in crate::node) fn believe_update(&mut self, now: Time, update: &StatusUpdate, out: &mut Outbox) {
        let StatusUpdate { subject, finding, turn, by, witnesses, .. } = *update;
        let Some((peer, heard)) = self.roster.get(subject).map(|entry| (*entry.peer, entry.last_heard())) else {
            return;
        };
        self.members.history.add(
            now,
            subject,
            Observation::UpdateApplied { finding, incarnation: turn, by, confirmations: witnesses },
        );
        if finding.is_failure() && heard.is_some_and(|at| now.since(at) < MESSAGE_FRESH_FOR) {
            // The subject may be alive, so it should know of the report at once.
            self.forward_suspicion(SuspicionNotice::new(&peer, turn, finding), &peer, out);
        }
        self.apply_update(now, update, out);
    }

    /// Tells a member that another one reports it as unreachable.
    pub(in crate::node) fn forward_suspicion(&mut self, accusation: SuspicionNotice, accused: &Peer, out: &mut Outbox) {
        if self.detector.is_failure_limit_reached(self.clock.now()) {
            self.counters.status_updates_limited += 1;
            return;
        }
        self.detector.count_failure_datagram(self.clock.now());
        let ping = Probe::Ping { number: 0, suspicion: Some(accusation), heartbeats: None };
        self.send(accused, out, |builder| builder.probe(&ping));
    }

    pub(super) fn apply_update(&mut self, now: Time, update: &StatusUpdate, out: &mut Outbox) {
        let id = update.subject;
        let was_reachable = self.roster.is_reachable(id);
        let was_successor = self.roster.successor() == Some(id);
        let was_down_without_proof = self.roster.get(id).is_some_and(RosterEntry::is_down_without_proof);
        let was_suspect = self.roster.get(id).is_some_and(|entry| entry.state == MemberState::Suspect);
        if !self.roster.apply_update(update, now) {
            return;
        }
        if update.finding == Finding::Clear && was_reachable && self.is_strict() {
            // Such a refutation answers a lie or proves a helper's claim. The link to its subject may still be cut.
            self.roster.set_suspect(id, was_suspect);
            return;
        }
        self.detector.forget(id);
        match update.finding {
            Finding::Forgotten if was_down_without_proof => self.on_down_member_forgotten(id, out),
            Finding::Down | Finding::Forgotten => {
                let Some(peer) = self.roster.get(id).map(|entry| *entry.peer) else { return };
                self.mark_down(now, peer, out);
            }
            Finding::Silent | Finding::Refused | Finding::Lossy => {
                self.counters.members_unreachable += u64::from(was_reachable);
                self.detector.bring_round_forward(now, &mut self.rng);
                if was_successor {
                    self.detector.note_lost_successor(now);
                }
                self.own.notices.note_lost(id);
                match update.finding {
                    // If the host has refused a quorum of members, no refutation is to be expected.
                    Finding::Refused => self.reports.schedule_proven_state(now, id),
                    _ if !self.uses(DetectorMechanism::RefutationWait) => self.reports.schedule_state(now, id, now),
                    _ => self.reports.schedule_state(now, id, now + refutation_wait(self.detector.links().overall)),
                }
            }
            Finding::Clear => {
                self.counters.members_recovered += 1;
                self.detector.bring_round_forward(now, &mut self.rng);
                self.reports.schedule_state(now, id, now);
            }
        }
    }

    /// Begins the final check of members that have been unreachable for long. This member checks those that follow it
    /// directly on the ring, and those that it reported itself, because perhaps no other member knows that they are
    /// unreachable.
    pub(in crate::node) fn check_long_unreachable(&mut self, now: Time) {
        if self.roster.present_len() == self.roster.reachable_len() {
            return;
        }
        let after = self.config.tuning.detector.evict_after;
        let looks_at_all = self.rng.random_bool(1.0 / (self.roster.reachable_len() + 1) as f64);
        let is_due = |id: &NodeId, wait: Duration| {
            let Some(entry) = self.roster.get(*id).filter(|entry| entry.state == MemberState::Unreachable) else {
                return false;
            };
            let standing = entry.status;
            // If messages from a member arrive now and then, it is in trouble, but not gone.
            let silent_since = entry.silent_since();
            let wait = if standing.has_ended { wait.mul_f64(ENDED_CHECKED_AT) } else { wait };
            standing.finding.is_failure() && now.since(silent_since) >= wait && self.may_declare_down(now, *id)
        };
        let behind_us = self.roster.successors().take_while(|(_, state)| *state == MemberState::Unreachable);
        let ours = behind_us.map(|(id, _)| id).chain(self.detector.reported_unreachable());
        let mut due: Vec<NodeId> = ours.filter(|id| is_due(id, after)).take(FINAL_CHECKS_AT_ONCE).collect();
        if looks_at_all {
            let all = self.roster.successors().map(|(id, _)| id);
            due.extend(all.filter(|id| is_due(id, after * CHECKED_BY_ANY_AFTER)).take(FINAL_CHECKS_AT_ONCE));
        }
        for id in due {
            self.detector.begin_final_check(now, id, &self.roster, &mut self.rng);
        }
    }

    /// Sends the latest status updates to a member whose fingerprints differ, because they may not have reached it.
    /// Anti-entropy repairs differences that last.
    pub(in crate::node) fn send_recent_updates(&mut self, now: Time, to: Peer, out: &mut Outbox) {
        let subjects = self.records.gossip.recent_updates_for(now, to.id);
        let updates: Vec<_> = subjects.into_iter().filter_map(|subject| self.current_update(subject)).collect();
        self.reply_with_updates(now, &to, 0, &updates, out);
    }

    /// The current status of a member as a status update, if the given generation is its present one.
    pub(in crate::node) fn current_update(&self, (subject, generation): (NodeId, Generation)) -> Option<StatusUpdate> {
        let me = self.peer();
        if subject == me.id {
            return (generation == me.generation).then(|| self.own_status().as_update(subject, generation));
        }
        let entry = self.roster.get(subject).filter(|entry| entry.peer.generation == generation)?;
        Some(entry.status.as_update(subject, generation))
    }
}
