//! The clocks of a live member.

use std::time::{Instant, SystemTime, UNIX_EPOCH};

use tidings_core::time::{ClockReading, Time};

#[cfg(feature = "simulation")]
use crate::simulation::current;

/// The clock of a member: the time since its driver started.
#[derive(Clone, Copy, Debug)]
pub struct MemberClock {
    origin: Instant,
    /// The same in simulated time, for a member on a simulated host.
    #[cfg(feature = "simulation")]
    simulated_origin: Option<std::time::Duration>,
}

impl MemberClock {
    #[expect(clippy::disallowed_methods, reason = "the driver reads the clock and passes the time to the node")]
    pub(crate) fn start() -> Self {
        Self {
            origin: Instant::now(),
            #[cfg(feature = "simulation")]
            simulated_origin: current::is_simulated().then(current::now),
        }
    }

    /// Returns the current time. It is never [`Time::ZERO`], because a stored time of 0 means "never".
    pub fn now(self) -> Time {
        #[cfg(feature = "simulation")]
        if let Some(origin) = self.simulated_origin {
            return Time::from_nanos(1) + current::now().saturating_sub(origin);
        }
        Time::from_nanos(1) + self.origin.elapsed()
    }

    /// Reads both clocks. The wall clock comes first, so that a pause in between cannot make it seem ahead.
    pub(crate) fn reading(self) -> ClockReading {
        let unix_us = unix_us();
        ClockReading { now: self.now(), unix_us }
    }

    /// Converts the time `at` of this clock to a time for tokio's timers.
    pub(crate) fn instant(self, at: Time) -> tokio::time::Instant {
        #[cfg(feature = "simulation")]
        if self.simulated_origin.is_some() {
            return tokio::time::Instant::now() + at.since(self.now());
        }
        (self.origin + at.since(Time::ZERO)).into()
    }
}

/// The time in milliseconds since the Unix epoch; 0 before it.
pub fn unix_ms() -> u64 {
    unix_us() / 1_000
}

/// The same in seconds.
pub(crate) fn unix_s() -> u64 {
    unix_ms() / 1_000
}

#[expect(clippy::disallowed_methods, reason = "for epochs, ranks and saved timestamps, not for the time of the node")]
fn unix_us() -> u64 {
    #[cfg(feature = "simulation")]
    if current::is_simulated() {
        return current::unix_us();
    }
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| u64::try_from(since.as_micros()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_never_says_zero_and_gives_back_what_it_said() {
        let clock = MemberClock::start();
        let now = clock.now();
        assert!(now > Time::ZERO);
        assert!(clock.instant(now) >= clock.instant(Time::ZERO));
    }
}
