//! Decides whether a worker may own keys, and among which instances they are divided. The result depends only on the
//! snapshots and the times that are passed in.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::assignment::{ShardInstance, Shards, seat};
use super::notice::{ABSENCES_MAX, WorkerNotice};
use super::placement::{Bidder, Phase, Seat};
use super::returns::SeenReturns;
use crate::select::selector::PublishedSelector;
use crate::select::{InstanceRef, Selector};
use tidings_core::membership::{Member, MemberState, NodeId};
use tidings_core::records::InstanceStatus;
use tidings_core::time::Time;
use tidings_core::view::{KeepReason, Members, Service, ServiceInstance};

/// A worker counts for the majority for this long after its last message. Its state in the view is not enough: an
/// overloaded member withholds its suspicions, and so may take a minute to notice that it is in a minority.
const HEARD_WITHIN: Duration = Duration::from_millis(2_500);

/// A worker that was quiet for this long is probed. That leaves time for six probes within [`HEARD_WITHIN`].
const PROBE_AFTER: Duration = Duration::from_secs(1);

/// How often the majority is counted. Messages cause no new snapshot.
const COUNT_EVERY: Duration = Duration::from_millis(250);

/// A worker that has restarted stays in the notice for this long. A caller may get the notice before the new instance,
/// and would send the calls for its keys to workers that never had them.
const RETURN_SPREADS_WITHIN: Duration = Duration::from_secs(1);

/// Why a worker owns no key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum Abstention {
    #[error("it has met no member yet; check the join targets, the cluster name and the cluster key")]
    Alone,
    #[error("it reaches no other member")]
    Isolated,
    #[error("no instance of that service is known; check its name and the selector, and register one")]
    NoWorker,
    #[error("it reaches {reached} of {workers} workers, and needs more than half")]
    Minority { reached: usize, workers: usize },
}

#[derive(Debug)]
pub(super) struct OwnershipRules {
    selector: Selector,
    grace: Duration,
    stated_workers: Option<usize>,
    replicas: Option<usize>,
    has_handover: bool,
    has_served: bool,
    /// The most workers that were reached at once, but no more than may still run. So a worker that replaces a silent
    /// one does not add to the number.
    seen_workers: usize,
    absences: BTreeMap<InstanceRef, Absence>,
    /// The instances that were healthy at the last decision.
    served: Vec<ServiceInstance>,
    returns: SeenReturns,
}

/// An instance that held keys until its member fell silent.
#[derive(Debug)]
struct Absence {
    seat: Seat<ShardInstance>,
    grace_ends: Time,
    /// Until when callers may not know of the restart that has ended the grace.
    return_spreads_until: Time,
}

impl Absence {
    fn of(one: &ServiceInstance, grace_ends: Time) -> Self {
        let phase = if one.instance.status.is_serving() { Phase::Serving } else { Phase::Draining };
        Self { seat: seat(one, phase), grace_ends, return_spreads_until: Time::ZERO }
    }

    fn ends(&self) -> Time {
        self.grace_ends.max(self.return_spreads_until)
    }
}

impl OwnershipRules {
    pub(super) fn new(selector: Selector) -> Self {
        Self {
            selector,
            grace: Duration::ZERO,
            stated_workers: None,
            replicas: None,
            has_handover: false,
            has_served: false,
            seen_workers: 0,
            absences: BTreeMap::new(),
            served: Vec::new(),
            returns: SeenReturns::default(),
        }
    }

    pub(super) fn set_grace(&mut self, grace: Duration) {
        self.grace = grace;
    }

    pub(super) fn set_majority_of(&mut self, workers: usize) {
        self.stated_workers = Some(workers);
    }

    pub(super) fn set_replicas(&mut self, replicas: usize) {
        self.replicas = Some(replicas);
    }

    pub(super) fn enable_handover(&mut self) {
        self.has_handover = true;
    }

    /// Whether the workers tell each other of their returns. Plain workers do not: there may be thousands of them, and
    /// each would publish a change for each return.
    pub(super) fn tracks_returns(&self) -> bool {
        !self.grace.is_zero() || self.stated_workers.is_some() || self.replicas.is_some() || self.has_handover
    }

