//! Checks each write against the token of its [client](super::requester), and against the agent's own identity.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use super::requester::{Requester, require_operator, require_service};
use super::running::LocalServicesInner;
use super::{EXTERNAL_ADDRESS, EXTERNAL_ID, EXTERNAL_NODE, ExternalNode, LocalServiceError};
use crate::catalog::metadata::{CONSUL_ORIGINAL, RULE_KEYS};
use crate::checks::Check;
use crate::formats::consul_instance::{MEMBER_CHECK, MEMBER_MAINTENANCE, SERVICE_MAINTENANCE};
use crate::formats::consul_original::ConsulOriginal;
use tidings_core::identity::IdentityRight;
use tidings_core::ledger::{IdSpace, KnownCopy, SharedId};
use tidings_core::membership::NodeId;
use tidings_core::records::{Host, Instance, Key};
use tidings_core::view::scope::LookupScope;
use tidings_writes::ledger::AgentLedger;
use tidings_writes::{Admission, AgentWrites};

/// The group of the records of Dubbo's mapping. It keeps them out of lookups.
pub(super) const MAPPING_GROUP: &str = "dubbo-mapping";

/// The reserved metadata that a registration through Consul's API has.
const CONSUL_KEYS: [&str; 4] = [CONSUL_ORIGINAL, EXTERNAL_NODE, EXTERNAL_ADDRESS, EXTERNAL_ID];

