//! Runs the command of a check. Exit code 0 is passing, 1 is warning, and every other code is critical.

use super::{NotRun, RunError};
use crate::checks::{CheckOutcome, CommandLine, OUTPUT_BYTES_MAX};
use tidings::internal::command::{self, CommandOutput, LeftoverProcesses};

pub(super) async fn run(line: &CommandLine) -> Result<CheckOutcome, NotRun> {
    let mut printed = CommandOutput::first(OUTPUT_BYTES_MAX);
    match command::run(&line.program, &line.args, LeftoverProcesses::Kill, &mut printed).await {
        Ok(status) => {
            let output = printed.text().trim_end().to_owned();
            Ok(match status.code() {
                Some(0) => CheckOutcome::passing(output),
                Some(1) => CheckOutcome::warning(output),
                _ => CheckOutcome::critical(format!("{status}: {output}")),
            })
        }
        Err(error) => RunError::of(&error).outcome(&line.program),
    }
}
