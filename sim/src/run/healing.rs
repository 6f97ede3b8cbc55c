//! Finds the moment at which the cluster is whole again after its last fault, while the workload may go on.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tidings_core::records::{Key, Owner, Version};
use tidings_core::time::Time;

use crate::world::check;
use crate::world::process::Process;
use crate::world::{ClusterHosts, HostIndex, RegisteredInstances, World};

type InstanceVersions = BTreeMap<(Owner, Key), Version>;

/// Watches a cluster from the end of its last fault on.
///
/// The cluster is whole if every member counts exactly the running members as reachable, and has every change from
/// before the end of the fault. Later changes do not count: with a busy workload, one of them is always on its way.
pub(super) struct HealingWatch {
    /// The end of the last fault.
    pub(super) since: Time,
    /// A cluster that was whole for this long has healed for good.
    stays: Duration,
    /// The instances that were registered at the end of the last fault.
    published: InstanceVersions,
    /// The hosts that are not yet known to have all of `published`.
    behind: Vec<HostIndex>,
    /// What other regions must show of `published`.
    exported: RegisteredInstances,
    view_changes_seen: Option<u64>,
    whole_since: Option<Time>,
}

impl HealingWatch {
    /// The last fault ends now.
    pub(super) fn begin(world: &World, stays: Duration) -> Self {
        let published = world.running().flat_map(|(_, node)| {
            let owner = Owner { id: node.peer().id, epoch: node.peer().epoch() };
            instances(node.own_records().into_iter().map(move |(key, version)| (owner, key, version)))
        });
        Self {
            since: world.now(),
            stays,
            published: published.collect(),
            behind: world.running().map(|(host, _)| host).collect(),
            exported: world.registered_in_regions().clone(),
            view_changes_seen: None,
            whole_since: None,
        }
    }

    /// Call this after every event.
    pub(super) fn observe(&mut self, world: &World) {
        let is_for_good = self.whole_since.is_some_and(|since| world.now().since(since) >= self.stays);
        if is_for_good || self.view_changes_seen.replace(world.view_changes()) == Some(world.view_changes()) {
            return;
        }
        let is_whole = world.clusters().all(members_are_right)
            && self.all_have_caught_up(world)
            && world.imports_have_caught_up(&self.exported).is_ok();
        self.whole_since = is_whole.then(|| self.whole_since.unwrap_or_else(|| world.now()));
    }

    /// When the cluster became whole. `None` while it is not.
    pub(super) const fn whole_since(&self) -> Option<Time> {
        self.whole_since
    }

    fn all_have_caught_up(&mut self, world: &World) -> bool {
        if self.behind.is_empty() {
            return true;
        }
        let registered: Vec<_> = world.clusters().map(ClusterHosts::registered_records).collect();
        // Members with equal fingerprints list the same, so thousands of them cost one comparison.
        let mut caught_up = None;
        while let Some(&host) = self.behind.last() {
            if let Some(node) = world.node(host).filter(|node| caught_up != Some(node.digest())) {
                if !self.has_caught_up(node, &registered[world.layout().of(host)]) {
                    break;
                }
                caught_up = Some(node.digest());
            }
            self.behind.pop();
        }
        self.behind.is_empty()
    }

    /// `registered` has the instances that are registered now.
    fn has_caught_up(&self, node: &Process, registered: &BTreeSet<(Owner, Key)>) -> bool {
        let listed: InstanceVersions = instances(node.live_records()).collect();
        let mut due = self.published.iter().filter(|(instance, _)| registered.contains(instance));
        due.all(|(instance, version)| listed.get(instance) >= Some(version))
            && listed.keys().all(|instance| self.published.contains_key(instance) || registered.contains(instance))
    }
}

fn instances(records: impl IntoIterator<Item = check::ListedRecord>) -> impl Iterator<Item = ((Owner, Key), Version)> {
    records
        .into_iter()
        .filter(|(_, key, _)| check::is_instance(key))
        .map(|(owner, key, version)| ((owner, key), version))
}

fn members_are_right(cluster: ClusterHosts<'_>) -> bool {
    let mut fingerprints = cluster.running().map(|(_, node)| node.digest().reachable);
    let Some(first) = fingerprints.next() else { return true };
    fingerprints.all(|other| other == first) && first == cluster.true_members()
}
