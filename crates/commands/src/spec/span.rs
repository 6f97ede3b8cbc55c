//! Durations in arguments.

use std::time::Duration;

use tidings_core::grammar;

/// The shortest duration of an argument, other than 0. Timers and the API `/v2` count in milliseconds.
const SHORTEST_SPAN: Duration = Duration::from_millis(1);

/// Parses the duration of an argument.
pub fn parse_span(text: &str) -> Result<Duration, String> {
    match grammar::parse_span(text)? {
        span if span.is_zero() || span >= SHORTEST_SPAN => Ok(span),
        span => Err(format!("must be at least {SHORTEST_SPAN:?}, not {span:?}")),
    }
}
