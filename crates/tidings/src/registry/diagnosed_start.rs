//! The error of a start, together with what the member has found out about its seeds.

use std::fmt;

use super::StartError;
use super::builder::targets_text;
use crate::driver::join_diagnosis::JoinDiagnosis;
use crate::identity::IdentityError;

/// Why [`Builder::start_diagnosed`](super::Builder::start_diagnosed) failed. Nothing is left running.
#[non_exhaustive]
pub struct DiagnosedStartError {
    /// The error that [`Builder::start`](super::Builder::start) returns, unless an identity was refused.
    pub error: StartError,
    /// For people: what kept the member from joining, such as blocked UDP or a small MTU. `None` if the start failed
    /// for another reason, if a seed refused the member, or if the start waited less than five seconds and the
    /// examination of the seeds had not ended.
    pub diagnosis: Option<String>,
    is_about_identity: bool,
}

impl DiagnosedStartError {
    pub(super) fn new(error: StartError, found: Option<&JoinDiagnosis>) -> Self {
        let is_about_identity = found.is_some_and(|found| found.is_about_identity);
        Self { error, diagnosis: found.map(|found| found.text.clone()), is_about_identity }
    }

    /// [`StartError::NotJoined`] has no room for a refused identity, and would blame the network or the key.
    pub(super) fn into_start_error(self) -> StartError {
        match self.is_about_identity {
            true => StartError::Drive(IdentityError::NotJoined(self.to_string()).into()),
            false => self.error,
        }
    }
}

impl<E: Into<StartError>> From<E> for DiagnosedStartError {
    fn from(error: E) -> Self {
        Self::new(error.into(), None)
    }
}

impl fmt::Display for DiagnosedStartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.error, &self.diagnosis) {
            (StartError::NotJoined { join, waited, .. }, Some(diagnosis)) => {
                write!(f, "could not join through {} within {waited:?}: {diagnosis}", targets_text(join))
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
