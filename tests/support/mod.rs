//! What several test files need.
//!
//! They declare it as `pub mod support`. The compiler warns about unused items of a private module, and no test file
//! uses all of them.

pub mod blocking;
pub mod certificates;
mod cluster;
pub mod files;
pub mod members;
pub mod polling;
pub mod port;
pub mod process;
pub mod request;

pub use cluster::cluster;
pub use members::PATIENCE;
