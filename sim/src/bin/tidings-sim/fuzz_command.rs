//! The command `fuzz`.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use tidings_core::detector::DetectorMechanism;
use tidings_sim::fuzz::{self, FaultKind, FuzzTrial};
use tidings_sim::scenario::Scenario;

use crate::{CommandFailure, runs_from};

#[derive(Args)]
pub(crate) struct FuzzArgs {
    /// Number of seeds. A seed gives one scenario of each family
    #[arg(long, default_value_t = 200, value_parser = runs_from(1))]
    seeds: u64,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// A kind of fault to leave out. May be given several times.
    #[arg(long, value_name = "KIND")]
    without: Vec<FaultKind>,
    /// Run only one family of scenarios
    #[arg(long, value_name = "FAMILY")]
    only: Option<TrialFamily>,
    /// A mechanism of the detector to turn off, to see what it is needed for. Failures are only counted
    #[arg(long, hide = true, value_parser = mechanism)]
    leave_out: Vec<DetectorMechanism>,
    /// Give the members identities
    #[arg(long)]
    identities: bool,
    /// Also print the hash of each run, to compare two builds
    #[arg(long)]
    hashes: bool,
    /// Directory for the files of failing scenarios
    #[arg(long, default_value = ".")]
    dir: PathBuf,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum TrialFamily {
    /// A few faults of any kind at independent times, in clusters of 5 to 60 members
    Independent,
    /// Joins, stops, address changes and network faults that follow each other closely, from 2 members on
    Overlapping,
    /// The reduced scenarios of earlier failures, with other times and networks; `--without` does not apply
    Varied,
    /// Small clusters whose members begin with random health scores, backoffs, loss figures and latencies
    Scrambled,
}

impl FuzzArgs {
    fn draw(&self, family: TrialFamily, seed: u64) -> Scenario {
        let mut scenario = match family {
            TrialFamily::Independent => fuzz::draw(seed, &self.without),
            TrialFamily::Overlapping => fuzz::draw_overlapping(seed, &self.without),
            TrialFamily::Varied => fuzz::draw_varied(seed),
            TrialFamily::Scrambled => fuzz::draw_scrambled(seed, &self.without),
        };
        for mechanism in &self.leave_out {
            scenario.tuning.leave_out(*mechanism);
        }
        if self.identities { fuzz::with_identities(scenario) } else { scenario }
    }
}

fn mechanism(name: &str) -> Result<DetectorMechanism, String> {
    let names: Vec<_> = DetectorMechanism::ALL.iter().map(|mechanism| format!("{mechanism:?}")).collect();
    let words: Vec<_> = names.iter().map(String::as_str).zip(DetectorMechanism::ALL.iter().copied()).collect();
    tidings_core::grammar::parse_word(name, &words)
}

/// Returns whether all seeds have held.
pub(crate) fn run(args: &FuzzArgs) -> Result<bool, CommandFailure> {
    let last = args.from.wrapping_add(args.seeds - 1);
    writeln!(io::stdout(), "seeds {} to {last}", args.from)?;
    let mut trials = Vec::new();
    // A seed has one file, so only its first failure is reduced.
    let mut failed = BTreeMap::new();
    for &family in TrialFamily::value_variants().iter().filter(|family| args.only.is_none_or(|only| only == **family)) {
        for trial in fuzz::run_drawn(args.from, args.seeds, |seed| args.draw(family, seed), io::stderr().is_terminal())
        {
            if !trial.is_pass {
                failed.entry(trial.seed).or_insert(family);
            }
            trials.push(trial);
        }
    }
    if args.hashes {
        print_hashes(&trials)?;
    }
    fs::create_dir_all(&args.dir)?;
    for (&seed, &family) in failed.iter().filter(|_| args.leave_out.is_empty()) {
        writeln!(io::stdout(), "{}", fuzz::write_reduced(&args.draw(family, seed), seed, &args.dir)?)?;
    }
    let hours = trials.iter().map(|trial| trial.simulated_s).sum::<f64>() / 3_600.0;
    let long = trials.iter().filter(|trial| trial.is_long).count();
    let held = args.seeds - failed.len() as u64;
    writeln!(
        io::stdout(),
        "{held} of {} seeds held; {hours:.1} hours simulated, {long} runs were long enough to forget tombstones",
        args.seeds
    )?;
    Ok(failed.is_empty())
}

/// Prints one hash for all runs of each seed. It is empty if one of them has panicked.
fn print_hashes(trials: &[FuzzTrial]) -> io::Result<()> {
    let mut hashes = BTreeMap::new();
    for trial in trials {
        let sum = hashes.entry(trial.seed).or_insert(Some(0));
        *sum = sum.zip(u64::from_str_radix(&trial.hash, 16).ok()).map(|(sum, hash): (u64, u64)| sum ^ hash);
    }
    for (seed, hash) in hashes {
        writeln!(io::stdout(), "seed {seed} hash {}", hash.map(|hash| format!("{hash:016x}")).unwrap_or_default())?;
    }
    Ok(())
}
