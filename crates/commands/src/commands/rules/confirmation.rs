//! Waits until the members have new rules, and tells the operator which have not.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use crate::commands::Screen;
use crate::commands::doctor::named;
use crate::commands::http::AgentClient;
use crate::exit::{CliFailure, Exit};
use tidings_agent_runtime::v2::RulesSpreadJson;

/// How long reachable members may take to get new rules.
const RULES_CONFIRMED_WITHIN: Duration = Duration::from_secs(10);

/// Asks until all reachable members have the agent's rules, or the time is over.
pub(in crate::commands) async fn spread_within(
    api: &AgentClient,
    wait: Duration,
) -> Result<RulesSpreadJson, CliFailure> {
    let ends_at = Instant::now() + wait;
    loop {
        // The agent waits before it answers that a member lacks them.
        let spread: RulesSpreadJson = api.read("/v2/identity/rules").await?;
        if spread.without_rules.is_empty() || Instant::now() >= ends_at {
            return Ok(spread);
        }
    }
}

/// Which members have the agent's rules.
pub(super) struct RulesConfirmation(RulesSpreadJson);

impl RulesConfirmation {
    pub(super) async fn wait(api: &AgentClient) -> Result<Self, CliFailure> {
        spread_within(api, RULES_CONFIRMED_WITHIN).await.map(Self)
    }

    /// Prints what was done, with the members. Fails if a reachable one lacks the rules.
    pub(super) async fn report(self, screen: &Screen<'_>, done: &str, mut result: Value) -> Result<(), CliFailure> {
        let Self(spread) = self;
        result["spread"] = json!(spread);
        let line = format!("{done}; members with the rules: {}", named(&spread.with_rules));
        screen.result(&line, &result).await?;
        if spread.alone {
            tracing::warn!(
                "the agent reaches no other member; they get the rules when it does, as tidings doctor shows"
            );
        }
        if !spread.silent.is_empty() {
            tracing::warn!("members that do not answer get the rules when they return: {}", named(&spread.silent));
        }
        if spread.without_rules.is_empty() {
            return Ok(());
        }
        let text = format!(
            "reachable members with other rules than the agent after {RULES_CONFIRMED_WITHIN:?}: {}. Either they \
             refuse its rules, or it refuses theirs; tidings doctor at both says which",
            named(&spread.without_rules)
        );
        Err(CliFailure::new(Exit::Timeout, text))
    }
}
