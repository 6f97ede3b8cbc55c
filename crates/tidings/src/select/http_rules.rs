//! The rules for calls over HTTP that need no HTTP library. Clients of other libraries and languages use them too.

use std::time::Duration;

use super::Outcome;

/// Maximum time to make a connection, including TLS.
pub const CONNECT_WITHIN: Duration = Duration::from_secs(2);

/// The longest body, in bytes, that is kept so that an [idempotent](super::Call::idempotent) call can be repeated. For
/// gRPC, it includes five bytes for each message.
///
/// A longer body is sent once. So is a body with trailers, and a stream of unknown length that is not complete when the
/// call begins. Each client logs a warning at the first such call.
pub const REPEATED_BODY_MAX: usize = 64 * 1024;

/// Whether the host of a URL without a port is the name of a service. It is, unless it has a dot, is an address or is
/// `localhost`.
pub fn is_service_name(host: &str) -> bool {
    !host.contains(['.', ':']) && host != "localhost"
}

/// Whether a request is safe to repeat although the program has not said so.
pub fn is_safe_unmarked(method: &str, has_body: bool) -> bool {
    !has_body && matches!(method, "GET" | "HEAD" | "OPTIONS" | "TRACE" | "QUERY" | "PUT" | "DELETE")
}

/// The outcome of a try that got a response. An instance that answers "unavailable" may still have done something, so a
/// request that must not be made twice has failed.
pub const fn outcome_of_answer(by_status: Outcome, is_repeatable: bool) -> Outcome {
    match by_status {
        Outcome::TurnedAway if !is_repeatable => Outcome::Failed,
        other => other,
    }
}

/// Logs that a call is not repeated, although the program has marked it as idempotent.
pub fn warn_of_single_try() {
    tracing::warn!(
        target: crate::NODE_LOG,
        "an idempotent call is sent only once, because its body is a stream or has more than {REPEATED_BODY_MAX} \
         bytes; repeat such calls in the program"
    );
}
