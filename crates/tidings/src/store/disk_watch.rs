//! Notices writes to a data directory that hang. Such a write returns no error, so only its age shows it.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use crate::host::clock::MemberClock;
use tidings_core::time::Time;

/// A write that takes longer than this hangs.
const HANGS_AFTER: Duration = Duration::from_secs(3);

/// The writes of this process. A member and its agent write to the same directory, and share nothing but its path.
static WRITES: Mutex<Vec<Weak<DiskWrite>>> = Mutex::new(Vec::new());

/// A write that is in progress until this value is dropped.
pub(crate) struct DiskWrite {
    dir: PathBuf,
    age: MemberClock,
}

impl DiskWrite {
    pub(crate) fn begin(dir: &Path) -> Arc<Self> {
        let write = Arc::new(Self { dir: dir.to_owned(), age: MemberClock::start() });
        let mut writes = writes();
        writes.retain(|write| write.strong_count() > 0);
        writes.push(Arc::downgrade(&write));
        write
    }
}

/// Whether a write to `dir` hangs.
pub(crate) fn is_hanging(dir: &Path) -> bool {
    let is_old = |write: &DiskWrite| write.age.now().since(Time::ZERO) >= HANGS_AFTER;
    writes().iter().filter_map(Weak::upgrade).any(|write| write.dir == dir && is_old(&write))
}

fn writes() -> MutexGuard<'static, Vec<Weak<DiskWrite>>> {
    WRITES.lock().unwrap_or_else(PoisonError::into_inner)
}
