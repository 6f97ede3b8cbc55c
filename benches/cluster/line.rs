//! The events that a `tidings node` process prints.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

/// An event that a member printed, with the fields that the experiments use.
#[derive(Debug, Deserialize)]
pub(crate) struct Line {
    ts: String,
    pub(crate) event: String,
    pub(crate) member: Option<String>,
    pub(crate) member_id: Option<String>,
    pub(crate) addr: Option<String>,
    pub(crate) instance: Option<String>,
    pub(crate) reason: Option<String>,
    #[serde(default)]
    pub(crate) tags: BTreeMap<String, String>,
    pub(crate) record: Option<Value>,
    pub(crate) stats: Option<BTreeMap<String, u64>>,
    pub(crate) members: Option<Vec<Value>>,
    pub(crate) services: Option<Vec<Value>>,
    pub(crate) keys: Option<Vec<Value>>,
    pub(crate) unanswered: Option<Vec<Value>>,
    pub(crate) command: Option<String>,
    /// When the member wrote the event: the parsed value of `ts`.
    #[serde(skip)]
    pub(crate) at: Timestamp,
}

impl Line {
    /// The value of a key in the record's metadata.
    pub(crate) fn meta(&self, key: &str) -> Option<&str> {
        self.record.as_ref()?.get("meta")?.get(key)?.as_str()
    }

    pub(crate) fn has_tag(&self, tag: &str) -> bool {
        let tags = self.record.as_ref().and_then(|record| record.get("tags")?.as_array());
        tags.is_some_and(|tags| tags.iter().any(|t| t == tag))
    }

    pub(crate) fn is(&self, event: &str, member: &str) -> bool {
        self.event == event && self.member.as_deref() == Some(member)
    }
}

pub(crate) fn parse(text: &str) -> Result<Line, String> {
    let strange = |error: &dyn std::fmt::Display| format!("{text:.200} is not a valid event: {error}");
    let mut line: Line = serde_json::from_str(text).map_err(|error| strange(&error))?;
    line.at = line.ts.parse().map_err(|error| strange(&error))?;
    Ok(line)
}
