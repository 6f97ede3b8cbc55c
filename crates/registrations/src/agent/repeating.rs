//! Repeats the orders of absent agents, so that a program which starts on a machine in maintenance learns of it.

use super::AgentWrites;
use tidings_core::ledger::{KEEPERS, MachineOrder};

/// # The orders of absent agents
impl AgentWrites {
    /// The orders of agents that are gone which this agent has heard, first-hand or repeated. Each agent comes once.
    pub fn orders_of_absent_agents(&self) -> Vec<MachineOrder> {
        let heard = self.own.orders_to_repeat(|_| true).chain(self.own.repeated_orders());
        let mut orders: Vec<MachineOrder> = heard.filter(|order| order.agent != self.setup.name).cloned().collect();
        orders.sort_by(|one, other| one.agent.cmp(&other.agent));
        orders.dedup_by(|one, other| one.agent == other.agent);
        orders
    }

    /// The orders that belong into this agent's notice. Only the reachable agents with the lowest ids repeat any. The
    /// keepers of the ledger would not do: in a cluster without shared instances, every agent is one.
    pub(super) fn orders_for_notice(&self) -> impl Iterator<Item = &MachineOrder> {
        let orders = self.own.orders_to_repeat(|agent| self.ledger.others.is_reachable(agent));
        orders.take_while(|_| self.repeats_orders()).filter(|order| order.agent != self.setup.name)
    }

    fn repeats_orders(&self) -> bool {
        let lower = self.own.other_agents().take_while(|agent| *agent < self.own.me());
        lower.filter(|agent| self.ledger.others.is_reachable(*agent)).nth(KEEPERS - 1).is_none()
    }
}
