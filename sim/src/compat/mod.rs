//! Keeps the names of the releases working.

pub mod names;
pub mod results;
pub(crate) mod tune;
