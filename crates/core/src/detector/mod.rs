//! The failure detector. Each member probes its successor on a ring, asks other members before it reports a suspect as
//! unreachable, and checks first whether it is itself at fault. The detector returns its findings as actions. It does
//! not publish them, and it does not know the records of members.
//!
//! - Each member **observes** the next reachable member on the ring, as in Rapid (Suresh and others, USENIX ATC 2018).
//!   It asks that member for a heartbeat every `probe_interval` (`heartbeats`), and probes it if one is missing. With
//!   random probing, a dead member can go unnoticed for much longer (SWIM, section 4.3).
//! - A **round** (`rounds`) comes every second interval. It probes some of the unreachable members, and the successor
//!   if that sends no heartbeats.
//! - An **attempt** (`attempts`) is a probe and its quick retries. Each waits for a timeout that follows from the
//!   round-trip times of the link (`link`). Where nearly all probes are answered, the first unanswered one already
//!   makes the member probe further successors: four more, and twice as many for each further silent member in a row
//!   (`successor_run`). So neighbours that fail together are found together.
//! - An attempt outlasts the **allowed silence** (`allowed_silence`): the pauses of the member's machine, by its
//!   measured `stalls` or by a setting, and the latency spikes of its link (`late_answers`). If a **host probe**
//!   (`host_probes`) shows that only the process stands still, the verdict waits longer.
//! - A **quick check** (`quick_check`) runs beside an attempt to reach the successor. It decides only clear cases.
//! - A **suspicion** (`suspicion`) begins when an attempt has failed. Other members then probe the suspect, and for
//!   comparison also the member that suspects it (`indirect_probe`). `evidence` decides when the reports are enough.
//!   While the suspicion is open, the member probes further successors, even on lossy links. A silence that ends looks
//!   like packet loss at first, so all helpers are asked once more before a member is reported as lossy.
//! - A **cut check** (`cut_check`) runs beside a suspicion, and goes on if the helpers reach the suspect. This member
//!   avoids the suspect on its own only when that check has found the link cut. The same check runs without a
//!   suspicion if foca reaches a member only through others, and for all links once one is found cut (`link_search`).
//! - A **roll call** (`roll_call`) probes all members when the next successors are all silent. On the small side of a
//!   cut, it has the lost members avoided at once.
//! - A **reach check** (`reach_check`) probes random members while this one waits to refute a report about itself.

mod action;
mod allowed_silence;
mod attempts;
mod connectivity;
mod cut_check;
mod detection_time;
mod doubt_limit;
mod evidence;
mod health;
mod heartbeats;
mod help_request;
mod helper_search;
mod host_probes;
mod indirect_probe;
mod late_answers;
mod link;
mod link_search;
mod mechanism;
mod probe_burst;
mod probe_rotation;
mod prober;
mod quick_check;
mod reach_check;
mod roll_call;
mod rounds;
#[cfg(feature = "hostile")]
mod scramble;
mod settings;
mod stall_figures;
mod stalls;
mod successor_run;
mod suspicion;
mod suspicion_backoff;

use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

pub(crate) use action::DetectorAction;
pub(crate) use allowed_silence::SilentPart;
use attempts::{Attempt, Attempts};
pub(crate) use connectivity::Connectivity;
use cut_check::CutChecks;
pub(crate) use detection_time::{expected_confirmation_time, mean_attempt_probes, quick_check_time, refutation_wait};
use doubt_limit::DoubtLimit;
pub use doubt_limit::{DOUBTS_AT_ONCE, DOUBTS_PER_SECOND};
pub(crate) use evidence::ProbeCount;
use evidence::ProbeReport;
use health::LocalHealth;
pub use heartbeats::HEARTBEATS_MAX;
use heartbeats::Heartbeats;
pub(crate) use heartbeats::heartbeats_per_probe;
use host_probes::HostProbes;
pub use indirect_probe::INDIRECT_PROBES_MAX;
use indirect_probe::{IndirectProbeRequest, IndirectProbes};
pub use link::Rtt;
use link::{Links, TIMEOUT_MAX};
use link_search::{LINK_CHECKS_AT_ONCE, LinkSearch};
pub use mechanism::DetectorMechanism;
use probe_burst::{ProbeBurst, ProbePurpose};
use probe_rotation::UNREACHABLE_PROBED_MAX;
pub use prober::{AWAITED_MAX, FAILURE_DATAGRAMS_AT_ONCE, FAILURE_DATAGRAMS_PER_SECOND};
use prober::{AwaitedProbe, Prober};
use quick_check::{QuickCheckStep, QuickChecks};
use reach_check::ReachCheck;
use roll_call::{RollCallCause, RollCalls, SILENT_SUCCESSORS_MIN, is_tiny_side};
use rounds::{Rounds, Successors, random_unreachable};
pub use settings::DetectorSettings;
pub(crate) use settings::PROBE_INTERVAL_MIN;
use stall_figures::StallFigures;
pub(crate) use stalls::MeasuredStall;
pub use stalls::{STALL_FIGURE_MAX, STALL_PERIOD};
pub use suspicion::SUSPICIONS_MAX;
use suspicion::Suspicions;

