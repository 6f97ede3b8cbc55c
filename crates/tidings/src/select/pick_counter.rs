//! What a picker remembers of the instances, and how often it picked each one. The metrics of the view include these
//! counts, even after the picker is gone.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, TryLockError, Weak};

use super::balance::Balancer;
use super::candidate::{CallStats, InstanceRef};
use super::clock::Clock;
use super::comparison::{Link, tallies};
use super::eject::Ejector;
use tidings_core::membership::NodeId;
use tidings_core::records::{Instance, Key};
use tidings_core::view::{Chooser, RecentCalls, SelectionCounts};

/// Maximum number of removed instances for which a picker keeps separate pick counts. The picks of all further ones are
/// added up under an empty id.
const GONE_MAX: usize = 1_024;

/// All known instances, healthy or not. An instance is removed when it is gone.
pub(super) type KnownInstances = BTreeMap<InstanceRef, KnownInstance>;

#[derive(Clone, Debug)]
pub(super) struct KnownInstance {
    pub(super) call_stats: Arc<CallStats>,
    pub(super) instance: Arc<Instance>,
    pub(super) is_healthy: bool,
}

/// The known instances of a service, and how often each removed one was picked.
#[derive(Default, Debug)]
pub(super) struct PickedInstances {
    pub(super) known: KnownInstances,
    gone: BTreeMap<(Key, Arc<str>), u64>,
}

impl PickedInstances {
    /// Keeps the pick counts of instances that are gone now.
    pub(super) fn keep_counts(&mut self, gone: KnownInstances) {
        for (place, memory) in gone {
            let picked = memory.call_stats.picked();
            let name = (place.id, Arc::clone(&memory.call_stats.member));
            let has_room = self.gone.len() < GONE_MAX || self.gone.contains_key(&name);
            if picked > 0 {
                *self.gone.entry(if has_room { name } else { (Key::member(), Arc::default()) }).or_default() += picked;
            }
        }
    }
}

/// The known instances and the pick counts of one picker. Readers of the view add the counts up for the metrics.
#[derive(Debug)]
pub(super) struct PickCounter {
    service: Arc<str>,
    algorithm: OnceLock<Arc<str>>,
    clock: Clock,
    /// It knows when an instance keeps failing.
    ejector: Mutex<Weak<Ejector>>,
    pub(super) instances: Mutex<PickedInstances>,
}

impl PickCounter {
    pub(super) fn new(service: &Arc<str>, clock: Clock) -> Arc<Self> {
        let (service, algorithm) = (Arc::clone(service), OnceLock::new());
        Arc::new(Self { service, algorithm, clock, ejector: Mutex::default(), instances: Mutex::default() })
    }

    pub(super) fn set_ejector(&self, ejector: &Arc<Ejector>) {
        *self.ejector.lock().unwrap_or_else(PoisonError::into_inner) = Arc::downgrade(ejector);
    }

    /// `None` while another thread changes the known instances.
    fn try_lock_instances(&self) -> Option<MutexGuard<'_, PickedInstances>> {
        match self.instances.try_lock() {
            Ok(instances) => Some(instances),
            Err(TryLockError::Poisoned(poisoned)) => Some(poisoned.into_inner()),
            Err(TryLockError::WouldBlock) => None,
        }
    }

    /// Stores the name of the balancer. Returns `true` the first time.
    pub(super) fn set_algorithm(&self, balancer: &dyn Balancer) -> bool {
        self.algorithm.get().is_none() && self.algorithm.set(algorithm(balancer)).is_ok()
    }

    /// Locks the known instances. If a thread panicked, a part of them may be missing, and the next change completes
    /// them.
    fn lock_instances(&self) -> MutexGuard<'_, PickedInstances> {
        self.instances.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Chooser for PickCounter {
    fn add_to(&self, selections: &mut SelectionCounts) {
        let Some(algorithm) = self.algorithm.get() else { return };
        let book = self.lock_instances();
        let known =
            book.known.iter().map(|(place, one)| ((&place.id, &one.call_stats.member), one.call_stats.picked()));
        let gone = book.gone.iter().map(|((id, member), picked)| ((id, member), *picked));
        for ((id, member), picked) in known.chain(gone).filter(|(_, picked)| *picked > 0) {
            let key = (Arc::clone(&self.service), Arc::clone(algorithm), id.clone(), Arc::clone(member));
            *selections.entry(key).or_default() += picked;
        }
    }

    fn with_open_calls(&self, owner: NodeId) -> Option<Vec<Key>> {
        let instances = self.try_lock_instances()?;
        let first = InstanceRef { owner, epoch: 0, id: Key::member() };
        let of_owner = instances.known.range(first..).take_while(|(instance, _)| instance.owner == owner);
        let open = of_owner.filter(|(_, known)| known.call_stats.pending() > 0);
        Some(open.map(|(instance, _)| instance.id.clone()).collect())
    }

    fn add_recent_calls(&self, service: Option<&str>, all: &mut RecentCalls) -> bool {
        let ejector = self.ejector.lock().unwrap_or_else(PoisonError::into_inner).upgrade();
        let Some(ejector) = ejector.filter(|_| service.is_none_or(|name| *name == *self.service)) else { return true };
        let (Some(instances), now) = (self.try_lock_instances(), self.clock.now()) else { return false };
        let called = instances.known.iter().filter(|(_, one)| one.call_stats.picked() > 0);
        let (places, links): (Vec<_>, Vec<_>) = called
            .map(|(place, one)| (place, Link::new(&one.call_stats, ejector.is_avoided(&one.call_stats, now), now)))
            .unzip();
        for (place, tally) in places.into_iter().zip(tallies(&links, now)) {
            if tally.calls > 0 || tally.is_ejected {
                all.entry((Arc::clone(&self.service), place.owner, place.id.clone())).or_default().add(tally);
            }
        }
        true
    }

    fn has_open_calls(&self) -> bool {
        self.lock_instances().known.values().any(|known| known.call_stats.pending() > 0)
    }
}

