//! Attempts to reach members. Each attempt is a probe of one member and its quick retries.

use std::time::Duration;

use super::DetectorMechanism;
use super::heartbeats::Heartbeats;
use super::probe_burst::{ProbeBurst, ProbePurpose};
use super::prober::Prober;
use crate::membership::roster::RosterEntry;
use crate::membership::{MemberState, NodeId};
use crate::sorted_map::SortedMap;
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
    /// How long the member may be silent.
    pub(super) allowed_silence: Duration,
    /// When that time is over. The attempt sends its last probe no earlier.
    pause_ends: Option<Time>,
    /// Whether the link has had a latency spike.
    has_spikes: bool,
    /// Whether the second probe follows after the quick timeout.
    retries_early: bool,
    /// Whether the host has answered that no process has the port.
    pub(super) is_refused: bool,
}

impl Attempt {
    pub(super) fn has_probes_left(&self) -> bool {
        self.burst.probes.len() < usize::from(self.probes) || self.only_waits_for_pause()
    }

    /// Whether the usual probes are sent, and the attempt would end if no pause were allowed.
    fn only_waits_for_pause(&self) -> bool {
        let probes = &self.burst.probes;
        probes.len() >= usize::from(self.probes) && probes.last().map(|last| last.sent_at) < self.pause_ends
    }

    /// Whether a probe is unanswered, on a link on which that is unusual.
    pub(super) const fn has_lost_probe(&self) -> bool {
        self.burst.probes.len() > 1 && !self.has_spikes
    }

    /// Whether all usual probes are unanswered, on such a link.
    pub(super) fn is_unusually_silent(&self) -> bool {
        self.only_waits_for_pause() && !self.has_spikes
    }

    fn probe(&mut self, now: Time, prober: &mut Prober) {
        let burst = &mut self.burst;
        let wanted = usize::from(self.probes);
        let id = burst.peer.id;
        let timeout = match burst.probes.len() {
            0 if self.retries_early => prober.settings.quick_timeout(),
            0 => prober.timeout(id),
            _ => prober.timeout_after_loss(id),
        };
        // Further probes during a pause replace the last one, because they say nothing about packet loss.
        burst.probes.truncate(wanted.max(2) - 1);
        burst.probes.push(prober.send_ping(now, burst.peer, ProbePurpose::Attempt(self.heartbeats)));
        burst.next_at = match self.pause_ends.filter(|ends| burst.probes.len() >= wanted && now < *ends) {
            Some(pause_ends) => pause_ends.min(now + prober.settings.probe_interval),
            None => now + timeout,
        };
    }
}

/// The attempts that are under way, by member.
#[derive(Default, Debug)]
pub(super) struct Attempts(SortedMap<NodeId, Attempt>);

impl Attempts {
    /// Begins an attempt. Its first probe is due at once. `pause` is how long the member may be silent.
    pub(super) fn begin(
        &mut self,
        now: Time,
        member: &RosterEntry,
        pause: Duration,
        is_successor: bool,
        prober: &Prober,
    ) {
        let peer = *member.peer;
        let state = member.state;
        let pause_ends = (!pause.is_zero()).then(|| now + pause);
        // Retries only serve to begin a suspicion.
        let may_suspect = state != MemberState::Unreachable && !prober.connectivity.is_cut_off();
        let retries = may_suspect && prober.settings.uses(DetectorMechanism::Retries);
        let most = if retries { PROBE_ATTEMPTS_MAX } else { 1 };
        let least = u8::try_from(prober.settings.probe_attempts).unwrap_or(PROBE_ATTEMPTS_MAX);
        let probes = prober.answer_ratio.probes_needed(least.min(most), most);
        let heartbeats = if is_successor { Heartbeats::request(peer.id, prober) } else { None };
        self.0.insert(
            peer.id,
            Attempt {
                burst: ProbeBurst::new(peer, now),
                probes,
                heartbeats,
                allowed_silence: pause,
                pause_ends,
                has_spikes: prober.links.late_answers.spike(peer.id).is_some(),
                retries_early: false,
                is_refused: false,
            },
        );
    }

    pub(super) fn note_refusal(&mut self, id: NodeId) {
        if let Some(attempt) = self.0.get_mut(&id) {
            attempt.is_refused = true;
        }
    }

    /// A quick check counts a pause from the first probe. If that probe is lost, the pause may begin until the second
    /// one, so the second must not come later than the check allows for.
    pub(super) fn retry_early(&mut self, id: NodeId) {
        if let Some(attempt) = self.0.get_mut(&id) {
            attempt.retries_early = attempt.pause_ends.is_some();
        }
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

    /// Discards the attempts after a stall of this process. Those with a pause only begin their probes again, so that
    /// the pause is not waited out a second time.
    pub(super) fn handle_stall(&mut self, now: Time) {
        self.0.retain(|_, attempt| attempt.pause_ends.is_some());
        self.0.values_mut().for_each(|attempt| attempt.burst.discard_unanswered(now));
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
        if let Some(attempt) = due {
            attempt.probe(now, prober);
        }
    }

    /// Sends all probes that are due, such as the first ones of new attempts.
    pub(super) fn step_all(&mut self, now: Time, prober: &mut Prober) {
        for id in self.due(now) {
            self.step(now, id, prober);
        }
    }
}
