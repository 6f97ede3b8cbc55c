//! What a member takes from its process and its machine: clocks, timers, descriptors, random bytes, signals, commands,
//! panics, network interfaces, listen queues and the owners of sockets.

pub(crate) mod clock;
pub mod command;
pub(crate) mod descriptors;
pub mod interfaces;
pub mod machine;
mod netlink;
pub mod panics;
pub(crate) mod random;
pub mod signals;
mod sock_diag;
pub mod socket_owner;
pub(crate) mod tcp_backlog;
pub(crate) mod ticks;
pub(crate) mod timer;
