//! The command `fuzz`.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;

use clap::{Args, ValueEnum};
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
}

impl FuzzArgs {
    fn draw(&self, family: TrialFamily, seed: u64) -> Scenario {
        let scenario = match family {
            TrialFamily::Independent => fuzz::draw(seed, &self.without),
            TrialFamily::Overlapping => fuzz::draw_overlapping(seed, &self.without),
        };
        if self.identities { fuzz::with_identities(scenario) } else { scenario }
    }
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
    for (&seed, &family) in &failed {
        writeln!(io::stdout(), "{}", fuzz::write_shrunk(&args.draw(family, seed), seed, &args.dir)?)?;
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
