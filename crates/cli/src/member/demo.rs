//! `tidings demo`: runs the demo of the package `tidings-demo`, until it ends or is interrupted.

use std::error::Error as _;

use tidings::internal::signals::Signals;
use tidings::registry::StartError;
use tidings_demo::{DemoError, NODES, NODES_MAX, NODES_MIN};

use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::Output;

/// Start a small cluster in this process and show how it works.
///
/// Members start, find each other and register services. One member changes its service, one is killed, one leaves and
/// one joins late. Each step is printed with the time that it took. The demo takes less than a minute.
#[derive(Debug, clap::Args)]
pub(crate) struct DemoArgs {
    /// The number of members at the start
    #[arg(long, env = "TIDINGS_NODES", default_value_t = NODES)]
    #[arg(value_parser = clap::value_parser!(u64).range(NODES_MIN..=NODES_MAX))]
    nodes: u64,
}

pub(crate) async fn run(args: DemoArgs, output: &Output) -> Result<(), CliFailure> {
    let mut signals =
        Signals::install().map_err(|e| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {e}")))?;
    // If the reader of standard output has gone, the last branch ends the demo.
    let print = async |line| _ = output.line(line).await;
    tokio::select! {
        result = tidings_demo::run(args.nodes, print) => result.map_err(|error| failure(&error)),
        _ = signals.next() => Ok(()),
        () = output.closed() => Ok(()),
    }
}

/// A member that does not join in time gives the same exit code as `tidings node` does.
fn failure(error: &DemoError) -> CliFailure {
    let is_timeout =
        matches!(error.source().and_then(|cause| cause.downcast_ref()), Some(StartError::NotJoined { .. }));
    CliFailure::caused(if is_timeout { Exit::Timeout } else { Exit::Failed }, error)
}
