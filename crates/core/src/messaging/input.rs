//! What a program asks of its node about values, messages and queries.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::MessagingError;
use super::limits::{ANSWER_BYTES_MAX, FAILURE_BYTES_MAX, MESSAGE_BYTES_MAX, QUERY_TIMEOUT_MAX, VALUE_BYTES_MAX};
use crate::membership::NodeId;
use crate::records::check_name;
use crate::wire::SenderId;

/// A request of the program. [`Node::check_messaging`](crate::node::Node::check_messaging) tells why one is refused.
/// Recordings store this type, so a new variant goes to the end.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum MessagingInput {
    /// Set the value under a key.
    SetValue(Arc<str>, Bytes),
    /// Remove the value under a key, if there is one.
    RemoveValue(Arc<str>),
    /// Publish data under a topic.
    Publish(Arc<str>, Bytes),
    /// Ask members.
    Query(OutgoingQuery),
    /// Reply to a query of another member.
    Reply(QuestionId, HandlerReply),
}

/// A query of this member.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct OutgoingQuery {
    /// Names the query in its answers. Each query needs a higher number than the earlier ones.
    pub number: u64,
    /// The members to ask, which may include this one.
    pub members: Vec<NodeId>,
    /// The topic of the query.
    pub topic: Arc<str>,
    /// The content of the query.
    pub data: Bytes,
    /// How long the members are waited for.
    pub timeout: Duration,
}

/// Names a query among those of all members.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct QuestionId {
    pub(crate) asker: SenderId,
    pub(crate) number: u64,
}

/// What a member replies to a query. This type is sent, so a new variant needs a new wire version.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum HandlerReply {
    /// The answer of the handler.
    Data(Bytes),
    /// See [`AnswerError::Failed`](super::AnswerError::Failed).
    Failed(Arc<str>),
    /// See [`AnswerError::NoHandler`](super::AnswerError::NoHandler).
    NoHandler,
    /// See [`AnswerError::Busy`](super::AnswerError::Busy).
    Busy,
    /// See [`AnswerError::Forbidden`](super::AnswerError::Forbidden).
    Forbidden,
}

impl MessagingInput {
    /// Checks the limits that do not depend on the state of a member.
    ///
    /// # Errors
    /// A name, a size or the timeout is not allowed.
    pub fn check(&self) -> Result<(), MessagingError> {
        match self {
            Self::SetValue(_, data) if data.len() > VALUE_BYTES_MAX => Err(MessagingError::ValueTooLarge(data.len())),
            Self::SetValue(key, _) | Self::RemoveValue(key) => check_name("key", key).map_err(MessagingError::Name),
            Self::Publish(topic, data) => check_message(topic, data),
            Self::Query(query) if query.timeout.is_zero() || query.timeout > QUERY_TIMEOUT_MAX => {
                Err(MessagingError::Timeout(query.timeout))
            }
            Self::Query(query) => check_message(&query.topic, &query.data),
            Self::Reply(_, HandlerReply::Data(data)) if data.len() > ANSWER_BYTES_MAX => {
                Err(MessagingError::AnswerTooLarge(data.len()))
            }
            Self::Reply(_, HandlerReply::Failed(text)) if text.len() > FAILURE_BYTES_MAX => {
                Err(MessagingError::AnswerTooLarge(text.len()))
            }
            Self::Reply(..) => Ok(()),
        }
    }
}

impl HandlerReply {
    /// A failure with the beginning of this text.
    pub fn failed(text: &str) -> Self {
        let end = (0..=text.len().min(FAILURE_BYTES_MAX)).rfind(|end| text.is_char_boundary(*end));
        Self::Failed(text[..end.unwrap_or(0)].into())
    }
}

fn check_message(topic: &str, data: &[u8]) -> Result<(), MessagingError> {
    check_name("topic", topic).map_err(MessagingError::Name)?;
    match topic.len() + data.len() {
        ..=MESSAGE_BYTES_MAX => Ok(()),
        bytes => Err(MessagingError::MessageTooLarge(bytes)),
    }
}
