//! The old names on the command line: a command, a flag, the protocol settings and a log target.

use clap::{Arg, ArgAction, ArgMatches, Command};
use tidings_core::settings::old_names as settings;
use tidings_core::settings::{Setting, SettingError, SettingValue};
use tracing_subscriber::filter::Targets;

use tidings_writes::SERVICES_LOG;

use crate::CLI_LOG;

/// The old name of the log target [`SERVICES_LOG`].
const OLD_SERVICES_LOG: &str = "tidings::offers";

/// Up to 0.1.5, each module of the command line was a log target.
const OLD_CLI_MODULES: &str = "tidings::cli::";

/// Lets the command line accept the old names. Use the result only for parsing: completions list hidden names too.
pub(crate) fn accepting_old_names(tidings: Command) -> Command {
    let limits = Arg::new("limits").long("limits").action(ArgAction::SetTrue).hide(true);
    // `mut_subcommand` would move a command to the end of the help.
    tidings.mut_subcommands(|command| match command.get_name() {
        "registrations" => command.alias("offers"),
        "config" => command.mut_subcommands(|of| if of.get_name() == "show" { of.arg(&limits) } else { of }),
        _ => command,
    })
}

/// Whether the command is `config show --limits`, which has no successor. `matches` must come from
/// [`accepting_old_names`].
pub(crate) fn asks_for_limits(matches: &ArgMatches) -> bool {
    let show = matches.subcommand_matches("config").and_then(|config| config.subcommand_matches("show"));
    show.is_some_and(|show| show.get_flag("limits"))
}

/// Checks one `NAME=VALUE` of `--tuning`, and returns it for [`settings`](fn@settings).
///
/// # Errors
/// See [`SettingError`].
pub(crate) fn check_setting(text: &str) -> Result<String, SettingError> {
    settings::parse(&[text]).map(|_| text.to_owned())
}

/// Today's name of the setting in one `NAME=VALUE` of `--tuning`. `None` if it sets nothing.
pub(crate) fn setting_name(text: &str) -> Option<&'static str> {
    Some(settings::parse(&[text]).ok()?.values.first()?.0.name)
}

/// Parses all values of `--tuning`, and logs a warning for each that is not used as it was given.
///
/// # Errors
/// See [`SettingError`].
pub(crate) fn settings(texts: &[impl AsRef<str>]) -> Result<Vec<(&'static Setting, SettingValue)>, SettingError> {
    let translated = settings::parse(texts)?;
    for warning in &translated.warnings {
        tracing::warn!(target: "tidings", "{warning}");
    }
    Ok(translated.values)
}

/// Applies the level of an old log target to its successor, unless the filter names the successor too. Of several with
/// one successor, the most verbose counts.
pub(crate) fn log_targets(mut targets: Targets) -> Targets {
    for successor in [SERVICES_LOG, CLI_LOG] {
        let is_named = targets.iter().any(|(target, _)| target == successor);
        let old = targets.iter().filter(|(target, _)| successor_of(target) == Some(successor));
        if let Some(level) = old.map(|(_, level)| level).max()
            && !is_named
        {
            targets = targets.with_target(successor, level);
        }
    }
    targets
}

fn successor_of(log_target: &str) -> Option<&'static str> {
    match log_target {
        OLD_SERVICES_LOG => Some(SERVICES_LOG),
        _ if log_target.starts_with(OLD_CLI_MODULES) => Some(CLI_LOG),
        _ => None,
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

    #[test]
    fn a_module_of_the_command_line_sets_the_level_of_all_its_lines() {
        let logs =
            |filter: &str| log_targets(filter.parse().expect("a filter")).would_enable(CLI_LOG, &tracing::Level::INFO);
        assert!(logs("warn,tidings::cli::settings::http=info,tidings::cli::member=off") && !logs("warn"));
        assert!(!logs("tidings::cli::settings=info,tidings::cli=warn"));
    }
}
