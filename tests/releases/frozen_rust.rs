//! Includes the frozen Rust of the releases in a test, and checks that no release is missing.

use std::fs;
use std::path::{Path, PathBuf};

/// Declares a module for each frozen file, which rustfmt and the lints leave alone, and the list `INCLUDED`.
macro_rules! include_releases {
    ($($module:ident = $file:literal,)*) => {
        $(
            #[allow(warnings, unreachable_pub, clippy::all, clippy::disallowed_methods, clippy::disallowed_types)]
            #[path = $file]
            mod $module;
        )*
        const INCLUDED: &[&str] = &[$($file),*];
    };
}
pub(crate) use include_releases;

/// The folder of each release, below `releases`. Its name is a commit.
pub(crate) fn release_folders(releases: &Path) -> Vec<PathBuf> {
    let is_commit = |name: &str| name.len() >= 7 && name.chars().all(|c| c.is_ascii_hexdigit());
    let entries = fs::read_dir(releases).expect("tests/releases exists").map(|entry| entry.expect("it can be read"));
    let folders: Vec<PathBuf> =
        entries.filter(|entry| entry.file_name().to_str().is_some_and(is_commit)).map(|entry| entry.path()).collect();
    assert!(!folders.is_empty(), "there is no release in {}", releases.display());
    folders
}

/// Fails unless `included` has `file` of each release.
#[track_caller]
pub(crate) fn assert_each_release_is_included(releases: &Path, included: &[&str], file: &str) {
    for folder in release_folders(releases) {
        let ending = format!("releases/{}/rust/{file}", folder.file_name().expect("it has a name").display());
        assert!(
            included.iter().any(|path| path.ends_with(&ending)),
            "add {ending} to `include_releases!` in this test"
        );
    }
}
