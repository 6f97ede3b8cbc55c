//! Watches the program of `tidings run`, and ends it together with its member: the drain comes first, then the signal.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::os::unix::process::ExitStatusExt as _;
use std::pin::pin;
use std::process::ExitStatus;
use std::time::Duration;

use rustix::process::Signal;
use tidings::MemberTags;
use tidings_agent_runtime::services::{NOT_DRAINED_TAG, Origin, PROGRAM_KILLED_TAG};
use tidings_core::records::InstanceStatus;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::args::RunCommandArgs;
use super::health_report::{report_health, tell};
use super::program::{Program, exit_code};
use super::signals::{ArrivedSignal, ProgramSignals, ignores_interrupt, name_of};
use super::tree::{self, Process, ProcessId};
use super::tree_stop::{KILL_AFTER, TreeStop};
use crate::CLI_LOG;
use crate::LogFormat;
use crate::member::agent::{Agent, LEAVE_WAIT_MAX};
use crate::member::notify::Notify;
use tidings_commands::exit::{CliFailure, Exit};

/// The time that gossip gets to spread how the program has ended. Members ignore it after the leave message.
const TAG_SPREADS_WITHIN: Duration = Duration::from_millis(250);

/// How often the processes are listed while the program stops.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The longest wait for the members to confirm the end of a job. No call is at stake.
const JOB_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// The code after Ctrl-C, which ends a command in the terminal on purpose.
pub(super) const INTERRUPTED: u8 = 130;

/// By default, systemd signals all processes of a unit at once.
const SIGNAL_ONLY_RUN: &str =
    "to stop it, signal only tidings run: under systemd, use tidings-run@.service or set KillMode=mixed";

pub(super) struct Supervisor<'a> {
    pub(super) args: &'a RunCommandArgs,
    pub(super) agent: &'a Agent,
    pub(super) notify: &'a Notify,
    pub(super) log_format: LogFormat,
    pub(super) program: Program,
    pub(super) signals: ProgramSignals,
    /// The processes that have got their stop signal from the terminal.
    pub(super) interrupted: BTreeSet<ProcessId>,
    /// Whether the program was seen to listen at a port of its services. One behind a proxy never is.
    pub(super) has_listened: bool,
}

/// How the program has ended.
pub(super) struct ProgramEnd {
    pub(super) status: ExitStatus,
    /// Whether it was told to stop, and did not end in time.
    pub(super) has_timed_out: bool,
    /// Whether the command was a shell that was told to stop.
    pub(super) is_stopped_shell: bool,
}

/// What begins the end.
enum EndCause {
    Signal(ArrivedSignal),
    ChildEnded(ExitStatus),
    /// The member is drained over HTTP, or has stopped.
    MemberEnds,
}

/// How a program is stopped. The futures are ready when it gets the signal, and when all of it is killed.
struct StopPlan<'a, T, K> {
    signal: Signal,
    is_time: T,
    kills_all: K,
    timed_out: Option<&'a watch::Sender<bool>>,
}

