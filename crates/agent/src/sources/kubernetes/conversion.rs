//! Turns the endpoints of slices into imports.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Endpoint, Host, Instance, InstanceStatus};
use tidings_core::sources::Import;

use super::objects::{EndpointConditions, EndpointSlice, SliceEndpoint};

/// The label with which Kubernetes names the Service of a slice.
pub(super) const SERVICE_LABEL: &str = "kubernetes.io/service-name";

/// The label with which a Service names the port of its instances' addresses.
const PORT_LABEL: &str = "tidings/port";

/// The node of an endpoint that is on none, such as a database outside of the cluster.
const NO_NODE: &str = "kubernetes";

/// The metadata key for the name of the pod.
const POD_KEY: &str = "kubernetes-pod";

/// The metadata key for the name of the Service's main port, if the pod lacks it.
const MISSING_PORT_KEY: &str = "kubernetes-missing-port";

/// The tag of a pod's IPv6 address if it has an IPv4 address too. Clients of Consul know it.
const IPV6_TAG: &str = "lan_ipv6";

/// One endpoint of one slice. Another slice may have the same endpoint, or another address of the same pod.
#[derive(Debug)]
pub(super) struct Candidate {
    import: Import,
    pod_uid: Option<String>,
    /// The port of its address; `None` if the Service names that.
    port_rank: Option<PortRank>,
}

/// Unless a Service names its main port, that is the one with the lowest rank: the first for TCP by name, because a
/// slice need not keep the order of the Service's ports.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum PortRank {
    Tcp(Arc<str>),
    Other(Arc<str>),
    NoPort,
}

/// Converts each endpoint of a slice. An error says why the slice is left out.
pub(super) fn candidates(slice: &EndpointSlice, default_namespace: &str) -> Result<Vec<Candidate>, String> {
    let endpoints = slice.endpoints.as_deref().unwrap_or_default();
    // The controller keeps a slice without endpoints and ports for a Service without pods.
    if endpoints.is_empty() {
        return Ok(Vec::new());
    }
    let (shared, port_rank) = shared_part(slice, default_namespace)?;
    let convert = |endpoint| candidate(shared.clone(), port_rank.clone(), &slice.metadata.namespace, endpoint);
    endpoints.iter().map(convert).collect()
}

/// The imports of one service: one for each address, or for both addresses of a pod with IPv4 and IPv6. The order of
/// the candidates does not matter, so all importers get the same.
pub(super) fn merge<'a>(candidates: impl Iterator<Item = &'a Candidate>) -> Vec<Import> {
    let mut unique: Vec<_> = candidates.collect();
    let main_ports = MainPorts::of(&unique);
    unique.sort_by(|a, b| a.precedence().cmp(&b.precedence()));
    unique.dedup_by_key(|candidate| candidate.import.instance.id.clone());
    let (ipv6, others): (Vec<_>, Vec<_>) = unique.into_iter().partition(|candidate| candidate.is_ipv6());
    let pods: BTreeMap<_, _> = others.iter().enumerate().filter_map(|(at, one)| Some((one.pod()?, at))).collect_tree();
    let mut imports: Vec<_> = others.iter().map(|candidate| main_ports.import_of(candidate)).collect();
    for candidate in ipv6 {
        match candidate.pod().and_then(|pod| pods.get(&pod)) {
            Some(&at) => {
                imports[at].instance.addresses.insert(IPV6_TAG.into(), candidate.import.instance.address.clone());
            }
            None => imports.push(main_ports.import_of(candidate)),
        }
    }
    imports
}

/// The main port of a service in each namespace. Pods that lack a named target port get slices without that port, so
/// no single slice tells.
struct MainPorts<'a>(BTreeMap<Option<&'a str>, &'a PortRank>);

impl<'a> MainPorts<'a> {
    /// Endpoints that serve count first, so that a starting pod with a further port cannot empty its service.
    fn of(candidates: &[&'a Candidate]) -> Self {
        let mut lowest = BTreeMap::new();
        for (Candidate { import, .. }, rank) in candidates.iter().filter_map(|one| Some((one, one.port_rank.as_ref()?)))
        {
            let offer = (!import.instance.status.is_serving(), rank);
            let main = lowest.entry(import.instance.namespace.as_deref()).or_insert(offer);
            *main = offer.min(*main);
        }
        Self(lowest.into_iter().map(|(namespace, (_, rank))| (namespace, rank)).collect_tree())
    }

    /// An endpoint without the main port must get no calls at another one, such as that for metrics.
    fn import_of(&self, candidate: &Candidate) -> Import {
        let mut import = candidate.import.clone();
        let main = self.0.get(&import.instance.namespace.as_deref()).copied();
        if let Some(PortRank::Tcp(name) | PortRank::Other(name)) = main
            && candidate.port_rank.as_ref().is_some_and(|own| Some(own) > main)
        {
            import.instance.status = InstanceStatus::Critical;
            import.instance.meta.insert(MISSING_PORT_KEY.into(), Arc::clone(name));
        }
        import
    }
}

impl Candidate {
    /// Of two candidates with one id, the smaller one counts. That is the healthier one: a new pod may have got the
    /// address of one that has ended.
    fn precedence(&self) -> impl Ord {
        let Import { node, instance } = &self.import;
        let gravity = (!instance.status.is_serving(), instance.status == InstanceStatus::Critical);
        (&instance.id, gravity, &self.port_rank, node, &self.pod_uid)
    }

