//! What a client of Nacos registers, and the instance that follows from it.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::name::NacosName;
use tidings_agent_runtime::catalog::metadata::{NACOS, id_for, set_metadata};
use tidings_agent_runtime::formats::json_body::as_text;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::session::{SessionId, SessionTerms};
use tidings_core::ledger::{IdSpace, SharedId};
use tidings_core::records::{Endpoint, Instance, InstanceStatus, Key, limits, rounded_weight};

pub(super) const DEFAULT_CLUSTER: &str = "DEFAULT";
pub(super) const DISABLED: &str = "disabled in Nacos";

/// An instance as a client states it.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct NacosInstance {
    pub ip: String,
    pub port: u16,
    pub weight: f64,
    pub healthy: bool,
    pub enabled: bool,
    pub ephemeral: bool,
    /// A heartbeat calls it `cluster`.
    #[serde(alias = "cluster")]
    pub cluster_name: Option<String>,
    pub metadata: Option<Map<String, Value>>,
}

impl Default for NacosInstance {
    fn default() -> Self {
        Self {
            ip: String::new(),
            port: 0,
            weight: 1.0,
            healthy: true,
            enabled: true,
            ephemeral: true,
            cluster_name: None,
            metadata: None,
        }
    }
}

impl NacosInstance {
    /// The instance that this registers without a lease, in the default namespace and group.
    ///
    /// # Errors
    /// The error says what is wrong.
    pub fn to_instance(&self, service: &str) -> Result<Instance, String> {
        NacosName::new("", "", service).and_then(|name| self.instance_of(&name, None)).map_err(|error| error.text)
    }

    /// `lease` is `None` for a persistent instance.
    pub(super) fn instance_of(&self, name: &NacosName, lease: Option<SessionTerms>) -> Result<Instance, ErrorResponse> {
        let invalid = |error: tidings_core::records::InstanceError| ErrorResponse::bad_request(error.to_string());
        let mut instance = Instance::new(&*name.service, self.address()).map_err(invalid)?;
        if self.cluster() != DEFAULT_CLUSTER {
            instance.zone = Some(self.cluster().into());
        }
        self.metadata_entries().for_each(|(key, value)| set_metadata(&mut instance, key, &value));
        if let Some(dubbo) = name.dubbo() {
            for (key, value) in dubbo.variant {
                if !value.is_empty() || instance.meta.contains_key(key) {
                    set_metadata(&mut instance, key, value);
                }
            }
            dubbo.role.mark(&mut instance);
        }
        // Dubbo states its weight in the metadata alone.
        if name.dubbo().is_none() || self.weight != 1.0 {
            instance.weight = whole_weight(self.weight)?;
        }
        if self.weight.fract() != 0.0 {
            instance.meta.insert(Instance::FRACTIONAL_WEIGHT.into(), self.weight.to_string().into());
        }
        let details = NacosDetails {
            cluster: self.cluster().to_owned(),
            is_healthy: self.healthy || lease.is_none(),
            is_enabled: self.enabled,
            lease: lease.map(|terms| (terms.id, terms.ttl.as_millis() as u32)),
        };
        instance.status = details.status();
        instance.meta.insert(NACOS.into(), details.text().into());
        (instance.id, instance.namespace, instance.group) = (self.id(name), name.namespace.clone(), name.group.clone());
        instance.check().map_err(invalid)?;
        Ok(instance)
    }

    /// An id must be unique at its agent, so it has all that tells instances apart in Nacos.
    pub(super) fn id(&self, name: &NacosName) -> Key {
        let cluster = Some(self.cluster()).filter(|cluster| *cluster != DEFAULT_CLUSTER);
        let scope =
            [cluster, name.group.as_deref(), name.namespace.as_deref()].map(Option::unwrap_or_default).join("/");
        // Dubbo can serve several protocols on one port.
        let protocol = name.dubbo().and(self.metadata_entries().find(|(key, _)| *key == "protocol"));
        let scheme = protocol.map(|(_, protocol)| protocol + ":").unwrap_or_default();
        id_for(format!("{}/{scheme}{}/{scope}", name.name, self.address()).trim_end_matches('/'))
    }

    pub(super) fn shared_id(&self, name: &NacosName) -> SharedId {
        SharedId::new(IdSpace::Nacos, self.id(name).as_str(), name.namespace.as_deref(), name.group.as_deref())
    }

    pub(super) fn address(&self) -> Endpoint {
        let host = self.ip.trim_start_matches('[').trim_end_matches(']');
        host.parse().map_or_else(|_| Endpoint::named(host, self.port), |ip| Endpoint::from((ip, self.port)))
    }

    /// The client 1.0 for Python writes `None` if it has no cluster.
    pub(super) fn cluster(&self) -> &str {
        self.cluster_name.as_deref().filter(|name| !matches!(*name, "" | "None")).unwrap_or(DEFAULT_CLUSTER)
    }

    pub(super) fn metadata_entries(&self) -> impl Iterator<Item = (&str, String)> {
        self.metadata
            .iter()
            .flatten()
            .filter(|(_, value)| !value.is_null())
            .map(|(key, value)| (&**key, as_text(value)))
    }
}

/// The parts of a registration for which an instance has no field.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct NacosDetails {
    pub(super) cluster: String,
    pub(super) is_healthy: bool,
    pub(super) is_enabled: bool,
    /// The session and its TTL in milliseconds; `None` for a persistent instance.
    pub(super) lease: Option<(SessionId, u32)>,
}

impl NacosDetails {
    /// The details of an instance; `None` if no client of Nacos has registered it.
    pub(super) fn of(instance: &Instance) -> Option<Self> {
        serde_json::from_str(instance.meta.get(NACOS)?).ok()
    }

    pub(super) fn text(&self) -> String {
        serde_json::to_string(self).expect("it has only text and numbers")
    }

    pub(super) fn status(&self) -> InstanceStatus {
        match (self.is_enabled, self.is_healthy) {
            (false, _) => InstanceStatus::Maintenance(DISABLED.into()),
            (true, false) => InstanceStatus::Critical,
            (true, true) => InstanceStatus::Passing,
        }
    }
}

pub(super) fn stated_status(instance: &Instance) -> InstanceStatus {
    NacosDetails::of(instance).map(|details| details.status()).unwrap_or_default()
}

/// The weight for the record.
pub(super) fn whole_weight(weight: f64) -> Result<u32, ErrorResponse> {
    let out_of_range = || format!("weight must be 0 to {}, not {weight}", limits::WEIGHT_MAX);
    rounded_weight(weight).ok_or_else(|| ErrorResponse::bad_request(out_of_range()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    proptest! {
        #[test]
        fn an_instance_is_refused_or_keeps_its_weight_and_its_name(
            service in r"(providers:|consumers:|g@@)?.{0,3}(:.?:.?)?",
            ip in r"10\.0\.0\.1|\[?::1\]?|.{0,3}",
            weight in prop_oneof![0.0..3.0, any::<f64>()],
            key in "version|group|tidings-nacos|.?",
        ) {
            let stated = json!({ "ip": ip, "port": 1, "weight": weight, "metadata": { key: "v" } });
            let stated: NacosInstance = serde_json::from_value(stated).unwrap();
            if let Ok(instance) = stated.to_instance(&service) {
                prop_assert_eq!((instance.exact_weight(), instance.weight == 0), (weight, weight == 0.0));
                prop_assert!(NacosName::new("", "", &service).unwrap().takes(&instance));
                prop_assert_eq!(stated_status(&instance), InstanceStatus::Passing);
            }
        }
    }
}
