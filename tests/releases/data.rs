//! What a release stored opens whole: data directories, settings and files of tokens.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use regex_lite::Regex;
use serde_json::{Value, json};
use tidings::NodeId;
use tidings::internal::data_dir::DataDir;
use tidings::registry::SavedView;
use tidings_interfaces::etcd::messages::{RangeRequest, RangeResponse};
use tonic::transport::Channel;

use crate::agent::{Agent, MEMBERS, leaves, list, text};
use crate::command_line::{CommandLine, captured};
use crate::handover::handover;
use crate::last_run::{RESTARTED, last_runs};
use crate::release::{Facts, Program, Release, files_below};
use crate::signed_data::signed_data;
use crate::support::blocking::{block_on, eventually};
use crate::support::cluster;
use crate::support::files::root;
use crate::support::members::soon;
use crate::support::process::ANY_PORT;
use crate::tokens::token_decisions;

#[test]
fn what_each_release_stored_opens_whole() {
    Release::check_each(root(), |release| {
        let copy = release.copy();
        let tidings = CommandLine { program: release.program(env!("CARGO_BIN_EXE_tidings")), dir: copy.path() };
        let mut found = saved_views(&release.dir);
        found.extend(leave_saved_cluster(&tidings));
        if !release.plan["members"][RESTARTED].is_null() {
            found.extend(last_runs(&tidings, &release));
        }
        // What the first start has written must open too.
        let (first, second) = (restored(&tidings, &release), restored(&tidings, &release));
        found.extend(first.intersection(&second).cloned());
        if !release.plan["lookups"].is_null() {
            found.extend(found_by_clients(&tidings, &release));
        }
        if !release.plan["policy"].is_null() {
            found.extend(signed_data(&tidings, &release));
        }
        if !release.plan["handed_on"].is_null() {
            found.extend(handover(&tidings, &release));
        }
        if !release.plan["tokens"].is_null() {
            found.extend(token_decisions(&tidings, &release));
        }
        found.extend(configs(&tidings));
        release.require_data(Program::Agent, &found);
    });
}

fn saved_views(dir: &Path) -> Facts {
    let mut found = Facts::new();
    for name in MEMBERS {
        // At the time 0, no view has expired.
        let view = SavedView::read(&dir.join(name), 0).expect("it can be read").expect("a view is saved");
        for one in view.reader().services().iter().flat_map(|service| service.all()) {
            found.insert(format!("views: {name} {} {} {}", one.member.name, one.instance.id, one.instance.address));
        }
    }
    found
}

