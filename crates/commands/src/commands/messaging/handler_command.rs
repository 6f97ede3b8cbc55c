//! The command that `tidings answer` runs for one query.

use std::process::Stdio;
use std::time::Duration;

use bytes::Bytes;
use tidings::internal::command::{self, OUTPUT_AFTER_EXIT_MAX, ProcessGroup};
use tidings::messaging::limits::ANSWER_BYTES_MAX;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Child;
use tokio::sync::watch;

use tidings_agent_runtime::v2::HandledQueryJson;

/// The most bytes of a failed command's standard error that its asker gets.
const ERROR_BYTES_MAX: usize = 400;

/// The time between SIGTERM and SIGKILL.
const KILL_AFTER: Duration = Duration::from_secs(5);

/// All its processes are killed when this is dropped.
pub(super) struct HandlerCommand {
    program: String,
    input: Bytes,
    child: Child,
    group: ProcessGroup,
}

impl HandlerCommand {
    pub(super) fn start(words: &[String], query: &HandledQueryJson) -> Result<Self, String> {
        let input = query.content.bytes()?;
        let (program, arguments) = words.split_first().ok_or("there is no command")?;
        let mut prepared = command::prepared(program, arguments);
        prepared.stdin(Stdio::piped()).env("TIDINGS_QUERY_MEMBER", &*query.author.member);
        prepared.env("TIDINGS_QUERY_IDENTITY", query.author.identity.as_deref().unwrap_or_default());
        let (child, group) = command::start(prepared).map_err(|error| format!("{program} cannot be run: {error}"))?;
        Ok(Self { program: program.clone(), input, child, group })
    }

    /// Returns what the command has printed, or why it has failed. Its background processes may keep the pipes open.
    pub(super) async fn output(&mut self) -> Result<Vec<u8>, String> {
        if let Some(mut stdin) = self.child.stdin.take() {
            // The data fits the pipe. Writing fails if the command does not want it, which is no error.
            let _ = stdin.write_all(&self.input).await;
        }
        let mut stdout = PipeBeginning::read(self.child.stdout.take(), ANSWER_BYTES_MAX + 1);
        let stderr = PipeBeginning::read(self.child.stderr.take(), ERROR_BYTES_MAX);
        let too_large =
            format!("{} has printed more than {ANSWER_BYTES_MAX} bytes, the limit of an answer", self.program);
        let status = tokio::select! {
            status = self.child.wait() => status.map_err(|error| error.to_string())?,
            Ok(_) = stdout.0.wait_for(|bytes| bytes.len() > ANSWER_BYTES_MAX) => return Err(too_large),
        };
        if !status.success() {
            let errors = stderr.after_exit().await;
            return Err(format!("{status}: {}", String::from_utf8_lossy(&errors).trim())
                .trim_end_matches(": ")
                .to_owned());
        }
        Some(stdout.after_exit().await).filter(|output| output.len() <= ANSWER_BYTES_MAX).ok_or(too_large)
    }

    /// Leaves the processes of a successful command alone, and stops those of any other.
    pub(super) async fn end(mut self) {
        match self.child.try_wait() {
            Ok(Some(status)) if status.success() => self.group.keep(),
            _ => self.group.terminate(self.child, KILL_AFTER).await,
        }
    }
}

/// The first bytes of a pipe. A task reads and drops the rest, so that no writer blocks or gets SIGPIPE.
struct PipeBeginning(watch::Receiver<Vec<u8>>);

impl PipeBeginning {
    fn read(pipe: Option<impl AsyncRead + Unpin + Send + 'static>, bytes_max: usize) -> Self {
        let (kept, receiver) = watch::channel(Vec::new());
        tokio::spawn(async move {
            let Some(mut pipe) = pipe else { return };
            let mut buffer = vec![0; ANSWER_BYTES_MAX];
            while let Ok(read @ 1..) = pipe.read(&mut buffer).await {
                kept.send_modify(|bytes| bytes.extend_from_slice(&buffer[..read.min(bytes_max - bytes.len())]));
            }
        });
        Self(receiver)
    }

    async fn after_exit(mut self) -> Vec<u8> {
        // The wait ends early with the pipe.
        let _ = tokio::time::timeout(OUTPUT_AFTER_EXIT_MAX, self.0.wait_for(|_| false)).await;
        self.0.borrow().clone()
    }
}
