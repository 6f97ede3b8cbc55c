//! Why an operator's request to a member failed.

use std::fmt::Display;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use tidings_core::membership::{MemberState, NodeId};
use tidings_core::own::OwnerRefusalKind;
use tidings_core::records::Key;
use tidings_core::view::StopReason;

/// Why another member did not do what it was asked for. The request is not kept, and not sent again.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OwnerError {
    /// No member has this id.
    #[error("no member {0} is known")]
    Unknown(NodeId),
    /// The member was not asked, because it does not answer probes.
    #[error("{name} is {state}, so it was not asked; try again when it is back, or remove it: tidings forget {name}")]
    Absent {
        /// The name of the member.
        name: Arc<str>,
        /// Its state.
        state: MemberState,
    },
    /// The member with this name did not answer. It may have got the request.
    #[error("{0} did not answer; see whether the request has had its effect, and try again")]
    Silent(Arc<str>),
    /// The member has answered with a refusal.
    #[error("{name}: {}", refusal.text)]
    Refused {
        /// The name of the member.
        name: Arc<str>,
        /// Its answer.
        refusal: OwnerRefusal,
    },
    /// The member that asks has stopped.
    #[error(transparent)]
    Stopped(#[from] StopReason),
}

/// The answer of a member that does not do what it is asked for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OwnerRefusal {
    /// The kind of reason, for programs.
    pub kind: OwnerRefusalKind,
    /// The reason, for people.
    pub text: String,
}

impl OwnerRefusal {
    /// A refusal with this reason.
    pub fn new(kind: OwnerRefusalKind, text: impl Display) -> Self {
        Self { kind, text: text.to_string() }
    }

    pub(crate) fn no_such_instance(id: &Key) -> Self {
        let id: String = id.as_str().chars().take(64).collect();
        Self::new(OwnerRefusalKind::NoSuchInstance, format!("no instance {id:?} is registered here"))
    }
}

impl From<StopReason> for OwnerRefusal {
    fn from(reason: StopReason) -> Self {
        Self::new(OwnerRefusalKind::Unavailable, format!("the member has stopped: {reason}"))
    }
}
