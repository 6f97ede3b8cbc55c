//! The `tidings-sim` command: runs scenarios, sweeps, random scenarios and experiments, and reports whether all checks
//! passed.

mod baseline_command;
mod fuzz_command;
mod help;
mod huge_pages;
mod output_files;
#[cfg(test)]
mod reference;
mod tune_command;

use std::fs;
use std::io::{self, BufReader, BufWriter, IsTerminal, Write};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use clap::builder::RangedU64ValueParser;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use tidings_core::node::Tuning;
use tidings_sim::experiment::compare::{self, MedianComparison};
use tidings_sim::experiment::oracle;
use tidings_sim::experiment::oracle::Anomaly;
use tidings_sim::experiment::report::{Summary, run_seed, run_seeds};
use tidings_sim::experiment::{self, Experiment, ExperimentOptions};
use tidings_sim::html::{RunResult, page_of_files};
use tidings_sim::playground::server::PlayServer;
use tidings_sim::replay::{self, Until};
use tidings_sim::run::{PhaseTimer, RunOptions, RunSummary, run};
use tidings_sim::scenario::Scenario;
use tidings_sim::scenario::library;
use tidings_sim::scenario::limits::SCENARIO_HOSTS_MAX;
use tidings_sim::scenario::warnings::scenario_warnings;
use tidings_sim::sweep::{self, Axis, RUNS_MAX};
use tidings_sim::world::foca_node::FocaSettings;
use tidings_sim::world::link::Preset;
use tidings_sim::{HostSoftware, agents};

/// Simulate a tidings cluster, and the faults that it may meet, in simulated time.
///
/// Exit code 0: everything passed. 1: something failed. 2: the command line or a scenario is wrong.
#[derive(Parser)]
#[command(name = "tidings-sim", version)]
struct SimCli {
    #[command(subcommand)]
    command: SimCommand,
}

#[derive(Subcommand)]
enum SimCommand {
    /// Break a cluster in your browser, and watch what each member believes
    Play {
        /// The port of the page, on 127.0.0.1
        #[arg(long, default_value = "7380")]
        port: NonZero<u16>,
    },
    /// Run a scenario from the library or from a file, and print what happened and all metrics
    Run(RunArgs),
    /// List the scenarios of the library, or show one of them
    List {
        /// The scenario to show in full
        name: Option<String>,
    },
    /// Run a scenario with every combination of the given settings.
    ///
    /// Exit code 0: all runs passed, or the scenario has `known_to_fail`. 1: at least one failed.
    Sweep(SweepArgs),
    /// Find the heartbeat interval and the timeout for your cluster.
    ///
    /// Example: tidings-sim tune --nodes 200 --zones 3 --rtt 2ms --loss 0.5% --pauses 400ms/100s
    ///
    /// The answer is confirmed with further seeds. Each goal is met, not met, or not proven. Exit code 0: the answer
    /// misses no goal. 1: there is no such answer; the output says which goals conflict.
    Tune(Box<tune_command::TuneArgs>),
    /// Compare the times and the traffic in the library's scenarios with `sim/baseline.txt`.
    ///
    /// Run it in the root of the repository. Exit code 0: each median is within the tolerance. 1: one is not, or a run
    /// has failed.
    Baseline(baseline_command::BaselineArgs),
    /// Run random scenarios. For each one that fails, write a reduced scenario that reproduces the failure.
    Fuzz(fuzz_command::FuzzArgs),
    /// Run random histories of clients that write at any agent, and check each against a model.
    ///
    /// Agents stop, crash, pause and are cut off, clocks are wrong, and disks lose what was not synced. Exit code 0:
    /// every acknowledged write has held. 1: one has not, and its history is printed.
    Agents(AgentsArgs),
    /// Compare plain foca in this simulator with theory and with published measurements
    Oracle(OracleArgs),
    /// Run Lifeguard's Interval experiment: 432 clusters of 128 members, some of which fail again and again
    Lifeguard(LifeguardArgs),
    /// Write results as an HTML page that needs no other files. Several runs are shown side by side
    Report(ReportArgs),
    /// Replay a recording of a live member, and compare the outputs.
    ///
    /// A recording of another build is read to its end. Exit code 0: no output differs. 1: an output differs.
    /// 2: the file is not a valid recording.
    Replay(ReplayArgs),
    /// Run an experiment and check its targets (`all` runs all experiments)
    Experiment(ExperimentArgs),
    /// Compare measurements of real processes with those of simulated ones.
    ///
    /// The measurements of real processes come from `benches/real_against_simulated.py`.
    /// Prints a table in Markdown. Exit code 0: all simulated medians are 0.7 to 1.4 times the real ones. 1: at least
    /// one is not, and is marked in the table. 2: the files have no measurement in common.
    Compare(CompareArgs),
}

