//! The network of a live member: one UDP port, authenticated streams, and the loop that drives a node with them.

pub mod advertise;
mod bind_error;
mod clock;
pub mod command;
mod copy_check;
mod counter;
pub mod data_dir;
mod disk_watch;
#[cfg(feature = "srv")]
mod dns;
pub mod driver;
pub(crate) mod explanation;
pub mod gate;
mod hello_probe;
pub(crate) mod hub;
mod icmp;
pub mod journal;
pub mod key_file;
pub mod keys;
#[cfg(feature = "test-cluster")]
mod link_faults;
pub mod machine;
pub mod name_counters;
pub mod operator;
pub mod panics;
mod places;
pub(crate) mod random;
pub mod recorder;
pub mod rotate;
pub mod saved_keyring;
pub mod saved_view;
pub mod seal;
mod seeds;
mod sent_datagrams;
pub mod signals;
pub mod socket;
mod source_address;
pub mod state_file;
pub mod stats;
pub mod streams;
pub mod target;
pub mod tls;

#[doc(hidden)]
pub use crate::compat::paths::net::*;

/// The `tracing` target of every line that a member logs.
pub(crate) const NODE_LOG: &str = "tidings";
