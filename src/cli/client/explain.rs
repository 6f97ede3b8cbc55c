//! The commands that say why something is in its state, and what has happened.

use tidings_agent::v2::{CauseJson, ExplanationJson, HistoryJson, InstanceExplanationJson, InstancesJson};

use super::super::exit::{CliFailure, Exit};
use super::super::output::Output;
use super::answer::Answer;
use super::http::{AgentClient, percent_encoded};
use super::read::member_result;
use super::show::{age, member_state};
use super::{Common, Screen};
use crate::cli::output::table;

/// Maximum number of instances that are explained for one name.
const EXPLAINED_MAX: usize = 10;

/// Explain why a member or an instance is in its current state.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ExplainArgs {
    #[command(flatten)]
    common: Common,

    /// A member's name or id, an instance's id, or a service, which stands for its instances that get no calls
    name: String,
}

/// Show what has happened to members, instances and services since the agent started.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct HistoryArgs {
    #[command(flatten)]
    common: Common,

    /// Show only events of this service
    service: Option<String>,
}

pub(super) async fn explain(args: ExplainArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let asked = api.read(&format!("/v2/members/{}/explain", percent_encoded(&args.name))).await;
    let is_no_member = asked.as_ref().is_err_and(|failure| failure.exit == Exit::NotFound);
    if is_no_member && explain_instances(&api, &screen, &args.name).await? {
        return Ok(());
    }
    let answer: Answer<ExplanationJson> = member_result(&api, &args.name, asked).await?;
    let member = &answer.member;
    let title = format!("{} at {} is {}", member.member, member.addr, member_state(member));
    show(&screen, title, &answer, &answer.cause).await?;
    // A service may have the name of a member.
    if screen.is_table() {
        explain_instances(&api, &screen, &args.name).await?;
    }
    Ok(())
}

/// Explains the instances with this id, or of this service. Returns whether there are any.
async fn explain_instances(api: &AgentClient, screen: &Screen<'_>, name: &str) -> Result<bool, CliFailure> {
    let InstancesJson { instances: mut found, .. } = api.read("/v2/instances?namespace=*").await?;
    found.retain(|one| one.record.id.as_str() == name || *one.record.service == *name);
    if found.iter().any(|one| !one.healthy) {
        found.retain(|one| !one.healthy);
    }
    for one in found.iter().take(EXPLAINED_MAX) {
        let id = one.record.id.as_str();
        let path = format!("/v2/members/{}/instances/{}/explain", one.member_id, percent_encoded(id));
        let answer: Answer<InstanceExplanationJson> = api.read(&path).await?;
        let calls = if answer.instance.healthy { "calls" } else { "no calls" };
        show(screen, format!("{id} at {} gets {calls}", one.record.address), &answer, &answer.cause).await?;
    }
    if found.len() > EXPLAINED_MAX && screen.is_table() {
        screen.line(format!("and {} more; tidings get lists all", found.len() - EXPLAINED_MAX)).await;
    }
    Ok(!found.is_empty())
}

async fn show<T>(screen: &Screen<'_>, title: String, answer: &Answer<T>, cause: &CauseJson) -> Result<(), CliFailure> {
    if !screen.is_table() {
        return screen.show_data(&answer.json, answer.json_list("history")).await;
    }
    screen.line(format!("{}{}\x1b[0m", table::BOLD, table::printable(&title))).await;
    for (label, words) in [("Why", &cause.reason), ("Note", &cause.missing)] {
        if let Some(words) = words {
            screen.line(format!("{label}: {}", table::printable(words))).await;
        }
    }
    if !cause.history.is_empty() {
        screen.line(format!("As {} saw it:", table::printable(&cause.told_by))).await;
    }
    for step in &cause.history {
        screen.line(step_line(step.ago_ms, &step.what)).await;
    }
    Ok(())
}

/// A sentence with its age. A table would cut it off at the width of the terminal.
fn step_line(ago_ms: u64, what: &str) -> String {
    format!("{:>8} ago  {}", age(ago_ms), table::printable(what))
}

pub(super) async fn history(args: HistoryArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let service = args.service.unwrap_or_default();
    let answer: Answer<HistoryJson> = api.read(&format!("/v2/history?service={}", percent_encoded(&service))).await?;
    if !screen.is_table() {
        return screen.show_data(&answer.json, answer.json_list("events")).await;
    }
    if answer.events.is_empty() && !service.is_empty() {
        screen.line(format!("no events of a service {service:?} are kept; without a name, all events are shown")).await;
    }
    let mut events = vec![(answer.complete_since_ms, "(the list is complete from here on)")];
    events.extend(answer.events.iter().map(|event| (event.at_ms, event.text.as_str())));
    events.sort_by_key(|(at_ms, _)| *at_ms);
    for (at_ms, text) in events {
        screen.line(step_line(answer.now_ms.saturating_sub(at_ms), text)).await;
    }
    Ok(())
}
