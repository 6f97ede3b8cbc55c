//! Runs a command in a process group of its own, so that the processes that the command has started can be killed
//! together with it. This module does not know what the command is for.

use std::collections::BTreeSet;
use std::process::{ExitStatus, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::process::{Child, Command};

/// How long the output of a command is read after the command has ended. Processes that it left running may keep the
/// output open.
pub const OUTPUT_AFTER_EXIT_MAX: Duration = Duration::from_millis(100);

/// Environment variables that contain the agent's secrets. Commands do not get them.
pub const SECRET_VARIABLES: [&str; 2] = ["TIDINGS_KEY", "TIDINGS_HTTP_TOKEN"];

/// What happens to processes that a command has left running when it ends by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LeftoverProcesses {
    /// Kills the processes that the command has left running.
    Kill,
    /// Lets the processes that the command has left running continue, because the command may have started a daemon on
    /// purpose.
    Keep,
}

/// The first or last bytes that a command has printed. Standard output and standard error are mixed, in the order in
/// which they were read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommandOutput {
    bytes: Vec<u8>,
    bytes_max: usize,
    is_end_kept: bool,
}

impl CommandOutput {
    /// Keeps the first `bytes_max` bytes.
    pub const fn first(bytes_max: usize) -> Self {
        Self { bytes: Vec::new(), bytes_max, is_end_kept: false }
    }

    /// Keeps the last `bytes_max` bytes.
    pub const fn last(bytes_max: usize) -> Self {
        Self { bytes: Vec::new(), bytes_max, is_end_kept: true }
    }

    /// Returns the kept bytes as text. Invalid UTF-8 is replaced.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }

    fn take(&mut self, read: &[u8]) {
        if self.is_end_kept {
            self.bytes.extend_from_slice(read);
            self.bytes.drain(..self.bytes.len().saturating_sub(self.bytes_max));
        } else {
            let room = self.bytes_max.saturating_sub(self.bytes.len());
            self.bytes.extend_from_slice(&read[..read.len().min(room)]);
        }
    }
}

/// Runs a command without a shell and without input, and waits until it ends. If the future is dropped earlier, the
/// command and all processes that it started are killed, and `printed` contains the output up to that moment.
///
/// # Errors
/// The command cannot be started, or waiting for its end fails.
pub async fn run(
    program: &str,
    arguments: &[String],
    rest: LeftoverProcesses,
    printed: &mut CommandOutput,
) -> std::io::Result<ExitStatus> {
    let (mut child, group) = start(prepared(program, arguments))?;
    let pipes = child.stdout.take().zip(child.stderr.take());
    let (stdout, stderr) = pipes.ok_or_else(|| std::io::Error::other("it has no output"))?;
    let mut gathering = std::pin::pin!(gather(stdout, stderr, printed));
    let status = tokio::select! {
        () = &mut gathering => child.wait().await?,
        status = child.wait() => {
            // A timeout is no error: by then, everything that the command itself has printed was read.
            let _ = tokio::time::timeout(OUTPUT_AFTER_EXIT_MAX, gathering).await;
            status?
        }
    };
    if rest == LeftoverProcesses::Keep {
        group.keep();
    }
    Ok(status)
}

/// A command without a shell, without input and without the agent's secrets. Its standard output and its standard error
/// are pipes.
pub fn prepared(program: &str, arguments: &[String]) -> Command {
    let mut command = Command::new(program);
    for variable in SECRET_VARIABLES {
        command.env_remove(variable);
    }
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Starts a command in a process group of its own.
///
/// # Errors
/// The command cannot be started.
pub fn start(mut command: Command) -> std::io::Result<(Child, ProcessGroup)> {
    #[cfg(unix)]
    command.process_group(0);
    let (child, awaited) = spawn_awaited(command.kill_on_drop(true))?;
    let group = ProcessGroup { id: child.id(), _awaited: awaited };
    Ok((child, group))
}

/// Starts a child whose exit code belongs to the caller, for as long as it keeps the [`AwaitedChild`].
///
/// # Errors
/// The command cannot be started.
pub fn spawn_awaited(command: &mut Command) -> std::io::Result<(Child, AwaitedChild)> {
    // The lock comes first, because the child may end before the next line.
    let mut awaited = lock_awaited();
    let child = command.spawn()?;
    awaited.extend(child.id());
    let guard = AwaitedChild(child.id());
    Ok((child, guard))
}

/// The children for which a task waits. A process that collects orphans must leave these alone.
pub fn awaited_children() -> BTreeSet<u32> {
    lock_awaited().clone()
}

/// Keeps a child among the [`awaited_children`].
#[derive(Debug)]
pub struct AwaitedChild(Option<u32>);

impl Drop for AwaitedChild {
    fn drop(&mut self) {
        if let Some(id) = self.0 {
            lock_awaited().remove(&id);
        }
    }
}

fn lock_awaited() -> MutexGuard<'static, BTreeSet<u32>> {
    static AWAITED: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());
    AWAITED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Reads both outputs until they are closed, so that the command never waits because a pipe is full.
