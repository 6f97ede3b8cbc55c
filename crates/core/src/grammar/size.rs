//! Sizes in bytes, as people write them.

use super::shown;

const UNITS: [(&str, u64); 8] = [
    ("", 1),
    ("B", 1),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
];

/// Reads a number of bytes, with or without a unit such as `MiB`. A fraction of a byte is rounded down.
///
/// # Errors
/// A message that names the text, and how to write a size.
pub fn parse_size_or_zero(text: &str) -> Result<u64, String> {
    let trimmed = text.trim();
    let unit = trimmed.trim_start_matches(|one: char| one.is_ascii_digit() || one == '.');
    let number = &trimmed[..trimmed.len() - unit.len()];
    let unit = UNITS.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim_start())).map(|(_, bytes)| *bytes);
    let text = shown(text);
    let size = number.parse::<f64>().ok().zip(unit);
    let Some((rounded, unit)) = size else {
        return Err(format!("{text} is no size; write a number with B, kB, MB, GB, KiB, MiB or GiB, such as 32MiB"));
    };
    let bytes = match number.parse::<u64>() {
        Ok(exact) => exact.checked_mul(unit),
        Err(_) => u64::try_from((rounded * unit as f64) as u128).ok(),
    };
    bytes.ok_or_else(|| format!("{text} is too large; a size has at most {} bytes", u64::MAX))
}

/// Like [`parse_size_or_zero`], for a size above zero.
///
/// # Errors
/// A message that names the text, and how to write a size.
pub fn parse_size(text: &str) -> Result<u64, String> {
    match parse_size_or_zero(text)? {
        0 => Err(format!("{} is too small; write a size above 0, such as 32MiB", shown(text))),
        bytes => Ok(bytes),
    }
}

/// A size for people, such as `7.5 MiB`.
pub fn size_in_words(bytes: u64) -> String {
    match bytes {
        ..0x10_0000 => format!("{} KiB", bytes.div_ceil(1 << 10)),
        _ => format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20)),
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    #[test]
    fn any_number_is_read_with_any_unit_unless_it_overflows() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        for (unit, bytes) in UNITS.into_iter().cycle().take(2_000) {
            let number = rng.random_range(1..=u64::MAX) >> rng.random_range(0..64) | 1;
            for text in [format!("{number}{unit}"), format!(" {number} {} ", unit.to_lowercase())] {
                assert_eq!(parse_size(&text).ok(), number.checked_mul(bytes), "{text}");
            }
        }
    }

    #[test]
    fn a_size_may_have_a_fraction_or_be_zero() {
        assert_eq!(["1.5MiB", "0.1KiB", "0"].map(parse_size_or_zero), [Ok(3 << 19), Ok(102), Ok(0)]);
    }

    #[test]
    fn a_wrong_size_is_named() {
        for wrong in ["", "0", "-1", "0.5", "1.2.3kB", "MiB", "3 TB", "3é"] {
            assert!(parse_size(wrong).unwrap_err().contains(&format!("{wrong:?}")));
        }
    }
}
