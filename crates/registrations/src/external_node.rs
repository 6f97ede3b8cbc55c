//! Instances on external nodes, which cannot run a member. An agent registers them, and their metadata names the node.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::error::LocalServiceError;
use tidings_core::ledger::metadata;
use tidings_core::records::{Instance, Key};

/// Metadata key with the name of the external node. Only external instances have it.
pub const EXTERNAL_NODE: &str = metadata::EXTERNAL_NODE;

/// Metadata key with the address of the external node.
pub const EXTERNAL_ADDRESS: &str = "tidings-external-address";

/// Metadata key with the id of the instance on the external node.
pub const EXTERNAL_ID: &str = metadata::EXTERNAL_ID;

/// A node that cannot run a member, such as a database appliance, a load balancer or a service of another company. An
/// agent on another host registers its instances and runs their checks. While this agent is unreachable, the instances
/// also count as unreachable.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ExternalNode {
    /// The name of the node.
    pub node: Arc<str>,
    /// The address of the node.
    #[serde(default)]
    pub address: Arc<str>,
    /// The id of the instance on the external node. At the agent, the instance has the id `NODE/ID`.
    #[serde(default)]
    pub id: Arc<str>,
}

impl ExternalNode {
    /// Reads the node from the metadata of an instance. `None` if the instance runs on its member's host.
    pub fn of(instance: &Instance) -> Option<Self> {
        let node = instance.meta.get(EXTERNAL_NODE)?;
        let text = |key: &str| instance.meta.get(key).cloned().unwrap_or_else(|| Arc::from(""));
        Some(Self { node: Arc::clone(node), address: text(EXTERNAL_ADDRESS), id: text(EXTERNAL_ID) })
    }

    /// The id of the instance at the agent: `NODE/ID`.
    pub fn key(&self) -> Key {
        Key::from(format!("{}/{}", self.node, self.id).as_str())
    }

    /// Writes the node into the metadata of an instance, and sets its id to [`key`](Self::key).
    pub(crate) fn write_metadata(&self, instance: Instance) -> Instance {
        instance
            .with_id(self.key().as_str())
            .with_meta(EXTERNAL_NODE, Arc::clone(&self.node))
            .with_meta(EXTERNAL_ADDRESS, Arc::clone(&self.address))
            .with_meta(EXTERNAL_ID, Arc::clone(&self.id))
    }
}

/// Reserved metadata keys, which only [`ExternalNode::write_metadata`] may write.
const RESERVED_KEYS: [&str; 3] = [EXTERNAL_NODE, EXTERNAL_ADDRESS, EXTERNAL_ID];

/// The instance as its registration has stated it.
pub(crate) fn without_reserved_keys(mut instance: Instance) -> Instance {
    instance.meta.retain(|key, _| !RESERVED_KEYS.contains(&&**key));
    instance
}

/// Refuses an instance that sets a reserved metadata key itself: it would look like one of an external node.
pub(crate) fn check_no_reserved_keys(instance: &Instance) -> Result<(), LocalServiceError> {
    match RESERVED_KEYS.into_iter().find(|mark| instance.meta.contains_key(*mark)) {
        Some(key) => Err(LocalServiceError::Reserved { key }),
        None => Ok(()),
    }
}

/// Refuses a change of the reserved metadata keys.
pub(crate) fn check_reserved_keys_unchanged(before: &Instance, after: &Instance) -> Result<(), LocalServiceError> {
    match RESERVED_KEYS.into_iter().find(|mark| before.meta.get(*mark) != after.meta.get(*mark)) {
        Some(key) => Err(LocalServiceError::Reserved { key }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_reads_back_and_gives_an_id_of_its_own() {
        let instance = Instance::new("db", std::net::SocketAddr::from(([10, 0, 0, 9], 5432))).expect("it is right");
        let external = ExternalNode { node: "rds".into(), address: "10.0.0.9".into(), id: "db-1".into() };
        assert_eq!(ExternalNode::of(&instance), None);
        let marked = external.write_metadata(instance);
        assert_eq!(marked.id.as_str(), "rds/db-1");
        assert_eq!(ExternalNode::of(&marked), Some(external));
        assert_eq!(marked.check(), Ok(()));
    }
}
