//! Updates the change indexes while clients wait for changes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::index::ChangeIndexes;
use crate::api::state::HttpState;
use tidings::registry::EventStream;
use tidings_core::effect::Event;
use tidings_core::membership::NodeId;
use tidings_core::view::ViewReader;

/// Time after a change in which further changes are collected before the indexes are updated.
const INDEX_UPDATE_DELAY: Duration = Duration::from_millis(15);

/// Updates the change indexes when the cluster or this agent's registrations change.
pub(crate) struct ChangeIndexUpdater {
    events: EventStream,
    local: watch::Receiver<u64>,
    reader: ViewReader,
    indexes: [Arc<ChangeIndexes>; 2],
}

impl ChangeIndexUpdater {
    /// Starts a task that updates these indexes until the server closes. Must be called within a tokio runtime, and
    /// before the first response, so that no later change is missed.
    pub(crate) fn spawn(http: &HttpState, indexes: [Arc<ChangeIndexes>; 2]) {
        let updater = Self {
            events: http.registry.events(),
            local: http.services.changes(),
            reader: http.reader.clone(),
            indexes,
        };
        let run = updater.run(http.closing.clone());
        tokio::spawn(http.registry.panics().clone().fatal("informs HTTP clients of changes", run));
    }

    async fn run(mut self, mut closing: watch::Receiver<bool>) {
        loop {
            let mut changed = PendingChanges::default();
            tokio::select! {
                _ = closing.wait_for(|is_closing| *is_closing) => return,
                event = self.events.next() => match event {
                    Some(Ok(event)) => changed.note(&event),
                    Some(Err(_)) => changed.everything = true,
                    None => return,
                },
                told = self.local.changed() => match told {
                    Ok(()) => changed.everything = true,
                    Err(_) => return,
                },
            }
            tokio::time::sleep(INDEX_UPDATE_DELAY).await;
            self.take_pending_events(&mut changed);
            self.update_indexes(changed);
        }
    }

    fn take_pending_events(&mut self, changed: &mut PendingChanges) {
        while let Some(event) = self.events.try_next() {
            match event {
                Ok(event) => changed.note(&event),
                Err(_) => changed.everything = true,
            }
        }
        if self.local.has_changed().unwrap_or(false) {
            self.local.mark_unchanged();
            changed.everything = true;
        }
    }

    fn update_indexes(&self, changed: PendingChanges) {
        let PendingChanges { mut services, members, everything } = changed;
        if everything {
            services.extend(self.indexes.iter().flat_map(|index| index.requested_services()));
        } else if !members.is_empty() {
            // This finds only services that the members still have. Withdrawn ones are in `services` already, because
            // each withdrawal has an event of its own.
            let of = self
                .reader
                .services()
                .into_iter()
                .filter(|service| service.all().iter().any(|offered| members.contains(&offered.member.peer.id)));
            services.extend(of.map(|service| Arc::clone(service.name())));
        }
        for index in &self.indexes {
            index.update_watched(services.iter().map(|name| &**name));
        }
    }
}

/// Services and members that changed since the last update of the indexes.
#[derive(Default)]
struct PendingChanges {
    services: BTreeSet<Arc<str>>,
    members: BTreeSet<NodeId>,
    everything: bool,
}

impl PendingChanges {
    fn note(&mut self, event: &Event) {
        match event {
            Event::ServiceUp { instance, .. } | Event::ServiceDown { instance, .. } => {
                self.services.insert(Arc::clone(&instance.service));
            }
            Event::ServiceChanged { before, instance, .. } => {
                self.services.extend([Arc::clone(&before.service), Arc::clone(&instance.service)]);
            }
            Event::MemberUp(member)
            | Event::MemberChanged(member)
            | Event::MemberDown(member)
            | Event::MemberLeft(member)
            | Event::MemberForgotten(member) => {
                self.members.insert(member.peer.id);
            }
            _ => {}
        }
    }
}