use crate::counters::Counters;
use crate::histogram::Histogram;
use crate::membership::history::Observation;
use crate::membership::roster::Roster;
use crate::membership::status_update::Finding;
use crate::membership::{MemberState, NodeId, Peer};
use crate::time::Time;
use crate::wire::Probe;

/// A wake-up that is late by this much or more counts as a stall: this process did not run for a while. This is three
/// times the delay seen on a busy machine with a hundred members.
pub const STALL_MIN: Duration = Duration::from_millis(60);

/// The failure detector of one member.
#[derive(Debug)]
pub(crate) struct Detector {
    prober: Prober,
    rounds: Rounds,
    doubt_limit: DoubtLimit,
    heartbeats: Heartbeats,
    attempts: Attempts,
    quick_checks: QuickChecks,
    host_probes: HostProbes,
    suspicions: Suspicions,
    cut_checks: CutChecks,
    link_search: LinkSearch,
    roll_calls: RollCalls,
    indirect_probes: IndirectProbes,
    reach_check: Option<ReachCheck>,
    pub(crate) stalls: StallFigures,
    /// Counters of the detector.
    pub(crate) counters: Counters,
    /// Round-trip times of the answered probes, except probes that were under way while this process stalled.
    pub(crate) answered_rtts: Histogram,
}

impl Detector {
    pub(crate) fn new(settings: DetectorSettings, now: Time, rng: &mut Xoshiro256PlusPlus) -> Self {
        Self {
            // Members that start together must not all probe at the same moment.
            rounds: Rounds::new(now + settings.probe_interval.mul_f64(rng.random_range(0.0..1.0))),
            prober: Prober::new(settings, now),
            doubt_limit: DoubtLimit::new(now),
            heartbeats: Heartbeats::default(),
            attempts: Attempts::default(),
            quick_checks: QuickChecks::new(now),
            suspicions: Suspicions::new(now),
            cut_checks: CutChecks::default(),
            link_search: LinkSearch::new(now),
            roll_calls: RollCalls::new(now),
            indirect_probes: IndirectProbes::default(),
            reach_check: None,
            host_probes: HostProbes::default(),
            stalls: StallFigures::new(now),
            counters: Counters::default(),
            answered_rtts: Histogram::default(),
        }
    }

    /// The members that this one reported as unreachable and that are still unreachable.
    pub(crate) fn reported_unreachable(&self) -> impl Iterator<Item = NodeId> {
        self.suspicions.reported.iter()
    }

    /// Takes the actions that wait to be done, in order, and counts them.
    pub(crate) fn take_actions(&mut self) -> Vec<DetectorAction> {
        let actions = self.prober.take_actions();
        actions.iter().for_each(|action| action.count(&mut self.counters));
        actions
    }

    /// Whether actions wait to be done.
    pub(crate) const fn has_actions(&self) -> bool {
        self.prober.has_actions()
    }

    /// Whether other members answer this one.
    pub(crate) const fn connectivity(&self) -> &Connectivity {
        &self.prober.connectivity
    }

    /// Whether a link of this member is slow, or had a latency spike that is remembered.
    pub(crate) fn has_slow_links(&self) -> bool {
        self.prober.links.late_answers.has_slow_links()
    }

    /// The local health score.
    pub(crate) const fn health(&self) -> LocalHealth {
        self.prober.health
    }

    /// Whether the rate limit on failure traffic is used up for now (see [`FAILURE_DATAGRAMS_PER_SECOND`]).
    pub(crate) fn is_failure_limit_reached(&self, now: Time) -> bool {
        self.prober.is_failure_limit_reached(now)
    }

    /// Counts a datagram that a failure caused, for the rate limit.
    pub(crate) fn count_failure_datagram(&mut self, now: Time) {
        self.prober.count_failure_datagram(now);
    }

    /// The share of this member's recent probes that was answered, from 0 to 1.
    pub(crate) const fn answer_ratio(&self) -> f64 {
        self.prober.answer_ratio.ratio()
    }

    /// Whether nearly all probes of this member are answered.
    pub(crate) const fn has_clean_links(&self) -> bool {
        self.prober.has_clean_links()
    }

    /// A number for a probe that the detector does not wait for. It ignores the answer.
    pub(crate) const fn next_probe_number(&mut self) -> u32 {
        self.prober.next_number()
    }

    /// The round-trip times that were measured.
    pub(crate) const fn links(&self) -> &Links {
        &self.prober.links
    }

    /// Number of probes that wait for an answer, of suspicions that this member has begun, and of suspicions of others
    /// that it helps with.
    pub(crate) fn queue_lengths(&self) -> (usize, usize, usize) {
        (self.prober.awaited_len(), self.suspicions.len(), self.indirect_probes.len())
    }

