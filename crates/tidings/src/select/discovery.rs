//! Sources of instances that a picker can read: gossip, a fixed list, or memory.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tidings_core::effect::{Event, GoneReason};
use tidings_core::membership::{Generation, Member, NodeId, Peer};
use tidings_core::records::{Instance, InstanceError, InstanceStatus, Key};
use tidings_core::view::{View, ViewReader};

/// A source of services. A program that accepts any `Discovery` can be tested without a network, and run without
/// gossip.
///
/// ```
/// use std::net::SocketAddr;
/// use tidings::Instance;
/// use tidings::select::Picker;
/// use tidings::select::discovery::{Discovery, InMemory};
///
/// fn payments(found: &impl Discovery) -> Picker {
///     Picker::new(found.reader(), "payments")
/// }
///
/// let found = InMemory::new();
/// let address: SocketAddr = "127.0.0.1:8080".parse()?;
/// let id = found.register(Instance::new("payments", address)?)?;
/// let payments = payments(&found);
/// assert_eq!(payments.pick()?.instance().id, id);
/// found.withdraw(&id);
/// assert!(payments.pick().is_err());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub trait Discovery {
    /// A reader of the known services. It sees every later change.
    fn reader(&self) -> ViewReader;
}

impl Discovery for crate::registry::Registry {
    fn reader(&self) -> ViewReader {
        Self::reader(self)
    }
}

impl Discovery for crate::store::saved_view::SavedView {
    fn reader(&self) -> ViewReader {
        Self::reader(self)
    }
}

/// A fixed list of instances, for example from a configuration file: serde can read an [`Instance`], which needs only
/// `service` and `address`.
///
/// ```
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use tidings::select::discovery::{Discovery, Static};
///
/// let text = r#"[{"service": "payments", "address": {"host": "10.0.0.7", "port": 8080}}]"#;
/// let list = Static::new(serde_json::from_str::<Vec<tidings::Instance>>(text)?)?;
/// assert_eq!(list.reader().lookup("payments")?.healthy().len(), 1);
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Static(InMemory);

impl Static {
    /// A source that has exactly these instances, for ever.
    ///
    /// # Errors
    /// See [`InstanceError`], for the first invalid instance.
    pub fn new(instances: impl IntoIterator<Item = Instance>) -> Result<Self, InstanceError> {
        InMemory::of(instances).map(Self)
    }
}

impl Discovery for Static {
    fn reader(&self) -> ViewReader {
        self.0.reader()
    }
}

/// Services that the program keeps in memory: for its tests, or as a fixed list where there is no gossip.
///
/// All instances belong to one member, which is named `local` and always reachable. The view is ready from the start.
/// Clones share the instances.
#[derive(Clone, Debug)]
pub struct InMemory {
    inside: Arc<Mutex<InMemoryState>>,
}

#[derive(Debug)]
struct InMemoryState {
    view: View,
    instances: BTreeMap<Key, Arc<Instance>>,
}

/// The id of the member that owns all instances in memory.
const LOCAL: NodeId = NodeId(0);

/// The name of the member that owns all instances in memory.
const NAME: &str = "local";

impl Default for InMemory {
    fn default() -> Self {
        Self::new()
    }
}

impl InMemory {
    /// Creates a source without instances.
    pub fn new() -> Self {
        let peer = Peer {
            id: LOCAL,
            addr: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
            generation: Generation::first(0),
            nonce: 0,
        };
        let mut member = Member::new(peer, NAME);
        member.software = Arc::from(env!("CARGO_PKG_VERSION"));
        let mut view = View::new();
        view.apply(&Event::MemberUp(Arc::new(member)));
        view.publish();
        view.set_ready();
        Self { inside: Arc::new(Mutex::new(InMemoryState { view, instances: BTreeMap::new() })) }
    }

    /// Creates a source with these instances, for example from a configuration file.
    ///
    /// # Errors
    /// See [`register`](Self::register), for the first invalid instance.
    pub fn of(instances: impl IntoIterator<Item = Instance>) -> Result<Self, InstanceError> {
        let memory = Self::new();
        instances.into_iter().try_for_each(|instance| memory.register(instance).map(drop))?;
        Ok(memory)
    }

