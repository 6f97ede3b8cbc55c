//! Rate limits for actions and for warnings.

use std::net::SocketAddr;
use std::time::Duration;

use crate::effect::Warning;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// Minimum time between two warnings of the same kind about the same sender.
pub const WARN_AGAIN_AFTER: Duration = Duration::from_secs(60);

/// Limit on remembered warnings, each with its kind and sender. If it is reached, this member gives no warnings about
/// further senders. Otherwise an attacker with forged addresses could fill the logs.
pub const WARNINGS_REMEMBERED_MAX: usize = 256;

/// A token bucket. It holds at most `at_once` tokens and gains `per_second` tokens each second.
#[derive(Debug)]
pub struct TokenBucket {
    tokens: f64,
    capacity: f64,
    per_second: f64,
    updated_at: Time,
}

impl TokenBucket {
    /// A full bucket of `at_once` tokens. It gains `per_second` tokens each second.
    pub fn new(per_second: impl Into<f64>, at_once: u32, now: Time) -> Self {
        Self {
            tokens: f64::from(at_once),
            capacity: f64::from(at_once),
            per_second: per_second.into(),
            updated_at: now,
        }
    }

    /// Whether the bucket is full.
    pub(crate) fn is_full(&self, now: Time) -> bool {
        self.filled(now) >= self.capacity
    }

    fn filled(&self, now: Time) -> f64 {
        (self.tokens + now.since(self.updated_at).as_secs_f64() * self.per_second).min(self.capacity)
    }

    /// Whether at least one token is left.
    pub(crate) fn has_token(&self, now: Time) -> bool {
        self.filled(now) >= 1.0
    }

    /// Whether more than `reserve` tokens are left.
    pub(crate) fn has_more_than(&self, now: Time, reserve: u32) -> bool {
        self.filled(now) >= f64::from(reserve) + 1.0
    }

    /// Takes `count` tokens, even if fewer are left. The debt is at most what the bucket gains in one second. The
    /// bucket has no token again before the debt is repaid.
    pub(crate) fn take_with_debt(&mut self, now: Time, count: u8) {
        self.tokens = (self.filled(now) - f64::from(count)).max(-self.per_second);
        self.updated_at = now;
    }

    /// Takes a token. Returns `false` if there is none.
    pub fn take(&mut self, now: Time) -> bool {
        self.tokens = self.filled(now);
        self.updated_at = now;
        let may = self.tokens >= 1.0;
        if may {
            self.tokens -= 1.0;
        }
        may
    }
}

/// Lets one warning of each kind and sender through in each [`WARN_AGAIN_AFTER`].
#[derive(Default, Debug)]
pub struct WarningLimiter {
    reported_at: SortedMap<(u8, SocketAddr), Time>,
}

impl WarningLimiter {
    /// Whether to report `warning`, which is about the sender `from`, now. If so, remembers that it is reported.
    pub fn allows(&mut self, now: Time, from: SocketAddr, warning: &Warning) -> bool {
        let kind = match warning {
            Warning::OtherCluster { .. } => 0,
            Warning::WireVersion { .. } => 1,
            Warning::Key { .. } => 2,
            Warning::DuplicateName { .. } => 3,
            Warning::Cloned { .. } => 4,
            Warning::ForgedRecord { .. } => 6,
            Warning::ReachesItself { .. } => 7,
            Warning::NoSeedAnswers { .. } | Warning::OlderThanPeers { .. } | Warning::IdReplaced { .. } => 5,
        };
        let about = (kind, from);
        let is_over = |told: &Time| now.since(*told) >= WARN_AGAIN_AFTER;
        if self.reported_at.get(&about).is_some_and(|told| !is_over(told)) {
            return false;
        }
        if self.reported_at.len() >= WARNINGS_REMEMBERED_MAX {
            self.reported_at.retain(|_, told| !is_over(told));
        }
        if self.reported_at.len() >= WARNINGS_REMEMBERED_MAX {
            return false;
        }
        self.reported_at.insert(about, now);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tells(warned: &mut WarningLimiter, now: Time, port: u16) -> bool {
        let from = SocketAddr::from(([192, 0, 2, 1], port));
        warned.allows(now, from, &Warning::OtherCluster { from, theirs: 1, ours: 2 })
    }

    #[test]
    fn a_warning_is_told_once_a_minute_for_each_sender() {
        let mut warned = WarningLimiter::default();
        let at = |s| Time::from(Duration::from_secs(s));
        assert!(tells(&mut warned, at(0), 1));
        assert!(!tells(&mut warned, at(59), 1));
        assert!(tells(&mut warned, at(59), 2));
        assert!(tells(&mut warned, at(60), 1));
    }

    #[test]
    fn senders_without_number_cannot_fill_the_log_or_the_memory() {
        let mut warned = WarningLimiter::default();
        let told = (0..u16::MAX).filter(|port| tells(&mut warned, Time::ZERO, *port)).count();
        assert_eq!((told, warned.reported_at.len()), (WARNINGS_REMEMBERED_MAX, WARNINGS_REMEMBERED_MAX));
        assert!(tells(&mut warned, Time::from(WARN_AGAIN_AFTER), 9), "a minute later there is room");
    }
}
