//! An instance of a service, as its member registers and publishes it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::endpoint::{Endpoint, Host, IntoEndpoint};
use super::instance_error::{InstanceError, check_count, check_name, check_text, truncated};
use super::instance_status::InstanceStatus;
use super::{Key, Origin, limits};

/// One instance of a service. Only the service name and the address are required. An instance that was read from a file
/// is not validated yet, see [`Instance::check`].
///
/// ```
/// # use tidings_core::records::Instance;
/// # fn main() -> Result<(), tidings_core::records::InstanceError> {
/// let web = Instance::new("web", "127.0.0.1:8080")?
///     .with_version("1.2.0")
///     .with_tag("v1")
///     .with_weight(10)
///     .with_meta("owner", "team-a");
/// assert!(web.check().is_ok());
/// # Ok(())
/// # }
/// ```
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Instance {
    /// The name of the service.
    pub service: Arc<str>,
    /// The id, unique within the member. If it is empty, `register` fills in [`Instance::default_id`].
    #[serde(default = "Key::member")]
    pub id: Key,
    /// The address at which the instance listens. A [wildcard](Host::is_wildcard) is published as the present address
    /// of the member.
    pub address: Endpoint,
    /// The version of the service. If it is a semantic version, callers can select instances by it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<Arc<str>>,
    /// Additional ports by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ports: BTreeMap<Arc<str>, u16>,
    /// Additional addresses by tag, such as `wan` or `lan_ipv6`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub addresses: BTreeMap<Arc<str>, Endpoint>,
    /// Tags, by which callers can select instances.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub tags: BTreeSet<Arc<str>>,
    /// Free-form metadata.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub meta: BTreeMap<Arc<str>, Arc<str>>,
    /// The share of the traffic, relative to the weights of the other instances. With 0 the instance gets none.
    #[serde(default = "Instance::weight_default")]
    pub weight: u32,
    /// The group of the instance, such as `vip`. Lookups find the instance only if they ask for its group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<Arc<str>>,
    /// The namespace of the instance, such as one for each environment. Lookups find the instance only if they ask for
    /// its namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<Arc<str>>,
    /// The location, such as an availability zone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<Arc<str>>,
    /// The protocol that the instance speaks, such as `http` or `grpc`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protocol: Option<Arc<str>>,
    /// The status that the owner publishes for the instance.
    #[serde(default)]
    pub status: InstanceStatus,
    /// The time of the registration in milliseconds since the Unix epoch, by the owner's clock; set by `register`.
    #[serde(default)]
    pub registered_at: u64,
    /// Where the instance was imported from; `None` if a member of this cluster has registered it. `register` ignores
    /// this, and serde neither writes nor reads it.
    #[serde(skip)]
    pub origin: Option<Arc<Origin>>,
}

/// Leaves out an origin that is not set: recordings of releases contain a hash of this text.
impl fmt::Debug for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Instance");
        fields.field("service", &self.service).field("id", &self.id).field("address", &self.address);
        fields.field("version", &self.version).field("ports", &self.ports).field("addresses", &self.addresses);
        fields.field("tags", &self.tags).field("meta", &self.meta).field("weight", &self.weight);
        fields.field("group", &self.group).field("namespace", &self.namespace).field("zone", &self.zone);
        fields.field("protocol", &self.protocol).field("status", &self.status);
        fields.field("registered_at", &self.registered_at);
        if let Some(origin) = &self.origin {
            fields.field("origin", origin);
        }
        fields.finish()
    }
}

/// Leaves out an origin that is not set, so that simulated runs keep their hashes.
impl Hash for Instance {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.service, &self.id, &self.address, &self.version, &self.ports, &self.addresses).hash(state);
        (&self.tags, &self.meta, self.weight, &self.group, &self.namespace, &self.zone).hash(state);
        (&self.protocol, &self.status, self.registered_at).hash(state);
        self.origin.iter().for_each(|origin| origin.hash(state));
    }
}

impl Instance {
    /// The weight of an instance for which none is set.
    pub const WEIGHT_DEFAULT: u32 = 1;

    /// A metadata key that an agent adds while the lease of an instance has run out. The value is the status that the
    /// instance would have otherwise, or `pending` if the lease has run out only by the absence of its agent.
    pub const LEASE_EXPIRED: &'static str = "tidings-lease-expired";

    /// A metadata key with the address of the machine of an instance on loopback, if that is not the machine of its
    /// member. The value is empty if the machine is not known. An instance behind a bridge of its owner's machine has
    /// the key too.
    #[doc(hidden)]
    pub const MACHINE: &'static str = "tidings-machine";

