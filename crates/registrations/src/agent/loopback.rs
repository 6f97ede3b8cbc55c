//! Instances and loopback: the machine of one that is published there, and servers that listen only there.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::AgentWrites;
use super::registering::ReplicaCause;
use crate::rights::WriteRights;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Endpoint, Instance, InstanceStatus, Key};
use tidings_core::view::CallerMachine;

/// # Loopback
impl AgentWrites {
    /// The stated addresses that have one of these ports, each with the id of one of its instances.
    pub fn addresses_with_ports(&self, ports: &BTreeSet<u16>) -> BTreeMap<Endpoint, Key> {
        let all = self.ids().filter_map(|id| Some(self.own.get(id)?.stated()));
        all.filter(|one| ports.contains(&one.address.port))
            .map(|one| (one.address.clone(), one.id.clone()))
            .collect_tree()
    }

    /// Makes the instances at these stated addresses critical, whatever their checks say, and no longer any others.
    /// Each address has its reason.
    pub fn set_refusing_addresses(&mut self, refusing: BTreeMap<Endpoint, Arc<str>>) {
        let before = std::mem::replace(&mut self.refusing, refusing);
        if before.keys().eq(self.refusing.keys()) {
            return;
        }
        let has_changed = |address| before.contains_key(address) != self.refusing.contains_key(address);
        let changed = self.ids().filter(|id| self.own.get(id).is_some_and(|own| has_changed(&own.stated().address)));
        for id in changed.cloned().collect::<Vec<_>>() {
            self.note_revision(Some(&id));
            self.update_health(Some(&id));
        }
    }

    /// Why the address of an instance refuses connections, if no check says so.
    pub fn refusal_at(&self, id: &Key) -> Option<String> {
        let own = self.own.get(id)?;
        let address = &own.stated().address;
        if own.health.checks != Some(InstanceStatus::Starting) {
            return self.refusing.get(address).map(ToString::to_string);
        }
        Some(format!(
            "nothing listens at {}: start its program, or for a placeholder or a forwarded UDP port, register it with \
             check=none or start the agent with --default-check false",
            address.published_at(self.own.address())
        ))
    }

    /// An instance on loopback belongs to the machine of its client, which need not be that of the agent.
    pub(super) fn note_machine(&self, instance: &mut Instance, cause: ReplicaCause, rights: &WriteRights) {
        let earlier = instance.meta.remove(Instance::MACHINE);
        let machine = match rights.client {
            // An instance behind a bridge names its machine, and a stand-in keeps that mark.
            _ if !instance.address.host.is_loopback() => earlier.filter(|_| cause == ReplicaCause::StandIn),
            _ if cause == ReplicaCause::StandIn => {
                earlier.or_else(|| (!self.own.address().is_loopback()).then(Arc::default))
            }
            Some(CallerMachine::Other(Some(address))) => Some(address.to_string().into()),
            Some(_) => None,
            None => earlier,
        };
        instance.meta.extend(machine.map(|machine| (Instance::MACHINE.into(), machine)));
    }
}
