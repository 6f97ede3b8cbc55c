//! The instances and services that clients of Nacos are given.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use serde::Serialize;
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64;

use super::instance::{DEFAULT_CLUSTER, NacosDetails};
use super::name::{NacosName, parse_group, parse_namespace};
use super::ref_time::{RefClock, RefTime};
use crate::state::HttpState;
use tidings_agent_runtime::catalog::caller::for_caller;
use tidings_agent_runtime::catalog::listing::{ListedInstance, has_lost_its_lease, listed};
use tidings_agent_runtime::catalog::memo::{InstanceMemo, MemoValue, json_text};
use tidings_agent_runtime::catalog::metadata::client_meta;
use tidings_agent_runtime::catalog::summaries::ServiceSummaries;
use tidings_agent_runtime::formats::dubbo::{DubboRole, is_application, is_provider, provider_parameters};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Instance, InstanceStatus};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ServiceInstance};

/// Clients without a stream ask again after this time, because nothing is pushed over UDP.
const CACHE_MILLIS: u64 = 1_000;

/// Maximum size of a list of clusters, in bytes.
const CLUSTERS_BYTES_MAX: usize = 1_024;

/// Maximum number of queries whose last host is remembered.
const LAST_HOSTS_MAX: usize = 16_384;

/// A service, and the clusters that a client asks for: with commas, or empty for all.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct HostQuery {
    pub(super) name: NacosName,
    clusters: String,
}

impl HostQuery {
    pub(super) fn new(name: NacosName, clusters: &str) -> Result<Self, ErrorResponse> {
        if clusters.len() > CLUSTERS_BYTES_MAX {
            let text = format!("clusters has {} bytes, the limit is {CLUSTERS_BYTES_MAX}", clusters.len());
            return Err(ErrorResponse::bad_request(text));
        }
        Ok(Self { name, clusters: clusters.to_owned() })
    }

    fn takes(&self, host: &NacosHost) -> bool {
        self.clusters.is_empty() || self.clusters.split(',').any(|cluster| cluster == host.cluster_name)
    }
}

/// An instance as clients get it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct NacosHost {
    instance_id: String,
    ip: String,
    port: u16,
    weight: f64,
    pub(super) healthy: bool,
    enabled: bool,
    ephemeral: bool,
    cluster_name: String,
    service_name: String,
    metadata: BTreeMap<String, String>,
}

impl NacosHost {
    fn can_be_called(&self) -> bool {
        self.healthy && self.weight > 0.0
    }

    pub(super) fn of(listed: ListedInstance<'_>, name: &NacosName) -> Self {
        let instance = &listed.one.instance;
        let details = NacosDetails::of(instance);
        let cluster = details.as_ref().map_or(DEFAULT_CLUSTER, |details| &details.cluster);
        let (ip, port, service_name) = (instance.address.host.to_string(), instance.address.port, name.with_group());
        Self {
            instance_id: format!("{ip}#{port}#{cluster}#{service_name}"),
            ip,
            port,
            weight: instance.exact_weight(),
            healthy: listed.gets_calls,
            enabled: listed.gets_calls || is_only_unhealthy(listed),
            ephemeral: details.as_ref().is_none_or(|details| details.lease.is_some()),
            cluster_name: cluster.to_owned(),
            service_name,
            metadata: metadata(instance, name, details.is_some()),
        }
    }

    fn identity(&self) -> (&str, Option<&String>) {
        (&self.instance_id, self.metadata.get("protocol"))
    }
}

/// A host with its text and the hash of that.
#[derive(Clone)]
pub(super) struct KeptHost {
    host: Arc<NacosHost>,
    pub(super) text: Arc<[u8]>,
    pub(super) hash: u64,
}

impl From<NacosHost> for KeptHost {
    fn from(host: NacosHost) -> Self {
        let text = json_text(&host);
        Self { host: Arc::new(host), hash: xxh3_64(&text), text }
    }
}

