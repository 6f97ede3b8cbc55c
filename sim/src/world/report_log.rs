//! Records what nodes report about members and instances, and compares it with the truth: whether members that were
//! reported as gone really were, and how fast crashes and changes became known. The log does not influence the
//! simulation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rustc_hash::FxHashMap;
use tidings_core::effect::Event;
use tidings_core::membership::{Epoch, Member, MemberState, NodeId, Peer};
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;

use super::reachability_log::ReachabilityLog;
use crate::world::{ClusterLayout, GroundTruth, HostIndex};

/// First character of a tag that marks a change of an instance, so that the log can measure how long the change takes
/// to reach all members. The rest of the tag is a number that grows with each change.
pub const FOLLOWED_TAG_PREFIX: char = '~';

/// Maximum number of reports that a member is unreachable or down that the log stores. Further reports are only
/// counted.
const NOTICES_MAX: usize = 200_000;

/// Identifies one start of a member by the id of the member and the epoch of the start.
pub type StartKey = (NodeId, Epoch);

/// A process that ended without a leave message, and when the other members noticed it.
#[derive(Clone, Debug)]
pub struct ProcessCrash {
    /// The host on which the process ran.
    pub host: HostIndex,
    /// When the process ended.
    pub at: Time,
    /// When the first of the other members reported the crash to its program.
    pub first: Option<Time>,
    /// When the last of the other members reported the crash to its program. Members that stopped before they noticed
    /// it do not count. `None` while at least one member has not reported the crash.
    pub last: Option<Time>,
    /// When half of the other members had reported the crash.
    median: Option<Time>,
    noticed_by: usize,
    start: StartKey,
    /// Whether the member runs again. A member that has missed the crash by then does not notice it by ending.
    has_returned: bool,
    waiting: BTreeSet<HostIndex>,
}

/// Whether a member was rightly reported as unreachable or down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReportAccuracy {
    /// Right: the process of the reported member had ended.
    True,
    /// The process ran, but a partition or cut separated it from the reporting member, or from most members.
    Partitioned,
    /// The process ran, but its host had a fault of its own, or had one within the last minute: it was frozen, blocked,
    /// slow, isolated or lossy.
    Anomalous,
    /// Wrong: the process ran and was healthy.
    False,
}

/// A node reported to its program that a member is unreachable or down.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct UnreachableReport {
    /// When the node reported the member.
    pub at: Time,
    /// The host of the reporting node.
    pub observer: HostIndex,
    /// The host of the reported member.
    pub subject: HostIndex,
    /// Whether the report is right.
    pub verdict: ReportAccuracy,
}

/// Numbers of reports that a member is unreachable or down, by whether they were right.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct UnreachableReportCounts {
    /// Reports about processes that had ended.
    pub right: u64,
    /// Reports about running processes behind a partition or a cut.
    pub across: u64,
    /// Reports about running processes whose host had a fault of its own.
    pub anomalous: u64,
    /// Reports about healthy processes: false positives, FP in the Lifeguard paper.
    pub wrong: u64,
    /// Those reports of `wrong` that came from healthy nodes, FP- in the Lifeguard paper.
    pub wrong_at_healthy: u64,
}

/// A change of an instance that has not reached all members yet.
#[derive(Clone, Debug)]
struct FollowedChange {
    serial: u64,
    at: Time,
    waiting: BTreeSet<HostIndex>,
}

/// A canary (a test rumor that measures how fast gossip spreads), and the members that received it.
#[derive(Clone, Debug)]
pub struct CanarySpread {
    /// When the canary was sent.
    pub at: Time,
    /// For each member that received the canary: the true travel time, and the one that this member measured.
    pub received: Vec<(Duration, Duration)>,
    /// The hosts that ran when the canary was sent and have not received it.
    pub waiting: BTreeSet<HostIndex>,
}

/// What the nodes of a world have reported, compared with the truth.
#[derive(Default, Debug)]
pub struct ReportLog {
    layout: ClusterLayout,
    hosts: FxHashMap<StartKey, HostIndex>,
    running: FxHashMap<HostIndex, StartKey>,
    losses: Vec<ProcessCrash>,
    open: BTreeMap<StartKey, usize>,
    notices: Vec<UnreachableReport>,
    downs: UnreachableReportCounts,
    /// For each member, the running observers that count it as unreachable or down. A member that is first unreachable
    /// and then down counts once.
    counted_unreachable: BTreeMap<StartKey, BTreeSet<HostIndex>>,
    /// Those of them that had no reason to: the member ran, and was not cut off.
    counted_wrongly: BTreeMap<StartKey, BTreeSet<HostIndex>>,
    ejections: u64,
    last_ejection: Option<Time>,
    reachability_log: ReachabilityLog,
    changes: BTreeMap<(NodeId, Key), Vec<FollowedChange>>,
    arrivals: Vec<Duration>,
    followed: u64,
    canaries: Vec<CanarySpread>,
    ups: u64,
    stopped_reported_up: u64,
}

