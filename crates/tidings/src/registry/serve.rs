//! Runs a server until a signal arrives, then drains the member and lets it leave.

use std::error::Error;
use std::future::{Future, IntoFuture};
use std::io;
use std::pin::pin;
use std::time::Duration;

use tokio::sync::oneshot;

use super::{Drained, Registry};
use crate::NODE_LOG;
use crate::host::signals::Signals;
use tidings_core::view::StopReason;

/// See [`Registry::serve_until_signal`].
pub(super) async fn serve_until_signal<E: Into<Box<dyn Error + Send + Sync>>>(
    registry: &Registry,
    server: impl IntoFuture<Output = Result<(), E>>,
    timeout: Duration,
) -> Result<(), ServeError> {
    let signal = first_signal().map_err(ServeError::Signals)?;
    serve_until(registry, signal, server, timeout).await
}

async fn serve_until<E: Into<Box<dyn Error + Send + Sync>>>(
    registry: &Registry,
    signal: impl Future,
    server: impl IntoFuture<Output = Result<(), E>>,
    timeout: Duration,
) -> Result<(), ServeError> {
    // The receiver in `signal` must live until this function ends. Without a receiver, even the first signal would end
    // the process at once.
    let mut signal = pin!(signal);
    // The server counts as work inside the gate, so the drain waits for it.
    let pass = registry.gate().task();
    let server = server.into_future();
    let mut server = pin!(async move {
        let result = server.await;
        registry.seam().skip_drain_delay();
        drop(pass);
        result
    });
    let mut ended = None;
    tokio::select! {
        result = &mut server => ended = Some(result),
        _ = &mut signal => {}
        () = registry.gate().closed() => {}
    }
    if matches!(ended, Some(Err(_))) {
        registry.seam().announce_program_end("an error").await;
    }
    let mut drain = pin!(registry.drain(timeout));
    let drained = loop {
        tokio::select! {
            result = &mut server, if ended.is_none() => ended = Some(result),
            drained = &mut drain => break drained,
        }
    };
    if drained.is_err() && ended.is_none() {
        // The member stopped without a drain, so the open requests have had no time to finish yet.
        ended = tokio::time::timeout(timeout, server).await.ok();
    }
    if let Some(Err(error)) = ended {
        return Err(ServeError::Server(error.into()));
    }
    match drained {
        Ok(drained) => {
            warn_if_cut_off(&drained);
            Ok(())
        }
        // Other code let the member leave.
        Err(StopReason::Left) => Ok(()),
        Err(reason) => Err(ServeError::Stopped(reason)),
    }
}

fn warn_if_cut_off(drained: &Drained) {
    if !drained.is_clean() {
        let Drained { calls_left, tasks_left, unconfirmed, took, .. } = drained;
        tracing::warn!(target: NODE_LOG, calls_left, tasks_left, ?unconfirmed,
            "the drain was cut off after {took:?}: give it more time, or end long calls when the gate closes");
    }
}

/// Completes at the first signal that asks the process to end. The next signal ends the process at once; so does the
/// first signal if the receiver has been dropped.
fn first_signal() -> io::Result<oneshot::Receiver<()>> {
    #[cfg(feature = "simulation")]
    if crate::host::is_simulated() {
        return Ok(crate::simulation::current::catch_termination());
    }
    let mut signals = Signals::install()?;
    let (tell, told) = oneshot::channel();
    tokio::spawn(async move {
        let signal = signals.next().await;
        match tell.send(()) {
            Ok(()) => signals.exit_at_next(),
            Err(()) => signal.exit_now(),
        }
    });
    Ok(told)
}

