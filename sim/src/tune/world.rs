//! The user's cluster as a scenario: from a file, from flags, or from both.

use std::str::FromStr;
use std::time::Duration;

use serde::Deserialize;
use toml::Spanned;

use crate::run::trial::FIRST_CRASH_AFTER;
use crate::scenario::limits::SCENARIO_HOSTS_MAX;
use crate::scenario::timeline::Step;
use crate::scenario::units::{Share, Span};
use crate::scenario::{ModeName, Scenario, Workload};
use crate::world::link::Preset;

/// The round trip within a zone, if the one between zones is longer. Usual between the hosts of one data centre.
const RTT_WITHIN_ZONE: Duration = Duration::from_micros(300);

/// The longest round trip. A probe on a slower link is never answered in time.
const RTT_MAX: Duration = Duration::from_secs(1);

/// Maximum number of zones that [`TuneWorld::zones`] makes.
const ZONES_MAX: usize = 64;

/// The shortest time between two pauses in the whole cluster.
const PAUSES_APART_MIN: Duration = Duration::from_millis(1);

/// What is known of a cluster. Each value that is given replaces that of a scenario, or is added to its timeline.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct TuneWorld {
    /// Number of members.
    pub nodes: Option<usize>,
    /// Number of zones, for a round trip that is given as a time.
    pub zones: Option<usize>,
    /// The network: a round trip such as `2ms`, the name of a preset, or a file for [`NetworkSource::read`].
    pub rtt: Option<String>,
    /// The share of packets that every link loses, in each direction.
    pub loss: Share,
    /// The pauses of each member's machine.
    pub pauses: Vec<Pauses>,
    /// The pauses of each member's process, during which its host still accepts connections.
    pub process_pauses: Vec<Pauses>,
}

/// What stands still in a pause.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PauseKind {
    Machine,
    Process,
}

impl PauseKind {
    pub(super) fn of(step: &Step) -> Option<Self> {
        let is_pause = step.paused().is_some() || step.block.is_some();
        is_pause.then_some(if step.stop.is_some() { Self::Process } else { Self::Machine })
    }

    /// How long the pauses of this kind last in `scenario`.
    pub(super) fn lengths(self, scenario: &Scenario) -> impl Iterator<Item = Duration> {
        let steps = scenario.timeline.iter().map(Spanned::get_ref);
        steps.filter(move |step| Self::of(step) == Some(self)).filter_map(|step| Some(step.lasts?.0))
    }
}

/// How many random members a step pauses. `None` for any other step.
pub(super) fn paused_at_random(step: &Step) -> Option<usize> {
    step.paused().or(step.block.as_ref())?.random_count()
}

/// How long and how often each member stands still. As text: `400ms/100s`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pauses {
    lasts: Span,
    every: Span,
}

/// A network, given as a preset or by measured round-trip times.
#[derive(Clone, Debug)]
pub enum NetworkSource {
    /// A preset, with its name as text.
    Preset(Preset, String),
    /// Zones, and the measured round-trip times between them.
    Measured(RttMatrix),
}

/// Measured round-trip times between zones. Hosts are assigned to the zones in turn.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RttMatrix {
    pub(crate) zones: Vec<String>,
    pub(crate) rtt_ms: Vec<Vec<f64>>,
}

impl TuneWorld {
    /// The scenario to begin with if the user has none. Its members register nothing: idle instances cause no traffic,
    /// and the join is simulated sooner without them.
    pub const EMPTY: &str = "lasts = \"120s\"\n[topology]\nnodes = 50\nrests = \"10s\"\n[workload]\ninstances = 0\n";

