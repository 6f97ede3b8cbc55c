//! Registers the instances of the cluster at a Consul agent.
//!
//! Only an agent's own services have checks that run out, and so end with a killed exporter. But they belong to its
//! node, so two exporters at two Consul agents would list each instance twice. Therefore each exporter registers itself
//! too, and a service is written by the one that has been healthy for the longest time.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::ConsulSource;
use super::api::ConsulClient;
use super::entries::{EXPORTED_BY, ExportedService, SERIAL, ServiceToExport};
use crate::sources::client::SourceError;
use crate::sources::other_registry::{ChangedNames, registered_here};
use crate::sources::twins::TwinKey;
use tidings::internal::unix_ms;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::InstanceStatus;

/// The most instances that are exported to Consul. Each takes a request every ten seconds.
pub const CONSUL_EXPORTS_MAX: usize = 1_000;

/// The service under which the exporters register themselves. Its tags are the services that they export.
pub(super) const EXPORTERS: &str = "tidings-exporter";

const EXPORTER_TTL: Duration = Duration::from_secs(5);
const EXPORTER_RENEW_EVERY: Duration = Duration::from_secs(1);

/// An entry outlives its exporter for long enough that another one can take it over.
const ENTRY_TTL: Duration = Duration::from_secs(30);
const RENEW_EVERY: Duration = Duration::from_secs(10);
const RENEWALS_AT_ONCE: usize = 8;

const NOT_LISTED: &str =
    "Consul does not list this exporter as healthy; check its node, and that the token reads nodes";

/// Exports until the Consul agent no longer knows this exporter.
pub(super) async fn run(source: &ConsulSource, consul: ConsulClient<'_>) -> Result<Infallible, SourceError> {
    source.own.require_view()?;
    let run = format!("{}-{}", source.own.registry.id(), unix_ms());
    let export = ConsulExport {
        source,
        consul,
        run: &run,
        registrations: 0,
        written: BTreeMap::new(),
        count: 0,
        given_up: BTreeMap::new(),
        problems: BTreeMap::new(),
        to_check: BTreeSet::new(),
        renew_at: Instant::now() + RENEW_EVERY,
    };
    tokio::select! {
        biased;
        failed = stay_registered(source, consul, &run) => failed,
        failed = export.run() => failed,
    }
}

async fn stay_registered(
    source: &ConsulSource,
    consul: ConsulClient<'_>,
    run: &str,
) -> Result<Infallible, SourceError> {
    let own = &source.own;
    let status = || if own.is_in_doubt() { "warning" } else { "passing" };
    let id = format!("{EXPORTERS}:{}:{}", own.name, own.registry.name());
    let tags: Vec<_> = source.exported.names().collect();
    let service = json!({ "Name": EXPORTERS, "Tags": tags, "Meta": { EXPORTED_BY: own.name, SERIAL: run } });
    consul.register(&id, service, status(), EXPORTER_TTL).await?;
    loop {
        let renewed_at = Instant::now();
        sleep(EXPORTER_RENEW_EVERY).await;
        // The mirror may not show yet that another exporter has taken over.
        if renewed_at.elapsed() >= EXPORTER_TTL {
            return Err(SourceError::new("the export has stalled"));
        }
        own.require_view()?;
        consul.renew(&id, status()).await?;
    }
}

struct ConsulExport<'a> {
    source: &'a ConsulSource,
    consul: ConsulClient<'a>,
    /// Tells the entry of this exporter from those of others, and from its earlier ones.
    run: &'a str,
    registrations: u64,
    /// What this exporter has registered, by service and id, and how many that are.
    written: BTreeMap<Arc<str>, BTreeMap<String, ServiceToExport>>,
    count: usize,
    /// The ids that this exporter's Consul agent may still have, but that are no longer renewed.
    given_up: BTreeMap<Arc<str>, BTreeSet<String>>,
    /// The services that are not exported whole, and why. They are tried again at each renewal.
    problems: BTreeMap<Arc<str>, String>,
    to_check: BTreeSet<Arc<str>>,
    renew_at: Instant,
}

