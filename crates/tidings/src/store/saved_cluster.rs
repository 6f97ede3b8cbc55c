//! Ties a data directory to the name of its cluster.
//!
//! The name has a file of its own, in plain text. So it outlasts a rollback and a new member id, and an operator can
//! change it.

use std::io;
use std::path::Path;

use super::data_dir::{DataDirError, io_error};
use super::state_file::replace;
use tidings_core::text_file::read_text_file;

const FILE: &str = "cluster";
const FILE_BYTES_MAX: u64 = 4_096;

/// Checks that a member of `cluster` may use a directory, and changes nothing. Returns whether it has a name.
///
/// # Errors
/// It belongs to another cluster, or its name cannot be read.
pub fn check(dir: &Path, cluster: &str) -> Result<bool, DataDirError> {
    let path = dir.join(FILE);
    // After a power cut, some file systems leave a new file with only zeros.
    let has_only_zeros = |bytes: Vec<u8>| bytes.iter().all(|byte| *byte == 0);
    let is_small = std::fs::metadata(&path).is_ok_and(|about| about.is_file() && about.len() <= FILE_BYTES_MAX);
    if !path.exists() || (is_small && std::fs::read(&path).is_ok_and(has_only_zeros)) {
        return Ok(false);
    }
    let text = read_text_file(&path, FILE_BYTES_MAX).map_err(io::Error::other).map_err(io_error("read", &path))?;
    let saved = text.trim();
    if saved.is_empty() || saved == cluster.trim() {
        return Ok(!saved.is_empty());
    }
    Err(DataDirError::OtherCluster { path, saved: saved.to_owned(), wanted: cluster.to_owned() })
}

/// Gives a directory its name. The caller must have locked it.
pub(crate) fn save(dir: &Path, cluster: &str) -> Result<(), DataDirError> {
    replace(dir, FILE, format!("{cluster}\n").as_bytes())
}
