//! The protocol settings of a member to be started: a profile, `detect_within` and single settings.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::de::{Deserialize, Deserializer, Error as _};

use super::{Builder, Profile};
use tidings_core::node::Tuning;
use tidings_core::settings::estimate::Estimate;
use tidings_core::settings::{self, SETTINGS, SettingError, SettingValue};

/// The protocol settings. They are those of the agent, and the order of the calls does not matter: single settings win
/// over [`detect_within`](Self::detect_within), which wins over the [`profile`](Self::profile). All members of a
/// cluster should have the same settings: a member with shorter timeouts than the others declares them dead too early.
///
/// The start fails with [`StartError::Tuning`](super::StartError::Tuning) if a value is out of range, or if the single
/// settings make detection slower than `detect_within`.
impl Builder {
    /// The kind of network between the members, from which the other settings follow; default [`Profile::Lan`].
    pub fn profile(mut self, profile: Profile) -> Self {
        self.protocol.program.profile = Some(profile);
        self
    }

    /// How soon every member must know of a crash if no probe is lost. The probe interval, the probe timeout and the
    /// number of attempts follow from it. If the time cannot be reached, the error names the possible range.
    ///
    /// The time includes [`machine_pause`](Self::machine_pause). The stalls that members measure can add up to 1 s, and
    /// a process that hangs also gets [`process_pause`](Self::process_pause).
    pub fn detect_within(mut self, time: Duration) -> Self {
        self.protocol.program.detect_within = Some(time);
        self
    }

    /// The heartbeat interval, 10 ms to 60 s. A shorter one finds a crash sooner, and costs more packets.
    pub fn probe_interval(self, interval: Duration) -> Self {
        self.set("probe_interval", SettingValue::Span(interval))
    }

    /// The minimum time that a probe waits for its answer, 1 ms to 10 s. A longer one tolerates slower answers, and
    /// finds a crash later. For pauses, [`machine_pause`](Self::machine_pause) costs much less time.
    pub fn probe_timeout(self, timeout: Duration) -> Self {
        self.set("probe_timeout", SettingValue::Span(timeout))
    }

    /// The minimum number of unanswered probes before other members are asked, 1 to 8.
    pub fn probe_attempts(self, count: usize) -> Self {
        self.set("probe_attempts", SettingValue::Count(count))
    }

    /// How many other members are asked to probe a suspected member, 3 to 7.
    pub fn indirect_probes(self, count: usize) -> Self {
        self.set("indirect_probes", SettingValue::Count(count))
    }

    /// How long a member must be unreachable before it may be declared down, 1 s to one day.
    pub fn evict_after(self, time: Duration) -> Self {
        self.set("evict_after", SettingValue::Span(time))
    }

    /// How long members that fell silent together are not declared down, 1 s to 30 days.
    pub fn partition_hold(self, time: Duration) -> Self {
        self.set("partition_hold", SettingValue::Span(time))
    }

    /// How long a member may be silent while its host accepts TCP connections, up to 10 s; default 900 ms. A process
    /// that hangs is reported this much later, but a crash is not. With zero, no host is probed.
    pub fn process_pause(self, time: Duration) -> Self {
        self.set("process_pause", SettingValue::Span(time))
    }

    /// How long a whole machine may stand still, up to 60 s; default zero. Every silent host is found this much later.
    /// Members also allow for the stalls of up to 1 s that they measure, so only rare or long pauses need this setting.
    pub fn machine_pause(self, time: Duration) -> Self {
        self.set("machine_pause", SettingValue::Span(time))
    }

    /// Sets the single settings of a table, as if their methods were called.
    pub fn tuning_table(mut self, table: &TuningTable) -> Self {
        self.protocol.program.single.extend(&table.0);
        self
    }

    /// Gives every single setting at once, so the profile and `detect_within` change none of them. It also replaces the
    /// protocol settings of [`from_env`](Self::from_env). Methods such as [`probe_timeout`](Self::probe_timeout) win
    /// over it.
    pub fn tuning(self, tuning: super::Tuning) -> Self {
        let mut whole = Tuning::default();
        whole.detector = tuning;
        self.core_tuning(whole)
    }

