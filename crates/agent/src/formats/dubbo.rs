//! How Dubbo describes providers and consumers, in whatever registry.
//!
//! A provider is an instance of the service that has the name of its interface. The parameters of its URL are its
//! metadata. A consumer belongs to a service of its own, so that no lookup of the interface finds it.

use std::collections::BTreeMap;

use crate::catalog::metadata::{WEIGHT, meta_with_fields, set_metadata};
use tidings_core::records::{Endpoint, Instance};

/// An instance with one of these protocols is a provider, however it was registered.
const PROTOCOLS: [&str; 2] = ["dubbo", "tri"];

/// Only an application has this metadata. Consumers fetch its interfaces by the value.
const REVISION: &str = "dubbo.metadata.revision";

/// Why an application cannot store its metadata in the registry.
pub const NO_REMOTE_METADATA: &str =
    "tidings stores no metadata of Dubbo's applications; set dubbo.application.metadata-type=local, the default";

/// What a URL registers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DubboRole {
    Provider,
    Consumer,
}

impl DubboRole {
    /// The role for the name of a category in a registry.
    pub fn of_category(category: &str) -> Option<Self> {
        match category {
            "providers" => Some(Self::Provider),
            "consumers" => Some(Self::Consumer),
            _ => None,
        }
    }

    /// The service of the providers or the consumers of an interface.
    pub fn service(self, interface: &str) -> String {
        match self {
            Self::Provider => interface.to_owned(),
            Self::Consumer => format!("consumers:{interface}"),
        }
    }

    /// Gives an instance this role, after its metadata is set. No client gets a key or a node for port 0.
    pub fn mark(self, instance: &mut Instance) {
        match self {
            Self::Provider => {
                instance.protocol = instance.meta.get("protocol").filter(|name| !name.is_empty()).cloned();
                instance.meta.insert("side".into(), "provider".into());
                instance.meta.entry("interface".into()).or_insert_with(|| instance.service.clone());
            }
            Self::Consumer => instance.address.port = 0,
        }
    }
}

/// Whether consumers of Dubbo can call the instance by its interface.
pub fn is_provider(instance: &Instance) -> bool {
    let is_marked = instance.meta.get("side").is_some_and(|side| &**side == "provider");
    (is_marked && instance.meta.contains_key("interface"))
        || instance.protocol.as_deref().is_some_and(|protocol| PROTOCOLS.contains(&protocol))
}

/// Whether Dubbo has registered the instance as a whole application.
pub fn is_application(instance: &Instance) -> bool {
    instance.meta.contains_key(REVISION)
}

/// The instance of a URL such as `tri://10.0.0.7:50051/org.example.Cart?version=1`, without an id.
///
/// # Errors
/// The error says why the URL describes no instance.
pub fn instance_of_url(interface: &str, role: DubboRole, url: &str) -> Result<Instance, String> {
    let (before, parameters) = url.split_once('?').unwrap_or((url, ""));
    let (protocol, rest) = before.split_once("://").ok_or("its name must be a URL of Dubbo, percent-encoded")?;
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let address = authority.rsplit('@').next().unwrap_or(authority);
    let address = address.parse::<Endpoint>().or_else(|error| match role {
        DubboRole::Consumer => format!("{address}:0").parse(),
        DubboRole::Provider => Err(error),
    });
    let instance = address.and_then(|address| Instance::new(role.service(interface), address));
    let mut instance = instance.map_err(|error| error.to_string())?;
    let parameters = parameters.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    for (key, value) in parameters.chain([("protocol", protocol), ("path", path)]).filter(|(key, _)| !key.is_empty()) {
        set_metadata(&mut instance, key, value);
    }
    role.mark(&mut instance);
    Ok(instance)
}

