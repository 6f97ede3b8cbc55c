//! The content of Eureka responses. Knows nothing of requests.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::registration::EurekaDetails;
use crate::state::HttpState;
use tidings::internal::unix_ms;
use tidings_agent_runtime::catalog::metadata::client_meta;
use tidings_agent_runtime::services::{EXTERNAL_ADDRESS, EXTERNAL_ID, EXTERNAL_NODE};
use tidings_core::ledger::metadata::zone_of_instance;
use tidings_core::records::{Host, Instance, InstanceStatus};
use tidings_core::view::ServiceInstance;

/// The Java class by which Eureka marks instances outside of Amazon's cloud.
pub(super) const DATA_CENTER: &str = "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo";

/// Eureka's defaults for the time between two renewals of a lease, and for its duration, in seconds.
pub(super) const RENEWAL_S: u64 = 30;
pub(super) const DURATION_S: u64 = 90;

/// An instance in Eureka's terms.
#[derive(Debug)]
pub(super) struct EurekaInstance<'a> {
    pub(super) details: EurekaDetails,
    pub(super) app: String,
    /// The IP address; empty if only a host name is known.
    pub(super) ip: String,
    pub(super) status: &'static str,
    pub(super) port: EurekaPort,
    pub(super) secure_port: EurekaPort,
    pub(super) metadata: BTreeMap<&'a str, Cow<'a, str>>,
    /// What a delta says has happened to the instance.
    pub(super) action: &'static str,
    pub(super) registered_ms: u64,
    pub(super) renewed_ms: u64,
}

/// A port, and whether the instance serves it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct EurekaPort {
    pub(super) number: u16,
    pub(super) is_enabled: bool,
}

/// The instances of each application, by its name.
#[derive(Debug)]
pub(super) struct EurekaApplications<'a> {
    pub(super) by_name: BTreeMap<String, Vec<EurekaInstance<'a>>>,
    pub(super) hash_code: String,
    /// Differs in each response. Some clients skip a delta that has the version and hash code of the last one.
    pub(super) version: String,
}

/// The name of the application for a service. Eureka writes it in upper case.
pub(super) fn app(service: &str) -> String {
    service.to_uppercase()
}

/// The instances in Eureka's terms.
pub(super) fn instances<'a>(
    http: &HttpState,
    all: impl IntoIterator<Item = &'a ServiceInstance>,
) -> Vec<EurekaInstance<'a>> {
    let now = unix_ms();
    let info = |offered: &'a ServiceInstance| {
        // `age` is the time since the member was last heard from. It counts as 0 for this agent's own member.
        let age = http.registry.seam().age(&offered.member.last_heard).map_or(0, |age| age.as_millis() as u64);
        let is_own = offered.member.peer.id == http.registry.id();
        EurekaInstance::of(offered, now.saturating_sub(if is_own { 0 } else { age }))
    };
    all.into_iter().map(info).collect()
}

pub(super) fn status_word(offered: &ServiceInstance) -> &'static str {
    match offered.instance.status {
        _ if offered.is_kept() => "UP",
        InstanceStatus::Passing | InstanceStatus::Warning => "UP",
        InstanceStatus::Starting => "STARTING",
        InstanceStatus::Critical => "DOWN",
        InstanceStatus::Draining | InstanceStatus::Maintenance(_) => "OUT_OF_SERVICE",
    }
}

impl<'a> EurekaInstance<'a> {
    fn of(offered: &'a ServiceInstance, renewed_ms: u64) -> Self {
        let instance = &*offered.instance;
        let (host, ip) = match &instance.address.host {
            Host::Ip(ip) => (ip.to_string(), ip.to_string()),
            Host::Name(name) => (name.to_string(), String::new()),
        };
        let is_secure = matches!(instance.protocol.as_deref(), Some("https" | "grpcs"));
        let number = instance.address.port;
        let secure_port = match instance.ports.get("https") {
            _ if is_secure => EurekaPort { number, is_enabled: number != 0 },
            Some(port) => EurekaPort { number: *port, is_enabled: true },
            None => EurekaPort { number: 443, is_enabled: false },
        };
        let home = match instance.protocol.as_deref() {
            None | Some("http") if number != 0 => format!("http://{}/", instance.address),
            Some("https") if number != 0 => format!("https://{}/", instance.address),
            _ => String::new(),
        };
        let mut details = EurekaDetails::of(instance).unwrap_or_else(|| EurekaDetails {
            // Eureka's ids must be unique in the application, and those of tidings are unique only in their member.
            id: format!("{}:{}", offered.member.name, instance.id),
            host,
            vip: instance.service.to_string(),
            secure_vip: instance.service.to_string(),
            home_url: home,
            renewal_s: RENEWAL_S,
            duration_s: DURATION_S,
            dirty_ms: instance.registered_at,
            ..EurekaDetails::default()
        });
        // Clients call the host name, and `localhost` would lead those on other machines to their own.
        let stated = Host::Name(details.host.as_str().into());
        if stated.is_wildcard() || (stated.is_loopback() && !instance.address.host.is_loopback()) {
            details.host = instance.address.host.to_string();
        }
        Self {
            details,
            app: app(&instance.service),
            ip,
            status: status_word(offered),
            port: EurekaPort { number, is_enabled: number != 0 && !is_secure },
            secure_port,
            metadata: metadata(offered, instance),
            action: "ADDED",
            registered_ms: instance.registered_at,
            renewed_ms,
        }
    }
}

