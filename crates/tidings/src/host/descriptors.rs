//! The descriptors of members that a forked child must not keep.
//!
//! `exec` closes them, but a plain `fork` does not. A child that holds the port of its dead parent hides that death
//! from the other members, and one that holds the lock of a data directory prevents the restart.

use std::ops::{Deref, DerefMut};
#[cfg(unix)]
use std::os::fd::AsRawFd as Descriptor;
use std::sync::Arc;

use arc_swap::ArcSwapOption;

/// It has no lock, because in a forked child the thread that held one would be gone.
static LISTED: ArcSwapOption<Vec<i32>> = ArcSwapOption::const_empty();

/// Other systems have no `fork`.
#[cfg(not(unix))]
pub(crate) trait Descriptor {
    fn as_raw_fd(&self) -> i32 {
        -1
    }
}

#[cfg(not(unix))]
impl<T> Descriptor for T {}

/// A socket or a file that is listed for as long as it is open.
#[derive(Debug)]
pub(crate) struct NotForChildren<T: Descriptor>(T);

/// For the child of a `fork` without `exec`: returns the sockets and the locks of the parent's members, once.
///
/// Replace each of these descriptors at once, with `dup2` from `/dev/null`. Otherwise the other members are slow to
/// notice the death of the parent. The child must neither use nor drop the parent's handles, but can start a member.
#[cfg(unix)]
pub fn take_inherited_descriptors() -> Vec<std::os::fd::RawFd> {
    LISTED.swap(None).map(Arc::unwrap_or_clone).unwrap_or_default()
}

impl<T: Descriptor> NotForChildren<T> {
    pub(crate) fn new(open: T) -> Self {
        // A simulated socket has no descriptor.
        if open.as_raw_fd() >= 0 {
            change_list(|listed| listed.push(open.as_raw_fd()));
        }
        Self(open)
    }
}

impl<T: Descriptor> Drop for NotForChildren<T> {
    fn drop(&mut self) {
        // This comes before the descriptor is closed, so the list never has a number that the program may own.
        change_list(|listed| listed.retain(|descriptor| *descriptor != self.0.as_raw_fd()));
    }
}

impl<T: Descriptor> Deref for NotForChildren<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: Descriptor> DerefMut for NotForChildren<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.0
    }
}

fn change_list(change: impl Fn(&mut Vec<i32>)) {
    LISTED.rcu(|listed| {
        let mut changed = listed.as_deref().cloned().unwrap_or_default();
        change(&mut changed);
        Some(Arc::new(changed))
    });
}
