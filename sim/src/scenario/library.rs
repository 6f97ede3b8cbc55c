//! The scenarios that come with the simulator, by name. Each file in `scenarios/` begins with a description.

use std::path::Path;
use std::time::Duration;

use crate::scenario::{Expect, ModeName, Scenario, ScenarioError, about, first_sentence};
use crate::text_file;
use tidings_core::spelling::nearest_within;

/// Maximum number of members of a short scenario, which takes about a second to run. The next two constants limit its
/// duration, and the instances that a member registers at a time.
const SHORT_NODES: usize = 60;
const SHORT_LASTS: Duration = Duration::from_secs(150);
const SHORT_REGISTERED: usize = 100;

/// Every scenario of the library: its name and its text.
pub const LIBRARY: &[(&str, &str)] = &[
    ("address-returns", include_str!("../../scenarios/address-returns.toml")),
    ("address-reused", include_str!("../../scenarios/address-reused.toml")),
    ("all-frozen", include_str!("../../scenarios/all-frozen.toml")),
    ("all-restart", include_str!("../../scenarios/all-restart.toml")),
    ("all-restart-nothing", include_str!("../../scenarios/all-restart-nothing.toml")),
    ("any-link-cut", include_str!("../../scenarios/any-link-cut.toml")),
    ("blinking-link", include_str!("../../scenarios/blinking-link.toml")),
    ("blocked-nodes", include_str!("../../scenarios/blocked-nodes.toml")),
    ("bursty-mobile", include_str!("../../scenarios/bursty-mobile.toml")),
    ("busy-fleet-long-pauses", include_str!("../../scenarios/busy-fleet-long-pauses.toml")),
    ("canary", include_str!("../../scenarios/canary.toml")),
    ("churn", include_str!("../../scenarios/churn.toml")),
    ("clock-steps", include_str!("../../scenarios/clock-steps.toml")),
    ("clocks-wrong", include_str!("../../scenarios/clocks-wrong.toml")),
    ("cold-start-2000", include_str!("../../scenarios/cold-start-2000.toml")),
    ("cold-start-split", include_str!("../../scenarios/cold-start-split.toml")),
    ("common-stall", include_str!("../../scenarios/common-stall.toml")),
    ("crashes", include_str!("../../scenarios/crashes.toml")),
    ("cut-while-joining", include_str!("../../scenarios/cut-while-joining.toml")),
    ("day-long-partition", include_str!("../../scenarios/day-long-partition.toml")),
    ("dead-deaf-lossy", include_str!("../../scenarios/dead-deaf-lossy.toml")),
    ("deaf-pair", include_str!("../../scenarios/deaf-pair.toml")),
    ("disk-full", include_str!("../../scenarios/disk-full.toml")),
    ("down-before-up", include_str!("../../scenarios/down-before-up.toml")),
    ("drains", include_str!("../../scenarios/drains.toml")),
    ("duplicate-and-reorder", include_str!("../../scenarios/duplicate-and-reorder.toml")),
    ("flapping-link", include_str!("../../scenarios/flapping-link.toml")),
    ("flapping-one-way", include_str!("../../scenarios/flapping-one-way.toml")),
    ("flapping-slowly", include_str!("../../scenarios/flapping-slowly.toml")),
    ("flip-flop", include_str!("../../scenarios/flip-flop.toml")),
    ("freeze", include_str!("../../scenarios/freeze.toml")),
    ("frozen-a-little-longer", include_str!("../../scenarios/frozen-a-little-longer.toml")),
    ("frozen-for-long", include_str!("../../scenarios/frozen-for-long.toml")),
    ("ghosts-after-redeploy", include_str!("../../scenarios/ghosts-after-redeploy.toml")),
    ("half-split", include_str!("../../scenarios/half-split.toml")),
    ("halves-serve", include_str!("../../scenarios/halves-serve.toml")),
    ("heavy-loss", include_str!("../../scenarios/heavy-loss.toml")),
    ("isolated-and-returned", include_str!("../../scenarios/isolated-and-returned.toml")),
    ("isolated-and-returned-foca", include_str!("../../scenarios/isolated-and-returned-foca.toml")),
    ("isolated-traffic", include_str!("../../scenarios/isolated-traffic.toml")),
    ("join-before-down", include_str!("../../scenarios/join-before-down.toml")),
    ("killed-half", include_str!("../../scenarios/killed-half.toml")),
    ("killed-processes", include_str!("../../scenarios/killed-processes.toml")),
    ("killed-three-of-ten", include_str!("../../scenarios/killed-three-of-ten.toml")),
    ("killed-two-of-four", include_str!("../../scenarios/killed-two-of-four.toml")),
    ("kills-among-pauses", include_str!("../../scenarios/kills-among-pauses.toml")),
    ("large-records", include_str!("../../scenarios/large-records.toml")),
    ("last-member", include_str!("../../scenarios/last-member.toml")),
    ("late-reports", include_str!("../../scenarios/late-reports.toml")),
    ("latency-step", include_str!("../../scenarios/latency-step.toml")),
    ("latency-step-of-one", include_str!("../../scenarios/latency-step-of-one.toml")),
    ("leave-and-join", include_str!("../../scenarios/leave-and-join.toml")),
    ("liar", include_str!("../../scenarios/liar.toml")),
    ("liar-in-a-split", include_str!("../../scenarios/liar-in-a-split.toml")),
    ("liar-on-slow-links", include_str!("../../scenarios/liar-on-slow-links.toml")),
    ("long-stalls", include_str!("../../scenarios/long-stalls.toml")),
    ("loss-at-many-signed", include_str!("../../scenarios/loss-at-many-signed.toml")),
    ("loss-eases", include_str!("../../scenarios/loss-eases.toml")),
    ("loss-eases-signed", include_str!("../../scenarios/loss-eases-signed.toml")),
    ("loss-then-refusals", include_str!("../../scenarios/loss-then-refusals.toml")),
    ("lossy-one-percent", include_str!("../../scenarios/lossy-one-percent.toml")),
    ("mass-drop", include_str!("../../scenarios/mass-drop.toml")),
    ("mass-registration", include_str!("../../scenarios/mass-registration.toml")),
    ("mass-registration-split", include_str!("../../scenarios/mass-registration-split.toml")),
    ("messages", include_str!("../../scenarios/messages.toml")),
    ("moving-cut", include_str!("../../scenarios/moving-cut.toml")),
    ("moving-cut-both-ways", include_str!("../../scenarios/moving-cut-both-ways.toml")),
    ("mute-member", include_str!("../../scenarios/mute-member.toml")),
    ("one-link-cut", include_str!("../../scenarios/one-link-cut.toml")),
    ("one-link-cut-one-way", include_str!("../../scenarios/one-link-cut-one-way.toml")),
    ("one-way-cut", include_str!("../../scenarios/one-way-cut.toml")),
    ("one-way-cut-again", include_str!("../../scenarios/one-way-cut-again.toml")),
    ("one-way-cut-lossy", include_str!("../../scenarios/one-way-cut-lossy.toml")),
    ("pause-allowed", include_str!("../../scenarios/pause-allowed.toml")),
    ("pause-and-split", include_str!("../../scenarios/pause-and-split.toml")),
    ("pause-while-two-are-out", include_str!("../../scenarios/pause-while-two-are-out.toml")),
    ("pauses-learned", include_str!("../../scenarios/pauses-learned.toml")),
    ("pauses-together", include_str!("../../scenarios/pauses-together.toml")),
    ("quiet", include_str!("../../scenarios/quiet.toml")),
    ("rack-fails", include_str!("../../scenarios/rack-fails.toml")),
    ("rack-of-two-twice", include_str!("../../scenarios/rack-of-two-twice.toml")),
    ("random-cuts", include_str!("../../scenarios/random-cuts.toml")),
    ("refused-for-a-moment", include_str!("../../scenarios/refused-for-a-moment.toml")),
    ("region-loss", include_str!("../../scenarios/region-loss.toml")),
    ("region-split", include_str!("../../scenarios/region-split.toml")),
    ("regions", include_str!("../../scenarios/regions.toml")),
    ("regions-cut", include_str!("../../scenarios/regions-cut.toml")),
    ("regions-cut-off-gateway", include_str!("../../scenarios/regions-cut-off-gateway.toml")),
    ("regions-dead-gateway", include_str!("../../scenarios/regions-dead-gateway.toml")),
    ("regions-failover", include_str!("../../scenarios/regions-failover.toml")),
    ("regions-lossy", include_str!("../../scenarios/regions-lossy.toml")),
    ("regions-one-lost", include_str!("../../scenarios/regions-one-lost.toml")),
    ("regions-unfit-gateway", include_str!("../../scenarios/regions-unfit-gateway.toml")),
    ("rejected-for-long", include_str!("../../scenarios/rejected-for-long.toml")),
    ("replaced-at-once", include_str!("../../scenarios/replaced-at-once.toml")),
    ("restart-storm", include_str!("../../scenarios/restart-storm.toml")),
    ("returns-after-member-tombstones", include_str!("../../scenarios/returns-after-member-tombstones.toml")),
    ("returns-after-tombstones", include_str!("../../scenarios/returns-after-tombstones.toml")),
    ("returns-when-all-is-forgotten", include_str!("../../scenarios/returns-when-all-is-forgotten.toml")),
    ("rolling-restart", include_str!("../../scenarios/rolling-restart.toml")),
    ("scale-to-zero", include_str!("../../scenarios/scale-to-zero.toml")),
    ("seed-restart-slow-members", include_str!("../../scenarios/seed-restart-slow-members.toml")),
    ("seed-restarts", include_str!("../../scenarios/seed-restarts.toml")),
    ("seeds-dead", include_str!("../../scenarios/seeds-dead.toml")),
    ("seeds-restart", include_str!("../../scenarios/seeds-restart.toml")),
    ("semi-detached", include_str!("../../scenarios/semi-detached.toml")),
    ("short-lived", include_str!("../../scenarios/short-lived.toml")),
    ("short-pauses", include_str!("../../scenarios/short-pauses.toml")),
    ("short-split", include_str!("../../scenarios/short-split.toml")),
    ("single-crash", include_str!("../../scenarios/single-crash.toml")),
    ("slow-in-turn", include_str!("../../scenarios/slow-in-turn.toml")),
    ("slow-nodes", include_str!("../../scenarios/slow-nodes.toml")),
    ("slow-then-dead", include_str!("../../scenarios/slow-then-dead.toml")),
    ("slow-waves", include_str!("../../scenarios/slow-waves.toml")),
    ("slow-waves-high", include_str!("../../scenarios/slow-waves-high.toml")),
    ("slow-waves-then-dead", include_str!("../../scenarios/slow-waves-then-dead.toml")),
    ("small-side", include_str!("../../scenarios/small-side.toml")),
    ("sole-instance-blinks", include_str!("../../scenarios/sole-instance-blinks.toml")),
    ("sole-instance-pauses", include_str!("../../scenarios/sole-instance-pauses.toml")),
    ("split-after-two-silences", include_str!("../../scenarios/split-after-two-silences.toml")),
    ("split-again", include_str!("../../scenarios/split-again.toml")),
    ("split-anew", include_str!("../../scenarios/split-anew.toml")),
    ("start-on-a-busy-machine", include_str!("../../scenarios/start-on-a-busy-machine.toml")),
    ("start-up-split", include_str!("../../scenarios/start-up-split.toml")),
    ("steady-changes", include_str!("../../scenarios/steady-changes.toml")),
    ("steady-changes-fast", include_str!("../../scenarios/steady-changes-fast.toml")),
    ("steady-changes-past-crashes", include_str!("../../scenarios/steady-changes-past-crashes.toml")),
    ("steady-loss", include_str!("../../scenarios/steady-loss.toml")),
    ("stopped-briefly", include_str!("../../scenarios/stopped-briefly.toml")),
    ("stopped-for-long", include_str!("../../scenarios/stopped-for-long.toml")),
    ("sudden-loss", include_str!("../../scenarios/sudden-loss.toml")),
    ("ten-crashes-of-1000", include_str!("../../scenarios/ten-crashes-of-1000.toml")),
    ("third-lossy", include_str!("../../scenarios/third-lossy.toml")),
    ("thirds-apart", include_str!("../../scenarios/thirds-apart.toml")),
    ("three-left", include_str!("../../scenarios/three-left.toml")),
    ("three-of-five-frozen", include_str!("../../scenarios/three-of-five-frozen.toml")),
    ("three-two-split", include_str!("../../scenarios/three-two-split.toml")),
    ("three-way-split", include_str!("../../scenarios/three-way-split.toml")),
    ("throttled", include_str!("../../scenarios/throttled.toml")),
    ("throttled-after-deaths", include_str!("../../scenarios/throttled-after-deaths.toml")),
    ("throttled-observers", include_str!("../../scenarios/throttled-observers.toml")),
    ("two-members", include_str!("../../scenarios/two-members.toml")),
    ("two-of-seven", include_str!("../../scenarios/two-of-seven.toml")),
    ("two-pauses", include_str!("../../scenarios/two-pauses.toml")),
    ("upgrade-and-back", include_str!("../../scenarios/upgrade-and-back.toml")),
    ("whole-service-pauses", include_str!("../../scenarios/whole-service-pauses.toml")),
    ("zones-apart", include_str!("../../scenarios/zones-apart.toml")),
    ("zones-apart-long", include_str!("../../scenarios/zones-apart-long.toml")),
    ("zones-cut", include_str!("../../scenarios/zones-cut.toml")),
    ("zones-cut-briefly", include_str!("../../scenarios/zones-cut-briefly.toml")),
];

