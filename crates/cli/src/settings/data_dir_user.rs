//! Notes in a data directory whether an agent has used it last. By that, `tidings run` knows the configuration file of
//! an agent that does not run at the moment.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

/// An empty file, which exists if an agent was the last user.
const MARKER: &str = "agent";

#[derive(Clone, Copy, Debug)]
pub(crate) enum DataDirUser {
    Node,
    Run,
}

/// Call this while the directory is locked.
pub(crate) fn note_user_of(dir: Option<&Path>, user: DataDirUser) {
    let Some(marker) = dir.map(|dir| dir.join(MARKER)) else { return };
    // The member reports a directory that cannot be written.
    let _ = match user {
        DataDirUser::Node => fs::File::options().write(true).create_new(true).mode(0o600).open(marker).map(drop),
        DataDirUser::Run => fs::remove_file(marker),
    };
}

/// An agent usually has a user of its own, so a directory that this user cannot enter counts too.
pub(super) fn is_of_agent(dir: &Path) -> bool {
    dir.join(MARKER).try_exists().unwrap_or_else(|error| error.kind() == ErrorKind::PermissionDenied)
}
