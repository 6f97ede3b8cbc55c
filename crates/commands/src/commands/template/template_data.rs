//! The data that a template can use: members, services and instances. The order is the same at every agent, and values
//! that change all the time, such as ages, are left out. The data comes from answers of the API `/v2`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use serde::Serialize;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Endpoint;
use tidings_core::view::scope::LookupScope;

use super::LOG;
use super::reads::ServicesRead;
use super::resolver::ResolvedHosts;
use tidings_agent_runtime::v2::{AgentJson, InstanceJson, MemberJson, ViewJson};

/// All data that a template can use.
#[derive(Clone, Default, Debug)]
pub(super) struct TemplateData {
    pub(super) cluster: String,
    pub(super) datacenter: String,
    pub(super) agent: TemplateMember,
    pub(super) members: Vec<TemplateMember>,
    /// Sorted, and so grouped by service.
    pub(super) instances: Vec<TemplateInstance>,
    /// `None` if the host names have not been resolved.
    pub(super) resolved: Option<ResolvedHosts>,
    /// The services that the template has asked for.
    pub(super) read: Arc<Mutex<ServicesRead>>,
}

/// A member, as templates see it.
#[derive(Clone, Default, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct TemplateMember {
    pub(super) name: String,
    pub(super) id: String,
    pub(super) address: String,
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) zone: String,
    pub(super) state: String,
    pub(super) software: String,
}

/// A service instance, as templates see it. A text that the instance does not set is empty.
#[derive(Clone, Default, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct TemplateInstance {
    pub(super) service: String,
    pub(super) id: String,
    pub(super) member: String,
    pub(super) member_id: String,
    pub(super) member_state: String,
    pub(super) address: String,
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) weight: u64,
    pub(super) healthy: bool,
    pub(super) kept: bool,
    #[serde(skip)]
    gets_calls: bool,
    pub(super) status: String,
    pub(super) unhealthy_reason: String,
    pub(super) zone: String,
    pub(super) group: String,
    pub(super) namespace: String,
    pub(super) version: String,
    pub(super) protocol: String,
    pub(super) tags: Vec<String>,
    pub(super) meta: BTreeMap<String, String>,
    pub(super) ports: BTreeMap<String, u16>,
    pub(super) addresses: BTreeMap<String, String>,
}

/// A service, as templates see it, with counts of its instances.
#[derive(Clone, Default, Debug, PartialEq, Eq, Serialize)]
pub(super) struct TemplateService {
    pub(super) name: String,
    pub(super) instances: usize,
    pub(super) healthy: usize,
    pub(super) kept: usize,
    pub(super) tags: BTreeSet<String>,
    pub(super) versions: BTreeSet<String>,
}

impl TemplateData {
    pub(super) fn of(agent: &AgentJson, view: &ViewJson) -> Self {
        let mut members: Vec<TemplateMember> = view.members.iter().map(member).collect();
        members.sort();
        let zones: BTreeMap<&str, &str> = members.iter().map(|one| (one.id.as_str(), one.zone.as_str())).collect_tree();
        let mut instances: Vec<TemplateInstance> =
            view.instances.iter().filter_map(|listed| instance(listed, &zones)).collect();
        instances.sort();
        Self {
            cluster: agent.cluster.to_string(),
            datacenter: agent.datacenter.to_string(),
            agent: member(&agent.member),
            members,
            instances,
            resolved: None,
            read: Arc::default(),
        }
    }

    /// Returns the instances of one service or of all, in the namespace and group of `scope`.
    pub(super) fn within(&self, service: Option<&str>, scope: &LookupScope) -> impl Iterator<Item = &TemplateInstance> {
        self.read.lock().unwrap_or_else(PoisonError::into_inner).add(service);
        let all = &self.instances[..];
        let of_service = service.map_or(all, |service| {
            let rest = &all[all.partition_point(|one| one.service.as_str() < service)..];
            &rest[..rest.partition_point(|one| one.service == service)]
        });
        of_service.iter().filter(|one| scope.takes(named(&one.namespace), named(&one.group)))
    }

