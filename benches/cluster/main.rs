//! Measures whole clusters of real `tidings node` processes on loopback, and reports whether each target holds.
//!
//! `cargo bench -p tidings-benches --bench cluster -- EXPERIMENT`. Without an experiment it runs a small set that ends
//! within a minute.

mod experiments;
mod faults;
mod figures;
mod fleet;
mod hostile;
mod keys;
mod line;
mod network;
mod process;
mod relay;
mod tags;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use figures::{Found, Report};

const USAGE: &str = "\
usage: cargo bench -p tidings-benches --bench cluster -- [EXPERIMENT ...] [OPTION ...]

experiments (with their default numbers of members and trials):
  join      start members through one seed; time until every view is complete    50, 20
  change    change an instance; time until the last of the others reports it     50, 100
  tags      the same for a tag of a member, compared with an instance            50, 50 each
  late      a member joins long after all registrations; time until it has all   50, 5
  idle      traffic, CPU time and memory of members that do nothing              50
  restart   kill -9 and restart, with and without the data directory             10, 20 each
  large     a 20 KiB record reaches all; one above the limit is refused          20, 5
  leave     leave by SIGTERM and by command; time until the others report it     20, 40
  crash     kill -9; time until the others report it                             20, 10
  stop      a member is stopped for two seconds; no other may report it down     20, 10
  freeze    five members are stopped 4 s of 5; then all run beside busy loops    50
  rotate    the cluster key is rotated while one member is away                  20
  encrypt   encryption is turned on in a running cluster                         10
  replay    recorded datagrams are sent again, and must all be refused           10
  flood     100,000 hostile datagrams a second at one member                     10
  all       all of the above
  loss      10, 20, 30 % of all datagrams are lost; crashes at 10 %              50, 7
  flap      five members are cut off 4 s of 5                                    50
  silent    a host loses power: no ICMP error reports the closed port            20, 10
  smoke     a small set of these; the default

loss, flap and silent drop packets. They need root, nft, ip and their own network: `unshare --net cargo bench ...`.

options:
  --nodes N      members
  --trials N     repetitions
  --span TIME    idle: measured time (default 300s); stop: time watched after each stop (default 15s); replay: time
                 recorded (default 60s); flood: its time (default 30s); freeze, loss, flap: time of each part (60s)
  --key          the members have a cluster key and encrypt everything (rotate, replay and flood always have one)
  --after TIME   late: time between the last registration and the join (default 60s)
  --pause TIME   change, tags: time between two changes (default 300ms)
  --tuning N=V   a setting of all members, as of `tidings node`; may be given again
  --member ARG   a further argument of all members, such as --detect-within=1s; may be given again
  --program FILE the command `tidings` to measure, such as that of another commit
  --log FILTER   the members' RUST_LOG; their standard error is kept with the state (see --state)
  --state DIR    keep data directories and standard error there, instead of a directory that is removed
  --json FILE    also write the results to this file, as JSON

A time is a whole number with ms or s. The exit code is 1 if a target is missed or a member misbehaves.
`cargo test --benches` checks only the behaviour, not the times, because its code is not optimised.";

/// The options of an experiment. Each experiment has its own defaults.
#[derive(Clone, Default, Debug)]
struct Options {
    nodes: Option<usize>,
    trials: Option<usize>,
    span: Option<Duration>,
    after: Option<Duration>,
    pause: Option<Duration>,
    log: Option<String>,
    /// Further arguments of all members.
    arguments: Vec<String>,
    program: Option<PathBuf>,
    state: Option<PathBuf>,
    json: Option<PathBuf>,
    has_key: bool,
    /// Whether times are compared with their targets. Wrong behaviour always fails an experiment.
    is_timed: bool,
}

type Experiment = fn(&Options, &mut Report) -> Result<(), fleet::FleetError>;

const EXPERIMENTS: &[(&str, Experiment)] = &[
    ("join", experiments::join),
    ("change", experiments::change),
    ("tags", tags::tags),
    ("late", experiments::late),
    ("idle", experiments::idle),
    ("restart", experiments::restart),
    ("large", experiments::large),
    ("leave", experiments::leave),
    ("crash", faults::crash),
    ("stop", faults::stop),
    ("freeze", faults::freeze),
    ("rotate", keys::rotate),
    ("encrypt", keys::encrypt),
    ("replay", hostile::replay),
    ("flood", hostile::flood),
];

/// The experiments that drop packets. They need their own network namespace.
const NETWORKED: &[(&str, Experiment)] = &[("loss", faults::loss), ("flap", faults::flap), ("silent", faults::silent)];

/// The default set: experiment, members, trials, and the option `--span` in seconds, which is 0 for experiments that do
/// not use it.
const SMOKE: &[(&str, usize, usize, u64)] = &[
    ("join", 8, 2, 0),
    ("change", 8, 5, 0),
    ("restart", 4, 2, 0),
    ("large", 4, 1, 0),
    ("leave", 5, 2, 0),
    ("rotate", 4, 1, 0),
    ("encrypt", 3, 1, 0),
    ("replay", 3, 1, 3),
    ("flood", 3, 1, 3),
];

