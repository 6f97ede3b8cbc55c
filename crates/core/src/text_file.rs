//! Reads the text files that people save: settings, tokens, keys, certificates, seeds, templates and scenarios.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Up to this size, the text is read into a buffer that never moves, so a caller can overwrite a secret in it.
const SECRET_BYTES_MAX: u64 = 64 * 1024;

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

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
    /// The line with this number cannot be decoded.
    #[error("line {0} is not UTF-8; save the file as UTF-8")]
    Encoding(usize),
    /// The line with this number has a zero byte.
    #[error("line {0} has a zero byte: the file is binary, or UTF-16 without a byte order mark; save it as UTF-8")]
    ZeroByte(usize),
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

/// Returns the text, with `\n` at the ends of lines and without a byte order mark. It may be UTF-8, or UTF-16 with a
/// byte order mark, as PowerShell writes it.
///
/// # Errors
/// See [`TextFileError`].
pub fn read_text(from: impl Read, bytes_max: u64) -> Result<String, TextFileError> {
    String::from_utf8(read_text_bytes(from, bytes_max)?)
        .map_err(|error| TextFileError::Encoding(line_after(&error.as_bytes()[..error.utf8_error().valid_up_to()])))
}

/// Like [`read_text`], but bytes that are not UTF-8 stay as they are. This is for formats that skip such text.
///
/// # Errors
/// See [`TextFileError`].
pub fn read_text_bytes(from: impl Read, bytes_max: u64) -> Result<Vec<u8>, TextFileError> {
    let mut bytes = Vec::with_capacity(bytes_max.min(SECRET_BYTES_MAX) as usize + 1);
    if from.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes)? as u64 > bytes_max {
        return Err(TextFileError::TooLarge(bytes_max));
    }
    let mut bytes = match bytes[..] {
        [0xff, 0xfe, ..] => from_utf16(bytes, u16::from_le_bytes)?,
        [0xfe, 0xff, ..] => from_utf16(bytes, u16::from_be_bytes)?,
        _ => bytes,
    };
    if bytes.starts_with(BYTE_ORDER_MARK) {
        bytes.drain(..BYTE_ORDER_MARK.len());
    }
    unify_line_ends(&mut bytes);
    if let Some(at) = bytes.iter().position(|byte| *byte == 0) {
        return Err(TextFileError::ZeroByte(line_after(&bytes[..at])));
    }
    Ok(bytes)
}

fn from_utf16(mut bytes: Vec<u8>, unit: fn([u8; 2]) -> u16) -> Result<Vec<u8>, TextFileError> {
    let (units, odd_byte) = bytes.as_chunks();
    let mut text = String::with_capacity(bytes.len());
    for letter in char::decode_utf16(units.iter().copied().map(unit)) {
        text.push(letter.map_err(|_| TextFileError::Encoding(line_after(text.as_bytes())))?);
    }
    if !odd_byte.is_empty() {
        return Err(TextFileError::Encoding(line_after(text.as_bytes())));
    }
    // It may be a secret.
    bytes.fill(0);
    std::hint::black_box(&bytes);
    Ok(text.into_bytes())
}

/// Replaces `\r\n` and `\r` by `\n`.
fn unify_line_ends(bytes: &mut Vec<u8>) {
    let mut follows_return = false;
    bytes.retain_mut(|byte| {
        let is_second_half = std::mem::replace(&mut follows_return, *byte == b'\r') && *byte == b'\n';
        if follows_return {
            *byte = b'\n';
        }
        !is_second_half
    });
}

fn line_after(bytes: &[u8]) -> usize {
    bytes.split(|byte| *byte == b'\n').count()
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
        assert_eq!(error(b"x = 1\r# \xe4\n"), "line 2 is not UTF-8; save the file as UTF-8");
        assert_eq!(read_text_bytes(&b"\xe4\r\n"[..], 1024).expect("it is not decoded"), b"\xe4\n");
        assert!(error(b"x\0=\0").contains("UTF-16 without a byte order mark"));
        assert!(error(b"\xff\xfex\0y").starts_with("line 1 "));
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
