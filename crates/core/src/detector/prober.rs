//! Sends the probes of this member and learns from the answers: how long to wait for the next answers, and whether the
//! silence of other members says anything about those members.

use std::time::Duration;

use super::connectivity::Connectivity;
use super::health::LocalHealth;
use super::link::{AnswerRatio, FIRST_TIMEOUT, Links};
use super::probe_burst::{ProbePurpose, SentProbe};
use super::{DetectorAction, DetectorMechanism, DetectorSettings};
use crate::membership::history::Observation;
use crate::membership::roster::Roster;
use crate::membership::{MemberState, NodeId, Peer};
use crate::rate_limit::TokenBucket;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::Probe;

/// Limit on probes that wait for their answers. If there are more, this member no longer waits for the oldest one.
pub const AWAITED_MAX: usize = 4_096;

/// How long after a probe its answer is still accepted.
pub(super) const AWAITED_FOR: Duration = Duration::from_secs(5);

/// Links count as clean while at least this share of this member's probes is answered. The first unanswered probe then
/// already makes it probe further successors.
pub(super) const CLEAN_LINKS_RATIO: f64 = 0.9;

/// While the local health score is poor, each datagram that a failure caused counts as this many in the rate limit.
const COST_WHILE_POOR: u8 = 6;

/// Rate limit, per second, on the datagrams that a member sends because of failures: suspicions, indirect probes and
/// status updates. A partition of 128 members into halves causes 300 such datagrams in the worst second, and heavy
/// packet loss causes 20 in each second. Above the limit, the member begins no suspicion and helps with none, and
/// status updates wait and travel together. Otherwise failures caused by overload would add to the load, and outlast
/// their cause.
pub const FAILURE_DATAGRAMS_PER_SECOND: u32 = 60;
/// Burst size of the rate limit [`FAILURE_DATAGRAMS_PER_SECOND`].
pub const FAILURE_DATAGRAMS_AT_ONCE: u32 = 600;

/// A probe that waits for its answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct AwaitedProbe {
    pub(super) sent_at: Time,
    pub(super) to: NodeId,
    pub(super) purpose: ProbePurpose,
}

/// Sends probes for all parts of the detector, and collects the actions that these parts ask for.
#[derive(Debug)]
pub(super) struct Prober {
    pub(super) settings: DetectorSettings,
    pub(super) links: Links,
    pub(super) answer_ratio: AnswerRatio,
    pub(super) health: LocalHealth,
    pub(super) connectivity: Connectivity,
    last_number: u32,
    awaited: SortedMap<u32, AwaitedProbe>,
    /// The rate limit [`FAILURE_DATAGRAMS_PER_SECOND`].
    failure_limit: TokenBucket,
    actions: Vec<DetectorAction>,
}

impl Prober {
    pub(super) fn new(settings: DetectorSettings, now: Time) -> Self {
        Self {
            links: Links::new(settings.probe_timeout, now),
            answer_ratio: AnswerRatio::new(),
            health: LocalHealth::new(settings.uses(DetectorMechanism::HealthScore)),
            connectivity: Connectivity::new(&settings, now),
            last_number: 0,
            awaited: SortedMap::new(),
            failure_limit: TokenBucket::new(FAILURE_DATAGRAMS_PER_SECOND, FAILURE_DATAGRAMS_AT_ONCE, now),
            actions: Vec::new(),
            settings,
        }
    }

    /// Asks the node to take an action.
    pub(super) fn act(&mut self, action: DetectorAction) {
        self.actions.push(action);
    }

    pub(super) fn add_to_history(&mut self, subject: NodeId, seen: Observation) {
        self.act(DetectorAction::AddToHistory { subject, seen });
    }

    /// Adds to the history of a member that its allowed silence has passed, if it had any.
    pub(super) fn note_waited_silence(&mut self, subject: NodeId, allowed: Duration) {
        if !allowed.is_zero() {
            self.add_to_history(subject, Observation::SilenceWaitedOut { allowed });
        }
    }

    /// Takes the actions that wait to be done, in order.
    pub(super) fn take_actions(&mut self) -> Vec<DetectorAction> {
        std::mem::take(&mut self.actions)
    }

    pub(super) const fn has_actions(&self) -> bool {
        !self.actions.is_empty()
    }

    /// The next number for a probe or a suspicion.
    pub(super) const fn next_number(&mut self) -> u32 {
        self.last_number = self.last_number.wrapping_add(1);
        self.last_number
    }

    pub(super) fn send_ping(&mut self, now: Time, to: Peer, purpose: ProbePurpose) -> SentProbe {
        let number = self.next_number();
        if self.awaited.len() >= AWAITED_MAX {
            self.awaited.pop_first();
        }
        self.awaited.insert(number, AwaitedProbe { sent_at: now, to: to.id, purpose });
        let heartbeats = match purpose {
            ProbePurpose::Attempt(heartbeats) => heartbeats,
            // These have their own limit, so that a cut link delays no suspicion.
            ProbePurpose::LinkCheck => None,
            _ => {
                self.count_failure_datagram(now);
                None
            }
        };
        self.act(DetectorAction::SendProbe { to, probe: Probe::Ping { number, suspicion: None, heartbeats } });
        SentProbe { number, sent_at: now, was_answered: false }
    }

