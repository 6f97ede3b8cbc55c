//! The limits of values, messages and queries.

use std::time::Duration;

/// The most bytes of the topic and the data of a message or a query together. It then fits one datagram.
pub const MESSAGE_BYTES_MAX: usize = 1_024;
/// Rate limit, per second, on the messages of one member. It may publish as many at once.
pub const MESSAGES_PER_SECOND: u32 = 1_000;
/// What a kept message counts beside its topic and its data.
pub const MESSAGE_OVERHEAD_BYTES: usize = 200;
/// The longest time that a member which leaves waits until the others have its messages.
pub const SPREAD_WAIT_MAX: Duration = Duration::from_secs(3);
/// The most starts of members whose messages a member follows.
pub const MESSAGE_SENDERS_MAX: usize = 32_768;

/// The most bytes of one value.
pub const VALUE_BYTES_MAX: usize = 16 * 1024;
/// The most values of one member.
pub const VALUES_MAX: usize = 256;
/// The most bytes of all values of one member.
pub const ALL_VALUES_BYTES_MAX: usize = 1024 * 1024;
/// Rate limit, per second, on the changes of one member's values. It may make twice [`VALUES_MAX`] at once.
pub const VALUE_CHANGES_PER_SECOND: u32 = 100;

/// The most bytes of an answer to a query.
pub const ANSWER_BYTES_MAX: usize = 16 * 1024;
/// The most bytes of the text with which a handler fails. A longer one is cut.
pub const FAILURE_BYTES_MAX: usize = 512;
/// The timeout of a query that names none.
pub const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest timeout of a query.
pub const QUERY_TIMEOUT_MAX: Duration = Duration::from_secs(60);
/// Rate limit, per second, on the queries of one member. It may ask as many at once.
pub const QUERIES_PER_SECOND: u32 = 200;
/// The most answers that a member awaits, in all its queries together.
pub const AWAITED_ANSWERS_MAX: usize = 32_768;
/// The most queries of others that a member remembers, so that it handles none twice.
pub const QUESTIONS_MAX: usize = 65_536;
/// The most bytes of answers that a member keeps to send them again.
pub const KEPT_ANSWERS_BYTES_MAX: usize = 8 * 1024 * 1024;

/// How long and how many messages a member keeps for those that have missed them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MessageRetention {
    /// The age up to which a message is kept.
    pub kept_for: Duration,
    /// The most bytes of the member's own messages.
    pub own_bytes: usize,
    /// The most bytes of the messages of all others.
    pub others_bytes: usize,
    /// The most bytes of messages that wait for an earlier one.
    pub waiting_bytes: usize,
}

impl MessageRetention {
    /// The retention of every member. The simulator also tries less.
    pub const USUAL: Self = Self {
        kept_for: Duration::from_secs(120),
        own_bytes: 4 * 1024 * 1024,
        others_bytes: 8 * 1024 * 1024,
        waiting_bytes: 4 * 1024 * 1024,
    };

    /// An older message is never delivered, and a sender that has ended is no longer mentioned.
    pub(crate) fn delivered_for(&self) -> Duration {
        self.kept_for * 15
    }

    /// How long the position of a sender that has ended is remembered. No message of it is delivered afterwards, so
    /// none comes twice.
    pub(crate) fn remembered_for(&self) -> Duration {
        self.delivered_for() * 2
    }
}
