//! Keeps what the release 948440e named differently working: its settings, its recordings and its Rust names.

pub(crate) mod recording;
mod rust_names;
pub mod settings;
