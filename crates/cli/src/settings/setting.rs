//! The settings of a node. The arguments of `tidings node` define them: the flag `--data-dir`, for example, is
//! `TIDINGS_DATA_DIR` in the environment and `data_dir` in the configuration file.

use clap::builder::ValueParser;
use clap::{Arg, ArgAction, Command};
use tidings_core::secrets;

/// Returns every setting: the arguments of `tidings node` and the global ones.
pub(crate) fn settings(command: &Command) -> Vec<Arg> {
    let node = command.find_subcommand("node").expect("there is such a command");
    let all = node.get_arguments().chain(command.get_arguments());
    // `--config` is no setting, because the configuration file cannot say where it is itself.
    let is_setting = |argument: &&Arg| {
        let is_asking = matches!(
            argument.get_action(),
            ArgAction::Help | ArgAction::HelpLong | ArgAction::HelpShort | ArgAction::Version
        );
        argument.get_long().is_some_and(|long| long != "config") && !is_asking
    };
    all.filter(is_setting).cloned().collect()
}

/// The key of a setting in the configuration file: its flag with `_` for `-`.
pub(crate) fn key(setting: &Arg) -> String {
    setting.get_long().unwrap_or(setting.get_id().as_str()).replace('-', "_")
}

/// Whether a setting may have several values.
pub(crate) fn is_list(setting: &Arg) -> bool {
    matches!(setting.get_action(), ArgAction::Append)
}

/// Whether a setting is true or false, and its flag has no value.
pub(crate) fn is_switch(setting: &Arg) -> bool {
    matches!(setting.get_action(), ArgAction::SetTrue)
}

/// Whether a setting is true or false.
pub(crate) fn is_boolean(setting: &Arg) -> bool {
    setting.get_value_parser().type_id() == ValueParser::bool().type_id()
}

/// Whether a setting is a list of `KEY=VALUE`. The configuration file can have it as a table.
pub(crate) fn is_table(setting: &Arg) -> bool {
    is_list(setting) && setting.get_value_names().unwrap_or_default().iter().any(|name| name.contains('='))
}

/// Replaces the parts of a setting that may hold passwords by `...`: the text of a check, which may have secret
/// headers, the command of an `exec:` target, and the credentials and query of a URL.
pub(crate) fn without_secrets(key: &str, value: &str) -> String {
    match value.split_once("check=") {
        Some((before, _)) if key.starts_with("service") => format!("{before}check=..."),
        _ if key == "check" => "...".to_owned(),
        _ => match value.split_once("exec:") {
            Some((before, _)) => format!("{before}exec:..."),
            None if value.contains("://") && !key.starts_with("service") => secrets::without_secrets(value),
            None => value.to_owned(),
        },
    }
}
