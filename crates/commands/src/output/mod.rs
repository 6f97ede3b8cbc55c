//! Standard output, written by its own thread.
//!
//! A slow reader blocks only that thread. The member still gossips, and the process still reacts to signals.

pub mod call_changes;
pub mod calls;
pub mod changed_fields;
pub mod changes;
pub mod faults;
pub mod jsonl;
pub mod notices;
pub mod printer;
pub mod reloaded;
pub mod table;
pub mod view;

use std::io::{ErrorKind, Write};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use crate::exit::{CliFailure, Exit};
use tidings_agent_runtime::log::LogWriter;

/// The maximum number of texts that wait for a slow reader. When this many texts wait, [`Output::text`] also waits.
const OUTPUT_WAITING_MAX: usize = 1_024;

/// Texts that wait are joined into one write, until it has this size.
const WRITTEN_TOGETHER_BYTES: usize = 16 * 1_024;

/// Longest time to wait at the end until a slow reader has read everything.
const FINISH_WAIT_MAX: Duration = Duration::from_secs(2);

/// The reader of standard output has gone, or writing failed. This is no error, but the program should end.
#[derive(Clone, Copy, Debug)]
pub struct Closed;

/// Writes a text to standard error. If nothing reads it, the text is lost, which is no reason to fail.
pub fn print_to_stderr(text: &str) {
    let _ = LogWriter.write_all(text.as_bytes());
}

/// Writes a text to standard output, and blocks until it is written.
///
/// # Errors
/// As for [`Output::finish`].
pub fn print(text: &str) -> Result<(), CliFailure> {
    unless_reader_has_gone(std::io::stdout().write_all(text.as_bytes()))
}

fn unless_reader_has_gone(written: std::io::Result<()>) -> Result<(), CliFailure> {
    match written {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(CliFailure::new(Exit::Failed, format!("standard output: {error}")))
        }
        _ => Ok(()),
    }
}

/// Writes to standard output.
#[derive(Debug)]
pub struct Output {
    texts: mpsc::Sender<String>,
    end: oneshot::Receiver<std::io::Result<()>>,
}

impl Output {
    pub fn start() -> std::io::Result<Self> {
        // Standard output is not locked between texts, because `tidings top` writes to it directly.
        Self::to(std::io::stdout())
    }

    /// Writes to `sink` in place of standard output.
    pub fn to(mut sink: impl Write + Send + 'static) -> std::io::Result<Self> {
        let (texts, mut waiting) = mpsc::channel::<String>(OUTPUT_WAITING_MAX);
        let (tell_end, end) = oneshot::channel();
        std::thread::Builder::new().spawn(move || {
            let mut result = Ok(());
            while result.is_ok() {
                let Some(mut text) = waiting.blocking_recv() else { break };
                while text.len() < WRITTEN_TOGETHER_BYTES
                    && let Ok(next) = waiting.try_recv()
                {
                    text.push_str(&next);
                }
                result = sink.write_all(text.as_bytes()).and_then(|()| sink.flush());
            }
            // The result must be sent before `waiting` is dropped: that is how other tasks notice that the output is
            // closed.
            let _ = tell_end.send(result);
            drop(waiting);
        })?;
        Ok(Self { texts, end })
    }

    /// Writes a line. `line` must not contain a line break.
    pub async fn line(&self, mut line: String) -> Result<(), Closed> {
        line.push('\n');
        self.text(line).await
    }

    /// Writes a text without changes.
    pub async fn text(&self, text: String) -> Result<(), Closed> {
        self.texts.send(text).await.map_err(|_| Closed)
    }

    /// Waits until the reader of standard output has gone.
    pub async fn closed(&self) {
        self.texts.closed().await;
    }

    /// Waits until everything is written, for a limited time.
    ///
    /// # Errors
    /// Writing failed. It is no error if the reader has gone.
    pub async fn finish(self) -> Result<(), CliFailure> {
        drop(self.texts);
        match tokio::time::timeout(FINISH_WAIT_MAX, self.end).await {
            Ok(Ok(written)) => unless_reader_has_gone(written),
            _ => Ok(()),
        }
    }
}

/// A time in seconds since 1970, in the form of RFC 3339.
pub fn utc_time(unix_s: u64) -> String {
    let time = i64::try_from(unix_s).ok().and_then(|seconds| jiff::Timestamp::from_second(seconds).ok());
    time.unwrap_or(jiff::Timestamp::MAX).to_string()
}
