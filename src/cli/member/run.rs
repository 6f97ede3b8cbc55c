//! `tidings run web:8080 -- COMMAND` runs a command together with a member. The member registers the services of the
//! command, checks them, drains before the command is told to end, and leaves when the command has ended.

use std::ffi::OsString;
use std::future::Future;
use std::io::ErrorKind;
use std::net::IpAddr;
use std::process::ExitStatus;
use std::time::Duration;

use clap::Arg;
use rustix::process::{Pid, Signal, kill_process};
use tidings::registry::Registry;
use tidings_agent::checks::Check;
use tidings_agent::services::ServiceDefinition;
use tidings_core::view::{Status, StopReason};
use tokio::process::Child;
use tokio::signal::unix::{self, SignalKind};

use super::agent::{Agent, LEAVE_WAIT_MAX, leave_without_drain};
use super::health_report::{report_health, tell};
use super::notify::{Notify, ProcessLifetime};
use super::{dev, init, program};
use crate::cli::LogFormat;
use crate::cli::exit::{CliFailure, Exit};
use crate::cli::settings::config::{self, MemberSettings};
use crate::cli::settings::node_args::{NodeArgs, instance_id};
use crate::cli::settings::validate::validate;
use crate::cli::settings::{check, spec};

/// Interval of the TCP check that a service gets if it has no check.
const LISTENS_EVERY: Duration = Duration::from_secs(1);

/// The proxies of the manual ask DNS once a second, and a template needs a reload. Together with the default timeout,
/// this fits into the ten seconds that Docker gives a container to stop.
const DRAIN_DELAY: &str = "3s";

/// How long a command gets after SIGTERM once its member has stopped. Then it is killed.
const KILL_AFTER: Duration = Duration::from_secs(10);

const EXAMPLES: &str = "\
Examples:
  tidings run web:8080 -- python3 -m http.server 8080
  tidings run --name shop-1 --cluster demo --join 127.0.0.1:7900 \\
      --service name=shop,addr=127.0.0.1:8080 \\
      --check 'http://127.0.0.1:8080/health interval=2s' -- ./shop --port 8080

If an agent of this machine serves other machines, the member takes the cluster, the key and the seeds from its \
configuration file, unless --cluster or --join is given. It never takes the identity of the agent. Without such an \
agent, --join and --bind, it joins the member at 127.0.0.1:7900 if there is one.

The command starts after the member has joined the cluster. If the member stops, the command gets SIGTERM, and SIGKILL \
10 s later. Lines on standard error say when an instance becomes unhealthy, and why.

SIGTERM and SIGINT start a drain: the other members confirm that they will send no new work, and proxies get time to \
learn of it (see --drain-delay). Then the command gets the signal. A second signal is passed on at once. \
SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2 are \
always passed on at once. Ctrl-C reaches the command without a drain, unless standard input is no terminal.

When the command ends, its instances are removed from every view. tidings then ends with the exit code of the command, \
or with 128 plus the number of the signal that killed it. The code is 127 if the command does not exist, and 126 if it \
cannot be run. It is 8 if the drain timed out and the command did not fail, and 1 or 7 if the member failed.

All options of tidings node are allowed except --output, --control, --exit-after-isolation and --restart-timeout, \
also in the environment. Other settings of a configuration file apply only if --config names it.";

/// Run a command, and register its services while it runs.
///
/// This is for programs that do not embed the tidings library. A member runs beside the command, registers its
/// services, checks them, and drains before the command is told to end.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, mut_args(option))]
#[group(skip)]
pub(crate) struct RunCommandArgs {
    #[command(flatten)]
    node: NodeArgs,

    /// A health check of the service, such as tcp:127.0.0.1:8080; repeatable; only with a single --service
    #[arg(long, env = "TIDINGS_CHECK", value_name = "CHECK", value_delimiter = '\n', value_parser = check::parse)]
    #[arg(long_help = check::HELP, help_heading = "Services")]
    check: Vec<Check>,

    /// Register services without a check as healthy; without this option, they are healthy while their address accepts
    /// TCP connections
    #[arg(long, env = "TIDINGS_NO_CHECK", conflicts_with = "check", help_heading = "Services")]
    no_check: bool,

