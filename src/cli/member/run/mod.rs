//! `tidings run web:8080 -- COMMAND` runs a command together with a member. The member registers the services of the
//! command, checks them, drains before the command is told to stop, and leaves when the command has ended.

mod args;
mod health_report;
mod program;
mod signals;
mod supervisor;
mod tree;
mod tree_stop;

use std::io::ErrorKind;
use std::net::IpAddr;
use std::time::Duration;

use tidings::registry::Registry;
use tidings_agent::ProgramPort;
use tidings_agent::checks::Check;
use tidings_agent::services::ServiceDefinition;
use tidings_core::records::Key;
use tidings_core::view::{Status, StopReason};

pub(crate) use self::args::RunCommandArgs;
use self::health_report::tell;
use self::program::exit_code;
use self::signals::ProgramSignals;
use self::supervisor::{INTERRUPTED, ProgramEnd, Supervisor};
use super::agent::{Agent, leave_without_drain};
use super::dev;
use super::notify::{Notify, ProcessLifetime};
use crate::cli::LogFormat;
use crate::cli::settings::config::{self, MemberSettings};
use crate::cli::settings::node_args::{NodeArgs, instance_id};
use crate::cli::settings::validate::validate;
use tidings_client::exit::{CliFailure, Exit};

/// Interval of the TCP check that a service gets if it has no check.
const LISTENS_EVERY: Duration = Duration::from_secs(1);

/// Runs until the command has ended, and returns its exit code.
pub(crate) async fn run(
    mut args: RunCommandArgs,
    settings: MemberSettings,
    log_format: LogFormat,
) -> Result<Exit, CliFailure> {
    args.refuse_node_options()?;
    let MemberSettings { mut shown, services_of_file, .. } = settings;
    if !config::is_default(&shown, "output") {
        tracing::warn!("output has no effect for run: standard output belongs to the command");
    }
    args.gather_services(services_of_file)?;
    let (neighbour, claim) = dev::join_neighbour(&mut args.node, &mut shown).await;
    if config::is_default(&shown, "name") {
        // The port keeps the name unique on this machine, and the same after a restart.
        let port = args.node.service.first().map(|service| u32::from(service.instance.address.port));
        args.node.name = format!("{}-{}", args.node.name, port.unwrap_or_else(std::process::id));
        dev::set(&mut shown, "name", args.node.name.clone());
    }
    let (member, plans) = validate(&args.node, &shown)?;
    if args.node.service.is_empty() && plans.http.is_none() {
        // No caller can know of this command.
        args.node.drain_delay = Duration::ZERO;
    }
    let ids: Vec<Key> = args.node.service.iter().map(|one| instance_id(&one.instance, &args.node.name)).collect();
    let port = ids.first().and_then(|_| open_port());
    let prepared = program::prepare(&args.command, ids.first(), port.as_ref());
    #[cfg(target_os = "linux")]
    crate::cli::orphans::collect();
    let mut signals = ProgramSignals::install(args.stop_signal)
        .map_err(|error| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {error}")))?;
    let agent = tokio::select! {
        agent = Agent::start(&args.node, member) => agent.map_err(|error| dev::explain_neighbour(error, neighbour))?,
        signal = signals.before_start() => return Ok(Exit::Child(128 + u8::try_from(signal.as_raw()).unwrap_or(0))),
    };
    drop(claim);
    agent.check_policy(&args.node).await?;
    // The command starts anew, so what its checks found before says nothing about it.
    agent.services.discard_saved_levels();
    if !args.no_check {
        let member = agent.registry.peer().addr.ip();
        args.node.service.iter_mut().for_each(|service| add_tcp_check(service, member, !args.no_stall_check));
    }
    let servers = agent.open(plans).await?;
    let notify = Notify::start(&agent.registry, ProcessLifetime::OutlivesMember);
    let program = match prepared.start() {
        Ok(program) => program,
        Err(error) => {
            leave_without_drain(&agent.registry).await;
            let exit = if error.kind() == ErrorKind::NotFound { 127 } else { 126 };
            let name = args.command.first().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            return Err(CliFailure::new(Exit::Child(exit), format!("{name}: {error}")));
        }
    };
    agent.register_services(&args.node).await?;
    // Dropping the set ends its task.
    let mut serving = tokio::task::JoinSet::new();
    if let Some(port) = port {
        serving.spawn(port.serve(agent.services.clone(), ids));
    }
    tell(log_format, &joined(&args.node, &agent.registry));
    let end = Supervisor { args: &args, agent: &agent, notify: &notify, log_format, program, signals }.run().await?;
    if ![0, INTERRUPTED].contains(&exit_code(end.status)) && !agent.registry.gate().is_closed() {
        tell(log_format, &format!("the command has ended with {}", end.status));
    }
    // If the member was drained, it has left already, and this does nothing.
    leave_without_drain(&agent.registry).await;
    servers.close().await;
    agent.services.close_files().await;
    outcome(&agent.registry, &end)
}

/// Most programs never talk to their member, so they run without the port too.
fn open_port() -> Option<ProgramPort> {
    ProgramPort::open().inspect_err(|error| tracing::warn!(%error, "the command gets no TIDINGS_INSTANCE_URL")).ok()
}

/// How `tidings run` ends. A failure of the member comes first, then one of the command, then one of the drain.
fn outcome(registry: &Registry, &ProgramEnd { status, has_timed_out }: &ProgramEnd) -> Result<Exit, CliFailure> {
    // SIGINT, SIGKILL and SIGTERM end a command on purpose. Any other signal is a crash.
    let has_failed = ![0, 130, 137, 143].contains(&exit_code(status));
    match registry.status() {
        Status::Stopped(reason) if reason != StopReason::Left => Err(reason.into()),
        _ if has_timed_out && !has_failed => {
            let next = "give it longer with --drain-timeout";
            let text =
                format!("the drain timed out before all members had confirmed it and the command had ended; {next}");
            Err(CliFailure::new(Exit::Forced, text))
        }
        _ => Ok(Exit::Child(exit_code(status))),
    }
}

/// Says which cluster the member has joined, and which services it has registered.
fn joined(args: &NodeArgs, registry: &Registry) -> String {
    let others = match registry.members().len().saturating_sub(1) {
        0 => "is the first member of".to_owned(),
        1 => "has joined 1 other member of".to_owned(),
        others => format!("has joined {others} other members of"),
    };
    let services = args.service.iter().map(|ServiceDefinition { instance, .. }| {
        format!("{} at {}", instance.service, instance.address.published_at(registry.peer().addr.ip()))
    });
    let services: Vec<String> = services.collect();
    let names = if services.is_empty() { "no service".to_owned() } else { services.join(", ") };
    format!("{} {others} the cluster {} and offers {names}", args.name, args.cluster)
}

/// Adds a TCP check to a service without checks. Otherwise other members would call the service before the command has
/// started to listen.
fn add_tcp_check(definition: &mut ServiceDefinition, member: IpAddr, finds_stalls: bool) {
    if definition.checks.is_empty() && definition.instance.address.port != 0 {
        let address = &definition.instance.address;
        let mut check = Check::tcp(address.published_at(member).to_string()).every(LISTENS_EVERY);
        check.port_at_member = address.host.is_wildcard().then_some(address.port);
        check.is_of_own_program = true;
        check.finds_stalls = finds_stalls;
        definition.checks.push(check);
    }
}
