//! The library through its public API, with real members on loopback or in a simulation.

mod blocking;
mod clients;
mod drains;
mod identities;
mod keys;
mod messaging;
mod pauses;
mod promises;
mod recording;
mod replay;
mod shards;
mod simulated;
mod survival;
mod workers;
