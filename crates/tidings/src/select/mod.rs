//! Client-side load balancing: chooses an instance for each call, and avoids instances that fail. It works on snapshots
//! of a view, without a network.
//!
//! - A [`Selector`] decides which instances a caller may use at all. A [`filter`] is an expression for the same
//!   purpose.
//! - A [`Picker`] follows one service. It returns a [`Pick`] for each call, chosen by one of the [`balance`]rs.
//! - The caller reports the [`Outcome`] of the call to the pick. Instances that fail or hang are
//!   [ejected](Ejection) for a while, but only in this process.
//! - A preference, as for a zone, yields while the preferred instances [keep failing](Picker#preferences).
//! - [`failover`] decides when a call is tried at another instance.
//! - A [`ServiceClient`] does all of this: `registry.service("payments").call(..)`.
//! - [`shard`] divides keys among instances, without a leader.
//! - A [`chain::Chain`] asks several sources in turn: gossip, and other sources that help while gossip knows no
//!   instance.
//! - With feature `http`, `http` has an HTTP client for a service. With feature `tonic`, `grpc` has a channel.
//! - With feature `reqwest`, the module `reqwest` lets that client call `http://payments/orders`.
//! - With feature `tower`, `layers` has a stream of instances, and a layer that rejects requests during a drain.
//! - A [`discovery::Discovery`] is a source of instances: gossip, or a list from a test or a file.
//!
//! This module sends nothing to the cluster. What it learns about an instance stays in this process.

mod adjust;
pub mod balance;
pub(crate) mod call;
pub(crate) mod call_end;
mod call_window;
mod candidate;
mod candidate_set;
pub mod chain;
pub(crate) mod clock;
pub(crate) mod comparison;
pub mod discovery;
mod eject;
mod error;
#[cfg(feature = "http")]
mod exchange;
mod failing;
pub mod failover;
pub mod filter;
#[cfg(test)]
mod fixture;
#[cfg(feature = "tonic")]
pub mod grpc;
#[cfg(feature = "tower")]
mod guarded_body;
mod hang;
mod hash;
#[cfg(feature = "http")]
pub mod http;
pub(crate) mod http_rules;
#[cfg(feature = "tower")]
pub mod layers;
mod moving;
pub mod names;
pub(crate) mod outcome;
mod pick;
mod pick_counter;
mod picker;
#[cfg(feature = "http")]
mod read_ahead;
mod ready;
#[cfg(feature = "http")]
mod request_body;
#[cfg(feature = "reqwest")]
pub mod reqwest;
pub(crate) mod run;
pub(crate) mod selector;
pub mod shard;
#[cfg(test)]
mod tests;
mod tier;

#[doc(no_inline)]
pub use self::balance::{Balancer, BalancerContext, SlowStart, Subset};
pub use self::candidate::{Candidate, InstanceRef};
pub use self::eject::{Ejection, SuccessRate};
pub use self::error::{ExcludedInstances, PickError, SettingError};
#[doc(no_inline)]
pub use self::filter::Filter;
pub use self::hash::key_hash;
pub use self::pick::Pick;
pub use self::picker::{InstancePicker, Picker};
pub use self::selector::zone_of;
#[doc(no_inline)]
pub use crate::{Call, CallError, Failure, Outcome, Selector, ServiceClient};
