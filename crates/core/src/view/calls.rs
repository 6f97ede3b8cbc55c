//! The one rule that says whether an instance gets calls. Every interface and every screen shows its answer.

use std::sync::Arc;

use super::packed_entry::PackedEntry;
use super::snapshot::Service;
use crate::membership::NodeId;
use crate::records::Key;

/// Whether an instance gets calls, and why.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CallVerdict {
    /// It gets calls, because it serves and its member is reachable.
    Healthy,
    /// It gets calls, because it is kept and no instance is healthy.
    LastResort,
    /// It is kept, but gets no calls while another instance is healthy.
    Reserve,
    /// It gets no calls, because it is neither healthy nor kept.
    Out,
}

impl CallVerdict {
    /// `part` has the instances of the same namespace and group.
    #[inline]
    pub(super) fn of(is_healthy: bool, is_kept: bool, part: &Service) -> Self {
        match (is_healthy, is_kept) {
            (true, _) => Self::Healthy,
            (false, true) if part.healthy_len() == 0 => Self::LastResort,
            (false, true) => Self::Reserve,
            (false, false) => Self::Out,
        }
    }

    /// Whether callers should use the instance.
    pub const fn gets_calls(self) -> bool {
        matches!(self, Self::Healthy | Self::LastResort)
    }

    /// The verdict as a word, the same in all outputs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::LastResort => "last_resort",
            Self::Reserve => "reserve",
            Self::Out => "out",
        }
    }
}

/// An instance that is still packed, with its verdict.
pub type JudgedEntry<'a> = (&'a PackedEntry, CallVerdict);

/// Every instance of a service, by namespace and group, and in each the healthy ones first.
pub fn judged(service: &Arc<Service>) -> impl Iterator<Item = JudgedEntry<'_>> {
    service.parts().iter().flat_map(|part| part.packed().map(|one| judge(part, one)))
}

/// The instances that are not healthy. The healthy ones cost nothing.
pub fn judged_unhealthy(service: &Arc<Service>) -> impl Iterator<Item = JudgedEntry<'_>> {
    service.parts().iter().flat_map(|part| part.own_packed().unhealthy.iter().map(|one| judge(part, one)))
}

/// The instance with this owner and id, if the service has it.
pub fn judged_at<'a>(service: &'a Arc<Service>, owner: NodeId, id: &Key) -> Option<JudgedEntry<'a>> {
    let place = (id.clone(), owner);
    service.parts().iter().find_map(|part| Some(judge(part, part.own_packed().get(&place)?)))
}

/// Whether an instance is kept. A change of one instance may then decide about the calls of others.
pub fn has_kept(service: &Arc<Service>) -> bool {
    service.kept().is_some() || judged_unhealthy(service).any(|(one, _)| one.is_kept())
}

/// How many instances of a service get calls.
pub fn called_len(service: &Arc<Service>) -> usize {
    service.healthy_len() + judged_unhealthy(service).filter(|(_, verdict)| verdict.gets_calls()).count()
}

fn judge<'a>(part: &Service, one: &'a PackedEntry) -> JudgedEntry<'a> {
    (one, CallVerdict::of(one.is_healthy(), one.is_kept(), part))
}
