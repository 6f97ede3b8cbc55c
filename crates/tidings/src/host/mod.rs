//! What a member takes from its process and its machine: clocks, timers, descriptors, random bytes, signals, commands,
//! panics, network interfaces, listen queues and the owners of sockets. On a simulated host, they come from the
//! simulation.

pub(crate) mod clock;
pub(crate) mod command;
pub(crate) mod descriptors;
pub(crate) mod guests;
pub(crate) mod interfaces;
pub(crate) mod ipv6_only;
pub(crate) mod machine;
mod netlink;
pub(crate) mod panics;
pub(crate) mod random;
pub(crate) mod signals;
#[cfg(all(feature = "http", target_os = "linux"))]
pub(crate) mod silence_limit;
mod sock_diag;
pub(crate) mod socket_owner;
pub(crate) mod tcp;
pub(crate) mod tcp_backlog;
pub(crate) mod ticks;
pub(crate) mod timer;

#[cfg(feature = "simulation")]
pub(crate) use crate::simulation::current::is_simulated;

/// Whether the calling code runs on a simulated host.
#[cfg(not(feature = "simulation"))]
pub(crate) const fn is_simulated() -> bool {
    false
}
