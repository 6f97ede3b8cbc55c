//! The library through its public API, with real members on loopback.

mod keys;
mod old_rust_names;
mod recording;
mod replay;
mod survival;
