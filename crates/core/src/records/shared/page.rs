//! Pages: the records in which an agent publishes statements.

use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{RankedStatement, VersionVector};

/// The page that has no statements, but what an agent says of itself.
pub const HEADER_PAGE: u16 = 0;

/// The most pages of one agent. They fit into its records beside its instances, and hold all statements at the limits.
pub const PAGES_MAX: u16 = 900;

/// The most guests that the maintenance of one machine covers.
pub const GUESTS_MAX: usize = 128;

/// The most orders of absent agents that one agent repeats. With all their guests, they fit into its first page.
pub const REPEATED_ORDERS_MAX: usize = 16;

/// The content of one record.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct LedgerPage {
    /// Its number among the pages of its agent.
    pub number: u16,
    /// Only the first page has one.
    pub header: Option<LedgerHeader>,
    /// It comes with the header.
    pub sync: Option<SyncState>,
    /// Only the first page has one, also while the cluster has no shared instances.
    pub notice: Option<AgentNotice>,
    /// The statements.
    pub statements: Vec<RankedStatement>,
}

/// What an agent tells the programs of its cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct AgentNotice {
    /// Its name.
    pub name: Arc<str>,
    /// The address that it advertises.
    pub machine: IpAddr,
    /// The maintenance of its machine.
    pub maintenance: Option<Maintenance>,
    /// Changes whenever an operator ends the maintenance of the machine. That also ends one of an agent that is gone.
    pub ends: u8,
    /// During that maintenance, the addresses of the members behind the machine's own bridges. On the wire it is a
    /// field of the page, so that earlier releases skip it.
    #[serde(skip)]
    pub guests: Vec<IpAddr>,
    /// The orders that it has heard from agents which are absent now. On the wire, they too are fields of the page.
    #[serde(skip)]
    pub repeated: Vec<MachineOrder>,
}

/// An agent's order to the programs of its machine to go into maintenance.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct MachineOrder {
    /// The name of the agent.
    pub agent: Arc<str>,
    /// The address that it advertises.
    pub machine: IpAddr,
    /// See [`AgentNotice::guests`].
    pub guests: Vec<IpAddr>,
    /// The maintenance.
    pub maintenance: Maintenance,
}

/// A maintenance, by the wall clock of one member.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Maintenance {
    /// The reason, for people.
    #[serde(default)]
    pub reason: Arc<str>,
    /// When it ends by itself, in milliseconds since the Unix epoch.
    pub until_ms: Option<u64>,
}

/// What an agent says of itself. It also offers the agent as a keeper.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct LedgerHeader {
    /// Its hybrid logical clock, which is past every rank that it has seen.
    pub clock_us: u64,
    /// The time of the latest brief tombstone that is no longer published, and of the latest lasting one.
    pub horizons_us: [u64; 2],
    /// Whether it has a data directory.
    pub has_disk: bool,
}

/// What an agent has seen of the others.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct SyncState {
    /// The writes that it has seen, or that an agent has seen with which it has caught up.
    pub seen: VersionVector,
    /// Whether other agents have dropped a removal that it has never seen.
    #[serde(rename = "was_out_of_touch")]
    pub is_stale: bool,
}