    /// Registers an instance, and returns its id. An instance with the same id is replaced. An empty id becomes
    /// [`Instance::default_id`].
    ///
    /// # Errors
    /// See [`InstanceError`]; nothing is changed.
    pub fn register(&self, mut instance: Instance) -> Result<Key, InstanceError> {
        instance.check()?;
        if instance.id.is_member() {
            instance.id = Instance::default_id(&instance.service, NAME, instance.address.port);
        }
        let id = instance.id.clone();
        self.inside().add(Arc::new(instance));
        Ok(id)
    }

    /// Changes the status of an instance; `false` if no instance has this id.
    pub fn set_status(&self, id: &Key, status: InstanceStatus) -> bool {
        let mut inside = self.inside();
        let Some(instance) = inside.instances.get(id) else { return false };
        let instance = Instance::clone(instance).with_status(status);
        inside.add(Arc::new(instance));
        true
    }

    /// Withdraws an instance; `false` if no instance has this id.
    pub fn withdraw(&self, id: &Key) -> bool {
        let mut inside = self.inside();
        let Some(instance) = inside.instances.remove(id) else { return false };
        inside.view.apply(&Event::ServiceDown { owner: LOCAL, instance, reason: GoneReason::Withdrawn });
        inside.view.publish();
        true
    }

    fn inside(&self) -> MutexGuard<'_, InMemoryState> {
        // A panic can only leave a change unpublished, and the next change publishes it. So a poisoned lock can be
        // used.
        self.inside.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl InMemoryState {
    fn add(&mut self, instance: Arc<Instance>) {
        self.instances.insert(instance.id.clone(), Arc::clone(&instance));
        self.view.apply(&Event::ServiceUp { owner: LOCAL, instance });
        self.view.publish();
    }
}

impl Discovery for InMemory {
    fn reader(&self) -> ViewReader {
        self.inside().view.reader()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::fixture::web;
    use crate::select::{PickError, Picker};

    #[test]
    fn a_fixed_list_is_called_like_what_gossip_knows() {
        let list = InMemory::of([web(80), web(81), web(82)]).unwrap();
        let picker = Picker::new(list.reader(), "web");
        assert_eq!(picker.candidates().unwrap().len(), 3);
        let other = Picker::new(list.reader(), "api");
        assert_eq!(other.pick().unwrap_err(), PickError::UnknownService { name: "api".into() });
    }

    #[test]
    fn what_is_refused_changes_nothing() {
        let memory = InMemory::of([web(80)]).unwrap();
        let bad = web(80).with_weight(u32::MAX);
        assert!(memory.register(bad).is_err());
        let healthy = memory.reader().lookup("web").unwrap();
        assert_eq!(healthy.healthy()[0].instance.weight, 1);
        assert!(
            !memory.withdraw(&Key::from("nobody"))
                && !memory.set_status(&Key::from("nobody"), InstanceStatus::Critical)
        );
    }

    #[test]
    fn a_status_and_a_withdrawal_are_seen_at_once() {
        let memory = InMemory::new();
        let (first, second) = (memory.register(web(80)).unwrap(), memory.register(web(81)).unwrap());
        let picker = Picker::new(memory.reader(), "web");
        assert!(memory.set_status(&first, InstanceStatus::Draining));
        assert_eq!(picker.pick().unwrap().instance().id, second);
        assert!(memory.withdraw(&second));
        assert!(matches!(picker.pick().unwrap_err(), PickError::NoHealthy(_)));
        // An instance with the same id replaces the old one, even if it is of another service.
        let moved = Instance::new("api", SocketAddr::from(([127, 0, 0, 1], 80))).unwrap().with_id(first.as_str());
        memory.register(moved).unwrap();
        assert_eq!(picker.pick().unwrap_err(), PickError::UnknownService { name: "web".into() });
    }
}