impl ReportLog {
    /// A log without entries.
    pub fn new() -> Self {
        Self::default()
    }

    /// A log without entries, in which only the members of the same cluster must learn of a crash or a canary.
    pub(super) fn of_clusters(layout: ClusterLayout) -> Self {
        Self { layout, ..Self::default() }
    }

    /// When each node counted each member as unreachable or down, and as reachable again.
    pub const fn reachability_log(&self) -> &ReachabilityLog {
        &self.reachability_log
    }

    /// The start of the member that runs on `host`. `None` if no process runs there.
    pub fn start_on(&self, host: HostIndex) -> Option<StartKey> {
        self.running.get(&host).copied()
    }

    /// The host on which this start of a member runs, or ran.
    pub(super) fn host_of(&self, peer: Peer) -> Option<HostIndex> {
        self.hosts.get(&(peer.id, peer.epoch())).copied()
    }

    /// All processes that have ended without a leave message so far.
    pub fn losses(&self) -> &[ProcessCrash] {
        &self.losses
    }

    /// The reports that a member is unreachable or down, in order. The log stores a limited number of them;
    /// [`downs`](Self::downs) counts all.
    pub fn notices(&self) -> &[UnreachableReport] {
        &self.notices
    }

    /// Numbers of reports that a member is unreachable or down.
    pub const fn downs(&self) -> UnreachableReportCounts {
        self.downs
    }

    /// How often a member was taken out needlessly: it was reported as unreachable or down, although it ran and was not
    /// cut off. An ejection counts once, however many members report it, and lasts until these count the member
    /// as reachable again. What members behind a cut believe meanwhile does not matter.
    pub const fn ejections(&self) -> u64 {
        self.ejections
    }

    /// How many running members count the member on `host` as unreachable or down.
    pub(crate) fn reporters_of(&self, host: HostIndex) -> usize {
        self.running.get(&host).and_then(|start| self.counted_unreachable.get(start)).map_or(0, BTreeSet::len)
    }

    /// When the last of the [`ejections`](Self::ejections) began.
    pub(crate) const fn last_ejection(&self) -> Option<Time> {
        self.last_ejection
    }

    /// How often a node reported to its program that a member appeared.
    pub const fn ups(&self) -> u64 {
        self.ups
    }

    /// How often a node reported to its program that a member appeared although the member's process had ended.
    pub const fn stopped_reported_up(&self) -> u64 {
        self.stopped_reported_up
    }

    /// For each change that was followed and has reached all members, the time until the last member listed it. Members
    /// that stopped before do not count.
    pub fn arrivals(&self) -> &[Duration] {
        &self.arrivals
    }

    /// For how many changes [`follow`](Self::follow) was called.
    pub const fn followed(&self) -> u64 {
        self.followed
    }

    /// All canaries that were sent so far.
    pub fn canaries(&self) -> &[CanarySpread] {
        &self.canaries
    }

    /// Records that the member on host `by` sends a canary now, which all other running members should receive.
    pub(crate) fn log_canary_sent(&mut self, now: Time, by: HostIndex) {
        let waiting = self.others(by);
        self.canaries.push(CanarySpread { at: now, received: Vec::new(), waiting });
    }

    /// The other hosts of the same cluster on which a process runs.
    fn others(&self, host: HostIndex) -> BTreeSet<HostIndex> {
        self.running.keys().copied().filter(|other| *other != host && self.layout.joins(host, *other)).collect()
    }

    /// Records that a node received a canary, which must be the latest one, and the travel time `told` that the node
    /// measured.
    pub(crate) fn log_canary_received(&mut self, now: Time, observer: HostIndex, told: Duration) {
        let Some(canary) = self.canaries.last_mut() else { return };
        if canary.waiting.remove(&observer) {
            canary.received.push((now.since(canary.at), told));
        }
    }

    /// Follows a change of an instance until all `observers` have listed it. The changed instance must have the tag
    /// `~serial`.
    pub fn follow(&mut self, now: Time, owner: NodeId, key: Key, serial: u64, observers: BTreeSet<HostIndex>) {
        self.followed += 1;
        self.changes.entry((owner, key)).or_default().push(FollowedChange { serial, at: now, waiting: observers });
    }