    /// When [`wake`](Self::wake) must be called next.
    pub(crate) fn next_wake(&self) -> Time {
        let own = [self.heartbeats.next_at(), self.attempts.next_at(), self.cut_checks.next_at()];
        let with_others = [self.quick_checks.next_at(), self.suspicions.next_at(), self.indirect_probes.next_at()];
        let rare = [
            self.reach_check.as_ref().map(|check| check.next_at),
            self.host_probes.next_at(),
            self.roll_calls.next_at(),
        ];
        own.into_iter().chain(with_others).chain(rare).flatten().fold(self.rounds.next_at, Time::min)
    }

    /// Sends the probes that are due, and ends the attempts and suspicions that have timed out.
    pub(crate) fn wake(&mut self, now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        let late = now.since(self.next_wake());
        if late >= STALL_MIN && self.prober.settings.uses(DetectorMechanism::OwnStalls) {
            self.handle_stall(now, late, roster);
        }
        self.heartbeats.send(now, roster, &mut self.prober);
        if self.heartbeats.take_probe_due(now) {
            self.probe_successors(now, roster);
        }
        if now >= self.rounds.next_at {
            self.probe_round(now, roster, rng);
            self.watch_cut_links(now, roster);
        }
        self.step_attempts(now, roster, rng);
        self.step_quick_check(now, roster, rng);
        self.host_probes.step(now, &mut self.prober);
        self.suspicions.step(now, roster, rng, &mut self.prober);
        self.step_link_search(now, roster);
        self.cut_checks.step(now, &self.suspicions.suspects, &mut self.prober);
        self.step_roll_call(now, roster, rng);
        self.indirect_probes.step(now, &mut self.prober);
        if let Some(check) = &mut self.reach_check {
            check.step(now, roster, rng, &mut self.prober);
        }
        self.prober.drop_old_awaited(now);
        self.check_silence(now, roster);
    }

    /// Finds an isolation that no suspicion has found. If only one other member is reachable, either may be at fault.
    fn check_silence(&mut self, now: Time, roster: &Roster) {
        if roster.reachable_len() <= 1 {
            self.prober.connectivity.count_silence_from(now);
        } else if self.connectivity().is_silence_too_long(now) {
            self.prober.cut_off();
        }
    }

    /// Drops what is outdated, and what is stored about members that are no longer present. Runs once a second.
    pub(crate) fn remove_outdated(&mut self, now: Time, roster: &Roster) {
        let is_present = |id: &NodeId| roster.get(*id).is_some_and(|entry| entry.state.is_present());
        self.prober.links.remove_outdated(now, roster, is_present);
        self.prober.health.pass_second();
        self.suspicions.remove_outdated(is_present);
        if self.suspicions.suspects.iter().nth(UNREACHABLE_PROBED_MAX).is_none() {
            self.suspicions.leave_small_side();
        }
        self.indirect_probes.remove_outdated(now);
        self.doubt_limit.remove_outdated(now);
        self.stalls.remove_outdated(now, self.prober.settings.probe_interval);
    }

    /// Handles a stall: this process did not run for the time `stall`, so probes without an answer prove nothing.
    fn handle_stall(&mut self, now: Time, stall: Duration, roster: &Roster) {
        self.counters.stalls += 1;
        self.prober.connectivity.excuse_short_stall(now, self.next_wake());
        self.prober.note_stall(now, stall);
        self.quick_checks.suspend(now);
        // Most open work ends here, and the next round starts again what is still needed. Repeating everything would
        // add work to an overloaded machine: 600 members on one processor stalled every few seconds, probed each other
        // for suspicions that never ended, and kept the processor busy for good.
        self.attempts.handle_stall(now);
        self.indirect_probes.clear();
        self.suspicions.handle_stall(now, stall, roster, &mut self.prober);
        self.cut_checks.handle_stall(now);
        self.roll_calls.handle_stall(now);
        // The next round comes at once. Members that have suspected this one during the stall say so in their answers.
        self.heartbeats.expect_none();
        self.rounds.next_at = now;
    }

    /// Probes the next reachable member on the ring, and some of the unreachable members.
    fn probe_round(&mut self, now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        self.rounds.next_at = now + self.prober.health.stretch(self.prober.settings.round_interval());
        let absent = self.probe_successors(now, roster);
        if !self.prober.settings.uses(DetectorMechanism::RoundsForLost) {
            return;
        }
        let absent = self.rounds.next_few(absent);
        let suspects = self.suspicions.next_to_probe(std::mem::take(&mut self.rounds.probes_all_suspects), roster);
        for id in absent.into_iter().chain(suspects).chain(random_unreachable(roster, rng)) {
            self.begin_attempt(now, id, roster);
        }
    }

