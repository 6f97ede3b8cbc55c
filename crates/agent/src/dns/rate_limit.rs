//! The rate limit for UDP responses to each network, in bounded memory. The caller passes the time.

use std::hash::{BuildHasher, RandomState};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::atomic::{AtomicU64, Ordering};

/// Number of slots for networks. Networks that share a slot share its rate limit.
pub const NETWORK_SLOTS: usize = 16_384;

/// Default for the maximum number of UDP responses per second to each network outside this machine.
pub const RATE_DEFAULT: u32 = 1_000;

const SECOND: u64 = 1_000_000_000;

/// The network of an address: a /24, or a /56 of IPv6. One party can easily have all addresses of such a network.
pub(super) fn network(ip: IpAddr) -> IpAddr {
    match ip.to_canonical() {
        IpAddr::V4(ip) => Ipv4Addr::from_bits(ip.to_bits() & !0xff).into(),
        IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() >> 72 << 72).into(),
    }
}

/// Limits the responses per second to each network. The responses that are allowed for one second may be sent at once.
/// Uses the generic cell rate algorithm, with one number for each slot, which threads share without a lock.
#[derive(Debug)]
pub(super) struct NetworkRateLimiter {
    /// For each group of client networks: when its next response would be due at the allowed rate, in nanoseconds.
    /// After a burst this time lies in the future.
    arrival_times: Box<[AtomicU64]>,
    /// Has a random seed, so that no client can choose the network with which it shares a slot.
    hash: RandomState,
    interval: u64,
    above_limit: AtomicU64,
}

impl NetworkRateLimiter {
    /// A limiter for `rate` responses per second; `None` for 0, which means no limit.
    pub(super) fn new(rate: u32) -> Option<Self> {
        let each = SECOND.checked_div(u64::from(rate))?.max(1);
        let paid_at = (0..NETWORK_SLOTS).map(|_| AtomicU64::new(0)).collect();
        Some(Self { arrival_times: paid_at, hash: RandomState::new(), interval: each, above_limit: AtomicU64::new(0) })
    }

    /// Whether one more response to `ip` is within the limit. If it is, counts the response. `now` is in nanoseconds,
    /// counted from any fixed moment.
    pub(super) fn admits(&self, ip: IpAddr, now: u64) -> bool {
        let place = &self.arrival_times[self.hash.hash_one(network(ip)) as usize % NETWORK_SLOTS];
        let pay = |paid_at: u64| {
            let next = paid_at.max(now) + self.interval;
            (next - now <= SECOND.max(self.interval)).then_some(next)
        };
        place.try_update(Ordering::Relaxed, Ordering::Relaxed, pay).is_ok()
    }

    /// Whether the next query above the limit gets a truncated response. Every second one does, and the others get
    /// none. A genuine client repeats a query with a truncated response over TCP, where its address cannot be forged.
    pub(super) fn answers_truncated(&self) -> bool {
        self.above_limit.fetch_add(1, Ordering::Relaxed).is_multiple_of(2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    #[test]
    fn a_network_gets_its_rate_and_others_are_not_held_up_by_it() {
        let limiter = NetworkRateLimiter::new(100).expect("there is a limit");
        let admitted = |from: &str, now: u64| (0..1_000).filter(|_| limiter.admits(ip(from), now)).count();
        let start = 50 * SECOND;
        assert_eq!(admitted("192.0.2.1", start), 100, "a second's worth at once");
        assert_eq!(admitted("192.0.2.200", start), 0, "it is the same network");
        // Two networks share one of the 16,384 slots once in 16,384 runs. So at least nine of these ten have a slot of
        // their own.
        let others = (0..10).map(|n| admitted(&format!("198.51.{n}.1"), start));
        assert!(others.filter(|count| *count == 100).count() >= 9);
        assert_eq!(admitted("192.0.2.1", start + SECOND / 2), 50, "half a second later");
    }

    #[test]
    fn networks_are_24_bits_of_the_old_addresses_and_56_of_the_new() {
        assert_eq!(network(ip("192.0.2.77")), ip("192.0.2.0"));
        assert_eq!(network(ip("::ffff:192.0.2.77")), ip("192.0.2.0"));
        assert_eq!(network(ip("2001:db8:1:2ff:3::4")), ip("2001:db8:1:200::"));
    }

    #[test]
    fn without_a_rate_there_is_no_limit_and_the_highest_rate_is_one_too() {
        assert!(NetworkRateLimiter::new(0).is_none());
        assert!(NetworkRateLimiter::new(u32::MAX).expect("a limit").admits(ip("192.0.2.1"), 0));
    }

    #[test]
    fn every_second_query_above_the_limit_gets_a_truncated_response() {
        let limiter = NetworkRateLimiter::new(1).expect("there is a limit");
        assert_eq!((0..10).filter(|_| limiter.answers_truncated()).count(), 5);
    }
}