    pub(crate) fn started(&mut self, now: Time, host: HostIndex, id: NodeId, epoch: Epoch) {
        self.reachability_log.log_start(now, host);
        self.hosts.insert((id, epoch), host);
        for (_, &index) in self.open.range((id, Epoch::MIN)..=(id, Epoch::MAX)) {
            self.losses[index].has_returned = true;
        }
        self.running.insert(host, (id, epoch));
    }

    pub(crate) fn stopped(&mut self, now: Time, host: HostIndex, has_left: bool) {
        let Some(start) = self.running.remove(&host) else { return };
        let mut out = Vec::new();
        self.counted_unreachable.retain(|about, observers| {
            out.extend(observers.remove(&host).then_some(*about));
            !observers.is_empty()
        });
        self.counted_wrongly.values_mut().for_each(|observers| _ = observers.remove(&host));
        self.reachability_log.log_stop(now, (start, host), &out);
        for loss in self.losses.iter_mut().filter(|loss| loss.last.is_none() && !loss.has_returned) {
            loss.observe(now, host, false);
        }
        self.changes.retain(|(owner, _), _| *owner != start.0);
        self.arrive(now, host, |_, _| true);
        if has_left {
            return;
        }
        let waiting = self.others(host);
        self.open.insert(start, self.losses.len());
        let mut crash = ProcessCrash {
            host,
            at: now,
            first: None,
            last: None,
            median: None,
            noticed_by: 0,
            start,
            has_returned: false,
            waiting,
        };
        // Members that count it as unreachable already have nothing more to report.
        for &observer in self.counted_unreachable.get(&start).into_iter().flatten() {
            crash.observe(now, observer, true);
        }
        self.losses.push(crash);
    }

    /// Records what a node reported about a member or an instance.
    pub(crate) fn log_event(&mut self, now: Time, observer: HostIndex, event: &Event, truth: GroundTruth<'_>) {
        match event {
            Event::MemberUp(member) => self.log_appeared(now, observer, start_of(member)),
            Event::MemberDown(member) | Event::MemberChanged(member) => {
                if member.state != MemberState::Reachable {
                    self.log_avoided(now, observer, start_of(member));
                }
                let is_down = matches!(event, Event::MemberDown(_)) || member.state == MemberState::Unreachable;
                if is_down {
                    self.log_unreachable_member(now, observer, start_of(member), truth);
                } else if member.state != MemberState::Suspect {
                    self.log_reachable(now, observer, start_of(member));
                }
            }
            Event::MemberLeft(member) | Event::MemberForgotten(member) => {
                self.log_gone(now, observer, start_of(member));
            }
            Event::ServiceUp { owner, instance } | Event::ServiceChanged { owner, instance, .. } => {
                self.log_instance(now, observer, *owner, instance);
            }
            _ => {}
        }
    }

    fn log_unreachable_member(&mut self, now: Time, observer: HostIndex, about: StartKey, truth: GroundTruth<'_>) {
        let Some(&subject) = self.hosts.get(&about) else { return };
        // Plain foca reports a member that leaves as down, while its process still runs.
        if truth.is_leaving_foca(subject) {
            return;
        }
        let is_open = !truth.is_cut_off(subject, observer);
        let is_healthy = !truth.is_anomalous(observer) && !truth.has_cut_just_ended(observer);
        let subject_is_healthy = !truth.is_anomalous(subject);
        self.log_unreachable(now, observer, about, is_open, is_healthy, subject_is_healthy);
    }

    /// Records that a node reported `about` as unreachable or down.
    fn log_unreachable(
        &mut self,
        now: Time,
        observer: HostIndex,
        about: StartKey,
        is_open: bool,
        is_healthy: bool,
        subject_is_healthy: bool,
    ) {
        let Some(&subject) = self.hosts.get(&about) else { return };
        if !self.counted_unreachable.entry(about).or_default().insert(observer) {
            return;
        }
        self.reachability_log.log_change(now, observer, (about, subject), true);
        if !is_open {
            self.reachability_log.mark_last_as_cut_off(about);
        }
        let accuracy = if self.running.get(&subject) != Some(&about) {
            ReportAccuracy::True
        } else if !is_open {
            ReportAccuracy::Partitioned
        } else if !subject_is_healthy {
            ReportAccuracy::Anomalous
        } else {
            ReportAccuracy::False
        };
        if matches!(accuracy, ReportAccuracy::Anomalous | ReportAccuracy::False) {
            let observers = self.counted_wrongly.entry(about).or_default();
            if observers.is_empty() {
                self.ejections += 1;
                self.last_ejection = Some(now);
            }
            observers.insert(observer);
        }
        match accuracy {
            ReportAccuracy::True => self.downs.right += 1,
            ReportAccuracy::Partitioned => self.downs.across += 1,
            ReportAccuracy::Anomalous => self.downs.anomalous += 1,
            ReportAccuracy::False => {
                self.downs.wrong += 1;
                self.downs.wrong_at_healthy += u64::from(is_healthy);
            }
        }
        if self.notices.len() < NOTICES_MAX {
            self.notices.push(UnreachableReport { at: now, observer, subject, verdict: accuracy });
        }
        self.log_gone(now, observer, about);
    }

