//! `tidings debug` writes everything that the agent knows to a file.

use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::PathBuf;

use jiff::Timestamp;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use tidings_core::membership::MemberState;

use super::Common;
use super::doctor::run_checks;
use super::http::percent_encoded;
use crate::exit::{CliFailure, Exit};
use crate::output::{Output, jsonl};
use tidings_agent_runtime::v2::{AgentJson, MembersJson};

/// The maximum number of members whose history is in the file of `tidings debug`.
const HISTORIES_MAX: usize = 50;

/// Write all that the agent knows to a file, for a bug report.
///
/// The file is JSON, and only you can read it. It contains names and addresses, but no secrets.
#[derive(Debug, clap::Args)]
pub struct DebugArgs {
    #[command(flatten)]
    common: Common,

    /// The file to create; it must not exist yet [default: tidings-debug-MEMBER-TIME.json]
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

pub(super) async fn debug(args: DebugArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    // Each answer is kept as it was sent, because a large one would take ten times its size as a `Value`.
    let mut bundle = BTreeMap::new();
    bundle.insert("written", as_text(jsonl::now()));
    bundle.insert("by", as_text(concat!("tidings ", env!("CARGO_PKG_VERSION"))));
    bundle.insert("doctor", as_text(run_checks(&api).await?.into_findings()));
    let parts = [
        "agent",
        "config",
        "stats",
        "members",
        "services?namespace=*",
        "instances?namespace=*",
        "sources",
        "registrations",
        "withheld",
        "checks",
        "rtt",
        "agreement",
        "keys",
    ];
    for part in parts {
        // If a request fails, the file contains the error instead of the answer. The other answers are still useful.
        let got = api.read(&format!("/v2/{part}")).await;
        let part = part.split('?').next().unwrap_or(part);
        bundle.insert(part, got.unwrap_or_else(|failure| as_text(json!({ "failed": failure.to_string() }))));
    }
    let members =
        api.json::<MembersJson>(bundle["members"].get().as_bytes()).map(|all| all.members).unwrap_or_default();
    let doubtful = members.into_iter().filter(|member| member.state != MemberState::Reachable);
    let ids = doubtful.map(|member| member.member_id).take(HISTORIES_MAX);
    let mut histories = Vec::new();
    for id in ids {
        let history = api.get(&format!("/v2/members/{}/explain", percent_encoded(&id))).await;
        histories.push(history.unwrap_or_else(|failure| json!({ "member_id": id, "failed": failure.to_string() })));
    }
    bundle.insert("histories", as_text(histories));
    // If its member has stopped, an agent does not tell the name of the member. The file is then named after the
    // address of the agent.
    let name = match api.json::<AgentJson>(bundle["agent"].get().as_bytes()) {
        Ok(agent) => agent.member.member.to_string(),
        Err(_) => api.address().to_string().rsplit('/').next().unwrap_or_default().to_owned(),
    };
    let member: String =
        name.chars().map(|c| if c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.') { c } else { '_' }).collect();
    let path = args.file.unwrap_or_else(|| {
        let now = Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
        PathBuf::from(format!("tidings-debug-{member}-{now}.json"))
    });
    let failed = |error| CliFailure::new(Exit::Failed, format!("{}: {error}", path.display()));
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.write(true).create_new(true).open(&path).map_err(failed)?;
    let text = serde_json::to_string_pretty(&bundle).expect("its keys are text") + "\n";
    file.write_all(text.as_bytes()).and_then(|()| file.sync_all()).map_err(failed)?;
    let done = format!("wrote {} ({} KiB)", path.display(), text.len() / 1_024);
    screen.result(&done, &json!({ "done": done, "file": path })).await
}

fn as_text(value: impl Into<Value>) -> Box<RawValue> {
    to_raw_value(&value.into()).expect("a value is JSON")
}
