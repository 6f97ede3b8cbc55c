//! The transport below the agent's APIs: connections, TLS, tokens, request bodies and their limits.
//!
//! The server in `tidings-interfaces` joins it with the APIs.

pub mod auth;
#[doc(hidden)]
pub mod certificate;
pub mod config;
#[doc(hidden)]
pub mod content_negotiation;
#[doc(hidden)]
pub mod counters;
#[doc(hidden)]
pub mod error_response;
#[cfg(any(feature = "etcd", feature = "nacos", feature = "xds"))]
#[doc(hidden)]
pub mod grpc;
#[cfg(any(feature = "etcd", feature = "nacos", feature = "xds"))]
mod grpc_framing;
#[doc(hidden)]
pub mod listener;
#[doc(hidden)]
pub mod local_user;
#[doc(hidden)]
pub mod ports;
pub mod query;
#[doc(hidden)]
pub mod request_json;
mod slow_clients;
#[doc(hidden)]
pub mod token_end;
mod token_line;
#[doc(hidden)]
pub mod unfinished;
mod unsent;

pub use self::slow_clients::{WRITE_BYTES_MIN, WRITE_WAIT_MAX};
