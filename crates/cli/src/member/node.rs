//! `tidings node`: runs a member and prints its view of the cluster.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tidings::internal::signals::Hangup;
use tidings::registry::{CONFIRM_WAIT_MAX, Registry};
use tidings_agent_runtime::dns::{DnsCountersHandle, DnsServer};
use tidings_agent_runtime::log::flush_log;
use tidings_agent_runtime::services::DefaultCheck;
use tidings_core::view::{Status, StopReason};
use tidings_interfaces::server::HttpServer;
use tokio::time::MissedTickBehavior;

use super::agent::{Agent, AgentServers, LEAVE_WAIT_MAX, leave_without_drain};
use super::control::{self, AfterCommand, Control};
use super::isolation;
use super::notify::{Notify, ProcessLifetime, extend_start};
use super::reload::{NodeSettings, ReloadTarget};
use super::reload_triggers::ReloadTriggers;
use super::restart::{self, EndSignals, Ending};
use crate::CLI_LOG;
use crate::settings::config::{self, MemberSettings};
#[cfg(unix)]
use crate::settings::data_dir_user::{DataDirUser, note_user_of};
use crate::settings::default_data_dir;
use crate::settings::node_args::{ControlFrom, NodeArgs};
use crate::settings::validate::validate;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::jsonl::{self, OwnMember};
use tidings_commands::output::printer::{PrintMode, Printer, REDRAW_EVERY};
use tidings_commands::output::{Closed, Output, print_to_stderr};

/// Runs `tidings node`: starts the member, prints its view, and leaves the cluster when told to stop.
pub(crate) async fn run(mut args: NodeArgs, settings: MemberSettings, output: &Output) -> Result<(), CliFailure> {
    let mode = args.print_mode();
    args.wants_data_dir = args.is_agent() && !args.no_data_dir;
    run_in_mode(args, mode, settings, |_, _| String::new(), output).await
}

/// Runs a member as [`run`] does, and prints its view in this mode. Once the member and its servers run, it prints the
/// text of `greeting` to standard error.
pub(crate) async fn run_in_mode(
    mut args: NodeArgs,
    mode: PrintMode,
    settings: MemberSettings,
    greeting: impl FnOnce(&OwnMember, &AgentServers) -> String,
    output: &Output,
) -> Result<(), CliFailure> {
    let result = run_until_left(&mut args, mode, settings, greeting, output).await;
    if let (Err(failure), PrintMode::Jsonl) = (&result, mode) {
        // The error is also written to standard output, because some programs read only that. If this fails, nothing is
        // lost, because standard error gets the same message.
        let _ = output.line(jsonl::error(None, &failure.to_string())).await;
    }
    result
}

