//! Notes which [client](super::requester) has changed an instance, at this agent and at the instance's holder.

use super::LocalServiceError;
use super::SERVICES_LOG;
use super::requester::Requester;
use super::running::LocalServicesInner;
use tidings::internal::operator::{AskingClient, NotedChange};
use tidings_core::ledger::Replica;
use tidings_core::membership::NodeId;
use tidings_core::records::Key;
use tidings_registrations::{AgentWrites, WriteTicket};

impl LocalServicesInner {
    /// Makes a client's change of one of this agent's instances, or with `None` of all. Notes it, and waits for it.
    pub(super) async fn change<T>(
        &self,
        id: Option<&Key>,
        what: String,
        make: impl FnOnce(&mut AgentWrites) -> Result<(WriteTicket, T), LocalServiceError>,
    ) -> Result<T, LocalServiceError> {
        let (pending, (noted, value)) = self.begin(|writes| {
            let noted = match id {
                Some(id) => writes.registered(id).map(|(own, _)| NotedChange::of(own.stated(), what)),
                None => Some(NotedChange {
                    service: None,
                    instance: Some(Key::member()),
                    what: format!("the agent {what}"),
                }),
            };
            make(writes).map(|(ticket, value)| (ticket, (noted, value)))
        })?;
        noted.iter().for_each(|noted| self.note(self.registry.id(), noted));
        self.answer(pending).await.map(|()| value)
    }

    /// Notes a change at this agent, if a client has asked for it.
    pub(super) fn note(&self, owner: NodeId, change: &NotedChange) {
        let Some(client) = Requester::current() else { return };
        let other_owner = (owner != self.registry.id()).then(|| self.with(|writes| writes.member_name(owner)));
        self.registry.seam().note_change(change, other_owner.as_deref(), client.token_name.as_deref());
    }

    /// Notes a statement about these replicas, and tells their holders. The client does not wait for the holders.
    pub(super) fn note_statement(&self, replicas: &[Replica], what: &str) {
        let is_known =
            |client: &Requester| client.token_name.is_some() || self.registry.seam().identity_state().is_some();
        let Some(Requester { token_name, .. }) = Requester::current().filter(is_known) else { return };
        let mut to_tell = Vec::new();
        for replica in replicas {
            let change = NotedChange::of(&replica.instance.unpack(), what.to_owned());
            self.note(replica.holder, &change);
            if replica.holder != self.registry.id() && replica.has_live_holder() {
                to_tell.push((replica.holder, change));
            }
        }
        let client = AskingClient { token_name, ..self.own_asker().has_token.into() };
        let registry = self.registry.clone();
        self.runtime.spawn(async move {
            for (holder, change) in to_tell {
                if let Err(error) = registry.seam().note_change_at(holder, change, client.clone()).await {
                    tracing::debug!(target: SERVICES_LOG, %error, "a holder was not told the author of a change");
                }
            }
        });
    }
}
