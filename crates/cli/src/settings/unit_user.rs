//! Finds the files that the user of the package's unit cannot read. Root can, so its check would pass in vain.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::config::Values;
use super::config_location::SYSTEM_FILE;
use super::service_dir::is_service_file;

const USER: &str = "tidings";

/// The endings of the settings that name a file or a directory which the agent reads.
const PATH_SETTINGS: [&str; 7] = ["_file", "_cert", "_key", "_ca", "http_tokens", "identity", "service_dir"];

const READ: u32 = 0o4;
const ENTER: u32 = 0o1;

/// A sentence for each such file, if `config` is the unit's. It is no error, because an ACL may still give access.
pub(super) fn unreadable_files(config: &Path, values: &Values) -> Vec<String> {
    if config != Path::new(SYSTEM_FILE) {
        return Vec::new();
    }
    let Some(user) = UnitUser::find() else { return Vec::new() };
    let named = values.iter().filter(|(key, _)| PATH_SETTINGS.iter().any(|ending| key.ends_with(ending)));
    let mut paths: Vec<_> = named.flat_map(|(_, paths)| paths).map(PathBuf::from).collect();
    for entries in values.get("service_dir").into_iter().flatten().flat_map(fs::read_dir) {
        paths.extend(entries.flatten().map(|entry| entry.path()).filter(|path| is_service_file(path)));
    }
    paths.push(config.to_owned());
    let unreadable = paths.iter().filter(|path| path.exists() && !user.can_read(path));
    unreadable
        .map(|path| format!("the agent's user {USER} cannot read {path:?}; let the group {USER} read it"))
        .collect()
}

struct UnitUser {
    id: u32,
    groups: Vec<u32>,
}

impl UnitUser {
    /// A static program cannot load the system's user databases, so this asks `id`.
    fn find() -> Option<Self> {
        let numbers = |option| -> Option<Vec<u32>> {
            let output = Command::new("id").args([option, USER]).output().ok()?;
            String::from_utf8(output.stdout).ok()?.split_whitespace().map(|word| word.parse().ok()).collect()
        };
        Some(Self { id: *numbers("-u")?.first()?, groups: numbers("-G")? })
    }

    fn can_read(&self, path: &Path) -> bool {
        self.may(READ, path) && path.ancestors().skip(1).all(|dir| self.may(ENTER, dir))
    }

    fn may(&self, right: u32, path: &Path) -> bool {
        let Ok(about) = fs::metadata(path) else { return true };
        let shift = match about.uid() == self.id {
            true => 6,
            false if self.groups.contains(&about.gid()) => 3,
            false => 0,
        };
        (about.mode() >> shift) & right != 0
    }
}
