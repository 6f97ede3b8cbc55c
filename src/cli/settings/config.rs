//! Reads the settings of a node and remembers where each value comes from. A flag wins over its environment variable,
//! the variable over the configuration file, and the file over the default.
//!
//! The arguments of `tidings node` define all settings. The flag `--data-dir`, for example, is `TIDINGS_DATA_DIR` in
//! the environment and `data_dir` in the file. A new argument of `tidings node` needs no change in this module.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};
use tidings_agent::compat;
use tidings_agent::http::ConfigEntry;
use tidings_agent::services::ServiceDefinition;
use tidings_core::node::Tuning;
use tidings_core::settings::estimate::Estimate;
use tidings_core::settings::profile::Profile;
use tidings_core::settings::{SETTINGS, Setting, SettingValue};

use super::config_file::{ConfigFile, FileError};
use super::config_location::{FILE_ENV, config_argument, find, named};
use super::node_args::check_ids;
use super::setting::{is_list, is_switch, key, settings};
use super::tags;
use crate::cli::exit::{CliFailure, Exit};
use crate::cli::{hints, keys};

const EXAMPLES: &str = "\
The configuration file is the one named by --config or TIDINGS_CONFIG. Without these, tidings node takes \
the first that exists of:
  ./tidings.toml
  $XDG_CONFIG_HOME/tidings/tidings.toml, or ~/.config/tidings/tidings.toml
  /etc/tidings/tidings.toml

The file can name commands to run. A file that other users can write is therefore refused. ./tidings.toml is also \
refused if it or its directory belongs to another user.

