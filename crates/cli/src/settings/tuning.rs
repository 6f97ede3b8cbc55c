//! Parses the values of `--tuning`, in which a setting may have an old name.

use tidings_core::settings::{Setting, SettingError, SettingValue, old_names};

/// Checks one `NAME=VALUE` of `--tuning`, and returns it for [`settings`].
///
/// # Errors
/// See [`SettingError`].
pub(super) fn check_setting(text: &str) -> Result<String, SettingError> {
    old_names::parse(&[text]).map(|_| text.to_owned())
}

/// Today's name of the setting in one `NAME=VALUE` of `--tuning`. `None` if it sets nothing.
pub(super) fn setting_name(text: &str) -> Option<&'static str> {
    Some(old_names::parse(&[text]).ok()?.values.first()?.0.name)
}

/// Parses all values of `--tuning`, and logs a warning for each that is not used as it was given.
///
/// # Errors
/// See [`SettingError`].
pub(super) fn settings(texts: &[impl AsRef<str>]) -> Result<Vec<(&'static Setting, SettingValue)>, SettingError> {
    let translated = old_names::parse(texts)?;
    for warning in &translated.warnings {
        tracing::warn!(target: "tidings", "{warning}");
    }
    Ok(translated.values)
}
