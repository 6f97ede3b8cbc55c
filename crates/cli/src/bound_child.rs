//! A child that waits for a word of its parent, and then becomes a program.
//!
//! The parent starts it before it catches any signal or raises any limit, so the program inherits all that the parent
//! was started with. Linux kills the child when the parent ends, even by SIGKILL. Only the child can ask for that, and
//! code between `fork` and `exec` would be unsafe. So the child is first another `tidings`.

use std::ffi::{OsStr, OsString};
use std::io::{ErrorKind, Write as _};
use std::os::fd::{AsRawFd as _, RawFd};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};

use nix::sys::socket::{MsgFlags, recv};
use rustix::process::{Signal, set_parent_process_death_signal};
use socket2::SockRef;
use tidings::internal::ParentMember;

const OWN_PROGRAM: &str = "/proc/self/exe";
/// The name of the child until it becomes the program. Its arguments are the parent's id, the descriptor at which it
/// waits, and the program's words.
const CHILD_NAME: &str = "tidings-bound-child";

/// systemd names in this variable the process that may take the sockets that it has passed on.
const SOCKETS_OWNER: &str = "LISTEN_PID";

/// Lets a child go on. If it is dropped unused, the child ends.
#[derive(Debug)]
pub(crate) struct StartSignal(UnixStream);

impl StartSignal {
    /// The program gets `parent` in the variable of [`ParentMember`].
    pub(crate) fn give(mut self, parent: &str) {
        // This fails if the child was killed, which its exit status tells.
        let _ = writeln!(self.0, "{parent}");
    }
}

/// Has `spawn` start the child. Call this on the main thread, because Linux kills the child when the spawning thread
/// ends. `None` if this cannot work, or the program cannot start: spawning it directly then gives the error.
pub(crate) fn spawn<T>(program: &OsStr, spawn: impl FnOnce(Command) -> std::io::Result<T>) -> Option<(T, StartSignal)> {
    if !(is_executable(Path::new(OWN_PROGRAM)) && can_start(program)) {
        return None;
    }
    let (own_end, childs_end) = UnixStream::pair().ok()?;
    SockRef::from(&childs_end).set_cloexec(false).ok()?;
    let mut command = Command::new(OWN_PROGRAM);
    command.arg0(CHILD_NAME).arg(std::process::id().to_string()).arg(childs_end.as_raw_fd().to_string()).arg(program);
    Some((spawn(command).ok()?, StartSignal(own_end)))
}

/// In such a child, this returns only if the program does not start. In any other process it returns `None`.
pub(crate) fn become_program(words: &[OsString]) -> Option<ExitCode> {
    let [name, parent, descriptor, program, arguments @ ..] = words else { return None };
    if name != CHILD_NAME {
        return None;
    }
    // If a sandbox forbids this, the program runs all the same.
    let _ = set_parent_process_death_signal(Some(Signal::KILL));
    let Some(member) = descriptor.to_str().and_then(|number| number.parse().ok()).and_then(wait_for_start) else {
        return Some(ExitCode::FAILURE);
    };
    if *parent != *std::os::unix::process::parent_id().to_string() {
        return Some(ExitCode::FAILURE);
    }
    let mut command = Command::new(program);
    command.env(ParentMember::VARIABLE, member);
    if std::env::var_os(SOCKETS_OWNER).as_ref() == Some(parent) {
        command.env(SOCKETS_OWNER, std::process::id().to_string());
    }
    let error = command.args(arguments).exec();
    let _ = writeln!(std::io::stderr(), "tidings: {}: {error}", program.display());
    Some(ExitCode::from(if error.kind() == ErrorKind::NotFound { 127 } else { 126 }))
}

/// Returns the line of [`StartSignal::give`].
fn wait_for_start(descriptor: RawFd) -> Option<String> {
    let mut line = Vec::new();
    let mut buffer = [0; 1024];
    while line.pop_if(|last| *last == b'\n').is_none() {
        let length = recv(descriptor, &mut buffer, MsgFlags::empty()).ok().filter(|length| *length > 0)?;
        line.extend_from_slice(&buffer[..length]);
    }
    nix::unistd::close(descriptor).ok()?;
    String::from_utf8(line).ok()
}

fn can_start(program: &OsStr) -> bool {
    if program.as_encoded_bytes().contains(&b'/') {
        return is_executable(Path::new(program));
    }
    let folders = std::env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
    std::env::split_paths(&folders).any(|folder| is_executable(&folder.join(program)))
}

fn is_executable(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}
