//! The commands that run a member, and what they do while it runs.

pub(super) mod agent;
pub(super) mod control;
pub(super) mod demo;
pub(super) mod dev;
mod isolation;
pub(super) mod node;
pub(super) mod notify;
pub(super) mod reload;
mod reload_triggers;
pub(super) mod restart;
#[cfg(unix)]
pub(super) mod run;
