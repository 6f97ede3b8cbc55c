//! Files of a data directory. Each line contains one entry, and a checksum over the bytes of the entry. This module
//! does not know what the entries mean.
//!
//! ```text
//! {"checksum":17794301208201753518,"entry":{"format":1,"entries":2}}
//! {"checksum":7829242806134589436,"entry":{"peer":{"id":18446744073709551615,"address":"127.0.0.1:4001"}}}
//! {"checksum":8428017513909685537,"entry":{"peer":{"id":1,"address":"[::1]:4002"}}}
//! ```
//!
//! A line has these two fields in this order. The first line is the header. It looks like this in every format, so that
//! each version can recognize a format that it does not know. A damaged line costs one entry. Unknown fields of entries
//! are ignored, and missing optional ones take their defaults. So a version that only adds fields keeps the format, and
//! an upgrade to it can be rolled back.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;
pub use tidings_core::journal::line::StateFileContent;
use tidings_core::journal::line::{self, FORMAT, StateFileHeader, entry, lines};
use zeroize::Zeroizing;

use super::data_dir::{DataDirError, io_error};
use crate::NODE_LOG;

/// A damaged or outdated file is kept under another name, which contains the time in seconds. This is the limit on such
/// names for one file in one second. One more is an error.
const SET_ASIDE_MAX: u32 = 100;

/// A file of a data directory.
#[derive(Clone, Copy, Debug)]
pub struct StateFile {
    /// Its name in the data directory.
    pub name: &'static str,
    /// Size limit in bytes. A larger file is not written, and read only up to the limit.
    pub bytes_max: u64,
}

impl StateFile {
    /// Reads the entries. A missing file has none, and entries beyond the size limit count as lost.
    ///
    /// # Errors
    /// The file cannot be read, or has a newer format. It is not changed.
    pub(crate) fn read<T: DeserializeOwned>(self, dir: &Path) -> Result<StateFileContent<T>, DataDirError> {
        let Some(bytes) = self.read_bytes(dir)? else { return Ok(StateFileContent { entries: vec![], lost: 0 }) };
        parse(&bytes).map_err(|found| DataDirError::NewerFormat { path: dir.join(self.name), found })
    }

    /// Reads the file up to its size limit; `None` if it is missing.
    pub(crate) fn read_bytes(self, dir: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, DataDirError> {
        let path = dir.join(self.name);
        let file = match File::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file.map_err(io_error("read", &path))?,
        };
        let bytes_max = file.metadata().map_err(io_error("read", &path))?.len().min(self.bytes_max);
        // The buffer is allocated at its full size, because a buffer that grows would leave copies of keys in memory.
        let mut bytes = Zeroizing::new(Vec::with_capacity(bytes_max as usize));
        file.take(bytes_max).read_to_end(&mut bytes).map_err(io_error("read", &path))?;
        Ok(Some(bytes))
    }

    /// Reads the entries; the caller must have locked the directory. If entries are lost, the damaged file is kept
    /// under another name, and a file with the remaining entries replaces it. `now` is the time in unix seconds.
    ///
    /// # Errors
    /// As for [`read`](Self::read).
    pub fn recover<T: Serialize + DeserializeOwned>(
        self,
        dir: &Path,
        now: u64,
    ) -> Result<StateFileContent<T>, DataDirError> {
        restrict(&dir.join(self.name));
        let content = self.read(dir)?;
        if content.lost > 0 {
            mend(&dir.join(self.name), content.lost, content.entries.len(), now, || self.write(dir, &content.entries));
        }
        Ok(content)
    }

    /// Replaces the file by one with these entries, completely or not at all. Only the owner can read it.
    ///
    /// # Errors
    /// [`DataDirError::Io`]; the file still has its old content.
    pub fn write<T: Serialize>(self, dir: &Path, entries: &[T]) -> Result<(), DataDirError> {
        self.write_texts(dir, &entries.iter().map(text_of).collect::<Vec<_>>())
    }

    /// Like [`write`](Self::write), for entries that are JSON already.
    pub(crate) fn write_texts(self, dir: &Path, entries: &[EntryText]) -> Result<(), DataDirError> {
        self.write_bytes(dir, Self::whole_text(entries).as_bytes())
    }

