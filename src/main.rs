//! The `tidings` command. It holds what changes without a change of the code, so that little is compiled again then.

use std::process::ExitCode;

fn main() -> ExitCode {
    tidings_cli::main(env!("TIDINGS_BUILT_FROM"))
}
