//! Planned restarts. A member announces that it will be back within a time, and leaves. The protocol sees a usual
//! leave, so the member is neither suspected nor waited for. Only the program is not told: it keeps the member and its
//! instances until the next start has registered its own, or the time is over. BGP's graceful restart (RFC 4724) keeps
//! routes in the same way.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::effect::{Event, GoneReason, Outbox, Report};
use crate::membership::roster::RosterEntry;
use crate::membership::status_update::Finding;
use crate::membership::{Member, MemberState, NodeId};
use crate::node::Node;
use crate::records::{Instance, Key, Owner, PackedInstance, RestartPhase};
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// The longest time for which the instances of a restarting member are kept. No member checks them meanwhile.
pub const RESTART_WAIT_MAX: Duration = Duration::from_secs(600);

/// The members that have announced a restart. There is at most one entry for each member that the program lists.
#[derive(Default, Debug)]
pub(super) struct AwaitedRestarts(SortedMap<NodeId, AwaitedRestart>);

#[derive(Debug)]
struct AwaitedRestart {
    /// The member in the start that has announced the restart.
    member: Arc<Member>,
    until: Time,
    /// Whether the program was told of a later start.
    is_back: bool,
    /// The instances that the program still has, although their records are gone.
    instances: SortedMap<Key, PackedInstance>,
    /// The events that tell of the member's end. The program gets them only if the member does not come back.
    departure: Vec<Report>,
}

impl Node {
    /// The addresses of members that are worth remembering over a restart: all known ones, unless they have left for
    /// good or an operator has removed them.
    pub fn known_addrs(&self) -> Vec<(NodeId, SocketAddr)> {
        let may_return = |entry: &RosterEntry| match entry.state {
            MemberState::Left => self.reports.restarts.awaits(entry.peer.id),
            _ => entry.status.finding != Finding::Forgotten,
        };
        self.roster.iter().filter(|(_, entry)| may_return(entry)).map(|(id, entry)| (id, entry.peer.addr)).collect()
    }

    /// Whether a known member is known to have ended.
    pub fn has_member_ended(&self, id: NodeId) -> bool {
        self.roster.get(id).is_some_and(RosterEntry::has_ended)
    }

    /// Whether a member has begun its drain: it has instances, and has marked them all.
    pub fn is_member_draining(&self, id: NodeId) -> bool {
        let mut instances = self.table.live(id).filter_map(|(_, _, held)| held.instance()).peekable();
        let is_marked = |one: PackedInstance| one.status_word() == "draining" && !one.has_meta(Instance::DRAINED);
        instances.peek().is_some() && instances.all(is_marked)
    }

    /// Holds back the reports from the index `first` on that would take a restarting member from the program.
    pub(in crate::node) fn hold_back_departures(&mut self, now: Time, first: usize, reports: &mut Vec<Report>) {
        if self.reports.restarts.0.is_empty() && !reports[first..].iter().any(is_announcement) {
            return;
        }
        for report in reports.split_off(first) {
            if let Report::Event(Event::MemberUp(member) | Event::MemberChanged(member)) = &report {
                self.release_predecessors(member, reports);
            }
            self.reports.restarts.pass_on(now, report, reports);
        }
    }

    fn release_predecessors(&mut self, member: &Member, reports: &mut Vec<Report>) {
        let replaced = self.reports.restarts.0.iter().filter(|(_, restart)| is_successor(member, &restart.member));
        let replaced = replaced.map(|(id, _)| *id).filter(|id| self.have_one_identity(*id, member.peer.id));
        for id in replaced.collect::<Vec<_>>() {
            self.reports.restarts.release(id, reports);
        }
    }

    /// Ends the wait for a member, and tells the program all that was held back.
    pub(in crate::node) fn give_up_restart(&mut self, id: NodeId, out: &Outbox) {
        let mut released = Vec::new();
        self.reports.restarts.release(id, &mut released);
        released.into_iter().for_each(|report| self.reports.add(report, out));
    }

