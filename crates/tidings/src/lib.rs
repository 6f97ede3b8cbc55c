//! A service registry with no central server, to embed in your service.
//!
//! Each process runs a member of the cluster. Members gossip which services they offer, detect failures, and keep a
//! local view of the whole cluster. A lookup reads that view: it sends no message and takes no lock.
//!
//! ```
//! use tidings::{Instance, Registry};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! // This starts the first member of the cluster `demo`. Other members name its address in `join`.
//! let registry = Registry::builder("demo", "web-1").start().await?;
//! let web = Instance::new("web", "127.0.0.1:8080".parse::<std::net::SocketAddr>()?)?;
//! registry.register(web).await?.keep();
//!
//! for offered in registry.lookup("web")?.healthy() {
//!     println!("{} is at {}", offered.instance.id, offered.instance.address);
//! }
//! registry.leave().await?;
//! # Ok(())
//! # }
//! ```
//!
//! - [`registry`]: start a member, register, look up, watch, drain and leave.
//! - [`select`]: choose an instance for each call, retry on another instance, and avoid instances that fail.
//!
//! Features, all off by default: `tower` (a layer that drains, a stream of instances), `http` (an HTTP client), `tonic`
//! (a gRPC channel), `srv` (find members through SRV records), `test-cluster` (several members in one test, with
//! crashes, pauses and partitions).

mod compat;
mod counter;
#[doc(hidden)]
pub mod driver;
// The guide uses every feature.
#[cfg(all(any(doc, doctest), feature = "tonic", feature = "test-cluster"))]
pub mod guide;
#[doc(hidden)]
pub mod host;
#[doc(hidden)]
pub mod metrics;
#[doc(hidden)]
pub mod net;
pub mod registry;
pub mod select;
#[doc(hidden)]
pub mod store;
#[cfg(feature = "test-cluster")]
pub mod test_cluster;
#[doc(hidden)]
pub mod trust;

pub use tidings_core::effect::{Event, GoneReason};
pub use tidings_core::membership::{Member, MemberState, NodeId, Peer};
pub use tidings_core::records::{Endpoint, Host, Instance, InstanceError, InstanceStatus, Key, MemberTags, TagError};

pub use self::registry::{Builder, JoinPolicy, Profile, Registration, Registry};

#[doc(hidden)]
pub use crate::compat::paths::root::*;

/// The `tracing` target of every line that a member logs.
pub(crate) const NODE_LOG: &str = "tidings";
