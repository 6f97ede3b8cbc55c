//! The errors of a program's own health checks. They stay at their member, and others get them on request.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::check_runner::HealthCheckResult;
use crate::host::clock::unix_ms;
use tidings_core::records::Key;
use tidings_core::secrets::without_secrets;
use tidings_core::wire::StoryStep;

const FAILURES_KEPT: usize = 256;
const FAILURES_TOLD: usize = 4;
const ERROR_CHARS_MAX: usize = 512;

/// The latest failures of all checks, the newest first.
#[derive(Default)]
pub(crate) struct CheckFailures(Mutex<VecDeque<CheckFailure>>);

struct CheckFailure {
    instance: Key,
    began_ms: u64,
    ended_ms: Option<u64>,
    error: String,
}

impl CheckFailures {
    /// Ends the open failure of an instance, and begins a new one if this result is an error.
    pub(super) fn note_change(&self, instance: &Key, outcome: &HealthCheckResult) {
        let (mut all, now_ms) = (self.lock(), unix_ms());
        all.iter_mut().filter(|one| one.instance == *instance).for_each(|one| _ = one.ended_ms.get_or_insert(now_ms));
        if let Err(error) = outcome {
            all.truncate(FAILURES_KEPT - 1);
            let one_line = error.split_whitespace().collect::<Vec<_>>().join(" ");
            let error = without_secrets(&one_line).chars().take(ERROR_CHARS_MAX).collect();
            all.push_front(CheckFailure { instance: instance.clone(), began_ms: now_ms, ended_ms: None, error });
        }
    }

    pub(super) fn steps_of(&self, id: &str) -> Vec<StoryStep> {
        let step = |one: &CheckFailure| {
            let lasted = one.ended_ms.map(|ended_ms| Duration::from_millis(ended_ms.saturating_sub(one.began_ms)));
            let state =
                lasted.map_or_else(|| "turned critical".to_owned(), |lasted| format!("was critical for {lasted:.0?}"));
            StoryStep {
                ago_ms: unix_ms().saturating_sub(one.began_ms),
                what: format!("its check {state}: {}", one.error),
            }
        };
        self.lock().iter().filter(|one| one.instance.as_str() == id).take(FAILURES_TOLD).map(step).collect()
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<CheckFailure>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
