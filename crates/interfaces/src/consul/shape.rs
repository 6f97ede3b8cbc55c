//! The JSON objects of Consul's documentation. Knows nothing of requests.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::Serialize;

use tidings_agent_runtime::checks::CheckKind;
use tidings_agent_runtime::formats::consul_original::{ConsulAddress, ConsulWeights};
use tidings_agent_runtime::services::LocalCheck;
use tidings_core::records::Instance;

/// A node in Consul's shape: a member, or an external node, which has no member.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ConsulNode<'a> {
    #[serde(rename = "ID")]
    pub(super) id: String,
    pub(super) node: Cow<'a, str>,
    pub(super) address: String,
    pub(super) datacenter: Cow<'a, str>,
    pub(super) tagged_addresses: BTreeMap<Cow<'a, str>, String>,
    pub(super) meta: BTreeMap<Cow<'a, str>, String>,
    pub(super) create_index: u64,
    pub(super) modify_index: u64,
}

/// An instance in Consul's shape.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ConsulService<'a> {
    pub(super) kind: &'static str,
    #[serde(rename = "ID")]
    pub(super) id: Cow<'a, str>,
    pub(super) service: Cow<'a, str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) namespace: Option<&'a str>,
    pub(super) tags: Vec<Cow<'a, str>>,
    pub(super) meta: BTreeMap<&'a str, Cow<'a, str>>,
    pub(super) port: u16,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) ports: Vec<ConsulPort<'a>>,
    pub(super) address: String,
    pub(super) tagged_addresses: BTreeMap<Cow<'a, str>, ConsulAddress>,
    pub(super) weights: ConsulWeights,
    pub(super) enable_tag_override: bool,
    pub(super) create_index: u64,
    pub(super) modify_index: u64,
}

/// A named port of an instance.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ConsulPort<'a> {
    name: &'a str,
    port: u16,
    default: bool,
}

impl<'a> ConsulPort<'a> {
    /// Consul's list must have a default, so it is empty unless the port of the instance has a name.
    pub(super) fn all_of(instance: &'a Instance) -> Vec<Self> {
        let Some((default, _)) = instance.ports.iter().find(|(_, port)| **port == instance.address.port) else {
            return Vec::new();
        };
        instance.ports.iter().map(|(name, &port)| Self { name, port, default: name == default }).collect()
    }
}

/// A check in Consul's shape.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ConsulCheck<'a> {
    pub(super) node: Cow<'a, str>,
    #[serde(rename = "CheckID")]
    pub(super) check_id: Cow<'a, str>,
    pub(super) name: Cow<'a, str>,
    pub(super) status: &'static str,
    pub(super) notes: Cow<'a, str>,
    pub(super) output: Cow<'a, str>,
    #[serde(rename = "ServiceID")]
    pub(super) service_id: Cow<'a, str>,
    pub(super) service_name: Cow<'a, str>,
    pub(super) service_tags: Vec<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) namespace: Option<&'a str>,
    #[serde(rename = "Type")]
    pub(super) kind: &'static str,
    pub(super) interval: Cow<'static, str>,
    pub(super) timeout: Cow<'static, str>,
    pub(super) exposed_port: u16,
    pub(super) definition: BTreeMap<&'static str, String>,
    pub(super) create_index: u64,
    pub(super) modify_index: u64,
}

/// An instance with its node and its checks, as in `/v1/health/service`.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ServiceEntry<'a> {
    pub(super) node: ConsulNode<'a>,
    pub(super) service: ConsulService<'a>,
    pub(super) checks: Vec<ConsulCheck<'a>>,
    #[serde(skip)]
    pub(super) gets_calls: bool,
}

impl<'a> ServiceEntry<'a> {
    pub(super) fn is_passing(&self) -> bool {
        self.checks.iter().all(|check| check.status == "passing")
    }