    /// Keep a service healthy whose command no longer accepts its connections; without this option, the default check
    /// on Linux makes it critical while another instance passes
    #[arg(long, env = "TIDINGS_NO_STALL_CHECK", help_heading = "Services")]
    no_stall_check: bool,

    /// A service of the command: its name and port, such as web:8080; or a SPEC as for --service
    #[arg(value_name = "SERVICE:PORT", value_parser = parse_own_service, help_heading = None::<&str>)]
    service_port: Option<ServiceDefinition>,

    /// The command and its arguments, after --
    #[arg(last = true, required = true, value_name = "COMMAND", help_heading = None::<&str>)]
    command: Vec<OsString>,
}

fn parse_own_service(text: &str) -> Result<ServiceDefinition, String> {
    let next = if text.contains('=') { "" } else { "; a command to run must follow --" };
    spec::parse_service(text).map_err(|error| format!("{error}{next}"))
}

impl RunCommandArgs {
    /// Moves the first argument and `--check` into the services of the node. The last `of_file` services come from the
    /// file. They give way to one with the same id, and get `--check` only if there is no other.
    fn gather_services(&mut self, of_file: usize) -> Result<(), CliFailure> {
        let NodeArgs { service: services, name, .. } = &mut self.node;
        let mut of_file = services.split_off(services.len() - of_file);
        if let Some(first) = self.service_port.take() {
            of_file.retain(|other| instance_id(&other.instance, name) != instance_id(&first.instance, name));
            services.insert(0, first);
        }
        match if services.is_empty() { of_file.as_mut_slice() } else { services.as_mut_slice() } {
            _ if self.check.is_empty() => {}
            [service] => service.checks.append(&mut self.check),
            several => {
                let message = format!("--check belongs to one --service, and there are {}", several.len());
                return Err(CliFailure::new(Exit::Usage, message));
            }
        }
        services.append(&mut of_file);
        Ok(())
    }
}

/// Adapts an option of `tidings node` to `tidings run`: its default, and where the help shows it.
fn option(option: Arg) -> Arg {
    // `run` refuses these.
    let is_refused =
        ["output", "control", "exit_after_isolation", "restart_timeout"].contains(&option.get_id().as_str());
    let option = if option.get_id() == "drain_delay" { option.default_value(DRAIN_DELAY) } else { option };
    dev::with_default_name(option).hide(is_refused)
}

