//! What the state does only for copies of shared instances.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::LocalServicesState;
use crate::services::maintenance::Maintenance;
use crate::services::registered_instance::RegisteredInstance;
use crate::services::saved::SavedInstance;
use tidings_core::ledger::{OperatorChanges, Rank, WeightOverride};
use tidings_core::records::{Instance, Key};

/// The end of a maintenance is converted between clocks at each look, so it may differ by this much.
const END_TOLERANCE_MS: u64 = 50;

impl LocalServicesState {
    /// Gives a copy exactly these changes of an operator. Returns whether it had others.
    pub(in crate::services) fn apply_changes(&mut self, id: &Key, changes: &OperatorChanges) -> bool {
        let Some(entry) = self.table.get_mut(id) else { return false };
        let set_before = self.set_weights.get(id).copied();
        let registered_weight = set_before.map_or(entry.stated.weight, |set| set.instead_of);
        entry.stated.weight = changes.weight.map_or(registered_weight, |set| set.weight);
        let has_new_status = changes.apply_status(&mut entry.stated);
        let maintenance = changes.maintenance.clone().map(Maintenance::from);
        let has_new_maintenance = !is_same_maintenance(self.maintenance.of_instance(id), maintenance.as_ref());
        let has_changed = has_new_status || has_new_maintenance || set_before != changes.weight;
        if has_changed {
            self.restore_weight(id, changes.weight);
            self.set_maintenance(Some(id), maintenance);
        }
        has_changed
    }

    pub(in crate::services) fn has_set_weight(&self, id: &Key) -> bool {
        self.set_weights.contains_key(id)
    }

    /// Writes its rank into each copy from the data directory, and returns them as they would be published. An entry
    /// of an earlier release has the rank of its time.
    pub(in crate::services) fn rank_restored_copies(&mut self, unix_ms: u64) -> Vec<Instance> {
        let mut copies = Vec::new();
        for id in self.ids().collect::<Vec<_>>() {
            if let Some(entry) = self.table.get_mut(&id).filter(|entry| entry.is_shared() || entry.external.is_some()) {
                if entry.stated.registered_at == 0 {
                    entry.stated.registered_at = unix_ms;
                }
                Rank::of(&entry.stated).write(&mut entry.stated);
                copies.extend(self.effective_instance(&id));
            }
        }
        copies
    }

    pub(in crate::services) fn take_copies_of_earlier_release(&mut self) -> BTreeSet<Key> {
        std::mem::take(&mut self.copies_of_earlier_release)
    }

    /// Moves an instance to the file of withheld ones. `member` is the present address of the member.
    pub(in crate::services) fn withhold(&mut self, id: &Key, member: IpAddr) {
        self.unsaved_withheld.extend(self.saved_entry(id, member));
        self.count_withheld(1);
        self.remove(id);
    }

    pub(in crate::services) const fn count_withheld(&mut self, count: usize) {
        self.stats.withheld += count as u64;
    }

    pub(in crate::services) const fn withheld_len(&self) -> u64 {
        self.stats.withheld
    }

    pub(in crate::services) fn take_unsaved_withheld(&mut self) -> Vec<SavedInstance> {
        std::mem::take(&mut self.unsaved_withheld)
    }

    pub(super) fn applied_changes(&self, entry: &RegisteredInstance) -> OperatorChanges {
        let (id, weight) = (&entry.stated.id, entry.stated.weight);
        // The weight of a warning would hide the registered one from other agents.
        let registered = entry.warning_weight.map(|_| WeightOverride { weight, instead_of: weight });
        OperatorChanges {
            weight: self.set_weights.get(id).copied().or(registered),
            maintenance: self.maintenance.of_instance(id).cloned().map(Into::into),
            is_draining: entry.is_draining,
            status: None,
        }
    }
}

fn is_same_maintenance(one: Option<&Maintenance>, other: Option<&Maintenance>) -> bool {
    let Some((one, other)) = one.zip(other) else { return one == other };
    let end_ms = |of: &Maintenance| of.until_ms.unwrap_or(u64::MAX);
    one.reason == other.reason && end_ms(one).abs_diff(end_ms(other)) <= END_TOLERANCE_MS
}
