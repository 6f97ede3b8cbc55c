//! The protocol settings as a table of names, units and ranges, for code that reads or writes settings as text. What
//! each setting does is documented at [`Tuning`].

pub mod estimate;
#[doc(hidden)]
pub mod old_names;
pub mod profile;

use std::fmt;
use std::time::Duration;

use crate::detector::PROBE_INTERVAL_MIN;
use crate::grammar;
use crate::node::Tuning;

/// One setting of [`Tuning`].
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// The name of the setting. Its field in the protocol settings has the same name.
    pub name: &'static str,
    /// The lowest and the highest allowed value.
    pub range: (SettingValue, SettingValue),
    field: fn(&mut Tuning) -> FieldMut<'_>,
}

/// Gives access to the field of a setting.
#[derive(Debug)]
enum FieldMut<'a> {
    Span(&'a mut Duration),
    Count(&'a mut usize),
}

/// The value of a setting.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Debug)]
pub enum SettingValue {
    /// A time span.
    Span(Duration),
    /// A whole number.
    Count(usize),
}

/// Why a setting was refused.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
pub enum SettingError {
    /// No setting has this name.
    #[error("no setting {name:?}{}", hint(name))]
    Unknown {
        /// The unknown name.
        name: String,
    },
    /// The text cannot be parsed as a value of this setting.
    #[error("{name} must be {expected}, not {found:?}")]
    Unreadable {
        /// The name of the setting.
        name: &'static str,
        /// What the value must be.
        expected: &'static str,
        /// The value that was given.
        found: String,
    },
    /// The value is outside of the allowed range.
    #[error("{name} must be {least} to {most}, not {found}")]
    Range {
        /// The name of the setting.
        name: &'static str,
        /// The lowest allowed value.
        least: String,
        /// The highest allowed value.
        most: String,
        /// The value that was given.
        found: String,
    },
    /// Two settings contradict each other.
    #[error("{0}")]
    Conflict(String),
}

crate::debug_as_message!(SettingError);

/// If an unknown name shares at least this many first letters with a setting, the error suggests that setting.
const ALIKE_MIN: usize = 4;

/// All settings. A new one needs a field in [`Tuning`] and a line in this list.
pub const SETTINGS: &[Setting] = &[
    span("probe_interval", PROBE_INTERVAL_MIN.as_millis() as u64, 60_000, |t| {
        FieldMut::Span(&mut t.detector.probe_interval)
    }),
    span("probe_timeout", 1, 10_000, |t| FieldMut::Span(&mut t.detector.probe_timeout)),
    count("probe_attempts", 1, 8, |t| FieldMut::Count(&mut t.detector.probe_attempts)),
    count("indirect_probes", 3, 7, |t| FieldMut::Count(&mut t.detector.indirect_probes)),
    span("evict_after", 1_000, 86_400_000, |t| FieldMut::Span(&mut t.detector.evict_after)),
    span("partition_hold", 1_000, 30 * 86_400_000, |t| FieldMut::Span(&mut t.detector.partition_hold)),
    span("process_pause", 0, 10_000, |t| FieldMut::Span(&mut t.detector.process_pause)),
    span("machine_pause", 0, 60_000, |t| FieldMut::Span(&mut t.detector.machine_pause)),
];

/// Describes a setting that is a time span. The range is in milliseconds.
const fn span(name: &'static str, least: u64, most: u64, slot: fn(&mut Tuning) -> FieldMut<'_>) -> Setting {
    Setting {
        name,
        range: (SettingValue::Span(Duration::from_millis(least)), SettingValue::Span(Duration::from_millis(most))),
        field: slot,
    }
}

const fn count(name: &'static str, least: usize, most: usize, slot: fn(&mut Tuning) -> FieldMut<'_>) -> Setting {
    Setting { name, range: (SettingValue::Count(least), SettingValue::Count(most)), field: slot }
}

/// The setting that an unknown name probably means. Names that other systems use for the heartbeat interval mean
/// `probe_interval`; any other name means the setting that begins with the same letters.
pub fn suggestion(name: &str) -> Option<&'static str> {
    let words: Vec<&str> = name.split(['_', '-']).collect();
    let is_interval = words.last().is_some_and(|word| ["interval", "every", "period"].contains(word));
    if name.contains("heartbeat") || (is_interval && ["probe", "ping"].contains(&words[0])) {
        return Some("probe_interval");
    }
    let alike = |setting: &Setting| setting.name.bytes().zip(name.bytes()).take_while(|(a, b)| a == b).count();
    SETTINGS
        .iter()
        .rev()
        .max_by_key(|setting| alike(setting))
        .filter(|setting| alike(setting) >= ALIKE_MIN)
        .map(|setting| setting.name)
}

