//! Reads what the release 948440e wrote under other names: its settings and its recordings.

pub(crate) mod recording;
pub mod settings;
