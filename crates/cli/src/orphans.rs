//! Collects the exit codes of processes whose parent has ended. Linux gives them to the first process of a container,
//! or to an ancestor that has asked for them. Each stays a zombie, and keeps its process id, until it is collected.

use std::time::Duration;

use nix::errno::Errno;
use nix::sys::wait::{Id, WaitPidFlag, waitid, waitpid};
use nix::unistd::Pid;
use tidings::internal::command::awaited_children;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use crate::CLI_LOG;

/// The pause while the next zombie is a child that its own task is about to collect.
const RETRY_AFTER: Duration = Duration::from_millis(20);

/// The same pause if the zombie's id is not known.
const UNNAMED_WAIT: Duration = Duration::from_millis(500);

/// Makes this process the parent of all its orphaned descendants, and collects them from now on.
pub(super) fn collect() {
    // If a sandbox forbids this, they go to the first process.
    let _ = rustix::process::set_child_subreaper(Some(rustix::process::getpid()));
    let mut ended = match signal(SignalKind::child()) {
        Ok(ended) => ended,
        Err(error) => return tracing::warn!(target: CLI_LOG, %error, "orphaned processes cannot be collected"),
    };
    tokio::spawn(async move {
        loop {
            match next_zombie() {
                NextZombie::Orphan(pid) => drop(waitpid(pid, Some(WaitPidFlag::WNOHANG))),
                NextZombie::Awaited => sleep(RETRY_AFTER).await,
                NextZombie::Unnamed => {
                    // By then its own task has collected it, if it has one.
                    sleep(UNNAMED_WAIT).await;
                    if matches!(next_zombie(), NextZombie::Unnamed) {
                        let _ = waitpid(None, Some(WaitPidFlag::WNOHANG));
                    }
                }
                NextZombie::None if ended.recv().await.is_none() => return,
                NextZombie::None => {}
            }
        }
    });
}

enum NextZombie {
    Orphan(Pid),
    /// A task waits for it, such as that of a check. It hides the zombies behind it.
    Awaited,
    /// nix does not name a process that a real-time signal has killed.
    Unnamed,
    None,
}

fn next_zombie() -> NextZombie {
    let only_look = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
    match waitid(Id::All, only_look).map(|status| status.pid()) {
        Ok(Some(pid)) if awaited_children().contains(&pid.as_raw().cast_unsigned()) => NextZombie::Awaited,
        Ok(Some(pid)) => NextZombie::Orphan(pid),
        Err(Errno::EINVAL) => NextZombie::Unnamed,
        Ok(None) | Err(_) => NextZombie::None,
    }
}
