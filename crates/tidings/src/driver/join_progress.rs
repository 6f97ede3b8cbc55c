//! How much of its cluster's records a joining member has received, and when the last part came.

use crate::net::streams::progress::PROGRESS_BYTES_MIN;
use tidings_core::time::Time;
use tidings_core::wire::FRAME_BYTES_MAX;

/// A join that receives this many times what it stores fetches the same records again and again, which is no progress.
const RECEIVED_PER_STORED_MAX: u64 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct JoinProgress {
    pub(crate) at: Time,
    /// The bytes that streams have brought.
    pub(crate) received: u64,
}

impl JoinProgress {
    /// The progress at `now`, if there is any since `before`. `stored` is the size of the member's records.
    pub(super) fn since(before: Option<Self>, now: Time, received: u64, stored: u64) -> Option<Self> {
        let has_grown = received >= before.map_or(0, |before| before.received) + PROGRESS_BYTES_MIN;
        let is_of_use = received <= RECEIVED_PER_STORED_MAX * (stored + FRAME_BYTES_MAX as u64);
        (has_grown && is_of_use).then_some(Self { at: now, received })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_handshakes_nor_repeats_are_progress() {
        let is_progress = |received, stored| JoinProgress::since(None, Time::ZERO, received, stored).is_some();
        assert!(is_progress(100_000, 0) && is_progress(100_000_000, 90_000_000));
        assert!(!is_progress(5_000, 0) && !is_progress(100_000_000, 1_000_000));
    }
}
