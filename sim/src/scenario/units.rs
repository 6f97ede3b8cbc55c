//! Time spans, shares, rates and sizes, written as text with a unit: `200ms`, `10%`, `20Mbit/s`, `64KiB`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tidings_core::grammar::{parse_size_or_zero, parse_span};

/// A length of time: a number and one of `ns`, `us`, `ms`, `s`, `m`, `h`, `d`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct Span(pub Duration);

/// A share from 0 to 1. As text it may also be in percent.
#[derive(Clone, Copy, PartialEq, PartialOrd, Default, Debug)]
pub struct Share(pub f64);

/// Bits in a second: a number and one of `bit/s`, `kbit/s`, `Mbit/s`, `Gbit/s`.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub struct Rate(pub f64);

/// Bytes: a number and one of `B`, `kB`, `MB`, `GB`, `KiB`, `MiB`, `GiB`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Size(pub usize);

/// Why a text is not a valid quantity.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UnitError {
    /// The text does not begin with a number.
    #[error("{text:?} does not begin with a number")]
    Number {
        /// The text that was given.
        text: String,
    },
    /// The unit is missing or unknown.
    #[error("{text:?} needs a unit: {known}")]
    Unit {
        /// The text that was given.
        text: String,
        /// The known units.
        known: &'static str,
    },
    /// The value is outside of the allowed range.
    #[error("{text:?} is not within {range}")]
    Range {
        /// The text that was given.
        text: String,
        /// The allowed range.
        range: &'static str,
    },
    /// The text is no size.
    #[error("{0}")]
    Size(String),
}

const SPANS: &str = "ns, us, ms, s, m, h, d";
const RATES: &str = "bit/s, kbit/s, Mbit/s, Gbit/s";

/// The longest time span: 36,500 days. It is well within the range of the simulated clock.
const SPAN_MAX: Duration = Duration::from_secs(36_500 * 86_400);

impl Span {
    /// Whether the span is zero.
    pub const fn is_zero(&self) -> bool {
        self.0.is_zero()
    }

    /// A time span of this many milliseconds.
    pub const fn from_millis(millis: u64) -> Self {
        Self(Duration::from_millis(millis))
    }

    /// A time span of this many seconds.
    pub const fn from_secs(secs: u64) -> Self {
        Self(Duration::from_secs(secs))
    }
}

impl From<Span> for Duration {
    fn from(span: Span) -> Self {
        span.0
    }
}

/// Splits a text into the number at its beginning and the unit after it.
fn split(text: &str) -> Result<(f64, &str), UnitError> {
    let text = text.trim();
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let number = text[..end].parse().map_err(|_| UnitError::Number { text: text.to_owned() })?;
    Ok((number, text[end..].trim()))
}

impl FromStr for Span {
    type Err = UnitError;

    fn from_str(text: &str) -> Result<Self, UnitError> {
        if let Some(span) = parse_span(text).ok().filter(|span| *span <= SPAN_MAX) {
            return Ok(Self(span));
        }
        match split(text)? {
            (0.0, "") => Ok(Self::default()),
            (_, unit) if parse_span(&format!("0{unit}")).is_ok() && !unit.is_empty() => {
                Err(UnitError::Range { text: text.to_owned(), range: "0 to 36500d" })
            }
            _ => Err(UnitError::Unit { text: text.to_owned(), known: SPANS }),
        }
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nanos = self.0.as_nanos();
        for (unit, size) in [("h", 3_600_000_000_000), ("m", 60_000_000_000), ("s", 1_000_000_000), ("ms", 1_000_000)] {
            // Use this unit only if two decimal places show the exact value. Minutes and hours are not decimal.
            let step = if matches!(unit, "h" | "m") { size } else { size / 100 };
            if nanos >= size && nanos.is_multiple_of(step) {
                return write!(f, "{}{unit}", nanos as f64 / size as f64);
            }
        }
        match nanos {
            0 => f.write_str("0s"),
            nanos if nanos.is_multiple_of(1_000) => write!(f, "{}us", nanos / 1_000),
            nanos => write!(f, "{nanos}ns"),
        }
    }
}