/// Runs until the command has ended, and returns its exit code.
pub(crate) async fn run(
    mut args: RunCommandArgs,
    settings: MemberSettings,
    log_format: LogFormat,
) -> Result<Exit, CliFailure> {
    if init::is_needed() {
        return init::run().await;
    }
    if args.node.control.is_some() {
        return Err(CliFailure::new(Exit::Usage, "run has no --control: standard input belongs to the command"));
    }
    if args.node.isolation.exit_after_isolation.is_some() {
        return Err(CliFailure::new(Exit::Usage, "run has no --exit-after-isolation: it ends with its command"));
    }
    if args.node.restart_timeout.is_some() {
        return Err(CliFailure::new(Exit::Usage, "run has no --restart-timeout: its command ends with it"));
    }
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
    let mut signals = ForwardedSignals::install()
        .map_err(|error| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {error}")))?;
    let agent = tokio::select! {
        agent = Agent::start(&args.node, member) => agent.map_err(|error| dev::explain_neighbour(error, neighbour))?,
        signal = signals.end() => return Ok(Exit::Child(128 + code_of(signal))),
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
    let mut child = match program::spawn(&args.command) {
        Ok(child) => child,
        Err(error) => {
            leave_without_drain(&agent.registry).await;
            let exit = if error.kind() == ErrorKind::NotFound { 127 } else { 126 };
            let name = args.command.first().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            return Err(CliFailure::new(Exit::Child(exit), format!("{name}: {error}")));
        }
    };
    if let Err(failure) = agent.register_services(&args.node).await {
        end_at_once(&mut child).await;
        return Err(failure);
    }
    tell(log_format, &joined(&args.node, &agent.registry));
    let status = wait_for_command(&args.node, &agent, &notify, &mut child, &mut signals, log_format).await?;
    // 130 is the code after Ctrl-C, which a command in the terminal gets as well.
    if ![0, 130].contains(&exit_code(status)) && !agent.registry.gate().is_closed() {
        tell(log_format, &format!("the command has ended with {status}"));
    }
    // If the member was drained, it has left already, and this does nothing.
    leave_without_drain(&agent.registry).await;
    servers.close().await;
    agent.services.close_files().await;
    outcome(&agent.registry, status)
}

/// How `tidings run` ends. A failure of the member comes first, then one of the command, then one of the drain.
fn outcome(registry: &Registry, status: ExitStatus) -> Result<Exit, CliFailure> {
    // SIGINT, SIGKILL and SIGTERM end a command on purpose. Any other signal is a crash.
    let has_failed = ![0, 130, 137, 143].contains(&exit_code(status));
    match registry.status() {
        Status::Stopped(reason) if reason != StopReason::Left => Err(reason.into()),
        _ if registry.has_drain_timed_out() && !has_failed => {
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
        check.finds_stalls = finds_stalls;
        definition.checks.push(check);
    }
}

/// Waits until the command has ended, and passes signals on to it. The first signal to end starts a drain, and reaches
/// the command only after that. A drain or a stop of the member that has another cause ends the command too.
async fn wait_for_command(
    args: &NodeArgs,
    agent: &Agent,
    notify: &Notify,
    child: &mut Child,
    signals: &mut ForwardedSignals,
    log_format: LogFormat,
) -> Result<ExitStatus, CliFailure> {
    let pid = child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?));
    let registry = &agent.registry;
    // The running command counts as work, so a drain waits until it has ended.
    let pass = registry.gate().task();
    // A command that is told to end fails its checks, which is no news.
    let mut reports = std::pin::pin!(report_health(&agent.services, log_format));
    let first = loop {
        tokio::select! {
            never = &mut reports => match never {},
            status = child.wait() => {
                let status = waited(status)?;
                // Ctrl-C in a terminal ends the command on purpose.
                if exit_code(status) != 130 {
                    program::announce_end(agent, status).await;
                }
                return Ok(status);
            }
            caught = signals.next() => match caught {
                SignalAction::PassOn(signal) => send(pid, signal),
                SignalAction::End(signal) => break signal,
            },
            // The gate also closes when the member stops.
            () = registry.gate().closed() => {
                notify.stopping(args.drain_timeout + KILL_AFTER + LEAVE_WAIT_MAX);
                tell(log_format, "the member is draining or has stopped: the command gets SIGTERM");
                return end_with_member(registry, child, pid, signals).await;
            }
        }
    };
    notify.stopping(args.drain_delay + args.drain_timeout + LEAVE_WAIT_MAX);
    if !args.drain_delay.is_zero() && !args.drain_timeout.is_zero() {
        tell(
            log_format,
            &format!("draining for {:?} (--drain-delay); a second signal ends the wait", args.drain_delay),
        );
    }
    let (mut told, mut is_drained) = (false, false);
    let drain = async {
        if !args.drain_timeout.is_zero()
            && let Err(error) = registry.drain(args.drain_timeout).await
        {
            tracing::warn!(%error, "the drain failed");
        }
    };
    let closed: std::pin::Pin<Box<dyn Future<Output = ()> + Send>> =
        if args.drain_timeout.is_zero() { Box::pin(async {}) } else { Box::pin(registry.gate().closed()) };
    let stopped = registry.stopped();
    let mut drain = std::pin::pin!(drain);
    let mut is_time = std::pin::pin!(async {
        tokio::select! {
            () = closed => {}
            _ = stopped => {}
        }
    });
    let status = loop {
        tokio::select! {
            status = child.wait() => break waited(status)?,
            caught = signals.next() => match caught {
                SignalAction::PassOn(signal) => send(pid, signal),
                SignalAction::End(again) => {
                    told = true;
                    registry.skip_drain_delay();
                    send(pid, again);
                }
            },
            () = &mut is_time, if !told => {
                told = true;
                send(pid, first);
            }
            () = &mut drain, if !is_drained => is_drained = true,
        }
    };
    drop(pass);
    if !is_drained && registry.gate().is_closed() {
        // No work is left, so the drain ends now, and finds out whether it was clean.
        let _ = tokio::time::timeout(LEAVE_WAIT_MAX, drain).await;
    }
    Ok(status)
}

/// Ends the command, which no member offers any more. No supervisor knows of this, so none would kill a command that
/// ignores SIGTERM.
async fn end_with_member(
    registry: &Registry,
    child: &mut Child,
    pid: Option<Pid>,
    signals: &mut ForwardedSignals,
) -> Result<ExitStatus, CliFailure> {
    send(pid, Signal::TERM);
    let mut is_overdue = std::pin::pin!(async {
        registry.stopped().await;
        tokio::time::sleep(KILL_AFTER).await;
    });
    loop {
        tokio::select! {
            status = child.wait() => return waited(status),
            caught = signals.next() => {
                let (SignalAction::End(signal) | SignalAction::PassOn(signal)) = caught;
                send(pid, signal);
            }
            () = &mut is_overdue => {
                send(pid, Signal::KILL);
                return waited(child.wait().await);
            }
        }
    }
}

fn waited(status: std::io::Result<ExitStatus>) -> Result<ExitStatus, CliFailure> {
    status.map_err(|error| CliFailure::new(Exit::Failed, format!("the command cannot be waited for: {error}")))
}

async fn end_at_once(child: &mut Child) {
    // This fails if the command has ended already.
    let _ = child.start_kill();
    let _ = child.wait().await;
}

pub(crate) fn send(pid: Option<Pid>, signal: Signal) {
    if let Some(pid) = pid {
        // This fails if the process has just ended.
        let _ = kill_process(pid, signal);
    }
}

fn code_of(signal: Signal) -> u8 {
    u8::try_from(signal.as_raw()).unwrap_or(0)
}

fn exit_code(status: ExitStatus) -> u8 {
    use std::os::unix::process::ExitStatusExt as _;
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(1);
    u8::try_from(code).unwrap_or(1)
}

/// The signals that `tidings run` handles for its command.
pub(crate) struct ForwardedSignals {
    ending: [(Signal, unix::Signal); 2],
    passed_on: [(Signal, unix::Signal); 4],
}

impl ForwardedSignals {
    pub(crate) fn install() -> std::io::Result<Self> {
        let catch = |signal: Signal| unix::signal(SignalKind::from_raw(signal.as_raw())).map(|caught| (signal, caught));
        Ok(Self {
            ending: [catch(Signal::TERM)?, catch(Signal::INT)?],
            passed_on: [catch(Signal::HUP)?, catch(Signal::QUIT)?, catch(Signal::USR1)?, catch(Signal::USR2)?],
        })
    }

    /// Waits for the next signal.
    pub(crate) async fn next(&mut self) -> SignalAction {
        let [(term, terminate), (int, interrupt)] = &mut self.ending;
        let [(hup, hangup), (quit, leave), (usr1, one), (usr2, two)] = &mut self.passed_on;
        tokio::select! {
            _ = terminate.recv() => SignalAction::End(*term),
            _ = interrupt.recv() => SignalAction::End(*int),
            _ = hangup.recv() => SignalAction::PassOn(*hup),
            _ = leave.recv() => SignalAction::PassOn(*quit),
            _ = one.recv() => SignalAction::PassOn(*usr1),
            _ = two.recv() => SignalAction::PassOn(*usr2),
        }
    }

    /// Waits for a signal to end. Ignores other signals, because the command has not started yet.
    async fn end(&mut self) -> Signal {
        loop {
            if let SignalAction::End(signal) = self.next().await {
                return signal;
            }
        }
    }
}

/// A received signal, and what to do with it.
pub(crate) enum SignalAction {
    /// Drain the member, then pass the signal on.
    End(Signal),
    /// Pass the signal on at once.
    PassOn(Signal),
}
