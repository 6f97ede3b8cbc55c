//! What release 0.1.0 named or stored differently. No other code depends on this module, except at the places that
//! `tests/repository/tidy.rs` lists.

#[cfg(feature = "tower")]
#[allow(deprecated)]
mod balance;
#[allow(deprecated)]
mod caller;
#[cfg(feature = "tonic")]
pub(crate) mod channel;
#[allow(deprecated)]
mod methods;
#[allow(deprecated)]
pub(crate) mod paths;
pub(crate) mod state_files;
pub(crate) mod wire;
