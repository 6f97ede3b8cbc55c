//! Decides when this member avoids a suspect that others have not confirmed: when the suspect has left more probes in a
//! row unanswered than packet loss explains. The link to it is then cut, even if other members reach it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::DetectorAction;
use super::DetectorMechanism;
use super::probe_burst::{ProbeBurst, ProbePurpose};
use super::probe_rotation::ProbeRotation;
use super::prober::Prober;
use crate::membership::{NodeId, Peer};
use crate::time::Time;

/// The accepted chance that the measured packet loss alone makes a link look cut.
const CUT_BY_CHANCE: f64 = 1e-6;

/// Minimum number of unanswered probes, because loss that has just begun is not measured yet. With 30 % loss in each
/// direction, one attempt in 50,000 loses that many.
const CUT_PROBES_MIN: u8 = 16;
/// Limit on the probes. In a partition the measured loss is high, and no number of probes would be enough.
const CUT_PROBES_MAX: u8 = 32;

/// How many probes are sent within one probe timeout. On a fast link, the check then takes 0.3 s.
const PROBES_PER_TIMEOUT: u32 = 5;

#[derive(Debug)]
struct CutCheck {
    peer: Peer,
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

/// The suspects that are not avoided yet. Any answer of a suspect ends its check.
#[derive(Default, Debug)]
pub(super) struct CutChecks(BTreeMap<NodeId, CutCheck>);

impl CutChecks {
    /// Begins to check the link to a member that has not answered the probes of `burst`, unless that is under way.
    pub(super) fn begin(&mut self, now: Time, burst: &ProbeBurst, prober: &Prober) {
        let (peer, unanswered, timeout) = (burst.peer, burst.probes.len(), prober.timeout_after_loss(burst.peer.id));
        self.0.entry(peer.id).or_insert(CutCheck {
            peer,
            unanswered,
            timeout,
            is_complete: false,
            next_at: now,
            silent_since: burst.began(now),
            allowed_pause: Duration::ZERO,
        });
    }

    /// Returns when the pause ends. A check outlasts the stalls of this process, so it knows when the silence began.
    pub(super) fn allow_pause(&mut self, id: NodeId, pause: Duration) -> Option<Time> {
        let check = self.0.get_mut(&id)?;
        check.allowed_pause = pause;
        Some(check.silent_since + pause)
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        self.0.remove(&id);
    }

    /// When [`step`](Self::step) must be called next; `None` if no check is under way.
    pub(super) fn next_at(&self) -> Option<Time> {
        self.0.values().map(|check| check.next_at).min()
    }

    /// Waits a whole timeout after a stall of this process, because answers may not have been read yet.
    pub(super) fn handle_stall(&mut self, now: Time) {
        self.0.values_mut().for_each(|check| check.next_at = now + check.timeout);
    }

    /// Sends the probes that are due, and has the members avoided that answered none. A check ends when its
    /// member is no longer one of the `suspects`.
    pub(super) fn step(&mut self, now: Time, suspects: &ProbeRotation, prober: &mut Prober) {
        self.0.retain(|&id, check| {
            if !suspects.contains(id) {
                return false;
            }
            if check.is_complete {
                check.next_at = check.next_at.max(check.silent_since + check.allowed_pause);
            }
            if now < check.next_at {
                return true;
            }
            if check.is_complete {
                if prober.settings.uses(DetectorMechanism::CutCheck) {
                    prober.act(DetectorAction::Suspect(id));
                }
                return false;
            }
            check.probe(now, prober);
            true
        });
    }
}

impl CutCheck {
    fn probe(&mut self, now: Time, prober: &mut Prober) {
        prober.send_ping(now, self.peer, ProbePurpose::Suspicion);
        self.unanswered += 1;
        let needed = prober.answer_ratio.lost_in_a_row(CUT_BY_CHANCE, CUT_PROBES_MIN, CUT_PROBES_MAX);
        self.is_complete = self.unanswered >= usize::from(needed);
        self.next_at = now + if self.is_complete { self.timeout } else { self.timeout / PROBES_PER_TIMEOUT };
    }
}
