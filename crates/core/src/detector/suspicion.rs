//! Suspicions that this member has begun: which helpers it asks to probe the suspect, what follows from their reports,
//! and when a suspicion ends. `evidence` decides when the reports are enough. The parent module decides which members
//! are suspected.

use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;

use super::DetectorAction;
use super::DetectorMechanism;
use super::evidence::{self, ProbeReport, QUORUM, SuspicionState};
use super::help_request::{HelpRequest, REPLACEMENTS};
use super::helper_search::{HELPER_ZONES, HelperSearch};
use super::link::AnswerRatio;
use super::probe_burst::{ProbeBurst, ProbePurpose};
use super::probe_rotation::ProbeRotation;
use super::prober::Prober;
use super::suspicion_backoff::SuspicionBackoffs;
use crate::membership::history::Observation;
use crate::membership::roster::Roster;
use crate::membership::status_update::Finding;
use crate::membership::{MemberState, NodeId, Peer};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::Probe;

/// Limit on the suspicions that a member has open at once. Further suspects wait for the next round.
pub const SUSPICIONS_MAX: usize = 64;
/// The same limit while no helper is heard. Requests for help may then wait in a queue, and all arrive at once.
const SUSPICIONS_WHILE_DEAF_MAX: usize = 2;

/// How long to wait for the report of a helper before asking it again.
const ASK_HELPER_AGAIN_AFTER: Duration = Duration::from_millis(150);

/// A single helper gets this many probe timeouts to reach the suspect, before others are asked.
const SINGLE_HELPER_TIMEOUTS: u32 = 2;

/// How long a suspicion stays open. On slow links it stays open longer: see [`SUSPICION_TIMEOUTS_MIN`].
const SUSPICION_OPEN_FOR: Duration = Duration::from_millis(1_500);
/// Minimum time that a suspicion stays open, in probe timeouts. On slow links helpers take longer to report. If there
/// are few helpers, the time is longer, because this member must send most probes itself.
const SUSPICION_TIMEOUTS_MIN: u32 = 6;

/// About how many unanswered probes confirm a suspicion on clean links.
const SUSPICION_PROBES: u32 = 16;
/// How many of the [`SUSPICION_PROBES`] one helper sends before the suspicion ends.
const PROBES_PER_HELPER: u32 = 4;

/// Minimum number of probes in the final check that a member is gone. A member behind 80 % packet loss answers one
/// probe in 25, so by chance one such check in twenty gets no answer from it. But a member is never taken to be gone if
/// a message from it arrived lately. To require stronger evidence instead would not work, because on lossy links no
/// number of probes would provide it.
const FINAL_CHECK_PROBES_MIN: u32 = 74;
/// How long the final check stays open at least. It always lasts until this member alone could have sent its probes.
const FINAL_CHECK_OPEN_FOR: Duration = Duration::from_secs(4);
/// Longest time between two probes of the final check. With a single helper this member sends most of them itself, and
/// one in each timeout would take half a minute on a slow link.
const FINAL_CHECK_GAP_MAX: Duration = Duration::from_millis(150);

/// The time that a suspect takes to answer lengthens its timeout, but counts as this at most. A member that takes
/// longer has stalled, and its next answers will be faster.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(1);

/// An open suspicion that this member has begun.
#[derive(Debug)]
struct Suspicion {
    number: u32,
    burst: ProbeBurst,
    helpers: SortedMap<NodeId, HelpRequest>,
    opened: Time,
    until: Time,
    /// Silence confirms nothing before this time: the suspect may still be silent.
    patient_until: Time,
    /// Whether new evidence came in. The next wake-up evaluates it, when all datagrams that have arrived are read.
    has_new_evidence: bool,
    /// Whether this is the final check that a member is gone.
    is_final: bool,
    /// Whether the evidence was discarded once, because the suspect answered some of the probes.
    is_restarted: bool,
    /// Whether the host of the suspect told this member that no process has the port.
    is_refused: bool,
    /// The longest time that the suspect took to answer, up to [`ANSWER_TIME_MAX`].
    slowest_answer: Duration,
}

