//! Scenario files: their format, and the checks that a file is valid. Errors name the line.
//!
//! A scenario is a TOML file. `docs/reference/scenarios.md` describes every key, with its limit and an example of each
//! fault. [`timeline::Step`] has everything that can happen in the timeline.

mod checks;
pub(crate) mod document;
pub mod hosts;
pub mod library;
pub mod limits;
#[cfg(test)]
mod mechanisms;
pub(crate) mod settings;
pub mod timeline;
pub mod units;
pub mod warnings;
pub(crate) mod words;

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZero;

use serde::{Deserialize, Serialize};
use toml::Spanned;

use crate::scenario::hosts::HostSelector;
use crate::scenario::units::{Share, Size, Span};
use crate::world::foca_node::FocaSettings;
use crate::world::link::{LinkConfig, Network, Preset};
use crate::world::{HostSoftware, IdentitiesConfig, MessagingLoad, RegionsConfig};

pub use settings::TuningSpec;

/// A scenario file after parsing and validation.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The software that runs on the hosts.
    #[serde(default)]
    pub mode: ModeName,
    /// Duration of the timeline. All faults end with it.
    pub lasts: Span,
    /// Why the scenario is expected to fail. `None` if it should pass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_to_fail: Option<String>,
    /// Whether the scenario was generated at random. Then it is no error if a step is no longer possible.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "crate::scenario::words::boolean")]
    pub drawn: bool,
    /// The figures that the [baseline](crate::baseline) guards. Only scenarios of the library are compared with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baseline: Option<GuardedFigures>,
    /// The hosts, and the network between them.
    pub topology: Topology,
    /// The regions. `None` if all hosts form one cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) regions: Option<RegionsConfig>,
    /// The identities of the members, if they have any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) identities: Option<IdentitiesConfig>,
    /// The values, messages and queries that the programs send.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) messaging: Option<MessagingLoad>,
    /// Settings of tidings, for `mode = "tidings"`.
    #[serde(default)]
    pub tuning: TuningSpec,
    /// Settings of plain foca, for `mode = "foca"`.
    #[serde(default)]
    pub foca: FocaSettings,
    /// Named groups of hosts. Each group is chosen once, before the timeline begins.
    #[serde(default)]
    pub groups: BTreeMap<String, HostSelector>,
    /// What the programs do: register, change, withdraw and look up instances.
    #[serde(default)]
    pub workload: Workload,
    /// The steps of the timeline: faults and other actions, each with its time.
    #[serde(default)]
    pub timeline: Vec<Spanned<timeline::Step>>,
    /// How soon the cluster must converge after all faults have ended.
    #[serde(default)]
    pub settle: Settle,
    /// Limits for metrics.
    #[serde(default)]
    pub expect: Vec<Expect>,
}

/// The software that runs on the hosts, as named in scenario files.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ModeName {
    /// The tidings core.
    #[default]
    Tidings,
    /// Plain foca without tidings.
    Foca,
}

impl<'de> Deserialize<'de> for ModeName {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::scenario::words::word(deserializer, &[("tidings", Self::Tidings), ("foca", Self::Foca)])
    }
}

/// The hosts, and the network between them.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Topology {
    /// Number of hosts at the start.
    pub nodes: usize,
    /// Number of seed hosts. They are the first hosts, and all members join through them.
    #[serde(default = "one")]
    pub seeds: usize,
    /// The network preset, such as `lan`. Further fields replace parts of it.
    #[serde(default)]
    pub network: Preset,
    /// The hosts start at random times within this span.
    #[serde(default = "half_a_second")]
    pub start_within: Span,
    /// The timeline begins once all views are equal, which must happen within this time. Zero: it begins at once.
    #[serde(default = "a_minute")]
    pub join_within: Span,
    /// Maximum number of datagrams that wait for a process; further ones are dropped. The process reads a hundred per
    /// millisecond. `None`: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub receive_buffer: Option<u32>,
    /// Members forget what they keep for minutes or hours, such as tombstones, sooner by this factor.
    #[serde(default = "one_u32")]
    pub forget_faster: u32,
    /// Pause between the end of the join and the timeline, in which the gossip of the join ends.
    #[serde(default, skip_serializing_if = "Span::is_zero")]
    pub rests: Span,
    /// Whether all members know each other from the start, without a join.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "crate::scenario::words::boolean")]
    pub preloaded: bool,
    /// Properties of all links, in place of those of the preset. [`Scenario::parse`] takes those that a file does not
    /// name from the preset. The preset's round-trip times between zones still apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link: Option<LinkConfig>,
    /// Zone names, in place of the preset's. Hosts are assigned to the zones in turn.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zones: Option<Vec<String>>,
    /// Measured round-trip times between the zones, in place of the preset's. One row and one column for each zone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rtt: Option<Vec<Vec<Span>>>,
    /// By how much the median one-way delay exceeds half of the round-trip time, as a share of that half.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Share>,
    /// Directed pairs of hosts (sender, receiver) whose links have other properties than the rest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pairs: Vec<PairClass>,
}

