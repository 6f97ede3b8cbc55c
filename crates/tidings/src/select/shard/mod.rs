//! Divides keys, such as the names of jobs, among the instances of a service, without a leader.
//!
//! Each worker registers an instance, and a [`KeyWatch`] tells it which keys it gains and loses:
//!
//! ```
//! use std::net::SocketAddr;
//! use std::time::Duration;
//! use tidings::select::{Selector, shard::KeyWatch};
//! use tidings::{Instance, test_cluster::TestCluster};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let mut cluster = TestCluster::start(["a", "b", "c"]).await?;
//! for (name, port) in [("a", 8001), ("b", 8002), ("c", 8003)] {
//!     // Keys follow the member's name and the instance's id. The default id would contain the port.
//!     let instance = Instance::new("jobs", SocketAddr::from(([127, 0, 0, 1], port)))?.with_id("jobs");
//!     cluster.member(name).register(instance).await?.keep();
//! }
//! cluster.settle().await?;
//!
//! let jobs = (0..24).map(|n| format!("job-{n}"));
//! let mut keys = KeyWatch::of(cluster.member("a"), "jobs", Selector::new(), jobs)
//!     .with_grace(Duration::from_secs(5))
//!     .with_majority_of(3);
//! let share = keys.next().await.expect("the member runs").gained;
//! assert!((1..24).contains(&share.len()));
//!
//! // A worker that is cut off gives up its keys.
//! cluster.partition(["a"]);
//! assert_eq!(keys.next().await.expect("the member runs").lost, share);
//! # Ok(())
//! # }
//! ```
//!
//! Every member computes the owner of a key from the instances in its view, by weighted rendezvous hashing, as the
//! balancer [`Rendezvous`](super::balance::Rendezvous) does. If an instance goes, only its own keys move. A worker with
//! a fixed member name (`TIDINGS_NAME`) and a fixed instance id has the same keys after a restart.
//!
//! Workers that hold data keep each key on several of them: see [`KeyWatch::with_replicas`] and
//! [`KeyWatch::with_handover`].
//!
//! **This is no lock: a key can have two owners for a while**, or none. That happens while gossip spreads, and while a
//! worker is frozen. Without [`KeyWatch::with_majority_of`], it lasts as long as a partition does. If two owners can do
//! harm, the system that stores their results must refuse one of them. [`Shards::fence`] helps to detect them: it shows
//! whether two members saw the same instances. It does not show which of them saw the newer ones.

mod assignment;
mod notice;
mod owned;
pub(crate) mod owners;
mod placement;
mod returns;
mod rules;
#[cfg(test)]
mod tests;
mod watch;

pub use self::assignment::Shards;
pub use self::owned::KeyChanges;
use self::owned::OwnedKeys;
pub(super) use self::owners::KeyOwners;
pub use self::owners::{Replicas, owner_of};
pub use self::placement::REPLICAS_MAX;
pub use self::watch::KeyWatch;

#[cfg(doctest)]
#[doc = include_str!("../../../../../docs/guides/sharding.md")]
struct ShardingGuide;

#[cfg(doctest)]
#[doc = include_str!("../../../../../docs/guides/replicas.md")]
struct ReplicasGuide;
