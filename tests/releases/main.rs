//! Programs and data of every release keep working. `README.md` beside this file says what is frozen, and how.
#![cfg(unix)]

#[path = "../support/mod.rs"]
pub mod support;

mod agent;
mod command_line;
mod data;
mod frozen;
mod handover;
mod release;
mod signed_data;
mod surface;
mod tokens;