Example:
  cluster = \"demo\"
  name = \"a\"
  bind = \"127.0.0.1:7900\"
  join = [\"127.0.0.1:7901\", \"dns:seeds.example:7900\"]

  [[service]]
  name = \"web\"
  addr = \"127.0.0.1:8080\"
  tag = [\"v1\"]
  meta = { owner = \"me\" }

  [[service.check]]
  target = \"http://127.0.0.1:8080/health\"
  interval = \"5s\"";

/// Check the configuration file, or print all settings.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ConfigArgs {
    #[command(subcommand)]
    command: ConfigCommand,
}

#[derive(Debug, clap::Subcommand)]
enum ConfigCommand {
    /// Read the configuration file and print everything that is wrong with it
    Check {
        #[command(flatten)]
        file: FileArg,
    },
    /// Print every setting with its value
    Show {
        #[command(flatten)]
        file: FileArg,
        /// Also print where each value comes from
        #[arg(long)]
        origin: bool,
        /// Options of `tidings node` to apply, written after `--`
        #[arg(last = true, value_name = "OPTION")]
        options: Vec<OsString>,
    },
}

/// The option that names the configuration file.
#[derive(Debug, clap::Args)]
pub(crate) struct FileArg {
    /// The configuration file; `tidings config --help` lists the default locations
    #[arg(long, env = FILE_ENV, value_name = "FILE", help_heading = None::<&str>)]
    config: Option<PathBuf>,
}

/// Parses the command line, and reads the configuration file for commands that run a member. Values of the file apply
/// where neither a flag nor an environment variable is set.
///
/// # Errors
/// The configuration file is invalid. If the arguments are invalid, this function does not return, because clap prints
/// the error and ends the process.
pub(crate) fn parse(command: Command, arguments: &[OsString]) -> Result<(ArgMatches, ConfigFile), CliFailure> {
    let settings = settings(&command);
    let (command, file) = with_file_defaults(command, arguments)?;
    match command.try_get_matches_from(arguments) {
        Ok(matches) => check_member_needs(&settings, &matches, &file).map(|()| (matches, file)),
        Err(error) => match hints::hint(&error, arguments) {
            Some(hint) => Err(CliFailure::new(Exit::Usage, hint)),
            None => error.exit(),
        },
    }
}

/// Returns every setting of a node with the value in effect and its origin, without secrets. Empty for commands that
/// run no member.
pub(crate) fn effective(command: &Command, matches: &ArgMatches, file: &ConfigFile) -> Vec<ConfigEntry> {
    let Some((_, node)) = matches.subcommand().filter(|(name, _)| MEMBER_COMMANDS.contains(name)) else {
        return Vec::new();
    };
    let shown = |setting: &Arg| {
        let id = setting.get_id().as_str();
        let of = if node.try_contains_id(id).is_ok() { node } else { matches };
        let raw = of.get_raw(id).into_iter().flatten();
        let values: Vec<_> = raw.map(|value| without_secrets(&key(setting), &value.to_string_lossy())).collect();
        let value = (!values.is_empty()).then(|| values.join(if key(setting) == "service" { "\n" } else { "," }));
        let mut shown = ConfigEntry::new(key(setting), value);
        shown.origin = Some(origin(setting, of, file));
        shown
    };
    settings(command).iter().map(shown).collect()
}

/// Replaces the parts of a setting that may hold passwords by `...`: the text of a check, which may have secret
/// headers, and the command of an `exec:` target.
fn without_secrets(key: &str, value: &str) -> String {
    match value.split_once("check=") {
        Some((before, _)) if key == "service" => format!("{before}check=..."),
        _ if key == "check" => "...".to_owned(),
        _ => match value.split_once("exec:") {
            Some((before, _)) => format!("{before}exec:..."),
            None => value.to_owned(),
        },
    }
}

/// Subcommands that run a member. Only they read the configuration file. `run` and `dev` take all its settings only if
/// the user names it, because the default locations have those of this machine's agent, such as its name and its ports.
const MEMBER_COMMANDS: [&str; 3] = ["node", "run", "dev"];

/// The values of each setting as text. The keys are the names in the configuration file.
pub(crate) type Values = BTreeMap<String, Vec<String>>;

/// The command line and the configuration file after they were parsed again for a running node.
pub(crate) struct ReloadedConfig {
    pub(crate) matches: ArgMatches,
    pub(crate) values: Values,
    /// The settings without secrets, for display.
    pub(crate) shown: Vec<ConfigEntry>,
}

/// Parses the command line and the configuration file again, for a node that is running. Unlike [`parse`], this never
/// ends the process.
///
/// # Errors
/// The file or the arguments are invalid.
pub(crate) fn read_again(arguments: &[OsString]) -> Result<ReloadedConfig, CliFailure> {
    let command = <crate::cli::Cli as clap::CommandFactory>::command();
    let settings = settings(&command);
    let (filled, file) = with_file_defaults(command.clone(), arguments)?;
    let matches = filled.try_get_matches_from(arguments);
    let matches = matches.map_err(|error| CliFailure::new(Exit::Usage, error.to_string()))?;
    check_member_needs(&settings, &matches, &file)?;
    let of = matches.subcommand().map_or(&matches, |(_, of)| of);
    let value = |setting: &Arg| {
        let raw = of.try_get_raw(setting.get_id().as_str()).ok().flatten();
        (key(setting), raw.into_iter().flatten().map(|value| value.to_string_lossy().into_owned()).collect())
    };
    let values = settings.iter().map(value).collect();
    let shown = effective(&command, &matches, &file);
    Ok(ReloadedConfig { matches, values, shown })
}

/// Finds and reads the configuration file, and makes its values the defaults of the arguments of `command`. Does
/// nothing for commands that run no member, or if the user asks for help.
fn with_file_defaults(mut command: Command, arguments: &[OsString]) -> Result<(Command, ConfigFile), CliFailure> {
    let mut used = ConfigFile::default();
    let runs = subcommand_name(&command, arguments).filter(|name| MEMBER_COMMANDS.contains(&name.as_str()));
    let asks_for_help = arguments
        .iter()
        .take_while(|argument| *argument != "--")
        .any(|argument| argument == "--help" || argument == "-h");
    if let Some(name) = runs.filter(|_| !asks_for_help) {
        let settings = settings(&command);
        let named = named(config_argument(arguments));
        let path = if name == "node" { find(named)? } else { named };
        let file =
            path.map(|path| ConfigFile::read(&path, &settings)).transpose().map_err(|errors| failure(&errors))?;
        #[cfg(unix)]
        let file = file_of_run(&command, arguments, &settings, file);
        if let Some(file) = file {
            used = file.clone();
            for (id, (values, _)) in file.values {
                let is_global = command.get_arguments().any(|argument| *argument.get_id() == id);
                let put = move |argument: Arg| with_default(argument, values);
                command = if is_global {
                    command.mut_arg(id, put)
                } else {
                    command.mut_subcommand(&name, |runs| runs.mut_arg(id, put))
                };
            }
        }
    }
    Ok((command, used))
}

/// The file that applies in place of the `named` one, if the command is `run` and an agent runs on this machine.
#[cfg(unix)]
fn file_of_run(
    command: &Command,
    arguments: &[OsString],
    settings: &[Arg],
    named: Option<ConfigFile>,
) -> Option<ConfigFile> {
    use super::machine_agent::{named_file, unnamed_file};

    let matches = command.clone().try_get_matches_from(arguments).ok();
    match (matches.as_ref().and_then(|matches| matches.subcommand_matches("run")), named) {
        (None, named) => named,
        (Some(run), Some(named)) => Some(named_file(run, named)),
        (Some(run), None) => unnamed_file(run, settings),
    }
}

/// The name of the subcommand, which may follow global options. `None` if the options before it are invalid.
fn subcommand_name(command: &Command, arguments: &[OsString]) -> Option<String> {
    let globals = command.get_arguments().map(|global| global.clone().env(None));
    let before = Command::new("tidings").args(globals).allow_external_subcommands(true);
    before.try_get_matches_from(arguments).ok()?.subcommand_name().map(str::to_owned)
}

/// Settings that protect nothing without others. clap cannot check this, because it takes the values of the file for
/// defaults.
const NEEDS: [(&str, &[&str]); 6] = [
    ("http_cert", &["http_key"]),
    ("http_key", &["http_cert"]),
    ("xds_client_ca", &["http_cert", "http_key"]),
    ("tls_ca", &["tls_cert", "tls_key"]),
    ("tls_cert", &["tls_ca", "tls_key"]),
    ("tls_key", &["tls_ca", "tls_cert"]),
];

/// Refuses a part of a TLS setting without the rest. `matches` are those of a command that runs a member.
fn check_needs(settings: &[Arg], matches: &ArgMatches, file: &ConfigFile) -> Result<(), CliFailure> {
    let is_set = |id: &str| matches.try_contains_id(id).unwrap_or(false);
    for (id, needed) in NEEDS.into_iter().filter(|(id, _)| is_set(id)) {
        let missing: Vec<&str> = needed.iter().copied().filter(|other| !is_set(other)).collect();
        if missing.is_empty() {
            continue;
        }
        let setting = settings.iter().find(|setting| setting.get_id() == id).expect("NEEDS names only settings");
        let flags: Vec<String> = missing.iter().map(|other| format!("--{}", other.replace('_', "-"))).collect();
        let (from, missing, flags) = (origin(setting, matches, file), missing.join(" and "), flags.join(" and "));
        let text =
            format!("{id} is set ({from}) without {missing}; add {flags} or the same in the file, or remove {id}");
        return Err(CliFailure::new(Exit::Usage, text));
    }
    Ok(())
}

/// Like [`check_needs`], for the whole command line.
fn check_member_needs(settings: &[Arg], matches: &ArgMatches, file: &ConfigFile) -> Result<(), CliFailure> {
    let member = matches.subcommand().filter(|(name, _)| MEMBER_COMMANDS.contains(name));
    member.map_or(Ok(()), |(_, matches)| check_needs(settings, matches, file))
}

/// Runs `tidings config` and returns the text to print.
///
/// # Errors
/// The file or the options are invalid.
pub(crate) fn run(args: &ConfigArgs, command: &Command) -> Result<String, CliFailure> {
    let settings = settings(command);
    match &args.command {
        ConfigCommand::Check { file } => {
            let Some(path) = find(file.config.clone())? else {
                return Ok("there is no configuration file; none is required\n".to_owned());
            };
            let file = ConfigFile::read(&path, &settings).map_err(|errors| failure(&errors))?;
            let matches = parse_options(&settings, &file, &[])?;
            check_needs(&settings, &matches, &file)?;
            protocol_settings(&matches)?;
            tags::merged(matches.get_many("tags").into_iter().flatten())?;
            let services: Vec<&ServiceDefinition> = matches.get_many("service").into_iter().flatten().collect();
            check_ids(&services, matches.get_one::<String>("name").map_or("", String::as_str))?;
            Ok(format!("{}: {} settings, nothing wrong\n", path.display(), file.values.len()))
        }
        ConfigCommand::Show { file, origin, options } => {
            let file = match find(file.config.clone())? {
                Some(path) => ConfigFile::read(&path, &settings).map_err(|errors| failure(&errors))?,
                None => ConfigFile::default(),
            };
            show(&settings, &file, options, *origin)
        }
    }
}

fn with_default(setting: Arg, values: Vec<String>) -> Arg {
    setting.required(false).default_values(values)
}

fn failure(errors: &[FileError]) -> CliFailure {
    let lines: Vec<_> = errors.iter().map(ToString::to_string).collect();
    CliFailure::new(Exit::Usage, lines.join("\nerror: "))
}

/// Parses `options` like those of `tidings node`, with the values of the file as defaults.
fn parse_options(settings: &[Arg], file: &ConfigFile, options: &[OsString]) -> Result<ArgMatches, CliFailure> {
    let filled = settings.iter().map(|setting| match file.values.get(setting.get_id().as_str()) {
        Some((values, _)) => with_default(setting.clone(), values.clone()),
        None => setting.clone().required(false),
    });
    let command = Command::new("options").no_binary_name(true).args(filled);
    command.try_get_matches_from(options).map_err(|error| CliFailure::new(Exit::Usage, error.to_string()))
}

/// The settings of a node from which the protocol settings follow. `tuning` holds the resulting protocol settings.
struct ProtocolSettings {
    profile: Profile,
    detect_within: Option<Duration>,
    explicit: Vec<(&'static Setting, SettingValue)>,
    tuning: Tuning,
}

fn protocol_settings(matches: &ArgMatches) -> Result<ProtocolSettings, CliFailure> {
    let profile = matches.get_one::<Profile>("profile").copied().unwrap_or_default();
    let detect_within = matches.get_one("detect_within").copied();
    let texts: Vec<&String> = matches.get_many("tuning").into_iter().flatten().collect();
    let explicit = compat::arguments::settings(&texts).map_err(|error| CliFailure::caused(Exit::Usage, &error))?;
    let tuning = profile.settings(detect_within, &explicit).map_err(|error| CliFailure::caused(Exit::Usage, &error))?;
    Ok(ProtocolSettings { profile, detect_within, explicit, tuning })
}

/// Returns a line for each protocol setting, with its origin. The lines are TOML comments, because these values follow
/// from settings that are printed before.
fn protocol_setting_lines(
    settings: &[Arg],
    matches: &ArgMatches,
    file: &ConfigFile,
) -> Result<Vec<(String, String)>, CliFailure> {
    let ProtocolSettings { profile, detect_within, explicit, tuning } = protocol_settings(matches)?;
    let from = |id: &str| {
        let setting = settings.iter().find(|setting| setting.get_id() == id);
        setting.map(|setting| origin(setting, matches, file)).unwrap_or_default()
    };
    let line = |setting: &Setting| {
        let derived = ["probe_interval", "probe_timeout", "probe_attempts"].contains(&setting.name);
        let origin = match () {
            () if explicit.iter().any(|(other, _)| other.name == setting.name) => format!("tuning: {}", from("tuning")),
            () if detect_within.is_some() && derived => format!("detect_within: {}", from("detect_within")),
            () => format!("profile {profile}: {}", from("profile")),
        };
        (format!("# {} = {}", setting.name, setting.value(&tuning)), origin)
    };
    let estimate = Estimate::of(&tuning, &profile.conditions());
    let mut lines: Vec<_> = SETTINGS.iter().map(line).collect();
    lines.push((format!("# {estimate}"), "estimated from these".to_owned()));
    Ok(lines)
}

/// Returns every setting as a line of a configuration file, with its origin if `has_origin` is set.
fn show(settings: &[Arg], file: &ConfigFile, options: &[OsString], has_origin: bool) -> Result<String, CliFailure> {
    let matches = parse_options(settings, file, options)?;
    let mut lines: Vec<_> =
        settings.iter().map(|setting| (line(setting, &matches), origin(setting, &matches, file))).collect();
    lines.extend(protocol_setting_lines(settings, &matches, file)?);
    // The last line is a long sentence. It is ignored here, because it would move the origins of all settings to the
    // right.
    let width = lines.iter().map(|(line, _)| line.chars().count()).filter(|width| *width <= 100).max().unwrap_or(0);
    let mut text = String::new();
    for (line, origin) in lines {
        if has_origin {
            writeln!(text, "{line:width$}  # {origin}").expect("writing to a string does not fail");
        } else {
            text += &line;
            text.push('\n');
        }
    }
    let is_set = std::env::var_os(keys::KEY_VARIABLE).is_some_and(|value| !value.is_empty());
    let state = if is_set { "set" } else { "not set" };
    writeln!(text, "# {} is {state} in the environment", keys::KEY_VARIABLE)
        .expect("writing to a string does not fail");
    Ok(text)
}

fn line(setting: &Arg, matches: &ArgMatches) -> String {
    let key = key(setting);
    let raw = matches.get_raw(setting.get_id().as_str());
    let values: Vec<_> = raw.into_iter().flatten().map(|value| value.to_string_lossy().into_owned()).collect();
    let quoted = |value: &String| serde_json::to_string(value).expect("text is always written");
    match values.as_slice() {
        [] if !is_switch(setting) => format!("# {key} is not set"),
        [] => format!("{key} = false"),
        [value] if is_switch(setting) => format!("{key} = {value}"),
        values if is_list(setting) => format!("{key} = [{}]", values.iter().map(quoted).collect::<Vec<_>>().join(", ")),
        [value, ..] => format!("{key} = {}", quoted(value)),
    }
}

/// The origin of a value that neither the user nor the configuration file has set.
const DEFAULT: &str = "default";

/// Whether neither the user nor the configuration file has set this setting.
pub(crate) fn is_default(settings: &[ConfigEntry], key: &str) -> bool {
    settings.iter().any(|setting| setting.key == key && setting.origin.as_deref() == Some(DEFAULT))
}

fn origin(setting: &Arg, matches: &ArgMatches, file: &ConfigFile) -> String {
    let id = setting.get_id().as_str();
    match (matches.value_source(id), file.values.get(id)) {
        (Some(ValueSource::CommandLine), _) => format!("flag --{}", setting.get_long().unwrap_or(id)),
        (Some(ValueSource::EnvVariable), _) => {
            format!("environment {}", setting.get_env().unwrap_or_default().to_string_lossy())
        }
        (_, Some((_, line))) => format!("{}:{line}", file.path.display()),
        _ => DEFAULT.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::Cli;

    fn command() -> Command {
        Cli::command()
    }

    fn parsed(text: &str) -> Result<ConfigFile, String> {
        ConfigFile::parse(std::path::Path::new("t.toml"), text, &settings(&command()))
            .map_err(|errors| errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))
    }

    #[test]
    fn shown_settings_contain_no_secret_of_a_check_or_a_command() {
        let service = r#"name=web,addr=h:80,check=http://h "header=Authorization: s3cret""#;
        assert_eq!(without_secrets("service", service), "name=web,addr=h:80,check=...");
        assert_eq!(without_secrets("check", "http://user:s3cret@h"), "...");
        assert_eq!(without_secrets("join", "exec:find --password s3cret"), "exec:...");
        assert_eq!(without_secrets("join", "seed:7900,exec:find --password s3cret"), "seed:7900,exec:...");
        assert_eq!(without_secrets("join", "seed:7900"), "seed:7900");
    }

    #[test]
    fn shown_settings_name_their_origin_and_are_a_valid_file() {
        let settings = settings(&command());
        let file = parsed("name = \"a\"\njoin = [\"127.0.0.1:1\"]\n").expect("it is right");
        let options = ["--cluster".into(), "c\"d".into()];
        let text = show(&settings, &file, &options, true).expect("the options are right");
        let of = |key: &str| text.lines().find(|line| line.starts_with(key)).unwrap_or_else(|| panic!("{key}: {text}"));
        assert!(of("name = \"a\"").ends_with("# t.toml:1"), "{text}");
        assert!(of("join = [\"127.0.0.1:1\"]").ends_with("# t.toml:2"));
        assert!(of("cluster = \"c\\\"d\"").ends_with("# flag --cluster"));
        assert!(of("bind = \"127.0.0.1:7900\"").ends_with("# default"));
        let again = parsed(&text).expect("what is shown can be read");
        assert_eq!(again.values["name"].0, ["a"]);
    }

    #[test]
    fn the_protocols_settings_are_shown_with_what_made_them() {
        let settings = settings(&command());
        let file = parsed("profile = \"wan\"\n\n[tuning]\nindirect_probes = 5\n").expect("it is right");
        let show = |options: &[&str]| {
            let options: Vec<OsString> = options.iter().map(Into::into).collect();
            show(&settings, &file, &options, true)
        };
        let text = show(&["--detect-within", "4s"]).expect("the options are right");
        let of = |key: &str| text.lines().find(|line| line.starts_with(key)).unwrap_or_else(|| panic!("{key}: {text}"));
        assert!(of("# indirect_probes = 5").ends_with("# tuning: t.toml:3"), "{text}");
        assert!(of("# probe_interval = ").ends_with("# detect_within: flag --detect-within"), "{text}");
        assert!(of("# evict_after = 60s").ends_with("# profile wan: t.toml:1"), "{text}");
        assert!(of("# all members know of a crash after").contains("4.00 s (worst)"), "{text}");
        assert!(parsed(&text).is_ok(), "what is shown can be read");
        let error = show(&["--detect-within", "100ms"]).expect_err("too soon").to_string();
        assert!(error.contains("detect_within must be "), "{error}");
    }
}
