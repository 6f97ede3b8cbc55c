//! Decides when this member avoids another one on its own: when that has left more probes in a row unanswered than
//! packet loss explains. The link to it is then cut, even if other members reach it.
//!
//! A check runs beside a suspicion, or as a **link check** for a member that is under no suspicion.

use std::time::Duration;

use super::DetectorAction;
use super::DetectorMechanism;
use super::probe_burst::{ProbeBurst, ProbePurpose};
use super::probe_rotation::ProbeRotation;
use super::prober::{AWAITED_FOR, Prober};
use crate::membership::history::Observation;
use crate::membership::roster::Roster;
use crate::membership::{MemberState, NodeId, Peer};
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// The accepted chance that the measured packet loss alone makes a link look cut.
const CUT_BY_CHANCE: f64 = 1e-6;

/// Minimum number of unanswered probes, because loss that has just begun is not measured yet. With 30 % loss in each
/// direction, one attempt in 50,000 loses that many.
const CUT_PROBES_MIN: u8 = 16;
/// Limit on the probes. In a partition the measured loss is high, and no number of probes would be enough.
const CUT_PROBES_MAX: u8 = 32;

/// How many probes are sent within one probe timeout. On a fast link, they then take 0.3 s. A link check is slower.
const PROBES_PER_TIMEOUT: u32 = 5;

#[derive(Debug)]
struct CutCheck {
    peer: Peer,
    is_link_check: bool,
    unanswered: usize,
    /// The probe timeout at the start. Helpers that reach the suspect worsen the local health score, which must not
    /// slow down the check.
    timeout: Duration,
    /// Whether all probes are sent, and the last one waits for its answer.
    is_complete: bool,
    next_at: Time,
    silent_since: Time,
    /// How long the silence must last, because only the process may stand still.
    allowed_pause: Duration,
}

/// The checks that are under way, and what link checks have found. Any answer of a member ends its check.
#[derive(Default, Debug)]
pub(super) struct CutChecks {
    open: SortedMap<NodeId, CutCheck>,
    /// The members that a link check has found behind a cut. They are not among the suspects: others observe them, and
    /// a suspicion of each would only add to the traffic and to the chance of a wrong report.
    behind_cuts: ProbeRotation,
}

impl CutChecks {
    /// Begins to check the link to a suspect that has not answered the probes of `burst`, unless that is under way.
    /// This replaces a link check, which would take seconds longer.
    pub(super) fn begin(&mut self, now: Time, burst: &ProbeBurst, prober: &Prober) {
        let check = CutCheck {
            unanswered: burst.probes.len(),
            silent_since: burst.began(now),
            ..CutCheck::new(now, burst.peer, prober)
        };
        if self.open.get(&burst.peer.id).is_none_or(|open| open.is_link_check) {
            self.open.insert(burst.peer.id, check);
        }
    }

    /// Begins a link check, unless a check is under way. The member may stand still for `pause`. Only its observer
    /// knows how late it can be, so the check waits for as long as answers are accepted.
    pub(super) fn begin_link_check(&mut self, now: Time, peer: Peer, pause: Duration, prober: &Prober) {
        let allowed_pause = pause.max(AWAITED_FOR);
        let check = CutCheck { is_link_check: true, allowed_pause, ..CutCheck::new(now, peer, prober) };
        self.open.entry(peer.id).or_insert(check);
    }

    /// The number of checks that are under way.
    pub(super) fn len(&self) -> usize {
        self.open.len()
    }

    /// Returns when the pause ends. A check outlasts the stalls of this process, so it knows when the silence began.
    pub(super) fn allow_pause(&mut self, id: NodeId, pause: Duration) -> Option<Time> {
        let check = self.open.get_mut(&id)?;
        check.allowed_pause = check.allowed_pause.max(pause);
        Some(check.silent_since + pause)
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        self.open.remove(&id);
    }

    /// Notes that a member has answered. Returns whether a link check had found it behind a cut.
    pub(super) fn note_answer(&mut self, id: NodeId) -> bool {
        self.remove(id);
        self.behind_cuts.remove(id)
    }

    /// Probes a few of the members that link checks have found behind a cut. Returns whether there are any.
    pub(super) fn probe_behind_cuts(&mut self, now: Time, roster: &Roster, prober: &mut Prober) -> bool {
        self.behind_cuts.retain(|id| roster.get(*id).is_some_and(|entry| entry.state == MemberState::Suspect));
        let few = self.behind_cuts.next_few();
        for entry in few.iter().filter_map(|id| roster.get(*id)) {
            prober.send_ping(now, *entry.peer, ProbePurpose::LinkCheck);
        }
        !few.is_empty()
    }

    /// When [`step`](Self::step) must be called next; `None` if no check is under way.
    pub(super) fn next_at(&self) -> Option<Time> {
        self.open.values().map(|check| check.next_at).min()
    }

    /// Waits a whole timeout after a stall of this process, because answers may not have been read yet.
    pub(super) fn handle_stall(&mut self, now: Time) {
        self.open.values_mut().for_each(|check| check.next_at = now + check.timeout);
    }

    /// Sends the probes that are due, and has the members avoided that answered none. A check beside a suspicion ends
    /// when its member is no longer one of the `suspects`, and a link check when this member is cut off from all.
    pub(super) fn step(&mut self, now: Time, suspects: &ProbeRotation, prober: &mut Prober) {
        self.open.retain(|&id, check| {
            let is_needed = if check.is_link_check { !prober.connectivity.is_cut_off() } else { suspects.contains(id) };
            if !is_needed {
                return false;
            }
            if check.is_complete {
                check.next_at = check.next_at.max(check.silent_since + check.allowed_pause);
            }
            if now < check.next_at {
                return true;
            }
            if !check.is_complete {
                check.probe(now, prober);
                return true;
            }
            if check.is_link_check {
                self.behind_cuts.insert(id);
                let probes = u8::try_from(check.unanswered).unwrap_or(u8::MAX);
                prober.add_to_history(id, Observation::Unanswered { probes, timeout: check.timeout });
            }
            if prober.settings.uses(DetectorMechanism::CutCheck) {
                prober.act(DetectorAction::Suspect(id));
            }
            false
        });
    }
}

impl CutCheck {
    fn new(now: Time, peer: Peer, prober: &Prober) -> Self {
        Self {
            peer,
            is_link_check: false,
            unanswered: 0,
            timeout: prober.timeout_after_loss(peer.id),
            is_complete: false,
            next_at: now,
            silent_since: now,
            allowed_pause: Duration::ZERO,
        }
    }

    fn probe(&mut self, now: Time, prober: &mut Prober) {
        let purpose = if self.is_link_check { ProbePurpose::LinkCheck } else { ProbePurpose::Suspicion };
        prober.send_ping(now, self.peer, purpose);
        self.unanswered += 1;
        let needed = prober.answer_ratio.lost_in_a_row(CUT_BY_CHANCE, CUT_PROBES_MIN, CUT_PROBES_MAX);
        self.is_complete = self.unanswered >= usize::from(needed);
        // A link check probes for all of its time. Otherwise an outage of a moment would decide it, long after its end.
        let spread_over = if self.is_link_check { self.allowed_pause } else { Duration::ZERO };
        let gap = (self.timeout / PROBES_PER_TIMEOUT).max(spread_over / u32::from(CUT_PROBES_MIN - 1));
        self.next_at = now + if self.is_complete { self.timeout } else { gap };
    }
}
