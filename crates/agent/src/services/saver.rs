//! Writes the changes of the registered services to the data directory. Changes that wait together share one write.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, timeout, timeout_at};

use super::files::{self, SERVICES, STATEMENTS, WITHHELD};
use super::run_file::RunFile;
use super::running::{LocalServicesInner, WriteSignals};
use super::{LocalServiceError, SERVICES_LOG};
use tidings::internal::data_dir::{self, DataDirError};
use tidings::internal::{Journal, JournalEntry, StateFile, StateFileContent, unix_ms};
use tidings_registrations::last_run::{RUN_NOTED_EVERY, RunEnd};
use tidings_registrations::saved::SavedInstance;
use tidings_registrations::{AgentWrites, SaveBatch, SavedFiles};

/// How long a change waits for the disk. Then it counts as not saved.
const SAVE_WAIT_MAX: Duration = Duration::from_secs(5);

/// How long the end of an agent waits for the disk.
const CLOSE_WAIT_MAX: Duration = Duration::from_secs(2);

/// The data directory in which the registered services are saved.
#[derive(Debug)]
pub(super) struct ServicesSaver {
    pub(super) dir: PathBuf,
    /// A write owns this lock, so that no second write begins while it hangs.
    pub(super) saved: Arc<Mutex<Journals>>,
}

#[derive(Debug)]
pub(super) struct Journals {
    services: Journal,
    levels: Journal,
    statements: Journal,
    withheld: Journal,
    run: RunFile,
}

/// Saves whenever that is due, until the last handle of the services is dropped.
pub(super) fn keep_saving(shared: Weak<LocalServicesInner>, signals: Arc<WriteSignals>) -> impl Future<Output = ()> {
    let task = SaverTask(shared);
    async move {
        let mut next_note = Instant::now();
        loop {
            let _ = timeout_at(next_note, signals.save_is_due.notified()).await;
            let Some(shared) = task.0.upgrade() else { return };
            let Some(saver) = &shared.saver else { return };
            if shared.with(|writes| writes.is_save_due()) {
                saver.save(&shared).await;
            }
            let is_note_due = next_note <= Instant::now();
            if is_note_due {
                next_note = Instant::now() + RUN_NOTED_EVERY;
            }
            saver.note_run(&shared, is_note_due);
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
        let path = dir.clone();
        let split = blocking(move || super::aside::split_services(&path, unix_s)).await?;
        split.map_err(LocalServiceError::SavedFileUnreadable)?;
        let (services, found) = read(SERVICES, &dir, unix_s).await?;
        let (statements, stated) = read(STATEMENTS, &dir, unix_s).await?;
        let (withheld, kept) = read::<SavedInstance>(WITHHELD, &dir, unix_s).await?;
        let path = dir.clone();
        let (levels, found_levels) = blocking(move || files::open_levels(&path, unix_s)).await?;
        let run = RunFile::new(&dir);
        let (absence, run) = blocking(move || (run.absence(), run)).await?;
        let saved = SavedFiles {
            absence,
            lost: found.lost + stated.lost + kept.lost + found_levels.lost,
            instances: found.entries,
            statements: stated.entries,
            levels: found_levels.entries,
            withheld: kept.entries,
        };
        Ok((Self { dir, saved: Arc::new(Mutex::new(Journals { services, levels, statements, withheld, run })) }, saved))
    }

    /// Notes that the agent runs: as early as it may, and then whenever that `is_due`.
    fn note_run(&self, shared: &LocalServicesInner, is_due: bool) {
        let Ok(mut files) = Arc::clone(&self.saved).try_lock_owned() else { return };
        let is_needed = is_due || !files.run.is_written();
        if is_needed && shared.registry.reader().stop_reason().is_none() && files.may_note_run(shared) {
            tokio::task::spawn_blocking(move || files.run.note(RunEnd::Unannounced));
        }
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

    /// Notes how the run ends, and writes what a failed save has left.
    pub(super) async fn close(&self, shared: &LocalServicesInner, end: RunEnd) -> Result<(), LocalServiceError> {
        let is_locked = shared.registry.reader().stop_reason().is_none();
        let dir = self.dir.clone();
        let close = async {
            let mut files = Arc::clone(&self.saved).lock_owned().await;
            // While all checks pass, no level that a full disk has left can be too good.
            let may_note_run = files.may_note_run(shared) || shared.with(|writes| writes.do_all_checks_pass());
            for (id, row) in shared.with(AgentWrites::take_outdated_rows) {
                files.services.set(id.as_str(), row.as_ref());
            }
            let write = move || {
                // Another member may have locked the data directory since this one has stopped.
                let Ok(_lock) = (!is_locked).then(|| data_dir::lock(&dir)).transpose() else { return Ok(()) };
                if may_note_run {
                    files.run.note(end);
                }
                let Journals { withheld, statements, services, levels, .. } = &mut *files;
                [withheld, statements, services, levels].into_iter().try_for_each(Journal::commit_unless_replaced)
            };
            blocking(write).await
        };
        let closed = timeout(CLOSE_WAIT_MAX, close).await;
        closed.unwrap_or_else(|_| Ok(Err(hangs(&self.dir, CLOSE_WAIT_MAX))))?.map_err(LocalServiceError::NotSaved)
    }
}

impl Journals {
    fn may_note_run(&self, shared: &LocalServicesInner) -> bool {
        self.run.is_written() || shared.with(|writes| writes.has_replaced_outdated_levels())
    }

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

pub(super) async fn read<T: JournalEntry + Send + 'static>(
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
        DataDirError::OtherCluster { path, saved, wanted } => {
            DataDirError::OtherCluster { path: path.clone(), saved: saved.clone(), wanted: wanted.clone() }
        }
        DataDirError::NewerFormat { path, found } => DataDirError::NewerFormat { path: path.clone(), found: *found },
        DataDirError::Io { doing, path, error } => {
            let copy = || std::io::Error::new(error.kind(), error.to_string());
            let error = error.raw_os_error().map_or_else(copy, std::io::Error::from_raw_os_error);
            DataDirError::Io { doing, path: path.clone(), error }
        }
    }
}

/// Runs blocking file operations on a separate thread.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, LocalServiceError> {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => Ok(result),
        Err(error) => match error.try_into_panic() {
            Ok(panic) => std::panic::resume_unwind(panic),
            Err(_) => Err(LocalServiceError::Stopped),
        },
    }
}
