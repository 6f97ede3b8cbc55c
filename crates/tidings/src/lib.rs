//! A service registry with no central server, to embed in your service.
//!
//! Each process runs a member of the cluster. Members gossip which services they offer, detect failures, and keep a
//! local view of the whole cluster. A lookup reads that view: it sends no message and takes no lock.
//!
//! # Start a member, and find a service
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use std::time::Duration;
//! use tidings::{Instance, Registry};
//!
//! // Two members of the cluster `demo`. Usually each has its own process.
//! let shop = Registry::builder("demo", "shop").start().await?;
//! let till = Registry::builder("demo", "till").join([shop.local_addr().to_string()]).start().await?;
//!
//! // The instance is registered until this guard is dropped.
//! let _instance = till.register(Instance::new("payments", "127.0.0.1:8080")?).await?;
//!
//! let payments = shop.discover("payments", Duration::from_secs(10)).await?;
//! assert_eq!(payments.healthy()[0].address().port, 8080);
//!
//! // A member that ends without leaving counts as crashed.
//! till.leave().await?;
//! shop.leave().await?;
//! # Ok(())
//! # }
//! ```
//!
//! A real program starts with `Builder::from_env()?.start().await?`. On a laptop it then joins the command
//! `tidings dev`, or a program that has `TIDINGS_BIND=127.0.0.1:7900`.
//! In production, set `TIDINGS_CLUSTER`, `TIDINGS_JOIN` and `TIDINGS_KEY_FILE`: see
//! [`Builder::from_env`]. Install a subscriber of `tracing` at the level `info` to see what the member does.
//!
//! # Offer a service, and end without losing a call
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # use std::time::Duration;
//! # let cluster = tidings::test_cluster::TestCluster::start(["till", "shop"]).await?;
//! # let registry = cluster.member("till");
//! # let (app, address) = (axum::Router::new(), "127.0.0.1:0");
//! let listener = tokio::net::TcpListener::bind(address).await?; // such as "0.0.0.0:0"
//! let _payments = registry.register_listener("payments", &listener).await?;
//! let server = axum::serve(listener, app).with_graceful_shutdown(registry.gate().closed());
//! # cluster.member("shop").discover("payments", Duration::from_secs(20)).await?;
//! # registry.begin_drain(Duration::from_secs(20))?;
//! // On SIGTERM: tell all callers, answer the open requests, and leave.
//! registry.serve_until_signal(server, Duration::from_secs(20)).await?;
//! # assert!(cluster.member("shop").lookup("payments").is_err());
//! # Ok(())
//! # }
//! ```
//!
//! # Call a service
//!
//! [`Registry::service`] returns a [`ServiceClient`], which balances calls, avoids instances that fail, and repeats a
//! call where that is safe. **A call has no deadline unless you set one.** With the feature `reqwest`:
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # use std::time::Duration;
//! # let cluster = tidings::test_cluster::TestCluster::start(["shop", "till"]).await?;
//! # let registry = cluster.member("shop");
//! # let _ = rustls::crypto::ring::default_provider().install_default();
//! # let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
//! # let _payments = cluster.member("till").register_listener("payments", &listener).await?;
//! # let app = axum::Router::new().route("/orders", axum::routing::get(async || "3 orders"));
//! # tokio::spawn(axum::serve(listener, app).into_future());
//! use tidings::select::reqwest::ByName;
//!
//! let payments = registry.service("payments").with_deadline(Duration::from_secs(5));
//! let client = ByName::new(&registry, reqwest::Client::builder).with_service(payments).into_client()?;
//!
//! let orders = client.get("http://payments/orders").send().await?;
//! assert_eq!(orders.text().await?, "3 orders");
//! # Ok(())
//! # }
//! ```
//!
//! Make a client once, and clone it. A [`Call`] gives one request a key, or marks it as safe to repeat.
//!
//! | to call with | use | Cargo feature |
//! |---|---|---|
//! | reqwest 0.13 | [`ByName`](select::reqwest::ByName) | `reqwest` |
//! | hyper, or as a reverse proxy | [`HttpClient`] | `http` |
//! | tonic 0.14 | [`Channel`](select::grpc::Channel) | `tonic` |
//! | tower's balancers | [`Discovered`](select::layers::Discovered) | `tower` |
//! | any other protocol | [`ServiceClient::call`] | none |
//!
//! # Divide keys among workers
//!
//! A [`KeyWatch`] tells each worker which keys it owns, such as the names of jobs. It is no lock: for a moment, a key
//! can have two owners. A worker with a fixed `TIDINGS_NAME` and a fixed instance id keeps its keys over a restart.
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # use std::time::Duration;
//! use tidings::{Instance, KeyWatch, Selector};
//!
//! # let cluster = tidings::test_cluster::TestCluster::start(["a", "b", "c"]).await?;
//! # for other in ["b", "c"] {
//! #     cluster.member(other).register(Instance::on_port("jobs", 0)?.with_id("jobs")).await?.keep();
//! # }
//! # cluster.settle().await?;
//! # let registry = cluster.member("a");
//! // The port is 0, because this worker takes no calls.
//! let _worker = registry.register(Instance::on_port("jobs", 0)?.with_id("jobs")).await?;
//! let mut keys = KeyWatch::of(&registry, "jobs", Selector::new(), (0..24).map(|n| format!("job-{n}")))
//!     .with_grace(Duration::from_secs(5)) // a shorter absence moves no key
//!     .with_majority_of(3); // a worker that reaches neither of the other two owns no key
//!
//! # let mut owned = 0;
//! let work = async {
//!     while let Some(moved) = keys.next().await {
//!         println!("stop {:?}, start {:?}", moved.lost, moved.gained);
//! #       owned += moved.gained.len();
//! #       let _ = registry.begin_drain(Duration::from_secs(20));
//!     }
//! };
//! // At SIGTERM the worker drains: the others take its keys at once, and then the gate closes.
//! let until_drained = async {
//!     tokio::select! { () = work => {}, () = registry.gate().closed() => {} }
//!     std::io::Result::Ok(())
//! };
//! registry.serve_until_signal(until_drained, Duration::from_secs(20)).await?;
//! # assert!((1..24).contains(&owned), "the workers share the keys");
//! # Ok(())
//! # }
//! ```
//!
//! # Further tasks
//!
//! | task | start at |
//! |---|---|
//! | call near instances, or one version | [`ServiceClient::prefer_own_zone`], [`ServiceClient::with_selector`] |
//! | list a service's instances, or follow them | [`Registry::lookup`], [`Registry::watch`] |
//! | take no calls while a database is down | [`Registration::set_check`] |
//! | keep other services from speaking for this one | [`Builder::identity`] |
//! | share values, send messages, or ask all members | [`messaging`] |
//! | serve metrics | [`Registry::metrics`] |
//! | test a service in simulated time, with faults | [`simulation`], with the feature `simulation` |
//! | test with real members that crash or are cut off | [`test_cluster`], with the feature `test-cluster` |
//! | find members through SRV records | [`Builder::join`], with the feature `srv` |
//! | understand the whole | the [`guide`] |
//!
//! Only the feature `ring` is on by default. The types on this page are enough for most programs. The rare ones are in
//! [`registry`] (errors, cluster keys, protocol settings) and [`select`] (balancers, ejection, hedging).

