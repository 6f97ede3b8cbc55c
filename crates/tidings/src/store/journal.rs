//! A [file of a data directory](super::state_file) whose entries have keys and change one by one. A change costs its
//! own bytes, however large the file is.
//!
//! [`tidings_core::journal`] decides what is written, and this module writes it.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

pub use tidings_core::journal::{JournalEntry, replays_whole};
use tidings_core::journal::{JournalText, JournalWrite};

use super::data_dir::{DataDirError, io_error};
use super::disk_watch::DiskWrite;
use super::state_file::{self, StateFile, StateFileContent};

/// A file and its present entries. Its directory must be locked.
#[derive(Debug)]
pub struct Journal {
    file: StateFile,
    dir: PathBuf,
    text: JournalText,
    /// The size of the file when it was last read or written. Another size means that the file was deleted or replaced,
    /// for example from a backup.
    file_bytes: Option<u64>,
}

impl Journal {
    /// A journal without entries. Its first change replaces the file.
    pub fn new(file: StateFile, dir: &Path) -> Self {
        Self { file, dir: dir.to_owned(), text: JournalText::new(file.bytes_max), file_bytes: None }
    }

    /// Reads the file, and mends it as [`StateFile::recover`] does. Returns the entries in the order of their keys.
    ///
    /// # Errors
    /// The file cannot be read, or has a newer format. It is not changed.
    pub fn recover<T: JournalEntry>(&mut self, now: u64) -> Result<StateFileContent<T>, DataDirError> {
        let path = self.path();
        state_file::restrict(&path);
        let Some(bytes) = self.file.read_bytes(&self.dir)? else {
            return Ok(StateFileContent { entries: Vec::new(), lost: 0 });
        };
        let content =
            self.text.recover(&bytes).map_err(|found| DataDirError::NewerFormat { path: path.clone(), found })?;
        if content.lost > 0 {
            state_file::mend(&path, content.lost, content.entries.len(), now, || self.write(&self.text.whole()));
        } else if self.text.is_appended_format() {
            // A process may have been killed before its sync. If its client repeats the change, nothing is written.
            let _ = File::open(&path).and_then(|file| file.sync_data());
        }
        self.file_bytes = size_of_file(&self.path());
        Ok(content)
    }

    /// Replaces the entry with this key, or removes it. The next [`commit`](Self::commit) writes that.
    pub fn set<T: JournalEntry>(&mut self, key: &str, entry: Option<&T>) {
        self.text.set(key, entry);
    }

    /// Makes all changes durable. After a crash during the call, the file has all of them or none.
    ///
    /// # Errors
    /// [`DataDirError::Io`]; earlier commits are still in the file, and the next one writes these changes too.
    pub fn commit(&mut self) -> Result<(), DataDirError> {
        let is_as_left = || size_of_file(&self.dir.join(self.file.name)) == self.file_bytes;
        let Some(write) = self.text.next_write(is_as_left) else { return Ok(()) };
        let written = self.write(&write).inspect_err(|_| self.text.note_failure());
        self.file_bytes = size_of_file(&self.path());
        written
    }

    /// Like [`commit`](Self::commit), but a file that another process has changed stays as it is.
    ///
    /// # Errors
    /// As for [`commit`](Self::commit).
    pub fn commit_unless_replaced(&mut self) -> Result<(), DataDirError> {
        if size_of_file(&self.path()) == self.file_bytes { self.commit() } else { Ok(()) }
    }

    fn write(&mut self, write: &JournalWrite) -> Result<(), DataDirError> {
        match write {
            JournalWrite::Append(text) => self.append(text)?,
            JournalWrite::Replace(text) => self.file.write_bytes(&self.dir, text.as_bytes())?,
        }
        self.text.note_written(write);
        Ok(())
    }

    fn append(&self, text: &str) -> Result<(), DataDirError> {
        let _watched = DiskWrite::begin(&self.dir);
        let path = self.path();
        let write = || -> io::Result<()> {
            let mut file = OpenOptions::new().append(true).open(&path)?;
            file.write_all(text.as_bytes())?;
            file.sync_data()
        };
        write().map_err(io_error("write", &path))
    }

    fn path(&self) -> PathBuf {
        self.dir.join(self.file.name)
    }
}

fn size_of_file(path: &Path) -> Option<u64> {
    fs::metadata(path).ok().map(|about| about.len())
}
