//! The certificates of the members in the saved view, so that the rules apply to their instances too.

use std::path::Path;

use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::data_dir::{DataDir, DataDirError};
use super::saved_view::VIEW_BYTES_MAX;
use super::state_file::StateFile;
use tidings_core::effect::{GoneReason, Report};
use tidings_core::identity::{AccessRules, Certified};
use tidings_core::membership::NodeId;
use tidings_core::records::PackedInstance;
use tidings_core::sorted_map::SortedMap;
use tidings_core::view::View;
use tidings_core::view::scope::LookupScope;

const OWNERS: StateFile = StateFile { name: "view-identities.jsonl", bytes_max: VIEW_BYTES_MAX };

/// A view that was saved this many seconds after a revocation has no member that it covers.
const REVOKED_WITHIN_S: u64 = 60;

#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct SavedOwner {
    pub(super) id: NodeId,
    pub(super) certified: Certified,
}

/// Takes instances out of a saved view.
#[derive(Debug)]
pub(super) struct SavedViewFilter {
    view: View,
    saved_at: u64,
    certificates: SortedMap<NodeId, Certified>,
    pub(super) removals: watch::Sender<()>,
}

impl SavedViewFilter {
    pub(super) fn new(view: View, saved_at: u64, owners: Vec<SavedOwner>) -> Self {
        let mut certificates = SortedMap::new();
        certificates.extend(owners.into_iter().map(|owner| (owner.id, owner.certified)));
        Self { view, saved_at, certificates, removals: watch::Sender::new(()) }
    }

    /// Removes the instances of revoked members, and those that `is_forbidden` names. A member whose certificate was
    /// not saved may be the one that a later revocation means.
    pub(super) fn remove(&mut self, access: &AccessRules, is_forbidden: impl Fn(&Certified, &PackedInstance) -> bool) {
        let is_later = |until: &u64| until.saturating_add(REVOKED_WITHIN_S) >= self.saved_at;
        let has_later_revocation = access.rules().revoked.values().any(is_later);
        let services = self.view.reader().scoped(LookupScope::all()).services();
        for one in services.iter().flat_map(|service| service.packed()) {
            let owner = one.member.peer.id;
            let is_refused = |certified| access.is_revoked(certified) || is_forbidden(certified, &one.instance);
            if self.certificates.get(&owner).map_or(has_later_revocation, is_refused) {
                let instance = one.instance.clone();
                self.view.apply_report(&Report::Down { owner, instance, reason: GoneReason::Withdrawn });
            }
        }
        if !self.view.publish().is_empty() {
            self.removals.send_replace(());
        }
    }
}

/// Reads the file of a data directory that a running member may be using.
pub(super) fn read_owners(dir: &Path) -> Result<Vec<SavedOwner>, DataDirError> {
    Ok(OWNERS.read(dir)?.entries)
}

impl DataDir {
    pub(super) fn saved_owners(&mut self, now: u64) -> Result<Vec<SavedOwner>, DataDirError> {
        self.recover(OWNERS, now)
    }

    pub(super) fn save_owners(&self, owners: &[SavedOwner]) -> Result<(), DataDirError> {
        self.write(OWNERS, owners)
    }
}
