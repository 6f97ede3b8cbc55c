//! The writes that an agent of tidings takes, as a state machine without clock, lock, task or file.
//!
//! [`AgentWrites`] takes a write and the time, and says what to save, what to publish and what to answer. The agent
//! runs it with real files and sockets, and the simulator with its own. It builds on the member's [own
//! instances](tidings_core::own) and on its [ledger](tidings_core::ledger). A program that embeds the library does not
//! compile this crate.
//!
//! All items are public only for `tidings-agent` and `tidings-sim`, and any release may change them. Those that the
//! agent re-exports are part of its API.

mod agent;
mod check_state;
pub mod checks;
mod completion;
mod definition;
mod entry_definition;
mod error;
mod external_node;
mod instance_table;
pub mod last_run;
mod lease;
pub mod ledger;
mod registered_instance;
mod rights;
pub mod rule_keys;
pub mod saved;

pub use agent::{
    AgentSetup, AgentWrites, CHECKS_MAX, DEFAULT_CHECK_EVERY, InstanceDrain, LOCAL_CHECKS_MAX, LOCAL_INSTANCES_MAX,
    LocalPorts, MAPPING_GROUP, MaintenanceReach, NumberedCheck, PortState, RemovalReach, RenewedSession,
    STANDS_IN_BELOW, SaveBatch, SavedFiles, WatchedPort, WriteCounts, WriteTicket, check_definitions, removal_of,
};
pub use check_state::LocalCheck;
pub use definition::{ExistingInstance, Origin, ServiceDefinition};
pub use error::{BatchError, LocalServiceError};
pub use external_node::{EXTERNAL_ADDRESS, EXTERNAL_ID, EXTERNAL_NODE, ExternalNode};
pub use lease::{LEASED_META_BYTES_MAX, Lease, lease_check_id};
pub use registered_instance::RegisteredInstance;
pub use rights::{TokenLimit, WriteRights};

/// Log target of everything about services registered at an agent.
pub const SERVICES_LOG: &str = "tidings::services";
