//! Keeps what an interface has made of each instance, such as its text or its hash, until the instance changes. So an
//! answer about a large service encodes only the instances that have changed since the last one.

use std::collections::BTreeMap;
use std::hash::{BuildHasherDefault, Hasher};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use super::listing::ListedInstance;
use tidings_core::membership::Member;
use tidings_core::records::Instance;
use tidings_core::view::Service;

/// The most bytes that one memo keeps. Beyond them it forgets all other services than the one that is asked for, and of
/// that one it keeps what fits.
const MEMO_BYTES_MAX: usize = 32 << 20;

/// What an entry or a service takes beside its value. An entry keeps the allocation of its instance.
const OVERHEAD_BYTES: usize = 128 + size_of::<Instance>();

/// A value that is cheap to clone.
pub trait MemoValue: Clone {
    /// The bytes that it has on the heap.
    fn heap_bytes(&self) -> usize;
}

impl MemoValue for u64 {
    fn heap_bytes(&self) -> usize {
        0
    }
}

impl MemoValue for Arc<[u8]> {
    fn heap_bytes(&self) -> usize {
        self.len()
    }
}

/// One kind of value for the instances of services that were asked for more than once.
pub struct InstanceMemo<T> {
    /// Values are made under the lock of their service alone.
    services: Mutex<BTreeMap<Arc<str>, SharedMemo<T>>>,
    bytes: AtomicUsize,
    bytes_max: usize,
}

impl<T> Default for InstanceMemo<T> {
    fn default() -> Self {
        Self { services: Mutex::default(), bytes: AtomicUsize::new(0), bytes_max: MEMO_BYTES_MAX }
    }
}

type SharedMemo<T> = Arc<Mutex<ServiceMemo<T>>>;

struct ServiceMemo<T> {
    /// By the address of the instance.
    #[expect(clippy::disallowed_types, reason = "it is never listed")]
    entries: std::collections::HashMap<usize, MemoEntry<T>, BuildHasherDefault<AddressHasher>>,
    bytes: usize,
    /// How many entries were added since those of replaced instances were last removed.
    added: usize,
}

struct MemoEntry<T> {
    /// While these exist, no other instance or member gets their addresses.
    instance: Weak<Instance>,
    member: Weak<Member>,
    facts: ListingFacts,
    value: T,
}

/// All that a value may depend on beside its instance and its member.
#[derive(Clone, Copy, PartialEq, Eq)]
struct ListingFacts {
    is_present: bool,
    is_kept: bool,
    gets_calls: bool,
    context: u64,
}

impl<T: MemoValue> InstanceMemo<T> {
    /// The values of these instances of a service. `make` must always be the same function. `context` is a hash of what
    /// it reads beside the listed instance.
    pub fn values<'s>(
        &self,
        service: &Service,
        instances: impl Iterator<Item = ListedInstance<'s>>,
        context: impl Fn(ListedInstance<'s>) -> u64,
        make: impl Fn(ListedInstance<'s>) -> T,
    ) -> Vec<T> {
        let Some(shared) = self.of_service(service.name()) else { return instances.map(make).collect() };
        let mut memo = lock(&shared);
        let bytes_before = memo.bytes;
        let mut values = Vec::with_capacity(service.len());
        values.extend(instances.map(|listed| memo.value(listed, &context, &make, self.bytes_max)));
        memo.remove_replaced_if_due();
        let grown = memo.bytes.wrapping_sub(bytes_before);
        self.add_bytes(grown, service.name(), memo.bytes);
        values
    }

    /// `None` at the first use, so that a client that reads each service once leaves nothing behind.
    fn of_service(&self, name: &Arc<str>) -> Option<SharedMemo<T>> {
        let mut services = lock(&self.services);
        if let Some(known) = services.get(name) {
            return Some(Arc::clone(known));
        }
        let empty = ServiceMemo { entries: Default::default(), bytes: 0, added: 0 };
        services.insert(Arc::clone(name), Arc::new(Mutex::new(empty)));
        drop(services);
        self.add_bytes(OVERHEAD_BYTES, name, 0);
        None
    }

    /// `grown` wraps around if the service has shrunk. It has `own_bytes` now.
    fn add_bytes(&self, grown: usize, name: &Arc<str>, own_bytes: usize) {
        if self.bytes.fetch_add(grown, Ordering::Relaxed).wrapping_add(grown) > self.bytes_max {
            lock(&self.services).retain(|other, _| other == name);
            self.bytes.store(own_bytes, Ordering::Relaxed);
        }
    }
}

impl<T: MemoValue> ServiceMemo<T> {
    fn value<'s>(
        &mut self,
        listed: ListedInstance<'s>,
        context: impl Fn(ListedInstance<'s>) -> u64,
        make: impl Fn(ListedInstance<'s>) -> T,
        bytes_max: usize,
    ) -> T {
        let (key, gets_calls) = (Arc::as_ptr(&listed.instance).addr(), listed.gets_calls);
        let facts = ListingFacts {
            is_present: listed.is_present,
            is_kept: listed.is_kept(),
            gets_calls,
            context: context(listed),
        };
        let is_current =
            |entry: &&MemoEntry<T>| entry.facts == facts && entry.member.as_ptr() == Arc::as_ptr(&listed.member);
        if let Some(entry) = self.entries.get(&key).filter(is_current) {
            return entry.value.clone();
        }
        self.bytes -= self.entries.remove(&key).as_ref().map_or(0, MemoEntry::bytes);
        let (instance, member) = (Arc::downgrade(&listed.instance), Arc::downgrade(&listed.member));
        let entry = MemoEntry { instance, member, facts, value: make(listed) };
        let value = entry.value.clone();
        self.added += 1;
        // The context may have changed while the value was made.
        if self.bytes + entry.bytes() <= bytes_max && context(listed) == facts.context {
            self.bytes += entry.bytes();
            self.entries.insert(key, entry);
        }
        value
    }

    /// At most an eighth of the entries is outdated, and each change pays for eight steps of the search.
    fn remove_replaced_if_due(&mut self) {
        if self.added > self.entries.len() / 8 {
            self.entries.retain(|_, entry| entry.instance.strong_count() > 0);
            (self.bytes, self.added) = (self.entries.values().map(MemoEntry::bytes).sum(), 0);
        }
    }
}

impl<T: MemoValue> MemoEntry<T> {
    fn bytes(&self) -> usize {
        OVERHEAD_BYTES + self.value.heap_bytes()
    }
}

/// No client can choose an address, so one multiplication is enough.
#[derive(Default)]
struct AddressHasher(u64);

impl Hasher for AddressHasher {
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_usize(usize::from(*byte)));
    }

