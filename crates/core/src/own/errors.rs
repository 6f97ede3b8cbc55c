//! Why a member does not take a write of one of its instances.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::effect::InputError;
use crate::records::{InstanceError, Key};
use crate::view::StopReason;

/// Why an instance was not registered, changed or withdrawn.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RegisterError {
    /// A field of the instance breaks a rule or a limit.
    #[error(transparent)]
    Invalid(InstanceError),
    /// This member has already registered an instance with this id.
    #[error("instance {id} is registered already: update it through its registration, or choose another id")]
    IdInUse {
        /// The id that is in use.
        id: Key,
    },
    /// An update replaced the id, which is not allowed.
    #[error("the id of instance {before} cannot become {after}: withdraw it and register another")]
    IdChanged {
        /// The id of the registered instance.
        before: Key,
        /// The id after the change.
        after: Key,
    },
    /// The interval or the timeout of a health check is too short.
    #[error("the {what} of a health check must be at least {limit:?}, not {span:?}")]
    CheckTooShort {
        /// `interval` or `timeout`.
        what: &'static str,
        /// The value that is too short.
        span: Duration,
        /// The shortest allowed value.
        limit: Duration,
    },
    /// The records of this member would exceed a limit, the member is draining or has left, or the policy forbids
    /// its identity this instance.
    #[error(transparent)]
    Refused(InputError),
    /// The member stopped.
    #[error(transparent)]
    Stopped(StopReason),
}

crate::debug_as_message!(RegisterError);

/// The kind of reason for which a member refuses a request, for clients and for other members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OwnerRefusalKind {
    /// The member has no instance with this id.
    NoSuchInstance,
    /// The member's settings do not allow the request.
    Forbidden,
    /// The change breaks a rule or a limit.
    Invalid,
    /// The member drains or has left.
    Conflict,
    /// The same request may succeed later.
    Unavailable,
    /// Any other reason, also those of later versions.
    #[serde(other)]
    Failed,
}
