//! Puts the instances of the cluster into an etcd.
//!
//! All exporters write the same keys under the same lease. Each one writes a change when it sees it. Any other
//! difference is repaired only after a while, because another exporter may have seen a change first.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use tidings_core::collect::CollectTree as _;
use tokio::time::{Instant, sleep};

use super::EtcdSource;
use super::api::{EtcdClient, Streamed, encoded, number};
use super::entries::{lease_of, leases_of};
use crate::catalog::caller::with_weights_for_values;
use crate::catalog::listing::listed;
use crate::formats::etcd_keys::KeySource;
use crate::sources::client::SourceError;
use crate::sources::other_registry::{ChangedNames, gets_calls_elsewhere, registered_here};
use crate::sources::twins::TwinKey;

/// The most keys that are exported to etcd.
pub const ETCD_EXPORTS_MAX: usize = 10_000;

const LEASE_TTL: Duration = Duration::from_secs(10);
const KEEP_ALIVE_EVERY: Duration = Duration::from_secs(2);

/// How long the keys of a service must have rested before they are repaired, and how long a repair waits for that.
const REPAIR_AFTER: Duration = Duration::from_millis(500);
const REPAIR_WITHIN: Duration = Duration::from_secs(5);

/// How soon a service is tried again that could not be exported whole.
const PROBLEM_RETRY_AFTER: Duration = Duration::from_secs(2);

/// The most keys in one request. etcd takes 128 operations, and 1.5 MiB.
const BATCH_KEYS_MAX: usize = 16;

/// Exports until the lease is lost.
pub(super) async fn run(source: &EtcdSource, etcd: &EtcdClient<'_>) -> Result<Infallible, SourceError> {
    let own = &source.registry.own;
    own.require_view()?;
    let lease = lease_of(&own.name, &source.registry.exported, &source.prefixes);
    if !keep_alive(etcd, lease).await? {
        let request = json!({ "ID": lease.to_string(), "TTL": LEASE_TTL.as_secs() });
        // Another exporter may have been faster.
        if let Err(error) = etcd.call::<IgnoredAny>("lease/grant", &request).await
            && !keep_alive(etcd, lease).await?
        {
            return Err(error);
        }
    }
    let export = EtcdExport {
        source,
        etcd,
        lease,
        own_leases: leases_of(&own.name),
        written: BTreeMap::new(),
        count: 0,
        repairs: BTreeMap::new(),
        problems: BTreeMap::new(),
    };
    tokio::select! {
        failed = keep_lease(source, etcd, lease) => failed,
        failed = export.run() => failed,
    }
}

async fn keep_lease(source: &EtcdSource, etcd: &EtcdClient<'_>, lease: i64) -> Result<Infallible, SourceError> {
    loop {
        sleep(KEEP_ALIVE_EVERY).await;
        if source.vouches_for(lease) && !keep_alive(etcd, lease).await? {
            return Err(SourceError::new("the lease of the export has ended"));
        }
    }
}

/// Returns whether the lease exists.
async fn keep_alive(etcd: &EtcdClient<'_>, lease: i64) -> Result<bool, SourceError> {
    #[derive(Deserialize)]
    struct GatewayLease {
        #[serde(rename = "TTL", default, deserialize_with = "number")]
        ttl: i64,
    }
    let answer: Streamed<GatewayLease> = etcd.call("lease/keepalive", &json!({ "ID": lease.to_string() })).await?;
    Ok(answer.result()?.ttl > 0)
}

/// Keys with their values.
type Keys = BTreeMap<String, String>;

impl EtcdSource {
    /// The keys below the prefixes that this agent's own API of etcd would list for the instances that get calls.
    fn wanted(&self, name: &str) -> Keys {
        let Self { registry, prefixes, .. } = self;
        let (service, registered) =
            (with_weights_for_values(registry.own.service(name)), registry.mirror().registered(name));
        let mut wanted = Keys::new();
        let has_weighted = listed(&service).any(|one| gets_calls_elsewhere(&one) && one.instance.weight > 0);
        for one in registered_here(&service)
            .filter(|one| gets_calls_elsewhere(one) && !registered.contains(&TwinKey::of(&one.instance)))
        {
            for (key, source) in KeySource::all_of(&one.one.instance, prefixes).filter(|(key, _)| prefixes.covers(key))
            {
                if has_weighted && one.instance.weight == 0 && !source.carries_weight() {
                    continue;
                }
                wanted.entry(key.into_owned()).or_insert_with(|| source.value_and_lease().0.into_owned());
            }
        }
        wanted
    }

    /// Whether to renew the lease. An exporter in doubt deletes no keys that it does not know, but neither does it
    /// keep them alive. If no other exporter does, the lease ends, and this one writes its own keys again.
    fn vouches_for(&self, lease: i64) -> bool {
        let knows_all_keys = |name: &Arc<str>| {
            let wanted = self.wanted(name);
            self.registry.mirror().exported(name).all(|(key, one)| one.lease != lease || wanted.contains_key(key))
        };
        !self.registry.own.is_in_doubt() || self.registry.all_names().iter().all(knows_all_keys)
    }
}

/// A repair is due at the earlier of two times, so that a service that never rests gets it too.
struct Repair {
    when_rested: Instant,
    at_the_latest: Instant,
}

impl Repair {
    fn after(wait: Duration) -> Self {
        Self { when_rested: Instant::now() + wait, at_the_latest: Instant::now() + REPAIR_WITHIN }
    }

