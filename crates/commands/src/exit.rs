//! Exit codes, and the code that belongs to each error.

use std::fmt;
use std::process::ExitCode;

use tidings::registry::StartError;
use tidings_core::view::StopReason;

/// The end of `tidings --help`.
pub const HELP: &str = "\
Exit codes:
  0  success; also after SIGTERM or SIGINT, or if nothing reads the output
  1  failed, for a reason without a code of its own
  2  usage: an argument is missing or wrong
  3  not found: no such service, instance, member or check
  4  no healthy instance: tidings get --check
  5  the agent cannot be reached, or its member has stopped
  6  timeout: no member answered the join, the agent did not answer, or a
     reachable member did not confirm new rules
  7  refused, because
     - another live member of the cluster has the same name,
     - there is no cluster key and the address is not a loopback address,
     - an identity is missing, or the policy does not allow the action,
     - other users can read the key file or the token file, or
     - the agent does not allow the request: the token is missing or has too
       few rights, or the request conflicts with the current state
  8  forced: the timeout ended a drain before it was complete
  9  isolated for longer than --exit-after-isolation
  130, 143  interrupted; for a node: ended by a second SIGINT or SIGTERM

tidings run ends with the code of its command, or with 126 or 127 if that could not be run.

Options can also be set by the environment variables that their help names. Those of node and run can also be set in \
a file: see tidings config --help. Logs go to standard error.";

/// How the process ends. Each variant has its own exit code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exit {
    /// The command succeeded.
    Success,
    /// The command failed, for a reason without a code of its own.
    Failed,
    /// The arguments are wrong. clap uses the same code.
    Usage,
    /// There is no such service, instance, member or check.
    NotFound,
    /// The service is known, but none of its instances should get traffic.
    NoHealthy,
    /// No agent answers, or its member has stopped.
    Unreachable,
    /// No answer arrived in time.
    Timeout,
    /// The cluster, the agent or a safety rule refused the command.
    Refused,
    /// A drain was cut off by its timeout.
    Forced,
    /// No other member answered for longer than the settings allow.
    Isolated,
    /// The exit code of the command that `tidings run` ran.
    Child(u8),
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(match exit {
            Exit::Success => 0,
            Exit::Failed => 1,
            Exit::Usage => 2,
            Exit::NotFound => 3,
            Exit::NoHealthy => 4,
            Exit::Unreachable => 5,
            Exit::Timeout => 6,
            Exit::Refused => 7,
            Exit::Forced => 8,
            Exit::Isolated => 9,
            Exit::Child(code) => code,
        })
    }
}

/// Why the process fails: an exit code, and a message for standard error.
#[derive(Debug)]
pub struct CliFailure {
    pub exit: Exit,
    message: String,
    /// Whether the agent has refused the token, or its absence.
    pub(crate) refuses_token: bool,
}

impl CliFailure {
    pub fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into(), refuses_token: false }
    }

    /// Creates a failure from an error. The message contains the error and all its causes, in one line.
    pub fn caused(exit: Exit, error: &dyn std::error::Error) -> Self {
        Self::new(exit, chain(error))
    }
}

impl fmt::Display for CliFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<StartError> for CliFailure {
    fn from(error: StartError) -> Self {
        let exit = match &error {
            StartError::NotLoopback { what, addr } => {
                let next = "use --key-file FILE with a copy of the cluster's key (for a new cluster, tidings keygen \
                    -o FILE makes one), or --insecure";
                let text = format!("cannot {what} {addr} without a cluster key, because it is not a loopback address");
                return Self::new(Exit::Refused, format!("{text}; {next}"));
            }
            StartError::Invalid(_) | StartError::Target(_) | StartError::TooManyToJoin { .. } | StartError::Keys(_) => {
                Exit::Usage
            }
            // `NotJoined` includes a join that another member refused. It does not end with `Exit::Refused`, after
            // which service managers do not restart the process: refusals are not encrypted, so any host can forge one.
            StartError::NotJoined { .. } => Exit::Timeout,
            StartError::Stopped(StopReason::Fatal(_)) => Exit::Refused,
            _ => Exit::Failed,
        };
        Self::caused(exit, &error)
    }
}

impl From<StopReason> for CliFailure {
    fn from(reason: StopReason) -> Self {
        let exit = if matches!(reason, StopReason::Fatal(_)) { Exit::Refused } else { Exit::Failed };
        Self::caused(exit, &reason)
    }
}

/// Formats an error and its causes in one line, each cause once.
pub fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let message = error.to_string();
        // Many errors already contain the text of their cause.
        if !text.contains(&message) {
            text = format!("{text}: {message}");
        }
        cause = error.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_manager_restarts_a_member_whose_task_panicked() {
        let unit = include_str!("../../../contrib/systemd/tidings.service");
        assert!(unit.contains("\nRestart=on-failure\n"));
        let reason = StopReason::TaskPanicked { does: "accepts HTTP connections", error: "x".into() };
        let code = ExitCode::from(CliFailure::from(reason).exit);
        let stays_down = unit.lines().find_map(|line| line.strip_prefix("RestartPreventExitStatus="));
        let stays_down = stays_down.unwrap_or_default().split(' ').filter_map(|code| code.parse::<u8>().ok());
        assert!(stays_down.chain([0]).all(|down| ExitCode::from(down) != code), "{code:?}");
    }
}
