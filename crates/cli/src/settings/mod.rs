//! The settings of a member: its flags, its variables and its configuration file.

pub(super) mod config;
pub(super) mod config_file;
pub(super) mod config_location;
#[cfg(unix)]
pub(super) mod data_dir_user;
pub(super) mod default_data_dir;
pub(super) mod dns;
pub(super) mod http;
mod identity;
pub(super) mod isolation;
pub(super) mod kubernetes;
pub(super) mod log_level;
#[cfg(unix)]
mod machine_agent;
pub(super) mod merge;
pub(super) mod misspelt;
pub(super) mod node_args;
mod other_registries;
mod service_dir;
mod service_table;
pub(super) mod setting;
pub(super) mod sources;
pub(super) mod spelling;
mod tuning;
#[cfg(unix)]
mod unit_user;
pub(super) mod validate;
