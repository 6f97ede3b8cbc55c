//! What the test programs of the agent share: the fixtures of all packages, and the agent as a child process.
//!
//! They declare it as `pub mod support`. The compiler warns about unused items of a private module, and no program uses
//! all of them.

pub mod namespace;
pub mod process;

pub use tidings_test_support::*;
