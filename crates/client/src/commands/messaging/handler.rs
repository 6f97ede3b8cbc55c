//! The command `tidings answer`: it runs a command for each query. The agent itself runs nothing.

use std::process::Stdio;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use hyper::Method;
use serde_json::{Value, json};
use tidings::host::command;
use tidings::host::signals::Signals;
use tidings::messaging::limits::ANSWER_BYTES_MAX;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::Semaphore;

use super::path_of;
use crate::commands::http::{AgentClient, ApiArgs, percent_encoded};
use crate::exit::{CliFailure, Exit};
use crate::output::table::printable;
use crate::v2::{AnswerRequestJson, DataJson, HandledQueryJson};

/// The most commands that run at a time. Further queries wait.
const COMMANDS_AT_ONCE: usize = 16;

/// The most bytes of a failed command's standard error that its asker gets.
const ERROR_BYTES_MAX: usize = 400;

const EXAMPLES: &str = "\
Examples:
  tidings answer load -- uptime
  tidings answer greet -- sh -c 'echo \"$(cat) from $TIDINGS_QUERY_MEMBER\"'";

/// Answer the queries of a topic with a command.
///
/// The command runs here, once for each query, without a shell. It gets the data on standard input, and the asker in
/// TIDINGS_QUERY_MEMBER and TIDINGS_QUERY_IDENTITY. Its standard output is the answer, up to 16 KiB. If it ends with
/// another code than 0, the asker gets the beginning of its standard error. It is killed at the query's deadline.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct AnswerArgs {
    #[command(flatten)]
    api: ApiArgs,

    /// The topic, such as cache/get
    topic: String,

    /// The command and its arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<String>,
}

pub(in crate::commands) async fn run(args: AnswerArgs) -> Result<(), CliFailure> {
    let api = AgentClient::of(&args.api)?;
    let signals = Signals::install();
    let mut signals =
        signals.map_err(|error| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {error}")))?;
    let mut queries = api.events_of(Method::POST, &path_of("handlers", "topic", &args.topic)?, None).await?;
    tracing::info!("answering the queries of {:?}", args.topic);
    let (places, mut running) = (Semaphore::new(COMMANDS_AT_ONCE), FuturesUnordered::new());
    loop {
        let mut next = std::pin::pin!(queries.next());
        let query = loop {
            tokio::select! {
                query = &mut next => break api.typed(&query?)?,
                Some(()) = running.next() => {}
                // The commands that still run are killed when they are dropped.
                _ = signals.next() => return Ok(()),
            }
        };
        running.push(handle(&api, &args.command, &places, query));
    }
}

async fn handle(api: &AgentClient, words: &[String], places: &Semaphore, query: HandledQueryJson) {
    let asker = printable(&query.author.member);
    let answered = async {
        let _place = places.acquire().await;
        run_command(words, &query).await
    };
    let answer = match tokio::time::timeout(Duration::from_millis(query.timeout_ms), answered).await {
        Ok(Ok(output)) => AnswerRequestJson { content: DataJson::of(&output), error: None },
        Ok(Err(error)) => {
            tracing::warn!("the command has failed for a query of {asker}: {}", printable(&error));
            AnswerRequestJson { error: Some(error), ..AnswerRequestJson::default() }
        }
        Err(_) => return tracing::warn!("a query of {asker} has reached its deadline, and its command was stopped"),
    };
    let path = format!("/v2/answers/{}", percent_encoded(&query.id));
    if let Err(failure) = api.send::<Value>(Method::POST, &path, Some(&json!(answer)), Duration::ZERO).await {
        tracing::warn!("the answer for {asker} was not sent: {failure}");
    }
}

/// Returns what the command has printed, or why it has failed.
async fn run_command(words: &[String], query: &HandledQueryJson) -> Result<Vec<u8>, String> {
    let (program, arguments) = words.split_first().ok_or("there is no command")?;
    let mut prepared = command::prepared(program, arguments);
    prepared.stdin(Stdio::piped()).env("TIDINGS_QUERY_MEMBER", &*query.author.member);
    prepared.env("TIDINGS_QUERY_IDENTITY", query.author.identity.as_deref().unwrap_or_default());
    let (mut child, _group) =
        command::start(prepared).map_err(|error| format!("{program:?} cannot be run: {error}"))?;
    let (mut stdin, data) = (child.stdin.take(), query.content.bytes()?);
    if let Some(mut stdin) = stdin.take() {
        // The data fits the pipe. Writing fails if the command does not want it, which is no error.
        let _ = stdin.write_all(&data).await;
    }
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    let whole_output = async {
        let output = beginning_of(stdout, ANSWER_BYTES_MAX + 1).await.0;
        let too_large =
            || format!("{program:?} has printed more than {ANSWER_BYTES_MAX} bytes, the limit of an answer");
        if output.len() <= ANSWER_BYTES_MAX { Ok(output) } else { Err(too_large()) }
    };
    let first_errors = async {
        let (errors, rest) = beginning_of(stderr, ERROR_BYTES_MAX).await;
        if let Some(mut rest) = rest {
            let _ = tokio::io::copy(&mut rest, &mut tokio::io::sink()).await;
        }
        Ok(errors)
    };
    let (output, errors) = tokio::try_join!(whole_output, first_errors)?;
    match child.wait().await.map_err(|error| error.to_string())? {
        status if status.success() => Ok(output),
        status => {
            Err(format!("{status}: {}", String::from_utf8_lossy(&errors).trim()).trim_end_matches(": ").to_owned())
        }
    }
}

/// Reads up to `bytes_max` bytes, and returns them with the rest of the pipe.
async fn beginning_of<R: AsyncRead + Unpin>(mut pipe: Option<R>, bytes_max: usize) -> (Vec<u8>, Option<R>) {
    let mut bytes = Vec::new();
    if let Some(pipe) = &mut pipe {
        // A broken pipe ends the output.
        let _ = pipe.take(bytes_max as u64).read_to_end(&mut bytes).await;
    }
    (bytes, pipe)
}
