//! The processes of a program: its command and all that descend from it. Without `/proc`, only the command and its
//! process group are known.

use std::collections::BTreeSet;
use std::fs;
use std::io::IsTerminal as _;
use std::path::PathBuf;

use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process, test_kill_process_group};
use tidings_agent_runtime::listeners;
use tidings_core::collect::CollectTree as _;

/// The programs that are shells.
const SHELLS: [&str; 6] = ["sh", "bash", "dash", "ash", "zsh", "ksh"];

/// Linux does not say where an orphan comes from, so the command gets a mark: this bit of its `coredump_filter` is
/// flipped. Unlike a variable or a process group, it survives `env -i`, `setsid` and a new process title. The bit only
/// decides whether a core dump has the private pages of persistent memory; see core(5).
const MARK: u32 = 1 << 7;

/// A process. The time of its start tells it from a later one with the same number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct ProcessId {
    /// A negative number stands for a whole process group.
    pub(super) number: i32,
    pub(super) started: u64,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Process {
    pub(super) id: ProcessId,
    pub(super) parent: i32,
    pub(super) name: String,
    pub(super) group: i32,
    pub(super) is_stopped: bool,
    /// The mask of the signals for which it has a handler.
    pub(super) handlers: u64,
    pub(super) is_shell: bool,
    /// Whether its standard input is a pipe that the program has made.
    pub(super) reads_pipe: bool,
}

impl Process {
    pub(super) fn handles(&self, signal: Signal) -> bool {
        (self.handlers >> (signal.as_raw() - 1)) & 1 == 1
    }

    /// Whether it gets the same signals from a terminal as `tidings run`.
    pub(super) fn is_in_own_group(&self) -> bool {
        match self.id.started {
            // Without `/proc`, this follows from how the command was started.
            0 => std::io::stdin().is_terminal(),
            _ => read(own_number()).is_some_and(|own| own.group == self.group),
        }
    }
}

/// Finds the processes of one command.
#[derive(Clone, Debug)]
pub(super) struct ProcessTree {
    pub(super) command: i32,
    group: Option<i32>,
    /// The value of the bit [`MARK`] in its processes, if it could be set.
    mark: Option<u32>,
}

impl ProcessTree {
    /// Has `spawn` start the command, and return it with its number.
    pub(super) fn start<T>(spawn: impl FnOnce() -> std::io::Result<(T, i32)>) -> std::io::Result<(T, Self)> {
        let set = |filter: u32| fs::write("/proc/self/coredump_filter", format!("{filter:#x}")).is_ok();
        let original = core_filter(own_number()).filter(|original| set(original ^ MARK));
        let spawned = spawn();
        let mark = original.filter(|original| set(*original)).map(|original| !original & MARK);
        spawned.map(|(child, command)| (child, Self { command, group: read(command).map(|one| one.group), mark }))
    }

    /// Those that still run, parents first.
    pub(super) fn processes(&self) -> Vec<Process> {
        let Some(numbers) = listeners::processes() else { return self.without_proc() };
        let mut others: Vec<Process> = numbers.into_iter().filter_map(read).collect();
        let mut level: Vec<_> = others.extract_if(.., |one| one.parent == own_number() && self.owns(one)).collect();
        let mut tree = Vec::new();
        while !level.is_empty() {
            let parents: BTreeSet<i32> = level.iter().map(|one| one.id.number).collect_tree();
            tree.extend(level.into_iter().map(with_details));
            level = others.extract_if(.., |one| parents.contains(&one.parent)).collect();
        }
        tree
    }

    /// The inodes of their sockets; `None` if any are hidden.
    pub(super) fn sockets(&self) -> Option<BTreeSet<u64>> {
        listeners::processes()?;
        let held: Option<Vec<_>> = self.processes().iter().map(|one| listeners::sockets_of(one.id.number)).collect();
        Some(held?.into_iter().flatten().collect_tree())
    }

    /// Whether a child of `tidings run` is the command, or one of its orphans.
    fn owns(&self, child: &Process) -> bool {
        match self.mark.zip(core_filter(child.id.number)) {
            _ if child.id.number == self.command || child.group == self.command => true,
            Some((mark, filter)) => filter & MARK == mark,
            None => Some(child.group) == self.group,
        }
    }

    /// The command, and after its end what is left of its group.
    fn without_proc(&self) -> Vec<Process> {
        let (number, name) = match Pid::from_raw(self.command) {
            Some(pid) if test_kill_process(pid).is_ok() => (self.command, "the command"),
            Some(pid) if test_kill_process_group(pid).is_ok() => (-self.command, "the process group"),
            _ => return Vec::new(),
        };
        let id = ProcessId { number, started: 0 };
        // It may be stopped, and SIGCONT does no harm if it is not.
        vec![Process { id, name: name.to_owned(), is_stopped: true, ..Process::default() }]
    }
}

