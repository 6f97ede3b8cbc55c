//! Turns measured round trips and lost probes into the network of a scenario.

use tidings_agent_runtime::v2::{MeasurementJson, ProbedMemberJson};

use super::text::{ScenarioText, percent, quoted, span};
use super::total;
use crate::output::table;
use tidings_core::node::MEASURE_FOR_MAX;

/// The simulator adds a log-normal time to each half of `rtt`, with a sigma of 0.5 and a median of `jitter` times that
/// half. A round trip then exceeds `rtt` by this multiple of `rtt` times `jitter` on average: e^(0.5² / 2).
const MEAN_PER_JITTER: f64 = 1.133;

/// The mean deviation of these round trips, as the same multiple. `sim/tests/simulator/measured.rs` checks both
/// numbers.
const DEVIATION_PER_JITTER: f64 = 0.325;

/// The largest `jitter` of a scenario.
const JITTER_MAX: f64 = 1.0;

/// 95 % of a normal distribution lie within this many standard deviations.
const Z_95: f64 = 1.96;

/// So many lost probes give the loss to within 20 %, with a confidence of 95 %: (1.96 / 0.2)², rounded.
const LOSSES_NEEDED: f64 = 100.0;

pub(super) fn write_round_trips(text: &mut ScenarioText, measured: &MeasurementJson) {
    let means: Vec<_> = measured.zones.iter().map(|zone| mean_rtt_us(measured, &zone.zone)).collect();
    if means.iter().all(Option::is_none) {
        return text.comment(
            "UNKNOWN: the round trips, because no other member answered. The simulator takes those of a data centre. \
             Run the command again when the agent reaches other members.",
        );
    }
    write_samples(text, measured);
    let jitter = jitter(measured);
    text.comment(&format!(
        "The simulator adds jitter to `rtt`, so `rtt` is {} of each mean. The simulated round trips then have the \
         measured means, and {}.",
        percent(1.0 / (1.0 + MEAN_PER_JITTER * jitter)),
        if jitter < JITTER_MAX { "vary as much" } else { "vary less, because `jitter` is at its limit" },
    ));
    text.line(&format!("jitter = \"{}\"", percent(jitter)));
    write_matrix(text, measured, &means, jitter);
}

/// The mean round trip from the agent to the members of a zone; `None` if none of them answered.
fn mean_rtt_us(measured: &MeasurementJson, zone: &str) -> Option<f64> {
    let answers = |member: &ProbedMemberJson| if member.zone == zone { member.timely as f64 } else { 0.0 };
    let all = total(measured, answers);
    (all > 0.0).then(|| total(measured, |member| answers(member) * member.rtt_us.unwrap_or_default() as f64) / all)
}

fn write_samples(text: &mut ScenarioText, measured: &MeasurementJson) {
    text.comment(&format!("Mean round trips from this agent, over {}:", span(measured.duration_ms as f64 * 1e3)));
    for zone in measured.zones.iter().map(|zone| &zone.zone) {
        let Some(mean) = mean_rtt_us(measured, zone) else { continue };
        let members = measured.probed.iter().filter(|member| member.zone == *zone && member.timely > 0);
        let answers = table::count(members.clone().map(|member| member.timely as f64).sum::<f64>(), "answer");
        let members = table::count(members.count(), "member");
        text.line(&format!("#   to {}: {} ({answers} of {members})", quoted(zone), span(mean)));
    }
    let silent = measured.probed.iter().filter(|member| member.timely == 0).count();
    if silent > 0 {
        let silent = table::count(silent, "member");
        text.comment(&format!("{silent} answered no probe, which is not counted as loss. See `tidings doctor`."));
    }
}

/// The `jitter` with which simulated round trips deviate from their mean as much as the measured ones. One value holds
/// for all links, so the long ones decide: timeouts depend on them.
fn jitter(measured: &MeasurementJson) -> f64 {
    let rtts = total(measured, |member| member.timely as f64 * member.rtt_us.unwrap_or_default() as f64).max(1.0);
    let deviation =
        total(measured, |member| member.timely as f64 * member.deviation_us.unwrap_or_default() as f64) / rtts;
    let room = DEVIATION_PER_JITTER - MEAN_PER_JITTER * deviation;
    if deviation < room * JITTER_MAX { deviation / room } else { JITTER_MAX }
}

