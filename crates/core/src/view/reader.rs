//! Readers of a view: they look services up without a lock and without waiting.

use std::borrow::Cow;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::{ArcSwap, ArcSwapOption, Guard};

use super::call_results::{CallCounters, RecentCalls};
use super::directory::{DirectoryShard, ServiceDirectory, ServiceSlot};
use super::failover::FailoverDirectory;
use super::selections::{Chooser, Choosers, SelectionCounts};
use super::snapshot::Service;
use super::status::{JOINING, STOPPED, Status, StatusCell, StopReason};
use crate::effect::Partition;
use crate::membership::{Member, NodeId};
use crate::records::{Instance, Key, PackedInstance};
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::SortedMap;
use crate::sources::SourceStatus;
use crate::view::scope::{LookupRegion, LookupScope};
use crate::view::sorted::Sorted;

/// Every known member, sorted by name, then by id.
pub type Members = Sorted<Arc<Member>>;

/// Why a lookup found no instance that should get traffic.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LookupError {
    /// No instance of the service is known, healthy or not.
    #[error("no service {name:?} is known")]
    UnknownService {
        /// The service's name.
        name: String,
    },
    /// Instances are known, but none in the scope of this lookup.
    #[error(
        "all {known} known instances of {name:?} are in another namespace or group: use Registry::scoped to find them"
    )]
    OtherScope {
        /// The service's name.
        name: String,
        /// How many instances are known.
        known: usize,
    },
    /// Instances are known, but none should get traffic.
    #[error("none of the {known} known instances of {name:?} is healthy")]
    NoHealthy {
        /// The service's name.
        name: String,
        /// How many instances are known.
        known: usize,
    },
    /// The member has not joined yet, and knows no healthy instance so far. Or it knows nothing of the wanted region.
    #[error("the view is not ready: the member has not joined yet, or does not know the region")]
    NotReady,
    /// No join target has answered since the start, and the member has no healthy instance of the service itself.
    #[error("the member is alone: no join target has answered yet")]
    Alone,
    /// The member reaches no other member, so it is probably cut off itself. It knows no healthy instance any more.
    #[error("the member is isolated: it reaches no other member")]
    Isolated,
    /// The member stopped.
    #[error(transparent)]
    Stopped(StopReason),
}

crate::debug_as_message!(LookupError);

/// What the writer of a view shares with its readers.
#[derive(Debug)]
pub(super) struct SharedView {
    pub(super) status: StatusCell,
    pub(super) partition: ArcSwapOption<Partition>,
    pub(super) directory: ServiceDirectory,
    pub(super) members: ArcSwap<Members>,
    /// The views of other regions. Only their directories are used.
    pub(super) regions: ArcSwap<SortedMap<Arc<str>, Arc<Self>>>,
    pub(super) failover: OnceLock<FailoverDirectory>,
    pub(super) sources: ArcSwap<Vec<SourceStatus>>,
    pub(super) datacenters: ArcSwap<Vec<Arc<str>>>,
    /// Incremented after each publication. Caches of the whole view compare it to see whether they are current.
    pub(super) published: AtomicU64,
    choosers: Choosers,
    call_counters: CallCounters,
    pub(super) doubt_handler: DoubtHandler,
}

impl SharedView {
    pub(super) fn new() -> Self {
        Self {
            status: StatusCell::default(),
            partition: ArcSwapOption::empty(),
            directory: ServiceDirectory::new(),
            members: ArcSwap::default(),
            regions: ArcSwap::default(),
            failover: OnceLock::new(),
            sources: ArcSwap::default(),
            datacenters: ArcSwap::default(),
            published: AtomicU64::new(0),
            choosers: Choosers::default(),
            call_counters: CallCounters::default(),
            doubt_handler: DoubtHandler::default(),
        }
    }
}

/// What happens when a program doubts that a member is alive; see [`ViewControl::doubt`].
#[derive(Default)]
pub(super) struct DoubtHandler(pub(super) OnceLock<Box<dyn Fn(NodeId) + Send + Sync>>);

impl fmt::Debug for DoubtHandler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DoubtHandler").finish_non_exhaustive()
    }
}

/// Reads a view. Clones are cheap and read the same view. A reader still works after the member has stopped, but its
/// lookups then fail.
///
/// Lookups cover the instances that name no namespace and no group, unless the reader is [`scoped`](Self::scoped).
// `shared` comes first, so that it lies in the cache line that each pick reads.
#[derive(Clone, Debug)]
#[repr(C)]
pub struct ViewReader {
    shared: Arc<SharedView>,
    scope: LookupScope,
}

impl ViewReader {
    pub(super) const fn new(shared: Arc<SharedView>) -> Self {
        Self { shared, scope: LookupScope::new() }
    }

