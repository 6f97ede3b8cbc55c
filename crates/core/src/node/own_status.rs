//! The status of this member itself: what other members report about it, and how it refutes reports that it is
//! unreachable.

use std::time::Duration;

use super::Node;
use crate::detector::Connectivity;
use crate::effect::Outbox;
use crate::membership::history::Observation;
use crate::membership::status_update::{DAMPED_MAX, Finding, MemberStatus, Penalty, StatusUpdate};
use crate::membership::{Generation, Peer};
use crate::rate_limit::TokenBucket;
use crate::time::Time;
use crate::wire::SuspicionNotice;

/// Rate limit, per second, on new generations that a member begins because others took it to be down. Without it, a
/// member that is reported as down again and again would flood the cluster.
const RENEWALS_PER_SECOND: f64 = 0.5;
/// Burst size of the rate limit [`RENEWALS_PER_SECOND`].
const RENEWALS_AT_ONCE: u32 = 8;

/// How long a member that was reported as lossy (it answers only a few probes) waits before it refutes the report.
/// Usually the members that reported it also clear it. A member that still takes it to be lossy says so in every probe,
/// and at least one in five probes arrives. So if none has said so for this long, no member takes it to be lossy any
/// more.
const LOSSY_REFUTED_AFTER: Duration = Duration::from_secs(20);

/// If a member is reported as gone within this time after it refuted a report, or began a new generation, both reports
/// count as one silence. The member then gets only one penalty.
const SAME_SILENCE_WITHIN: Duration = Duration::from_secs(5);

/// A member notices the end of its silence at the first answer that it gets, which may be this long after it has
/// refuted the report.
const SILENCE_END_NOTICED_WITHIN: Duration = Duration::from_millis(500);

/// A member that cannot send hears the report about it first, and notices the outage of its link up to this much later.
const OUTAGE_NOTICED_WITHIN: Duration = Duration::from_secs(2);

/// A member whose link keeps failing still returns after this time, because the link may be good enough for calls.
const FLAPPING_HELD_MAX: Duration = Duration::from_secs(120);

/// The status of this member itself, as the other members should know it.
#[derive(Debug)]
pub(super) struct OwnStatus {
    status: MemberStatus,
    /// The generation that `status` is about.
    generation: Generation,
    /// When another member last reported this one as unreachable.
    last_suspected_at: Time,
    /// When this member last refuted a report that it is unreachable, or began a new generation because of one, and its
    /// penalty until then.
    last_refutation: Option<(Time, Penalty)>,
    /// When this member last took a report to be wrong or repeated, and the penalty that it would have had otherwise.
    waived_penalty: Option<(Time, Penalty)>,
    /// The rate limit [`RENEWALS_PER_SECOND`].
    renewal_limit: TokenBucket,
}

impl OwnStatus {
    pub(super) fn new(me: &Peer, now: Time) -> Self {
        Self {
            status: MemberStatus::never_unreachable(me.id, now),
            generation: me.generation,
            last_suspected_at: now,
            last_refutation: None,
            waived_penalty: None,
            renewal_limit: TokenBucket::new(RENEWALS_PER_SECOND, RENEWALS_AT_ONCE, now),
        }
    }

    pub(super) const fn get(&self) -> MemberStatus {
        self.status
    }

    /// Begins with a clean status under a new id.
    pub(super) fn begin_id(&mut self, me: &Peer, now: Time) {
        (self.status, self.generation) = (MemberStatus::never_unreachable(me.id, now), me.generation);
    }

    /// If `generation` is new, its status begins as reachable. If the same generation is published again, the status
    /// stays.
    pub(super) fn begin_generation(&mut self, generation: Generation, now: Time) {
        if self.generation != generation {
            self.generation = generation;
            self.status = self.status.in_next_generation(now);
        }
    }

    /// Whether this member is reported as unreachable and may refute the report now. A report of packet loss is left to
    /// the other members at first. A member that was unreachable too often lately must wait.
    fn may_refute(&self, now: Time, link: &Connectivity) -> bool {
        let is_held = match self.status.finding {
            // A report that ends the generation cannot be refuted. The member begins a new generation instead.
            finding if finding.ends_generation() => true,
            Finding::Lossy => now.since(self.last_suspected_at) < LOSSY_REFUTED_AFTER,
            _ => false,
        };
        self.status.finding.is_failure() && !is_held && !self.status.is_damped(now) && !self.is_flapping(now, link)
    }

    /// Whether this member was unreachable too often, and waits for its link to hold. Otherwise it would get calls
    /// only to lose them in the next outage.
    fn is_flapping(&self, now: Time, link: &Connectivity) -> bool {
        let since = self.status.since;
        self.status.is_damped(since) && now.since(since) < FLAPPING_HELD_MAX && link.is_flapping(now)
    }

