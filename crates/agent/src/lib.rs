//! The agent of tidings below its APIs: what they read and write through, the DNS server, the HTTP transport,
//! and the bodies of `/v2`.
//!
//! This crate is internal: it may change in any release, but for what `tidings-agent` re-exports. Within those modules
//! and types, an item that only the agent's other crates may use is `#[doc(hidden)]`.

#[doc(hidden)]
pub mod catalog;
pub mod checks;
#[doc(hidden)]
pub mod connections;
#[doc(hidden)]
pub mod connector;
pub mod dns;
#[doc(hidden)]
pub mod fallback;
#[doc(hidden)]
pub mod formats;
pub mod http;
#[doc(hidden)]
pub mod listeners;
#[doc(hidden)]
pub mod log;
#[doc(hidden)]
pub mod own_runtime;
pub mod services;
#[doc(hidden)]
pub mod sources;
#[doc(hidden)]
pub mod v2;
#[doc(hidden)]
pub mod verdicts;