    /// Probes the next reachable successor on the ring, and more while these are silent. Returns the unreachable
    /// members that it passed over.
    fn probe_successors(&mut self, now: Time, roster: &Roster) -> Vec<NodeId> {
        let successors = Successors::find(roster, &self.attempts, &self.suspicions, &self.prober);
        for id in successors.reachable {
            if !self.heartbeats.are_expected_from(id) {
                self.begin_attempt(now, id, roster);
            }
        }
        successors.unreachable
    }

    /// Notes a new status of a member. On the small side of a partition it may come from the other side,
    /// so the next round begins at once.
    pub(crate) fn bring_round_forward(&mut self, now: Time, rng: &mut Xoshiro256PlusPlus) {
        if self.suspicions.is_on_small_side() && self.rounds.bring_forward(now, rng) {
            self.heartbeats.expect_none();
        }
    }

    /// Notes that the successor was reported. The next one has no observer until a round asks it for heartbeats.
    pub(crate) fn note_lost_successor(&mut self, now: Time) {
        self.rounds.next_at = self.rounds.next_at.min(now);
    }

    /// Postpones the next round while there is no other member to probe.
    pub(crate) fn postpone_round(&mut self, now: Time, rng: &mut Xoshiro256PlusPlus) {
        self.rounds.next_at = now + self.prober.settings.probe_interval.mul_f64(rng.random_range(0.0..1.0));
        self.prober.connectivity.excuse_silence(now);
        self.reach_check = None;
        self.heartbeats = Heartbeats::default();
    }

    /// Handles a sign that a member may be dead which proves nothing. It causes a probe at most.
    pub(crate) fn doubt(&mut self, now: Time, id: NodeId, roster: &Roster) {
        self.counters.doubts += 1;
        if !self.prober.settings.uses(DetectorMechanism::Doubts) || !self.doubt_limit.take(now, id) {
            self.counters.doubts_limited += 1;
        } else {
            self.probe_now(now, id, roster);
        }
    }

    /// Handles a probe of foca between this member and another that got through only by way of a third one.
    pub(crate) fn doubt_link(&mut self, now: Time, id: NodeId, roster: &Roster) {
        if self.may_check_link() && self.doubt_limit.take(now, id) {
            self.check_link(now, id, roster);
        }
    }

    /// A member that is overloaded or cut off from all would find every link cut.
    fn may_check_link(&self) -> bool {
        self.cut_checks.len() < LINK_CHECKS_AT_ONCE && !self.health().is_poor() && !self.connectivity().is_cut_off()
    }

    fn check_link(&mut self, now: Time, id: NodeId, roster: &Roster) {
        let Some(entry) = roster.get(id).filter(|entry| entry.state == MemberState::Reachable) else { return };
        let pause = self.allowed_silence(now, entry, SilentPart::Process, roster);
        self.cut_checks.begin_link_check(now, *entry.peer, pause, &self.prober);
    }

    /// While a link is known to be cut, looks for the end of the cut, and for further cut links.
    fn watch_cut_links(&mut self, now: Time, roster: &Roster) {
        let has_found_cut = self.cut_checks.probe_behind_cuts(now, roster, &mut self.prober);
        let is_behind_cut = |id| {
            self.suspicions.backoffs.is_reached_by_others(id)
                && roster.get(id).is_some_and(|entry| entry.state == MemberState::Suspect)
        };
        if has_found_cut || self.suspicions.suspects.iter().any(is_behind_cut) {
            self.link_search.begin(now, roster);
        }
    }

    fn step_link_search(&mut self, now: Time, roster: &Roster) {
        while self.may_check_link()
            && let Some(id) = self.link_search.take_next()
        {
            self.check_link(now, id, roster);
        }
    }

    /// Handles the answer of the host at `addr` that no process has the port. That is proof for this member, so it
    /// waits for no more probes and asks others at once. `members` are those at the address.
    pub(crate) fn on_port_closed(
        &mut self,
        now: Time,
        addr: SocketAddr,
        members: &[NodeId],
        roster: &Roster,
        rng: &mut Xoshiro256PlusPlus,
    ) {
        if !self.prober.settings.uses(DetectorMechanism::ClosedPorts) {
            return;
        }
        members.iter().for_each(|id| self.attempts.note_refusal(*id));
        if self.indirect_probes.on_port_closed(now, addr, &mut self.prober) {
            // Another member suspects it already. If every helper did the same, all of them would ask each other.
            return;
        }
        for &id in members {
            let Some(entry) = roster.get(id).filter(|entry| entry.state.is_present() && entry.peer.addr == addr) else {
                continue;
            };
            if entry.state == MemberState::Unreachable {
                // The host of a silent member may have come back without the process. The others are asked once.
                let is_news = entry.status.finding == Finding::Silent && !self.suspicions.is_refusing(id);
                if is_news && !self.suspicions.is_open(id) {
                    self.begin_suspicion(now, ProbeBurst::new(*entry.peer, now), false, roster, rng);
                }
                if self.suspicions.is_open(id) {
                    self.suspicions.on_port_closed(now, id);
                }
                continue;
            }
            if !self.suspicions.is_open(id) {
                let attempt = self.attempts.remove(id);
                let burst = attempt.map_or_else(|| ProbeBurst::new(*entry.peer, now), |attempt| attempt.burst);
                self.prober.add_to_history(id, Observation::PortClosed);
                self.suspect(now, burst, roster, rng);
            }
            self.suspicions.on_port_closed(now, id);
            if entry.state == MemberState::Reachable && self.suspicions.suspects.contains(id) {
                self.prober.act(DetectorAction::Suspect(id));
            }
        }
    }