    /// Writes one entry over an existing file, which needs no free space. A crash can leave the file damaged.
    pub fn overwrite<T: Serialize>(self, dir: &Path, entry: &T) -> io::Result<()> {
        let text = Self::whole_text(&[text_of(entry)]);
        let mut file = File::options().write(true).open(dir.join(self.name))?;
        file.write_all(text.as_bytes())?;
        file.set_len(text.len() as u64)?;
        file.sync_data()
    }

    fn whole_text(entries: &[EntryText]) -> Zeroizing<String> {
        let header = text_of(&StateFileHeader { format: FORMAT, entries: entries.len() as u64 });
        let lines: Vec<_> = std::iter::once(&header).chain(entries).map(|entry| line(entry)).collect();
        let mut text = Zeroizing::new(String::with_capacity(lines.iter().map(|line| line.len()).sum()));
        lines.iter().for_each(|line| text.push_str(line));
        text
    }

    /// Replaces the file, unless the bytes exceed its size limit.
    pub(crate) fn write_bytes(self, dir: &Path, bytes: &[u8]) -> Result<(), DataDirError> {
        if bytes.len() as u64 > self.bytes_max {
            let error = format!("it would have {} bytes, the limit is {}", bytes.len(), self.bytes_max);
            return Err(io_error("write", &dir.join(self.name))(io::Error::other(error)));
        }
        replace(dir, self.name, bytes)
    }
}

/// Keeps a damaged file under another name, has `write` replace it, and logs that.
pub(crate) fn mend(path: &Path, lost: u64, used: usize, now: u64, write: impl FnOnce() -> Result<(), DataDirError>) {
    let found = format!("{path:?} is damaged; entries lost: {lost}, entries used: {used}");
    let mended = copy_aside(path, "damaged", now).and_then(|original| match write() {
        Ok(()) => Ok(original),
        Err(error) => {
            // The damaged file stays in place. Its copy is removed, because otherwise every start would add another
            // copy.
            let _ = fs::remove_file(original);
            Err(error)
        }
    });
    match mended {
        Ok(original) => tracing::warn!(target: NODE_LOG, "{found}; the original is {original:?}"),
        Err(error) => tracing::warn!(target: NODE_LOG, "{found}; it stays as it is: {error}"),
    }
}

/// An entry as compact JSON. It may contain keys, so it is overwritten when it is dropped.
pub(crate) type EntryText = Zeroizing<String>;

/// Replaces the file `name` of the locked directory `dir`, completely or not at all. Only the owner can read it.
pub(crate) fn replace(dir: &Path, name: &str, bytes: &[u8]) -> Result<(), DataDirError> {
    replace_with(dir, name, |file| file.write_all(bytes))
}

/// Like [`replace`], with a function that writes the content.
pub(super) fn replace_with(
    dir: &Path,
    name: &str,
    write: impl FnOnce(&mut File) -> io::Result<()>,
) -> Result<(), DataDirError> {
    let _watched = super::disk_watch::DiskWrite::begin(dir);
    // The temporary file always has the same name, so a crash leaves at most one. Other processes do not write it,
    // because the directory is locked.
    let (path, new) = (dir.join(name), dir.join(format!("{name}.new")));
    let written = write_synced(&new, write).map_err(io_error("write", &new));
    let replaced = written.and_then(|()| fs::rename(&new, &path).map_err(io_error("replace", &path)));
    if replaced.is_err() {
        // On a full disk, this file would take the space that the next write needs.
        let _ = fs::remove_file(&new);
    }
    replaced?;
    // This makes the rename durable. An error is ignored, because the file has its new content already, and some
    // systems cannot sync a directory.
    let _ = File::open(dir).and_then(|dir| dir.sync_all());
    Ok(())
}

fn text_of(entry: &impl Serialize) -> EntryText {
    Zeroizing::new(serde_json::to_string(entry).expect("entries have only text as keys"))
}

/// Like [`line::with_checksum`], for an entry that may contain keys.
fn line(entry: &str) -> Zeroizing<String> {
    Zeroizing::new(line::with_checksum(entry))
}

