//! Keeps datagrams to silent hosts from filling the send buffer.
//!
//! The kernel holds a datagram to a host of the same subnet until that host answers ARP, for three seconds at most.
//! Meanwhile it takes room in the one buffer of the socket, which the datagrams to all other members need too.

use std::net::SocketAddr;
use std::time::Duration;

use tidings_core::sorted_map::SortedMap;
use tidings_core::time::Time;

/// The buffer is looked at once for this many datagrams.
const LOOK_EVERY: u32 = 8;

/// While half of the buffer is in use, an address gets this many datagrams until one arrives from there.
const UNANSWERED_MAX: u8 = 2;

/// The count begins again after this time. A live member may have used up its share with gossip that needs no answer.
const COUNT_FOR: Duration = Duration::from_millis(750);

#[derive(Default, Debug)]
pub(crate) struct SendRationing {
    datagrams: u32,
    is_crowded: bool,
    /// The datagrams to each address since `counted_since`, and since the last one from there.
    unanswered: SortedMap<SocketAddr, u8>,
    counted_since: Time,
}

impl SendRationing {
    /// Whether a datagram may be sent. `is_half_full` looks at the buffer.
    pub(crate) fn allows(&mut self, now: Time, to: SocketAddr, is_half_full: impl FnOnce() -> bool) -> bool {
        self.datagrams = self.datagrams.wrapping_add(1);
        if self.datagrams.is_multiple_of(LOOK_EVERY) {
            self.is_crowded = is_half_full();
        }
        if !self.is_crowded || now.since(self.counted_since) >= COUNT_FOR {
            self.unanswered.clear();
            self.counted_since = now;
        }
        if !self.is_crowded {
            return true;
        }
        let sent = self.unanswered.entry(to).or_default();
        *sent = sent.saturating_add(1);
        *sent <= UNANSWERED_MAX
    }

    pub(crate) fn note_heard(&mut self, from: SocketAddr) {
        self.unanswered.remove(&from);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn in_a_crowded_buffer_only_addresses_that_answer_get_all_datagrams() {
        let [live, dead] = [1, 2].map(|host| SocketAddr::from(([10, 0, 0, host], 7900)));
        let mut rationing = SendRationing::default();
        assert!((0..100).all(|_| rationing.allows(Time::ZERO, dead, || false)));
        let sent = (0..100).filter(|_| rationing.allows(Time::ZERO, dead, || true)).count();
        assert!(sent < (LOOK_EVERY + u32::from(UNANSWERED_MAX)) as usize, "{sent}");
        for _ in 0..100 {
            assert!(rationing.allows(Time::ZERO, live, || true));
            rationing.note_heard(live);
        }
        assert!(rationing.allows(COUNT_FOR.into(), dead, || true));
    }
}
