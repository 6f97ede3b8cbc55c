//! Where an imported instance comes from, and what an importer says of its source.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// What kind of system a source of instances is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum SourceKind {
    /// The cluster of another region. Lookups find its instances only if they ask for the region, or for failover.
    Region,
    /// The EndpointSlices of a Kubernetes cluster.
    Kubernetes,
    /// A running Consul.
    Consul,
    /// A running etcd.
    Etcd,
}

impl SourceKind {
    /// The kind as a word, the same in all outputs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Region => "region",
            Self::Kubernetes => "kubernetes",
            Self::Consul => "consul",
            Self::Etcd => "etcd",
        }
    }
}

impl fmt::Display for SourceKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// Where an imported instance comes from. Only that source judges its health.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Origin {
    /// The name of the source: that of a region, or `kubernetes`, `consul` or `etcd`.
    pub source: Arc<str>,
    /// What kind of system the source is.
    pub kind: SourceKind,
    /// The member or node that has the instance there.
    pub node: Arc<str>,
    /// Set while the source is not reached: when it was last heard from, in milliseconds since the Unix epoch. The
    /// instance keeps its last status, and so its calls.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale_since: Option<u64>,
}

/// The link of an importer to its source.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum SourceLink {
    /// The importer has had no snapshot since its start.
    Connecting,
    /// Its earlier records hold a whole snapshot, and it gets the changes.
    Live,
    /// It had a snapshot, but no longer reaches the source.
    Lost {
        /// The last contact, in milliseconds since the Unix epoch.
        since: u64,
    },
    /// Its link has just failed. Its imports are not stale yet, but may lack changes.
    Reconnecting,
}

/// What an importer publishes about one source.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SourceState {
    /// The name of the source.
    pub source: Arc<str>,
    /// What kind of system it is.
    pub kind: SourceKind,
    /// Whether the importer reaches it.
    pub link: SourceLink,
    /// Why the link is not live, or which entry was last left out. Empty if there is no problem.
    pub problem: Arc<str>,
}

/// A record in which a member says something of sources or of shared instances.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Statement {
    /// The member imports this source.
    Source(SourceState),
    /// The member takes its cluster to be this data centre.
    Datacenter(Arc<str>),
    /// The agent publishes these statements about shared instances.
    Page(crate::records::shared::LedgerPage),
}