    /// `scenario` with these values. `open` returns the text of a file.
    ///
    /// # Errors
    /// The error names the flag whose value is wrong.
    pub fn apply(
        &self,
        mut scenario: Scenario,
        open: impl FnOnce(&str) -> std::io::Result<String>,
    ) -> Result<Scenario, String> {
        if scenario.mode != ModeName::Tidings {
            return Err("tune finds settings of tidings, so the scenario must not have mode = \"foca\"".to_owned());
        }
        if scenario.regions.is_some() {
            return Err("tune finds the settings of one cluster: remove [regions], and describe one region".to_owned());
        }
        if scenario.lasts.is_zero() {
            return Err("the scenario has no timeline to measure; give it lasts = \"120s\"".to_owned());
        }
        let nodes = self.nodes.unwrap_or(scenario.topology.nodes);
        if !(2..=SCENARIO_HOSTS_MAX).contains(&nodes) {
            return Err(format!(
                "there must be 2 to {SCENARIO_HOSTS_MAX} members, not {nodes}; --nodes sets their number"
            ));
        }
        scenario.topology.nodes = nodes;
        if let Some(network) = self.network(open)? {
            network.apply(&mut scenario)?;
        }
        let loss = (self.loss.0 > 0.0).then(|| Ok(Step { loss: Some(self.loss), ..Step::default() }));
        let machines = self.pauses.iter().map(|pauses| pauses.step(PauseKind::Machine, nodes));
        let processes = self.process_pauses.iter().map(|pauses| pauses.step(PauseKind::Process, nodes));
        for step in loss.into_iter().chain(machines).chain(processes) {
            scenario.timeline.push(Spanned::new(0..0, step?));
        }
        Scenario::parse(&scenario.to_toml(), "").map_err(|error| error.what)
    }

    fn network(&self, open: impl FnOnce(&str) -> std::io::Result<String>) -> Result<Option<NetworkSource>, String> {
        let time = self.rtt.as_deref().and_then(|rtt| rtt.parse::<Span>().ok());
        match (time, &self.rtt, self.zones) {
            (Some(time), _, zones) => Ok(Some(NetworkSource::Measured(RttMatrix::even(zones.unwrap_or(1), time)?))),
            (None, _, Some(_)) => Err("--zones needs the round trip between the zones, such as --rtt 2ms".to_owned()),
            (None, Some(name), None) => NetworkSource::read(name, open)
                .map(Some)
                .map_err(|what| format!("--rtt must be a time such as 2ms, a network or a file: {what}")),
            (None, None, None) => Ok(None),
        }
    }
}

/// Whether the timeline is the same at all times: it has only loss and delay from its beginning to its end, and pauses
/// that are repeated until its end. The programs change nothing. Such a timeline can be simulated for as long as a
/// measurement needs.
pub(super) fn is_steady(scenario: &Scenario) -> bool {
    let Workload { changes_per_s, registrations_per_s, withdrawals_per_s, lookups_per_s, .. } = scenario.workload;
    let is_idle =
        changes_per_s + registrations_per_s + withdrawals_per_s + lookups_per_s == 0.0 && scenario.messaging.is_none();
    is_idle && scenario.timeline.iter().map(Spanned::get_ref).all(is_steady_step)
}

/// Whether a step repeats a pause for ever, or makes links worse for ever.
pub(super) fn is_steady_step(step: &Step) -> bool {
    match step.every {
        Some(every) => {
            let is_pause = PauseKind::of(step).is_some() && step.lasts.is_some();
            is_pause && step.times.is_none() && step.at.0 <= every.0.max(FIRST_CRASH_AFTER)
        }
        None => {
            let is_bad_link = step.loss.is_some() || step.loss_at.is_some() || step.slow.is_some();
            is_bad_link && step.lasts.is_none() && step.at.0 <= FIRST_CRASH_AFTER
        }
    }
}

