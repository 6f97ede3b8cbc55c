//! Derives the protocol settings from what an operator knows: the kind of network, and `detect_within`, the time within
//! which all members must know of a crash. This module does not know where settings are read from.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::detector::{DetectorSettings, Rtt};
use crate::node::Tuning;
use crate::settings::estimate::{Conditions, Estimate};
use crate::settings::{self, Setting, SettingError, SettingValue};

/// A short `detect_within` shortens the probe timeout, but to no less than the timeout of the profile divided by this
/// number.
const TIMEOUT_DIVISOR_MAX: u32 = 2;

/// The longest probe timeout that is derived from `detect_within`. With a longer one, the indirect probes would not
/// finish before a suspicion ends.
const PROBE_TIMEOUT_MAX: Duration = Duration::from_millis(400);

/// The largest value of `probe_attempts` to which a long `detect_within` raises it.
const TRIES_MAX: usize = 6;

/// The shortest probe interval that is derived from `detect_within`. It keeps an idle member below 5 datagrams a
/// second. An operator may set a shorter one.
const PROBE_INTERVAL_MIN: Duration = Duration::from_millis(215);

/// The largest `detect_within`, the time within which all members must know of a crash. The probe interval that is
/// derived from it is always shorter.
const PROBE_INTERVAL_MAX: Duration = Duration::from_secs(60);

/// The kind of network that connects the members.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum Profile {
    /// One data centre or one region: round trips of a few milliseconds. The default.
    #[default]
    Lan,
    /// Slow links: round trips of up to some hundred milliseconds. Far regions are better off with a cluster each.
    Wan,
    /// One machine, as in tests and during development.
    Local,
}

impl Profile {
    /// Every profile.
    pub const ALL: [Self; 3] = [Self::Lan, Self::Wan, Self::Local];

