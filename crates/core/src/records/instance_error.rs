//! Why an instance is invalid, and the checks that its names and collections share.

use super::limits;

/// Why an instance is invalid. Nothing was registered.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InstanceError {
    /// A required part is empty.
    #[error("{what} is empty")]
    Empty {
        /// The invalid part, such as `service name`.
        what: &'static str,
    },
    /// A part of the instance is too long.
    #[error("{what} {value:?} has {bytes} bytes, the limit is {limit}")]
    TooLong {
        /// The invalid part, such as `service name`.
        what: &'static str,
        /// The invalid value, cut to 64 characters.
        value: String,
        /// The size of the value in bytes.
        bytes: usize,
        /// The highest allowed size in bytes.
        limit: usize,
    },
    /// There are too many of something, such as tags.
    #[error("{count} {what}, the limit is {limit}")]
    TooMany {
        /// The invalid part, such as `service name`.
        what: &'static str,
        /// The number that was given.
        count: usize,
        /// The highest allowed number.
        limit: usize,
    },
    /// A part of the instance contains a character that is not allowed in it.
    #[error("{what} {value:?} has the character {character:?}, which is not allowed there")]
    Character {
        /// The invalid part, such as `service name`.
        what: &'static str,
        /// The invalid value, cut to 64 characters.
        value: String,
        /// The first character that is not allowed.
        character: char,
    },
    /// A part of the instance begins or ends with white space, which people would not notice.
    #[error("{what} {value:?} begins or ends with white space")]
    WhiteSpace {
        /// The invalid part, such as `service name`.
        what: &'static str,
        /// The invalid value, cut to 64 characters.
        value: String,
    },
    /// The status is not one of the known words.
    #[error("status {value:?} is none of starting, passing, warning, critical, draining, maintenance[:REASON]")]
    Status {
        /// The text that was given, cut to 64 characters.
        value: String,
    },
    /// The weight is above the limit.
    #[error("weight {weight} is above the limit {limit}")]
    Weight {
        /// The weight that was given.
        weight: u32,
        /// The highest allowed weight.
        limit: u32,
    },
    /// The address is not `HOST:PORT`.
    #[error("address {value:?} is not HOST:PORT, with an IPv6 host in brackets")]
    Address {
        /// The text that was given, cut to 64 characters.
        value: String,
    },
}

crate::debug_as_message!(InstanceError);

/// Validates a name that people read and type, such as that of a cluster, member, zone or group. It must have 1 to
/// [`limits::NAME_BYTES_MAX`] bytes, no control character, and no white space at either end.
///
/// # Errors
/// The first rule that the name breaks; `what` says in the message which kind of name it is, such as `zone`.
pub fn check_name(what: &'static str, name: &str) -> Result<(), InstanceError> {
    check_text(what, name, limits::NAME_BYTES_MAX)
}

pub(super) fn check_text(what: &'static str, text: &str, limit: usize) -> Result<(), InstanceError> {
    if text.is_empty() {
        return Err(InstanceError::Empty { what });
    }
    if text.len() > limit {
        return Err(InstanceError::TooLong { what, value: truncated(text), bytes: text.len(), limit });
    }
    if let Some(character) = text.chars().find(|c| c.is_control()) {
        return Err(InstanceError::Character { what, value: truncated(text), character });
    }
    if text.trim().len() != text.len() {
        return Err(InstanceError::WhiteSpace { what, value: truncated(text) });
    }
    Ok(())
}

pub(super) fn check_count(what: &'static str, count: usize, limit: usize) -> Result<(), InstanceError> {
    if count > limit { Err(InstanceError::TooMany { what, count, limit }) } else { Ok(()) }
}

/// The first 64 characters of a value, for an error message.
pub(super) fn truncated(text: &str) -> String {
    text.chars().take(64).collect()
}
