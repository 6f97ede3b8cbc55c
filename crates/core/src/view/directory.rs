//! The service directory of a view: finds the latest snapshot of a service by its name, without a lock.

use std::any::Any;
use std::fmt::Debug;
use std::hash::BuildHasher;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::atomic::{AtomicU64, Ordering, fence};
use std::sync::{Arc, OnceLock};

use arc_swap::{ArcSwap, Guard};

use super::snapshot::Service;
use crate::name_hash::NameHash;
use crate::sorted_map::SortedMap;

/// The number of shards of the directory; a power of two. When a service is added or removed, only its shard is copied.
const SHARDS: usize = 64;

fn shard_index(hash: NameHash, name: &str) -> usize {
    // Uses bits from the middle of the hash, because the map inside the shard uses the lowest and the highest ones.
    (hash.hash_one(name) >> 32) as usize % SHARDS
}

/// Some of the services, by name.
#[expect(clippy::disallowed_types, reason = "a lookup is one hash, and listing sorts: nothing depends on its order")]
pub(super) type DirectoryShard = std::collections::HashMap<Arc<str>, Arc<ServiceSlot>, NameHash>;

/// Holds the latest snapshot of one service.
#[derive(Debug)]
pub struct ServiceSlot {
    service: ArcSwap<Service>,
    /// Incremented after each snapshot. Caches compare it to see whether they are current.
    version: AtomicU64,
    listener: OnceLock<Box<dyn SlotListener>>,
}

/// Is told of each new snapshot in a [`ServiceSlot`]. The core wakes no tasks itself, because that needs a lock.
pub trait SlotListener: Any + Debug + Send + Sync + UnwindSafe + RefUnwindSafe {
    /// Runs on the thread that writes the view, so it must be quick.
    fn on_snapshot(&self);
}

impl ServiceSlot {
    pub(super) fn new(service: &Arc<Service>) -> Self {
        Self { service: ArcSwap::new(Arc::clone(service)), version: AtomicU64::new(0), listener: OnceLock::new() }
    }

    pub(super) fn store(&self, service: Arc<Service>) {
        self.service.store(service);
        self.version.fetch_add(1, Ordering::Release);
        fence(Ordering::SeqCst);
        if let Some(listener) = self.listener.get() {
            listener.on_snapshot();
        }
    }

    /// The slot's only listener, which the first call creates; `None` if it has another type.
    pub fn listener<L: SlotListener + Default>(&self) -> Option<&L> {
        let listener: &dyn Any = &**self.listener.get_or_init(|| Box::new(L::default()));
        // With the fence in `store`: either the writer sees the listener, or the caller sees the new version.
        fence(Ordering::SeqCst);
        listener.downcast_ref()
    }

    /// The latest published version of the service.
    pub fn load(&self) -> Guard<Arc<Service>> {
        self.service.load()
    }

    /// The number of snapshots so far. Read it before the snapshot: then the snapshot is at least as new as this
    /// number.
    pub fn version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }
}

/// The services of a view, by name.
#[derive(Debug)]
pub(super) struct ServiceDirectory {
    hash: NameHash,
    shards: [ArcSwap<DirectoryShard>; SHARDS],
}

impl ServiceDirectory {
    pub(super) fn new() -> Self {
        let hash = NameHash::default();
        Self { hash, shards: std::array::from_fn(|_| ArcSwap::from_pointee(DirectoryShard::with_hasher(hash))) }
    }

    /// The shard that contains the service, if it is known.
    pub(super) fn shard(&self, name: &str) -> Guard<Arc<DirectoryShard>> {
        self.shards[shard_index(self.hash, name)].load()
    }

    /// All shards, in a fixed order.
    pub(super) fn shards(&self) -> impl Iterator<Item = Guard<Arc<DirectoryShard>>> {
        self.shards.iter().map(ArcSwap::load)
    }

    /// The edited copy of the shard that `name` belongs to. The copy is made if `edited` does not contain it yet.
    pub(super) fn edit<'e>(&self, edited: &'e mut EditedShards, name: &str) -> &'e mut DirectoryShard {
        let shard = shard_index(self.hash, name);
        edited.0.entry(shard).or_insert_with(|| self.shards[shard].load().as_ref().clone())
    }

    /// Replaces shards by their edited copies.
    pub(super) fn store(&self, edited: EditedShards) {
        for (shard, directory) in edited.0 {
            self.shards[shard].store(Arc::new(directory));
        }
    }
}

/// Copies of the shards that one publication changes, by their index. Readers do not see them yet.
#[derive(Default, Debug)]
pub(super) struct EditedShards(SortedMap<usize, DirectoryShard>);
