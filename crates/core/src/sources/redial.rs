//! Which address of a source an importer tries next, and when.

use std::time::Duration;

/// The pause before an address that has not failed yet.
const PAUSE_MIN: Duration = Duration::from_millis(20);

/// The pause after all addresses have failed. It doubles with each round.
const ROUND_PAUSE_MIN: Duration = Duration::from_millis(250);
const ROUND_PAUSE_MAX: Duration = Duration::from_secs(2);

/// After a connection that has lasted this long, the pauses begin anew. Otherwise a source that fails right after its
/// snapshot would have to send one many times a second.
const GOOD_CONNECTION_MIN: Duration = Duration::from_secs(10);

/// Goes round the addresses of a source.
#[derive(Clone, Debug)]
pub struct Redial {
    addresses: usize,
    current: usize,
    failures: usize,
}

impl Redial {
    /// Begins with the address `first`, counted round. Importers that begin with different ones do not fail together.
    pub fn new(addresses: usize, first: u64) -> Self {
        let addresses = addresses.max(1);
        Self { addresses, current: (first % addresses as u64) as usize, failures: 0 }
    }

    /// The index of the address to use.
    pub const fn address(&self) -> usize {
        self.current
    }

    /// Goes on to the next address, after an attempt that has lasted this long. Returns the pause before it.
    pub fn failed(&mut self, lasted: Duration) -> Duration {
        if lasted >= GOOD_CONNECTION_MIN {
            self.failures = 0;
        }
        self.failures += 1;
        self.current = (self.current + 1) % self.addresses;
        match self.failures / self.addresses {
            rounds if rounds > 0 && self.failures.is_multiple_of(self.addresses) => {
                (ROUND_PAUSE_MIN * (1 << (rounds - 1).min(8))).min(ROUND_PAUSE_MAX)
            }
            _ => PAUSE_MIN,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_is_tried_at_once_and_rounds_get_slower() {
        let mut redial = Redial::new(2, 3);
        let mut fail = |secs| (redial.address(), redial.failed(Duration::from_secs(secs)).as_millis());
        let tried: Vec<_> = [0, 0, 0, 0, 60].into_iter().map(&mut fail).collect();
        assert_eq!(tried, [(1, 20), (0, 250), (1, 20), (0, 500), (1, 20)]);
        assert_eq!((0..100).map(|_| fail(0).1).max(), Some(2_000));
    }
}