    /// Handles the news that the host of a silent member runs. The evidence is still gathered, but the verdict waits.
    pub(crate) fn on_host_answered(&mut self, now: Time, id: NodeId, roster: &Roster) {
        self.counters.host_probes_answered += 1;
        self.host_probes.remove(id);
        self.quick_checks.forget(id);
        let allowed = roster.get(id).map(|entry| self.allowed_silence(now, entry, SilentPart::Process, roster));
        if let Some(ends) = allowed.and_then(|allowed| self.cut_checks.allow_pause(id, allowed)) {
            self.suspicions.allow_pause(id, ends);
        }
        self.prober.add_to_history(id, Observation::HostAnswered);
    }

    /// How long to wait for an answer of a member that another one has reported.
    pub(crate) fn timeout_after_loss(&self, id: NodeId) -> Duration {
        self.prober.timeout_after_loss(id)
    }

    /// The suspect of the open suspicion with this number.
    pub(crate) fn suspect_of(&self, number: u32) -> Option<Peer> {
        self.suspicions.suspect_of(number)
    }

    /// Notes that a helper's claim to reach a suspect has no proof yet, so it delays the next suspicion only briefly.
    pub(crate) fn note_unproven_claim(&mut self, suspect: NodeId) {
        self.suspicions.backoffs.stop_doubling(suspect);
    }

    /// Probes a member at once, because there is reason to doubt that it is alive.
    pub(crate) fn probe_now(&mut self, now: Time, id: NodeId, roster: &Roster) {
        self.begin_attempt(now, id, roster);
        self.attempts.step(now, id, &mut self.prober);
    }

    fn begin_attempt(&mut self, now: Time, id: NodeId, roster: &Roster) {
        let is_under_way = self.attempts.get(id).is_some() || self.suspicions.is_open(id);
        if let Some(entry) = roster.get(id).filter(|entry| !is_under_way && entry.state.is_present()) {
            let is_successor = roster.successor() == Some(id);
            let has_had_its_pause = entry.state == MemberState::Unreachable || self.suspicions.suspects.contains(id);
            let pause = if has_had_its_pause {
                Duration::ZERO
            } else {
                self.allowed_silence(now, entry, SilentPart::Host, roster)
            };
            self.attempts.begin(now, entry, pause, is_successor, &self.prober);
            if is_successor && entry.state == MemberState::Reachable {
                self.quick_checks.begin(now, *entry.peer, now + pause, &mut self.prober);
            }
            if self.quick_checks.is_checking(id) {
                self.attempts.retry_early(id);
            }
        }
    }

    fn step_attempts(&mut self, now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        let mut is_retry = false;
        for id in self.attempts.due(now) {
            let attempt = self.attempts.get(id).expect("only its own turn ends an attempt");
            if attempt.has_probes_left() {
                is_retry |= attempt.burst.probes.len() == 1;
                self.attempts.step(now, id, &mut self.prober);
            } else if let Some(attempt) = self.attempts.remove(id) {
                self.handle_failed_attempt(now, attempt, roster, rng);
            }
        }
        if is_retry && self.prober.has_clean_links() {
            self.probe_successors(now, roster);
            self.attempts.step_all(now, &mut self.prober);
        }
        if is_retry && !self.connectivity().is_cut_off() && self.are_successors_silent(roster) {
            self.begin_roll_call(now, RollCallCause::SilentSuccessors, roster);
        }
    }

    fn step_quick_check(&mut self, now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        match self.quick_checks.step(now, roster, &mut self.prober) {
            Some(QuickCheckStep::FindHelpers(peer @ Peer { id, .. })) => {
                self.host_probes.begin(now, peer, &self.prober);
                self.heartbeats.add_missing_to_history(id, &mut self.prober);
                let waited = self.attempts.get(id).map(|attempt| attempt.allowed_silence);
                self.prober.note_waited_silence(id, waited.unwrap_or_default());
                let helpers = self.suspicions.find_helpers(id, self.prober.settings.indirect_probes, roster, rng);
                self.counters.suspicions += u64::from(self.quick_checks.ask(now, &helpers, roster, &mut self.prober));
            }
            Some(QuickCheckStep::Report { peer, witnesses }) => {
                self.suspicions.report(peer, Finding::Silent, witnesses, &mut self.prober);
            }
            None => {}
        }
    }

