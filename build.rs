//! Finds the commit that `tidings --version` prints. The variable `TIDINGS_COMMIT` names it instead, if it is set.
//!
//! A debug build names no commit, because each commit would then compile the program and its tests again.

use std::path::Path;
use std::process::Command;

/// The digits of a commit that are printed.
const DIGITS: usize = 12;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let is_debug = std::env::var("PROFILE").is_ok_and(|profile| profile == "debug");
    let commit = if is_debug { Some("unknown (debug build)".to_owned()) } else { commit() };
    println!("cargo::rustc-env=TIDINGS_BUILT_FROM={}", commit.as_deref().unwrap_or("unknown"));
}

pub(crate) fn commit() -> Option<String> {
    println!("cargo::rerun-if-env-changed=TIDINGS_COMMIT");
    std::env::var("TIDINGS_COMMIT").ok().or_else(commit_of_checkout).or_else(commit_of_package)
}

fn commit_of_checkout() -> Option<String> {
    // Sources that were copied into the repository of another project must not take its commit.
    if !Path::new(".git").exists() {
        return None;
    }
    // The first changes with the branch, and the second with each commit. Cargo would run this script at every build
    // for a file that does not exist.
    let watched = ["HEAD", "logs/HEAD"].into_iter().filter_map(|file| git(&["rev-parse", "--git-path", file]));
    for path in watched.filter(|path| Path::new(path).exists()) {
        println!("cargo::rerun-if-changed={path}");
    }
    git(&["rev-parse", &format!("--short={DIGITS}"), "HEAD"])
}

/// `cargo package` writes the commit into this file.
fn commit_of_package() -> Option<String> {
    let text = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    let (_, rest) = text.split_once("\"sha1\"")?;
    Some(rest.split('"').nth(1)?.get(..DIGITS)?.to_owned())
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
