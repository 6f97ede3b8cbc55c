//! Reads the text files that people save: settings, tokens, keys, certificates, seeds, templates and scenarios.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs::UTF_8;
use zeroize::Zeroizing;

/// Up to this size, a file is read into a buffer that never moves, so no copy of a secret stays behind.
const SECRET_BYTES_MAX: u64 = 64 * 1024;

/// Why a file gives no text. No message contains a part of the file, or its name.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TextFileError {
    /// The file cannot be read.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The file has more bytes than this limit.
    #[error("it is larger than the limit of {}", size(*.0))]
    TooLarge(u64),
    /// The file has bytes that cannot be decoded, or a zero byte.
    #[error("it is not valid UTF-8 text; save it as UTF-8")]
    Encoding,
}

impl From<TextFileError> for io::Error {
    fn from(error: TextFileError) -> Self {
        match error {
            TextFileError::Io(error) => error,
            other => Self::new(io::ErrorKind::InvalidData, other),
        }
    }
}

/// Opens a file, and reads it with [`read_text`].
///
/// # Errors
/// See [`TextFileError`].
pub fn read_text_file(path: &Path, bytes_max: u64) -> Result<String, TextFileError> {
    read_text(File::open(path)?, bytes_max)
}

/// Reads at most `bytes_max` bytes, decodes them with [`decode_text`], and overwrites them.
///
/// # Errors
/// See [`TextFileError`].
pub fn read_text(from: impl Read, bytes_max: u64) -> Result<String, TextFileError> {
    decode_text(&read_bytes(from, bytes_max)?)
}

/// Like [`read_text`], but replaces bytes that cannot be decoded. This is for formats that skip such text.
///
/// # Errors
/// See [`TextFileError`].
pub fn read_text_lossy(from: impl Read, bytes_max: u64) -> Result<String, TextFileError> {
    Ok(UTF_8.decode(&read_bytes(from, bytes_max)?).0.into_owned())
}

/// Decodes UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it. The text has no byte order mark, and its
/// lines end with `\n`.
///
/// # Errors
/// [`TextFileError::Encoding`].
pub fn decode_text(bytes: &[u8]) -> Result<String, TextFileError> {
    let (text, _, is_invalid) = UTF_8.decode(bytes);
    let text = Zeroizing::new(text.into_owned());
    if is_invalid || text.contains('\0') {
        return Err(TextFileError::Encoding);
    }
    Ok(with_line_feeds(&text))
}

/// Replaces `\r\n` and `\r` by `\n`. Neither buffer grows, so no copy of a secret stays behind.
fn with_line_feeds(text: &str) -> String {
    Zeroizing::new(text.split("\r\n").collect::<Vec<_>>().join("\n")).replace('\r', "\n")
}

fn read_bytes(from: impl Read, bytes_max: u64) -> Result<Zeroizing<Vec<u8>>, TextFileError> {
    let mut bytes = Zeroizing::new(Vec::with_capacity(bytes_max.min(SECRET_BYTES_MAX) as usize + 1));
    if from.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes)? as u64 > bytes_max {
        return Err(TextFileError::TooLarge(bytes_max));
    }
    Ok(bytes)
}

fn size(bytes: u64) -> String {
    match bytes.trailing_zeros() {
        20.. => format!("{} MiB", bytes >> 20),
        10.. => format!("{} KiB", bytes >> 10),
        _ => format!("{bytes} bytes"),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn error(bytes: &[u8]) -> String {
        read_text(bytes, 1024).expect_err("it is no text").to_string()
    }

    #[test]
    fn an_error_names_its_cause() {
        for invalid in [&b"x = 1\n# \xe4\n"[..], b"\xff\xfex\0y", b"\xff\xfe\0\xd8", b"x\0=\0"] {
            assert!(error(invalid).starts_with("it is not valid UTF-8 text; save it as UTF-8"), "{invalid:?}");
        }
        assert_eq!(read_text_lossy(&b"\xe4\n"[..], 1024).expect("it is replaced"), "\u{fffd}\n");
        assert_eq!(error(&[b' '; 1025]), "it is larger than the limit of 1 KiB");
        assert!(read_text(&[b' '; 1024][..], 1024).is_ok());
        assert!(matches!(read_text(io::repeat(b' '), 1 << 20), Err(TextFileError::TooLarge(_))));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_file_gives_the_same_text_however_it_was_saved(clean in "[a-z ä😀\n]{0,20}", end in "\n|\r|\r\n") {
            let plain = clean.replace('\n', &end);
            let marked = format!("\u{feff}{plain}");
            let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for bytes in [plain.as_bytes(), marked.as_bytes(), &little, &big] {
                prop_assert_eq!(&read_text(bytes, 1024).expect("it is text"), &clean);
            }
        }
    }
}
