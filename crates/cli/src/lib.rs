//! The command line of tidings: its commands and global options, the log, and the exit code.
//!
//! This crate is internal: it may change in any release.

#[cfg(target_os = "linux")]
mod bound_child;
mod ca;
mod help;
mod hints;
mod import;
mod keys;
mod member;
#[cfg(target_os = "linux")]
mod orphans;
#[cfg(all(
    test,
    unix,
    feature = "etcd",
    feature = "eureka",
    feature = "nacos",
    feature = "xds",
    feature = "zookeeper"
))]
mod reference;
mod settings;

use std::ffi::OsString;
use std::process::ExitCode;
use std::time::Duration;

use clap::CommandFactory as _;
use clap::builder::styling::{AnsiColor, Styles};
use tidings_agent_runtime::log::{LogThread, LogWriter};
use tidings_commands::spec::parse_span;
use tidings_commands::{commands as client, exit, output};
use tidings_core::spelling;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::reload as reload_layer;
use tracing_subscriber::util::SubscriberInitExt;

#[cfg(unix)]
use self::member::run;
use self::member::{demo, dev, node};
use self::settings::config::MemberSettings;
use self::settings::log_level::LogLevel;
use self::settings::spelling::variable;
use self::settings::{config, merge, misspelt, node_args};
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::Output;

/// The log target of the commands.
const CLI_LOG: &str = "tidings::cli";

const STYLES: Styles = Styles::styled()
    .header(AnsiColor::Green.on_default().bold())
    .usage(AnsiColor::Green.on_default().bold())
    .literal(AnsiColor::Cyan.on_default().bold())
    .placeholder(AnsiColor::Cyan.on_default());

/// How long the exit waits for blocking work, such as a write to a disk that hangs.
const BLOCKING_WAIT_MAX: Duration = Duration::from_millis(500);

/// The beginning of the help: what a new user tries first.
const START: &str = "\
Start with:
  tidings dev                      a member on your machine, with a web page
  tidings run web:8080 -- PROGRAM  a program that the others find as web
  tidings get web                  its address, and whether it is healthy";

const MORE_HELP: &str = "\
tidings help COMMAND explains a command.

To simulate faults or to tune the heartbeat interval, see tidings-sim --help.";

/// A service registry without a central server: members gossip their service instances, and each member knows all of
/// them.
#[derive(Debug, clap::Parser)]
#[command(name = "tidings", version, styles = STYLES)]
#[command(arg_required_else_help = true, before_help = START)]
#[command(after_help = MORE_HELP, after_long_help = format!("{MORE_HELP}\n\n{}", exit::HELP))]
pub(crate) struct Cli {
    /// The format of log lines
    #[arg(long, global = true, env = "TIDINGS_LOG_FORMAT", value_enum, value_name = "FORMAT", default_value = "text")]
    log_format: LogFormat,

    /// What to log: error, warn, info, debug, trace or TARGET=LEVEL; comma-separated [default: RUST_LOG, or warn]
    #[arg(long, global = true, env = "TIDINGS_LOG_LEVEL", value_name = "LEVEL")]
    log_level: Option<LogLevel>,

    #[command(subcommand)]
    command: CliCommand,
}

#[derive(Debug, clap::Subcommand)]
enum CliCommand {
    /// Run a member for your own machine, with HTTP, DNS and a web page
    ///
    /// It needs no options, and only this machine can reach it. SIGTERM or Ctrl-C stops it.
    #[command(mut_args(dev::option), after_help = dev::HELP)]
    Dev(Box<node_args::NodeArgs>),
    #[cfg(unix)]
    Run(Box<run::RunCommandArgs>),
    Node(Box<node_args::NodeArgs>),
    Demo(demo::DemoArgs),
    #[command(flatten)]
    Client(Box<client::ClientCommand>),
    Config(config::ConfigArgs),
    Import(import::ImportArgs),
    Keygen(keys::KeygenArgs),
    Ca(ca::CaArgs),
    /// Print the completion script for a shell
    ///
    /// For bash: tidings completions bash > /etc/bash_completion.d/tidings
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Print the manual page of tidings, or of one of its commands
    ///
    /// To read it: tidings man node | man -l -
    Man {
        /// The command, such as node
        of: Option<String>,
    },
}

