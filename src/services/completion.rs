//! Completes and validates the definitions of services. This needs no running member.

use std::sync::Arc;

use super::error::LocalServiceError;
use super::external_node;
use super::service_definition::{ExistingInstance, ServiceDefinition};
use super::state::LocalServicesState;
use tidings_core::effect::InputError;
use tidings_core::records::Instance;
use tidings_core::time::Time;
use tidings_core::wire::{WireError, encode_instance};

/// Checks that an agent without registrations, and with the name `member`, would take all of these.
///
/// # Errors
/// The name of the first service that it would refuse, and the reason.
pub fn check_definitions(all: &[ServiceDefinition], member: &str) -> Result<(), (Arc<str>, LocalServiceError)> {
    let mut state = LocalServicesState::default();
    for definition in all {
        let completed = complete(definition.clone(), member);
        let registered =
            completed.and_then(|definition| state.register(definition, ExistingInstance::Refuse, Time::ZERO, 0));
        registered.map_err(|error| (Arc::clone(&definition.instance.service), error))?;
    }
    Ok(())
}

/// Gives the instance its default id and the metadata of its external node, and checks it.
pub(super) fn complete(
    mut definition: ServiceDefinition,
    member: &str,
) -> Result<ServiceDefinition, LocalServiceError> {
    external_node::check_no_reserved_keys(&definition.instance)?;
    if let Some(external) = &definition.external {
        definition.instance = external.write_metadata(definition.instance);
    }
    let instance = &mut definition.instance;
    if instance.id.is_member() {
        instance.id = Instance::default_id(&instance.service, member, instance.address.port);
    }
    instance.check()?;
    // The member checks this too, but only after it has published the earlier instances of a batch.
    if let Err(WireError::TooLarge { bytes, limit, .. }) = encode_instance(instance) {
        return Err(LocalServiceError::Refused(InputError::RecordTooLarge { bytes, limit }));
    }
    Ok(definition)
}
