//! Rumors: what is new here is sent at once, repeated a limited number of times on other datagrams, and then forgotten.
//! This module does not know what a rumor says, nor how datagrams are built.

use std::collections::VecDeque;
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::id_map::grow;
use crate::membership::{Generation, NodeId};
use crate::records::{Key, Owner};
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// The most rumors remembered at once. Further ones are still sent at once, but are neither repeated nor recognised
/// when they arrive again along the tree.
pub const RUMORS_MAX: usize = 4_096;

/// How often each node repeats a rumor on datagrams that it sends anyway.
const REPEATS: u8 = 1;

/// How long a rumor is remembered, so that a copy that arrives late along the tree is still passed on.
const RUMOR_KEPT: Duration = Duration::from_secs(10);

/// The most waiting rumors that are tried for one datagram.
const REPEATS_TRIED_MAX: usize = 16;

#[derive(Debug)]
struct Rumor<S> {
    subject: S,
    version: u64,
    born: Time,
    /// Whether this node has passed the rumor on along the tree.
    is_relayed: bool,
    repeats_left: u8,
    /// Whether the rumor is in the queue of repeats.
    is_waiting: bool,
}

/// A rumor that is to be sent at the next flush.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct DueRumor<S> {
    /// What the rumor is about.
    pub(crate) subject: S,
    /// The end of the part of the ring to which this node passes the rumor on; 0 for none.
    pub(crate) until: u64,
    /// Whether the rumor is new to this node. A new one is also sent to the successor and to a random member.
    pub(crate) is_new: bool,
}

/// Identifies what a rumor is about, such as a record or a member.
pub(crate) trait RumorSubject: Clone + Ord {
    /// Some bits that differ between most subjects, for fast comparisons.
    fn sort_prefix(&self) -> u32;
}

impl RumorSubject for (Owner, Key) {
    fn sort_prefix(&self) -> u32 {
        xxh3_64_with_seed(self.1.as_str().as_bytes(), self.0.id.0) as u32
    }
}

impl RumorSubject for (NodeId, Generation) {
    fn sort_prefix(&self) -> u32 {
        (self.0.0 >> 32) as u32
    }
}

/// The rumors about subjects of type `S`, with the latest version of each.
///
/// While thousands of members join, each of them has thousands of rumors. So each rumor is stored only once, in
/// `rumors`, and the other lists contain its index.
#[derive(Debug)]
pub(crate) struct Rumors<S> {
    rumors: Vec<Option<Rumor<S>>>,
    free: Vec<u32>,
    /// The indexes of the rumors, sorted by subject. The [`sort_prefix`](RumorSubject::sort_prefix) of each subject is
    /// stored beside its index, so that most comparisons need not load the rumor.
    order: Vec<(u32, u32)>,
    by_age: VecDeque<(Time, u32)>,
    /// The rumors to be sent at the next flush. The key is the subject and the end of the part of the ring to which
    /// this node passes the rumor on; the value is whether the rumor is new here. A subject that changes again while it
    /// waits is sent once.
    due: SortedMap<(S, u64), bool>,
    repeats: VecDeque<u32>,
}

impl<S> Default for Rumors<S> {
    fn default() -> Self {
        Self {
            rumors: Vec::new(),
            free: Vec::new(),
            order: Vec::new(),
            by_age: VecDeque::new(),
            due: SortedMap::new(),
            repeats: VecDeque::new(),
        }
    }
}

impl<S: RumorSubject> Rumors<S> {
    /// Adds a rumor that is new here. This node passes it on to the members between itself and the position `until` on
    /// the ring of members. Returns false if there are too many rumors. Then the rumor is sent, but not remembered.
    pub(crate) fn add(&mut self, subject: S, version: u64, until: u64, now: Time) -> bool {
        self.schedule(&subject, until, true);
        let head = subject.sort_prefix();
        let found = self.find(&subject);
        if self.len() >= RUMORS_MAX && found.is_err() {
            return false;
        }
        let is_relayed = until != 0;
        let rumor = Rumor { subject, version, born: now, is_relayed, repeats_left: REPEATS, is_waiting: true };
        let (place, was_waiting) = match found {
            Ok(index) => {
                let (_, place) = self.order[index];
                (place, self.at(place).is_waiting)
            }
            Err(index) => {
                let place = self.free.pop().unwrap_or_else(|| {
                    grow(&mut self.rumors);
                    self.rumors.push(None);
                    u32::try_from(self.rumors.len() - 1).expect("there are at most RUMORS_MAX")
                });
                grow(&mut self.order);
                self.order.insert(index, (head, place));
                self.by_age.push_back((now, place));
                (place, false)
            }
        };
        self.rumors[place as usize] = Some(rumor);
        if !was_waiting {
            self.repeats.push_back(place);
        }
        true
    }

    pub(crate) fn contains(&self, subject: &S) -> bool {
        self.find(subject).is_ok()
    }

