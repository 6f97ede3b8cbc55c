//! Keeps the names of the releases working.

mod methods;
pub mod names;
#[allow(deprecated)]
pub(crate) mod paths;
pub mod results;
pub(crate) mod tune;
