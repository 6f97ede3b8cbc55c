//! Keeps the names of the releases working.

pub(crate) mod figures;
mod methods;
pub mod names;
#[allow(deprecated)]
pub(crate) mod paths;
pub mod results;
pub(crate) mod tune;
