//! The error of a start, together with what the member has found out about its seeds.

use std::fmt;

use super::StartError;

/// Why [`Builder::start_diagnosed`](super::Builder::start_diagnosed) failed. Nothing is left running.
#[non_exhaustive]
pub struct DiagnosedStartError {
    /// The error that [`Builder::start`](super::Builder::start) returns.
    pub error: StartError,
    /// For people: what kept the member from joining, such as blocked UDP or a small MTU. `None` if the start failed
    /// for another reason, if a seed refused the member, or if the start waited less than five seconds and the
    /// examination of the seeds had not ended.
    pub diagnosis: Option<String>,
}

impl<E: Into<StartError>> From<E> for DiagnosedStartError {
    fn from(error: E) -> Self {
        Self { error: error.into(), diagnosis: None }
    }
}

impl fmt::Display for DiagnosedStartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.error, &self.diagnosis) {
            (StartError::NotJoined { join, waited, .. }, Some(diagnosis)) => {
                write!(f, "could not join through any of {join:?} within {waited:?}: {diagnosis}")
            }
            (error, _) => error.fmt(f),
        }
    }
}

impl std::error::Error for DiagnosedStartError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.error.source()
    }
}

tidings_core::debug_as_message!(DiagnosedStartError);
