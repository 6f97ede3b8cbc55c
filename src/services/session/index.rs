//! The instances of each session, at all agents. A renewal would otherwise search the whole view.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{SessionId, SessionTerms, TermsReader};
use crate::catalog::changes::{ChangeCursor, Changes};
use crate::catalog::listing::{is_renewed, replaced};
use tidings::Registry;
use tidings_core::membership::NodeId;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ServiceInstance, ViewReader};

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
        }
    }

    pub(super) fn of(&self, id: SessionId) -> impl Iterator<Item = &SessionInstance> {
        self.instances.get(&id).into_iter().flat_map(BTreeMap::values).flatten()
    }

    /// Reads the services that have changed. Returns the sessions that have instances in them.
    pub(super) fn update(&mut self) -> BTreeSet<SessionId> {
        let mut sessions = BTreeSet::new();
        for service in self.changes.since(&mut self.cursor).snapshots(&self.reader, self.by_service.keys()) {
            self.remove(service.name());
            sessions.extend(self.insert(&service));
        }
        sessions
    }

    fn remove(&mut self, service: &str) {
        for id in self.by_service.remove(service).unwrap_or_default() {
            let instances = self.instances.entry(id).or_default();
            instances.remove(service);
            if instances.is_empty() {
                self.instances.remove(&id);
            }
        }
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
