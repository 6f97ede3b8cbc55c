//! Ranks, which order the writes of all agents.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::membership::NodeId;

/// The hybrid logical clock does not follow a later time than this, so that it can always go on. That is in the year
/// 148,000.
pub(crate) const RANK_TIME_MAX_US: u64 = 1 << 62;

/// The place of a write in the order of all writes. The fields are compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Rank {
    /// The hybrid logical clock of the writer.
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

    /// Whether a replica without a lease stands in for that of the agent which took the write. A rank of 0.1.2 names no
    /// agent, but has the time of the first replica, and a stand-in has an earlier one.
    pub fn is_stand_in_at(self, holder: NodeId, held_since_ms: u64) -> bool {
        match self.writer {
            NodeId(0) => held_since_ms < self.time_us / 1_000,
            writer => writer != holder,
        }
    }

    /// The least rank above this one.
    pub const fn edited(self) -> Self {
        Self { edits: self.edits.saturating_add(1), ..self }
    }

    /// Reads `MICROSECONDS.EDITS@ID`, or the `MILLISECONDS@NAME` that agents of 0.1.2 have saved.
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
