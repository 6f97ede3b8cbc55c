//! The command `tidings values`.

use std::time::Duration;

use hyper::Method;
use serde_json::json;

use super::{data_of, path_of, shown};
use crate::commands::answer::Answer;
use crate::commands::show::{Column, Sheet, bold, column, plain, state};
use crate::commands::{Common, read};
use crate::exit::CliFailure;
use crate::output::Output;
use tidings_agent_runtime::v2::{ValueJson, ValuesJson};

const EXAMPLES: &str = "\
Examples:
  tidings values --set load=0.7
  tidings values
  tidings values shards/ --watch
  tidings values --remove load";

/// Show the values of all members, or change one of the agent's.
///
/// The values of an agent end when it stops or restarts.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct ValuesArgs {
    #[command(flatten)]
    common: Common,

    /// Only values whose keys begin with this
    prefix: Option<String>,

    /// Only the values of the member with this name or id
    #[arg(long, value_name = "NAME")]
    member: Option<String>,

    /// Show the values again after each change
    #[arg(long, short)]
    watch: bool,

    /// Set a value of the agent's member; - as DATA reads it from standard input
    #[arg(long, value_name = "KEY=DATA", value_parser = key_and_data)]
    #[arg(conflicts_with_all = ["prefix", "member", "watch", "remove"])]
    set: Option<(String, String)>,

    /// Remove a value of the agent's member
    #[arg(long, value_name = "KEY", conflicts_with_all = ["prefix", "member", "watch"])]
    remove: Option<String>,
}

pub(in crate::commands) async fn run(args: ValuesArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let (method, key, body) = match (args.set, args.remove) {
        (Some((key, data)), _) => (Method::PUT, key, Some(json!(data_of(data.as_ref())?))),
        (_, Some(key)) => (Method::DELETE, key, None),
        (_, None) => {
            let filters = [("prefix", args.prefix), ("member", args.member)];
            let filters: Vec<_> = filters.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
            return read::show(
                (api, screen),
                &read::with_query("/v2/values", &filters),
                args.watch,
                sheet,
                async |_| {},
            )
            .await;
        }
    };
    screen.done(&api.send(method, &path_of("values", "key", &key)?, body.as_ref(), Duration::ZERO).await?).await
}

fn key_and_data(text: &str) -> Result<(String, String), &'static str> {
    let (key, data) = text.split_once('=').ok_or("must be KEY=DATA, such as load=0.7")?;
    Ok((key.to_owned(), data.to_owned()))
}

fn sheet(answer: &Answer<ValuesJson>) -> Sheet<'_, ValueJson> {
    const COLUMNS: &[Column<ValueJson>] = &[
        column("KEY", |value| bold(&value.key)),
        column("MEMBER", |value| plain(&value.author.member)),
        column("STATE", |value| state(value.state)),
        column("DATA", |value| plain(shown(&value.content))),
    ];
    Sheet {
        whole: &answer.json,
        lines: answer.json_list("values"),
        rows: &answer.values,
        columns: COLUMNS,
        nothing: "no values; tidings values --set KEY=DATA sets one",
        notice: read::stale_notice(answer.stale),
    }
}
