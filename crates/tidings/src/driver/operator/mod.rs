//! An operator's requests to another member: change an instance, or report counters or settings. They travel over
//! streams and never reach the node. The owner publishes each change itself, so a record keeps its one writer.

mod asking;
mod audit_log;
mod desk;
mod error;
mod message;
mod serving;

pub use self::audit_log::NotedChange;
pub use self::desk::{OperatorDesk, TokenRule};
pub use self::error::{OwnerError, OwnerRefusal};
pub use self::message::{AskingClient, ChangedInstance, MemberSettings, OperatorChange, ShownSetting, can_decode};

pub use tidings_core::own::{InstanceEdit, OwnerRefusalKind};

pub(crate) use self::asking::exchange;
pub(crate) use self::audit_log::AuditLog;
pub(crate) use self::message::{OperatorAnswer, OperatorSubject, is_operator_request};
pub(crate) use self::serving::OperatorServer;
