//! The agent's one reading of the view, which all its interfaces share. It knows no protocol.

pub(crate) mod index;
pub(crate) mod index_updater;