    /// Handles a known rumor that arrived again along the tree. If it first arrived outside of the tree, this node has
    /// yet to pass it on to its part of the ring.
    pub(crate) fn receive_again(&mut self, subject: &S, version: u64, until: u64) {
        let Ok(index) = self.find(subject) else { return };
        let rumor = self.at_mut(self.order[index].1);
        if until != 0 && rumor.version == version && !rumor.is_relayed {
            rumor.is_relayed = true;
            self.schedule(subject, until, false);
        }
    }

    fn schedule(&mut self, subject: &S, until: u64, is_new: bool) {
        if self.due.len() < RUMORS_MAX {
            *self.due.entry((subject.clone(), until)).or_default() |= is_new;
        }
    }

    /// Whether there is a rumor to send, among the subjects that `is_due` selects.
    pub(crate) fn has_due(&self, is_due: impl Fn(&S) -> bool) -> bool {
        self.due.keys().any(|(subject, _)| is_due(subject))
    }

    /// Removes and returns the rumors that are to be sent now, among the subjects that `is_due` selects.
    pub(crate) fn take_due(&mut self, is_due: impl Fn(&S) -> bool) -> Vec<DueRumor<S>> {
        let (due, later) = std::mem::take(&mut self.due).into_iter().partition(|((subject, _), _)| is_due(subject));
        self.due = later;
        SortedMap::into_iter(due).map(|((subject, until), is_new)| DueRumor { subject, until, is_new }).collect()
    }

    /// Offers waiting rumors for a datagram that is sent anyway. `fill` returns whether it added the rumor.
    pub(crate) fn repeat(&mut self, mut fill: impl FnMut(&S) -> bool) {
        for _ in 0..REPEATS_TRIED_MAX.min(self.repeats.len()) {
            let Some(place) = self.repeats.pop_front() else { break };
            let rumor = self.at_mut(place);
            rumor.is_waiting = false;
            if rumor.repeats_left == 0 {
                continue;
            }
            // A rumor that does not fit into this datagram goes to the end of the queue, so that it does not block
            // others.
            if fill(&rumor.subject) {
                rumor.repeats_left -= 1;
            }
            if rumor.repeats_left > 0 {
                rumor.is_waiting = true;
                self.repeats.push_back(place);
            }
        }
    }

    /// Forgets rumors that are older than [`RUMOR_KEPT`].
    pub(crate) fn forget(&mut self, now: Time) {
        let mut gone = Vec::new();
        while let Some(&(queued, place)) = self.by_age.front() {
            if now.since(queued) <= RUMOR_KEPT {
                break;
            }
            self.by_age.pop_front();
            let born = self.at(place).born;
            if now.since(born) <= RUMOR_KEPT {
                // A later version has renewed this rumor, and its age counts from then.
                self.by_age.push_back((born, place));
            } else {
                self.rumors[place as usize] = None;
                gone.push(place);
            }
        }
        if gone.is_empty() {
            return;
        }
        let rumors = &self.rumors;
        let is_left = |place: u32| rumors[place as usize].is_some();
        self.order.retain(|&(_, place)| is_left(place));
        self.repeats.retain(|&place| is_left(place));
        self.free.append(&mut gone);
        if self.order.is_empty() {
            // Frees the memory that was needed while thousands of members joined.
            let hot = std::mem::take(&mut self.due);
            *self = Self { due: hot, ..Self::default() };
        }
    }

    /// The subjects of the latest rumors, newest first, at most `count`.
    pub(crate) fn recent(&self, count: usize) -> Vec<&S> {
        // Sort the rumors by age here, because a renewed rumor keeps its old place in `by_age`.
        let mut recent: Vec<_> = self.rumors.iter().flatten().map(|rumor| (rumor.born, &rumor.subject)).collect();
        let latest_first = |one: &(Time, &S), other: &(Time, &S)| other.cmp(one);
        if recent.len() > count {
            recent.select_nth_unstable_by(count, latest_first);
            recent.truncate(count);
        }
        recent.sort_unstable_by(latest_first);
        recent.into_iter().map(|(_, subject)| subject).collect()
    }

    /// The number of rumors that wait to be repeated; never more than are remembered.
    pub(crate) fn waiting_len(&self) -> usize {
        self.repeats.len()
    }

    /// The number of remembered rumors.
    pub(crate) const fn len(&self) -> usize {
        self.order.len()
    }

    /// The index of a subject in `order`, or the index at which it would be inserted.
    fn find(&self, subject: &S) -> Result<usize, usize> {
        let head = subject.sort_prefix();
        self.order
            .binary_search_by(|&(other, place)| other.cmp(&head).then_with(|| self.at(place).subject.cmp(subject)))
    }

    fn at(&self, place: u32) -> &Rumor<S> {
        self.rumors[place as usize].as_ref().expect("every listed index has a rumor")
    }

