//! Starts the program of `tidings run`, with what it needs to talk to its member.

use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::process::ExitStatus;

use tidings::internal::ParentMember;
use tidings::internal::command::{AwaitedChild, SECRET_VARIABLES, spawn_awaited};
use tidings::registry::Registry;
use tidings_agent_runtime::http::config::ConfigEntry;
use tidings_core::records::Key;
use tidings_interfaces::ProgramPort;
use tokio::process::{Child, Command};

use super::tree::ProcessTree;
use crate::settings::config::Values;

const MEMBER_URL: &str = "TIDINGS_MEMBER_URL";
const INSTANCE_ID: &str = "TIDINGS_INSTANCE_ID";
const INSTANCE_URL: &str = "TIDINGS_INSTANCE_URL";
const TOKEN: &str = "TIDINGS_INSTANCE_TOKEN";
#[cfg(feature = "xds")]
const XDS_BOOTSTRAP: &str = "GRPC_XDS_BOOTSTRAP_CONFIG";
/// The option with which Java gets a bootstrap. The variable would outrank it.
#[cfg(feature = "xds")]
const JAVA_XDS_BOOTSTRAP: &str = "-Dio.grpc.xds.bootstrapConfig=";

/// A program that is ready to start.
pub(super) enum PreparedProgram {
    #[cfg(target_os = "linux")]
    Waiting(Program, crate::bound_child::StartSignal),
    Unspawned(Command),
}

/// The child of `tidings run`. It is killed when this is dropped.
pub(super) struct Program {
    pub(super) child: Child,
    pub(super) tree: ProcessTree,
    _awaited: AwaitedChild,
}

/// Call this before any signal is caught and any limit is raised, so that the program inherits the original ones.
pub(super) fn prepare(words: &[OsString], first: Option<&Key>, port: Option<&ProgramPort>) -> PreparedProgram {
    let (program, arguments) = words.split_first().expect("clap requires one word");
    let complete = |command: std::process::Command| {
        let mut command = Command::from(command);
        // In its own process group, the command does not get the Ctrl-C of the terminal, which would end it before the
        // drain. But a command that reads from the terminal must stay in the group of the terminal.
        if !io::stdin().is_terminal() {
            command.process_group(0);
        }
        // The first hold secrets of the agent, and the others may be those of an outer `tidings run`.
        for variable in SECRET_VARIABLES.into_iter().chain([MEMBER_URL, INSTANCE_ID, INSTANCE_URL, TOKEN]) {
            command.env_remove(variable);
        }
        command.envs(first.map(|first| (INSTANCE_ID, first.as_str())));
        if let Some(port) = port {
            command.env(MEMBER_URL, port.url()).env(TOKEN, port.token());
            command.envs(first.map(|first| (INSTANCE_URL, port.url_of(first))));
            #[cfg(feature = "xds")]
            if !has_users_bootstrap(words) {
                command.env(XDS_BOOTSTRAP, port.xds_bootstrap());
            }
        }
        command.args(arguments).kill_on_drop(true);
        command
    };
    #[cfg(target_os = "linux")]
    if let Some((child, start)) = crate::bound_child::spawn(program, |command| Program::spawn(complete(command))) {
        return PreparedProgram::Waiting(child, start);
    }
    PreparedProgram::Unspawned(complete(std::process::Command::new(program)))
}

/// Whether the user has told gRPC where its xDS server is. A bootstrap of an outer `tidings run` does not count.
#[cfg(feature = "xds")]
fn has_users_bootstrap(words: &[OsString]) -> bool {
    let read = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let is_of_outer_run = |bootstrap: &str| read(TOKEN).is_some_and(|token| bootstrap.contains(&token));
    // Java and its start scripts take options from many variables, such as JAVA_TOOL_OPTIONS and JAVA_OPTS.
    let mut options = words.iter().cloned().chain(std::env::vars_os().map(|(_, value)| value));
    read("GRPC_XDS_BOOTSTRAP").is_some()
        || read(XDS_BOOTSTRAP).is_some_and(|bootstrap| !is_of_outer_run(&bootstrap))
        || options.any(|text| text.to_string_lossy().contains(JAVA_XDS_BOOTSTRAP))
}

/// Describes this member to those that the program starts. Its `values` contain no key.
pub(super) fn as_parent(registry: &Registry, values: &Values, shown: &[ConfigEntry]) -> ParentMember {
    let setting = |variable: &str| {
        let key = variable.strip_prefix("TIDINGS_")?.to_ascii_lowercase();
        let value = values.get(&key)?.join(",");
        match &*key {
            "name" => Some(registry.name().to_string()),
            _ if value.is_empty() => None,
            // The program may change its directory.
            "key_file" | "identity" | "tls_ca" | "tls_cert" | "tls_key" => {
                std::path::absolute(value).ok()?.into_os_string().into_string().ok()
            }
            _ => Some(value),
        }
    };
    let mut origins: Vec<&str> = Vec::new();
    for origin in shown.iter().filter_map(|entry| entry.origin.as_deref()) {
        origins.extend(origin.split([' ', ',']));
    }
    ParentMember::new(registry, setting, |variable| origins.contains(&variable))
}

impl PreparedProgram {
    pub(super) fn start(self, parent: &ParentMember) -> io::Result<Program> {
        let parent = serde_json::to_string(parent)?;
        match self {
            #[cfg(target_os = "linux")]
            Self::Waiting(program, start) => {
                start.give(&parent);
                Ok(program)
            }
            Self::Unspawned(mut command) => {
                command.env(ParentMember::VARIABLE, parent);
                Program::spawn(command)
            }
        }
    }
}

impl Program {
    fn spawn(mut command: Command) -> io::Result<Self> {
        let ((child, awaited), tree) = ProcessTree::start(|| {
            let (child, awaited) = spawn_awaited(&mut command)?;
            let number = child.id().expect("nothing has waited for it yet").cast_signed();
            Ok(((child, awaited), number))
        })?;
        Ok(Self { child, tree, _awaited: awaited })
    }
}

/// The code with which a shell would report this end.
pub(super) fn exit_code(status: ExitStatus) -> u8 {
    use std::os::unix::process::ExitStatusExt as _;
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(1);
    u8::try_from(code).unwrap_or(1)
}
