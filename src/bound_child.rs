//! Starts a program that Linux kills when this process ends, even by SIGKILL.
//!
//! Only the child can ask for that, and code between `fork` and `exec` would be unsafe. So the child is first another
//! `tidings`, which asks and then becomes the program.

use std::ffi::{OsStr, OsString};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};

const OWN_PROGRAM: &str = "/proc/self/exe";
/// The name of the child until it becomes the program. Its arguments are the parent's id, and the program's words.
const CHILD_NAME: &str = "tidings-bound-child";

/// Spawn this on the main thread, because Linux kills the child when the spawning thread ends.
pub(crate) fn command(program: &OsStr) -> Command {
    // A program that cannot start is spawned directly, so that the caller gets the error.
    if !(is_executable(Path::new(OWN_PROGRAM)) && can_start(program)) {
        return Command::new(program);
    }
    let mut command = Command::new(OWN_PROGRAM);
    command.arg0(CHILD_NAME).arg(std::process::id().to_string()).arg(program);
    command
}

/// In such a child, this returns only if the program cannot start. In any other process it returns `None`.
pub(crate) fn become_program(words: &[OsString]) -> Option<ExitCode> {
    let [name, parent, program, arguments @ ..] = words else { return None };
    if name != CHILD_NAME {
        return None;
    }
    // If a sandbox forbids this, the program runs all the same.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL));
    if *parent != *std::os::unix::process::parent_id().to_string() {
        return Some(ExitCode::FAILURE);
    }
    let error = Command::new(program).args(arguments).exec();
    let _ = writeln!(std::io::stderr(), "tidings: {}: {error}", program.display());
    Some(ExitCode::from(if error.kind() == ErrorKind::NotFound { 127 } else { 126 }))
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
