//! The file with the levels of the checks that the configuration defines, in the data directory. It has no
//! definitions, because the configuration states those again at every start.

use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::SERVICES_LOG;
use super::saved::SERVICES_BYTES_MAX;
use crate::checks::Level;
use tidings::store::journal::{Journal, JournalEntry};
use tidings::store::state_file::{StateFile, StateFileContent};

const LEVELS: StateFile = StateFile { name: "checks.jsonl", bytes_max: SERVICES_BYTES_MAX };

/// An entry of the file. As at a reload, the level goes to the check with the same id and kind.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct SavedLevel {
    pub(super) id: Arc<str>,
    pub(super) kind: String,
    pub(super) level: Level,
    #[serde(default)]
    pub(super) since_ms: u64,
}

impl JournalEntry for SavedLevel {
    fn key(&self) -> &str {
        &self.id
    }
}

/// Reads the file in `dir`. `now` is the time in seconds since the Unix epoch. The agent can do without the levels, so
/// an error is only logged.
pub(super) fn open(dir: &Path, now: u64) -> (Journal, StateFileContent<SavedLevel>) {
    let mut journal = Journal::new(LEVELS, dir);
    let found = journal.recover(now).unwrap_or_else(|error| {
        tracing::warn!(target: SERVICES_LOG, "{error}; configured checks start without their last status");
        StateFileContent { entries: Vec::new(), lost: 0 }
    });
    (journal, found)
}
