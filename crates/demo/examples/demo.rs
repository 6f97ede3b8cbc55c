//! The first command of the README.

use std::io::Write as _;
use std::process::ExitCode;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    if let Some(argument) = std::env::args_os().nth(1) {
        eprintln!("error: this demo takes no arguments, not {argument:?}; `tidings demo --nodes N` runs a larger one");
        return ExitCode::from(2);
    }
    // It is no failure if the reader of standard output has gone.
    let print = async |line| _ = writeln!(std::io::stdout(), "{line}");
    match tidings_demo::run(tidings_demo::NODES, print).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
