//! What a member knows of the agents of its cluster: whether there are any, and whether one of them has put the
//! member's machine into maintenance.

use std::net::IpAddr;
use std::sync::Arc;

use super::{Maintenance, OwnInstances};
use crate::membership::NodeId;
use crate::records::shared::AgentNotice;
use crate::sorted_map::SortedMap;
use crate::time::Time;

#[derive(Default, Debug)]
pub(super) struct KnownAgents {
    /// With the [`AgentNotice::ends`] of each.
    present: SortedMap<NodeId, u8>,
    /// By the name of the agent, which outlasts its id.
    orders: SortedMap<Arc<str>, MachineOrder>,
    /// Whether this member is an agent itself.
    is_agent: bool,
    ignores_orders: bool,
}

#[derive(Debug)]
struct MachineOrder {
    agent: NodeId,
    machine: IpAddr,
    maintenance: Maintenance,
    ends_at: Option<Time>,
}

impl KnownAgents {
    pub(super) fn next_end(&self) -> Option<Time> {
        self.orders.values().filter_map(|order| order.ends_at).min()
    }
}

/// Whether two members of one cluster run on one machine. One on loopback reaches no other machine.
pub fn share_machine(one: IpAddr, other: IpAddr) -> bool {
    let (one, other) = (one.to_canonical(), other.to_canonical());
    one == other || one.is_loopback() || other.is_loopback()
}

/// # Agents
impl OwnInstances {
    /// Whether this member, or any other, is an agent.
    pub fn has_agent(&self) -> bool {
        self.agents.is_agent || !self.agents.present.is_empty()
    }

    /// Whether a member is an agent.
    pub fn is_agent(&self, id: NodeId) -> bool {
        if id == self.me() { self.agents.is_agent } else { self.agents.present.contains_key(&id) }
    }

    /// Makes this member an agent. The maintenance of another agent does not reach its instances.
    pub fn become_agent(&mut self) {
        self.agents.is_agent = true;
        self.ignore_machine_maintenance();
    }

    /// From now on, only this member itself can put its instances into maintenance.
    pub fn ignore_machine_maintenance(&mut self) {
        self.agents.ignores_orders = true;
        self.follow_machine_orders();
    }

    /// Takes in what an agent says now. If it is gone, its maintenance of this machine holds until it is back, an
    /// operator ends it, or its time is up: the agent of a machine in maintenance is likely to stop.
    pub(crate) fn read_agent_notice(&mut self, agent: NodeId, notice: Option<AgentNotice>) {
        let Some(AgentNotice { name, machine, maintenance, ends }) = notice else {
            self.agents.present.remove(&agent);
            let own = self.member.address;
            return self.agents.orders.retain(|_, order| order.agent != agent || share_machine(order.machine, own));
        };
        let KnownAgents { present, orders, .. } = &mut self.agents;
        if present.insert(agent, ends).is_some_and(|before| before != ends) {
            orders.retain(|_, order| present.contains_key(&order.agent) || !share_machine(order.machine, machine));
        }
        self.agents.orders.remove(&name);
        if let Some(maintenance) = maintenance {
            let ends_at = maintenance.ends_at(self.clock);
            self.agents.orders.insert(name, MachineOrder { agent, machine, maintenance, ends_at });
        }
        self.follow_machine_orders();
    }

    pub(super) fn follow_machine_orders(&mut self) {
        self.agents.orders.retain(|_, order| order.ends_at.is_none_or(|at| at > self.clock.now));
        let applies = |order: &&MachineOrder| share_machine(order.machine, self.member.address);
        let order = self.agents.orders.values().find(applies).filter(|_| !self.agents.ignores_orders);
        let maintenance = order.map(|order| order.maintenance.clone());
        if self.member.of_machine != maintenance {
            self.member.of_machine = maintenance;
            self.touch_all();
        }
    }
}
