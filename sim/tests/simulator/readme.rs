//! Runs the first commands in the simulator's README exactly as the README prints them.

use std::path::Path;
use std::process::Command;

#[test]
fn every_command_of_getting_started_succeeds() {
    let readme = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/README.md")).expect("it is there");
    let (_, rest) = readme.split_once("\n## Getting started\n").expect("there is this section");
    let section = rest.split("\n## ").next().expect("a text has a first part");
    // In the README, a comment follows each command.
    let commands = section.lines().filter_map(|line| line.strip_prefix("tidings-sim ")?.split('#').next());
    let lines: Vec<&str> = commands.collect();
    assert!(lines.len() >= 4, "they are not where this test looks: {lines:?}");
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR"));
    for line in lines {
        let mut command = Command::new(env!("CARGO_BIN_EXE_tidings-sim"));
        let output = command.args(line.split_whitespace()).current_dir(dir).output().expect("it can be run");
        let told = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && told.is_empty(), "tidings-sim {line}: {told}");
    }
}
