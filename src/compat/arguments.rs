//! The old names on the command line: a command, a flag, the protocol settings and a log target.

use clap::{Arg, ArgAction, ArgMatches, Command};
use tidings_core::compat::settings;
use tidings_core::settings::{Setting, SettingError, SettingValue};
use tracing_subscriber::filter::Targets;

use crate::services::SERVICES_LOG;

/// The old name of the log target [`SERVICES_LOG`].
const OLD_SERVICES_LOG: &str = "tidings::offers";

/// Lets the command line accept the old names. Use the result only for parsing: completions list hidden names too.
pub fn accepting_old_names(tidings: Command) -> Command {
    let limits = Arg::new("limits").long("limits").action(ArgAction::SetTrue).hide(true);
    // `mut_subcommand` would move a command to the end of the help.
    tidings.mut_subcommands(|command| match command.get_name() {
        "registrations" => command.alias("offers"),
        "config" => command.mut_subcommands(|of| if of.get_name() == "show" { of.arg(&limits) } else { of }),
        _ => command,
    })
}

/// The whole output of a command that has no successor, which is `config show --limits`. `matches` must come from
/// [`accepting_old_names`].
pub fn output(matches: &ArgMatches) -> Option<&'static str> {
    let show = matches.subcommand_matches("config")?.subcommand_matches("show")?;
    show.get_flag("limits").then_some(include_str!("../../docs/reference/limits.md"))
}

/// Checks one `NAME=VALUE` of `--tuning`, and returns it for [`settings`](fn@settings).
///
/// # Errors
/// See [`SettingError`].
pub fn check_setting(text: &str) -> Result<String, SettingError> {
    settings::parse(&[text]).map(|_| text.to_owned())
}

/// Today's name of the setting in one `NAME=VALUE` of `--tuning`. `None` if it sets nothing.
pub fn setting_name(text: &str) -> Option<&'static str> {
    Some(settings::parse(&[text]).ok()?.values.first()?.0.name)
}

/// Parses all values of `--tuning`, and logs a warning for each that is not used as it was given.
///
/// # Errors
/// See [`SettingError`].
pub fn settings(texts: &[impl AsRef<str>]) -> Result<Vec<(&'static Setting, SettingValue)>, SettingError> {
    let translated = settings::parse(texts)?;
    for warning in &translated.warnings {
        tracing::warn!(target: "tidings", "{warning}");
    }
    Ok(translated.values)
}

/// Applies the level of an old log target to its successor, unless the filter names the successor too.
pub fn log_targets(targets: Targets) -> Targets {
    let level = |name| targets.iter().find(|(target, _)| *target == name).map(|(_, level)| level);
    match (level(OLD_SERVICES_LOG), level(SERVICES_LOG)) {
        (Some(level), None) => targets.with_target(SERVICES_LOG, level),
        _ => targets,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_old_log_target_sets_the_level_of_its_successor() {
        let logs = |filter: &str| {
            log_targets(filter.parse().expect("a filter")).would_enable(SERVICES_LOG, &tracing::Level::DEBUG)
        };
        assert!(logs("warn,tidings::offers=debug") && !logs("debug,tidings::offers=off") && !logs("warn"));
        assert!(!logs("tidings::offers=debug,tidings::services=warn"));
    }
}
