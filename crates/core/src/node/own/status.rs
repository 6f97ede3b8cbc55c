//! The status of this member itself: what other members report about it, and how it refutes reports that it is
//! unreachable.
//!
//! A member refutes a report at once, except under the **rule of steady return**: after a relapse, or a report of
//! packet loss, it refutes only once others have answered it without a break for three seconds. Otherwise it would get
//! calls only to lose them in its next outage. A member that was answered all the time meets the rule with its next
//! probe, so a wrong report costs it a round trip. A relapse causes no wait if a service depends on the member.

use crate::detector::DetectorMechanism;
use crate::effect::Outbox;
use crate::membership::history::Observation;
use crate::membership::status_update::{Finding, INCARNATION_MAX, MemberStatus, StatusUpdate};
use crate::membership::{Generation, NodeId, Peer};
use crate::node::Node;
use crate::rate_limit::TokenBucket;
use crate::sorted_map::SortedSet;
use crate::time::Time;
use crate::wire::InstanceNames;
use crate::wire::SuspicionNotice;

/// Rate limit, per second, on new generations that a member begins because others took it to be down. Without it, a
/// member that is reported as down again and again would flood the cluster.
const RENEWALS_PER_SECOND: f64 = 0.5;
/// Burst size of the rate limit [`RENEWALS_PER_SECOND`].
const RENEWALS_AT_ONCE: u32 = 8;

/// The status of this member itself, as the other members should know it.
#[derive(Debug)]
pub(super) struct OwnStatus {
    status: MemberStatus,
    /// The generation that `status` is about.
    generation: Generation,
    /// The rate limit [`RENEWALS_PER_SECOND`].
    renewal_limit: TokenBucket,
}

impl OwnStatus {
    pub(super) fn new(me: &Peer, now: Time) -> Self {
        Self {
            status: MemberStatus::never_unreachable(me.id, now),
            generation: me.generation,
            renewal_limit: TokenBucket::new(RENEWALS_PER_SECOND, RENEWALS_AT_ONCE, now),
        }
    }

    pub(super) const fn get(&self) -> MemberStatus {
        self.status
    }

    /// Begins with a clean status under a new id.
    pub(super) fn begin_id(&mut self, me: &Peer, now: Time) {
        self.status = MemberStatus::never_unreachable(me.id, now);
        self.generation = me.generation;
    }

    /// If `generation` is new, its status begins as reachable. If the same generation is published again, the status
    /// stays.
    pub(super) fn begin_generation(&mut self, generation: Generation, now: Time) {
        if self.generation != generation {
            self.generation = generation;
            self.status = self.status.in_next_generation(now);
        }
    }
}

impl Node {
    /// The status of this node itself, as the other members should know it.
    pub fn own_status(&self) -> MemberStatus {
        self.own.status.get()
    }

    /// Handles a probe message whose sender takes this member to be unreachable.
    pub(in crate::node) fn on_suspicion(
        &mut self,
        now: Time,
        from: Peer,
        suspicion: SuspicionNotice,
        out: &mut Outbox,
    ) {
        let me = self.peer();
        let SuspicionNotice { incarnation: turn, finding, .. } = suspicion;
        let update =
            StatusUpdate { subject: me.id, generation: me.generation, turn, finding, by: from.id, witnesses: 0 };
        if !update.is_consistent() {
            return;
        }
        self.apply_own_update(now, &update, out);
        let status = self.own.status.status;
        if !status.finding.is_failure() && status.incarnation > turn {
            // The sender gets the refutation first: it may be the only member on its side of a partition that this one
            // reaches.
            let refutation = status.as_update(me.id, me.generation);
            self.reply_with_updates(now, &from, self.roster.position(), &[refutation], out);
        }
    }

    /// Applies a status update about this member itself, and refutes it if that is allowed. Returns whether it was new.
    pub(in crate::node) fn apply_own_update(&mut self, now: Time, update: &StatusUpdate, out: &mut Outbox) -> bool {
        let present = self.peer().generation;
        if update.finding.ends_generation() && update.generation > present {
            // The others believe that even a later generation than the present one is over.
            self.begin_next_generation(now, update.generation, out);
            return false;
        }
        if update.generation != present || !self.own.status.status.apply(update, now) {
            return false;
        }
        if update.finding.is_failure() && !update.finding.ends_generation() {
            self.on_reported_unreachable(now);
        }
        self.refute_if_allowed(now, out);
        true
    }

