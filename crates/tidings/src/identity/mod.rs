//! Identities: a certificate says who a member is, so that it can speak only for itself.
//!
//! Give a member its identity with [`Builder::identity`](crate::Builder::identity), or with `TIDINGS_IDENTITY`.

#[doc(hidden)]
pub mod authority;
mod error;
mod files;
mod member;
pub(crate) mod renewal;

#[doc(hidden)]
pub use self::error::ApplyRulesError;
pub use self::error::IdentityError;
pub(crate) use self::error::not_accepted;
#[doc(hidden)]
pub use self::files::IdentityFiles;
#[doc(hidden)]
pub use self::member::IdentityState;
pub(crate) use self::member::{IdentityChoice, MemberIdentity};
pub use tidings_core::identity::IdentityMode;