    /// A metadata key with the rules by which a sharded worker owns keys. It lacks the prefix `tidings-`, because under
    /// a policy, members refuse a record with such a key that they do not know.
    #[doc(hidden)]
    pub const WORKER: &'static str = "tidings.worker";

    /// A metadata key that marks an instance whose program stands still.
    #[doc(hidden)]
    pub const STALLED: &'static str = "tidings-stalled";

    /// A metadata key that marks an instance whose check flaps, and which serves only because no other one can.
    #[doc(hidden)]
    pub const FLAPPING: &'static str = "tidings-flapping";

    /// The metadata key of an instance whose drain is over, and that stays listed because its client sends heartbeats.
    #[doc(hidden)]
    pub const DRAINED: &'static str = "tidings-drained";

    /// Whether this instance can take the calls of another one. No automatic protection keeps calls from an instance
    /// that has no such substitute. A warning is not enough, because some callers ask for passing instances only.
    pub(crate) fn is_substitute(&self) -> bool {
        let is_marked = [Self::STALLED, Self::FLAPPING].iter().any(|key| self.meta.contains_key(*key));
        self.status == InstanceStatus::Passing && self.weight > 0 && !is_marked
    }

    const fn weight_default() -> u32 {
        Self::WEIGHT_DEFAULT
    }

    /// An instance with only the two required parts; the `with_` methods add more. What they add is validated by
    /// [`check`](Self::check), and by `register`, which refuses an invalid instance.
    ///
    /// The address is a text of the form `"host:port"`, a `SocketAddr` or an [`Endpoint`].
    ///
    /// # Errors
    /// [`InstanceError`] if the service name or the address breaks a rule or a limit.
    pub fn new(service: impl Into<Arc<str>>, address: impl IntoEndpoint) -> Result<Self, InstanceError> {
        let instance = Self {
            service: service.into(),
            id: Key::member(),
            address: IntoEndpoint::into_endpoint(address)?,
            version: None,
            ports: BTreeMap::new(),
            addresses: BTreeMap::new(),
            tags: BTreeSet::new(),
            meta: BTreeMap::new(),
            weight: Self::WEIGHT_DEFAULT,
            group: None,
            namespace: None,
            zone: None,
            protocol: None,
            status: InstanceStatus::default(),
            registered_at: 0,
            origin: None,
        };
        instance.check()?;
        Ok(instance)
    }

    /// An instance that listens on this port at the address of its member, also after that address has changed.
    ///
    /// # Errors
    /// [`InstanceError`] if the service name breaks a rule or a limit.
    pub fn on_port(service: impl Into<Arc<str>>, port: u16) -> Result<Self, InstanceError> {
        Self::new(service, Endpoint { host: Host::WILDCARD, port })
    }

    /// The instance as the member with the address `member` publishes it: as its own, and without wildcards.
    #[doc(hidden)]
    #[must_use]
    pub fn published_at(mut self, member: IpAddr) -> Self {
        for address in self.addresses.values_mut().chain([&mut self.address]) {
            *address = address.published_at(member);
        }
        self.origin = None;
        self
    }

    /// The id that `register` gives to an instance without one: `service@member:port`.
    ///
    /// ```
    /// # use tidings_core::records::Instance;
    /// assert_eq!(Instance::default_id("web", "node-1", 8080).as_str(), "web@node-1:8080");
    /// ```
    pub fn default_id(service: &str, member: &str, port: u16) -> Key {
        Key::from(format!("{service}@{member}:{port}").as_str())
    }

    /// Sets the id, which must be unique within the member.
    #[must_use]
    pub fn with_id(mut self, id: &str) -> Self {
        self.id = Key::from(id);
        self
    }

    /// Sets the version of the service.
    #[must_use]
    pub fn with_version(mut self, version: impl Into<Arc<str>>) -> Self {
        self.version = Some(version.into());
        self
    }

    /// Adds a named port, or replaces the port with that name.
    #[must_use]
    pub fn with_port(mut self, name: impl Into<Arc<str>>, port: u16) -> Self {
        self.ports.insert(name.into(), port);
        self
    }

    /// Adds an additional address, or replaces the one with that tag.
    #[must_use]
    pub fn with_address(mut self, tag: impl Into<Arc<str>>, address: impl Into<Endpoint>) -> Self {
        self.addresses.insert(tag.into(), address.into());
        self
    }