    /// A reader of the same view whose lookups cover the instances in this scope.
    ///
    /// Lookups in a scope with exactly one `*`, such as all groups of one namespace, allocate memory; all others do
    /// not.
    #[must_use]
    pub fn scoped(&self, scope: LookupScope) -> Self {
        Self { shared: Arc::clone(&self.shared), scope }
    }

    /// The scope of this reader's lookups.
    #[doc(hidden)]
    pub fn scope(&self) -> &LookupScope {
        &self.scope
    }

    /// Returns the service if it has at least one healthy instance. The first lookup of a service decodes its
    /// instances. Later ones take no lock and allocate nothing.
    ///
    /// While the member is joining, this returns what the member already knows. If that is no healthy instance, the
    /// error is always [`LookupError::NotReady`], because the view may still be incomplete.
    ///
    /// # Errors
    /// See [`LookupError`]; every variant means that there is no instance to send traffic to.
    pub fn lookup(&self, service: &str) -> Result<Arc<Service>, LookupError> {
        self.find(service, Arc::clone)
    }

    /// Like [`lookup`](Self::lookup), but lends the service to `read`, and so leaves its reference count alone. One
    /// thread gains nothing by this. But many threads that look up the same service all the time do not compete for
    /// that count.
    ///
    /// `read` should be short: while it runs, an older snapshot may stay in memory.
    ///
    /// # Errors
    /// As for [`lookup`](Self::lookup).
    pub fn read<R>(&self, service: &str, read: impl FnOnce(&Service) -> R) -> Result<R, LookupError> {
        self.find(service, |found| read(found))
    }

    fn find<R>(&self, name: &str, give: impl FnOnce(&Arc<Service>) -> R) -> Result<R, LookupError> {
        let phase = self.shared.status.phase();
        if phase == STOPPED {
            return Err(self.stop_reason().map_or(LookupError::NotReady, LookupError::Stopped));
        }
        let shard = self.shard(name);
        let Some(slot) = shard.as_ref().and_then(|shard| shard.get(name)) else {
            return Err(self.lookup_error(phase, || LookupError::UnknownService { name: name.to_owned() }));
        };
        let service = slot.load();
        // The usual case: all instances name the namespace and the group of this reader's scope.
        if service.scope().names() == self.scope.names() && !service.healthy().is_empty() {
            return Ok(give(&service));
        }
        self.find_within(&service, phase, give)
    }

    /// The shard of this reader's region that has the service, if it is known. `None` if the region is not known.
    #[inline]
    fn shard(&self, name: &str) -> Option<Guard<Arc<DirectoryShard>>> {
        match self.scope.lookup_region() {
            LookupRegion::Home => Some(self.shared.directory.shard(name)),
            _ => self.with_directory(|directory| directory.shard(name)),
        }
    }

    #[inline(never)]
    fn with_directory<R>(&self, read: impl FnOnce(&ServiceDirectory) -> R) -> Option<R> {
        match (self.scope.lookup_region(), self.shared.failover.get()) {
            (LookupRegion::Named(name), _) => match self.shared.regions.load().get(name) {
                Some(view) => Some(read(&view.directory)),
                None => (self.own_region().as_ref() == Some(name)).then(|| read(&self.shared.directory)),
            },
            (LookupRegion::Failover, Some(failover)) => Some(read(&failover.services)),
            (LookupRegion::Home | LookupRegion::Failover, _) => Some(read(&self.shared.directory)),
        }
    }

    /// Looks only at the instances in this reader's scope. Not inlined, because that would slow [`find`](Self::find)
    /// down.
    #[inline(never)]
    fn find_within<R>(
        &self,
        service: &Arc<Service>,
        phase: u8,
        give: impl FnOnce(&Arc<Service>) -> R,
    ) -> Result<R, LookupError> {
        match service.within(&self.scope) {
            Some(found) if !found.healthy().is_empty() => Ok(give(&found)),
            found => Err(self.lookup_error(phase, || {
                let name = service.name().to_string();
                match (found, service.len()) {
                    (Some(found), _) => LookupError::NoHealthy { name, known: found.len() },
                    (None, 0) => LookupError::UnknownService { name },
                    (None, known) => LookupError::OtherScope { name, known },
                }
            })),
        }
    }

    #[cold]
    fn lookup_error(&self, phase: u8, ready: impl FnOnce() -> LookupError) -> LookupError {
        if phase == JOINING || !self.knows_its_region() {
            LookupError::NotReady
        } else if self.is_alone() {
            LookupError::Alone
        } else if self.is_isolated() {
            LookupError::Isolated
        } else {
            ready()
        }
    }