/// The text of a scenario of the library.
pub fn text(name: &str) -> Option<&'static str> {
    LIBRARY.iter().find(|(other, _)| *other == name).map(|(_, text)| *text)
}

/// The text of a scenario of the library, or else of the file with this name.
///
/// # Errors
/// If there is neither a scenario nor a readable file with this name.
pub fn read(name: &str) -> Result<String, String> {
    if let Some(text) = text(name) {
        return Ok(text.to_owned());
    }
    if Path::new(name).try_exists().unwrap_or(true) {
        return text_file::read(name);
    }
    Err(match nearest_within(name.len() / 3, name, LIBRARY.iter().map(|(other, _)| *other)) {
        Some(meant) => format!("there is no scenario or file {name}; did you mean {meant}?"),
        None => format!("there is no scenario or file {name}; `tidings-sim list` shows the library"),
    })
}

/// Whether `text` is a scenario of the library, unchanged.
pub fn contains(text: &str) -> bool {
    LIBRARY.iter().any(|(_, own)| *own == text)
}

/// The scenario as a test of tidings: it also fails if one of its faults has no effect, because that fault tests
/// nothing. In a user's scenario a harmless fault is a result.
pub fn as_test(mut scenario: Scenario) -> Scenario {
    scenario.expect.push(Expect { figure: "faults_without_effect".to_owned(), at_most: Some(0.0), at_least: None });
    scenario
}