    /// Restores the penalty for the last report, if an outage has shown since then that the report was right.
    fn restore_waived_penalty(&mut self, now: Time, link: &Connectivity) {
        let was_right = |age| age < OUTAGE_NOTICED_WITHIN && link.had_outage_within(now, age);
        if let Some((_, penalty)) = self.waived_penalty.take_if(|(at, _)| was_right(now.since(*at))) {
            self.status.penalty = penalty;
        }
    }

    fn has_refuted_lately(&self, now: Time) -> bool {
        self.last_refutation.is_some_and(|(at, _)| now.since(at) < DAMPED_MAX)
    }

    /// Notes that this member is reachable after all. Returns the status update that says so.
    fn refute(&mut self, me: &Peer, now: Time) -> StatusUpdate {
        let refutation = StatusUpdate {
            subject: me.id,
            generation: me.generation,
            turn: self.status.incarnation + 1,
            finding: Finding::Clear,
            by: me.id,
            witnesses: 0,
        };
        if self.status.is_damped(self.status.since) && now.since(self.status.since) > DAMPED_MAX + SAME_SILENCE_WITHIN {
            // The link kept failing while the penalty decayed. That counts as one more silence.
            self.status.penalty = self.status.penalty.raised(now);
        }
        self.last_refutation = Some((now, self.status.penalty));
        self.status.apply(&refutation, now);
        refutation
    }

    /// Makes sure that one silence causes only one penalty, even if several members report it. `was_refuted` if this
    /// member has refuted the silence already: the members on the other side of a partition do not get the refutation,
    /// and report the silence again.
    fn count_silence_once(&mut self, now: Time, was_refuted: bool) {
        if let Some((at, penalty)) = self.last_refutation
            && (was_refuted || now.since(at) < SAME_SILENCE_WITHIN)
        {
            self.status.penalty = penalty;
        }
    }
}

impl Node {
    /// The status of this node itself, as the other members should know it.
    pub fn own_status(&self) -> MemberStatus {
        self.own_status.get()
    }

    /// Handles a probe message whose sender takes this member to be unreachable. `is_forwarded` if the sender only
    /// passes on what another member reports.
    pub(super) fn on_suspicion(
        &mut self,
        now: Time,
        from: Peer,
        suspicion: SuspicionNotice,
        is_forwarded: bool,
        out: &mut Outbox,
    ) {
        let me = self.peer();
        let SuspicionNotice { incarnation: turn, finding, .. } = suspicion;
        if !is_forwarded && turn >= self.own_status.status.incarnation {
            self.own_status.last_suspected_at = now;
        }
        let update =
            StatusUpdate { subject: me.id, generation: me.generation, turn, finding, by: from.id, witnesses: 0 };
        if !update.is_consistent() {
            return;
        }
        self.apply_own_update(now, &update, out);
        let status = self.own_status.status;
        if !status.finding.is_failure() && status.incarnation > turn {
            // The sender gets the refutation first: it may be the only member on its side of a partition that this one
            // reaches.
            let refutation = status.as_update(me.id, me.generation);
            self.reply_with_updates(now, &from, self.roster.position(), &[refutation], out);
        }
    }

    /// Applies a status update about this member itself, and refutes it if that is allowed. Returns whether it was new.
    pub(super) fn apply_own_update(&mut self, now: Time, update: &StatusUpdate, out: &mut Outbox) -> bool {
        let present = self.peer().generation;
        if update.finding.ends_generation() && update.generation > present {
            // The others believe that even a later generation than the present one is over.
            self.begin_next_generation(now, update.generation, out);
            return false;
        }
        let before = self.own_status.status;
        if update.generation != present || !self.own_status.status.apply(update, now) {
            return false;
        }
        if update.finding.ends_generation() {
            self.on_generation_over(now, update, before, out);
        } else if update.finding.is_failure() {
            self.on_reported_unreachable(now, update, before, out);
        }
        true
    }

    /// Handles a report that the present generation of this member is over. The member begins a new generation at once,
    /// unless its penalty is too high.
    fn on_generation_over(&mut self, now: Time, update: &StatusUpdate, before: MemberStatus, out: &mut Outbox) {
        let was_well = self.detector.is_steady(now);
        self.own_status.count_silence_once(now, update.turn < before.incarnation);
        if was_well || !self.own_status.status.is_damped(now) {
            self.begin_next_generation(now, update.generation, out);
        }
        if was_well {
            // This member was never gone, so there is no penalty.
            self.own_status.status.penalty = before.penalty;
        }
    }