    /// Records that a node no longer counts `about` as present, for any reason.
    fn log_gone(&mut self, now: Time, observer: HostIndex, about: StartKey) {
        if let Some(&index) = self.open.get(&about) {
            self.losses[index].observe(now, observer, true);
        }
    }

    /// Records that a node reported `about` as suspect, unreachable or down. From then on, the program of this node
    /// sends no calls to that member.
    fn log_avoided(&mut self, now: Time, observer: HostIndex, about: StartKey) {
        if let Some(&subject) = self.hosts.get(&about) {
            self.reachability_log.log_avoided(now, observer, subject);
        }
    }

    fn log_appeared(&mut self, now: Time, observer: HostIndex, about: StartKey) {
        self.ups += 1;
        let is_running = self.hosts.get(&about).is_some_and(|host| self.running.get(host) == Some(&about));
        self.stopped_reported_up += u64::from(!is_running);
        self.log_reachable(now, observer, about);
    }

    /// Records that a node reported `about` as reachable again.
    fn log_reachable(&mut self, now: Time, observer: HostIndex, about: StartKey) {
        if let Some(&subject) = self.hosts.get(&about)
            && self.counted_unreachable.get_mut(&about).is_some_and(|observers| observers.remove(&observer))
        {
            self.reachability_log.log_change(now, observer, (about, subject), false);
            self.counted_wrongly.entry(about).or_default().remove(&observer);
        }
    }

    /// Records that a node reported an instance as new or changed.
    fn log_instance(&mut self, now: Time, observer: HostIndex, owner: NodeId, instance: &Instance) {
        if self.changes.is_empty() {
            return;
        }
        let Some(serial) = followed_serial(instance) else { return };
        let subject = (owner, instance.id.clone());
        if self.changes.contains_key(&subject) {
            // A node that lists a later change no longer needs the earlier ones.
            self.arrive(now, observer, |of, change| *of == subject && change.serial <= serial);
        }
    }

    fn arrive(&mut self, now: Time, observer: HostIndex, is_meant: impl Fn(&(NodeId, Key), &FollowedChange) -> bool) {
        let arrivals = &mut self.arrivals;
        self.changes.retain(|subject, changes| {
            changes.retain_mut(|change| {
                if is_meant(subject, change) && change.waiting.remove(&observer) && change.waiting.is_empty() {
                    arrivals.push(now.since(change.at));
                }
                !change.waiting.is_empty()
            });
            !changes.is_empty()
        });
    }
}

impl ProcessCrash {
    /// The start of the member that ended.
    pub(crate) const fn start(&self) -> StartKey {
        self.start
    }

    /// Time from the end of the process to the first report of the crash. `None` if no member has reported it yet.
    pub fn first_after(&self) -> Option<Duration> {
        Some(self.first?.since(self.at))
    }

    /// Time from the end of the process until all members had reported the crash. `None` while at least one member has
    /// not reported it.
    pub fn last_after(&self) -> Option<Duration> {
        Some(self.last?.since(self.at))
    }

    /// Time from the end of the process until half of the members had reported the crash. Unlike the last member, the
    /// median one is not paused itself.
    pub(crate) fn median_after(&self) -> Option<Duration> {
        Some(self.median?.since(self.at))
    }

    /// Stops waiting for `observer`. `has_noticed` is false if the observer's own process ended before it noticed the
    /// crash.
    fn observe(&mut self, now: Time, observer: HostIndex, has_noticed: bool) {
        if !self.waiting.remove(&observer) {
            return;
        }
        if has_noticed {
            self.first.get_or_insert(now);
            self.noticed_by += 1;
        }
        if self.noticed_by >= self.waiting.len().max(1) {
            self.median.get_or_insert(now);
        }
        if self.waiting.is_empty() && self.first.is_some() {
            self.last = Some(now);
        }
    }
}

/// The number of the change that gave this version of an instance, see [`FOLLOWED_TAG_PREFIX`].
pub(super) fn followed_serial(instance: &Instance) -> Option<u64> {
    instance.tags.iter().find_map(|tag| tag.strip_prefix(FOLLOWED_TAG_PREFIX)?.parse().ok())
}