/// Parses a scenario of the library.
///
/// # Errors
/// The error says what is wrong with the file of the scenario, or that there is no scenario with this name.
pub fn scenario(name: &str) -> Result<Scenario, ScenarioError> {
    let text = text(name).ok_or_else(|| ScenarioError {
        origin: name.to_owned(),
        line: 0,
        what: "there is no such scenario; `tidings-sim list` shows all".to_owned(),
    })?;
    Scenario::parse(text, name)
}

/// Limits that show what one mechanism of the detector gains at the default settings. Slower settings exceed them and
/// are still right, so they do not bind `tune`. Each is a scenario and a metric.
const FOR_DEFAULT_SETTINGS: &[(&str, &str)] = &[
    ("half-split", "renewals"),
    ("isolated-and-returned", "partition_node_s"),
    ("liar", "wrong_view_node_s"),
    ("one-way-cut-again", "false_downs"),
    ("slow-nodes", "avoided_pairs"),
    ("small-side", "avoided_all_ms"),
    ("small-side", "detect_last_max_ms"),
];

/// Scenarios that show what one mechanism of the protocol does. They say nothing about other settings than their own.
const FOR_ONE_MECHANISM: &[&str] = &[
    "address-returns",
    "all-frozen",
    "any-link-cut",
    "cut-while-joining",
    "frozen-a-little-longer",
    "isolated-traffic",
    "join-before-down",
    "loss-at-many-signed",
    "loss-eases-signed",
    "mute-member",
    "seed-restart-slow-members",
    "slow-in-turn",
    "split-anew",
    "three-left",
    "zones-cut",
    "zones-cut-briefly",
];

