//! The transport below the agent's APIs: connections, TLS, tokens, request bodies and their limits.
//!
//! [`crate::server`] joins it with the APIs.

pub mod auth;
pub mod body {
    //! Reads JSON bodies as Consul's clients write them: keys in upper or lower case, with or without underscores.

    pub use crate::formats::json_body::{BodyError, JsonBody, parse};
}
pub(crate) mod certificate;
pub(crate) mod config;
pub(crate) mod content_negotiation;
pub(crate) mod counters;
pub(crate) mod error_response;
#[cfg(any(feature = "etcd", feature = "nacos", feature = "xds"))]
pub(crate) mod grpc;
#[cfg(any(feature = "etcd", feature = "nacos", feature = "xds"))]
mod grpc_framing;
pub(crate) mod listener;
pub(crate) mod ports;
pub mod query;
pub(crate) mod request_json;
mod slow_clients;
mod token_line;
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
pub use crate::formats::prefixes;
#[doc(no_inline)]
pub use crate::server;
