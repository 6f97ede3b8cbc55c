//! The TCP check of an instance that has no other. It is added when the port first accepts a connection, so a service
//! on UDP, or one that nothing serves, never gets it. From then on it is saved and restored like any other check.

use std::sync::Arc;
use std::time::Duration;

use super::AgentWrites;
use crate::check_state::CheckState;
use crate::checks::{Check, CheckOutcome, Level};
use crate::definition::{Origin, ServiceDefinition};
use crate::registered_instance::CheckStates;
use tidings_core::records::{Endpoint, Instance, Key};

/// How often the default check looks at a port.
pub const DEFAULT_CHECK_EVERY: Duration = Duration::from_secs(1);

/// An instance that has the default check, or gets it once its port is open.
#[derive(Debug)]
pub struct WatchedPort {
    /// The instance.
    pub id: Key,
    /// Its address as it is stated.
    pub address: Endpoint,
    /// What the check has found.
    pub state: PortState,
}

/// What the default check knows of a port.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PortState {
    /// It has never accepted a connection.
    Unseen,
    /// It accepts connections.
    Open,
    /// It has failed.
    Closed,
    /// The next result decides: the check has none yet, has found a stall, or is damped.
    Unsettled,
}

/// The address is a part of the id, so that another address starts without the check.
fn default_check_id(instance: &Instance) -> Arc<str> {
    format!("port:{}:{}", instance.id, instance.address).into()
}

/// # The default check
impl AgentWrites {
    /// The instances whose ports the agent must watch.
    pub fn watched_ports(&self) -> Vec<WatchedPort> {
        let watched = self.table.instances().iter().filter(|(_, registration)| registration.has_default_check);
        let port = |(id, checks): (&Key, &CheckStates)| {
            let check = checks.values().find(|state| state.check.is_default);
            let address = self.own.get(id)?.stated().address.clone();
            Some(WatchedPort {
                id: id.clone(),
                address,
                state: check.map_or(PortState::Unseen, CheckState::port_state),
            })
        };
        watched.map(|(id, registration)| (id, &registration.checks)).filter_map(port).collect()
    }

    /// Takes what was found at the address of an instance. A warning stands for a program that has stalled.
    pub fn note_port(&mut self, port: &WatchedPort, outcome: CheckOutcome) {
        let found = self.registered(&port.id).filter(|(_, registration)| registration.has_default_check);
        let Some((own, registration)) = found.filter(|(own, _)| own.stated().address == port.address) else { return };
        let (instance, origin) = (Arc::clone(own.stated()), registration.origin);
        let id = default_check_id(&instance);
        if self.table.check(&id).is_none() {
            if outcome.level == Level::Critical {
                return;
            }
            let state = self.defined_check(self.default_check(&instance), origin, None);
            self.table.insert_check(Some(&port.id), state);
            self.note_new_level(&id);
        }
        self.apply_result(&id, None, outcome);
    }

    /// The default check with which a registration starts: that of the one before it, also across a restart.
    pub(super) fn lasting_default_check(
        &mut self,
        definition: &ServiceDefinition,
        earlier: &CheckStates,
    ) -> Option<CheckState> {
        let id = definition.wants_default_check().then(|| default_check_id(&definition.instance))?;
        let earlier = earlier.get(&id).cloned();
        let was_saved = definition.origin == Origin::Program && self.restoring.levels.contains_key(&id);
        if let Some(mut earlier) = earlier {
            earlier.origin = definition.origin;
            return Some(earlier);
        }
        was_saved.then(|| self.defined_check(self.default_check(&definition.instance), definition.origin, None))
    }

    /// Removes the default check of an instance whose address is about to change.
    pub(super) fn remove_default_check(&mut self, before: &Instance) {
        let id = default_check_id(before);
        if self.table.remove_check(&id).is_some() {
            self.saving.note_level(&id, self.now());
        }
    }

    fn default_check(&self, instance: &Instance) -> Check {
        let check = Check::tcp(instance.address.published_at(self.own.address()).to_string());
        let check = check.with_id(&default_check_id(instance)).with_name("default check");
        Check { is_default: true, finds_stalls: true, ..check.every(DEFAULT_CHECK_EVERY).with_initial(Level::Passing) }
    }
}
