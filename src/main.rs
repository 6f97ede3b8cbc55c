//! The `tidings` command. It holds what changes without a change of the code, so that little is compiled again then.

use std::process::ExitCode;

use tidings_agent_cli::Embedded;

fn main() -> ExitCode {
    let embedded = Embedded { commit: env!("TIDINGS_BUILT_FROM"), limits: include_str!("../docs/reference/limits.md") };
    tidings_agent_cli::main(embedded)
}
