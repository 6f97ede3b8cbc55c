//! What the user wishes for: limits for the detection time, for needless ejections, and for the traffic.

use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::scenario::units::{Rate, Span};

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
    /// Maximum mean traffic that each member may send, in bytes per second, in whole packets.
    pub bytes_per_s: f64,
}

/// Converts requirements from the units that a person uses.
pub fn requirements(detect_p99: Span, false_per_month: f64, budget: Rate) -> TuneRequirements {
    TuneRequirements { detect_p99_ms: detect_p99.0.as_secs_f64() * 1e3, false_per_month, bytes_per_s: budget.0 / 8.0 }
}

/// All wishes of a question.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct WishLimits {
    #[serde(flatten)]
    pub(crate) required: TuneRequirements,
    /// Time within which all members must notice 95 of 100 partitions. Without it, none is simulated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) partition_p95_ms: Option<f64>,
}

/// One of the things that [`WishLimits`] limit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Wish {
    /// In milliseconds.
    Detection,
    /// Per month.
    Ejections,
    /// In bytes per second.
    Traffic,
    /// In milliseconds.
    Partition,
}

impl Wish {
    const ALL: [Self; 4] = [Self::Detection, Self::Ejections, Self::Traffic, Self::Partition];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Detection => "detection time",
            Self::Ejections => "false reports",
            Self::Traffic => "traffic of a member",
            Self::Partition => "partition detection",
        }
    }

    /// The head of its column in a table.
    pub(super) const fn head(self) -> &'static str {
        if matches!(self, Self::Ejections) { self.name() } else { self.word() }
    }

    /// The word for this wish in a [`WishRanking`].
    pub(super) const fn word(self) -> &'static str {
        match self {
            Self::Detection => "detection",
            Self::Ejections => "ejections",
            Self::Traffic => "traffic",
            Self::Partition => "partition",
        }
    }

    /// The flag of the command that sets this limit, or a slightly higher one. `None` if the limit is infinite.
    pub(super) fn as_flag(self, limit: f64) -> Option<String> {
        limit.is_finite().then(|| match self {
            Self::Detection => format!("--detect-p99 {}s", (limit / 100.0).ceil() / 10.0),
            Self::Partition => format!("--partition-p95 {}s", (limit / 100.0).ceil() / 10.0),
            Self::Ejections => {
                let (count, period) = per_period(limit);
                format!("--ejections {}/{period}", count.ceil())
            }
            Self::Traffic => format!("--budget {}kbit/s", (limit * 8.0 / 100.0).ceil() / 10.0),
        })
    }

    /// A value in the unit that a person uses.
    pub(crate) fn written(self, value: f64) -> String {
        match self {
            Self::Detection | Self::Partition if value.is_infinite() => "never".to_owned(),
            Self::Detection | Self::Partition => format!("{:.2} s", value / 1e3),
            Self::Ejections if value == 0.0 => "none".to_owned(),
            Self::Ejections => {
                let (count, period) = per_period(value);
                written_rate(count, period)
            }
            Self::Traffic => format!("{:.2} kbit/s", value * 8.0 / 1e3),
        }
    }
}

fn written_rate(count: f64, period: &str) -> String {
    let steps = [(0.1, 1_000.0), (10.0, 10.0)].iter().find(|(below, _)| count < *below).map_or(1.0, |step| step.1);
    format!("{}/{period}", (count * steps).round().max(1.0) / steps)
}

/// A monthly rate as a count in the shortest period that has at least one.
pub(crate) fn per_period(per_month: f64) -> (f64, &'static str) {
    let per = |(period, hours): (&'static str, f64)| (per_month / HOURS_PER_MONTH * hours, period);
    PERIODS.map(per).into_iter().find(|(count, _)| *count >= 1.0).unwrap_or((per_month, "month"))
}

impl WishLimits {
    pub(crate) fn stated(self) -> impl Iterator<Item = Wish> {
        Wish::ALL.into_iter().filter(move |wish| *wish != Wish::Partition || self.partition_p95_ms.is_some())
    }

    pub(crate) fn limit(&self, wish: Wish) -> f64 {
        match wish {
            Wish::Detection => self.required.detect_p99_ms,
            Wish::Ejections => self.required.false_per_month,
            Wish::Traffic => self.required.bytes_per_s,
            Wish::Partition => self.partition_p95_ms.unwrap_or(f64::INFINITY),
        }
    }

    /// A value in the unit of its wish.
    pub(crate) fn written(&self, wish: Wish, value: f64) -> String {
        let limit = self.limit(wish);
        if wish != Wish::Ejections || value == 0.0 || limit == 0.0 {
            return wish.written(value);
        }
        let (count, period) = per_period(limit);
        written_rate(value / limit * count, period)
    }

    /// These wishes with another limit for one of them.
    pub(super) const fn with_limit(mut self, wish: Wish, limit: f64) -> Self {
        match wish {
            Wish::Detection => self.required.detect_p99_ms = limit,
            Wish::Ejections => self.required.false_per_month = limit,
            Wish::Traffic => self.required.bytes_per_s = limit,
            Wish::Partition => self.partition_p95_ms = Some(limit),
        }
        self
    }
}

/// The wishes, the most important first. As text: `detection,ejections,traffic,partition`. Wishes that are left out
/// follow in that order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WishRanking {
    order: [Wish; 4],
    pub(super) names_partition: bool,
}

impl WishRanking {
    /// The wishes that may be given up, the least important first. The most important one is never given up.
    pub(super) fn dispensable(self, wishes: &WishLimits) -> Vec<Wish> {
        let ranked = self.order.into_iter().filter(|wish| wishes.stated().any(|stated| stated == *wish));
        let mut dispensable: Vec<Wish> = ranked.skip(1).collect();
        dispensable.reverse();
        dispensable
    }
}

impl FromStr for WishRanking {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let words: Vec<&str> = text.split(',').map(str::trim).collect();
        let place = |wish: &Wish| words.iter().position(|word| *word == wish.word());
        if Wish::ALL.iter().filter_map(place).count() < words.len() {
            let all = Wish::ALL.map(Wish::word).join(",");
            return Err(format!("name each goal at most once, the most important first: {all}"));
        }
        let mut wishes = Wish::ALL;
        wishes.sort_by_key(|wish| place(wish).unwrap_or(usize::MAX));
        Ok(Self { order: wishes, names_partition: place(&Wish::Partition).is_some() })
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
