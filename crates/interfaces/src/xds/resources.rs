//! Builds the resources of xDS from the view. The listener, routes, cluster and endpoints of a service have one name.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use prost::Message as _;

use super::balancer::{OUTLIER_DETECTION, XdsBalancer};
use super::messages::{
    AnyMessage, ApiListener, AssignmentPolicy, CircuitBreakers, CircuitThresholds, ClusterLoadAssignment,
    CommonLbConfig, ConfigSource, EdsClusterConfig, HttpConnectionManager, HttpFilter, HttpProtocolOptions, LbEndpoint,
    Listener, LocalityLbEndpoints, Rds, Route, RouteAction, RouteConfiguration, RouteMatch, UpstreamConnectionOptions,
    UseDownstreamHttpConfig, VirtualHost, XdsAddress, XdsCluster, XdsEndpoint, XdsLocality, XdsSocketAddress,
    XdsTcpKeepalive, extension,
};
use tidings_agent_runtime::catalog::changes::Topic;
use tidings_agent_runtime::catalog::listing::listed;
use tidings_agent_runtime::catalog::regions::{by_priority, region_of};
use tidings_core::ledger::metadata::zone_of_instance;
use tidings_core::records::{Host, Instance, InstanceStatus, check_name};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ViewReader};

/// The name of the route configuration that has a virtual host for each service. No service can have this name.
pub(super) const ALL_ROUTES: &str = "/services";

/// Tells a client to fetch a resource over the same stream.
const ADS: Option<ConfigSource> = Some(ConfigSource { ads: Some(()), resource_api_version: 2 });

/// The types of resources, in the order in which xDS wants changes sent: a cluster before the route to it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ResourceType {
    Cluster,
    Endpoints,
    Listener,
    Routes,
}

impl ResourceType {
    pub const ALL: [Self; 4] = [Self::Cluster, Self::Endpoints, Self::Listener, Self::Routes];

    pub const fn url(self) -> &'static str {
        match self {
            Self::Cluster => "type.googleapis.com/envoy.config.cluster.v3.Cluster",
            Self::Endpoints => "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment",
            Self::Listener => "type.googleapis.com/envoy.config.listener.v3.Listener",
            Self::Routes => "type.googleapis.com/envoy.config.route.v3.RouteConfiguration",
        }
    }

    /// The names to which a wildcard subscribes. There are no listeners among them: those are only for gRPC clients.
    pub(super) fn wildcard_names(self, reader: &ViewReader) -> Vec<Arc<str>> {
        if self == Self::Cluster { service_names(reader) } else { Vec::new() }
    }

    /// Whether a change of an instance can change such a resource.
    pub(super) fn follows_instances(self, balancer: XdsBalancer) -> bool {
        self == Self::Endpoints || (self == Self::Cluster && balancer.ejects())
    }

    /// The changes of the view that can change the resource with this name.
    pub(super) fn topic(self, name: &str, balancer: XdsBalancer) -> Option<Topic> {
        match self {
            Self::Routes if name == ALL_ROUTES => Some(Topic::ServiceNames),
            _ if self.follows_instances(balancer) => {
                parse_name(name).map(|(service, _)| Topic::Service(service.into()))
            }
            _ => None,
        }
    }

    /// What the resource with this name is built from; `None` if there is no such resource.
    ///
    /// A service without instances has resources too. A client that starts before its servers then calls them as soon
    /// as they register.
    pub(super) fn source(self, name: &str, reader: &ViewReader, balancer: XdsBalancer) -> Option<ResourceSource> {
        if self == Self::Routes && name == ALL_ROUTES {
            return Some(ResourceSource::ServiceNames(service_names(reader)));
        }
        let (service, scope) = parse_name(name)?;
        Some(match self {
            Self::Endpoints => ResourceSource::Instances(by_priority(reader, &scope, service)),
            Self::Cluster if balancer.ejects() && has_spare_endpoint(&by_priority(reader, &scope, service)) => {
                ResourceSource::SpareEndpoint
            }
            _ => ResourceSource::Name,
        })
    }

    pub(super) fn build(self, name: &str, source: &ResourceSource, balancer: XdsBalancer) -> AnyMessage {
        let value = match (self, source) {
            (_, ResourceSource::ServiceNames(names)) => all_routes(names).encode_to_vec(),
            (_, ResourceSource::Instances(regions)) => endpoints(name, regions, balancer).encode_to_vec(),
            (Self::Endpoints, _) => endpoints(name, &[], balancer).encode_to_vec(),
            (Self::Cluster, ResourceSource::SpareEndpoint) => {
                XdsCluster { outlier_detection: Some(OUTLIER_DETECTION), ..cluster(name, balancer) }.encode_to_vec()
            }
            (Self::Cluster, _) => cluster(name, balancer).encode_to_vec(),
            (Self::Listener, _) => listener(name).encode_to_vec(),
            (Self::Routes, _) => {
                let virtual_hosts = vec![virtual_host(name, vec!["*".to_owned()])];
                RouteConfiguration { name: name.to_owned(), virtual_hosts }.encode_to_vec()
            }
        };
        AnyMessage { type_url: self.url().to_owned(), value }
    }
}

