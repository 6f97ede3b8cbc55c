//! The hybrid logical clock, which gives each write its rank.

use crate::membership::NodeId;
use crate::records::shared::{RANK_TIME_MAX_US, Rank};
use crate::time::{ClockReading, Time};

/// A hybrid logical clock: it shows the wall clock, or a later time that it has seen.
///
/// From such a time it runs on with the monotonic clock, and does not only count. So all agents follow the fastest
/// wall clock, and writes that did not see each other are still ordered by their time.
#[derive(Default, Debug)]
pub struct HybridClock {
    reading: ClockReading,
    time_us: u64,
    /// The time of the last rank. It is apart, because each write would otherwise set the clock forward for good.
    given_us: u64,
}

impl HybridClock {
    pub(super) fn advance(&mut self, reading: ClockReading) {
        let now = reading.now.max(self.reading.now);
        self.time_us += now.as_nanos() / 1_000 - self.reading.now.as_nanos() / 1_000;
        self.reading = ClockReading { now, ..reading };
        self.observe(reading.unix_us);
    }

    pub(super) fn observe(&mut self, time_us: u64) {
        self.time_us = self.time_us.max(time_us.min(RANK_TIME_MAX_US));
    }

    /// A rank above all that the clock has given or seen.
    pub fn next_rank(&mut self, writer: NodeId) -> Rank {
        self.given_us = self.time_us() + 1;
        Rank { time_us: self.given_us, writer, edits: 0 }
    }

    /// The present time, in microseconds since the Unix epoch.
    pub fn time_us(&self) -> u64 {
        self.time_us.max(self.given_us)
    }

    /// How far it is ahead of the wall clock, in microseconds.
    pub fn lead_us(&self) -> u64 {
        self.time_us().saturating_sub(self.reading.unix_us)
    }

    /// The monotonic clock.
    pub const fn now(&self) -> Time {
        self.reading.now
    }

    /// The wall clock, in milliseconds since the Unix epoch.
    pub const fn unix_ms(&self) -> u64 {
        self.reading.unix_ms()
    }
}
