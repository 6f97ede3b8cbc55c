//! What the links to a Consul and to an etcd share. A link has three parts that run together: one reads the registry
//! into its [`Mirror`], one imports from the mirror, and one exports what the mirror lacks.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{Method, Request};
use serde_json::Value;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use super::SOURCES_LOG;
use super::client::SourceError;
use super::counters::SourceCounters;
use super::export::{ExportedServices, why_unfit_to_export};
use super::feed::Feed;
use super::mirror::{Mirror, MirrorEntries, REGISTRY_ENTRIES_MAX};
use crate::catalog::changes::{ChangeCursor, ChangedServices, Changes, Subscription, Topic};
use crate::catalog::listing::{ListedInstance, listed, owner_answers};
use crate::fallback::Fallback;
use tidings::registry::Registry;
use tidings_core::sources::Rejections;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, Status};

/// How long a request may take. Without a leader, Consul and etcd give their reason after seven seconds.
pub(super) const ANSWER_WITHIN: Duration = Duration::from_secs(8);

/// How often the times of the mirror are looked at.
const EXPIRE_EVERY: Duration = Duration::from_secs(1);

/// The pause after an export has failed.
const EXPORT_RETRY_AFTER: Duration = Duration::from_millis(500);

/// The cluster, as an import from another registry and an export to it see it.
pub(super) struct OwnCluster {
    pub(super) name: Arc<str>,
    pub(super) registry: Registry,
    pub(super) fallback: Fallback,
    pub(super) changes: Arc<Changes>,
}

impl OwnCluster {
    pub(super) fn service(&self, name: &str) -> Arc<Service> {
        let service = self.registry.reader().scoped(LookupScope::all()).service(name);
        service.unwrap_or_else(|| Arc::new(Service::empty(name)))
    }

    /// Fails before the agent has joined and after it has left. An export would then remove everything.
    pub(super) fn require_view(&self) -> Result<(), SourceError> {
        let is_ready = self.registry.reader().status() == Status::Ready;
        is_ready.then_some(()).ok_or_else(|| SourceError::new("the agent is not in its cluster"))
    }

    /// Whether another exporter may know better. This one still exports, because the others may all be dead.
    pub(super) fn is_in_doubt(&self) -> bool {
        self.doubt().is_some()
    }

    fn doubt(&self) -> Option<&'static str> {
        why_unfit_to_export(&self.registry, &self.fallback)
    }
}

/// The instances of a service that are no imports.
pub(super) fn registered_here(service: &Arc<Service>) -> impl Iterator<Item = ListedInstance<'_>> {
    listed(service).filter(|one| one.instance.origin.is_none())
}

/// Whether clients of the other registry should call an instance. A suspicion is only this member's own, and says
/// nothing about their way to it. They reach an instance on loopback only if all runs on one machine.
pub(super) fn gets_calls_elsewhere(one: &ListedInstance<'_>) -> bool {
    let is_only_local = one.instance.address.host.is_loopback() && !one.member.peer.addr.ip().is_loopback();
    !is_only_local && (one.gets_calls || (owner_answers(one) && one.instance.status.is_serving()))
}

/// Another registry, over all connections to it. `E` describes an exported entry.
pub(super) struct OtherRegistry<E> {
    pub(super) own: OwnCluster,
    pub(super) exported: ExportedServices,
    name: &'static str,
    counters: SourceCounters,
    mirror: Mutex<Mirror<E>>,
    to_import: Edited,
    to_export: Edited,
}

/// The services whose entries in the mirror have changed since one part has last looked.
#[derive(Default)]
struct Edited {
    names: Mutex<BTreeSet<Arc<str>>>,
    wake: Notify,
}

impl Edited {
    fn note(&self, name: &Arc<str>) {
        lock(&self.names).insert(Arc::clone(name));
        self.wake.notify_one();
    }

    fn take(&self) -> BTreeSet<Arc<str>> {
        std::mem::take(&mut lock(&self.names))
    }
}

impl<E> OtherRegistry<E> {
    pub(super) fn new(
        name: &'static str,
        own: OwnCluster,
        exported: ExportedServices,
        counters: SourceCounters,
    ) -> Self {
        let mirror = Mutex::new(Mirror::new());
        Self { own, exported, name, counters, mirror, to_import: Edited::default(), to_export: Edited::default() }
    }