impl Pauses {
    /// The step that pauses one random member after the other, so that each pauses this often on average.
    fn step(&self, kind: PauseKind, nodes: usize) -> Result<Step, String> {
        let nodes = u32::try_from(nodes).unwrap_or(u32::MAX);
        let apart = self.every.0 / nodes;
        if apart < PAUSES_APART_MIN {
            let least = Span(PAUSES_APART_MIN * nodes);
            let flag = if kind == PauseKind::Machine { "--pauses" } else { "--process-pauses" };
            return Err(format!("{flag}: {nodes} members can pause every {least} at most, not every {}", self.every));
        }
        let every = Span(Duration::from_micros(apart.as_micros() as u64));
        let any_one = "any 1".to_owned().try_into().expect("it is a choice of hosts");
        let step = match kind {
            PauseKind::Machine => Step { freeze: Some(any_one), ..Step::default() },
            PauseKind::Process => Step { stop: Some(any_one), ..Step::default() },
        };
        Ok(Step { lasts: Some(self.lasts), every: Some(every), ..step })
    }
}

impl FromStr for Pauses {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const FORM: &str = "write how long and how often each member pauses, such as 400ms/100s";
        let (lasts, every) = text.split_once('/').or_else(|| text.split_once("every")).ok_or(FORM)?;
        let span = |text: &str| text.parse::<Span>().map_err(|error| format!("{error}; {FORM}"));
        let (lasts, every) = (span(lasts)?, span(every)?);
        if lasts.is_zero() || lasts.0 > every.0 / 2 {
            return Err(format!("a pause must last above 0s and at most half of {every}, not {lasts}; {FORM}"));
        }
        Ok(Self { lasts, every })
    }
}

impl NetworkSource {
    /// Reads the name of a preset, or else a file like `{"zones": ["a", "b"], "rtt_ms": [[0.5, 2], [2, 0.5]]}`. `open`
    /// returns the text of a file.
    ///
    /// # Errors
    /// If `name` is not a preset, and not the name of such a file.
    pub fn read(name: &str, open: impl FnOnce(&str) -> std::io::Result<String>) -> Result<Self, String> {
        match name.parse() {
            Ok(preset) => Ok(Self::Preset(preset, name.to_owned())),
            Err(unknown) => {
                let text = open(name).map_err(|error| format!("{unknown}, and no file of that name: {error}"))?;
                let matrix: RttMatrix = serde_json::from_str(&text)
                    .map_err(|error| format!("{name}: {error}; write {{\"zones\": [\"a\"], \"rtt_ms\": [[0.5]]}}"))?;
                Ok(Self::Measured(matrix))
            }
        }
    }

    fn apply(self, scenario: &mut Scenario) -> Result<(), String> {
        let topology = &mut scenario.topology;
        match self {
            Self::Preset(preset, _) => (topology.network, topology.zones, topology.rtt) = (preset, None, None),
            Self::Measured(RttMatrix { zones, rtt_ms }) => {
                let rows = rtt_ms.iter().map(|row| row.iter().copied().map(round_trip).collect());
                topology.zones = Some(zones);
                topology.rtt = Some(rows.collect::<Result<_, _>>()?);
            }
        }
        Ok(())
    }
}

fn round_trip(ms: f64) -> Result<Span, String> {
    let most = RTT_MAX.as_secs_f64() * 1e3;
    if !(0.0..=most).contains(&ms) {
        return Err(format!("--rtt: a round trip must be 0 to {most} ms, not {ms} ms"));
    }
    Ok(Span(Duration::from_micros((ms * 1e3).round() as u64)))
}