/// The processes that listen at one of these ports.
pub(super) fn listening_at(tree: &[Process], ports: &[u16]) -> BTreeSet<ProcessId> {
    let sockets = |number| listeners::sockets_of(number).unwrap_or_default();
    let all = listeners::tcp().into_iter().chain(listeners::udp());
    let at_ports: BTreeSet<u64> =
        all.filter(|one| ports.contains(&one.addr.port())).map(|one| one.inode).collect_tree();
    // All processes inherit the sockets of `tidings run`, so having one of those says nothing.
    let opened = &at_ports - &sockets(own_number());
    tree.iter()
        .map(|one| one.id)
        .filter(|id| !opened.is_empty() && !sockets(id.number).is_disjoint(&opened))
        .collect_tree()
}

/// Sends a signal. That fails if the process has just ended, or belongs to another user.
pub(super) fn send(number: i32, signal: Signal) {
    let kill = if number < 0 { kill_process_group } else { kill_process };
    let _ = Pid::from_raw(number.abs()).map(|pid| kill(pid, signal));
}

/// Names some processes for a message, such as `sleep (71) and 2 more`.
pub(super) fn in_words(processes: &[Process]) -> String {
    let first = processes.first().map(|first| format!("{} ({})", first.name, first.id.number.abs()));
    let more = (processes.len() > 1).then(|| format!(" and {} more", processes.len() - 1));
    first.unwrap_or_default() + &more.unwrap_or_default()
}

fn own_number() -> i32 {
    std::process::id().cast_signed()
}

fn text_of(number: i32, file: &str) -> Option<String> {
    Some(String::from_utf8_lossy(&fs::read(format!("/proc/{number}/{file}")).ok()?).into_owned())
}

fn core_filter(number: i32) -> Option<u32> {
    u32::from_str_radix(text_of(number, "coredump_filter")?.trim(), 16).ok()
}

fn read(number: i32) -> Option<Process> {
    parse_stat(number, &text_of(number, "stat")?)
}

fn with_details(process: Process) -> Process {
    let words = text_of(process.id.number, "cmdline").unwrap_or_default();
    let program = words.split('\0').filter_map(|word| word.rsplit('/').next()).find(|name| *name != "busybox");
    // The name of a login shell begins with a hyphen.
    let is_shell = program.is_some_and(|name| SHELLS.contains(&name.trim_start_matches('-')));
    let input = |number| fs::read_link(format!("/proc/{number}/fd/0")).ok();
    let is_new_pipe = |path: PathBuf| path.to_string_lossy().starts_with("pipe:") && Some(path) != input(own_number());
    Process { is_shell, reads_pipe: input(process.id.number).is_some_and(is_new_pipe), ..process }
}

/// Reads `/proc/PID/stat`, which proc_pid_stat(5) describes. `None` for a process that has ended.
fn parse_stat(number: i32, stat: &str) -> Option<Process> {
    let (name, rest) = stat.split_once('(')?.1.rsplit_once(") ")?;
    let fields: Vec<&str> = rest.split(' ').collect();
    let field = |position: usize| fields.get(position - 3).copied();
    // A process whose first thread has ended shows as a zombie too.
    if matches!(field(3)?, "Z" | "X") && field(20)?.parse::<u32>().ok()? <= 1 {
        return None;
    }
    Some(Process {
        id: ProcessId { number, started: field(22)?.parse().ok()? },
        parent: field(4)?.parse().ok()?,
        name: name.to_owned(),
        group: field(5)?.parse().ok()?,
        is_stopped: field(3)? == "T",
        handlers: field(34)?.parse().ok()?,
        ..Process::default()
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn a_name_reads_back_and_no_damage_panics(name in "[() Z0-9\nä]{0,15}", started: u64, cut in 0..120_usize) {
            let stat = format!("9 ({name}) S 7 8 9 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 {started}{} 6 0\n", " 0".repeat(11));
            let id = ProcessId { number: 9, started };
            let expected = Process { id, parent: 7, name, group: 8, handlers: 6, ..Process::default() };
            prop_assert_eq!(parse_stat(9, &stat), Some(expected));
            prop_assert_eq!(parse_stat(9, &stat.replace(") S 7", ") Z 7")), None);
            parse_stat(9, &stat.chars().take(cut).collect::<String>());
        }
    }
}