fn main() -> ExitCode {
    let (names, options) = match read_arguments(std::env::args().skip(1)) {
        Ok(Some(read)) => read,
        Ok(None) => {
            println!("{USAGE}");
            return ExitCode::SUCCESS;
        }
        Err(wrong) => {
            eprintln!("{wrong}\n\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    if let Err(error) = process::kill_all_on_signals() {
        eprintln!("signals cannot be caught: {error}");
        return ExitCode::FAILURE;
    }
    let (mut holds, mut all_found) = (true, Vec::new());
    for (name, options) in planned(&names, &options) {
        let (held, found) = run(name, &options);
        holds &= held;
        all_found.push(found);
        // Written after each experiment, so that the results remain if the next one is interrupted.
        if let Some(path) = &options.json
            && let Err(error) = figures::write_json(path, &all_found)
        {
            eprintln!("{} cannot be written: {error}", path.display());
            return ExitCode::FAILURE;
        }
    }
    if holds { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn known(name: &str) -> Option<&'static (&'static str, Experiment)> {
    EXPERIMENTS.iter().chain(NETWORKED).find(|(known, _)| *known == name)
}

fn run(name: &'static str, options: &Options) -> (bool, Found) {
    let (_, experiment) = known(name).expect("names were checked");
    let mut report = Report::new(name, options.is_timed);
    if let Err(error) = experiment(options, &mut report) {
        report.miss(&error.to_string());
    }
    report.end()
}

/// Each experiment to run, with its options.
fn planned(names: &[&'static str], options: &Options) -> Vec<(&'static str, Options)> {
    let smoke = SMOKE.iter().map(|&(name, nodes, trials, seconds)| {
        let (nodes, trials) = (options.nodes.or(Some(nodes)), options.trials.or(Some(trials)));
        let span = options.span.or(Some(Duration::from_secs(seconds)));
        (name, Options { nodes, trials, span, ..options.clone() })
    });
    if names.is_empty() { smoke.collect() } else { names.iter().map(|name| (*name, options.clone())).collect() }
}

/// The experiments and options; `None` if help was asked for.
fn read_arguments(mut arguments: impl Iterator<Item = String>) -> Result<Option<(Vec<&'static str>, Options)>, String> {
    let (mut names, mut options) = (Vec::new(), Options::default());
    while let Some(argument) = arguments.next() {
        let mut value = || arguments.next().ok_or_else(|| format!("{argument} needs a value"));
        match argument.as_str() {
            "--nodes" => options.nodes = Some(count(&argument, &value()?, 2)?),
            "--trials" => options.trials = Some(count(&argument, &value()?, 1)?),
            "--span" => options.span = Some(time(&argument, &value()?)?),
            "--after" => options.after = Some(time(&argument, &value()?)?),
            "--pause" => options.pause = Some(time(&argument, &value()?)?),
            "--key" => options.has_key = true,
            "--tuning" => options.arguments.push(format!("--tuning={}", value()?)),
            "--member" => options.arguments.push(value()?),
            "--program" => options.program = Some(PathBuf::from(value()?)),
            "--log" => options.log = Some(value()?),
            "--state" => options.state = Some(PathBuf::from(value()?)),
            "--json" => options.json = Some(PathBuf::from(value()?)),
            // Cargo adds these: `cargo bench` passes `--bench`, `cargo test --benches` passes `--test` or nothing.
            "--bench" => options.is_timed = true,
            "--test" => {}
            "--help" | "-h" => return Ok(None),
            "all" => names.extend(EXPERIMENTS.iter().map(|(name, _)| *name)),
            "smoke" => names.clear(),
            name => match known(name) {
                Some((known, _)) => names.push(*known),
                None => return Err(format!("{name:?} is neither an experiment nor an option")),
            },
        }
    }
    Ok(Some((names, options)))
}

fn count(option: &str, text: &str, least: usize) -> Result<usize, String> {
    let number = text.parse().ok().filter(|number| (least..=fleet::NODES_MAX).contains(number));
    number.ok_or_else(|| format!("{option} {text:?} is not a number from {least} to {}", fleet::NODES_MAX))
}

fn time(option: &str, text: &str) -> Result<Duration, String> {
    let (digits, millis) = match (text.strip_suffix("ms"), text.strip_suffix('s')) {
        (Some(digits), _) => (digits, 1),
        (None, Some(digits)) => (digits, 1_000),
        (None, None) => (text, 0),
    };
    let number = digits.parse::<u64>().ok().and_then(|number| number.checked_mul(millis)).filter(|_| millis > 0);
    number.map(Duration::from_millis).ok_or_else(|| format!("{option} {text:?} is not a whole number with ms or s"))
}