/// Directed pairs of hosts (sender, receiver) whose links have other properties than the rest.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PairClass {
    /// The senders.
    pub from: HostSelector,
    /// The receivers.
    pub to: HostSelector,
    /// Properties of these links.
    pub link: LinkConfig,
}

/// What the programs do during the timeline.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Workload {
    /// Number of instances that each program registers at its start.
    pub instances: usize,
    /// Bytes of metadata in each instance.
    pub record_bytes: Size,
    /// Changes of instances per second, in the whole cluster. Each change is followed until all members have it.
    pub changes_per_s: f64,
    /// New instances per second, in the whole cluster.
    pub registrations_per_s: f64,
    /// Withdrawals of instances per second, in the whole cluster.
    pub withdrawals_per_s: f64,
    /// Lookups per second, in the whole cluster. In a lookup, a program reads all instances that its node lists.
    pub lookups_per_s: f64,
    /// Number of hosts that keep the view that a program reads. These are the first hosts.
    pub readers: usize,
}

impl Default for Workload {
    fn default() -> Self {
        Self {
            instances: 1,
            record_bytes: Size(0),
            changes_per_s: 0.0,
            registrations_per_s: 0.0,
            withdrawals_per_s: 0.0,
            lookups_per_s: 0.0,
            readers: 0,
        }
    }
}

/// How soon the cluster must converge after all faults have ended, and for how long the views must then stay right.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settle {
    /// The cluster must be whole within this time after the end of the last fault. All convergence conditions must hold
    /// within this time after the end of the timeline.
    pub within: Span,
    /// The conditions must still hold this much later: records that were gone must not reappear.
    pub stays: Span,
}

impl Default for Settle {
    fn default() -> Self {
        Self { within: Span::from_secs(30), stays: Span::from_secs(5) }
    }
}

/// A limit for a metric.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expect {
    /// The name of the metric. `tidings-sim run` prints all names.
    pub figure: String,
    /// The largest allowed value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<f64>,
    /// The smallest allowed value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<f64>,
    /// The promise that the limit checks. A failure repeats it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promise: Option<String>,
}

impl Expect {
    /// An upper limit for `figure`.
    pub fn at_most(figure: &str, limit: f64) -> Self {
        Self { figure: figure.to_owned(), at_most: Some(limit), at_least: None, promise: None }
    }
}

/// The metrics of a scenario whose medians are compared with the baseline.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GuardedFigures {
    /// Number of runs. It must be so large that other seeds give medians within the tolerance.
    pub seeds: NonZero<u8>,
    /// The names of the metrics.
    pub figures: Vec<String>,
}

const fn one_u32() -> u32 {
    1
}

const fn one() -> usize {
    1
}

const fn half_a_second() -> Span {
    Span::from_millis(500)
}

const fn a_minute() -> Span {
    Span::from_secs(60)
}

/// Why a scenario is invalid, and where.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScenarioError {
    /// The file name, or another name of the source.
    pub origin: String,
    /// The number of the line, from 1. 0 if the line is not known.
    pub line: usize,
    /// What is wrong in that line.
    pub what: String,
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}: {}", self.origin, self.what),
            line => write!(f, "{}:{line}: {}", self.origin, self.what),
        }
    }
}

impl std::error::Error for ScenarioError {}

impl Scenario {
    /// Parses and validates a scenario. `origin` names the source in errors.
    ///
    /// # Errors
    /// The error describes the first mistake, and names its line.
    pub fn parse(text: &str, origin: &str) -> Result<Self, ScenarioError> {
        document::read(text, origin, &[])
    }