    /// The same with the fields that are no settings.
    #[doc(hidden)]
    pub fn core_tuning(mut self, tuning: Tuning) -> Self {
        self.protocol.whole = Some(tuning);
        self.protocol.environment = ProtocolLayer::default();
        self
    }

    /// How the member will work with its protocol settings, or why it cannot start with them.
    #[doc(hidden)]
    pub fn estimate(&self) -> Result<Estimate, SettingError> {
        Ok(Estimate::of(&self.protocol.resolve()?, &self.protocol.profile().conditions()))
    }

    fn set(mut self, name: &'static str, value: SettingValue) -> Self {
        self.protocol.program.single.insert(name, value);
        self
    }
}

/// The table `[tuning]` that `tidings-sim tune` prints, as a field of your own configuration. Reading fails for an
/// unknown name or a value out of range.
///
/// ```
/// # use tidings::{Registry, registry::TuningTable};
/// let table: TuningTable = serde_json::from_str(r#"{"probe_interval": "500ms", "probe_attempts": 4}"#)?;
/// let builder = Registry::builder("shop", "web-1").tuning_table(&table);
/// # Ok::<(), serde_json::Error>(())
/// ```
#[derive(Clone, PartialEq, Default, Debug)]
pub struct TuningTable(BTreeMap<&'static str, SettingValue>);

impl<'de> Deserialize<'de> for TuningTable {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let parse = |(name, value): (String, serde_json::Value)| {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let (setting, value) = settings::parse(&format!("{name}={text}")).map_err(D::Error::custom)?;
            Ok((setting.name, value))
        };
        BTreeMap::deserialize(from)?.into_iter().map(parse).collect::<Result<_, _>>().map(Self)
    }
}

/// All that a builder was told about the protocol. Each field wins over those before it.
#[derive(Clone, Default, Debug)]
pub(super) struct ProtocolChoice {
    environment: ProtocolLayer,
    whole: Option<Tuning>,
    program: ProtocolLayer,
}

/// The protocol settings from one source.
#[derive(Clone, Default, Debug)]
pub struct ProtocolLayer {
    /// The kind of network.
    pub profile: Option<Profile>,
    /// How soon every member must know of a crash.
    pub detect_within: Option<Duration>,
    /// Single settings, by their names.
    pub single: BTreeMap<&'static str, SettingValue>,
}

impl ProtocolChoice {
    pub(super) fn from_environment(environment: ProtocolLayer) -> Self {
        Self { environment, ..Self::default() }
    }

    fn profile(&self) -> Profile {
        self.program.profile.or(self.environment.profile).unwrap_or_default()
    }