#![cfg_attr(
    not(all(feature = "reqwest", feature = "simulation", feature = "tonic", feature = "test-cluster")),
    allow(rustdoc::broken_intra_doc_links, reason = "the first page also names what the features add")
)]

#[cfg(not(any(feature = "ring", feature = "aws-lc-rs")))]
compile_error!("tidings needs one of its features `ring` and `aws-lc-rs`");

pub mod blocking;
mod callers;
mod counter;
mod driver;
// The guide uses every feature.
#[cfg(all(
    any(doc, doctest),
    feature = "reqwest",
    feature = "simulation",
    feature = "tonic",
    feature = "test-cluster"
))]
pub mod guide;
mod host;
pub mod identity;
#[doc(hidden)]
pub mod internal;
pub mod messaging;
mod metrics;
mod net;
pub mod registry;
pub mod select;
#[cfg(any(feature = "simulation", feature = "test-cluster"))]
mod settling;
#[cfg(feature = "simulation")]
pub mod simulation;
mod store;
#[cfg(feature = "test-cluster")]
pub mod test_cluster;
mod trust;

pub use tidings_core::effect::{Event, GoneReason};
pub use tidings_core::membership::{Member, MemberState, NodeId, Peer};
pub use tidings_core::records::{Endpoint, Host, Instance, InstanceError, InstanceStatus, Key, MemberTags, TagError};
pub use tidings_core::settings::profile::Profile;
pub use tidings_core::view::{LookupError, Service, ServiceInstance};

pub use self::registry::builder::{Builder, JoinPolicy};
pub use self::registry::handle::Registry;
pub use self::registry::health::HealthCheck;
pub use self::registry::registration::Registration;
pub use self::registry::watch::ServiceWatch;
pub use self::select::call::Call;
#[cfg(feature = "http")]
#[doc(no_inline)]
pub use self::select::http::HttpClient;
pub use self::select::outcome::Outcome;
pub use self::select::run::{CallError, Failure, ServiceClient};
pub use self::select::selector::Selector;
#[doc(no_inline)]
pub use self::select::shard::KeyWatch;

use self::internal::LIFECYCLE_LOG;

/// The `tracing` target of a member's lines, except those of [`LIFECYCLE_LOG`].
pub(crate) const NODE_LOG: &str = "tidings";

#[cfg(doctest)]
#[doc = include_str!("../../../tests/releases/documented/programs.md")]
struct ProgramsOfTheLastRelease;
