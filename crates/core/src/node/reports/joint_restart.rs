//! Agents that restart together. An absent agent has no records in the cluster, so one that comes back before it would
//! deny its instances. It takes them from the view that it had before, and awaits that agent as the other members do.

use std::sync::Arc;
use std::time::Duration;

use crate::effect::{Event, GoneReason, InstanceBeforeRestart, Outbox, Report};
use crate::membership::{Generation, Member, MemberState, NodeId};
use crate::node::Node;
use crate::records::PackedInstance;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{ListedMember, ListedState};

/// A member that has joined only just before another one leaves may have missed its announcement.
const KNOWN_TO_ALL_AFTER: Duration = Duration::from_secs(2);

/// The agents that this member knew before its planned restart, until it has joined.
#[derive(Default, Debug)]
pub(super) struct AgentsBeforeRestart(SortedMap<NodeId, AgentBeforeRestart>);

#[derive(Debug)]
struct AgentBeforeRestart {
    member: Member,
    until: Time,
    instances: Vec<PackedInstance>,
}

impl Node {
    pub(in crate::node) fn keep_if_restarting(&mut self, now: Time, saved: InstanceBeforeRestart) {
        let InstanceBeforeRestart { owner, name, zone, within, instance } = saved;
        let new = || AgentBeforeRestart {
            member: Member { zone, ..Member::new(owner, name) },
            until: now + within,
            instances: Vec::new(),
        };
        let agent = self.reports.agents_before.0.entry(owner.id).or_insert_with(new);
        agent.instances.push(PackedInstance::pack(Arc::unwrap_or_clone(instance)));
    }

    /// Tells a joining member which members have left for good: these get the last generation of their start.
    pub(in crate::node) fn mark_final_departures(&self, members: &mut [ListedMember]) {
        let Some(joined_at) = self.joined_at() else { return };
        let was_told = |id| self.roster.get(id).is_some_and(|entry| entry.since >= joined_at + KNOWN_TO_ALL_AFTER);
        for listed in members.iter_mut().filter(|listed| listed.state == ListedState::Left) {
            if was_told(listed.peer.id) && !self.reports.restarts.awaits(listed.peer.id) {
                listed.peer.generation = Generation::new(listed.peer.epoch(), u16::MAX);
            }
        }
    }

    /// An agent that the cluster lists as running, down or gone for good is not in a restart.
    pub(in crate::node) fn note_agents_not_restarting(&mut self, members: &[ListedMember]) {
        let may_restart =
            |listed: &ListedMember| listed.state == ListedState::Left && listed.peer.generation.renewals() != u16::MAX;
        for listed in members.iter().filter(|listed| !may_restart(listed)) {
            self.reports.agents_before.0.remove(&listed.peer.id);
        }
    }

    /// Reports each remaining agent as if it announced its restart and left now. Call it when the member has joined.
    pub(in crate::node) fn await_agents_before_restart(&mut self, now: Time, out: &Outbox) {
        for (owner, AgentBeforeRestart { member, until, instances }) in
            std::mem::take(&mut self.reports.agents_before.0)
        {
            let has_successor = self.roster.is_present_at(member.peer.addr);
            // Old gossip may have named the agent before the list said that it has left.
            let is_listed = self.roster.get(owner).is_some_and(|entry| entry.state != MemberState::Left);
            if until <= now || has_successor || is_listed {
                continue;
            }
            let member = Member { back_within: Some(until.since(now)), ..member };
            self.reports.add(Event::MemberUp(Arc::new(member.clone())).into(), out);
            for instance in instances {
                self.reports.add(Report::Up { owner, instance: instance.clone() }, out);
                self.reports.add(Report::Down { owner, instance, reason: GoneReason::OwnerLeft }, out);
            }
            self.reports.add(Event::MemberLeft(Arc::new(member.with_state(MemberState::Left))).into(), out);
        }
    }
}
