//! Sets aside what a data directory holds of one cluster, when its member starts in another, and releases it again.
//!
//! The files move into a folder `aside-TIME`. A release renames that to `released-TIME`, from where the agent takes the
//! shared instances. Only the agent can tell those from the machine's own, so the folder first gets a copy of the whole
//! file of services.

use std::fs::{self, File};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use super::data_dir::{DataDir, DataDirError, MEMBER, io_error, make_private, read_aside};
use super::saved_rules::read_rules;
use tidings_core::identity::RuleBook;
use tidings_core::membership::NodeId;
use tidings_core::shared_sort::SharedSort as _;
use tidings_core::sorted_map::SortedSet;

/// The copy of the file of services has this name until the agent has taken the shared instances out of the original.
pub const UNSPLIT_SERVICES: &str = "services.unsplit";

const ASIDE: &str = "aside-";
const RELEASED: &str = "released-";
const SERVICES: &str = "services.jsonl";

/// The files with what only an agent can take in. The first shared instance creates the first one.
const SHARED_FILES: [&str; 2] = ["statements.jsonl", "withheld.jsonl"];
const RULES_FILE: &str = "rules.jsonl";
const VIEW_FILES: [&str; 2] = ["view.jsonl", "view-identities.jsonl"];

/// The most folders that are kept with only members and a view. Older ones are deleted.
const FOLDERS_WITHOUT_WRITES_MAX: usize = 16;

/// A folder with the state of an earlier cluster.
#[derive(Clone, Debug)]
pub(crate) struct AsideState {
    pub(crate) path: PathBuf,
    /// The id that the member had drawn.
    pub(crate) own: Option<NodeId>,
    /// All members that it has known there.
    pub(crate) members: SortedSet<NodeId>,
    /// The addresses of those that had not left.
    pub(crate) addresses: Vec<SocketAddr>,
}

impl AsideState {
    pub(crate) fn rules(&self) -> Result<RuleBook, DataDirError> {
        read_rules(&self.path)
    }

    /// Hands the folder to the agent, or deletes it if it has nothing for one. Its rules stay beside it, because the
    /// member may not have taken them.
    pub(crate) fn mark_released(&self) -> Result<(), DataDirError> {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy().replacen(ASIDE, RELEASED, 1);
        if has_any(&self.path, &[RULES_FILE]) {
            let kept = self.path.with_file_name(format!("{RULES_FILE}.{name}"));
            fs::rename(self.path.join(RULES_FILE), kept).map_err(io_error("release", &self.path))?;
        }
        let result = match has_any(&self.path, &[SERVICES, UNSPLIT_SERVICES]) || has_any(&self.path, &SHARED_FILES) {
            true => fs::rename(&self.path, self.path.with_file_name(name)),
            false => fs::remove_dir_all(&self.path),
        };
        result.map_err(io_error("release", &self.path))
    }
}

impl DataDir {
    /// Whether the directory has shared instances or rules.
    pub(crate) fn has_writes_of_cluster(&self) -> bool {
        has_writes(self.path())
    }

    /// Moves the view, the shared instances and the rules into a new folder, with a copy of the file of members. The
    /// caller then saves that file without them. After a crash before that, the next start sets the rest aside.
    pub(crate) fn set_aside(&self, now_ms: u64) -> Result<PathBuf, DataDirError> {
        let folder = self.path().join(format!("{ASIDE}{now_ms}"));
        move_files(self.path(), &folder).map_err(io_error("set the state of another cluster aside in", &folder))?;
        let mut without_writes = aside_folders(self.path());
        without_writes.retain(|folder| !has_writes(folder));
        for old in without_writes.iter().rev().skip(FOLDERS_WITHOUT_WRITES_MAX) {
            // It is tried again the next time.
            let _ = fs::remove_dir_all(old);
        }
        Ok(folder)
    }

    /// All that is set aside, the oldest first.
    pub(crate) fn aside(&self) -> Result<Vec<AsideState>, DataDirError> {
        aside_folders(self.path()).iter().map(|folder| read_aside(folder)).collect()
    }
}

/// The folders of a data directory that are set aside, the oldest first.
pub fn aside_folders(dir: &Path) -> Vec<PathBuf> {
    folders(dir, ASIDE)
}

/// The folders whose shared instances the agent must take in. It deletes each afterwards.
pub fn released_folders(dir: &Path) -> Vec<PathBuf> {
    folders(dir, RELEASED)
}

fn folders(dir: &Path, prefix: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let named = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix));
    let mut folders: Vec<_> = named.map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    folders.sort_shared();
    folders
}

fn move_files(dir: &Path, folder: &Path) -> io::Result<()> {
    make_private(folder)?;
    for (name, copy) in [(MEMBER.name, MEMBER.name), (SERVICES, UNSPLIT_SERVICES)] {
        if dir.join(name).exists() {
            fs::copy(dir.join(name), folder.join(copy))?;
            File::open(folder.join(copy))?.sync_all()?;
        }
    }
    for name in SHARED_FILES.iter().chain(&VIEW_FILES).chain(&[RULES_FILE]).filter(|name| dir.join(name).exists()) {
        fs::rename(dir.join(name), folder.join(name))?;
    }
    File::open(folder)?.sync_all()
}

fn has_writes(dir: &Path) -> bool {
    has_any(dir, &SHARED_FILES) || has_any(dir, &[RULES_FILE])
}

fn has_any(dir: &Path, names: &[&str]) -> bool {
    names.iter().any(|name| dir.join(name).exists())
}
