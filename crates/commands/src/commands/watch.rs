//! The command `tidings watch`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tidings_core::collect::CollectTree as _;

use super::http::{AgentClient, AgentEvents, percent_encoded};
use super::read::{instance_status, with_query};
use super::reconnect::ReconnectArgs;
use super::show::text;
use super::{Common, ScopeArgs, Screen};
use crate::exit::CliFailure;
use crate::output::calls::InstanceCalls;
use crate::output::{Output, changed_fields, jsonl, table};
use tidings_agent_runtime::v2::InstanceJson;
use tidings_agent_runtime::verdicts::instance_fields::changed_between;

/// Print the instances of a service, and then each change.
#[derive(Debug, clap::Args)]
pub struct WatchArgs {
    #[command(flatten)]
    common: Common,

    /// The name of the service; the service need not exist yet
    service: String,

    #[command(flatten)]
    scope: ScopeArgs,

    /// Print only instances that match this expression
    #[arg(long, alias = "filter", value_name = "EXPRESSION")]
    selector: Option<String>,

    #[command(flatten)]
    reconnect: ReconnectArgs,
}

pub(super) async fn watch(args: WatchArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let filter = args.selector.iter().map(|selector| ("filter", selector.clone()));
    let pairs: Vec<_> = args.scope.pairs().chain(filter).collect();
    let path = with_query(&format!("/v2/services/{}/changes", percent_encoded(&args.service)), &pairs);
    let mut watch = ServiceWatch { api: &api, screen: &screen, known: BTreeMap::new() };
    loop {
        let events = api.events(&path).await?;
        let lost = tokio::select! {
            ended = watch.print_changes(events) => ended.err(),
            () = screen.output.closed() => None,
        };
        let Some(lost) = lost else { return Ok(()) };
        args.reconnect.wait_until_ready(&api, lost).await?;
    }
}

/// The id of an instance's member, and its own.
type Place = [String; 2];

struct ServiceWatch<'a> {
    api: &'a AgentClient,
    screen: &'a Screen<'a>,
    /// The instances as JSON, so that a change of a key of a newer agent is a change too.
    known: BTreeMap<Place, String>,
}

impl ServiceWatch<'_> {
    /// Ends if nothing reads the output. What has changed since an earlier stream is printed too.
    async fn print_changes(&mut self, mut events: AgentEvents) -> Result<(), CliFailure> {
        let mut unconfirmed: BTreeSet<_> = self.known.keys().cloned().collect_tree();
        let mut is_read = true;
        while is_read {
            let event = events.next().await?;
            let instance = &event["instance"];
            let place = [text(instance, "/member_id"), text(instance, "/record/id")];
            match event["event"].as_str() {
                Some("listed") => {
                    unconfirmed.remove(&place);
                    is_read = self.list(place, instance).await?;
                }
                Some("removed") => is_read = self.remove(&place).await?,
                Some("complete") => {
                    for place in std::mem::take(&mut unconfirmed) {
                        is_read = self.remove(&place).await?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    async fn list(&mut self, place: Place, instance: &Value) -> Result<bool, CliFailure> {
        match self.known.insert(place, instance.to_string()).as_deref().map(parse) {
            None => self.print(WatchedChange { event: "added", instance, before: None }).await,
            Some(before) if before == *instance => Ok(true),
            Some(before) => self.print(WatchedChange { event: "changed", instance, before: Some(&before) }).await,
        }
    }

    async fn remove(&mut self, place: &Place) -> Result<bool, CliFailure> {
        let Some(instance) = self.known.remove(place) else { return Ok(true) };
        let mut instance = parse(&instance);
        instance["gets_calls"] = false.into();
        self.print(WatchedChange { event: "removed", instance: &instance, before: None }).await
    }

    /// Returns whether the output is still read.
    async fn print(&self, change: WatchedChange<'_>) -> Result<bool, CliFailure> {
        Ok(self.screen.line(change_line(self.screen, &change, self.api)?).await)
    }
}

fn parse(known: &str) -> Value {
    serde_json::from_str(known).expect("it was written as JSON")
}

/// What has happened to an instance.
struct WatchedChange<'v> {
    /// `removed`, `added` or `changed`.
    event: &'static str,
    instance: &'v Value,
    /// The same instance before it changed.
    before: Option<&'v Value>,
}

fn change_line(screen: &Screen<'_>, change: &WatchedChange<'_>, api: &AgentClient) -> Result<String, CliFailure> {
    let (event, instance) = (change.event, api.typed::<InstanceJson>(change.instance)?);
    let before = change.before.map(|before| api.typed::<InstanceJson>(before)).transpose()?;
    let changed = before.map(|before| changed_between(&before.record, &instance.record));
    if !screen.is_table() {
        let mut line = json!({ "ts": jsonl::now(), "event": event, "instance": change.instance });
        changed.into_iter().for_each(|changed| line["changed"] = changed.into());
        return Ok(line.to_string());
    }
    let (status, _) = instance_status(&instance);
    let (style, calls) = match event {
        "added" => (table::GREEN, InstanceCalls::of_json(&instance).words()),
        "removed" => (table::RED, "is no longer listed"),
        _ => (table::YELLOW, InstanceCalls::of_json(&instance).words()),
    };
    let InstanceJson { record, member, origin, .. } = instance;
    let member = table::with_origin(&member, origin.as_deref());
    let (id, address, weight) = (record.id.as_str(), &record.address, record.weight);
    let changed = changed_fields::in_words(&changed.unwrap_or_default(), &record);
    let rest = format!("{id} {status} {address} on {member} weight={weight} {calls}{changed}");
    Ok(format!("{} {style}{event:<8}\x1b[0m {}", jsonl::now(), table::printable(&rest)))
}