/// What a resource depends on. While that stays the same, the resource is not built again.
#[derive(Debug)]
pub(super) enum ResourceSource {
    /// Only its own name.
    Name,
    /// Its name, and that the client may eject an instance.
    SpareEndpoint,
    ServiceNames(Vec<Arc<str>>),
    /// The service in each region, by priority.
    Instances(Vec<Arc<Service>>),
}

impl ResourceSource {
    pub(super) fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Name, Self::Name) | (Self::SpareEndpoint, Self::SpareEndpoint) => true,
            (Self::ServiceNames(a), Self::ServiceNames(b)) => a == b,
            (Self::Instances(a), Self::Instances(b)) => a.iter().map(Arc::as_ptr).eq(b.iter().map(Arc::as_ptr)),
            _ => false,
        }
    }
}

/// Reads `SERVICE[~NAMESPACE[~GROUP]]`, or the same with slashes. gRPC makes the name the authority of each call, in
/// which HTTP/2 allows no slash. The names for which gRPC servers ask contain a `?`, and are not served.
fn parse_name(name: &str) -> Option<(&str, LookupScope)> {
    let mut parts = name.splitn(3, if name.contains('/') { '/' } else { '~' });
    let service = parts.next().filter(|service| check_name("service", service).is_ok() && !name.contains('?'))?;
    Some((service, LookupScope::of(parts.next(), parts.next())))
}

/// The services without a namespace and group whose names can be host names, also those that only failover finds. Envoy
/// rejects a whole response for one name that it cannot use.
fn service_names(reader: &ViewReader) -> Vec<Arc<str>> {
    let services = reader.scoped(LookupScope::new().failover()).services();
    services.iter().map(|service| service.name()).filter(|name| is_host(name)).cloned().collect()
}

/// Whether [`service_names`] has this one.
pub(super) fn is_listed_service(name: &str, reader: &ViewReader) -> bool {
    is_host(name) && reader.scoped(LookupScope::new().failover()).service(name).is_some()
}

