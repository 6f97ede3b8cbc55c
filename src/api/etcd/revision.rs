//! What the bits of a revision mean. It is all that a watcher brings along when it resumes, so it must tell any agent
//! which keys the watcher has.
//!
//! The upper 44 bits are a tick of the clock, and each change takes its own. The next 18 bits are a mark. The last bit
//! is zero, so that the mark survives when a client adds one. In the revision of a change, the mark is the tag of this
//! start of the agent. In a revision that a client gets with all keys of a range, it is a stamp of these keys.

use std::ops::{BitXor, Range};
use std::time::{SystemTime, UNIX_EPOCH};

/// The distance between the revisions of two ticks.
const TICK: i64 = 1 << 19;

/// Ticks of this length last from 2025 to 2095.
const TICK_US: u128 = 128;
const FIRST_TICK_UNIX_US: u128 = 1_735_689_600_000_000;

/// The marks below this are tags. So a stamped revision is higher than that of the change in the same tick.
const TAGS: u64 = 512;
const STAMPS: u64 = TICK as u64 / 2 - TAGS;

/// The revisions that have a mark. Those of 0.1.2 and earlier are microseconds since 1970, and so are lower.
const MARKED: Range<i64> = 1 << 53..i64::MAX - (1 << 53);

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

/// Whether an agent later than 0.1.2 may have issued the revision.
pub(super) fn is_marked(revision: i64) -> bool {
    MARKED.contains(&revision)
}

/// The revision for the change after `last`. The `nonce` of this start gives the tag.
#[expect(clippy::disallowed_methods, reason = "revisions must grow across restarts")]
pub(super) fn next(last: i64, nonce: u64) -> i64 {
    let unix_us = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_micros());
    let now = unix_us.saturating_sub(FIRST_TICK_UNIX_US) / TICK_US * TICK as u128;
    // Even with an absurd clock, there is room for 2^34 changes.
    let now = now.clamp(MARKED.start as u128, (MARKED.end - MARKED.start) as u128) as i64;
    with_mark(now.max(last + TICK), nonce % TAGS)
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
