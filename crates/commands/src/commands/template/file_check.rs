//! The option `--check`: a command that tests a new file before it replaces the old one.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::command;

/// The argument that stands for the new file.
const PLACEHOLDER: &str = "{}";

/// A written file, and the command that tests its new content.
#[derive(Clone, Debug)]
pub(super) struct FileCheck {
    pub(super) out: PathBuf,
    command: Vec<String>,
}

impl std::str::FromStr for FileCheck {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (out, line) = text.split_once(':').filter(|(out, _)| !out.is_empty()).ok_or("must be OUT:COMMAND")?;
        let command = command::split(line)?;
        if !command.iter().any(|word| word == PLACEHOLDER) {
            return Err(format!("the command needs the argument {PLACEHOLDER}, which stands for the new file"));
        }
        Ok(Self { out: out.into(), command })
    }
}

impl FileCheck {
    /// Tests the file `new`. The error has the output of the command.
    pub(super) async fn run(&self, new: &Path, within: Duration) -> Result<(), String> {
        let new = new.to_string_lossy();
        let filled = |word: &String| if word == PLACEHOLDER { new.to_string() } else { word.clone() };
        command::run(&self.command.iter().map(filled).collect::<Vec<_>>(), within).await.map_err(|why| {
            // The temporary name means nothing to a reader, and would make each error look new.
            let why = why.replace(&*new, PLACEHOLDER);
            format!("the new {} fails its check {}: {why}", self.out.display(), shell_words::join(&self.command))
        })
    }
}
