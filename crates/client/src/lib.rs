//! The commands of `tidings` that talk to a running agent, and what they share with the agent and its own commands.
//!
//! This crate is internal: it may change in any release. It does not depend on the agent, so the two compile side by
//! side.

// The bodies of `/v2` describe only the keys whose names do not explain them.
#![allow(missing_docs)]

pub mod commands;
pub mod connector;
pub mod exit;
pub mod log;
pub mod output;
pub mod spec;
pub mod toml_spaces;
pub mod v2;
pub mod verdicts;

/// The port of `--http` and `--api` if the address has none.
pub const HTTP_PORT: u16 = 8500;

/// Environment variable that holds a cluster key. There is no option for the key itself, because every user of the
/// machine can see the arguments of a process.
pub const KEY_VARIABLE: &str = "TIDINGS_KEY";
