//! Starts the program of `tidings run`, and tells the cluster how it has ended.

use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::time::Duration;

use tidings::host::command::SECRET_VARIABLES;
use tidings_agent::services::Origin;
use tidings_core::records::InstanceStatus;
use tokio::process::{Child, Command};

use super::agent::Agent;

/// The time that gossip gets to spread how the program has ended. Members ignore it after the leave message.
const TAG_SPREADS_WITHIN: Duration = Duration::from_millis(250);

pub(super) fn spawn(words: &[OsString]) -> std::io::Result<Child> {
    let (program, arguments) = words.split_first().expect("clap requires one word");
    let mut command = Command::from(crate::bound_child::command(program));
    // In its own process group, the command does not get the Ctrl-C of the terminal, which would end it before the
    // drain. But a command that reads from the terminal must stay in the group of the terminal.
    if !std::io::stdin().is_terminal() {
        command.process_group(0);
    }
    // These variables hold secrets of the agent.
    for variable in SECRET_VARIABLES {
        command.env_remove(variable);
    }
    command.args(arguments).kill_on_drop(true).spawn()
}

/// Takes the instances out of service at once, and says why. The member leaves next, so a failure does no harm.
pub(super) async fn announce_end(agent: &Agent, status: ExitStatus) {
    if agent.registry.members().len() == 1 {
        return;
    }
    let code = || format!("code {}", status.code().unwrap_or_default());
    let how = status.signal().map_or_else(code, |signal| format!("signal {signal}"));
    let announce = async {
        if !agent.registry.announce_program_end(&how).await {
            return;
        }
        // The instances of clients are saved, and must not return as critical.
        for local in agent.services.instances().iter().filter(|local| local.origin != Origin::Client) {
            let _ = agent.services.update(&local.instance.id, |one| one.status = InstanceStatus::Critical).await;
        }
        std::future::pending::<()>().await;
    };
    let _ = tokio::time::timeout(TAG_SPREADS_WITHIN, announce).await;
}
