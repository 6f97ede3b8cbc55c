//! What the maintenance of a machine covers.

use std::net::IpAddr;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::MaintenanceJson;

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MaintenanceScopeJson {
    /// The IP addresses of the members behind the own bridges of the agent's machine. Its maintenance covers them.
    #[schemars(with = "Vec<String>")]
    pub guests: Vec<IpAddr>,
    /// The machines of the cluster that stay in maintenance while their agents are gone.
    pub absent_agents: Vec<AbsentAgentJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct AbsentAgentJson {
    /// The name of the agent.
    pub member: Arc<str>,
    /// The IP address of its machine.
    pub machine: String,
    pub maintenance: MaintenanceJson,
}