    pub(super) fn mirror(&self) -> MutexGuard<'_, Mirror<E>> {
        lock(&self.mirror)
    }

    /// Takes all entries of the registry, at the start of a connection.
    pub(super) fn set_all(&self, index: u64, all: BTreeMap<Arc<str>, MirrorEntries<E>>) -> Result<(), SourceError> {
        require_room(all.values().map(BTreeMap::len).sum())?;
        if self.mirror().set_all(Instant::now(), index, all) {
            tracing::warn!(target: SOURCES_LOG, "{} has lost its data; its imports stay while it fills again", self.name);
        }
        Ok(())
    }

    /// Changes the entries of a service.
    pub(super) fn edit(&self, name: &Arc<str>, change: impl FnOnce(&mut MirrorEntries<E>)) -> Result<(), SourceError> {
        self.mirror().edit(name, change);
        self.to_import.note(name);
        if !self.exported.is_empty() {
            self.to_export.note(name);
        }
        require_room(self.mirror().len())
    }

    /// Gives the feed a snapshot of the mirror and what it lacks, and then the changes.
    pub(super) async fn import(&self, feed: &Feed, rejections: Rejections) -> Result<Infallible, SourceError> {
        let imports_of = |name: &Arc<str>| self.mirror().imports(Instant::now(), name);
        let names: Vec<_> = self.mirror().names().cloned().collect();
        feed.snapshot(names.iter().flat_map(imports_of).collect()).await;
        feed.reject(rejections).await;
        let mut expiry = tokio::time::interval(EXPIRE_EVERY);
        loop {
            let names = tokio::select! {
                () = self.to_import.wake.notified() => self.to_import.take(),
                _ = expiry.tick() => self.mirror().expiring().cloned().collect(),
            };
            for name in names {
                feed.service(&name, imports_of(&name)).await;
            }
        }
    }

    /// Starts an export again whenever it fails, and shows why. Its failure is none of the import.
    pub(super) async fn keep_exporting<F>(&self, export: impl Fn() -> F) -> Result<Infallible, SourceError>
    where
        F: Future<Output = Result<Infallible, SourceError>>,
    {
        if self.exported.is_empty() {
            return std::future::pending().await;
        }
        loop {
            let Err(error) = export().await;
            self.export_failed(&error);
            sleep(EXPORT_RETRY_AFTER).await;
        }
    }

    pub(super) fn export_failed(&self, error: &SourceError) {
        if !self.exported.is_empty() {
            self.count_export_failure();
            self.show_export(0, Some(error.to_string()));
        }
    }

    pub(super) fn count_export_failure(&self) {
        self.counters.change_export(self.name, |state| state.failures += 1);
    }

    /// Shows how many entries this agent has exported, and why others are missing.
    pub(super) fn show_export(&self, instances: usize, problem: Option<String>) {
        let problem = problem.or_else(|| self.own.doubt().map(|why| format!("instances may be missing: {why}")));
        self.counters.change_export(self.name, |state| {
            if let (None, Some(problem)) = (&state.problem, &problem) {
                tracing::warn!(target: SOURCES_LOG, "exporting to {}: {}", self.name, problem.escape_debug());
            }
            (state.instances, state.problem) = (instances, problem);
        });
    }

    /// The changes for an export. The first ones name all services.
    pub(super) fn changes_to_export(&self) -> ServiceChanges<'_, E> {
        let view = self.own.changes.subscribe([Topic::Any].into());
        self.to_export.wake.notify_one();
        ServiceChanges { registry: self, view, cursor: ChangeCursor::default() }
    }

    /// The names of all services on both sides.
    pub(super) fn all_names(&self) -> BTreeSet<Arc<str>> {
        let services = self.own.registry.reader().scoped(LookupScope::all()).services();
        services.iter().map(|service| service.name()).chain(self.mirror().names()).cloned().collect()
    }
}

/// Follows the changes of both sides.
pub(super) struct ServiceChanges<'a, E> {
    registry: &'a OtherRegistry<E>,
    view: Subscription,
    cursor: ChangeCursor,
}

/// The services that may have changed in the cluster, and in the other registry.
pub(super) struct ChangedNames {
    pub(super) here: BTreeSet<Arc<str>>,
    pub(super) there: BTreeSet<Arc<str>>,
}

impl<E> ServiceChanges<'_, E> {
    /// The next changes; none if there is none in this time.
    pub(super) async fn next(&mut self, within: Duration) -> Result<ChangedNames, SourceError> {
        tokio::select! {
            () = self.registry.to_export.wake.notified() => {}
            changed = timeout(within, self.view.changed()) => if let Ok(Err(_)) = changed {
                return Err(SourceError::new("the agent's member has stopped"));
            },
        }
        let here = match self.registry.own.changes.since(&mut self.cursor) {
            ChangedServices::These(names) => names,
            ChangedServices::All => self.registry.all_names(),
        };
        Ok(ChangedNames { here, there: self.registry.to_export.take() })
    }
}

/// A request with this body, or without one if it is null.
pub(super) fn json_request(method: Method, path: &str, body: &Value) -> Result<Request<Bytes>, SourceError> {
    let body = if body.is_null() { Bytes::new() } else { body.to_string().into() };
    Request::builder()
        .method(method)
        .uri(path)
        .header(CONTENT_TYPE, "application/json")
        .body(body)
        .map_err(SourceError::new)
}

pub(super) fn require_room(entries: usize) -> Result<(), SourceError> {
    let is_within = entries <= REGISTRY_ENTRIES_MAX;
    is_within
        .then_some(())
        .ok_or_else(|| SourceError::new(format!("it has over {REGISTRY_ENTRIES_MAX} entries, which is the limit")))
}

/// A panic in a source ends the agent, so a poisoned lock is used as it is.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
