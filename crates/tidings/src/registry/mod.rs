//! The handle to a member that a program holds: start it, register instances, look services up, watch them, leave.
//!
//! Start at the [first page](crate), which has the usual types. This module adds their errors, and what few programs
//! need: cluster keys, protocol settings, scopes and counters.

// rustdoc lists the methods of `Registry` in the order of these modules, and the usual ones are here.
pub(crate) mod handle;

mod agreement;
pub(crate) mod builder;
mod cluster_keys;
mod discover;
pub(crate) mod drain;
mod environment;
mod explain;
#[cfg(test)]
pub(crate) mod fixture;
mod force_forget;
pub(crate) mod health;
mod identity;
mod metrics;
mod misspelt;
pub(crate) mod options;
pub(crate) mod parent;
pub(crate) mod protections;
pub(crate) mod protocol;
pub(crate) mod registration;
mod restart;
pub(crate) mod seam;
mod serve;
mod source_stream;
mod sources;
mod start_error;
mod tags;
pub(crate) mod watch;

pub use self::builder::{ALONE_AFTER, CANARY_EVERY, JOIN_MAX, JOIN_WAIT};
pub use self::discover::MissingServices;
pub use self::drain::{CONFIRM_WAIT_MAX, Drained, DrainedInstance};
pub use self::environment::EnvError;
pub use self::protocol::TuningTable;
pub use self::registration::RegisterError;
pub use self::serve::ServeError;
pub use self::start_error::StartError;
pub use self::tags::MemberChangeError;
pub(crate) use self::tags::TagEdit;
pub use self::watch::{EventStream, Lagged};
pub use crate::driver::gate::{CALL_IN_FLIGHT_MAX, Draining, Gate, Pass};
pub use crate::driver::stats::Stats;
pub use crate::driver::{OPEN_CALLS_WAIT_MAX, STALLED_META};
pub use crate::store::saved_view::SavedView;
pub use crate::trust::keys::{ClusterKey, KeyError, KeyInfo};
pub use crate::trust::rotate::{KeysError, KeysStatus, MemberKeys, PemFiles};
pub use crate::trust::seal::Plaintext;
pub use crate::trust::tls::MEMBER_NAME;
#[doc(no_inline)]
pub use crate::{
    Builder, HealthCheck, JoinPolicy, LookupError, Profile, Registration, Registry, Service, ServiceInstance,
    ServiceWatch,
};
pub use tidings_core::detector::DetectorSettings as Tuning;
pub use tidings_core::effect::{
    Fatal, ForgetRefusal, InputError, Partition, UnconfirmedMember, UnconfirmedReason, Warning,
};
pub use tidings_core::node::Agreement;
pub use tidings_core::records::IntoEndpoint;
pub use tidings_core::sources::{Origin, SourceKind, SourceStatus};
pub use tidings_core::view::scope::LookupScope;
pub use tidings_core::view::{Diff, Instances, KeepReason, Members, Status, StopReason, UnhealthyReason, ViewReader};
