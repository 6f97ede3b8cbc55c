//! What the maintenance of a machine covers.

use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MaintenanceScopeJson {
    /// The IP addresses of the members behind the own bridges of the agent's machine. Its maintenance covers them.
    #[schemars(with = "Vec<String>")]
    pub guests: Vec<IpAddr>,
}
