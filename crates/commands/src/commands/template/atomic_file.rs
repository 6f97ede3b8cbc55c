//! Replaces files in one step, so that a reader sees either the old or the new content. While the command for a changed
//! file has not succeeded, an empty file beside it records this, so that a restart runs the command.

use std::ffi::OsString;
use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use super::LOG;

/// Mode of a new file, before the umask is applied.
const MODE: u32 = 0o644;

/// The new content of a file, in a temporary file beside it. Dropping this removes the temporary file.
pub(super) struct StagedFile {
    fresh: NamedTempFile,
    target: PathBuf,
}

impl StagedFile {
    pub(super) fn path(&self) -> &Path {
        self.fresh.path()
    }

    /// Replaces the file. With `has_command`, it also records that the command [is due](is_due).
    ///
    /// # Errors
    /// Errors of the file system.
    pub(super) fn replace(self, has_command: bool) -> io::Result<()> {
        let folder = folder_of(&self.target);
        if has_command {
            // The empty file that marks the command as due must be on the disk before the output file changes.
            // Otherwise a crash in between could prevent the command from running.
            File::create(mark_of(&self.target))?;
            File::open(folder)?.sync_all()?;
        }
        self.fresh.persist(&self.target).map_err(|error| error.error)?;
        // Without this sync, a crash could restore the old file after the command has run.
        File::open(folder)?.sync_all()
    }
}

/// Writes `bytes` beside the file, with its mode and owner. `None` if the file has this content already. If `path` is a
/// symbolic link, the link stays and its target is meant.
///
/// # Errors
/// Errors of the file system.
pub(super) fn stage_if_changed(path: &Path, bytes: &[u8]) -> io::Result<Option<StagedFile>> {
    let path = resolve_link(path)?;
    let before = match fs::metadata(&path) {
        Ok(before) if before.is_dir() => return Err(io::Error::other("it is a directory")),
        Ok(before) => Some(before),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => return Err(error),
    };
    if before.as_ref().is_some_and(|before| before.len() == bytes.len() as u64) && is_there(&path, bytes)? {
        return Ok(None);
    }
    // The temporary file must be in the same folder, because a rename is atomic only within a file system.
    let mut fresh = tempfile::Builder::new()
        .prefix(".tidings-template-")
        .permissions(Permissions::from_mode(MODE))
        .tempfile_in(folder_of(&path))?;
    if let Some(before) = &before {
        copy_owner_and_mode(fresh.as_file(), before)?;
    }
    fresh.write_all(bytes)?;
    fresh.as_file().sync_all()?;
    Ok(Some(StagedFile { fresh, target: path }))
}

/// Whether the command must still run after a change of this file. The change may have been before a restart.
pub(super) fn is_due(path: &Path) -> bool {
    resolve_link(path).is_ok_and(|path| mark_of(&path).exists())
}

/// Records that the command has succeeded after the last change.
///
/// # Errors
/// Errors of the file system. A restart then runs the command again.
pub(super) fn clear_due(path: &Path) -> io::Result<()> {
    match fs::remove_file(mark_of(&resolve_link(path)?)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// A path without a folder is in the current directory.
fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Returns the path of the empty file that exists while the command is due.
fn mark_of(path: &Path) -> PathBuf {
    let mut name = OsString::from(".tidings-due-");
    name.push(path.file_name().unwrap_or_default());
    path.with_file_name(name)
}

/// Returns the path of the file itself, if `path` is a symbolic link to it.
fn resolve_link(path: &Path) -> io::Result<PathBuf> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_symlink() => fs::canonicalize(path),
        _ => Ok(path.to_owned()),
    }
}

fn is_there(path: &Path, bytes: &[u8]) -> io::Result<bool> {
    let mut there = Vec::with_capacity(bytes.len());
    File::open(path)?.take(bytes.len() as u64 + 1).read_to_end(&mut there)?;
    Ok(there == bytes)
}

fn copy_owner_and_mode(fresh: &File, before: &Metadata) -> io::Result<()> {
    let mine = fresh.metadata()?;
    if (mine.uid(), mine.gid()) != (before.uid(), before.gid())
        && let Err(error) = std::os::unix::fs::fchown(fresh, Some(before.uid()), Some(before.gid()))
    {
        // Only root can change the owner, so a failure is only logged. The mode is more important, because it decides
        // who can read the file.
        tracing::debug!(target: LOG, %error, "a file does not keep its owner");
    }
    // The mode is set last, because a change of the owner can remove mode bits.
    fresh.set_permissions(Permissions::from_mode(before.mode() & 0o7777))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replace_if_changed(path: &Path, bytes: &[u8], has_command: bool) -> io::Result<bool> {
        stage_if_changed(path, bytes)?.map_or(Ok(false), |staged| staged.replace(has_command).map(|()| true))
    }

    fn names(dir: &Path) -> Vec<String> {
        let mut names: Vec<_> = fs::read_dir(dir)
            .expect("it is there")
            .map(|entry| entry.expect("it can be read").file_name().to_string_lossy().into_owned())
            .collect();
        names.sort();
        names
    }

    #[test]
    fn bytes_that_are_there_are_not_written_again() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("out");
        assert!(replace_if_changed(&path, b"one", false).unwrap());
        let first = fs::metadata(&path).unwrap().ino();
        assert!(!replace_if_changed(&path, b"one", false).unwrap());
        assert_eq!(fs::metadata(&path).unwrap().ino(), first);
        for other in ["two", "longer", ""] {
            assert!(replace_if_changed(&path, other.as_bytes(), false).unwrap());
            assert_eq!(fs::read_to_string(&path).unwrap(), other);
        }
        assert_eq!(names(dir.path()), ["out"], "nothing is left beside it");
    }

    #[test]
    fn a_command_is_due_from_a_change_until_it_has_succeeded() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("out");
        assert!(replace_if_changed(&path, b"one", false).unwrap() && !is_due(&path));
        assert!(!replace_if_changed(&path, b"one", true).unwrap() && !is_due(&path), "nothing changed");
        assert!(replace_if_changed(&path, b"two", true).unwrap() && is_due(&path));
        assert!(!replace_if_changed(&path, b"two", true).unwrap() && is_due(&path), "it has not been run since");
        clear_due(&path).unwrap();
        clear_due(&path).unwrap();
        assert!(!is_due(&path));
        assert_eq!(names(dir.path()), ["out"], "nothing is left beside it");
    }

    #[test]
    fn a_file_keeps_its_mode_and_a_link_what_it_leads_to() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let (path, link) = (dir.path().join("out"), dir.path().join("link"));
        fs::write(&path, "one").unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
        std::os::unix::fs::symlink(&path, &link).unwrap();
        assert!(replace_if_changed(&link, b"two", false).unwrap());
        assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
        assert_eq!(fs::read(&path).unwrap(), b"two");
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o7777, 0o640);
    }

    #[test]
    fn a_file_that_cannot_be_written_stays_and_leaves_nothing_behind() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        assert!(replace_if_changed(&dir.path().join("none/out"), b"x", false).is_err());
        assert!(replace_if_changed(dir.path(), b"x", false).is_err(), "a directory is no file");
        assert!(names(dir.path()).is_empty());
    }
}