    /// The instances that have a [phase](phase_of), and those within their grace time, if this worker may own keys.
    pub(super) fn decide(&mut self, service: &Service, me: NodeId, now: Time) -> Result<Shards, Abstention> {
        let accepted: Vec<_> = service.all().iter().filter(|one| self.selector.mismatch(one).is_none()).collect();
        self.has_served |= accepted.iter().any(|one| one.member.peer.id == me && one.instance.status.is_serving());
        if let Err(abstention) = check_contact(service).and_then(|()| self.check_majority(&accepted, me, now)) {
            // The silent workers may be running on the other side. Their grace begins when this worker is back, or it
            // would take the keys of those that it hears last.
            self.absences.clear();
            return Err(abstention);
        }
        self.note_absences(&accepted, now);
        self.end_grace_of_returned(&accepted, now);
        self.served = accepted.iter().copied().filter(|one| one.is_healthy_on_its_machine()).cloned().collect();
        let answering = accepted.iter().filter_map(|one| Some(seat(one, phase_of(one)?)));
        let awaited = self.within_grace(now).map(|absence| absence.seat.clone());
        let shards = Shards::among(answering.chain(awaited), self.replicas.unwrap_or(1));
        if self.tracks_returns() {
            self.note_returns(&accepted, &shards, now);
        }
        Ok(shards)
    }

    fn note_returns(&mut self, accepted: &[&ServiceInstance], shards: &Shards, now: Time) {
        let seated: BTreeSet<_> = shards.placement.seats().iter().map(|(_, one)| one.place.token()).collect();
        let has_begun = |one: &&&ServiceInstance| !is_reached(one) || one.instance.status != InstanceStatus::Starting;
        let listed = accepted.iter().filter(has_begun).map(|one| InstanceRef::of(one).token());
        self.returns.note(listed.filter(|token| !seated.contains(token)).collect(), seated.into_iter(), now);
    }

    /// What callers must know of the last decision. Without a grace, a silent worker changes no notice.
    pub(super) fn notice(&self, abstention: Option<Abstention>, now: Time) -> WorkerNotice {
        let is_awaited = |absence: &Absence| now < absence.grace_ends || self.has_just_returned(absence, now);
        let ended = self.absences.iter().filter(|(_, absence)| !self.grace.is_zero() && !is_awaited(absence));
        let awaited = self.absences.values().filter(|absence| is_awaited(absence));
        let awaited: Vec<_> = awaited.map(|absence| absence.seat.0).take(ABSENCES_MAX).collect();
        WorkerNotice {
            selector: PublishedSelector::of(&self.selector),
            grace_ms: u64::try_from(self.grace.as_millis()).unwrap_or(u64::MAX),
            majority_of: self.stated_workers,
            lacks_majority: abstention.is_some() && self.stated_workers.is_some(),
            waits_for: awaited.iter().map(|one| (one.hash, one.weight)).collect(),
            has_replaced: ended.map(|(place, _)| place.token()).take(ABSENCES_MAX).collect(),
            replicas: self.replicas,
            waits_at: self.replicas.map_or_default(|_| awaited.iter().map(|one| (one.zone, one.worker)).collect()),
            receives: self.has_handover,
            hands_over: self.has_handover && self.has_served,
            returns: self.returns.for_notice(),
        }
    }

    /// Whether the worker has restarted a moment ago, and owns the same keys again.
    fn has_just_returned(&self, absence: &Absence, now: Time) -> bool {
        let is_same = |one| Bidder::new(one, Phase::Serving) == absence.seat.0;
        now < absence.return_spreads_until && self.served.iter().any(is_same)
    }

    pub(super) fn is_worker(&self, offered: &ServiceInstance) -> bool {
        self.selector.mismatch(offered).is_none()
    }

    /// Begins the grace of workers that have started again since the last decision. A fast restart erases the instance
    /// before any member misses it. The earlier start may have ended before the name of the new one is known.
    pub(super) fn note_restarts(&mut self, members: &Members, has_ended: impl Fn(&Member) -> bool, now: Time) {
        let starts: BTreeMap<_, _> = members.iter().map(|member| (&member.name, member.peer.nonce)).collect();
        let is_replaced = |member: &Member| starts.get(&member.name).is_some_and(|nonce| *nonce != member.peer.nonce);
        for one in
            std::mem::take(&mut self.served).iter().filter(|one| is_replaced(&one.member) || has_ended(&one.member))
        {
            self.absences.entry(InstanceRef::of(one)).or_insert_with(|| Absence::of(one, now + self.grace));
        }
    }

    /// When the decision may change without a new snapshot.
    pub(super) fn next_due(&self, now: Time) -> Option<Time> {
        let next_count = self.stated_workers.map(|_| now + COUNT_EVERY);
        self.absences.values().map(Absence::ends).filter(|ends| now < *ends).chain(next_count).min()
    }

    /// The workers that must answer a probe to count for the majority, the most urgent first.
    pub(super) fn workers_to_probe(&self, service: &Service, me: NodeId, now: Time) -> Vec<NodeId> {
        if self.stated_workers.is_none() {
            return Vec::new();
        }
        // An answer clears a suspect. After a partition, the detector may wait for seconds until its next probe.
        let may_answer = |one: &ServiceInstance| is_reached(one) || one.member.state == MemberState::Suspect;
        let workers = service.all().iter().filter(|one| may_answer(one) && self.selector.mismatch(one).is_none());
        let by_urgency: BTreeSet<_> =
            workers.map(|one| (is_reached(one), quiet_for(one, me, now), one.member.peer.id)).collect();
        let is_due = |(is_reached, quiet, _): &(bool, Duration, NodeId)| !is_reached || *quiet >= PROBE_AFTER;
        by_urgency.into_iter().rev().filter(is_due).map(|(.., id)| id).collect()
    }