    /// The settings that follow from the choice, or the error of [`Profile::settings`].
    pub(super) fn resolve(&self) -> Result<Tuning, SettingError> {
        let Self { environment, whole, program } = self;
        let value = |setting: &settings::Setting| {
            let of_whole = whole.as_ref().map(|tuning| setting.value(tuning));
            let of = |layer: &ProtocolLayer| layer.single.get(setting.name).copied();
            of(program).or(of_whole).or(of(environment))
        };
        let single: Vec<_> = SETTINGS.iter().filter_map(|setting| Some((setting, value(setting)?))).collect();
        let resolved = self.profile().settings(program.detect_within.or(environment.detect_within), &single)?;
        // A `Tuning` also has fields that are no settings.
        let mut tuning = whole.clone().unwrap_or_default();
        SETTINGS.iter().try_for_each(|setting| setting.set(&mut tuning, setting.value(&resolved)))?;
        Ok(tuning)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Registry;
    use crate::registry::StartError;
    use crate::registry::fixture::{cluster, soon};

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn builder() -> Builder {
        Registry::builder(cluster(), "a")
    }

    fn resolved(builder: Builder) -> Tuning {
        builder.protocol.resolve().expect("the settings are right")
    }

    /// What the agent makes of `--profile`, `--detect-within` and `--tuning`.
    fn of_agent(profile: Profile, within: Option<Duration>, single: &[&str]) -> Tuning {
        let single: Vec<_> = single.iter().map(|text| settings::parse(text).expect("it is a setting")).collect();
        profile.settings(within, &single).expect("the settings are right")
    }

    #[test]
    fn each_method_sets_the_setting_of_its_name() {
        assert_eq!(resolved(builder()), Tuning::default());
        let set = builder().probe_interval(ms(700)).probe_timeout(ms(90)).probe_attempts(5).indirect_probes(4);
        let set = set.partition_hold(ms(7_200_000)).process_pause(ms(500)).machine_pause(ms(2_000));
        let probes = ["probe_interval=700ms", "probe_timeout=90ms", "probe_attempts=5", "indirect_probes=4"];
        let pauses = ["process_pause=500ms", "machine_pause=2s"];
        let all = [&probes[..], &pauses, &["evict_after=9s", "partition_hold=2h"]].concat();
        assert_eq!(all.len(), SETTINGS.len(), "a new setting needs a method");
        assert_eq!(resolved(set.evict_after(ms(9_000))), of_agent(Profile::Lan, None, &all));
    }

    #[test]
    fn a_table_gives_the_settings_of_the_agent_or_says_what_is_wrong() {
        let read = serde_json::from_str::<TuningTable>;
        let table = read(r#"{"probe_interval": "700ms", "probe_attempts": 5, "indirect_probes": "4"}"#).unwrap();
        let expected = of_agent(Profile::Lan, None, &["probe_interval=700ms", "probe_attempts=5", "indirect_probes=4"]);
        assert_eq!(resolved(builder().tuning_table(&table)), expected);
        for (text, expected) in [
            (r#"{"probe_intervl": "1s"}"#, "probe_interval"),
            (r#"{"probe_interval": 500}"#, "such as 500ms"),
            (r#"{"probe_attempts": 0}"#, "must be 1 to 8, not 0"),
        ] {
            let error = read(text).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn every_order_of_the_calls_gives_the_settings_of_the_agent() {
        let calls: [fn(Builder) -> Builder; 3] =
            [|it| it.profile(Profile::Wan), |it| it.detect_within(ms(9_000)), |it| it.probe_interval(ms(700))];
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            let found = resolved(order.iter().fold(builder(), |builder, call| calls[*call](builder)));
            assert_eq!(found, of_agent(Profile::Wan, Some(ms(9_000)), &["probe_interval=700ms"]), "{order:?}");
        }
    }

    #[test]
    fn a_whole_tuning_wins_over_the_profile_and_loses_to_a_single_setting() {
        let whole = Profile::Local.tuning();
        let mut expected = whole.clone();
        expected.detector.probe_timeout = ms(600);
        assert_eq!(
            resolved(builder().probe_timeout(ms(600)).tuning(whole.detector.clone()).profile(Profile::Wan)),
            expected
        );
        assert_eq!(resolved(builder().profile(Profile::Wan).tuning(whole.detector).probe_timeout(ms(600))), expected);
    }

    #[tokio::test]
    async fn a_wrong_value_or_a_conflict_fails_the_start() {
        for (builder, expected) in [
            (builder().probe_interval(ms(1)), "probe_interval must be 10ms to 60s, not 1ms"),
            (builder().probe_timeout(Duration::MAX), "probe_timeout must be 1ms to 10s"),
            (builder().probe_attempts(0).detect_within(ms(900)), "probe_attempts must be 1 to 8, not 0"),
            (builder().detect_within(Duration::ZERO), "detect_within must be"),
            (builder().detect_within(Duration::MAX), "detect_within must be"),
            (
                builder().detect_within(Duration::MAX).probe_timeout(ms(10_000)).probe_attempts(1),
                "detect_within must be",
            ),
            (builder().detect_within(ms(1_000)).probe_interval(ms(5_000)), "but detect_within is 1s"),
            (builder().tuning(Profile::Wan.tuning().detector).detect_within(ms(1_800)), "detect_within"),
        ] {
            let error = soon(builder.start()).await.expect_err(expected);
            assert!(matches!(error, StartError::Tuning(_)) && error.to_string().contains(expected), "{error}");
        }
    }

    #[tokio::test]
    async fn a_member_runs_with_the_settings() {
        let slow = soon(builder().probe_interval(ms(20_000)).start()).await.expect("it starts");
        let worst_ms = soon(slow.seam().member_stats()).await.expect("it runs").health.estimated_detect_ms_worst;
        assert!(worst_ms > 20_000, "{worst_ms}");
    }
}
