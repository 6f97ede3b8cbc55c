//! The errors of a program's own health checks. They stay at their member, and others get them on request.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::check_runner::HealthCheckResult;
use crate::host::clock::unix_ms;
use tidings_core::records::Key;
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
            let error = without_secrets(error).chars().take(ERROR_CHARS_MAX).collect();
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

/// The error in one line. Client libraries quote URLs and connection strings, so the credentials and the query of a URL
/// are hidden, and so is the value of each `key=value`.
fn without_secrets(error: &str) -> String {
    let hidden = |word: &str| match (word.split_once("://"), word.split_once('=')) {
        (Some((scheme, rest)), _) if !scheme.contains('=') => format!("{scheme}://{}", without_credentials(rest)),
        (_, Some((key, _))) => format!("{key}=***"),
        _ => word.to_owned(),
    };
    error.split_whitespace().map(hidden).collect::<Vec<_>>().join(" ")
}

/// The host and the path of a URL without its scheme.
fn without_credentials(url: &str) -> String {
    let (place, rest) = url.split_at(url.find(['?', ';', '#', '=']).unwrap_or(url.len()));
    let query = rest.get(..1).map(|mark| format!("{mark}***")).unwrap_or_default();
    match place.rsplit_once('@') {
        // The rest may begin within the password.
        _ if rest.contains('@') => "***".to_owned(),
        Some((_, host)) => format!("***@{host}{query}"),
        None => format!("{place}{query}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_credentials_and_the_query_of_a_url_are_hidden() {
        let error = "no answer from\npostgres://shop:p@ss@db/orders?sslkey=k or http://a/b?user=me@x&token=t, at all";
        assert_eq!(without_secrets(error), "no answer from postgres://***@db/orders?*** or http://*** at all");
        assert_eq!(without_secrets("bad login: password=hunter2 at db"), "bad login: password=*** at db");
        let others = "jdbc:sqlserver://db;user=sa;password=hunter2 http://h/cb#token=t http://h/key=k";
        assert_eq!(without_secrets(others), "jdbc:sqlserver://db;*** http://h/cb#*** http://h/key=***");
    }
}
