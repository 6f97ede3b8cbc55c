//! Checks the [rights](WriteRights) of a write against everything that it would change or replace.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use serde::Deserialize;

use super::AgentWrites;
use crate::error::LocalServiceError;
use crate::external_node::{EXTERNAL_ADDRESS, EXTERNAL_ID, EXTERNAL_NODE, ExternalNode};
use crate::rights::WriteRights;
use crate::rule_keys::{CONSUL_ORIGINAL, RULE_KEYS};
use tidings_core::ledger::metadata::GUARDED;
use tidings_core::ledger::{IdSpace, Rank, SharedId};
use tidings_core::records::{Host, Instance, Key};

/// The group of the records of Dubbo's mapping. It keeps them out of lookups.
pub const MAPPING_GROUP: &str = "dubbo-mapping";

/// The reserved metadata that a registration through Consul's API has.
const CONSUL_KEYS: [&str; 4] = [CONSUL_ORIGINAL, EXTERNAL_NODE, EXTERNAL_ADDRESS, EXTERNAL_ID];

/// # Rights
impl AgentWrites {
    /// Checks that the client may change or replace the instance with this id, or with `None` all instances.
    pub fn check_access(&self, id: Option<&Key>, rights: &WriteRights) -> Result<(), LocalServiceError> {
        let Some(id) = id else { return rights.require_operator("change all instances of the agent") };
        let Some((own, _)) = self.registered(id) else { return Ok(()) };
        if self.is_stand_in(own) {
            self.check_token(own.stated(), rights)?;
        }
        rights.require_service(&own.stated().service)
    }

    /// The same for the owner of a check.
    pub fn check_access_to_check(&self, id: &str, rights: &WriteRights) -> Result<(), LocalServiceError> {
        self.owner_of_check(id).map_or(Ok(()), |owner| self.check_access(owner, rights))
    }

    /// An entry that was registered with a token needs one at every agent, also at one that has no tokens itself.
    pub(super) fn check_token(&self, entry: &Instance, rights: &WriteRights) -> Result<(), LocalServiceError> {
        if rights.has_token || !entry.meta.contains_key(GUARDED) {
            return Ok(());
        }
        let owner = self.member_name(Rank::of(entry).writer);
        Err(LocalServiceError::GuardedElsewhere { id: entry.id.clone(), owner })
    }

    /// Checks a completed registration, and what it replaces at any agent.
    pub(super) fn check_registration(
        &self,
        instance: &Instance,
        rights: &WriteRights,
    ) -> Result<(), LocalServiceError> {
        rights.check_policy(instance)?;
        if rights.limit.is_none() {
            return Ok(());
        }
        rights.require_service(&instance.service)?;
        check_reserved_parts(instance, rights)?;
        self.check_access(Some(&instance.id), rights)?;
        let replaced = SharedId::of(instance).and_then(|id| self.ledger.current(&id).cloned());
        rights.require_replicas(replaced.as_slice())?;
        ExternalNode::of(instance).map_or(Ok(()), |external| self.check_node(&external, instance, rights))
    }

    /// Checks what a registration on an external node replaces: an instance, and what all services there share.
    fn check_node(
        &self,
        external: &ExternalNode,
        instance: &Instance,
        rights: &WriteRights,
    ) -> Result<(), LocalServiceError> {
        if self.own.view().members().iter().any(|member| member.name.eq_ignore_ascii_case(&external.node)) {
            return rights.require_operator(&format!("register on {:?}, the node of another member", external.node));
        }
        // The service of an instance that this agent has never seen is not known.
        let replaced = SharedId::prefix_of_node(&external.node, Some(&external.id));
        if self.ledger.has_unseen(&replaced) {
            return Err(LocalServiceError::HolderAway { name: external.key().to_string() });
        }
        // A registration in the catalog has a `SharedId` only after it is ranked, so the caller has found no replica.
        rights.require_replicas(&self.ledger.current_with_prefix(&replaced))?;
        let node = SharedId::prefix_of_node(&external.node, None);
        let mut moved = self.ledger.current_with_prefix(&node);
        let stated = NodeDescription::of(instance);
        moved.retain(|replica| NodeDescription::of(&replica.instance.unpack()) != stated);
        rights.require_replicas(&moved)
    }
}

/// What an instance says of its external node, in DNS and in Consul's API.
#[derive(PartialEq, Eq)]
struct NodeDescription {
    address: Arc<str>,
    /// The instance's host replaces an address that is missing, and in DNS for one that is a name.
    fallback_host: Option<Host>,
    details: NodeDetails,
}

/// The fields of [`CONSUL_ORIGINAL`] that describe the node.
#[derive(PartialEq, Eq, Default, Deserialize)]
#[serde(default)]
struct NodeDetails {
    node_addresses: BTreeMap<String, String>,
    node_meta: BTreeMap<String, String>,
}

impl NodeDescription {
    fn of(instance: &Instance) -> Self {
        let address = instance.meta.get(EXTERNAL_ADDRESS).cloned().unwrap_or_default();
        let is_used =
            |host: &Host| address.is_empty() || (address.parse::<IpAddr>().is_err() && matches!(host, Host::Ip(_)));
        let fallback_host = Some(instance.address.host.clone()).filter(is_used);
        let original = instance.meta.get(CONSUL_ORIGINAL).and_then(|json| serde_json::from_str(json).ok());
        Self { address, fallback_host, details: original.unwrap_or_default() }
    }
}

/// Refuses what could change the answers for other services.
fn check_reserved_parts(instance: &Instance, rights: &WriteRights) -> Result<(), LocalServiceError> {
    if instance.group.as_deref() == Some(MAPPING_GROUP) {
        return rights.require_operator(&format!("register in the group {MAPPING_GROUP:?}"));
    }
    // The other protocols drop the reserved keys of a client, and write their own.
    if !matches!(IdSpace::of(instance), None | Some(IdSpace::Catalog)) {
        return Ok(());
    }
    // No client can set a rule key, so this agent has added those.
    let is_allowed = |key: &str| CONSUL_KEYS.contains(&key) || RULE_KEYS.contains(&key);
    let reserved = instance.meta.keys().find(|key| key.starts_with("tidings-") && !is_allowed(key));
    reserved.map_or(Ok(()), |key| rights.require_operator(&format!("set the metadata {key:?}")))
}
