//! The library through its public API, with real members on loopback.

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
mod survival;
mod workers;
