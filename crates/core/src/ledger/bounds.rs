//! How long statements are kept, and how many.

use std::time::Duration;

use crate::records::shared::{BRIEF_KEPT, LASTING_KEPT, Retention};

/// The most removals of each kind that are kept: brief ones, lasting ones, and those that have found no instance.
pub const REMOVALS_MAX: usize = 50_000;

/// With this many changes by operators, those of further instances are refused.
pub const CHANGES_MAX: usize = 50_000;

/// The longest time that an entry stays listed while no agent serves it. A stand-in publishes 1,000 entries in a
/// second, and takes at most 18,000.
const HAND_OVER_MAX: Duration = Duration::from_secs(30);

/// All members have the defaults. The simulator draws smaller bounds, so that its histories cross them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LedgerBounds {
    /// See [`BRIEF_KEPT`].
    pub brief_kept: Duration,
    /// See [`LASTING_KEPT`].
    pub lasting_kept: Duration,
    /// How long a statement is kept that no agent needs or publishes. Its next keeper publishes it within this time.
    pub unlisted_kept: Duration,
    /// An agent that has been in touch with another one for this long has all that the other one had before.
    pub caught_up_after: Duration,
    /// How long an entry stays listed while no agent serves it.
    pub hand_over_max: Duration,
    /// See [`REMOVALS_MAX`].
    pub removals_max: usize,
}

impl Default for LedgerBounds {
    fn default() -> Self {
        Self {
            brief_kept: BRIEF_KEPT,
            lasting_kept: LASTING_KEPT,
            unlisted_kept: Duration::from_secs(60),
            caught_up_after: Duration::from_secs(30),
            hand_over_max: HAND_OVER_MAX,
            removals_max: REMOVALS_MAX,
        }
    }
}

impl LedgerBounds {
    /// How long a statement is kept after it was written, or after it last applied to a replica.
    pub const fn kept(&self, retention: Retention) -> Duration {
        match retention {
            Retention::Brief => self.brief_kept,
            Retention::Lasting => self.lasting_kept,
        }
    }
}
