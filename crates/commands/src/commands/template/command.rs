//! Runs the command of a template within a time limit. If the command fails, the error contains its output.

use std::time::Duration;

use tidings::internal::command::{self, CommandOutput, LeftoverProcesses};

/// The maximum number of bytes of a failed command's output in the error. The end of the output is used.
const ERROR_OUTPUT_BYTES_MAX: usize = 1_024;

/// Splits a command into its program and its arguments, as a shell would.
pub(super) fn split(line: &str) -> Result<Vec<String>, &'static str> {
    match shell_words::split(line) {
        Ok(words) if !words.is_empty() => Ok(words),
        Ok(_) => Err("there is no command after the colon"),
        Err(_) => Err("a quote in the command is not closed"),
    }
}

/// Runs a command and waits until it ends. The error says why it failed, followed by the output of the command.
pub(super) async fn run(words: &[String], within: Duration) -> Result<(), String> {
    let (program, arguments) = words.split_first().ok_or("there is no command")?;
    let mut printed = CommandOutput::last(ERROR_OUTPUT_BYTES_MAX);
    let running = command::run(program, arguments, LeftoverProcesses::Keep, &mut printed);
    let why = match tokio::time::timeout(within, running).await {
        Err(_) => format!("it took more than {within:?}, and was killed"),
        Ok(Err(error)) => error.to_string(),
        Ok(Ok(status)) if status.success() => return Ok(()),
        Ok(Ok(status)) => status.to_string(),
    };
    let said = printed.text();
    let said: Vec<&str> = said.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if said.is_empty() { Err(why) } else { Err(format!("{why}: {}", said.join(" | "))) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATIENCE: Duration = Duration::from_secs(20);

    async fn sh(script: &str, within: Duration) -> Result<(), String> {
        run(&["sh", "-c", script].map(str::to_owned), within).await
    }

    #[tokio::test]
    async fn a_failure_says_why_in_the_commands_own_words() {
        assert_eq!(sh("echo fine", PATIENCE).await, Ok(()));
        let why = sh("echo one; echo 'no such upstream' >&2; exit 3", PATIENCE).await.unwrap_err();
        assert!(why.contains("exit status: 3") && why.contains("no such upstream"), "{why}");
        assert!(run(&["/no/such/command".to_owned()], PATIENCE).await.is_err());
        let much = sh("yes | head -c 100000; exit 1", PATIENCE).await.unwrap_err();
        assert!(much.len() < 3 * ERROR_OUTPUT_BYTES_MAX, "only the end is kept");
    }

    #[tokio::test]
    async fn one_that_takes_too_long_is_killed_with_what_it_started() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let pipe = dir.path().join("pipe");
        let path = pipe.to_string_lossy().into_owned();
        assert_eq!(run(&["mkfifo".to_owned(), path.clone()], PATIENCE).await, Ok(()));
        // Both processes have the pipe open for writing. The reader sees its end only after both have ended.
        let reader = tokio::task::spawn_blocking(move || std::fs::read(pipe));
        let began = tokio::time::Instant::now();
        let script = format!("exec 9>'{path}'; sleep 60 & sleep 60");
        let why = sh(&script, Duration::from_millis(500)).await.unwrap_err();
        assert!(why.contains("took more than"), "{why}");
        let read = tokio::time::timeout(PATIENCE, reader).await.expect("none of them is left");
        assert!(read.expect("it reads").is_ok() && began.elapsed() < PATIENCE);
    }
}
