//! The sources of imported instances, and the exports of an agent.

use std::borrow::Cow;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings_core::sources::SourceKind;

use super::mirrors::SourceKindJson;

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SourcesJson {
    /// The name of this agent's own region.
    pub datacenter: Arc<str>,
    /// The other names that agents of this cluster have for it. There should be none.
    pub other_datacenters: Vec<Arc<str>>,
    /// The regions to which this agent fails over, the first choice first.
    pub failover: Vec<Arc<str>>,
    /// What any member of the cluster imports, sorted by name.
    pub sources: Vec<SourceJson>,
    /// The services that this agent lets other regions import; `*` for all.
    pub exported: Vec<String>,
    /// How many gateways of other regions read them now.
    pub peers: u64,
    /// This agent's exports to other registries.
    pub exports: Vec<ExportJson>,
}

/// Another region, Kubernetes, or another registry, whose instances are imported.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SourceJson {
    pub name: Arc<str>,
    #[schemars(with = "SourceKindJson")]
    pub kind: SourceKind,
    /// `connecting` until the first snapshot; `stale` while no importer reaches the source.
    #[schemars(extend("enum" = ["connecting", "live", "stale"]))]
    pub state: Cow<'static, str>,
    /// The time since the last contact with a stale source.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stale_ms: Option<u64>,
    /// The number of its instances.
    pub instances: usize,
    /// The members that import it.
    pub importers: Vec<ImporterJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct ImporterJson {
    /// The name of the member.
    pub member: Arc<str>,
    /// Whether the member answers, and gets the changes of the source.
    pub live: bool,
    /// Why it is not live, or which entry it has last left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<Arc<str>>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct ExportJson {
    /// The other registry.
    pub to: Cow<'static, str>,
    /// How many entries it has from this agent.
    pub instances: usize,
    /// Why it is not up to date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}
