//! Errors of operations on services registered at this agent.

use crate::checks::CheckError;
use tidings_core::effect::InputError;
use tidings_core::identity::Forbidden;
use tidings_core::journal::DataDirError;
use tidings_core::own::OwnerRefusalKind;
use tidings_core::records::{InstanceError, Key};
use tidings_core::view::StopReason;

/// Why an operation on a registered service failed. Except after [`NotSaved`](Self::NotSaved), nothing was changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LocalServiceError {
    /// A part of the instance breaks a rule or a limit.
    #[error(transparent)]
    Invalid(#[from] InstanceError),
    /// A part of a check breaks a rule or a limit.
    #[error(transparent)]
    Check(#[from] CheckError),
    /// No instance with this id is registered at this agent.
    #[error("no instance {id:?} is registered here")]
    UnknownInstance {
        /// The requested id.
        id: String,
    },
    /// No check with this id exists at this agent.
    #[error("no check {id:?} is registered here")]
    UnknownCheck {
        /// The requested id.
        id: String,
    },
    /// The check is of a kind whose results clients cannot report, because this agent finds them out itself.
    #[error("check {id:?} is of kind {kind}, whose results cannot be reported")]
    NotReportable {
        /// The id of the check.
        id: String,
        /// The kind of the check.
        kind: &'static str,
    },
    /// An instance with this id is registered at this agent already.
    #[error("instance {id:?} is already registered here; update it, or withdraw it first")]
    IdInUse {
        /// The id of both instances.
        id: String,
    },
    /// A check with this id exists already, for another instance or for the member.
    #[error("check {id:?} belongs to another instance here; choose another id")]
    CheckIdInUse {
        /// The id of both checks.
        id: String,
    },
    /// An update tried to change the id of an instance.
    #[error("the id of instance {before} cannot become {after}: withdraw it and register another")]
    IdChanged {
        /// The id of the instance.
        before: Key,
        /// The id that the update asked for.
        after: Key,
    },
    /// The metadata has a key that is reserved for instances on external nodes.
    #[error("the metadata key {key:?} is reserved: register the instance in the catalog, with its node")]
    Reserved {
        /// The reserved key.
        key: &'static str,
    },
    /// Only the agent's own configuration may define a check of this kind.
    #[error("a check of kind {kind} can only come from the agent's own configuration")]
    KindNotAllowed {
        /// The kind of the check.
        kind: &'static str,
    },
    /// An instance with a lease has too much metadata.
    #[error("the instance has {bytes} bytes of metadata; with a lease the limit is {limit}")]
    MetadataTooLarge {
        /// The size of all keys and values.
        bytes: usize,
        /// The largest size allowed.
        limit: usize,
    },
    /// A limit on the number of instances or checks is reached.
    #[error("{count} {what}, the limit is {limit}")]
    TooMany {
        /// What there are too many of, such as "checks".
        what: &'static str,
        /// The number that the refused change would have led to.
        count: usize,
        /// The highest number allowed.
        limit: usize,
    },
    /// The instances of the agent would exceed its budget.
    #[error(
        "the instances of this agent would have {bytes} bytes, and its budget is {budget}; deregister some, or raise \
         --instance-budget"
    )]
    OverBudget {
        /// The size that the refused change would have led to.
        bytes: u64,
        /// The budget.
        budget: u64,
    },
    /// The member refuses the change: a limit is reached, or it is draining or has left.
    #[error(transparent)]
    Refused(InputError),
    /// The member has stopped.
    #[error(transparent)]
    MemberStopped(StopReason),
    /// The change is made, but could not be saved: a restart would lose it. Saving is tried again after a while, and
    /// with the next change.
    #[error("the change is made, but would not outlive a restart: {0}")]
    NotSaved(DataDirError),
    /// The registration could not be saved, and so is not made.
    #[error("nothing was registered, because it could not be saved: {0}")]
    RegistrationNotSaved(DataDirError),
    /// The agent could not make its data directory, so a restart would lose the registration.
    #[error(
        "nothing was registered, because a restart would lose it: {why}; start the agent with --data-dir DIR, or with \
         --no-data-dir to accept the loss"
    )]
    NoDataDirectory {
        /// Why it has none.
        why: std::sync::Arc<str>,
    },
    /// The file of registered services cannot be read.
    #[error(transparent)]
    SavedFileUnreadable(DataDirError),
    /// The runtime of the agent ended during the operation.
    #[error("the agent is shutting down")]
    Stopped,
    /// Two instances that are registered together have the same id.
    #[error("an earlier entry has the id {id} too; give each entry its own id")]
    IdRepeated {
        /// The id.
        id: Key,
    },
    /// The instance is renewed at an agent that requires a token, and this agent requires none.
    #[error("instance {id} is registered at {owner}, which requires a token; ask at an agent that requires one too")]
    GuardedElsewhere {
        /// The id of the instance.
        id: Key,
        /// The name of the other agent.
        owner: String,
    },
    /// The instance is registered at an agent that takes no changes from other members.
    #[error("instance {id} is registered at {owner}, whose setting remote_changes is false; ask at that agent")]
    HolderOnly {
        /// The id of the instance.
        id: Key,
        /// The name of the other agent.
        owner: String,
    },
    /// The metadata has a key that only agents may set.
    #[error("the metadata key {key:?} is set only by agents; leave it out")]
    PrivateMetadata {
        /// The key.
        key: &'static str,
    },
    /// The agent has not seen the writes at other agents yet.
    #[error("the agent has not joined its cluster yet; try again")]
    Joining,
    /// The request needs the agent that holds a shared instance, or one that has seen the instance.
    #[error("{name:?} is registered at an agent that has left; try again when it is back, or let a client delete it")]
    HolderAway {
        /// The id of the instance, or the name of its external node.
        name: String,
    },
    /// The agent is draining, so the write might not reach the other agents.
    #[error("the agent is leaving its cluster; try again at another agent")]
    Leaving,
    /// No agent gives this error, because the oldest removals make room for new ones.
    #[error("the cluster keeps {limit} removals of the last 7 days, which is the limit; register with a lease")]
    TooManyRemovals {
        /// The number of removals.
        limit: usize,
    },
    /// The client's token or the agent's identity does not allow the write.
    #[error("{why}")]
    Forbidden {
        /// What is not allowed, and which rule is missing.
        why: String,
    },
}

