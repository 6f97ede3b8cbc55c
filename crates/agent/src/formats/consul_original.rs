//! The parts of a registration through Consul's API that a record cannot hold. The record gets the nearest valid value,
//! and one key of private metadata has the original.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use http::Uri;
use serde::{Deserialize, Serialize};

use crate::catalog::metadata::CONSUL_ORIGINAL;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Endpoint, Host, Instance, InstanceStatus, limits};

/// What a client has registered, as far as it differs from the record.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct ConsulOriginal {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tags: Option<Vec<OriginalTag>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<ConsulAddress>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub addresses: BTreeMap<String, ConsulAddress>,
    /// A record has only the weight that applies at present.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub weights: Option<ConsulWeights>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub enable_tag_override: bool,
    /// The metadata and the tagged addresses of an external node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub node_meta: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub node_addresses: BTreeMap<String, String>,
}

/// A registered tag. Most differ only in their order, and writing them twice would halve the room for tags.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum OriginalTag {
    /// The position of the tag among those of the record.
    InRecord(usize),
    Text(String),
}

/// An address in Consul's shape. Its text is a host, `HOST:PORT` or a URL.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct ConsulAddress {
    pub address: String,
    pub port: u16,
}

/// The weights of an instance in Consul's shape.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct ConsulWeights {
    pub(crate) passing: u32,
    pub(crate) warning: u32,
}

impl ConsulOriginal {
    /// Reads the private metadata. An original counts only while the record has its nearest value. So a later change of
    /// the record shows, and no member can give Consul's clients another host than all other clients.
    pub fn of(instance: &Instance) -> Self {
        let mut original = Self::stored(instance);
        let is_warning = instance.status == InstanceStatus::Warning;
        original.name.take_if(|name| nearest_name(name) != *instance.service);
        if original.tags.is_some() && !stand_for(&original.tags(instance), &instance.tags) {
            original.tags = None;
        }
        original.node_addresses.retain(|_, address| is_harmless(address));
        original.address.take_if(|address| !address.stands_for(&instance.address));
        original
            .addresses
            .retain(|tag, address| instance.addresses.get(&**tag).is_some_and(|at| address.stands_for(at)));
        original
            .weights
            .take_if(|weights| instance.weight != if is_warning { weights.warning } else { weights.passing });
        original
    }

    /// Writes the private metadata, unless the record says everything, or has no room for a further key.
    pub(crate) fn write(&self, instance: &mut Instance) {
        if *self == Self::default() {
            instance.meta.remove(CONSUL_ORIGINAL);
        } else if instance.meta.len() < limits::META_MAX || instance.meta.contains_key(CONSUL_ORIGINAL) {
            let text = serde_json::to_string(self).expect("keys are text");
            instance.meta.insert(CONSUL_ORIGINAL.into(), text.into());
        }
    }

    /// The private metadata of an instance with both its weights; `None` if they are the same.
    pub(crate) fn with_weights(instance: &Instance, passing: u32, warning: u32) -> Option<(&'static str, Arc<str>)> {
        let original = || Self { weights: Some(ConsulWeights { passing, warning }), ..Self::stored(instance) };
        (warning != passing)
            .then(|| (CONSUL_ORIGINAL, serde_json::to_string(&original()).expect("keys are text").into()))
    }

    /// Gives the record its nearest tags, and keeps the registered ones if they differ.
    pub(crate) fn set_tags(&mut self, instance: &mut Instance, tags: &[&str]) {
        instance.tags = nearest_tags(tags);
        let in_record: Vec<&str> = instance.tags.iter().map(|tag| &**tag).collect();
        let original = |tag: &&str| match in_record.binary_search(tag) {
            Ok(position) => OriginalTag::InRecord(position),
            Err(_) => OriginalTag::Text((*tag).to_owned()),
        };
        self.tags = (in_record != tags).then(|| tags.iter().map(original).collect());
    }

