//! `tidings scenario`: has an agent measure its cluster, and prints the result as a scenario for the simulator.

mod file;
mod network;
mod stalls;
#[cfg(test)]
mod tests;
mod text;
mod workload;

use std::io::IsTerminal as _;
use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};

use super::http::{AgentClient, ApiArgs};
use crate::exit::{CliFailure, Exit};
use crate::output::{Output, print_to_stderr};
use tidings::internal::LAST_ANSWERS_WAIT;
use tidings_agent_runtime::v2::{MeasureRequestJson, MeasurementJson, ProbedMemberJson, millis};
use tidings_core::node::MEASURE_FOR_MAX;

const SECOND: Duration = Duration::from_secs(1);

/// Measure the cluster, and print it as a scenario for tidings-sim.
///
/// The agent probes members of each zone, 200 times a second in all. The scenario has the number of members, their
/// zones, round trips, loss, the instances and their changes, the agent's stalls and its settings. Comments say what
/// each figure rests on, and what is unknown.
///
/// Example: tidings scenario >cluster.toml && tidings-sim tune cluster.toml
#[derive(Debug, clap::Args)]
pub struct ScenarioArgs {
    /// How long to measure, from 1s to 10m; a small loss needs a long time
    #[arg(long = "for", value_name = "TIME", default_value = "10s", value_parser = parse_lasts)]
    lasts: Duration,

    #[command(flatten)]
    api: ApiArgs,
}

pub(super) async fn run(args: ScenarioArgs, output: &Output) -> Result<(), CliFailure> {
    let api = AgentClient::of(&args.api)?;
    let takes = args.lasts + LAST_ANSWERS_WAIT;
    let body = json!(MeasureRequestJson { duration_ms: millis(args.lasts) });
    let answer: Value = with_progress(api.send(Method::POST, "/v2/measure", Some(&body), takes), takes).await?;
    let measurement = serde_json::from_value(answer).map_err(|error| {
        let next = "is it a tidings agent, of this version?";
        CliFailure::new(Exit::Failed, format!("the answer of {} is no measurement: {error}; {next}", api.address()))
    })?;
    // It is no error if the reader has gone.
    let _ = output.text(file::scenario(&measurement)).await;
    Ok(())
}

/// The sum of a figure over all probed members.
fn total(measured: &MeasurementJson, figure: impl Fn(&ProbedMemberJson) -> f64) -> f64 {
    measured.probed.iter().fold(0.0, |sum, member| sum + figure(member))
}

fn parse_lasts(text: &str) -> Result<Duration, String> {
    let lasts = crate::spec::parse_span(text)?;
    if !(SECOND..=MEASURE_FOR_MAX).contains(&lasts) {
        return Err(format!("must be 1s to {}m, not {text}", MEASURE_FOR_MAX.as_secs() / 60));
    }
    Ok(lasts)
}

/// Waits for `work`, which should take the time `takes`. Counts the seconds on standard error, if that is a terminal.
async fn with_progress<T>(work: impl Future<Output = T>, takes: Duration) -> T {
    if !std::io::stderr().is_terminal() {
        return work.await;
    }
    let (mut work, mut seconds) = (std::pin::pin!(work), tokio::time::interval(SECOND));
    let mut passed = 0;
    loop {
        tokio::select! {
            result = &mut work => {
                print_to_stderr("\r\x1b[K");
                return result;
            }
            _ = seconds.tick() => print_to_stderr(&format!("\rmeasuring: {passed} of {} s", takes.as_secs())),
        }
        passed += 1;
    }
}
