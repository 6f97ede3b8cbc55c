//! `tidings explain`: why a member, an instance or a service is in its state.

use serde_json::json;
use tidings_core::sources::SourceKind;

use super::answer::Answer;
use super::callers::{callers_of, calls_in_words, lacks};
use super::history::{history_of, step_line};
use super::http::{AgentClient, percent_encoded};
use super::outages::outage_name;
use super::read::{member_result, service_path};
use super::show::member_state;
use super::situation::network_lines;
use super::troubles::{address_trouble, size_trouble};
use super::{Common, Screen};
use crate::exit::{CliFailure, Exit};
use crate::output::calls::InstanceCalls;
use crate::output::{Output, table};
use tidings_agent_runtime::v2::{
    CauseJson, ExplanationJson, InstanceExplanationJson, InstanceJson, InstancesJson, ServiceJson, SourcesJson,
    WithheldJson,
};

/// Maximum number of instances that are explained, and of events that are shown, for one name.
const EXPLAINED_MAX: usize = 10;

/// Explain why a member, an instance or a service is in its current state.
#[derive(Debug, clap::Args)]
pub struct ExplainArgs {
    #[command(flatten)]
    common: Common,

    /// A member's name or id, an instance's id, or a service, which stands for its instances that are not healthy
    name: String,
}

pub(super) async fn explain(args: ExplainArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    if screen.is_table() {
        for line in network_lines(&api).await {
            screen.line(format!("{}{line}\x1b[0m", table::YELLOW)).await;
        }
    }
    let asked = api.read(&format!("/v2/members/{}/explain", percent_encoded(&args.name))).await;
    let is_no_member = asked.as_ref().is_err_and(|failure| failure.exit == Exit::NotFound);
    if is_no_member && explain_service(&api, &screen, &args.name).await? {
        return Ok(());
    }
    let answer: Answer<ExplanationJson> = member_result(&api, &args.name, asked).await?;
    let member = &answer.member;
    let replaced = if member.replaced { "; a new member has replaced it" } else { "" };
    let title = format!("{} at {} is {}{replaced}", member.member, member.addr, member_state(member));
    show(&screen, title, &answer, &answer.cause).await?;
    if screen.is_table() {
        if let Some(identity) = &member.identity {
            screen.line(format!("Identity: {}", table::printable(identity))).await;
        }
        for trouble in address_trouble(member).into_iter().chain(size_trouble(member)) {
            screen.line(table::printable(&format!("Trouble: {}; {}", trouble.found, trouble.next)).to_string()).await;
        }
        let (figure, allowed) = (answer.stall_figure_ms, answer.allowed_pause_ms);
        if allowed > 0 {
            let waited = format!("this agent waits out {allowed} ms of silence, or process_pause if the host answers");
            let stall = match figure {
                0 => "no recent stall is known here".to_owned(),
                _ => format!("its longest recent stall is {figure} ms"),
            };
            screen.line(format!("Pauses: {stall}; {waited}")).await;
        }
        // A service may have the name of a member.
        explain_service(&api, &screen, &args.name).await?;
    }
    Ok(())
}

/// Explains a service, or the instances with this id. Returns whether the agent knows anything of the name.
async fn explain_service(api: &AgentClient, screen: &Screen<'_>, name: &str) -> Result<bool, CliFailure> {
    let is_listed = explain_instances(api, screen, name).await?;
    // Programs get only one kind of answer.
    if name.is_empty() || (is_listed && !screen.is_table()) {
        return Ok(is_listed);
    }
    let is_withheld = explain_withheld(api, screen, name).await?;
    if is_withheld && !screen.is_table() {
        return Ok(true);
    }
    let is_known = explain_absence(api, screen, name, is_listed).await? || is_listed || is_withheld;
    if is_known && !screen.is_table() {
        return Ok(true);
    }
    Ok(explain_regions(api, screen, name).await? || is_known)
}

