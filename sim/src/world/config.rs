//! The configuration of a world.

use std::sync::Arc;

use tidings_core::node::Tuning;

use super::Machine;
use crate::world::foca_node::FocaSettings;
use crate::world::link::Network;

/// The software that runs on the hosts of a world.
#[derive(Clone, Debug)]
pub enum HostSoftware {
    /// The tidings core, with these settings.
    Tidings(Tuning),
    /// Plain foca without tidings, configured for a cluster of this size.
    Foca(FocaSettings, usize),
}

/// Configuration of a [`World`](super::World).
#[derive(Clone, Debug)]
pub struct WorldConfig {
    /// Seed of all random choices.
    pub seed: u64,
    /// How the links behave at the start. Faults may change that later.
    pub network: Network,
    /// The cluster's name.
    pub cluster: Arc<str>,
    /// The software that runs on the hosts.
    pub mode: HostSoftware,
    /// The machine whose processors all hosts share. `None`: processing takes no simulated time.
    pub machine: Option<Machine>,
    /// Number of hosts that keep the view that a program reads, see [`World::reader`](super::World::reader). These are
    /// the first hosts.
    pub views: usize,
    /// Maximum number of datagrams that wait for a process; further ones are dropped. `None`: no limit.
    pub receive_buffer: Option<u32>,
}

impl WorldConfig {
    /// A data centre without packet loss, in which all hosts run tidings with its default settings.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            network: Network::default(),
            cluster: Arc::from("sim"),
            mode: HostSoftware::Tidings(Tuning::default()),
            machine: None,
            views: 0,
            receive_buffer: None,
        }
    }
}