impl ConsulExport<'_> {
    async fn run(mut self) -> Result<Infallible, SourceError> {
        let source = self.source;
        let (mut changes, listed_by) = (source.changes_to_export(), Instant::now() + EXPORTER_TTL);
        loop {
            let wait = if self.to_check.is_empty() { EXPORTER_RENEW_EVERY } else { Duration::ZERO };
            let ChangedNames { here, there } = changes.next(wait).await?;
            let mut names = std::mem::take(&mut self.to_check);
            if there.contains(EXPORTERS) {
                names.extend(source.all_names());
            }
            names.extend(here.into_iter().chain(there));
            for name in names.into_iter().filter(|name| source.exported.has(name) && **name != *EXPORTERS) {
                source.own.require_view()?;
                match self.export_service(&name).await {
                    Some(problem) => self.problems.insert(name, problem),
                    None => self.problems.remove(&name),
                };
            }
            self.renew_if_due().await;
            let problem = self.problems.first_key_value().map(|(name, why)| format!("{name}: {why}"));
            let is_missing = Instant::now() >= listed_by && !self.is_listed();
            source.show_export(self.count, is_missing.then(|| NOT_LISTED.to_owned()).or(problem));
        }
    }

    fn is_listed(&self) -> bool {
        self.own_entry().is_some_and(|own| own.status.is_serving())
    }

    /// This exporter, as the catalog lists it.
    fn own_entry(&self) -> Option<ExportedService> {
        self.source.mirror().exported(EXPORTERS).map(|(_, one)| one).find(|one| one.serial == self.run).cloned()
    }

    /// The node of this exporter's Consul agent, if this exporter is the one that writes the service.
    fn node_if_writer(&self, service: &str) -> Option<Arc<str>> {
        let mirror = self.source.mirror();
        let has_instance = |one: &&ExportedService| {
            let has_service = one.tags.iter().any(|tag| tag == "*" || tag == service);
            has_service && one.status.is_serving() && one.cluster == *self.source.own.name
        };
        let exporters = mirror.exported(EXPORTERS).map(|(_, one)| one).filter(has_instance);
        let first = exporters.min_by_key(|one| (one.status != InstanceStatus::Passing, one.status_since))?;
        (first.serial == self.run).then(|| Arc::clone(&first.node))
    }

    /// Brings a service up to date. An entry that fails does not hold up the others; the result says why it failed.
    async fn export_service(&mut self, name: &Arc<str>) -> Option<String> {
        let before = self.written.remove(name).unwrap_or_default();
        self.count -= before.len();
        let mut earlier = self.given_up.remove(name).unwrap_or_default();
        let Some(node) = self.node_if_writer(name) else {
            earlier.extend(before.into_keys());
            self.hand_over(name, earlier).await;
            return None;
        };
        let wanted = self.wanted(name);
        let is_kept = |id: &String| wanted.contains_key(id);
        let (kept, ended): (BTreeMap<_, _>, BTreeMap<_, _>) = before.into_iter().partition(|(id, _)| is_kept(id));
        self.count += kept.len();
        self.written.extend((!kept.is_empty()).then(|| (Arc::clone(name), kept)));

        let mut problem = None;
        // An exporter in doubt may lack healthy instances, so it removes only those whose end it has seen.
        let mut in_catalog = self.in_catalog(name);
        in_catalog.retain(|(_, id)| is_kept(id) || !self.source.own.is_in_doubt());
        in_catalog.extend(ended.into_keys().chain(earlier).map(|id| (Arc::clone(&node), id)));
        // New entries come first, so that a service is not empty while its instances are replaced.
        for (id, service) in &wanted {
            problem = self.write(name, id, service).await.err().or(problem);
            self.renew_if_due().await;
        }
        for (its_node, id) in in_catalog {
            let is_written = self.written.get(name).is_some_and(|written| written.contains_key(&id));
            let removed = match its_node == node {
                _ if is_kept(&id) && (its_node == node || !is_written) => continue,
                true => self.consul.deregister(&id).await,
                false => self.consul.remove_from_catalog(&its_node, &id).await,
            };
            problem = removed.err().or(problem);
            self.renew_if_due().await;
        }
        problem.inspect(|_| self.source.count_export_failure()).map(|error| error.to_string())
    }

    /// Removes the entries of a former writer from its Consul agent, once the new writer has them at another one, or
    /// their instances have ended. Otherwise this Consul agent would put them back into the catalog.
    async fn hand_over(&mut self, name: &Arc<str>, ids: BTreeSet<String>) {
        if ids.is_empty() {
            return;
        }
        let own_node = self.own_entry().map(|own| own.node);
        let elsewhere =
            self.in_catalog(name).into_iter().filter(|(node, _)| own_node.as_ref().is_some_and(|own| own != node));
        let elsewhere: BTreeSet<_> = elsewhere.map(|(_, id)| id).collect_tree();
        let wanted = self.wanted(name);
        let mut remaining = BTreeSet::new();
        for id in ids {
            let has_ended = !wanted.contains_key(&id) && !self.source.own.is_in_doubt();
            if !(has_ended || elsewhere.contains(&id)) || self.consul.deregister(&id).await.is_err() {
                remaining.insert(id);
            }
        }
        self.given_up.extend((!remaining.is_empty()).then(|| (Arc::clone(name), remaining)));
    }

    /// The entries that a service should have, by their ids. Clients of Consul cannot ask for a namespace or a group.
    fn wanted(&self, name: &str) -> BTreeMap<String, ServiceToExport> {
        let (service, registered) =
            (self.source.own.service(name).with_whole_weights(), self.source.mirror().registered(name));
        let mut wanted = BTreeMap::new();
        // The healthy instances come first, so they count if several have one address.
        for one in
            registered_here(&service).filter(|one| one.instance.namespace.is_none() && one.instance.group.is_none())
        {
            if !registered.contains(&TwinKey::of(&one.instance)) {
                let id = format!("tidings:{}:{name}@{}", self.source.own.name, one.instance.address);
                wanted.entry(id).or_insert_with(|| ServiceToExport::of(one));
            }
        }
        wanted
    }

    /// The node and the id of each entry of a service that an exporter of this cluster has written.
    fn in_catalog(&self, name: &str) -> BTreeSet<(Arc<str>, String)> {
        let mirror = self.source.mirror();
        let own = mirror.exported(name).map(|(_, one)| one).filter(|one| one.cluster == *self.source.own.name);
        own.map(|one| (Arc::clone(&one.node), one.id.clone())).collect_tree()
    }

    async fn write(&mut self, name: &Arc<str>, id: &str, service: &ServiceToExport) -> Result<(), SourceError> {
        match self.written.get(name).and_then(|written| written.get(id)) {
            Some(written) if written == service => return Ok(()),
            Some(written) if written.definition == service.definition => self.consul.renew(id, service.status).await?,
            None if self.count >= CONSUL_EXPORTS_MAX => {
                return Err(SourceError::new(format!(
                    "the limit is {CONSUL_EXPORTS_MAX} instances; export fewer services"
                )));
            }
            _ => {
                // A Consul agent tells its servers only of a registration that differs from the last one.
                self.registrations += 1;
                let mut definition = service.definition.clone();
                definition["Meta"][SERIAL] = format!("{}-{}", self.run, self.registrations).into();
                definition["Meta"][EXPORTED_BY] = (*self.source.own.name).into();
                self.consul.register(id, definition, service.status, ENTRY_TTL).await?;
            }
        }
        let written = self.written.entry(Arc::clone(name)).or_default();
        self.count += usize::from(written.insert(id.to_owned(), service.clone()).is_none());
        Ok(())
    }

    /// Renews all entries. One that the Consul agent or the catalog lacks is forgotten, and so registered again.
    async fn renew_if_due(&mut self) {
        if Instant::now() < self.renew_at {
            return;
        }
        self.renew_at = Instant::now() + RENEW_EVERY;
        let mut renewals = Vec::new();
        for (name, written) in &self.written {
            let (node, in_catalog) = (self.node_if_writer(name), self.in_catalog(name));
            for (id, service) in written {
                let is_listed = node.clone().is_some_and(|node| in_catalog.contains(&(node, id.clone())));
                let (consul, name, id, status) = (self.consul, Arc::clone(name), id.clone(), service.status);
                renewals.push(async move { (consul.renew(&id, status).await.is_ok() && is_listed, name, id) });
            }
        }
        let mut renewals = futures_util::stream::iter(renewals).buffer_unordered(RENEWALS_AT_ONCE);
        while let Some((is_renewed, name, id)) = renewals.next().await {
            if !is_renewed {
                self.written.entry(Arc::clone(&name)).or_default().remove(&id);
                self.given_up.entry(Arc::clone(&name)).or_default().insert(id);
                self.count -= 1;
                self.to_check.insert(name);
            }
        }
        self.to_check.extend(self.problems.keys().cloned());
    }
}