fn start_of(member: &Member) -> StartKey {
    (member.peer.id, member.peer.epoch())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(secs: u64) -> Time {
        Time::ZERO + Duration::from_secs(secs)
    }

    fn three() -> ReportLog {
        let mut watch = ReportLog::new();
        (0..3).for_each(|host| watch.started(at(0), host, NodeId(host as u64), 1));
        watch
    }

    #[test]
    fn a_crash_is_timed_from_the_first_report_to_the_last() {
        let mut watch = three();
        watch.stopped(at(10), 2, false);
        watch.log_unreachable(at(12), 0, (NodeId(2), 1), true, true, true);
        assert_eq!(watch.losses()[0].first_after(), Some(Duration::from_secs(2)));
        assert_eq!(watch.losses()[0].last_after(), None);
        watch.log_unreachable(at(15), 1, (NodeId(2), 1), true, true, true);
        assert_eq!(watch.losses()[0].last_after(), Some(Duration::from_secs(5)));
        assert_eq!(watch.downs(), UnreachableReportCounts { right: 2, ..UnreachableReportCounts::default() });
    }

    #[test]
    fn the_end_of_a_member_that_has_missed_a_crash_does_not_make_it_known_to_all() {
        for (returns, last) in [(true, None), (false, Some(at(300)))] {
            let mut log = three();
            log.stopped(at(10), 2, false);
            log.log_unreachable(at(11), 0, (NodeId(2), 1), true, true, true);
            if returns {
                log.started(at(12), 2, NodeId(2), 2);
            }
            log.stopped(at(300), 1, false);
            assert_eq!(log.losses()[0].last, last);
        }
    }

    #[test]
    fn a_wrong_report_is_classified_by_its_cause_and_counted_once() {
        let mut watch = three();
        let cases = [(false, true, true), (true, true, false), (true, false, true), (true, true, true)];
        for (second, (is_open, is_healthy, subject_is_healthy)) in (1..).zip(cases) {
            for _ in 0..2 {
                watch.log_unreachable(at(second), 0, (NodeId(1), 1), is_open, is_healthy, subject_is_healthy);
            }
            watch.log_reachable(at(second), 0, (NodeId(1), 1));
        }
        assert_eq!(
            watch.downs(),
            UnreachableReportCounts { right: 0, across: 1, anomalous: 1, wrong: 2, wrong_at_healthy: 1 }
        );
    }

    #[test]
    fn an_ejection_counts_once_until_all_members_reach_the_member_again() {
        let (mut log, paused) = (three(), (NodeId(2), 1));
        log.log_unreachable(at(1), 0, paused, true, true, false);
        log.log_unreachable(at(1), 1, paused, true, true, false);
        log.log_reachable(at(2), 0, paused);
        log.log_unreachable(at(3), 0, paused, true, true, false);
        assert_eq!(log.ejections(), 1);
        log.log_reachable(at(4), 0, paused);
        log.stopped(at(4), 1, true);
        log.log_unreachable(at(5), 0, paused, true, true, false);
        assert_eq!(log.ejections(), 2);
    }

    #[test]
    fn a_member_behind_a_cut_is_no_ejection_and_its_crash_is_known_at_once() {
        let (mut log, cut_off) = (three(), (NodeId(2), 1));
        log.log_unreachable(at(1), 0, cut_off, false, true, true);
        log.stopped(at(10), 2, false);
        log.log_unreachable(at(11), 1, cut_off, true, true, true);
        assert_eq!((log.ejections(), log.losses()[0].last_after()), (0, Some(Duration::from_secs(1))));
    }

    #[test]
    fn a_change_has_arrived_when_the_last_lists_it_or_a_later_one() {
        let mut watch = three();
        let address = std::net::SocketAddr::from(([10, 1, 0, 1], 80));
        let mut instance = Instance::new("web", address).expect("a name and an address suffice").with_id("web");
        watch.follow(at(1), NodeId(0), instance.id.clone(), 7, [1, 2].into());
        instance.tags = [format!("{FOLLOWED_TAG_PREFIX}7").as_str().into()].into();
        watch.log_instance(at(2), 1, NodeId(0), &instance);
        assert!(watch.arrivals().is_empty());
        instance.tags = [format!("{FOLLOWED_TAG_PREFIX}8").as_str().into()].into();
        watch.log_instance(at(4), 2, NodeId(0), &instance);
        assert_eq!(watch.arrivals(), [Duration::from_secs(3)]);
    }
}
