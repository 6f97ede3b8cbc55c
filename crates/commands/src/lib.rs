//! The commands of `tidings` that talk to a running agent, and what all commands print.
//!
//! This crate is internal: it may change in any release.

#![allow(missing_docs)]

pub mod commands;
pub mod exit;
pub mod output;
pub mod spec;
pub mod toml_spaces;

/// The port of `--http` and `--api` if the address has none.
pub const HTTP_PORT: u16 = 8500;

/// Environment variable that holds a cluster key. There is no option for the key itself, because every user of the
/// machine can see the arguments of a process.
pub const KEY_VARIABLE: &str = "TIDINGS_KEY";
