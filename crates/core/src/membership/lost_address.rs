//! Decides how often a member tries an address at which no member answers. Most members know the same lost addresses,
//! so they share the tries: what an address receives does not grow with the cluster.

use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

use crate::time::Time;

/// The interval between the cluster's tries, as a share of the time since the address was lost.
const INTERVAL_SHARE_OF_AGE: f64 = 0.1;
const INTERVAL_MIN: Duration = Duration::from_millis(250);
/// Twelve tries fit into the minute within which views converge.
const INTERVAL_MAX: Duration = Duration::from_secs(5);

/// The cluster tries a lost seed at this interval, without backoff. A seed that has restarted knows no member, and
/// gives new ones an empty view until it is found.
const SEED_INTERVAL: Duration = Duration::from_millis(125);
/// Each member tries a lost seed at least this often, because the others may have other seeds.
const OWN_SEED_INTERVAL_MAX: Duration = Duration::from_secs(30);

/// An address at which no member answers.
#[derive(Debug)]
pub(super) struct LostAddress {
    pub(super) addr: SocketAddr,
    since: Time,
    turn_at: Time,
    /// How much of the wait for the next try is over, from 0 to 1. A share, because a partition shortens that wait.
    waited: Option<f32>,
}

impl LostAddress {
    pub(super) const fn new(addr: SocketAddr, now: Time) -> Self {
        Self { addr, since: now, turn_at: now, waited: None }
    }

    /// Whether to try the address now, if `members` share the tries. A member on its own does not back off.
    pub(super) fn take_try(&mut self, now: Time, members: u32, rng: &mut Xoshiro256PlusPlus) -> bool {
        let interval = now.since(self.since).mul_f64(INTERVAL_SHARE_OF_AGE).clamp(INTERVAL_MIN, INTERVAL_MAX);
        members == 1 || self.wait(now, interval * members, rng)
    }

    /// Like [`take_try`](Self::take_try), for a seed.
    pub(super) fn take_seed_try(&mut self, now: Time, members: u32, rng: &mut Xoshiro256PlusPlus) -> bool {
        self.wait(now, OWN_SEED_INTERVAL_MAX.min(SEED_INTERVAL * members), rng)
    }

    /// Each member begins at a random point of its wait, so that the tries of all are spread evenly.
    fn wait(&mut self, now: Time, own_interval: Duration, rng: &mut Xoshiro256PlusPlus) -> bool {
        let before = self.waited.unwrap_or_else(|| rng.random());
        let waited = before + now.since(self.turn_at).div_duration_f32(own_interval);
        self.turn_at = now;
        self.waited = Some(waited.fract());
        waited >= 1.0
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    #[test]
    fn an_address_gets_fewer_tries_with_age_and_no_more_from_a_larger_cluster() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        for members in [8, 1_000] {
            let mut by_five_minutes = [0; 2];
            for _ in 0..members {
                let mut lost = LostAddress::new(([10, 0, 0, 1], 1).into(), Time::ZERO);
                for second in 0..600 {
                    let is_tried = lost.take_try(Duration::from_secs(second).into(), members, &mut rng);
                    by_five_minutes[second as usize / 300] += u32::from(is_tried);
                }
            }
            let [early, late] = by_five_minutes;
            assert!((40..80).contains(&late) && (late + 1..120).contains(&early), "{members}: {early}, {late}");
        }
    }
}