    /// Sends a probe whose answer only shows that its sender is heard. The caller must limit the number of these.
    pub(super) fn send_unawaited_ping(&mut self, to: Peer) {
        let probe = Probe::Ping { number: self.next_number(), suspicion: None, heartbeats: None };
        self.act(DetectorAction::SendProbe { to, probe });
    }

    /// Counts a probe for the measured packet loss.
    pub(super) fn note_probe(&mut self, was_answered: bool) {
        self.answer_ratio.note(was_answered || !self.settings.uses(DetectorMechanism::MeasuredLoss));
    }

    /// The number of probes that wait for their answers.
    pub(super) fn awaited_len(&self) -> usize {
        self.awaited.len()
    }

    /// Takes the probe with this number, which the member `from` has answered. Returns `None` if no such probe waits
    /// for an answer of that member.
    pub(super) fn take_awaited(&mut self, from: NodeId, number: u32) -> Option<AwaitedProbe> {
        self.awaited.get(&number).filter(|probe| probe.to == from)?;
        self.awaited.remove(&number)
    }

    /// Gives up the probes whose answers would come too late.
    pub(super) fn drop_old_awaited(&mut self, now: Time) {
        while let Some(oldest) = self.awaited.first_entry() {
            if now.since(oldest.get().sent_at) <= AWAITED_FOR {
                break;
            }
            oldest.remove();
        }
    }

    /// How long to wait for an answer of the member `id`.
    pub(super) fn timeout(&self, id: NodeId) -> Duration {
        self.health.stretch(self.links.timeout(id))
    }

    /// The timeout of further probes after the first one was not answered in time. It is at most [`FIRST_TIMEOUT`],
    /// lengthened by the local health score. A member is often slow before it dies, and that must not delay its
    /// detection. Answers that come after the timeout still count.
    pub(super) fn timeout_after_loss(&self, id: NodeId) -> Duration {
        self.timeout(id).min(self.health.stretch(FIRST_TIMEOUT.max(self.settings.probe_timeout)))
    }

    /// Learns from the time that a member took to answer a probe.
    ///
    /// A member may stall until it is reported as unreachable. When it runs again, it answers all waiting probes, and
    /// the latest ones in time. Members that have only just begun to probe it would take these slow answers for the
    /// normal speed of the link. So the answer of an unreachable member changes no timeout unless it is late.
    /// Answers that stay late mean that the link is slow.
    pub(super) fn note_rtt(&mut self, now: Time, from: NodeId, sent_at: Time, roster: &Roster) {
        // The report that the member is reachable again may arrive before its answer. So the member also counts as
        // unreachable if its status changed after the probe was sent.
        let was_unreachable = roster.get(from).is_some_and(|entry| {
            entry.state == MemberState::Unreachable || (entry.status.incarnation > 0 && entry.status.since >= sent_at)
        });
        let rtt = now.since(sent_at);
        let is_late = rtt > self.timeout(from);
        // If only one member answers late, that member may be slow. If others answer late as well, the cause is this
        // member, or the machine that all of them share.
        let is_late_again = is_late && self.links.note_late(from);
        match is_late {
            false => self.health.improve(),
            true if is_late_again => {}
            true => self.health.worsen(1),
        }
        if !self.links.has_run_since(sent_at) {
            return;
        }
        let is_late_for_link = rtt > self.links.timeout(from);
        let describes_link = self.links.late_answers.note(now, from, sent_at, is_late_for_link);
        if is_late || !was_unreachable {
            if describes_link {
                self.links.note_rtt(from, rtt);
            }
            if !is_late_again {
                self.links.note_overall_rtt(rtt);
            }
        }
    }

    /// Notes that this process did not run for a while.
    pub(super) fn note_stall(&mut self, now: Time, stall: Duration) {
        self.health.worsen(1);
        self.links.note_stall(now);
        self.connectivity.note_stall(now, stall);
    }

    /// Notes that the remaining members answer this share of the probes. So the silence of the lost ones was no
    /// packet loss, and the delays that it has caused end.
    pub(super) fn note_working_links(&mut self, now: Time, answered: f64) {
        self.answer_ratio = AnswerRatio::with_ratio(answered);
        self.failure_limit = TokenBucket::new(FAILURE_DATAGRAMS_PER_SECOND, FAILURE_DATAGRAMS_AT_ONCE, now);
    }

    /// Notes that no other member answers this one, and tells the node if that is new.
    pub(super) fn cut_off(&mut self) {
        if !self.connectivity.is_cut_off() && self.settings.uses(DetectorMechanism::Isolation) {
            self.connectivity.cut_off();
            self.act(DetectorAction::CutOff(true));
        }
    }

    /// Whether nearly all probes are answered (see [`CLEAN_LINKS_RATIO`]).
    pub(super) const fn has_clean_links(&self) -> bool {
        self.answer_ratio.ratio() >= CLEAN_LINKS_RATIO
    }

    /// Whether the rate limit on failure traffic is used up for now (see [`FAILURE_DATAGRAMS_PER_SECOND`]).
    pub(super) fn is_failure_limit_reached(&self, now: Time) -> bool {
        !self.failure_limit.has_token(now) && self.settings.uses(DetectorMechanism::FailureLimit)
    }

    /// Counts a datagram that a failure caused. It counts for more while the local health score is poor: lack of
    /// processor time is then the likely cause, so all members on the same machine must send less.
    pub(super) fn count_failure_datagram(&mut self, now: Time) {
        self.failure_limit.take_with_debt(now, if self.health.is_poor() { COST_WHILE_POOR } else { 1 });
    }
}
