//! The command `tidings query`.

use std::ffi::OsString;
use std::time::Duration;

use hyper::Method;
use serde_json::json;
use tidings::MemberTags;

use super::{data_of, path_of, shown};
use crate::commands::Common;
use crate::commands::target::{self, TargetNames};
use crate::exit::{CliFailure, Exit};
use crate::output::Output;
use crate::output::table::{YELLOW, printable};
use crate::spec::parse_span;
use crate::spec::tags::merged;
use tidings_agent_runtime::v2::{QueryAnswerJson, QueryEventJson, QueryRequestJson, millis};

/// The most members that an error names.
const NAMED_MAX: usize = 10;

const EXAMPLES: &str = "\
Examples:
  tidings answer load -- uptime
  tidings query load
  tidings query cache/get user:17 --service cache --within 1s

Exit codes: 6 if a member is unreachable or has not answered in time; otherwise 1 if a handler has failed or has \
refused, and 3 if no member has a handler. With --service, --tag or --member, each member must have one.";

/// Ask members, and print each answer as it comes.
///
/// Without a condition, all members are asked. The command ends when each has a result.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct QueryArgs {
    #[command(flatten)]
    common: Common,

    /// The topic, such as cache/get
    topic: String,

    /// The data; - reads it from standard input
    data: Option<OsString>,

    /// Only members with an instance of this service
    #[arg(long, value_name = "NAME", value_parser = target::name)]
    service: Option<String>,

    /// Only members with this tag; repeatable
    #[arg(long, value_name = "KEY=VALUE", value_parser = target::tags)]
    tag: Vec<MemberTags>,

    /// Only the member of this name; repeatable or comma-separated
    #[arg(long, value_name = "NAME", value_parser = target::names)]
    member: Vec<TargetNames>,

    /// How long the members are waited for, up to 1m
    #[arg(long, value_name = "TIME", value_parser = parse_span, default_value = "5s")]
    within: Duration,
}

pub(in crate::commands) async fn run(args: QueryArgs, output: &Output) -> Result<(), CliFailure> {
    let path = format!("{}?stream=true", path_of("queries", "topic", &args.topic)?);
    let members: Vec<_> = args.member.into_iter().flat_map(|names| names.0).collect();
    let request = QueryRequestJson {
        content: args.data.as_deref().map(data_of).transpose()?.unwrap_or_default(),
        service: args.service,
        tags: merged(&args.tag)?.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        members: (!members.is_empty()).then_some(members),
        timeout_ms: Some(millis(args.within)),
    };
    let has_target = request.service.is_some() || !request.tags.is_empty() || request.members.is_some();
    let (api, screen) = args.common.open(output)?;
    let mut events = api.events_of(Method::POST, &path, Some(&json!(request))).await?;
    let mut answers = Vec::new();
    loop {
        let event = events.next().await?;
        let QueryEventJson::Answer(answer) = api.typed(&event)? else {
            return outcome(&answers, &args.topic, has_target);
        };
        if !screen.line(if screen.is_table() { answer_line(&answer) } else { event.to_string() }).await {
            return Ok(());
        }
        answers.push(answer);
    }
}

fn answer_line(answer: &QueryAnswerJson) -> String {
    let member = printable(&answer.author.member);
    match &answer.error {
        None => format!("{member}: {}", shown(&answer.content)),
        Some(error) => format!("{member} {YELLOW}({})\x1b[0m", printable(error)),
    }
}

/// A query to all members usually meets some without a handler, so those are a failure only among a target.
fn outcome(answers: &[QueryAnswerJson], topic: &str, has_target: bool) -> Result<(), CliFailure> {
    let with_result = |results: &[&str]| {
        let chosen = answers.iter().filter(|answer| results.contains(&answer.result.as_str()));
        let mut names: Vec<_> = chosen.map(|answer| printable(&answer.author.member)).collect();
        names.sort();
        let further = names.split_off(names.len().min(NAMED_MAX)).len();
        names.extend((further > 0).then(|| format!("and {further} more")));
        (!names.is_empty()).then(|| names.join(", "))
    };
    if let Some(names) = with_result(&["timed_out", "unreachable"]) {
        return Err(CliFailure::new(
            Exit::Timeout,
            format!("no answer from {names}; see tidings members, or raise --within"),
        ));
    }
    if let Some(names) = with_result(&["failed", "busy", "forbidden"]) {
        return Err(CliFailure::new(Exit::Failed, format!("the query has failed at {names}")));
    }
    if let Some(names) = with_result(&["no_handler"]).filter(|_| has_target) {
        let text = format!("there is no handler for {topic:?} at {names}; tidings answer starts one");
        return Err(CliFailure::new(Exit::NotFound, text));
    }
    let no_handler = || format!("no member that was asked has a handler for {topic:?}; tidings answer starts one");
    with_result(&["answered"]).map(drop).ok_or_else(|| CliFailure::new(Exit::NotFound, no_handler()))
}
