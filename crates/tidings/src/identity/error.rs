//! The errors of identities.

use std::path::PathBuf;

use crate::trust::tls::PemError;
use tidings_core::identity::RulesError;
use tidings_core::view::StopReason;

/// Why an identity cannot be used.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum IdentityError {
    /// One of the three files cannot be read.
    #[error("{0}; the folder of an identity needs tls.crt, tls.key and ca.crt in PEM")]
    File(#[from] PemError),
    /// The files do not belong together, or the certificate is invalid, expired or revoked.
    #[error("cannot use the identity in {dir:?}: {problem}")]
    #[non_exhaustive]
    Invalid {
        /// The folder.
        dir: PathBuf,
        /// What is wrong, and what to do.
        problem: String,
    },
    /// A mode or operators are set, but no identity.
    #[error("an identity mode and identity operators need an identity; set --identity (TIDINGS_IDENTITY) too")]
    Missing,
    /// The member should also record its inputs.
    #[error("a member with an identity cannot record, because a replay needs its secret keys; leave out --record")]
    Recording,
}

tidings_core::debug_as_message!(IdentityError);

/// Why a member has not taken the rules that an operator gave it.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ApplyRulesError {
    /// The member has no identity.
    #[error("this member has no identity, and so no rules; start it with --identity")]
    NoIdentity,
    /// The rules were refused.
    #[error(transparent)]
    Rules(#[from] RulesError),
    /// The rules are in force, but not in the data directory yet.
    #[error("the rules are in force, but this member has not saved them yet: {0}")]
    NotSaved(String),
    /// The member stopped.
    #[error(transparent)]
    Stopped(#[from] StopReason),
}
