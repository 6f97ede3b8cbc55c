//! The event queue of the simulation, ordered by time. Events at the same time keep the order in which they were added.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use tidings_core::time::Time;

/// Planned events. Their order depends only on their times and on the order of the calls to [`push`].
///
/// [`push`]: Self::push
#[derive(Debug)]
pub struct Queue<E> {
    /// The time and the number of each event, and its index in `events`. The events are large, so the heap does not
    /// move them.
    heap: BinaryHeap<Reverse<(Time, u64, usize)>>,
    events: Vec<Option<E>>,
    free: Vec<usize>,
    sequence: u64,
}

impl<E> Queue<E> {
    /// A queue without events.
    pub const fn new() -> Self {
        Self { heap: BinaryHeap::new(), events: Vec::new(), free: Vec::new(), sequence: 0 }
    }

    /// Plans `event` for `at`, after every event that is already planned for that moment.
    pub fn push(&mut self, at: Time, event: E) {
        let index = self.free.pop().unwrap_or_else(|| {
            self.events.push(None);
            self.events.len() - 1
        });
        self.events[index] = Some(event);
        self.heap.push(Reverse((at, self.sequence, index)));
        self.sequence += 1;
    }

    /// The next event, and when it happens.
    pub fn peek(&self) -> Option<(Time, &E)> {
        let Reverse((at, _, index)) = *self.heap.peek()?;
        Some((at, self.events[index].as_ref()?))
    }

    /// Removes the next event from the queue, and returns it with its time.
    pub fn pop(&mut self) -> Option<(Time, E)> {
        let Reverse((at, _, index)) = self.heap.pop()?;
        self.free.push(index);
        Some((at, self.events[index].take()?))
    }

    /// Removes and returns the next event if it happens at `limit` or before.
    pub fn pop_until(&mut self, limit: Time) -> Option<(Time, E)> {
        if self.peek()?.0 > limit {
            return None;
        }
        self.pop()
    }

    /// Whether nothing is planned.
    pub fn is_empty(&self) -> bool {
        self.heap.is_empty()
    }
}

impl<E> Default for Queue<E> {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_of_one_moment_come_in_the_order_they_were_planned() {
        let mut queue = Queue::new();
        for (at, name) in [(2, "c"), (1, "a"), (2, "d"), (1, "b"), (0, "start")] {
            queue.push(Time::from_nanos(at), name);
        }
        let order: Vec<_> = std::iter::from_fn(|| queue.pop_until(Time::from_nanos(9))).map(|(_, name)| name).collect();
        assert_eq!(order, ["start", "a", "b", "c", "d"]);
    }

    #[test]
    fn an_event_after_the_limit_stays() {
        let mut queue = Queue::new();
        queue.push(Time::from_nanos(5), ());
        assert_eq!(queue.pop_until(Time::from_nanos(4)), None);
        assert_eq!(queue.pop_until(Time::from_nanos(5)), Some((Time::from_nanos(5), ())));
        assert!(queue.is_empty());
    }
}