    /// Whether the next successors are all silent. Those that are reported say nothing about this failure.
    fn are_successors_silent(&self, roster: &Roster) -> bool {
        let is_retried = |id| self.attempts.get(id).is_some_and(Attempt::has_lost_probe);
        let unreported = roster.successors().filter(|(_, state)| *state != MemberState::Unreachable);
        let silent = unreported.take_while(|(id, _)| self.suspicions.suspects.contains(*id) || is_retried(*id));
        silent.take(SILENT_SUCCESSORS_MIN).count() == SILENT_SUCCESSORS_MIN
    }

    fn begin_roll_call(&mut self, now: Time, cause: RollCallCause, roster: &Roster) {
        if !self.prober.settings.uses(DetectorMechanism::RollCall)
            || self.suspicions.is_on_small_side()
            || !self.roll_calls.may_begin(now, cause, &self.prober)
        {
            return;
        }
        let pauses = roster.present().map(|entry| self.allowed_silence(now, entry, SilentPart::Process, roster));
        let pause = pauses.max().unwrap_or_default();
        self.roll_calls.begin(now, cause, pause, roster, &mut self.prober);
    }

    /// After a roll call, each member of the small side suspects those up to the next one, with helpers that answer.
    fn step_roll_call(&mut self, now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        let silent = self.roll_calls.step(now, roster, &mut self.prober);
        if silent.is_empty() {
            return;
        }
        self.suspicions.enter_small_side();
        for &id in &silent {
            self.forget(id);
            self.suspicions.suspects.insert(id);
            self.prober.act(DetectorAction::Suspect(id));
        }
        if is_tiny_side(silent.len(), roster) {
            self.suspicions.hold_reports(now + self.prober.settings.evict_after);
            return;
        }
        let unreported = roster.successors().filter(|(_, state)| *state != MemberState::Unreachable);
        let observed = unreported.take_while(|(id, _)| self.suspicions.suspects.contains(*id));
        for peer in observed.filter_map(|(id, _)| Some(*roster.get(id)?.peer)).collect::<Vec<_>>() {
            if !self.suspicions.is_open(peer.id) {
                self.begin_suspicion(now, ProbeBurst::new(peer, now), false, roster, rng);
            }
        }
    }

    /// Handles an attempt in which no probe was answered.
    fn handle_failed_attempt(&mut self, now: Time, attempt: Attempt, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        let id = attempt.burst.peer.id;
        let Some(entry) = roster.get(id).filter(|entry| entry.state.is_present()) else { return };
        if *entry.peer != attempt.burst.peer {
            return;
        }
        // Another process may have the address by now. It can read a Hello, but no probe for its predecessor.
        let is_lost = entry.state == MemberState::Unreachable || self.connectivity().is_cut_off();
        if is_lost && !attempt.is_refused && !self.is_failure_limit_reached(now) {
            self.prober.act(DetectorAction::Greet(entry.peer.addr));
        }
        if entry.state == MemberState::Unreachable {
            return;
        }
        self.counters.probes_failed += 1;
        // A suspect is probably dead or behind a cut, so it says nothing about the packet loss on other links.
        if !self.suspicions.suspects.contains(id) {
            self.prober.note_probe(false);
        }
        let timeout = self.prober.timeout(id);
        if self.connectivity().is_cut_off() {
            // This member is cut off, so the missing answer says nothing about the probed member.
            return;
        }
        if entry.state == MemberState::Reachable {
            self.prober.act(DetectorAction::GreetIfSeed(entry.peer.addr));
        }
        if self.is_excused_by_own_health(now, entry) {
            self.counters.suspicions_withheld += 1;
            return;
        }
        self.heartbeats.add_missing_to_history(id, &mut self.prober);
        self.prober.note_waited_silence(id, attempt.allowed_silence);
        self.prober.add_to_history(id, Observation::Unanswered { probes: attempt.probes, timeout });
        if entry.state == MemberState::Reachable {
            self.host_probes.begin(now, attempt.burst.peer, &self.prober);
            self.cut_checks.begin(now, &attempt.burst, &self.prober);
        }
        self.suspect(now, attempt.burst, roster, rng);
    }

    /// Begins to suspect a member that did not answer the probes of `burst`.
    fn suspect(&mut self, now: Time, burst: ProbeBurst, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        let id = burst.peer.id;
        self.quick_checks.forget(id);
        let is_new = self.suspicions.suspects.insert(id);
        if is_new || !self.suspicions.are_reports_held(now) {
            self.begin_suspicion(now, burst, false, roster, rng);
        }
        // Behind a cut link, only the helpers can see how long a silence lasts.
        if let Some(entry) = roster.get(id)
            && self.suspicions.backoffs.is_reached_by_others(id)
        {
            self.suspicions.allow_pause(id, now + self.allowed_silence(now, entry, SilentPart::Host, roster));
        }
        if !is_new {
            return;
        }
        // The members behind the suspect on the ring may have failed with it, so they are probed now.
        self.probe_round(now, roster, rng);
        self.attempts.step_all(now, &mut self.prober);
    }

