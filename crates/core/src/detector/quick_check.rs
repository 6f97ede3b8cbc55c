//! The quick check finds a silent successor within a tenth of a second, if everything else is well.
//!
//! It runs beside the usual attempt, with a quarter of the probe timeout. If the first probe is not answered in that
//! time, this member and the helpers probe the successor together. The check succeeds only if **every** helper
//! reports in time, the successor answered no probe, and every member of a control group answered. So it seldom
//! succeeds with packet loss, slow links, partitions or overload. The attempt and its suspicion then decide.

use std::time::Duration;

use super::evidence::{self, ProbeReport, QUORUM, SuspicionState};
use super::probe_burst::ProbePurpose;
use super::prober::Prober;
use super::{DetectorAction, DetectorMechanism, ProbeCount};
use crate::membership::history::Observation;
use crate::membership::roster::{Roster, RosterEntry};
use crate::membership::{MemberState, NodeId, Peer};
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::Probe;

/// How many probes all helpers send together. `evidence` needs twelve on clean links, and more with packet loss.
const PROBES: usize = 18;

/// How many further members are probed, to see that only the successor is silent. When the route to half of a cluster
/// gets slower, one observer in 64 has all six helpers on its own side (scenario `latency-step`).
const CONTROL_GROUP: usize = 24;

/// If at most this many members of the control group have not answered, they get a second probe. With 0.5 % loss, a
/// fifth of all checks would otherwise fail for a single lost datagram.
const CONTROLS_REPEATED_MAX: usize = 2;

/// How long the helpers have for their reports, in quick timeouts. Six probes of one helper take 2.7 of them.
const REPORT_TIMEOUTS: u32 = 4;

/// How long there is no quick check after a stall of this process, and after a check without a result.
const SUSPENDED_FOR: Duration = Duration::from_secs(10);

/// How many probes each helper sends; `None` if the helpers are too few for a quick check.
pub(super) fn probes_per_helper(helpers: usize) -> Option<u8> {
    (helpers >= QUORUM).then(|| PROBES.div_ceil(helpers) as u8)
}

/// The quick check that is under way, and what decides whether the next one may begin.
#[derive(Debug)]
pub(super) struct QuickChecks {
    open: Option<QuickCheck>,
    not_before: Time,
    /// The successor, if its link is fast enough for the quick timeout.
    near: Option<NodeId>,
}

#[derive(Debug)]
struct QuickCheck {
    peer: Peer,
    number: u32,
    began: Time,
    next_at: Time,
    /// The helpers and their reports. Empty while the first probe waits for its answer.
    helpers: SortedMap<NodeId, Option<ProbeReport>>,
    control_group: Vec<Peer>,
    has_repeated_controls: bool,
}

/// What the detector must do for a quick check.
#[derive(Clone, Copy, Debug)]
pub(super) enum QuickCheckStep {
    /// Choose helpers for this member, and call [`QuickChecks::ask`].
    FindHelpers(Peer),
    /// Publish that the member is silent.
    Report { peer: Peer, witnesses: u8 },
}

impl QuickChecks {
    pub(super) const fn new(now: Time) -> Self {
        Self { open: None, not_before: now, near: None }
    }

    /// Begins a check of the successor, which is being probed now, if the conditions allow one. Only the silence after
    /// `pause_ends` counts.
    pub(super) fn begin(&mut self, now: Time, peer: Peer, pause_ends: Time, prober: &mut Prober) {
        let is_well = prober.health.score() == 0 && prober.has_clean_links() && !prober.is_failure_limit_reached(now);
        let may_begin = now >= self.not_before && prober.settings.uses(DetectorMechanism::QuickCheck);
        if is_well && may_begin && self.near == Some(peer.id) {
            let number = prober.next_number();
            let next_at = pause_ends + prober.settings.quick_timeout();
            self.open = Some(QuickCheck {
                peer,
                number,
                began: pause_ends,
                next_at,
                helpers: SortedMap::new(),
                control_group: Vec::new(),
                has_repeated_controls: false,
            });
        }
    }

    pub(super) fn is_checking(&self, id: NodeId) -> bool {
        self.open.as_ref().is_some_and(|check| check.peer.id == id)
    }

    /// Notes that the successor answered a probe after the time `rtt`.
    pub(super) fn note_answer(&mut self, id: NodeId, rtt: Duration, prober: &Prober) {
        // Probes are rare, so the smoothed time lags for minutes: after a slow start, and when the link gets slower.
        let usual = prober.links.rtt(id).map_or(rtt, |known| known.smoothed.min(rtt));
        let is_in_time = rtt <= prober.settings.quick_timeout();
        self.near = (is_in_time && prober.settings.is_near(usual)).then_some(id);
        self.open.take_if(|check| check.helpers.is_empty());
    }

    /// Ends the present check, and allows no other for a while.
    pub(super) fn suspend(&mut self, now: Time) {
        self.open = None;
        self.not_before = now + SUSPENDED_FOR;
    }

