//! Starts, signals and measures child processes, and kills them however this program ends.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

pub(crate) use rustix::process::Signal;
use rustix::process::{Pid, kill_process};
use tokio::signal::unix::{SignalKind, signal};

/// All running child processes. A signal ends this program without running destructors, so the signal handler kills
/// these processes.
static RUNNING: Mutex<Vec<Pid>> = Mutex::new(Vec::new());

/// From now on SIGINT, SIGTERM and SIGHUP kill all child processes and end this program.
///
/// # Errors
/// The signals cannot be caught.
pub(crate) fn kill_all_on_signals() -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (mut interrupted, mut terminated, mut hung_up) = {
        let _inside = runtime.enter();
        (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?, signal(SignalKind::hangup())?)
    };
    std::thread::spawn(move || {
        runtime.block_on(async {
            tokio::select! {
                _ = interrupted.recv() => {}
                _ = terminated.recv() => {}
                _ = hung_up.recv() => {}
            }
        });
        // The lock is held until the exit, so that no other process can be started.
        let running = RUNNING.lock().unwrap_or_else(PoisonError::into_inner);
        for pid in running.iter() {
            let _ = kill_process(*pid, Signal::KILL);
        }
        std::process::exit(130);
    });
    Ok(())
}

/// A running process. It is killed when this value is dropped.
#[derive(Debug)]
pub(crate) struct Process {
    child: Child,
    pid: Pid,
}

/// The CPU time and the memory of a process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    /// Time on a processor since its start, in user and kernel mode.
    pub(crate) cpu: Duration,
    /// Resident memory in KiB.
    pub(crate) rss: f64,
    /// The part of `rss` that belongs to this process alone.
    pub(crate) anonymous: f64,
    /// The part of `rss` that maps files. All processes of one binary share these pages.
    pub(crate) file: f64,
}

impl Process {
    /// Starts the `tidings` command. Its standard error is appended to a file.
    pub(crate) fn start(
        arguments: &[String],
        options: &crate::Options,
        stderr: &Path,
    ) -> io::Result<(Self, ChildStdin, ChildStdout)> {
        let stderr = File::options().create(true).append(true).open(stderr)?;
        let mut command = Command::new(options.program.as_deref().unwrap_or_else(|| &tidings_benches::AGENT));
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("TIDINGS_") {
                command.env_remove(name);
            }
        }
        command.env_remove("RUST_LOG").env("NO_COLOR", "1");
        if let Some(filter) = &options.log {
            command.env("RUST_LOG", filter);
        }
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(stderr);
        let mut running = RUNNING.lock().unwrap_or_else(PoisonError::into_inner);
        let mut child = command.spawn()?;
        let pid = Pid::from_child(&child);
        running.push(pid);
        drop(running);
        let stdin = child.stdin.take().expect("it was asked for");
        let stdout = child.stdout.take().expect("it was asked for");
        Ok((Self { child, pid }, stdin, stdout))
    }

    /// Sends a signal. This is also safe after the process has ended, because its id is not reused before
    /// [`Self::wait`].
    pub(crate) fn signal(&self, signal: Signal) -> io::Result<()> {
        Ok(kill_process(self.pid, signal)?)
    }

    /// Waits until the process has ended.
    pub(crate) fn wait(&mut self) -> io::Result<ExitStatus> {
        let status = self.child.wait()?;
        RUNNING.lock().unwrap_or_else(PoisonError::into_inner).retain(|pid| *pid != self.pid);
        Ok(status)
    }

    /// Kills the process with SIGKILL, and waits until it has ended.
    pub(crate) fn kill(&mut self) -> io::Result<()> {
        self.child.kill()?;
        self.wait().map(drop)
    }

    /// The CPU time since the start, and the memory in use now.
    ///
    /// # Errors
    /// The process has ended, or `/proc` has another format than on Linux.
    pub(crate) fn usage(&self) -> io::Result<Usage> {
        let pid = self.child.id();
        let strange = || io::Error::new(io::ErrorKind::InvalidData, format!("/proc/{pid} cannot be read"));
        let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
        // The name of the process is in parentheses and may hold anything. User and kernel time are fields 12 and 13
        // after it.
        let fields: Vec<&str> = stat.rsplit(')').next().ok_or_else(strange)?.split_whitespace().collect();
        let ticks = |index: usize| fields.get(index).and_then(|field| field.parse::<f64>().ok()).ok_or_else(strange);
        let ticks = ticks(11)? + ticks(12)?;
        let cpu = Duration::from_secs_f64(ticks / rustix::param::clock_ticks_per_second() as f64);
        let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
        let kib = |name: &str| {
            let line = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
            line.and_then(|line| line.trim().strip_suffix(" kB")?.parse().ok()).ok_or_else(strange)
        };
        Ok(Usage { cpu, rss: kib("VmRSS")?, anonymous: kib("RssAnon")?, file: kib("RssFile")? })
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // An error does no harm: the process has ended then.
        let _ = self.kill();
    }
}