/// The short scenarios of the library. They must pass with the settings that `tidings-sim tune` recommends. Their
/// limits on traffic are removed, because the user of `tune` sets the budget.
pub fn short() -> Vec<(&'static str, Scenario)> {
    let names = LIBRARY.iter().map(|(name, _)| *name).filter(|name| !FOR_ONE_MECHANISM.contains(name));
    let all = names.map(|name| (name, scenario(name).expect("a test reads the whole library")));
    let registered = |scenario: &Scenario| {
        let counts = scenario.timeline.iter().filter_map(|step| Some(step.get_ref().register.as_ref()?.count));
        counts.max().unwrap_or(0)
    };
    let is_short = |scenario: &Scenario| {
        scenario.topology.nodes <= SHORT_NODES
            && scenario.lasts.0 <= SHORT_LASTS
            && registered(scenario) <= SHORT_REGISTERED
            && scenario.mode == ModeName::Tidings
            && scenario.regions.is_none()
            && scenario.known_to_fail.is_none()
    };
    let mut short: Vec<_> = all.filter(|(_, scenario)| is_short(scenario)).collect();
    for (name, scenario) in &mut short {
        let binds_tune = |figure: &str| !figure.contains("_per_s_") && !FOR_DEFAULT_SETTINGS.contains(&(name, figure));
        scenario.expect.retain(|expect| binds_tune(&expect.figure));
    }
    short
}

