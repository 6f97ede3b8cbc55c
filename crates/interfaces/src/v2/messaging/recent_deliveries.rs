//! The recent messages and notices of the topics to which clients subscribe. Each is kept once for all clients, so a
//! stalled client costs no memory, and one that comes back goes on where it was.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

/// The most bytes of the events of all topics.
const DELIVERIES_BYTES_MAX: usize = 16 * 1024 * 1024;

/// What an event counts beside its text.
const EVENT_OVERHEAD_BYTES: usize = 96;

/// How long a topic is followed after its last client has gone.
pub(super) const RESUMES_WITHIN: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct RecentDeliveries {
    topics: BTreeMap<Arc<str>, TopicEvents>,
    /// The topic of each event, by its number. The numbers count the events of all topics.
    order: BTreeMap<u64, Arc<str>>,
    last_number: u64,
    bytes: usize,
}

struct TopicEvents {
    events: VecDeque<(u64, Box<str>)>,
    /// All its events after this number are kept.
    complete_after: u64,
    /// Each client has a receiver.
    changes: watch::Sender<()>,
    used_at: Instant,
}

/// What follows a position in a topic.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum NextDelivery<'a> {
    Event(u64, &'a str),
    /// It is no longer kept.
    Lost,
    NotYet,
}

impl RecentDeliveries {
    pub(super) const fn last_number(&self) -> u64 {
        self.last_number
    }

    pub(super) fn topics_len(&self) -> usize {
        self.topics.len()
    }

    /// Adds a client to a topic that is followed already.
    pub(super) fn join(&mut self, topic: &str) -> Option<watch::Receiver<()>> {
        let known = self.topics.get_mut(topic)?;
        known.used_at = Instant::now();
        Some(known.changes.subscribe())
    }

    /// Begins to follow a topic. That takes a number, so that no position from an earlier time counts as complete.
    pub(super) fn begin(&mut self, topic: Arc<str>) -> watch::Receiver<()> {
        self.last_number += 1;
        let (changes, receiver) = watch::channel(());
        let complete_after = self.last_number;
        self.topics
            .insert(topic, TopicEvents { events: VecDeque::new(), complete_after, changes, used_at: Instant::now() });
        receiver
    }

    /// How long a topic has had no client. Call this regularly.
    pub(super) fn unused_for(&mut self, topic: &str) -> Option<Duration> {
        let known = self.topics.get_mut(topic)?;
        if !known.changes.is_closed() {
            known.used_at = Instant::now();
        }
        known.changes.is_closed().then(|| known.used_at.elapsed())
    }

    pub(super) fn end(&mut self, topic: &str) {
        for (number, text) in self.topics.remove(topic).into_iter().flat_map(|known| known.events) {
            self.order.remove(&number);
            self.bytes -= text.len() + EVENT_OVERHEAD_BYTES;
        }
    }

    pub(super) fn push(&mut self, topic: &Arc<str>, text: String) {
        let Some(known) = self.topics.get_mut(topic) else { return };
        self.last_number += 1;
        self.bytes += text.len() + EVENT_OVERHEAD_BYTES;
        known.events.push_back((self.last_number, text.into()));
        known.changes.send_replace(());
        self.order.insert(self.last_number, Arc::clone(topic));
        while self.bytes > DELIVERIES_BYTES_MAX && self.drop_oldest().is_some() {}
    }

    pub(super) fn after(&self, topic: &str, position: u64) -> NextDelivery<'_> {
        let Some(known) = self.topics.get(topic) else { return NextDelivery::NotYet };
        if !(known.complete_after..=self.last_number).contains(&position) {
            return NextDelivery::Lost;
        }
        let next = known.events.get(known.events.partition_point(|(number, _)| *number <= position));
        next.map_or(NextDelivery::NotYet, |(number, text)| NextDelivery::Event(*number, text))
    }

    fn drop_oldest(&mut self) -> Option<()> {
        let (_, topic) = self.order.pop_first()?;
        let known = self.topics.get_mut(&topic)?;
        let (number, text) = known.events.pop_front()?;
        if known.events.len() < known.events.capacity() / 4 {
            known.events.shrink_to_fit();
        }
        known.complete_after = number;
        self.bytes -= text.len() + EVENT_OVERHEAD_BYTES;
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_costs_only_the_clients_that_are_behind_and_an_ended_topic_frees_its_bytes() {
        let mut recent = RecentDeliveries::default();
        let [quiet, busy] = ["quiet", "busy"].map(Arc::<str>::from);
        let _clients = [&quiet, &busy].map(|topic| recent.begin(Arc::clone(topic)));
        recent.push(&quiet, "a".to_owned());
        assert_eq!(recent.after(&quiet, 1), NextDelivery::Event(3, "a"));
        (0..20_000).for_each(|_| recent.push(&busy, "x".repeat(1_000)));
        assert!(recent.bytes <= DELIVERIES_BYTES_MAX);
        assert_eq!([1, 3].map(|at| recent.after(&quiet, at)), [NextDelivery::Lost, NextDelivery::NotYet]);

        let position = recent.last_number();
        recent.end(&busy);
        recent.begin(Arc::clone(&busy));
        assert_eq!((recent.bytes, recent.after(&busy, position)), (0, NextDelivery::Lost));
    }
}
