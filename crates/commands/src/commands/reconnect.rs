//! Lets the commands that keep running outlive a restart of their agent.

use std::time::Duration;

use hyper::Method;
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::http::{AgentClient, AgentEvents};
use crate::exit::{CliFailure, Exit};
use crate::spec::parse_span;

const RECONNECT_FOR: &str = "30s";

const RETRY_EVERY: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug, clap::Args)]
pub(super) struct ReconnectArgs {
    /// How long to try again after the connection to the agent is lost; 0s fails at once
    #[arg(long, value_name = "TIME", default_value = RECONNECT_FOR, value_parser = parse_span, help_heading = "Agent")]
    reconnect_for: Duration,
}

impl Default for ReconnectArgs {
    fn default() -> Self {
        Self { reconnect_for: parse_span(RECONNECT_FOR).expect("it is a time") }
    }
}

impl ReconnectArgs {
    /// Waits until the agent is back and has joined its cluster, if `lost` says that it has gone.
    pub(super) async fn wait_until_ready(self, api: &AgentClient, lost: CliFailure) -> Result<(), CliFailure> {
        let ready = async || api.send_checked(Method::GET, "/readyz", None, Duration::ZERO).await.map(drop);
        // While an agent stops, its view is empty, and a request can fail in any way.
        let lost = if means_gone(&lost) { lost } else { ready().await.err().unwrap_or(lost) };
        self.retry(api, lost, ready).await
    }

    /// A failure of an attempt may pass, unless it refuses the token. An agent can also refuse a handler until it
    /// notices the end of the last.
    async fn retry<T>(
        self,
        api: &AgentClient,
        lost: CliFailure,
        attempt: impl AsyncFn() -> Result<T, CliFailure>,
    ) -> Result<T, CliFailure> {
        let within = self.reconnect_for;
        if within.is_zero() || !means_gone(&lost) {
            return Err(lost);
        }
        tracing::warn!("the connection to the agent at {} is lost; trying again for {within:?}", api.address());
        let mut last = lost;
        let attempts = async {
            loop {
                sleep(RETRY_EVERY).await;
                match attempt().await {
                    Err(failure) if !failure.refuses_token => last = failure,
                    ended => return ended,
                }
            }
        };
        let ended = timeout(within, attempts).await;
        let late = |_| CliFailure::new(last.exit, format!("the agent has not returned within {within:?}: {last}"));
        ended.map_err(late)?.inspect(|_| tracing::warn!("connected to the agent again"))
    }
}

const fn means_gone(failure: &CliFailure) -> bool {
    matches!(failure.exit, Exit::Unreachable | Exit::Timeout)
}

/// A stream of events that is opened again when it breaks.
pub(super) struct ResumingEvents {
    events: AgentEvents,
    method: Method,
    path: String,
    reconnect: ReconnectArgs,
}

impl ResumingEvents {
    pub(super) async fn open(
        api: &AgentClient,
        method: Method,
        path: String,
        reconnect: ReconnectArgs,
    ) -> Result<Self, CliFailure> {
        Ok(Self { events: api.events_of(method.clone(), &path, None).await?, method, path, reconnect })
    }

    /// The data of the next event. `None` stands for a gap that the agent does not report, because it has sent no id.
    pub(super) async fn next(&mut self) -> Result<Option<Value>, CliFailure> {
        loop {
            let lost = match self.events.next().await {
                Ok(event) => return Ok(Some(event)),
                Err(lost) => lost,
            };
            let had_ids = self.events.has_ids();
            let api = self.events.resuming();
            let open = async || api.events_of(self.method.clone(), &self.path, None).await;
            self.events = self.reconnect.retry(api, lost, open).await?;
            if !(had_ids && self.events.has_ids()) {
                return Ok(None);
            }
        }
    }
}
