//! Includes the frozen Rust of the releases in a test, and checks that none of it is missing.

use std::fs;
use std::path::{Path, PathBuf};

/// Declares a module for each frozen file, which rustfmt and the lints leave alone, and the list `INCLUDED`.
///
/// The tests of the files in `only_compiled` are not run. That is for a test that starts itself again by its name,
/// which is another one inside a module.
macro_rules! include_releases {
    ($($module:ident = $file:literal,)* $([only_compiled] $($compiled:literal,)*)?) => {
        $(
            #[allow(warnings, unreachable_pub, clippy::all, clippy::disallowed_methods, clippy::disallowed_types)]
            #[path = $file]
            mod $module;
        )*
        $($(
            #[allow(warnings, unreachable_pub, clippy::all, clippy::disallowed_methods, clippy::disallowed_types)]
            const _: () = {
                #[path = $compiled]
                mod program;
            };
        )*)?
        const INCLUDED: &[&str] = &[$($file,)* $($($compiled,)*)?];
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

/// Fails unless `included` has `part` of each release that has it. That is a file or a folder in `COMMIT/rust`.
#[track_caller]
pub(crate) fn assert_each_release_is_included(releases: &Path, included: &[&str], part: &str) {
    let files_of = |path: PathBuf| match fs::read_dir(&path) {
        Ok(entries) => entries.map(|entry| entry.expect("it can be read").path()).collect(),
        Err(_) => vec![path],
    };
    let parts = release_folders(releases).into_iter().map(|folder| folder.join("rust").join(part));
    let files: Vec<PathBuf> = parts.filter(|path| path.exists()).flat_map(files_of).collect();
    assert!(!files.is_empty(), "no release has rust/{part}");
    let endings = files.iter().map(|file| file.strip_prefix(releases).expect("it is below"));
    let missing: Vec<_> = endings.filter(|file| !included.iter().any(|path| Path::new(path).ends_with(file))).collect();
    assert!(missing.is_empty(), "add these files of tests/releases to `include_releases!` in this test: {missing:#?}");
}
