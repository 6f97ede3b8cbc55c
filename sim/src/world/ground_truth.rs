//! What is really the case in a world, whatever its members believe: which processes run, which of them are healthy,
//! and which hosts can reach each other.

use std::collections::BTreeSet;
use std::time::Duration;

use tidings_core::records::{Key, Owner};
use tidings_core::time::Time;

use super::host::{ProcessPause, SimulatedHost};
use super::{ClusterLayout, HostIndex};
use crate::world::link::NetworkLinks;
use crate::world::process::Process;

/// How long a host still counts as anomalous after a fault of its own has ended: the time that a cluster may take to
/// settle.
pub(super) const ANOMALOUS_AFTER_FAULT: Duration = Duration::from_secs(60);

/// A host that delays packets by this much each way, or loses a share of [`LOSSY_MIN`], does not count as healthy.
const SLOW_MAX: Duration = Duration::from_millis(250);
const LOSSY_MIN: f64 = 0.3;

/// Maximum time from the moment at which a node observes something until it reports that.
pub(crate) const REPORT_DELAY_MAX: Duration = Duration::from_secs(2);

/// The true state of all hosts and links at one moment.
#[derive(Clone, Copy, Debug)]
pub struct GroundTruth<'a> {
    pub(super) hosts: &'a [SimulatedHost],
    pub(super) link: &'a NetworkLinks,
    pub(super) layout: ClusterLayout,
    pub(super) now: Time,
}

impl<'a> GroundTruth<'a> {
    /// The nodes that run and are not leaving, each with its host.
    pub fn running(self) -> impl Iterator<Item = (HostIndex, &'a Process)> {
        self.hosts
            .iter()
            .enumerate()
            .filter(|(_, host)| !host.is_leaving)
            .filter_map(|(index, host)| Some((index, host.node.as_ref()?)))
    }

    /// Whether a process runs on `host` that is neither frozen, blocked, refused nor leaving.
    pub fn runs_normally(self, host: HostIndex) -> bool {
        let host = &self.hosts[host];
        host.node.is_some() && !host.is_leaving && !host.refuses && matches!(host.hold, ProcessPause::Running)
    }

    pub(crate) fn is_leaving_foca(self, host: HostIndex) -> bool {
        self.hosts[host].is_leaving && matches!(self.hosts[host].node, Some(Process::Foca(_)))
    }

    pub(crate) fn is_draining(self, host: HostIndex) -> bool {
        self.hosts[host].drains_since.is_some()
    }

    /// Whether `host` would answer a call from `caller` now, if no packet were lost by chance.
    pub(crate) fn answers(self, host: HostIndex, caller: HostIndex) -> bool {
        self.runs_normally(host) && !self.hosts[host].misadvertises && self.link.is_open_both_ways(caller, host)
    }

    /// Whether a program runs on `host` that is neither paused nor leaving.
    pub(crate) fn makes_calls(self, host: HostIndex) -> bool {
        let host = &self.hosts[host];
        let is_paused = matches!(host.hold, ProcessPause::Frozen(_) | ProcessPause::Stopped(_));
        host.node.is_some() && !host.is_leaving && !is_paused
    }

    /// Whether `host` answers the calls that reach it. A leaving process does so until it ends.
    pub(crate) fn takes_calls(self, host: HostIndex) -> bool {
        let host = &self.hosts[host];
        host.node.is_some() && !host.refuses && !host.misadvertises && matches!(host.hold, ProcessPause::Running)
    }

    pub(crate) fn is_blocked(self, host: HostIndex) -> bool {
        matches!(self.hosts[host].hold, ProcessPause::Blocked { .. })
    }

    /// The share of datagrams that is lost between two hosts, in the worse direction.
    pub(crate) fn loss(self, one: HostIndex, other: HostIndex) -> f64 {
        self.link.mean_loss(one, other).max(self.link.mean_loss(other, one))
    }

    /// Whether no partition, cut, isolation or total loss separates two hosts, in either direction.
    pub(crate) fn is_link_open(self, one: HostIndex, other: HostIndex) -> bool {
        self.link.is_open_both_ways(one, other) && self.loss(one, other) < 1.0
    }

    /// Incremented whenever links may have been cut or restored.
    pub(crate) const fn cut_changes(self) -> u64 {
        self.link.cut_changes()
    }

    /// The running hosts of each cluster, in groups that reach each other directly or through others.
    pub(crate) fn sides(self) -> Vec<Vec<HostIndex>> {
        let mut rest: Vec<HostIndex> = self.running().map(|(host, _)| host).collect();
        let mut sides = Vec::new();
        while let Some(first) = rest.pop() {
            let mut side = vec![first];
            let mut visited = 0;
            while let Some(&host) = side.get(visited) {
                let is_near =
                    |other: &mut HostIndex| self.layout.joins(host, *other) && self.is_link_open(host, *other);
                side.extend(rest.extract_if(.., is_near));
                visited += 1;
            }
            sides.push(side);
        }
        sides
    }

    /// Whether datagrams pass between two hosts in both directions, without heavy loss.
    pub(crate) fn is_link_sound(self, one: HostIndex, other: HostIndex) -> bool {
        self.link.is_open_both_ways(one, other) && self.loss(one, other) < LOSSY_MIN
    }