#[derive(Args)]
struct RunArgs {
    /// A scenario file, or a name from `tidings-sim list`. `all` runs the whole library.
    scenario: String,
    /// Seed of all random choices
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of seeds to run, from `--seed` on, on all cores. The figures are then those of all runs together.
    #[arg(long, default_value_t = 1, value_parser = runs_from(1))]
    seeds: u64,
    /// Number of members, in place of the number in the scenario
    #[arg(long)]
    nodes: Option<usize>,
    /// Change a setting of the protocol (`probe_interval=500ms`, the heartbeat interval; `profile=wan`;
    /// `detect_within=2s`) or a field of the scenario (`topology.link.loss=5%`). May be given several times.
    #[arg(long, value_name = "SETTING=VALUE")]
    set: Vec<Axis>,
    /// Write one line of text per event to this file; only with one seed
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Write the result to this file as JSON, for `tidings-sim report`; only with one seed
    #[arg(long, value_name = "FILE")]
    result: Option<PathBuf>,
}

impl RunArgs {
    /// What `--nodes` and `--set` change in the scenario.
    fn changes(&self) -> Vec<(String, String)> {
        let nodes = self.nodes.map(|nodes| ("topology.nodes".to_owned(), nodes.to_string()));
        nodes.into_iter().chain(self.set.iter().map(|axis| (axis.name.clone(), axis.values.join(",")))).collect()
    }
}

#[derive(Args)]
struct AgentsArgs {
    /// Number of seeds to run, on all cores
    #[arg(long, default_value_t = 200, value_parser = runs_from(1))]
    seeds: u64,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    from: u64,
}

#[derive(Args)]
struct SweepArgs {
    /// A scenario file, or a name from `tidings-sim list`
    scenario: String,
    /// A setting of the protocol and its values (`probe_interval=0.5s,1s,2s`, the heartbeat interval), or a field of
    /// the scenario (`topology.nodes=20,50`). May be given several times.
    #[arg(long, required = true, value_name = "SETTING=VALUE,..")]
    grid: Vec<Axis>,
    /// Number of seeds for each combination of values
    #[arg(long, default_value_t = 20, value_parser = runs_from(1))]
    seeds: u64,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Output format
    #[arg(long, value_enum, ignore_case = true, default_value_t = SweepFormat::Table)]
    format: SweepFormat,
}

#[derive(Clone, Copy, ValueEnum)]
enum SweepFormat {
    Table,
    Csv,
    Json,
}