impl Suspicion {
    /// Discards the reports of all helpers because they are outdated. The suspicion gets a new number, so that late
    /// reports with the old one are ignored.
    fn discard_reports(&mut self, number: u32) {
        self.number = number;
        self.helpers.values_mut().for_each(|asked| *asked = HelpRequest::default());
    }

    /// How long to wait for an answer of the suspect. The time is longer than usual once the suspect has answered late,
    /// because its link may just have become slower.
    fn answer_timeout(&self, prober: &Prober) -> Duration {
        prober.timeout_after_loss(self.burst.peer.id).max(self.slowest_answer * 3 / 2)
    }

    /// Whether a helper has begun to probe, and is about to report. It may be the only one that reaches the suspect.
    fn has_helper_at_work(&self, roster: &Roster) -> bool {
        self.helpers.iter().any(|(id, asked)| asked.is_first_report_due() && is_heard_since(*id, self.opened, roster))
    }

    /// Evaluates the probes of this member and the reports of the helpers.
    fn assess(&self, now: Time, timeout: Duration, answers: AnswerRatio, quorum: usize) -> SuspicionState {
        let reports = self.helpers.iter().filter_map(|(other, asked)| asked.report.map(|report| (*other, report)));
        let reports: SortedMap<_, _> = reports.collect();
        let refused = reports.values().filter(|report| report.is_refused).count();
        let probes = if self.is_final { FINAL_CHECK_PROBES_MIN } else { 0 };
        // A firewall may refuse some members and not others. A helper that reaches the suspect needs longer to report,
        // so either all helpers must have reported, or that time must be over.
        let has_all = reports.len() == self.helpers.len() || now.since(self.opened) >= timeout;
        let is_refused =
            (self.is_refused || refused > 0) && reports.values().all(|report| report.suspect.answered == 0);
        match evidence::assess(self.burst.count(now, timeout), answers.ratio(), &reports, quorum, probes) {
            cleared @ SuspicionState::Cleared { .. } => cleared,
            _ if refused >= quorum && has_all && is_refused => {
                SuspicionState::Refused { witnesses: u8::try_from(refused).unwrap_or(u8::MAX) }
            }
            state => state,
        }
    }
}

/// The time between two of this member's own probes of a suspect.
fn probe_gap(is_final: bool, timeout: Duration, prober: &Prober) -> Duration {
    if is_final { timeout.min(prober.health.stretch(FINAL_CHECK_GAP_MAX)) } else { timeout }
}

/// The members that this one does not reach, and its open suspicions.
#[derive(Debug)]
pub(super) struct Suspicions {
    open: SortedMap<NodeId, Suspicion>,
    /// Members that this one cannot reach itself.
    pub(super) suspects: ProbeRotation,
    /// The suspects whose hosts told this member that no process has the port.
    refusing: SortedSet<NodeId>,
    /// Members that this one last reported as unreachable. It keeps probing them: if no other member believed the
    /// report, no other would withdraw it.
    pub(super) reported: ProbeRotation,
    /// The helper that sent the latest report. Its link to this member works in both directions.
    last_helper: Option<NodeId>,
    /// When a suspect last answered this member again.
    last_cleared_at: Option<Time>,
    /// When the latest evidence about any suspect came in.
    last_evidence_at: Time,
    pub(super) backoffs: SuspicionBackoffs,
    /// Whether a roll call has left more suspects than a round probes.
    is_on_small_side: bool,
    /// Until when this member begins no suspicion of those suspects.
    reports_held_until: Time,
}

impl Suspicions {
    pub(super) fn new(now: Time) -> Self {
        Self {
            open: SortedMap::new(),
            suspects: ProbeRotation::default(),
            refusing: SortedSet::new(),
            reported: ProbeRotation::default(),
            last_helper: None,
            last_cleared_at: None,
            last_evidence_at: now,
            backoffs: SuspicionBackoffs::default(),
            is_on_small_side: false,
            reports_held_until: now,
        }
    }

    pub(super) const fn is_on_small_side(&self) -> bool {
        self.is_on_small_side
    }