    fn on_reported_unreachable(&mut self, now: Time, update: &StatusUpdate, before: MemberStatus, out: &mut Outbox) {
        self.counters.suspected += 1;
        self.own_status.last_suspected_at = now;
        // Heartbeats still arrive at a member that cannot send. Only a probe shows that.
        self.detector.bring_round_forward(now, &mut self.rng);
        let was_silent = update.finding == Finding::Silent && self.detector.connectivity().had_outage(now);
        let is_flapping = self.detector.connectivity().is_flapping(now);
        if update.finding != Finding::Lossy && !was_silent && !is_flapping && self.detector.is_steady(now) {
            // The report is wrong, because other members answer this one steadily. So this member refutes it without a
            // penalty.
            self.refute(now, out);
            self.own_status.waived_penalty = Some((now, self.own_status.status.penalty));
            self.own_status.status.penalty = before.penalty;
            return;
        }
        self.detector.note_suspected();
        if update.finding != Finding::Lossy && !self.shows_new_silence(now, update) {
            self.own_status.waived_penalty = Some((now, self.own_status.status.penalty));
            self.own_status.count_silence_once(now, true);
        }
        match self.own_status.may_refute(now, self.detector.connectivity()) {
            true if self.own_status.has_refuted_lately(now) => self.ask_whether_reached(now, out),
            true => self.refute(now, out),
            false => {
                let StatusUpdate { finding, turn, .. } = *update;
                self.history.add(now, update.subject, Observation::NotRefuted { finding, incarnation: turn });
            }
        }
    }

    /// Whether a report about this member shows a silence that has had no penalty yet. It does not if this member has
    /// had no trouble since its last refutation, or if the sender comes from the smaller side of a partition.
    fn shows_new_silence(&self, now: Time, update: &StatusUpdate) -> bool {
        let Some((refuted_at, _)) = self.own_status.last_refutation else { return true };
        let was_sender_out = self.roster.get(update.by).map(|entry| entry.status).is_some_and(|status| {
            status.finding.is_failure() || (status.incarnation > 0 && now.since(status.since) < SAME_SILENCE_WITHIN)
        });
        let reaches_most = self.roster.reachable_len() * 2 >= self.roster.present_len();
        self.detector.connectivity().had_trouble_after(now, refuted_at + SILENCE_END_NOTICED_WITHIN)
            && !(was_sender_out && reaches_most)
    }

    /// Begins a generation after `over`, which other members take to be over.
    fn begin_next_generation(&mut self, now: Time, over: Generation, out: &mut Outbox) {
        if !self.own_status.renewal_limit.take(now) {
            self.counters.renewals_limited += 1;
            return;
        }
        self.own_status.last_refutation = Some((now, self.own_status.status.penalty));
        if self.identity.begin_generation_after(over) {
            self.counters.renewals += 1;
            self.publish_self(now, false, out);
        } else {
            self.replace_rival(now, &Peer { generation: over, ..self.peer() }, out);
        }
    }

    /// Publishes that this member is reachable after all.
    fn refute(&mut self, now: Time, out: &mut Outbox) {
        let refutation = self.own_status.refute(&self.identity.me(), now);
        self.counters.refutations += 1;
        self.history.add(now, refutation.subject, Observation::Refuted { incarnation: refutation.turn });
        self.gossip_update(now, &refutation, self.roster.position());
        self.flush(now, out);
    }

    /// Refutes a report that this member is unreachable, or begins a new generation after a report that it is gone, if
    /// that was not allowed when the report arrived and is allowed now.
    pub(super) fn refute_if_allowed(&mut self, now: Time, out: &mut Outbox) {
        self.own_status.restore_waived_penalty(now, self.detector.connectivity());
        let status = self.own_status.status;
        if status.finding.ends_generation() && !status.is_damped(now) && self.roster.present_len() > 0 {
            // When the report arrived, the penalty or the rate limit did not allow a new generation.
            self.begin_next_generation(now, self.peer().generation, out);
        }
        if self.own_status.may_refute(now, self.detector.connectivity()) {
            // To ask other members whether they reach this one needs answers from most of them, and many may be dead.
            // So if the last refutation was long ago, a recent answer to any probe is enough.
            if self.own_status.has_refuted_lately(now) || self.detector.connectivity().has_no_recent_answer(now) {
                self.ask_whether_reached(now, out);
            } else {
                self.refute(now, out);
            }
        }
    }

    /// Refutes the report that this member is unreachable, because most members that were asked do reach it.
    pub(super) fn on_reached_by_others(&mut self, now: Time, out: &mut Outbox) {
        self.own_status.restore_waived_penalty(now, self.detector.connectivity());
        if self.own_status.may_refute(now, self.detector.connectivity()) {
            self.refute(now, out);
        }
    }

    /// Asks other members whether they reach this one. Once most of them have answered, this member refutes the report
    /// that it is unreachable. Without the question, a member that few others reach would be reported again at once,
    /// with a new penalty each time.
    fn ask_whether_reached(&mut self, now: Time, out: &mut Outbox) {
        self.detector.begin_reach_check(now, &self.roster, &mut self.rng);
        self.run_detector_actions(now, out);
    }
}
