//! The model of rights: a write without them is refused at every agent that knows the instance, and changes nothing.

use tidings_core::ledger::{Rank, SharedId};
use tidings_core::own::{FieldChange, InstanceEdit};
use tidings_registrations::{AgentWrites, LocalServiceError, RemovalReach, TokenLimit, WriteRights, removal_of};

/// The rights of a token for one service.
pub(super) fn token_for(service: &str) -> WriteRights {
    let limit = TokenLimit { token_name: service.into(), services: [service.to_owned()].into() };
    WriteRights { has_token: true, limit: Some(limit), ..WriteRights::OPEN }
}

/// Tries the writes of an entry with a token for another service, and without a token if its client has one.
pub(super) fn check_rights(agent: &mut AgentWrites, id: &SharedId, of_client: &WriteRights) -> Result<(), String> {
    let Some(entry) = agent.ledger().current(id).map(|replica| replica.instance.unpack()) else { return Ok(()) };
    agent.check_access(Some(&entry.id), of_client).map_err(|error| format!("is refused to its client: {error}"))?;
    // The agent that took the registration requires tokens, so no request without one gets that far there.
    let own = agent.published(&entry.id);
    let is_holder = own.iter().chain([&entry]).any(|one| Rank::of(one).writer == agent.instances().me());
    let without_token = (of_client.has_token && !is_holder).then_some(WriteRights::OPEN);
    for rights in [token_for("other")].iter().chain(&without_token) {
        let revision = agent.revision();
        let results: [(&str, Result<(), LocalServiceError>); 6] = [
            ("registered", agent.register_lasting((*entry).clone(), Vec::new(), rights).map(drop)),
            ("removed", agent.remove(&removal_of(&entry), Rank::of(&entry), rights).map(drop)),
            ("given a weight", agent.state_change(&entry, FieldChange::Weight(0), rights).map(drop)),
            ("edited", agent.edit(&entry.id, InstanceEdit::default(), rights).map(drop)),
            ("drained", agent.begin_drain(&entry.id, RemovalReach::UntilNow, rights).map(drop)),
            ("deregistered", agent.deregister(&entry.id, rights).map(drop)),
        ];
        if let Some((what, _)) = results.iter().find(|(_, result)| result.is_ok()) {
            return Err(format!("was {what} with {rights:?}"));
        }
        if agent.revision() != revision {
            return Err("was changed by a write that was refused".to_owned());
        }
    }
    Ok(())
}