impl Supervisor<'_> {
    /// Returns when the program has ended.
    pub(super) async fn run(mut self) -> Result<ProgramEnd, CliFailure> {
        let registry = &self.agent.registry;
        // The running command counts as work, so a drain waits until it has ended.
        let pass = registry.gate().task();
        let cause = self.wait_for_cause().await?;
        let is_stopped_shell = self.processes().iter().any(|one| self.is_command(one) && one.is_shell);
        let status = match cause {
            EndCause::Signal(signal) => self.drain_and_stop(signal, pass).await?,
            EndCause::MemberEnds => self.end_with_member().await?,
            EndCause::ChildEnded(status) => {
                drop(pass);
                self.after_own_end(status).await?;
                return Ok(ProgramEnd { status, has_timed_out: false, is_stopped_shell });
            }
        };
        Ok(ProgramEnd { status, has_timed_out: registry.seam().has_drain_timed_out(), is_stopped_shell })
    }

    /// Passes signals on and reports the program's health until the end begins.
    async fn wait_for_cause(&mut self) -> Result<EndCause, CliFailure> {
        let mut reports = pin!(report_health(&self.agent.services, self.log_format));
        let mut changes = self.agent.services.changes();
        loop {
            tokio::select! {
                biased;
                arrived = self.signals.next() => match self.signals.stops(arrived.signal, self.program.child.id()) {
                    true => return Ok(EndCause::Signal(arrived)),
                    false => self.pass_on(arrived, |one| self.is_command(one)),
                },
                status = self.program.child.wait() => return waited(status).map(EndCause::ChildEnded),
                // The gate also closes when the member stops.
                () = self.agent.registry.gate().closed() => return Ok(EndCause::MemberEnds),
                Ok(()) = changes.changed(), if !self.has_listened => self.has_listened = self.is_listening(),
                never = &mut reports => match never {},
            }
        }
    }

    /// Drains the member. The program gets its signal when no new calls come.
    async fn drain_and_stop(&mut self, arrived: ArrivedSignal, pass: impl Sized) -> Result<ExitStatus, CliFailure> {
        self.note_interrupted(arrived);
        let (registry, delay, limit) = (&self.agent.registry, self.args.node.drain_delay, self.args.node.drain_timeout);
        // The limit applies to the listen queue, and again to the program.
        self.notify.stopping(delay + 2 * limit + KILL_AFTER + LEAVE_WAIT_MAX);
        if !delay.is_zero() && !limit.is_zero() {
            self.tell(&format!("draining for {delay:?} (--drain-delay); a second signal ends the wait"));
        }
        let (timed_out, mut has_timed_out) = watch::channel(false);
        let times_out = async move { drop(has_timed_out.wait_for(|has| *has).await) };
        let mut drain = pin!(async {
            if !limit.is_zero()
                && let Err(error) = registry.seam().drain_until(limit, times_out).await
            {
                tracing::warn!(target: CLI_LOG, %error, "the drain failed");
            }
        });
        let is_time = async {
            if !limit.is_zero() {
                registry.gate().closed().await;
            }
        };
        let (signal, kills_all) = (self.signals.graceful(arrived.signal), std::future::pending::<Infallible>());
        let mut stop = pin!(self.stop(StopPlan { signal, is_time, kills_all, timed_out: Some(&timed_out) }));
        let status = tokio::select! {
            biased;
            () = &mut drain => return stop.await,
            status = &mut stop => status?,
        };
        // A program that was late still counts as work, so that the drain does not end as a clean one.
        let _late = timed_out.borrow().then_some(pass);
        if registry.gate().is_closed() {
            let _ = timeout(LEAVE_WAIT_MAX, drain).await;
        }
        Ok(status)
    }

    /// Ends a program that no member offers any more. No supervisor knows of this, so none would kill the program.
    async fn end_with_member(&mut self) -> Result<ExitStatus, CliFailure> {
        let (registry, signal) = (&self.agent.registry, self.signals.graceful(Signal::TERM));
        self.notify.stopping(self.args.node.drain_timeout + KILL_AFTER + LEAVE_WAIT_MAX);
        self.tell(&format!("the member is draining or has stopped: the command gets {}", name_of(signal)));
        let kills_all = async {
            registry.stopped().await;
            sleep(KILL_AFTER).await;
        };
        self.stop(StopPlan { signal, is_time: async {}, kills_all, timed_out: None }).await
    }

    /// Tells the cluster how the child has ended unasked, and sees to the processes that it has left.
    async fn after_own_end(&mut self, status: ExitStatus) -> Result<(), CliFailure> {
        if self.args.job && status.success() {
            // A job may have closed its port, and a drain of the member would leave such an instance critical.
            set_own_status(self.agent, InstanceStatus::Draining).await;
            self.agent.registry.seam().skip_drain_delay();
            // The member leaves in any case.
            let _ = self.agent.registry.drain(JOB_DRAIN_TIMEOUT).await;
        } else if exit_code(status) != INTERRUPTED {
            if exit_code(status) == super::TERMINATED && !self.args.node.service.is_empty() {
                self.tell(&format!("warning: the command was stopped without a drain; {SIGNAL_ONLY_RUN}"));
            }
            announce_end(self.agent, status).await;
        }
        if is_by_signal(status) {
            let (signal, kills_all) = (self.signals.graceful(Signal::TERM), std::future::pending::<Infallible>());
            return self.stop(StopPlan { signal, is_time: async {}, kills_all, timed_out: None }).await.map(drop);
        }
        let left = self.processes();
        if !left.is_empty() {
            let next = "start the server in the foreground, so that it stays registered";
            self.tell(&format!(
                "warning: the command has ended, and has left {} running; {next}",
                tree::in_words(&left)
            ));
        }
        Ok(())
    }

    /// Stops all processes of the program, and returns the status of the child when none is left.
    async fn stop(&mut self, plan: StopPlan<'_, impl Future, impl Future>) -> Result<ExitStatus, CliFailure> {
        let (mut is_time, mut kills_all) = (pin!(plan.is_time), pin!(plan.kills_all));
        let (mut signal, mut status, mut stop) = (plan.signal, None, None::<TreeStop>);
        let (mut has_begun, mut is_killing_all) = (false, false);
        let mut must_serve = plan.timed_out.is_some() && !self.args.node.service.is_empty();
        loop {
            tokio::select! {
                biased;
                ended = self.program.child.wait(), if status.is_none() => status = Some(waited(ended)?),
                _ = &mut is_time, if !has_begun => has_begun = true,
                _ = &mut kills_all, if !is_killing_all => is_killing_all = true,
                arrived = self.signals.next() => if !self.signals.stops(arrived.signal, self.program.child.id()) {
                    self.pass_on(arrived, |one| self.is_command(one));
                } else if let Some(stop) = &stop {
                    self.pass_on(arrived, |one| stop.gets_further_signal(one));
                    self.note_interrupted(arrived);
                } else {
                    self.pass_on(arrived, |one| self.is_command(one) && self.interrupted.contains(&one.id));
                    self.note_interrupted(arrived);
                    self.agent.registry.seam().skip_drain_delay();
                    (signal, has_begun) = (self.signals.graceful(arrived.signal), true);
                },
                () = sleep(LOOK_EVERY) => {}
            }
            let is_last_look = stop.is_none() && (has_begun || status.is_some());
            if must_serve && is_last_look && self.has_stopped_serving(status) {
                must_serve = false;
                self.announce_early_stop().await;
            }
            let (tree, now) = (self.processes(), Instant::now());
            if let Some(status) = status
                && stop.as_ref().map_or(tree.is_empty(), |stop| stop.is_over(&tree, now))
            {
                if !tree.is_empty() {
                    self.tell(&format!("warning: {} cannot be killed, and goes on running", tree::in_words(&tree)));
                }
                return Ok(status);
            }
            if has_begun {
                let drain_timeout = self.args.node.drain_timeout;
                let stop =
                    stop.get_or_insert_with(|| TreeStop::new(self.program.tree.command, signal, now, drain_timeout));
                stop.observe(&tree, now, || tree::listening_at(&tree, &self.ports()));
                let step = stop.step(now, is_killing_all);
                for process in step.to_tell.iter().filter(|one| !self.interrupted.contains(&one.id)) {
                    let is_in_vain = signal == Signal::INT && self.is_background_job(process);
                    tree::send(process.id.number, if is_in_vain { Signal::TERM } else { signal });
                }
                self.kill(&step.to_kill, signal).await;
                plan.timed_out.filter(|_| stop.has_timed_out(now)).inspect(|has| _ = has.send_replace(true));
            }
            for process in tree.iter().filter(|one| one.is_stopped) {
                tree::send(process.id.number, Signal::CONT);
            }
        }
    }

    /// A server that stops gracefully closes its port long before it ends. A job may end at any time.
    fn has_stopped_serving(&self, status: Option<ExitStatus>) -> bool {
        match status {
            _ if self.args.job => status.is_some_and(|status| !status.success()),
            _ if self.has_listened => !self.is_listening(),
            status => status.is_some() && self.processes().is_empty(),
        }
    }

    /// Tells the user and the cluster that the program has not waited for its signal.
    async fn announce_early_stop(&self) {
        // Ctrl-C reaches the program on purpose.
        if self.interrupted.is_empty() {
            self.tell(&format!(
                "warning: the command has stopped or crashed before its drain was over; {SIGNAL_ONLY_RUN}"
            ));
        }
        self.announce(NOT_DRAINED_TAG, "true").await;
    }

    fn is_listening(&self) -> bool {
        !tree::listening_at(&self.program.tree.processes(), &self.ports()).is_empty()
    }

    fn ports(&self) -> Vec<u16> {
        self.args.node.service.iter().map(|service| service.instance.address.port).collect()
    }

    /// The processes that may get a signal.
    fn processes(&self) -> Vec<Process> {
        let all = self.program.tree.processes().into_iter();
        all.filter(|one| !self.args.stop_command_only || self.is_command(one)).collect()
    }

    fn is_command(&self, process: &Process) -> bool {
        process.id.number == self.program.tree.command
    }

    fn is_background_job(&self, process: &Process) -> bool {
        !self.is_command(process) && ignores_interrupt(process)
    }

    fn note_interrupted(&mut self, arrived: ArrivedSignal) {
        let reached =
            self.processes().into_iter().filter(|one| arrived.has_reached(one) && !self.is_background_job(one));
        let reached: Vec<ProcessId> = reached.map(|one| one.id).collect();
        self.interrupted.extend(reached);
    }

    fn pass_on(&self, arrived: ArrivedSignal, is_meant: impl Fn(&Process) -> bool) {
        for process in self.processes().iter().filter(|one| is_meant(one) && !arrived.has_reached(one)) {
            tree::send(process.id.number, arrived.signal);
        }
    }

    /// Kills these processes, and says so to the user and to the cluster.
    async fn kill(&self, processes: &[Process], signal: Signal) {
        if processes.is_empty() {
            return;
        }
        processes.iter().for_each(|process| tree::send(process.id.number, Signal::KILL));
        let names = tree::in_words(processes);
        self.tell(&format!("{names} did not end after {}, and had to be killed", name_of(signal)));
        self.announce(PROGRAM_KILLED_TAG, &names).await;
    }

    async fn announce(&self, tag: &str, value: &str) {
        if let Ok(tag) = MemberTags::new([(tag, value)])
            && self.agent.registry.change_tags(tag, Vec::<String>::new()).await.is_ok()
        {
            sleep(TAG_SPREADS_WITHIN).await;
        }
    }

    fn tell(&self, text: &str) {
        tell(self.log_format, text);
    }
}