#[derive(Args)]
struct LifeguardArgs {
    /// The software that runs on the hosts. foca runs with alpha 5, like the SWIM configuration in the Lifeguard paper.
    #[arg(long, value_enum, ignore_case = true, default_value_t = SoftwareArg::Tidings)]
    mode: SoftwareArg,
    /// The fault of the members that fail
    #[arg(long, value_enum, ignore_case = true, default_value_t = AnomalyArg::Freeze)]
    anomaly: AnomalyArg,
    /// Number of runs for each of the 432 clusters
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=RUNS_MAX / 432))]
    repetitions: u64,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum SoftwareArg {
    Tidings,
    Foca,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum AnomalyArg {
    Freeze,
    Block,
    Isolate,
}

#[derive(Args)]
struct ReportArgs {
    /// Files written by `run --result`, `sweep --format json` or `tune --out`
    #[arg(required = true)]
    results: Vec<PathBuf>,
    /// The HTML file to write
    #[arg(short, long, default_value = "report.html")]
    output: PathBuf,
}

#[derive(Args)]
struct ReplayArgs {
    /// A file written by `tidings node --record`
    recording: PathBuf,
    /// Stop after this input (a number), or before the first input later than this time since the start of the member
    /// (`90s`), and print the state of the member
    #[arg(long, value_name = "N|TIME")]
    until: Option<Until>,
    /// Print a line for every input and every output
    #[arg(long)]
    print: bool,
}

#[derive(Args)]
struct OracleArgs {
    /// Number of crashes from which the time to the first detection is measured
    #[arg(long, default_value_t = 1_000, value_parser = runs_from(2))]
    crashes: u64,
    /// Number of probes for each combination of packet loss and number of indirect probes
    #[arg(long, default_value_t = 200_000, value_parser = clap::value_parser!(u64).range(1_000..))]
    probes: u64,
    /// Number of runs for each of the 54 clusters of Lifeguard's Threshold experiment
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=RUNS_MAX / 54))]
    repetitions: u64,
}

#[derive(Args)]
struct ExperimentArgs {
    /// Name of the experiment. `all` runs all experiments.
    name: String,
    /// Number of seeds
    #[arg(long, default_value_t = 20, value_parser = runs_from(1))]
    seeds: u64,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Number of nodes, in place of the experiment's default.
    ///
    /// The targets are made for the default number of nodes in a data centre, but they are checked for any number and
    /// network.
    #[arg(long, value_parser = nodes)]
    nodes: Option<usize>,
    /// The network: loopback, lan, region3, wan5, mobile. On loopback, all nodes also share two CPU cores.
    #[arg(long, value_name = "NAME")]
    network: Option<Preset>,
    /// Also write the measurements to this file, as JSON
    #[arg(long, value_name = "FILE", conflicts_with = "trace")]
    json: Option<PathBuf>,
    /// Run only the first seed, and print one line per event to standard error
    #[arg(long)]
    trace: bool,
}

#[derive(Args)]
struct CompareArgs {
    /// Files with measurements of real processes
    #[arg(long, required = true, num_args = 1.., value_name = "FILE")]
    real: Vec<PathBuf>,
    /// Files written by `tidings-sim experiment --json`
    #[arg(long, required = true, num_args = 1.., value_name = "FILE")]
    simulated: Vec<PathBuf>,
}

/// Parses a number of runs, such as `--seeds`.
fn runs_from(least: u64) -> RangedU64ValueParser {
    RangedU64ValueParser::new().range(least..=RUNS_MAX)
}

/// Parses the number of nodes of an experiment. It is at least 10, because up to five nodes leave in an experiment.
fn nodes(text: &str) -> Result<usize, String> {
    let range = 10..=SCENARIO_HOSTS_MAX;
    text.parse()
        .ok()
        .filter(|nodes| range.contains(nodes))
        .ok_or_else(|| format!("not a number from 10 to {}", range.end()))
}

/// Why a command could not finish.
enum CommandFailure {
    /// The command line or an input file is invalid. The exit code is 2.
    Wrong(String),
    /// An output could not be written. The exit code is 1.
    Io(io::Error),
}

