//! The name of a test's cluster.

use std::sync::atomic::{AtomicU32, Ordering};

/// The cluster of the running test, whose name no other test on this machine has. Members keep calling the ports of
/// those that ended, and a member of another test may get such a port. Clusters of one name would then merge.
///
/// Each test has a thread of its own, and the name belongs to that thread: pass it on to threads and spawned tasks.
pub fn cluster() -> &'static str {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    thread_local! {
        static NAME: &'static str =
            format!("test-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed)).leak();
    }
    NAME.with(|name| *name)
}
