//! The requests and their answers: one byte, and then JSON. Readers skip the keys that they do not know.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{NotedChange, OwnerRefusal};
use crate::host::clock::unix_ms;
use tidings_core::membership::NodeId;
use tidings_core::own::{FieldChange, InstanceChange, InstanceEdit, Maintenance};
use tidings_core::records::{Instance, Key};

/// The first byte of a request and of its answer. Requests for the node begin with their wire version.
const OPERATOR_BYTE: u8 = 0x6f;

/// The most bytes of a request or an answer.
const MESSAGE_BYTES_MAX: usize = 256 * 1024;

/// An [`InstanceChange`] on the wire. Times are spans, because the clocks of two members differ.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OperatorChange {
    /// Set the weight.
    Weight(u32),
    /// Begin a maintenance.
    Maintenance {
        /// The reason, for people.
        reason: Arc<str>,
        /// The time after which the maintenance ends by itself.
        for_ms: Option<u64>,
    },
    /// End the maintenance.
    EndMaintenance,
    /// Tell all members that the instance drains, and then withdraw it.
    Drain {
        /// The longest wait for the members.
        timeout_ms: u64,
    },
    /// Withdraw the instance.
    Deregister,
    /// Change what the registration states.
    Edit(Box<InstanceEdit>),
}

impl OperatorChange {
    /// `None` for an override, which only a statement can make.
    pub fn of(change: InstanceChange) -> Option<Self> {
        Some(match change {
            InstanceChange::Field(FieldChange::Weight(weight) | FieldChange::WeightField(weight)) => {
                Self::Weight(weight)
            }
            InstanceChange::Field(FieldChange::Maintenance(Some(Maintenance { reason, until_ms }))) => {
                Self::Maintenance { reason, for_ms: until_ms.map(|until| until.saturating_sub(unix_ms())) }
            }
            InstanceChange::Field(FieldChange::Maintenance(None)) => Self::EndMaintenance,
            InstanceChange::Field(FieldChange::Override(_)) => return None,
            InstanceChange::Drain(timeout) => {
                Self::Drain { timeout_ms: u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX) }
            }
            InstanceChange::Deregister => Self::Deregister,
            InstanceChange::Edit(edit) => Self::Edit(Box::new(edit)),
        })
    }
}

impl From<OperatorChange> for InstanceChange {
    fn from(change: OperatorChange) -> Self {
        match change {
            OperatorChange::Weight(weight) => FieldChange::Weight(weight).into(),
            OperatorChange::Maintenance { reason, for_ms } => {
                let until_ms = for_ms.map(|millis| unix_ms().saturating_add(millis));
                FieldChange::Maintenance(Some(Maintenance { reason, until_ms })).into()
            }
            OperatorChange::EndMaintenance => FieldChange::Maintenance(None).into(),
            OperatorChange::Drain { timeout_ms } => Self::Drain(Duration::from_millis(timeout_ms)),
            OperatorChange::Deregister => Self::Deregister,
            OperatorChange::Edit(edit) => Self::Edit(*edit),
        }
    }
}

/// What the asking member says about its client.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct AskingClient {
    /// Whether the client had to show a token for this request.
    pub has_token: bool,
    /// The name of the token, never its secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token_name: Option<Arc<str>>,
    /// The token is for single services, so the instance must still be of this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only_service: Option<Arc<str>>,
}

impl From<bool> for AskingClient {
    fn from(has_token: bool) -> Self {
        Self { has_token, ..Self::default() }
    }
}

/// The result of a change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ChangedInstance {
    /// The instance as its owner has published it last.
    pub record: Instance,
    /// Whether the instance is withdrawn.
    pub is_withdrawn: bool,
    /// Set after a drain.
    pub drain: Option<DrainConfirmations>,
}

impl ChangedInstance {
    /// An instance that is still registered.
    pub const fn published(record: Instance) -> Self {
        Self { record, is_withdrawn: false, drain: None }
    }

    /// An instance that is withdrawn, perhaps after a drain.
    pub fn withdrawn(record: Instance, drain: Option<crate::registry::DrainedInstance>) -> Self {
        let drain = drain.map(|drain| DrainConfirmations { confirmed: drain.confirmed, members: drain.members });
        Self { record, is_withdrawn: true, drain }
    }
}

/// How many members knew of a drain before the instance was withdrawn.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DrainConfirmations {
    /// The members that knew, including the owner.
    pub confirmed: usize,
    /// The members that had to know.
    pub members: usize,
}

/// The settings of a member, without secrets.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct MemberSettings {
    /// The protocol settings that are in effect, by name.
    pub protocol: BTreeMap<String, String>,
    /// The other settings.
    pub settings: Vec<ShownSetting>,
}

