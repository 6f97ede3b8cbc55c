//! Collects the rights of a write for the state machine, and checks those that only the agent's own I/O needs.

use std::sync::Arc;

use super::LocalServiceError;
use super::owner::Asker;
use super::requester::{Requester, require_operator, require_service, rights_of_token};
use super::running::LocalServicesInner;
use crate::checks::Check;
use crate::formats::consul_instance::{MEMBER_CHECK, MEMBER_MAINTENANCE, SERVICE_MAINTENANCE};
use tidings_core::identity::IdentityRight;
use tidings_core::membership::NodeId;
use tidings_core::records::Key;
use tidings_core::view::scope::LookupScope;
use tidings_registrations::WriteRights;

impl LocalServicesInner {
    /// The rights of this agent, and those of the client of this task.
    pub(super) fn rights(&self) -> WriteRights {
        self.rights_of(self.own_asker())
    }

    pub(super) fn rights_of(&self, asker: Asker) -> WriteRights {
        let seam = self.registry.seam();
        WriteRights {
            has_token: asker.has_token,
            policy: seam.instance_policy(),
            is_holder_only: !seam.operator_desk().accepts_changes(),
            ..rights_of_token()
        }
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
}

/// Checks the ids that a registration gives to its checks.
pub(super) fn check_ids_of_checks(checks: &[Check]) -> Result<(), LocalServiceError> {
    checks.iter().try_for_each(|check| check_id_of_check(&check.id))
}

/// Clients of Consul, such as fabio, take a check with one of these ids as that of the node or of another instance.
pub(super) fn check_id_of_check(id: &str) -> Result<(), LocalServiceError> {
    if [MEMBER_CHECK, MEMBER_MAINTENANCE].contains(&id) || id.starts_with(SERVICE_MAINTENANCE) {
        return require_operator(&format!("give a check the id {id:?}"));
    }
    Ok(())
}
