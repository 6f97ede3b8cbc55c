//! The shared instances of an earlier cluster: the agent leaves them out at its start, and takes them in when they are
//! released.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use super::files::{SERVICES, STATEMENTS, WITHHELD};
use super::running::LocalServicesInner;
use super::saver::{blocking, read};
use super::{LocalServiceError, LocalServices, SERVICES_LOG};
use tidings::internal::data_dir::{DataDirError, UNSPLIT_SERVICES, aside_folders, released_folders};
use tidings::internal::{Journal, JournalEntry as _, unix_ms};
use tidings_core::own::CHANGES_PER_TURN;
use tidings_registrations::saved::SavedInstance;

impl LocalServices {
    /// The folders of the data directory with the state of earlier clusters.
    #[doc(hidden)]
    pub fn set_aside(&self) -> Vec<PathBuf> {
        self.shared.saver.as_ref().map(|saver| aside_folders(&saver.dir)).unwrap_or_default()
    }
}

/// If the member has just set state aside, removes the shared instances from the file of services.
/// The folder has a copy.
pub(super) fn split_services(dir: &Path, unix_s: u64) -> Result<(), DataDirError> {
    let folders = aside_folders(dir).into_iter().chain(released_folders(dir));
    for copy in folders.map(|folder| folder.join(UNSPLIT_SERVICES)).filter(|copy| copy.exists()) {
        let mut journal = Journal::new(SERVICES, dir);
        for row in journal.recover::<SavedInstance>(unix_s)?.entries.iter().filter(|row| row.is_shared()) {
            journal.set::<SavedInstance>(row.key(), None);
        }
        journal.commit()?;
        let renamed = fs::rename(&copy, copy.with_file_name(SERVICES.name));
        renamed.map_err(|error| DataDirError::Io { doing: "rename", path: copy, error })?;
    }
    Ok(())
}

/// Takes in each folder that is released, now or later.
pub(super) fn follow_releases(shared: &Arc<LocalServicesInner>, dir: PathBuf) -> impl Future<Output = ()> + use<> {
    let mut releases = shared.registry.seam().releases();
    let services = Arc::downgrade(shared);
    releases.mark_changed();
    async move {
        while releases.changed().await.is_ok() {
            for folder in released_folders(&dir) {
                if let Err(error) = take_in(&services, &folder).await {
                    tracing::warn!(target: SERVICES_LOG, "the shared instances in {folder:?} are not in use: {error}; \
                        they are tried again at the next start");
                }
            }
        }
    }
}

/// The folder is deleted only when its content is saved in the agent's own files.
async fn take_in(services: &Weak<LocalServicesInner>, folder: &Path) -> Result<(), LocalServiceError> {
    let unix_s = unix_ms() / 1_000;
    let (_, statements) = read(STATEMENTS, folder, unix_s).await?;
    let (_, withheld) = read(WITHHELD, folder, unix_s).await?;
    let (_, mut instances) = read::<SavedInstance>(SERVICES, folder, unix_s).await?;
    instances.entries.retain(SavedInstance::is_shared);
    let shared = services.upgrade().ok_or(LocalServiceError::Stopped)?;
    shared.write(|writes| Ok(writes.release_statements(statements.entries, withheld.entries))).await?;
    for rows in instances.entries.chunks(CHANGES_PER_TURN) {
        shared.write(|writes| Ok(writes.release_instances(rows))).await?;
    }
    let folder = folder.to_owned();
    if let Err(error) = blocking(move || fs::remove_dir_all(folder)).await? {
        tracing::warn!(target: SERVICES_LOG, "released state cannot be deleted: {error}");
    }
    Ok(())
}