    fn is_due(&self) -> bool {
        self.when_rested.min(self.at_the_latest) <= Instant::now()
    }
}

struct EtcdExport<'a> {
    source: &'a EtcdSource,
    etcd: &'a EtcdClient<'a>,
    lease: i64,
    own_leases: Range<i64>,
    /// The keys of each service as this exporter has last written them, and how many that are.
    written: BTreeMap<Arc<str>, Keys>,
    count: usize,
    /// When to compare a service with the mirror.
    repairs: BTreeMap<Arc<str>, Repair>,
    /// The services that are not exported whole, and why.
    problems: BTreeMap<Arc<str>, String>,
}

impl EtcdExport<'_> {
    async fn run(mut self) -> Result<Infallible, SourceError> {
        let registry = &self.source.registry;
        let mut changes = registry.changes_to_export();
        loop {
            let ChangedNames { here, there } = changes.next(REPAIR_AFTER / 2).await?;
            for name in here.union(&there).filter(|name| registry.exported.has(name)) {
                let repair = self.repairs.entry(Arc::clone(name)).or_insert_with(|| Repair::after(REPAIR_AFTER));
                repair.when_rested = Instant::now() + REPAIR_AFTER;
                self.export_service(name, false).await?;
            }
            // An exporter that is cut off would undo the work of the others again and again.
            if !registry.own.is_in_doubt() {
                let due: Vec<_> =
                    self.repairs.iter().filter(|(_, one)| one.is_due()).map(|(name, _)| Arc::clone(name)).collect();
                for name in due {
                    self.repairs.remove(&name);
                    self.export_service(&name, true).await?;
                }
            }
            let problem = self.problems.first_key_value().map(|(name, why)| format!("{name}: {why}"));
            registry.show_export(self.count, problem);
        }
    }

    /// Writes what has changed in the cluster. A repair also writes what differs in the mirror.
    async fn export_service(&mut self, name: &Arc<str>, is_repair: bool) -> Result<(), SourceError> {
        self.source.registry.own.require_view()?;
        let before = self.written.remove(name).unwrap_or_default();
        self.count -= before.len();
        let mut wanted = self.source.wanted(name);
        let mut problem = None;
        while self.count + wanted.len() > ETCD_EXPORTS_MAX && wanted.pop_last().is_some() {
            problem = Some(format!("the limit is {ETCD_EXPORTS_MAX} keys; export fewer services"));
        }
        for batch in self.operations(name, &before, &wanted, is_repair).chunks(BATCH_KEYS_MAX) {
            match self.etcd.call::<IgnoredAny>("kv/txn", &json!({ "success": batch })).await {
                Ok(_) => {}
                // The user may lack the rights for some services only.
                Err(error) if error.status().is_some() => problem = Some(error.to_string()),
                Err(error) => return Err(error),
            }
        }
        self.count += wanted.len();
        self.written.extend((!wanted.is_empty()).then(|| (Arc::clone(name), wanted)));
        if let Some(problem) = problem {
            self.source.registry.count_export_failure();
            self.problems.insert(Arc::clone(name), problem);
            self.repairs.insert(Arc::clone(name), Repair::after(PROBLEM_RETRY_AFTER));
        } else if is_repair {
            self.problems.remove(name);
        }
        Ok(())
    }

    /// The puts come first, so that a service is not empty while its instances are replaced.
    fn operations(&self, name: &str, before: &Keys, wanted: &Keys, is_repair: bool) -> Vec<Value> {
        let mirror = self.source.registry.mirror();
        let there: BTreeMap<_, _> =
            mirror.exported(name).filter(|(_, one)| self.own_leases.contains(&one.lease)).collect_tree();
        let needs_put = |(key, value): &(&String, &String)| {
            let lease_there = there.get(key).filter(|one| one.value == **value).map(|one| one.lease);
            // A key is taken over from another lease only once, because its exporter may still run.
            if before.get(*key) == Some(value) {
                is_repair && lease_there.is_none()
            } else {
                lease_there != Some(self.lease)
            }
        };
        let strays = there.keys().copied().filter(|key| is_repair && !before.contains_key(*key));
        let ended = before.keys().chain(strays).filter(|key| !wanted.contains_key(*key));
        let puts = wanted.iter().filter(needs_put).map(|(key, value)| self.put(key, value));
        puts.chain(ended.map(|key| self.if_exported(key, &json!({ "request_delete_range": { "key": encoded(key) } }))))
            .collect()
    }

    /// Puts a key, unless a client of etcd has it.
    fn put(&self, key: &str, value: &str) -> Value {
        let put =
            json!({ "request_put": { "key": encoded(key), "value": encoded(value), "lease": self.lease.to_string() } });
        let is_absent = json!({ "key": encoded(key), "target": "CREATE", "result": "EQUAL", "create_revision": "0" });
        json!({ "request_txn": { "compare": [is_absent], "success": [put], "failure": [self.if_exported(key, &put)] } })
    }

    /// An operation that takes place only if an exporter of this cluster has the key.
    fn if_exported(&self, key: &str, operation: &Value) -> Value {
        let lease_is = |result, lease: i64| json!({ "key": encoded(key), "target": "LEASE", "result": result, "lease": lease.to_string() });
        let compare = [lease_is("GREATER", self.own_leases.start - 1), lease_is("LESS", self.own_leases.end)];
        json!({ "request_txn": { "compare": compare, "success": [operation] } })
    }
}
