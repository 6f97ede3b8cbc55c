//! Writes an instance as the value that the clients of a framework expect under its key.

use std::collections::BTreeMap;
use std::str::FromStr;

use serde_json::{Value, json};

use super::metadata::public_meta;
use tidings_core::grammar::parse_word;
use tidings_core::records::{Endpoint, Instance};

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
}

impl ValueFormat {
    const NAMES: [(&str, Self); 4] = [
        ("address", Self::Address),
        ("endpoints", Self::Endpoints),
        ("kratos", Self::Kratos),
        ("go-micro", Self::GoMicro),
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
    let mut ports: BTreeMap<_, _> = own.into_iter().map(|scheme| (scheme, instance.address.port)).collect();
    let named = ["grpc", "grpcs", "http", "https"].map(|scheme| Some((scheme, *instance.ports.get(scheme)?)));
    ports.extend(named.into_iter().flatten());
    let url = |(scheme, port)| format!("{scheme}://{}", Endpoint { port, ..instance.address.clone() });
    json!({
        "id": address,
        "name": instance.service,
        "version": instance.version.as_deref().unwrap_or_default(),
        "metadata": metadata(instance),
        "endpoints": ports.into_iter().map(url).collect::<Vec<_>>(),
    })
}

fn go_micro(instance: &Instance, address: &str) -> Value {
    let mut metadata = metadata(instance);
    metadata.extend(instance.protocol.as_deref().map(|protocol| ("protocol", protocol.to_owned())));
    json!({
        "name": instance.service,
        "version": instance.version.as_deref().unwrap_or("latest"),
        "metadata": {},
        "endpoints": [],
        "nodes": [{ "id": address, "address": address, "metadata": metadata }],
    })
}

/// The default weight is left out, so that the default of the framework applies, as for its own instances.
fn metadata(instance: &Instance) -> BTreeMap<&str, String> {
    let mut all: BTreeMap<_, _> = public_meta(instance).map(|(key, value)| (key, value.to_owned())).collect();
    all.extend(instance.zone.as_deref().map(|zone| ("zone", zone.to_owned())));
    all.extend((instance.weight != Instance::WEIGHT_DEFAULT).then(|| ("weight", instance.weight.to_string())));
    all
}
