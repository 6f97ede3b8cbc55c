//! The network of a live member: its one UDP port, the streams on it, and the addresses of itself and of its seeds.

pub mod advertise;
pub(crate) mod bind_error;
#[cfg(feature = "srv")]
mod dns;
pub(crate) mod first_address;
pub(crate) mod hello_probe;
pub(crate) mod icmp;
#[cfg(feature = "test-cluster")]
pub(crate) mod link_faults;
pub(crate) mod own_address;
pub(crate) mod places;
pub(crate) mod seeds;
pub(crate) mod send_rationing;
pub(crate) mod sent_datagrams;
pub mod socket;
mod source_address;
pub mod streams;
pub mod target;
