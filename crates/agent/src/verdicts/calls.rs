//! Why an instance gets no calls, and where the calls of a service go.

use std::sync::Arc;

use tidings_core::sources::SourceKind;
use tidings_core::view::calls::judged;
use tidings_core::view::{Service, ServiceInstance, UnhealthyReason, ViewReader};

/// The `unhealthy_reason` of an instance that is healthy on its own machine.
pub const LOOPBACK: &str = "loopback";
/// What is wrong with such an instance, and the remedy.
pub const ON_REMOTE_LOOPBACK: &str =
    "on the loopback address of another machine or behind its bridge, and gets calls only from there";
pub const LEAVE_LOOPBACK: &str =
    "let the program listen on 0.0.0.0, or publish its container's port, and register the machine's address";

/// How many instances of a service get calls.
pub fn called_len(service: &Arc<Service>) -> usize {
    judged(service).filter(|(one, verdict)| verdict.gets_calls() && one.instance.has_weight()).count()
}

/// The status of an instance that is not healthy, or `member_` and the state of its member.
pub fn unhealthy_reason(one: &ServiceInstance) -> Option<String> {
    one.unhealthy_reason().map(|reason| match reason {
        UnhealthyReason::Status(status) => status.as_str().to_owned(),
        UnhealthyReason::Member(state) => format!("member_{state}"),
        UnhealthyReason::Loopback => LOOPBACK.to_owned(),
        _ => "unhealthy".to_owned(),
    })
}

/// The other region that has the calls of a service now, for the lookups of `reader` that ask for failover.
pub fn failover_region(reader: &ViewReader, service: &str) -> Option<Arc<str>> {
    if reader.failover_order().is_empty() {
        return None;
    }
    let service = reader.scoped(reader.scope().clone().failover()).service(service)?;
    let mut origins = service.parts().iter().filter(|part| part.healthy_len() > 0).filter_map(|part| {
        // All instances of a part come from one region.
        part.packed().next()?.instance.origin()
    });
    origins.find(|origin| origin.kind == SourceKind::Region).map(|origin| Arc::clone(&origin.source))
}
