//! The command `tidings tags`.

use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};
use tidings::MemberTags;

use super::Common;
use super::answer::Answer;
use super::show::{Column, Sheet, bold, column, plain};
use crate::exit::CliFailure;
use crate::output::Output;
use crate::spec::tags::merged;
use tidings_agent_runtime::v2::{TagsChangeJson, TagsJson};

const EXAMPLES: &str = "\
Examples:
  tidings tags
  tidings tags role=primary --remove canary
  tidings members --tag role=primary";

/// Show or change the tags of the agent's member.
///
/// Tags that are not named stay as they are. A restart of the agent begins with the tags of its configuration.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct TagsArgs {
    #[command(flatten)]
    common: Common,

    /// Tags to add or replace
    #[arg(value_name = "KEY=VALUE")]
    set: Vec<MemberTags>,

    /// The key of a tag to remove; repeatable or comma-separated
    #[arg(long, value_name = "KEY", value_delimiter = ',')]
    remove: Vec<String>,
}

pub(super) async fn run(args: TagsArgs, output: &Output) -> Result<(), CliFailure> {
    let set = merged(&args.set)?;
    let (api, screen) = args.common.open(output)?;
    let answer: Answer<TagsJson> = if set.is_empty() && args.remove.is_empty() {
        api.read("/v2/tags").await?
    } else {
        let body = json!(TagsChangeJson { set, remove: args.remove });
        api.send(Method::POST, "/v2/tags", Some(&body), Duration::ZERO).await?
    };
    let rows: Vec<_> = answer.tags.iter().collect();
    let lines: Vec<Value> = rows.iter().map(|(key, value)| json!({ "key": key, "value": value })).collect();
    let columns: &[Column<(&str, &str)>] = &[column("KEY", |row| bold(row.0)), column("VALUE", |row| plain(row.1))];
    let nothing = "no tags; tidings tags KEY=VALUE sets one";
    let sheet = Sheet { whole: &answer.json, lines: &lines, rows: &rows, columns, nothing, notice: None };
    screen.show(&sheet).await.map(drop)
}
