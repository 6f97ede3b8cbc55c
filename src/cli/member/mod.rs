//! The commands that run a member, and what they do while it runs.

pub(super) mod agent;
pub(super) mod control;
pub(super) mod demo;
pub(super) mod dev;
#[cfg(unix)]
pub(super) mod health_report;
#[cfg(unix)]
pub(super) mod init;
mod isolation;
pub(super) mod node;
pub(super) mod notify;
#[cfg(unix)]
mod program;
pub(super) mod reload;
mod reload_triggers;
pub(super) mod restart;
#[cfg(unix)]
pub(super) mod run;
