//! The messages of Nacos over gRPC: one envelope in protobuf, with the name of a type and a body in JSON.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::instance::NacosInstance;

#[derive(Clone, PartialEq, prost::Message)]
pub struct NacosPayload {
    #[prost(message, optional, tag = "2")]
    pub metadata: Option<PayloadMetadata>,
    #[prost(message, optional, tag = "3")]
    pub body: Option<PayloadBody>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct PayloadMetadata {
    #[prost(string, tag = "3")]
    pub kind: String,
    #[prost(btree_map = "string, string", tag = "7")]
    pub headers: BTreeMap<String, String>,
}

/// Protobuf's `Any`, without the URL of a type.
#[derive(Clone, PartialEq, prost::Message)]
pub struct PayloadBody {
    #[prost(bytes = "vec", tag = "2")]
    pub json: Vec<u8>,
}

impl NacosPayload {
    pub fn new(kind: &str, body: &Value) -> Self {
        Self::of_text(kind, body.to_string().into())
    }

    pub(super) fn of_text(kind: &str, json: Vec<u8>) -> Self {
        Self {
            metadata: Some(PayloadMetadata { kind: kind.to_owned(), headers: BTreeMap::new() }),
            body: Some(PayloadBody { json }),
        }
    }

    /// The name of the type, such as `InstanceRequest`.
    pub fn kind(&self) -> &str {
        self.metadata.as_ref().map_or("", |metadata| &metadata.kind)
    }

    pub fn json(&self) -> &[u8] {
        self.body.as_ref().map_or(&[], |body| &body.json)
    }

    /// Clients differ in the case of the header's name.
    pub(super) fn token(&self) -> Option<&str> {
        let mut headers = self.metadata.iter().flat_map(|metadata| &metadata.headers);
        headers.find(|(name, _)| name.eq_ignore_ascii_case("accessToken")).map(|(_, token)| token.as_str())
    }

    /// # Errors
    /// The body is no JSON, or a field has another type.
    pub fn request(&self) -> Result<NacosRequest, serde_json::Error> {
        let mut fields: serde_json::Map<String, Value> = serde_json::from_slice(self.json())?;
        // Some clients write null where others leave the field out.
        fields.retain(|_, value| !value.is_null());
        serde_json::from_value(fields.into())
    }
}

/// The fields of all requests that are served. Each type has some of them.
#[derive(Clone, PartialEq, Default, Debug, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct NacosRequest {
    pub request_id: String,
    pub namespace: String,
    pub group_name: String,
    pub service_name: String,
    /// Such as `registerInstance`.
    #[serde(rename = "type")]
    pub operation: String,
    pub instance: Option<NacosInstance>,
    pub instances: Vec<NacosInstance>,
    pub subscribe: bool,
    #[serde(alias = "cluster")]
    pub clusters: String,
    /// Python's name is the second.
    #[serde(alias = "healthOnly")]
    pub healthy_only: bool,
    pub page_no: u64,
    pub page_size: u64,
    #[serde(flatten)]
    pub config: ConfigName,
    pub content: String,
    pub listen: bool,
    pub config_listen_contexts: Vec<ConfigName>,
}

/// A configuration.
#[derive(Clone, PartialEq, Default, Debug, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ConfigName {
    pub tenant: Option<String>,
    pub group: String,
    pub data_id: String,
    /// The hash of the content that a listener has.
    pub md5: Option<String>,
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use serde_json::json;

    use super::*;

    proptest::proptest! {
        #[test]
        fn a_request_comes_back_and_a_damaged_one_does_not_panic(name in ".{0,9}", page: u64, at: usize, byte: u8) {
            let sent = NacosPayload::new("ServiceListRequest", &json!({ "serviceName": name, "pageNo": page, "clusters": null }));
            let mut bytes = sent.encode_to_vec();
            let request = NacosPayload::decode(&bytes[..]).unwrap().request().unwrap();
            let expected = NacosRequest { service_name: name, page_no: page, ..NacosRequest::default() };
            proptest::prop_assert_eq!(request, expected);
            let at = at % bytes.len();
            bytes[at] = byte;
            let _ = NacosPayload::decode(&bytes[..]).map(|damaged| damaged.request());
        }
    }
}
