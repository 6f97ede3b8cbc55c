//! Runs the `tidings` command as a child process.

use std::ffi::OsStr;
use std::fs::DirEntry;
use std::io::{BufRead as _, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::{LazyLock, mpsc};
use std::time::Duration;

use serde_json::Value;

use super::{PATIENCE, cluster};

/// The most lines or messages that a test reads while it looks for one.
pub const LINES_MAX: usize = 10_000;

/// An address to bind, for which the system chooses a free port.
pub const ANY_PORT: &str = "127.0.0.1:0";

/// The `tidings` command, without the `TIDINGS_` variables of the environment.
pub fn tidings(arguments: &[&str]) -> Command {
    let mut command = without_settings(env!("CARGO_BIN_EXE_tidings"));
    command.args(arguments);
    command
}

/// The `tidings` command for requests to the agent that serves HTTP at this address.
pub fn tidings_at(http: &str, arguments: &[&str]) -> Command {
    let mut command = tidings(arguments);
    command.env("TIDINGS_HTTP_ADDR", http);
    command
}

/// A node that prints JSON lines and takes commands on standard input. Unless `more` says otherwise, it is in the
/// test's own cluster and gets a free port. If `more` names a configuration file, the address comes from there.
pub fn node(name: &str, more: &[&str]) -> Command {
    let mut command = tidings(&["node", "--name", name, "--output", "jsonl", "--control", "stdin"]);
    if !more.contains(&"--cluster") {
        command.args(["--cluster", cluster()]);
    }
    if !more.contains(&"--bind") && !more.contains(&"--config") {
        command.args(["--bind", ANY_PORT]);
    }
    // Most instances of the tests are placeholders.
    if !more.contains(&"--default-check") {
        command.args(["--default-check", "false"]);
    }
    command.args(more);
    command
}

/// A command without the `TIDINGS_` variables of the environment, without input, and with no signal ignored.
pub fn without_settings(program: impl AsRef<OsStr>) -> Command {
    #[cfg(unix)]
    catch_ignored_signals();
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("TIDINGS_") {
            command.env_remove(name);
        }
    }
    command.env_remove("RUST_LOG").env_remove("NOTIFY_SOCKET").stdin(Stdio::null());
    command.env("XDG_STATE_HOME", new_state_home());
    command
}

/// A place for the default data directory that no other command has. A later run of these tests removes it.
fn new_state_home() -> PathBuf {
    const STATE_KEPT_FOR: Duration = Duration::from_secs(1_800);
    static ALL: LazyLock<PathBuf> = LazyLock::new(|| {
        let all = Path::new(env!("CARGO_TARGET_TMPDIR")).join(concat!("state-", env!("CARGO_CRATE_NAME")));
        std::fs::create_dir_all(&all).expect("the tests can write there");
        let is_old = |entry: &DirEntry| Some(entry.metadata().ok()?.modified().ok()?.elapsed().ok()? > STATE_KEPT_FOR);
        for entry in std::fs::read_dir(&all).into_iter().flatten().flatten().filter(|one| is_old(one) == Some(true)) {
            let _ = std::fs::remove_dir_all(entry.path());
        }
        all
    });
    tempfile::tempdir_in(&*ALL).expect("a temporary directory").keep()
}

/// A shell starts a background job with SIGINT and SIGQUIT ignored, and `nohup` ignores SIGHUP. Children inherit that a
/// signal is ignored, but not that it is caught. So this process catches those signals, and does nothing with them.
#[cfg(unix)]
fn catch_ignored_signals() {
    use tokio::signal::unix::{SignalKind, signal};

    static ONCE: std::sync::Once = std::sync::Once::new();
    let is_ignored = |name: &str| {
        let child = Command::new("sh").args(["-c", &format!("kill -{name} $$")]).status();
        child.expect("there is a shell").success()
    };
    let catch = async move {
        // SIGQUIT is not tried by itself, because it dumps core.
        let kinds = [("INT", SignalKind::interrupt()), ("INT", SignalKind::quit()), ("HUP", SignalKind::hangup())];
        let ignored: Vec<_> = kinds.into_iter().filter(|(name, _)| is_ignored(name)).collect();
        for (_, kind) in ignored {
            // The handler stays after its stream is dropped.
            drop(signal(kind).expect("the signal can be caught"));
        }
    };
    // In a thread, because the caller may be inside a runtime.
    ONCE.call_once(|| std::thread::spawn(|| super::blocking::block_on(catch)).join().expect("it does not panic"));
}

/// Runs a command to its end. Returns its [`outcome`].
#[track_caller]
pub fn output(command: &mut Command) -> (Option<i32>, String, String) {
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    outcome(child.expect("there is such a program"))
}

