//! The roll call lets the small side of a cut avoid all lost members at once. Suspicions would take a minute for that,
//! because a member that few others answer has few helpers.
//!
//! A member whose next successors are all silent probes a sample of the others, and then all of them, several times. It
//! gives up as soon as more than a quarter has answered, so the large side of a cut pays for a sample at most. A roll
//! call reports no member. The silent ones become suspects here, and those that have answered can then confirm that.

use std::time::Duration;

use super::DetectorAction;
use super::prober::Prober;
use crate::membership::roster::{Roster, RosterEntry};
use crate::membership::{NodeId, Peer};
use crate::time::Time;
use crate::wire::Probe;

/// This many silent successors in a row begin a roll call. If half of a cluster is lost, one member in 256 has them.
pub(super) const SILENT_SUCCESSORS_MIN: usize = 8;

/// A side is tiny if it has lost more than this many members, and more than [`TINY_SIDE_ONE_IN`] for each of its own.
const TINY_SIDE_LOST_MIN: usize = 256;
const TINY_SIDE_ONE_IN: usize = 16;

/// How many members the first pass probes. The order of the ring is random, so the next ones are a fair sample.
const SAMPLE: usize = 40;

/// A member is on the small side if at most one in this many of the others answers.
const ANSWERING_ONE_IN: usize = 4;

/// How often a member is probed before it counts as silent.
const PASSES: u32 = 6;

/// Each pass also probes this many of the members that have answered. Their answers measure the packet loss.
const CONTROL_GROUP: usize = 8;

/// The share of its probes that the control group must answer. A live member then misses all passes once in 4,000 times
/// at worst.
const CONTROL_ANSWERED_MIN: f64 = 0.75;

/// If no member has answered after this many passes, this one is cut off from all, and keeps its view.
const PASSES_WITHOUT_ANSWER_MAX: u32 = 2;

/// The least time between the beginnings of two roll calls with the same cause.
const BEGIN_EVERY: Duration = Duration::from_secs(5);

/// Whether a side should not report its `silent` members yet. They get no calls anyway, the side would find helpers for
/// only a few, and after a partition each report costs every member a refutation.
pub(super) fn is_tiny_side(silent: usize, roster: &Roster) -> bool {
    silent > TINY_SIDE_LOST_MIN.max(roster.reachable_len().saturating_sub(silent) * TINY_SIDE_ONE_IN)
}

/// Why a roll call begins. Each cause has its own limit, so that requests cannot hold up a member's own roll call.
#[derive(Clone, Copy, Debug)]
pub(super) enum RollCallCause {
    SilentSuccessors,
    Request,
}

/// The roll call that is under way, and what decides whether the next one may begin.
#[derive(Debug)]
pub(super) struct RollCalls {
    open: Option<RollCall>,
    not_before: [Time; 2],
}

#[derive(Debug)]
struct RollCall {
    began: Time,
    /// The time between two passes.
    gap: Duration,
    /// When the last pass was sent, and how many there were after the sample.
    pass_at: Time,
    passes: u32,
    silent: Vec<Peer>,
    answering: Vec<Peer>,
    /// How many members were probed. Those that are reported meanwhile still count.
    probed_len: usize,
    /// The members beyond the sample.
    unasked: Vec<Peer>,
    /// The size of the control group in the last pass.
    control_len: usize,
    control_sent: usize,
    control_answered: usize,
}

impl RollCalls {
    pub(super) const fn new(now: Time) -> Self {
        Self { open: None, not_before: [now; 2] }
    }

    pub(super) fn may_begin(&self, now: Time, cause: RollCallCause, prober: &Prober) -> bool {
        self.open.is_none() && now >= self.not_before[cause as usize] && !prober.health.is_poor()
    }

