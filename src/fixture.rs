//! What the unit tests of this crate share with the integration tests.
#![expect(unreachable_pub, reason = "the integration tests use these files too, and need them to be public")]

#[path = "../tests/support/cluster.rs"]
pub mod cluster;
#[path = "../tests/support/members.rs"]
pub mod members;
#[path = "../tests/support/polling.rs"]
pub mod polling;

use members::PATIENCE;