/// Waits for the end of a process, which must come within a minute. Returns exit code, standard output, standard error.
#[track_caller]
pub fn outcome(child: Child) -> (Option<i32>, String, String) {
    let id = child.id();
    let (tell, ended) = mpsc::channel();
    std::thread::spawn(move || tell.send(child.wait_with_output()));
    let Ok(ended) = ended.recv_timeout(2 * PATIENCE) else {
        signal("KILL", id);
        panic!("the process did not end");
    };
    let Output { status, stdout, stderr } = ended.expect("its output can be read");
    (status.code(), String::from_utf8(stdout).expect("text"), String::from_utf8(stderr).expect("text"))
}

fn signal(name: &str, process: u32) {
    let status = Command::new("kill").args([&format!("-{name}"), &process.to_string()]).status();
    assert!(status.expect("there is such a command").success());
}

/// A child process. It is killed when dropped.
pub struct Process {
    /// The process itself.
    pub child: Child,
    /// The lines of its output.
    pub lines: mpsc::Receiver<String>,
}

impl Process {
    /// Starts the command and reads its standard output, and its standard error too if the command has a pipe for it.
    pub fn start(command: &mut Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).spawn().expect("the binary was built for this test");
        let (tell, lines) = mpsc::channel();
        let stderr = child.stderr.take().map(|pipe| Box::new(pipe) as Box<dyn Read + Send>);
        let stdout = child.stdout.take().expect("it is piped");
        for pipe in std::iter::once(Box::new(stdout) as Box<dyn Read + Send>).chain(stderr) {
            let tell = tell.clone();
            std::thread::spawn(move || {
                for line in BufReader::new(pipe).lines().map_while(Result::ok) {
                    if tell.send(line).is_err() {
                        break;
                    }
                }
            });
        }
        Self { child, lines }
    }

    /// Starts a [`node`], and waits until it is ready. Returns it with its gossip address.
    #[track_caller]
    pub fn node(name: &str, more: &[&str]) -> (Self, String) {
        let node = Self::start(node(name, more).stdin(Stdio::piped()));
        let addr = node.ready("addr");
        (node, addr)
    }

    /// Starts a [`node`] that serves HTTP on a free port, and waits until it is ready. Returns it with that address. If
    /// `more` names a configuration file, the setting `http` comes from there.
    #[track_caller]
    pub fn agent(name: &str, more: &[&str]) -> (Self, String) {
        let mut command = node(name, more);
        if !more.contains(&"--config") {
            command.args(["--http", ANY_PORT]);
        }
        let agent = Self::start(command.stdin(Stdio::piped()));
        let http = agent.ready("http");
        (agent, http)
    }

    /// Waits until a [`node`] is ready. Returns one of the addresses that it has bound: `addr`, `http` or `dns`.
    #[track_caller]
    pub fn ready(&self, field: &str) -> String {
        let ready = self.until("ready", |_| true);
        assert_eq!(ready["schema"], 1);
        ready[field].as_str().unwrap_or_else(|| panic!("there is no {field} in {ready}")).to_owned()
    }

    /// The next line.
    #[track_caller]
    pub fn line(&self) -> String {
        self.lines.recv_timeout(PATIENCE).expect("a line")
    }

    /// The next line that `is_wanted` accepts. All lines must be JSON.
    #[track_caller]
    pub fn find(&self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        for _ in 0..LINES_MAX {
            let line = self.line();
            let line = serde_json::from_str(&line).unwrap_or_else(|error| panic!("{line:?} is no JSON: {error}"));
            if is_wanted(&line) {
                return line;
            }
        }
        panic!("none of {LINES_MAX} lines is the wanted one");
    }

    /// The next line of a [`node`] with this event that `is_wanted` accepts.
    #[track_caller]
    pub fn until(&self, event: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
        self.find(|line| {
            assert!(line["ts"].as_str().is_some_and(|time| time.ends_with('Z')), "{line}");
            line["event"] == event && is_wanted(line)
        })
    }

    /// Reads the output until the process ends, and returns its exit status.
    #[track_caller]
    pub fn end(mut self) -> ExitStatus {
        for _ in 0..LINES_MAX {
            match self.lines.recv_timeout(PATIENCE) {
                Ok(_) => {}
                Err(mpsc::RecvTimeoutError::Disconnected) => return self.child.wait().expect("it is ours"),
                Err(mpsc::RecvTimeoutError::Timeout) => panic!("the process did not end"),
            }
        }
        panic!("the process prints without end");
    }

    /// Sends a signal, such as `TERM`.
    pub fn signal(&self, name: &str) {
        signal(name, self.child.id());
        if name == "STOP" {
            // On a busy machine, some threads of the process run on for a while.
            use rustix::process::{Pid, WaitOptions, waitpid};
            waitpid(Some(Pid::from_child(&self.child)), WaitOptions::UNTRACED).expect("it is a child of this process");
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