async fn gather(mut out: impl AsyncRead + Unpin, mut err: impl AsyncRead + Unpin, printed: &mut CommandOutput) {
    let (mut of_out, mut of_err) = ([0; 1_024], [0; 1_024]);
    let (mut has_out, mut has_err) = (true, true);
    while has_out || has_err {
        tokio::select! {
            read = out.read(&mut of_out), if has_out => {
                let read = read.unwrap_or(0);
                has_out = read > 0;
                printed.take(&of_out[..read]);
            }
            read = err.read(&mut of_err), if has_err => {
                let read = read.unwrap_or(0);
                has_err = read > 0;
                printed.take(&of_err[..read]);
            }
        }
    }
}

/// Kills all processes of a process group when it is dropped. Only Unix has process groups.
#[derive(Debug)]
pub struct ProcessGroup {
    #[cfg_attr(not(unix), allow(dead_code))]
    id: Option<u32>,
    _awaited: AwaitedChild,
}

impl ProcessGroup {
    /// Lets its processes go on.
    pub fn keep(mut self) {
        self.id = None;
    }

    /// Sends SIGTERM to its processes, and kills those that still run after `patience`. `child` is the first of them.
    pub async fn terminate(self, mut child: Child, patience: Duration) {
        #[cfg(unix)]
        if let Some(group) = self.id.and_then(|id| rustix::process::Pid::from_raw(i32::try_from(id).ok()?)) {
            let _ = rustix::process::kill_process_group(group, rustix::process::Signal::TERM);
            let ended = async {
                let _ = child.wait().await;
                while rustix::process::test_kill_process_group(group).is_ok() {
                    tokio::time::sleep(patience / 100).await;
                }
            };
            let _ = tokio::time::timeout(patience, ended).await;
        }
        #[cfg(not(unix))]
        let _ = tokio::time::timeout(patience, child.kill()).await;
    }
}

#[cfg(unix)]
impl Drop for ProcessGroup {
    fn drop(&mut self) {
        use rustix::process::{Pid, Signal, kill_process_group};
        if let Some(group) = self.id.and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)) {
            // Killing fails if no process of the group is left.
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use rustix::process::{Pid, Signal};

    use super::*;
    use crate::registry::fixture::soon;

    async fn sh(script: &str, rest: LeftoverProcesses, printed: &mut CommandOutput) -> ExitStatus {
        let arguments = ["-c".to_owned(), script.to_owned()];
        soon(run("sh", &arguments, rest, printed)).await.expect("there is a shell")
    }

    #[tokio::test]
    async fn the_beginning_or_the_end_of_much_is_kept() {
        let script = "printf begin; yes '' | head -c 100000; printf end; exit 3";
        for (mut printed, is_end) in [(CommandOutput::first(8), false), (CommandOutput::last(8), true)] {
            assert_eq!(sh(script, LeftoverProcesses::Kill, &mut printed).await.code(), Some(3));
            let text = printed.text();
            assert!(
                text.len() == 8 && text.starts_with("begin") != is_end && text.ends_with("end") == is_end,
                "{text:?}"
            );
        }
    }

    #[tokio::test]
    async fn what_comes_on_either_output_is_kept() {
        let mut printed = CommandOutput::first(64);
        assert!(sh("echo said; echo warned >&2", LeftoverProcesses::Kill, &mut printed).await.success());
        let text = printed.text();
        assert!(text.contains("said\n") && text.contains("warned\n"), "{text:?}");
    }

    /// Whether a process that a command has left running is alive after the command has ended.
    async fn is_left(rest: LeftoverProcesses) -> bool {
        let mut printed = CommandOutput::last(64);
        sh("sleep 60 >/dev/null 2>&1 & echo $!", rest, &mut printed).await;
        let left: i32 = printed.text().trim().parse().expect("a process");
        let left = Pid::from_raw(left).expect("one that there can be");
        // A killed process that is not waited for yet still exists. Its state shows that it is a zombie.
        let lives = || {
            let stat = std::fs::read_to_string(format!("/proc/{left}/stat", left = left.as_raw_nonzero()));
            stat.is_ok_and(|stat| !stat.contains(") Z "))
        };
        if rest == LeftoverProcesses::Keep {
            let does = lives();
            rustix::process::kill_process(left, Signal::KILL).expect("it lives, and is ours");
            return does;
        }
        crate::registry::fixture::eventually("it is killed", async || !lives()).await;
        false
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn what_a_command_left_running_is_killed_or_goes_on_as_is_wanted() {
        assert!(!is_left(LeftoverProcesses::Kill).await);
        assert!(is_left(LeftoverProcesses::Keep).await);
    }
}
