//! Recognises members of 0.1.0.

pub(crate) mod wire;