impl RttMatrix {
    /// Zones that are all `rtt` apart. With one zone, `rtt` is the round trip between any two members.
    fn even(zones: usize, rtt: Span) -> Result<Self, String> {
        if !(1..=ZONES_MAX).contains(&zones) {
            return Err(format!("--zones must be 1 to {ZONES_MAX}, not {zones}"));
        }
        let within = if zones == 1 { rtt.0 } else { rtt.0.min(RTT_WITHIN_ZONE) };
        let ms = |from, to| if from == to { within } else { rtt.0 }.as_secs_f64() * 1e3;
        Ok(Self {
            zones: (1..=zones).map(|zone| format!("zone{zone}")).collect(),
            rtt_ms: (0..zones).map(|from| (0..zones).map(|to| ms(from, to)).collect()).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::seq::IndexedRandom;
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn applied(world: &TuneWorld) -> Result<Scenario, String> {
        let matrix = r#"{"zones": ["a", "b"], "rtt_ms": [[0.5, 40], [40, 0.5]]}"#;
        let open = |name: &str| if name == "m.json" { Ok(matrix.to_owned()) } else { Err(std::io::Error::other("no")) };
        world.apply(Scenario::parse(TuneWorld::EMPTY, "empty").expect("it is valid"), open)
    }

    fn with_rtt(rtt: &str, zones: Option<usize>) -> TuneWorld {
        TuneWorld { rtt: Some(rtt.to_owned()), zones, ..TuneWorld::default() }
    }

    #[test]
    fn flags_become_zones_loss_and_the_pauses_of_the_whole_cluster() {
        let pauses = vec!["400ms/100s".parse().expect("well formed")];
        let world = TuneWorld { nodes: Some(200), loss: Share(0.005), pauses, ..with_rtt("2ms", Some(3)) };
        let scenario = applied(&world).expect("it is valid");
        let rtt = scenario.network().rtt;
        assert_eq!((rtt.len(), rtt[1][1].0, rtt[1][2]), (3, RTT_WITHIN_ZONE, Span::from_millis(2)));
        let [loss, pause] = [0, 1].map(|index| scenario.timeline[index].get_ref());
        assert_eq!(loss.loss, Some(Share(0.005)));
        assert_eq!((pause.lasts, pause.every), (Some(Span::from_millis(400)), Some(Span::from_millis(500))));
        assert!(is_steady(&scenario));
    }

    #[test]
    fn a_network_is_a_time_a_preset_or_a_file() {
        let zones = |rtt| applied(&with_rtt(rtt, None)).expect(rtt).network().zones.len();
        assert_eq!([zones("0.5ms"), zones("wan5"), zones("m.json")], [1, 5, 2]);
    }

    #[test]
    fn a_wrong_value_is_named_with_its_flag() {
        let pauses = vec!["1ms/10ms".parse().expect("well formed")];
        for (world, expected) in [
            (with_rtt("2", None), "--rtt must be a time such as 2ms"),
            (with_rtt("5s", None), "0 to 1000 ms, not 5000 ms"),
            (with_rtt("lan", Some(3)), "--zones needs the round trip"),
            (with_rtt("2ms", Some(0)), "--zones must be 1 to 64, not 0"),
            (TuneWorld { nodes: Some(1), ..TuneWorld::default() }, "members, not 1"),
            (TuneWorld { pauses, ..TuneWorld::default() }, "every 50ms at most, not every 10ms"),
        ] {
            let error = applied(&world).expect_err(expected);
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn a_timeline_with_crashes_or_passing_faults_is_not_steady() {
        let waves = "every = \"9s\"\nlasts = \"5s\"\nloss = 0.1";
        for step in
            [waves, "every = \"5s\"\ncrash = \"any 1\"", "at = \"60s\"\nloss = 0.1", "lasts = \"9s\"\nloss = 0.1"]
        {
            let scenario = Scenario::parse(&format!("{}[[timeline]]\n{step}\n", TuneWorld::EMPTY), "x").expect(step);
            assert!(!is_steady(&scenario), "{step}");
        }
    }

    #[test]
    fn any_text_gives_sensible_pauses_or_the_right_form() {
        assert_eq!("400ms every 100s".parse::<Pauses>(), "400ms/100s".parse());
        let parts = ["400ms", "0", "1.5s", "36500d", "/", "/", " every ", "-", "é", "1e9h"];
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..5_000 {
            let text: String = (0..rng.random_range(0..5)).filter_map(|_| parts.choose(&mut rng).copied()).collect();
            match text.parse::<Pauses>() {
                Ok(Pauses { lasts, every }) => assert!(!lasts.is_zero() && lasts < every, "{text}"),
                Err(error) => assert!(error.ends_with("such as 400ms/100s"), "{text}: {error}"),
            }
        }
    }
}
