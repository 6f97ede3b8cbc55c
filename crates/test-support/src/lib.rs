//! What the tests of the library and of the agent share: cluster names, members, ports, waiting and files.

pub mod blocking;
pub mod certificates;
mod cluster;
pub mod files;
pub mod members;
pub mod polling;
pub mod port;
pub mod request;

pub use cluster::cluster;
pub use members::PATIENCE;