    fn write_usize(&mut self, address: usize) {
        self.0 = (self.0 ^ address as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(26);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// A panic of another thread leaves no half-made entry, so a poisoned lock is used as it is.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A value as JSON.
pub fn json_text(value: &impl serde::Serialize) -> Arc<[u8]> {
    serde_json::to_vec(value).expect("keys are text, and nothing in an answer can fail to serialize").into()
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::net::SocketAddr;

    use super::*;
    use crate::catalog::listing::listed;
    use tidings_core::effect::Event;
    use tidings_core::membership::{Generation, MemberState, NodeId, Peer};
    use tidings_core::view::View;

    fn member(id: u64, state: MemberState) -> Arc<Member> {
        let peer = Peer { id: NodeId(id), addr: ([10, 0, 0, 1], 1).into(), generation: Generation::first(1), nonce: 1 };
        Arc::new(Member::new(peer, format!("m{id}")).with_state(state))
    }

    fn register(view: &mut View, service: &str, number: u16, weight: u32) {
        let instance = Instance::new(service, SocketAddr::from(([10, 0, 0, 1], 1 + number))).unwrap();
        let instance = Arc::new(instance.with_id(&format!("{service}-{number}")).with_weight(weight));
        view.apply(&Event::ServiceUp { owner: NodeId(u64::from(number % 10)), instance });
    }

    /// Ten members share the instances of each service.
    fn view(services: &[&str], instances: u16) -> View {
        let mut view = View::new();
        (0..10).for_each(|id| view.apply(&Event::MemberUp(member(id, MemberState::Reachable))));
        for service in services {
            (0..instances).for_each(|number| register(&mut view, service, number, 1));
        }
        view
    }

    /// How many values an answer has made. They must be those of the present instances.
    fn made(memo: &InstanceMemo<Arc<[u8]>>, view: &mut View, service: &str, context: u64) -> usize {
        view.publish();
        let (service, made) = (view.reader().service(service).unwrap(), Cell::new(0));
        let text = |one: ListedInstance<'_>| json_text(&(&one.instance, one.member.state, one.gets_calls, context));
        let counted = |one| {
            made.set(made.get() + 1);
            text(one)
        };
        let values = memo.values(&service, listed(&service), |_| context, counted);
        assert_eq!(values, listed(&service).map(text).collect::<Vec<_>>());
        made.get()
    }

    #[test]
    fn only_what_has_changed_is_made_again() {
        let (memo, mut view) = (InstanceMemo::default(), view(&["web"], 200));
        assert_eq!([(); 3].map(|()| made(&memo, &mut view, "web", 0)), [200, 200, 0]);
        let bytes = memo.bytes.load(Ordering::Relaxed);
        for weight in 2..100 {
            register(&mut view, "web", 7, weight);
            assert_eq!(made(&memo, &mut view, "web", 0), 1);
        }
        assert!(memo.bytes.load(Ordering::Relaxed) < bytes * 5 / 4);
        view.apply(&Event::MemberChanged(member(3, MemberState::Unreachable)));
        assert_eq!([made(&memo, &mut view, "web", 0), made(&memo, &mut view, "web", 1)], [20, 200]);
    }

    #[test]
    fn a_full_memo_keeps_what_fits_of_the_last_service() {
        let (memo, mut view) = (InstanceMemo { bytes_max: 20_000, ..InstanceMemo::default() }, view(&["a", "b"], 100));
        for service in ["a", "b", "a"] {
            let [.., last] = [(); 3].map(|()| made(&memo, &mut view, service, 0));
            assert!(
                (1..100).contains(&last) && memo.bytes.load(Ordering::Relaxed) <= 20_000 + OVERHEAD_BYTES,
                "{last}"
            );
        }
    }
}
