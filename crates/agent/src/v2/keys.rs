//! The keys of the cluster.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::HEX_16;

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeysJson {
    /// The keyring of this member, without the secrets.
    pub keys: Vec<KeyJson>,
    /// The keyrings of all other present members.
    pub members: Vec<MemberKeysJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeyJson {
    pub id: u8,
    /// The fingerprint of the secret, 16 hexadecimal digits.
    #[schemars(pattern(HEX_16))]
    pub fingerprint: String,
    /// Whether the member uses this key for sealing.
    pub in_use: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct MemberKeysJson {
    pub member: Arc<str>,
    pub member_id: String,
    pub addr: String,
    /// The keys of the member; absent if it did not report them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<Vec<KeyJson>>,
    /// Why the member did not report its keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

// It holds a secret, and so is not `Debug`.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyRequestJson {
    /// The key, as `tidings keygen` prints it.
    #[schemars(pattern("^tdk1_"), length(max = 256))]
    pub key: String,
}