    /// Begins a suspicion or a final check, unless a limit forbids it.
    fn begin_suspicion(
        &mut self,
        now: Time,
        burst: ProbeBurst,
        is_final: bool,
        roster: &Roster,
        rng: &mut Xoshiro256PlusPlus,
    ) {
        if !self.prober.settings.uses(if is_final { DetectorMechanism::FinalCheck } else { DetectorMechanism::Helpers })
        {
            let finding = if is_final { Finding::Down } else { Finding::Silent };
            return self.suspicions.report(burst.peer, finding, u8::MAX, &mut self.prober);
        }
        let is_backed_off = !is_final && self.suspicions.backoffs.is_backed_off(now, burst.peer.id);
        if is_backed_off && self.prober.settings.uses(DetectorMechanism::Backoff) {
            self.counters.suspicions_withheld += 1;
            return;
        }
        if !self.suspicions.has_room(now, is_final, &self.prober) {
            self.counters.suspicions_limited += 1;
            return;
        }
        self.counters.suspicions += 1;
        self.suspicions.begin(now, burst, is_final, roster, rng, &mut self.prober);
    }

    /// Begins the final check that a long unreachable member is gone, unless it was checked lately or the rate limit on
    /// failure traffic is used up.
    pub(crate) fn begin_final_check(&mut self, now: Time, id: NodeId, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        if !self.is_failure_limit_reached(now) && !self.suspicions.backoffs.is_backed_off(now, id) {
            self.force_final_check(now, id, roster, rng);
        }
    }

    /// Begins the final check that a member is gone, on request of an operator: even if it was checked lately, and
    /// whatever the rate limit on failure traffic says.
    pub(crate) fn force_final_check(&mut self, now: Time, id: NodeId, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        if let Some(entry) = roster.get(id)
            && !self.has_suspicion(id)
        {
            self.suspicions.backoffs.note_final_check(id, now + self.prober.settings.evict_after);
            self.attempts.remove(id);
            self.begin_suspicion(now, ProbeBurst::new(*entry.peer, now), true, roster, rng);
        }
    }

    /// Whether a member was suspected, and has answered neither a helper nor this member since.
    pub(crate) fn is_reached_by_none(&self, id: NodeId) -> bool {
        self.suspicions.suspects.contains(id) && !self.suspicions.backoffs.is_reached_by_others(id)
    }

    /// Whether this member has an open suspicion of the given one.
    pub(crate) fn has_suspicion(&self, id: NodeId) -> bool {
        self.suspicions.is_open(id)
    }

    /// Begins to probe random members, unless that is under way. [`DetectorAction::ReachedByOthers`] follows again and
    /// again while enough of them answer. Returns whether the check is new.
    pub(crate) fn begin_reach_check(&mut self, now: Time) -> bool {
        let is_new = self.reach_check.is_none();
        self.reach_check.get_or_insert_with(|| ReachCheck::new(now));
        is_new
    }

    /// Ends the probes of [`begin_reach_check`](Self::begin_reach_check).
    pub(crate) fn end_reach_check(&mut self) {
        self.reach_check = None;
    }

    /// Handles a probe whose sender holds this member as unreachable. A member that cannot send gets these too, and no
    /// news. So only another message ends an isolation, such as the answer to a probe.
    pub(crate) fn note_probe_for_lost(&mut self, now: Time, from: Peer) {
        if self.connectivity().is_cut_off() && self.doubt_limit.take(now, from.id) {
            self.prober.send_ping(now, from, ProbePurpose::LinkCheck);
        }
    }

    /// Notes that any other message of a member arrived, so this one is not cut off.
    pub(crate) fn note_message(&mut self, now: Time) {
        if self.prober.connectivity.note_message(now) {
            // Their probes were lost in the cut, and they would keep the next round from sending new ones.
            self.attempts.clear();
            self.rounds.probe_all_suspects(now);
            self.prober.act(DetectorAction::CutOff(false));
        }
    }

    /// Takes the time of an answered Hello as the first round-trip time of a link.
    pub(crate) fn note_hello_rtt(&mut self, now: Time, id: NodeId, rtt: Duration) {
        self.prober.links.note_hello_rtt(now, id, rtt);
    }

    /// Worsens the local health score, because others suspect this member: they get its answers late, if at all.
    pub(crate) fn note_suspected(&mut self) {
        self.prober.health.worsen(1);
    }

