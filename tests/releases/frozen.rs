//! What a release froze is never rewritten, and today's golden state files have all its fields.

use std::fs;
use std::path::Path;

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};

use crate::data::state_file_fields;
use crate::release::{Facts, Release, files_below};
use crate::support::files::root;

/// The release that had no golden state files.
const FIRST_RELEASE: &str = "948440e";

#[test]
fn no_file_of_a_release_was_changed_added_or_removed() {
    let listed = read(&root().join("tests/releases/checksums.txt"));
    let line = |release: &Release| format!("{} {}", release.commit, checksum(&release.dir));
    let found: Facts = Release::all(root()).iter().map(line).collect();
    let listed: Facts = listed.lines().map(str::to_owned).collect();
    assert_eq!(found, listed, "users have these files, so restore them with git; only freeze.py adds a release");
}

#[test]
fn the_golden_state_files_have_only_gained_fields() {
    for release in Release::all(root()).iter().filter(|release| release.commit != FIRST_RELEASE) {
        let folder = release.dir.join("golden/data-dir");
        for name in files_below(&folder) {
            let frozen = state_file_fields(&folder.join(&name));
            let today = state_file_fields(&root().join("tests/data-dir").join(&name));
            let lost: Vec<_> = frozen.difference(&today).collect();
            assert!(lost.is_empty(), "tests/data-dir/{name} has lost what {} had: {lost:#?}", release.commit);
        }
    }
}

/// SHA-256 over the lines `HASH  PATH` of all files, as `sha256sum` prints them.
fn checksum(dir: &Path) -> String {
    let hash = |bytes: &[u8]| HEXLOWER.encode(digest(&SHA256, bytes).as_ref());
    let line = |name: &String| format!("{}  {name}\n", hash(&fs::read(dir.join(name)).expect("it is there")));
    hash(files_below(dir).iter().map(line).collect::<String>().as_bytes())
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read {path:?}: {error}"))
}
