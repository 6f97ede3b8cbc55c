//! Converts between instances and the entries of a Consul.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::catalog::listing::ListedInstance;
use crate::formats::consul_instance::{self, MEMBER_MAINTENANCE, SERVICE_MAINTENANCE, consul_meta};
use crate::formats::consul_original::{ConsulAddress, ConsulOriginal};
use crate::formats::json_body::{BodyError, JsonBody};
use crate::sources::mirror::MirrorEntry;
use crate::sources::other_registry::gets_calls_elsewhere;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Instance, InstanceStatus};
use tidings_core::sources::Import;

/// The metadata key that marks an exported entry. Its value is the name of the cluster.
pub(super) const EXPORTED_BY: &str = "tidings-exported-by";

/// The metadata key with a text that differs for each registration.
pub(super) const SERIAL: &str = "tidings-export-serial";

/// Consul takes 64 entries of metadata, and the two above are among them.
const CONSUL_META_MAX: usize = 62;
const CONSUL_META_KEY_BYTES_MAX: usize = 128;
const CONSUL_META_VALUE_BYTES_MAX: usize = 512;

/// An element of `/v1/health/service/NAME`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct HealthEntry {
    node: HealthNode,
    service: Value,
    checks: Option<Vec<HealthState>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct HealthNode {
    node: Arc<str>,
    address: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct HealthState {
    #[serde(rename = "CheckID")]
    id: String,
    #[serde(rename = "ServiceID")]
    service_id: String,
    status: String,
    notes: String,
    modify_index: u64,
}

/// An entry that an agent has exported.
#[derive(Clone, PartialEq, Debug)]
pub(in crate::sources) struct ExportedService {
    pub(super) cluster: String,
    pub(super) node: Arc<str>,
    pub(super) id: String,
    pub(super) serial: String,
    pub(super) tags: Vec<String>,
    pub(super) status: InstanceStatus,
    /// Consul's index at the last change of its own check. Those of its node also change with their output.
    pub(super) status_since: u64,
}

impl HealthEntry {
    /// The name of the entry within its service.
    pub(super) fn name(&self) -> String {
        format!("{}/{}", self.node.node, self.service["ID"].as_str().unwrap_or_default())
    }

    /// Whether this is an instance of the service. Consul also answers with the services that differ in case, and
    /// the proxies of its mesh are of no use outside of it.
    pub(super) fn is_instance_of(&self, service: &str) -> bool {
        self.service["Service"] == service && self.service["Kind"].as_str().is_none_or(str::is_empty)
    }

    pub(super) fn convert(&self) -> Result<MirrorEntry<ExportedService>, BodyError> {
        let service = JsonBody::of(&self.service)?;
        let meta = |key| self.service["Meta"][key].as_str().map(str::to_owned);
        let node = Arc::clone(&self.node.node);
        let Some(cluster) = meta(EXPORTED_BY) else {
            return Ok(MirrorEntry::Registered(Box::new(Import { node, instance: self.instance(service)? })));
        };
        let own_checks = self.checks.iter().flatten().filter(|check| !check.service_id.is_empty());
        Ok(MirrorEntry::Exported(ExportedService {
            cluster,
            node,
            id: service.text("id")?.unwrap_or_default().to_owned(),
            serial: meta(SERIAL).unwrap_or_default(),
            tags: service.texts("tags")?.into_iter().map(str::to_owned).collect(),
            status: self.status(),
            status_since: own_checks.map(|check| check.modify_index).max().unwrap_or(0),
        }))
    }

    fn instance(&self, service: JsonBody<'_>) -> Result<Instance, BodyError> {
        let mut instance =
            consul_instance::instance(service, "service", &self.node.address, ConsulOriginal::default())?;
        // Consul repeats the address under tags of its own.
        instance.addresses.retain(|_, address| *address != instance.address);
        let (passing, warning) = consul_instance::weights(service)?;
        instance.status = self.status();
        instance.weight = warning.filter(|_| instance.status == InstanceStatus::Warning).unwrap_or(passing);
        if instance.check().is_err() {
            // The rest is checked already, and the reason for a maintenance may be any text in Consul.
            instance.status = InstanceStatus::Maintenance(Arc::default());
        }
        Ok(instance)
    }

    /// The worst of the checks of the service and its node.
    fn status(&self) -> InstanceStatus {
        let failing = || self.checks.iter().flatten().filter(|check| check.status != "passing");
        let is_maintenance = |id: &str| id == MEMBER_MAINTENANCE || id.starts_with(SERVICE_MAINTENANCE);
        match failing().find(|check| is_maintenance(&check.id)) {
            Some(check) => InstanceStatus::Maintenance(check.notes.as_str().into()),
            None if failing().any(|check| check.status != "warning") => InstanceStatus::Critical,
            None if failing().next().is_some() => InstanceStatus::Warning,
            None => InstanceStatus::Passing,
        }
    }
}

/// An instance as it is registered in Consul.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct ServiceToExport {
    /// The body of the registration, without the id, the check and the marks.
    pub(super) definition: Value,
    pub(super) status: &'static str,
}

