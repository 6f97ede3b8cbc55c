//! Finds the configuration file, and refuses files that other users may have written.

use std::path::{Path, PathBuf};

use super::spelling::variable;
use tidings_commands::exit::{CliFailure, Exit};

/// Environment variable with the path of the configuration file. The flag `--config` wins over it.
pub(crate) const FILE_ENV: &str = "TIDINGS_CONFIG";

/// Configuration file in the current directory. It is read if no other file is named.
pub(super) const LOCAL_FILE: &str = "tidings.toml";

/// The file of the package's unit.
pub(super) const SYSTEM_FILE: &str = "/etc/tidings/tidings.toml";

/// Returns the first default location where a configuration file exists.
pub(crate) fn find() -> Result<Option<PathBuf>, CliFailure> {
    let found = default_places().find(|place| place.is_file());
    if found.as_deref() == Some(Path::new(LOCAL_FILE)) {
        check_local_file()?;
    }
    Ok(found)
}

/// The places at which `tidings node` looks for its file, in order.
pub(super) fn default_places() -> impl Iterator<Item = PathBuf> {
    let home = variable("XDG_CONFIG_HOME").map(PathBuf::from);
    let home = home.or_else(|| variable("HOME").map(|home| Path::new(&home).join(".config")));
    let places = [
        Some(PathBuf::from(LOCAL_FILE)),
        home.map(|home| home.join("tidings/tidings.toml")),
        Some(PathBuf::from(SYSTEM_FILE)),
    ];
    places.into_iter().flatten()
}

/// Refuses `./tidings.toml` if another user may have written it. This is needed because the user has not named the
/// file, and it can contain commands that the node runs.
pub(super) fn check_local_file() -> Result<(), CliFailure> {
    for (place, shown) in [(LOCAL_FILE, "./tidings.toml"), (".", "its directory")] {
        let about =
            std::fs::metadata(place).map_err(|error| CliFailure::new(Exit::Failed, format!("{shown}: {error}")))?;
        let why = match (other_owner(&about), mode_if_others_can_write(&about)) {
            (Some(owner), _) => format!("{shown} belongs to user {owner}"),
            (None, Some(mode)) => format!("other users can write {shown} (mode {mode:03o})"),
            (None, None) => continue,
        };
        let message = format!(
            "./{LOCAL_FILE} is not used: it can name commands to run, and {why}; name it with --config FILE if you trust it"
        );
        return Err(CliFailure::new(Exit::Usage, message));
    }
    Ok(())
}

/// Returns the owner of a file, unless that is the current user or root.
#[cfg(unix)]
fn other_owner(about: &std::fs::Metadata) -> Option<u32> {
    use std::os::unix::fs::MetadataExt as _;
    Some(about.uid()).filter(|owner| *owner != 0 && *owner != rustix::process::geteuid().as_raw())
}

#[cfg(not(unix))]
fn other_owner(_: &std::fs::Metadata) -> Option<u32> {
    None
}

/// Returns the mode of a file if users other than its owner and root can write it.
#[cfg(unix)]
pub(crate) fn mode_if_others_can_write(about: &std::fs::Metadata) -> Option<u32> {
    use std::os::unix::fs::MetadataExt as _;
    // If the group has the number of the owner, it is the private group that `useradd` creates for each user. Files are
    // often writable for this group, which gives no other user access.
    let others = if about.gid() == about.uid() { 0o002 } else { 0o022 };
    Some(about.mode() & 0o777).filter(|mode| mode & others != 0)
}

#[cfg(not(unix))]
pub(crate) fn mode_if_others_can_write(_: &std::fs::Metadata) -> Option<u32> {
    None
}