    pub(super) const fn enter_small_side(&mut self) {
        self.is_on_small_side = true;
    }

    pub(super) const fn hold_reports(&mut self, until: Time) {
        self.reports_held_until = until;
    }

    pub(super) fn are_reports_held(&self, now: Time) -> bool {
        self.is_on_small_side && now < self.reports_held_until
    }

    /// Returns whether this member was on the small side.
    pub(super) const fn leave_small_side(&mut self) -> bool {
        std::mem::replace(&mut self.is_on_small_side, false)
    }

    /// Whether this member has an open suspicion of the given one.
    pub(super) fn is_open(&self, id: NodeId) -> bool {
        self.open.contains_key(&id)
    }

    pub(super) fn suspect_of(&self, number: u32) -> Option<Peer> {
        self.open.values().find(|suspicion| suspicion.number == number).map(|suspicion| suspicion.burst.peer)
    }

    /// Whether the limits allow another suspicion, or with `is_final` another final check.
    pub(super) fn has_room(&self, now: Time, is_final: bool, prober: &Prober) -> bool {
        // A helper probes this member as soon as it is asked.
        let is_unheard = |(id, suspicion): (&NodeId, &Suspicion)| {
            now.since(suspicion.opened) >= prober.timeout_after_loss(*id)
                && !prober.connectivity.has_message_since(suspicion.opened)
        };
        let is_deaf = !is_final && self.open.iter().any(is_unheard);
        let has_few = is_deaf && prober.settings.uses(DetectorMechanism::FewSuspicions);
        let most = if has_few { SUSPICIONS_WHILE_DEAF_MAX } else { SUSPICIONS_MAX };
        self.len() < most && (is_final || !prober.is_failure_limit_reached(now))
    }

    /// The number of open suspicions.
    pub(super) fn len(&self) -> usize {
        self.open.len()
    }

    /// When [`step`](Self::step) must be called next; `None` if no suspicion is open.
    pub(super) fn next_at(&self) -> Option<Time> {
        let due = |suspicion: &Suspicion| {
            let due = suspicion.burst.next_at.min(suspicion.until);
            if suspicion.has_new_evidence { due.min(self.last_evidence_at) } else { due }
        };
        self.open.values().map(due).min()
    }

    /// Begins a suspicion, or the final check that a member is gone. `burst` are the probes that the member has not
    /// answered so far.
    pub(super) fn begin(
        &mut self,
        now: Time,
        burst: ProbeBurst,
        is_final: bool,
        roster: &Roster,
        rng: &mut Xoshiro256PlusPlus,
        prober: &mut Prober,
    ) {
        let id = burst.peer.id;
        let (open, own_probes) = if is_final {
            (FINAL_CHECK_OPEN_FOR, FINAL_CHECK_PROBES_MIN)
        } else {
            // If there are few helpers, this member sends most probes itself.
            let helpers = possible_helpers(id, roster).saturating_sub(self.lost_beside(id, roster));
            let helpers = u32::try_from(helpers.min(prober.settings.indirect_probes)).unwrap_or(u32::MAX);
            (SUSPICION_OPEN_FOR, SUSPICION_PROBES.saturating_sub(helpers.saturating_mul(PROBES_PER_HELPER)))
        };
        // The timeout is already stretched by the local health score.
        let timeout = prober.timeout_after_loss(id);
        let needed = probe_gap(is_final, timeout, prober) * own_probes + timeout * SUSPICION_TIMEOUTS_MIN;
        let until = now + prober.health.stretch(open).max(needed);
        let suspicion = Suspicion {
            number: prober.next_number(),
            burst: ProbeBurst { next_at: now, ..burst },
            helpers: SortedMap::new(),
            opened: now,
            until,
            patient_until: now,
            has_new_evidence: false,
            is_final,
            is_restarted: false,
            is_refused: false,
            slowest_answer: Duration::ZERO,
        };
        self.open.insert(id, suspicion);
        // Behind a lasting cut, a member is suspected again and again. Each time, a whole set of helpers would be a
        // further chance that only those on this side of the cut report.
        let known =
            self.backoffs.known_helper(id).filter(|by| roster.is_reachable(*by) && !self.suspects.contains(*by));
        match known.filter(|_| !is_final && prober.settings.uses(DetectorMechanism::KnownHelper)) {
            Some(by) => self.ask_helper(now, id, by, roster, prober),
            None => self.ask_further_helpers(now, id, prober.settings.indirect_probes, roster, rng, prober),
        }
        let helpers = self.open[&id].helpers.len();
        prober.add_to_history(id, Observation::HelpersAsked { helpers, is_final });
    }

