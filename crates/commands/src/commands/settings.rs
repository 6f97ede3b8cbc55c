//! `tidings settings` shows the settings of a running member. `tidings doctor` compares those of all members.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tidings_core::collect::CollectTree as _;
use tidings_core::membership::MemberState;

use super::Common;
use super::answer::Answer;
use super::every_member::ask_each;
use super::http::{AgentClient, member_query};
use super::show::{Column, Sheet, bold, column, optional, plain};
use crate::exit::CliFailure;
use crate::output::Output;
use tidings_agent_runtime::v2::{ConfigJson, MembersJson, SettingJson};

const SETTINGS: &[Column<SettingJson>] = &[
    column("SETTING", |row| plain(&row.key)),
    column("VALUE", |row| bold(row.value.as_deref().unwrap_or_default())),
    column("FROM", |row| optional(row.origin.as_ref())),
];

/// The protocol settings of a member, by name.
pub(super) type ProtocolValues = BTreeMap<String, String>;

/// Show the settings with which the agent or another member runs, without secrets.
#[derive(Debug, clap::Args)]
pub struct SettingsArgs {
    #[command(flatten)]
    common: Common,

    /// The name or id of the member [default: the agent]
    #[arg(long, value_name = "MEMBER")]
    member: Option<String>,
}

pub(super) async fn run(args: SettingsArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let config: Answer<ConfigJson> = api.read(&format!("/v2/config{}", member_query(args.member.as_deref()))).await?;
    let set = config.settings.iter().cloned().zip(config.json_list("settings").iter().cloned());
    let protocol = config.protocol.iter().flatten().map(|(key, value)| {
        let row = SettingJson { key: key.clone(), value: Some(value.clone()), origin: None };
        (row.clone(), json!(row))
    });
    let (rows, lines): (Vec<_>, Vec<Value>) = set.filter(|(row, _)| row.value.is_some()).chain(protocol).unzip();
    let sheet = Sheet { whole: &config.json, lines: &lines, rows: &rows, columns: SETTINGS, nothing: "", notice: None };
    screen.show(&sheet).await.map(drop)
}

/// The protocol settings of each reachable member, by its name; `None` for a member that has not told them.
pub(super) async fn protocol_of_all(
    api: &AgentClient,
    members: &MembersJson,
) -> BTreeMap<String, Option<ProtocolValues>> {
    let reachable = members.members.iter().filter(|member| member.state == MemberState::Reachable);
    let told = ask_each(api, reachable.collect(), "/v2/config", |config: ConfigJson| config.protocol).await;
    told.into_iter().map(|(member, values)| (member.member.to_string(), values)).collect_tree()
}
