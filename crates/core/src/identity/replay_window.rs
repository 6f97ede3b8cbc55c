//! Recognizes repeated datagrams by their counters.

/// How far the counter of a datagram may be behind the newest one of its sender. A datagram that is further behind is
/// dropped like a repeated one. A sender uses one counter for all receivers, so the counters that arrive at one
/// receiver have gaps.
pub const WINDOW: u64 = 1_024;

const WORDS: usize = (WINDOW / 64) as usize + 1;

/// Which counters were received already. This is a ring of 64-bit words, one more than the window needs, so that it
/// moves by whole words (RFC 6479).
#[derive(Clone, Debug)]
pub struct ReplayWindow {
    newest: u64,
    words: [u64; WORDS],
}

impl ReplayWindow {
    /// A window in which only `first` was received.
    pub fn new(first: u64) -> Self {
        let mut window = Self { newest: first, words: [0; WORDS] };
        window.note(first);
        window
    }

    /// The newest counter that was received.
    pub const fn newest(&self) -> u64 {
        self.newest
    }

    /// A window in which every counter up to `newest` counts as received.
    pub const fn full(newest: u64) -> Self {
        let mut words = [u64::MAX; WORDS];
        // The word that holds `newest` also has bits for later counters. Those were not received.
        words[Self::place(newest).0] = u64::MAX >> (63 - newest % 64);
        Self { newest, words }
    }

    const fn place(counter: u64) -> (usize, u64) {
        ((counter / 64) as usize % WORDS, 1 << (counter % 64))
    }

    /// Whether a counter is neither repeated nor too old.
    pub fn is_new(&self, counter: u64) -> bool {
        if counter > self.newest {
            return true;
        }
        let (word, bit) = Self::place(counter);
        self.newest - counter < WINDOW && self.words[word] & bit == 0
    }

    /// Notes that a counter was received.
    pub fn note(&mut self, counter: u64) {
        if counter > self.newest {
            let passed = (counter / 64 - self.newest / 64).min(WORDS as u64);
            for step in 0..passed {
                let (word, _) = Self::place(counter - 64 * step);
                self.words[word] = 0;
            }
            self.newest = counter;
        }
        let (word, bit) = Self::place(counter);
        self.words[word] |= bit;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_window_takes_each_counter_once(counters in proptest::collection::vec(0u64..4_000, 1..400)) {
            let mut window = ReplayWindow::new(counters[0]);
            let mut seen = std::collections::BTreeSet::from([counters[0]]);
            for &counter in &counters[1..] {
                let newest = *seen.last().unwrap();
                let is_new = !seen.contains(&counter) && counter + WINDOW > newest;
                prop_assert_eq!(window.is_new(counter), is_new, "{}", counter);
                if is_new {
                    window.note(counter);
                    seen.insert(counter);
                }
            }
        }

        #[test]
        fn a_full_window_takes_what_comes_after_it_alone(newest in 0u64..4_000, next in 1u64..3_000) {
            let mut window = ReplayWindow::full(newest);
            prop_assert!((0..=newest).all(|counter| !window.is_new(counter)));
            window.note(newest + next);
            for counter in newest + 1..newest + next {
                prop_assert_eq!(window.is_new(counter), newest + next - counter < WINDOW, "{}", counter);
            }
            prop_assert!((0..=newest).all(|counter| !window.is_new(counter)));
        }
    }
}
