//! Variations of the reduced scenarios of earlier failures. A fault near a known one is far likelier there than in a
//! scenario that is drawn from nothing.

use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::{FaultKind, SETTLE_WITHIN, draw};
use crate::scenario::Scenario;
use crate::scenario::units::Span;

/// The files of `tests/regressions`, each with its name. The build script lists them.
pub const REGRESSIONS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/regressions.rs"));

/// One of the reduced scenarios that random trials have found, with other times, and often on another network.
pub fn draw_varied(seed: u64) -> Scenario {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed ^ 0x0076_6172_6965_6400);
    let parsed = REGRESSIONS.iter().map(|(name, text)| Scenario::parse(text, name).expect("a test runs them all"));
    let drawn: Vec<_> = parsed.filter(|scenario| scenario.drawn).collect();
    let mut scenario = drawn.choose(&mut rng).expect("there are some").clone();
    // What a file demands beyond the promises holds only for its own times.
    scenario.expect.clear();
    scenario.timeline.retain(|step| step.get_ref().settle_within.is_none());
    scenario.settle.within = scenario.settle.within.max(SETTLE_WITHIN);
    if rng.random_bool(0.5) {
        let other = draw(rng.random(), &FaultKind::ALL);
        scenario.topology.network = other.topology.network;
        scenario.topology.link = other.topology.link;
        scenario.workload = other.workload;
    }
    stretch_times(&mut scenario, &mut rng);
    scenario
}

/// Stretches each fault, and each gap between two steps. The steps keep their order, and so the hosts their numbers.
fn stretch_times(scenario: &mut Scenario, rng: &mut Xoshiro256PlusPlus) {
    let most: f64 = *[1.1, 1.5, 3.0].choose(rng).expect("there are factors");
    let mut stretch = |span: Duration| {
        let factor = if rng.random_bool(0.5) { rng.random_range(1.0..most) } else { 1.0 / rng.random_range(1.0..most) };
        Duration::from_micros(span.mul_f64(factor).as_micros().max(1) as u64)
    };
    scenario.timeline.sort_by_key(|step| step.get_ref().at);
    let mut original_at = Duration::ZERO;
    let mut at = Duration::ZERO;
    for step in scenario.timeline.iter_mut().map(toml::Spanned::get_mut) {
        at += stretch(step.at.0 - original_at);
        original_at = step.at.0;
        step.at = Span(at);
        step.lasts = step.lasts.map(|lasts| Span(stretch(lasts.0)));
    }
    scenario.lasts = Span(at + stretch(scenario.lasts.0 - original_at));
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn variations_are_well_formed_and_all_differ() {
        let texts: BTreeSet<_> = (0..100).map(|seed| draw_varied(seed).to_toml()).collect();
        assert_eq!(texts.len(), 100);
        for text in texts {
            Scenario::parse(&text, "varied").unwrap_or_else(|error| panic!("{error}\n{text}"));
        }
    }
}
