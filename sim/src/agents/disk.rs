//! The data directory of a simulated agent. A crash loses what was not synced.

use rand::RngExt as _;
use rand::rngs::Xoshiro256PlusPlus;
use tidings_core::journal::{JournalEntry, JournalText, JournalWrite};

/// One journal and its file.
#[derive(Debug)]
pub(super) struct SimulatedFile {
    bytes: Vec<u8>,
    journal: JournalText,
    unsynced: Option<JournalWrite>,
}

impl Default for SimulatedFile {
    fn default() -> Self {
        Self { bytes: Vec::new(), journal: JournalText::new(u64::MAX), unsynced: None }
    }
}

impl SimulatedFile {
    /// The entries that a starting agent finds.
    pub(super) fn recover<T: JournalEntry>(&mut self) -> Vec<T> {
        self.journal = JournalText::new(u64::MAX);
        if self.bytes.is_empty() {
            return Vec::new();
        }
        let content = self.journal.recover(&self.bytes).expect("this version has written the file");
        assert!(content.lost == 0, "a crash has damaged a journal");
        content.entries
    }

    pub(super) fn set<T: JournalEntry>(&mut self, key: &str, entry: Option<&T>) {
        self.journal.set(key, entry);
    }

    pub(super) fn begin_write(&mut self) {
        self.unsynced = self.journal.next_write(|| true);
    }

    pub(super) fn sync(&mut self) {
        let Some(write) = self.unsynced.take() else { return };
        self.journal.note_written(&write);
        match write {
            JournalWrite::Append(text) => self.bytes.extend(text.into_bytes()),
            JournalWrite::Replace(text) => self.bytes = text.into_bytes(),
        }
    }

    /// A crash during the write. Returns whether all of it is in the file nevertheless.
    pub(super) fn tear(&mut self, rng: &mut Xoshiro256PlusPlus) -> bool {
        if self.unsynced.is_none() || rng.random_bool(0.5) {
            self.sync();
            return true;
        }
        if let Some(JournalWrite::Append(text)) = self.unsynced.take() {
            self.bytes.extend(&text.as_bytes()[..rng.random_range(0..text.len())]);
        }
        false
    }

    /// A crash before the write has begun.
    pub(super) fn lose_write(&mut self) {
        self.unsynced = None;
    }
}