    /// Probes the sample. The roll call outlasts `pause`, for which any of the members may stand still.
    pub(super) fn begin(
        &mut self,
        now: Time,
        cause: RollCallCause,
        pause: Duration,
        roster: &Roster,
        prober: &mut Prober,
    ) {
        let reachable = roster.successors().filter(|(id, _)| roster.is_reachable(*id));
        let mut silent: Vec<_> = reachable.filter_map(|(id, _)| Some(*roster.get(id)?.peer)).collect();
        let unasked = silent.split_off(SAMPLE.min(silent.len()));
        let timeout = silent.iter().map(|peer| prober.timeout_after_loss(peer.id)).max().unwrap_or_default();
        silent.iter().for_each(|peer| prober.send_unawaited_ping(*peer));
        self.not_before[cause as usize] = now + BEGIN_EVERY;
        self.open = Some(RollCall {
            began: now,
            gap: timeout.max(pause / PASSES),
            pass_at: now,
            passes: 0,
            probed_len: silent.len(),
            silent,
            answering: Vec::new(),
            unasked,
            control_len: 0,
            control_sent: 0,
            control_answered: 0,
        });
    }

    /// Ends the roll call after a stall of this process, in which answers may have been lost. The next may begin soon.
    pub(super) fn handle_stall(&mut self, now: Time) {
        if let Some(call) = self.open.take() {
            self.not_before = [now + call.gap; 2];
        }
    }

    /// When [`step`](Self::step) must be called next; `None` if no roll call is under way.
    pub(super) fn next_at(&self) -> Option<Time> {
        self.open.as_ref().map(|call| call.pass_at + call.gap)
    }

    /// Sends the pass that is due. After the last one, returns the members to avoid.
    pub(super) fn step(&mut self, now: Time, roster: &Roster, prober: &mut Prober) -> Vec<NodeId> {
        let Some(mut call) = self.open.take_if(|call| call.pass_at + call.gap <= now) else { return Vec::new() };
        call.count_answers(roster);
        if !call.may_be_on_small_side() {
            return Vec::new();
        }
        if call.passes < PASSES {
            call.send_pass(now, prober);
            self.open = Some(call);
            return Vec::new();
        }
        let answered = call.control_answered as f64 / call.control_sent.max(1) as f64;
        if answered < CONTROL_ANSWERED_MIN {
            return Vec::new();
        }
        prober.note_working_links(now, answered);
        call.silent.iter().map(|peer| peer.id).collect()
    }
}

impl RollCall {
    fn count_answers(&mut self, roster: &Roster) {
        let is_heard = |peer: &Peer, since| roster.get(peer.id).and_then(RosterEntry::last_heard) >= Some(since);
        self.control_sent += self.control_len;
        self.control_answered +=
            self.answering[..self.control_len].iter().filter(|peer| is_heard(peer, self.pass_at)).count();
        let is_same = |peer: &Peer| roster.get(peer.id).is_some_and(|entry| *entry.peer == *peer);
        self.silent.retain(|peer| is_same(peer) && roster.is_reachable(peer.id));
        self.answering.extend(self.silent.extract_if(.., |peer| is_heard(peer, self.began)));
    }

    fn may_be_on_small_side(&self) -> bool {
        let is_alone = self.answering.is_empty() && self.passes >= PASSES_WITHOUT_ANSWER_MAX;
        !is_alone && self.answering.len() * ANSWERING_ONE_IN <= self.probed_len
    }

    fn send_pass(&mut self, now: Time, prober: &mut Prober) {
        if (1..=2).contains(&self.passes) {
            self.ask_others_for_theirs(prober);
        }
        self.probed_len += self.unasked.len();
        self.silent.append(&mut self.unasked);
        self.control_len = self.answering.len().min(CONTROL_GROUP);
        for peer in self.silent.iter().chain(&self.answering[..self.control_len]) {
            prober.send_unawaited_ping(*peer);
        }
        self.pass_at = now;
        self.passes += 1;
    }

    /// A member whose successor is on the same side has noticed nothing. Those that are told tell the next ones.
    fn ask_others_for_theirs(&self, prober: &mut Prober) {
        let Some(&suspect) = self.silent.first() else { return };
        let probe = Probe::Ask { suspicion_number: 0, suspect, probes: 0, wait_ms: 0, is_quick: true };
        for &to in self.answering.iter().take(CONTROL_GROUP) {
            prober.act(DetectorAction::SendProbe { to, probe });
        }
    }
}