/// Why [`Registry::serve_until_signal`] failed.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// The signal handlers could not be installed; the server did not run.
    #[error("cannot catch signals: {0}")]
    Signals(#[source] io::Error),
    /// The server returned an error; the member has left.
    #[error("the server failed: {0}")]
    Server(#[source] Box<dyn Error + Send + Sync>),
    /// The member stopped by itself, and the server was ended.
    #[error(transparent)]
    Stopped(StopReason),
}

tidings_core::debug_as_message!(ServeError);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::DriverCommand;
    use crate::registry::fixture::{PATIENCE, member, soon};

    /// A server that ends when the gate closes.
    async fn served(registry: &Registry) -> io::Result<()> {
        registry.gate().closed().await;
        Ok(())
    }

    #[tokio::test]
    async fn a_signal_and_a_drain_that_was_begun_end_the_server_and_let_the_member_leave() {
        for is_begun in [false, true] {
            let a = member("a", &[]).await;
            let signal = async {
                if is_begun {
                    a.begin_drain(PATIENCE).expect("it runs");
                    std::future::pending::<()>().await;
                }
            };
            soon(serve_until(&a, signal, served(&a), 10 * PATIENCE)).await.expect("it is served");
            assert_eq!(soon(a.stopped()).await, StopReason::Left);
        }
    }

    #[tokio::test]
    async fn a_server_that_does_not_end_is_cut_off() {
        let a = member("a", &[]).await;
        let server = std::future::pending::<io::Result<()>>();
        soon(serve_until(&a, async {}, server, Duration::from_millis(50))).await.expect("that is in the log");
        assert_eq!(soon(a.stopped()).await, StopReason::Left);
    }

    #[tokio::test]
    async fn a_member_that_stops_by_itself_ends_its_server_with_the_reason() {
        let a = member("a", &[]).await;
        a.driver().send(DriverCommand::Panic).expect("it runs");
        let ended = soon(serve_until(&a, std::future::pending::<()>(), served(&a), 10 * PATIENCE)).await;
        assert!(matches!(ended, Err(ServeError::Stopped(StopReason::Panicked(_)))), "{ended:?}");
    }

    /// Runs the test `test` again in a new process, and sends SIGTERM to that process each time it has printed the next
    /// one of `words`. Returns the exit code of the process.
    async fn signalled(test: &str, words: &[&str]) -> Option<i32> {
        use rustix::process::{Pid, Signal, kill_process};
        use tokio::io::{AsyncBufReadExt as _, BufReader};

        let mut command = tokio::process::Command::new(std::env::current_exe().expect("it is known"));
        let name = format!("registry::serve::tests::{test}");
        command.args(["--exact", &name, "--nocapture"]).env("SERVE_TEST", "1").stdout(std::process::Stdio::piped());
        let mut child = command.kill_on_drop(true).spawn().expect("it starts");
        let id = child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)).expect("it runs");
        let mut lines = BufReader::new(child.stdout.take().expect("it is piped")).lines();
        for word in words {
            while !soon(lines.next_line()).await.expect("it can be read").expect("it goes on").contains(word) {}
            kill_process(id, Signal::TERM).expect("it runs");
        }
        soon(child.wait()).await.expect("it ends").code()
    }

    fn is_signalled() -> bool {
        std::env::var_os("SERVE_TEST").is_some()
    }

    #[tokio::test]
    async fn a_second_signal_ends_the_process_at_once() {
        if !is_signalled() {
            let ended = signalled("a_second_signal_ends_the_process_at_once", &["serving", "draining"]).await;
            return assert_eq!(ended, Some(143));
        }
        let a = member("a", &[]).await;
        let server = async {
            println!("serving");
            a.gate().closed().await;
            println!("draining");
            std::future::pending::<io::Result<()>>().await
        };
        a.serve_until_signal(server, 10 * PATIENCE).await.expect("it is killed before");
    }

    /// Kubernetes first calls the `preStop` hook of a pod, which can begin a drain. Then it sends SIGTERM.
    #[tokio::test]
    async fn the_first_signal_after_a_drain_was_begun_does_not_cut_it_off() {
        if !is_signalled() {
            let ended = signalled("the_first_signal_after_a_drain_was_begun_does_not_cut_it_off", &["draining"]).await;
            return assert_eq!(ended, Some(0));
        }
        let a = member("a", &[]).await;
        let server = async {
            a.begin_drain(PATIENCE).expect("it runs");
            a.gate().closed().await;
            let signal = Signals::install();
            println!("draining");
            signal?.next().await;
            Ok::<_, io::Error>(())
        };
        a.serve_until_signal(server, PATIENCE).await.expect("it ends by itself");
    }

    #[tokio::test]
    async fn a_server_that_fails_lets_the_member_leave_and_gives_its_error() {
        let a = member("a", &[]).await;
        let server = async { Err::<(), _>(io::Error::other("too many files")) };
        let ended = soon(serve_until(&a, std::future::pending::<()>(), server, PATIENCE)).await;
        assert!(ended.unwrap_err().to_string().contains("too many files"));
        assert_eq!(soon(a.stopped()).await, StopReason::Left);
    }
}
