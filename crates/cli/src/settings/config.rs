//! Reads the settings of a command from all sources, and runs `tidings config`.
//!
//! The arguments of `tidings node` define all settings. The flag `--data-dir`, for example, is `TIDINGS_DATA_DIR` in
//! the environment and `data_dir` in the file. A new argument of `tidings node` needs no change in this module.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Write as _;
use std::path::PathBuf;

use super::tuning;
use clap::{Arg, ArgMatches, Command, CommandFactory as _, FromArgMatches as _};
use tidings::internal::data_dir::check_cluster;
use tidings_agent_runtime::http::config::ConfigEntry;
use tidings_core::settings::estimate::Estimate;
use tidings_core::settings::profile::Profile;
use tidings_core::settings::{SETTINGS, Setting};

use super::config_file::{ConfigFile, FileError};
use super::config_location::{FILE_ENV, find};
use super::merge::{MergedArguments, entry_key, parse_flags};
use super::setting::{is_boolean, is_list, key, settings, without_secrets};
use super::spelling::variable;
use super::validate::validate;
use crate::member::dev::with_default_name;
use crate::{Cli, CliCommand};
use tidings_agent_runtime::checks::CheckKind;
use tidings_agent_runtime::services::ServiceDefinition;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::table::ESTIMATE_NOTE;

const EXAMPLES: &str = "\
The configuration file is the one named by --config or TIDINGS_CONFIG. Without these, tidings node takes \
the first that exists of:
  ./tidings.toml
  $XDG_CONFIG_HOME/tidings/tidings.toml, or ~/.config/tidings/tidings.toml
  /etc/tidings/tidings.toml

The file can name commands to run. A file that other users can write is therefore refused. ./tidings.toml is also \
refused if other users can write its directory, or if it or its directory belongs to another user than you or root.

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
    /// Check the configuration file, and the files that it names, as the start of a node does
    Check {
        #[command(flatten)]
        file: FileArg,
        /// Options of `tidings node` to apply, written after `--`
        #[arg(last = true, value_name = "OPTION")]
        options: Vec<OsString>,
    },
    /// Print every setting with its value, but no check that may hold a secret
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
    /// The configuration file; without this option, `tidings node` takes the first `tidings.toml` that it finds in
    /// the current directory, `$XDG_CONFIG_HOME/tidings` (by default `~/.config/tidings`) and `/etc/tidings`
    #[arg(long, env = FILE_ENV, value_name = "FILE", help_heading = None::<&str>)]
    config: Option<PathBuf>,
}

/// The origin of a value that neither the user nor the configuration file has set.
const DEFAULT: &str = "default";

/// The values of each setting as text. The keys are the names in the configuration file.
pub(crate) type Values = BTreeMap<String, Vec<String>>;

/// The settings of a member as text. Empty for commands that run no member.
#[derive(Default, Debug)]
pub(crate) struct MemberSettings {
    /// Each setting with its origin and without secrets, for display.
    pub(crate) shown: Vec<ConfigEntry>,
    /// The whole values, to find out what a reload changes.
    pub(crate) values: Values,
    /// How many of the services come from files. They are the last ones.
    #[cfg_attr(not(unix), allow(dead_code, reason = "only tidings run needs it"))]
    pub(crate) services_of_file: usize,
}

/// Merges the `flags` of [`parse_flags`] with the variables and the configuration file, and parses the result.
///
/// # Errors
/// The file or a value is invalid, or a value is missing.
pub(crate) fn load(flags: &ArgMatches) -> Result<(Cli, MemberSettings), CliFailure> {
    let (mut merged, file) = merge(flags)?;
    let is_bind_stated = merged.sources("bind").iter().any(|source| !source.is_from_file);
    let (mut cli, member) = typed(&mut merged, Cli::command())?;
    if let Some(node) = cli.command.node_args() {
        node.takes_program_port = file.is_some_and(|file| file.takes_program_port) && !is_bind_stated;
    }
    Ok((cli, member))
}

