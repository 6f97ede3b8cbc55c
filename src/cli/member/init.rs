//! `tidings run` as the first process of a container. The first process inherits every process whose parent has ended,
//! and only it can collect their exit codes. Therefore this process only collects exit codes and passes signals on, and
//! starts a second `tidings run` for the work. A single process would also collect the exit codes of the commands of
//! checks, for which other tasks wait.

use std::io::IsTerminal as _;
use std::process::Command;

use rustix::process::{Pid, Signal, WaitOptions, wait};
use tokio::signal::unix::{SignalKind, signal};

use super::run::{ForwardedSignals, SignalAction, send};
use crate::cli::exit::{CliFailure, Exit};

/// Whether this is the first process of the container (or of the machine).
pub(crate) fn is_needed() -> bool {
    std::process::id() == 1
}

/// Runs the same command line in a second process and returns the exit code of that process.
pub(crate) async fn run() -> Result<Exit, CliFailure> {
    let failed = |what: &str, error: std::io::Error| CliFailure::new(Exit::Failed, format!("{what}: {error}"));
    let mut signals = ForwardedSignals::install().map_err(|error| failed("signals cannot be caught", error))?;
    let mut ended = signal(SignalKind::child()).map_err(|error| failed("signals cannot be caught", error))?;
    // The terminal sends these signals to both processes itself.
    let from_terminal: &[Signal] = if std::io::stdin().is_terminal() { &[Signal::INT, Signal::QUIT] } else { &[] };
    let mut command = Command::new("/proc/self/exe");
    let child = command.args(std::env::args_os().skip(1)).spawn();
    let child = Pid::from_child(&child.map_err(|error| failed("cannot start a second process", error))?);
    loop {
        while let Ok(Some((pid, status))) = wait(WaitOptions::NOHANG) {
            if pid == child {
                let code = status.exit_status().or_else(|| status.terminating_signal().map(|signal| 128 + signal));
                return Ok(Exit::Child(code.and_then(|code| u8::try_from(code).ok()).unwrap_or(1)));
            }
        }
        tokio::select! {
            _ = ended.recv() => {}
            caught = signals.next() => {
                let (SignalAction::End(signal) | SignalAction::PassOn(signal)) = caught;
                if !from_terminal.contains(&signal) {
                    send(Some(child), signal);
                }
            }
        }
    }
}