impl From<io::Error> for CommandFailure {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

fn main() -> ExitCode {
    huge_pages::take_huge_pages();
    let matches = help::with_groups(SimCli::command()).get_matches();
    let cli = SimCli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let done = match cli.command {
        SimCommand::Run(args) => run_command(&args),
        SimCommand::Play { port } => PlayServer::default().serve(port).map(|()| true).map_err(CommandFailure::from),
        SimCommand::List { name } => list_command(name.as_deref()),
        SimCommand::Sweep(args) => sweep_command(&args),
        SimCommand::Agents(args) => agents_command(&args),
        SimCommand::Baseline(args) => baseline_command::run(&args),
        SimCommand::Fuzz(args) => fuzz_command::run(&args),
        SimCommand::Oracle(args) => oracle_command(&args),
        SimCommand::Lifeguard(args) => lifeguard_command(&args),
        SimCommand::Report(args) => report_command(&args),
        SimCommand::Tune(args) => tune_command::run(&args),
        SimCommand::Replay(args) => replay_command(&args),
        SimCommand::Experiment(args) => experiment_command(&args),
        SimCommand::Compare(args) => compare_command(&args),
    };
    match done {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        // The reader closed the pipe, as `head` does. That is not an error.
        Err(CommandFailure::Io(error)) if error.kind() == io::ErrorKind::BrokenPipe => ExitCode::SUCCESS,
        Err(CommandFailure::Io(error)) => {
            eprintln!("tidings-sim: {error}");
            ExitCode::FAILURE
        }
        Err(CommandFailure::Wrong(what)) => {
            eprintln!("tidings-sim: {what}");
            ExitCode::from(2)
        }
    }
}

fn list_command(name: Option<&str>) -> Result<bool, CommandFailure> {
    let text = name.map_or_else(|| Ok(library::listing()), library::details).map_err(CommandFailure::Wrong)?;
    write!(io::stdout(), "{text}")?;
    Ok(true)
}

/// Warns of the settings in the text of a scenario and on the command line that are not used as they were given.
fn warn_of_settings(scenario: &str, axes: &[Axis]) {
    for warning in scenario_warnings(scenario, axes) {
        eprintln!("tidings-sim: warning: {warning}");
    }
}

fn run_command(args: &RunArgs) -> Result<bool, CommandFailure> {
    if args.scenario != "all" {
        let text = library::read(&args.scenario).map_err(CommandFailure::Wrong)?;
        warn_of_settings(&text, &args.set);
        return run_one(&args.scenario, &text, args);
    }
    warn_of_settings("", &args.set);
    library::LIBRARY.iter().try_for_each(|(name, text)| scenario_at(name, text, &args.changes()).map(drop))?;
    let mut all_hold = true;
    for (name, text) in library::LIBRARY {
        all_hold &= run_one(name, text, args)?;
    }
    Ok(all_hold)
}

/// The scenario `text` with the settings of `point`. An unchanged scenario of the library is a test of tidings.
fn scenario_at(name: &str, text: &str, point: &[(String, String)]) -> Result<Scenario, CommandFailure> {
    let scenario = sweep::at_point(text, name, point).map_err(|error| CommandFailure::Wrong(error.to_string()))?;
    Ok(if point.is_empty() && library::contains(text) { library::as_test(scenario) } else { scenario })
}

fn run_one(name: &str, text: &str, args: &RunArgs) -> Result<bool, CommandFailure> {
    let point = args.changes();
    let scenario = scenario_at(name, text, &point)?;
    if args.seeds > 1 {
        if args.trace.is_some() || args.result.is_some() {
            eprintln!("tidings-sim: warning: --trace and --result write nothing with several seeds; leave out --seeds");
        }
        let shows = io::stderr().is_terminal();
        let summary = RunSummary::of_seeds(name, &scenario, args.seed, args.seeds, shows);
        write!(io::stdout(), "{}{}{summary}", summary.answer().trim_start(), summary.metrics())?;
        return Ok(summary.is_acceptable());
    }
    output_files::check(args.trace.iter().chain(&args.result), [Path::new(name)])?;
    let trace = args.trace.as_ref().map(fs::File::create).transpose()?;
    let timer = PhaseTimer::start();
    let options = RunOptions {
        trace: trace.map(|file| Box::new(BufWriter::new(file)) as Box<dyn Write + Send>),
        records_frames: args.result.is_some(),
        on_phase: Some(timer.on_phase()),
    };
    let outcome = run(&scenario, args.seed, options);
    let speed = timer.finish(outcome.simulated_s);
    let summary = RunSummary { name, scenario: &scenario, outcomes: vec![outcome] };
    if let Some(path) = &args.result {
        let result = RunResult::new(text, point, &scenario, summary.outcomes[0].clone());
        fs::write(path, serde_json::to_vec(&result).map_err(io::Error::from)?)?;
    }
    write!(io::stdout(), "{}{}{speed}{summary}", summary.answer().trim_start(), summary.metrics())?;
    Ok(summary.is_acceptable())
}

fn sweep_command(args: &SweepArgs) -> Result<bool, CommandFailure> {
    let text = library::read(&args.scenario).map_err(CommandFailure::Wrong)?;
    warn_of_settings(&text, &args.grid);
    let shows = io::stderr().is_terminal();
    let rows = sweep::sweep(&text, &args.scenario, &args.grid, args.from, args.seeds, shows);
    let rows = rows.map_err(|error| CommandFailure::Wrong(error.to_string()))?;
    let mut out = io::stdout().lock();
    match args.format {
        SweepFormat::Table => write!(out, "{}", sweep::table(&rows))?,
        SweepFormat::Csv => sweep::csv(&rows, &mut out).map_err(io::Error::from)?,
        SweepFormat::Json => writeln!(out, "{}", serde_json::to_string_pretty(&rows).map_err(io::Error::from)?)?,
    }
    let mut all_hold = true;
    for row in rows.iter().filter(|row| !row.failures.is_empty()) {
        let (seed, why) = &row.failures[0];
        eprintln!("{}: {} seeds failed, the first {seed}: {why}", sweep::in_words(&row.point), row.failures.len());
        all_hold &= scenario_at(&args.scenario, &text, &row.point)?.known_to_fail.is_some();
    }
    Ok(all_hold)
}

fn agents_command(args: &AgentsArgs) -> Result<bool, CommandFailure> {
    let histories = agents::run_histories(args.from, args.seeds);
    for history in &histories {
        let Some(violation) = &history.violation else { continue };
        writeln!(io::stdout(), "FAILED seed {}: {violation}", history.seed)?;
    }
    let held = histories.iter().filter(|history| history.violation.is_none()).count();
    let writes: usize = histories.iter().map(|history| history.acknowledged).sum();
    let faults: usize = histories.iter().map(|history| history.faults).sum();
    let skewed = histories.iter().filter(|history| history.has_wrong_clocks).count();
    let small = histories.iter().filter(|history| history.has_small_bounds).count();
    writeln!(
        io::stdout(),
        "{held} of {} seeds held; {writes} acknowledged writes, {faults} faults, {skewed} runs with wrong clocks, \
         {small} with small bounds",
        args.seeds
    )?;
    Ok(held == histories.len())
}

fn lifeguard_command(args: &LifeguardArgs) -> Result<bool, CommandFailure> {
    let mode = match args.mode {
        SoftwareArg::Tidings => HostSoftware::Tidings(Tuning::default()),
        SoftwareArg::Foca => HostSoftware::Foca(FocaSettings { suspicion: Some(5.0), ..FocaSettings::default() }, 128),
    };
    let anomaly = match args.anomaly {
        AnomalyArg::Freeze => Anomaly::Freeze,
        AnomalyArg::Block => Anomaly::Block,
        AnomalyArg::Isolate => Anomaly::Isolate,
    };
    #[expect(clippy::disallowed_methods, reason = "how long a person waited is no part of the runs")]
    let begin = Instant::now();
    let sums = oracle::lifeguard_interval(&mode, anomaly, args.repetitions);
    let wall = begin.elapsed().as_secs_f64();
    let per_run = sums.datagrams as f64 / sums.runs as f64;
    writeln!(
        io::stdout(),
        "{:?}, {:?}: {} runs, FP {}, FP- {}, {per_run:.0} datagrams a run; {:.0} s simulated in {wall:.0} s",
        args.mode,
        args.anomaly,
        sums.runs,
        sums.wrong,
        sums.wrong_at_healthy,
        sums.simulated_s
    )?;
    Ok(true)
}

fn report_command(args: &ReportArgs) -> Result<bool, CommandFailure> {
    output_files::check([&args.output], args.results.iter().map(PathBuf::as_path))?;
    fs::write(&args.output, page_of_files(&args.results).map_err(CommandFailure::Wrong)?)?;
    writeln!(io::stdout(), "{}", args.output.display())?;
    Ok(true)
}

fn replay_command(args: &ReplayArgs) -> Result<bool, CommandFailure> {
    let wrong = |what: String| CommandFailure::Wrong(format!("{}: {what}", args.recording.display()));
    let file = fs::File::open(&args.recording).map_err(|error| wrong(error.to_string()))?;
    let lines = args.print.then(|| Box::new(BufWriter::new(io::stdout())) as Box<dyn Write + Send>);
    let replayed = replay::replay(BufReader::new(file), args.until, lines).map_err(|error| wrong(error.to_string()))?;
    write!(io::stdout(), "{replayed}")?;
    Ok(replayed.is_equal())
}

fn oracle_command(args: &OracleArgs) -> Result<bool, CommandFailure> {
    let parts: [&dyn Fn() -> Vec<oracle::TheoryComparison>; 4] = [
        &|| oracle::first_detection(args.crashes),
        &|| oracle::false_detection(args.probes),
        &oracle::message_load,
        &|| oracle::lifeguard_threshold(args.repetitions),
    ];
    let mut all_hold = true;
    for comparison in parts.iter().flat_map(|part| part()) {
        writeln!(io::stdout(), "{comparison}")?;
        all_hold &= comparison.holds();
    }
    Ok(all_hold)
}

fn experiment_command(args: &ExperimentArgs) -> Result<bool, CommandFailure> {
    let chosen = experiment::named(&args.name).map_err(CommandFailure::Wrong)?;
    let setting = ExperimentOptions { nodes: args.nodes, network: args.network };
    let mut all_pass = true;
    let mut all_found = Vec::new();
    for experiment in chosen {
        let seeds = if args.trace { 1 } else { args.seeds };
        let last = args.from.wrapping_add(seeds - 1);
        let Experiment { name, about, .. } = experiment;
        let nodes = args.nodes.unwrap_or(experiment.nodes);
        writeln!(io::stdout(), "{name}: {nodes} nodes, seeds {} to {last}\n  {about}", args.from)?;
        let summary = if args.trace {
            let sink = Box::new(BufWriter::new(io::stderr()));
            let outcome = run_seed(experiment, &setting, args.from, Some(sink));
            writeln!(io::stdout(), "  hash {:016x}", outcome.hash)?;
            Summary::new(*experiment, setting, vec![outcome])
        } else {
            run_seeds(experiment, &setting, args.from, seeds)
        };
        writeln!(io::stdout(), "{summary}")?;
        all_pass &= summary.is_pass();
        all_found.push(summary.results());
    }
    if let Some(path) = &args.json {
        let mut text = serde_json::to_string_pretty(&all_found).map_err(io::Error::from)?;
        text.push('\n');
        let wrong = |error| CommandFailure::Wrong(format!("{} cannot be written: {error}", path.display()));
        fs::write(path, text).map_err(wrong)?;
    }
    Ok(all_pass)
}

fn compare_command(args: &CompareArgs) -> Result<bool, CommandFailure> {
    let read = |paths| compare::read_results(paths).map_err(CommandFailure::Wrong);
    let (real, simulated) = (read(&args.real)?, read(&args.simulated)?);
    let comparison = MedianComparison::new(&real, &simulated).map_err(CommandFailure::Wrong)?;
    writeln!(io::stdout(), "{comparison}")?;
    Ok(comparison.is_alike())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        SimCli::command().debug_assert();
    }

    #[test]
    fn a_wrong_argument_is_refused() {
        for line in [
            "",
            "nonsense",
            "run",
            "run half-split --seeds 0",
            "sweep half-split",
            "fuzz --without moon",
            "experiment join --nodes 9",
        ] {
            let words = ["tidings-sim"].into_iter().chain(line.split_whitespace());
            assert!(SimCli::try_parse_from(words).is_err(), "{line:?} was accepted");
        }
    }
}
