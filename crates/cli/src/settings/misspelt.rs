//! Finds `TIDINGS_` variables that nothing reads, but that resemble a known one. Others may be a script's own.

use std::collections::BTreeSet;

use clap::{Command, CommandFactory as _};
use tidings::internal::protections;
use tidings_agent_runtime::http::config::ConfigEntry;

use super::config::is_default;
use super::spelling::variable;
use crate::Cli;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_core::spelling::nearest;

const PREFIX: &str = "TIDINGS_";

/// Secrets have no flag, because other users can read a command line. The systemd unit sets the last two.
const WITHOUT_FLAG: [&str; 4] = ["KEY", "HTTP_TOKEN", "DEFAULT_OUTPUT", "BOOT_ID"];

/// A warning for each misspelt variable. It lacks the value, which may be a secret.
pub(crate) fn variables(tidings: &Command) -> Vec<String> {
    let known = known(tidings);
    let warning = |name: String| {
        let upper = name.to_ascii_uppercase();
        let meant = format!("{PREFIX}{}", meant_by(upper.strip_prefix(PREFIX)?, &known)?);
        (name != meant && variable(&name).is_some()).then(|| {
            format!("the variable {} is unknown and has no effect; did you mean {meant}?", name.escape_debug())
        })
    };
    std::env::vars_os().filter_map(|(name, _)| warning(name.into_string().ok()?)).collect()
}

/// Refuses a variable that was meant for a protection which is off.
pub(super) fn check_protections(shown: &[ConfigEntry]) -> Result<(), CliFailure> {
    let tidings = Cli::command();
    let known = known(&tidings);
    let is_read = |name: &str| name.strip_prefix(PREFIX).is_some_and(|name| known.contains(name));
    let is_set = |name: &str| {
        let key = name.trim_start_matches(PREFIX).to_ascii_lowercase();
        variable(name).is_some() || (shown.iter().any(|entry| entry.key == key) && !is_default(shown, &key))
    };
    protections::check_protections(&protections::variable_names(), is_read, is_set)
        .map_err(|error| CliFailure::new(Exit::Usage, format!("{} {}", error.variable, error.problem)))
}

/// The variables of all commands, without their prefix.
fn known(tidings: &Command) -> BTreeSet<&str> {
    let mut known = BTreeSet::from(WITHOUT_FLAG);
    add_known(tidings, &mut known);
    known
}

fn add_known<'a>(command: &'a Command, known: &mut BTreeSet<&'a str>) {
    known.extend(command.get_arguments().filter_map(|option| option.get_env()?.to_str()?.strip_prefix(PREFIX)));
    command.get_subcommands().for_each(|command| add_known(command, known));
}

/// The known name that is nearest, or else the longest with which `name` begins, as `BIND` for `BIND_ADDR`.
fn meant_by<'a>(name: &str, known: &BTreeSet<&'a str>) -> Option<&'a str> {
    if protections::is_of_kubernetes(name) {
        return None;
    }
    let beginning = || name.rmatch_indices('_').find_map(|(at, _)| known.get(&name[..at]).copied());
    known.get(name).copied().or_else(|| nearest(name, known.iter().copied())).or_else(beginning)
}