/// Parses the bytes of a file. The error is the format number of a newer version.
fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<StateFileContent<T>, u64> {
    let mut lines = lines(bytes).peekable();
    let header: Option<StateFileHeader> = lines.peek().and_then(|line| entry(line));
    if let Some(header) = &header {
        if header.format > FORMAT {
            return Err(header.format);
        }
        lines.next();
    }
    let (mut entries, mut damaged) = (Vec::new(), 0);
    for line in lines {
        match entry(line) {
            Some(entry) => entries.push(entry),
            None => damaged += 1,
        }
    }
    let missing = header.map_or(1, |header| header.entries.saturating_sub(entries.len() as u64));
    Ok(StateFileContent { entries, lost: missing.max(damaged) })
}

/// Keeps a file under a second name, so that the next write does not destroy it. `why` becomes part of that name, such
/// as `damaged`.
pub(crate) fn copy_aside(path: &Path, why: &str, now: u64) -> Result<PathBuf, DataDirError> {
    let to = free_name(path, why, now)?;
    // A hard link takes no space on a full disk. Some file systems have no links, so a copy is made there.
    let kept = fs::hard_link(path, &to).or_else(|_| fs::copy(path, &to).map(drop));
    if kept.is_err() {
        let _ = fs::remove_file(&to);
    }
    kept.map_err(io_error("set aside", path)).map(|()| to)
}

/// Returns a path beside `path` at which no file exists.
fn free_name(path: &Path, why: &str, now: u64) -> Result<PathBuf, DataDirError> {
    let named = |n| PathBuf::from(format!("{}.{why}-{now}-{n}", path.display()));
    let free = (1..=SET_ASIDE_MAX).map(named).find(|to| fs::symlink_metadata(to).is_err());
    free.ok_or_else(|| io_error("find a free name beside", path)(io::ErrorKind::AlreadyExists.into()))
}

/// Removes all permissions of other users from a file. An earlier start may have created it with another umask.
pub(crate) fn restrict(path: &Path) {
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        // Links are not followed, because they may lead to a file that does not belong to this member.
        let is_open = |about: fs::Metadata| about.is_file() && about.permissions().mode() & 0o077 != 0;
        if fs::symlink_metadata(path).is_ok_and(is_open)
            && let Err(error) = fs::set_permissions(path, fs::Permissions::from_mode(0o600))
        {
            tracing::warn!(target: NODE_LOG, "others can use {path:?}, and its mode cannot be changed: {error}");
        }
    }
    #[cfg(not(unix))]
    let _ = path;
}

