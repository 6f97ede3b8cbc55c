//! The commands `tidings publish` and `tidings subscribe`.

use std::ffi::OsString;
use std::time::Duration;

use hyper::Method;
use serde_json::json;

use super::{data_of, path_of, shown};
use crate::commands::Common;
use crate::commands::reconnect::{ReconnectArgs, ResumingEvents};
use crate::exit::CliFailure;
use crate::output::table::{YELLOW, printable};
use crate::output::{Output, jsonl};
use tidings_agent_runtime::v2::DeliveryJson;

const EXAMPLES: &str = "\
Examples:
  tidings subscribe cache/invalidate
  tidings publish cache/invalidate user:17";

/// Publish a message to all subscribers of a topic.
///
/// The agent's member is the sender. Topic and data have at most 1,024 bytes together.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct PublishArgs {
    #[command(flatten)]
    common: Common,

    /// The topic, such as cache/invalidate
    topic: String,

    /// The data; - reads it from standard input
    data: OsString,
}

/// Print the messages of a topic from now on.
///
/// Each sender's messages come once and in order. Where some may be missing, a line says so.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct SubscribeArgs {
    #[command(flatten)]
    common: Common,

    /// The topic, such as cache/invalidate
    topic: String,

    #[command(flatten)]
    reconnect: ReconnectArgs,
}

pub(in crate::commands) async fn publish(args: PublishArgs, output: &Output) -> Result<(), CliFailure> {
    let (path, body) = (path_of("messages", "topic", &args.topic)?, json!(data_of(&args.data)?));
    let (api, screen) = args.common.open(output)?;
    screen.done(&api.send(Method::POST, &path, Some(&body), Duration::ZERO).await?).await
}

pub(in crate::commands) async fn subscribe(args: SubscribeArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let mut events =
        ResumingEvents::open(&api, Method::GET, path_of("messages", "topic", &args.topic)?, args.reconnect).await?;
    tracing::info!("subscribed to {:?}", args.topic);
    loop {
        let event = tokio::select! {
            event = events.next() => event?.unwrap_or_else(|| json!(DeliveryJson::after_reconnect(false))),
            () = screen.output.closed() => return Ok(()),
        };
        let line = if screen.is_table() { delivery_line(&api.typed(&event)?) } else { event.to_string() };
        if !screen.line(line).await {
            return Ok(());
        }
    }
}

fn delivery_line(delivery: &DeliveryJson) -> String {
    match delivery {
        DeliveryJson::Message { content, author, .. } => {
            format!("{} {}: {}", jsonl::now(), printable(&author.member), shown(content))
        }
        DeliveryJson::Missed { text, .. } => format!("{} {YELLOW}({})\x1b[0m", jsonl::now(), printable(text)),
    }
}