    /// Like [`lookup`](Self::lookup), but also returns a service that has only its last known good instances left, if
    /// these are [kept](Service::kept). Then [`Service::healthy`] is empty and [`Service::stale`] is not.
    ///
    /// # Errors
    /// The same as for [`lookup`](Self::lookup), if the service has no stale instance either.
    pub fn last_known(&self, service: &str) -> Result<Arc<Service>, LookupError> {
        self.lookup(service).or_else(|error| match &error {
            LookupError::Stopped(_) => Err(error),
            _ => self.service(service).filter(|found| found.stale().next().is_some()).ok_or(error),
        })
    }

    /// Whether the member expects others, and has not fetched all their records since its start.
    #[doc(hidden)]
    pub fn lacks_records(&self) -> bool {
        self.shared.status.lacks_records()
    }

    /// Whether the member started although no join target answered, and has not completed a join since. Its view may
    /// contain only its own instances.
    pub fn is_alone(&self) -> bool {
        self.shared.status.is_alone()
    }

    /// Whether the member reaches no other member although there should be some. Its view is the last state it knew.
    pub fn is_isolated(&self) -> bool {
        self.shared.status.is_isolated()
    }

    /// The two sides of a suspected partition; `None` if there is none. A partition is suspected when so many members
    /// are unreachable at once that a network fault is more likely than that many crashes. The value is that of the
    /// latest [`Event::PartitionSuspected`](crate::effect::Event::PartitionSuspected).
    pub fn partition(&self) -> Option<Arc<Partition>> {
        self.shared.partition.load_full()
    }

    /// The service with its healthy and its unhealthy instances. Returns `None` if no instance is known. This also
    /// works after the member has stopped.
    pub fn service(&self, name: &str) -> Option<Arc<Service>> {
        self.slot(name)?.load().within(&self.scope).map(Cow::into_owned)
    }

    /// For a lookup with failover, a reader for each region that it may fall back to, the stale ones last. A lookup
    /// needs them if it leaves out all instances of the chosen region. Empty for any other lookup.
    #[doc(hidden)]
    pub fn failover_regions(&self) -> Vec<Self> {
        if *self.scope.lookup_region() != LookupRegion::Failover || self.failover_order().is_empty() {
            return Vec::new();
        }
        let mut abroad = self.failover_order().to_vec();
        let sources = self.sources();
        abroad.sort_shared_by_key(|name| sources.iter().any(|one| one.name == *name && one.stale_since.is_some()));
        let regions = [LookupRegion::Home].into_iter().chain(abroad.into_iter().map(LookupRegion::Named));
        regions.map(|region| self.scoped(self.scope.clone().in_region(region))).collect()
    }

    /// Whether another instance can take the calls of this one. `is_other` gets the owner and the id of each instance,
    /// and leaves out those that fail together with this one. If this one `is_stalled`, even one that flaps is better.
    #[doc(hidden)]
    pub fn has_substitute(
        &self,
        instance: &Instance,
        is_stalled: bool,
        is_other: impl Fn(NodeId, &Key) -> bool,
    ) -> bool {
        let scope = LookupScope::of(instance.namespace.as_deref(), instance.group.as_deref());
        let Some(service) = self.scoped(scope).service(&instance.service) else { return false };
        let only_flaps = |one: &PackedInstance| {
            one.has_weight() && one.has_meta(Instance::FLAPPING) && !one.has_meta(Instance::STALLED)
        };
        let healthy = service.packed().take(service.healthy_len());
        let others = healthy.filter(|one| is_other(one.member.peer.id, one.instance.id())).map(|one| &one.instance);
        let mut current = others.filter(|one| one.origin().is_none_or(|origin| origin.stale_since.is_none()));
        current.any(|one| one.is_substitute() || (is_stalled && only_flaps(one)))
    }

    /// Like [`service`](Self::service), but a service that is not read yet stays packed: what the caller decodes is
    /// freed with the result.
    #[doc(hidden)]
    pub fn peek(&self, name: &str) -> Option<Arc<Service>> {
        self.peek_at(&*self.slot(name)?)
    }

    /// Whether the instances of the service are decoded for good, because they were asked for.
    #[doc(hidden)]
    pub fn is_read(&self, name: &str) -> bool {
        self.slot(name).is_some_and(|slot| slot.load().is_read())
    }

    fn peek_at(&self, slot: &ServiceSlot) -> Option<Arc<Service>> {
        slot.load().detached().within(&self.scope).map(Cow::into_owned)
    }

    /// The slot that receives new snapshots of the service, in all namespaces and groups. Once no instance is known,
    /// the slot keeps a last, empty snapshot, and later snapshots go to a new slot.
    #[doc(hidden)]
    pub fn slot(&self, name: &str) -> Option<Arc<ServiceSlot>> {
        self.shard(name)?.get(name).map(Arc::clone)
    }

    /// The number of publications so far. Read it before the view: then the view is at least as new as this number.
    #[doc(hidden)]
    pub fn published(&self) -> u64 {
        self.shared.published.load(Ordering::Acquire)
    }

