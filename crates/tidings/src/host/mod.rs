//! What a member takes from its process and its machine: clocks, timers, descriptors, random bytes, signals, commands,
//! panics, network interfaces and listen queues.

pub(crate) mod clock;
pub mod command;
pub(crate) mod descriptors;
pub(crate) mod interfaces;
pub mod machine;
mod netlink;
pub mod panics;
pub(crate) mod random;
pub mod signals;
pub(crate) mod tcp_backlog;
pub(crate) mod ticks;
pub(crate) mod timer;
