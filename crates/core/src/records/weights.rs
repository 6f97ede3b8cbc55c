//! Weights with a fraction, which clients of Nacos can state, and how a service with one gets whole weights.

use std::sync::Arc;

use super::Instance;
use super::limits::WEIGHT_MAX;

/// A service's weights are multiplied by one of these.
const FACTORS: [f64; 5] = [1.0, 10.0, 100.0, 1_000.0, 10_000.0];

impl Instance {
    /// A metadata key with a weight that is a fraction. [`weight`](Self::weight) is then its [`rounded_weight`].
    #[doc(hidden)]
    pub const FRACTIONAL_WEIGHT: &'static str = "tidings-nacos-weight";

    /// A metadata key with the weight of the record, in a copy whose weight is scaled. No member publishes it.
    #[doc(hidden)]
    pub const UNSCALED_WEIGHT: &'static str = "tidings-unscaled-weight";

    /// The fraction that was stated, unless an operator has set another weight since.
    #[doc(hidden)]
    pub fn exact_weight(&self) -> f64 {
        let whole = self.unscaled_weight().unwrap_or(self.weight);
        let stated = self.meta.get(Self::FRACTIONAL_WEIGHT).and_then(|text| text.parse().ok());
        stated.filter(|stated| rounded_weight(*stated) == Some(whole)).unwrap_or(whole.into())
    }

    /// The weight of the record; `None` unless this is a copy whose weight is scaled.
    #[doc(hidden)]
    pub fn unscaled_weight(&self) -> Option<u32> {
        self.meta.get(Self::UNSCALED_WEIGHT)?.parse().ok()
    }

    /// The record, also of a copy whose weight is scaled.
    #[doc(hidden)]
    pub fn unscaled(instance: &Arc<Self>) -> Arc<Self> {
        let Some(weight) = instance.unscaled_weight() else { return Arc::clone(instance) };
        let mut record = Self::clone(instance).with_weight(weight);
        record.meta.remove(Self::UNSCALED_WEIGHT);
        Arc::new(record)
    }
}

/// The nearest whole weight; `None` if it is out of range. Only 0 becomes 0, because that gets no calls.
pub fn rounded_weight(weight: f64) -> Option<u32> {
    (0.0..=f64::from(WEIGHT_MAX)).contains(&weight).then(|| (weight.round() as u32).max((weight > 0.0).into()))
}

/// The factor that makes the weights of some instances whole, as far as the largest one leaves room.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct WeightScale(f64);

impl WeightScale {
    /// The scale of these instances. Without a fraction, it changes no weight.
    pub fn of<'a>(instances: impl Iterator<Item = &'a Instance>) -> Self {
        let (mut factor, mut largest) = (1.0_f64, 0.0_f64);
        for weight in instances.map(Instance::exact_weight) {
            let is_enough = |factor: &&f64| (weight * **factor - (weight * **factor).round()).abs() < 1e-6;
            factor = factor.max(*FACTORS.iter().find(is_enough).unwrap_or(&FACTORS[FACTORS.len() - 1]));
            largest = largest.max(weight);
        }
        Self(factor.min((f64::from(WEIGHT_MAX) / largest).floor()))
    }

    /// Whether all weights stay as they are.
    pub fn is_neutral(self) -> bool {
        self.0 <= 1.0
    }

    /// The scaled weight of one of the instances.
    pub fn weight(self, instance: &Instance) -> u32 {
        if self.is_neutral() {
            return instance.weight;
        }
        rounded_weight(instance.exact_weight() * self.0).unwrap_or(WEIGHT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scaled(weights: &[f64]) -> Vec<u32> {
        let instance = |weight: &f64| {
            let whole = Instance::on_port("web", 80).unwrap().with_weight(rounded_weight(*weight).unwrap());
            whole.with_meta(Instance::FRACTIONAL_WEIGHT, weight.to_string())
        };
        let instances: Vec<_> = weights.iter().map(instance).collect();
        let scale = WeightScale::of(instances.iter());
        instances.iter().map(|one| scale.weight(one)).collect()
    }

    #[test]
    fn fractions_keep_their_ratio_and_whole_weights_their_numbers() {
        assert_eq!(scaled(&[9_000.0, 1.0, 0.0]), [9_000, 1, 0]);
        assert_eq!(scaled(&[0.9, 0.1, 0.0]), [9, 1, 0]);
        assert_eq!(scaled(&[5.0, 0.07]), [500, 7]);
        assert_eq!(scaled(&[10_000.0, 0.5]), [60_000, 3]);
        assert_eq!(scaled(&[65_535.0, 0.001]), [65_535, 1]);
        assert_eq!(scaled(&[1.0, 1.0 / 3.0]), [10_000, 3_333]);
    }
}
