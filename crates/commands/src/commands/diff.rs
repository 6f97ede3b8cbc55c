//! `tidings diff`: compares the views of two agents.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Value, json};
use tidings_core::collect::CollectTree as _;

use super::Common;
use super::http::{AgentAddress, AgentClient};
use super::show::{Column, Sheet, bold, column, plain, rows, state, text};
use crate::exit::{CliFailure, Exit};
use crate::output::Output;

/// Compare the views of two agents.
///
/// The command exits with code 1 if they differ. Two views can differ for a moment while an update spreads. If you see
/// a difference, look again after a second. The row "decisions" says that the agents differ in which registrations and
/// operators' changes of shared instances count.
#[derive(Debug, clap::Args)]
pub struct DiffArgs {
    #[command(flatten)]
    common: Common,

    /// The HTTP address of the first agent
    #[arg(value_name = "A")]
    a: AgentAddress,

    /// The HTTP address of the second agent
    #[arg(value_name = "B")]
    b: AgentAddress,
}

// Views are compared as JSON, so that keys of newer agents are compared too.
const DIFFERENCES: &[Column<Value>] = &[
    column("WHAT", |row| plain(text(row, "/what"))),
    column("NAME", |row| bold(text(row, "/name"))),
    column("FIELD", |row| plain(text(row, "/field"))),
    column("A", |row| state(text(row, "/a"))),
    column("B", |row| state(text(row, "/b"))),
];

pub(super) async fn run(args: DiffArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let (a, b) = (api.at(args.a), api.at(args.b));
    let (sent_a, sent_b) = tokio::try_join!(a.read::<Box<RawValue>>("/v2/view"), b.read::<Box<RawValue>>("/v2/view"))?;
    let (mut of_a, mut of_b) = (head(&a, &sent_a)?, head(&b, &sent_b)?);
    if !have_equal_hashes(&of_a, &of_b) {
        (of_a, of_b) = (a.json(sent_a.get().as_bytes())?, b.json(sent_b.get().as_bytes())?);
    }
    let found = compare(&of_a, &of_b);
    let whole = json!({ "a": summary(a.address(), &of_a), "b": summary(b.address(), &of_b), "differences": found });
    let stale = [("A", &of_a), ("B", &of_b)].into_iter().filter(|(_, view)| view["stale"] == true);
    let stale: Vec<&str> = stale.map(|(name, _)| name).collect();
    let notice = (!stale.is_empty()).then(|| format!("{} shows only its last known state", stale.join(" and ")));
    let nothing = "both views are equal";
    screen.show(&Sheet { whole: &whole, lines: &found, rows: &found, columns: DIFFERENCES, nothing, notice }).await?;
    if found.is_empty() {
        return Ok(());
    }
    let next = "look again in a second; if they still differ, run tidings doctor at both";
    Err(CliFailure::new(Exit::Failed, format!("the two differ in {} places; {next}", found.len())))
}

/// A view without its lists, which are needed only if the hashes differ.
fn head(api: &AgentClient, view: &RawValue) -> Result<Value, CliFailure> {
    let fields: BTreeMap<&str, &RawValue> = api.json(view.get().as_bytes())?;
    let wanted = fields.into_iter().filter(|(key, _)| ["fingerprint", "decisions", "stale"].contains(key));
    wanted.map(|(key, value)| Ok((key, api.json::<Value>(value.get().as_bytes())?))).collect()
}

/// Releases show the same view in different ways, but give it the same fingerprint.
fn have_equal_hashes(a: &Value, b: &Value) -> bool {
    a["fingerprint"].is_string() && a["fingerprint"] == b["fingerprint"] && a["decisions"] == b["decisions"]
}

fn summary(agent: &AgentAddress, view: &Value) -> Value {
    let (fingerprint, decisions) = (&view["fingerprint"], &view["decisions"]);
    json!({ "agent": agent.to_string(), "fingerprint": fingerprint, "stale": view["stale"], "decisions": decisions })
}

/// Returns nothing if the hashes of two views are equal, and otherwise how the views differ.
fn compare(a: &Value, b: &Value) -> Vec<Value> {
    let decisions = Some((&a["decisions"], &b["decisions"])).filter(|(of_a, of_b)| of_a != of_b);
    let mut found = if have_equal_hashes(a, b) { Vec::new() } else { differences(a, b) };
    // A decision can be about an instance that neither agent lists.
    found.extend(
        decisions.map(|(of_a, of_b)| json!({ "what": "decisions", "name": "shared instances", "a": of_a, "b": of_b })),
    );
    found
}

