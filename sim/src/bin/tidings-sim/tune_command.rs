//! The command `tidings-sim tune`.

use std::fs;
use std::io::{self, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::Args;
use tidings_core::settings::profile::Profile;
use tidings_sim::scenario::Scenario;
use tidings_sim::scenario::library;
use tidings_sim::scenario::units::{Rate, Share, Span};
use tidings_sim::sweep::{self, Axis};
use tidings_sim::tune::{self, EjectionRate, Pauses, TuneQuestion, TuneRequirements, TuneWorld, WishRanking};
use tidings_sim::{html, text_file};

use crate::{CommandFailure, output_files, warn_of_settings};

const WORLD: &str = "Your cluster";
const WISHES: &str = "Your goals";
const IN_USE: &str = "The settings in use";
const SEARCH: &str = "The search";

#[derive(Args)]
pub(crate) struct TuneArgs {
    /// A scenario file with your cluster, as `tidings scenario` writes it. Flags change it, or add to it.
    #[arg(help_heading = WORLD)]
    scenario: Option<String>,
    /// Number of members [default: 50]
    #[arg(long, help_heading = WORLD)]
    nodes: Option<usize>,
    /// Number of zones. --rtt is then the round trip between them; within a zone it takes 0.3 ms.
    #[arg(long, help_heading = WORLD)]
    zones: Option<usize>,
    /// The round trip, such as 2ms. Or a network: loopback, lan, region3, wan5, mobile. Or a file such as
    /// {"zones": ["a", "b"], "rtt_ms": [[0.5, 2], [2, 0.5]]} [default: lan]
    #[arg(long, value_name = "TIME|NAME|FILE", help_heading = WORLD)]
    rtt: Option<String>,
    /// Share of packets that every link loses, in each direction: 0.01 or 1%
    #[arg(long, default_value = "0", help_heading = WORLD)]
    loss: Share,
    /// How long and how often each member's whole machine stands still, such as 400ms/100s: a virtual machine that is
    /// moved, or waits for its host. May be given several times.
    #[arg(long, value_name = "LENGTH/EVERY", help_heading = WORLD)]
    pauses: Vec<Pauses>,
    /// The same for each member's process alone, as under a CPU quota or by swapping
    #[arg(long, value_name = "LENGTH/EVERY", help_heading = WORLD)]
    process_pauses: Vec<Pauses>,
    /// How often a host falls silent, in the whole cluster. The failed calls are computed with it.
    #[arg(long, default_value = "1/day", value_name = "RATE", help_heading = WORLD)]
    crashes: EjectionRate,
    /// Time within which 99 of 100 silent crashes must be known to every member
    #[arg(long, default_value = "10s", value_name = "TIME", help_heading = WISHES)]
    detect_p99: Span,
    /// Time within which every member must notice 95 of 100 partitions into two halves
    #[arg(long, value_name = "TIME", help_heading = WISHES)]
    partition_p95: Option<Span>,
    /// How often a false report may take out a running member, in the whole cluster, such as 2/hour or 1/day
    #[arg(long, default_value = "1/month", value_name = "RATE", help_heading = WISHES)]
    ejections: EjectionRate,
    /// The same as --ejections N/month
    #[arg(long, value_name = "N", value_parser = per_month, conflicts_with = "ejections", help_heading = WISHES)]
    false_per_month: Option<EjectionRate>,
    /// Maximum mean traffic that each member may send, in whole packets with their headers
    #[arg(long, default_value = "20kbit/s", value_name = "RATE", help_heading = WISHES)]
    budget: Rate,
    /// Which goals to keep if they conflict, the most important first, such as detection,ejections,traffic
    #[arg(long, value_name = "GOALS", help_heading = WISHES)]
    rank: Option<WishRanking>,
    /// The profile that the members use today: lan, wan or local [default: lan]
    #[arg(long, value_name = "NETWORK", help_heading = IN_USE)]
    profile: Option<Profile>,
    /// The `detect_within` that the members use today, if it is set
    #[arg(long, value_name = "TIME", help_heading = IN_USE)]
    detect_within: Option<Span>,
    /// Another setting that they use (`probe_interval=1s`), or a field of the scenario. May be given several times.
    #[arg(long, value_name = "SETTING=VALUE", help_heading = IN_USE)]
    set: Vec<Axis>,
    /// Write a page with plots of the trade-off to this file
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Write the answer and all measurements to this file as JSON, which `tidings-sim report` reads too
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Maximum number of settings to try, including those used today
    #[arg(long, default_value_t = TuneQuestion::CANDIDATES, help_heading = SEARCH)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    candidates: u16,
    /// How thoroughly the false reports and the traffic of the answer are confirmed. Twice as many prove half the rate.
    #[arg(long, default_value_t = TuneQuestion::SEEDS, help_heading = SEARCH)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    seeds: u16,
    /// The first seed
    #[arg(long, default_value_t = 1, help_heading = SEARCH)]
    from: u64,
    /// After this time the search ends, and the answer uses what was measured by then
    #[arg(long, default_value = "5m", value_name = "TIME", help_heading = SEARCH)]
    time_max: Span,
}

fn per_month(text: &str) -> Result<EjectionRate, &'static str> {
    format!("{text}/month").parse().map_err(|_| "write a number, 0 or more")
}

