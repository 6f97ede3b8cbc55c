//! Includes the frozen Rust of the releases in a test, and checks that none of it is missing or compiled twice.

use std::collections::BTreeSet;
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

/// With this variable, the tests write the files in `earlier` instead of comparing them.
const UPDATE: &str = "UPDATE_RELEASES";

/// The folder of each release below `releases`, the oldest first.
pub(crate) fn release_folders(releases: &Path) -> Vec<PathBuf> {
    let listed = read(&releases.join("checksums.txt"));
    listed.lines().filter_map(|line| line.split(' ').next()).map(|commit| releases.join(commit)).collect()
}

/// Fails unless `included` has the checks of all releases for a library. They are in two files: that of the newest
/// release, and one in `earlier` with the checks that only earlier releases have.
#[track_caller]
pub(crate) fn assert_each_check_is_included(releases: &Path, included: &[&str], library: &str) {
    let name = format!("{library}.rs");
    let mut files: Vec<PathBuf> = release_folders(releases).iter().map(|it| it.join("rust").join(&name)).collect();
    files.retain(|file| file.exists());
    let newest = files.pop().expect("a release has this library");
    let earlier = releases.join("earlier").join(&name);
    let others: Vec<String> = files.iter().map(|file| read(file)).collect();
    let expected = checks_beyond(&read(&newest), &others);
    if std::env::var_os(UPDATE).is_some() {
        fs::write(&earlier, &expected).expect("it can be written");
    }
    assert!(read(&earlier) == expected, "{earlier:?} is outdated; run this test with {UPDATE}=1 to write it");
    for file in [newest, earlier] {
        assert!(is_included(releases, included, &file), "add {file:?} to `include_releases!` in this test");
    }
}

/// Fails unless `included` has each program of each release. Of equal programs it must have only the first.
#[allow(dead_code, reason = "only the library has programs")]
#[track_caller]
pub(crate) fn assert_each_program_is_included(releases: &Path, included: &[&str]) {
    let mut seen = BTreeSet::new();
    for folder in release_folders(releases) {
        for entry in fs::read_dir(folder.join("rust/programs")).expect("each release has programs") {
            let file = entry.expect("it can be read").path();
            let is_new = seen.insert(read(&file));
            let remedy = if is_new { "add it to" } else { "an earlier release has the same, so remove it from" };
            assert!(is_included(releases, included, &file) == is_new, "{file:?}: {remedy} `include_releases!`");
        }
    }
}

fn is_included(releases: &Path, included: &[&str], file: &Path) -> bool {
    let ending = file.strip_prefix(releases).expect("it is below");
    included.iter().any(|path| Path::new(path).ends_with(ending))
}

/// One line of what `rust_api.py` writes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum FrozenCheck {
    Use(String),
    /// The signature is that of the function around it. A check that is all in a `where` clause has no text.
    Statement {
        signature: String,
        text: String,
    },
}

/// A module with the checks of `others` that `newest` does not have.
fn checks_beyond(newest: &str, others: &[String]) -> String {
    let mut seen: BTreeSet<FrozenCheck> = checks_in(newest).into_iter().collect();
    let mut module =
        "// Written by tests/releases/frozen_rust.rs. Do not edit.\nuse crate::type_checks::*;\n".to_owned();
    for (number, check) in
        others.iter().flat_map(|file| checks_in(file)).filter(|it| seen.insert(it.clone())).enumerate()
    {
        module += &match check {
            FrozenCheck::Use(line) => format!("{line}\n"),
            FrozenCheck::Statement { signature, text } => {
                let keyword = if text.contains(".await") { "async fn" } else { "fn" };
                format!("{keyword} c{number}{signature} {{ {text} }}\n")
            }
        };
    }
    module
}

fn checks_in(file: &str) -> Vec<FrozenCheck> {
    let mut checks = Vec::new();
    let mut signature = String::new();
    for line in file.lines().filter(|line| !line.starts_with("//") && *line != "}") {
        if line.starts_with("use ") {
            checks.push(FrozenCheck::Use(line.to_owned()));
            continue;
        }
        let mut text = line;
        if let Some(function) = line.trim_start_matches("async ").strip_prefix("fn c") {
            let (head, rest) = function.split_once(" {").expect("a function has a body");
            signature = head.trim_start_matches(|c: char| c.is_ascii_digit()).to_owned();
            // The statements of a longer function follow in the next lines.
            let Some(body) = rest.strip_suffix('}') else { continue };
            text = body.trim();
        }
        checks.push(FrozenCheck::Statement { signature: signature.clone(), text: text.to_owned() });
    }
    checks
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read {path:?}: {error}"))
}

#[test]
fn only_the_checks_that_the_newest_release_lacks_are_kept_and_each_once() {
    let newest = "use a::A as _;\nfn c0() {\nkept();\nnew();\n}\nfn c1() where A: Send {}\n";
    let first = "use a::A as _;\nuse a::Old as _;\nasync fn c7() {\nkept();\nold().await;\n}\n";
    let second = "async fn c2() { old().await; }\nfn c3<T>() { kept(); }\nfn c4() where A: Sync {}\n";
    let module = checks_beyond(newest, &[first, second].map(str::to_owned));
    let expected =
        ["use a::Old as _;", "async fn c1() { old().await; }", "fn c2<T>() { kept(); }", "fn c3() where A: Sync {  }"];
    assert_eq!(module.lines().skip(2).collect::<Vec<_>>(), expected);
}
