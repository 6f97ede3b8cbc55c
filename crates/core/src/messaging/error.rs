//! Why a member refuses a value, a message or a query of its program, and why another member gives no answer.

use std::sync::Arc;
use std::time::Duration;

use super::limits::{
    ALL_VALUES_BYTES_MAX, ANSWER_BYTES_MAX, AWAITED_ANSWERS_MAX, MESSAGE_BYTES_MAX, QUERY_TIMEOUT_MAX, VALUE_BYTES_MAX,
    VALUES_MAX,
};
use crate::identity::Forbidden;
use crate::records::InstanceError;
use crate::view::StopReason;

/// Why a value, a message, a query or an answer was not sent. Nothing has changed.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MessagingError {
    /// The topic or the key is not valid.
    #[error(transparent)]
    Name(InstanceError),
    /// The topic and the data have this many bytes.
    #[error(
        "the topic and the data have {0} bytes, and the limit is {MESSAGE_BYTES_MAX}; send a reference to larger data"
    )]
    MessageTooLarge(usize),
    /// The value has this many bytes.
    #[error("the value has {0} bytes, and the limit is {VALUE_BYTES_MAX}; divide it among several keys")]
    ValueTooLarge(usize),
    /// The member has as many values as it may.
    #[error("this member has {VALUES_MAX} values, which is the limit; remove one first")]
    TooManyValues,
    /// The values of the member would have this many bytes.
    #[error(
        "the values of this member would have {0} bytes, and the limit is {ALL_VALUES_BYTES_MAX}; remove some first"
    )]
    ValuesTooLarge(usize),
    /// The member has no room for a further record.
    #[error("this member has no room for a further record; withdraw instances or remove values first")]
    NoRoom,
    /// The answer has this many bytes.
    #[error("the answer has {0} bytes, and the limit is {ANSWER_BYTES_MAX}; answer with a reference to larger data")]
    AnswerTooLarge(usize),
    /// The member is at a rate limit.
    #[error("this member is at its limit of {per_second} {what} a second; try again later")]
    TooFast {
        /// What is limited, in the plural.
        what: &'static str,
        /// The limit.
        per_second: u32,
    },
    /// The open queries would await this many answers.
    #[error("this member would await {0} answers, and the limit is {AWAITED_ANSWERS_MAX}; let open queries end first")]
    TooManyAwaited(usize),
    /// The timeout of the query is zero or too long.
    #[error("the timeout of a query must be above 0 and at most {QUERY_TIMEOUT_MAX:?}, not {0:?}")]
    Timeout(Duration),
    /// No member meets the conditions of the query. The text names them.
    #[error("no known member {0}, so there is none to ask")]
    NoMember(String),
    /// The member has a handler for this topic already.
    #[error("the topic {0:?} has a handler at this member already; end that one first")]
    TopicHasHandler(String),
    /// The policy does not give the topic to the member's identity.
    #[error(transparent)]
    Forbidden(Forbidden),
    /// The data cannot be written as JSON.
    #[error("the data cannot be written as JSON: {0}")]
    Json(String),
    /// The member is leaving the cluster.
    #[error("the member is leaving the cluster")]
    Leaving,
    /// The member has stopped.
    #[error(transparent)]
    Stopped(#[from] StopReason),
}

/// Why a member has no answer to a query.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AnswerError {
    /// The member has no handler for the topic.
    #[error("it has no handler for the topic")]
    NoHandler,
    /// The handler has failed, or its member has restarted. The text says which.
    #[error("its handler has failed: {}", .0.escape_debug())]
    Failed(Arc<str>),
    /// The member has too many queries to handle, or too many answers to keep.
    #[error("it has too many queries")]
    Busy,
    /// The policy, as the member knows it, does not give the topic to the asker.
    #[error("its policy does not allow the asker to use the topic")]
    Forbidden,
    /// The member is unreachable or has ended, and was not asked.
    #[error("it is not reachable")]
    Unreachable,
    /// No answer has come by the deadline, or before the asker stopped. The handler may have run.
    #[error("it has not answered in time")]
    TimedOut,
    /// The answer is not the JSON that the asker expects.
    #[error("its answer is not the expected JSON: {0}")]
    Json(String),
}

impl AnswerError {
    /// The name for programs, such as `no_handler`.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::NoHandler => "no_handler",
            Self::Failed(_) | Self::Json(_) => "failed",
            Self::Busy => "busy",
            Self::Forbidden => "forbidden",
            Self::Unreachable => "unreachable",
            Self::TimedOut => "timed_out",
        }
    }
}

crate::debug_as_message!(MessagingError, AnswerError);
