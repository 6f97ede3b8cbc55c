//! Heartbeats: a probe can ask its receiver to send further signs of life without being asked again. A heartbeat takes
//! one datagram, and a probe with its answer takes two. So the same traffic shows a silence twice as soon.
//!
//! A missing heartbeat proves nothing. It only causes a probe, which asks for heartbeats again.

use std::time::Duration;

use super::DetectorAction;
use super::DetectorMechanism;
use super::prober::Prober;
use super::settings::{DetectorSettings, PROBE_INTERVAL_MIN};
use crate::membership::history::Observation;
use crate::membership::roster::Roster;
use crate::membership::{NodeId, Peer};
use crate::time::Time;
use crate::wire::{HeartbeatRequest, Probe};

/// Time between two probes of a member that sends heartbeats. Only a probe shows that the link works in both
/// directions.
const PROBE_EVERY: Duration = Duration::from_secs(5);

/// Limit on the heartbeats that one probe can ask for.
pub const HEARTBEATS_MAX: u8 = 50;

/// If a smaller share of its probes is answered, a member asks for only one heartbeat after each probe. It needs the
/// probes to measure the packet loss.
const LOSSLESS_RATIO: f64 = 0.95;

/// How many heartbeats follow each probe, if this share of the probes is answered.
pub(crate) fn heartbeats_per_probe(settings: &DetectorSettings, answered: f64) -> u8 {
    if answered < LOSSLESS_RATIO {
        return 1;
    }
    let intervals = PROBE_EVERY.div_duration_f64(settings.probe_interval) as u8;
    intervals.saturating_sub(1).clamp(1, HEARTBEATS_MAX)
}

/// The heartbeats that this member expects from its successor on the ring, and those that it sends to its observer.
#[derive(Default, Debug)]
pub(super) struct Heartbeats {
    expected: Option<ExpectedHeartbeats>,
    /// The member that is being probed because its heartbeat is missing.
    missing: Option<NodeId>,
    /// Only the latest request counts. If two members ask, the other one misses a heartbeat and probes instead.
    requested: Option<RequestedHeartbeats>,
    /// When the probe that follows the last heartbeat is overdue. Without a timer then, this member would not measure a
    /// stall that its observer sees. The probe usually comes first, so the timer costs no wake-up.
    next_request_by: Option<Time>,
}

#[derive(Debug)]
struct ExpectedHeartbeats {
    from: NodeId,
    /// How many heartbeats are still to come.
    left: u8,
    /// When the member is probed, unless a heartbeat arrives first.
    probe_at: Time,
}

#[derive(Debug)]
struct RequestedHeartbeats {
    by: Peer,
    every: Duration,
    left: u8,
    next_at: Time,
}

impl Heartbeats {
    /// What a probe of the successor asks for. An overloaded member asks for nothing, and probes once a round.
    pub(super) fn request(successor: NodeId, prober: &Prober) -> Option<HeartbeatRequest> {
        let count = match prober.health.score() {
            _ if !prober.settings.uses(DetectorMechanism::Heartbeats) => return None,
            0 if !prober.links.is_unsettled(successor) => {
                heartbeats_per_probe(&prober.settings, prober.answer_ratio.ratio())
            }
            0 | 1 => 1,
            _ => return None,
        };
        let every_ms = u16::try_from(prober.settings.probe_interval.as_millis()).unwrap_or(u16::MAX);
        Some(HeartbeatRequest { every_ms, count })
    }

    /// Notes that `left` more heartbeats of a member are to come, the next one after an interval.
    pub(super) fn expect(&mut self, now: Time, from: NodeId, left: u8, prober: &Prober) {
        // If no heartbeat is left to wait for, the next probe is sent exactly on time.
        let grace = if left == 0 { Duration::ZERO } else { prober.settings.heartbeat_grace(prober.links.rtt(from)) };
        self.expected = Some(ExpectedHeartbeats { from, left, probe_at: now + prober.settings.probe_interval + grace });
        self.missing = None;
    }

