//! The lines of all files in a data directory. Each has one entry as JSON, and a checksum over the bytes of the entry.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// The format of a file that is written whole. Only a [journal](super) may have a newer one.
pub const FORMAT: u64 = 1;

/// What could be read of a file.
#[derive(Debug)]
pub struct StateFileContent<T> {
    /// The entries that could be read.
    pub entries: Vec<T>,
    /// How many entries are damaged or missing. A damaged header counts as one, because it contains the number of
    /// entries.
    pub lost: u64,
}

/// The entry in the first line of each file.
#[derive(Serialize, Deserialize)]
pub struct StateFileHeader {
    /// The version of the layout.
    pub format: u64,
    /// How many entries follow. If there are fewer, the file was cut off.
    pub entries: u64,
}

/// Formats an entry as a line of a file, with its checksum and a line end.
pub fn with_checksum(entry: &str) -> String {
    format!("{{\"checksum\":{},\"entry\":{entry}}}\n", xxh3_64(entry.as_bytes()))
}

/// The lines that are not empty.
pub fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty())
}

/// The entry of a line; `None` if the line is damaged, or has another type.
pub fn entry<T: DeserializeOwned>(line: &[u8]) -> Option<T> {
    // The line is parsed by hand, because the checksum covers the raw bytes of the entry, which a JSON parser does not
    // return.
    let line = str::from_utf8(line).ok()?.strip_prefix("{\"checksum\":")?.strip_suffix('}')?;
    let (checksum, entry) = line.split_once(",\"entry\":")?;
    let is_whole = checksum.parse() == Ok(xxh3_64(entry.as_bytes()));
    is_whole.then(|| serde_json::from_str(entry).ok()).flatten()
}
