//! The instances registered at this agent and the checks of its member, with an index of all checks by id.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::check_state::CheckState;
use crate::registered_instance::{CheckStates, RegisteredInstance};
use crate::saved::HolderMaintenance;
use tidings_core::own::DeadlineIndex;
use tidings_core::records::Key;
use tidings_core::time::Time;

/// The registered instances with their checks, and the checks of the whole member. Check ids are unique among them all.
#[derive(Debug, Default)]
pub(crate) struct InstanceTable {
    instances: BTreeMap<Key, RegisteredInstance>,
    member_checks: CheckStates,
    /// The owner of each check, by check id: an instance, or `None` for the whole member.
    owners: BTreeMap<Arc<str>, Option<Key>>,
    /// When each check expires, or withdraws its instance.
    deadlines: DeadlineIndex<Arc<str>, Time>,
}

impl InstanceTable {
    /// Replaces an instance with its checks, or removes it if `entry` is `None`.
    pub(crate) fn replace(&mut self, id: &Key, registration: Option<RegisteredInstance>) {
        if let Some(before) = self.instances.remove(id) {
            for check in before.checks.keys() {
                self.owners.remove(check);
                self.deadlines.set(check, None);
            }
        }
        if let Some(registration) = registration {
            self.owners.extend(registration.checks.keys().map(|check| (Arc::clone(check), Some(id.clone()))));
            for (id, check) in &registration.checks {
                self.deadlines.set(id, check.next_due());
            }
            self.instances.insert(id.clone(), registration);
        }
    }

    /// Adds or replaces a check of an instance, or of the whole member if `of` is `None`. Does nothing if the instance
    /// is not registered.
    pub(crate) fn insert_check(&mut self, of: Option<&Key>, check: CheckState) {
        let checks = match of {
            None => Some(&mut self.member_checks),
            Some(of) => self.instances.get_mut(of).map(|registration| &mut registration.checks),
        };
        if let Some(checks) = checks {
            let id = Arc::clone(&check.check.id);
            checks.insert(Arc::clone(&id), check);
            self.owners.insert(Arc::clone(&id), of.cloned());
            self.update_check(&id, |_| ());
        }
    }

    /// Removes a check and returns its owner: an instance, or `None` for the whole member. Returns `None` if there is
    /// no such check.
    pub(crate) fn remove_check(&mut self, id: &str) -> Option<Option<Key>> {
        let (key, owner) = self.owners.remove_entry(id)?;
        self.deadlines.set(&key, None);
        match &owner {
            None => drop(self.member_checks.remove(id)),
            Some(owner) => {
                if let Some(registration) = self.instances.get_mut(owner) {
                    registration.checks.remove(id);
                }
            }
        }
        Some(owner)
    }

    pub(crate) fn set_inherited_maintenance(&mut self, id: &Key, maintenance: Option<Box<HolderMaintenance>>) {
        if let Some(registration) = self.instances.get_mut(id) {
            registration.inherited_maintenance = maintenance;
        }
    }

    pub(crate) fn set_drained(&mut self, id: &Key) {
        if let Some(registration) = self.instances.get_mut(id) {
            registration.is_drained = true;
        }
    }

    /// Changes a check, and its deadline with it. `None` if there is no such check.
    pub(crate) fn update_check<T>(&mut self, id: &str, change: impl FnOnce(&mut CheckState) -> T) -> Option<T> {
        let (id, owner) = self.owners.get_key_value(id)?;
        let check = match owner {
            Some(owner) => self.instances.get_mut(owner)?.checks.get_mut(id)?,
            None => self.member_checks.get_mut(id)?,
        };
        let result = change(check);
        // A check of the member has no instance to withdraw.
        self.deadlines.set(id, if owner.is_some() { check.next_due() } else { check.expires() });
        Some(result)
    }

    /// When each check expires, or withdraws its instance, by check id.
    pub(crate) const fn deadlines(&self) -> &DeadlineIndex<Arc<str>, Time> {
        &self.deadlines
    }

    /// The instances by id.
    pub(crate) const fn instances(&self) -> &BTreeMap<Key, RegisteredInstance> {
        &self.instances
    }

    /// The checks of an instance, or with `None` those of the whole member.
    pub(crate) fn checks_of(&self, of: Option<&Key>) -> Option<&CheckStates> {
        of.map_or(Some(&self.member_checks), |id| self.instances.get(id).map(|registration| &registration.checks))
    }

    /// The owner of each check, by check id: an instance, or `None` for the whole member.
    pub(crate) const fn owners(&self) -> &BTreeMap<Arc<str>, Option<Key>> {
        &self.owners
    }

    pub(crate) fn check(&self, id: &str) -> Option<&CheckState> {
        match self.owners.get(id)? {
            Some(owner) => self.instances.get(owner)?.checks.get(id),
            None => self.member_checks.get(id),
        }
    }

    /// All checks, of instances and of the member.
    pub(crate) fn checks(&self) -> impl Iterator<Item = &CheckState> {
        self.instances.values().flat_map(|registration| registration.checks.values()).chain(self.member_checks.values())
    }
}