    /// Stops waiting for heartbeats, so that the next round probes the successor.
    pub(super) const fn expect_none(&mut self) {
        self.expected = None;
    }

    /// Handles a heartbeat. `is_last` if its sender sends no further one.
    pub(super) fn on_heartbeat(&mut self, now: Time, from: NodeId, is_last: bool, prober: &mut Prober) {
        let expected = self.expected.as_ref().filter(|expected| expected.from == from);
        let Some(left) = expected.and_then(|expected| expected.left.checked_sub(1)) else { return };
        prober.connectivity.note_answer(now);
        self.expect(now, from, if is_last { 0 } else { left }, prober);
    }

    /// Handles the request of another member for heartbeats.
    pub(super) fn on_request(&mut self, now: Time, by: Peer, request: HeartbeatRequest) {
        let every = Duration::from_millis(request.every_ms.into()).max(PROBE_INTERVAL_MIN);
        let left = request.count.min(HEARTBEATS_MAX);
        self.next_request_by = None;
        self.requested = (left > 0).then_some(RequestedHeartbeats { by, every, left, next_at: now + every });
    }

    /// Whether the successor must be probed now, because a heartbeat is missing or the last one has come. Returns
    /// `true` only once each time.
    pub(super) fn take_probe_due(&mut self, now: Time) -> bool {
        let Some(expected) = self.expected.take_if(|expected| expected.probe_at <= now) else { return false };
        self.missing = (expected.left > 0).then_some(expected.from);
        true
    }

    /// If a member was probed because of a missing heartbeat, adds that to its history. This is done only when the
    /// probe fails too. Otherwise single lost datagrams would fill the history.
    pub(super) fn add_missing_to_history(&mut self, id: NodeId, prober: &mut Prober) {
        if self.missing.take_if(|missing| *missing == id).is_some() {
            prober.add_to_history(id, Observation::HeartbeatMissed);
        }
    }

    /// Sends the next heartbeat, if it is due.
    pub(super) fn send(&mut self, now: Time, roster: &Roster, prober: &mut Prober) {
        self.next_request_by.take_if(|by| *by <= now);
        let Some(requested) = self.requested.take_if(|requested| requested.next_at <= now) else { return };
        // A member that receives nothing must not look healthy. And heartbeats must not make an unreachable observer
        // believe that it is heard.
        if prober.connectivity.has_no_recent_message(now) || !roster.is_reachable(requested.by.id) {
            return;
        }
        // If this member loses datagrams, its observer should measure that with probes.
        let is_last = requested.left == 1 || !prober.has_clean_links();
        prober.act(DetectorAction::SendProbe { to: requested.by, probe: Probe::Heartbeat { is_last } });
        let rest = RequestedHeartbeats { left: requested.left - 1, next_at: now + requested.every, ..requested };
        if is_last {
            let rtt = prober.links.rtt(rest.by.id).or(prober.links.overall);
            let arrives_at = rest.next_at + rtt.map_or(Duration::ZERO, |rtt| rtt.smoothed);
            self.next_request_by = Some(arrives_at + prober.settings.heartbeat_grace(rtt));
        } else {
            self.requested = Some(rest);
        }
    }

    /// Whether the heartbeats of a member arrive in time, so that a round need not probe it.
    pub(super) fn are_expected_from(&self, id: NodeId) -> bool {
        self.expected.as_ref().is_some_and(|expected| expected.from == id)
    }

    /// When the next heartbeat or probe is due.
    pub(super) fn next_at(&self) -> Option<Time> {
        let probe_at = self.expected.as_ref().map(|expected| expected.probe_at);
        let send_at = self.requested.as_ref().map(|requested| requested.next_at);
        [probe_at, send_at, self.next_request_by].into_iter().flatten().min()
    }
}