/// Explains the withheld entries with this id, or of this service. Returns whether there are any.
async fn explain_withheld(api: &AgentClient, screen: &Screen<'_>, name: &str) -> Result<bool, CliFailure> {
    let WithheldJson { mut withheld } = api.read("/v2/withheld").await?;
    withheld.retain(|entry| entry.id == name || *entry.record.service == *name);
    if withheld.is_empty() {
        return Ok(false);
    }
    if !screen.is_table() {
        let lines: Vec<_> = withheld.iter().map(|entry| json!(entry)).collect();
        return screen.show_data(&json!({ "withheld": lines }), &lines).await.map(|()| true);
    }
    for entry in withheld.iter().take(EXPLAINED_MAX) {
        let holder = table::printable(entry.holder.as_deref().unwrap_or_default());
        let why = match entry.reason.as_deref() {
            Some("holder_revoked") => format!("its holder {holder} was revoked"),
            Some("probably_removed") => format!("it was probably removed while this agent was away; {holder} held it"),
            _ => "it was probably removed while this agent was away, or its holder was revoked".to_owned(),
        };
        screen
            .line(title_line(&format!("{} at {} is withheld, and gets no calls", entry.id, entry.record.address)))
            .await;
        screen.line(format!("Why: {why}")).await;
    }
    let next = "Next: tidings withheld lists all; tidings withheld register ID publishes one again";
    screen.line(next.to_owned()).await;
    Ok(true)
}

/// Explains a service that has no instances, or none in one of its namespaces. Returns whether that is so.
async fn explain_absence(
    api: &AgentClient,
    screen: &Screen<'_>,
    name: &str,
    is_listed: bool,
) -> Result<bool, CliFailure> {
    let history = history_of(api, name).await?;
    let gone: Vec<_> = history.outages.iter().filter(|outage| outage.instances == 0).collect();
    if gone.is_empty() && (is_listed || history.events.is_empty()) {
        return Ok(false);
    }
    if !screen.is_table() {
        let lines = [history.json_list("outages"), history.json_list("events")].concat();
        return screen.show_data(&history.json, &lines).await.map(|()| true);
    }
    if gone.is_empty() {
        screen.line(title_line(&format!("{name} is no longer registered"))).await;
    }
    for outage in gone {
        screen.line(title_line(&format!("{} is gone: it has no instance", outage_name(outage)))).await;
        screen.line(format!("Why: {}", table::printable(outage.reason.as_deref().unwrap_or_default()))).await;
    }
    for event in &history.events[history.events.len().saturating_sub(EXPLAINED_MAX)..] {
        screen.line(step_line(history.now_ms.saturating_sub(event.at_ms), &event.text)).await;
    }
    Ok(true)
}

/// Says which other regions have the service, and which one failover chooses. Returns whether any has it.
async fn explain_regions(api: &AgentClient, screen: &Screen<'_>, name: &str) -> Result<bool, CliFailure> {
    let sources: SourcesJson = api.read("/v2/sources").await?;
    let instances = async |key: &str, value: &str| {
        let path = service_path(name, &[("namespace", "*".to_owned()), (key, value.to_owned())]);
        api.read::<ServiceJson>(&path).await.map(|service| service.instances).unwrap_or_default()
    };
    let chosen = if sources.failover.is_empty() { Vec::new() } else { instances("failover", "true").await };
    let mut regions = Vec::new();
    for source in sources.sources.iter().filter(|source| source.kind == SourceKind::Region) {
        let (region, there) = (&source.name, instances("dc", &source.name).await);
        let (healthy, all) = (there.iter().filter(|one| one.healthy).count(), there.len());
        if all == 0 {
            continue;
        }
        let mut origins = chosen.iter().filter(|one| one.healthy).filter_map(|one| one.origin.as_ref());
        let is_chosen = origins.any(|origin| origin.source == *region);
        let role = match (is_chosen, sources.failover.contains(region)) {
            (true, _) => "lookups with failover go there now",
            (false, true) => "lookups with failover do not go there now",
            (false, false) => "it is not in --failover",
        };
        regions.push(json!({ "region": region, "instances": all, "healthy": healthy, "failover": is_chosen }));
        if screen.is_table() {
            let line = format!("Region {region} ({}): {healthy} of {all} instances are healthy; {role}", source.state);
            screen.line(table::printable(&line)).await;
        }
    }
    if !screen.is_table() && !regions.is_empty() {
        screen.show_data(&json!({ "service": name, "regions": regions }), &regions).await?;
    }
    Ok(!regions.is_empty())
}

