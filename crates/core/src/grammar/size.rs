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

/// Reads a whole number of bytes above zero, with or without a unit such as `MiB`.
///
/// # Errors
/// A message that names the text, and how to write a size.
pub fn parse_size(text: &str) -> Result<u64, String> {
    let trimmed = text.trim();
    let (number, unit) = trimmed.split_at(trimmed.find(|one: char| !one.is_ascii_digit()).unwrap_or(trimmed.len()));
    let unit = UNITS.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim_start()));
    let text = shown(text);
    let Some((_, unit)) = unit.filter(|_| number.bytes().any(|digit| digit != b'0')) else {
        let form = "write a whole number above 0, with B, kB, MB, GB, KiB, MiB or GiB, such as 32MiB";
        return Err(format!("{text} is no size; {form}"));
    };
    let bytes = number.parse::<u64>().ok().and_then(|number| number.checked_mul(*unit));
    bytes.ok_or_else(|| format!("{text} is too large; a size has at most {} bytes", u64::MAX))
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
    fn a_wrong_size_is_named() {
        for wrong in ["", "0", "-1", "1.5MiB", "MiB", "3 TB", "3é"] {
            assert!(parse_size(wrong).unwrap_err().contains(&format!("{wrong:?}")));
        }
    }
}