impl LocalServicesInner {
    /// Calls `register` with the rights of this agent, and those of the client of this task.
    pub(super) fn admitting<T>(&self, register: impl FnOnce(Admission<'_>) -> T) -> T {
        let desk = self.registry.seam().operator_desk();
        let admit = |writes: &AgentWrites, instance: &Instance| self.check_registration(writes, instance);
        register(Admission {
            admit: &admit,
            is_guarded: desk.guards_changes(),
            is_holder_only: !desk.accepts_changes(),
        })
    }

    /// The same for a change of what an instance states.
    pub(super) fn admitting_changes<T>(&self, change: impl FnOnce(Admission<'_>) -> T) -> T {
        change(Admission { admit: &|_, instance| self.check_policy(instance), ..Admission::OPEN })
    }

    /// Checks a completed registration, and what it replaces at any agent.
    fn check_registration(&self, writes: &AgentWrites, instance: &Instance) -> Result<(), LocalServiceError> {
        self.check_policy(instance)?;
        if Requester::limited().is_none() {
            return Ok(());
        }
        require_service(&instance.service)?;
        check_reserved_parts(instance)?;
        check_access(writes, Some(&instance.id))?;
        let replaced = SharedId::of(instance).and_then(|id| writes.ledger().current(&id).cloned());
        require_copies(replaced.as_slice())?;
        ExternalNode::of(instance).map_or(Ok(()), |external| self.check_node(writes.ledger(), &external, instance))
    }

    /// Checks that the agent's identity may publish an instance.
    pub(super) fn check_policy(&self, instance: &Instance) -> Result<(), LocalServiceError> {
        if self.registry.seam().identity_state().is_none() {
            return Ok(());
        }
        Ok(self.registry.seam().check_instance(&Arc::new(instance.clone()))?)
    }

    /// Checks that the agent's identity may change shared instances, and those of other members.
    pub(super) fn check_right_to_change(&self) -> Result<(), LocalServiceError> {
        Ok(self.registry.seam().check_own_right(IdentityRight::Change)?)
    }

    /// Checks a change at another member, which may be of a release that knows no limited tokens. Returns the service
    /// of the instance, if the token is limited.
    pub(super) fn check_remote(&self, owner: NodeId, id: &Key) -> Result<Option<Arc<str>>, LocalServiceError> {
        self.check_right_to_change()?;
        if Requester::limited().is_none() {
            return Ok(None);
        }
        let services = self.registry.reader().scoped(LookupScope::all()).services();
        let mut all = services.iter().flat_map(|service| service.packed());
        let found = all.find(|one| one.member.peer.id == owner && one.instance.id() == id);
        let service = Arc::from(found.ok_or_else(|| LocalServiceError::unknown(id))?.instance.service());
        require_service(&service).map(|()| Some(service))
    }

    /// Checks what a registration on an external node replaces: an instance, and what all services there share.
    fn check_node(
        &self,
        ledger: &AgentLedger,
        external: &ExternalNode,
        instance: &Instance,
    ) -> Result<(), LocalServiceError> {
        if self.registry.members().iter().any(|member| member.name.eq_ignore_ascii_case(&external.node)) {
            return require_operator(&format!("register on {:?}, the node of another member", external.node));
        }
        // The service of an instance that this agent has never seen is not known.
        let replaced = SharedId::prefix_of_node(&external.node, Some(&external.id));
        if ledger.has_unseen(&replaced) {
            return Err(LocalServiceError::HolderAway { name: external.key().to_string() });
        }
        // A registration in the catalog has a `SharedId` only after it is ranked, so the caller has found no copy.
        require_copies(&ledger.current_with_prefix(&replaced))?;
        let node = SharedId::prefix_of_node(&external.node, None);
        let mut moved = ledger.current_with_prefix(&node);
        let stated = NodeDescription::of(instance);
        moved.retain(|copy| NodeDescription::of(&copy.instance.unpack()) != stated);
        require_copies(&moved)
    }
}

/// Checks that the client may change or replace the instance with this id, or with `None` all instances.
pub(super) fn check_access(writes: &AgentWrites, id: Option<&Key>) -> Result<(), LocalServiceError> {
    let Some(id) = id else { return require_operator("change all instances of the agent") };
    writes.check_protection(id)?;
    writes.registered(id).map_or(Ok(()), |(own, _)| require_service(&own.stated().service))
}

/// The same for the owner of a check.
pub(super) fn check_access_to_check(writes: &AgentWrites, id: &str) -> Result<(), LocalServiceError> {
    writes.owner_of_check(id).map_or(Ok(()), |owner| check_access(writes, owner))
}

/// Checks the ids that a registration gives to its checks.
pub(super) fn check_ids_of_checks(checks: &[Check]) -> Result<(), LocalServiceError> {
    checks.iter().try_for_each(|check| check_id_of_check(&check.id))
}

/// What an instance says of its external node, in DNS and in Consul's API.
#[derive(PartialEq, Eq)]
struct NodeDescription {
    address: Arc<str>,
    /// The instance's host stands in for an address that is missing, and in DNS for one that is a name.
    stand_in: Option<Host>,
    tagged_addresses: BTreeMap<String, String>,
    meta: BTreeMap<String, String>,
}

impl NodeDescription {
    fn of(instance: &Instance) -> Self {
        let address = instance.meta.get(EXTERNAL_ADDRESS).cloned().unwrap_or_default();
        let stands_in =
            |host: &Host| address.is_empty() || (address.parse::<IpAddr>().is_err() && matches!(host, Host::Ip(_)));
        let stand_in = Some(instance.address.host.clone()).filter(stands_in);
        let ConsulOriginal { node_addresses, node_meta, .. } = ConsulOriginal::of(instance);
        Self { address, stand_in, tagged_addresses: node_addresses, meta: node_meta }
    }
}

/// Clients of Consul, such as fabio, take a check with one of these ids as that of the node or of another instance.
pub(super) fn check_id_of_check(id: &str) -> Result<(), LocalServiceError> {
    if [MEMBER_CHECK, MEMBER_MAINTENANCE].contains(&id) || id.starts_with(SERVICE_MAINTENANCE) {
        return require_operator(&format!("give a check the id {id:?}"));
    }
    Ok(())
}

/// Checks that the client may write all of these copies.
pub(super) fn require_copies(copies: &[KnownCopy]) -> Result<(), LocalServiceError> {
    copies.iter().try_for_each(|copy| require_service(copy.instance.service()))
}

/// Refuses what could change the answers for other services.
fn check_reserved_parts(instance: &Instance) -> Result<(), LocalServiceError> {
    if instance.group.as_deref() == Some(MAPPING_GROUP) {
        return require_operator(&format!("register in the group {MAPPING_GROUP:?}"));
    }
    // The other protocols drop the reserved keys of a client, and write their own.
    if !matches!(IdSpace::of(instance), None | Some(IdSpace::Catalog)) {
        return Ok(());
    }
    // No client can set a rule key, so this agent has added those.
    let is_allowed = |key: &str| CONSUL_KEYS.contains(&key) || RULE_KEYS.contains(&key);
    let reserved = instance.meta.keys().find(|key| key.starts_with("tidings-") && !is_allowed(key));
    reserved.map_or(Ok(()), |key| require_operator(&format!("set the metadata {key:?}")))
}