    /// Takes the kept instances of a restarting member that `is_meant` selects.
    pub(in crate::node) fn take_kept_instances(
        &mut self,
        id: NodeId,
        is_meant: impl Fn(&PackedInstance) -> bool,
    ) -> Vec<PackedInstance> {
        let Some(restart) = self.reports.restarts.0.get_mut(&id) else { return Vec::new() };
        let taken = restart.instances.values().filter(|instance| is_meant(instance)).cloned().collect();
        restart.instances.retain(|_, instance| !is_meant(instance));
        taken
    }

    /// Ends the wait for the members that are restored, and for those whose time is over.
    pub(in crate::node) fn end_restarts(&mut self, now: Time, out: &mut Outbox) {
        let ended = |(id, restart): (&NodeId, &AwaitedRestart)| {
            let is_restored = restart.is_back && self.is_restored(*id);
            (is_restored || now >= restart.until).then_some((*id, is_restored))
        };
        for (id, is_restored) in self.reports.restarts.0.iter().filter_map(ended).collect::<Vec<_>>() {
            self.counters.restarts_completed += u64::from(is_restored);
            self.counters.restarts_timed_out += u64::from(!is_restored);
            self.give_up_restart(id, out);
        }
    }

    /// Whether a member says that it has registered its instances again, and none of them is missing here.
    fn is_restored(&self, id: NodeId) -> bool {
        let Some(entry) = self.roster.get(id) else { return false };
        let said_at = self.table.version(Owner { id, epoch: entry.peer.epoch() }, &Key::member());
        entry.reported_record().is_some_and(|record| record.restart == RestartPhase::Restored)
            && self.table.digest(id, 0).is_some_and(|digest| digest.watermark >= said_at)
    }
}

impl AwaitedRestarts {
    /// Whether the program still waits for this member.
    pub(super) fn awaits(&self, id: NodeId) -> bool {
        self.0.contains_key(&id)
    }

    /// Adds to `events` what the program learns of `report` now.
    fn pass_on(&mut self, now: Time, report: Report, events: &mut Vec<Report>) {
        match &report {
            Report::Event(Event::MemberUp(member) | Event::MemberChanged(member) | Event::MemberDown(member)) => {
                self.follow(now, member, events);
            }
            Report::Event(Event::MemberLeft(member) | Event::MemberForgotten(member)) => {
                match self.still_away(member.peer.id) {
                    Some(restart) => return restart.departure.push(report),
                    None => self.release(member.peer.id, events),
                }
            }
            Report::Down { owner, instance, reason: GoneReason::OwnerLeft | GoneReason::OwnerRestarted } => {
                if let Some(restart) = self.still_away(*owner) {
                    restart.instances.insert(instance.id().clone(), instance.clone());
                    return;
                }
            }
            Report::Up { owner, instance } => {
                if let Some(before) = self.0.get_mut(owner).and_then(|restart| restart.instances.remove(instance.id()))
                {
                    if before != *instance {
                        events.push(Report::Changed { owner: *owner, before, instance: instance.clone() });
                    }
                    return;
                }
            }
            _ => {}
        }
        events.push(report);
    }

    /// Begins, continues or ends the wait for a member, as its new state requires.
    fn follow(&mut self, now: Time, member: &Arc<Member>, events: &mut Vec<Report>) {
        let id = member.peer.id;
        // An agent from a saved view has no nonce, and may turn out to have run all along.
        let start = |member: &Member| (member.peer.epoch(), member.peer.nonce);
        if let Some(restart) = self.0.get_mut(&id).filter(|restart| start(member) > start(&restart.member)) {
            restart.is_back = true;
            restart.departure.clear();
        }
        if has_failed(member) {
            return self.release(id, events);
        }
        let Some(within) = member.back_within else { return };
        if self.still_away(id).is_none() {
            let instances = self.0.remove(&id).map(|earlier| earlier.instances).unwrap_or_default();
            let until = now + within.min(RESTART_WAIT_MAX);
            let member = Arc::clone(member);
            self.0.insert(id, AwaitedRestart { member, until, is_back: false, instances, departure: Vec::new() });
        }
    }

