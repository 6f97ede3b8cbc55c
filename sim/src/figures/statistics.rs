//! All statistics of the simulator. Every limit and interval has a confidence of 95 %.

use statrs::distribution::{ContinuousCDF as _, StudentsT};
use statrs::function::gamma::gamma_lr;

const CONFIDENCE: f64 = 0.95;

/// A mean with its confidence interval.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Mean {
    pub(crate) mean: f64,
    /// Half the width of the interval, by Student's t; 0 for a single value.
    pub(crate) ci95: f64,
}

/// The mean of independent `values`.
pub(crate) fn mean(values: &[f64]) -> Mean {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count.max(1.0);
    let Ok(student) = StudentsT::new(0.0, 1.0, count - 1.0) else { return Mean { mean, ci95: 0.0 } };
    let variance = values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / (count - 1.0);
    Mean { mean, ci95: student.inverse_cdf(0.5 + CONFIDENCE / 2.0) * (variance / count).sqrt() }
}

/// The `q` quantile by nearest rank: the smallest value of `sorted` such that a share `q` of all values is not larger.
pub(crate) fn quantile(sorted: &[f64], q: f64) -> f64 {
    let rank = (sorted.len() as f64 * q).ceil() as usize;
    sorted[rank.clamp(1, sorted.len()) - 1]
}

/// Whether this many values give a `q` quantile that is more than their maximum. Any give a median and a maximum.
pub(crate) fn suffice_for(count: usize, q: f64) -> bool {
    count > 0 && (q <= 0.5 || q == 1.0 || count as f64 * q <= (count - 1) as f64)
}

/// The upper limit for the expected number of rare events, of which `count` were seen.
pub(crate) fn count_below(count: u64) -> f64 {
    poisson_mean_with(count + 1, CONFIDENCE)
}

/// The lower limit for the same.
pub fn count_above(count: u64) -> f64 {
    if count == 0 { 0.0 } else { poisson_mean_with(count, 1.0 - CONFIDENCE) }
}

/// The mean of the Poisson distribution that gives at least `count` with this probability.
fn poisson_mean_with(count: u64, probability: f64) -> f64 {
    let (mut low, mut high) = (0.0, count as f64 + 4.0 * (count as f64).sqrt());
    for _ in 0..50 {
        let middle = f64::midpoint(low, high);
        *(if gamma_lr(count as f64, middle) < probability { &mut low } else { &mut high }) = middle;
    }
    high
}

/// A value of `sorted` that the true `q` quantile is below, for a `q` near 1. `None` if there are too few.
pub(crate) fn quantile_below(sorted: &[f64], q: f64) -> Option<f64> {
    let expected = sorted.len() as f64 * (1.0 - q);
    sorted.iter().rev().zip(0..).take_while(|(_, larger)| count_below(*larger) <= expected).last().map(|one| *one.0)
}

/// A value of `sorted` that the true `q` quantile reaches, for a `q` near 1. `None` if there are too few.
pub(crate) fn quantile_above(sorted: &[f64], q: f64) -> Option<f64> {
    let expected = sorted.len() as f64 * (1.0 - q);
    sorted.iter().rev().zip(1..).find(|(_, as_large)| count_above(*as_large) > expected).map(|one| *one.0)
}

pub(crate) fn sorted(values: impl IntoIterator<Item = f64>) -> Vec<f64> {
    let mut values = Vec::from_iter(values);
    values.sort_unstable_by(f64::total_cmp);
    values
}

#[cfg(test)]
mod tests {
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt as _, SeedableRng as _};
    use rand_distr::Poisson;

    use super::*;

    const TRIALS: usize = 1_000;

    /// The share of random samples for which a claim is true.
    fn share_true(mut claim: impl FnMut(&mut Xoshiro256PlusPlus) -> bool) -> f64 {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        (0..TRIALS).filter(|_| claim(&mut rng)).count() as f64 / TRIALS as f64
    }

    fn uniform(count: usize, rng: &mut Xoshiro256PlusPlus) -> Vec<f64> {
        sorted((0..count).map(|_| rng.random()))
    }

    #[test]
    fn the_limits_are_those_of_the_tables() {
        for (count, above, below) in [(0, 0.0, 2.996), (1, 0.051, 4.744), (10, 5.425, 16.962)] {
            assert!((count_above(count) - above).abs() < 1e-3 && (count_below(count) - below).abs() < 1e-3, "{count}");
        }
        assert!((mean(&[1.0, 2.0, 3.0, 4.0, 5.0]).ci95 - 1.963).abs() < 1e-3);
        assert_eq!(mean(&[7.0]), Mean { mean: 7.0, ci95: 0.0 });
    }

    #[test]
    fn the_limits_of_a_count_hold_in_19_of_20_samples() {
        for expected in [0.04, 0.5, 3.1, 12.0, 4_000.0] {
            let draw =
                |rng: &mut Xoshiro256PlusPlus| rng.sample(Poisson::new(expected).expect("it is positive")) as u64;
            assert!(share_true(|rng| expected <= count_below(draw(rng))) > 0.93, "{expected}");
            assert!(share_true(|rng| expected >= count_above(draw(rng))) > 0.93, "{expected}");
        }
    }

    #[test]
    fn the_limits_of_a_percentile_hold_in_19_of_20_samples_and_are_not_much_wider() {
        for (count, q) in [(60, 0.95), (300, 0.99), (1_200, 0.99)] {
            let below = share_true(|rng| quantile_below(&uniform(count, rng), q) >= Some(q));
            let above = share_true(|rng| quantile_above(&uniform(count, rng), q) <= Some(q));
            assert!([below, above].iter().all(|share| (0.93..0.995).contains(share)), "{count}: {below}, {above}");
        }
        assert_eq!(quantile_below(&[1.0; 299], 0.99), None);
    }

    #[test]
    fn the_interval_of_a_mean_holds_in_19_of_20_samples() {
        for count in [3, 20] {
            let holds = share_true(|rng| {
                let Mean { mean, ci95 } = mean(&uniform(count, rng));
                (mean - 0.5).abs() <= ci95
            });
            assert!((0.9..0.98).contains(&holds), "{count}: {holds}");
        }
    }

    #[test]
    fn a_percentile_is_stated_exactly_if_it_is_not_the_maximum() {
        let values: Vec<f64> = (1..=1_100).map(f64::from).collect();
        assert_eq!([0.0, 0.5, 0.99, 1.0].map(|q| quantile(&values[..100], q)), [1.0, 50.0, 99.0, 100.0]);
        for (count, q) in (1..=1_100).flat_map(|count| [0.95, 0.99, 0.999].map(|q| (count, q))) {
            assert_eq!(suffice_for(count, q), quantile(&values[..count], q) < count as f64, "{count}, {q}");
        }
    }
}
