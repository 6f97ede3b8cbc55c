//! The snapshot of a service: its instances at one moment, which of them should get traffic, and why the others should
//! not.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::lists::{Instances, Lists};
use crate::membership::{Member, MemberState, NodeId};
use crate::records::{Instance, InstanceStatus, Key};
use crate::view::scope::LookupScope;
use crate::view::sorted::Sorted;

/// An instance as it is known now: its latest record, and the member that registered it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ServiceInstance {
    /// The instance, as its owner last published it.
    pub instance: Arc<Instance>,
    /// The member that registered the instance.
    pub member: Arc<Member>,
    /// Whether the instance is still registered. This is `false` while its member is down. The instance then stays in
    /// the list as a last known good one.
    pub is_present: bool,
    is_kept: bool,
}

impl ServiceInstance {
    pub(super) const fn new(instance: Arc<Instance>, member: Arc<Member>, is_present: bool) -> Self {
        Self { instance, member, is_present, is_kept: false }
    }

    /// Whether the instance should get traffic: it is registered, its status says that it serves, and its member is
    /// reachable.
    pub fn is_healthy(&self) -> bool {
        self.is_present && self.instance.status.is_serving() && self.member.state == MemberState::Reachable
    }

    /// Whether the instance serves according to its owner, but the owner does not answer or its lease has run out. Such
    /// an instance is called last known good. [`is_kept`](Self::is_kept) says whether to use it anyway.
    pub fn is_last_known_good(&self) -> bool {
        let may_serve = self.instance.status.is_serving() || self.instance.has_only_lost_its_lease();
        may_serve && !self.is_healthy() && !self.member.has_ended
    }

    /// Whether the owner does not answer, and the instance is kept for use if no healthy one is left; see
    /// [`Service::kept`].
    pub fn is_kept(&self) -> bool {
        self.is_kept
    }

    /// Sets whether the instance is kept for use. Only a last known good instance can be kept.
    pub(super) fn set_kept(&mut self, is_kept: bool) {
        self.is_kept = is_kept && self.is_last_known_good();
    }

    /// Why the instance should get no traffic; `None` if it should.
    pub fn unhealthy_reason(&self) -> Option<UnhealthyReason> {
        if self.is_healthy() {
            return None;
        }
        Some(match self.member.state {
            MemberState::Reachable if self.is_present => UnhealthyReason::Status(self.instance.status.clone()),
            MemberState::Reachable => UnhealthyReason::Member(MemberState::Down),
            state => UnhealthyReason::Member(state),
        })
    }

    /// Whether readers see no difference between the two instances. The time of the last message from the member is
    /// ignored.
    fn is_same(&self, other: &Self) -> bool {
        let same_instance = Arc::ptr_eq(&self.instance, &other.instance) || self.instance == other.instance;
        same_instance && self.is_present == other.is_present && is_same_member(&self.member, &other.member)
    }
}

fn is_same_member(a: &Arc<Member>, b: &Arc<Member>) -> bool {
    Arc::ptr_eq(a, b) || (a.peer, &a.name, &a.zone, a.state) == (b.peer, &b.name, &b.zone, b.state)
}

/// Why an instance should get no traffic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum UnhealthyReason {
    /// The status of the instance says that it does not serve.
    Status(InstanceStatus),
    /// The member of the instance is not reachable.
    Member(MemberState),
}

/// Why the last known good instances of a service are kept for use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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
#[derive(Clone, Debug)]
pub struct Service {
    name: Arc<str>,
    scope: LookupScope,
    lists: Lists,
    kept: Option<KeepReason>,
    /// The same instances, grouped by the namespace and the group that they name, and sorted by these. Empty if all
    /// instances name the same ones, which is the usual case.
    parts: Vec<Arc<Self>>,
}

impl Service {
    /// A service without instances.
    pub fn empty(name: &str) -> Self {
        Self::combined(Arc::from(name), LookupScope::new(), Lists::default(), Vec::new())
    }

    /// A service whose instances all name the same namespace and the same group. `scope` is the scope that contains
    /// exactly these instances.
    pub(super) const fn part(name: Arc<str>, scope: LookupScope, lists: Lists, kept: Option<KeepReason>) -> Self {
        Self { name, scope, lists, kept, parts: Vec::new() }
    }

