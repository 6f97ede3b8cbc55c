//! The caller's part of a drain: its confirmation waits for the calls for which it had already picked the instance.
//!
//! To the protocol, a held receipt is a datagram that the network has delayed. So members of any release understand it.

use std::time::Duration;

use crate::registry::CONFIRM_WAIT_MAX;
use tidings_core::effect::Datagram;
use tidings_core::membership::NodeId;
use tidings_core::node::OutgoingReceipt;
use tidings_core::records::Key;
use tidings_core::sorted_map::SortedMap;
use tidings_core::time::Time;

/// The longest time that a caller waits for its open calls to a draining instance before it confirms the drain. By
/// then even a busy caller has sent its request, and the server counts it as open work.
pub const OPEN_CALLS_WAIT_MAX: Duration = Duration::from_millis(1_500);

/// The end of a call wakes nothing, so that it stays cheap. Those that wait for it check at this interval.
pub(super) const OPEN_CALLS_CHECK_EVERY: Duration = Duration::from_millis(5);

/// Limit on held receipts. Further ones are dropped, and the draining member repeats its notice.
const HELD_MAX: usize = 1_024;

#[derive(Default, Debug)]
pub(super) struct HeldReceipts {
    /// By the draining member and the number of its notice.
    held: SortedMap<(NodeId, u32), HeldReceipt>,
    /// Since when the calls to each instance are waited for. A drain of several notices waits only once for them.
    waiting_since: SortedMap<(NodeId, Key), Time>,
    check_at: Option<Time>,
}

#[derive(Debug)]
struct HeldReceipt {
    datagram: Datagram,
    until: Time,
}

impl HeldReceipts {
    /// The receipt of a repeated notice replaces the earlier one, whose counter would soon be too old to be accepted.
    pub(super) fn hold(&mut self, now: Time, receipt: OutgoingReceipt, datagram: Datagram) {
        let notice = (receipt.to, receipt.number);
        let until = self.held.remove(&notice).map_or(now + OPEN_CALLS_WAIT_MAX, |earlier| earlier.until);
        if self.held.len() < HELD_MAX {
            self.held.insert(notice, HeldReceipt { datagram, until });
        }
        self.check_at = Some(now);
    }

    pub(super) const fn next_wake(&self) -> Option<Time> {
        self.check_at
    }

    /// Takes the receipts to send now. `called` gives the draining instances of a member that have open calls, or
    /// `None` if they are not known just now.
    pub(super) fn take_due(&mut self, now: Time, called: impl Fn(NodeId) -> Option<Vec<Key>>) -> Vec<Datagram> {
        if self.check_at.is_none_or(|at| now < at) {
            return Vec::new();
        }
        self.waiting_since.retain(|_, since| now < *since + CONFIRM_WAIT_MAX);
        let mut awaited: Vec<NodeId> = self.held.keys().map(|(owner, _)| *owner).collect();
        awaited.dedup();
        awaited.retain(|owner| called(*owner).is_none_or(|ids| self.waits_for_any(now, *owner, ids)));
        let mut due = Vec::new();
        for ((owner, number), held) in std::mem::take(&mut self.held) {
            if now < held.until && awaited.contains(&owner) {
                self.held.insert((owner, number), held);
            } else {
                due.push(held.datagram);
            }
        }
        self.check_at = (!self.held.is_empty()).then(|| now + OPEN_CALLS_CHECK_EVERY);
        due
    }

    fn waits_for_any(&mut self, now: Time, owner: NodeId, ids: Vec<Key>) -> bool {
        self.waiting_since.retain(|(member, id), _| *member != owner || ids.contains(id));
        let latest = ids.into_iter().map(|id| *self.waiting_since.entry((owner, id)).or_insert(now)).max();
        latest.is_some_and(|since| now < since + OPEN_CALLS_WAIT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Time {
        Time::ZERO + Duration::from_millis(ms)
    }

    fn hold(receipts: &mut HeldReceipts, ms: u64, to: u64, number: u32) {
        let datagram = Datagram { to: ([127, 0, 0, 1], 1).into(), nonce: None, bytes: Vec::new() };
        receipts.hold(at(ms), OutgoingReceipt { index: 0, to: NodeId(to), number }, datagram);
    }

    #[test]
    fn an_endless_call_holds_all_notices_of_its_drain_once_and_no_other_drain() {
        let mut receipts = HeldReceipts::default();
        let called = |owner| Some(Vec::from_iter((owner == NodeId(1)).then(|| Key::from("web"))));
        hold(&mut receipts, 0, 1, 0);
        hold(&mut receipts, 0, 2, 0);
        assert_eq!(receipts.take_due(at(0), called).len(), 1);
        hold(&mut receipts, 900, 1, 0);
        assert_eq!(receipts.take_due(at(1_490), called).len(), 0);
        assert_eq!(receipts.take_due(at(1_500), called).len(), 1);
        hold(&mut receipts, 1_501, 1, 1);
        assert_eq!(receipts.take_due(at(1_501), called).len(), 1);
        assert_eq!(receipts.next_wake(), None);
    }

    #[test]
    fn a_picker_that_never_answers_holds_a_limited_number_for_a_limited_time() {
        let mut receipts = HeldReceipts::default();
        (0..2_000).for_each(|number| hold(&mut receipts, 0, 1, number));
        assert_eq!(receipts.take_due(at(0), |_| None).len(), 0);
        assert_eq!(receipts.take_due(at(1_500), |_| None).len(), HELD_MAX);
    }
}
