//! Keeps the names of the release 948440e working.

mod methods;
pub mod names;
#[allow(deprecated)]
pub(crate) mod paths;
pub mod results;
