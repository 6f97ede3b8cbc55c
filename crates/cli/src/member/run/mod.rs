//! `tidings run web:8080 -- COMMAND` runs a command together with a member. The member registers the services of the
//! command, checks them, drains before the command is told to stop, and leaves when the command has ended.

mod args;
mod health_report;
mod program;
mod reachability;
mod signals;
mod supervisor;
mod tree;
mod tree_stop;

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::IpAddr;
use std::os::unix::process::ExitStatusExt as _;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::Signal;
use tidings::registry::Registry;
use tidings_agent_runtime::checks::Check;
use tidings_agent_runtime::services::{DefaultCheck, Origin, ServiceDefinition};
use tidings_core::records::Key;
use tidings_core::view::{Status, StopReason};
use tidings_interfaces::ProgramPort;

pub(crate) use self::args::RunCommandArgs;
use self::health_report::tell;
use self::program::exit_code;
use self::reachability::{Reachability, present_listeners};
use self::signals::ProgramSignals;
use self::supervisor::{INTERRUPTED, ProgramEnd, Supervisor};
use self::tree::ProcessTree;
use super::agent::{Agent, leave_without_drain};
use super::dev;
use super::notify::{Notify, ProcessLifetime};
use crate::CLI_LOG;
use crate::LogFormat;
use crate::settings::config::{self, MemberSettings};
use crate::settings::data_dir_user::{DataDirUser, note_user_of};
use crate::settings::node_args::{NodeArgs, instance_id};
use crate::settings::validate::validate;
use tidings_commands::exit::{CliFailure, Exit};

/// Interval of the TCP check that a service gets if it has no check.
const LISTENS_EVERY: Duration = Duration::from_secs(1);

/// The code after SIGTERM.
const TERMINATED: u8 = 143;