    /// The members that a round probes beside the successors: a few suspects and a few members that this one has
    /// reported, or all of both with `is_all`.
    pub(super) fn next_to_probe(&mut self, is_all: bool, roster: &Roster) -> Vec<NodeId> {
        let mut members = if is_all { self.suspects.iter().collect() } else { self.suspects.next_few() };
        self.reported.retain(|id| roster.get(*id).is_some_and(|entry| entry.state == MemberState::Unreachable));
        members.extend(if is_all { self.reported.iter().collect() } else { self.reported.next_few() });
        // If the link to its successor is cut, this member needs answers from another one. Without any answers it would
        // believe wrong reports that it was silent, and wait before it refutes them.
        if roster.successor().is_some_and(|id| self.suspects.contains(id)) {
            members.extend(self.last_helper);
        }
        members
    }

    /// Notes that a suspect answered a probe of this member.
    pub(super) fn note_answer(&mut self, now: Time, id: NodeId, number: u32, rtt: Duration) {
        let Some(suspicion) = self.open.get_mut(&id) else { return };
        suspicion.burst.note_answer(number);
        suspicion.slowest_answer = suspicion.slowest_answer.max(rtt.min(ANSWER_TIME_MAX));
        suspicion.has_new_evidence = true;
        self.last_evidence_at = now;
    }

    /// Lets the silence of a suspect confirm nothing before this time.
    pub(super) fn allow_pause(&mut self, id: NodeId, ends: Time) {
        let Some(suspicion) = self.open.get_mut(&id) else { return };
        let longer = ends.since(suspicion.patient_until);
        suspicion.patient_until = suspicion.patient_until + longer;
        suspicion.until = suspicion.until + longer;
    }

    /// Whether the host of a member has said that no process has the port, since the last news about that member.
    pub(super) fn is_refusing(&self, id: NodeId) -> bool {
        self.refusing.contains(&id)
    }

    /// Notes that the host of a suspect said that no process has the port.
    pub(super) fn on_port_closed(&mut self, now: Time, id: NodeId) {
        self.refusing.insert(id);
        if let Some(suspicion) = self.open.get_mut(&id) {
            (suspicion.is_refused, suspicion.has_new_evidence) = (true, true);
            self.last_evidence_at = now;
        }
    }

    /// Notes that this member reaches the given one again. Returns whether it was a suspect.
    pub(super) fn clear_suspect(&mut self, now: Time, id: NodeId) -> bool {
        let was_suspect = self.suspects.remove(id);
        self.refusing.remove(&id);
        if was_suspect {
            self.last_cleared_at = Some(now);
        }
        was_suspect
    }

    /// Handles the report of a helper.
    pub(super) fn on_report(&mut self, now: Time, by: NodeId, number: u32, report: ProbeReport, prober: &mut Prober) {
        let by_number = self.open.iter_mut().find(|(_, suspicion)| suspicion.number == number);
        let Some((&id, suspicion)) = by_number else { return };
        let Some(asked) = suspicion.helpers.get_mut(&by) else { return };
        // Reports may overtake each other. The counts of a helper only grow, so the report with the larger count is
        // newer.
        if asked.report.is_some_and(|known| known.suspect.sent > report.suspect.sent) {
            return;
        }
        asked.report = Some(report);
        self.last_helper = Some(by);
        suspicion.has_new_evidence = true;
        self.last_evidence_at = now;
        prober.connectivity.note_answer(now);
        prober.add_to_history(id, report.as_observation(by));
    }