    /// The name of the service as it was registered.
    pub fn name<'a>(&self, instance: &'a Instance) -> Cow<'a, str> {
        self.name.clone().map_or(Cow::Borrowed(&instance.service), Cow::Owned)
    }

    /// The tags as they were registered.
    pub fn tags<'a>(&self, instance: &'a Instance) -> Vec<Cow<'a, str>> {
        let in_record: Vec<_> = instance.tags.iter().map(|tag| Cow::Borrowed(&**tag)).collect();
        let Some(tags) = &self.tags else { return in_record };
        let text = |tag: &OriginalTag| match tag {
            OriginalTag::InRecord(position) => in_record.get(*position).cloned(),
            OriginalTag::Text(text) => Some(Cow::Owned(text.clone())),
        };
        tags.iter().filter_map(text).collect()
    }

    /// The weights as they were registered, whatever the status is.
    pub fn weights(&self, instance: &Instance) -> ConsulWeights {
        self.weights.unwrap_or(ConsulWeights { passing: instance.weight, warning: instance.weight })
    }

    fn stored(instance: &Instance) -> Self {
        let text = instance.meta.get(CONSUL_ORIGINAL);
        text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }
}

impl ConsulAddress {
    /// The address of a record in Consul's shape.
    pub fn of(endpoint: &Endpoint) -> Self {
        Self { address: endpoint.host.to_string(), port: endpoint.port }
    }

    /// The endpoint for the record. Text that names no host becomes a host that the record refuses.
    pub(crate) fn nearest(&self) -> Endpoint {
        let url = self.url();
        let host = url.as_ref().and_then(Uri::host).unwrap_or(&self.address);
        let port = url.as_ref().map_or(self.port, |url| port_of(url, self.port));
        let unbracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        match unbracketed.parse::<IpAddr>() {
            Ok(ip) => Endpoint { host: Host::Ip(ip), port },
            Err(_) => Endpoint::named(host, port),
        }
    }

    /// Whether the record cannot give this address back. A wildcard is meant to be replaced.
    pub(crate) fn is_lost_in(&self, endpoint: &Endpoint) -> bool {
        let is_plain_wildcard = endpoint.host.is_wildcard() && !self.address.contains("://");
        !is_plain_wildcard && *self != Self::of(endpoint)
    }

    fn stands_for(&self, endpoint: &Endpoint) -> bool {
        let nearest = self.nearest();
        nearest.port == endpoint.port && (nearest.host == endpoint.host || nearest.host.is_wildcard())
    }

    /// The text as a URL or `HOST:PORT`.
    fn url(&self) -> Option<Uri> {
        let url: Uri = self.address.parse().ok().filter(|_| is_harmless(&self.address))?;
        (url.scheme().is_some() || url.port().is_some()).then_some(url)
    }
}

/// Clients write addresses into the files of proxies, so these must be free of characters that could end a directive.
fn is_harmless(address: &str) -> bool {
    address.chars().all(|c| c.is_ascii_alphanumeric() || "-._~:/?[]@&=+,%".contains(c))
}

/// Whether these are the registered tags of a record. Repeated ones must not make an answer far larger than a record.
fn stand_for(tags: &[Cow<'_, str>], in_record: &BTreeSet<Arc<str>>) -> bool {
    tags.iter().map(|tag| tag.len()).sum::<usize>() <= limits::RECORD_BYTES_MAX && nearest_tags(tags) == *in_record
}

/// The port in a URL, or else the registered one, or else that of the scheme.
fn port_of(url: &Uri, registered: u16) -> u16 {
    match (url.port_u16(), registered, url.scheme_str()) {
        (Some(port), ..) => port,
        (None, 0, Some("http")) => 80,
        (None, 0, Some("https")) => 443,
        (None, ..) => registered,
    }
}

/// The name for the record, which cannot have a slash. The escape keeps `a/b` apart from `a-b`.
pub fn nearest_name(name: &str) -> Cow<'_, str> {
    if name.contains('/') { Cow::Owned(name.replace('/', "%2F")) } else { Cow::Borrowed(name) }
}

/// The tags for the record: without white space at their ends, and only those that it can hold.
fn nearest_tags(tags: &[impl AsRef<str>]) -> BTreeSet<Arc<str>> {
    let fits = |tag: &&str| (1..=limits::TAG_BYTES_MAX).contains(&tag.len()) && !tag.contains(char::is_control);
    let mut seen = BTreeSet::new();
    let different = tags.iter().map(|tag| tag.as_ref().trim()).filter(fits).filter(|tag| seen.insert(*tag));
    different.take(limits::TAGS_MAX).map(Arc::from).collect_tree()
}
