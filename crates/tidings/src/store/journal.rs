//! A [file of a data directory](super::state_file) whose entries have keys and change one by one. A change costs its
//! own bytes, however large the file is.
//!
//! A small file is replaced at each change, and has format 1. A larger one has format 2: changes are appended after the
//! entries that its header counts, and the last line about a key holds. These are the entries of such lines:
//!
//! ```text
//! {"format":2,"entries":1}
//! {"id":"web-1","weight":1}
//! {"changes":2}                 the next two lines count only if the file has both
//! {"id":"web-2","weight":1}
//! {"removed":"web-1"}
//! {"changes":1}
//! {"id":"web-2","wei            no damage: this change was never acknowledged
//! ```

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::data_dir::{self, DataDirError, io_error};
use super::disk_watch::DiskWrite;
use super::state_file::{self, FORMAT, StateFile, StateFileContent, StateFileHeader, entry};

/// The format of a file to which changes are appended. A version that reads only [`FORMAT`] refuses it, instead of
/// bringing removed entries back.
const APPENDED_FORMAT: u64 = 2;

/// Entries of up to this many bytes are written whole. That is cheap, and 0.1.1 can read the file after a crash.
const WHOLE_BYTES_MAX: u64 = 16 * 1024;

/// A file is compacted before it gets this many times as large as its entries. So all compactions together write no
/// more than was appended.
const GROWTH_MAX: u64 = 2;

/// An entry of a [`Journal`].
pub trait JournalEntry: Serialize + DeserializeOwned {
    /// An entry replaces the one with the same key.
    fn key(&self) -> &str;
}

/// A file and its present entries. Its directory must be locked, except for [`close`](Self::close).
#[derive(Debug)]
pub struct Journal {
    file: StateFile,
    dir: PathBuf,
    /// The line of each entry, by key.
    lines: BTreeMap<Box<str>, Box<str>>,
    lines_bytes: u64,
    /// The lines for the next commit.
    changes: Vec<Box<str>>,
    has_failed: bool,
    is_appended_format: bool,
    /// False after a start and after a failure, because the file may then end within a change.
    has_clean_end: bool,
    /// The size of the file when it was last read or written.
    file_bytes: Option<u64>,
}

/// A line that is no entry.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum JournalMark {
    /// So many lines follow that were committed together.
    Changes(usize),
    Removed(String),
}

impl Journal {
    /// A journal without entries. Its first change replaces the file.
    pub fn new(file: StateFile, dir: &Path) -> Self {
        Self {
            file,
            dir: dir.to_owned(),
            lines: BTreeMap::new(),
            lines_bytes: 0,
            changes: Vec::new(),
            has_failed: false,
            is_appended_format: false,
            has_clean_end: false,
            file_bytes: None,
        }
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
        let content = replay::<T>(&bytes).map_err(|found| DataDirError::NewerFormat { path: path.clone(), found })?;
        content.entries.iter().for_each(|entry| self.set(entry.key(), Some(entry)));
        self.changes = Vec::new();
        self.is_appended_format = header(&bytes).is_none_or(|header| header.format == APPENDED_FORMAT);
        if content.lost > 0 {
            state_file::mend(&path, &content, now, || self.compact(FORMAT));
        } else if self.is_appended_format {
            // A process may have been killed before its sync. If its client repeats the change, nothing is written.
            let _ = File::open(&path).and_then(|file| file.sync_data());
        }
        self.file_bytes = self.bytes_on_disk();
        Ok(content)
    }

    /// Replaces the entry with this key, or removes it. The next [`commit`](Self::commit) writes that.
    pub fn set<T: JournalEntry>(&mut self, key: &str, entry: Option<&T>) {
        let after = entry.map(line);
        let before = self.lines.get(key);
        if before == after.as_ref() {
            return;
        }
        self.lines_bytes -= before.map_or(0, |line| line.len() as u64);
        match after {
            Some(line) => {
                self.lines_bytes += line.len() as u64;
                self.changes.push(line.clone());
                self.lines.insert(key.into(), line);
            }
            None => {
                self.changes.push(line(&JournalMark::Removed(key.to_owned())));
                self.lines.remove(key);
            }
        }
    }

