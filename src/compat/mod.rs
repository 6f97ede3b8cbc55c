//! Keeps the names of the release 0.1.0 working: settings, commands, routes, JSON keys, counters and metrics.
//! `holders` has what agents of 0.1.1 and 0.1.2 need in a mixed cluster.
//!
//! The agent calls this module only where names come in or go out. It is public only for the command line.

pub mod arguments;
pub mod counters;
pub(crate) mod holders;
pub mod json;
pub mod lines;
pub(crate) mod metrics;
pub(crate) mod routes;