    /// Adds a tag.
    #[must_use]
    pub fn with_tag(mut self, tag: impl Into<Arc<str>>) -> Self {
        self.tags.insert(tag.into());
        self
    }

    /// Adds a metadata entry, or replaces the one with that key.
    #[must_use]
    pub fn with_meta(mut self, key: impl Into<Arc<str>>, value: impl Into<Arc<str>>) -> Self {
        self.meta.insert(key.into(), value.into());
        self
    }

    /// Sets the weight, the share of the traffic; default [`Self::WEIGHT_DEFAULT`], none if 0.
    #[must_use]
    pub fn with_weight(mut self, weight: u32) -> Self {
        self.weight = weight;
        self
    }

    /// Sets the group.
    #[must_use]
    pub fn with_group(mut self, group: impl Into<Arc<str>>) -> Self {
        self.group = Some(group.into());
        self
    }

    /// Sets the namespace.
    #[must_use]
    pub fn with_namespace(mut self, namespace: impl Into<Arc<str>>) -> Self {
        self.namespace = Some(namespace.into());
        self
    }

    /// Sets the location, such as an availability zone.
    #[must_use]
    pub fn with_zone(mut self, zone: impl Into<Arc<str>>) -> Self {
        self.zone = Some(zone.into());
        self
    }

    /// Sets the protocol that the instance speaks.
    #[must_use]
    pub fn with_protocol(mut self, protocol: impl Into<Arc<str>>) -> Self {
        self.protocol = Some(protocol.into());
        self
    }

    /// Sets the status; default [`InstanceStatus::Passing`].
    #[must_use]
    pub fn with_status(mut self, status: InstanceStatus) -> Self {
        self.status = status;
        self
    }

    /// Whether the instance would serve if its lease had not run out.
    pub(crate) fn has_only_lost_its_lease(&self) -> bool {
        let otherwise = self.meta.get(Self::LEASE_EXPIRED).and_then(|status| status.parse::<InstanceStatus>().ok());
        self.status == InstanceStatus::Critical && otherwise.is_some_and(|status| status.is_serving())
    }

    /// Validates every part against its rule and [`limits`]. An empty id is valid, because `register` fills it in. The
    /// total size, [`limits::RECORD_BYTES_MAX`], is checked when the record is encoded.
    ///
    /// # Errors
    /// The first part that breaks a rule, see [`InstanceError`].
    pub fn check(&self) -> Result<(), InstanceError> {
        check_name("service name", &self.service)?;
        if self.service.contains('/') {
            return Err(InstanceError::Character {
                what: "service name",
                value: truncated(&self.service),
                character: '/',
            });
        }
        if !self.id.is_member() {
            check_text("instance id", self.id.as_str(), limits::ID_BYTES_MAX)?;
        }
        self.check_hosts_and_scope()?;
        if let Some(version) = &self.version {
            check_text("version", version, limits::REASON_BYTES_MAX)?;
        }
        for (what, name) in
            [("group", &self.group), ("namespace", &self.namespace), ("zone", &self.zone), ("protocol", &self.protocol)]
        {
            name.as_deref().map_or(Ok(()), |name| check_name(what, name))?;
        }
        self.check_collections()?;
        if self.weight > limits::WEIGHT_MAX {
            return Err(InstanceError::Weight { weight: self.weight, limit: limits::WEIGHT_MAX });
        }
        match &self.status {
            // The reason is optional. If there is one, it must be a line of text, because it is displayed to people.
            InstanceStatus::Maintenance(reason) if !reason.is_empty() => {
                check_text("maintenance reason", reason, limits::REASON_BYTES_MAX)
            }
            _ => Ok(()),
        }
    }

    /// Validates the hosts, the group and the namespace, because interfaces write them into files and answers. Not only
    /// own instances must pass this check, but also records received from other members.
    pub(crate) fn check_hosts_and_scope(&self) -> Result<(), InstanceError> {
        self.address.check("host")?;
        self.addresses.values().try_for_each(|address| address.check("host of a tagged address"))?;
        // In a lookup, `*` stands for every group or namespace. So no group or namespace can have that name.
        if let Some((what, _)) = [("group", &self.group), ("namespace", &self.namespace)]
            .into_iter()
            .find(|(_, name)| name.as_deref() == Some("*"))
        {
            return Err(InstanceError::Character { what, value: "*".to_owned(), character: '*' });
        }
        Ok(())
    }