fn hint(name: &str) -> String {
    suggestion(name).map_or_else(
        || format!("; the settings are {}", SETTINGS.iter().map(|setting| setting.name).collect::<Vec<_>>().join(", ")),
        |meant| format!("; did you mean {meant}?"),
    )
}

/// The setting with this name.
///
/// # Errors
/// [`SettingError::Unknown`], which names the setting that was probably meant, or lists all settings.
pub fn setting(name: &str) -> Result<&'static Setting, SettingError> {
    SETTINGS.iter().find(|setting| setting.name == name).ok_or_else(|| SettingError::Unknown { name: name.to_owned() })
}

/// Parses `NAME=VALUE` and checks the range.
///
/// # Errors
/// See [`SettingError`].
pub fn parse(text: &str) -> Result<(&'static Setting, SettingValue), SettingError> {
    let (name, value) = text.split_once('=').unwrap_or((text, ""));
    let setting = setting(name.trim())?;
    let value = setting.parse(value.trim())?;
    setting.set(&mut Tuning::default(), value)?;
    Ok((setting, value))
}

/// Checks that every setting is in its range.
///
/// # Errors
/// [`SettingError::Range`].
pub fn check(tuning: &Tuning) -> Result<(), SettingError> {
    for setting in SETTINGS {
        setting.set(&mut tuning.clone(), setting.value(tuning))?;
    }
    Ok(())
}

impl Setting {
    /// The value of this setting in `tuning`.
    pub fn value(&self, tuning: &Tuning) -> SettingValue {
        match (self.field)(&mut tuning.clone()) {
            FieldMut::Span(span) => SettingValue::Span(*span),
            FieldMut::Count(count) => SettingValue::Count(*count),
        }
    }

    /// Sets this setting in `tuning`.
    ///
    /// # Errors
    /// [`SettingError::Range`], or [`SettingError::Unreadable`] for a value of the wrong kind. Then `tuning` is
    /// unchanged.
    pub fn set(&self, tuning: &mut Tuning, value: SettingValue) -> Result<(), SettingError> {
        let (least, most) = self.range;
        match ((self.field)(tuning), value) {
            _ if self.is_of_kind(value) && (value < least || value > most) => {
                let (least, most) = (least.to_string(), most.to_string());
                return Err(SettingError::Range { name: self.name, least, most, found: value.to_string() });
            }
            (FieldMut::Span(span), SettingValue::Span(value)) => *span = value,
            (FieldMut::Count(count), SettingValue::Count(value)) => *count = value,
            _ => return Err(self.unreadable(&value.to_string())),
        }
        Ok(())
    }

    /// Parses a value: `500ms`, `2s` or `1m` for a time span, a whole number for a count.
    ///
    /// # Errors
    /// [`SettingError::Unreadable`].
    pub fn parse(&self, text: &str) -> Result<SettingValue, SettingError> {
        let value = match self.range.0 {
            SettingValue::Span(_) => parse_span(text).map(SettingValue::Span),
            SettingValue::Count(_) => text.parse().ok().map(SettingValue::Count),
        };
        value.ok_or_else(|| self.unreadable(text))
    }

