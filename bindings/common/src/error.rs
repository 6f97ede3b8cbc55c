//! The errors of the library, sorted into the few kinds that a language has classes or codes for.

use std::fmt::Display;

use tidings::messaging::MessagingError;
use tidings::registry::{EnvError, MissingServices, RegisterError, StartError, StopReason};
use tidings::select::PickError;
use tidings::{InstanceError, LookupError};

/// An error for the user's program.
#[derive(Debug)]
pub struct Error {
    /// What the program can do about it.
    pub kind: ErrorKind,
    /// The message of the library.
    pub message: String,
}

/// The kinds of errors.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ErrorKind {
    /// An argument has the wrong type.
    Type,
    /// An argument or a variable breaks a rule.
    Invalid,
    /// The member could not start.
    Start,
    /// There is no instance to call, or no member to ask.
    NoInstance,
    /// A limit, the policy or the present state forbids it.
    Refused,
    /// The time of a call is over.
    Timeout,
    /// The member does not run.
    Stopped,
    /// The member belongs to the parent of this process.
    Forked,
    /// A bug, or the system has no thread or descriptor left.
    Internal,
}

impl ErrorKind {
    /// The name that both packages know.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Type => "type",
            Self::Invalid => "invalid",
            Self::Start => "start",
            Self::NoInstance => "no_instance",
            Self::Refused => "refused",
            Self::Timeout => "timeout",
            Self::Stopped => "stopped",
            Self::Forked => "forked",
            Self::Internal => "internal",
        }
    }

    /// An error of this kind.
    pub fn with(self, message: impl Display) -> Error {
        Error { kind: self, message: message.to_string() }
    }
}

macro_rules! kinds {
    ($($from:ty { $($pattern:pat => $kind:ident,)* })*) => {$(
        impl From<$from> for Error {
            fn from(error: $from) -> Self {
                let kind = match &error { $($pattern => ErrorKind::$kind,)* };
                kind.with(error)
            }
        }
    )*};
}

kinds! {
    std::io::Error { _ => Internal, }
    EnvError { _ => Invalid, }
    InstanceError { _ => Invalid, }
    StartError { _ => Start, }
    StopReason { _ => Stopped, }
    LookupError { LookupError::Stopped(_) => Stopped, _ => NoInstance, }
    PickError { PickError::Stopped(_) => Stopped, _ => NoInstance, }
    RegisterError {
        RegisterError::Invalid(_) | RegisterError::IdChanged { .. } | RegisterError::CheckTooShort { .. } => Invalid,
        RegisterError::Stopped(_) => Stopped,
        _ => Refused,
    }
    MessagingError {
        MessagingError::Name(_) | MessagingError::Timeout(_) => Invalid,
        MessagingError::MessageTooLarge(_) | MessagingError::ValueTooLarge(_) => Invalid,
        MessagingError::AnswerTooLarge(_) => Invalid,
        MessagingError::NoMember(_) => NoInstance,
        MessagingError::Leaving | MessagingError::Stopped(_) => Stopped,
        _ => Refused,
    }
}

impl From<MissingServices> for Error {
    fn from(missing: MissingServices) -> Self {
        let is_stopped = missing.services.iter().any(|(_, why)| matches!(why, LookupError::Stopped(_)));
        (if is_stopped { ErrorKind::Stopped } else { ErrorKind::NoInstance }).with(missing)
    }
}
