//! The commands that say why something is in its state, and what has happened.

use serde_json::{Value, json};

use super::super::exit::{CliFailure, Exit};
use super::super::output::Output;
use super::http::{AgentClient, percent_encoded};
use super::read::member_result;
use super::show::{Sheet, age, endpoint, rows, text};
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
    let asked = api.get(&format!("/v2/members/{}/explain", percent_encoded(&args.name))).await;
    let is_no_member = asked.as_ref().is_err_and(|failure| failure.exit == Exit::NotFound);
    if is_no_member && explain_instances(&api, &screen, &args.name).await? {
        return Ok(());
    }
    let whole = member_result(&api, &args.name, asked).await?;
    let [name, addr] = ["/member", "/addr"].map(|field| text(&whole["member"], field));
    let state = super::show::member_state(&whole["member"]);
    show(&screen, format!("{name} at {addr} is {state}"), &whole).await?;
    // A service may have the name of a member.
    if screen.is_table() {
        explain_instances(&api, &screen, &args.name).await?;
    }
    Ok(())
}

/// Explains the instances with this id, or of this service. Returns whether there are any.
async fn explain_instances(api: &AgentClient, screen: &Screen<'_>, name: &str) -> Result<bool, CliFailure> {
    let all = api.get("/v2/instances?namespace=*").await?;
    let mut found = rows(&all, "/instances");
    found.retain(|one| one["record"]["id"] == name || one["record"]["service"] == name);
    if found.iter().any(|one| one["healthy"] == false) {
        found.retain(|one| one["healthy"] == false);
    }
    for one in found.iter().take(EXPLAINED_MAX) {
        let (owner, id) = (text(one, "/member_id"), text(one, "/record/id"));
        let whole = api.get(&format!("/v2/members/{owner}/instances/{}/explain", percent_encoded(&id))).await?;
        let calls = if whole["instance"]["healthy"] == true { "calls" } else { "no calls" };
        show(screen, format!("{id} at {} gets {calls}", endpoint(one, "/record/address").0), &whole).await?;
    }
    if found.len() > EXPLAINED_MAX && screen.is_table() {
        screen.line(format!("and {} more; tidings get lists all", found.len() - EXPLAINED_MAX)).await;
    }
    Ok(!found.is_empty())
}

async fn show(screen: &Screen<'_>, title: String, whole: &Value) -> Result<(), CliFailure> {
    let steps = rows(whole, "/history");
    if !screen.is_table() {
        return screen.show(&Sheet { whole, rows: steps, columns: &[], nothing: "", notice: None }).await.map(drop);
    }
    screen.line(format!("{}{}\x1b[0m", table::BOLD, table::printable(&title))).await;
    for (label, field) in [("Why", "reason"), ("Note", "missing")] {
        if let Some(words) = whole[field].as_str() {
            screen.line(format!("{label}: {}", table::printable(words))).await;
        }
    }
    if !steps.is_empty() {
        screen.line(format!("As {} saw it:", table::printable(&text(whole, "/told_by")))).await;
    }
    for step in steps {
        screen.line(step_line(step)).await;
    }
    Ok(())
}

/// A sentence with its age. A table would cut it off at the width of the terminal.
fn step_line(step: &Value) -> String {
    format!("{:>8} ago  {}", age(step, "/ago_ms").0, table::printable(&text(step, "/what")))
}

pub(super) async fn history(args: HistoryArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let service = args.service.unwrap_or_default();
    let whole = api.get(&format!("/v2/history?service={}", percent_encoded(&service))).await?;
    let events = rows(&whole, "/events");
    if !screen.is_table() {
        return screen
            .show(&Sheet { whole: &whole, rows: events, columns: &[], nothing: "", notice: None })
            .await
            .map(drop);
    }
    if events.is_empty() && !service.is_empty() {
        screen.line(format!("no events of a service {service:?} are kept; without a name, all events are shown")).await;
    }
    let complete = json!({ "at_ms": whole["complete_since_ms"], "text": "(the list is complete from here on)" });
    let mut events: Vec<_> = [&complete].into_iter().chain(events).collect();
    events.sort_by_key(|event| event["at_ms"].as_u64());
    for event in events {
        let ago_ms = whole["now_ms"].as_u64().zip(event["at_ms"].as_u64()).map(|(now, at)| now.saturating_sub(at));
        screen.line(step_line(&json!({ "ago_ms": ago_ms, "what": event["text"] }))).await;
    }
    Ok(())
}
