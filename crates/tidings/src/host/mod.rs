//! What a member takes from its process and its machine: clocks, timers, descriptors, random bytes, signals, commands,
//! panics and listen queues.

pub(crate) mod clock;
pub mod command;
pub(crate) mod descriptors;
pub mod machine;
pub mod panics;
pub(crate) mod random;
pub mod signals;
pub(crate) mod tcp_backlog;
pub(crate) mod ticks;
pub(crate) mod timer;
