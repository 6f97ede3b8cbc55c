//! Puts the verdict on an instance's calls into words, the same on every screen.

use std::sync::Arc;

use tidings_core::sources::SourceKind;
use tidings_core::view::calls::{CallVerdict, JudgedEntry, judged};
use tidings_core::view::{Service, ServiceInstance, UnhealthyReason, ViewReader};

use super::table::{Cell, GREEN, RED, YELLOW};
use crate::v2::InstanceJson;

/// The `unhealthy_reason` of an instance that is healthy on its own machine.
pub const LOOPBACK: &str = "loopback";
/// What is wrong with such an instance, and the remedy.
pub const ON_REMOTE_LOOPBACK: &str = "on the loopback address of another machine, and gets calls only from there";
pub const LEAVE_LOOPBACK: &str = "let the program listen on 0.0.0.0, and register that address";

/// Whether an instance gets calls, and why.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct InstanceCalls {
    pub verdict: CallVerdict,
    /// Lists that carry weights have an instance with the weight 0, but it gets no calls.
    pub(super) has_weight: bool,
}

impl InstanceCalls {
    pub fn of_entry((one, verdict): JudgedEntry<'_>) -> Self {
        Self { verdict, has_weight: one.instance.has_weight() }
    }

    /// The verdict that an agent has sent.
    pub fn of_json(one: &InstanceJson) -> Self {
        let verdict = match one.gets_calls.unwrap_or(one.healthy) {
            true if one.healthy => CallVerdict::Healthy,
            true => CallVerdict::LastResort,
            false if one.kept => CallVerdict::Reserve,
            false => CallVerdict::Out,
        };
        Self { verdict, has_weight: one.record.weight > 0 }
    }

    pub const fn gets_calls(self) -> bool {
        self.verdict.gets_calls() && self.has_weight
    }

    /// For the column `CALLS`.
    pub fn cell(self) -> Cell {
        let (text, style) = match self.verdict {
            _ if self.verdict.gets_calls() && !self.has_weight => ("no, weight 0", YELLOW),
            CallVerdict::Healthy => ("yes", GREEN),
            CallVerdict::LastResort => ("yes, kept", YELLOW),
            CallVerdict::Reserve => ("no, in reserve", YELLOW),
            CallVerdict::Out => ("no", RED),
        };
        (text.to_owned(), style)
    }

    /// What follows the name of the instance in a sentence.
    pub const fn words(self) -> &'static str {
        match self.verdict {
            _ if self.verdict.gets_calls() && !self.has_weight => "gets no calls, because its weight is 0",
            CallVerdict::Healthy => "gets calls",
            CallVerdict::LastResort => "gets calls: it is kept, and no instance is healthy",
            CallVerdict::Reserve => "gets no calls while another instance is healthy; it is kept in reserve",
            CallVerdict::Out => "gets no calls",
        }
    }
}

/// How many instances of a service get calls.
pub fn called_len(service: &Arc<Service>) -> usize {
    judged(service).filter(|one| InstanceCalls::of_entry(*one).gets_calls()).count()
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
