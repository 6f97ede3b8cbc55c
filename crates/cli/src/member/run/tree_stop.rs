//! Decides which process of a program gets the stop signal when, and which is killed. It sends nothing itself.
//!
//! The command gets the signal first. Until the timeout, a running program decides about its children. The processes
//! about which none decides get the signal in three [turns](StopTurn), each process once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rustix::process::Signal;
use tidings_core::collect::CollectTree as _;
use tokio::time::Instant;

use super::tree::{Process, ProcessId};

/// The time that a server gets beyond the drain's timeout if the command has ended, and that the whole program gets
/// once its member has stopped.
pub(super) const KILL_AFTER: Duration = Duration::from_secs(10);

/// The time in which a process may react before its next signal: to one that a script has forwarded, to the end of its
/// input, or to the stop signal.
const GRACE: Duration = Duration::from_secs(1);

/// A process that outlives SIGKILL by this long belongs to another user, or hangs in the kernel.
const GIVEN_UP_AFTER: Duration = Duration::from_secs(2);

/// A turn begins when the programs of the earlier ones have ended, because they may need the later ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum StopTurn {
    Server,
    Other,
    PipeReader,
}

/// What a stop remembers of a process.
#[derive(Default, Debug)]
struct StopProgress {
    /// Whether it has started after the signal, as a cleanup does.
    is_new: bool,
    /// Whether it has had a handler for the signal. A script often removes its trap while that runs.
    has_handler: bool,
    /// How many processes have the port of a service, among it and its descendants: now, and at most.
    listening: usize,
    listening_max: usize,
    due_at: Option<Instant>,
    told_at: Option<Instant>,
    killed_at: Option<Instant>,
}

/// The stop of one program.
#[derive(Debug)]
pub(super) struct TreeStop {
    command: i32,
    signal: Signal,
    began: Instant,
    timeout: Duration,
    ports_due_at: Instant,
    has_server: bool,
    /// Whether the command may have passed the signal on. Only a shell without a trap cannot.
    may_forward: bool,
    progress: BTreeMap<ProcessId, StopProgress>,
    running: BTreeMap<i32, Process>,
}

/// What to do now.
#[derive(Default, Debug)]
pub(super) struct StopStep {
    pub(super) to_tell: Vec<Process>,
    pub(super) to_kill: Vec<Process>,
}

impl TreeStop {
    pub(super) fn new(command: i32, signal: Signal, began: Instant, timeout: Duration) -> Self {
        Self {
            command,
            signal,
            began,
            timeout,
            ports_due_at: began,
            has_server: false,
            may_forward: false,
            progress: BTreeMap::new(),
            running: BTreeMap::new(),
        }
    }

    /// Takes note of the processes that run now. Asks once in each grace period which have the port of a service.
    pub(super) fn observe(&mut self, tree: &[Process], now: Instant, listening: impl FnOnce() -> BTreeSet<ProcessId>) {
        self.running = tree.iter().map(|one| (one.id.number, one.clone())).collect_tree();
        for process in tree {
            let new = || StopProgress { is_new: now > self.began, ..StopProgress::default() };
            let progress = self.progress.entry(process.id).or_insert_with(new);
            progress.has_handler |= process.handles(self.signal);
            self.may_forward |= process.id.number == self.command && (progress.has_handler || !process.is_shell);
        }
        if now >= self.ports_due_at {
            self.ports_due_at = now + GRACE;
            self.count_listening(&listening());
        }
    }

    /// `kills_all` ends the patience with every process, also with the command.
    pub(super) fn step(&mut self, now: Instant, kills_all: bool) -> StopStep {
        let alive: Vec<Process> =
            self.running.values().filter(|one| self.of(one).killed_at.is_none()).cloned().collect();
        let programs = alive.iter().filter(|one| !one.is_shell);
        let turn = programs.map(|one| self.turn_of(one)).min().unwrap_or(StopTurn::PipeReader);
        let mut step = StopStep::default();
        for process in alive {
            let wait = self.wait_before_signal(&process, turn, now);
            let is_spared = self.is_stopping(&process, now);
            let is_overdue = kills_all || self.is_overdue(&process, now);
            let progress = self.progress.entry(process.id).or_default();
            progress.due_at = progress.due_at.or(wait.map(|wait| now + wait));
            if is_overdue {
                progress.killed_at = Some(now);
                step.to_kill.push(process);
            } else if progress.told_at.is_none() && !is_spared && progress.due_at.is_some_and(|at| now >= at) {
                progress.told_at = Some(now);
                step.to_tell.push(process);
            }
        }
        step
    }