async fn run_until_left(
    args: &mut NodeArgs,
    mode: PrintMode,
    mut settings: MemberSettings,
    greeting: impl FnOnce(&OwnMember, &AgentServers) -> String,
    output: &Output,
) -> Result<(), CliFailure> {
    let uncaught = |e| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {e}"));
    let mut signals = EndSignals::install().map_err(uncaught)?;
    let hangup = Hangup::install().map_err(uncaught)?;
    let has_directory = default_data_dir::apply(args, &mut settings.shown);
    let (mut member, plans) = validate(args, &settings.shown)?;
    if args.drain_delay.is_zero() || !config::is_default(&settings.shown, "drain_delay") {
        member.builder = member.builder.drain_delay(args.drain_delay);
    }
    let tokens = plans.http.as_ref().and_then(|plan| plan.tokens.clone());
    let settings = NodeSettings::new(args, settings.values, tokens)?;
    let default_check = if args.default_check { DefaultCheck::On } else { DefaultCheck::Off };
    // `agent` must outlive the loop. If it were dropped before the member leaves, the member would first gossip that
    // each of its instances is deregistered.
    let agent = tokio::select! {
        agent = Agent::start(args, member, default_check) => agent?,
        never = extend_start() => match never {},
        // A restart waits until the start is complete. The others may keep instances that are yet to be registered.
        _ = signals.stop.next() => return Ok(()),
        () = output.closed() => return Ok(()),
    };
    if let Err(why) = has_directory {
        tracing::warn!(target: CLI_LOG, "{why}; registrations without a lease are refused");
        agent.services.with_writes(|writes| writes.refuse_unsaved(why.into()));
    }
    if args.is_agent() {
        agent.services.with_writes(tidings_registrations::AgentWrites::announce_agent);
    }
    #[cfg(unix)]
    note_user_of(args.data_dir.as_deref(), DataDirUser::Node);
    tokio::select! {
        biased;
        // This waits for the disk.
        registered = agent.register_services(args) => registered?,
        _ = signals.stop.next() => {
            leave_without_drain(&agent.registry).await;
            return Ok(());
        }
    }
    agent.services.discard_saved_levels();
    agent.services.watch_listeners();
    agent.services.watch_guests();
    agent.services.await_first_results();
    agent.registry.seam().announce_restored();
    let servers = agent.open(plans).await?;
    let me = OwnMember {
        cluster: Arc::from(args.cluster.as_str()),
        name: Arc::from(args.name.as_str()),
        peer: agent.registry.peer(),
        is_insecure: agent.registry.is_insecure(),
        http: servers.http.as_ref().map(HttpServer::addr),
        dns: servers.dns.as_ref().map(DnsServer::addr),
    };
    print_to_stderr(&greeting(&me, &servers));
    let notify = Notify::start(&agent.services, ProcessLifetime::EndsWithMember);
    let triggers = ReloadTriggers::new(hangup, servers.http.as_ref());
    let mut reloading = Reloading { triggers, settings, notify: &notify, http: servers.http.as_ref() };
    let counts = servers.dns.as_ref().map(DnsServer::counts);
    let isolated = isolation::too_long(&agent, args.isolation.exit_after_isolation);
    let ending = tokio::select! {
        result = show(args, mode, (&agent, counts.as_ref()), &me, &mut reloading, output) => match result {
            Ok(()) => ControlFlow::Break(Ok(())),
            Err(PrintEnd::Failed(failure)) => ControlFlow::Break(Err(failure)),
            Err(PrintEnd::Closed) => ControlFlow::Continue(Ending::Stop),
        },
        failure = isolated => {
            leave_without_drain(&agent.registry).await;
            ControlFlow::Break(Err(failure))
        }
        ending = signals.next() => ControlFlow::Continue(ending),
        () = output.closed() => ControlFlow::Continue(Ending::Stop),
    };
    let ending = match ending {
        ControlFlow::Continue(ending) => ending,
        ControlFlow::Break(result) => {
            servers.close().await;
            agent.services.close_files().await;
            return result;
        }
    };
    tokio::spawn(async move {
        let second = signals.stop.next().await;
        flush_log();
        second.exit_now()
    });
    // A drain that has begun cannot be taken back.
    let is_restart = ending == Ending::Restart && !agent.registry.seam().is_draining();
    if let Some(within) = is_restart.then(|| restart::back_within(args)).flatten() {
        let limit = CONFIRM_WAIT_MAX + LEAVE_WAIT_MAX;
        notify.stopping(limit);
        // The instances keep their calls, so no caller has anything to learn.
        agent.registry.seam().skip_drain_delay();
        // The servers close first: once the member has left, its own view lacks the instances that the others keep.
        servers.close().await;
        let left = leave_within(limit, restart::leave(&agent.registry, within)).await;
        agent.services.close_files_for_restart(within).await;
        return left;
    }
    let limit = args.drain_delay + args.drain_timeout + LEAVE_WAIT_MAX;
    notify.stopping(limit);
    // The member may have taken a new id since the start.
    let me = OwnMember { peer: agent.registry.peer(), ..me };
    let ended = leave_within(limit, end(args, mode, &agent.registry, &me, output)).await;
    servers.close().await;
    agent.services.close_files().await;
    ended
}

async fn leave_within(limit: Duration, leave: impl Future<Output = Result<(), CliFailure>>) -> Result<(), CliFailure> {
    tokio::time::timeout(limit, leave).await.unwrap_or_else(|_| {
        let message = format!("could not leave the cluster within {} s", LEAVE_WAIT_MAX.as_secs());
        Err(CliFailure::new(Exit::Failed, message))
    })
}

/// What a reload needs.
struct Reloading<'a> {
    triggers: ReloadTriggers,
    settings: NodeSettings,
    notify: &'a Notify,
    http: Option<&'a HttpServer>,
}