/// Explains the instances with this id, or of this service. Returns whether there are any.
async fn explain_instances(api: &AgentClient, screen: &Screen<'_>, name: &str) -> Result<bool, CliFailure> {
    let filter = percent_encoded(&format!("id == {0} or service == {0}", json!(name)));
    let InstancesJson { instances: mut found, .. } =
        api.read(&format!("/v2/instances?namespace=*&filter={filter}")).await?;
    let Some(first) = found.first() else { return Ok(false) };
    let (callers, unheard) = match callers_of(api, Some(&first.record.service)).await {
        Ok(callers) => {
            let unheard = lacks(&callers);
            (Some(callers), unheard)
        }
        Err(failure) => (None, Some(format!("they could not be asked: {failure}"))),
    };
    let called = |one: &InstanceJson| {
        let mut all = callers.iter().flat_map(|callers| &callers.instances);
        all.find(|called| called.count.member_id == one.member_id && called.count.instance == one.record.id.as_str())
    };
    if found.len() > 1 && screen.is_table() {
        let with_calls = found.iter().filter(|one| InstanceCalls::of_json(one).gets_calls()).count();
        let (all, verb) = (found.len(), if with_calls == 1 { "gets" } else { "get" });
        let healthy = found.iter().filter(|one| one.healthy && !called(one).is_some_and(|it| it.is_avoided)).count();
        screen
            .line(title_line(&format!("{name}: {with_calls} of {all} instances {verb} calls; healthy: {healthy}")))
            .await;
    }
    for keys in callers.iter().flat_map(|callers| &callers.keys_without_owner).filter(|_| screen.is_table()) {
        screen.line(title_line(&format!("{} has keys without an owner: {}", keys.service, keys.reason))).await;
    }
    for finding in
        callers.iter().flat_map(|callers| &callers.findings).take(EXPLAINED_MAX).filter(|_| screen.is_table())
    {
        screen.line(title_line(&format!("Found by callers: {}", finding.text))).await;
    }
    let fails_calls = |one: &InstanceJson| called(one).is_some_and(|called| called.is_troubled);
    let is_in_trouble = |one: &InstanceJson| !one.healthy || one.record.weight == 0 || fails_calls(one);
    if found.iter().any(is_in_trouble) {
        found.retain(is_in_trouble);
    }
    for one in found.iter().take(EXPLAINED_MAX) {
        let id = one.record.id.as_str();
        let path = format!("/v2/members/{}/instances/{}/explain", one.member_id, percent_encoded(id));
        let mut answer: Answer<InstanceExplanationJson> = api.read(&path).await?;
        if let Some(called) = called(one) {
            answer.json["callers"] = json!(called);
        }
        let calls = match called(one) {
            Some(called) if called.is_avoided => "is not healthy: its callers avoid it, although its status is good",
            _ => InstanceCalls::of_json(&answer.instance).words(),
        };
        let namespace =
            one.record.namespace.as_ref().map(|name| format!("; only callers in the namespace {name} find it"));
        let title = format!("{id} at {} {calls}{}", one.record.address, namespace.unwrap_or_default());
        show(screen, title, &answer, &answer.cause).await?;
        if let Some(called) = called(one).filter(|_| screen.is_table()) {
            screen.line(format!("Callers: {}", table::printable(&calls_in_words(called)))).await;
        }
    }
    if found.len() > EXPLAINED_MAX && screen.is_table() {
        screen.line(format!("and {} more; tidings get lists all", found.len() - EXPLAINED_MAX)).await;
    }
    if let Some(unheard) = unheard.filter(|_| screen.is_table()) {
        screen.line(format!("Callers: {}", table::printable(&unheard))).await;
    }
    Ok(true)
}

async fn show<T>(screen: &Screen<'_>, title: String, answer: &Answer<T>, cause: &CauseJson) -> Result<(), CliFailure> {
    if !screen.is_table() {
        return screen.show_data(&answer.json, answer.json_list("history")).await;
    }
    screen.line(title_line(&title)).await;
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

fn title_line(title: &str) -> String {
    format!("{}{}\x1b[0m", table::BOLD, table::printable(title))
}