/// Runs until the command has ended, and returns its exit code.
pub(crate) async fn run(
    mut args: RunCommandArgs,
    settings: MemberSettings,
    log_format: LogFormat,
) -> Result<Exit, CliFailure> {
    args.refuse_node_options()?;
    let MemberSettings { mut shown, values, services_of_file } = settings;
    if !config::is_default(&shown, "output") {
        tracing::warn!(target: CLI_LOG, "output has no effect for run: standard output belongs to the command");
    }
    args.gather_services(services_of_file)?;
    let (neighbour, claim) = dev::join_neighbour(&mut args.node, &mut shown).await;
    if config::is_default(&shown, "cluster") {
        neighbour.map_or(Ok(()), dev::require_own_user)?;
    }
    if config::is_default(&shown, "name") {
        // The port keeps the name unique on this machine, and the same after a restart.
        let port = args.node.service.first().map(|service| u32::from(service.instance.address.port));
        args.node.name = format!("{}-{}", args.node.name, port.unwrap_or_else(std::process::id));
        dev::set(&mut shown, "name", args.node.name.clone());
    }
    let (mut member, plans) = validate(&args.node, &shown)?;
    if args.node.service.is_empty() && plans.http.is_none() {
        // No caller can know of this command.
        args.node.drain_delay = Duration::ZERO;
    }
    member.builder = member.builder.drain_delay(args.node.drain_delay);
    let ids: Vec<Key> = args.node.service.iter().map(|one| instance_id(&one.instance, &args.node.name)).collect();
    let port = open_port();
    let prepared = program::prepare(&args.command, ids.first(), port.as_ref());
    #[cfg(target_os = "linux")]
    crate::orphans::collect();
    let mut signals = ProgramSignals::install(args.stop_signal)
        .map_err(|error| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {error}")))?;
    let agent = tokio::select! {
        agent = Agent::start(&args.node, member, DefaultCheck::NotRun) => {
            agent.map_err(|error| dev::explain_neighbour(error, neighbour))?
        }
        signal = signals.before_start() => return Ok(Exit::Child(128 + u8::try_from(signal.as_raw()).unwrap_or(0))),
    };
    drop(claim);
    note_user_of(args.node.data_dir.as_deref(), DataDirUser::Run);
    agent.check_policy(&args.node).await?;
    // The command starts anew, so what its checks found before says nothing about it.
    agent.services.discard_saved_levels();
    let servers = agent.open(plans).await?;
    let notify = Notify::start(&agent.services, ProcessLifetime::OutlivesMember);
    let older = present_listeners();
    let program = match prepared.start(&program::as_parent(&agent.registry, &values, &shown)) {
        Ok(program) => program,
        Err(error) => {
            leave_without_drain(&agent.registry).await;
            let exit = if error.kind() == ErrorKind::NotFound { 127 } else { 126 };
            let name = args.command.first().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            return Err(CliFailure::new(Exit::Child(exit), format!("{name}: {error}")));
        }
    };
    // Dropping the set ends its tasks.
    let mut serving = tokio::task::JoinSet::new();
    for reachability in register(&mut args, &agent, &program.tree, &older).await? {
        serving.spawn(reachability.warn(log_format));
    }
    if let Some(port) = port {
        let port = port.looking_up_in(args.node.http.datacenter(), agent.fallback.clone());
        serving.spawn(port.serve(agent.services.clone(), ids));
    }
    tell(log_format, &joined(&args.node, &agent.registry));
    let supervisor = Supervisor {
        args: &args,
        agent: &agent,
        notify: &notify,
        log_format,
        program,
        signals,
        interrupted: BTreeSet::new(),
        has_listened: false,
    };
    let end = supervisor.run().await?;
    if ![0, INTERRUPTED].contains(&exit_code(end.status)) && !agent.registry.gate().is_closed() {
        tell(log_format, &format!("the command has ended with {}", end.status));
    }
    // If the member was drained, it has left already, and this does nothing.
    leave_without_drain(&agent.registry).await;
    servers.close().await;
    agent.services.close_files().await;
    outcome(&agent.registry, &end, args.stop_signal)
}

/// Registers the services with their checks. `older` are the listeners from before the start of the command.
async fn register(
    args: &mut RunCommandArgs,
    agent: &Agent,
    tree: &ProcessTree,
    older: &BTreeSet<u64>,
) -> Result<Vec<Arc<Reachability>>, CliFailure> {
    let mut examined = Vec::new();
    let mut further_checks = Vec::new();
    for service in &mut args.node.service {
        // This check counts from the start, because the command is known to be starting.
        let has_default_check = std::mem::take(&mut service.has_default_check) && args.node.default_check;
        let is_checked = has_default_check || !service.checks.is_empty();
        if !is_checked || args.no_check || service.instance.address.port == 0 {
            continue;
        }
        let older = if service.checks.is_empty() { older.clone() } else { BTreeSet::new() };
        add_tcp_check(service, agent.registry.peer().addr.ip(), !args.no_stall_check);
        let reachability = Reachability::new(service.instance.clone(), agent.registry.clone(), tree.clone(), older);
        let id = instance_id(&service.instance, &args.node.name);
        further_checks.extend(reachability.veto_checks(service).map(|check| (id, check)));
        examined.push(reachability);
    }
    agent.register_services(&args.node).await?;
    // As part of the definition, a further check would change the ids of the user's checks.
    for (id, check) in further_checks {
        let check = check.with_id(&format!("address:{id}"));
        if let Err(error) = agent.services.add_check(Some(&id), check, Origin::Program).await {
            tracing::warn!(target: CLI_LOG, %error, "the published address of {id} is not checked");
        }
    }
    Ok(examined)
}

/// Most programs never talk to their member, so they run without the port too.
fn open_port() -> Option<ProgramPort> {
    ProgramPort::open()
        .inspect_err(|error| tracing::warn!(target: CLI_LOG, %error, "the command gets no port to its member"))
        .ok()
}

/// How `tidings run` ends. A failure of the member comes first, then one of the command, then one of the drain.
fn outcome(registry: &Registry, end: &ProgramEnd, stop_signal: Option<Signal>) -> Result<Exit, CliFailure> {
    // A shell in front of a server dies of the server's stop signal. Supervisors take only SIGTERM's code for a stop.
    let is_stopped = stop_signal.is_some_and(|signal| end.status.signal() == Some(signal.as_raw()));
    let code = if is_stopped && end.is_stopped_shell { TERMINATED } else { exit_code(end.status) };
    // SIGINT, SIGKILL and SIGTERM end a command on purpose. Any other signal is a crash.
    let has_failed = ![0, INTERRUPTED, 137, TERMINATED].contains(&code);
    match registry.status() {
        Status::Stopped(reason) if reason != StopReason::Left => Err(reason.into()),
        _ if end.has_timed_out && !has_failed => {
            let next = "give it longer with --drain-timeout, and check that it passes the signal on";
            let text = format!("the drain timed out: the command was slow to end, or a member to confirm; {next}");
            Err(CliFailure::new(Exit::Forced, text))
        }
        _ => Ok(Exit::Child(code)),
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
    if definition.checks.is_empty() {
        let address = &definition.instance.address;
        let mut check = Check::tcp(address.published_at(member).to_string()).every(LISTENS_EVERY);
        check.port_at_member = address.host.is_wildcard().then_some(address.port);
        check.is_of_own_program = true;
        check.finds_stalls = finds_stalls;
        definition.checks.push(check);
    }
}
