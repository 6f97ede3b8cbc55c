//! Reads the text files that a user names: scenarios, measurements and results.

use std::fs::File;
use std::io::Read;
use std::path::Path;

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
    let (name, bytes_max, mut bytes) = (path.display(), mib_max << 20, Vec::new());
    let read = File::open(path).and_then(|file| file.take(bytes_max + 1).read_to_end(&mut bytes));
    if read.map_err(|error| format!("{name}: {error}"))? as u64 > bytes_max {
        return Err(format!("{name}: the file is larger than the limit of {mib_max} MiB"));
    }
    let text = decode(bytes).map_err(|line| format!("{name}:{line}: this is not UTF-8; save the file as UTF-8"))?;
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n"))
}

/// The error is the number of the first line that cannot be decoded.
fn decode(bytes: Vec<u8>) -> Result<String, usize> {
    let line_after = |valid: &[u8]| valid.split(|byte| *byte == b'\n').count();
    let unit: fn([u8; 2]) -> u16 = match bytes[..] {
        [0xff, 0xfe, ..] if bytes.len().is_multiple_of(2) => u16::from_le_bytes,
        [0xfe, 0xff, ..] if bytes.len().is_multiple_of(2) => u16::from_be_bytes,
        _ => {
            let text = String::from_utf8(bytes);
            return text.map_err(|error| line_after(&error.as_bytes()[..error.utf8_error().valid_up_to()]));
        }
    };
    let mut text = String::new();
    for letter in char::decode_utf16(bytes.as_chunks().0.iter().copied().map(unit)) {
        text.push(letter.map_err(|_| line_after(text.as_bytes()))?);
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_bytes(bytes: &[u8]) -> Result<String, String> {
        let file = tempfile::NamedTempFile::new().expect("there is a directory for temporary files");
        std::fs::write(&file, bytes).expect("it can be written");
        read(&file)
    }

    #[test]
    fn a_file_from_windows_gives_the_same_text() {
        let text = "\u{feff}# ä\r\nx = 1\r\n";
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [text.as_bytes(), &little, &big] {
            assert_eq!(read_bytes(bytes).as_deref(), Ok("# ä\nx = 1\n"));
        }
    }

    #[test]
    fn another_encoding_is_refused_with_its_line() {
        assert!(read_bytes(b"x = 1\n# \xe4\n").is_err_and(|what| what.contains(":2: this is not UTF-8")));
    }

    #[test]
    fn a_file_may_be_as_large_as_the_limit() {
        let bytes_max = (TEXT_MIB_MAX << 20) as usize;
        assert!(read_bytes(&vec![b' '; bytes_max]).is_ok());
        assert!(read_bytes(&vec![b' '; bytes_max + 1]).is_err_and(|what| what.contains("limit of 4 MiB")));
    }
}