/// Writes `rtt`. `means` has the round trips from the first zone, the agent's, to each zone.
fn write_matrix(text: &mut ScenarioText, measured: &MeasurementJson, means: &[Option<f64>], jitter: f64) {
    let known = |from: usize, to: usize| if from.min(to) == 0 { means[from.max(to)] } else { None };
    let shortest = means.iter().flatten().copied().fold(f64::INFINITY, f64::min);
    let longest = means.iter().flatten().copied().fold(0.0, f64::max);
    if means.len() > 1 {
        text.comment(
            "UNKNOWN: the round trips named beside the rows, because an agent can measure only its own links. The \
             simulator needs them all, so the shortest measured one stands in within a zone, and the longest between \
             zones. To replace them, run the command at an agent in the zone of the row.",
        );
    }
    text.line("rtt = [");
    for (from, zone) in measured.zones.iter().enumerate() {
        let cell = |to: usize| {
            let mean = known(from, to).unwrap_or(if from == to { shortest } else { longest });
            format!("\"{}\"", span(mean / (1.0 + MEAN_PER_JITTER * jitter)))
        };
        let cells: Vec<_> = (0..means.len()).map(cell).collect();
        let unknown = (0..means.len()).filter(|to| known(from, *to).is_none());
        let unknown: Vec<_> = unknown.map(|to| quoted(&measured.zones[to].zone)).collect();
        let mark = if unknown.is_empty() { String::new() } else { format!("; UNKNOWN: to {}", unknown.join(", ")) };
        text.line(&format!("    [{}], # from {}{mark}", cells.join(", "), quoted(&zone.zone)));
    }
    text.line("]");
}

pub(super) fn write_loss(text: &mut ScenarioText, measured: &MeasurementJson) {
    let (probes, lost) = (total(measured, |member| member.probes as f64), total(measured, |member| member.lost as f64));
    if probes == 0.0 {
        return text.comment(
            "UNKNOWN: the loss, because no other member answered. The simulator loses nothing. Run the command again \
             when the agent reaches other members.",
        );
    }
    let [low, high] = wilson_interval(lost, probes).map(|share| percent(one_way(share)));
    text.comment(&format!(
        "{lost} of {} got no answer. A probe travels both ways, and `loss` is for one: it lies between {low} and \
         {high}, with a confidence of 95%. The simulator gives all links the loss of this agent's links.",
        table::count(probes, "probe"),
    ));
    let worst = measured.probed.iter().max_by_key(|member| member.lost);
    if let Some(ProbedMemberJson { member, lost: its_lost, probes, .. }) = worst.filter(|_| lost > 0.0) {
        text.comment(&format!("The link to {} lost the most: {its_lost} of {probes}.", quoted(member)));
    }
    if lost < LOSSES_NEEDED {
        let needed_s = (measured.duration_ms as f64 / 1e3 * LOSSES_NEEDED / lost).ceil();
        let needed_s = needed_s.min(MEASURE_FOR_MAX.as_secs_f64());
        if needed_s * 1e3 > measured.duration_ms as f64 {
            text.comment(&format!("For a closer figure, measure longer: `tidings scenario --for {needed_s}s`."));
        }
    }
    text.line(&format!("link = {{ loss = \"{}\" }}", percent(one_way(lost / probes))));
}

/// The loss in each direction at which this share of round trips fails.
fn one_way(round_trip_loss: f64) -> f64 {
    1.0 - (1.0 - round_trip_loss.clamp(0.0, 1.0)).sqrt()
}

/// The 95 % confidence interval of a share (Wilson 1927). It holds for few losses too, and for none.
fn wilson_interval(lost: f64, probes: f64) -> [f64; 2] {
    let square = Z_95 * Z_95;
    let spread = Z_95 * (lost * (probes - lost) / probes + square / 4.0).sqrt();
    [-spread, spread].map(|off| (lost + square / 2.0 + off) / (probes + square))
}