/// Whether a signal has ended the child, or the command that a shell waited for. A launcher ends with its own code.
fn is_by_signal(status: ExitStatus) -> bool {
    status.signal().is_some() || (129..160).contains(&exit_code(status))
}

/// Takes the instances out of service at once, and says why. The member leaves next, so a failure does no harm.
async fn announce_end(agent: &Agent, status: ExitStatus) {
    if agent.registry.members().len() == 1 {
        return;
    }
    let code = || format!("code {}", status.code().unwrap_or_default());
    let how = status.signal().map_or_else(code, |signal| format!("signal {signal}"));
    let announce = async {
        if !agent.registry.seam().announce_program_end(&how).await {
            return;
        }
        set_own_status(agent, InstanceStatus::Critical).await;
        std::future::pending::<()>().await;
    };
    let _ = timeout(TAG_SPREADS_WITHIN, announce).await;
}

/// Sets the status of the program's instances. Those of clients are saved, and must not return with it.
async fn set_own_status(agent: &Agent, status: InstanceStatus) {
    for local in agent.services.instances().iter().filter(|local| local.origin != Origin::Client) {
        let status = status.clone();
        let _ = agent.services.update(&local.instance.id, |one| one.status = status).await;
    }
}

fn waited(status: std::io::Result<ExitStatus>) -> Result<ExitStatus, CliFailure> {
    status.map_err(|error| CliFailure::new(Exit::Failed, format!("the command cannot be waited for: {error}")))
}
