//! What an answer costs beside the settings in use, and what it assumes.

use super::advice::{AdviceRow, TuneAdvice};
use super::small_cluster::smaller;
use super::wishes::Wish;
use super::world::PauseKind;
use crate::scenario::Scenario;

impl TuneAdvice {
    /// The price of the settings that the search found, against the settings in use.
    pub(super) fn price(&self, row: &AdviceRow) -> Option<String> {
        let is_found = row.is_withheld || (row.is_answer && !row.is_in_use);
        let in_use = self.candidates.iter().find(|other| other.is_in_use && is_found)?;
        let calls = ("failed calls", Some(row.failed_calls()).zip(Some(in_use.failed_calls())));
        let both =
            |wish: Wish, of: fn(&AdviceRow) -> Option<f64>| Some((wish.written(of(row)?), wish.written(of(in_use)?)));
        let hang = |row: &AdviceRow| match row.figures.hang_mean_ms {
            Some(mean_ms) => Wish::Detection.written(mean_ms),
            None => "an unknown time".to_owned(),
        };
        let changes = [
            ("a silent host is known after", both(Wish::Detection, |row| row.figures.detect_mean_ms)),
            ("a hung process is known after", Some((hang(row), hang(in_use)))),
            ("traffic", both(Wish::Traffic, |row| Some(row.figures.seen(Wish::Traffic)))),
            calls,
        ];
        let line = |(what, values): (&str, Option<(String, String)>)| {
            values.map(|(new, old)| format!("\n  {what} {new}, against {old}"))
        };
        let head = match row.is_withheld {
            true => format!("Not offered: {}. Against the settings in use:", row.settings()),
            false => "The price, as means, against the settings in use:".to_owned(),
        };
        Some(head + &changes.into_iter().filter_map(line).collect::<String>())
    }
}

/// What the answer takes for granted, in one sentence.
pub(super) fn assumptions(scenario: &Scenario) -> String {
    let network = scenario.network();
    let added = scenario.timeline.iter().filter_map(|step| step.get_ref().loss).map(|loss| loss.0);
    let loss = added.fold(network.base.loss.0, f64::max);
    let pauses = |kind: PauseKind, what, flag| match kind.lengths(scenario).max() {
        Some(longest) => {
            format!("{what} pause for up to {} ms, one at a time, and run in between", longest.as_millis())
        }
        None => format!("{what} never pause (name pauses with {flag})"),
    };
    let losses = if network.base.burst.is_some() { "loss in bursts" } else { "independent loss" };
    let scaled = smaller(scenario).map_or_default(|small| {
        format!(";\n  false reports grow with the members (they are counted among {})", small.topology.nodes)
    });
    format!(
        "Assumed: {} members, round trips of up to {:.1} ms, and {} % {losses};\n  {};\n  {}{scaled}.",
        scenario.topology.nodes,
        super::advice::longest_round_trip(&network).as_secs_f64() * 1e3,
        (loss * 1e6).round() / 1e4,
        pauses(PauseKind::Machine, "machines", "--pauses"),
        pauses(PauseKind::Process, "processes alone", "--process-pauses"),
    )
}
