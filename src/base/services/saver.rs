//! Writes the changes of the registered services to the data directory. Changes that wait together share one write.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, timeout, timeout_at};

use super::files::{self, SERVICES, STATEMENTS, WITHHELD};
use super::running::{LocalServicesInner, WriteSignals};
use super::{LocalServiceError, SERVICES_LOG};
use tidings::driver::unix_ms;
use tidings::store::data_dir::DataDirError;
use tidings::store::journal::{Journal, JournalEntry};
use tidings::store::state_file::{StateFile, StateFileContent};
use tidings_writes::saved::SavedInstance;
use tidings_writes::{AgentWrites, SaveBatch, SavedFiles};

/// How long a change waits for the disk. Then it counts as not saved.
const SAVE_WAIT_MAX: Duration = Duration::from_secs(5);

/// How long the end of an agent waits for the disk.
const CLOSE_WAIT_MAX: Duration = Duration::from_secs(2);

/// The data directory in which the registered services are saved.
#[derive(Debug)]
pub(super) struct ServicesSaver {
    dir: PathBuf,
    /// A write owns this lock, so that no second write begins while it hangs.
    pub(super) saved: Arc<Mutex<Journals>>,
}

#[derive(Debug)]
pub(super) struct Journals {
    services: Journal,
    levels: Journal,
    statements: Journal,
    withheld: Journal,
}

/// Saves whenever that is due, until the last handle of the services is dropped.
pub(super) fn keep_saving(shared: Weak<LocalServicesInner>, signals: Arc<WriteSignals>) -> impl Future<Output = ()> {
    let task = SaverTask(shared);
    async move {
        loop {
            signals.save_is_due.notified().await;
            let Some(shared) = task.0.upgrade() else { return };
            if let Some(saver) = shared.saver.as_ref().filter(|_| shared.with(|writes| writes.is_save_due())) {
                saver.save(&shared).await;
            }
        }
    }
}

/// No caller must wait for a task that has ended with its runtime.
struct SaverTask(Weak<LocalServicesInner>);

impl Drop for SaverTask {
    fn drop(&mut self) {
        self.0.upgrade().iter().for_each(|shared| shared.note_lost_saver());
    }
}

impl ServicesSaver {
    /// Reads the files in `dir`.
    pub(super) async fn open(dir: PathBuf) -> Result<(Self, SavedFiles), LocalServiceError> {
        let unix_s = unix_ms() / 1_000;
        let (services, found) = read(SERVICES, &dir, unix_s).await?;
        let (statements, stated) = read(STATEMENTS, &dir, unix_s).await?;
        let (withheld, kept) = read::<SavedInstance>(WITHHELD, &dir, unix_s).await?;
        let path = dir.clone();
        let (levels, found_levels) = blocking(move || files::open_levels(&path, unix_s)).await?;
        let saved = SavedFiles {
            lost: found.lost + stated.lost + kept.lost + found_levels.lost,
            instances: found.entries,
            statements: stated.entries,
            levels: found_levels.entries,
            withheld: kept.entries,
        };
        Ok((Self { dir, saved: Arc::new(Mutex::new(Journals { services, levels, statements, withheld })) }, saved))
    }

    async fn save(&self, shared: &LocalServicesInner) {
        match self.write_batch(shared).await {
            Ok(None) => shared.with(AgentWrites::end_save),
            Ok(Some(error)) => {
                tracing::warn!(target: SERVICES_LOG, %error, "the levels of checks could not be saved; trying again");
                shared.with(|writes| {
                    writes.end_save();
                    writes.retry_save_later();
                });
            }
            Err(LocalServiceError::NotSaved(error)) => {
                tracing::warn!(target: SERVICES_LOG, %error, "registered services could not be saved; trying again");
                shared.with(|writes| writes.fail_save(&|| LocalServiceError::NotSaved(copy_of(&error))));
            }
            Err(_) => shared.with(|writes| writes.fail_save(&|| LocalServiceError::Stopped)),
        }
    }

    /// See [`Journals::write`].
    async fn write_batch(&self, shared: &LocalServicesInner) -> Result<Option<DataDirError>, LocalServiceError> {
        let deadline = Instant::now() + SAVE_WAIT_MAX;
        let too_slow = |_| LocalServiceError::NotSaved(hangs(&self.dir, SAVE_WAIT_MAX));
        let mut journals = timeout_at(deadline, Arc::clone(&self.saved).lock_owned()).await.map_err(too_slow)?;
        // Another member may have locked the data directory since this one has stopped.
        if shared.registry.reader().stop_reason().is_some() {
            return Err(LocalServiceError::Stopped);
        }
        let batch = shared.with(AgentWrites::begin_save);
        let written = timeout_at(deadline, blocking(move || journals.write(batch))).await.map_err(too_slow)?;
        written?.map_err(LocalServiceError::NotSaved)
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

impl Journals {
    /// Returns the error of the levels apart, because no client waits for them.
    fn write(&mut self, changes: SaveBatch) -> Result<Option<DataDirError>, DataDirError> {
        // All journals get their changes first, because no later batch has them again if a commit fails.
        changes.instances.iter().for_each(|(id, entry)| self.services.set(id.as_str(), entry.as_ref()));
        changes.levels.iter().flatten().for_each(|(id, entry)| self.levels.set(id, entry.as_ref()));
        changes.statements.iter().for_each(|(key, entry)| self.statements.set(key, entry.as_ref()));
        changes.withheld.iter().for_each(|(id, entry)| self.withheld.set(id.as_str(), entry.as_ref()));
        self.withheld.commit()?;
        self.statements.commit()?;
        self.services.commit()?;
        Ok(changes.levels.and_then(|_| self.levels.commit().err()))
    }
}

async fn read<T: JournalEntry + Send + 'static>(
    file: StateFile,
    dir: &Path,
    unix_s: u64,
) -> Result<(Journal, StateFileContent<T>), LocalServiceError> {
    let dir = dir.to_owned();
    blocking(move || files::open(file, &dir, unix_s)).await?.map_err(LocalServiceError::SavedFileUnreadable)
}

fn hangs(dir: &Path, waited: Duration) -> DataDirError {
    let text = format!("the disk did not answer within {} s", waited.as_secs());
    let error = std::io::Error::new(std::io::ErrorKind::TimedOut, text);
    DataDirError::Io { doing: "write to", path: dir.to_owned(), error }
}

/// Each write that has waited for a failed save gets an error of its own.
fn copy_of(error: &DataDirError) -> DataDirError {
    match error {
        DataDirError::InUse { path } => DataDirError::InUse { path: path.clone() },
        DataDirError::NewerFormat { path, found } => DataDirError::NewerFormat { path: path.clone(), found: *found },
        DataDirError::Io { doing, path, error } => {
            let copy = || std::io::Error::new(error.kind(), error.to_string());
            let error = error.raw_os_error().map_or_else(copy, std::io::Error::from_raw_os_error);
            DataDirError::Io { doing, path: path.clone(), error }
        }
    }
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