impl std::ops::Deref for KeptHost {
    type Target = NacosHost;

    fn deref(&self) -> &NacosHost {
        &self.host
    }
}

impl MemoValue for KeptHost {
    /// The host has the same texts again, and a node of its map of metadata.
    fn heap_bytes(&self) -> usize {
        2 * self.text.len() + size_of::<NacosHost>() + 512
    }
}

/// Whether Nacos would still list an instance that gets no calls. It drops those that are disabled or lost. Dubbo
/// calls all that are listed as enabled.
fn is_only_unhealthy(listed: ListedInstance<'_>) -> bool {
    let is_failing = matches!(listed.instance.status, InstanceStatus::Critical | InstanceStatus::Starting);
    is_failing && !is_for_dubbo(&listed.instance) && listed.is_accounted_for() && !has_lost_its_lease(&listed.instance)
}

fn is_for_dubbo(instance: &Instance) -> bool {
    is_provider(instance) || is_application(instance)
}

fn metadata(instance: &Instance, name: &NacosName, is_of_nacos: bool) -> BTreeMap<String, String> {
    if name.dubbo().is_some_and(|dubbo| dubbo.role == DubboRole::Provider) {
        return provider_parameters(instance).into_iter().map(|(key, value)| (key.to_owned(), value)).collect_tree();
    }
    let fields = [("version", &instance.version), ("zone", &instance.zone)].into_iter().filter(|_| !is_of_nacos);
    let fields = fields.filter_map(|(key, value)| Some((key, value.as_deref()?.into())));
    fields.chain(client_meta(instance)).map(|(key, value)| (key.to_owned(), value.into_owned())).collect_tree()
}

/// The names under which clients find the instances of a service. Providers of Dubbo have one for each variant.
fn names_of(part: &Arc<Service>) -> Vec<String> {
    let names: BTreeSet<_> = part.all().iter().map(|one| NacosName::of_instance(&one.instance)).collect_tree();
    names.into_iter().collect()
}

pub(super) struct NacosListing {
    http: Arc<HttpState>,
    pub(super) clock: RefClock,
    kept_hosts: InstanceMemo<KeptHost>,
    names: ServiceSummaries<Vec<String>>,
    last_hosts: Mutex<BTreeMap<HostQuery, ServiceInstance>>,
}

impl NacosListing {
    pub(super) fn new(http: Arc<HttpState>) -> Self {
        let names = ServiceSummaries::new(&http.reader, Some(&http.changes));
        Self { http, names, clock: RefClock::new(), kept_hosts: InstanceMemo::default(), last_hosts: Mutex::default() }
    }

    /// The [`hosts`](Self::hosts) for an answer, with its time. Counts the request.
    pub(super) fn discover(&self, query: &HostQuery) -> Result<(RefTime, Vec<KeptHost>), ErrorResponse> {
        let NacosName { service, namespace, group, .. } = &query.name;
        self.http.note_discovery(service, &LookupScope::of(namespace.as_deref(), group.as_deref()));
        Ok((self.clock.for_answer(), self.hosts(query)?))
    }

    /// The hosts that are enabled, each address once.
    pub(super) fn hosts(&self, query: &HostQuery) -> Result<Vec<KeptHost>, ErrorResponse> {
        if self.http.knows_nothing() {
            return Err(self.http.cannot_tell());
        }
        let Some(service) = self.http.reader.service(&query.name.service).map(for_caller) else {
            return Ok(Vec::new());
        };
        let instances: Vec<_> = listed(&service).filter(|one| query.name.takes(&one.instance)).collect();
        let (name, make) = (xxh3_64(query.name.with_group().as_bytes()), |one| NacosHost::of(one, &query.name).into());
        let hosts = self.kept_hosts.values(&service, instances.iter().copied(), |_| name, make);
        let hosts = hosts.into_iter().zip(instances.iter().map(|listed| listed.one));
        let mut hosts: Vec<_> = hosts.filter(|(host, _)| query.takes(host)).collect();
        hosts.sort_by(|(a, _), (b, _)| (a.identity(), b.healthy, b.enabled).cmp(&(b.identity(), a.healthy, a.enabled)));
        hosts.dedup_by(|(a, _), (b, _)| a.identity() == b.identity());
        if let Some((host, one)) = hosts.iter().min_by_key(|(host, _)| !host.enabled) {
            self.remember(query, one, host.enabled);
        }
        Ok(hosts.into_iter().map(|(host, _)| host).filter(|host| host.enabled).collect())
    }