/// Why several instances were not registered together.
#[derive(Debug)]
pub struct BatchError {
    /// The position of the instance that was refused. `None` if the error is about all of them.
    pub index: Option<usize>,
    /// The reason.
    pub error: LocalServiceError,
}

impl BatchError {
    pub(crate) fn at(index: usize, error: LocalServiceError) -> Self {
        Self { index: Some(index), error }
    }
}

impl From<LocalServiceError> for BatchError {
    fn from(error: LocalServiceError) -> Self {
        Self { index: None, error }
    }
}

impl LocalServiceError {
    /// The error for an id that is not registered.
    #[doc(hidden)]
    pub fn unknown(id: &Key) -> Self {
        Self::UnknownInstance { id: id.as_str().chars().take(64).collect() }
    }

    /// The same for a check.
    #[doc(hidden)]
    pub fn unknown_check(id: &str) -> Self {
        Self::UnknownCheck { id: id.chars().take(64).collect() }
    }

    /// The kind of failure, for the clients of this agent and for other members.
    #[doc(hidden)]
    pub const fn kind(&self) -> OwnerRefusalKind {
        match self {
            Self::Invalid(_)
            | Self::Check(_)
            | Self::IdChanged { .. }
            | Self::NotReportable { .. }
            | Self::KindNotAllowed { .. }
            | Self::MetadataTooLarge { .. }
            | Self::IdRepeated { .. }
            | Self::Reserved { .. }
            | Self::PrivateMetadata { .. }
            | Self::Refused(InputError::RecordTooLarge { .. }) => OwnerRefusalKind::Invalid,
            Self::UnknownInstance { .. } | Self::UnknownCheck { .. } => OwnerRefusalKind::NoSuchInstance,
            Self::IdInUse { .. }
            | Self::CheckIdInUse { .. }
            | Self::OverBudget { .. }
            | Self::NoDataDirectory { .. } => OwnerRefusalKind::Conflict,
            // No later state of the agent has room for these checks of one instance.
            Self::TooMany { limit: crate::CHECKS_MAX, .. } => OwnerRefusalKind::Invalid,
            Self::TooMany { .. }
            | Self::TooManyRemovals { .. }
            | Self::Joining
            | Self::HolderAway { .. }
            | Self::Leaving
            | Self::Refused(_)
            | Self::MemberStopped(_)
            | Self::Stopped => OwnerRefusalKind::Unavailable,
            Self::GuardedElsewhere { .. } | Self::HolderOnly { .. } | Self::Forbidden { .. } => {
                OwnerRefusalKind::Forbidden
            }
            Self::NotSaved(_) | Self::RegistrationNotSaved(_) | Self::SavedFileUnreadable(_) => {
                OwnerRefusalKind::Failed
            }
        }
    }

    /// Whether the member accepts no more changes: it is draining, has left or has stopped.
    #[doc(hidden)]
    pub fn is_shutdown(&self) -> bool {
        matches!(
            self,
            Self::Refused(InputError::Draining | InputError::HasLeft)
                | Self::Leaving
                | Self::MemberStopped(_)
                | Self::Stopped
        )
    }
}

impl From<Forbidden> for LocalServiceError {
    fn from(error: Forbidden) -> Self {
        Self::Forbidden { why: error.to_string() }
    }
}