impl CliCommand {
    /// The settings of a node, if the command takes them.
    fn node_args(&mut self) -> Option<&mut node_args::NodeArgs> {
        match self {
            #[cfg(unix)]
            Self::Run(args) => Some(&mut args.node),
            Self::Dev(args) | Self::Node(args) => Some(args),
            _ => None,
        }
    }

    fn runs_member(&self) -> bool {
        match self {
            #[cfg(unix)]
            Self::Run(_) => true,
            Self::Dev(_) | Self::Node(_) | Self::Demo(_) => true,
            _ => false,
        }
    }
}

/// Runs the command line of this process. Data goes to standard output, logs and errors to standard error.
/// `--version` names `commit`.
pub fn main(commit: &'static str) -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().collect();
    #[cfg(target_os = "linux")]
    if let Some(failure) = bound_child::become_program(&arguments) {
        return failure;
    }
    run_command(&arguments, commit).into()
}

/// The definition of all commands, with the text of `--version`.
fn command_with_version(commit: &str) -> clap::Command {
    use std::env::consts::{ARCH, OS};
    let linked = if cfg!(target_feature = "crt-static") { "static" } else { "dynamic" };
    let version = format!("{}\ncommit: {commit}\ntarget: {ARCH}-{OS}, {linked}", env!("CARGO_PKG_VERSION"));
    Cli::command().long_version(version)
}

fn run_command(arguments: &[OsString], commit: &'static str) -> Exit {
    #[cfg(unix)]
    if let Some(exit) = client::render_if_child(arguments) {
        return exit;
    }
    let command = help::arranged(command_with_version(commit), arguments);
    let mut warnings = misspelt::variables(&command);
    // It is dropped after the last message, and then waits until that is written.
    let mut log_thread = None;
    let result = merge::parse_flags(&command, arguments).and_then(|flags| {
        // The process may run for long, and does not need the definitions of all commands again.
        drop(command);
        let (cli, settings) = config::load(&flags)?;
        if cli.command.runs_member() {
            let failed = |error| CliFailure::new(Exit::Failed, format!("no thread for the log: {error}"));
            log_thread = Some(LogThread::start().map_err(failed)?);
        }
        start_log(cli.log_format, cli.log_level.as_ref());
        for warning in warnings.drain(..) {
            tracing::warn!(target: CLI_LOG, "{warning}");
        }
        run_in_runtime(cli, settings, commit)
    });
    match result {
        Ok(exit) => exit,
        Err(failure) => {
            // The log has not started if a setting is missing, and a misspelt variable may be the reason.
            for warning in warnings {
                output::print_to_stderr(&format!("warning: {warning}\n"));
            }
            output::print_to_stderr(&format!("error: {failure}\n"));
            failure.exit
        }
    }
}

/// For fuzzing: whether `text` is a valid configuration file.
#[doc(hidden)]
pub fn reads_config(text: &str) -> bool {
    settings::config_file::reads(text, Cli::command)
}

/// The format of log lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum LogFormat {
    /// Text for people
    Text,
    /// One JSON object per line
    Json,
}

/// Changes the log filter while the process runs. Set by [`start_log`].
static LOG_FILTER: std::sync::OnceLock<reload_layer::Handle<Targets, tracing_subscriber::Registry>> =
    std::sync::OnceLock::new();

/// Starts to log to standard error. The filter is that of `--log-level`, or else of `RUST_LOG`: `LEVEL` or
/// `TARGET=LEVEL`, comma-separated.
///
/// `EnvFilter` of `tracing_subscriber` is not used. It could also match fields, but it contains a regular expression
/// engine, which costs each member a megabyte of memory.
fn start_log(format: LogFormat, level: Option<&LogLevel>) {
    let (filter, handle) = reload_layer::Layer::new(LogLevel::default().targets);
    let _ = LOG_FILTER.set(handle);
    let ansi = anstream::AutoStream::choice(&std::io::stderr()) != anstream::ColorChoice::Never;
    let lines = tracing_subscriber::fmt::layer().with_writer(|| LogWriter);
    let registry = tracing_subscriber::registry().with(filter);
    match format {
        LogFormat::Text => registry.with(lines.with_ansi(ansi)).init(),
        LogFormat::Json => registry.with(lines.json().flatten_event(true)).init(),
    }
    set_log_level(level);
}