    fn check_collections(&self) -> Result<(), InstanceError> {
        check_count("named ports", self.ports.len(), limits::PORTS_MAX)?;
        self.ports.keys().try_for_each(|name| check_name("port name", name))?;
        check_count("tagged addresses", self.addresses.len(), limits::PORTS_MAX)?;
        self.addresses.keys().try_for_each(|tag| check_name("address tag", tag))?;
        check_count("tags", self.tags.len(), limits::TAGS_MAX)?;
        self.tags.iter().try_for_each(|tag| check_text("tag", tag, limits::TAG_BYTES_MAX))?;
        check_count("metadata entries", self.meta.len(), limits::META_MAX)?;
        self.meta.keys().try_for_each(|key| check_text("metadata key", key, limits::META_KEY_BYTES_MAX))
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    fn web() -> Instance {
        Instance::new("web", SocketAddr::from(([127, 0, 0, 1], 8080))).unwrap()
    }

    #[test]
    fn a_name_and_an_address_are_enough() {
        let web = web();
        assert_eq!(web.weight, 1);
        assert_eq!(web.status, InstanceStatus::Passing);
        assert!(web.id.is_member(), "register fills in the default");
        assert_eq!(
            serde_json::to_string(&web).unwrap(),
            r#"{"service":"web","id":"","address":{"host":"127.0.0.1","port":8080},"weight":1,"status":{"state":"passing"},"registered_at":0}"#
        );
    }

    #[test]
    fn a_service_name_that_could_not_be_typed_or_routed_is_refused() {
        let build = |name: &str| Instance::new(name, SocketAddr::from(([127, 0, 0, 1], 1)));
        assert_eq!(build("").unwrap_err(), InstanceError::Empty { what: "service name" });
        assert_eq!(build("a/b").unwrap_err().to_string().matches("'/'").count(), 1);
        assert!(matches!(build("a\nb"), Err(InstanceError::Character { character: '\n', .. })));
        assert!(matches!(build(" a"), Err(InstanceError::WhiteSpace { .. })));
        assert!(build("größe 2").is_ok());
        let long = "x".repeat(limits::NAME_BYTES_MAX + 1);
        assert_eq!(
            build(&long).unwrap_err().to_string(),
            format!("service name {:?} has 129 bytes, the limit is 128", "x".repeat(64))
        );
        assert!(build(&long[1..]).is_ok());
    }

    #[test]
    fn every_part_is_checked() {
        let many = |n: usize| (0..n).map(|i| Arc::<str>::from(format!("t{i}")));
        let mut too_many_tags = web();
        too_many_tags.tags = many(limits::TAGS_MAX + 1).collect();
        let mut too_much_meta = web();
        too_much_meta.meta = many(limits::META_MAX + 1).map(|k| (k.clone(), k)).collect();
        let mut too_many_ports = web();
        too_many_ports.ports = many(limits::PORTS_MAX + 1).map(|k| (k, 1)).collect();
        let mut too_many_addresses = web();
        too_many_addresses.addresses = many(limits::PORTS_MAX + 1).map(|k| (k, Endpoint::named("h", 1))).collect();
        let bad = [
            ("instance id", web().with_id("a\tb")),
            ("version", web().with_version("")),
            ("group", web().with_group("")),
            ("namespace", web().with_namespace(" x")),
            ("namespace", web().with_namespace("*")),
            ("zone", web().with_zone("x".repeat(129))),
            ("protocol", web().with_protocol("\u{7f}")),
            ("port name", web().with_port("", 1)),
            ("address tag", web().with_address("", Endpoint::named("h", 1))),
            ("host of a tagged address", web().with_address("wan", Endpoint::named("a b", 1))),
            ("host", Instance { address: Endpoint::named("h".repeat(254), 1), ..web() }),
            ("tag", web().with_tag("x".repeat(257))),
            ("metadata key", web().with_meta("", "v")),
            ("weight", web().with_weight(65_536)),
            ("maintenance reason", web().with_status(InstanceStatus::Maintenance(Arc::from("x".repeat(257))))),
            ("tags", too_many_tags),
            ("metadata entries", too_much_meta),
            ("named ports", too_many_ports),
            ("tagged addresses", too_many_addresses),
        ];
        for (what, instance) in bad {
            let error = instance.check().expect_err(what).to_string();
            assert!(error.contains(what), "{what}: {error}");
        }
    }

    #[test]
    fn the_longest_default_id_is_a_valid_id() {
        let name = "x".repeat(limits::NAME_BYTES_MAX);
        let id = Instance::default_id(&name, &name, u16::MAX);
        assert_eq!(id.as_str().len(), limits::ID_BYTES_MAX);
        assert_eq!(web().with_id(id.as_str()).check(), Ok(()));
    }
}
