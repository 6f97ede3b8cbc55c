//! Distributions of the one-way delay of datagrams.

use std::time::Duration;

use rand::{Rng, RngExt};
use rand_distr::{Distribution, LogNormal, Normal};
use serde::{Deserialize, Serialize};

use crate::scenario::units::Span;

/// The longest delay that is drawn. Some distributions have endless tails, which no real network has.
const DELAY_MAX: Duration = Duration::from_secs(30);

/// A distribution of one-way delays.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Delay {
    /// The delay is always the same.
    Constant(Span),
    /// The delay is drawn evenly between two values.
    Uniform(Span, Span),
    /// The delay is normally distributed. Negative values become zero.
    Normal {
        /// The mean delay.
        mean: Span,
        /// The standard deviation.
        deviation: Span,
    },
    /// The delay is the sum of a fixed minimum, for distance and switches, and a queueing delay with a long tail.
    Lognormal {
        /// The fixed minimum.
        min: Span,
        /// The median of the whole delay. It must be above `min`.
        median: Span,
        /// Standard deviation of the logarithm of the queueing delay: 0.5 is a calm network, 1.5 a very unsteady one.
        sigma: f64,
    },
    /// The delay is drawn from these measured values, which are all equally likely.
    Measured(Vec<Span>),
}

/// A [`Delay`] that was validated and prepared for drawing.
#[derive(Clone, Debug)]
pub(super) enum Sampler {
    Constant(Duration),
    Uniform(u64, u64),
    Normal(Normal<f64>),
    Lognormal(f64, LogNormal<f64>),
    Measured(Vec<Duration>),
}

impl Delay {
    /// The one-way delay for a round-trip time. It is at least half of `rtt`; its median exceeds this half by the share
    /// `jitter`.
    pub fn of_round_trip(rtt: Duration, jitter: f64) -> Self {
        let min = rtt / 2;
        let median = min.mul_f64(1.0 + jitter) + Duration::from_nanos(1);
        Self::Lognormal { min: Span(min), median: Span(median), sigma: 0.5 }
    }

    /// Roughly the mean of the delay: good enough for timeouts, but not for statistics.
    pub fn typical(&self) -> Duration {
        match self {
            Self::Constant(span) => span.0,
            Self::Uniform(low, high) => (low.0 + high.0) / 2,
            Self::Normal { mean, .. } => mean.0,
            Self::Lognormal { median, .. } => median.0,
            Self::Measured(values) => {
                let sum: Duration = values.iter().map(|value| value.0).sum();
                sum / u32::try_from(values.len().max(1)).unwrap_or(u32::MAX)
            }
        }
    }

    /// The longest of the times that define the distribution.
    pub(crate) fn longest_named(&self) -> Span {
        match self {
            Self::Constant(span) => *span,
            Self::Uniform(one, other)
            | Self::Normal { mean: one, deviation: other }
            | Self::Lognormal { min: one, median: other, .. } => *one.max(other),
            Self::Measured(values) => values.iter().copied().max().unwrap_or_default(),
        }
    }

    pub(super) fn sampler(&self) -> Result<Sampler, String> {
        let seconds = |span: &Span| span.0.as_secs_f64();
        Ok(match self {
            Self::Constant(span) => Sampler::Constant(span.0),
            Self::Uniform(low, high) if low <= high => {
                Sampler::Uniform(low.0.as_nanos() as u64, high.0.as_nanos() as u64)
            }
            Self::Uniform(low, high) => return Err(format!("delay: {low} is above {high}")),
            Self::Normal { mean, deviation } => Sampler::Normal(
                Normal::new(seconds(mean), seconds(deviation)).map_err(|error| format!("delay: {error}"))?,
            ),
            Self::Lognormal { min, median, .. } if median <= min => {
                return Err(format!("delay: the median must be above min = {min}, not {median}"));
            }
            Self::Lognormal { min, median, sigma } => {
                let above = seconds(median) - seconds(min);
                let tail = LogNormal::new(above.ln(), *sigma).map_err(|error| format!("delay: sigma: {error}"))?;
                Sampler::Lognormal(seconds(min), tail)
            }
            Self::Measured(values) if values.is_empty() => return Err("delay: no measured values".to_owned()),
            Self::Measured(values) => Sampler::Measured(values.iter().map(|value| value.0).collect()),
        })
    }
}

impl Sampler {
    pub(super) fn draw(&self, rng: &mut impl Rng) -> Duration {
        let seconds = match self {
            Self::Constant(span) => return *span,
            Self::Uniform(low, high) => return Duration::from_nanos(rng.random_range(*low..=*high)),
            Self::Measured(values) => return values[rng.random_range(0..values.len())],
            Self::Normal(normal) => normal.sample(rng),
            Self::Lognormal(min, tail) => min + tail.sample(rng),
        };
        Duration::from_secs_f64(seconds.clamp(0.0, DELAY_MAX.as_secs_f64()))
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand::rngs::Xoshiro256PlusPlus;

    use super::*;

    fn median_ms(delay: &Delay) -> f64 {
        let sampler = delay.sampler().expect("well formed");
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut drawn: Vec<_> = (0..10_001).map(|_| sampler.draw(&mut rng)).collect();
        drawn.sort_unstable();
        drawn[5_000].as_secs_f64() * 1e3
    }

    #[test]
    fn the_median_drawn_is_the_median_asked_for() {
        let ms = Span::from_millis;
        for (delay, expected) in [
            (Delay::Constant(ms(3)), 3.0),
            (Delay::Uniform(ms(2), ms(6)), 4.0),
            (Delay::Normal { mean: ms(10), deviation: ms(2) }, 10.0),
            (Delay::Lognormal { min: ms(5), median: ms(8), sigma: 0.7 }, 8.0),
            (Delay::Measured(vec![ms(1), ms(7), ms(9)]), 7.0),
        ] {
            let median = median_ms(&delay);
            assert!((median - expected).abs() < 0.15, "{delay:?}: {median}");
        }
    }

    #[test]
    fn a_distribution_that_is_none_is_refused() {
        let ms = Span::from_millis;
        assert!(Delay::Uniform(ms(2), ms(1)).sampler().is_err());
        assert!(Delay::Lognormal { min: ms(5), median: ms(5), sigma: 1.0 }.sampler().is_err());
        assert!(Delay::Measured(Vec::new()).sampler().is_err());
    }
}