    /// The checks of the instance for a list in which each check stands alone, without those of the node.
    ///
    /// Clients such as fabio call an instance if any one of them passes. So all are critical if it gets no calls.
    pub(super) fn into_lone_checks(self) -> impl Iterator<Item = ConsulCheck<'a>> {
        self.checks.into_iter().filter(|check| !check.service_id.is_empty()).map(move |check| {
            if self.gets_calls || check.status == "critical" {
                return check;
            }
            let output = format!("The instance gets no calls. This check alone is {}. {}", check.status, check.output);
            ConsulCheck { status: "critical", output: Cow::Owned(output.trim_end().to_owned()), ..check }
        })
    }
}

/// An instance and its node in one flat object, as in `/v1/catalog/service`.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct CatalogService<'a> {
    #[serde(rename = "ID")]
    id: String,
    node: Cow<'a, str>,
    address: String,
    datacenter: Cow<'a, str>,
    tagged_addresses: BTreeMap<Cow<'a, str>, String>,
    node_meta: BTreeMap<Cow<'a, str>, String>,
    service_kind: &'static str,
    #[serde(rename = "ServiceID")]
    service_id: Cow<'a, str>,
    pub(super) service_name: Cow<'a, str>,
    pub(super) service_tags: Vec<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    namespace: Option<&'a str>,
    service_address: String,
    service_tagged_addresses: BTreeMap<Cow<'a, str>, ConsulAddress>,
    service_weights: ConsulWeights,
    service_meta: BTreeMap<&'a str, Cow<'a, str>>,
    service_port: u16,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    service_ports: Vec<ConsulPort<'a>>,
    service_enable_tag_override: bool,
    create_index: u64,
    modify_index: u64,
}

impl<'a> From<ServiceEntry<'a>> for CatalogService<'a> {
    fn from(ServiceEntry { node, service, .. }: ServiceEntry<'a>) -> Self {
        Self {
            id: node.id,
            node: node.node,
            address: node.address,
            datacenter: node.datacenter,
            tagged_addresses: node.tagged_addresses,
            node_meta: node.meta,
            service_kind: service.kind,
            service_id: service.id,
            service_name: service.service,
            service_tags: service.tags,
            namespace: service.namespace,
            service_address: service.address,
            service_tagged_addresses: service.tagged_addresses,
            service_weights: service.weights,
            service_meta: service.meta,
            service_port: service.port,
            service_ports: service.ports,
            service_enable_tag_override: service.enable_tag_override,
            create_index: service.create_index,
            modify_index: service.modify_index,
        }
    }
}

impl<'a> ConsulCheck<'a> {
    /// A check that belongs to a node and to no service.
    pub(super) fn of_node(node: &ConsulNode<'a>, id: &'static str, name: &'static str, status: &'static str) -> Self {
        Self {
            node: node.node.clone(),
            check_id: Cow::Borrowed(id),
            name: Cow::Borrowed(name),
            status,
            notes: Cow::Borrowed(""),
            output: Cow::Borrowed(""),
            service_id: Cow::Borrowed(""),
            service_name: Cow::Borrowed(""),
            service_tags: Vec::new(),
            namespace: None,
            kind: "",
            interval: Cow::Borrowed(""),
            timeout: Cow::Borrowed(""),
            exposed_port: 0,
            definition: BTreeMap::new(),
            create_index: node.create_index,
            modify_index: node.modify_index,
        }
    }

    pub(super) fn with_local(self, local: &LocalCheck) -> Self {
        let check = &local.check;
        let span = |span: std::time::Duration| Cow::Owned(format!("{}ms", span.as_millis()));
        let (interval, timeout) = match check.kind.runs_at_interval() {
            true => (span(check.interval), span(check.timeout)),
            false => (Cow::Borrowed(""), Cow::Borrowed("")),
        };
        let name = if check.name.is_empty() { &check.id } else { &check.name };
        Self {
            check_id: Cow::Owned(check.id.to_string()),
            name: Cow::Owned(name.to_string()),
            status: local.level.as_str(),
            notes: Cow::Owned(check.notes.to_string()),
            output: Cow::Owned(local.output.to_string()),
            kind: if matches!(check.kind, CheckKind::Command(_)) { "script" } else { check.kind.as_str() },
            interval,
            timeout,
            ..self
        }
    }
}
