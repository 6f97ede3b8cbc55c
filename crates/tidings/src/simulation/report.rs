//! What a failed run prints: its log around each fault and at the end, and the name of a file with all of it.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{fs, io};

use super::Simulation;

/// How many log lines are printed from each fault on.
const LINES_AT_FAULT: usize = 8;
/// For how many faults, at most. These are the last ones.
const FAULTS_SHOWN_MAX: usize = 20;
/// How many of the last log lines are printed.
const LINES_AT_END: usize = 20;

#[derive(Clone)]
pub(super) struct Evidence {
    seed: u64,
    lines: Vec<String>,
    /// The places of the lines that name a fault or its end.
    faults: Vec<usize>,
}

impl Simulation {
    pub(super) fn evidence(&self) -> Evidence {
        let (lines, faults) = self.log.with_marks();
        Evidence { seed: self.seed, lines, faults }
    }
}

impl Evidence {
    pub(super) fn report(&self) -> String {
        let after_faults = self.faults.iter().rev().take(FAULTS_SHOWN_MAX).flat_map(|at| *at..at + LINES_AT_FAULT);
        let at_end = self.lines.len().saturating_sub(LINES_AT_END)..self.lines.len();
        let shown: BTreeSet<_> = after_faults.chain(at_end).chain(self.faults.iter().copied()).collect();
        let mut report = "\nThe simulation's log, at each fault and at the end:\n".to_owned();
        for at in shown.range(..self.lines.len()) {
            if *at > 0 && !shown.contains(&(at - 1)) {
                report += "      ...\n";
            }
            report += &self.lines[*at];
        }
        match self.save() {
            Ok(path) => format!("{report}\nThe whole log is in {}", path.display()),
            Err(error) => format!("{report}\nThe whole log cannot be saved beside the test's program: {error}"),
        }
    }

    /// The file lies among the build's, so `cargo clean` removes it, and the next run of the test replaces it.
    fn save(&self) -> io::Result<PathBuf> {
        let test = std::thread::current().name().unwrap_or("test").replace(|one: char| !one.is_alphanumeric(), "_");
        let folder = std::env::current_exe()?.with_file_name("simulation-logs");
        fs::create_dir_all(&folder)?;
        let path = folder.join(format!("{test}-{}.log", self.seed));
        fs::write(&path, self.lines.concat())?;
        Ok(path)
    }
}
