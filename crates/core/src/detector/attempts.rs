//! Attempts to reach members. Each attempt is a probe of one member and its quick retries.

use std::collections::BTreeMap;

use super::heartbeats::Heartbeats;
use super::probe_burst::{ProbeBurst, ProbePurpose};
use super::prober::Prober;
use crate::membership::{MemberState, NodeId, Peer};
use crate::time::Time;
use crate::wire::HeartbeatRequest;

/// Limit on the probes that are sent in one attempt to reach a member.
pub(super) const PROBE_ATTEMPTS_MAX: u8 = 8;

/// A probe of a member, and its quick retries.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) burst: ProbeBurst,
    /// How many probes must stay unanswered for the attempt to fail.
    pub(super) probes: u8,
    /// The heartbeats that each probe asks for.
    heartbeats: Option<HeartbeatRequest>,
    /// The attempt does not fail before this time, because of earlier waves of latency. `None` on other links.
    patient_until: Option<Time>,
}

impl Attempt {
    pub(super) fn has_probes_left(&self) -> bool {
        self.burst.probes.len() < usize::from(self.probes)
    }

    /// Whether a probe is unanswered, on a link on which that is unusual.
    pub(super) const fn has_lost_probe(&self) -> bool {
        self.burst.probes.len() > 1 && self.patient_until.is_none()
    }
}

/// The attempts that are under way, by member.
#[derive(Default, Debug)]
pub(super) struct Attempts(BTreeMap<NodeId, Attempt>);

impl Attempts {
    /// Begins an attempt. Its first probe is due at once.
    pub(super) fn begin(&mut self, now: Time, peer: Peer, state: MemberState, is_successor: bool, prober: &Prober) {
        let most = if state == MemberState::Unreachable { 1 } else { PROBE_ATTEMPTS_MAX };
        let least = u8::try_from(prober.settings.probe_attempts).unwrap_or(PROBE_ATTEMPTS_MAX);
        let probes = prober.answer_ratio.probes_needed(least.min(most), most);
        let heartbeats = Heartbeats::request(peer.id, prober).filter(|_| is_successor);
        let patience = prober.waves.patience(now, peer.id);
        let patient_until = (state != MemberState::Unreachable && !patience.is_zero()).then(|| now + patience);
        self.0.insert(peer.id, Attempt { burst: ProbeBurst::new(peer, now), probes, heartbeats, patient_until });
    }

    pub(super) fn get(&self, id: NodeId) -> Option<&Attempt> {
        self.0.get(&id)
    }

    pub(super) fn remove(&mut self, id: NodeId) -> Option<Attempt> {
        self.0.remove(&id)
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// When the next probe is due, or the last probe of an attempt has waited long enough; `None` if no attempt is
    /// under way.
    pub(super) fn next_at(&self) -> Option<Time> {
        self.0.values().map(|attempt| attempt.burst.next_at).min()
    }

    /// The members whose next probe is due, or whose last probe has waited long enough for its answer.
    pub(super) fn due(&self, now: Time) -> Vec<NodeId> {
        self.0.iter().filter(|(_, attempt)| attempt.burst.next_at <= now).map(|(id, _)| *id).collect()
    }

    /// Sends the next probe to a member, if it is due.
    pub(super) fn step(&mut self, now: Time, id: NodeId, prober: &mut Prober) {
        let due = self.0.get_mut(&id).filter(|attempt| attempt.burst.next_at <= now && attempt.has_probes_left());
        let Some(Attempt { burst, probes, heartbeats, patient_until }) = due else { return };
        let timeout = if burst.probes.is_empty() { prober.timeout(id) } else { prober.timeout_after_loss(id) };
        burst.probes.push(prober.send_ping(now, burst.peer, ProbePurpose::Attempt(*heartbeats)));
        let is_last = burst.probes.len() == usize::from(*probes);
        burst.next_at = patient_until.filter(|_| is_last).unwrap_or(now).max(now + timeout);
    }

    /// Sends all probes that are due, such as the first ones of new attempts.
    pub(super) fn step_all(&mut self, now: Time, prober: &mut Prober) {
        for id in self.due(now) {
            self.step(now, id, prober);
        }
    }
}