    /// Returns every service with an instance in `scope`, by name.
    pub(super) fn services(&self, scope: &LookupScope) -> BTreeMap<&str, TemplateService> {
        let mut services = BTreeMap::<&str, TemplateService>::new();
        for instance in self.within(None, scope) {
            let service = services.entry(&instance.service).or_default();
            service.name.clone_from(&instance.service);
            service.instances += 1;
            service.healthy += usize::from(instance.healthy);
            service.kept += usize::from(instance.kept);
            service.tags.extend(instance.tags.iter().cloned());
            service.versions.extend(Some(&instance.version).filter(|version| !version.is_empty()).cloned());
        }
        services
    }

    /// Returns the instances that get calls, as the agent says.
    pub(super) fn callable(
        &self,
        service: Option<&str>,
        scope: &LookupScope,
    ) -> impl Iterator<Item = &TemplateInstance> {
        self.within(service, scope).filter(|one| one.gets_calls)
    }
}

/// Logs how many instances of the view no template gets to see.
pub(super) fn warn_of_invalid_addresses(view: &ViewJson) {
    let left_out = view.instances.iter().filter(|listed| valid_address(&listed.record.address).is_none()).count();
    if left_out > 0 {
        tracing::warn!(target: LOG, left_out, "instances with an invalid address are left out of templates");
    }
}

