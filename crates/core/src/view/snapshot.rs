//! The snapshot of a service: its instances at one moment, which of them should get traffic, and why the others should
//! not.

use std::borrow::Cow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use super::calls::CallVerdict;
use super::lists::{Instances, ListEntry, Lists};
use super::machine::SeenFromOutside;
use super::packed_entry::PackedEntry;
use crate::membership::{Member, MemberState, NodeId};
use crate::records::{Endpoint, Instance, InstanceStatus, Key};
use crate::sorted_map::SortedMap;
use crate::view::scope::LookupScope;
use crate::view::sorted::Sorted;

/// An instance as it is known now: its latest record, and the member that registered it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ServiceInstance {
    /// The instance, as its owner last published it.
    pub instance: Arc<Instance>,
    /// The member that registered the instance. For an import this is a stand-in with the name of its node.
    pub member: Arc<Member>,
    /// Whether the instance is still registered. This is `false` while its member is down. The instance then stays in
    /// the list as a last known good one.
    pub is_present: bool,
    is_kept: bool,
    pub(super) is_out_of_reach: bool,
}

impl ServiceInstance {
    pub(super) const fn new(instance: Arc<Instance>, member: Arc<Member>, is_present: bool) -> Self {
        Self { instance, member, is_present, is_kept: false, is_out_of_reach: false }
    }

    /// Where to call the instance. It prints as `host:port`.
    pub fn address(&self) -> &Endpoint {
        &self.instance.address
    }

    /// Whether the instance should get traffic: it is registered, its status says that it serves, its member is
    /// reachable, and it is not [out of reach](Self::is_out_of_reach).
    pub fn is_healthy(&self) -> bool {
        !self.is_out_of_reach && self.is_healthy_on_its_machine()
    }

    /// Like [`is_healthy`](Self::is_healthy), but with the same result on every machine.
    #[doc(hidden)]
    pub fn is_healthy_on_its_machine(&self) -> bool {
        is_healthy(self.is_present, self.instance.status.is_serving(), &self.member)
    }

    /// Whether the instance is on the loopback address or a bridge of another machine, and so gets no calls from here.
    pub const fn is_out_of_reach(&self) -> bool {
        self.is_out_of_reach
    }

    /// Whether the instance serves according to its owner, but the owner does not answer or its lease has run out. Such
    /// an instance is called last known good. [`is_kept`](Self::is_kept) says whether to use it anyway.
    pub fn is_last_known_good(&self) -> bool {
        let may_serve = self.instance.status.is_serving() || self.instance.has_only_lost_its_lease();
        !self.is_out_of_reach && is_last_known_good(may_serve, self.is_healthy(), &self.member)
    }

    /// Whether the owner does not answer, and the instance is kept for use if no healthy one is left; see
    /// [`Service::kept`]. A serving instance of a [suspect](MemberState::Suspect) member is always kept.
    pub fn is_kept(&self) -> bool {
        self.is_kept
    }

    /// Why the instance should get no traffic; `None` if it should.
    pub fn unhealthy_reason(&self) -> Option<UnhealthyReason> {
        if self.is_healthy() {
            return None;
        }
        Some(match self.member.state {
            _ if self.is_healthy_on_its_machine() => UnhealthyReason::Loopback,
            MemberState::Reachable if self.is_present => UnhealthyReason::Status(self.instance.status.clone()),
            MemberState::Reachable => UnhealthyReason::Member(MemberState::Down),
            state => UnhealthyReason::Member(state),
        })
    }

    /// Whether readers see no difference between the two instances. The time of the last message from the member is
    /// ignored.
    fn is_same(&self, other: &Self) -> bool {
        let same_instance = Arc::ptr_eq(&self.instance, &other.instance) || self.instance == other.instance;
        let same_marks = (self.is_present, self.is_out_of_reach) == (other.is_present, other.is_out_of_reach);
        same_instance && same_marks && is_same_member(&self.member, &other.member)
    }
}

impl ListEntry for ServiceInstance {
    fn place(&self) -> (&Key, NodeId) {
        (&self.instance.id, self.member.peer.id)
    }

    fn is_healthy(&self) -> bool {
        self.is_healthy()
    }

    fn set_kept(&mut self, is_kept: bool) {
        let is_serving = self.is_present && !self.is_out_of_reach && self.instance.status.is_serving();
        self.is_kept = (is_kept && self.is_last_known_good()) || is_always_kept(is_serving, &self.member);
    }
}