/// Changes the log filter of the running process to `level`, or to that of `RUST_LOG` if `level` is `None`.
fn set_log_level(level: Option<&LogLevel>) {
    let of_variable = || variable("RUST_LOG").unwrap_or_default().to_string_lossy().parse();
    let asked: Result<LogLevel, String> = level.cloned().map_or_else(of_variable, Ok);
    let LogLevel { targets, doubtful } = asked.clone().unwrap_or_default();
    if let Some(handle) = LOG_FILTER.get() {
        // This fails only if the logger has been dropped, and it is never dropped.
        let _ = handle.reload(without_noise(targets));
    }
    if let Err(error) = asked {
        tracing::warn!(target: CLI_LOG, "RUST_LOG is not understood ({error}); logging warnings");
    }
    for word in doubtful {
        tracing::warn!(target: CLI_LOG,
            "{word:?} is taken for a log target; the log levels are error, warn, info, debug and trace");
    }
}

/// Turns the log lines of two targets off, unless the filter names them:
///
/// - hickory logs a warning for each DNS query that it can parse only in part, so any client could fill the log. The
///   counter `dns_answers_formerr` counts malformed queries.
/// - The library logs a member's start, its drain and changes of services. The commands have their own output for that.
fn without_noise(targets: Targets) -> Targets {
    ["hickory_proto", tidings::internal::LIFECYCLE_LOG].into_iter().fold(targets, off_unless_named)
}

fn off_unless_named(targets: Targets, noisy: &str) -> Targets {
    match targets.iter().any(|(target, _)| target.starts_with(noisy)) {
        true => targets,
        false => targets.with_target(noisy, LevelFilter::OFF),
    }
}

fn run_in_runtime(cli: Cli, settings: MemberSettings, commit: &str) -> Result<Exit, CliFailure> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|e| CliFailure::new(Exit::Failed, format!("no runtime: {e}")))?;
    let result = runtime.block_on(async {
        // `tidings run` collects orphans in any case, but must start its program first.
        #[cfg(target_os = "linux")]
        if std::process::id() == 1 && !matches!(cli.command, CliCommand::Run(_)) {
            orphans::collect();
        }
        let output =
            Output::start().map_err(|e| CliFailure::new(Exit::Failed, format!("no thread for the output: {e}")))?;
        let success = |result: Result<(), CliFailure>| result.map(|()| Exit::Success);
        let result = success(match cli.command {
            // `tidings run` prints nothing itself: standard output belongs to the command that it runs.
            #[cfg(unix)]
            CliCommand::Run(args) => return run::run(*args, settings, cli.log_format).await,
            CliCommand::Dev(args) => dev::run(*args, settings, &output).await,
            CliCommand::Node(args) => node::run(*args, settings, &output).await,
            CliCommand::Demo(args) => demo::run(args, &output).await,
            CliCommand::Config(args) => match config::run(&args) {
                // It is no failure if the reader of standard output has gone. This applies to every command.
                Ok(text) => output.text(text).await.or(Ok(())),
                Err(failure) => Err(failure),
            },
            CliCommand::Import(args) => match import::run(&args) {
                Ok(text) => output.text(text).await.or(Ok(())),
                Err(failure) => Err(failure),
            },
            CliCommand::Keygen(args) => keys::generate(&args, &output).await,
            CliCommand::Ca(args) => match ca::run(&args) {
                Ok(line) => output.line(line).await.or(Ok(())),
                Err(failure) => Err(failure),
            },
            CliCommand::Completions { shell } => {
                let mut script = Vec::new();
                clap_complete::generate(shell, &mut Cli::command(), "tidings", &mut script);
                output.text(String::from_utf8_lossy(&script).into_owned()).await.or(Ok(()))
            }
            CliCommand::Man { of } => match manual(command_with_version(commit), of.as_deref()) {
                Ok(page) => output.text(page).await.or(Ok(())),
                Err(failure) => Err(failure),
            },
            CliCommand::Client(command) => client::run(*command, &output).await,
        });
        let finished = success(output.finish().await);
        result.and_then(|exit| finished.map(|_| exit))
    });
    runtime.shutdown_timeout(BLOCKING_WAIT_MAX);
    result
}

