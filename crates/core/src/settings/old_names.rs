//! Translates the protocol settings of 0.1.0 into those of [`SETTINGS`](crate::settings::SETTINGS). Recordings,
//! scenarios and configuration files have them.

use std::ops::RangeInclusive;

use crate::settings::{self, Setting, SettingError, SettingValue};

/// Each old name, and the name of the same setting today.
const RENAMED: &[(&str, &str)] = &[
    ("answer_within", "probe_timeout"),
    ("observe_every", "probe_interval"),
    ("tries", "probe_attempts"),
    ("witnesses", "indirect_probes"),
];

/// Settings without a successor.
const REMOVED: &[&str] = &["gossip_fanout", "gossip_period", "probe_period", "probe_rtt"];

/// 0.1.0 had another setting of this name, with this wider range.
const WIDER: (&str, RangeInclusive<usize>) = ("indirect_probes", 1..=32);

/// Settings under today's names.
#[derive(Default, Debug)]
pub struct TranslatedSettings {
    /// The settings that have an effect, in the given order.
    pub values: Vec<(&'static Setting, SettingValue)>,
    /// One sentence for each setting that is not used as it was given.
    pub warnings: Vec<String>,
}

/// Parses each `NAME=VALUE` as [`settings::parse`] does, and accepts the names and values of 0.1.0 too. If a setting
/// is given under both of its names, the old name wins.
///
/// # Errors
/// See [`SettingError`].
pub fn parse(texts: &[impl AsRef<str>]) -> Result<TranslatedSettings, SettingError> {
    let given: Vec<(&str, &str)> = texts.iter().map(|text| name_and_value(text.as_ref())).collect();
    let names: Vec<&str> = given.iter().map(|(name, _)| *name).collect();
    let mut translated = TranslatedSettings::default();
    for (name, value) in given {
        match successor(name, &names) {
            Ok(successor) => translated.add(successor, name, value)?,
            Err(warning) => translated.warn(warning),
        }
    }
    Ok(translated)
}

/// Whether only 0.1.0 had a setting of this name.
pub fn is_old(name: &str) -> bool {
    REMOVED.contains(&name) || RENAMED.iter().any(|(old, _)| *old == name)
}

/// Today's name of a setting that is given together with the settings `names`. The error says why it has no effect.
pub(crate) fn successor<'a>(name: &'a str, names: &[&str]) -> Result<&'a str, String> {
    if REMOVED.contains(&name) {
        return Err(format!("the setting {name} has no effect any more; remove it"));
    }
    if let Some((old, _)) = RENAMED.iter().find(|(old, new)| *new == name && names.contains(old)) {
        return Err(format!("the setting {name} has no effect, because {old} sets the same; remove one of them"));
    }
    Ok(RENAMED.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new))
}

fn name_and_value(text: &str) -> (&str, &str) {
    let (name, value) = text.split_once('=').unwrap_or((text, ""));
    (name.trim(), value.trim())
}

impl TranslatedSettings {
    fn add(&mut self, name: &str, given_as: &str, value: &str) -> Result<(), SettingError> {
        let was_allowed = given_as == WIDER.0 && value.parse().is_ok_and(|count| WIDER.1.contains(&count));
        let parsed = match settings::parse(&format!("{name}={value}")) {
            Err(error) if was_allowed => {
                let setting = settings::setting(name)?;
                let (least, most) = setting.range;
                let nearest = if setting.parse(value)? < least { least } else { most };
                self.warn(format!("{error}; using {nearest}"));
                (setting, nearest)
            }
            other => other?,
        };
        self.values.push(parsed);
        Ok(())
    }

    fn warn(&mut self, warning: String) {
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The values as text, and the warnings.
    fn parsed(line: &str) -> (String, Vec<String>) {
        let TranslatedSettings { values, warnings } = parse(&line.split(' ').collect::<Vec<_>>()).expect(line);
        let values: Vec<_> = values.iter().map(|(setting, value)| format!("{}={value}", setting.name)).collect();
        (values.join(" "), warnings)
    }

    #[test]
    fn a_renamed_setting_sets_its_successor_without_a_warning() {
        let (values, warnings) = parsed("observe_every=630ms answer_within=93ms tries=2 witnesses=4 evict_after=43s");
        let expected = "probe_interval=630ms probe_timeout=93ms probe_attempts=2 indirect_probes=4 evict_after=43s";
        assert_eq!((values.as_str(), warnings.len()), (expected, 0));
    }

    #[test]
    fn a_removed_setting_gives_one_warning_however_often_it_is_given() {
        for name in REMOVED {
            let warning = format!("the setting {name} has no effect any more; remove it");
            assert_eq!(parsed(&format!("{name}=1 {name}=2")), (String::new(), vec![warning]));
        }
    }

    #[test]
    fn a_value_of_the_old_range_is_clamped_with_a_warning() {
        for (given, used) in [(1, 3), (2, 3), (8, 7), (32, 7)] {
            let warning = format!("indirect_probes must be 3 to 7, not {given}; using {used}");
            assert_eq!(parsed(&format!("indirect_probes={given}")), (format!("indirect_probes={used}"), vec![warning]));
        }
        assert_eq!(parsed("indirect_probes=5"), ("indirect_probes=5".to_owned(), Vec::new()));
    }

    #[test]
    fn what_no_release_accepted_is_refused() {
        for text in ["indirect_probes=0", "indirect_probes=33", "witnesses=2", "tries=often", "colour=1"] {
            assert!(parse(&[text]).is_err(), "{text}");
        }
    }

    #[test]
    fn the_old_name_wins_in_any_order() {
        for line in ["witnesses=4 indirect_probes=20", "indirect_probes=20 witnesses=4"] {
            let (values, warnings) = parsed(line);
            assert_eq!(values, "indirect_probes=4");
            assert!(matches!(&warnings[..], [one] if one.contains("because witnesses sets the same")), "{warnings:?}");
        }
    }

    proptest! {
        #[test]
        fn every_accepted_value_is_in_range(
            texts in proptest::collection::vec("(indirect_probes|witnesses|tries|probe_rtt|.{0,3})=?[0-9]{0,2}s?", 0..4)
        ) {
            for (setting, value) in parse(&texts).map(|translated| translated.values).unwrap_or_default() {
                prop_assert!(setting.range.0 <= value && value <= setting.range.1);
            }
        }
    }
}