/// Width of a terminal.
const COLUMNS: usize = 80;

/// The library for a terminal: one line for each scenario, with as much of its first sentence as fits.
pub fn listing() -> String {
    let line = |(name, text): &(&str, &str)| {
        let is_known = scenario(name).is_ok_and(|scenario| scenario.known_to_fail.is_some());
        let head = format!("{name:<21}  {}", if is_known { "(known to fail) " } else { "" });
        let lines = wrap(first_sentence(&about(text)), COLUMNS - head.len() - 1);
        format!("{head}{}{}\n", lines[0], if lines.len() > 1 { "…" } else { "" })
    };
    LIBRARY.iter().map(line).collect::<String>() + "\n`tidings-sim list NAME` shows the whole scenario.\n"
}

/// A scenario file for a terminal, with its description wrapped. The text is still a valid scenario file.
///
/// # Errors
/// As for [`read`].
pub fn details(name: &str) -> Result<String, String> {
    let text = read(name)?;
    let comment = wrap(&about(&text), COLUMNS - "# ".len()).join("\n# ");
    let rest: Vec<&str> = text.lines().skip_while(|line| line.starts_with('#')).collect();
    Ok(format!("# {comment}\n{}\n", rest.join("\n")))
}

/// Breaks a text between words. Returns at least one line.
pub(crate) fn wrap(text: &str, columns: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < columns => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;

    use super::*;

    #[test]
    fn an_unknown_scenario_is_an_error_with_its_name() {
        assert!(read("no-such-thing").is_err_and(|what| what.contains("no-such-thing")));
    }

    #[test]
    fn every_file_is_in_the_library_and_says_what_a_reader_should_see() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
        let files: BTreeSet<String> = fs::read_dir(dir)
            .expect("the directory is there")
            .map(|entry| entry.expect("entries can be read").file_name().to_string_lossy().into_owned())
            .collect();
        let listed: BTreeSet<String> = LIBRARY.iter().map(|(name, _)| format!("{name}.toml")).collect();
        assert_eq!(files, listed);
        for (name, text) in LIBRARY {
            scenario(name).unwrap_or_else(|error| panic!("{error}"));
            assert!(about(text).contains("You should see"), "{name} does not say what a reader should see");
        }
    }
}
