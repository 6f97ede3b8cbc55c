//! The first command of the README prints the steps that the README shows.

use std::process::Command;

#[test]
fn the_demo_prints_the_steps_of_the_readme() {
    let output = Command::new(env!("CARGO_BIN_EXE_tidings-demo")).output().expect("it was built for this test");
    assert!(output.status.success(), "{output:?}");
    let printed = String::from_utf8(output.stdout).expect("text");
    let readme = include_str!("../../../README.md");
    let shown = readme.lines().skip_while(|line| !line.starts_with("tidings demo:"));
    // The time of a step stands before two spaces.
    let steps: Vec<_> = shown.take_while(|line| *line != "...").filter_map(|line| line.rsplit("  ").next()).collect();
    assert!(steps.len() > 5, "the README shows only {steps:?}");
    for step in steps {
        assert!(printed.contains(step), "{step:?} is not in\n{printed}");
    }
}
