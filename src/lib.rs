//! The tidings agent: a member of the cluster that serves programs which do not embed the library.
//!
//! The `tidings` command is built on this crate. Programs in Rust embed the crate `tidings` instead.
//!
//! - [`services`] holds the service instances that local programs registered, with their checks.
//! - [`checks`] runs the health checks.
//! - [`server`] serves the HTTP APIs: `/v2`, those of other registries, xDS, metrics, and the web page. [`http`] is its
//!   transport.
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

// The code is in three internal crates, which compile side by side: `base`, `api` and `cli`.

pub mod http {
    //! The transport below the agent's APIs: connections, TLS, tokens, request bodies and their limits.
    //!
    //! [`crate::server`] joins it with the APIs.

    pub mod body {
        //! Reads JSON bodies as Consul's clients write them: keys in upper or lower case, with or without underscores.

        pub use tidings_agent_base::formats::json_body::{BodyError, JsonBody, parse};
    }

    #[doc(hidden)]
    pub use tidings_agent_api::consul::consul_check_ignored;
    pub use tidings_agent_api::consul::{consul_check, consul_service};
    #[cfg(feature = "etcd")]
    #[doc(hidden)]
    pub use tidings_agent_api::etcd;
    #[cfg(feature = "eureka")]
    #[doc(hidden)]
    pub use tidings_agent_api::eureka;
    pub use tidings_agent_api::metrics::{SELECTIONS_SHOWN_MAX, SERVICES_SHOWN_MAX};
    #[cfg(feature = "nacos")]
    #[doc(hidden)]
    pub use tidings_agent_api::nacos;
    pub use tidings_agent_api::v2::STREAMS_MAX;
    #[cfg(feature = "xds")]
    #[doc(hidden)]
    pub use tidings_agent_api::xds;
    #[cfg(feature = "zookeeper")]
    #[doc(hidden)]
    pub use tidings_agent_api::zookeeper;
    pub use tidings_agent_base::catalog::index::VANISHED_SERVICES_MAX;
    #[doc(hidden)]
    pub use tidings_agent_base::formats::prefixes;
    pub use tidings_agent_base::http::config::ConfigEntry;
    pub use tidings_agent_base::http::request_json::BODY_BYTES_MAX;
    pub use tidings_agent_base::http::unfinished::BODIES_BYTES_MAX;
    pub use tidings_agent_base::http::{WRITE_BYTES_MIN, WRITE_WAIT_MAX, auth, query};

    #[doc(no_inline)]
    pub use crate::server;
}

#[doc(hidden)]
pub use tidings_agent_api::ProgramPort;
pub use tidings_agent_api::server;
pub use tidings_agent_base::{checks, dns, services};
#[doc(hidden)]
pub use tidings_agent_base::{fallback, listeners, sources};
#[doc(hidden)]
pub use tidings_client::{connector, log, v2};
