//! Keeps the names of the release 948440e working.

pub mod names;
pub mod results;
