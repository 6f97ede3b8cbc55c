//! Finds the instances of silent members whose address a reachable member of the same machine lists. Another process
//! has that port now, so a call would reach it in the name of the former one.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use super::owned::OwnedInstances;
use crate::membership::{Member, MemberState, NodeId};
use crate::records::{Endpoint, Key, PackedInstance};
use crate::sorted_map::{SortedMap, SortedSet};

/// The instances of one silent member by their addresses. `None` until a member beside it lists an instance.
type InstancesByAddress = Option<SortedMap<Endpoint, Vec<PackedInstance>>>;

#[derive(Default, Debug)]
pub(super) struct ReusedAddresses {
    /// The members that are not reachable, by their machines.
    silent: SortedMap<IpAddr, SortedMap<NodeId, InstancesByAddress>>,
    /// The machines on which a member has fallen silent or become reachable since the last comparison.
    unchecked: SortedSet<IpAddr>,
    /// The instances that have lost their addresses. That lasts until their member is reachable again.
    displaced: SortedMap<NodeId, SortedSet<Key>>,
}

impl ReusedAddresses {
    pub(super) fn is_displaced(&self, owner: NodeId, id: &Key) -> bool {
        self.displaced.get(&owner).is_some_and(|ids| ids.contains(id))
    }

    /// Follows a member that is new, has changed, or is gone.
    pub(super) fn note_member(&mut self, before: Option<&Member>, now: Option<&Member>) {
        let place = |member: &Member| (machine_of(member), is_silent(member));
        if before.map(place) == now.map(place) {
            return;
        }
        if let Some(before) = before.filter(|before| is_silent(before)) {
            self.displaced.remove(&before.peer.id);
            if let Some(members) = self.silent.get_mut(&machine_of(before)) {
                members.remove(&before.peer.id);
                if members.is_empty() {
                    self.silent.remove(&machine_of(before));
                }
            }
        }
        let Some(now) = now else { return };
        if is_silent(now) {
            self.silent.entry(machine_of(now)).or_default().insert(now.peer.id, None);
        }
        if self.silent.contains_key(&machine_of(now)) {
            self.unchecked.insert(machine_of(now));
        }
    }

    /// Follows an instance that `owner` lists. Returns the instances that lose their address by that.
    pub(super) fn note_instance(
        &mut self,
        owner: &Member,
        instance: &PackedInstance,
        all: &SortedMap<NodeId, OwnedInstances>,
    ) -> Vec<(NodeId, Key)> {
        let Some(silent) = self.silent.get_mut(&machine_of(owner)) else { return Vec::new() };
        if is_silent(owner) {
            silent.insert(owner.peer.id, None);
            self.unchecked.insert(machine_of(owner));
            return Vec::new();
        }
        let listed = instance.unpack();
        let mut newly_displaced = Vec::new();
        for (member, by_address) in silent.iter_mut() {
            let by_address = by_address.get_or_insert_with(|| instances_by_address(all.get(member)));
            let Some(there) = by_address.get_mut(&listed.address) else { continue };
            // A kept instance gets no calls beside a healthy one of its service, and two members may list one server.
            for former in
                there.extract_if(.., |former| !instance.is_serving() || former.service() != instance.service())
            {
                self.displaced.entry(*member).or_default().insert(former.id().clone());
                newly_displaced.push((*member, former.id().clone()));
            }
        }
        newly_displaced
    }

    /// Compares the instances of the machines whose members have changed. Returns those that lose their address.
    pub(super) fn compare(
        &mut self,
        members: &SortedMap<NodeId, Arc<Member>>,
        all: &SortedMap<NodeId, OwnedInstances>,
    ) -> Vec<(NodeId, Key)> {
        let machines = std::mem::take(&mut self.unchecked);
        let mut newly_displaced = Vec::new();
        if machines.is_empty() {
            return newly_displaced;
        }
        for member in members.values().filter(|member| !is_silent(member) && machines.contains(&machine_of(member))) {
            for entry in all.get(&member.peer.id).into_iter().flat_map(OwnedInstances::entries) {
                newly_displaced.extend(self.note_instance(member, &entry.instance, all));
            }
        }
        newly_displaced
    }
}

fn is_silent(member: &Member) -> bool {
    member.state != MemberState::Reachable
}

fn machine_of(member: &Member) -> IpAddr {
    let ip = member.peer.addr.ip().to_canonical();
    if ip.is_loopback() { Ipv4Addr::LOCALHOST.into() } else { ip }
}

fn instances_by_address(owned: Option<&OwnedInstances>) -> SortedMap<Endpoint, Vec<PackedInstance>> {
    let mut by_address = SortedMap::<_, Vec<_>>::new();
    for entry in owned.into_iter().flat_map(OwnedInstances::entries) {
        by_address.entry(entry.instance.unpack().address.clone()).or_default().push(entry.instance);
    }
    by_address
}