/// Returns the manual page of the command `of`, or of tidings itself, in roff.
fn manual(mut all: clap::Command, of: Option<&str>) -> Result<String, CliFailure> {
    all.build();
    let command = match of {
        // A manual page has no place for the text before the help.
        None => all.after_long_help(format!("{START}\n\n{MORE_HELP}\n\n{}", exit::HELP)),
        Some(name) => {
            let known = all.get_subcommands().map(clap::Command::get_name);
            let hint =
                spelling::nearest(name, known).map(|known| format!(", did you mean {known}?")).unwrap_or_default();
            let found = all.find_subcommand(name).cloned();
            found.ok_or_else(|| CliFailure::new(Exit::Usage, format!("there is no command {name:?}{hint}")))?
        }
    };
    let mut page = Vec::new();
    let rendered = clap_mangen::Man::new(command).render(&mut page);
    rendered.map_err(|error| CliFailure::new(Exit::Failed, format!("no manual page: {error}")))?;
    Ok(String::from_utf8_lossy(&page).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    /// Collects the lines of help texts that a terminal of 80 columns breaks in the wrong place: tables and examples
    /// that are too wide, and paragraphs that are broken by hand.
    fn badly_broken_lines(command: &clap::Command, found: &mut Vec<String>) {
        // clap indents the texts of options by ten columns.
        let options = command.get_arguments().filter_map(|option| Some((70, option.get_long_help()?.to_string())));
        let ends = [command.get_before_help(), command.get_after_help(), command.get_after_long_help()];
        let texts = ends.into_iter().flatten().map(|text| (80, text.to_string())).chain(options);
        for (columns, text) in texts {
            let lines: Vec<&str> = text.lines().collect();
            let is_indented = |line: &str| line.starts_with(' ');
            let too_long = lines.iter().filter(|line| is_indented(line) && line.chars().count() > columns);
            found.extend(too_long.map(|line| format!("{}: {line}", command.get_name())));
            let is_broken = |pair: &&[&str]| pair.iter().all(|line| !line.is_empty() && !is_indented(line));
            found.extend(lines.windows(2).filter(is_broken).map(|pair| format!("{}: {pair:?}", command.get_name())));
        }
        command.get_subcommands().for_each(|command| badly_broken_lines(command, found));
    }

    #[test]
    fn help_texts_are_well_broken_in_80_columns() {
        let mut found = Vec::new();
        badly_broken_lines(&Cli::command(), &mut found);
        assert!(found.is_empty(), "{found:#?}");
    }

    #[test]
    fn dns_clients_cannot_fill_the_log_unless_the_target_is_named() {
        let logs = |targets: &str| {
            let targets: Targets = targets.parse().expect("targets");
            without_noise(targets).would_enable("hickory_proto::op::message", &tracing::Level::WARN)
        };
        assert!(!logs("warn") && !logs("info,tidings=debug"));
        assert!(logs("error,hickory_proto=warn"));
    }

    #[test]
    fn the_lifecycle_of_the_member_is_logged_only_if_the_filter_names_it() {
        let logs = |filter: &str| {
            without_noise(filter.parse().expect("a filter"))
                .would_enable(tidings::internal::LIFECYCLE_LOG, &tracing::Level::INFO)
        };
        assert!(!logs("info") && !logs("tidings=debug"));
        assert!(logs("tidings::lifecycle=info"));
    }
}