    /// Whether any link is cut.
    pub fn has_cut(self) -> bool {
        !self.link.is_whole()
    }

    /// Whether all links lose so many datagrams that no member counts as healthy.
    pub(crate) fn has_heavy_loss(self) -> bool {
        self.link.loss() >= LOSSY_MIN
    }

    /// Whether the member on `host` joined at least `span` ago, and its host has had no fault of its own since then.
    pub(crate) fn has_run_freely_for(self, host: HostIndex, span: Duration) -> bool {
        let host = &self.hosts[host];
        let is_long_ago = |at: Option<Time>| at.is_some_and(|at| self.now.since(at) >= span);
        is_long_ago(host.ready_at) && (host.faults_began.is_empty() || is_long_ago(host.recovered_at))
    }

    /// When the first datagram arrived at `host` after its last process had ended. `None` if none arrived.
    pub fn undelivered_at(self, host: HostIndex) -> Option<Time> {
        self.hosts[host].undelivered_at
    }

    /// Whether `host` has a fault of its own, or had one within the last minute: it is frozen, blocked, isolated or
    /// slow, or it loses packets.
    pub fn is_anomalous(self, host: HostIndex) -> bool {
        let host = &self.hosts[host];
        !host.faults_began.is_empty() && host.recovered_at.is_none_or(|at| self.now.since(at) < ANOMALOUS_AFTER_FAULT)
    }

    /// The running hosts that have, or once had, a fault of their own, each with the beginning of the first one.
    pub fn anomalous(self) -> impl Iterator<Item = (HostIndex, Time)> {
        let hosts = self.hosts.iter().enumerate().filter(|(_, host)| host.node.is_some());
        hosts.filter_map(|(index, host)| Some((index, *host.faults_began.first()?)))
    }

    /// Number of faults of `host` itself that began after `since`. Faults that overlap count as one.
    pub fn faults_since(self, host: HostIndex, since: Time) -> usize {
        self.hosts[host].faults_began.iter().filter(|at| **at > since).count()
    }

    /// Whether `host` had a fault of its own that began after `since`, or a cut from most others that ended after it.
    pub(crate) fn had_fault_after(self, host: HostIndex, since: Time) -> bool {
        self.faults_since(host, since) > 0 || self.hosts[host].cut_ended_at.is_some_and(|at| at > since)
    }

    /// Every freeze or block that has ended: host, beginning and end.
    pub fn holds(self) -> impl Iterator<Item = (HostIndex, Time, Time)> {
        let hosts = self.hosts.iter().enumerate();
        hosts.flat_map(|(index, host)| host.holds.iter().map(move |(from, to)| (index, *from, *to)))
    }

    /// Whether the member on `host` is healthy: it has joined, and it exchanges datagrams with at least three fifths of
    /// the other running members, without much loss or delay.
    ///
    /// The limit is above one half so that neither side counts as healthy when a partition separates two halves.
    pub fn is_healthy(self, host: HostIndex) -> bool {
        let is_answering = |index: HostIndex| {
            self.runs_normally(index)
                && !self.hosts[index].misadvertises
                && self.hosts[index].slowness < SLOW_MAX
                && self.link.loss_at(index).max(self.link.loss()) < LOSSY_MIN
        };
        let reached =
            self.others(host).filter(|other| is_answering(*other) && self.link.is_open_both_ways(*other, host));
        is_answering(host)
            && self.hosts[host].ready_at.is_some()
            && reached.count() * 5 >= self.others(host).count() * 3
    }

    /// Whether a member on `observer` has reason to report `subject` as unreachable: the observer cannot reach the
    /// subject, or most other members cannot.
    pub(crate) fn is_cut_off(self, subject: HostIndex, observer: HostIndex) -> bool {
        !self.link.is_open_both_ways(observer, subject) || self.is_unreachable_for_most(subject)
    }

    /// Whether most of the other members cannot reach `host`. The others may then rightly agree that it is unreachable,
    /// even those that still reach it.
    pub(super) fn is_unreachable_for_most(self, host: HostIndex) -> bool {
        if self.has_cut_just_ended(host) {
            return true;
        }
        if !self.has_cut() {
            return false;
        }
        let reach = self.others(host).filter(|other| self.link.is_open_both_ways(*other, host)).count();
        reach * 2 < self.others(host).count()
    }

    /// Whether a cut between `host` and most others ended so recently that nodes may still report what they observed.
    pub(super) fn has_cut_just_ended(self, host: HostIndex) -> bool {
        self.hosts[host].cut_ended_at.is_some_and(|at| self.now.since(at) < REPORT_DELAY_MAX)
    }

    /// The other hosts of the same cluster whose nodes run and are not leaving.
    pub(crate) fn others(self, host: HostIndex) -> impl Iterator<Item = HostIndex> {
        self.running().map(|(other, _)| other).filter(move |other| *other != host && self.layout.joins(host, *other))
    }

    /// All instances that are registered at running nodes.
    pub fn registered_records(self) -> BTreeSet<(Owner, Key)> {
        self.running()
            .flat_map(|(host, _)| {
                let host = &self.hosts[host];
                host.registered.iter().map(|key| (host.owner(), key.clone()))
            })
            .collect()
    }
}
