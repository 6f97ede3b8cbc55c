//! The record sets of all owners. Nodes of one process share the sets that they agree on: a node copies a set when it
//! changes it, and looks for an equal one when the input is handled.

use std::sync::Arc;

use super::interner::Interner;
use super::owner_records::OwnerRecords;
use crate::id_map::IdMap;
use crate::membership::NodeId;

/// The records of each owner.
#[derive(Debug)]
pub(super) struct Owners {
    sets: IdMap<Arc<OwnerRecords>>,
    /// The owners whose sets may have changed in the present input. `None` if this node shares nothing.
    changed: Option<Vec<NodeId>>,
}

impl Owners {
    pub(super) const fn new() -> Self {
        Self { sets: IdMap::new(), changed: None }
    }

    pub(super) fn get(&self, id: NodeId) -> Option<&OwnerRecords> {
        self.sets.get(id).map(Arc::as_ref)
    }

    pub(super) fn get_mut(&mut self, id: NodeId) -> Option<&mut OwnerRecords> {
        self.note_change(id);
        self.sets.get_mut(id).map(Arc::make_mut)
    }

    pub(super) fn insert(&mut self, id: NodeId, owned: OwnerRecords) {
        self.note_change(id);
        self.sets.insert(id, Arc::new(owned));
    }

    pub(super) fn shared(&self, id: NodeId) -> Option<Arc<OwnerRecords>> {
        self.sets.get(id).cloned()
    }

    pub(super) fn insert_shared(&mut self, id: NodeId, owned: Arc<OwnerRecords>) {
        self.sets.insert(id, owned);
    }

    pub(super) fn remove(&mut self, id: NodeId) -> Option<Arc<OwnerRecords>> {
        self.sets.remove(id)
    }

    /// All owners with their records, in order of their ids.
    pub(super) fn iter(&self) -> impl Iterator<Item = (NodeId, &OwnerRecords)> {
        self.sets.iter().map(|(id, owned)| (id, owned.as_ref()))
    }

    /// Remembers which sets change, until [`share_changed`](Self::share_changed).
    pub(super) fn follow_changes(&mut self) {
        self.changed = Some(Vec::new());
    }

    pub(super) fn share_changed(&mut self, interner: &mut Interner) {
        for id in self.changed.take().into_iter().flatten() {
            if let Some(owned) = self.sets.get_mut(id) {
                interner.intern_owner(id, owned);
            }
        }
    }

    fn note_change(&mut self, id: NodeId) {
        if let Some(changed) = self.changed.as_mut().filter(|changed| changed.last() != Some(&id)) {
            changed.push(id);
        }
    }
}
