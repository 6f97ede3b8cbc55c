//! The bodies for values, messages and queries.

use std::sync::Arc;

use bytes::Bytes;
use data_encoding::BASE64;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings::MemberState;
use tidings::messaging::MissedReason;
use tidings::messaging::limits::QUERY_TIMEOUT_MAX;

use super::mirrors::MemberStateJson;
use super::{HEX_16, STALE};

const TIMEOUT_MAX_MS: u64 = QUERY_TIMEOUT_MAX.as_secs() * 1_000;

/// Bytes. A response has `data` if they are UTF-8, and otherwise `data_base64`. A request has at most one of the two.
#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DataJson {
    /// The bytes as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
    /// The bytes in Base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
}

/// The content of a value or a message; empty if both keys are missing.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DataRequestJson {
    #[serde(flatten)]
    pub content: DataJson,
}

/// The member that has set a value, published a message, asked or answered.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AuthorJson {
    /// The name of the member.
    pub member: Arc<str>,
    /// The permanent id of the member, 16 hexadecimal digits.
    #[schemars(pattern(HEX_16))]
    pub member_id: String,
    /// The identity that the member has proved, such as `service/web`; absent without identities.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<Arc<str>>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ValuesJson {
    /// The values, in order of their keys and then of their members' names.
    pub values: Vec<ValueJson>,
    #[schemars(description = STALE)]
    pub stale: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ValueJson {
    /// The key of the value.
    pub key: Arc<str>,
    #[serde(flatten)]
    pub content: DataJson,
    #[serde(flatten)]
    pub author: AuthorJson,
    #[schemars(with = "MemberStateJson")]
    pub state: MemberState,
}

/// An event of a subscription.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum DeliveryJson {
    Message {
        topic: Arc<str>,
        number: u64,
        #[serde(flatten)]
        content: DataJson,
        #[serde(flatten)]
        author: AuthorJson,
    },
    Missed {
        reason: String,
        text: String,
        /// Whether the agent has restarted since the client's last event.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        restarted: bool,
        #[serde(flatten)]
        author: Option<AuthorJson>,
    },
}

impl DeliveryJson {
    /// The first event for a client that has come back, and cannot resume.
    pub fn after_reconnect(restarted: bool) -> Self {
        let why = if restarted { "the agent has restarted, and has lost its values" } else { "the connection broke" };
        let reason = MissedReason::Expired.as_str().to_owned();
        Self::Missed { reason, text: format!("messages may be missing: {why}"), restarted, author: None }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TopicJson {
    /// Whether the agent is isolated or has stopped, or a publisher is out of its reach. Bypass a cache meanwhile.
    pub may_miss_messages: bool,
    /// The notice that still holds, for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

/// A query. It goes to the members that meet all its conditions, and without any to all members.
#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct QueryRequestJson {
    #[serde(flatten)]
    pub content: DataJson,
    /// Only members with an instance of this service.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// Only members with all these tags. An empty map is no condition.
    #[serde(default)]
    pub tags: std::collections::BTreeMap<String, String>,
    /// Only members with one of these names; an empty list is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1))]
    pub members: Option<Vec<String>>,
    /// How long the members are waited for; 5,000 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = TIMEOUT_MAX_MS))]
    pub timeout_ms: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct QueryAnswersJson {
    /// One entry for each member that was asked, in order of their names.
    pub answers: Vec<QueryAnswerJson>,
}

/// The answer of one member, or why it has none.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct QueryAnswerJson {
    #[serde(flatten)]
    pub author: AuthorJson,
    /// `answered` if the entry has data.
    #[schemars(extend("enum" = [
        "answered", "no_handler", "failed", "busy", "forbidden", "unreachable", "timed_out",
    ]))]
    pub result: String,
    #[serde(flatten)]
    pub content: DataJson,
    /// Why the member has no answer, for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// An event in the stream of a query's answers.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum QueryEventJson {
    Answer(QueryAnswerJson),
    /// Every member has a result.
    End,
}

/// An event in the stream of a handler.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename = "query")]
pub struct HandledQueryJson {
    pub id: String,
    pub topic: Arc<str>,
    pub timeout_ms: u64,
    #[serde(flatten)]
    pub content: DataJson,
    #[serde(flatten)]
    pub author: AuthorJson,
}

/// The answer to a query, or why there is none.
#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AnswerRequestJson {
    #[serde(flatten)]
    pub content: DataJson,
    /// Why the handler has failed. The asker gets the first 512 bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl DataJson {
    pub fn of(bytes: &[u8]) -> Self {
        match std::str::from_utf8(bytes) {
            Ok(text) => Self { data: Some(text.to_owned()), data_base64: None },
            Err(_) => Self { data: None, data_base64: Some(BASE64.encode(bytes)) },
        }
    }

    /// # Errors
    /// Both keys are present, or the Base64 is not valid.
    pub fn bytes(&self) -> Result<Bytes, String> {
        match (&self.data, &self.data_base64) {
            (Some(_), Some(_)) => Err("give data or data_base64, not both".to_owned()),
            (None, Some(encoded)) => BASE64
                .decode(encoded.as_bytes())
                .map(Bytes::from)
                .map_err(|error| format!("data_base64 must be Base64 with padding, such as aGk=, but has an {error}")),
            (text, None) => Ok(text.clone().unwrap_or_default().into()),
        }
    }
}
