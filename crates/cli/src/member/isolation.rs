//! Ends an agent that has been without the other members for too long.

use std::time::Duration;

use tidings_core::view::Status;
use tokio::time::Instant;

use super::agent::Agent;
use crate::settings::isolation::LOOK_EVERY;
use tidings_commands::exit::{CliFailure, Exit};

/// Waits until the agent has been without the other members for `limit`, without a break; forever if it is `None`.
pub(crate) async fn too_long(agent: &Agent, limit: Option<Duration>) -> CliFailure {
    let Some(limit) = limit else { return std::future::pending().await };
    let reader = agent.registry.reader();
    let mut since = None;
    loop {
        let is_isolated = reader.is_isolated() || reader.status() == Status::Joining || agent.fallback.is_active();
        since = is_isolated.then(|| since.unwrap_or_else(Instant::now));
        if since.is_some_and(|since| since.elapsed() >= limit) {
            let message = format!("no other member has answered for {limit:?} (--exit-after-isolation)");
            return CliFailure::new(Exit::Isolated, message);
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
