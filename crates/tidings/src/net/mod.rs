//! The network of a live member: its one UDP port, the streams on it, and the addresses of itself and of its seeds.

pub(crate) mod advertise;
pub(crate) mod advertised_name;
pub(crate) mod agent_search;
pub(crate) mod bind_error;
mod connected_port;
pub(crate) mod hello_probe;
pub(crate) mod icmp;
#[cfg(feature = "test-cluster")]
pub(crate) mod link_faults;
pub(crate) mod own_address;
pub(crate) mod places;
pub(crate) mod seeds;
pub(crate) mod send_rationing;
pub(crate) mod sent_datagrams;
pub(crate) mod socket;
pub(crate) mod socket_stats;
mod source_address;
#[cfg(feature = "srv")]
mod srv;
pub(crate) mod streams;
pub(crate) mod target;
pub(crate) mod target_lookups;
mod udp_port;