    /// Whether a further signal of the user goes to this process.
    pub(super) fn gets_further_signal(&self, process: &Process) -> bool {
        self.progress.get(&process.id).is_some_and(|progress| match progress.told_at {
            Some(_) => true,
            None => progress.due_at.is_some() && progress.listening < progress.listening_max,
        })
    }

    /// Whether the drain has timed out. If the command has ended, the member stays until it can say what it has killed.
    pub(super) fn has_timed_out(&self, now: Instant) -> bool {
        self.progress.values().any(|one| one.killed_at.is_some()) || (self.has_command() && now >= self.deadline())
    }

    /// Whether no process is left that could still end.
    pub(super) fn is_over(&self, tree: &[Process], now: Instant) -> bool {
        let killed_at = |process: &Process| self.progress.get(&process.id)?.killed_at;
        tree.iter().all(|process| killed_at(process).is_some_and(|at| now >= at + GIVEN_UP_AFTER))
    }

    fn count_listening(&mut self, listening: &BTreeSet<ProcessId>) {
        let holders = self.running.values().filter(|one| listening.contains(&one.id));
        let branches: Vec<ProcessId> = holders.flat_map(|one| self.above(one).chain([one])).map(|one| one.id).collect();
        self.has_server |= !branches.is_empty();
        self.progress.values_mut().for_each(|progress| progress.listening = 0);
        for id in branches {
            let progress = self.progress.entry(id).or_default();
            progress.listening += 1;
            progress.listening_max = progress.listening_max.max(progress.listening);
        }
    }

    /// `None` while it is not the turn of a process, or another one decides about it.
    fn wait_before_signal(&self, process: &Process, turn: StopTurn, now: Instant) -> Option<Duration> {
        let own_turn = self.turn_of(process);
        if process.id.number == self.command {
            return Some(Duration::ZERO);
        }
        if own_turn > turn || self.above(process).any(|above| self.decides(above, process, now)) {
            return None;
        }
        Some(if own_turn == StopTurn::Server && !self.may_forward { Duration::ZERO } else { GRACE })
    }

    /// A shell runs its trap only after the command that it waits for. So it decides only where no port can show
    /// whether it has passed the signal on.
    fn decides(&self, above: &Process, process: &Process, now: Instant) -> bool {
        let may_react = !above.is_shell || self.of(above).has_handler;
        let is_cleanup = self.of(process).is_new && self.turn_of(process) != StopTurn::Server;
        may_react && (is_cleanup || (now < self.deadline() && !(above.is_shell && self.has_server)))
    }

    /// A server that has closed its port has got the signal from another process.
    fn is_stopping(&self, process: &Process, now: Instant) -> bool {
        let has_closed = self.of(process).listening < self.of(process).listening_max;
        has_closed && !process.is_shell && (self.has_command() || now < self.deadline())
    }

    /// The command is left to the supervisor of `tidings run`, and so is a server while the command waits for it.
    fn is_overdue(&self, process: &Process, now: Instant) -> bool {
        let may_serve = !self.has_server || self.turn_of(process) == StopTurn::Server;
        // bash ignores SIGQUIT, and a loop would start its server again and again.
        let is_deaf_shell = process.is_shell && !self.of(process).has_handler && self.signal != Signal::TERM;
        let is_late = match may_serve {
            _ if is_deaf_shell => now >= self.deadline(),
            true => !self.has_command() && now >= self.deadline() + KILL_AFTER,
            false => process.id.number != self.command && now >= self.deadline(),
        };
        is_late && self.of(process).told_at.is_some_and(|at| now >= at + GRACE)
    }

    fn turn_of(&self, process: &Process) -> StopTurn {
        match process {
            _ if !process.is_shell && self.of(process).listening_max > 0 => StopTurn::Server,
            Process { reads_pipe: true, .. } => StopTurn::PipeReader,
            _ => StopTurn::Other,
        }
    }

    /// The ancestors of a process. An orphan counts as a child of the command.
    fn above<'a>(&'a self, process: &'a Process) -> impl Iterator<Item = &'a Process> {
        let parent = |one: &&Process| {
            let command = self.running.get(&self.command).filter(|command| command.id != one.id);
            self.running.get(&one.parent).or(command)
        };
        std::iter::successors(Some(process), parent).skip(1)
    }

    /// A server behind a script has the whole timeout after the grace period.
    fn deadline(&self) -> Instant {
        let is_script = self.running.get(&self.command).is_some_and(|command| command.is_shell);
        self.began + self.timeout + if is_script && self.has_server { GRACE } else { Duration::ZERO }
    }

    fn has_command(&self) -> bool {
        self.running.contains_key(&self.command)
    }

    fn of(&self, running: &Process) -> &StopProgress {
        &self.progress[&running.id]
    }
}

#[cfg(test)]
mod tests;