    /// The scenario as the text of a TOML file.
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("every part of a scenario has a form in TOML")
    }

    /// The network that the topology describes.
    pub fn network(&self) -> Network {
        let topology = &self.topology;
        let mut network = topology.network.network();
        if let Some(link) = &topology.link {
            network.base = link.clone();
        }
        if let Some(zones) = &topology.zones {
            network.zones.clone_from(zones);
            network.rtt.clear();
        }
        if let Some(rtt) = &topology.rtt {
            network.rtt.clone_from(rtt);
        }
        if let Some(jitter) = topology.jitter {
            network.jitter = jitter;
        }
        if let Some(regions) = self.regions.as_ref() {
            network.zones.clone_from(&regions.names);
        }
        network
    }

    /// The software that runs on the hosts, with its settings.
    pub fn mode(&self) -> HostSoftware {
        match self.mode {
            ModeName::Tidings => {
                let mut tuning = self.tuning.tuning();
                tuning.forget_faster = self.topology.forget_faster.max(1);
                HostSoftware::Tidings(tuning)
            }
            ModeName::Foca => HostSoftware::Foca(self.foca.clone(), self.topology.nodes),
        }
    }
}

/// The first comment of a scenario file, joined into one line.
pub fn about(text: &str) -> String {
    let lines = text.lines().take_while(|line| line.starts_with('#'));
    let words: Vec<&str> = lines.flat_map(|line| line.trim_start_matches('#').split_whitespace()).collect();
    words.join(" ")
}

/// The first sentence of a description, with its full stop.
pub(crate) fn first_sentence(about: &str) -> &str {
    about.find(". ").map_or(about, |end| &about[..=end])
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &str = "lasts = \"10s\"\n\n[topology]\nnodes = 5\n";

    fn error(tail: &str) -> String {
        Scenario::parse(&format!("{HEAD}{tail}"), "x.toml").expect_err(tail).to_string()
    }

    #[test]
    fn a_mistake_is_reported_with_its_line() {
        for (tail, expected) in [
            ("colour = 3\n", "x.toml:5: unknown field `colour`"),
            ("seeds = 9\n", "x.toml:5: seeds must be 1 to 5"),
            ("network = \"moon\"\n", "x.toml:5: must be loopback, lan, region3, wan5 or mobile"),
            ("\n[[timeline]]\nat = \"1s\"\n", "x.toml:6: a step must have exactly one of"),
            ("\n[[timeline]]\nat = \"1s\"\ncrash = \"any 1\"\nloss = 0.1\n", "x.toml:6: a step cannot have both"),
            ("\n[[timeline]]\nat = \"11s\"\nloss = 0.1\n", "x.toml:6: at = 11s is after"),
            ("\n[[timeline]]\nat = \"1s\"\nloss = 1.5\n", "x.toml:8: \"1.5\" is not within 0 to 1"),
            ("\n[[timeline]]\nat = \"1s\"\ncrash = \"5-2\"\n", "x.toml:8: \"5-2\" does not say which hosts"),
            ("\n[[expect]]\nfigure = \"heal_ms\"\n", "x.toml:7: heal_ms has no limit"),
            ("\n[[timeline]]\nat = \"1s\"\nevery = \"5s\"\ncanary = \"all\"\n", "x.toml:6: canary: every must be"),
            ("[tuning]\ncolour = 1\n", "x.toml:6: no setting \"colour\""),
            ("[tuning]\nprobe_interval = \"9ms\"\n", "x.toml:6: probe_interval must be 10ms"),
            ("[workload]\nchange_per_s = 1\n", "x.toml:6: unknown field `change_per_s`"),
        ] {
            let error = error(tail);
            assert!(error.starts_with(expected), "{tail:?}: {error}");
        }
    }

    #[test]
    fn a_scenario_written_is_read_again() {
        let text = format!(
            "{HEAD}network = \"wan5\"\n[groups]\nslow = \"any 1\"\n[[timeline]]\nat = \"1s\"\nlasts = \"2s\"\n\
             split = [\"half\"]\n[[timeline]]\nat = \"4s\"\nevery = \"1s\"\nslow = {{ hosts = \"slow\", by = \"20ms\" }}\n"
        );
        let scenario = Scenario::parse(&text, "x").expect("well formed");
        let written = scenario.to_toml();
        let again = Scenario::parse(&written, "y").unwrap_or_else(|error| panic!("{error}\n{written}"));
        assert_eq!(again.to_toml(), written);
        assert_eq!(again.timeline.len(), 2);
    }

    #[test]
    fn the_first_comment_is_the_description() {
        assert_eq!(about("# One thing,\n# and more.\n\n# not this\n"), "One thing, and more.");
    }
}
