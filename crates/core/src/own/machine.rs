//! What a member knows of the agents of its cluster: whether there are any, and whether one of them has put the
//! member's machine into maintenance.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use super::OwnInstances;
use crate::membership::NodeId;
use crate::records::limits::{NAME_BYTES_MAX, REASON_BYTES_MAX};
use crate::records::shared::{AgentNotice, MachineOrder, REPEATED_ORDERS_MAX};
use crate::sorted_map::SortedMap;
use crate::time::{ClockReading, Time};

/// How long the order of an agent that is gone is repeated. A machine that was retired in maintenance never ends it.
const REPEATED_FOR_MAX: Duration = Duration::from_hours(7 * 24);

#[derive(Default, Debug)]
pub(super) struct KnownAgents {
    present: SortedMap<NodeId, PresentAgent>,
    /// The orders that were heard first-hand, by the name of the agent, which outlasts its id.
    orders: SortedMap<Arc<str>, HeardOrder>,
    /// The orders that other agents repeat now. None is kept longer or passed on, so no order can circulate for ever.
    repeated: Vec<HeardOrder>,
    /// Whether this member is an agent itself.
    is_agent: bool,
    ignores_orders: bool,
}

#[derive(Debug)]
struct PresentAgent {
    name: Arc<str>,
    /// See [`AgentNotice::ends`].
    ends: u8,
}

#[derive(Debug)]
struct HeardOrder {
    order: MachineOrder,
    /// The agent in whose notice it was.
    from: NodeId,
    ends_at: Option<Time>,
    /// When that notice disappeared.
    gone_at: Option<Time>,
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

    /// The other agents, in the order of their ids.
    pub fn other_agents(&self) -> impl Iterator<Item = NodeId> {
        self.agents.present.keys().copied()
    }

    /// The orders that this member has heard first-hand from agents that are gone or not reachable.
    pub fn orders_to_repeat(&self, is_reachable: impl Fn(NodeId) -> bool) -> impl Iterator<Item = &MachineOrder> {
        let now = self.clock.now;
        let of_absent = self.agents.orders.values().filter(move |heard| match heard.gone_at {
            Some(gone_at) => now.since(gone_at) < REPEATED_FOR_MAX,
            None => !is_reachable(heard.from),
        });
        // A faulty agent must not make the notice of this one too large.
        of_absent.map(|heard| &heard.order).filter(|order| is_within_limits(order)).take(REPEATED_ORDERS_MAX)
    }

    /// The orders that other agents repeat, but for those of an agent whose own notice is known.
    pub fn repeated_orders(&self) -> impl Iterator<Item = &MachineOrder> {
        self.agents.repeated.iter().map(|heard| &heard.order).filter(|order| !self.agents.has_name(&order.agent))
    }

    /// Ends the orders that agents which are gone have left for this member's machine.
    pub fn end_orders_of_gone_agents(&mut self) {
        self.agents.end_orders_of_gone(self.member.address);
        self.follow_machine_orders();
    }

    /// Takes in what an agent says now. If it is gone, its maintenance holds until it is back, an operator ends it, or
    /// its time is up: the agent of a machine in maintenance is likely to stop.
    pub(crate) fn read_agent_notice(&mut self, agent: NodeId, notice: Option<AgentNotice>) {
        self.agents.repeated.retain(|heard| heard.from != agent);
        match notice {
            Some(notice) => self.agents.note_notice(agent, notice, self.clock),
            None => self.agents.note_departure(agent, self.member.address, self.clock.now),
        }
        self.follow_machine_orders();
    }

    pub(super) fn follow_machine_orders(&mut self) {
        self.agents.end_due_orders(self.clock.now);
        let order = self.agents.order_for(self.member.address).filter(|_| !self.agents.ignores_orders);
        let maintenance = order.map(|order| order.maintenance.clone());
        if self.member.of_machine != maintenance {
            self.member.of_machine = maintenance;
            self.touch_all();
        }
    }
}

impl KnownAgents {
    pub(super) fn next_end(&self) -> Option<Time> {
        self.orders.values().chain(&self.repeated).filter_map(|heard| heard.ends_at).min()
    }

    fn note_notice(&mut self, from: NodeId, notice: AgentNotice, clock: ClockReading) {
        let AgentNotice { name, machine, maintenance, ends, guests, repeated } = notice;
        let before = self.present.insert(from, PresentAgent { name: Arc::clone(&name), ends });
        if before.is_some_and(|before| before.ends != ends) {
            self.end_orders_of_gone(machine);
        }
        let heard = |order: MachineOrder| {
            let ends_at = order.maintenance.ends_at(clock);
            HeardOrder { order, from, ends_at, gone_at: None }
        };
        self.orders.retain(|agent, earlier| *agent != name && earlier.from != from);
        if let Some(maintenance) = maintenance {
            let order = MachineOrder { agent: Arc::clone(&name), machine, guests, maintenance };
            self.orders.insert(name, heard(order));
        }
        self.repeated.extend(repeated.into_iter().map(heard));
    }

    /// A program at the address `own` keeps only an order for itself. An agent keeps any, because it may repeat it.
    fn note_departure(&mut self, agent: NodeId, own: IpAddr, now: Time) {
        let Some(PresentAgent { name, .. }) = self.present.remove(&agent) else { return };
        let is_replaced = self.has_name(&name);
        let Some(heard) = self.orders.get_mut(&name).filter(|heard| heard.from == agent) else { return };
        heard.gone_at = Some(now);
        let is_needed = self.is_agent || covers(&heard.order, own);
        if is_replaced || !is_needed {
            self.orders.remove(&name);
        }
        self.limit_orders_of_gone();
    }

    fn limit_orders_of_gone(&mut self) {
        let of_gone = self.orders.iter().filter_map(|(name, heard)| Some((heard.gone_at?, Arc::clone(name))));
        let of_gone: Vec<(Time, Arc<str>)> = of_gone.collect();
        if of_gone.len() > REPEATED_ORDERS_MAX
            && let Some((_, oldest)) = of_gone.iter().min()
        {
            self.orders.remove(oldest);
        }
    }

    fn end_orders_of_gone(&mut self, machine: IpAddr) {
        self.orders.retain(|_, heard| heard.gone_at.is_none() || !share_machine(heard.order.machine, machine));
    }

    fn end_due_orders(&mut self, now: Time) {
        self.orders.retain(|_, heard| heard.ends_at.is_none_or(|at| at > now));
        self.repeated.retain(|heard| heard.ends_at.is_none_or(|at| at > now));
    }

    fn order_for(&self, member: IpAddr) -> Option<&MachineOrder> {
        let first_hand = self.orders.values().map(|heard| &heard.order).find(|order| covers(order, member));
        let mut repeated = self.repeated.iter().map(|heard| &heard.order);
        first_hand.or_else(|| repeated.find(|order| covers(order, member) && !self.has_name(&order.agent)))
    }

    fn has_name(&self, name: &str) -> bool {
        self.present.values().any(|agent| *agent.name == *name)
    }
}

fn covers(order: &MachineOrder, member: IpAddr) -> bool {
    share_machine(order.machine, member) || order.guests.contains(&member.to_canonical())
}

fn is_within_limits(order: &MachineOrder) -> bool {
    order.agent.len() <= NAME_BYTES_MAX && order.maintenance.reason.len() <= REASON_BYTES_MAX
}
