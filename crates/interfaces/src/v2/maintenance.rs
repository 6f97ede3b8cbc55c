//! `GET /v2/maintenance`: what the maintenance of a machine covers.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;

use super::json::{self, ok};
use super::types::{AbsentAgentJson, MaintenanceScopeJson};
use crate::state::HttpState;
use tidings_core::ledger::MachineOrder;

pub(super) async fn scope(State(http): State<Arc<HttpState>>) -> Response {
    let guests = http.services.guests().await;
    let orders = http.services.with_writes(|writes| writes.orders_of_absent_agents());
    ok(&MaintenanceScopeJson { guests, absent_agents: orders.into_iter().map(absent_agent).collect() })
}

fn absent_agent(order: MachineOrder) -> AbsentAgentJson {
    let maintenance = json::maintenance(&order.maintenance.into());
    AbsentAgentJson { member: order.agent, machine: order.machine.to_string(), maintenance }
}
