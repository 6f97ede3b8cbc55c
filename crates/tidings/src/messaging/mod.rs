//! Values, messages and queries: what members tell each other beside their registrations.
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let cluster = tidings::test_cluster::TestCluster::start(["a", "b"]).await?;
//! # let (a, b) = (cluster.member("a"), cluster.member("b"));
//! // A value belongs to its member, and every member reads it from memory.
//! a.set_value("load", "0.7").await?;
//! # cluster.settle().await?;
//! assert_eq!(b.values().get("load").next().unwrap().data, "0.7");
//!
//! // A subscriber gets each sender's messages once and in order, or a notice that it may have missed some.
//! let mut invalidations = b.subscribe("cache/invalidate")?;
//! a.publish("cache/invalidate", "user:17").await?;
//! assert_eq!(invalidations.next().await.unwrap()?.data, "user:17");
//!
//! // A query gives one result for each member that it asks.
//! let _answering = b.answer("cache/size", |_| async { Ok("42") })?;
//! let answers = a.query("cache/size", "").to_member("b").await?.all().await;
//! assert_eq!(answers[0].result.clone()?, "42");
//! # Ok(())
//! # }
//! ```
//!
//! This is no durable queue, no shared store and no lock. Nothing is written to disk, each key has one writer, and
//! every member can read all values and messages. [`limits`] has the sizes and the rates.

mod handlers;
mod messages;
mod queries;
mod values;

use bytes::Bytes;
use serde::Serialize;

use crate::Registry;
use crate::driver::DriverCommand;
use tidings_core::messaging::MessagingInput;
use tidings_core::records::check_name;

pub use self::handlers::{Answering, IncomingQuery, QueryHandler};
pub use self::messages::Subscriber;
pub use self::queries::{MemberAnswer, MemberAnswers, Query};
pub use self::values::ValueWatch;
pub use tidings_core::messaging::{
    AnswerError, AskedQuery, MemberValue, Message, MessageSender, MessagingError, Missed, MissedReason, ValueChanges,
    ValueView,
};

/// The limits of values, messages and queries.
pub mod limits {
    pub use super::handlers::HANDLERS_AT_ONCE;
    pub use crate::driver::message_router::{HANDLER_QUEUE_MAX, SUBSCRIBER_QUEUE_MAX};
    pub use tidings_core::messaging::limits::{
        ALL_VALUES_BYTES_MAX, ANSWER_BYTES_MAX, MESSAGE_BYTES_MAX, MESSAGES_PER_SECOND, QUERIES_PER_SECOND,
        QUERY_TIMEOUT, QUERY_TIMEOUT_MAX, SPREAD_WAIT_MAX, VALUE_BYTES_MAX, VALUE_CHANGES_PER_SECOND, VALUES_MAX,
    };
}

impl Registry {
    async fn send_messaging(&self, input: MessagingInput) -> Result<(), MessagingError> {
        self.driver().request(|done| DriverCommand::Messaging(input, Some(done))).await?
    }
}

/// `*` is allowed in a topic, but a subscriber or a handler probably means it as a wildcard.
fn check_exact_topic(topic: &str) -> Result<(), MessagingError> {
    check_name("topic", topic).map_err(MessagingError::Name)?;
    if topic.contains('*') {
        tracing::warn!(target: crate::NODE_LOG, "topics have no wildcards, so {topic:?} matches only itself");
    }
    Ok(())
}

fn to_json(value: &(impl Serialize + ?Sized)) -> Result<Bytes, MessagingError> {
    serde_json::to_vec(value).map(Bytes::from).map_err(|error| MessagingError::Json(error.to_string()))
}

fn copied(data: impl AsRef<[u8]>) -> Bytes {
    Bytes::copy_from_slice(data.as_ref())
}
