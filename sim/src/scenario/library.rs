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

/// Every scenario of the library: its name and its text. The build script lists them.
pub const LIBRARY: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/library.rs"));

/// Every scenario of the library, parsed, with its name.
pub fn all() -> impl Iterator<Item = (&'static str, Scenario)> {
    LIBRARY.iter().map(|(name, text)| (*name, Scenario::parse(text, name).expect("a test reads the whole library")))
}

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
    scenario.expect.push(Expect::at_most("faults_without_effect", 0.0));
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
const FOR_DEFAULT_SETTINGS: &[(&str, &str)] = &[("half-split", "renewals"), ("one-way-cut-again", "false_downs")];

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
    "repeated-crashes",
    "seed-restart-slow-members",
    "slow-in-turn",
    "split-anew",
    "three-left",
    "zones-cut",
    "zones-cut-briefly",
];

/// The short scenarios of the library. They must pass with the settings that `tidings-sim tune` recommends.
pub fn short() -> Vec<(&'static str, Scenario)> {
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
    let mut short: Vec<_> =
        all().filter(|(name, scenario)| is_short(scenario) && !FOR_ONE_MECHANISM.contains(name)).collect();
    for (name, scenario) in &mut short {
        scenario.expect.retain(|expect| !FOR_DEFAULT_SETTINGS.contains(&(name, &expect.figure)));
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
    use super::*;

    #[test]
    fn an_unknown_scenario_is_an_error_with_its_name() {
        assert!(read("no-such-thing").is_err_and(|what| what.contains("no-such-thing")));
    }

    #[test]
    fn every_scenario_is_valid_and_says_what_a_reader_should_see() {
        for (name, text) in LIBRARY {
            scenario(name).unwrap_or_else(|error| panic!("{error}"));
            assert!(about(text).contains("You should see"), "{name} does not say what a reader should see");
        }
    }
}
