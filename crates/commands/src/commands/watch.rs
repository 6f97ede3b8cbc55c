//! The command `tidings watch`.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::de::IgnoredAny;
use serde_json::{Value, json};
use tidings_core::records::Key;

use super::answer::Answer;
use super::http::AgentClient;
use super::read::{EVERY_SERVICE, instance_status, missing_index_failure, service_path};
use super::reconnect::ReconnectArgs;
use super::{Common, ScopeArgs, Screen};
use crate::exit::{CliFailure, Exit};
use crate::output::calls::InstanceCalls;
use crate::output::{Output, changed_fields, jsonl, table};
use tidings_agent_runtime::v2::{InstanceJson, ServiceJson, ServicesJson};
use tidings_agent_runtime::verdicts::instance_fields::changed_between;

/// How often the agent is asked for a service that another region does not have yet.
const LOOK_ABROAD_EVERY: Duration = Duration::from_millis(250);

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
    let path = service_path(&args.service, &pairs);
    let mut known = BTreeMap::new();
    let mut index = None;
    // A service without instances has no state index. To wait for its first instance, the index of all services is
    // used.
    let mut any = None;
    let is_abroad = args.scope.dc.is_some() || args.scope.failover;
    loop {
        let asked = async {
            if any.is_some() && is_abroad {
                // No index of this region tells of a service that appears in another.
                tokio::time::sleep(LOOK_ABROAD_EVERY).await;
            } else if let Some(before) = any {
                api.get_newer::<IgnoredAny>(EVERY_SERVICE, Some(before)).await?;
            }
            // The index of all services is read before the instances, so that no change in between is missed.
            let number = if index.is_none() { api.get_newer::<IgnoredAny>(EVERY_SERVICE, None).await?.0 } else { None };
            match api.get_newer::<Answer<ServiceJson>>(&path, index).await {
                Err(failure) if failure.exit == Exit::NotFound => Ok((None, Some(number.unwrap_or_default()), None)),
                // An agent that knows nothing cannot tell whether the service exists, and may learn of it later.
                Err(failure) => match api.read::<ServicesJson>(EVERY_SERVICE).await {
                    Ok(all) if all.stale && failure.exit == Exit::Failed => {
                        Ok((None, Some(number.unwrap_or_default()), None))
                    }
                    _ => Err(failure),
                },
                other => other.map(|(newer, whole)| (newer, None, Some(whole))),
            }
        };
        let asked = tokio::select! {
            asked = asked => asked,
            () = screen.output.closed() => return Ok(()),
        };
        let whole;
        (index, any, whole) = match asked {
            Ok(answer) => answer,
            // The agent has not answered since the start, or since it came back.
            Err(failure) if index.is_none() && any.is_none() => return Err(failure),
            Err(lost) => {
                args.reconnect.wait_until_ready(&api, lost).await?;
                (index, any) = (None, None);
                continue;
            }
        };
        let now = whole.as_ref().map(by_place).unwrap_or_default();
        for change in changes(&known, &now) {
            if !screen.line(change_line(&screen, &change, &api)?).await {
                return Ok(());
            }
        }
        known = now;
        if index.is_none() && any.is_none() {
            return Err(missing_index_failure());
        }
    }
}

/// The instances by member and id. They stay JSON, so that a change of a key of a newer agent is a change too.
fn by_place(service: &Answer<ServiceJson>) -> BTreeMap<(String, Key), Value> {
    let places = service.instances.iter().map(|one| (one.member_id.clone(), one.record.id.clone()));
    places.zip(service.json_list("instances").iter().map(without_age)).collect()
}

/// Removes the time since the last message of the member, because it is different in every answer.
fn without_age(instance: &Value) -> Value {
    let mut instance = instance.clone();
    if let Some(fields) = instance.as_object_mut() {
        fields.remove("evidence_ms");
    }
    instance
}

/// A difference between two answers.
struct WatchedChange<'v> {
    /// `removed`, `added` or `changed`.
    event: &'static str,
    instance: &'v Value,
    /// The same instance before it changed.
    before: Option<&'v Value>,
}

fn changes<'v, K: Ord>(before: &'v BTreeMap<K, Value>, now: &'v BTreeMap<K, Value>) -> Vec<WatchedChange<'v>> {
    let gone = before.iter().filter(|(place, _)| !now.contains_key(place));
    let gone = gone.map(|(_, instance)| WatchedChange { event: "removed", instance, before: None });
    let here = now.iter().filter(|(place, is)| before.get(place) != Some(is)).map(|(place, instance)| {
        let before = before.get(place);
        WatchedChange { event: if before.is_some() { "changed" } else { "added" }, instance, before }
    });
    gone.chain(here).collect()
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

#[cfg(test)]
mod tests {
    use super::super::show::text;
    use super::*;

    fn known(all: &[(&str, u64)]) -> BTreeMap<String, Value> {
        all.iter().map(|(id, weight)| ((*id).to_owned(), json!({ "id": id, "weight": weight }))).collect()
    }

    #[test]
    fn a_watch_reports_removed_added_and_changed_instances() {
        let (before, now) = (known(&[("a", 1), ("b", 1), ("c", 1)]), known(&[("b", 1), ("c", 2), ("d", 1)]));
        let told: Vec<_> = changes(&before, &now).iter().map(|one| (one.event, text(one.instance, "/id"))).collect();
        let expected = [("removed", "a"), ("changed", "c"), ("added", "d")];
        assert_eq!(told, expected.map(|(change, id)| (change, id.to_owned())));
        assert!(changes(&now, &now).is_empty());
        let heard = json!({ "healthy": true, "evidence_ms": 5 });
        assert_eq!(without_age(&heard), json!({ "healthy": true }));
    }
}