    /// How many more workers there are than stated.
    pub(super) fn surplus(&self) -> usize {
        self.stated_workers.map_or(0, |stated| self.seen_workers.saturating_sub(stated))
    }

    fn check_majority(&mut self, accepted: &[&ServiceInstance], me: NodeId, now: Time) -> Result<(), Abstention> {
        let Some(stated) = self.stated_workers else { return Ok(()) };
        if accepted.is_empty() {
            return Err(Abstention::NoWorker);
        }
        let reached = count_workers(accepted, |one| is_reached(one) && quiet_for(one, me, now) < HEARD_WITHIN);
        let may_run = count_workers(accepted, |one| !one.member.has_ended);
        self.seen_workers = self.seen_workers.min(may_run).max(count_workers(accepted, is_reached));
        let workers = stated.max(self.seen_workers);
        if reached > workers / 2 { Ok(()) } else { Err(Abstention::Minority { reached, workers }) }
    }

    fn note_absences(&mut self, accepted: &[&ServiceInstance], now: Time) {
        let absent: BTreeMap<_, _> =
            accepted.iter().filter(|one| is_absent(one)).map(|one| (InstanceRef::of(one), one)).collect();
        // A grace outlasts the record, because a restart erases the old instance before it registers the new one.
        self.absences.retain(|place, absence| now < absence.ends() || absent.contains_key(place));
        let grace_ends = now + self.grace;
        for (place, one) in absent {
            self.absences.entry(place).or_insert_with(|| Absence::of(one, grace_ends));
        }
    }

    fn end_grace_of_returned(&mut self, accepted: &[&ServiceInstance], now: Time) {
        for one in accepted.iter().filter(|one| is_reached(one)) {
            self.absences.remove(&InstanceRef::of(one));
            if one.instance.status == InstanceStatus::Starting {
                continue;
            }
            // The absence of an earlier start is kept, so that it gets no second grace.
            let returned = Bidder::new(one, Phase::Serving);
            for earlier in self.absences.values_mut().filter(|absence| absence.seat.0.hash == returned.hash) {
                if now < earlier.grace_ends {
                    earlier.return_spreads_until = now + RETURN_SPREADS_WITHIN;
                }
                earlier.grace_ends = now;
            }
        }
    }

    fn within_grace(&self, now: Time) -> impl Iterator<Item = &Absence> {
        self.absences.values().filter(move |absence| now < absence.grace_ends)
    }
}

fn check_contact(service: &Service) -> Result<(), Abstention> {
    if service.kept() == Some(KeepReason::Isolated) { Err(Abstention::Isolated) } else { Ok(()) }
}

/// A worker is a member, however many instances it has.
pub(super) fn count_workers(instances: &[&ServiceInstance], counts: impl Fn(&ServiceInstance) -> bool) -> usize {
    instances.iter().filter(|one| counts(one)).map(|one| &one.member.name).collect::<BTreeSet<_>>().len()
}

fn quiet_for(one: &ServiceInstance, me: NodeId, now: Time) -> Duration {
    if one.member.peer.id == me {
        return Duration::ZERO;
    }
    one.member.last_heard.last().map_or(Duration::MAX, |heard| now.since(heard))
}

pub(super) fn is_reached(one: &ServiceInstance) -> bool {
    one.is_present && one.member.state == MemberState::Reachable
}

/// The part of an instance that answers; `None` if it gets no keys.
pub(super) fn phase_of(one: &ServiceInstance) -> Option<Phase> {
    match one.instance.status {
        _ if one.is_healthy_on_its_machine() => Some(Phase::Serving),
        _ if !is_reached(one) => None,
        InstanceStatus::Starting => WorkerNotice::of(one)?.receives.then_some(Phase::Starting),
        InstanceStatus::Draining => WorkerNotice::of(one)?.hands_over.then_some(Phase::Draining),
        _ => None,
    }
}

/// Whether the instance is gone without notice while it held keys. One that fails its check, or drains without a
/// handover, has given them up itself.
pub(super) fn is_absent(one: &ServiceInstance) -> bool {
    let status = &one.instance.status;
    let hands_over = || *status == InstanceStatus::Draining && WorkerNotice::of(one).is_some_and(|it| it.hands_over);
    !is_reached(one) && one.member.state != MemberState::Left && (status.is_serving() || hands_over())
}