    /// Sends the probes that are due, evaluates new evidence, and ends the suspicions whose time is over.
    pub(super) fn step(&mut self, now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus, prober: &mut Prober) {
        let is_due = |suspicion: &Suspicion| {
            suspicion.burst.next_at <= now || suspicion.until <= now || suspicion.has_new_evidence
        };
        let due: Vec<_> = self.open.iter().filter(|(_, suspicion)| is_due(suspicion)).map(|(id, _)| *id).collect();
        for id in due {
            let suspicion = &self.open[&id];
            let peer = suspicion.burst.peer;
            if roster.get(id).is_none_or(|entry| !entry.state.is_present() || *entry.peer != peer) {
                self.open.remove(&id);
                continue;
            }
            if self.is_time_over(now, suspicion, roster) {
                self.close(now, id, roster, prober);
                continue;
            }
            if suspicion.burst.next_at <= now {
                self.probe(now, id, roster, rng, prober);
            }
            self.evaluate(now, id, roster, rng, prober);
        }
    }

    /// Handles a stall, after which the missing answers prove nothing. After a short one, suspicions go on without the
    /// reports that they have so far. Otherwise they end, but for final checks, and for those of the last member, which
    /// rest on closed ports alone.
    pub(super) fn handle_stall(&mut self, now: Time, stall: Duration, roster: &Roster, prober: &mut Prober) {
        let is_short = stall <= prober.settings.process_pause && prober.health.has_one_sign_at_most();
        let goes_on = |suspicion: &Suspicion| suspicion.is_final || is_short;
        let mut open = std::mem::take(&mut self.open);
        open.retain(|_, suspicion| goes_on(suspicion) || self.is_refused_by_all(suspicion, roster));
        self.open = open;
        for suspicion in self.open.values_mut().filter(|suspicion| goes_on(suspicion)) {
            suspicion.discard_reports(prober.next_number());
            suspicion.burst.discard_unanswered(now);
            (suspicion.opened, suspicion.until) = (suspicion.opened + stall, suspicion.until + stall);
        }
    }

    /// Ends the suspicion of a member that was cleared, is gone, or began a new generation.
    pub(super) fn forget(&mut self, id: NodeId) {
        self.open.remove(&id);
        self.suspects.remove(id);
        self.refusing.remove(&id);
        self.backoffs.remove(id);
    }

    /// Drops what is stored about members that are no longer present.
    pub(super) fn remove_outdated(&mut self, is_present: impl Fn(&NodeId) -> bool) {
        self.suspects.retain(&is_present);
        self.refusing.retain(&is_present);
        self.backoffs.retain(is_present);
    }

    /// Chooses up to `count` helpers for a member that is not suspected yet. No zone is preferred: a quick check needs
    /// each helper, so a distant one would often make it fail.
    pub(super) fn find_helpers(
        &self,
        id: NodeId,
        count: usize,
        roster: &Roster,
        rng: &mut Xoshiro256PlusPlus,
    ) -> Vec<Peer> {
        let asked = &SortedMap::new();
        let search = HelperSearch { suspect: id, roster, suspects: &self.suspects, asked, zones_wanted: 0 };
        search.find(count, rng).into_iter().filter_map(|id| roster.get(id)).map(|entry| *entry.peer).collect()
    }

    /// Asks up to `count` further helpers about a suspect.
    fn ask_further_helpers(
        &mut self,
        now: Time,
        id: NodeId,
        count: usize,
        roster: &Roster,
        rng: &mut Xoshiro256PlusPlus,
        prober: &mut Prober,
    ) {
        let asked = &self.open[&id].helpers;
        let search = HelperSearch { suspect: id, roster, suspects: &self.suspects, asked, zones_wanted: HELPER_ZONES };
        for other in search.find(count, rng) {
            self.ask_helper(now, id, other, roster, prober);
        }
    }

