//! The tidings agent: a member of the cluster that serves programs which do not embed the library.
//!
//! The `tidings` command is built on this crate. Programs in Rust embed the crate `tidings` instead.
//!
//! - [`services`] holds the service instances that local programs registered, with their checks.
//! - [`checks`] runs the health checks.
//! - [`server`] serves the HTTP APIs: `/v2`, those of other registries, xDS, metrics, and the web page. [`http`] has
//!   its tokens.
//! - [`dns`] answers DNS queries from the view.
//!
//! This registers an instance with a check:
//!
//! ```
//! # use std::net::SocketAddr;
//! use std::time::Duration;
//!
//! use tidings_agent::checks::{Check, CheckOutcome};
//! use tidings_agent::services::{ExistingInstance, LocalServices, Origin, ServiceDefinition};
//! use tidings::{Instance, Registry};
//!
//! # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
//! let registry = Registry::builder("demo", "agent").start().await?;
//! let services = LocalServices::start(registry, None).await?;
//! let web = Instance::new("web", SocketAddr::from(([127, 0, 0, 1], 8080)))?.with_id("web-1");
//! let check = Check::ttl(Duration::from_secs(15));
//! let web = ServiceDefinition::new(web, Origin::Program).with_check(check);
//! services.register(web, ExistingInstance::Refuse).await?;
//! assert!(services.registry().lookup("web").is_err(), "critical until the first report");
//! services.report("service:web-1", CheckOutcome::passing("well")).await?;
//! assert!(services.registry().lookup("web").is_ok());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! # })?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod http {
    //! The HTTP server, and the types that its configuration needs.

    pub use tidings_agent_runtime::http::auth;
    pub use tidings_agent_runtime::http::config::ConfigEntry;

    #[doc(no_inline)]
    pub use crate::server;
}

pub use tidings_agent_runtime::{checks, dns, services};
pub use tidings_interfaces::server;