impl FromStr for Share {
    type Err = UnitError;

    fn from_str(text: &str) -> Result<Self, UnitError> {
        let (number, unit) = split(text)?;
        let share = match unit {
            "%" => number / 100.0,
            "" => number,
            _ => return Err(UnitError::Unit { text: text.to_owned(), known: "%" }),
        };
        if !(0.0..=1.0).contains(&share) {
            return Err(UnitError::Range { text: text.to_owned(), range: "0 to 1 (100%)" });
        }
        Ok(Self(share))
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

impl FromStr for Rate {
    type Err = UnitError;

    fn from_str(text: &str) -> Result<Self, UnitError> {
        let (number, unit) = split(text)?;
        let bits = match unit {
            "bit/s" => 1.0,
            "kbit/s" => 1e3,
            "Mbit/s" => 1e6,
            "Gbit/s" => 1e9,
            _ => return Err(UnitError::Unit { text: text.to_owned(), known: RATES }),
        };
        if number * bits < 1.0 {
            return Err(UnitError::Range { text: text.to_owned(), range: "1 bit/s and more" });
        }
        Ok(Self(number * bits))
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            bits if bits >= 1e9 => write!(f, "{}Gbit/s", bits / 1e9),
            bits if bits >= 1e6 => write!(f, "{}Mbit/s", bits / 1e6),
            bits if bits >= 1e3 => write!(f, "{}kbit/s", bits / 1e3),
            bits => write!(f, "{bits}bit/s"),
        }
    }
}

impl FromStr for Size {
    type Err = UnitError;

    fn from_str(text: &str) -> Result<Self, UnitError> {
        let bytes = parse_size_or_zero(text).map_err(UnitError::Size)?;
        Ok(Self(usize::try_from(bytes).unwrap_or(usize::MAX)))
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            bytes if bytes > 0 && bytes.is_multiple_of(1 << 20) => write!(f, "{}MiB", bytes >> 20),
            bytes => write!(f, "{bytes}B"),
        }
    }
}

/// Deserializes a quantity from text, or from a bare number if the quantity allows one. The first field describes the
/// expected input.
struct Quantity<T>(&'static str, std::marker::PhantomData<T>);

impl<T: FromStr<Err = UnitError>> Visitor<'_> for Quantity<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<T, E> {
        number.to_string().parse().map_err(E::custom)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<T, E> {
        number.to_string().parse().map_err(E::custom)
    }
}

macro_rules! as_text {
    ($($name:ident: $what:literal,)+) => {$(
        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                deserializer.deserialize_any(Quantity($what, std::marker::PhantomData))
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }
    )+};
}

as_text! {
    Span: "a length of time such as \"200ms\"",
    Share: "a share such as 0.1 or \"10%\"",
    Rate: "a rate such as \"20Mbit/s\"",
    Size: "a size such as \"64KiB\"",
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_again() {
        for text in ["200ms", "1.5s", "2m", "24h", "0s", "250us", "7ns", "1.25s", "90s"] {
            let span: Span = text.parse().expect("well formed");
            let again: Span = span.to_string().parse().expect("written by ourselves");
            assert_eq!(again, span, "{text} became {span}");
        }
        assert_eq!("200ms".parse::<Span>().expect("well formed").0, Duration::from_millis(200));
        assert_eq!("12.5%".parse::<Share>().expect("well formed"), Share(0.125));
        assert_eq!("20Mbit/s".parse::<Rate>().expect("well formed"), Rate(20e6));
        assert_eq!("64KiB".parse::<Size>().expect("well formed"), Size(65_536));
    }

    #[test]
    fn a_quantity_without_its_unit_is_refused_by_name() {
        let error = "5".parse::<Span>().expect_err("five what?").to_string();
        assert!(error.contains("\"5\"") && error.contains("ms"), "{error}");
        assert!("130%".parse::<Share>().is_err());
        assert!("fast".parse::<Rate>().is_err());
        assert!("-1s".parse::<Span>().is_err());
    }
}
