//! The command `tidings tags`.

use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};
use tidings::MemberTags;

use super::super::exit::CliFailure;
use super::super::output::Output;
use super::Common;
use super::show::{Column, Sheet, bold, column, plain};
use crate::cli::settings::tags::merged;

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
pub(in crate::cli) struct TagsArgs {
    #[command(flatten)]
    common: Common,

    /// Tags to add or replace
    #[arg(value_name = "KEY=VALUE")]
    set: Vec<MemberTags>,

    /// The key of a tag to remove; repeatable or comma-separated
    #[arg(long, value_name = "KEY", value_delimiter = ',')]
    remove: Vec<String>,
}

const TAGS: &[Column] = &[column("KEY", |row| bold(row, "/key")), column("VALUE", |row| plain(row, "/value"))];

pub(super) async fn run(args: TagsArgs, output: &Output) -> Result<(), CliFailure> {
    let set = merged(&args.set)?;
    let (api, screen) = args.common.open(output)?;
    let whole = if set.is_empty() && args.remove.is_empty() {
        api.get("/v2/tags").await?
    } else {
        let body = json!({ "set": set, "remove": args.remove });
        api.send(Method::POST, "/v2/tags", Some(&body), Duration::ZERO).await?
    };
    let tags = whole["tags"].as_object().into_iter().flatten();
    let rows: Vec<Value> = tags.map(|(key, value)| json!({ "key": key, "value": value })).collect();
    let nothing = "no tags; tidings tags KEY=VALUE sets one";
    screen
        .show(&Sheet { whole: &whole, rows: rows.iter().collect(), columns: TAGS, nothing, notice: None })
        .await
        .map(drop)
}
