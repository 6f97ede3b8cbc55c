//! The HTTP server of the agent, for programs that do not embed the crate.
//!
//! [`server::HttpServer`] serves, on one address:
//!
//! - `/v2`, the native API in JSON, described by the OpenAPI file at `/v2/openapi.json`;
//! - `/v1`, the part of Consul's API that its clients need: catalog, health, agent and blocking queries;
//! - `/ui`, a page that displays the cluster in a browser;
//! - `/livez`, `/readyz`, and `/metrics` for Prometheus;
//! - `/v1/sd/prometheus`, service discovery for Prometheus;
//! - `/eureka`, for reading;
//! - if they are [opened](server::OptionalApis): writes to `/eureka`, and over gRPC the API of etcd and xDS.
//!
//! The APIs of ZooKeeper and Nacos have addresses of their own. [`crate::dns`] answers DNS queries.

pub mod auth;
pub mod body {
    //! Reads JSON bodies as Consul's clients write them: keys in upper or lower case, with or without underscores.

    pub use crate::catalog::json_body::{BodyError, JsonBody, parse};
}
mod certificate;
pub(crate) mod config;
pub(crate) mod content_negotiation;
pub(crate) mod counters;
pub(crate) mod error_response;
#[cfg(any(feature = "etcd", feature = "nacos", feature = "xds"))]
pub(crate) mod grpc;
#[cfg(any(feature = "etcd", feature = "nacos", feature = "xds"))]
mod grpc_framing;
pub(crate) mod listener;
mod ports;
pub mod query;
pub(crate) mod request_json;
pub mod server;
mod slow_clients;
pub(crate) mod unfinished;
mod unsent;

pub use self::config::ConfigEntry;
pub use self::request_json::BODY_BYTES_MAX;
pub use self::slow_clients::{WRITE_BYTES_MIN, WRITE_WAIT_MAX};
pub use self::unfinished::BODIES_BYTES_MAX;
// These are public under this path.
#[doc(hidden)]
pub use crate::api::consul::consul_check_ignored;
pub use crate::api::consul::{consul_check, consul_service};
#[cfg(feature = "etcd")]
#[doc(hidden)]
pub use crate::api::etcd;
#[cfg(feature = "eureka")]
#[doc(hidden)]
pub use crate::api::eureka;
pub use crate::api::metrics::{SELECTIONS_SHOWN_MAX, SERVICES_SHOWN_MAX};
#[cfg(feature = "nacos")]
#[doc(hidden)]
pub use crate::api::nacos;
pub use crate::api::v2::STREAMS_MAX;
#[cfg(feature = "xds")]
#[doc(hidden)]
pub use crate::api::xds;
#[cfg(feature = "zookeeper")]
#[doc(hidden)]
pub use crate::api::zookeeper;
pub use crate::catalog::index::VANISHED_SERVICES_MAX;
#[doc(hidden)]
pub use crate::catalog::prefixes;
