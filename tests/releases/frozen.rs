//! What a release froze is never rewritten, and today's lists of names and golden bytes contain all of it.

use std::fs;
use std::path::Path;

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};

use crate::data::state_file_fields;
use crate::release::{Facts, Release, files_below};
use crate::support::files::root;

/// The release whose bytes and names are not in today's lists. See `docs/guides/upgrade.md`.
const BEFORE_THE_LISTS: &str = "948440e";

#[test]
fn no_file_of_a_release_was_changed_added_or_removed() {
    let listed = read(&root().join("tests/releases/checksums.txt"));
    let line = |release: &Release| format!("{} {}", release.commit, checksum(&release.dir));
    let found: Facts = Release::all(root()).iter().map(line).collect();
    let listed: Facts = listed.lines().map(str::to_owned).collect();
    assert_eq!(found, listed, "users have these files, so restore them with git; only freeze.py adds a release");
}

#[test]
fn the_list_of_public_names_has_only_grown() {
    has_only_grown("public-names.txt", "tests/public-names.txt", |path| {
        read(path).lines().map(str::to_owned).collect()
    });
}

#[test]
fn the_golden_bytes_of_the_wire_have_only_grown() {
    // An entry is a name, and indented lines of hexadecimal digits.
    let entries = |path: &Path| read(path).replace("\n    ", " ").lines().map(str::to_owned).collect();
    has_only_grown("golden/wire", "crates/core/src/wire/golden", entries);
}

#[test]
fn the_golden_state_files_have_only_gained_fields() {
    has_only_grown("golden/data-dir", "tests/data-dir", state_file_fields);
}

/// Compares a frozen file, or each file of a frozen folder, with today's.
#[track_caller]
fn has_only_grown(frozen: &str, today: &str, entries: impl Fn(&Path) -> Facts) {
    for release in Release::all(root()).iter().filter(|release| release.commit != BEFORE_THE_LISTS) {
        let (frozen, today) = (release.dir.join(frozen), root().join(today));
        let pairs = match frozen.is_dir() {
            true => files_below(&frozen).iter().map(|name| (frozen.join(name), today.join(name))).collect(),
            false => vec![(frozen, today)],
        };
        for (frozen, today) in pairs {
            let lost: Vec<String> = entries(&frozen).difference(&entries(&today)).cloned().collect();
            assert!(lost.is_empty(), "{today:?} has lost what {} had: {lost:#?}", release.commit);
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