    fn at_mut(&mut self, place: u32) -> &mut Rumor<S> {
        self.rumors[place as usize].as_mut().expect("every listed index has a rumor")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl RumorSubject for &'static str {
        fn sort_prefix(&self) -> u32 {
            0
        }
    }

    impl RumorSubject for String {
        fn sort_prefix(&self) -> u32 {
            self.len() as u32
        }
    }

    #[test]
    fn a_rumor_is_sent_once_and_repeated_once() {
        let mut rumors = Rumors::default();
        assert!(rumors.add("a", 1, 0, Time::ZERO));
        assert_eq!(rumors.take_due(|_| true).len(), 1);
        assert!(!rumors.has_due(|_| true));
        let mut told = 0;
        for _ in 0..3 {
            rumors.repeat(|_| {
                told += 1;
                true
            });
        }
        assert_eq!(told, 1);
    }

    #[test]
    fn a_subject_that_changes_while_it_waits_is_sent_once() {
        let mut rumors = Rumors::default();
        for version in 1..5 {
            rumors.add("a", version, 7, Time::ZERO);
            rumors.add("b", version, 0, Time::ZERO);
        }
        assert_eq!(rumors.take_due(|subject| *subject == "a"), [DueRumor { subject: "a", until: 7, is_new: true }]);
        assert_eq!(rumors.take_due(|_| true), [DueRumor { subject: "b", until: 0, is_new: true }]);
    }

    #[test]
    fn a_renewed_rumor_is_the_latest() {
        let mut rumors = Rumors::default();
        for (at, subject) in ["a", "b", "c", "a"].into_iter().enumerate() {
            rumors.add(subject, at as u64, 0, Time::from_nanos(at as u64));
        }
        assert_eq!(rumors.recent(9), [&"a", &"c", &"b"]);
        assert_eq!(rumors.recent(2), [&"a", &"c"]);
        assert_eq!(rumors.recent(0), [&""; 0]);
    }

    #[test]
    fn a_repeat_that_does_not_fit_waits_for_the_next_datagram() {
        let mut rumors = Rumors::default();
        rumors.add("a", 1, 0, Time::ZERO);
        rumors.repeat(|_| false);
        let mut told = 0;
        rumors.repeat(|_| {
            told += 1;
            true
        });
        assert_eq!(told, 1);
    }

    #[test]
    fn a_record_that_changes_all_the_time_waits_once() {
        let mut rumors = Rumors::default();
        for version in 1..10_000 {
            rumors.add("a", version, 0, Time::from_nanos(version * 1_000_000));
            rumors.forget(Time::from_nanos(version * 1_000_000));
        }
        assert_eq!((rumors.len(), rumors.waiting_len(), rumors.by_age.len()), (1, 1, 1));
        rumors.forget(Time::from_nanos(30_000_000_000));
        assert_eq!((rumors.len(), rumors.waiting_len(), rumors.by_age.len()), (0, 0, 0));
    }

    #[test]
    fn a_repeat_that_never_fits_does_not_block_others() {
        let mut rumors = Rumors::default();
        rumors.add("large", 1, 0, Time::ZERO);
        rumors.add("small", 2, 0, Time::ZERO);
        let mut told = Vec::new();
        rumors.repeat(|key| {
            told.push(key.to_string());
            *key == "small"
        });
        assert!(told.contains(&"small".to_string()));
    }

    #[test]
    fn a_rumor_is_passed_on_along_the_tree_once_whichever_copy_comes_first() {
        let mut rumors = Rumors::default();
        rumors.add("a", 1, 0, Time::ZERO);
        rumors.take_due(|_| true);
        rumors.receive_again(&"a", 1, 77);
        rumors.receive_again(&"a", 1, 77);
        let hot = rumors.take_due(|_| true);
        assert_eq!(hot, [DueRumor { subject: "a", until: 77, is_new: false }]);
    }

    #[test]
    fn an_old_rumor_is_forgotten_and_a_newer_version_lives_on() {
        let mut rumors = Rumors::default();
        rumors.add("a", 1, 0, Time::ZERO);
        let later = Time::ZERO + RUMOR_KEPT;
        rumors.add("a", 2, 0, later);
        rumors.forget(later + Duration::from_secs(1));
        assert_eq!(rumors.len(), 1);
        rumors.forget(later + RUMOR_KEPT + Duration::from_secs(1));
        assert_eq!(rumors.len(), 0);
    }

    #[test]
    fn a_full_queue_still_sends_new_rumors() {
        let mut rumors = Rumors::default();
        for n in 0..RUMORS_MAX {
            assert!(rumors.add(n.to_string(), 1, 0, Time::ZERO));
        }
        rumors.take_due(|_| true);
        assert!(!rumors.add("one more".to_string(), 1, 0, Time::ZERO));
        assert!(rumors.has_due(|_| true));
        assert_eq!(rumors.len(), RUMORS_MAX);
    }
}
