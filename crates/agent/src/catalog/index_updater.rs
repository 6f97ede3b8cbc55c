//! Updates the change indexes while clients wait for changes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::broadcast;
use tokio::sync::broadcast::error::{RecvError, TryRecvError};

use super::changes::{ChangeCursor, ChangedServices, Changes, Subscription, Topic};
use super::index::ChangeIndexes;
use super::pace::Pace;

/// The indexes are updated at once this often in a row, and then once in [`UPDATE_EVERY`]. Each update hashes the
/// responses that clients wait for.
const UPDATES_AT_ONCE: u32 = 6;
const UPDATE_EVERY: Duration = Duration::from_millis(15);

/// How many changes of this agent's registrations can wait for an update. After more, all indexes are updated.
const LOCAL_CHANGES_MAX: usize = 256;

/// Tells which services have changed in data that only this agent has.
#[derive(Debug)]
pub(crate) struct LocalChanges(broadcast::Sender<ChangedServices>);

impl Default for LocalChanges {
    fn default() -> Self {
        Self(broadcast::Sender::new(LOCAL_CHANGES_MAX))
    }
}

impl LocalChanges {
    /// `None` stands for all services.
    pub(crate) fn tell(&self, services: BTreeSet<Option<Arc<str>>>) {
        if !services.is_empty() {
            let named: Option<_> = services.into_iter().collect();
            // Sending fails only if no API has such data.
            let _ = self.0.send(named.map_or(ChangedServices::All, ChangedServices::These));
        }
    }

    pub(crate) fn subscribe(&self) -> broadcast::Receiver<ChangedServices> {
        self.0.subscribe()
    }
}

/// Updates the change indexes when the cluster or this agent's registrations change.
pub struct ChangeIndexUpdater {
    changes: Arc<Changes>,
    cursor: ChangeCursor,
    wakes: Subscription,
    local: Option<broadcast::Receiver<ChangedServices>>,
    indexes: Arc<ChangeIndexes>,
}

impl ChangeIndexUpdater {
    /// Must be made before the first response, so that no later change is missed. `local` tells of changes of data
    /// that only this agent has.
    pub fn new(
        changes: &Arc<Changes>,
        local: Option<broadcast::Receiver<ChangedServices>>,
        indexes: Arc<ChangeIndexes>,
    ) -> Self {
        let wakes = changes.subscribe_patiently([Topic::Any].into());
        Self { changes: Arc::clone(changes), cursor: ChangeCursor::default(), wakes, local, indexes }
    }

    /// Runs until the member has stopped.
    pub async fn run(mut self) {
        let mut pace = Pace::new(UPDATES_AT_ONCE, UPDATE_EVERY);
        loop {
            let mut changed = tokio::select! {
                woken = self.wakes.changed() => match woken {
                    Ok(()) => ChangedServices::These(BTreeSet::new()),
                    Err(_) => return,
                },
                Some(changed) = next_local(&mut self.local) => changed,
            };
            pace.wait().await;
            self.waiting_local().for_each(|more| changed.add(more));
            changed.add(self.changes.since(&mut self.cursor));
            match changed {
                ChangedServices::These(names) => self.update(&names),
                ChangedServices::All => self.update(&self.indexes.requested_services()),
            }
        }
    }

    fn waiting_local(&mut self) -> impl Iterator<Item = ChangedServices> {
        let next = || match self.local.as_mut()?.try_recv() {
            Ok(changed) => Some(changed),
            Err(TryRecvError::Lagged(_)) => Some(ChangedServices::All),
            Err(TryRecvError::Empty | TryRecvError::Closed) => None,
        };
        std::iter::from_fn(next).take(LOCAL_CHANGES_MAX)
    }

    fn update<'n>(&self, services: impl IntoIterator<Item = &'n Arc<str>>) {
        self.indexes.update_watched(services.into_iter().map(|name| &**name));
    }
}

/// `None` if there are no more.
async fn next_local(local: &mut Option<broadcast::Receiver<ChangedServices>>) -> Option<ChangedServices> {
    match local.as_mut()?.recv().await {
        Ok(changed) => Some(changed),
        Err(RecvError::Lagged(_)) => Some(ChangedServices::All),
        Err(RecvError::Closed) => None,
    }
}
