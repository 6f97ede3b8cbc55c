//! The JSON format of Eureka responses.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Serialize, Serializer};

use super::EurekaResponse;
use super::shape::{DATA_CENTER, EurekaInstance, EurekaPort};

/// Writes a response as JSON.
pub(super) fn to_json(answer: &EurekaResponse<'_>) -> Vec<u8> {
    let root = match answer {
        EurekaResponse::Apps(apps) => RootJson::Applications {
            version: &apps.version,
            hash_code: &apps.hash_code,
            application: apps.by_name.iter().map(|(name, instance)| ApplicationJson { name, instance }).collect(),
        },
        EurekaResponse::App(name, instance) => RootJson::Application(ApplicationJson { name, instance }),
        EurekaResponse::Instance(info) => RootJson::Instance(info),
    };
    serde_json::to_vec(&root).expect("keys are text")
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
enum RootJson<'a> {
    Applications {
        #[serde(rename = "versions__delta")]
        version: &'a str,
        #[serde(rename = "apps__hashcode")]
        hash_code: &'a str,
        application: Vec<ApplicationJson<'a>>,
    },
    Application(ApplicationJson<'a>),
    Instance(&'a EurekaInstance<'a>),
}

#[derive(Serialize)]
struct ApplicationJson<'a> {
    name: &'a str,
    instance: &'a [EurekaInstance<'a>],
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct InstanceJson<'a> {
    instance_id: &'a str,
    host_name: &'a str,
    app: &'a str,
    ip_addr: &'a str,
    status: &'a str,
    overridden_status: &'a str,
    port: PortJson,
    secure_port: PortJson,
    country_id: u8,
    data_center_info: DataCenterJson,
    lease_info: LeaseJson,
    metadata: &'a BTreeMap<&'a str, Cow<'a, str>>,
    home_page_url: &'a str,
    status_page_url: &'a str,
    health_check_url: &'a str,
    vip_address: &'a str,
    secure_vip_address: &'a str,
    is_coordinating_discovery_server: &'a str,
    last_updated_timestamp: String,
    last_dirty_timestamp: String,
    action_type: &'a str,
}

#[derive(Serialize)]
struct PortJson {
    #[serde(rename = "$")]
    number: u16,
    #[serde(rename = "@enabled")]
    enabled: &'static str,
}

impl From<EurekaPort> for PortJson {
    fn from(port: EurekaPort) -> Self {
        Self { number: port.number, enabled: if port.is_enabled { "true" } else { "false" } }
    }
}

#[derive(Serialize)]
struct DataCenterJson {
    #[serde(rename = "@class")]
    class: &'static str,
    name: &'static str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LeaseJson {
    renewal_interval_in_secs: u64,
    duration_in_secs: u64,
    registration_timestamp: u64,
    last_renewal_timestamp: u64,
    eviction_timestamp: u64,
    service_up_timestamp: u64,
}

impl Serialize for EurekaInstance<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let details = &self.details;
        let json = InstanceJson {
            instance_id: &details.id,
            host_name: &details.host,
            app: &self.app,
            ip_addr: &self.ip,
            status: self.status,
            overridden_status: details.overridden.as_str(),
            port: self.port.into(),
            secure_port: self.secure_port.into(),
            country_id: 1,
            data_center_info: DataCenterJson { class: DATA_CENTER, name: "MyOwn" },
            lease_info: LeaseJson {
                renewal_interval_in_secs: details.renewal_s,
                duration_in_secs: details.duration_s,
                registration_timestamp: self.registered_ms,
                last_renewal_timestamp: self.renewed_ms,
                eviction_timestamp: 0,
                service_up_timestamp: self.registered_ms,
            },
            metadata: &self.metadata,
            home_page_url: &details.home_url,
            status_page_url: &details.status_url,
            health_check_url: &details.health_url,
            vip_address: &details.vip,
            secure_vip_address: &details.secure_vip,
            is_coordinating_discovery_server: "false",
            last_updated_timestamp: self.registered_ms.to_string(),
            last_dirty_timestamp: details.dirty_ms.to_string(),
            action_type: self.action,
        };
        json.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::shape::tests::{info, offered, web};

    #[test]
    fn ports_are_told_with_whether_they_are_served() {
        let told = json!(info(&offered(web())));
        assert_eq!(told["port"], json!({ "$": 80, "@enabled": "true" }));
        assert_eq!(told["securePort"], json!({ "$": 443, "@enabled": "false" }));
        assert_eq!((&told["homePageUrl"], &told["instanceId"]), (&json!("http://10.0.0.7:80/"), &json!("local:web-1")));
        let told = json!(info(&offered(web().with_protocol("https"))));
        assert_eq!((&told["port"]["@enabled"], &told["securePort"]["$"]), (&json!("false"), &json!(80)));
    }
}
