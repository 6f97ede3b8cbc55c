//! Rust programs that were written against the agent of a release still compile, and all Cargo features exist.
//!
//! A compile error in `releases/COMMIT/rust/` or `releases/earlier/` means that a change breaks such programs. Undo the
//! change, or keep the old name in the crate's `compat` module. Never edit those files. The library and the simulator
//! each have a test of this name for their own part.

#[path = "releases/frozen_rust.rs"]
mod frozen_rust;
#[allow(dead_code, reason = "the checks of the agent need only a part of it")]
#[path = "releases/type_checks.rs"]
mod type_checks;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use frozen_rust::{assert_each_check_is_included, include_releases, release_folders};
use serde_json::Value;

include_releases! {
    newest = "releases/9a10eb2/rust/tidings_agent.rs",
    earlier = "releases/earlier/tidings_agent.rs",
}

fn releases() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases")
}

#[test]
fn the_rust_of_every_release_is_compiled() {
    assert_each_check_is_included(&releases(), INCLUDED, "tidings_agent");
}

#[test]
fn every_released_cargo_feature_exists() {
    let arguments = ["metadata", "--offline", "--no-deps", "--format-version", "1"];
    let output = Command::new(env!("CARGO")).args(arguments).current_dir(releases()).output().expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: Value = serde_json::from_slice(&output.stdout).expect("cargo writes JSON");
    let packages = metadata["packages"].as_array().expect("cargo lists the packages");

    for folder in release_folders(&releases()) {
        let frozen = fs::read_to_string(folder.join("rust/features.txt")).expect("each release lists its features");
        for mut words in frozen.lines().map(str::split_whitespace) {
            let name = words.next().expect("each line begins with a package");
            let package = packages.iter().find(|package| package["name"] == name);
            let features = &package.unwrap_or_else(|| panic!("the package {name} is gone"))["features"];
            let gone: Vec<&str> = words.filter(|feature| features.get(feature).is_none()).collect();
            assert!(gone.is_empty(), "{name} has lost the features {gone:?} of {}", folder.display());
        }
    }
}