/// Drains the member and prints the result. If the drain timeout is zero, the member leaves at once.
async fn end(
    args: &NodeArgs,
    mode: PrintMode,
    registry: &Registry,
    me: &OwnMember,
    output: &Output,
) -> Result<(), CliFailure> {
    if args.drain_timeout.is_zero() {
        return registry.leave().await.map_err(|e| CliFailure::caused(Exit::Failed, &e));
    }
    let drained = registry.drain(args.drain_timeout).await.map_err(|e| CliFailure::caused(Exit::Failed, &e))?;
    if mode == PrintMode::Jsonl {
        // If the reader of standard output has gone, the result is not needed.
        let _ = output.line(jsonl::drained(me, &drained)).await;
    }
    control::drain_result(&drained)
}

/// Prints changes and executes control commands until the member has left.
async fn show(
    args: &mut NodeArgs,
    mode: PrintMode,
    (agent, dns): (&Agent, Option<&DnsCountersHandle>),
    me: &OwnMember,
    reloading: &mut Reloading<'_>,
    output: &Output,
) -> Result<(), PrintEnd> {
    let Agent { registry, services, promise, .. } = agent;
    let mut events = registry.events();
    let mut printer = Printer::new(mode, registry, me, output);
    printer.print_differences().await?;
    printer.promise(promise).await?;
    let mut lines = args.control.map(|ControlFrom::Stdin| control::read_stdin());
    let mut redraw = tokio::time::interval(REDRAW_EVERY);
    redraw.set_missed_tick_behavior(MissedTickBehavior::Delay);
    // A retry completes an earlier reload, and does not make up for a later one that was refused.
    let mut is_refused = false;
    loop {
        tokio::select! {
            report = events.next_report() => match report {
                Some(first) => printer.print_events(first, &mut events).await?,
                None => return Ok(stopped(registry)?),
            },
            lines = next_lines(&mut lines, args.exit_on_eof) => {
                // These lines may end the node, so the events of earlier ones are printed first.
                if let Some(first) = events.try_next_report() {
                    printer.print_events(first, &mut events).await?;
                }
                let lines = lines.ok_or(PrintEnd::Closed)?;
                let control = Control::new(registry, services, dns, me, args.drain_timeout);
                for (answer, next) in join_all(lines.into_iter().map(|line| control.execute(line))).await {
                    if let Some(answer) = answer {
                        output.line(answer).await?;
                    }
                    if let AfterCommand::Left(result) = next {
                        return Ok(result?);
                    }
                }
            }
            client = reloading.triggers.next() => {
                reloading.notify.reloading();
                let running = ReloadTarget { args: &mut *args, services, http: reloading.http };
                let reloaded = reloading.settings.reload(running).await;
                let is_done = reloaded.as_ref().is_ok_and(|reloaded| reloaded.failed.is_empty());
                services.note_reload(!is_done);
                is_refused = reloaded.is_err();
                reloading.notify.reloaded();
                if let Some(client) = client {
                    let _ = client.send(is_done);
                }
                printer.reloaded(reloaded).await?;
            }
            () = reloading.settings.wait_for_retry() => {
                let running = ReloadTarget { args: &mut *args, services, http: reloading.http };
                let reloaded = reloading.settings.try_again(running).await;
                if reloaded.failed.is_empty() && !is_refused {
                    services.note_reload(false);
                }
                printer.reloaded(Ok(reloaded)).await?;
            }
            _ = redraw.tick(), if mode == PrintMode::Screen => printer.redraw().await?,
        }
    }
}

/// Why [`show`] ended although no command told the member to leave.
#[derive(Debug)]
enum PrintEnd {
    /// The reader of standard output has gone, or with `--exit-on-eof` the writer of standard input.
    Closed,
    Failed(CliFailure),
}

impl From<Closed> for PrintEnd {
    fn from(Closed: Closed) -> Self {
        Self::Closed
    }
}

impl From<CliFailure> for PrintEnd {
    fn from(failure: CliFailure) -> Self {
        Self::Failed(failure)
    }
}

/// Returns `None` if the node must end. Waits forever if it goes on without further commands.
async fn next_lines(lines: &mut Option<control::ControlLines>, exit_on_eof: bool) -> Option<Vec<control::ControlLine>> {
    let next = match lines {
        Some(lines) => lines.next_together().await,
        None => None,
    };
    if next.is_none() && !exit_on_eof { std::future::pending().await } else { next }
}

fn stopped(registry: &Registry) -> Result<(), CliFailure> {
    match registry.status() {
        Status::Stopped(StopReason::Left) => Ok(()),
        Status::Stopped(reason) => Err(reason.into()),
        _ => Err(CliFailure::new(Exit::Failed, "the events ended without a reason")),
    }
}