    /// Handles a probe message from another member.
    pub(crate) fn receive(&mut self, now: Time, from: Peer, probe: Probe, roster: &Roster) {
        // After a stall, the datagrams that have waited arrive before the wake-up.
        self.prober.connectivity.excuse_short_stall(now, self.next_wake());
        match probe {
            Probe::Ping { number, heartbeats, .. } => {
                if let Some(request) = heartbeats {
                    self.heartbeats.on_request(now, from, request);
                }
                self.prober.act(DetectorAction::SendProbe { to: from, probe: Probe::Pong { number, suspicion: None } });
            }
            Probe::Heartbeat { is_last } => self.heartbeats.on_heartbeat(now, from.id, is_last, &mut self.prober),
            Probe::Pong { number, .. } => self.on_pong(now, from.id, number, roster),
            Probe::Ask { probes: 0, .. } => self.begin_roll_call(now, RollCallCause::Request, roster),
            Probe::Ask { suspicion_number: suspicion, suspect, probes, wait_ms, is_quick } => {
                let is_known = roster.get(suspect.id).is_some_and(|entry| *entry.peer == suspect);
                let timeout = Duration::from_millis(wait_ms.into()).min(TIMEOUT_MAX);
                let request =
                    IndirectProbeRequest { requester: from, suspicion, suspect, is_known, probes, timeout, is_quick };
                self.counters.indirect_probes_received += 1;
                if !self.indirect_probes.on_request(now, request, &mut self.prober) {
                    self.counters.indirect_probes_limited += 1;
                }
            }
            Probe::Report { suspicion_number, suspect, requester, is_refused } => {
                let report = ProbeReport { suspect: suspect.into(), requester: requester.into(), is_refused };
                self.counters.indirect_probe_reports_received += 1;
                self.quick_checks.on_report(now, from.id, suspicion_number, report, &mut self.prober);
                self.suspicions.on_report(now, from.id, suspicion_number, report, &mut self.prober);
            }
        }
    }

    fn on_pong(&mut self, now: Time, from: NodeId, number: u32, roster: &Roster) {
        let Some(AwaitedProbe { sent_at, purpose, .. }) = self.prober.take_awaited(from, number) else { return };
        self.prober.connectivity.note_answer(now);
        self.counters.probes_answered += 1;
        let rtt = now.since(sent_at);
        if self.prober.links.has_run_since(sent_at) {
            self.answered_rtts.note(rtt);
        }
        self.suspicions.backoffs.note_answer(from);
        self.prober.note_rtt(now, from, sent_at, roster);
        if let ProbePurpose::Attempt(Some(request)) = purpose
            && roster.successor() == Some(from)
        {
            self.heartbeats.expect(now, from, request.count, &self.prober);
            self.quick_checks.note_answer(from, rtt, &self.prober);
        }
        match purpose {
            // An answer that comes after its attempt has failed counts as evidence for the suspicion.
            ProbePurpose::Attempt(_) | ProbePurpose::Suspicion if self.suspicions.is_open(from) => {
                self.suspicions.note_answer(now, from, number, rtt);
            }
            ProbePurpose::Attempt(_) => self.on_attempt_answer(from, number),
            ProbePurpose::Suspicion | ProbePurpose::LinkCheck => {}
            ProbePurpose::HelpSuspect(requester, suspicion) => {
                self.indirect_probes.note_suspect_answer(now, (requester, suspicion), number);
            }
            ProbePurpose::HelpRequester(requester, suspicion) => {
                self.indirect_probes.note_requester_answer((requester, suspicion), number);
            }
            ProbePurpose::ReachCheck => {
                if let Some(check) = &mut self.reach_check {
                    check.note_answer(number, &mut self.prober);
                }
            }
        }
        self.clear(now, from, rtt, roster);
    }

    /// Ends the doubts about a member that has answered. If it was behind a cut, that may be over for others too, and
    /// rounds would probe only a few of them at a time.
    fn clear(&mut self, now: Time, id: NodeId, rtt: Duration, roster: &Roster) {
        let was_behind_cut = self.cut_checks.note_answer(id);
        let was_suspect = self.suspicions.clear_suspect(now, id);
        if !was_behind_cut && !was_suspect {
            return;
        }
        self.prober.add_to_history(id, Observation::Answered { rtt });
        self.prober.act(DetectorAction::Clear(id));
        self.cut_checks.probe_behind_cuts(now, roster, &mut self.prober);
        if !was_suspect {
            return;
        }
        if self.suspicions.leave_small_side() {
            self.rounds.probe_all_suspects(now);
        } else if self.prober.settings.uses(DetectorMechanism::RoundsForLost) {
            self.probe_next_suspects(now, roster);
        }
    }

    /// Probes a few more suspects, because one has answered. This goes on only for as long as they answer.
    fn probe_next_suspects(&mut self, now: Time, roster: &Roster) {
        for id in self.suspicions.suspects.next_few() {
            self.begin_attempt(now, id, roster);
        }
    }

    fn on_attempt_answer(&mut self, id: NodeId, number: u32) {
        let Some(attempt) = self.attempts.remove(id) else { return };
        for probe in attempt.burst.probes.iter().filter(|probe| probe.number <= number) {
            self.prober.note_probe(probe.number == number);
        }
    }

    /// Ends all probing of a member that was cleared, is gone, or began a new generation.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.attempts.remove(id);
        self.quick_checks.forget(id);
        self.suspicions.forget(id);
        self.cut_checks.remove(id);
    }
}

#[cfg(test)]
mod tests;