    /// How often each instance was chosen since the start, by all choosers that use this view.
    #[doc(hidden)]
    pub fn selections(&self) -> SelectionCounts {
        self.shared.choosers.selections()
    }

    /// The recent calls of all choosers to this service or to all, and whether every chooser could tell.
    #[doc(hidden)]
    pub fn recent_calls(&self, service: Option<&str>) -> (RecentCalls, bool) {
        self.shared.choosers.recent_calls(service)
    }

    /// The instances of this member to which any chooser has open calls; `None` if one cannot tell just now.
    #[doc(hidden)]
    pub fn instances_with_open_calls(&self, owner: NodeId) -> Option<Vec<Key>> {
        self.shared.choosers.with_open_calls(owner)
    }

    /// Whether the member has stopped, so that lookups fail.
    #[inline]
    pub fn is_stopped(&self) -> bool {
        self.shared.status.phase() == STOPPED
    }

    /// Every service with a known instance in this reader's scope, sorted by name. The snapshots may be from slightly
    /// different moments. As with [`peek`](Self::peek), the services stay packed.
    pub fn services(&self) -> Vec<Arc<Service>> {
        let mut all = Vec::new();
        self.with_directory(|directory| {
            for shard in directory.shards() {
                all.extend(shard.values().filter_map(|slot| self.peek_at(slot)));
            }
        });
        all.sort_by(|a, b| a.name().cmp(b.name()));
        all
    }

    /// Every known member, sorted by name, then by id. Members that are down stay listed until they are forgotten.
    pub fn members(&self) -> Arc<Members> {
        self.shared.members.load_full()
    }

    /// The sources that members of the cluster import, sorted by name: other regions, Kubernetes, other registries.
    #[doc(hidden)]
    pub fn sources(&self) -> Arc<Vec<SourceStatus>> {
        self.shared.sources.load_full()
    }

    /// Whether the instances of this other region are known. The name is in lower case.
    #[doc(hidden)]
    pub fn knows_region(&self, name: &str) -> bool {
        self.shared.regions.load().contains_key(name)
    }

    /// Whether the instances of the region in this reader's scope are known.
    #[doc(hidden)]
    pub fn knows_its_region(&self) -> bool {
        self.with_directory(|_| ()).is_some()
    }

    /// The name of the member's own region, if the agents of its cluster state exactly one.
    #[doc(hidden)]
    pub fn own_region(&self) -> Option<Arc<str>> {
        if let [only] = &self.shared.datacenters.load()[..] { Some(Arc::clone(only)) } else { None }
    }

    /// The other regions in the order in which this member [fails over](LookupScope::failover) to them.
    pub fn failover_order(&self) -> &[Arc<str>] {
        self.shared.failover.get().map_or(&[], |failover| &failover.order)
    }

    /// The data centres that agents of this cluster have stated, sorted. There should be one at most.
    #[doc(hidden)]
    pub fn stated_datacenters(&self) -> Arc<Vec<Arc<str>>> {
        self.shared.datacenters.load_full()
    }

    /// Whether the member is joining, ready or stopped.
    pub fn status(&self) -> Status {
        self.shared.status.status()
    }

    /// Why the member stopped; `None` while it runs.
    pub fn stop_reason(&self) -> Option<StopReason> {
        self.shared.status.stop_reason()
    }
}

/// What changes a view or its member. The library does not export it, so a program's reader only reads.
#[derive(Clone, Copy, Debug)]
pub struct ViewControl<'a>(pub &'a ViewReader);

impl<'a> ViewControl<'a> {
    /// Says that a member may be dead, because it refused a connection. The member of this view then probes it soon.
    /// The doubt itself changes nothing. Does nothing if no live member maintains this view.
    pub fn doubt(self, member: NodeId) {
        if let Some(handle) = self.0.shared.doubt_handler.0.get() {
            handle(member);
        }
    }

    /// The retries and ejections of all choosers that use this view.
    pub fn call_counters(self) -> &'a CallCounters {
        &self.0.shared.call_counters
    }

    /// Registers a chooser, so that its choices are counted until it is retired.
    pub fn register_chooser<C: Chooser + 'static>(self, chooser: &Arc<C>) {
        self.0.shared.choosers.register(chooser);
    }

    /// Removes a chooser and keeps its counts. Both happen under one lock, so that no total ever decreases.
    pub fn retire_chooser<C: Chooser + 'static>(self, chooser: &Arc<C>) {
        self.0.shared.choosers.retire(chooser);
    }

    /// Whether both read the same view.
    pub fn shares_view_with(self, other: &ViewReader) -> bool {
        Arc::ptr_eq(&self.0.shared, &other.shared)
    }

    /// Does the same as [`View::stop`](super::View::stop). Needed after a panic of the thread that owned the view.
    pub fn stop(self, reason: StopReason) {
        self.0.shared.status.stop(reason);
    }
}
