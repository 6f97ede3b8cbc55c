//! Identities: a certificate says who a member is, so that it can speak only for itself.
//!
//! Give a member its identity with [`Builder::identity`](crate::Builder::identity), or with `TIDINGS_IDENTITY`.

pub(crate) mod authority;
pub(crate) mod error;
pub(crate) mod files;
mod member;
pub(crate) mod renewal;

pub(crate) use self::error::ApplyRulesError;
pub(crate) use self::error::IdentityError;
pub(crate) use self::files::IdentityFiles;
pub(crate) use self::member::IdentityState;
pub(crate) use self::member::{IdentityChoice, MemberIdentity};
pub use tidings_core::identity::IdentityMode;
