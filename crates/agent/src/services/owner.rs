//! Changes an instance at the member that owns it: at this agent, at another agent, or in a program that embeds the
//! library. It also makes the changes that other agents ask of this one.

use std::sync::Arc;
use std::time::Duration;

use super::requester::{Requester, run_for};
use super::{LocalInstance, LocalServiceError, LocalServices, Origin};
use tidings::internal::operator::{
    AskingClient, ChangedInstance, InstanceEdit, NotedChange, OperatorChange, OwnerError, OwnerRefusal,
    OwnerRefusalKind,
};
use tidings::registry::DrainedInstance;
use tidings_core::membership::NodeId;
use tidings_core::own::FieldChange;
pub use tidings_core::own::InstanceChange;
use tidings_core::records::{Instance, Key};
use tidings_registrations::{AgentWrites, RemovalReach, WriteRights};

/// The client that asks for a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Asker {
    /// Whether this agent has checked a token. An owner that requires tokens refuses the change otherwise.
    pub has_token: bool,
}

/// Why an instance was not changed.
#[derive(Debug, thiserror::Error)]
pub enum ChangeError {
    /// This agent is the owner.
    #[error(transparent)]
    Local(#[from] LocalServiceError),
    /// Another member is the owner.
    #[error(transparent)]
    Remote(#[from] OwnerError),
}

impl ChangeError {
    /// Whether the owner has answered that it has no instance with this id.
    pub fn is_no_such_instance(&self) -> bool {
        match self {
            Self::Local(error) => matches!(error, LocalServiceError::UnknownInstance { .. }),
            Self::Remote(OwnerError::Refused { refusal, .. }) => refusal.kind == OwnerRefusalKind::NoSuchInstance,
            Self::Remote(_) => false,
        }
    }

    /// Whether the rights of the owner forbid the change, so that asking again is of no use.
    pub(crate) fn is_forbidden(&self) -> bool {
        matches!(self, Self::Remote(OwnerError::Refused { refusal, .. }) if refusal.kind == OwnerRefusalKind::Forbidden)
    }
}

impl LocalServices {
    /// Has the member `owner`, which may be this agent, change its instance `id`. Afterwards the view of this agent
    /// shows the change, unless gossip has taken longer than a second. A change that failed is not tried again.
    #[doc(hidden)]
    pub async fn change_at(
        &self,
        owner: NodeId,
        id: &Key,
        change: InstanceChange,
        asker: Asker,
    ) -> Result<ChangedInstance, ChangeError> {
        if owner == self.registry().id() {
            return Ok(self.change_here(id, change, self.shared.own_asker()).await?);
        }
        let client = AskingClient {
            has_token: asker.has_token,
            token_name: Requester::current().and_then(|client| client.token_name),
            only_service: self.shared.check_remote(owner, id)?,
        };
        let what = change.in_words();
        let change = OperatorChange::of(change).ok_or_else(|| LocalServiceError::unknown(id))?;
        let changed = self.registry().seam().change_at(owner, id, change, client).await?;
        self.shared.note(owner, &NotedChange::of(&changed.record, what));
        Ok(changed)
    }

    /// From now on, changes that other members ask for are made like those of this agent's own clients.
    pub(super) fn serve_other_members(&self) {
        let desk = self.registry().seam().operator_desk();
        // The member must not keep the services alive, because they keep the member alive.
        let weak = Arc::downgrade(&self.shared);
        desk.add_stats(move || weak.upgrade().map_or_else(Vec::new, |shared| Self { shared }.stats().each().collect()));
        let weak = Arc::downgrade(&self.shared);
        desk.serve_changes(move |id, change, has_token| {
            let services = weak.upgrade().map(|shared| Self { shared });
            Box::pin(async move {
                let services = services.ok_or_else(|| refusal(LocalServiceError::unknown(&id)))?;
                services.change_here(&id, change.into(), Asker { has_token }).await.map_err(refusal)
            })
        });
    }

    /// Changes single fields of what an instance states.
    #[doc(hidden)]
    pub async fn edit(&self, id: Key, edit: InstanceEdit) -> Result<Arc<LocalInstance>, LocalServiceError> {
        self.edit_with(id, edit, &self.shared.rights()).await
    }

    async fn edit_with(
        &self,
        id: Key,
        edit: InstanceEdit,
        rights: &WriteRights,
    ) -> Result<Arc<LocalInstance>, LocalServiceError> {
        let what = InstanceChange::Edit(edit.clone()).in_words();
        let make = |writes: &mut AgentWrites| writes.edit(&id, edit, rights).map(|ticket| (ticket, ()));
        self.shared.change(Some(&id), what, make).await?;
        self.require_instance(&id)
    }

    pub(super) async fn set(
        &self,
        id: &Key,
        change: FieldChange,
        rights: &WriteRights,
    ) -> Result<(), LocalServiceError> {
        let what = InstanceChange::from(change.clone()).in_words();
        let make = |writes: &mut AgentWrites| {
            if writes.shared_replica(id).is_some() {
                self.shared.check_right_to_change()?;
            }
            Ok((writes.set(id, change, rights)?, ()))
        };
        self.shared.change(Some(id), what, make).await
    }

    /// An instance of another origin counts as not registered.
    pub(super) async fn deregister_if(
        &self,
        id: &Key,
        rights: &WriteRights,
        is_meant: impl FnOnce(Origin) -> bool,
    ) -> Result<Arc<LocalInstance>, LocalServiceError> {
        let make = |writes: &mut AgentWrites| {
            let local = LocalInstance::read(writes, id).filter(|local| is_meant(local.origin));
            let local = local.ok_or_else(|| LocalServiceError::unknown(id))?;
            Ok((writes.deregister(id, rights)?, local))
        };
        self.shared.change(Some(id), InstanceChange::Deregister.in_words(), make).await
    }

    /// The drain runs to its end on the agent's runtime, even if the caller or its runtime ends before.
    pub(super) async fn drain_up_to(
        &self,
        id: &Key,
        timeout: Duration,
        reach: RemovalReach,
        rights: WriteRights,
    ) -> Result<DrainedInstance, LocalServiceError> {
        let (shared, id) = (Arc::clone(&self.shared), id.clone());
        let drain = async move {
            let (seam, what) = (shared.registry.seam(), InstanceChange::Drain(timeout).in_words());
            let began = seam.clock().now();
            let begin = |writes: &mut AgentWrites| writes.begin_drain(&id, reach, &rights);
            let drain = shared.change(Some(&id), what, begin).await?;
            let mut drained =
                seam.wait_until_confirmed(&id, timeout).await.map_err(LocalServiceError::MemberStopped)?;
            shared.write(|writes| writes.end_drain(drain, &rights)).await?;
            drained.took = seam.clock().now().since(began);
            Ok(drained)
        };
        match self.shared.runtime.spawn(run_for(Requester::current(), drain)).await {
            Ok(result) => result,
            Err(error) => match error.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                Err(_) => Err(LocalServiceError::Stopped),
            },
        }
    }

    async fn change_here(
        &self,
        id: &Key,
        change: InstanceChange,
        asker: Asker,
    ) -> Result<ChangedInstance, LocalServiceError> {
        let rights = &self.shared.rights_of(asker);
        let record = || self.require_instance(id).map(|local| Instance::clone(&local.instance));
        match change {
            InstanceChange::Field(change) => self.set(id, change, rights).await?,
            InstanceChange::Edit(edit) => drop(self.edit_with(id.clone(), edit, rights).await?),
            InstanceChange::Drain(timeout) => {
                let record = record()?;
                let drained = self.drain_up_to(id, timeout, RemovalReach::ThisReplica, rights.clone()).await?;
                let staying = self.instance(id).filter(|local| local.instance.meta.contains_key(Instance::DRAINED));
                let record = staying.map_or(record, |local| Instance::clone(&local.instance));
                return Ok(ChangedInstance::withdrawn(record, Some(drained)));
            }
            InstanceChange::Deregister => {
                let local = self.deregister_if(id, rights, |_| true).await?;
                return Ok(ChangedInstance::withdrawn(Instance::clone(&local.instance), None));
            }
        }
        record().map(ChangedInstance::published)
    }
}

fn refusal(error: LocalServiceError) -> OwnerRefusal {
    OwnerRefusal::new(error.kind(), error)
}