    /// The name of the profile in settings.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Lan => "lan",
            Self::Wan => "wan",
            Self::Local => "local",
        }
    }

    /// The protocol settings of this profile.
    #[doc(hidden)]
    pub fn tuning(self) -> Tuning {
        let (ms, s) = (Duration::from_millis, Duration::from_secs);
        let shipped = Tuning::default();
        match self {
            Self::Lan => shipped,
            Self::Wan => Tuning {
                detector: DetectorSettings {
                    probe_interval: s(1),
                    probe_timeout: ms(300),
                    evict_after: s(60),
                    ..shipped.detector
                },
                ..shipped
            },
            // Processes on one machine wait for a free processor, not for the network. With a shorter timeout, members
            // would suspect processes that are only waiting to be scheduled.
            Self::Local => Tuning {
                detector: DetectorSettings {
                    probe_interval: ms(250),
                    probe_timeout: ms(60),
                    evict_after: s(15),
                    ..shipped.detector
                },
                ..shipped
            },
        }
    }

    /// The network that the profile is meant for, with 100 members. Estimates are based on it until there are
    /// measurements.
    #[doc(hidden)]
    pub fn conditions(self) -> Conditions {
        let rtt = |smoothed, deviation| Rtt {
            smoothed: Duration::from_micros(smoothed),
            deviation: Duration::from_micros(deviation),
        };
        let rtt = match self {
            Self::Lan => rtt(2_200, 900),
            // These values cover all pairs of members in five regions on four continents.
            Self::Wan => rtt(133_000, 60_000),
            Self::Local => rtt(60, 30),
        };
        Conditions { members: 100, rtt: Some(rtt), answered: 1.0 }
    }

    /// The settings of this profile, changed so that all members know of a crash within this time, as long as no probe
    /// is lost. Intervals and timeouts are chosen for the least traffic.
    ///
    /// # Errors
    /// [`SettingError::Range`] with the times that can be reached.
    #[doc(hidden)]
    pub fn detecting_within(self, within: Duration) -> Result<Tuning, SettingError> {
        self.derive(&self.tuning(), within)
    }

    /// Derives the probe interval, the probe timeout and the number of tries from `within`. All else comes from `base`.
    fn derive(self, base: &Tuning, within: Duration) -> Result<Tuning, SettingError> {
        let conditions = self.conditions();
        let worst = |tuning: &Tuning| Estimate::of(tuning, &conditions).detect_worst;
        let with = |observe_every: Duration, answer_within: Duration, tries: usize| {
            let watch = DetectorSettings {
                probe_interval: observe_every,
                probe_timeout: answer_within,
                probe_attempts: tries,
                ..base.detector.clone()
            };
            Tuning { detector: watch, ..base.clone() }
        };
        // The probe timeout scales with the requested time. The probe interval gets the time that is left.
        let scale = within.as_secs_f64() / worst(base).as_secs_f64();
        let least = base.detector.probe_timeout / TIMEOUT_DIVISOR_MAX;
        let answer_within = base.detector.probe_timeout.mul_f64(scale).clamp(least, PROBE_TIMEOUT_MAX.max(least));
        let answer_within = Duration::from_millis(answer_within.as_millis() as u64);
        // With time to spare, a member probes more often before it suspects: bursts of loss then cause fewer
        // suspicions.
        let more = if scale >= 4.0 { 2 } else { usize::from(scale >= 2.0) };
        let rest = |tries| worst(&with(PROBE_INTERVAL_MIN, answer_within, tries)) - PROBE_INTERVAL_MIN;
        let fewest = (base.detector.probe_attempts - 1).max(1);
        let tries = [(base.detector.probe_attempts + more).min(TRIES_MAX), base.detector.probe_attempts, fewest]
            .into_iter()
            .find(|tries| rest(*tries) + PROBE_INTERVAL_MIN <= within);
        let reach = |tuning: &Tuning| Duration::from_millis(worst(tuning).as_millis() as u64 + 1);
        let out_of_reach = || SettingError::Range {
            name: "detect_within",
            least: SettingValue::Span(reach(&with(PROBE_INTERVAL_MIN, least, fewest))).to_string(),
            most: SettingValue::Span(PROBE_INTERVAL_MAX).to_string(),
            found: SettingValue::Span(within).to_string(),
        };
        if within > PROBE_INTERVAL_MAX {
            return Err(out_of_reach());
        }
        let tries = tries.ok_or_else(out_of_reach)?;
        let observe_every = Duration::from_millis((within - rest(tries)).as_millis() as u64);
        Ok(with(observe_every, answer_within, tries))
    }

    /// The settings of a member: those of the profile, adapted to `detect_within` if that is given. The `explicit`
    /// settings take precedence.
    ///
    /// # Errors
    /// As for [`detecting_within`](Self::detecting_within) and [`settings::check`]; [`SettingError::Conflict`] if the
    /// explicit settings make detection slower than `detect_within`.
    #[doc(hidden)]
    pub fn settings<'k>(
        self,
        detect_within: Option<Duration>,
        explicit: impl IntoIterator<Item = &'k (&'static Setting, SettingValue)>,
    ) -> Result<Tuning, SettingError> {
        let explicit: Vec<_> = explicit.into_iter().collect();
        let set = |tuning: &mut Tuning| explicit.iter().try_for_each(|(knob, value)| knob.set(tuning, *value));
        let mut tuning = self.tuning();
        set(&mut tuning)?;
        if let Some(within) = detect_within {
            // The explicit settings influence the derived ones. They are set again, because deriving may replace them.
            tuning = self.derive(&tuning, within)?;
            set(&mut tuning)?;
        }
        settings::check(&tuning)?;
        let worst = Estimate::of(&tuning, &self.conditions()).detect_worst;
        if let Some(within) = detect_within.filter(|within| worst > *within) {
            let DetectorSettings {
                probe_interval: observe_every,
                probe_timeout: answer_within,
                probe_attempts: tries,
                ..
            } = tuning.detector;
            let [within, worst, observe_every, answer_within] =
                [within, Duration::from_millis(worst.as_millis() as u64), observe_every, answer_within]
                    .map(SettingValue::Span);
            let what = format!(
                "with probe_interval={observe_every}, probe_timeout={answer_within} and probe_attempts={tries} \
                 a crash is detected after up to {worst}, but detect_within is {within}"
            );
            let cause = if tuning.detector.machine_pause.is_zero() { "" } else { "; the time includes machine_pause" };
            return Err(SettingError::Conflict(what + cause));
        }
        Ok(tuning)
    }
}

