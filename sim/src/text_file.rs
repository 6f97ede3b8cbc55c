//! Reads the text files that a user names: scenarios, measurements and results.

use std::path::Path;

use tidings_core::text_file::read_text_file;

/// Maximum size of a scenario, or of a file with measurements, in MiB.
pub const TEXT_MIB_MAX: u64 = 4;

/// Maximum size of a file with results, in MiB. The result of an hour with 2,000 members has some 16 MiB.
pub const RESULT_MIB_MAX: u64 = 128;

/// The text of a file, with `\n` at the ends of lines and without a byte order mark. The file may be UTF-8, or UTF-16
/// with a byte order mark, as PowerShell writes it.
///
/// # Errors
/// If the file cannot be read, is no text, or exceeds [`TEXT_MIB_MAX`]. The error names the file.
pub fn read(path: impl AsRef<Path>) -> Result<String, String> {
    read_at_most(path.as_ref(), TEXT_MIB_MAX)
}

/// Like [`read`], with another limit for the size.
pub(crate) fn read_at_most(path: &Path, mib_max: u64) -> Result<String, String> {
    read_text_file(path, mib_max << 20).map_err(|error| format!("{}: {error}", path.display()))
}