/// The name of a balancer for a metric's label, from the name of its type: `round_robin` for `RoundRobin`.
fn algorithm(balancer: &dyn Balancer) -> Arc<str> {
    let mut name = Name(String::new());
    // `Name` returns an error after the first word, which ends the output early. So the large table of a balancer is
    // not written.
    let _ = write!(name, "{balancer:?}");
    Arc::from(name.0)
}

/// Keeps the first word that is written to it, in snake case.
struct Name(String);

impl fmt::Write for Name {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for c in text.chars() {
            if !c.is_ascii_alphanumeric() {
                return Err(fmt::Error);
            }
            if c.is_ascii_uppercase() && !self.0.is_empty() {
                self.0.push('_');
            }
            self.0.push(c.to_ascii_lowercase());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::select::Picker;
    use crate::select::balance::{Ewma, LeastPending, Maglev, RoundRobin, SmoothWeighted};
    use crate::select::discovery::{Discovery as _, InMemory};

    fn web(port: u16) -> Instance {
        let addr = std::net::SocketAddr::from(([127, 0, 0, 1], port));
        Instance::new("web", addr).unwrap().with_id(&format!("web-{port}"))
    }

    fn told(memory: &InMemory) -> Vec<(String, String, u64)> {
        let all = memory.reader().selections();
        all.into_iter().map(|((_, how, id, _), count)| (how.to_string(), id.to_string(), count)).collect()
    }

    #[test]
    fn an_algorithm_is_called_after_its_balancer() {
        let balancers: [(Box<dyn Balancer>, &str); 5] = [
            (Box::new(Ewma::default()), "ewma"),
            (Box::new(RoundRobin::default()), "round_robin"),
            (Box::new(LeastPending), "least_pending"),
            (Box::new(SmoothWeighted::default()), "smooth_weighted"),
            (Box::new(Maglev::default()), "maglev"),
        ];
        for (balancer, name) in balancers {
            assert_eq!(&*algorithm(&*balancer), name);
        }
    }

    /// The counts must never decrease. A monitoring system would take a decrease for a restart, and count the picks
    /// twice.
    #[test]
    fn choices_stay_counted_when_the_instance_and_the_picker_are_gone() {
        let memory = InMemory::of([web(80), web(81)]).unwrap();
        let picker = Picker::new(memory.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
        let pick = || drop(picker.pick().unwrap());
        (0..4).for_each(|_| pick());
        let row = |id: &str, count| ("round_robin".to_owned(), id.to_owned(), count);
        assert_eq!(told(&memory), [row("web-80", 2), row("web-81", 2)]);
        memory.withdraw(&Key::from("web-80"));
        pick();
        assert_eq!(told(&memory), [row("web-80", 2), row("web-81", 3)]);
        let other = Picker::new(memory.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
        drop(other.pick().unwrap());
        drop(picker);
        assert_eq!(told(&memory), [row("web-80", 2), row("web-81", 4)]);
        memory.withdraw(&Key::from("web-81"));
        assert!(other.pick().is_err());
        drop(other);
        assert_eq!(told(&memory), [row("web-80", 2), row("web-81", 4)]);
    }

    #[test]
    fn of_instances_that_are_gone_a_bounded_number_is_counted_by_name() {
        let memory = InMemory::new();
        let picker = Picker::new(memory.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
        for port in 1..=GONE_MAX as u16 + 5 {
            let id = memory.register(web(port)).unwrap();
            drop(picker.pick().unwrap());
            memory.withdraw(&id);
        }
        assert!(picker.pick().is_err());
        let told = told(&memory);
        assert_eq!(
            (told.len(), told.iter().map(|(.., count)| count).sum::<u64>()),
            (GONE_MAX + 1, GONE_MAX as u64 + 5)
        );
    }
}