/// Like [`load`], for a node that is running.
pub(crate) fn load_again() -> Result<(Cli, MemberSettings), CliFailure> {
    load(&parse_flags(&Cli::command(), &std::env::args_os().collect::<Vec<_>>())?)
}

/// Runs `tidings config` and returns the text to print.
///
/// # Errors
/// The file or the options are invalid.
pub(crate) fn run(args: &ConfigArgs) -> Result<String, CliFailure> {
    match &args.command {
        ConfigCommand::Check { file, options } => check(file, options),
        ConfigCommand::Show { file, origin, options } => show(&merge_for_node(file, options)?.0, *origin),
    }
}

/// Whether neither the user nor the configuration file has set this setting.
pub(crate) fn is_default(settings: &[ConfigEntry], key: &str) -> bool {
    settings.iter().any(|setting| setting.key == key && setting.origin.as_deref() == Some(DEFAULT))
}

fn merge(flags: &ArgMatches) -> Result<(MergedArguments, Option<ConfigFile>), CliFailure> {
    let command = Cli::command();
    let mut merged = MergedArguments::new(&command, flags)?;
    let file = file_of(&merged, &settings(&command))?;
    if let Some(file) = &file {
        merged.add_file(file);
    }
    merged.remove_overridden();
    Ok((merged, file))
}

/// Merges the settings that `tidings node` would have with this file and these options.
fn merge_for_node(file: &FileArg, options: &[OsString]) -> Result<(MergedArguments, Option<ConfigFile>), CliFailure> {
    let mut arguments = vec![OsString::from("tidings"), "node".into()];
    arguments.extend(file.config.iter().flat_map(|path| ["--config".into(), path.into()]));
    arguments.extend_from_slice(options);
    merge(&parse_flags(&Cli::command(), &arguments)?)
}

/// The configuration file of a command. `run` and `dev` take all its settings only if the user names it, because the
/// default locations have those of this machine's agent, such as its name and its ports.
fn file_of(given: &MergedArguments, settings: &[Arg]) -> Result<Option<ConfigFile>, CliFailure> {
    let named = given.first("config").map(PathBuf::from);
    let read = |path: Option<PathBuf>| {
        path.map(|path| ConfigFile::read(&path, settings)).transpose().map_err(|errors| failure(&errors))
    };
    match given.subcommand() {
        "node" if named.is_none() => read(find()?),
        "node" | "dev" => read(named),
        #[cfg(unix)]
        "run" => super::machine_agent::file_of_run(given, read(named)?, settings),
        _ => Ok(None),
    }
}

fn failure(errors: &[FileError]) -> CliFailure {
    let lines: Vec<_> = errors.iter().map(ToString::to_string).collect();
    CliFailure::new(Exit::Usage, lines.join("\nerror: "))
}

fn typed(merged: &mut MergedArguments, command: Command) -> Result<(Cli, MemberSettings), CliFailure> {
    let settings = settings(&command);
    super::service_dir::add_services(merged, &settings)?;
    let matches = merged.parse(command)?;
    let mut cli = Cli::from_arg_matches(&matches).map_err(|error| CliFailure::new(Exit::Usage, error.to_string()))?;
    let mut member = MemberSettings::default();
    let Some(("node" | "dev" | "run", matches)) = matches.subcommand() else { return Ok((cli, member)) };
    if let Some(node) = cli.command.node_args() {
        node.service = services(merged).map(|(_, service)| service.clone()).collect();
    }
    for setting in &settings {
        let key = key(setting);
        let values = texts(setting, merged, matches);
        let public: Vec<_> = values.iter().map(|value| without_secrets(&key, value)).collect();
        let value = (!public.is_empty()).then(|| public.join(if key == "service" { "\n" } else { "," }));
        let mut shown = ConfigEntry::new(key.clone(), value);
        shown.origin = Some(origin(merged, setting.get_id().as_str()));
        member.shown.push(shown);
        member.values.insert(key, values);
    }
    let of_file = merged.sources("service").iter().filter(|source| source.is_from_file);
    member.services_of_file = of_file.map(|source| source.values.len()).sum();
    Ok((cli, member))
}

