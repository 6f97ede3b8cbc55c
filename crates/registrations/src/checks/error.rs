//! Why a check is refused, and the limits that several kinds of checks share.

use std::time::Duration;

use tidings_core::records::Endpoint;

use super::{CHECK_PARTS_MAX, SPAN_MAX, SPAN_MIN, SPAN_YEARS_MAX};

/// Why the definition of a check was refused. Nothing was registered or changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CheckError {
    /// A required field is empty.
    #[error("{what} is empty")]
    Empty {
        /// The name of the field.
        what: &'static str,
    },
    /// A field is too long.
    #[error("{what} has {bytes} bytes, the limit is {limit}")]
    TooLong {
        /// The name of the field.
        what: &'static str,
        /// The size of the field in bytes.
        bytes: usize,
        /// The largest allowed size in bytes.
        limit: usize,
    },
    /// A list has too many entries.
    #[error("{count} {what}, the limit is {limit}")]
    TooMany {
        /// The name of the list.
        what: &'static str,
        /// The number of entries.
        count: usize,
        /// The largest allowed number of entries.
        limit: usize,
    },
    /// A number is out of range.
    #[error("{what} must be {min} to {max}, not {value}")]
    Range {
        /// The name of the field.
        what: &'static str,
        /// The refused value.
        value: u64,
        /// The smallest allowed value.
        min: u64,
        /// The largest allowed value.
        max: u64,
    },
    /// A duration is out of range.
    #[error("{what} must be {SPAN_MIN:?} to {SPAN_YEARS_MAX} years, not {value:?}")]
    Span {
        /// The name of the field.
        what: &'static str,
        /// The refused value.
        value: Duration,
    },
    /// The value of a field is not allowed.
    #[error("{what} {value:?} is not {allowed}")]
    Value {
        /// The name of the field.
        what: &'static str,
        /// The refused value, cut to 64 characters.
        value: String,
        /// A description of the allowed values.
        allowed: &'static str,
    },
    /// A field contains a character that is not allowed there.
    #[error("{what} has the character {character:?}, which is not allowed there")]
    Character {
        /// The name of the field.
        what: &'static str,
        /// The first character that is not allowed.
        character: char,
    },
    /// A check that may hold a secret is meant for an entry.
    #[error(
        "the check {id:?} has {part}, which may hold a secret, but all members can read the checks of a shared \
         instance without a lease; leave that out, or register it at the agent of its machine"
    )]
    SecretOfEntry {
        /// The id of the check.
        id: String,
        /// The part of the check that may hold one.
        part: &'static str,
    },
}

/// Refuses a text of more than `limit` bytes.
pub(super) fn check_bytes(what: &'static str, text: &str, limit: usize) -> Result<(), CheckError> {
    if text.len() > limit { Err(CheckError::TooLong { what, bytes: text.len(), limit }) } else { Ok(()) }
}

/// Checks the length of a list against [`CHECK_PARTS_MAX`].
pub(super) fn check_parts(what: &'static str, count: usize) -> Result<(), CheckError> {
    if count > CHECK_PARTS_MAX { Err(CheckError::TooMany { what, count, limit: CHECK_PARTS_MAX }) } else { Ok(()) }
}

/// Checks that a duration is from [`SPAN_MIN`] to [`SPAN_MAX`].
pub(super) fn check_span(what: &'static str, value: Duration) -> Result<(), CheckError> {
    if (SPAN_MIN..=SPAN_MAX).contains(&value) { Ok(()) } else { Err(CheckError::Span { what, value }) }
}

/// Checks that a text is `HOST:PORT`.
pub(super) fn check_endpoint(what: &'static str, addr: &str) -> Result<(), CheckError> {
    let parsed: Result<Endpoint, _> = addr.parse();
    let allowed = "HOST:PORT, with a port up to 65535";
    let wrong = || CheckError::Value { what, value: addr.chars().take(64).collect(), allowed };
    parsed.map(drop).map_err(|_| wrong())
}
