//! Parses durations that people and programs write, such as `500ms` or `1m30s`.

use std::time::Duration;

use super::shown;

/// Parses a duration: one or more numbers with units, such as `500ms`, `1.5 h` or `1m 30s`. `0` needs no unit.
///
/// # Errors
/// For any other text, and for durations above 292 years.
pub fn parse_span(text: &str) -> Result<Duration, String> {
    sum(&text.trim().to_ascii_lowercase(), |unit| usual_unit(unit.trim())).ok_or_else(|| {
        format!("{} is no duration; write a number with ms, s, m, h or d, such as 30s or 1m30s", shown(text))
    })
}

/// Parses only the durations that Go's `ParseDuration` accepts, as Consul does. `None` also for negative ones.
pub fn parse_go_span(text: &str) -> Option<Duration> {
    sum(text, go_unit)
}

/// Adds up numbers with units. Fractions of a nanosecond are cut off.
fn sum(text: &str, nanos_in: fn(&str) -> Option<u128>) -> Option<Duration> {
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let mut rest = text.strip_prefix('+').unwrap_or(text);
    if rest == "0" {
        return Some(Duration::ZERO);
    }
    let mut nanos = 0_i64;
    loop {
        let (number, after) = rest.split_at(rest.find(|c| !is_numeric(c)).unwrap_or(rest.len()));
        let (unit, after) = after.split_at(after.find(is_numeric).unwrap_or(after.len()));
        nanos = nanos.checked_add(to_nanos(number, nanos_in(unit)?)?.try_into().ok()?)?;
        rest = after;
        if rest.is_empty() {
            return Some(Duration::from_nanos(nanos.unsigned_abs()));
        }
    }
}

fn go_unit(unit: &str) -> Option<u128> {
    Some(match unit {
        "ns" => 1,
        // The micro sign and the Greek letter mu look the same, so both are accepted.
        "us" | "\u{b5}s" | "\u{3bc}s" => 1_000,
        "ms" => 1_000_000,
        "s" => 1_000_000_000,
        "m" => 60_000_000_000,
        "h" => 3_600_000_000_000,
        _ => return None,
    })
}

fn usual_unit(unit: &str) -> Option<u128> {
    match unit {
        "sec" | "secs" | "second" | "seconds" => go_unit("s"),
        "min" | "mins" | "minute" | "minutes" => go_unit("m"),
        "hr" | "hrs" | "hour" | "hours" => go_unit("h"),
        "d" | "day" | "days" => Some(24 * go_unit("h")?),
        _ => go_unit(unit),
    }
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
    use super::*;

    #[test]
    fn the_usual_spellings_are_read() {
        let table = [
            // A text, its value in nanoseconds, and whether Go accepts it too.
            ("500ms", 500_000_000, true),
            ("0", 0, true),
            ("007us", 7_000, true),
            ("7\u{b5}s", 7_000, true),
            ("7\u{3bc}s", 7_000, true),
            ("1.5h", 5_400_000_000_000, true),
            ("+.5s", 500_000_000, true),
            ("1.s", 1_000_000_000, true),
            ("0.0000000019s", 1, true),
            ("1m30s", 90_000_000_000, true),
            ("1us500ns", 1_500, true),
            ("1m 30s", 90_000_000_000, false),
            (" 1.5 S\n", 1_500_000_000, false),
            ("2min", 120_000_000_000, false),
            ("2 hours", 7_200_000_000_000, false),
            ("106751d", 9_223_286_400_000_000_000, false),
            ("0.00000000000000000000001d", 0, false),
        ];
        for (text, nanos, is_go) in table {
            let span = Duration::from_nanos(nanos);
            assert_eq!((parse_span(text), parse_go_span(text)), (Ok(span), is_go.then_some(span)), "{text:?}");
        }
    }

    #[test]
    fn other_texts_and_too_long_durations_are_refused() {
        let malformed =
            ["", "30", "s", ".s", "1x", "-1s", "1.2.3s", "1.000000000000000000.5s", "1s2", "1 000ms", "1,5s"];
        let too_long = ["106752d", "106751d1d", "340282366920938463463374607431768211455ns", &"9".repeat(60)];
        for text in malformed.into_iter().chain(too_long) {
            assert!(parse_span(text).is_err() && parse_go_span(text).is_none(), "{text:?}");
        }
    }
}