impl ServiceToExport {
    pub(super) fn of(listed: ListedInstance<'_>) -> Self {
        // Consul has no weight of 0.
        let status = match listed.instance.status {
            _ if !gets_calls_elsewhere(&listed) || listed.instance.weight == 0 => "critical",
            InstanceStatus::Warning => "warning",
            _ => "passing",
        };
        Self { definition: definition(&listed.instance), status }
    }
}

fn definition(instance: &Instance) -> Value {
    let original = ConsulOriginal::of(instance);
    let weights = original.weights(instance);
    let mut meta: Vec<_> = consul_meta(instance).into_iter().filter(|(key, value)| fits_consul(key, value)).collect();
    meta.truncate(CONSUL_META_MAX);
    let addresses: BTreeMap<_, _> =
        instance.addresses.iter().map(|(tag, at)| (tag, ConsulAddress::of(at))).collect_tree();
    let address = original.address.clone().unwrap_or_else(|| ConsulAddress::of(&instance.address));
    json!({
        "Name": original.name(instance),
        "Address": address.address,
        "Port": address.port,
        "TaggedAddresses": addresses,
        "Tags": original.tags(instance),
        "Meta": BTreeMap::from_iter(meta),
        "Weights": { "Passing": weights.passing.max(1), "Warning": weights.warning },
    })
}

/// Consul refuses a whole registration for one entry of metadata that breaks its rules.
fn fits_consul(key: &str, value: &str) -> bool {
    let is_plain = key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    let is_short = key.len() <= CONSUL_META_KEY_BYTES_MAX && value.len() <= CONSUL_META_VALUE_BYTES_MAX;
    is_plain && is_short && !key.starts_with("consul-")
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, btree_set, vec};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use tidings_core::records::Endpoint;

    fn import(service: &Value, checks: &Value) -> Option<Instance> {
        let entry = json!({ "Node": { "Node": "n1", "Address": "10.0.0.1" }, "Service": service, "Checks": checks });
        match serde_json::from_value::<HealthEntry>(entry).unwrap().convert().ok()? {
            MirrorEntry::Registered(import) => Some(import.instance),
            MirrorEntry::Exported(_) => None,
        }
    }

    #[test]
    fn the_worst_check_gives_the_status_and_the_weight() {
        let web = json!({ "Service": "web", "Port": 80, "Weights": { "Passing": 9, "Warning": 2 } });
        for (id, status, notes, wanted, weight) in [
            ("a", "passing", "", InstanceStatus::Passing, 9),
            ("a", "warning", "", InstanceStatus::Warning, 2),
            ("a", "unknown", "", InstanceStatus::Critical, 9),
            (MEMBER_MAINTENANCE, "critical", "disk", InstanceStatus::Maintenance("disk".into()), 9),
            ("_service_maintenance:web", "critical", "a\nb", InstanceStatus::Maintenance("".into()), 9),
        ] {
            let checks = json!([{ "Status": "passing" }, { "CheckID": id, "Status": status, "Notes": notes }]);
            let instance = import(&web, &checks).unwrap();
            assert_eq!((instance.status, instance.weight), (wanted, weight));
            assert_eq!(instance.address.to_string(), "10.0.0.1:80");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 64, ..ProptestConfig::default() })]

        #[test]
        fn a_definition_gives_its_instance_back_unless_it_is_marked(
            tags in btree_set("[a-z=é]{1,4}", 0..3),
            meta in btree_map("(consul-)?[a-z.é]{1,3}", ".{0,4}", 0..4),
            weight in 1..=65_535_u32,
            port: u16,
        ) {
            let mut web = Instance::new("web", Endpoint::named("h", port)).unwrap().with_id("web").with_weight(weight);
            web = web.with_version("1").with_zone("z").with_address("wan", Endpoint::named("far", 1));
            web.tags = tags.into_iter().map(Arc::from).collect();
            web.meta = meta.into_iter().map(|(key, value)| (key.into(), value.into())).collect();
            let mut service = definition(&web);
            service["Service"] = service["Name"].take();
            web.meta.retain(|key, _| !key.contains(['-', '.', 'é']));
            prop_assert_eq!(import(&service, &Value::Null), Some(web));
            service["Meta"][EXPORTED_BY] = "cluster".into();
            prop_assert_eq!(import(&service, &Value::Null), None);
        }

        #[test]
        fn any_entry_is_refused_or_valid(texts in vec(r"[a-z/: ]{0,5}|.{0,3}", 4), number in 0..70_000) {
            let service = json!({
                "Service": texts[0], "ID": texts[1], "Address": texts[2], "Tags": texts, "Port": number,
                "Meta": { "tidings-zone": texts[3] }, "Weights": { "Passing": number },
            });
            let checks = json!([{ "CheckID": MEMBER_MAINTENANCE, "Status": "critical", "Notes": texts[3] }]);
            prop_assert!(import(&service, &checks).is_none_or(|instance| instance.check().is_ok()));
        }
    }
}