impl TuneArgs {
    fn scenario(&self) -> Result<Scenario, String> {
        let text = self.scenario.as_deref().map_or_else(|| Ok(TuneWorld::EMPTY.to_owned()), library::read)?;
        warn_of_settings(&text, &self.set);
        let mut point: Vec<(String, String)> = Vec::new();
        point.extend(self.profile.map(|profile| ("profile".to_owned(), profile.to_string())));
        point.extend(self.detect_within.map(|within| ("detect_within".to_owned(), within.to_string())));
        point.extend(self.set.iter().map(|axis| (axis.name.clone(), axis.values.join(","))));
        let scenario = sweep::at_point(&text, self.scenario.as_deref().unwrap_or_default(), &point);
        let scenario =
            scenario.map_err(|error| if self.scenario.is_some() { error.to_string() } else { error.what })?;
        let mut world = TuneWorld::default();
        world.nodes = self.nodes;
        world.zones = self.zones;
        world.rtt = self.rtt.clone();
        world.loss = self.loss;
        world.pauses = self.pauses.clone();
        world.process_pauses.clone_from(&self.process_pauses);
        world.apply(scenario, |path| text_file::read(path).map_err(io::Error::other))
    }

    fn wishes(&self) -> TuneRequirements {
        tune::requirements(self.detect_p99, self.false_per_month.unwrap_or(self.ejections).per_month(), self.budget)
    }
}

pub(crate) fn run(args: &TuneArgs) -> Result<bool, CommandFailure> {
    let inputs = args.scenario.iter().chain(&args.rtt).map(Path::new);
    output_files::check(args.out.iter().chain(&args.html), inputs)?;
    let mut question = TuneQuestion::new(args.scenario().map_err(CommandFailure::Wrong)?, args.wishes());
    question.candidates = args.candidates.into();
    question.seeds = args.seeds.into();
    question.from = args.from;
    question.ranking = args.rank;
    question.crashes_per_month = args.crashes.per_month();
    question.partition_p95 = args.partition_p95;
    question.has_neighbours = args.out.is_some() || args.html.is_some();
    #[expect(clippy::disallowed_methods, reason = "how long a person waits bounds the search, and no run in it")]
    let begin = Instant::now();
    let is_over = || begin.elapsed() >= args.time_max.0;
    let advice = tune::advise(&question, io::stderr().is_terminal(), &is_over).map_err(CommandFailure::Wrong)?;
    if let Some(path) = &args.out {
        fs::write(path, serde_json::json!(advice).to_string())?;
    }
    if let Some(path) = &args.html {
        fs::write(path, html::advice_page(&advice))?;
    }
    write!(io::stdout(), "{advice}")?;
    Ok(advice.fits())
}
