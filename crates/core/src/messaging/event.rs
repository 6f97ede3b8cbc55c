//! What a node tells its program about values, messages and queries.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;

use super::{AnswerError, QuestionId, TopicRights};
use crate::membership::NodeId;

/// Something that the program must be told.
#[derive(Clone, Debug)]
pub enum MessagingEvent {
    /// The value under this key has changed for some member, or the state of that member has.
    Value(Arc<str>),
    /// The next message of a sender.
    Message(Message),
    /// Messages may be missing, of the topics that the sender may use.
    Missed(Missed, TopicRights),
    /// The notices that still hold, because further messages may be missed. These replace the earlier ones.
    LastingNotices(Vec<(Missed, TopicRights)>),
    /// Another member asks this one. The program must reply with [`Reply`](super::MessagingInput::Reply).
    Question(AskedQuery),
    /// What has become of a query at one member. Each member that a query names gives exactly one.
    Answer(QueryAnswer),
}

/// The member that has sent a message or a query.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MessageSender {
    /// The id of the member.
    pub id: NodeId,
    /// A random number that tells one start of the member from another. Each start numbers its messages from 1.
    pub start: u64,
    /// The name of the member, or its id if the receiver has not learned the name.
    pub name: Arc<str>,
    /// The identity that the member has proved, such as `service/web`; `None` unless the receiver enforces identities.
    pub identity: Option<Arc<str>>,
}

/// Bytes that a member has published under a topic.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Message {
    /// The member that has published the message.
    pub sender: Arc<MessageSender>,
    /// Counts the messages of the sender's start, of all topics together.
    pub number: u64,
    /// The topic of the message.
    pub topic: Arc<str>,
    /// The content of the message.
    pub data: Bytes,
}

/// The notice that a subscriber may have missed messages. It comes where the missing ones would have come.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Missed {
    /// The member whose messages may be missing; `None` if they may be of any member.
    pub sender: Option<Arc<MessageSender>>,
    /// Why they may be missing.
    pub reason: MissedReason,
}

/// Why messages may be missing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum MissedReason {
    /// They were no longer kept when this member asked for them.
    Expired,
    /// The sender has crashed, or is out of reach. Without a sender, this member is isolated.
    SenderLost,
    /// The policy forbade them when they arrived, and has changed since.
    PolicyChanged,
    /// The subscriber has not read them in time.
    SlowReader,
}

/// A query that this member is to answer.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AskedQuery {
    /// Names the query in the reply.
    #[doc(hidden)]
    pub id: QuestionId,
    /// The member that asks.
    pub asker: Arc<MessageSender>,
    /// The topic of the query.
    pub topic: Arc<str>,
    /// The content of the query.
    pub data: Bytes,
    /// How long the asker waits from now on.
    pub timeout: Duration,
}

/// The answer of one member, or why there is none.
#[derive(Clone, Debug)]
pub struct QueryAnswer {
    /// The number of the query.
    pub query: u64,
    /// The member that was to answer.
    pub member: NodeId,
    /// The identity that the member has proved.
    pub identity: Option<Arc<str>>,
    /// The answer.
    pub result: Result<Bytes, AnswerError>,
}

impl Message {
    /// Reads the data as JSON.
    ///
    /// # Errors
    /// The data is not the JSON of a `T`.
    pub fn json<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_slice(&self.data)
    }
}

impl AskedQuery {
    /// Reads the data as JSON.
    ///
    /// # Errors
    /// The data is not the JSON of a `T`.
    pub fn json<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_slice(&self.data)
    }
}

impl MissedReason {
    /// The name for programs, such as `sender_lost`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Expired => "expired",
            Self::SenderLost => "sender_lost",
            Self::PolicyChanged => "policy_changed",
            Self::SlowReader => "slow_reader",
        }
    }
}

impl Missed {
    /// The notice for a subscriber whose queue is full.
    #[doc(hidden)]
    pub const SLOW_READER: Self = Self { sender: None, reason: MissedReason::SlowReader };

    pub(crate) const ISOLATED: Self = Self { sender: None, reason: MissedReason::SenderLost };
}

impl fmt::Display for Missed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.sender {
            Some(sender) => write!(f, "messages of {} may be missing: ", sender.name.escape_debug())?,
            None => f.write_str("messages may be missing: ")?,
        }
        f.write_str(match self.reason {
            MissedReason::Expired => "they are no longer kept",
            MissedReason::SenderLost if self.sender.is_none() => "this member reaches no other",
            MissedReason::SenderLost => "their sender has crashed or is out of reach",
            MissedReason::PolicyChanged => "the policy forbade them when they arrived",
            MissedReason::SlowReader => "the subscriber reads too slowly",
        })
    }
}

impl std::error::Error for Missed {}

crate::debug_as_message!(Missed);
