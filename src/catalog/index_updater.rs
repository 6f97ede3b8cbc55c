//! Updates the change indexes while clients wait for changes.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::changes::{ChangeCursor, ChangedServices, Changes, Subscription, Topic};
use super::index::ChangeIndexes;
use super::pace::Pace;

/// The indexes are updated at once this often in a row, and then once in [`UPDATE_EVERY`]. Each update hashes the
/// responses that clients wait for.
const UPDATES_AT_ONCE: u32 = 6;
const UPDATE_EVERY: Duration = Duration::from_millis(15);

/// Updates the change indexes when the cluster or this agent's registrations change.
pub(crate) struct ChangeIndexUpdater {
    changes: Arc<Changes>,
    cursor: ChangeCursor,
    wakes: Subscription,
    local: watch::Receiver<u64>,
    indexes: Arc<ChangeIndexes>,
}

impl ChangeIndexUpdater {
    /// Must be made before the first response, so that no later change is missed. `local` tells of changes of data
    /// that only this agent has.
    pub(crate) fn new(changes: &Arc<Changes>, local: watch::Receiver<u64>, indexes: Arc<ChangeIndexes>) -> Self {
        let wakes = changes.subscribe_patiently([Topic::Any].into());
        Self { changes: Arc::clone(changes), cursor: ChangeCursor::default(), wakes, local, indexes }
    }

    /// Runs until the member has stopped.
    pub(crate) async fn run(mut self) {
        let mut pace = Pace::new(UPDATES_AT_ONCE, UPDATE_EVERY);
        loop {
            let is_local = tokio::select! {
                woken = self.wakes.changed() => match woken {
                    Ok(()) => false,
                    Err(_) => return,
                },
                Ok(()) = self.local.changed() => true,
            };
            pace.wait().await;
            let is_local = self.local.borrow_and_update().has_changed() || is_local;
            match self.changes.since(&mut self.cursor) {
                ChangedServices::These(names) if !is_local => self.update(&names),
                _ => self.update(&self.indexes.requested_services()),
            }
        }
    }

    fn update<'n>(&self, services: impl IntoIterator<Item = &'n Arc<str>>) {
        self.indexes.update_watched(services.into_iter().map(|name| &**name));
    }
}
