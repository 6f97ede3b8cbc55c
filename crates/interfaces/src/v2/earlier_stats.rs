//! Remembers the metrics of some minutes ago, so that `tidings doctor` can tell a problem from one that is over.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use tidings_core::collect::CollectTree as _;
use tokio::time::Instant;

use super::types::{EarlierStatsJson, millis};
use crate::operations::metrics;
use crate::state::HttpState;

const SAMPLE_EVERY: Duration = Duration::from_secs(60);

/// The oldest sample is then five to six minutes old: long enough for a person to come and look after an alert.
const SAMPLES_MAX: usize = 6;

/// When the metrics were read, and those that were not 0.
type StatsSample = (Instant, Vec<(&'static str, u64)>);

/// The last samples, the oldest first. The very first one stands for the start, and is empty.
#[derive(Clone, Default)]
pub(super) struct EarlierStats(Arc<Mutex<VecDeque<StatsSample>>>);

impl EarlierStats {
    /// Takes samples from now on, for as long as the server exists.
    pub(super) fn start(http: &Arc<HttpState>) -> Self {
        let earlier = Self::new();
        let sample = earlier.clone().sample(Arc::downgrade(http));
        tokio::spawn(http.registry.seam().panics().clone().contained("samples the metrics", sample));
        earlier
    }

    pub(super) fn oldest(&self) -> Option<EarlierStatsJson> {
        self.lock().front().map(|(at, values)| EarlierStatsJson {
            ago_ms: millis(at.elapsed()),
            values: values.iter().map(|&(name, value)| (name.to_owned(), value)).collect_tree(),
        })
    }

    fn new() -> Self {
        Self(Arc::new(Mutex::new(VecDeque::from([(Instant::now(), Vec::new())]))))
    }

    async fn sample(self, http: Weak<HttpState>) {
        loop {
            tokio::time::sleep(SAMPLE_EVERY).await;
            let Some(http) = http.upgrade() else { return };
            let Ok(values) = metrics(&http).await else { return };
            self.add(values);
        }
    }

    fn add(&self, values: impl IntoIterator<Item = (&'static str, u64)>) {
        let mut samples = self.lock();
        if samples.len() == SAMPLES_MAX {
            samples.pop_front();
        }
        samples.push_back((Instant::now(), values.into_iter().filter(|(_, value)| *value > 0).collect()));
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<StatsSample>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_earlier_values_are_those_of_the_start_and_later_those_of_five_minutes_ago() {
        let earlier = EarlierStats::new();
        let mut told = Vec::new();
        for minute in 1..=7 {
            tokio::time::advance(SAMPLE_EVERY).await;
            earlier.add([("stalls", minute), ("idle", 0)]);
            let oldest = earlier.oldest().expect("there is always one");
            told.push((oldest.ago_ms / 60_000, oldest.values.into_values().sum::<u64>()));
        }
        assert_eq!(told, [(1, 0), (2, 0), (3, 0), (4, 0), (5, 0), (5, 1), (5, 2)]);
    }
}