fn named(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

fn member(member: &MemberJson) -> TemplateMember {
    TemplateMember {
        name: member.member.to_string(),
        id: member.member_id.clone(),
        address: member.addr.to_string(),
        host: member.addr.ip().to_string(),
        port: member.addr.port(),
        zone: member.zone.to_string(),
        state: member.state.as_str().to_owned(),
        software: member.software.to_string(),
    }
}

/// Converts an instance of the API. `None` if its address is invalid, because another member could use such an address
/// to insert text into a configuration file.
fn instance(listed: &InstanceJson, zones: &BTreeMap<&str, &str>) -> Option<TemplateInstance> {
    let record = &listed.record;
    let text = |text: &Option<Arc<str>>| text.as_deref().unwrap_or_default().to_owned();
    let zone = listed
        .entry_zone
        .as_deref()
        .or(record.zone.as_deref())
        .or_else(|| zones.get(listed.member_id.as_str()).copied());
    let addresses = record.addresses.iter();
    Some(TemplateInstance {
        service: record.service.to_string(),
        id: record.id.as_str().to_owned(),
        member: listed.member.to_string(),
        member_id: listed.member_id.clone(),
        member_state: listed.member_state.as_str().to_owned(),
        address: valid_address(&record.address)?,
        host: record.address.host.to_string(),
        port: record.address.port,
        weight: listed.scaled_weight.unwrap_or(record.weight).into(),
        healthy: listed.healthy,
        kept: listed.kept,
        gets_calls: listed.gets_calls,
        status: record.status.as_str().to_owned(),
        unhealthy_reason: listed.unhealthy_reason.clone().unwrap_or_default(),
        zone: zone.unwrap_or_default().to_owned(),
        group: text(&record.group),
        namespace: text(&record.namespace),
        version: text(&record.version),
        protocol: text(&record.protocol),
        tags: record.tags.iter().map(ToString::to_string).collect(),
        meta: record.meta.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect_tree(),
        ports: record.ports.iter().map(|(name, port)| (name.to_string(), *port)).collect_tree(),
        addresses: addresses
            .filter_map(|(tag, address)| Some((tag.to_string(), valid_address(address)?)))
            .collect_tree(),
    })
}

fn valid_address(endpoint: &Endpoint) -> Option<String> {
    is_host(&endpoint.host.to_string()).then(|| endpoint.to_string())
}

/// Whether the text is an IP address or a host name. The host in a record can be any text without white space.
fn is_host(text: &str) -> bool {
    let is_name = |text: &str| {
        !text.is_empty()
            && !text.starts_with('-')
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
    };
    text.parse::<std::net::IpAddr>().is_ok() || is_name(text)
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::{Value, json};

    use super::super::super::fixture::{self, typed};
    use super::*;

    fn of_member(name: &str, zone: &str) -> Value {
        fixture::member(json!({ "member": name, "member_id": format!("id-{name}"), "zone": zone, "evidence_ms": 7 }))
    }

    /// Creates an instance as the API returns it. The fields in `more` replace those of the answer or of its record.
    pub(in super::super) fn listed(service: &str, id: &str, host: &str, more: Value) -> Value {
        let mut listed = json!({
            "member": "a", "member_id": "id-a", "member_state": "reachable", "healthy": true, "evidence_ms": 7,
            "record": { "service": service, "id": id, "address": { "host": host, "port": 80 }, "weight": 10,
                        "status": { "state": "passing" } },
        });
        for (name, value) in more.as_object().into_iter().flatten() {
            let is_listing =
                ["healthy", "kept", "gets_calls", "unhealthy_reason", "member", "member_id"].contains(&name.as_str());
            let place = if is_listing { &mut listed } else { &mut listed["record"] };
            place[name] = value.clone();
        }
        listed["gets_calls"] = more.get("gets_calls").unwrap_or(&listed["healthy"]).clone();
        listed
    }

    pub(in super::super) fn scene(instances: &[Value]) -> TemplateData {
        let members = [of_member("b", ""), of_member("a", "eu")];
        let agent = fixture::agent(json!({ "member": of_member("a", "eu") }));
        let view =
            json!({ "stale": false, "fingerprint": "", "decisions": "", "members": members, "instances": instances });
        TemplateData::of(&typed(agent), &typed(view))
    }

    #[test]
    fn the_order_is_the_same_however_it_was_told_and_no_age_is_in_it() {
        let all = [listed("web", "2", "10.0.0.2", json!({})), listed("web", "1", "::1", json!({ "zone": "us" }))];
        let [one, two] = [all.clone(), [all[1].clone(), all[0].clone()]].map(|all| scene(&all));
        assert_eq!(one.instances, two.instances);
        assert_eq!(one.instances.iter().map(|i| i.address.as_str()).collect::<Vec<_>>(), ["[::1]:80", "10.0.0.2:80"]);
        assert_eq!(one.instances.iter().map(|i| i.zone.as_str()).collect::<Vec<_>>(), ["us", "eu"], "or its member's");
        assert_eq!(one.members.iter().map(|m| m.name.as_str()).collect::<Vec<_>>(), ["a", "b"]);
    }

    #[test]
    fn an_address_that_would_be_more_than_one_is_left_out() {
        let hosts = ["db.example", "a;}server{", "$x", "-x", "a\"b", "10.0.0.1", "fe80::1"];
        let all: Vec<Value> = hosts.iter().map(|host| listed("web", host, host, json!({}))).collect();
        let seen: Vec<_> = scene(&all).instances.into_iter().map(|instance| instance.host).collect();
        assert_eq!(seen, ["10.0.0.1", "db.example", "fe80::1"]);
    }

    #[test]
    fn an_instance_is_called_if_the_agent_says_so() {
        let kept = |gets_calls: bool| json!({ "healthy": false, "kept": true, "gets_calls": gets_calls });
        let gone = json!({ "healthy": false, "unhealthy_reason": "critical" });
        let all = [
            listed("web", "1", "10.0.0.1", json!({})),
            listed("web", "2", "10.0.0.2", kept(false)),
            listed("db", "3", "10.0.0.3", kept(true)),
            listed("db", "4", "10.0.0.4", gone),
        ];
        let scene = scene(&all);
        assert_eq!(scene.callable(None, &LookupScope::new()).map(|i| i.id.as_str()).collect::<Vec<_>>(), ["3", "1"]);
        let db = &scene.services(&LookupScope::new())["db"];
        assert_eq!((db.instances, db.healthy, db.kept), (2, 0, 1));
    }
}