    /// Makes all changes durable. After a crash during the call, the file has all of them or none.
    ///
    /// # Errors
    /// [`DataDirError::Io`]; earlier commits are still in the file, and the next one writes these changes too.
    pub fn commit(&mut self) -> Result<(), DataDirError> {
        if self.changes.is_empty() && !self.has_failed {
            return Ok(());
        }
        let changes = std::mem::take(&mut self.changes);
        let text = line(&JournalMark::Changes(changes.len())).into_string() + &changes.concat();
        let written = if self.lines_bytes <= WHOLE_BYTES_MAX {
            self.compact(FORMAT)
        } else if self.can_append(text.len() as u64) {
            self.append(&text)
        } else {
            self.compact(APPENDED_FORMAT)
        };
        self.has_failed = written.is_err();
        self.has_clean_end = written.is_ok();
        self.file_bytes = self.bytes_on_disk();
        written
    }

    /// Leaves the file in format 1, which 0.1.1 reads. Unless the directory `is_locked`, this locks it. A file
    /// that another process has changed stays as it is.
    ///
    /// # Errors
    /// The directory is in use, or cannot be written. The file is still complete.
    pub fn close(&mut self, is_locked: bool) -> Result<(), DataDirError> {
        if !self.is_appended_format {
            return Ok(());
        }
        let _lock = (!is_locked).then(|| data_dir::lock(&self.dir)).transpose()?;
        if self.is_as_left() { self.compact(FORMAT) } else { Ok(()) }
    }

    fn can_append(&self, bytes: u64) -> bool {
        let bytes_max = (GROWTH_MAX * self.lines_bytes).min(self.file.bytes_max);
        let has_room = self.file_bytes.is_some_and(|before| before + bytes <= bytes_max);
        self.is_appended_format && self.has_clean_end && has_room && self.is_as_left()
    }

    /// False if the file was deleted or replaced, for example from a backup.
    fn is_as_left(&self) -> bool {
        self.bytes_on_disk() == self.file_bytes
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

    /// Replaces the file by one with only the present entries.
    fn compact(&mut self, format: u64) -> Result<(), DataDirError> {
        let mut text = line(&StateFileHeader { format, entries: self.lines.len() as u64 }).into_string();
        text.reserve(self.lines_bytes as usize);
        text.extend(self.lines.values().map(|line| &**line));
        self.file.write_bytes(&self.dir, text.as_bytes())?;
        self.is_appended_format = format == APPENDED_FORMAT;
        Ok(())
    }

    fn bytes_on_disk(&self) -> Option<u64> {
        fs::metadata(self.path()).ok().map(|about| about.len())
    }

    fn path(&self) -> PathBuf {
        self.dir.join(self.file.name)
    }
}

/// Whether the bytes are an undamaged journal that this version can read. For fuzzing.
pub fn replays_whole<T: JournalEntry>(bytes: &[u8]) -> bool {
    replay::<T>(bytes).is_ok_and(|content| content.lost == 0)
}

/// The entries that hold at the end of a file. The error is the format number of a newer version.
fn replay<T: JournalEntry>(bytes: &[u8]) -> Result<StateFileContent<T>, u64> {
    let header = header(bytes);
    let format = header.as_ref().map_or(FORMAT, |header| header.format);
    if format > APPENDED_FORMAT {
        return Err(format);
    }
    let bytes = if format == APPENDED_FORMAT { without_torn_line(bytes) } else { bytes };
    let lines: Vec<_> = state_file::lines(bytes).skip(header.is_some().into()).collect();
    let mut entries = BTreeMap::new();
    let mut damaged = 0;
    for (index, line) in lines.iter().enumerate() {
        if let Some(entry) = entry::<T>(line) {
            entries.insert(entry.key().to_owned(), entry);
            continue;
        }
        match entry(line) {
            Some(JournalMark::Changes(count)) if is_torn::<T>(&lines[index + 1..], count) => break,
            Some(JournalMark::Changes(_)) => {}
            Some(JournalMark::Removed(key)) => drop(entries.remove(&key)),
            None => damaged += 1,
        }
    }
    let missing = header.map_or(1, |header| header.entries.saturating_sub(lines.len() as u64 - damaged));
    Ok(StateFileContent { entries: entries.into_values().collect(), lost: missing.max(damaged) })
}

/// Whether the file ends before the `count` changes of a commit. A damaged line end also leaves too few lines, but that
/// must be reported.
fn is_torn<T: JournalEntry>(rest: &[&[u8]], count: usize) -> bool {
    rest.len() < count && rest.iter().all(|line| entry::<T>(line).is_some() || entry::<JournalMark>(line).is_some())
}

fn without_torn_line(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.iter().rposition(|byte| *byte == b'\n').unwrap_or(0)]
}

fn header(bytes: &[u8]) -> Option<StateFileHeader> {
    state_file::lines(bytes).next().and_then(entry)
}

fn line(entry: &impl Serialize) -> Box<str> {
    state_file::line(&state_file::text_of(entry)).as_str().into()
}
