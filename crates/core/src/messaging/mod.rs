//! Values, messages and queries: what members tell each other beside their registrations.
//!
//! This folder has the types and the stores. `node/messaging` connects them to the other members.

pub(crate) mod absences;
pub(crate) mod asked;
mod error;
mod event;
mod input;
pub mod limits;
pub(crate) mod log;
pub(crate) mod logs;
pub(crate) mod questions;
pub(crate) mod repair_timer;
mod rights;
pub(crate) mod socket_wait;
mod values;

pub use error::{AnswerError, MessagingError};
pub use event::{AskedQuery, Message, MessageSender, MessagingEvent, Missed, MissedReason, QueryAnswer};
pub use input::{HandlerReply, MessagingInput, OutgoingQuery, QuestionId};
pub use rights::{TopicRights, covers_topic};
pub use values::{MemberValue, ValueChanges, ValueView};
