//! The file that tells the next start how and when this run of the agent has ended.
//!
//! The time is the file's modification time. Setting it needs no sync and no free space.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tidings::internal::machine::variable;
use tidings::internal::{StateFile, unix_ms};
use tidings_registrations::last_run::{Absence, LastRun, RunEnd};

const LAST_RUN: StateFile = StateFile { name: "last-run.jsonl", bytes_max: 4_096 };

/// The caller must have locked the directory.
#[derive(Debug)]
pub(super) struct RunFile {
    dir: PathBuf,
    /// What this run has written.
    written: Option<RunEnd>,
}

impl RunFile {
    pub(super) fn new(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), written: None }
    }

    /// A file that cannot be read proves nothing, and so counts as a reboot.
    pub(super) fn absence(&self) -> Absence {
        let noted_at = match fs::metadata(self.dir.join(LAST_RUN.name)).and_then(|about| about.modified()) {
            Ok(noted_at) => noted_at,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Absence::default(),
            Err(_) => return Absence::Reboot,
        };
        // A clock that was set back must not make a long absence look short.
        let age = now().duration_since(noted_at).unwrap_or_else(|ahead| ahead.duration());
        let runs = LAST_RUN.recover::<LastRun>(&self.dir, unix_ms() / 1_000).map(|found| found.entries);
        runs.unwrap_or_default().first().map_or(Absence::Reboot, |run| run.absence(age, boot_id().as_deref()))
    }

    pub(super) const fn is_written(&self) -> bool {
        self.written.is_some()
    }

    /// Notes that the run has lasted until now. A failure is not reported: the next start then finds a longer absence,
    /// and the journals report a disk that fails.
    pub(super) fn note(&mut self, end: RunEnd) {
        if self.written != Some(end) {
            let run = LastRun { boot_id: boot_id(), end };
            if LAST_RUN.write(&self.dir, &[&run]).is_err() && LAST_RUN.overwrite(&self.dir, &run).is_err() {
                return;
            }
            self.written = Some(end);
        }
        let file = File::options().write(true).open(self.dir.join(LAST_RUN.name));
        if file.and_then(|file| file.set_modified(now())).is_err() {
            self.written = None;
        }
    }
}

fn now() -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(unix_ms())
}

/// A sandbox may hide the kernel's file, so the unit passes the id on. systemd writes it without hyphens.
fn boot_id() -> Option<String> {
    let given = variable("TIDINGS_BOOT_ID").and_then(|id| id.into_string().ok());
    let id = given.or_else(|| fs::read_to_string("/proc/sys/kernel/random/boot_id").ok())?;
    Some(id.trim().replace('-', ""))
}