    /// Combines several parts of a service; `lists` contains the instances of all parts.
    pub(super) fn combined(name: Arc<str>, scope: LookupScope, lists: Lists, parts: Vec<Arc<Self>>) -> Self {
        let kept = parts.iter().find_map(|part| part.kept);
        Self { name, scope, lists, kept, parts }
    }

    /// The instances, grouped by the namespace and the group that they name.
    pub fn parts(self: &Arc<Self>) -> &[Arc<Self>] {
        if self.parts.is_empty() { std::slice::from_ref(self) } else { &self.parts }
    }

    /// The instances that are in this scope; `None` if there are none. The instances were grouped when they were
    /// published, so only a scope with exactly one `*` needs a new list.
    pub(super) fn within<'s>(self: &'s Arc<Self>, scope: &LookupScope) -> Option<Cow<'s, Arc<Self>>> {
        if self.all().is_empty() {
            return None;
        }
        if self.scope == *scope || scope.is_all() {
            return Some(Cow::Borrowed(self));
        }
        if scope.is_exact() {
            let found = self.parts.binary_search_by(|part| part.scope.cmp(scope));
            return found.ok().map(|index| Cow::Borrowed(&self.parts[index]));
        }
        let is_meant =
            |part: &&Arc<Self>| part.all().first().is_some_and(|offered| scope.takes_instance(&offered.instance));
        let meant: Vec<_> = self.parts().iter().filter(is_meant).cloned().collect();
        if meant.is_empty() {
            return None;
        }
        let lists = Lists::merged(meant.iter().map(|part| &part.lists));
        Some(Cow::Owned(Arc::new(Self::combined(Arc::clone(&self.name), scope.clone(), lists, meant))))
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
    pub fn healthy(&self) -> &Sorted<ServiceInstance> {
        &self.lists.healthy
    }

    /// The instances that should get no traffic now, sorted by instance id; [`ServiceInstance::unhealthy_reason`] gives
    /// the reason.
    pub fn unhealthy(&self) -> &Sorted<ServiceInstance> {
        &self.lists.unhealthy
    }

    /// Every known instance, the healthy ones first.
    pub fn all(&self) -> Instances<'_> {
        self.lists.all()
    }

    /// Why the last known good instances are kept for use if no healthy one is left. `None` if they are not kept,
    /// because they have most likely crashed. This is decided separately for each namespace and group. For a service
    /// that spans several, this is the first reason found, and [`ServiceInstance::is_kept`] tells which instances are
    /// kept.
    pub fn kept(&self) -> Option<KeepReason> {
        self.kept
    }

    /// The last known good instances that are kept for use, sorted by instance id. Empty if [`kept`](Self::kept) is
    /// `None`.
    pub fn stale(&self) -> impl Iterator<Item = &ServiceInstance> {
        self.unhealthy().iter().filter(|offered| offered.is_kept)
    }

    /// Whether callers should use this instance of the service: it is healthy, or it is kept and none is healthy.
    pub fn is_usable(&self, instance: &ServiceInstance) -> bool {
        instance.is_healthy() || (instance.is_kept && self.healthy().is_empty())
    }

    /// The changes from this snapshot to `after`.
    pub fn diff(&self, after: &Arc<Self>) -> Diff {
        let mut before: BTreeMap<(&Key, NodeId), &ServiceInstance> =
            self.all().iter().map(|o| (instance_key(o), o)).collect();
        let mut diff = Diff { added: Vec::new(), changed: Vec::new(), removed: Vec::new(), now: Arc::clone(after) };
        for now in after.all() {
            match before.remove(&instance_key(now)) {
                None => diff.added.push(now.clone()),
                Some(was) if !was.is_same(now) => diff.changed.push((was.clone(), now.clone())),
                Some(_) => {}
            }
        }
        diff.removed = before.into_values().cloned().collect();
        diff
    }
}

fn instance_key(offered: &ServiceInstance) -> (&Key, NodeId) {
    (&offered.instance.id, offered.member.peer.id)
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
