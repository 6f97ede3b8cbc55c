//! Writes an instance as the value that the clients of a framework expect under its key.

use std::collections::BTreeMap;
use std::str::FromStr;

use serde_json::{Value, json};

use super::dubbo;
use crate::catalog::metadata::meta_with_fields;
use tidings_core::collect::CollectTree as _;
use tidings_core::grammar::parse_word;
use tidings_core::records::{Endpoint, Instance};

const SPRING_PAYLOAD: &str = "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance";
const DUBBO_PAYLOAD: &str = "org.apache.dubbo.registry.zookeeper.ZookeeperInstance";

/// The form of a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ValueFormat {
    /// `HOST:PORT`, as go-zero reads it.
    Address,
    /// The JSON of the endpoints manager, which gRPC's resolver reads.
    Endpoints,
    /// The JSON of go-kratos.
    Kratos,
    /// The JSON of go-micro.
    GoMicro,
    /// The JSON of Curator's service discovery.
    Curator,
    /// Curator's JSON with the payload of Spring Cloud.
    Spring,
    /// The URL of a Dubbo provider.
    Dubbo,
}

impl ValueFormat {
    const NAMES: [(&str, Self); 7] = [
        ("address", Self::Address),
        ("endpoints", Self::Endpoints),
        ("kratos", Self::Kratos),
        ("go-micro", Self::GoMicro),
        ("curator", Self::Curator),
        ("spring", Self::Spring),
        ("dubbo", Self::Dubbo),
    ];

    /// The value for an instance. Its address serves as its id, because ids are unique only within a member.
    pub fn value_of(self, instance: &Instance) -> String {
        let address = instance.address.to_string();
        match self {
            Self::Address => address,
            // gRPC compares addresses with their metadata, and panics if that is a map.
            Self::Endpoints => json!({ "Op": 0, "Addr": address, "Metadata": null }).to_string(),
            Self::Kratos => kratos(instance, &address).to_string(),
            Self::GoMicro => go_micro(instance, &address).to_string(),
            Self::Curator => curator(instance, &address, None).to_string(),
            Self::Spring => curator(instance, &address, Some(SPRING_PAYLOAD)).to_string(),
            Self::Dubbo => dubbo::provider_url(instance),
        }
    }
}

impl FromStr for ValueFormat {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        parse_word(text, &Self::NAMES).map_err(|error| format!("format: {error}"))
    }
}

/// A client of kratos takes only the URL with its own scheme. So an instance without a protocol gets both schemes.
fn kratos(instance: &Instance, address: &str) -> Value {
    let own = instance.protocol.as_deref().map_or(vec!["grpc", "http"], |protocol| vec![protocol]);
    let mut ports: BTreeMap<_, _> = own.into_iter().map(|scheme| (scheme, instance.address.port)).collect_tree();
    let named = ["grpc", "grpcs", "http", "https"].map(|scheme| Some((scheme, *instance.ports.get(scheme)?)));
    ports.extend(named.into_iter().flatten());
    let url = |(scheme, port)| format!("{scheme}://{}", Endpoint { port, ..instance.address.clone() });
    json!({
        "id": address,
        "name": instance.service,
        "version": instance.version.as_deref().unwrap_or_default(),
        "metadata": meta_with_fields(instance),
        "endpoints": ports.into_iter().map(url).collect::<Vec<_>>(),
    })
}

fn go_micro(instance: &Instance, address: &str) -> Value {
    let mut metadata = meta_with_fields(instance);
    metadata.extend(instance.protocol.as_deref().map(|protocol| ("protocol", protocol.to_owned())));
    json!({
        "name": instance.service,
        "version": instance.version.as_deref().unwrap_or("latest"),
        "metadata": {},
        "endpoints": [],
        "nodes": [{ "id": address, "address": address, "metadata": metadata }],
    })
}

/// Curator fails on a payload whose class the reader lacks, so only readers that are known get one.
fn curator(instance: &Instance, address: &str, payload_class: Option<&str>) -> Value {
    let class = if dubbo::is_application(instance) { Some(DUBBO_PAYLOAD) } else { payload_class };
    let payload = class.map(
        |class| json!({ "@class": class, "id": address, "name": instance.service, "metadata": meta_with_fields(instance) }),
    );
    let port = instance.address.port;
    let ssl_port =
        instance.ports.get("https").copied().or((instance.protocol.as_deref() == Some("https")).then_some(port));
    let uri = [("scheme", true), ("://", false), ("address", true), (":", false), ("port", true)];
    json!({
        "name": instance.service,
        "id": address,
        "address": instance.address.host.to_string(),
        "port": port,
        "sslPort": ssl_port,
        "payload": payload,
        "registrationTimeUTC": instance.registered_at,
        "serviceType": "DYNAMIC",
        "uriSpec": { "parts": uri.map(|(value, variable)| json!({ "value": value, "variable": variable })) },
    })
}