    /// A host that the query has had, disabled and unhealthy. Subscribers for Python, Node and Go ignore an empty list,
    /// and would go on calling the last instance. So they get this one in its place. Dubbo accepts empty lists, and
    /// dubbo-go would take a disabled host for a provider.
    pub(super) fn last_host(&self, query: &HostQuery) -> Option<NacosHost> {
        let last = self.last_hosts.lock().unwrap_or_else(PoisonError::into_inner).get(query).cloned()?;
        let host = NacosHost::of(ListedInstance { one: &last, gets_calls: false }, &query.name);
        (!is_for_dubbo(&last.instance)).then_some(NacosHost { enabled: false, ..host })
    }

    /// The number of services in a namespace and a group, and the names on one page. Pages count from 1.
    pub(super) fn services(
        &self,
        namespace: &str,
        group: &str,
        page: u64,
        size: u64,
    ) -> Result<(usize, Vec<String>), ErrorResponse> {
        if self.http.knows_nothing() {
            return Err(self.http.cannot_tell());
        }
        let scope = (parse_namespace(namespace)?, parse_group(group)?);
        let parts = self.names.within(&LookupScope::of(scope.0.as_deref(), scope.1.as_deref()), names_of);
        let names: BTreeSet<&String> = parts.iter().flat_map(|names| names.iter()).collect_tree();
        let [skipped, size] =
            [page.saturating_sub(1).saturating_mul(size), size].map(|n| n.try_into().unwrap_or(usize::MAX));
        Ok((names.len(), names.into_iter().skip(skipped).take(size).cloned().collect()))
    }

    fn remember(&self, query: &HostQuery, one: &ServiceInstance, is_enabled: bool) {
        let mut last_hosts = self.last_hosts.lock().unwrap_or_else(PoisonError::into_inner);
        if last_hosts.contains_key(query) {
            if !is_enabled {
                return;
            }
        } else if last_hosts.len() >= LAST_HOSTS_MAX {
            last_hosts.pop_first();
        }
        last_hosts.insert(query.clone(), one.clone());
    }
}

/// The `serviceInfo` of a response, as JSON that is joined from the texts of the hosts. Over HTTP, its `name` includes
/// the group.
pub(super) fn service_info(query: &HostQuery, name: &str, time: RefTime, hosts: &[KeptHost]) -> Vec<u8> {
    let info = json!({
        "name": name,
        "groupName": query.name.group_name(),
        "clusters": query.clusters,
        "cacheMillis": CACHE_MILLIS,
        "lastRefTime": time,
        "checksum": "",
        // Without this, the client for Rust ignores a list that has nothing to call.
        "allIPs": !hosts.iter().any(|host| host.can_be_called()),
        "reachProtectionThreshold": false,
    });
    let texts: Vec<_> = hosts.iter().map(|host| &*host.text).collect();
    let list = [b"[", &texts.join(&b',')[..], b"]"].concat();
    with_json_field(&info, "hosts", &list)
}

/// The text of an object that is not empty, with a further field whose value is JSON already.
pub(super) fn with_json_field(object: &Value, key: &str, value: &[u8]) -> Vec<u8> {
    let others = object.to_string();
    [format!("{{{key:?}:").as_bytes(), value, b",", &others.as_bytes()[1..]].concat()
}
