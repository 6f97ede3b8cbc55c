//! Random scenarios whose members begin with a random past. They reach states of the detector that would take a rare
//! history of faults.

use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use toml::Spanned;

use super::{FaultKind, draw_overlapping};
use crate::scenario::Scenario;
use crate::scenario::hosts::HostSelector;
use crate::scenario::timeline::Step;
use crate::scenario::units::Span;

/// Scrambles the detectors of a small cluster. Then up to all but two members die at once, or faults overlap.
pub fn draw_scrambled(seed: u64, without: &[FaultKind]) -> Scenario {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed ^ 0x7363_7261_6d62_6c65);
    let has_only_deaths = rng.random_bool(0.5) && !without.contains(&FaultKind::Death);
    let mut scenario = draw_overlapping(rng.random(), if has_only_deaths { &FaultKind::ALL } else { without });
    // The timeline must wait until the members know each other.
    scenario.topology.join_within = Span::from_secs(60);
    let mut steps = Vec::new();
    if has_only_deaths {
        let nodes = rng.random_range(3..=8);
        scenario.topology.nodes = nodes;
        scenario.lasts = Span::from_secs(1);
        steps.extend((rng.random_range(2..nodes)..nodes).map(|host| death(host, &mut rng)));
        steps.sort_by_key(|step| step.at);
    }
    let all = HostSelector::of(&Vec::from_iter(0..scenario.topology.nodes));
    steps.insert(0, Step { scramble: Some(all), ..Step::default() });
    scenario.timeline.splice(..0, steps.into_iter().map(|step| Spanned::new(0..0, step)));
    scenario
}

fn death(host: usize, rng: &mut Xoshiro256PlusPlus) -> Step {
    let host = Some(HostSelector::of(&[host]));
    let step = Step { at: Span(Duration::from_millis(rng.random_range(0..1_000))), ..Step::default() };
    if rng.random_bool(0.3) { Step { kill: host, ..step } } else { Step { crash: host, ..step } }
}
