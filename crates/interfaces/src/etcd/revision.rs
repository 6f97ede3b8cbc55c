//! What the bits of a revision mean. It is all that a watcher brings along when it resumes, so it must tell any agent
//! which keys the watcher has.
//!
//! A revision has 53 bits, because many clients pass it through a double. The upper 34 bits are a tick of the clock,
//! and each change takes its own. The next 18 bits are a mark. The last bit is zero, so that the mark survives when a
//! client adds one. In the revision of a change, the mark is the tag of this start of the agent. In a revision that a
//! client gets with all keys of a range, it is a stamp of these keys.
//!
//! A stamp says nothing about values, or about the agent that gave it. So that no agent takes the revision of another
//! for its own, the ticks of each run ahead of the clock by a lead that follows from its name.

use std::ops::{BitXor, Range};
use std::time::{SystemTime, UNIX_EPOCH};

/// The distance between the revisions of two ticks.
const TICK: i64 = 1 << 19;

/// The clock has reached the lowest marked revision at the beginning of 2026. Ticks of this length last until 2062.
const TICK_MS: u128 = 100;
const FIRST_TICK_UNIX_MS: u128 = 1_767_225_600_000;

/// The longest lead, 155 days. An agent recognizes up to 2^15 stamped revisions as its own, so those of another agent
/// fall among them once in 4,096 cases.
const LEAD_TICKS_MAX: u64 = 1 << 27;

/// The highest revision that the clock can give. Even an absurd clock leaves room for 2^30 changes within 53 bits.
const CLOCK_REVISION_MAX: i64 = (1 << 53) - (TICK << 30);

/// The marks below this are tags. So a stamped revision is higher than that of the change in the same tick.
const TAGS: u64 = 512;
const STAMPS: u64 = TICK as u64 / 2 - TAGS;

/// The revisions that have a mark.
const MARKED: Range<i64> = 1 << 51..i64::MAX - (1 << 53);

/// A hash of a set of keys. `^` adds a key that the set lacks, and removes one that it has.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(super) struct KeySetHash(u64);

impl KeySetHash {
    pub(super) fn of(key: &[u8]) -> Self {
        Self(xxhash_rust::xxh3::xxh3_64(key))
    }

    pub(super) const fn stamp(self) -> KeySetStamp {
        KeySetStamp(TAGS + self.0 % STAMPS)
    }
}

impl BitXor for KeySetHash {
    type Output = Self;

    fn bitxor(self, other: Self) -> Self {
        Self(self.0 ^ other.0)
    }
}

/// As much of a [`KeySetHash`] as fits into a revision.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct KeySetStamp(u64);

impl KeySetStamp {
    /// The stamp in a revision, if it has one.
    pub(super) fn of(revision: i64) -> Option<Self> {
        let mark = (revision % TICK / 2).unsigned_abs();
        (is_marked(revision) && mark >= TAGS).then_some(Self(mark))
    }

    /// The revision of the same tick with this stamp.
    pub(super) const fn on(self, revision: i64) -> i64 {
        with_mark(revision, self.0)
    }

    /// The revision of the next tick with this stamp.
    pub(super) const fn after(self, revision: i64) -> i64 {
        self.on(revision.saturating_add(TICK))
    }
}

/// Whether an agent may have issued the revision.
pub(super) fn is_marked(revision: i64) -> bool {
    MARKED.contains(&revision)
}

/// Gives out the revisions of one start of an agent.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct RevisionClock {
    lead_ticks: u64,
    tag: u64,
}

impl RevisionClock {
    /// The `name` of the member stays over a restart, so its revisions go on growing. The `nonce` does not.
    pub(super) fn new(name: &str, nonce: u64) -> Self {
        Self { lead_ticks: xxhash_rust::xxh3::xxh3_64(name.as_bytes()) % LEAD_TICKS_MAX, tag: nonce % TAGS }
    }

    /// The revision for the change after `last`.
    #[expect(clippy::disallowed_methods, reason = "revisions must grow across restarts")]
    pub(super) fn next(self, last: i64) -> i64 {
        let unix_ms = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis());
        with_mark(self.at(unix_ms).max(last + TICK), self.tag)
    }

    fn at(self, unix_ms: u128) -> i64 {
        let ticks = unix_ms.saturating_sub(FIRST_TICK_UNIX_MS) / TICK_MS + u128::from(self.lead_ticks);
        (MARKED.start as u128 + ticks * TICK as u128).min(CLOCK_REVISION_MAX as u128) as i64
    }
}

/// The revision that a client was given, if it watches from `start`.
pub(super) const fn given_before(start: i64) -> i64 {
    start & !1
}

/// The changes after the result are those that a watch from `start` asks for.
pub(super) const fn last_unwanted(start: i64) -> i64 {
    if given_before(start) == start { with_mark(start, 0) - 1 } else { start }
}

const fn with_mark(revision: i64, mark: u64) -> i64 {
    revision - revision % TICK + 2 * mark.cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_clock_gives_a_marked_revision_that_a_double_holds_after_many_changes() {
        for unix_ms in [0, FIRST_TICK_UNIX_MS, 2 * FIRST_TICK_UNIX_MS, u128::from(u64::MAX)] {
            let first = RevisionClock::new("a", 0).at(unix_ms);
            let late = with_mark(first + 1_000_000_000 * TICK, TAGS + STAMPS - 1) + 1;
            assert!(is_marked(first) && late as f64 as i64 == late, "{unix_ms}");
        }
    }

    #[test]
    fn revisions_grow_over_a_restart_under_the_same_name() {
        let [before, after] =
            [(1, 0), (2, TICK_MS)].map(|(nonce, ms)| RevisionClock::new("a", nonce).at(FIRST_TICK_UNIX_MS + ms));
        assert_eq!(after, before + TICK);
    }
}
