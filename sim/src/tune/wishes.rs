//! What the user wishes for: limits for the detection time, for needless ejections, and for the traffic.

use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::units::{Rate, Span};

/// The times that a rate of ejections is given for, each with its hours.
const PERIODS: [(&str, f64); 4] = [("hour", 1.0), ("day", 24.0), ("week", 168.0), ("month", HOURS_PER_MONTH)];

pub(crate) const HOURS_PER_MONTH: f64 = 730.0;

/// The requirements for a cluster.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct TuneRequirements {
    /// Time within which 99 of 100 crashes must be known to every member, in milliseconds.
    pub detect_p99_ms: f64,
    /// Maximum number of needless ejections per month, in the whole cluster.
    pub false_per_month: f64,
    /// Maximum mean traffic that each member may send, in bytes of UDP payload per second.
    pub bytes_per_s: f64,
}

/// Converts requirements from the units that a person uses.
pub fn requirements(detect_p99: Span, false_per_month: f64, budget: Rate) -> TuneRequirements {
    TuneRequirements { detect_p99_ms: detect_p99.0.as_secs_f64() * 1e3, false_per_month, bytes_per_s: budget.0 / 8.0 }
}

/// One of the three things that [`TuneRequirements`] limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Wish {
    /// In milliseconds.
    Detection,
    /// Per month.
    Ejections,
    /// In bytes per second.
    Traffic,
}

impl Wish {
    pub(crate) const ALL: [Self; 3] = [Self::Detection, Self::Ejections, Self::Traffic];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Detection => "detection time",
            Self::Ejections => "needless ejections",
            Self::Traffic => "traffic of a member",
        }
    }

    /// The word for this wish in a [`WishRanking`].
    pub(super) const fn word(self) -> &'static str {
        match self {
            Self::Detection => "detection",
            Self::Ejections => "ejections",
            Self::Traffic => "traffic",
        }
    }

    /// The flag of the command that sets this limit, or a slightly higher one. `None` if the limit is infinite.
    pub(super) fn as_flag(self, limit: f64) -> Option<String> {
        limit.is_finite().then(|| match self {
            Self::Detection => format!("--detect-p99 {}s", (limit / 100.0).ceil() / 10.0),
            Self::Ejections => format!("--ejections {}/hour", (limit / HOURS_PER_MONTH).ceil()),
            Self::Traffic => format!("--budget {}kbit/s", (limit * 8.0 / 100.0).ceil() / 10.0),
        })
    }

    /// A value in the unit that a person uses.
    pub(crate) fn written(self, value: f64) -> String {
        match self {
            Self::Detection if value.is_infinite() => "never".to_owned(),
            Self::Detection => format!("{:.2} s", value / 1e3),
            Self::Ejections if value == 0.0 => "none".to_owned(),
            Self::Ejections => {
                let per = |(period, hours): (&'static str, f64)| (value / HOURS_PER_MONTH * hours, period);
                let (count, period) =
                    PERIODS.map(per).into_iter().find(|(count, _)| *count >= 1.0).unwrap_or((value, "month"));
                format!("{}/{period}", if count < 10.0 { (count * 10.0).round() / 10.0 } else { count.round() })
            }
            Self::Traffic => format!("{:.2} kbit/s", value * 8.0 / 1e3),
        }
    }
}

impl TuneRequirements {
    pub(crate) const fn limit(&self, wish: Wish) -> f64 {
        match wish {
            Wish::Detection => self.detect_p99_ms,
            Wish::Ejections => self.false_per_month,
            Wish::Traffic => self.bytes_per_s,
        }
    }

    /// These requirements with another limit for one wish.
    pub(super) const fn with_limit(mut self, wish: Wish, limit: f64) -> Self {
        match wish {
            Wish::Detection => self.detect_p99_ms = limit,
            Wish::Ejections => self.false_per_month = limit,
            Wish::Traffic => self.bytes_per_s = limit,
        }
        self
    }
}

/// The wishes, the most important first. As text: `detection,ejections,traffic`. Wishes that are left out follow in
/// that order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WishRanking([Wish; 3]);

impl WishRanking {
    /// The wishes that may be given up, the least important first. The most important one is never given up.
    pub(super) const fn dispensable(self) -> [Wish; 2] {
        [self.0[2], self.0[1]]
    }
}

impl FromStr for WishRanking {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let words: Vec<&str> = text.split(',').map(str::trim).collect();
        let place = |wish: &Wish| words.iter().position(|word| *word == wish.word());
        if Wish::ALL.iter().filter_map(place).count() < words.len() {
            return Err("name each wish at most once, the most important first: detection,ejections,traffic".to_owned());
        }
        let mut wishes = Wish::ALL;
        wishes.sort_by_key(|wish| place(wish).unwrap_or(usize::MAX));
        Ok(Self(wishes))
    }
}

/// A number of needless ejections in a time. As text: `2/hour`, `1/day`, `1/week`, `1/month`, or `0`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct EjectionRate(f64);

impl EjectionRate {
    /// The number in a month.
    pub const fn per_month(self) -> f64 {
        self.0
    }
}

impl FromStr for EjectionRate {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (count, period) = text.split_once('/').unwrap_or((text, ""));
        let count = count.trim().parse::<f64>().ok().filter(|count| (0.0..=1e12).contains(count));
        let is_named = |name: &str| name == period.trim() || (name != "month" && name[..1] == *period.trim());
        match (count, PERIODS.iter().find(|(name, _)| is_named(name))) {
            (Some(count), Some((_, hours))) => Ok(Self(count / hours * HOURS_PER_MONTH)),
            (Some(0.0), None) if period.is_empty() => Ok(Self(0.0)),
            _ => Err("write a number and a time: 2/hour, 1/day, 1/week or 1/month".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_of_ejections_is_written_as_it_was_read() {
        for text in ["300/hour", "2.5/hour", "1/day", "3/week", "1/month", "0.5/month"] {
            assert_eq!(Wish::Ejections.written(text.parse::<EjectionRate>().expect(text).per_month()), text);
        }
        assert_eq!("2/h".parse::<EjectionRate>(), "2 / hour".parse());
        assert_eq!("0".parse(), Ok(EjectionRate(0.0)));
        for text in ["", "2", "-1/day", "nan/day", "inf/day", "1/m", "1/é"] {
            assert!(text.parse::<EjectionRate>().is_err(), "{text}");
        }
    }
}