    /// Asks a helper about a suspect, for the first time or again.
    fn ask_helper(&mut self, now: Time, id: NodeId, other: NodeId, roster: &Roster, prober: &mut Prober) {
        let Some(suspicion) = self.open.get_mut(&id) else { return };
        let asked = suspicion.helpers.entry(other).or_default();
        let Some(to) = roster.get(other).map(|entry| *entry.peer) else { return };
        asked.note_sent(now);
        let own = suspicion.burst.probes.len() as u32;
        let probe = Probe::Ask {
            suspicion_number: suspicion.number,
            suspect: suspicion.burst.peer,
            probes: evidence::probes_wanted(prober.answer_ratio.ratio(), own, prober.settings.indirect_probes),
            wait_ms: u16::try_from(suspicion.answer_timeout(prober).as_millis()).unwrap_or(u16::MAX),
            is_quick: false,
        };
        prober.count_failure_datagram(now);
        prober.act(DetectorAction::SendProbe { to, probe });
    }

    /// Probes a suspect, and asks helpers again that have not reported.
    fn probe(&mut self, now: Time, id: NodeId, roster: &Roster, rng: &mut Xoshiro256PlusPlus, prober: &mut Prober) {
        let timeout = prober.timeout_after_loss(id);
        let again = prober.health.stretch(ASK_HELPER_AGAIN_AFTER).max(timeout * 3 / 2);
        let suspicion = self.open.get_mut(&id).expect("the caller has just looked at it");
        let mut late = Vec::new();
        let mut lost = 0;
        for (other, asked) in &mut suspicion.helpers {
            let is_late = asked.waited(now) >= again;
            // A helper probes this member as soon as it is asked, so its silence shows long before a report is due.
            let is_silent = asked.waited(now) >= timeout && !is_heard_since(*other, suspicion.opened, roster);
            if (is_silent || (is_late && asked.has_ignored_reminder())) && asked.note_lost() {
                lost += if prober.settings.uses(DetectorMechanism::FurtherHelpers) { REPLACEMENTS } else { 0 };
            }
            late.extend(is_late.then_some(*other));
        }
        // Above the rate limit, a helper that has not been heard is not worth a reminder.
        let opened = suspicion.opened;
        late.retain(|other| !prober.is_failure_limit_reached(now) || is_heard_since(*other, opened, roster));
        for other in late {
            self.ask_helper(now, id, other, roster, prober);
        }
        let suspicion = &self.open[&id];
        // There may have been too few helpers at first.
        if suspicion.helpers.len() != 1 || now >= suspicion.opened + timeout * SINGLE_HELPER_TIMEOUTS {
            lost = lost.max(prober.settings.indirect_probes.saturating_sub(suspicion.helpers.len()));
        }
        let gap = probe_gap(suspicion.is_final, timeout, prober);
        self.ask_further_helpers(now, id, lost, roster, rng, prober);
        let burst = &mut self.open.get_mut(&id).expect("just looked at").burst;
        burst.probes.push(prober.send_ping(now, burst.peer, ProbePurpose::Suspicion));
        burst.next_at = now + gap;
    }

    /// How many helpers must confirm a suspicion. On the small side of a cut, only those on that side can.
    fn quorum(&self, id: NodeId, roster: &Roster) -> usize {
        let others = possible_helpers(id, roster);
        let lost = if self.is_on_small_side { self.lost_beside(id, roster) } else { 0 };
        QUORUM.min(others).min(others.saturating_sub(lost).max(1))
    }

    /// The number of further suspects that are not reported yet.
    fn lost_beside(&self, id: NodeId, roster: &Roster) -> usize {
        self.suspects.iter().filter(|other| *other != id && roster.is_reachable(*other)).count()
    }