    /// Answers a report about this member, if there is one: begins a new generation, refutes the report, or begins to
    /// wait under the rule of steady return.
    pub(in crate::node) fn refute_if_allowed(&mut self, now: Time, out: &mut Outbox) {
        let MemberStatus { finding, is_relapse, .. } = self.own.status.status;
        match finding {
            Finding::Clear => self.detector.end_reach_check(),
            Finding::Down | Finding::Forgotten => self.begin_next_generation(now, self.peer().generation, out),
            _ if !self.uses(DetectorMechanism::SteadyReturn) => self.refute(now, out),
            Finding::Silent | Finding::Refused if !is_relapse || self.has_last_instance(now) => self.refute(now, out),
            Finding::Silent | Finding::Refused | Finding::Lossy => self.wait_for_steady_answers(now),
        }
    }

    /// Refutes the report about this member, which others reach at the moment, if they have done so for long enough.
    /// `is_loss_low` if many probes have shown that few packets are lost.
    pub(in crate::node) fn on_reached_by_others(&mut self, now: Time, is_loss_low: bool, out: &mut Outbox) {
        let is_disproved = match self.own.status.status.finding {
            Finding::Silent | Finding::Refused => true,
            Finding::Lossy => is_loss_low && self.uses(DetectorMechanism::LossRefutation),
            Finding::Clear | Finding::Down | Finding::Forgotten => false,
        };
        if is_disproved && self.detector.connectivity().is_steady(now) {
            self.refute(now, out);
        } else {
            self.refute_if_allowed(now, out);
        }
    }

    fn on_reported_unreachable(&mut self, now: Time) {
        self.counters.suspected += 1;
        self.detector.stalls.own.note_report(now);
        self.detector.bring_round_forward(now, &mut self.rng);
        // A liar must not make this member take itself for slow.
        let is_lossy = self.own.status.status.finding == Finding::Lossy && !self.is_strict();
        if is_lossy || !self.detector.connectivity().is_steady(now) {
            self.detector.note_suspected();
        }
    }

    fn wait_for_steady_answers(&mut self, now: Time) {
        if self.detector.begin_reach_check(now) {
            let MemberStatus { finding, incarnation, .. } = self.own.status.status;
            self.members.history.add(now, self.config.id, Observation::NotRefuted { finding, incarnation });
        }
    }

    /// Whether this member serves a service that has no substitute on another member. A member that has only just
    /// returned does not count: it may have failed again together with this one, which would not know that yet.
    fn has_last_instance(&self, now: Time) -> bool {
        let mut alone: SortedSet<_> = self.served_by(self.config.id).collect();
        // Suspects count, because a member that is cut off suspects all others.
        let is_well = |status: MemberStatus| !status.finding.is_failure() && !status.has_returned_lately(now);
        let others = self.roster.present().filter(|entry| is_well(entry.status));
        let records = others.flat_map(|entry| self.table.live(entry.peer.id)).map(|(_, _, held)| held);
        let mut elsewhere = records.filter(|held| held.is_substitute()).filter_map(|held| held.serves());
        while !alone.is_empty() {
            let Some(service) = elsewhere.next() else { return true };
            alone.remove(&service);
        }
        false
    }

    /// The services of the instances of a member that take calls. A lookup finds only the instances of one namespace
    /// and group, so these are part of the service.
    fn served_by(&self, id: NodeId) -> impl Iterator<Item = InstanceNames<'_>> {
        self.table.live(id).filter_map(|(_, _, held)| held.serves())
    }

    /// Begins a generation after `over`, which other members take to be over. If the rate limit forbids that, the
    /// housekeeping tries again.
    fn begin_next_generation(&mut self, now: Time, over: Generation, out: &mut Outbox) {
        if !self.own.status.renewal_limit.take(now) {
            self.counters.renewals_limited += 1;
            return;
        }
        if self.own.peer.begin_generation_after(over) {
            self.counters.renewals += 1;
            self.publish_self(now, false, out);
        } else {
            self.replace_rival(now, &Peer { generation: over, ..self.peer() }, out);
        }
    }

    /// Publishes that this member is reachable after all.
    fn refute(&mut self, now: Time, out: &mut Outbox) {
        let Peer { id, generation, .. } = self.peer();
        let turn = self.own.status.status.incarnation + 1;
        if turn >= INCARNATION_MAX {
            // No report could replace this refutation. A member that flaps for days gets here.
            return self.begin_next_generation(now, generation, out);
        }
        let refutation = StatusUpdate { subject: id, generation, turn, finding: Finding::Clear, by: id, witnesses: 0 };
        self.own.status.status.apply(&refutation, now);
        self.detector.end_reach_check();
        self.counters.refutations += 1;
        self.members.history.add(now, id, Observation::Refuted { incarnation: turn });
        self.gossip_update(now, &refutation, self.roster.position());
        self.flush(now, out);
    }
}