/// The metadata of an instance, with its properties for which Eureka has no field. The instance's own keys take
/// precedence.
fn metadata<'a>(offered: &'a ServiceInstance, instance: &'a Instance) -> BTreeMap<&'a str, Cow<'a, str>> {
    let mut all = client_meta(instance);
    for mark in [EXTERNAL_NODE, EXTERNAL_ADDRESS, EXTERNAL_ID] {
        all.remove(mark);
    }
    // Clients look for the zone in the metadata.
    let zone = zone_of_instance(instance, &offered.member);
    let tags = instance.tags.iter().map(|tag| &**tag).collect::<Vec<_>>().join(",");
    for (key, value) in [
        ("zone", Cow::Borrowed(zone)),
        ("version", Cow::Borrowed(instance.version.as_deref().unwrap_or_default())),
        ("tidings-namespace", Cow::Borrowed(instance.namespace.as_deref().unwrap_or_default())),
        ("tidings-group", Cow::Borrowed(instance.group.as_deref().unwrap_or_default())),
        ("tidings-protocol", Cow::Borrowed(instance.protocol.as_deref().unwrap_or_default())),
        ("tidings-tags", Cow::Owned(tags)),
        ("tidings-weight", Cow::Owned(instance.weight.to_string())),
    ] {
        if !value.is_empty() {
            all.entry(key).or_insert(value);
        }
    }
    all
}

impl<'a> EurekaApplications<'a> {
    pub(super) fn of(mut instances: Vec<EurekaInstance<'a>>) -> Self {
        instances.sort_by(|a, b| a.details.id.cmp(&b.details.id));
        let hash_code = hash_code(instances.iter().map(|info| (info.status, 1)));
        let mut by_name: BTreeMap<String, Vec<EurekaInstance<'a>>> = BTreeMap::new();
        for info in instances {
            by_name.entry(info.app.clone()).or_default().push(info);
        }
        Self { by_name, hash_code, version: unix_ms().to_string() }
    }
}

/// Eureka's hash code: the number of instances with each status. Clients compare it with that of their own data.
pub(super) fn hash_code(statuses: impl Iterator<Item = (&'static str, usize)>) -> String {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    statuses.for_each(|(status, count)| *counts.entry(status).or_default() += count);
    counts.into_iter().map(|(status, count)| format!("{status}_{count}_")).collect()
}

#[cfg(test)]
pub(super) mod tests {
    use std::net::SocketAddr;
    use std::sync::Arc;

    use super::*;
    use tidings::select::discovery::{Discovery as _, InMemory};

    pub(in crate::eureka) fn offered(instance: Instance) -> ServiceInstance {
        let service = Arc::clone(&instance.service);
        InMemory::of([instance]).unwrap().reader().service(&service).unwrap().all()[0].clone()
    }

    pub(in crate::eureka) fn web() -> Instance {
        Instance::new("web", "10.0.0.7:80".parse::<SocketAddr>().unwrap()).unwrap().with_id("web-1")
    }

    pub(in crate::eureka) fn info(offered: &ServiceInstance) -> EurekaInstance<'_> {
        EurekaInstance::of(offered, 0)
    }

    #[test]
    fn a_host_name_of_loopback_gives_way_to_the_address() {
        let mut instance = web();
        EurekaDetails { host: "localhost".to_owned(), ..EurekaDetails::default() }.write(&mut instance);
        assert_eq!(info(&offered(instance)).details.host, "10.0.0.7");
    }

    #[test]
    fn statuses_are_those_that_clients_know() {
        let status = |status| EurekaInstance::of(&offered(web().with_status(status)), 0).status;
        let told = [
            InstanceStatus::Passing,
            InstanceStatus::Warning,
            InstanceStatus::Starting,
            InstanceStatus::Critical,
            InstanceStatus::Draining,
            InstanceStatus::Maintenance(Arc::from("disk")),
        ]
        .map(status);
        assert_eq!(told, ["UP", "UP", "STARTING", "DOWN", "OUT_OF_SERVICE", "OUT_OF_SERVICE"]);
    }

    #[test]
    fn the_hash_code_counts_instances_by_status_in_order() {
        let (up, down) = (offered(web()), offered(web().with_status(InstanceStatus::Critical)));
        let all = vec![EurekaInstance::of(&up, 0), EurekaInstance::of(&down, 0), EurekaInstance::of(&up, 0)];
        let apps = EurekaApplications::of(all);
        assert_eq!(apps.hash_code, "DOWN_1_UP_2_");
        assert_eq!(EurekaApplications::of(Vec::new()).hash_code, "");
    }
}
