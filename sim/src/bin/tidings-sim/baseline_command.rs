//! The command `baseline`.

use std::fs;
use std::io::{self, Write};

use clap::Args;
use tidings_sim::baseline::{BASELINE_FILE, Baseline};
use tidings_sim::scenario::library;
use tidings_sim::text_file;

use crate::CommandFailure;

#[derive(Args)]
pub(crate) struct BaselineArgs {
    /// Compare only these scenarios of the library
    #[arg(value_name = "SCENARIO")]
    names: Vec<String>,
    /// The first seed. Other seeds show how much the medians vary by chance.
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Rewrite the file with the present medians
    #[arg(long, conflicts_with_all = ["names", "from"])]
    write: bool,
}

pub(crate) fn run(args: &BaselineArgs) -> Result<bool, CommandFailure> {
    if let Some(name) = args.names.iter().find(|name| library::text(name).is_none()) {
        return Err(CommandFailure::Wrong(format!("there is no scenario {name}; `tidings-sim list` shows all")));
    }
    let is_chosen = |name: &str| args.names.is_empty() || args.names.iter().any(|chosen| chosen == name);
    let stored = (!args.write).then(|| Baseline::parse(&text_file::read(BASELINE_FILE)?));
    let stored = stored.transpose().map_err(CommandFailure::Wrong)?;
    let scenarios: Vec<_> = library::all().filter(|(name, _)| is_chosen(name)).collect();
    let measured = match Baseline::measure(&scenarios, args.from) {
        Ok(measured) => measured,
        Err(failure) => {
            writeln!(io::stdout(), "FAILED {failure}")?;
            return Ok(false);
        }
    };
    let Some(mut stored) = stored else {
        fs::write(BASELINE_FILE, measured.to_string())?;
        return Ok(true);
    };
    stored.retain(|name, _| is_chosen(name));
    let differences = measured.differences(&stored);
    for difference in &differences {
        writeln!(io::stdout(), "FAILED {difference}")?;
    }
    if differences.is_empty() && stored.is_empty() {
        writeln!(io::stdout(), "these scenarios have no key `baseline`, so nothing was compared")?;
    } else if differences.is_empty() {
        writeln!(io::stdout(), "the figures agree with {BASELINE_FILE}")?;
    } else {
        writeln!(io::stdout(), "if that is intended, run `cargo sim baseline --write` and commit {BASELINE_FILE}")?;
    }
    Ok(differences.is_empty())
}
