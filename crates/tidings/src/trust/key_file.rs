//! Reads files with cluster keys: one key per line, and `#` begins a comment.

use std::fs::{File, Metadata};
use std::io;
use std::path::Path;

use zeroize::Zeroizing;

use super::keys::{ClusterKey, KEY_PREFIX, KeyError};
use tidings_core::text_file::read_text;

/// Largest size of a key file in bytes. A file with eight keys and comments is far smaller.
const KEY_FILE_BYTES_MAX: u64 = 64 * 1024;

/// Why a key file is not used. No variant contains a line of the file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyFileError {
    /// The file cannot be read.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// Other users can read the file.
    #[error("other users can read it (mode {0:03o}); chmod 640 it, or chmod 600 it if only its owner runs members")]
    Exposed(u32),
    /// The file is too large to be a key file.
    #[error("it has {0} bytes, the limit is {KEY_FILE_BYTES_MAX}")]
    TooLarge(u64),
    /// The line with this number is no key.
    #[error("line {0}: {1}")]
    Line(usize, KeyError),
    /// The file has only comments and empty lines.
    #[error("it holds no key")]
    Empty,
}

/// Returns the keys of a file in their order. Unless `allow_readable` is set, only its owner and group may read it.
///
/// # Errors
/// See [`KeyFileError`].
pub fn read_key_file(path: &Path, allow_readable: bool) -> Result<Vec<ClusterKey>, KeyFileError> {
    let file = File::open(path)?;
    // The mode is read from the open file, not from the path, because another file could replace it after this check.
    let metadata = file.metadata()?;
    if let (false, Some(mode)) = (allow_readable || metadata.is_dir(), mode_if_exposed(&metadata)) {
        return Err(KeyFileError::Exposed(mode));
    }
    if metadata.len() > KEY_FILE_BYTES_MAX {
        return Err(KeyFileError::TooLarge(metadata.len()));
    }
    let text = Zeroizing::new(read_text(file, KEY_FILE_BYTES_MAX).map_err(io::Error::from)?);
    let mut keys = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let line = line.split('#').next().unwrap_or_default().trim();
        if !line.is_empty() {
            keys.push(line.parse().map_err(|error| KeyFileError::Line(index + 1, error))?);
        }
    }
    if keys.is_empty() { Err(KeyFileError::Empty) } else { Ok(keys) }
}

/// The path of a key file for a message. A key that was given in place of the path is not repeated.
pub fn shown_path(path: &Path) -> String {
    match path.to_string_lossy().contains(KEY_PREFIX) && !path.exists() {
        true => "(a key was given in place of the path of its file)".to_owned(),
        false => format!("{path:?}"),
    }
}

/// The mode of a file with secrets, if its group can write it, or users outside its group can read or write it. The
/// group may read it, so that several users of a machine can be members. The answer is the same for every user.
#[cfg(unix)]
pub fn mode_if_exposed(metadata: &Metadata) -> Option<u32> {
    use std::os::unix::fs::MetadataExt as _;
    Some(metadata.mode() & 0o777).filter(|mode| mode & 0o026 != 0)
}

/// The mode of a file with secrets, if it gives other users access. Unknown on this system.
#[cfg(not(unix))]
pub fn mode_if_exposed(_: &Metadata) -> Option<u32> {
    None
}
