//! Indirect probes: another member suspects a third one and asks this member to probe both. This member reports the
//! answers, and the one that asked evaluates them.

use std::net::SocketAddr;
use std::time::Duration;

use super::probe_burst::{ProbeBurst, ProbePurpose};
use super::prober::Prober;
use super::{DetectorAction, ProbeCount};
use crate::membership::{NodeId, Peer};
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::Probe;

/// Limit on the suspicions for which a member probes a suspect on behalf of others at the same time. Further requests
/// are counted and not answered.
pub const INDIRECT_PROBES_MAX: usize = 256;

/// Limit on the probes that a helper sends to one suspect for one suspicion.
const HELPER_PROBES_MAX: u8 = 24;

/// Limit on the suspects that a member probes for others without knowing them. Without this limit, a member could make
/// others send probes to any address.
const UNKNOWN_SUSPECTS_MAX: usize = 8;

/// How long a helper keeps what it measured, in case it is asked again.
pub(super) const PROBE_REPORT_KEPT: Duration = Duration::from_secs(2);

/// The request of a member to probe another one that it suspects.
#[derive(Clone, Copy, Debug)]
pub(super) struct IndirectProbeRequest {
    pub(super) requester: Peer,
    /// The number that the requester gave to its suspicion.
    pub(super) suspicion: u32,
    pub(super) suspect: Peer,
    /// Whether this member knows the suspect.
    pub(super) is_known: bool,
    pub(super) probes: u8,
    /// How long the requester would wait for an answer of the suspect.
    pub(super) timeout: Duration,
    /// Whether this member must wait no longer than `timeout`.
    pub(super) is_quick: bool,
}

/// What this member measures for another one that suspects a member.
#[derive(Debug)]
struct IndirectProbe {
    suspect: ProbeBurst,
    requester: ProbeBurst,
    probes_wanted: u8,
    requester_timeout: Duration,
    is_quick: bool,
    is_known: bool,
    requested_at: Time,
    is_reported: bool,
    /// Whether the host of the suspect said that no process has the port.
    is_refused: bool,
}

impl IndirectProbe {
    /// How long to wait for each answer of the suspect.
    fn suspect_timeout(&self, prober: &Prober) -> Duration {
        let own = if self.is_quick { Duration::ZERO } else { prober.timeout_after_loss(self.suspect.peer.id) };
        own.max(self.requester_timeout)
    }
}

/// The suspicions of other members that this one helps with, by the requester and the number that it gave to its
/// suspicion.
#[derive(Default, Debug)]
pub(super) struct IndirectProbes(SortedMap<(NodeId, u32), IndirectProbe>);