fn is_host(name: &str) -> bool {
    name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

fn listener(name: &str) -> Listener {
    let router = extension("envoy.extensions.filters.http.router.v3.Router", &());
    let manager = HttpConnectionManager {
        rds: Some(Rds { config_source: ADS, route_config_name: name.to_owned() }),
        http_filters: vec![HttpFilter { name: "router".to_owned(), typed_config: Some(router) }],
    };
    let manager =
        extension("envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager", &manager);
    Listener { name: name.to_owned(), api_listener: Some(ApiListener { api_listener: Some(manager) }) }
}

fn all_routes(services: &[Arc<str>]) -> RouteConfiguration {
    // Domains must be unique, whatever their case.
    let hosts: BTreeMap<String, &str> = services.iter().map(|name| (name.to_ascii_lowercase(), &**name)).collect();
    let hosts = hosts.into_iter().map(|(host, name)| virtual_host(name, vec![format!("{host}:*"), host]));
    RouteConfiguration { name: ALL_ROUTES.to_owned(), virtual_hosts: hosts.collect() }
}

fn virtual_host(cluster: &str, domains: Vec<String>) -> VirtualHost {
    let matches = Some(RouteMatch { prefix: Some(String::new()) });
    // By default Envoy cuts each response after 15 s, and its user cannot edit this route.
    let route = Route { matches, route: Some(RouteAction { cluster: cluster.to_owned(), timeout: Some(()) }) };
    VirtualHost { name: cluster.to_owned(), domains, routes: vec![route] }
}

/// By default, Envoy and gRPC clients refuse calls to a service beyond 1,024 open ones, however many instances it has.
/// Clients in Java read this number with a sign.
const NO_CALL_LIMIT: Option<u32> = Some(i32::MAX as u32);

/// A call has no time limit, so these probes end one that waits for a host that has fallen silent, after 25 s.
const KEEPALIVE: XdsTcpKeepalive =
    XdsTcpKeepalive { keepalive_time: Some(10), keepalive_interval: Some(5), keepalive_probes: Some(3) };

fn cluster(name: &str, balancer: XdsBalancer) -> XdsCluster {
    const OPTIONS: &str = "envoy.extensions.upstreams.http.v3.HttpProtocolOptions";
    let both = UseDownstreamHttpConfig { http_protocol_options: Some(()), http2_protocol_options: Some(()) };
    let options = extension(OPTIONS, &HttpProtocolOptions { use_downstream_protocol_config: Some(both) });
    let thresholds = vec![CircuitThresholds {
        max_connections: NO_CALL_LIMIT,
        max_pending_requests: NO_CALL_LIMIT,
        max_requests: NO_CALL_LIMIT,
    }];
    XdsCluster {
        name: name.to_owned(),
        discovery_type: 3,
        eds_cluster_config: Some(EdsClusterConfig { eds_config: ADS }),
        lb_policy: balancer.lb_policy(),
        load_balancing_policy: balancer.load_balancing_policy(),
        outlier_detection: None,
        circuit_breakers: Some(CircuitBreakers { thresholds }),
        upstream_connection_options: Some(UpstreamConnectionOptions { tcp_keepalive: Some(KEEPALIVE) }),
        // By default Envoy calls unhealthy instances too once they are more than half.
        common_lb_config: Some(CommonLbConfig { healthy_panic_threshold: Some(()) }),
        typed_extension_protocol_options: BTreeMap::from([(OPTIONS.to_owned(), options)]),
    }
}

/// The values of Envoy's `HealthStatus`.
const HEALTHY: i32 = 1;
const UNHEALTHY: i32 = 2;
const DRAINING: i32 = 3;

/// With this, one healthy instance among 10,000 keeps all calls in its region. By default, Envoy begins to send calls
/// to the next priority when fewer than 72 % are healthy.
const OVERPROVISIONING_PERCENT: u32 = 1_000_000;

/// Each region is one priority. gRPC clients reject a gap in the priorities, and do not count one without an instance
/// to call. So only regions that have one are listed, or else only the first.
fn endpoints(name: &str, regions: &[Arc<Service>], balancer: XdsBalancer) -> ClusterLoadAssignment {
    let (mut endpoints, mut taken, mut priority) = (Vec::new(), BTreeSet::new(), 0);
    for service in regions {
        let localities = localities(service, balancer, &mut taken);
        if localities.iter().any(|locality| locality.load_balancing_weight.is_some()) {
            endpoints.extend(localities.into_iter().map(|locality| LocalityLbEndpoints { priority, ..locality }));
            priority += 1;
        }
    }
    if let Some(first) = regions.first().filter(|_| priority == 0) {
        endpoints = localities(first, balancer, &mut BTreeSet::new());
    }
    let policy = (priority > 1).then_some(AssignmentPolicy { overprovisioning_factor: Some(OVERPROVISIONING_PERCENT) });
    ClusterLoadAssignment { cluster_name: name.to_owned(), endpoints, policy }
}

/// Whether the region that gets the calls has two endpoints for them. gRPC would otherwise eject the last one, or keep
/// it ejected after the others have left. It takes all instances back when its outlier detection ends.
fn has_spare_endpoint(regions: &[Arc<Service>]) -> bool {
    for service in regions {
        let mut called = listed(service).filter(|one| one.gets_calls).filter_map(|one| endpoint_address(&one.instance));
        if let Some(first) = called.next() {
            return called.any(|other| other != first);
        }
    }
    false
}

/// Clients reject all endpoints if one has a host name, no weight, or the address of another.
fn endpoint_address(instance: &Instance) -> Option<SocketAddr> {
    let Host::Ip(ip) = instance.address.host else { return None };
    let port = instance.address.port;
    (instance.weight != 0 && port != 0).then(|| SocketAddr::new(ip.to_canonical(), port))
}

/// The instances of one region by locality. `taken` has the addresses that are listed already.
fn localities(
    service: &Arc<Service>,
    balancer: XdsBalancer,
    taken: &mut BTreeSet<SocketAddr>,
) -> Vec<LocalityLbEndpoints> {
    let mut instances: Vec<_> = listed(service).filter(|one| !one.is_out_of_reach()).collect();
    instances.sort_by_key(|one| !one.gets_calls);
    let mut zones = BTreeMap::<_, LocalityLbEndpoints>::new();
    for one in &instances {
        let instance = &one.instance;
        let Some(addr) = endpoint_address(instance) else { continue };
        if !taken.insert(addr) {
            continue;
        }
        let zone = balancer.locality(zone_of_instance(instance, &one.member), instance.weight);
        let locality = zones.entry(zone.clone()).or_default();
        let region = || region_of(one).map(ToString::to_string).unwrap_or_default();
        locality.locality.get_or_insert_with(|| XdsLocality { region: region(), zone: zone.into_owned() });
        let health_status = match instance.status {
            _ if one.gets_calls => HEALTHY,
            InstanceStatus::Draining => DRAINING,
            _ => UNHEALTHY,
        };
        if one.gets_calls {
            let sum = locality.load_balancing_weight.get_or_insert(0);
            *sum = sum.saturating_add(instance.weight);
        }
        let socket_address = Some(XdsSocketAddress { address: addr.ip().to_string(), port_value: addr.port().into() });
        let endpoint = Some(XdsEndpoint { address: Some(XdsAddress { socket_address }) });
        locality.lb_endpoints.push(LbEndpoint {
            endpoint,
            health_status,
            load_balancing_weight: Some(instance.weight),
        });
    }
    zones.into_values().collect()
}