impl fmt::Display for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl FromStr for Profile {
    type Err = SettingError;

    fn from_str(name: &str) -> Result<Self, SettingError> {
        let unknown = || SettingError::Unreadable {
            name: "profile",
            expected: "lan, wan or local",
            found: name.chars().take(64).collect(),
        };
        Self::ALL.into_iter().find(|profile| profile.as_str().eq_ignore_ascii_case(name.trim())).ok_or_else(unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_profile_goes_together_and_is_read_by_its_name() {
        for profile in Profile::ALL {
            assert_eq!(settings::check(&profile.tuning()), Ok(()));
            assert_eq!(profile.to_string().parse(), Ok(profile));
        }
        assert_eq!(Profile::default().tuning(), Tuning::default());
        let error = "moon".parse::<Profile>().expect_err("no such network").to_string();
        assert_eq!(error, "profile must be lan, wan or local, not \"moon\"");
    }

    #[test]
    fn the_estimate_meets_the_requested_time_closely() {
        for profile in Profile::ALL {
            for ms in [1_200, 1_500, 2_000, 3_000, 5_000, 10_000, 30_000, 60_000] {
                let within = Duration::from_millis(ms);
                let Ok(tuning) = profile.settings(Some(within), &[]) else {
                    assert!(profile == Profile::Wan && ms <= 2_000, "{profile} {ms}");
                    continue;
                };
                assert_eq!(settings::check(&tuning), Ok(()), "{profile} {ms}");
                let worst = Estimate::of(&tuning, &profile.conditions()).detect_worst;
                assert!(worst <= within && worst + Duration::from_millis(2) >= within, "{profile} {ms}: {worst:?}");
            }
        }
    }

    #[test]
    fn what_cannot_be_reached_is_refused_with_what_can() {
        let error = Profile::Lan.detecting_within(Duration::from_millis(50)).expect_err("too soon").to_string();
        let least = error.strip_prefix("detect_within must be ").and_then(|rest| rest.split(' ').next());
        let least = least.and_then(|span| span.strip_suffix("ms")).and_then(|ms| ms.parse().ok()).expect("a span");
        assert!(Profile::Lan.detecting_within(Duration::from_millis(least)).is_ok(), "{error}");
        assert!(Profile::Lan.detecting_within(Duration::from_millis(least - 5)).is_err(), "{error}");
        assert!(Profile::Lan.detecting_within(Duration::from_secs(61)).is_err());
    }

    #[test]
    fn explicit_settings_take_precedence_or_are_named_in_the_error() {
        let explicit = |text| settings::parse(text).expect("it is one");
        let tuning = Profile::Wan.settings(None, &[explicit("probe_attempts=5")]).expect("they go together");
        assert_eq!((tuning.detector.probe_attempts, tuning.detector.probe_interval), (5, Duration::from_secs(1)));
        let within = Some(Duration::from_secs(2));
        let tuning = Profile::Lan.settings(within, &[explicit("probe_interval=500ms")]).expect("sooner than asked");
        assert_eq!(tuning.detector.probe_interval, Duration::from_millis(500));
        let error = Profile::Lan.settings(within, &[explicit("probe_interval=5s")]).expect_err("too slow").to_string();
        assert!(error.contains("probe_interval=5s") && error.contains("detect_within is 2s"), "{error}");
    }
}
