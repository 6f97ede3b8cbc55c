//! The planned restart of an agent: it ends without a drain, and the other members keep its instances meanwhile.

use std::time::Duration;

use tidings::internal::signals::Signals;
use tidings::registry::Registry;
use tidings_core::effect::UnconfirmedReason;

use crate::CLI_LOG;
use crate::settings::node_args::NodeArgs;
use tidings_commands::exit::{CliFailure, Exit};

/// The value of `--restart-timeout` if it is not given.
const RESTART_TIMEOUT_DEFAULT: Duration = Duration::from_secs(30);

/// How a signal has asked an agent to end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ending {
    Stop,
    Restart,
}

/// Receives the signals that end an agent: those for a stop, and SIGUSR2 for a restart.
#[derive(Debug)]
pub(crate) struct EndSignals {
    pub(crate) stop: Signals,
    #[cfg(unix)]
    restart: tokio::signal::unix::Signal,
}

impl EndSignals {
    pub(crate) fn install() -> std::io::Result<Self> {
        Ok(Self {
            stop: Signals::install()?,
            #[cfg(unix)]
            restart: tokio::signal::unix::signal(tokio::signal::unix::SignalKind::user_defined2())?,
        })
    }

    pub(crate) async fn next(&mut self) -> Ending {
        #[cfg(unix)]
        let restart = self.restart.recv();
        #[cfg(not(unix))]
        let restart = std::future::pending::<()>();
        tokio::select! {
            _ = self.stop.next() => Ending::Stop,
            _ = restart => Ending::Restart,
        }
    }
}

/// The time within which the agent promises to be back. `None` if it must drain as for a stop.
pub(crate) fn back_within(args: &NodeArgs) -> Option<Duration> {
    let timeout = args.restart_timeout.unwrap_or(RESTART_TIMEOUT_DEFAULT);
    if timeout.is_zero() {
        return None;
    }
    if args.data_dir.is_none() {
        tracing::warn!(target: CLI_LOG, "a restart keeps the services only with a data directory; draining as for a stop");
        return None;
    }
    Some(timeout)
}

/// Announces the restart, and leaves the cluster.
pub(crate) async fn leave(registry: &Registry, within: Duration) -> Result<(), CliFailure> {
    let delivery = registry.seam().announce_restart(within).await?;
    tracing::info!(target: CLI_LOG,
        "restarting; {} members keep the services for up to {within:?}", delivery.confirmed);
    let silent = delivery.unconfirmed.iter().filter(|member| member.reason == UnconfirmedReason::Silent);
    let silent: Vec<&str> = silent.map(|member| &*member.name).collect();
    if !silent.is_empty() {
        tracing::warn!(target: CLI_LOG,
            "{} did not confirm the restart, and may drop the services until it is over", silent.join(", "));
    }
    registry.leave().await.map_err(|error| CliFailure::caused(Exit::Failed, &error))
}
