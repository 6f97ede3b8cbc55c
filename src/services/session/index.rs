//! The instances of each session, at all agents. A renewal would otherwise search the whole view.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::{SessionId, SessionTerms, TermsReader};
use crate::catalog::changes::{ChangeCursor, Changes};
use crate::catalog::listing::{is_renewed, replaced};
use tidings::Registry;
use tidings_core::membership::{MemberState, NodeId};
use tidings_core::records::Instance;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ServiceInstance, ViewReader};

/// How long the instances of a member that has left wait for their clients to arrive at another agent.
const LEFT_BEHIND_KEPT: Duration = Duration::from_secs(60);

/// One copy of an instance of a session.
#[derive(Clone)]
pub(super) struct SessionInstance {
    pub(super) copy: ServiceInstance,
    pub(super) terms: SessionTerms,
    /// Whether this agent holds the copy.
    pub(super) is_here: bool,
    pub(super) is_replaced: bool,
}

impl SessionInstance {
    pub(super) fn is_renewed(&self) -> bool {
        is_renewed(&self.copy)
    }
}

pub(super) struct SessionIndex {
    changes: Arc<Changes>,
    cursor: ChangeCursor,
    reader: ViewReader,
    me: NodeId,
    terms_of: TermsReader,
    /// By session, and then by service.
    instances: BTreeMap<SessionId, BTreeMap<Arc<str>, Vec<SessionInstance>>>,
    by_service: BTreeMap<Arc<str>, BTreeSet<SessionId>>,
    /// The instances that have vanished with their member, the oldest first.
    left_behind: VecDeque<(Instant, SessionInstance)>,
}

impl SessionIndex {
    pub(super) fn new(changes: Arc<Changes>, registry: &Registry, terms_of: TermsReader) -> Self {
        Self {
            changes,
            cursor: ChangeCursor::default(),
            reader: registry.reader().scoped(LookupScope::all()),
            me: registry.id(),
            terms_of,
            instances: BTreeMap::new(),
            by_service: BTreeMap::new(),
            left_behind: VecDeque::new(),
        }
    }

    pub(super) fn of(&self, id: SessionId) -> impl Iterator<Item = &SessionInstance> {
        self.instances.get(&id).into_iter().flat_map(BTreeMap::values).flatten()
    }

    /// Reads the services that have changed. Returns the sessions that have instances in them.
    pub(super) fn update(&mut self) -> BTreeSet<SessionId> {
        let mut sessions = BTreeSet::new();
        for service in self.changes.since(&mut self.cursor).snapshots(&self.reader, self.by_service.keys()) {
            let before = self.remove(service.name());
            self.note_left_behind(before, &service);
            self.forget_returned(&service);
            sessions.extend(self.insert(&service));
        }
        while self.left_behind.front().is_some_and(|(since, _)| since.elapsed() > LEFT_BEHIND_KEPT) {
            self.left_behind.pop_front();
        }
        sessions
    }

    /// The instances of a session that have vanished with their member, and have had no copy since.
    pub(super) fn left_behind(&self, id: SessionId) -> impl Iterator<Item = &SessionInstance> {
        self.left_behind.iter().map(|(_, one)| one).filter(move |one| one.terms.id == id)
    }

    fn forget_returned(&mut self, service: &Service) {
        if !self.left_behind.is_empty() {
            let ids: BTreeSet<_> = service.packed().map(|one| one.instance.id()).collect();
            let is_back = |instance: &Instance| instance.service == *service.name() && ids.contains(&instance.id);
            self.left_behind.retain(|(_, one)| !is_back(&one.copy.instance));
        }
    }

    fn note_left_behind(&mut self, before: Vec<SessionInstance>, service: &Service) {
        let holder = |one: &SessionInstance| one.copy.member.peer.id;
        let mut gone: BTreeSet<NodeId> = before.iter().filter(|one| !one.is_here).map(holder).collect();
        for one in service.packed() {
            gone.remove(&one.member.peer.id);
        }
        if gone.is_empty() {
            return;
        }
        for member in self.reader.members().iter().filter(|member| member.state != MemberState::Left) {
            gone.remove(&member.peer.id);
        }
        let left = before.into_iter().filter(|one| !one.is_replaced && gone.contains(&holder(one)));
        self.left_behind.extend(left.map(|one| (Instant::now(), one)));
    }

    fn remove(&mut self, service: &str) -> Vec<SessionInstance> {
        let mut removed = Vec::new();
        for id in self.by_service.remove(service).unwrap_or_default() {
            let instances = self.instances.entry(id).or_default();
            removed.extend(instances.remove(service).unwrap_or_default());
            if instances.is_empty() {
                self.instances.remove(&id);
            }
        }
        removed
    }

    fn insert(&mut self, service: &Service) -> BTreeSet<SessionId> {
        let replaced: BTreeSet<_> = replaced(service).map(|one| (&one.instance.id, one.member.peer.id)).collect();
        let mut sessions = BTreeSet::new();
        for copy in service.all() {
            let Some(terms) = (self.terms_of)(&copy.instance) else { continue };
            let holder = copy.member.peer.id;
            let of_session = self.instances.entry(terms.id).or_default();
            of_session.entry(Arc::clone(service.name())).or_default().push(SessionInstance {
                copy: copy.clone(),
                terms,
                is_here: holder == self.me,
                is_replaced: replaced.contains(&(&copy.instance.id, holder)),
            });
            sessions.insert(terms.id);
        }
        if !sessions.is_empty() {
            self.by_service.insert(Arc::clone(service.name()), sessions.clone());
        }
        sessions
    }
}
