//! Warns where a restart would end a maintenance or a weight that was just set. An operator expects an instance to stay
//! out, even if its program crashes meanwhile.

use std::collections::BTreeMap;

use serde::Deserialize as _;
use serde_json::Value;
use tidings_core::ledger::IdSpace;

use super::http::{AgentClient, member_query};
use crate::output::print_to_stderr;
use crate::output::table::printable;
use tidings_agent_runtime::v2::{ChangedInstanceJson, ConfigJson, OneRegistrationJson};

const OWN_AGENT: &str = "this agent";

/// For the maintenance of the whole agent.
pub(super) async fn warn_of_agent(api: &AgentClient) {
    warn(api, None, OWN_AGENT, "maintenance").await;
}

/// Warns once for each owner in these answers. The change of a shared instance outlives its holder.
pub(super) async fn warn_of_owners(api: &AgentClient, answers: &[Value], change: &str) {
    let mut owners = BTreeMap::new();
    for answer in answers {
        let of_member = |one: ChangedInstanceJson| (one.record, Some(one.member_id), one.member);
        let own = |one: OneRegistrationJson| (one.registration.record, None, OWN_AGENT.into());
        let changed = ChangedInstanceJson::deserialize(answer).map(of_member);
        if let Ok((record, id, name)) = changed.or_else(|_| OneRegistrationJson::deserialize(answer).map(own))
            && IdSpace::of(&record).is_none()
        {
            owners.insert(id, name);
        }
    }
    for (id, name) in owners {
        warn(api, id.as_deref(), &name, change).await;
    }
}

async fn warn(api: &AgentClient, member: Option<&str>, name: &str, change: &str) {
    // The change is made, so a member that does not show its settings is no reason to fail.
    let Ok(config) = api.read::<ConfigJson>(&format!("/v2/config{}", member_query(member))).await else { return };
    let why = match config.settings.iter().find(|setting| setting.key == "data_dir") {
        Some(setting) if setting.value.is_some() => return,
        Some(_) => "it has no data directory; with --data-dir it keeps such a change",
        None => "a program that embeds tidings keeps it only in memory",
    };
    print_to_stderr(&format!("warning: the {change} ends if {} restarts: {why}\n", printable(name)));
}
