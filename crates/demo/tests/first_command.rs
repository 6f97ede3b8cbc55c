//! The first command of the README prints the steps that the README shows.

use std::cell::RefCell;

#[tokio::test]
async fn the_demo_prints_the_steps_of_the_readme() {
    let lines = RefCell::new(Vec::new());
    tidings_demo::run(tidings_demo::NODES, async |line| lines.borrow_mut().push(line)).await.expect("each step works");
    let printed = lines.into_inner().join("\n");
    // With `include_str!`, each change of the README would compile this test again.
    let readme = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../README.md")).expect("it is there");
    let shown = readme.lines().skip_while(|line| !line.starts_with("tidings demo:"));
    // The time of a step stands before two spaces.
    let steps: Vec<_> = shown.take_while(|line| *line != "...").filter_map(|line| line.rsplit("  ").next()).collect();
    assert!(steps.len() > 5, "the README shows only {steps:?}");
    for step in steps {
        assert!(printed.contains(step), "{step:?} is not in\n{printed}");
    }
}
