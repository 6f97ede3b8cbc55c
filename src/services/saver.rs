//! Writes the changes of the registered services to the data directory. Changes that wait together share one write.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, timeout, timeout_at};

use super::error::LocalServiceError;
use super::saved::{self, SavedInstance};
use super::saved_levels::{self, SavedLevel};
use super::state::LocalServicesState;
use tidings::driver::unix_ms;
use tidings::store::data_dir::DataDirError;
use tidings::store::journal::Journal;
use tidings_core::records::Key;
use tidings_core::time::Time;

/// How long a change waits for the disk. Then it counts as not saved.
const SAVE_WAIT_MAX: Duration = Duration::from_secs(5);

/// How long the end of an agent waits for the disk.
const CLOSE_WAIT_MAX: Duration = Duration::from_secs(2);

/// The data directory in which the registered services are saved.
#[derive(Debug)]
pub(super) struct ServicesSaver {
    dir: PathBuf,
    /// A write owns this lock, so that no second write begins while it hangs.
    pub(super) saved: Arc<Mutex<SavedFiles>>,
}

#[derive(Debug)]
pub(super) struct SavedFiles {
    /// The revision of the instances that is durable.
    revision: u64,
    services: Journal,
    levels: Journal,
}

/// What a save writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum SaveScope {
    /// What a client waits for. The levels of the program's checks follow later, so that a start with thousands of
    /// configured services does not wait for the disk thousands of times.
    Instances,
    InstancesAndLevels,
}

/// The entries that have changed since the last save. `None` removes one.
pub(super) struct UnsavedChanges {
    revision: u64,
    instances: Vec<(Key, Option<SavedInstance>)>,
    levels: Option<Vec<(Arc<str>, Option<SavedLevel>)>>,
}

impl UnsavedChanges {
    /// `member` is the present address of the member.
    pub(super) fn take(state: &mut LocalServicesState, scope: SaveScope, member: IpAddr) -> Self {
        Self {
            revision: state.save_revision,
            instances: state.take_unsaved_instances(member),
            levels: (scope == SaveScope::InstancesAndLevels).then(|| state.take_unsaved_levels()),
        }
    }
}

impl ServicesSaver {
    /// Reads the files in `dir`, and gives their content to `state`.
    pub(super) async fn open(
        dir: PathBuf,
        state: &mut LocalServicesState,
        now: Time,
    ) -> Result<Self, LocalServiceError> {
        let unix_s = unix_ms() / 1_000;
        let path = dir.clone();
        let (services, (levels, found_levels)) =
            blocking(move || (saved::open(&path, unix_s), saved_levels::open(&path, unix_s))).await?;
        let (services, found) = services.map_err(LocalServiceError::SavedFileUnreadable)?;
        state.restore(found, now);
        state.restore_levels(found_levels);
        Ok(Self { dir, saved: Arc::new(Mutex::new(SavedFiles { revision: 0, services, levels })) })
    }

    /// Waits for the write before, and then writes what `take` returns. That function gets the revision that is durable
    /// by then, which often includes the caller's change. Returns `None` if it had nothing to write.
    pub(super) async fn save(
        &self,
        take: impl FnOnce(u64) -> Option<UnsavedChanges>,
    ) -> Result<Option<Result<(), DataDirError>>, LocalServiceError> {
        let deadline = Instant::now() + SAVE_WAIT_MAX;
        let Ok(mut files) = timeout_at(deadline, Arc::clone(&self.saved).lock_owned()).await else {
            return Ok(Some(Err(hangs(&self.dir, SAVE_WAIT_MAX))));
        };
        let Some(changes) = take(files.revision) else { return Ok(None) };
        let write = timeout_at(deadline, blocking(move || files.write(changes)));
        write.await.unwrap_or_else(|_| Ok(Err(hangs(&self.dir, SAVE_WAIT_MAX)))).map(Some)
    }

    /// See [`Journal::close`].
    pub(super) async fn close(&self, is_locked: bool) -> Result<(), LocalServiceError> {
        let close = async {
            let mut files = Arc::clone(&self.saved).lock_owned().await;
            blocking(move || files.services.close(is_locked).and_then(|()| files.levels.close(is_locked))).await
        };
        let closed = timeout(CLOSE_WAIT_MAX, close).await;
        closed.unwrap_or_else(|_| Ok(Err(hangs(&self.dir, CLOSE_WAIT_MAX))))?.map_err(LocalServiceError::NotSaved)
    }
}

impl SavedFiles {
    fn write(&mut self, changes: UnsavedChanges) -> Result<(), DataDirError> {
        // Both journals get their changes first, because the state no longer has them if a commit fails.
        changes.instances.iter().for_each(|(id, entry)| self.services.set(id.as_str(), entry.as_ref()));
        changes.levels.iter().flatten().for_each(|(id, entry)| self.levels.set(id, entry.as_ref()));
        self.services.commit()?;
        self.revision = changes.revision;
        if changes.levels.is_some() { self.levels.commit() } else { Ok(()) }
    }
}

fn hangs(dir: &Path, waited: Duration) -> DataDirError {
    let text = format!("the disk did not answer within {} s", waited.as_secs());
    let error = std::io::Error::new(std::io::ErrorKind::TimedOut, text);
    DataDirError::Io { doing: "write to", path: dir.to_owned(), error }
}

/// Runs blocking file operations on a separate thread.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, LocalServiceError> {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => Ok(result),
        Err(error) => match error.try_into_panic() {
            Ok(panic) => std::panic::resume_unwind(panic),
            Err(_) => Err(LocalServiceError::Stopped),
        },
    }
}
