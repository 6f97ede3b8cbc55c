//! The bodies of the requests and responses of `/v2`. The handlers and the commands share them, and the schemas of the
//! OpenAPI document are generated from them.
//!
//! - Doc comments are the descriptions in that document. The schema of `XJson` is named `X`.
//! - A key that the agents of a release do not write is an `Option`, or has `#[serde(default)]`.
//! - Each response also has `schema_version`, which is added when it is sent.

mod agent;
mod callers;
mod errors;
mod events;
mod explanation;
mod identity;
mod instances;
mod keys;
mod maintenance;
mod measurement;
mod members;
mod messaging;
mod mirrors;
mod registrations;
mod sources;
mod withheld;

pub use self::agent::*;
pub use self::callers::*;
pub use self::errors::*;
pub use self::events::*;
pub use self::explanation::*;
pub use self::identity::*;
pub use self::instances::*;
pub use self::keys::*;
pub use self::maintenance::*;
pub use self::measurement::*;
pub use self::members::*;
pub use self::messaging::*;
pub use self::registrations::*;
pub use self::sources::*;
pub use self::withheld::*;

/// The header of a stream with the id of its beginning. A client that has got no event yet comes back with it.
pub const FIRST_EVENT_ID: &str = "x-tidings-event-id";

/// The pattern of an id or a hash.
const HEX_16: &str = "^[0-9a-f]{16}$";

/// The description of `stale`.
const STALE: &str = "Whether the data may be outdated, because the member has not joined yet, is isolated from all \
    others, is stalled, or has stopped.";

/// A span of time as the keys that end in `_ms` have it.
pub fn millis(span: std::time::Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
