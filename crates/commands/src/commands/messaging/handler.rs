//! The command `tidings answer`: it runs a command for each query. The agent itself runs nothing.

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::OptionFuture;
use futures_util::stream::FuturesUnordered;
use hyper::Method;
use serde_json::{Value, json};
use tidings::internal::signals::Signals;
use tokio::sync::{Semaphore, watch};

use super::handler_command::HandlerCommand;
use super::path_of;
use crate::commands::http::{AgentClient, ApiArgs, percent_encoded};
use crate::commands::reconnect::{ReconnectArgs, ResumingEvents};
use crate::exit::{CliFailure, Exit};
use crate::output::table::printable;
use tidings_agent_runtime::v2::{AnswerRequestJson, DataJson, HandledQueryJson};

/// The most commands that run at a time. Further queries wait.
const COMMANDS_AT_ONCE: usize = 16;

const EXAMPLES: &str = "\
Examples:
  tidings answer load -- uptime
  tidings answer deploy -- sh -c './deploy >deploy.log 2>&1 & echo started'
  tidings answer greet -- sh -c 'echo \"$(cat) from $TIDINGS_QUERY_MEMBER\"'";

/// Answer the queries of a topic with a command.
///
/// The command runs here, once for each query, without a shell. It gets the data on standard input, and the asker in
/// TIDINGS_QUERY_MEMBER and TIDINGS_QUERY_IDENTITY. Its standard output is the answer, up to 16 KiB. If it ends with
/// another code than 0, the asker gets the beginning of its standard error.
///
/// What a successful command has started in the background goes on. After a failure, and at the query's deadline, all
/// its processes get SIGTERM, and SIGKILL 5 s later.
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

    /// In the command of tidings run: answer at its member, which tidings query --service asks, and not at an agent
    #[arg(long)]
    for_instance: bool,

    #[command(flatten)]
    reconnect: ReconnectArgs,
}

/// What the commands for all queries share.
struct QueryRunner {
    api: AgentClient,
    words: Vec<String>,
    places: Semaphore,
    is_ending: watch::Sender<bool>,
}

pub(in crate::commands) async fn run(args: AnswerArgs) -> Result<(), CliFailure> {
    let api = if args.for_instance { AgentClient::of_instance(&args.api)? } else { AgentClient::of(&args.api)? };
    let signals = Signals::install();
    let mut signals =
        signals.map_err(|error| CliFailure::new(Exit::Failed, format!("signals cannot be caught: {error}")))?;
    let path = path_of("handlers", "topic", &args.topic)?;
    let mut queries = ResumingEvents::open(&api, Method::POST, path, args.reconnect).await?;
    tracing::info!("answering the queries of {:?}", args.topic);
    let places = Semaphore::new(COMMANDS_AT_ONCE);
    let runner = QueryRunner { api, words: args.command, places, is_ending: watch::Sender::new(false) };
    let mut running = FuturesUnordered::new();
    let result = 'queries: loop {
        let mut next = std::pin::pin!(queries.next());
        let event = loop {
            tokio::select! {
                event = &mut next => break event,
                Some(()) = running.next() => {}
                _ = signals.next() => break 'queries Ok(()),
            }
        };
        match event.and_then(|event| event.map(|query| runner.api.typed(&query)).transpose()) {
            Ok(query) => running.extend(query.map(|query| runner.handle(query))),
            Err(failure) => break Err(failure),
        }
    };
    drop(queries);
    runner.is_ending.send_replace(true);
    tokio::select! {
        _ = running.count() => {}
        // The commands that still run are killed when they are dropped.
        _ = signals.next() => {}
    }
    result
}

impl QueryRunner {
    async fn handle(&self, query: HandledQueryJson) {
        let mut is_ending = self.is_ending.subscribe();
        let mut started = None;
        let output = async {
            let place = self.places.acquire().await;
            started.insert((HandlerCommand::start(&self.words, &query)?, place)).0.output().await
        };
        let result = tokio::select! {
            biased;
            _ = is_ending.wait_for(|is_ending| *is_ending) => None,
            () = tokio::time::sleep(Duration::from_millis(query.timeout_ms)) => {
                let asker = printable(&query.author.member);
                tracing::warn!("a query of {asker} has reached its deadline, and its command is stopped");
                None
            }
            result = output => Some(result),
        };
        let end = async {
            if let Some((command, _place)) = started {
                command.end().await;
            }
        };
        tokio::join!(end, OptionFuture::from(result.map(|result| self.answer(&query, result))));
    }

    async fn answer(&self, query: &HandledQueryJson, result: Result<Vec<u8>, String>) {
        let asker = printable(&query.author.member);
        let answer = match result {
            Ok(output) => AnswerRequestJson { content: DataJson::of(&output), error: None },
            Err(error) => {
                tracing::warn!("the command has failed for a query of {asker}: {}", printable(&error));
                AnswerRequestJson { error: Some(error), ..AnswerRequestJson::default() }
            }
        };
        let path = format!("/v2/answers/{}", percent_encoded(&query.id));
        if let Err(failure) = self.api.send::<Value>(Method::POST, &path, Some(&json!(answer)), Duration::ZERO).await {
            tracing::warn!("the answer for {asker} was not sent: {failure}");
        }
    }
}
