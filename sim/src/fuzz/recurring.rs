//! Random faults that recur: pauses of processes, and cuts that move or come and go.

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

use super::FaultKind;
use crate::scenario::hosts::HostSelector;
use crate::scenario::timeline::{CutDirection, Step};
use crate::scenario::units::Span;

/// Share of the random scenarios with a kind of fault that also get its recurring form.
const RECURRING_SHARE: f64 = 0.4;

/// The recurring faults of a scenario with these kinds.
pub(super) fn steps(kinds: &[FaultKind], secs: u64, nodes: usize, rng: &mut Xoshiro256PlusPlus) -> Vec<Step> {
    let mut steps = Vec::new();
    for kind in kinds {
        if !rng.random_bool(RECURRING_SHARE) {
            continue;
        }
        let at_ms = rng.random_range(0..secs * 500);
        match kind {
            FaultKind::Pauses => steps.push(process_pauses(at_ms, nodes, rng)),
            FaultKind::Cut => steps.extend(cuts(at_ms, nodes, rng)),
            FaultKind::Apart => steps.extend(cuts(at_ms, nodes, rng).into_iter().flat_map(both_ways)),
            _ => {}
        }
    }
    steps.retain(|step| step.at <= Span::from_secs(secs));
    steps
}

/// The same process, or random ones, stand still again and again. Some pauses are within the grace, and some beyond it.
fn process_pauses(at_ms: u64, nodes: usize, rng: &mut Xoshiro256PlusPlus) -> Step {
    let paused = if rng.random_bool(0.5) {
        HostSelector::of(&[rng.random_range(0..nodes)])
    } else {
        hosts(format!("any {}", rng.random_range(1..=nodes / 4)))
    };
    let lasts_ms = if rng.random_bool(0.5) { rng.random_range(100..1_000) } else { rng.random_range(1_000..8_000) };
    Step {
        at: Span::from_millis(at_ms),
        lasts: Some(Span::from_millis(lasts_ms)),
        every: Some(Span::from_millis(lasts_ms + rng.random_range(200..10_000))),
        times: Some(rng.random_range(1..12)),
        stop: Some(paused),
        ..Step::default()
    }
}

/// A one-way cut from a third of the hosts to the next third. It moves on in each turn, or returns to the same place.
fn cuts(at_ms: u64, nodes: usize, rng: &mut Xoshiro256PlusPlus) -> Vec<Step> {
    let places = if rng.random_bool(0.5) { 3 } else { 1 };
    let lasts_ms = rng.random_range(500..9_000);
    let turn_ms = lasts_ms + rng.random_range(200..5_000);
    let times = Some(rng.random_range(2..6));
    let size = nodes as u64 / 3;
    let third = |place: u64| hosts(format!("{}-{}", place * size, (place + 1) * size - 1));
    let step = |place: u64| Step {
        at: Span::from_millis(at_ms + place * turn_ms),
        lasts: Some(Span::from_millis(lasts_ms)),
        every: Some(Span::from_millis(places * turn_ms)),
        times,
        cut: Some(CutDirection { from: third(place), to: third((place + 1) % 3) }),
        ..Step::default()
    };
    (0..places).map(step).collect()
}

fn both_ways(step: Step) -> [Step; 2] {
    let cut = step.cut.clone().map(|CutDirection { from, to }| CutDirection { from: to, to: from });
    [step.clone(), Step { cut, ..step }]
}

fn hosts(text: String) -> HostSelector {
    text.try_into().expect("these choices are well formed")
}
