//! A change of a page or of a test does not compile the code around it again.

use std::path::Path;

use crate::support::files::{files, none};

#[allow(dead_code, reason = "only cargo runs its `main`")]
#[path = "../../crates/core/build.rs"]
mod core_build_script;

/// The files that may embed Markdown. Only rustdoc compiles these parts.
const EMBED_PAGES: [&str; 3] =
    ["crates/tidings/src/guide.rs", "crates/tidings/src/lib.rs", "crates/tidings/src/select/shard/mod.rs"];

#[test]
fn tests_read_pages_when_they_run() {
    let mut breaches = Vec::new();
    for file in files("", ".rs").iter().filter(|file| !EMBED_PAGES.contains(&file.name.as_str())) {
        let embedding = file.lines().filter(|(_, text)| text.contains("include_str!(\"") && text.contains(".md\")"));
        breaches.extend(embedding.map(|(line, _)| file.breach(line, "use `fs::read_to_string`")));
    }
    none("a change of a page compiles nothing", breaches);
}

/// Otherwise two cores with different behaviour could have the same hash in their recordings.
#[test]
fn the_hash_of_the_core_leaves_out_only_tests() {
    let mut breaches = Vec::new();
    let mut left_out = 0;
    for file in files("crates/core/src", ".rs") {
        for ((_, before), (line, text)) in file.lines().zip(file.lines().skip(1)) {
            let module = text.split_once("mod ").and_then(|(_, rest)| rest.strip_suffix(';'));
            if module.is_some_and(|name| core_build_script::is_only_for_tests(Path::new(name))) {
                left_out += 1;
                if before.trim() != "#[cfg(test)]" {
                    breaches.push(file.breach(line, "give this module `#[cfg(test)]`, or another name"));
                }
            }
        }
    }
    assert!(left_out > 5, "found only {left_out} modules of tests: this test looks in the wrong place");
    none("the hash of the core leaves out only tests", breaches);
}
