//! `tidings settings` shows the settings of a running member. `tidings doctor` compares those of all members.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use super::super::exit::CliFailure;
use super::super::output::Output;
use super::Common;
use super::http::{AgentClient, member_query};
use super::show::{Column, Sheet, bold, column, plain, rows, text};

/// How many members are asked at a time.
const ASKED_AT_ONCE: usize = 8;

/// How long all members together are asked.
const ASK_ALL_WITHIN: Duration = Duration::from_secs(10);

const SETTINGS: &[Column] = &[
    column("SETTING", |row| plain(row, "/key")),
    column("VALUE", |row| bold(row, "/value")),
    column("FROM", |row| plain(row, "/origin")),
];

/// The protocol settings of a member, by name.
pub(super) type ProtocolValues = BTreeMap<String, String>;

/// Show the settings with which the agent or another member runs, without secrets.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct SettingsArgs {
    #[command(flatten)]
    common: Common,

    /// The name or id of the member [default: the agent]
    #[arg(long, value_name = "MEMBER")]
    member: Option<String>,
}

pub(super) async fn run(args: SettingsArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let whole = api.get(&format!("/v2/config{}", member_query(args.member.as_deref()))).await?;
    let protocol = protocol_of(&whole).into_iter().flatten();
    let protocol: Vec<_> = protocol.map(|(key, value)| json!({ "key": key, "value": value })).collect();
    let set = rows(&whole, "/settings").into_iter().filter(|row| !row["value"].is_null());
    let rows = set.chain(&protocol).collect();
    screen.show(&Sheet { whole: &whole, rows, columns: SETTINGS, nothing: "", notice: None }).await.map(drop)
}

/// The protocol settings of each reachable member, by its name; `None` for a member that has not told them.
pub(super) async fn protocol_of_all(api: &AgentClient, members: &Value) -> BTreeMap<String, Option<ProtocolValues>> {
    let deadline = Instant::now() + ASK_ALL_WITHIN;
    let reachable = rows(members, "/members").into_iter().filter(|member| member["state"] == "reachable");
    let mut asks = JoinSet::new();
    let mut told = BTreeMap::new();
    for member in reachable {
        if asks.len() == ASKED_AT_ONCE {
            told.extend(asks.join_next().await.and_then(Result::ok));
        }
        let name = text(member, "/member");
        if Instant::now() >= deadline {
            told.insert(name, None);
            continue;
        }
        let api = api.clone();
        let path = format!("/v2/config{}", member_query(Some(&text(member, "/member_id"))));
        asks.spawn(async move {
            let config = timeout_at(deadline, api.get(&path)).await.ok().and_then(Result::ok);
            (name, config.as_ref().and_then(protocol_of))
        });
    }
    told.extend(asks.join_all().await);
    told
}

fn protocol_of(config: &Value) -> Option<ProtocolValues> {
    serde_json::from_value(config["protocol"].clone()).ok()
}
