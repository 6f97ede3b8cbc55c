//! Bursts of probes, each sent to one member. This module only counts the answers, and its callers decide what follows
//! from them.

use std::time::Duration;

use super::ProbeCount;
use crate::membership::{NodeId, Peer};
use crate::time::Time;
use crate::wire::HeartbeatRequest;

/// What a probe is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ProbePurpose {
    /// An attempt to reach a member. The successor on the ring is also asked for heartbeats.
    Attempt(Option<HeartbeatRequest>),
    Suspicion,
    HelpSuspect(NodeId, u32),
    HelpRequester(NodeId, u32),
    ReachCheck,
    LinkCheck,
}

/// One probe of a burst.
#[derive(Debug)]
pub(super) struct SentProbe {
    pub(super) number: u32,
    pub(super) sent_at: Time,
    pub(super) was_answered: bool,
}

/// A burst of probes: sent to one member, for one purpose.
#[derive(Debug)]
pub(super) struct ProbeBurst {
    pub(super) peer: Peer,
    pub(super) probes: Vec<SentProbe>,
    /// When the next probe is due, or the last one has waited long enough for its answer.
    pub(super) next_at: Time,
}

impl ProbeBurst {
    pub(super) const fn new(peer: Peer, now: Time) -> Self {
        Self { peer, probes: Vec::new(), next_at: now }
    }

    /// When the first probe was sent, or `now` if there is none.
    pub(super) fn began(&self, now: Time) -> Time {
        self.probes.first().map_or(now, |probe| probe.sent_at)
    }

    /// Counts the probes that were answered or have waited for `timeout`, and the answers.
    pub(super) fn count(&self, now: Time, timeout: Duration) -> ProbeCount {
        let judged = self.probes.iter().filter(|ping| ping.was_answered || now.since(ping.sent_at) >= timeout);
        ProbeCount {
            sent: judged.count() as u32,
            answered: self.probes.iter().filter(|ping| ping.was_answered).count() as u32,
        }
    }

    /// Discards the probes without an answer, because this process stalled while they waited. The next probe is due at
    /// once.
    pub(super) fn discard_unanswered(&mut self, now: Time) {
        self.probes.retain(|ping| ping.was_answered);
        self.next_at = now;
    }

    pub(super) fn note_answer(&mut self, number: u32) {
        if let Some(ping) = self.probes.iter_mut().find(|ping| ping.number == number) {
            ping.was_answered = true;
        }
    }
}
