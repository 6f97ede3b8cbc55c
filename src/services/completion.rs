//! Completes and validates the definitions of services. This needs no running member.

use std::sync::Arc;

use super::error::LocalServiceError;
use super::external_node;
use super::service_definition::{ExistingInstance, ServiceDefinition};
use super::shared::registration::check_no_rule_keys;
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
pub(super) fn complete(definition: ServiceDefinition, member: &str) -> Result<ServiceDefinition, LocalServiceError> {
    check_no_rule_keys(&definition.instance)?;
    complete_with_private_keys(definition, member)
}

/// Like [`complete`], for an instance that a protocol has given its private metadata.
pub(super) fn complete_with_private_keys(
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
    check_size(instance)?;
    Ok(definition)
}

/// Checks each part of an instance, and its whole record. The member does that too, but only after the instance was
/// saved, or the earlier instances of a batch were published.
pub(super) fn check_size(instance: &Instance) -> Result<(), LocalServiceError> {
    instance.check()?;
    if let Err(WireError::TooLarge { bytes, limit, .. }) = encode_instance(instance) {
        return Err(LocalServiceError::Refused(InputError::RecordTooLarge { bytes, limit }));
    }
    Ok(())
}
