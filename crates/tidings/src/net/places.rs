//! A limited number of places for connections, in which a new connection is never kept waiting.

use std::collections::VecDeque;

use tokio::sync::oneshot;

/// Places for connections, one for each holder. If all are taken, the oldest connection loses its place. So
/// connections that only stay open cannot keep new ones out.
pub(crate) struct Places<Holder> {
    max: usize,
    /// The oldest comes first. Dropping a sender tells the connection that it has lost its place.
    taken: VecDeque<(Holder, oneshot::Sender<()>)>,
}

impl<Holder: PartialEq> Places<Holder> {
    pub(crate) const fn new(max: usize) -> Self {
        Self { max, taken: VecDeque::new() }
    }

    /// Takes a place, instead of an earlier one of the same holder. The result completes when the place is lost.
    /// Dropping it frees the place.
    pub(crate) fn take(&mut self, holder: Holder) -> oneshot::Receiver<()> {
        self.taken.retain(|(other, place)| *other != holder && !place.is_closed());
        if self.taken.len() >= self.max {
            self.taken.pop_front();
        }
        let (place, is_lost) = oneshot::channel();
        self.taken.push_back((holder, place));
        is_lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_lost(place: &mut oneshot::Receiver<()>) -> bool {
        place.try_recv() == Err(oneshot::error::TryRecvError::Closed)
    }

    #[test]
    fn the_oldest_place_is_lost_only_if_no_other_is_free() {
        let mut places = Places::new(2);
        let mut first = places.take(1);
        drop(places.take(2));
        let mut third = places.take(3);
        assert!(!is_lost(&mut first));
        let mut fourth = places.take(4);
        assert_eq!([&mut first, &mut third, &mut fourth].map(is_lost), [true, false, false]);
    }
}
