//! Which versions of an owner this node knows: all up to the watermark, and some above it.

use crate::records::Version;
use crate::sorted_map::SortedSet;
use crate::time::Time;

/// The most versions above a missing one that are remembered individually. If more arrive, the watermark can move past
/// them only through anti-entropy.
const VERSIONS_ABOVE_GAP_MAX: usize = 1_024;

/// The versions of an owner's records that this node knows.
#[derive(Clone, PartialEq, Default, Debug)]
pub(super) struct KnownVersions {
    watermark: Version,
    /// The known versions above a missing one; `None` if no version is missing.
    gap: Option<Box<Gap>>,
}

/// Versions are missing between the watermark and the highest known version.
#[derive(Clone, PartialEq, Debug)]
struct Gap {
    /// The known versions above the watermark; never empty.
    above: SortedSet<Version>,
    since: Time,
}

impl KnownVersions {
    /// The highest version up to which this node misses none.
    pub(super) const fn watermark(&self) -> Version {
        self.watermark
    }

    pub(super) fn highest(&self) -> Version {
        self.gap.as_ref().and_then(|gap| gap.above.last()).copied().unwrap_or(0).max(self.watermark)
    }

    /// How many versions up to `version` are missing at least.
    pub(super) fn missing_up_to(&self, version: Version) -> u64 {
        let above = self.gap.as_ref().map_or(0, |gap| gap.above.len());
        version.saturating_sub(self.watermark + above as u64)
    }

    /// Since when a version below the highest one is missing; `None` if none is.
    pub(super) fn missing_since(&self) -> Option<Time> {
        self.gap.as_ref().map(|gap| gap.since)
    }

    /// Marks `version` as known, and moves the watermark up to the next missing version.
    pub(super) fn note(&mut self, version: Version, now: Time) {
        if version <= self.watermark {
            return;
        }
        if self.gap.is_none() && version - 1 == self.watermark {
            self.watermark = version;
            return;
        }
        let gap = self.gap.get_or_insert_with(|| Box::new(Gap { above: SortedSet::new(), since: now }));
        if gap.above.len() < VERSIONS_ABOVE_GAP_MAX {
            gap.above.insert(version);
        }
        self.close_gap();
    }

    /// Marks all versions up to `watermark` as known.
    pub(super) fn complete(&mut self, watermark: Version) {
        self.watermark = self.watermark.max(watermark);
        self.close_gap();
    }

    fn close_gap(&mut self) {
        let Some(gap) = &mut self.gap else { return };
        while let Some(&next) = gap.above.first() {
            if next > self.watermark.saturating_add(1) {
                return;
            }
            self.watermark = self.watermark.max(next);
            gap.above.pop_first();
        }
        self.gap = None;
    }
}
