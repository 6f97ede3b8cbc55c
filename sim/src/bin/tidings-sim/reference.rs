//! Generates the manual's page on the simulator's commands, and checks that it is current.

#[path = "../../../../tests/support/command_reference.rs"]
mod commands;
#[path = "../../../../tests/support/page.rs"]
mod page;

use std::path::Path;

use clap::CommandFactory as _;

const INTRODUCTION: &str = "\
# Commands of the simulator

This page has every command of `tidings-sim` with its options, as their help describes them.
[The simulator's page](../../sim/README.md) shows how to use them. For example:

```sh
tidings-sim run half-split --nodes 20
```

<!-- Generated: UPDATE_DOCS=1 cargo test-sim reference -->
";

#[test]
fn the_reference_has_every_command() {
    let mut program = super::SimCli::command();
    program.build();
    let text = format!("{INTRODUCTION}{}{}", commands::overview(&program), commands::sections(&program, &[]));
    page::keep(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/simulator-commands.md"), &text);
}