/// Each service with its text.
fn services(merged: &MergedArguments) -> impl Iterator<Item = (String, &ServiceDefinition)> {
    let each = merged.sources("service").iter().flat_map(|source| source.values.iter().zip(&source.services));
    each.map(|(text, service)| (text.to_string_lossy().into_owned(), service))
}

fn texts(setting: &Arg, merged: &MergedArguments, matches: &ArgMatches) -> Vec<String> {
    if key(setting) == "service" {
        return services(merged).map(|(text, _)| text).collect();
    }
    let raw = matches.get_raw(setting.get_id().as_str());
    raw.into_iter().flatten().map(|value| value.to_string_lossy().into_owned()).collect()
}

fn origin(merged: &MergedArguments, id: &str) -> String {
    let origins: Vec<&str> = merged.sources(id).iter().map(|source| source.origin.as_str()).collect();
    if origins.is_empty() { DEFAULT.to_owned() } else { origins.join(", ") }
}

fn check(file: &FileArg, options: &[OsString]) -> Result<String, CliFailure> {
    let (mut merged, file) = merge_for_node(file, options)?;
    // Machines often share one file, and get their names from flags.
    let command = Cli::command().mut_subcommand("node", |node| node.mut_args(with_default_name));
    let (cli, member) = typed(&mut merged, command)?;
    let CliCommand::Node(node) = cli.command else { unreachable!("the merged command is node") };
    validate(&node, &member.shown)?;
    let Some(file) = file else { return Ok("there is no configuration file; none is required\n".to_owned()) };
    let missing = ["name", "cluster"].into_iter().filter(|id| !merged.is_given(id));
    let notes: String = missing.map(|id| format!("the file has no {id}, so the start needs --{id}\n")).collect();
    if let Some(dir) = node.data_dir.as_ref().filter(|_| merged.is_given("cluster")) {
        check_cluster(dir, node.cluster.as_str()).map_err(|error| CliFailure::new(Exit::Failed, error.to_string()))?;
    }
    let has_slips = super::validate::likely_slips(&member.shown).next().is_some();
    #[cfg(unix)]
    let unreadable = super::unit_user::unreadable_files(&file.path, &member.values);
    #[cfg(not(unix))]
    let unreadable = Vec::<String>::new();
    for warning in &unreadable {
        tidings_commands::output::print_to_stderr(&format!("warning: {warning}\n"));
    }
    let verdict = if has_slips || !unreadable.is_empty() { "valid, but see the warnings" } else { "nothing wrong" };
    Ok(format!("{}: {} settings, {verdict}\n{notes}", file.path.display(), file.values.len()))
}

/// Returns a line for each protocol setting, with its origin. The lines are TOML comments, because these values follow
/// from settings that are printed before.
fn protocol_setting_lines(merged: &MergedArguments, matches: &ArgMatches) -> Result<Vec<(String, String)>, CliFailure> {
    let profile = matches.get_one::<Profile>("profile").copied().unwrap_or_default();
    let detect_within = matches.get_one("detect_within").copied();
    let texts: Vec<&String> = matches.get_many("tuning").into_iter().flatten().collect();
    let tuning = tuning::settings(&texts).and_then(|explicit| profile.settings(detect_within, &explicit));
    let tuning = tuning.map_err(|error| CliFailure::caused(Exit::Usage, &error))?;
    let line = |setting: &Setting| {
        let sets_it = |entry: &OsString| entry_key("tuning", &entry.to_string_lossy()) == setting.name;
        let is_derived = ["probe_interval", "probe_timeout", "probe_attempts"].contains(&setting.name);
        let origin = match merged.sources("tuning").iter().find(|source| source.values.iter().any(sets_it)) {
            Some(source) => format!("tuning: {}", source.origin),
            None if detect_within.is_some() && is_derived => {
                format!("detect_within: {}", origin(merged, "detect_within"))
            }
            None => format!("profile {profile}: {}", origin(merged, "profile")),
        };
        (format!("# {} = {}", setting.name, setting.value(&tuning)), origin)
    };
    let estimate = Estimate::of(&tuning, &profile.conditions());
    let mut lines: Vec<_> = SETTINGS.iter().map(line).collect();
    lines.push((format!("# {estimate}; {ESTIMATE_NOTE}"), "estimated from these".to_owned()));
    Ok(lines)
}

