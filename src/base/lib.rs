//! The agent of tidings below its APIs: what they read and write through, the DNS server, and the HTTP transport.
//!
//! This crate is internal: it may change in any release, but for what `tidings-agent` re-exports. Within those modules
//! and types, an item that only the agent's other crates may use is `#[doc(hidden)]`.

#[doc(hidden)]
pub mod catalog;
pub mod checks;
#[doc(hidden)]
pub mod connections;
pub mod dns;
#[doc(hidden)]
pub mod fallback;
#[doc(hidden)]
pub mod formats;
pub mod http;
#[doc(hidden)]
pub mod listeners;
pub mod services;
#[doc(hidden)]
pub mod sources;
