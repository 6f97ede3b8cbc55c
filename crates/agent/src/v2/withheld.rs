//! The entries that an agent withholds, and the requests that register or discard them.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings_core::records::Instance;

use super::mirrors::RecordJson;

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct WithheldJson {
    /// Sorted by id.
    pub withheld: Vec<WithheldEntryJson>,
}

/// An entry without a lease that the agent keeps, but does not publish.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct WithheldEntryJson {
    /// The id by which it is registered again or discarded.
    pub id: String,
    #[schemars(with = "RecordJson")]
    pub record: Arc<Instance>,
    /// The number of its health checks.
    pub checks: usize,
    /// `holder_revoked`, or `probably_removed` while this agent was away. Missing if a release before 0.1.5 withheld
    /// it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The name or the id of the agent that has held it. Missing if `reason` is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holder: Option<String>,
}

/// Which withheld entries are meant. It must have either `ids` or `all`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WithheldChoiceJson {
    /// The entries with these ids.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ids: Vec<String>,
    /// All entries.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct WithheldOutcomeJson {
    /// What was done, for people.
    pub done: String,
    /// The entries for which it was done.
    pub ids: Vec<String>,
    /// The entries for which it has failed.
    pub failed: Vec<WithheldFailureJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct WithheldFailureJson {
    /// The id of the entry.
    pub id: String,
    /// The reason, for people. The entry stays withheld, unless the reason is that the change could not be saved.
    pub error: String,
}