/// Returns every setting as a line of a configuration file, with its origin if `has_origin` is set.
fn show(merged: &MergedArguments, has_origin: bool) -> Result<String, CliFailure> {
    let command = Cli::command().mut_subcommand("node", |node| node.mut_args(|setting| setting.required(false)));
    let settings = settings(&command);
    let matches = merged.parse(command)?;
    let matches = matches.subcommand_matches("node").expect("the merged command is node");
    let with_origin = |setting: &Arg| (line(setting, merged, matches), origin(merged, setting.get_id().as_str()));
    let mut lines: Vec<_> = settings.iter().map(with_origin).collect();
    lines.extend(protocol_setting_lines(merged, matches)?);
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
    let state = if variable(tidings_commands::KEY_VARIABLE).is_some() { "set" } else { "not set" };
    writeln!(text, "# {} is {state} in the environment", tidings_commands::KEY_VARIABLE)
        .expect("writing to a string does not fail");
    Ok(text)
}

fn line(setting: &Arg, merged: &MergedArguments, matches: &ArgMatches) -> String {
    let key = key(setting);
    let shown = |(text, service): (String, &ServiceDefinition)| {
        let has_secret = service.checks.iter().any(|check| match &check.kind {
            CheckKind::Http(http) if http.shown_url() != http.url => true,
            kind => kind.secret_part().is_some(),
        });
        if has_secret { without_secrets(&key, &text) } else { text }
    };
    let values: Vec<String> = match key.as_str() {
        "service" => services(merged).map(shown).collect(),
        _ => texts(setting, merged, matches).iter().map(|value| without_secrets(&key, value)).collect(),
    };
    let quoted = |value: &String| serde_json::to_string(value).expect("text is always written");
    match values.as_slice() {
        [] => format!("# {key} is not set"),
        [value] if is_boolean(setting) => format!("{key} = {value}"),
        // The manual writes a single address in this form.
        [value] if key == "http" => format!("{key} = {}", quoted(value)),
        values if is_list(setting) => format!("{key} = [{}]", values.iter().map(quoted).collect::<Vec<_>>().join(", ")),
        [value, ..] => format!("{key} = {}", quoted(value)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(file: &ConfigFile, options: &[&str]) -> Result<String, CliFailure> {
        let arguments: Vec<OsString> = ["tidings", "node"].iter().chain(options).map(Into::into).collect();
        let mut merged = MergedArguments::new(&Cli::command(), &parse_flags(&Cli::command(), &arguments)?)?;
        merged.add_file(file);
        show(&merged, true)
    }

    fn parsed(text: &str) -> Result<ConfigFile, String> {
        ConfigFile::parse(std::path::Path::new("t.toml"), text, &settings(&Cli::command()))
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
        let file = parsed("name = \"a\"\njoin = [\"127.0.0.1:1\"]\n").expect("it is right");
        let text = shown(&file, &["--cluster", "c\"d"]).expect("the options are right");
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
        let file = parsed("profile = \"wan\"\n\n[tuning]\nindirect_probes = 5\n").expect("it is right");
        let show = |options: &[&str]| shown(&file, options);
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
