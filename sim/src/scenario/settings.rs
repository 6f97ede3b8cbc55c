//! The settings of the members in a scenario. They are the same as those of an agent, and are resolved in the same way.

use std::collections::BTreeMap;

use serde::ser::SerializeMap;
use serde::{Deserialize, Serialize};
use tidings_core::node::Tuning;
use tidings_core::settings::old_names;
use tidings_core::settings::profile::Profile;
use tidings_core::settings::{SETTINGS, Setting, SettingValue};

use crate::scenario::units::Span;

/// The settings from which the others are derived. As in `tidings.toml`, they may also stand at the top level.
pub(crate) const DERIVING: [&str; 2] = ["profile", "detect_within"];

/// The settings of tidings that differ from the defaults: `profile`, `detect_within`, and those of [`SETTINGS`].
#[derive(Clone, Default, Debug)]
pub struct TuningSpec {
    profile: Profile,
    detect_within: Option<Span>,
    explicit: Vec<(&'static Setting, SettingValue)>,
    resolved: Tuning,
}

impl TuningSpec {
    /// The full settings, as [`Profile::settings`] resolves them.
    pub fn tuning(&self) -> Tuning {
        self.resolved.clone()
    }

    /// Turns a mechanism of the detector off at all members.
    pub const fn leave_out(&mut self, mechanism: tidings_core::detector::DetectorMechanism) {
        self.resolved.detector.leave_out(mechanism);
    }

    /// Whether settings are derived from `detect_within`.
    pub(crate) const fn has_detect_within(&self) -> bool {
        self.detect_within.is_some()
    }

    /// Only those settings of `tuning` that differ from the defaults.
    pub fn of(tuning: &Tuning) -> Self {
        let shipped = Tuning::default();
        let values = SETTINGS.iter().map(|setting| (setting, setting.value(tuning)));
        let explicit = values.filter(|(setting, value)| *value != setting.value(&shipped)).collect();
        Self { explicit, resolved: tuning.clone(), ..Self::default() }
    }

    /// Reads each setting from its name and its value, but does not resolve them.
    fn unresolved(given: &[(&str, String)]) -> Result<Self, String> {
        let mut spec = Self::default();
        let mut explicit = Vec::new();
        for (name, value) in given {
            match *name {
                "profile" => spec.profile = value.parse().map_err(|error| format!("{error}"))?,
                "detect_within" => {
                    spec.detect_within = Some(value.parse().map_err(|error| format!("detect_within: {error}"))?);
                }
                _ => explicit.push(format!("{name}={value}")),
            }
        }
        spec.explicit = old_names::parse(&explicit).map_err(|error| error.to_string())?.values;
        Ok(spec)
    }
}

/// Checks one setting by itself, and returns the name that the setting has today.
pub(super) fn current_name(name: &str, value: String) -> Result<String, String> {
    let spec = TuningSpec::unresolved(&[(name, value)])?;
    Ok(spec.explicit.first().map_or(name, |(setting, _)| setting.name).to_owned())
}

impl<'de> Deserialize<'de> for TuningSpec {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let table = BTreeMap::<String, toml::Value>::deserialize(deserializer)?;
        let given: Vec<_> = table.iter().map(|(name, value)| (name.as_str(), unquoted(value))).collect();
        let spec = Self::unresolved(&given).map_err(serde::de::Error::custom)?;
        let resolved = spec.profile.settings(spec.detect_within.map(Into::into), &spec.explicit);
        Ok(Self { resolved: resolved.map_err(serde::de::Error::custom)?, ..spec })
    }
}

/// A value as a flag would give it.
pub(crate) fn unquoted(value: &toml::Value) -> String {
    match value {
        toml::Value::String(text) => text.clone(),
        toml::Value::Float(number) => number.to_string(),
        other => other.to_string(),
    }
}

impl Serialize for TuningSpec {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        if self.profile != Profile::default() {
            map.serialize_entry("profile", self.profile.as_str())?;
        }
        if let Some(within) = &self.detect_within {
            map.serialize_entry("detect_within", within)?;
        }
        for (setting, value) in &self.explicit {
            match value {
                SettingValue::Span(_) => map.serialize_entry(setting.name, &value.to_string())?,
                SettingValue::Count(count) => map.serialize_entry(setting.name, count)?,
            }
        }
        map.end()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tidings_core::settings;

    use super::*;
    use crate::scenario::Scenario;
    use crate::sweep::at_point;

    const FILE: &str = "lasts = \"1s\"\n[topology]\nnodes = 3\n";
    const BOTH: &str = "profile = \"wan\"\ndetect_within = \"5s\"\n";

    #[test]
    fn a_profile_and_a_detection_time_give_the_settings_of_an_agent() {
        let explicit = [settings::parse("probe_attempts=2").expect("it is a setting")];
        let expected = Profile::Wan.settings(Some(Duration::from_secs(5)), &explicit).expect("they go together");
        let point = [("detect_within", "5s"), ("tuning.profile", "wan")].map(|(a, b)| (a.to_owned(), b.to_owned()));
        for (text, point) in [
            (format!("{FILE}[tuning]\nprobe_attempts = 2\n{BOTH}"), &[][..]),
            (format!("{BOTH}{FILE}[tuning]\nprobe_attempts = 2\n"), &[]),
            (format!("profile = \"local\"\n{FILE}[tuning]\nprobe_attempts = 2\n"), &point),
        ] {
            let scenario = at_point(&text, "x", point).expect("it is valid");
            assert_eq!(scenario.tuning.tuning(), expected, "{text}");
            let written = Scenario::parse(&scenario.to_toml(), "x").expect("it is read again");
            assert_eq!(written.tuning.tuning(), expected, "{text}");
        }
        assert_eq!(TuningSpec::of(&expected).tuning(), expected);
    }
}