    fn is_of_kind(&self, value: SettingValue) -> bool {
        std::mem::discriminant(&self.range.0) == std::mem::discriminant(&value)
    }

    fn unreadable(&self, found: &str) -> SettingError {
        let expected = match self.range.0 {
            SettingValue::Span(_) => "a number with us, ms, s, m, h or d, such as 500ms",
            SettingValue::Count(_) => "a whole number",
        };
        SettingError::Unreadable { name: self.name, expected, found: found.to_owned() }
    }
}

/// Writes a time span in the largest of the units s, ms and us that needs no fraction.
impl fmt::Display for SettingValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Span(span) => match span.as_nanos() {
                nanos if nanos % 1_000_000_000 == 0 => write!(f, "{}s", span.as_secs()),
                nanos if nanos % 1_000_000 == 0 => write!(f, "{}ms", span.as_millis()),
                _ => write!(f, "{}us", span.as_micros()),
            },
            Self::Count(count) => write!(f, "{count}"),
        }
    }
}

fn parse_span(text: &str) -> Option<Duration> {
    let span = grammar::parse_span(text).ok()?;
    // Round to whole microseconds, the smallest unit that `Display` writes. So a written value is read back unchanged.
    Some(Duration::from_micros((span.as_nanos() as u64 + 500) / 1_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_names_every_field_once_and_the_shipped_value_is_in_range() {
        let shipped = Tuning::default();
        // The switch with which tests leave out a mechanism is no setting.
        let debug = format!("{shipped:?}").replace(&format!("left_out: {:?}", shipped.detector.left_out), "");
        // `Tuning` has three more fields: the struct with the detector's settings, and two settings for experiments.
        assert_eq!(debug.matches(": ").count(), SETTINGS.len() + 3, "{debug}");
        for setting in SETTINGS {
            assert!(debug.contains(&format!("{}: ", setting.name)), "{}", setting.name);
            setting.set(&mut Tuning::default(), setting.value(&shipped)).expect("what ships is in range");
        }
        assert_eq!(check(&shipped), Ok(()));
    }

    #[test]
    fn a_value_is_read_as_it_was_written_and_lands_in_its_own_field() {
        for setting in SETTINGS {
            let mut tuning = Tuning::default();
            let most = setting.parse(&setting.range.1.to_string()).expect("written by us");
            assert_eq!(most, setting.range.1);
            setting.set(&mut tuning, most).expect("the most is in range");
            let changed: Vec<_> =
                SETTINGS.iter().filter(|k| k.value(&tuning) != k.value(&Tuning::default())).map(|k| k.name).collect();
            assert_eq!(changed, [setting.name]);
        }
    }

    #[test]
    fn an_unknown_name_is_answered_with_the_setting_that_was_meant() {
        let error = |name| setting(name).expect_err(name).to_string();
        for name in ["heartbeat", "heartbeat_interval", "heartbeat-interval", "probe-interval", "probe_every"] {
            assert_eq!(error(name), format!("no setting {name:?}; did you mean probe_interval?"));
        }
        assert!(error("evict_afetr").ends_with("did you mean evict_after?"));
        assert!(error("probe_timeuot").ends_with("did you mean probe_timeout?"));
        assert!(error("colour").contains("the settings are probe_interval, probe_timeout"));
    }

    #[test]
    fn what_makes_no_sense_is_refused_and_changes_nothing() {
        let mut tuning = Tuning::default();
        let period = setting("probe_interval").expect("there is one");
        let far = period.parse("2m").expect("a span");
        let error = period.set(&mut tuning, far).expect_err("too long").to_string();
        assert_eq!(error, "probe_interval must be 10ms to 60s, not 120s");
        assert!(matches!(period.parse("2"), Err(SettingError::Unreadable { .. })));
        assert!(matches!(period.set(&mut tuning, SettingValue::Count(3)), Err(SettingError::Unreadable { .. })));
        assert_eq!(tuning, Tuning::default());
        tuning.detector.probe_attempts = 9;
        assert!(check(&tuning).is_err());
    }
}