/// The rule of [`ServiceInstance::is_healthy`], for packed instances too.
pub(super) fn is_healthy(is_present: bool, is_serving: bool, member: &Member) -> bool {
    is_present && is_serving && member.state == MemberState::Reachable
}

/// The rule of [`ServiceInstance::is_last_known_good`], for packed instances too.
pub(super) const fn is_last_known_good(may_serve: bool, is_healthy: bool, member: &Member) -> bool {
    may_serve && !is_healthy && !member.has_ended
}

/// Only this member misses a suspect one, and a firewall may block the gossip between them and let calls pass.
pub(super) fn is_always_kept(is_serving: bool, member: &Member) -> bool {
    is_serving && member.state == MemberState::Suspect
}

fn is_same_member(a: &Arc<Member>, b: &Arc<Member>) -> bool {
    Arc::ptr_eq(a, b) || (a.peer, &a.name, &a.zone, a.state) == (b.peer, &b.name, &b.zone, b.state)
}

/// Why an instance should get no traffic.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum UnhealthyReason {
    /// The status of the instance says that it does not serve.
    Status(InstanceStatus),
    /// The member of the instance is not reachable.
    Member(MemberState),
    /// The instance is healthy, but on the loopback address or a bridge of another machine.
    Loopback,
}

/// Why the last known good instances of a service are kept for use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum KeepReason {
    /// Most instances were lost at once, without a leave message: self-preservation, see
    /// [`self_preservation`](crate::view::self_preservation).
    MassDrop,
    /// No other member answers this one, so the silence of the owners does not show that they crashed.
    Isolated,
    /// An earlier start of this member saved these instances, and nothing newer is known yet.
    Saved,
}

impl KeepReason {
    /// The reason as a word, the same in all outputs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::MassDrop => "mass_drop",
            Self::Isolated => "isolated",
            Self::Saved => "saved",
        }
    }
}

/// The instances of one service that a lookup covers, at one moment. Without a [scope](super::ViewReader::scoped),
/// these are the instances that name no namespace and no group. The snapshot never changes; look the service up again
/// for a newer one.
///
/// The instances are decoded when they are first asked for. The name and the counts need no decoding.
#[derive(Clone, Debug)]
pub struct Service {
    name: Arc<str>,
    scope: LookupScope,
    /// Empty if the service has `parts`.
    packed: Lists<PackedEntry>,
    unpacked: UnpackedLists,
    kept: Option<KeepReason>,
    revision: u64,
    has_loopback: bool,
    seen_from_outside: OnceLock<Box<SeenFromOutside>>,
    /// `None` unless a weight may be a fraction.
    whole_weights: Option<Box<WholeWeights>>,
    /// The same instances, grouped by the namespace and the group that they name, and sorted by these. Empty if all
    /// instances name the same ones, which is the usual case.
    parts: Vec<Arc<Self>>,
}

/// The result of [`Service::with_whole_weights`], if that is another snapshot.
type WholeWeights = OnceLock<Option<Arc<Service>>>;

#[derive(Default, Debug)]
struct UnpackedLists {
    lists: OnceLock<Lists<ServiceInstance>>,
    /// Set before the decoding begins. Otherwise a service that changes faster than it is decoded would stay packed.
    are_wanted: AtomicBool,
}

impl Clone for UnpackedLists {
    fn clone(&self) -> Self {
        Self { lists: self.lists.clone(), are_wanted: AtomicBool::new(self.lists.get().is_some()) }
    }
}

impl Service {
    /// A service without instances.
    pub fn empty(name: &str) -> Self {
        Self::combined(Arc::from(name), LookupScope::new(), Vec::new())
    }

    /// A service whose instances all name the same namespace and the same group. `scope` is the scope that contains
    /// exactly these instances.
    pub(super) fn part(
        name: Arc<str>,
        scope: LookupScope,
        packed: Lists<PackedEntry>,
        kept: Option<KeepReason>,
        revision: u64,
    ) -> Self {
        Self { packed, kept, revision, ..Self::combined(name, scope, Vec::new()) }
    }

    pub(super) fn with_loopback(self, has_loopback: bool) -> Self {
        Self { has_loopback, ..self }
    }

    /// Whether an instance is on a loopback address.
    #[doc(hidden)]
    pub const fn has_loopback(&self) -> bool {
        self.has_loopback
    }

    pub(super) fn with_fractions(self, has_fractions: bool) -> Self {
        Self { whole_weights: has_fractions.then(Box::default), ..self }
    }

