//! Deletes ephemeral nodes, and keeps an operator's changes if the same session creates the node again at once.
//!
//! After each reconnect, Curator and Dubbo find that their node exists, delete it, and create it again. That is no
//! deregistration. So a node is deleted at once, but its operator's changes end a moment later.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::task::AbortHandle;

use crate::state::HttpState;
use tidings::registry::Pass;
use tidings_agent_runtime::services::LocalServiceError;
use tidings_agent_runtime::services::session::SessionId;
use tidings_core::ledger::{Rank, Retention, SharedId};
use tidings_registrations::ledger::Removal;

/// How long a session has to create its node again. It needs one round trip; the rest is for a pause of its process.
const RECREATION_WAIT: Duration = Duration::from_secs(5);

/// How long a drain waits after a completion. Members ignore records that arrive after the leave message.
const SPREADS_WITHIN: Duration = Duration::from_secs(1);

pub(super) struct NodeDeletions {
    http: Arc<HttpState>,
    /// Only ids with an operator's change are here, so the limit on those changes bounds this too.
    pending: Mutex<BTreeMap<SharedId, PendingDeletion>>,
}

/// A deletion that has not ended the operator's changes yet.
struct PendingDeletion {
    session: SessionId,
    rank: Rank,
    timer: AbortHandle,
}

impl NodeDeletions {
    pub(super) fn new(http: &Arc<HttpState>) -> Arc<Self> {
        Arc::new(Self { http: Arc::clone(http), pending: Mutex::default() })
    }

    pub(super) async fn delete(
        self: &Arc<Self>,
        service: &str,
        id: SharedId,
        session: SessionId,
    ) -> Result<(), LocalServiceError> {
        let services = &self.http.services;
        if !services.has_operator_change(&id) {
            let removals = vec![Removal::Id(id, Retention::Brief)];
            return services.remove_of_service(service, removals, self.http.asker()).await;
        }
        // A drain waits for the completion. Once the gate is closed, the removal itself is refused.
        let pass = self.http.registry.gate().task().ok();
        let rank = services.remove_registrations(service, id.clone(), self.http.asker()).await?;
        let waiting = Arc::clone(self).complete_later(id.clone(), pass);
        let panics = self.http.registry.seam().panics().clone();
        let mut pending = self.pending();
        let timer = tokio::spawn(panics.contained("completes the deletion of a node", waiting)).abort_handle();
        if let Some(earlier) = pending.insert(id, PendingDeletion { session, rank, timer }) {
            earlier.timer.abort();
        }
        Ok(())
    }

    /// Call this before a session creates a node. The node of another session begins without the operator's changes.
    pub(super) async fn before_creation(&self, id: SharedId, session: SessionId) {
        let Some(deletion) = self.pending().remove(&id) else { return };
        deletion.timer.abort();
        if deletion.session != session {
            self.complete(id, deletion.rank).await;
        }
    }

    async fn complete_later(self: Arc<Self>, id: SharedId, _pass: Option<Pass>) {
        let mut closing = self.http.closing.clone();
        tokio::select! {
            () = tokio::time::sleep(RECREATION_WAIT) => {}
            () = self.http.registry.gate().closed() => {}
            _ = closing.wait_for(|is_closing| *is_closing) => {}
        }
        let Some(deletion) = self.pending().remove(&id) else { return };
        self.complete(id, deletion.rank).await;
        tokio::time::sleep(SPREADS_WITHIN).await;
    }

    /// The removal has the rank of the deletion, so it spares a node that was created at another agent meanwhile.
    async fn complete(&self, id: SharedId, rank: Rank) {
        let removals = vec![Removal::Id(id, Retention::Brief)];
        // After a failure, the changes expire like those of a session that has timed out.
        let _ = self.http.services.remove_up_to(rank, removals, self.http.asker()).await;
    }

    fn pending(&self) -> MutexGuard<'_, BTreeMap<SharedId, PendingDeletion>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