/// One setting of a member.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ShownSetting {
    /// The name, as in an agent's configuration file.
    pub key: String,
    /// The value; `None` if it is not set.
    pub value: Option<String>,
    /// Where the value was set; `None` if that is unknown.
    pub origin: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct OperatorRequest {
    /// The member that asks.
    pub(super) from: NodeId,
    /// The nonce of the start that is asked. Another process may have its address by now.
    pub(super) to: u64,
    /// A random number, by which the owner knows a request that arrives twice.
    pub(super) serial: u64,
    #[serde(flatten)]
    pub(super) client: AskingClient,
    pub(super) subject: OperatorSubject,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum OperatorSubject {
    Change {
        id: Key,
        change: OperatorChange,
    },
    Stats,
    Settings,
    /// The asking member has changed a shared instance by a statement, which names no author.
    Note(NotedChange),
}

impl OperatorSubject {
    pub(super) const fn needs_right_to_change(&self) -> bool {
        matches!(self, Self::Change { .. } | Self::Note(_))
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum OperatorAnswer {
    Changed(Box<ChangedInstance>),
    Stats(BTreeMap<String, u64>),
    Settings(MemberSettings),
    Noted,
    Refused(OwnerRefusal),
}

/// For fuzzing: whether the bytes are a request or an answer.
pub fn can_decode(bytes: &[u8]) -> bool {
    decode::<OperatorRequest>(bytes).is_some() || decode::<OperatorAnswer>(bytes).is_some()
}

pub(crate) fn is_operator_request(bytes: &[u8]) -> bool {
    bytes.first() == Some(&OPERATOR_BYTE)
}

pub(super) fn encode(message: &impl Serialize) -> Bytes {
    let mut bytes = vec![OPERATOR_BYTE];
    serde_json::to_writer(&mut bytes, message).expect("all keys are text");
    bytes.into()
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    let json = bytes.strip_prefix(&[OPERATOR_BYTE]).filter(|json| json.len() < MESSAGE_BYTES_MAX)?;
    serde_json::from_slice(json).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lines are only added to these lists.
    const SUBJECTS: [&str; 9] = [
        r#"{"change":{"id":"a","change":{"weight":3}}}"#,
        r#"{"change":{"id":"a","change":{"maintenance":{"reason":"disk","for_ms":7}}}}"#,
        r#"{"change":{"id":"a","change":"end_maintenance"}}"#,
        r#"{"change":{"id":"a","change":{"drain":{"timeout_ms":7}}}}"#,
        r#"{"change":{"id":"a","change":"deregister"}}"#,
        r#"{"change":{"id":"a","change":{"edit":{"status":{"state":"critical"},"meta":[["k","v"]]}}}}"#,
        r#""stats""#,
        r#""settings""#,
        r#"{"change":{"id":"a","change":{"edit":{"meta":[],"weight":3,"zone":"z","version":"v"}}}}"#,
    ];
    const ANSWERS: [&str; 4] = [
        concat!(
            r#"o{"changed":{"record":{"service":"web","id":"a","address":{"host":"127.0.0.1","port":80},"weight":1,"#,
            r#""status":{"state":"draining"},"registered_at":7},"is_withdrawn":true,"#,
            r#""drain":{"confirmed":2,"members":3}}}"#
        ),
        r#"o{"stats":{"a":1}}"#,
        r#"o{"settings":{"protocol":{"a":"1s"},"settings":[{"key":"b","value":"c","origin":null}]}}"#,
        r#"o{"refused":{"kind":"forbidden","text":"a"}}"#,
    ];

    fn requests() -> [String; 9] {
        SUBJECTS.map(|subject| format!(r#"o{{"from":1,"to":2,"serial":3,"has_token":true,"subject":{subject}}}"#))
    }

    #[test]
    fn the_bytes_stay_as_they_are() {
        for golden in requests() {
            assert_eq!(encode(&decode::<OperatorRequest>(golden.as_bytes()).expect(&golden)), golden);
        }
        for golden in ANSWERS {
            assert_eq!(encode(&decode::<OperatorAnswer>(golden.as_bytes()).expect(golden)), golden);
        }
    }

    #[test]
    fn damaged_bytes_give_a_message_or_none() {
        for golden in requests().into_iter().chain(ANSWERS.map(str::to_owned)) {
            for at in 0..golden.len() {
                let mut bytes = golden.clone().into_bytes();
                assert_eq!(decode::<OperatorRequest>(&bytes[..at]), None);
                for wrong in *b"\0\xff\"\\{[-9" {
                    bytes[at] = wrong;
                    can_decode(&bytes);
                }
            }
        }
    }
}
