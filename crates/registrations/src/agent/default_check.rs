//! The TCP check of an instance that has no other. It is added when the port first accepts a connection, and is then
//! saved and restored like any other check. Until then, the instance is starting while nothing listens at its port.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use super::AgentWrites;
use crate::check_state::CheckState;
use crate::checks::{Check, CheckOutcome, Level};
use crate::definition::{Origin, ServiceDefinition};
use crate::registered_instance::{CheckStates, RegisteredInstance};
use tidings_core::records::{Endpoint, Instance, InstanceStatus, Key};

/// How often the default check looks at a port.
pub const DEFAULT_CHECK_EVERY: Duration = Duration::from_secs(1);

/// What the agent knows of the listeners of its machine.
pub trait LocalPorts: Debug + Send + Sync {
    /// Whether this stated address is one of the machine, and has no listener for TCP or UDP.
    fn is_closed(&self, stated: &Endpoint) -> bool;
}

#[derive(Default, Debug)]
pub(super) struct DefaultChecks {
    is_off: bool,
    /// Without these, an instance passes until its port has been open.
    ports: Option<Arc<dyn LocalPorts>>,
}

impl DefaultChecks {
    /// Whether a saved check is run again.
    pub(super) const fn restores(&self, check: &Check) -> bool {
        !(self.is_off && check.is_default)
    }

    /// Whether the port of an instance is closed, and has never been open.
    pub(super) fn awaits_port(&self, stated: &Instance, registration: &RegisteredInstance) -> bool {
        self.applies_to(registration)
            && default_check_of(&registration.checks).is_none()
            && self.ports.as_ref().is_some_and(|ports| ports.is_closed(&stated.address))
    }

    const fn applies_to(&self, registration: &RegisteredInstance) -> bool {
        registration.has_default_check && !self.is_off
    }
}

fn default_check_of(checks: &CheckStates) -> Option<&CheckState> {
    checks.values().find(|state| state.check.is_default)
}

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
    /// Gives no instance the default check. Call it before the saved ones are restored.
    pub const fn turn_off_default_checks(&mut self) {
        self.default_checks.is_off = true;
    }

    /// The instances whose ports the agent must watch.
    pub fn watched_ports(&self) -> Vec<WatchedPort> {
        let watched = self.table.instances().iter().filter(|(_, one)| self.default_checks.applies_to(one));
        let port = |(id, registration): (&Key, &RegisteredInstance)| {
            let address = self.own.get(id)?.stated().address.clone();
            let state = default_check_of(&registration.checks).map_or(PortState::Unseen, CheckState::port_state);
            Some(WatchedPort { id: id.clone(), address, state })
        };
        watched.filter_map(port).collect()
    }

    /// Takes a new list of listeners, which decides for the instances whose port has never been open.
    pub fn set_local_ports(&mut self, ports: Arc<dyn LocalPorts>) {
        self.default_checks.ports = Some(ports);
        let has_changed = |(id, registration): &(&Key, &RegisteredInstance)| {
            let own = self.own.get(id).filter(|own| own.health.checks != Some(InstanceStatus::Critical));
            own.is_some_and(|own| {
                let was_awaiting = own.health.checks == Some(InstanceStatus::Starting);
                was_awaiting != self.default_checks.awaits_port(own.stated(), registration)
            })
        };
        let changed: Vec<Key> = self.table.instances().iter().filter(has_changed).map(|(id, _)| id.clone()).collect();
        for id in changed {
            self.note_revision(Some(&id));
            self.update_health(Some(&id));
        }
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
        let is_wanted = definition.wants_default_check() && !self.default_checks.is_off;
        let id = is_wanted.then(|| default_check_id(&definition.instance))?;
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