    fn still_away(&mut self, id: NodeId) -> Option<&mut AwaitedRestart> {
        self.0.get_mut(&id).filter(|restart| !restart.is_back)
    }

    /// Tells the program all that was held back about a member.
    fn release(&mut self, owner: NodeId, events: &mut Vec<Report>) {
        let Some(restart) = self.0.remove(&owner) else { return };
        let reason = if restart.is_back { GoneReason::OwnerRestarted } else { GoneReason::OwnerLeft };
        events.extend(restart.instances.into_values().map(|instance| Report::Down { owner, instance, reason }));
        events.extend(restart.departure);
    }
}

fn is_announcement(report: &Report) -> bool {
    let Report::Event(Event::MemberUp(member) | Event::MemberChanged(member)) = report else { return false };
    member.back_within.is_some()
}

/// Whether another member has taken the name or the address of the one that wanted to come back.
fn is_successor(member: &Member, awaited: &Member) -> bool {
    let has_its_place = member.name == awaited.name || member.peer.addr == awaited.peer.addr;
    member.peer.id != awaited.peer.id && member.state == MemberState::Reachable && has_its_place
}

/// A crash is no planned restart, whatever the member has announced.
fn has_failed(member: &Member) -> bool {
    matches!(member.state, MemberState::Unreachable | MemberState::Down)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::effect::{Input, InstanceBeforeRestart};
    use crate::node::tests::{TestNodes, addr, config};
    use crate::view::View;

    const WITHIN: Duration = Duration::from_secs(20);

    fn register(nodes: &mut TestNodes, id: &str, port: u16) {
        let instance = Instance::new("web", addr(port)).expect("valid").with_id(id);
        nodes.handle_input(addr(2), Input::Register(Arc::new(instance))).expect("accepted");
    }

    /// Member 2 has the instances `a`, `b` and `c`, and has announced a restart.
    fn announced(members: u16) -> TestNodes {
        let mut nodes = TestNodes::joined(members);
        [("a", 81), ("b", 82), ("c", 83)].into_iter().for_each(|(id, port)| register(&mut nodes, id, port));
        nodes
            .handle_input(addr(2), Input::SetRestart(RestartPhase::Announced { seconds: WITHIN.as_secs() as u16 }))
            .expect("accepted");
        nodes.run(Duration::from_secs(1));
        nodes
    }

    fn leave(nodes: &mut TestNodes) {
        nodes.handle_input(addr(2), Input::Leave).expect("accepted");
        nodes.run(Duration::from_millis(100));
        nodes.stop(2);
    }

    /// The ports of the healthy instances in the view of member 1, after each of its events that changes them.
    fn healthy_ports(nodes: &TestNodes) -> Vec<Vec<u16>> {
        let mut view = View::new();
        view.set_ready();
        let mut seen = Vec::new();
        for event in nodes.events_of(1) {
            view.apply(event);
            for service in view.publish() {
                seen.push(service.healthy().iter().map(|one| one.instance.address.port).collect::<Vec<_>>());
            }
        }
        seen.dedup();
        seen.into_iter().skip_while(|ports| ports.len() < 3).collect()
    }

    /// Member 3 joins with an instance of member 2 from its saved view. Returns its healthy instances now and later.
    fn healthy_at_joiner(mut nodes: TestNodes) -> [usize; 2] {
        let owner = crate::membership::Peer { nonce: 0, ..nodes.node(2).peer() };
        leave(&mut nodes);
        let instance = Arc::new(Instance::new("web", addr(81)).expect("valid").with_id("a"));
        let saved = InstanceBeforeRestart { owner, name: "n2".into(), zone: "".into(), within: WITHIN, instance };
        nodes.start_with(config(3, 1, &[1]), Input::KeepIfRestarting(Box::new(saved)));
        [Duration::from_secs(1), WITHIN].map(|wait| {
            nodes.run(wait);
            let mut view = View::new();
            nodes.events_of(3).for_each(|event| view.apply(event));
            view.publish().iter().map(|service| service.healthy_len()).sum()
        })
    }

    #[test]
    fn an_agent_that_is_back_first_keeps_the_instances_of_one_that_restarts_and_not_of_one_that_has_left() {
        assert_eq!(healthy_at_joiner(announced(2)), [1, 0]);
        let mut settled = TestNodes::joined(2);
        settled.run(Duration::from_secs(3));
        assert_eq!(healthy_at_joiner(settled), [0, 0]);
    }

    #[test]
    fn instances_keep_their_calls_until_the_next_start_has_replaced_them() {
        for members in [2, 5] {
            let mut nodes = announced(members);
            leave(&mut nodes);
            nodes.run(Duration::from_secs(8));
            nodes.start(config(2, 2, &[1]));
            nodes.run(Duration::from_secs(2));
            register(&mut nodes, "a", 81);
            register(&mut nodes, "b", 92);
            nodes.run(Duration::from_secs(2));
            assert_eq!(healthy_ports(&nodes), [[81, 82, 83], [81, 92, 83]]);
            nodes.handle_input(addr(2), Input::SetRestart(RestartPhase::Restored)).expect("accepted");
            nodes.run(Duration::from_secs(2));
            assert_eq!(healthy_ports(&nodes)[2..], [[81, 92]]);
            nodes.run(2 * WITHIN);
            assert_eq!(healthy_ports(&nodes).len(), 3);
            assert!(!nodes.events_of(1).any(|event| matches!(event, Event::MemberLeft(_) | Event::CutOff(_))));
            let counters = nodes.node(1).counters();
            assert_eq!((counters.restarts_completed, counters.members_unreachable), (1, 0));
        }
    }

    #[test]
    fn a_member_that_does_not_come_back_has_left_when_its_time_is_over() {
        let mut nodes = announced(3);
        leave(&mut nodes);
        nodes.run(WITHIN - Duration::from_secs(2));
        assert_eq!(healthy_ports(&nodes), [[81, 82, 83]]);
        assert_eq!(nodes.node(1).known_addrs().len(), 2, "a restart of member 1 must know that 2 exists");
        nodes.run(Duration::from_secs(3));
        assert_eq!(nodes.node(1).known_addrs().len(), 1);
        assert_eq!(healthy_ports(&nodes).last(), Some(&Vec::new()));
        assert_eq!(nodes.events_of(1).filter(|event| matches!(event, Event::MemberLeft(_))).count(), 1);
        assert_eq!(nodes.node(1).counters().restarts_timed_out, 1);
    }

    #[test]
    fn a_crash_before_or_after_the_restart_ends_the_calls_at_once() {
        for is_back in [false, true] {
            let mut nodes = announced(5);
            if is_back {
                leave(&mut nodes);
                nodes.start(config(2, 2, &[1]));
                nodes.run(Duration::from_secs(2));
            }
            nodes.stop(2);
            nodes.run(Duration::from_secs(3));
            assert_eq!(healthy_ports(&nodes).last(), Some(&Vec::new()), "back: {is_back}");
        }
    }

    #[test]
    fn a_successor_with_the_name_ends_the_wait() {
        let mut nodes = announced(3);
        leave(&mut nodes);
        nodes.start(crate::node::Config { name: "n2".into(), ..config(9, 1, &[1]) });
        nodes.run(Duration::from_secs(1));
        assert_eq!(healthy_ports(&nodes).last(), Some(&Vec::new()));
    }

    #[test]
    fn a_stop_after_the_restart_removes_the_instances_that_were_kept() {
        let mut nodes = announced(3);
        leave(&mut nodes);
        nodes.start(config(2, 2, &[1]));
        nodes.run(Duration::from_secs(1));
        leave(&mut nodes);
        assert_eq!(healthy_ports(&nodes).last(), Some(&Vec::new()));
    }
}