    pub(super) fn whole_weights(&self) -> Option<&WholeWeights> {
        self.whole_weights.as_deref()
    }

    pub(super) const fn seen_from_outside(&self) -> &OnceLock<Box<SeenFromOutside>> {
        &self.seen_from_outside
    }

    /// Combines several parts of a service.
    pub(super) fn combined(name: Arc<str>, scope: LookupScope, parts: Vec<Arc<Self>>) -> Self {
        Self {
            name,
            scope,
            packed: Lists::default(),
            unpacked: UnpackedLists::default(),
            kept: parts.iter().find_map(|part| part.kept),
            revision: 0,
            has_loopback: parts.iter().any(|part| part.has_loopback),
            seen_from_outside: OnceLock::new(),
            whole_weights: parts.iter().any(|part| part.whole_weights.is_some()).then(Box::default),
            parts,
        }
    }

    /// Adds the decoded instances, if there are any.
    pub(super) fn with_unpacked(self, lists: Option<Lists<ServiceInstance>>) -> Self {
        let Some(lists) = lists else { return self };
        Self { unpacked: UnpackedLists { lists: lists.into(), are_wanted: true.into() }, ..self }
    }

    /// The decoded instances; `None` if no reader has decoded them yet.
    pub(super) fn unpacked(&self) -> Option<&Lists<ServiceInstance>> {
        self.unpacked.lists.get()
    }

    /// Whether a reader has asked for the instances of this snapshot, or of one of its parts.
    pub(super) fn is_read(&self) -> bool {
        self.unpacked.are_wanted.load(Ordering::Relaxed) || self.parts.iter().any(|part| part.is_read())
    }

    /// This snapshot if it is read. Otherwise a copy, which can be decoded without making the service read.
    pub(super) fn detached(self: &Arc<Self>) -> Arc<Self> {
        if self.is_read() {
            return Arc::clone(self);
        }
        Arc::new(Self { parts: self.parts.iter().map(Self::detached).collect(), ..Self::clone(self) })
    }

    #[inline]
    fn lists(&self) -> &Lists<ServiceInstance> {
        self.unpacked.lists.get_or_init(|| self.unpack())
    }

    #[cold]
    fn unpack(&self) -> Lists<ServiceInstance> {
        self.unpacked.are_wanted.store(true, Ordering::Relaxed);
        if self.parts.is_empty() {
            self.packed.unpack()
        } else {
            Lists::merged(self.parts.iter().map(|part| part.lists()))
        }
    }

    /// The lists of one of the [`parts`](Self::parts).
    pub(super) const fn own_packed(&self) -> &Lists<PackedEntry> {
        &self.packed
    }

    fn packed_lists(&self) -> impl Iterator<Item = &Lists<PackedEntry>> {
        std::iter::once(&self.packed).chain(self.parts.iter().map(|part| &part.packed))
    }

    /// The number of known instances.
    pub fn len(&self) -> usize {
        self.packed_lists().map(Lists::len).sum()
    }

    /// Whether no instance is known.
    pub const fn is_empty(&self) -> bool {
        // No part is empty.
        self.parts.is_empty() && self.packed.len() == 0
    }

    /// The number of instances that should get traffic.
    pub fn healthy_len(&self) -> usize {
        self.packed_lists().map(|lists| lists.healthy.len()).sum()
    }

    /// The namespace of the instances, for one of the [`parts`](Self::parts).
    pub fn namespace(&self) -> Option<&str> {
        self.packed().next()?.instance.namespace()
    }

    /// The group of the instances, for one of the [`parts`](Self::parts).
    pub fn group(&self) -> Option<&str> {
        self.packed().next()?.instance.group()
    }

    /// For one of the [`parts`](Self::parts), the publication in which it has last changed. Private copies have it too.
    #[doc(hidden)]
    pub const fn revision(&self) -> u64 {
        self.revision
    }

    /// Every known instance without decoding it: the healthy ones first, each sorted by part and instance id.
    #[doc(hidden)]
    pub fn packed(&self) -> impl Iterator<Item = &PackedEntry> {
        let healthy = self.packed_lists().flat_map(|lists| &lists.healthy);
        healthy.chain(self.packed_lists().flat_map(|lists| &lists.unhealthy))
    }

    /// The instances, grouped by the namespace and the group that they name.
    pub fn parts(self: &Arc<Self>) -> &[Arc<Self>] {
        if self.parts.is_empty() { std::slice::from_ref(self) } else { &self.parts }
    }

