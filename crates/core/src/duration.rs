//! Parses durations that people and programs write, such as `500ms` or `1m30s`.

use std::time::Duration;

/// How a duration may be written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DurationSyntax {
    /// A whole number with a unit: `500ms`.
    Whole,
    /// A number with a unit. The number may have a fraction, and spaces may surround the unit: `1.5 s`.
    Decimal,
    /// One or more numbers with units, as Go's `ParseDuration` accepts them: `1m30s`, `1.5h`.
    Compound,
}

/// Parses a duration. `units` names the units that are allowed, out of `ns`, `us`, `µs`, `ms`, `s`, `m`, `min`, `h` and
/// `d`.
///
/// Returns `None` for any other text, and for durations above 292 years. Fractions of a nanosecond are cut off.
pub fn parse_duration(text: &str, syntax: DurationSyntax, units: &[&str]) -> Option<Duration> {
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let (mut rest, mut nanos) = (text, 0_u128);
    loop {
        let (number, after) = rest.split_at(rest.find(|c| !is_numeric(c)).unwrap_or(rest.len()));
        let (unit, after) = after.split_at(after.find(is_numeric).unwrap_or(after.len()));
        let unit = if syntax == DurationSyntax::Decimal { unit.trim() } else { unit };
        if !units.contains(&unit) || (syntax == DurationSyntax::Whole && number.contains('.')) {
            return None;
        }
        nanos = nanos.checked_add(to_nanos(number, nanos_in(unit)?)?)?;
        if nanos > i64::MAX as u128 {
            return None;
        }
        rest = after;
        if rest.is_empty() {
            return Some(Duration::from_nanos(nanos as u64));
        }
        if syntax != DurationSyntax::Compound {
            return None;
        }
    }
}

/// Parses the duration of a flag or a variable, such as `500ms`, `30s` or `2m`.
///
/// # Errors
/// A message that names the text and the right form.
pub fn parse_span(text: &str) -> Result<Duration, String> {
    parse_duration(text, DurationSyntax::Whole, &["ms", "s", "m"])
        .ok_or_else(|| format!("{text:?} is not a whole number followed by ms, s or m, such as 30s"))
}

fn nanos_in(unit: &str) -> Option<u128> {
    Some(match unit {
        "ns" => 1,
        // The micro sign and the Greek letter mu look the same, so both are accepted.
        "us" | "\u{b5}s" | "\u{3bc}s" => 1_000,
        "ms" => 1_000_000,
        "s" => 1_000_000_000,
        "m" | "min" => 60_000_000_000,
        "h" => 3_600_000_000_000,
        "d" => 86_400_000_000_000,
        _ => return None,
    })
}

/// Multiplies a number such as `1.5`, `.5` or `1.` by the nanoseconds of its unit.
fn to_nanos(number: &str, unit: u128) -> Option<u128> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if (whole.is_empty() && fraction.is_empty()) || fraction.contains('.') {
        return None;
    }
    // Digits of a fraction after the 18th are worth less than a nanosecond, even if the unit is days.
    let fraction = &fraction[..fraction.len().min(18)];
    let value = |digits: &str| if digits.is_empty() { Some(0) } else { digits.parse::<u128>().ok() };
    let part = value(fraction)? * unit / 10_u128.pow(fraction.len() as u32);
    value(whole)?.checked_mul(unit)?.checked_add(part)
}

#[cfg(test)]
mod tests {
    use super::DurationSyntax::{Compound, Decimal, Whole};
    use super::*;

    const ALL: &[&str] = &["ns", "us", "\u{b5}s", "\u{3bc}s", "ms", "s", "m", "min", "h", "d"];

    #[test]
    fn each_syntax_accepts_its_spellings_and_no_others() {
        let table = [
            // Each row contains a text, its value in nanoseconds, and the syntaxes that accept the text.
            ("500ms", 500_000_000, &[Whole, Decimal, Compound][..]),
            ("0s", 0, &[Whole, Decimal, Compound]),
            ("007us", 7_000, &[Whole, Decimal, Compound]),
            ("7\u{b5}s", 7_000, &[Whole, Decimal, Compound]),
            ("7\u{3bc}s", 7_000, &[Whole, Decimal, Compound]),
            ("2min", 120_000_000_000, &[Whole, Decimal, Compound]),
            ("106751d", 9_223_286_400_000_000_000, &[Whole, Decimal, Compound]),
            ("1.5h", 5_400_000_000_000, &[Decimal, Compound]),
            (".5s", 500_000_000, &[Decimal, Compound]),
            ("1.s", 1_000_000_000, &[Decimal, Compound]),
            ("0.0000000019s", 1, &[Decimal, Compound]),
            ("0.00000000000000000000001d", 0, &[Decimal, Compound]),
            ("1.5 s ", 1_500_000_000, &[Decimal]),
            ("1m30s", 90_000_000_000, &[Compound]),
            ("1us500ns", 1_500, &[Compound]),
            ("", 0, &[]),
            ("0", 0, &[]),
            ("30", 0, &[]),
            ("s", 0, &[]),
            (".s", 0, &[]),
            ("1x", 0, &[]),
            ("-1s", 0, &[]),
            ("+1s", 0, &[]),
            ("1.2.3s", 0, &[]),
            ("1.000000000000000000.5s", 0, &[]),
            ("1s 2s", 0, &[]),
            ("1s2", 0, &[]),
            ("106752d", 0, &[]),
            ("99999999999999999999999999999999999999999999s", 0, &[]),
            ("340282366920938463463374607431768211455ns", 0, &[]),
            ("1h340282366920938463463374607431768211455ns", 0, &[]),
        ];
        for (text, nanos, accepting) in table {
            for syntax in [Whole, Decimal, Compound] {
                let expected = accepting.contains(&syntax).then(|| Duration::from_nanos(nanos));
                assert_eq!(parse_duration(text, syntax, ALL), expected, "{text:?} as {syntax:?}");
            }
        }
        assert_eq!(parse_duration("1h", Whole, &["ms", "s", "m"]), None, "the unit is not allowed");
    }
}