impl IndirectProbes {
    /// Handles a request. Returns `false` if it is not answered, because a limit is reached or this member is in poor
    /// health.
    pub(super) fn on_request(&mut self, now: Time, request: IndirectProbeRequest, prober: &mut Prober) -> bool {
        let IndirectProbeRequest { requester, suspicion, suspect, is_known, probes, timeout, is_quick } = request;
        let at = (requester.id, suspicion);
        if let Some(probing) = self.0.get_mut(&at) {
            probing.requested_at = now;
            // The requester may have changed its address since its first request.
            probing.requester.peer = requester;
            if probing.is_reported {
                probing.probes_wanted = probing.probes_wanted.saturating_add(probes.clamp(1, 6)).min(HELPER_PROBES_MAX);
                let goes_on = probing.suspect.probes.len() < usize::from(probing.probes_wanted);
                probing.is_reported = !goes_on;
                probing.suspect.next_at = now;
                // The requester asks again, so the earlier report may have been lost.
                self.send_report(now, at, prober);
            }
            return true;
        }
        if self.0.len() >= INDIRECT_PROBES_MAX {
            self.0.retain(|_, probing| now.since(probing.requested_at) <= PROBE_REPORT_KEPT);
        }
        let unknown = self.0.values().filter(|probing| !probing.is_known).count();
        // In poor health this member would report members as silent that are merely late.
        let is_spent = prober.is_failure_limit_reached(now) || prober.health.is_poor();
        if self.0.len() >= INDIRECT_PROBES_MAX || (!is_known && unknown >= UNKNOWN_SUSPECTS_MAX) || is_spent {
            return false;
        }
        let probing = IndirectProbe {
            suspect: ProbeBurst::new(suspect, now),
            requester: ProbeBurst::new(requester, now),
            probes_wanted: probes.clamp(1, 6),
            requester_timeout: timeout,
            is_quick,
            is_known,
            requested_at: now,
            is_reported: false,
            is_refused: false,
        };
        self.0.insert(at, probing);
        self.step_one(now, at, prober);
        true
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Drops results that were reported and that no member has asked for during [`PROBE_REPORT_KEPT`].
    pub(super) fn remove_outdated(&mut self, now: Time) {
        // Over slow links a helper takes longer than [`PROBE_REPORT_KEPT`], so unfinished probing is kept.
        self.0.retain(|_, probing| !probing.is_reported || now.since(probing.requested_at) <= PROBE_REPORT_KEPT);
    }

    /// When [`step`](Self::step) must be called next; `None` if there is nothing to do.
    pub(super) fn next_at(&self) -> Option<Time> {
        self.0.values().filter(|probing| !probing.is_reported).map(|probing| probing.suspect.next_at).min()
    }

    /// Sends the probes and the reports that are due.
    pub(super) fn step(&mut self, now: Time, prober: &mut Prober) {
        let is_due = |probing: &IndirectProbe| !probing.is_reported && probing.suspect.next_at <= now;
        let due: Vec<_> = self.0.iter().filter(|(_, probing)| is_due(probing)).map(|(at, _)| *at).collect();
        for at in due {
            self.step_one(now, at, prober);
        }
    }

    /// Notes that a suspect answered a probe that this member had sent at the request of another one.
    pub(super) fn note_suspect_answer(&mut self, now: Time, at: (NodeId, u32), number: u32) {
        let Some(IndirectProbe { suspect, probes_wanted, .. }) = self.0.get_mut(&at) else { return };
        suspect.note_answer(number);
        let is_done = suspect.probes.iter().all(|probe| probe.was_answered)
            && suspect.probes.len() >= usize::from(*probes_wanted);
        if is_done {
            suspect.next_at = now;
        }
    }

    /// Notes that the host at `addr` said that no process has the port. The members that asked about this address get a
    /// report at once. Returns whether one of them has a suspicion that is probably still open.
    pub(super) fn on_port_closed(&mut self, now: Time, addr: SocketAddr, prober: &mut Prober) -> bool {
        let meant = self.0.iter().filter(|(_, probing)| probing.suspect.peer.addr == addr);
        let is_suspected = meant.clone().any(|(_, probing)| !probing.is_reported || probing.is_refused);
        let meant: Vec<_> = meant.map(|(at, probing)| (*at, probing.is_refused)).collect();
        for (at, _) in meant.iter().filter(|(_, was_refused)| !was_refused) {
            let probing = self.0.get_mut(at).expect("just looked at");
            (probing.is_refused, probing.is_reported) = (true, true);
            self.send_report(now, *at, prober);
        }
        is_suspected
    }

    /// Notes that a requester answered a probe. Its answers are compared with those of the suspect.
    pub(super) fn note_requester_answer(&mut self, at: (NodeId, u32), number: u32) {
        if let Some(probing) = self.0.get_mut(&at) {
            probing.requester.note_answer(number);
        }
    }

    fn step_one(&mut self, now: Time, at: (NodeId, u32), prober: &mut Prober) {
        let probing = self.0.get_mut(&at).expect("the caller has just looked at it");
        let timeout = probing.suspect_timeout(prober);
        let IndirectProbe { suspect, requester, .. } = probing;
        if suspect.probes.len() >= usize::from(probing.probes_wanted) {
            let unanswered = suspect.probes.iter().filter(|probe| !probe.was_answered);
            let last = unanswered.map(|probe| probe.sent_at + timeout).max();
            if let Some(last) = last.filter(|last| *last > now) {
                suspect.next_at = last;
                return;
            }
            probing.is_reported = true;
            self.send_report(now, at, prober);
            return;
        }
        suspect.probes.push(prober.send_ping(now, suspect.peer, ProbePurpose::HelpSuspect(at.0, at.1)));
        requester.probes.push(prober.send_ping(now, requester.peer, ProbePurpose::HelpRequester(at.0, at.1)));
        // The member that asked is waiting, so the next probe does not wait for the timeout of this one.
        suspect.next_at = now + timeout / 3;
    }

    fn send_report(&self, now: Time, at: (NodeId, u32), prober: &mut Prober) {
        let probing @ IndirectProbe { suspect, requester, is_quick, is_refused, .. } = &self.0[&at];
        let clip = |count: ProbeCount| (count.sent.min(255) as u8, count.answered.min(255) as u8);
        let suspect_timeout = probing.suspect_timeout(prober);
        let control_timeout = if *is_quick { suspect_timeout } else { prober.timeout_after_loss(at.0) };
        let probe = Probe::Report {
            suspicion_number: at.1,
            suspect: clip(suspect.count(now, suspect_timeout)),
            requester: clip(requester.count(now, control_timeout)),
            is_refused: *is_refused,
        };
        prober.count_failure_datagram(now);
        prober.act(DetectorAction::SendProbe { to: requester.peer, probe });
    }
}
