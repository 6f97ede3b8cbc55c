//! The text of a file whose entries have keys and change one by one. The caller reads and writes the file, on a real or
//! a simulated disk.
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

mod error;
pub mod line;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use self::error::DataDirError;
use self::line::{FORMAT, StateFileContent, StateFileHeader, entry};
use crate::sorted_map::SortedMap;

/// The format of a file to which changes are appended. A version that reads only [`FORMAT`] refuses it, instead of
/// bringing removed entries back.
const APPENDED_FORMAT: u64 = 2;

/// Entries of up to this many bytes are written whole. That is cheap, and leaves no outdated lines.
const WHOLE_BYTES_MAX: u64 = 16 * 1024;

/// A file is compacted before it gets this many times as large as its entries. So all compactions together write no
/// more than was appended.
const GROWTH_MAX: u64 = 2;

/// An entry of a journal.
pub trait JournalEntry: Serialize + DeserializeOwned {
    /// An entry replaces the one with the same key.
    fn key(&self) -> &str;
}

/// What must be written and synced for a commit.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum JournalWrite {
    /// Add this to the end of the file. A crash may leave any beginning of it.
    Append(String),
    /// Replace the file by this, completely or not at all.
    Replace(String),
}

/// The present entries of a journal, and what its file lacks of them.
#[derive(Debug)]
pub struct JournalText {
    bytes_max: u64,
    /// The line of each entry, by key.
    lines: SortedMap<Box<str>, Box<str>>,
    lines_bytes: u64,
    /// The lines for the next commit.
    changes: Vec<Box<str>>,
    has_failed: bool,
    is_appended_format: bool,
    /// The size of the file. `None` after a start and after a failure, because the file may then end within a change.
    clean_end: Option<u64>,
}

/// A line that is no entry.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum JournalMark {
    /// So many lines follow that were committed together.
    Changes(usize),
    Removed(String),
}

impl JournalText {
    /// A journal without entries. Its first change replaces the file, and nothing is appended beyond `bytes_max`.
    pub const fn new(bytes_max: u64) -> Self {
        Self {
            bytes_max,
            lines: SortedMap::new(),
            lines_bytes: 0,
            changes: Vec::new(),
            has_failed: false,
            is_appended_format: false,
            clean_end: None,
        }
    }

    /// Takes the entries from the bytes of a file, and returns them in the order of their keys.
    ///
    /// # Errors
    /// The format number of a newer version. Nothing is taken.
    pub fn recover<T: JournalEntry>(&mut self, bytes: &[u8]) -> Result<StateFileContent<T>, u64> {
        let content = replay::<T>(bytes)?;
        content.entries.iter().for_each(|entry| self.set(entry.key(), Some(entry)));
        self.changes = Vec::new();
        self.is_appended_format = has_appended_format(bytes);
        Ok(content)
    }

    /// Replaces the entry with this key, or removes it. The [next write](Self::next_write) has that change.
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

    /// The write that commits all changes; `None` if the file has them. Pass its result to
    /// [`note_written`](Self::note_written) or [`note_failure`](Self::note_failure) before the next call.
    ///
    /// `is_as_left` is asked before an append. It returns false if something else has changed the file.
    pub fn next_write(&mut self, is_as_left: impl FnOnce() -> bool) -> Option<JournalWrite> {
        if self.changes.is_empty() && !self.has_failed {
            return None;
        }
        let changes = std::mem::take(&mut self.changes);
        let text = line(&JournalMark::Changes(changes.len())).into_string() + &changes.concat();
        Some(if self.lines_bytes <= WHOLE_BYTES_MAX {
            self.whole()
        } else if self.can_append(text.len() as u64) && is_as_left() {
            JournalWrite::Append(text)
        } else {
            self.compacted(APPENDED_FORMAT)
        })
    }

    /// The write that replaces the file by one of format 1.
    pub fn whole(&self) -> JournalWrite {
        self.compacted(FORMAT)
    }

    /// Notes that a write is durable.
    pub fn note_written(&mut self, write: &JournalWrite) {
        self.has_failed = false;
        match write {
            JournalWrite::Append(text) => self.clean_end = self.clean_end.map(|end| end + text.len() as u64),
            JournalWrite::Replace(text) => {
                self.clean_end = Some(text.len() as u64);
                self.is_appended_format = has_appended_format(text.as_bytes());
            }
        }
    }

    /// Notes that a commit has failed. The next write replaces the file, and has these changes too.
    pub const fn note_failure(&mut self) {
        self.has_failed = true;
        self.clean_end = None;
    }

    /// Whether the file may have appended changes.
    pub const fn is_appended_format(&self) -> bool {
        self.is_appended_format
    }

    fn can_append(&self, bytes: u64) -> bool {
        let bytes_max = (GROWTH_MAX * self.lines_bytes).min(self.bytes_max);
        self.is_appended_format && self.clean_end.is_some_and(|end| end + bytes <= bytes_max)
    }

    /// A file with only the present entries.
    fn compacted(&self, format: u64) -> JournalWrite {
        let mut text = line(&StateFileHeader { format, entries: self.lines.len() as u64 }).into_string();
        text.reserve(self.lines_bytes as usize);
        text.extend(self.lines.values().map(|line| &**line));
        JournalWrite::Replace(text)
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
    let lines: Vec<_> = line::lines(bytes).skip(header.is_some().into()).collect();
    let mut entries = SortedMap::new();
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

fn has_appended_format(bytes: &[u8]) -> bool {
    header(bytes).is_none_or(|header| header.format == APPENDED_FORMAT)
}

fn header(bytes: &[u8]) -> Option<StateFileHeader> {
    line::lines(bytes).next().and_then(entry)
}

fn line(entry: &impl Serialize) -> Box<str> {
    line::with_checksum(&serde_json::to_string(entry).expect("entries have only text as keys")).as_str().into()
}
