//! The private metadata on which the rule of merging rests.

use super::NamedLease;
use super::rank::Rank;
use super::shared_id::{IdSpace, SharedId, name_on_node};
use crate::membership::{Member, NodeId};
use crate::records::{Instance, InstanceStatus};

/// The key with the rank of a registration.
pub const RANK: &str = "tidings-taken-over";

/// The key with the operator's changes that the holder of a replica has applied.
pub const OPERATOR_CHANGES: &str = "tidings-operator";

/// The key that marks an operator's weight in an instance that is not shared.
pub const WEIGHT_SET: &str = "tidings-weight-set";

/// The value of [`Instance::LEASE_EXPIRED`] if the agent was absent, and the client may yet renew the lease. It is no
/// status, so no member calls the instance as a last resort.
pub const LEASE_PENDING: &str = "pending";

/// The key that marks a replica whose holder requires a token for changes.
pub const GUARDED: &str = "tidings-guarded";

/// The key that marks a replica whose holder takes no changes from other members.
pub const HOLDER_ONLY: &str = "tidings-holder-only";

/// The key with the lease of a key of etcd: its id in hexadecimal, a slash, and its TTL in seconds.
pub const ETCD_LEASE: &str = "tidings-etcd-lease";

/// The key with the details of a registration through Eureka's API, as JSON.
pub const EUREKA: &str = "tidings-eureka";

/// The key with the head of a ZooKeeper node, which begins with `SESSION/TIMEOUT/`.
pub const ZOOKEEPER: &str = "tidings-zookeeper";

/// The key with the details of a registration through Nacos' API, as JSON.
pub const NACOS: &str = "tidings-nacos";

/// The key with the name of an external node.
pub const EXTERNAL_NODE: &str = "tidings-external-node";

/// The key with the id of an instance on its external node.
pub const EXTERNAL_ID: &str = "tidings-external-id";

const SPACE_KEYS: [(&str, IdSpace); 4] =
    [(ETCD_LEASE, IdSpace::Etcd), (EUREKA, IdSpace::Eureka), (ZOOKEEPER, IdSpace::ZooKeeper), (NACOS, IdSpace::Nacos)];

impl IdSpace {
    /// The protocol of a shared instance. `None` if the id of the instance is unique only within its member.
    pub fn of(instance: &Instance) -> Option<Self> {
        let has = |key: &str| instance.meta.contains_key(key);
        // An external instance without a rank is from a configuration.
        let in_catalog = || (has(EXTERNAL_NODE) && has(RANK)).then_some(Self::Catalog);
        SPACE_KEYS.into_iter().find(|(key, _)| has(key)).map(|(_, space)| space).or_else(in_catalog)
    }
}

impl SharedId {
    /// The id of a shared instance; `None` for any other instance.
    pub fn of(instance: &Instance) -> Option<Self> {
        let new = |space, name: &str| Self::new(space, name, instance.namespace.as_deref(), instance.group.as_deref());
        Some(match IdSpace::of(instance)? {
            IdSpace::Catalog => {
                new(IdSpace::Catalog, &name_on_node(text(instance, EXTERNAL_NODE), text(instance, EXTERNAL_ID)))
            }
            space => new(space, instance.id.as_str()),
        })
    }
}

impl Rank {
    /// The rank of the registration that an instance is a replica of.
    pub fn of(instance: &Instance) -> Self {
        let rank = text(instance, RANK).split('/').next().and_then(Self::parse);
        rank.unwrap_or_else(|| Self::of_wall_clock(instance.registered_at))
    }

    /// Gives a replica this rank, after its [`Instance::registered_at`] is set. That time follows the rank, as the
    /// *holder's mark*. Without the mark, other agents assume that the holder reads no statements.
    pub fn write(self, instance: &mut Instance) {
        instance.meta.insert(RANK.into(), format!("{self}/{:x}", instance.registered_at).into());
    }

    /// An own replica as the data directory has it. A start writes the mark anew.
    pub fn without_holder_mark(mut instance: Instance) -> Instance {
        if is_written_by_holder(&instance) {
            instance.meta.insert(RANK.into(), Self::of(&instance).to_string().into());
        }
        instance
    }
}

/// Whether a replica has its [holder's mark](Rank::write). A saved replica of another agent lacks the mark if that
/// agent ran 0.1.2.
pub fn is_written_by_holder(instance: &Instance) -> bool {
    let mark = text(instance, RANK).split_once('/').and_then(|(_, time)| u64::from_str_radix(time, 16).ok());
    mark == Some(instance.registered_at)
}

/// Whether the stand-in of an entry says in its definition that a check of the entry fails there.
pub(crate) fn needs_second_opinion(entry: &Instance) -> bool {
    let changes = || serde_json::from_str::<serde_json::Value>(text(entry, OPERATOR_CHANGES)).unwrap_or_default();
    entry.status == InstanceStatus::Critical && changes()["definition"]["needs_second_opinion"] == true
}

/// Whether `owner` publishes this instance only as the stand-in for the holder of an entry.
pub fn is_at_stand_in(instance: &Instance, owner: NodeId) -> bool {
    instance.meta.contains_key(RANK)
        && Rank::of(instance).is_stand_in_at(owner, instance.registered_at)
        && NamedLease::of(instance).is_none()
}

/// The zone of an instance: its own, or else that of its member. That of a stand-in does not count.
pub fn zone_of_instance<'a>(instance: &'a Instance, member: &'a Member) -> &'a str {
    match &instance.zone {
        Some(zone) => zone,
        None if member.zone.is_empty() || is_at_stand_in(instance, member.peer.id) => "",
        None => &member.zone,
    }
}

/// The value of a key; empty if the instance lacks the key.
pub(crate) fn text<'i>(instance: &'i Instance, key: &str) -> &'i str {
    instance.meta.get(key).map_or("", |value| value)
}
