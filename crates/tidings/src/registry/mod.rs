//! The handle to a member that a program holds: start it, register instances, look services up, watch them, leave.
//!
//! Start at the [first page](crate), which has the usual types. This module adds their errors, and what few programs
//! need: cluster keys, protocol settings, scopes, counters and explanations.

// rustdoc lists the methods of `Registry` in the order of these modules, and the usual ones are here.
mod handle;

mod agreement;
mod builder;
mod cluster_keys;
mod diagnosed_start;
mod discover;
mod drain;
mod environment;
mod explain;
#[cfg(test)]
pub(crate) mod fixture;
mod force_forget;
mod health;
mod identity;
mod key_confirmation;
mod metrics;
mod misspelt;
mod options;
mod parent;
#[doc(hidden)]
pub mod protections;
mod protocol;
mod registration;
mod restart;
mod seam;
mod serve;
mod source_stream;
mod sources;
mod tags;
mod watch;

pub use self::builder::{ALONE_AFTER, Builder, CANARY_EVERY, JOIN_MAX, JOIN_WAIT, JoinPolicy, StartError};
pub use self::diagnosed_start::DiagnosedStartError;
pub use self::discover::MissingServices;
pub use self::drain::{CONFIRM_WAIT_MAX, DRAIN_TIMED_OUT_TAG, Drained, DrainedInstance, LeaveError, PROGRAM_ENDED_TAG};
pub use self::environment::EnvError;
pub use self::handle::{ForgetError, Registry, WeakRegistry};
pub use self::health::{HealthCheck, HealthCheckError, RegisterWithCheckError};
pub use self::key_confirmation::KeyConfirmationError;
#[doc(hidden)]
pub use self::options::{JoinPolicyKind, MemberOptions};
#[doc(hidden)]
pub use self::parent::{ParentMember, worker_variables};
pub use self::registration::{RegisterError, Registration, UpdateError, WithdrawError};
#[doc(hidden)]
pub use self::seam::{AgentSeam, IdReader};
pub use self::serve::ServeError;
pub use self::source_stream::SourceStream;
pub use self::tags::ChangeTagsError;
pub(crate) use self::tags::TagEdit;
pub use self::watch::{EventStream, Lagged, ServiceWatch};
pub use crate::driver::explanation::{Explanation, MemberFault, MissingStory};
pub use crate::driver::gate::{CALL_IN_FLIGHT_MAX, Draining, Gate, Pass};
#[doc(hidden)]
pub use crate::driver::name_counters::COUNTED_NAMES_MAX;
pub use crate::driver::stats::{DriverStats, HealthStats, Stats};
pub use crate::driver::{DriverStartError, LoopProbe, OPEN_CALLS_WAIT_MAX, STALLED_META};
#[cfg(unix)]
pub use crate::host::descriptors::take_inherited_descriptors;
pub use crate::net::advertise::{Advertise, AdvertiseError};
pub use crate::net::socket::BindError;
pub use crate::net::target::{Target, TargetError};
pub use crate::store::data_dir::DataDirError;
pub use crate::store::recorder::{RECORDING_BYTES_MAX, RecordPlan};
pub use crate::store::saved_view::SavedView;
pub use crate::trust::keys::{ClusterKey, KeyError, KeyId, KeyInfo, Keyring, KeyringError};
pub use crate::trust::rotate::{KeysError, KeysStatus, MemberKeys, PemFiles};
pub use crate::trust::seal::{Plaintext, SealStats};
pub use crate::trust::tls::MEMBER_NAME;
pub use tidings_core::detector::{DetectorSettings, Rtt};
pub use tidings_core::effect::{
    DeliveryResult, Fatal, ForgetRefusal, InputError, Partition, UnconfirmedMember, UnconfirmedReason, Warning,
};
pub use tidings_core::node::{Agreement, Tuning};
pub use tidings_core::records::IntoEndpoint;
pub use tidings_core::settings::SettingError;
pub use tidings_core::settings::profile::Profile;
pub use tidings_core::sources::{ImporterStatus, Origin, SourceKind, SourceStatus};
pub use tidings_core::view::scope::{LookupRegion, LookupScope};
pub use tidings_core::view::{
    Diff, Instances, KeepReason, LookupError, Members, Service, ServiceInstance, Sizes, Status, StopReason,
    UnhealthyReason, ViewReader,
};
pub use tidings_core::wire::{Story, StoryStep};
