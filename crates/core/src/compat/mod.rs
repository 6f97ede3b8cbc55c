//! Keeps what the release 0.1.0 named differently working: its settings, its recordings and its Rust names.

pub(crate) mod recording;
mod rust_names;
pub mod settings;
