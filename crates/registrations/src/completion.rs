//! Completes and validates the definitions of services. This needs no running member.

use crate::definition::ServiceDefinition;
use crate::error::LocalServiceError;
use crate::external_node;
use crate::rule_keys::check_no_rule_keys;
use tidings_core::effect::InputError;
use tidings_core::records::Instance;
use tidings_core::wire::{WireError, encode_instance};

/// Gives the instance its default id and the metadata of its external node, and checks it.
pub(crate) fn complete(definition: ServiceDefinition, member: &str) -> Result<ServiceDefinition, LocalServiceError> {
    check_no_rule_keys(&definition.instance)?;
    complete_with_private_keys(definition, member)
}

/// Like [`complete`], for an instance that a protocol has given its private metadata.
pub(crate) fn complete_with_private_keys(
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

/// Checks each part of an instance, and its whole record. The node does that too, but only after the write is made.
pub(crate) fn check_size(instance: &Instance) -> Result<(), LocalServiceError> {
    instance.check()?;
    if let Err(WireError::TooLarge { bytes, limit, .. }) = encode_instance(instance) {
        return Err(LocalServiceError::Refused(InputError::RecordTooLarge { bytes, limit }));
    }
    Ok(())
}