/// All that a consumer needs of a provider besides its address, as Dubbo stores it in Nacos.
pub fn provider_parameters(instance: &Instance) -> BTreeMap<&str, String> {
    let mut all = meta_with_fields(instance);
    let known = [
        ("protocol", Some(instance.protocol.as_deref().unwrap_or(PROTOCOLS[0]))),
        ("path", Some(&*instance.service)),
        ("interface", Some(&*instance.service)),
        ("side", Some("provider")),
        ("version", instance.version.as_deref()),
    ];
    for (key, value) in known {
        value.map(|value| all.entry(key).or_insert_with(|| value.to_owned()));
    }
    all
}

/// The URL of a provider.
pub fn provider_url(instance: &Instance) -> String {
    let mut parameters = provider_parameters(instance);
    let [protocol, path] = ["protocol", "path"].map(|key| escaped(&parameters.remove(key).unwrap_or_default()));
    let pairs: Vec<_> = parameters.iter().map(|(key, value)| format!("{}={}", escaped(key), escaped(value))).collect();
    format!("{protocol}://{}/{path}?{}", instance.address, pairs.join("&"))
}

/// A URL with another weight, and otherwise as its provider wrote it.
pub fn url_with_weight(url: &str, weight: u32) -> String {
    let (before, parameters) = url.split_once('?').unwrap_or((url, ""));
    let others = parameters.split('&').filter(|pair| !pair.is_empty() && pair.split('=').next() != Some(WEIGHT));
    let others: String = others.flat_map(|pair| [pair, "&"]).collect();
    format!("{before}?{others}{WEIGHT}={weight}")
}

/// Whether a key names the definition of a service: `INTERFACE`, perhaps a version and a group, the side, and
/// `APPLICATION`. Every provider reports its definitions, but only Dubbo's console reads them.
pub fn is_definition_key(key: &str, separator: char) -> bool {
    let mut parts = key.rsplit(separator).skip(1);
    matches!(parts.next(), Some("provider" | "consumer")) && parts.next().is_some()
}

/// Dubbo decodes nothing within a URL, so only what would begin another parameter is escaped.
fn escaped(text: &str) -> String {
    text.replace('&', "%26").replace('=', "%3D").replace('?', "%3F")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parameters_of_a_provider_come_back_in_its_url() {
        let url =
            "tri://10.0.0.7:50051/shop/a.Cart?interface=a.Cart&methods=add,list&side=provider&version=2&weight=30";
        let provider = instance_of_url("a.Cart", DubboRole::Provider, url).unwrap();
        assert_eq!((provider.version.as_deref(), provider.weight), (Some("2"), 30));
        assert!(is_provider(&provider));
        assert_eq!(provider_url(&provider), url);
    }

    #[test]
    fn a_weight_replaces_only_the_weight_of_a_url() {
        let weighted = ["tri://h:1/a", "tri://h:1/a?weight=30&add.weight=2&b"].map(|url| url_with_weight(url, 5));
        assert_eq!(weighted, ["tri://h:1/a?weight=5", "tri://h:1/a?add.weight=2&b&weight=5"]);
    }

    #[test]
    fn a_consumer_is_no_instance_of_its_interface() {
        let consumer =
            instance_of_url("a.Cart", DubboRole::Consumer, "consumer://10.0.0.8/a.Cart?side=consumer").unwrap();
        assert_eq!((&*consumer.service, consumer.address.port), ("consumers:a.Cart", 0));
        assert!(!is_provider(&consumer));
    }

    #[test]
    fn metadata_cannot_add_a_parameter() {
        let provider = Instance::on_port("a.Cart", 1).unwrap().with_protocol("tri").with_meta("note", "a&token=b");
        assert!(provider_url(&provider).contains("note=a%26token%3Db&"));
    }

    proptest::proptest! {
        #[test]
        fn a_url_is_refused_or_keeps_its_address(url in r"\w{0,3}(://)?(u:p@)?[a-z\[\]:.]{0,4}(:[0-9]{1,5})?/?.{0,4}(\?.{0,9})?") {
            if let Ok(provider) = instance_of_url("a.Cart", DubboRole::Provider, &url) {
                let again = instance_of_url("a.Cart", DubboRole::Provider, &provider_url(&provider));
                proptest::prop_assert_eq!(again.map(|again| again.address), Ok(provider.address));
            }
        }
    }
}
