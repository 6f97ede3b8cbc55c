//! What several benchmarks need.

pub mod filled;
pub mod large_catalogue;

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::LazyLock;

/// The program `tidings`: the one that the variable `TIDINGS` names, or else this checkout's, built as it is installed.
pub static AGENT: LazyLock<PathBuf> =
    LazyLock::new(|| std::env::var_os("TIDINGS").map_or_else(build_agent, PathBuf::from));

fn build_agent() -> PathBuf {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--locked", "--release", "-p", "tidings-agent", "--message-format=json-render-diagnostics"]);
    let output = cargo.current_dir(env!("CARGO_MANIFEST_DIR")).stderr(Stdio::inherit()).output().expect("cargo runs");
    assert!(output.status.success(), "the agent cannot be built; TIDINGS can name one that is built already");
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<serde_json::Value>();
    let program = messages.flatten().find_map(|message| message["executable"].as_str().map(PathBuf::from));
    program.expect("cargo names the program that it has built")
}
