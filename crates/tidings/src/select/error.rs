//! Why a call got no instance.

use std::fmt;
use std::sync::Arc;

use super::selector::{Mismatch, Selector};
use tidings_core::records::{InstanceError, Key};
use tidings_core::view::{LookupError, Service, ServiceInstance, StopReason, UnhealthyReason};

/// Why there was no instance to call.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PickError {
    /// No instance of the service is known.
    #[error("no service {name:?} is known")]
    UnknownService {
        /// The service's name.
        name: String,
    },
    /// The selector accepts some instances, but none of them is healthy.
    #[error("no instance is healthy: {0}")]
    NoHealthy(Box<ExcludedInstances>),
    /// Instances are known, but the selector accepts none of them.
    #[error("no instance is selected: {0}")]
    NoneSelected(Box<ExcludedInstances>),
    /// The call has tried every instance that is not ejected.
    #[error("every instance of {name:?} was tried: {tried} of {candidates}")]
    Exhausted {
        /// The service's name.
        name: String,
        /// How many instances the call has tried.
        tried: usize,
        /// How many candidates there were.
        candidates: usize,
    },
    /// The worker that owns the key is silent, and the other workers have not taken its keys yet.
    #[error(
        "the key has no owner in {name:?} now: its worker is silent, and the others wait for it during their grace"
    )]
    OwnerAway {
        /// The service's name.
        name: String,
    },
    /// The workers own keys only with a majority, and have none.
    #[error("the key has no owner in {name:?} now: more than half of its {workers} workers must reach each other")]
    NoMajority {
        /// The service's name.
        name: String,
        /// How many workers there should be.
        workers: usize,
    },
    /// The caller's selector rejects the owner of the key, or that is on the loopback address of another machine.
    #[error("the owner of the key in {name:?} is at {member}, but the selector rejects it, or it is on loopback there")]
    OwnerExcluded {
        /// The service's name.
        name: String,
        /// The name of the owner's member.
        member: String,
    },
    /// The only instance that the call may reach is gone, takes no calls, or is rejected by the selector.
    #[error("the call may reach only one instance of {name:?}, and that is gone, unhealthy or not selected")]
    InstanceUnavailable {
        /// The service's name.
        name: String,
    },
    /// The member has not joined yet, and knows no instance to call so far.
    #[error("the view is not ready: the member has not joined yet, or does not know the region")]
    NotReady,
    /// None of the member's join targets has answered since its start, and the member knows no instance to call.
    #[error("the member is alone: no join target has answered yet")]
    Alone,
    /// The member reaches no other member. So it cannot know whether the instances are healthy.
    #[error("the member is isolated: it reaches no other member")]
    Isolated,
    /// The member stopped.
    #[error(transparent)]
    Stopped(StopReason),
}

tidings_core::debug_as_message!(PickError);

/// Why an instance gets no call.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) enum ExclusionReason {
    /// The instance is not healthy, because of its own status or the state of its member.
    Out(UnhealthyReason),
    /// The selector rejects the instance.
    NotSelected(Mismatch),
}

impl fmt::Display for ExclusionReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Out(UnhealthyReason::Status(status)) => write!(f, "it is {status}"),
            Self::Out(UnhealthyReason::Member(state)) => write!(f, "its member is {state}"),
            Self::Out(UnhealthyReason::Loopback) => {
                f.write_str("it is on the loopback address of another machine or behind its bridge")
            }
            Self::Out(_) => f.write_str("it is not healthy"),
            Self::NotSelected(miss) => miss.fmt(f),
        }
    }
}

/// Why none of the known instances of a service can be called. Its text has the reason for each of the first ones.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExcludedInstances {
    /// The service's name.
    pub name: Arc<str>,
    /// How many instances of the service are known.
    pub known: usize,
    /// The ids of instances that get no call, and why. At most [`Self::LISTED_MAX`] are listed.
    pub(super) out: Vec<(Key, ExclusionReason)>,
}

impl ExcludedInstances {
    /// Maximum number of instances in [`out`](Self::out). Further ones are left out.
    pub(super) const LISTED_MAX: usize = 16;

    /// Lists the instances of the service that get no call, each with the reason.
    pub(super) fn of(service: &Service, selector: &Selector) -> Self {
        let why = |o: &ServiceInstance| {
            selector
                .mismatch(o)
                .map(ExclusionReason::NotSelected)
                .or_else(|| o.unhealthy_reason().map(ExclusionReason::Out))
        };
        let out = service.all().iter().filter_map(|o| Some((o.instance.id.clone(), why(o)?)));
        Self { name: Arc::clone(service.name()), known: service.all().len(), out: out.take(Self::LISTED_MAX).collect() }
    }
}

impl fmt::Display for ExcludedInstances {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}, {} known", self.name, self.known)?;
        for (n, (id, why)) in self.out.iter().enumerate() {
            write!(f, "{} {id} ({why})", if n == 0 { ":" } else { "," })?;
        }
        match self.known - self.out.len() {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

/// The error for a service without an instance to call. Use it only while this process's own member is connected.
/// Otherwise the missing connection is the reason, not the instances.
pub(super) fn no_instance_error(service: &Service, selector: &Selector) -> PickError {
    let census = Box::new(ExcludedInstances::of(service, selector));
    let is_selected = service.all().iter().any(|o| selector.mismatch(o).is_none());
    if is_selected { PickError::NoHealthy(census) } else { PickError::NoneSelected(census) }
}

impl From<LookupError> for PickError {
    fn from(error: LookupError) -> Self {
        match error {
            LookupError::UnknownService { name } | LookupError::OtherScope { name, .. } => {
                Self::UnknownService { name }
            }
            LookupError::NoHealthy { name, known } => {
                Self::NoHealthy(Box::new(ExcludedInstances { name: name.into(), known, out: Vec::new() }))
            }
            LookupError::Alone => Self::Alone,
            LookupError::Isolated => Self::Isolated,
            LookupError::Stopped(reason) => Self::Stopped(reason),
            _ => Self::NotReady,
        }
    }
}

/// A setting of a client, or of one of its parts, is invalid.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SettingError {
    /// The number of attempts is 0, or more than a call can remember.
    #[error("tries_max must be 1 to {limit}, not {tries}", limit = super::Call::TRIES_MAX)]
    Tries {
        /// The invalid number of tries.
        tries: usize,
    },
    /// The number of replicas is 0, or too high.
    #[error("replicas must be 1 to {limit}, not {count}", limit = super::shard::REPLICAS_MAX)]
    Replicas {
        /// The invalid number of replicas.
        count: usize,
    },
    /// A duration is zero.
    #[error("{what} must be more than zero")]
    Zero {
        /// The name of the setting.
        what: &'static str,
    },
    /// A percentage is above 100.
    #[error("{what} must be 0 to 100 percent, not {percent}")]
    Percent {
        /// The name of the setting.
        what: &'static str,
        /// The value of the setting, in percent.
        percent: u32,
    },
    /// [`SuccessRate::deviations`](super::SuccessRate::deviations) is negative, infinite or not a number.
    #[error("deviations must be a finite number of at least 0")]
    Deviations,
    /// No balancer has this name.
    #[error("unknown balancer {name:?}; known are {}", super::balance::NAMES.join(", "))]
    Balancer {
        /// The unknown name.
        name: String,
    },
    /// The name of a service breaks a rule.
    #[error(transparent)]
    Name(#[from] InstanceError),
    /// The target of a [`ResolvedService`](super::names::ResolvedService) cannot be parsed.
    #[error("{0}")]
    Target(String),
}

tidings_core::debug_as_message!(SettingError);