    fn evaluate(&mut self, now: Time, id: NodeId, roster: &Roster, rng: &mut Xoshiro256PlusPlus, prober: &mut Prober) {
        let quorum = self.quorum(id, roster);
        let Some(suspicion) = self.open.get_mut(&id) else { return };
        suspicion.has_new_evidence = false;
        let result = suspicion.assess(now, suspicion.answer_timeout(prober), prober.answer_ratio, quorum);
        // Without helpers, only the cut check tells silence from packet loss.
        let is_unchecked = quorum == 0 && roster.get(id).is_some_and(|entry| entry.state == MemberState::Reachable);
        let is_early = match result {
            SuspicionState::Confirmed { .. } if suspicion.has_helper_at_work(roster) => {
                // If the time ran out before the next probe, which evaluates again, the evidence would be lost.
                suspicion.until = suspicion.until.max(suspicion.burst.next_at + prober.timeout_after_loss(id));
                true
            }
            SuspicionState::Confirmed { is_lossy, .. } => now < suspicion.patient_until || (is_unchecked && !is_lossy),
            _ => false,
        };
        let is_silent = matches!(result, SuspicionState::Confirmed { is_lossy: false, .. });
        let looks_beyond = is_silent && prober.settings.uses(DetectorMechanism::LookBeyondCut);
        if is_early || (looks_beyond && self.look_beyond_cut(now, id, roster, rng, prober)) {
            return;
        }
        self.apply_result(now, id, result, prober);
    }

    /// Asks all further helpers if a report is missing although no other helper has lost a packet. That is a cut, and
    /// the reports may all be from one side of it. Returns whether there are new helpers to wait for.
    fn look_beyond_cut(
        &mut self,
        now: Time,
        id: NodeId,
        roster: &Roster,
        rng: &mut Xoshiro256PlusPlus,
        prober: &mut Prober,
    ) -> bool {
        let helpers = &self.open[&id].helpers;
        let (asked, reports) = (helpers.len(), || helpers.values().filter_map(|asked| asked.report));
        if reports().count() == asked || reports().any(|report| report.requester.answered < report.requester.sent) {
            return false;
        }
        self.ask_further_helpers(now, id, usize::MAX, roster, rng, prober);
        let has_more = self.open[&id].helpers.len() > asked;
        if has_more {
            self.allow_pause(id, now + prober.timeout_after_loss(id) / 2);
        }
        has_more
    }

    fn apply_result(&mut self, now: Time, id: NodeId, result: SuspicionState, prober: &mut Prober) {
        match result {
            SuspicionState::Open => {}
            SuspicionState::Cleared { by } => {
                let Some(suspicion) = self.open.remove(&id) else { return };
                self.backoffs.note_cleared(now, id, by);
                if suspicion.is_final {
                    prober.act(DetectorAction::NotGone { id, by });
                }
                prober.add_to_history(id, Observation::Cleared { by });
            }
            SuspicionState::Confirmed { is_lossy: true, .. } if self.may_restart(id, prober) => {
                self.restart(now, id, prober);
            }
            SuspicionState::Confirmed { witnesses, is_lossy } => {
                let Some(suspicion) = self.open.remove(&id) else { return };
                // A member that answered some probes and is silent again counts as lossy. A lossy member may not refute
                // that itself, so the other members decide when it is reachable again.
                let finding = match (suspicion.is_final, is_lossy || suspicion.is_restarted) {
                    (true, true) => {
                        prober.act(DetectorAction::NotGone { id, by: None });
                        return;
                    }
                    (true, false) => {
                        self.backoffs.end_final_check(id, witnesses.into());
                        Finding::Down
                    }
                    (false, true) => Finding::Lossy,
                    (false, false) => Finding::Silent,
                };
                self.report(suspicion.burst.peer, finding, witnesses, prober);
            }
            SuspicionState::Refused { witnesses } => {
                let Some(suspicion) = self.open.remove(&id) else { return };
                self.report(suspicion.burst.peer, Finding::Refused, witnesses, prober);
                if suspicion.is_final {
                    self.report(suspicion.burst.peer, Finding::Down, witnesses, prober);
                }
            }
        }
    }

    /// Asks the node to publish a finding about a member. The member stays among the suspects until the finding is
    /// applied: the node may decline it, as it does while it joins, and only suspects are probed and cleared.
    pub(super) fn report(&mut self, peer: Peer, finding: Finding, witnesses: u8, prober: &mut Prober) {
        self.reported.insert(peer.id);
        prober.act(DetectorAction::PublishFailure { peer, finding, witnesses });
    }

    fn may_restart(&self, id: NodeId, prober: &Prober) -> bool {
        let is_first = self.open.get(&id).is_some_and(|suspicion| !suspicion.is_final && !suspicion.is_restarted);
        is_first && prober.settings.uses(DetectorMechanism::SecondSuspicion)
    }