/// Returns each difference between two views, members first.
fn differences(a: &Value, b: &Value) -> Vec<Value> {
    let mut found = Vec::new();
    for (what, path) in [("member", "/members"), ("instance", "/instances")] {
        let (of_a, of_b) = (by_place(a, path), by_place(b, path));
        for (place, left) in &of_a {
            let name = &place.0;
            match of_b.get(place) {
                None => found.push(json!({ "what": what, "name": name, "a": "known", "b": "unknown" })),
                Some(right) => {
                    let fields = flat(left).into_iter().chain(flat(right)).map(|(field, _)| field);
                    let fields: std::collections::BTreeSet<String> = fields.collect_tree();
                    for field in fields.into_iter().filter(|field| left.pointer(field) != right.pointer(field)) {
                        let of =
                            |value: &Value| value.pointer(&field).map_or_else(String::new, |value| text(value, ""));
                        let field_name = field.trim_start_matches('/').replace('/', ".");
                        found.push(json!({
                            "what": what, "name": name, "field": field_name, "a": of(left), "b": of(right),
                        }));
                    }
                }
            }
        }
        for (place, _) in of_b.iter().filter(|(place, _)| !of_a.contains_key(*place)) {
            found.push(json!({ "what": what, "name": place.0, "a": "unknown", "b": "known" }));
        }
    }
    found
}

/// Returns the members or instances of a view by name and member id. Fields that differ at every agent are removed.
fn by_place(view: &Value, path: &str) -> BTreeMap<(String, String), Value> {
    let rows = rows(view, path).into_iter().map(|row| {
        let name = [text(row, "/record/id"), text(row, "/member")].into_iter().find(|name| !name.is_empty());
        let mut lasting = row.clone();
        if let Some(fields) = lasting.as_object_mut() {
            fields.remove("evidence_ms");
            // An agent without an identity shows none.
            fields.remove("identity");
            // Each agent has its own time since which an import is stale.
            fields.remove("origin");
            fields.remove("is_self");
            fields.remove("is_agent");
            fields.remove("kept");
            fields.remove("gets_calls");
            if fields
                .get("unhealthy_reason")
                .is_some_and(|reason| reason == tidings_agent_runtime::verdicts::calls::LOOPBACK)
            {
                fields.remove("unhealthy_reason");
                fields.insert("healthy".to_owned(), true.into());
            }
        }
        ((name.unwrap_or_default(), text(row, "/member_id")), lasting)
    });
    rows.collect()
}

/// Returns each value that is not an object, with its path as a JSON pointer.
fn flat(value: &Value) -> Vec<(String, Value)> {
    let Value::Object(fields) = value else { return vec![(String::new(), value.clone())] };
    let mut all = Vec::new();
    for (name, value) in fields {
        // JSON pointers escape these two characters (RFC 6901).
        let name = name.replace('~', "~0").replace('/', "~1");
        all.extend(flat(value).into_iter().map(|(path, value)| (format!("/{name}{path}"), value)));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_fingerprints_do_not_hide_other_decisions() {
        let view = |decisions: &str, weight: u64| {
            let instance = json!({ "member": "a", "member_id": "a", "record": { "id": "web", "weight": weight } });
            json!({ "fingerprint": "f", "decisions": decisions, "members": [], "instances": [instance] })
        };
        let kinds = |b| compare(&view("1", 1), &b).iter().map(|row| text(row, "/what")).collect::<Vec<_>>();
        assert_eq!(kinds(view("2", 2)), ["instance", "decisions"]);
        assert_eq!(kinds(view("2", 1)), ["decisions"]);
        assert!(kinds(view("1", 1)).is_empty());
    }

    #[test]
    fn every_difference_is_named_except_fields_that_always_differ() {
        let member = |id: &str, state: &str, heard: u64, is_self: bool| {
            let mut member = json!({ "member": id, "member_id": id, "state": state });
            member["evidence_ms"] = Value::from(heard);
            member["is_self"] = Value::from(is_self);
            member
        };
        let instance = |id: &str, weight: u64| {
            let record = json!({ "id": id, "meta": { "x/y": "1" }, "weight": weight });
            json!({ "member": "a", "member_id": "a", "record": record })
        };
        let a = json!({
            "members": [member("a", "reachable", 0, true), member("b", "reachable", 5, false)],
            "instances": [instance("web", 1), instance("old", 1)],
        });
        let b = json!({
            "members": [member("a", "reachable", 9, false), member("b", "suspect", 0, true)],
            "instances": [instance("web", 2), instance("new", 1)],
        });
        let found = differences(&a, &b);
        let told: Vec<_> = found
            .iter()
            .map(|row| [text(row, "/name"), text(row, "/field"), text(row, "/a"), text(row, "/b")].join(" "))
            .collect();
        let expected =
            ["b state reachable suspect", "old  known unknown", "web record.weight 1 2", "new  unknown known"];
        assert_eq!(told, expected);
        assert!(differences(&a, &a).is_empty());
    }
}