    /// The instances that are in this scope; `None` if there are none. The instances were grouped when they were
    /// published, so only a scope with exactly one `*` needs a new list.
    pub(super) fn within<'s>(self: &'s Arc<Self>, scope: &LookupScope) -> Option<Cow<'s, Arc<Self>>> {
        if self.is_empty() {
            return None;
        }
        if self.scope.names() == scope.names() || scope.is_all() {
            return Some(Cow::Borrowed(self));
        }
        if scope.is_exact() {
            let found = self.parts.binary_search_by(|part| part.scope.names().cmp(&scope.names()));
            return found.ok().map(|index| Cow::Borrowed(&self.parts[index]));
        }
        let is_meant = |part: &&Arc<Self>| scope.takes(part.namespace(), part.group());
        let meant: Vec<_> = self.parts().iter().filter(is_meant).cloned().collect();
        if meant.is_empty() {
            return None;
        }
        Some(Cow::Owned(Arc::new(Self::combined(Arc::clone(&self.name), scope.clone(), meant))))
    }

    /// The part of this service within a scope. It is empty if the scope has no instances.
    pub fn within_or_empty(self: &Arc<Self>, scope: &LookupScope) -> Arc<Self> {
        self.within(scope).map_or_else(|| Arc::new(Self::empty(&self.name)), Cow::into_owned)
    }

    pub(super) const fn scope(&self) -> &LookupScope {
        &self.scope
    }

    /// The name of the service.
    pub fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// The instances that should get traffic, sorted by instance id. There is at least one in a result of
    /// [`ViewReader::lookup`](super::ViewReader::lookup).
    #[inline]
    pub fn healthy(&self) -> &Sorted<ServiceInstance> {
        &self.lists().healthy
    }

    /// The instances that should get no traffic now, sorted by instance id; [`ServiceInstance::unhealthy_reason`] gives
    /// the reason.
    pub fn unhealthy(&self) -> &Sorted<ServiceInstance> {
        &self.lists().unhealthy
    }

    /// Every known instance, the healthy ones first.
    pub fn all(&self) -> Instances<'_> {
        self.lists().all()
    }

    /// Why the last known good instances are kept for use if no healthy one is left. `None` if they are not kept,
    /// because they have most likely crashed. This is decided separately for each namespace and group. For a service
    /// that spans several, this is the first reason found, and [`ServiceInstance::is_kept`] tells which instances are
    /// kept.
    pub fn kept(&self) -> Option<KeepReason> {
        self.kept
    }

    /// The last known good instances that are kept for use, sorted by instance id. If [`kept`](Self::kept) is `None`,
    /// these are only the instances of [suspect](MemberState::Suspect) members.
    pub fn stale(&self) -> impl Iterator<Item = &ServiceInstance> {
        self.unhealthy().iter().filter(|offered| offered.is_kept)
    }

    /// Whether callers should use this instance of the service: it is healthy, or it is kept and none is healthy.
    pub fn is_usable(&self, instance: &ServiceInstance) -> bool {
        CallVerdict::of(instance.is_healthy(), instance.is_kept, self).gets_calls()
    }

    /// The changes from this snapshot to `after`.
    pub fn diff(&self, after: &Arc<Self>) -> Diff {
        let mut before: SortedMap<(&Key, NodeId), &ServiceInstance> =
            self.all().iter().map(|o| (o.place(), o)).collect();
        let mut diff = Diff { added: Vec::new(), changed: Vec::new(), removed: Vec::new(), now: Arc::clone(after) };
        for now in after.all() {
            match before.remove(&now.place()) {
                None => diff.added.push(now.clone()),
                Some(was) if !was.is_same(now) => diff.changed.push((was.clone(), now.clone())),
                Some(_) => {}
            }
        }
        diff.removed = before.into_values().cloned().collect();
        diff
    }
}

/// The changes from one snapshot of a service to a later one.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Diff {
    /// Instances that are new.
    pub added: Vec<ServiceInstance>,
    /// Instances whose record, or whose member's state, changed: each before and after the change.
    pub changed: Vec<(ServiceInstance, ServiceInstance)>,
    /// Instances that are only in the earlier snapshot.
    pub removed: Vec<ServiceInstance>,
    /// The later snapshot. It has no instances if no member offers the service any more.
    pub now: Arc<Service>,
}

impl Diff {
    /// Whether nothing changed.
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.changed.is_empty() && self.removed.is_empty()
    }
}
