//! Reads lengths and texts as bincode writes them, without a copy. Through serde, each text would be allocated twice,
//! even if it is only checked.

use serde::de::DeserializeOwned;

use super::{WireError, split, take};

/// bincode writes a number up to this one as a single byte.
pub(super) const SINGLE_BYTE_MAX: u8 = 250;

/// Splits a length off the front of `bytes`.
pub(super) fn take_len<T: DeserializeOwned + From<u8>>(bytes: &mut &[u8], what: &'static str) -> Result<T, WireError> {
    match **bytes {
        [len @ ..=SINGLE_BYTE_MAX, ref rest @ ..] => {
            *bytes = rest;
            Ok(len.into())
        }
        _ => take(bytes, what),
    }
}

/// Splits a text off the front of `bytes`.
pub(super) fn take_text<'a>(bytes: &mut &'a [u8], what: &'static str) -> Result<&'a str, WireError> {
    let len = take_len(bytes, what)?;
    split(bytes, len, what).ok().and_then(|text| str::from_utf8(text).ok()).ok_or(WireError::Invalid(what))
}

/// The text that fills `bytes`.
pub(super) fn whole_text<'a>(mut bytes: &'a [u8], what: &'static str) -> Result<&'a str, WireError> {
    let text = take_text(&mut bytes, what)?;
    if bytes.is_empty() { Ok(text) } else { Err(WireError::Trailing(what)) }
}

/// Passes on each entry of the set (`N` = 1) or the map (`N` = 2) of texts that fills `bytes`.
pub(super) fn for_each_entry<'a, const N: usize>(
    mut bytes: &'a [u8],
    what: &'static str,
    mut each: impl FnMut([&'a str; N]),
) -> Result<(), WireError> {
    for _ in 0..take_len::<usize>(&mut bytes, what)? {
        let mut entry = [""; N];
        for text in &mut entry {
            *text = take_text(&mut bytes, what)?;
        }
        each(entry);
    }
    if bytes.is_empty() { Ok(()) } else { Err(WireError::Trailing(what)) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::{put, take_all};
    use super::*;

    proptest! {
        /// Members of earlier releases read texts with bincode, and all members must accept the same records.
        #[test]
        fn texts_are_read_and_refused_as_by_bincode(
            pairs in proptest::collection::vec((".{0,3}", ".{0,3}|x{245,260}"), 0..4),
            damage in proptest::option::of((0usize..24, prop_oneof![0u8..4, 249u8..])),
        ) {
            let (mut map, mut text) = (Vec::new(), Vec::new());
            put(&mut map, &pairs).unwrap();
            put(&mut text, &pairs.first().map_or("", |(_, value)| value)).unwrap();
            for bytes in [&mut map, &mut text] {
                if let Some((at, to)) = damage {
                    let at = at % bytes.len();
                    bytes[at] = to;
                }
            }
            let mut read = Vec::new();
            let result = for_each_entry(&map, "map", |[key, value]| read.push((key.to_owned(), value.to_owned())));
            prop_assert_eq!(result.map(|()| read), take_all::<Vec<(String, String)>>(&map, "map"));
            prop_assert_eq!(whole_text(&text, "text").map(str::to_owned), take_all::<String>(&text, "text"));
        }
    }
}
