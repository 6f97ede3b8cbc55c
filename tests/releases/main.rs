//! The data of every release opens, and the names of the last one work. `README.md` beside this file says how.
#![cfg(unix)]

#[path = "../support/mod.rs"]
pub mod support;

mod agent;
mod command_line;
mod data;
mod frozen;
mod handover;
mod last_run;
mod names;
mod release;
mod signed_data;
mod tokens;
