//! Keeps the names of the release 0.1.0 working: settings, commands, routes, JSON keys, counters and metrics.
//!
//! The agent calls this module only where names come in or go out. It is public only for the command line.

pub mod arguments;
pub mod counters;
pub mod json;
pub mod lines;
pub(crate) mod metrics;
pub(crate) mod routes;
