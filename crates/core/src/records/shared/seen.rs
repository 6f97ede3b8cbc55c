//! How far an agent has seen the writes of each agent. That outlasts the statements themselves.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Rank;
use crate::membership::NodeId;

/// The most writers that are listed. Beyond that, those go whose last write is the oldest.
const WRITERS_MAX: usize = 1_024;

/// One mark for each agent that has written a lasting instance, a lasting removal or an operator's change.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
#[serde(from = "Vec<(NodeId, WriterMark)>", into = "Vec<(NodeId, WriterMark)>")]
pub struct VersionVector(BTreeMap<NodeId, WriterMark>);

/// Both times are those of ranks of one writer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
struct WriterMark {
    /// All its writes up to this time were seen.
    seen_us: u64,
    /// Its latest lasting removal that is no longer kept.
    forgotten_us: u64,
}

impl VersionVector {
    /// Whether the write with this rank was seen.
    pub fn has(&self, rank: Rank) -> bool {
        self.0.get(&rank.writer).is_some_and(|mark| rank.time_us <= mark.seen_us)
    }

    /// Notes that a write was seen. Returns whether that is new.
    pub fn note_seen(&mut self, rank: Rank) -> bool {
        self.raise(rank.writer, WriterMark { seen_us: rank.time_us, forgotten_us: 0 })
    }

    /// Notes that a removal was dropped. Returns whether that is new.
    pub fn note_collected(&mut self, rank: Rank) -> bool {
        self.raise(rank.writer, WriterMark { seen_us: 0, forgotten_us: rank.time_us })
    }

    /// Takes in all marks of `other`. Returns whether one was new.
    pub fn merge(&mut self, other: &Self) -> bool {
        other.0.iter().fold(false, |has_news, (writer, mark)| self.raise(*writer, *mark) | has_news)
    }

    /// Whether a removal was dropped here that `other` has never seen.
    pub fn has_collected_beyond(&self, other: &Self) -> bool {
        let unlisted_us = other.oldest_if_full().map_or(0, |(time_us, _)| time_us);
        let known_us = |writer| other.0.get(writer).map_or(unlisted_us, |mark| mark.latest_us());
        self.0.iter().any(|(writer, mark)| mark.forgotten_us > known_us(writer))
    }

    fn raise(&mut self, writer: NodeId, to: WriterMark) -> bool {
        if !self.0.contains_key(&writer)
            && let Some((oldest_us, oldest)) = self.oldest_if_full()
        {
            if to.latest_us() <= oldest_us {
                return false;
            }
            self.0.remove(&oldest);
        }
        let mark = self.0.entry(writer).or_default();
        let raised =
            WriterMark { seen_us: mark.seen_us.max(to.seen_us), forgotten_us: mark.forgotten_us.max(to.forgotten_us) };
        std::mem::replace(mark, raised) != raised
    }

    fn oldest_if_full(&self) -> Option<(u64, NodeId)> {
        let marks = (self.0.len() >= WRITERS_MAX).then_some(&self.0)?;
        marks.iter().map(|(writer, mark)| (mark.latest_us(), *writer)).min()
    }
}

impl WriterMark {
    fn latest_us(self) -> u64 {
        self.seen_us.max(self.forgotten_us)
    }
}

impl From<Vec<(NodeId, WriterMark)>> for VersionVector {
    fn from(marks: Vec<(NodeId, WriterMark)>) -> Self {
        let mut seen = Self::default();
        seen.0.extend(marks.into_iter().take(WRITERS_MAX));
        seen
    }
}

impl From<VersionVector> for Vec<(NodeId, WriterMark)> {
    fn from(seen: VersionVector) -> Self {
        seen.0.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rank(number: u64) -> Rank {
        Rank { time_us: number, writer: NodeId(number), edits: 0 }
    }

    #[test]
    fn beyond_the_limit_the_oldest_writers_go_and_nobody_seems_to_have_missed_their_removals() {
        let (mut early, mut late) = (VersionVector::default(), VersionVector::default());
        early.note_collected(rank(1));
        assert!(early.has_collected_beyond(&late));
        (1..=WRITERS_MAX as u64 + 1).for_each(|number| assert!(late.note_seen(rank(number))));
        assert!(!late.has(rank(1)) && late.has(rank(2)) && late.0.len() == WRITERS_MAX);
        assert!(!early.has_collected_beyond(&late) && !late.merge(&early));
    }
}