    /// Starts a suspicion again without its evidence. If a silence has just ended, the earlier missing answers and the
    /// new answers together look like packet loss. A member that stalled for half a second would then be reported as
    /// lossy, and it may not refute that. The same would happen to all members after a partition of half a second. Only
    /// probes that are sent after the first answers show the difference.
    fn restart(&mut self, now: Time, id: NodeId, prober: &mut Prober) {
        let number = prober.next_number();
        let Some(suspicion) = self.open.get_mut(&id) else { return };
        suspicion.discard_reports(number);
        suspicion.burst.probes.clear();
        suspicion.burst.next_at = now;
        suspicion.is_refused = false;
        (suspicion.opened, suspicion.until) = (now, now + suspicion.until.since(suspicion.opened));
        suspicion.is_restarted = true;
        prober.add_to_history(id, Observation::Restarted);
    }

    /// A member that is refused by the hosts of all others is the last one. The refusals show that its link works.
    fn is_refused_by_all_helpers(&self, suspect: NodeId, roster: &Roster) -> bool {
        let refusing = self.refusing.iter().filter(|other| **other != suspect && roster.is_reachable(**other));
        refusing.count() == possible_helpers(suspect, roster)
    }

    fn is_refused_by_all(&self, suspicion: &Suspicion, roster: &Roster) -> bool {
        suspicion.is_refused && self.is_refused_by_all_helpers(suspicion.burst.peer.id, roster)
    }

    /// Slow links and a poor local health score give answers more time. The last member has none to wait for.
    fn is_time_over(&self, now: Time, suspicion: &Suspicion, roster: &Roster) -> bool {
        let has_had_usual_time = now.since(suspicion.opened) >= SUSPICION_OPEN_FOR;
        now >= suspicion.until || (has_had_usual_time && self.is_refused_by_all(suspicion, roster))
    }

    /// Ends a suspicion whose time is over. The reports that have arrived may still confirm it.
    fn close(&mut self, now: Time, id: NodeId, roster: &Roster, prober: &mut Prober) {
        let others = possible_helpers(id, roster);
        let suspicion = &self.open[&id];
        let reports = suspicion.helpers.values().filter(|asked| asked.report.is_some()).count();
        let opened = suspicion.opened;
        // If all other members were asked, those that sent no report are taken to be unreachable themselves. The
        // members that this one cannot reach are never asked, and are taken to be unreachable as well.
        let is_all = suspicion.helpers.len() + self.lost_beside(id, roster) >= others;
        // If a suspect has answered again since this suspicion began, cut links are being restored. Members that sent
        // no report may then be reachable.
        let is_mending = self.last_cleared_at.is_some_and(|at| at >= opened);
        if self.is_refused_by_all_helpers(id, roster) || (reports > 0 && reports < QUORUM && is_all && !is_mending) {
            let result = suspicion.assess(now, prober.timeout_after_loss(id), prober.answer_ratio, reports);
            if matches!(result, SuspicionState::Confirmed { .. } | SuspicionState::Refused { .. }) {
                self.apply_result(now, id, result, prober);
                return;
            }
        }
        let was_final = self.open.remove(&id).is_some_and(|suspicion| suspicion.is_final);
        if was_final {
            self.backoffs.end_final_check(id, reports);
            prober.act(DetectorAction::NotGone { id, by: None });
        }
        prober.add_to_history(id, Observation::Undecided { reports });
        let is_silent = !prober.connectivity.has_message_since(opened);
        if reports == 0 && others > 0 && is_silent {
            // The members that this one cannot reach stay suspects: if this member is the last one alive, they are
            // dead.
            prober.cut_off();
        }
    }
}

/// The number of reachable members beside the suspect, which could help.
fn possible_helpers(suspect: NodeId, roster: &Roster) -> usize {
    roster.reachable_len() - usize::from(roster.is_reachable(suspect))
}

fn is_heard_since(id: NodeId, time: Time, roster: &Roster) -> bool {
    roster.get(id).is_some_and(|entry| entry.last_heard() >= Some(time))
}