    /// Ends the check of a member, because its state is known by now, or the case is not clear.
    pub(super) fn forget(&mut self, id: NodeId) {
        self.open.take_if(|check| check.peer.id == id);
    }

    /// Returns the next step, if one is due.
    pub(super) fn step(&mut self, now: Time, roster: &Roster, prober: &mut Prober) -> Option<QuickCheckStep> {
        let check = self.open.take_if(|check| check.next_at <= now)?;
        let peer = check.peer;
        roster.get(peer.id).filter(|entry| *entry.peer == peer)?;
        let is_heard = |peer: &Peer| roster.get(peer.id).and_then(RosterEntry::last_heard) >= Some(check.began);
        let is_silent = !is_heard(&peer);
        let unheard: Vec<_> = check.control_group.iter().copied().filter(|peer| !is_heard(peer)).collect();
        let is_silent_alone = is_silent && unheard.is_empty();
        if check.helpers.is_empty() {
            self.open = is_silent.then_some(check);
            return is_silent.then_some(QuickCheckStep::FindHelpers(peer));
        }
        if is_silent && !check.has_repeated_controls && (1..=CONTROLS_REPEATED_MAX).contains(&unheard.len()) {
            for member in unheard {
                prober.send_ping(now, member, ProbePurpose::Suspicion);
            }
            let next_at = now + prober.settings.quick_timeout();
            self.open = Some(QuickCheck { next_at, has_repeated_controls: true, ..check });
            return None;
        }
        let Some(witnesses) = check.confirmations(prober).filter(|_| is_silent_alone) else {
            let reports = check.helpers.values().flatten().count();
            let result = if is_silent { Observation::Undecided { reports } } else { Observation::Cleared { by: None } };
            prober.add_to_history(peer.id, result);
            self.suspend(now);
            return None;
        };
        Some(QuickCheckStep::Report { peer, witnesses })
    }

    /// Probes the silent member again, and asks the helpers to probe it. Returns `false` if they are too few.
    pub(super) fn ask(&mut self, now: Time, helpers: &[Peer], roster: &Roster, prober: &mut Prober) -> bool {
        // Only a new answer in time allows another check.
        self.near = None;
        let Some((mut check, probes)) = self.open.take().zip(probes_per_helper(helpers.len())) else { return false };
        let suspect = check.peer;
        let timeout = prober.settings.quick_timeout();
        prober.add_to_history(suspect.id, Observation::Unanswered { probes: 1, timeout });
        prober.add_to_history(suspect.id, Observation::HelpersAsked { helpers: helpers.len(), is_final: false });
        prober.send_ping(now, suspect, ProbePurpose::Suspicion);
        let wait_ms = u16::try_from(timeout.as_millis()).unwrap_or(u16::MAX);
        let probe = Probe::Ask { suspicion_number: check.number, suspect, probes, wait_ms, is_quick: true };
        for &to in helpers {
            check.helpers.insert(to.id, None);
            prober.count_failure_datagram(now);
            prober.act(DetectorAction::SendProbe { to, probe });
        }
        // The order of the ring is random, so the next members are a fair sample.
        let others = roster.successors().filter(|(id, state)| {
            *state == MemberState::Reachable && *id != suspect.id && !check.helpers.contains_key(id)
        });
        check.control_group = others.take(CONTROL_GROUP).filter_map(|(id, _)| Some(*roster.get(id)?.peer)).collect();
        for &member in &check.control_group {
            prober.send_ping(now, member, ProbePurpose::Suspicion);
        }
        self.open = Some(QuickCheck { next_at: now + timeout * REPORT_TIMEOUTS, ..check });
        true
    }

    /// Handles the report of a helper. The next wake-up decides, when all datagrams that have arrived are read.
    pub(super) fn on_report(&mut self, now: Time, by: NodeId, number: u32, report: ProbeReport, prober: &mut Prober) {
        let Some(check) = self.open.as_mut().filter(|check| check.number == number) else { return };
        let Some(known) = check.helpers.get_mut(&by) else { return };
        *known = Some(report);
        prober.add_to_history(check.peer.id, report.as_observation(by));
        if check.helpers.values().all(Option::is_some) {
            check.next_at = check.next_at.min(now);
        }
    }

    /// When [`step`](Self::step) must be called next; `None` if no check is under way.
    pub(super) fn next_at(&self) -> Option<Time> {
        self.open.as_ref().map(|check| check.next_at)
    }
}

impl QuickCheck {
    /// The number of helpers, if all of them confirm that the member is silent.
    fn confirmations(&self, prober: &Prober) -> Option<u8> {
        let reports = self.helpers.iter().filter_map(|(id, report)| Some((*id, (*report)?))).collect();
        let own = ProbeCount { sent: 2, answered: 0 };
        match evidence::assess(own, prober.answer_ratio.ratio(), &reports, self.helpers.len(), 0) {
            SuspicionState::Confirmed { witnesses, is_lossy: false } => Some(witnesses),
            _ => None,
        }
    }
}