/// Options to open a file. If the file is created, only its owner can use it.
pub(crate) fn private() -> OpenOptions {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

fn write_synced(path: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    // An existing file would keep its permissions, so it is removed first.
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = private().write(true).create_new(true).open(path)?;
    write(&mut file)?;
    file.sync_all()
}

/// Whether the bytes are a complete file that this version can read. For fuzzing.
pub(crate) fn reads_whole<T: DeserializeOwned>(bytes: &[u8]) -> bool {
    parse::<T>(bytes).is_ok_and(|content| content.lost == 0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde::Deserialize;

    use super::*;

    const FILE: StateFile = StateFile { name: "words.jsonl", bytes_max: 4_096 };
    const NOW: u64 = 1_700_000_000;

    #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
    struct Word {
        text: String,
        #[serde(default)]
        uses: u64,
    }

    fn words() -> Vec<Word> {
        ["one", "two", "three"].map(|text| Word { text: text.to_owned(), uses: 1 }).to_vec()
    }

    fn written() -> (tempfile::TempDir, PathBuf, String) {
        let dir = tempfile::tempdir().expect("a temporary directory");
        FILE.write(dir.path(), &words()).expect("it is written");
        let path = dir.path().join(FILE.name);
        let text = fs::read_to_string(&path).expect("it is there");
        (dir, path, text)
    }

    fn read(dir: &tempfile::TempDir) -> StateFileContent<Word> {
        FILE.read(dir.path()).expect("it can be read")
    }

    #[test]
    fn a_field_more_or_an_optional_one_less_costs_nothing() {
        #[derive(Serialize)]
        struct Later {
            text: &'static str,
            language: &'static str,
        }
        let (dir, ..) = written();
        FILE.write(dir.path(), &[Later { text: "one", language: "en" }]).expect("it is written");
        let StateFileContent { entries, lost } = read(&dir);
        assert_eq!((entries, lost), (vec![Word { text: "one".to_owned(), uses: 0 }], 0));
    }

    #[test]
    fn a_damaged_file_stays_beside_one_without_what_is_lost() {
        let (dir, path, text) = written();
        let cut = text.find("three").expect("it is in it");
        for (n, damaged) in [text.replace("two", "owt"), text[..cut].to_owned(), String::new()].iter().enumerate() {
            fs::write(&path, damaged).expect("it is written");
            let content = FILE.recover::<Word>(dir.path(), NOW).expect("it can be read");
            assert_eq!((content.entries.len(), content.lost), ([2, 2, 0][n], 1), "{damaged}");
            let original = dir.path().join(format!("words.jsonl.damaged-{NOW}-{}", n + 1));
            assert_eq!(&fs::read_to_string(original).expect("it is there"), damaged);
            let again = read(&dir);
            assert_eq!((again.entries, again.lost), (content.entries, 0));
        }
    }

    #[test]
    fn a_file_that_ends_too_early_between_two_entries_is_damaged() {
        let (dir, path, text) = written();
        let last = text.trim_end().rfind('\n').expect("there are four lines");
        fs::write(path, &text[..=last]).expect("it is written");
        assert_eq!((read(&dir).entries.len(), read(&dir).lost), (2, 1));
    }

    #[test]
    fn a_file_of_a_newer_format_is_an_error_and_left_as_it_is() {
        let (dir, path, _) = written();
        let newer = line(&text_of(&StateFileHeader { format: 2, entries: 1 })).to_string() + "{\"more\":true}\n";
        fs::write(&path, &newer).expect("it is written");
        let error = FILE.recover::<Word>(dir.path(), NOW).expect_err("it is refused");
        assert!(matches!(error, DataDirError::NewerFormat { found: 2, .. }), "{error}");
        assert_eq!(fs::read_to_string(&path).expect("it is there"), newer);
    }

    #[test]
    fn a_write_that_fails_leaves_nothing_behind() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        // A file cannot replace a directory.
        fs::create_dir(dir.path().join(FILE.name)).expect("it is made");
        assert!(matches!(FILE.write(dir.path(), &words()), Err(DataDirError::Io { doing: "replace", .. })));
        assert_eq!(fs::read_dir(dir.path()).expect("it can be read").count(), 1);
    }

    #[test]
    fn more_than_the_limit_is_not_written_and_what_was_there_before_stays() {
        let (dir, ..) = written();
        let long = Word { text: "x".repeat(4_096), uses: 1 };
        let error = FILE.write(dir.path(), &[long]).expect_err("it is too long").to_string();
        assert!(error.contains("the limit is 4096"), "{error}");
        assert_eq!(read(&dir).entries, words());
    }

    #[cfg(unix)]
    #[test]
    fn a_file_that_others_can_read_is_its_owners_alone_after_a_start() {
        use std::os::unix::fs::PermissionsExt as _;
        let (dir, path, _) = written();
        let mode = || fs::metadata(&path).expect("it is there").permissions().mode() & 0o777;
        assert_eq!(mode(), 0o600);
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).expect("it is ours");
        FILE.recover::<Word>(dir.path(), NOW).expect("it can be read");
        assert_eq!(mode(), 0o600);
    }

    proptest! {
        #[test]
        fn a_changed_byte_costs_two_entries_at_most_and_changes_none(at: proptest::sample::Index, to: u8) {
            let (_dir, _, text) = written();
            let mut bytes = text.into_bytes();
            let at = at.index(bytes.len());
            bytes[at] = to;
            // A change of a line end damages two entries.
            if let Ok(StateFileContent { entries, lost }) = parse::<Word>(&bytes) {
                prop_assert!(entries.iter().all(|entry| words().contains(entry)));
                prop_assert!(entries.len() == 3 || (lost > 0 && !entries.is_empty()), "{} {}", entries.len(), lost);
            }
        }
    }
}
