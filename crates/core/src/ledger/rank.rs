//! Ranks, which order the writes of all agents, and the hybrid clock that gives them.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::membership::NodeId;
use crate::time::Time;

/// The clock does not follow a later time than this, so that it can always go on. That is in the year 148,000.
const RANK_TIME_MAX_US: u64 = 1 << 62;

/// One moment, by both clocks of a machine.
#[derive(Clone, Copy, Default, Debug)]
pub struct ClockReading {
    /// The monotonic clock.
    pub now: Time,
    /// The wall clock, in microseconds since the Unix epoch.
    pub unix_us: u64,
}

impl ClockReading {
    /// The wall clock, in milliseconds since the Unix epoch.
    pub const fn unix_ms(self) -> u64 {
        self.unix_us / 1_000
    }
}

/// The place of a write in the order of all writes. The fields are compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Rank {
    /// The hybrid clock of the writer.
    pub time_us: u64,
    /// The agent that took the write.
    pub writer: NodeId,
    /// How often the write was amended. So an amendment wins over its write, and over nothing else.
    pub edits: u32,
}

impl Rank {
    /// The rank of a registration that has only the time of its agent's wall clock.
    pub(super) fn of_wall_clock(unix_ms: u64) -> Self {
        Self { time_us: unix_ms.saturating_mul(1_000).min(RANK_TIME_MAX_US), writer: NodeId(0), edits: 0 }
    }

    /// The least rank above this one.
    pub(super) const fn edited(self) -> Self {
        Self { edits: self.edits.saturating_add(1), ..self }
    }

    /// Reads `MICROSECONDS.EDITS@ID`, or the `MILLISECONDS@NAME` that agents of 0.1.2 write.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (time, writer) = text.split_once('@')?;
        let Some((time, edits)) = time.split_once('.') else { return time.parse().ok().map(Self::of_wall_clock) };
        let writer = NodeId(u64::from_str_radix(writer, 16).ok()?);
        Some(Self { time_us: time.parse().ok()?, writer, edits: edits.parse().ok()? })
    }
}

impl fmt::Display for Rank {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}@{}", self.time_us, self.edits, self.writer)
    }
}

/// A hybrid logical clock: it shows the wall clock, or a later time that it has seen.
///
/// From such a time it runs on with the monotonic clock, and does not only count. So all agents follow the fastest
/// wall clock, and writes that did not see each other are still ordered by their time.
#[derive(Default, Debug)]
pub(super) struct HybridClock {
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
    pub(super) fn next_rank(&mut self, writer: NodeId) -> Rank {
        self.given_us = self.time_us() + 1;
        Rank { time_us: self.given_us, writer, edits: 0 }
    }

    pub(super) fn time_us(&self) -> u64 {
        self.time_us.max(self.given_us)
    }

    pub(super) const fn now(&self) -> Time {
        self.reading.now
    }

    pub(super) const fn unix_ms(&self) -> u64 {
        self.reading.unix_ms()
    }
}