/// The cluster that each data directory belongs to, by the error for another name. Then this deletes the file
/// `cluster`, as the manual says for a new name, because the members run in the cluster of the test.
fn leave_saved_cluster(tidings: &CommandLine<'_>) -> Facts {
    let mut found = Facts::new();
    for name in MEMBERS {
        let file = tidings.dir.join(name).join("cluster");
        if !file.exists() {
            continue;
        }
        let member = format!("--name {name} --cluster {} --bind {ANY_PORT} --data-dir {name}", cluster());
        let refusal = tidings.run(&format!("tidings node {member} --control stdin --exit-on-eof")).errors;
        let saved = captured(r#"belongs to the cluster "(\w+)""#, &refusal);
        found.extend(saved.iter().map(|saved| format!("cluster: {name} {saved}")));
        fs::remove_file(file).expect("it is in the copy");
    }
    found
}

/// What the members know after a start from their data directories. They are killed afterwards.
fn restored(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    let agents = MEMBERS.map(|name| Agent::start(tidings, release, name, &format!("--data-dir {name}")));
    let ids = agents.each_ref().map(|agent| text(&agent.get("/v2/agent")["member"]["member_id"]).to_owned());
    // Since 0.1.4, beta has saved alpha's entries. It takes them on in the background, because it cannot reach alpha.
    for id in list(&release.plan["taken_on_by_beta"]) {
        let fact = format!("registrations: beta {}", text(id));
        eventually("beta has taken the entry on", || registrations("beta", &agents[1]).contains(&fact));
    }
    let mut found = Facts::new();
    for ((name, agent), id) in MEMBERS.into_iter().zip(&agents).zip(&ids) {
        found.insert(format!("id: {name} {id}"));
        found.extend(keys(name, agent).chain(registrations(name, agent)).chain(checks(name, agent)));
        found.extend(saved_again(name, agent, tidings.dir));
    }
    drop(agents);
    // The members run on other ports than those that were saved, so they cannot meet here.
    for (me, other) in [(0, 1), (1, 0)] {
        let (_, start) =
            DataDir::open(cluster(), &tidings.dir.join(MEMBERS[me]), NodeId(0), 0).expect("it can be used");
        let is_other = |id: &NodeId| id.to_string() == ids[other];
        let saved = start.peers.iter().filter(|(id, _)| is_other(id));
        found.extend(saved.map(|(_, address)| format!("peers: {} knows {} at {address}", MEMBERS[me], MEMBERS[other])));
    }
    found
}

/// What clients of etcd and Nacos find after a start from the data directories. They get no answer from a member that
/// has reached no other.
fn found_by_clients(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    let alpha = Agent::start(tidings, release, "alpha", "--data-dir alpha");
    let _beta = Agent::start(tidings, release, "beta", &format!("--data-dir beta --join {}", alpha.gossip));
    eventually("the view is complete", || alpha.get("/health")["health"] == "true");
    let mut found = block_on(etcd_keys(&alpha));
    for path in release.planned("lookups") {
        let answer = serde_json::from_str(&alpha.ask("GET", path, &Value::Null).1).unwrap_or_default();
        found.extend(lasting_fields(&answer).map(|field| format!("lookups: {path} {field}")));
    }
    found
}

pub(crate) async fn etcd_keys(agent: &Agent) -> Facts {
    let channel = Channel::from_shared(format!("http://{}", agent.http)).expect("a URL").connect_lazy();
    let mut client = tonic::client::Grpc::new(channel);
    client.ready().await.expect("the channel is new");
    let all = tonic::Request::new(RangeRequest { key: vec![0], range_end: vec![0], ..RangeRequest::default() });
    let call = client.unary(all, "/etcdserverpb.KV/Range".parse().expect("a path"), tonic_prost::ProstCodec::default());
    let answer: RangeResponse = soon(call).await.expect("the keys can be read").into_inner();
    let text = String::from_utf8_lossy;
    answer.kvs.iter().map(|kv| format!("etcd keys: {} {} lease {}", text(&kv.key), text(&kv.value), kv.lease)).collect()
}

/// All keys are one fact, so that a key that was removed cannot return.
fn keys(name: &str, agent: &Agent) -> impl Iterator<Item = String> {
    let answer = agent.get("/v2/keys");
    let keys = list(&answer["keys"]).iter().map(|key| format!("{} {}", text(&key["fingerprint"]), key["in_use"]));
    std::iter::once(format!("keys: {name} {}", keys.collect::<Vec<_>>().join(", ")))
}

fn registrations(name: &str, agent: &Agent) -> Facts {
    let answer = agent.get("/v2/registrations");
    let mut found = Facts::new();
    found.extend(answer["maintenance"]["reason"].as_str().map(|reason| format!("maintenance: {name} {reason}")));
    let mut kept = Vec::new();
    for one in list(&answer["registrations"]) {
        let id = text(&one["record"]["id"]);
        found.extend(one["maintenance"]["reason"].as_str().map(|reason| format!("maintenance: {name} {id} {reason}")));
        if one["kept"] == true {
            kept.push(id);
            found.insert(format!("registrations: {name} {id}"));
            found.extend(lasting_fields(&one["record"]).map(|field| format!("record fields: {name} {id} {field}")));
        }
    }
    // All ids are one fact too, so that a registration that was removed cannot return.
    kept.sort_unstable();
    found.insert(format!("all registrations: {name} {}", kept.join(", ")));
    found
}

pub(crate) fn checks(name: &str, agent: &Agent) -> Facts {
    let fact = |check: &Value| {
        let (id, kind) = (text(&check["id"]), text(&check["kind"]));
        // The status of any other check depends on what runs on this machine.
        format!("checks: {name} {id} {kind} {}", if kind == "ttl" { text(&check["status"]) } else { "-" })
    };
    list(&agent.get("/v2/checks")["checks"]).iter().map(fact).collect()
}

/// The fields of the file of services after the agent has written it again. No API shows all of them.
pub(crate) fn saved_again(name: &str, agent: &Agent, dir: &Path) -> Facts {
    let passing = json!({"service": "passing", "id": "passing", "address": {"host": "127.0.0.1", "port": 1}});
    for (method, body) in [("PUT", passing), ("DELETE", Value::Null)] {
        let (status, answer) = agent.ask(method, "/v2/registrations/passing", &body);
        assert!((200..300).contains(&status), "{answer}");
    }
    let fields = state_file_fields(&dir.join(name).join("services.jsonl"));
    fields.iter().map(|field| format!("saved fields: {name} {field}")).collect()
}

/// The fields of all entries of a state file, each with the id of its entry and its value.
pub(crate) fn state_file_fields(path: &Path) -> Facts {
    let entries = state_file_entries(path);
    entries.iter().flat_map(|entry| lasting_fields(entry).map(|field| format!("{} {field}", id_of(entry)))).collect()
}

/// The entries of a state file. In a journal, the last line about an id holds.
pub(crate) fn state_file_entries(path: &Path) -> Vec<Value> {
    let mut entries = BTreeMap::new();
    for line in fs::read_to_string(path).expect("it is there").lines().skip(1) {
        let entry = serde_json::from_str::<Value>(line).expect("JSON")["entry"].take();
        if let Some(id) = entry["removed"].as_str() {
            entries.remove(id);
        } else if entry["changes"].is_null() {
            entries.insert(id_of(&entry).as_str().unwrap_or(line).to_owned(), entry);
        }
    }
    entries.into_values().collect()
}

/// An entry of the file of statements has a key in place of an id.
fn id_of(entry: &Value) -> &Value {
    let has_key = ["statement", "clock", "copy", "contact"].iter().any(|kind| !entry[kind].is_null());
    &entry[if has_key { "key" } else { "id" }]
}

/// Paths with their values, but for those that change while a member runs.
pub(crate) fn lasting_fields(value: &Value) -> impl Iterator<Item = String> {
    let changing = [".registered_at", ".status", ".since_ms", ".level", ".healthy"];
    let is_lasting = move |path: &str| !changing.iter().any(|it| path.contains(it));
    let shown =
        |(path, leaf): (String, &Value)| format!("{path} {}", leaf.as_str().map_or(leaf.to_string(), str::to_owned));
    // The metadata of an entry has the state of its checks, as JSON in a string.
    let has_check_state = |leaf: &Value| text(leaf).contains("\"since_ms\"");
    leaves(value).into_iter().filter(move |(path, leaf)| is_lasting(path) && !has_check_state(leaf)).map(shown)
}

/// The configuration files that are accepted, and whose settings match their lines `# shows: PATTERN`.
fn configs(tidings: &CommandLine<'_>) -> Facts {
    let is_understood = |file: &String| {
        let shown = tidings.run(&format!("tidings config show --config config/{file}"));
        let written = fs::read_to_string(tidings.dir.join("config").join(file)).expect("it is there");
        let is_shown = |pattern: &String| Regex::new(pattern).expect("a regular expression").is_match(&shown.text);
        shown.code == Some(0) && captured("# shows: (.*)", &written).iter().all(is_shown)
    };
    let files = files_below(&tidings.dir.join("config"));
    files.into_iter().filter(is_understood).map(|file| format!("configs: config/{file}")).collect()
}