    fn is_ipv6(&self) -> bool {
        matches!(self.import.instance.address.host, Host::Ip(ip) if ip.is_ipv6())
    }

    /// What the addresses of one pod have in common. The namespace is a part of it, because the writer of a
    /// slice can put any uid into it.
    fn pod(&self) -> Option<(Option<&str>, &str)> {
        Some((self.import.instance.namespace.as_deref(), self.pod_uid.as_deref()?))
    }
}

/// An instance with what all endpoints of a slice have in common.
fn shared_part(slice: &EndpointSlice, default_namespace: &str) -> Result<(Instance, Option<PortRank>), String> {
    let meta = &slice.metadata;
    let service = meta.label(SERVICE_LABEL).ok_or_else(|| format!("it needs the label {SERVICE_LABEL}"))?;
    let mut ports = BTreeMap::new();
    let mut other_than_tcp = BTreeSet::new();
    for port in slice.ports.iter().flatten() {
        let Some(number) = port.port else { continue };
        let number = u16::try_from(number).map_err(|_| format!("a port must be 0 to 65535, not {number}"))?;
        let name = port.name.as_deref().unwrap_or_default();
        ports.insert(name, (number, port.app_protocol.as_deref()));
        if port.protocol.as_deref().is_some_and(|protocol| protocol != "TCP") {
            other_than_tcp.insert(name);
        }
    }
    let rank = |name: &str| {
        if other_than_tcp.contains(name) { PortRank::Other(name.into()) } else { PortRank::Tcp(name.into()) }
    };
    let (port_rank, (port, protocol)) = match meta.label(PORT_LABEL) {
        Some(name) => {
            (None, *ports.get(name).ok_or_else(|| format!("it has no port {name:?}; change the label {PORT_LABEL}"))?)
        }
        None => {
            let first = ports.iter().map(|(name, port)| (Some(rank(name)), *port)).min();
            first.unwrap_or((Some(PortRank::NoPort), (0, None)))
        }
    };
    let mut instance = Instance::on_port(service, port).map_err(|error| error.to_string())?;
    instance.protocol = filled(protocol);
    instance.ports = ports.into_iter().filter_map(|(name, (port, _))| Some((filled(Some(name))?, port))).collect_tree();
    instance.namespace = (meta.namespace != default_namespace).then(|| meta.namespace.as_str().into());
    Ok((instance, port_rank))
}

fn candidate(
    mut instance: Instance,
    port_rank: Option<PortRank>,
    namespace: &str,
    endpoint: &SliceEndpoint,
) -> Result<Candidate, String> {
    let host = endpoint.addresses.iter().flatten().next().ok_or("an endpoint has no address")?;
    let host = host.parse().map_or_else(|_| Host::Name(host.as_str().into()), Host::Ip);
    instance.address = Endpoint { host, port: instance.address.port };
    instance.id = format!("{}.{namespace}@{}", instance.service, instance.address).as_str().into();
    instance.status = status(endpoint.conditions.unwrap_or_default());
    instance.zone = filled(endpoint.zone.as_deref());
    let pod = endpoint.target_ref.as_ref();
    instance.meta.extend(filled(pod.and_then(|pod| pod.name.as_deref())).map(|name| (POD_KEY.into(), name)));
    let node = filled(endpoint.node_name.as_deref()).unwrap_or_else(|| NO_NODE.into());
    let pod_uid = pod.and_then(|pod| pod.uid.clone()).filter(|uid| !uid.is_empty());
    Ok(Candidate { import: Import { node, instance }, pod_uid, port_rank })
}

/// The API says that an absent `ready` or `serving` is true. `ready` alone is not enough, because it is always true for
/// a Service with `publishNotReadyAddresses`.
fn status(EndpointConditions { ready, serving, terminating }: EndpointConditions) -> InstanceStatus {
    match terminating.unwrap_or(false) {
        false if ready.unwrap_or(true) => InstanceStatus::Passing,
        true if serving.unwrap_or(true) => InstanceStatus::Draining,
        _ => InstanceStatus::Critical,
    }
}

fn filled(text: Option<&str>) -> Option<Arc<str>> {
    text.filter(|text| !text.is_empty()).map(Arc::from)
}
