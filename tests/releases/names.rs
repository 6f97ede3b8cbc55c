//! The names that the docs of the last release show still work: commands, flags, variables, routes, JSON keys, events,
//! counters and metrics.

use std::io::Write as _;

use serde_json::Value;
#[allow(unused_imports, reason = "the docs show these paths of the agent's library")]
use tidings_agent::{dns::DnsServer, http::server::HttpServer};

use crate::agent::{Agent, leaves, lines_until, list, text};
use crate::command_line::{CommandLine, captured};
use crate::release::{Facts, Program, Release};
use crate::support::blocking::eventually;
use crate::support::cluster;
use crate::support::files::root;
use crate::support::process::ANY_PORT;

/// The address that a plan gives for its second member.
const PLANNED_BETA: &str = "127.0.0.1:7901";

/// Fields that must not be frozen. Stalls occur only on a busy machine, and an agent notes the reason of an outage in
/// the background.
const DEPEND_ON_TIMING: [&str; 4] =
    [".stalls.classes[]", ".members[].stall_figure_ms", ".member.stall_figure_ms", "--output json .outages[].reason"];

#[test]
fn the_names_of_the_last_release_still_work() {
    let release = Release::last(root());
    let copy = release.copy();
    let tidings = CommandLine { program: release.program(env!("CARGO_BIN_EXE_tidings")), dir: copy.path() };
    let has_region = release.plan["members"]["abroad"].is_string();
    let abroad = has_region.then(|| Agent::start(&tidings, &release, "abroad", ""));
    let peer = abroad.as_ref().map(|abroad| format!("--peer us=http://{}", abroad.http)).unwrap_or_default();
    let options = format!("--data-dir fresh --dns {ANY_PORT} {peer} {}", text(&release.plan["options"]));
    let mut alpha = Agent::start(&tidings, &release, "alpha", &options);
    let beta = Agent::start(&tidings, &release, "beta", &format!("--join {}", alpha.gossip));
    alpha.wait_for("beta");
    if has_region {
        eventually("the region is imported", || alpha.get("/v2/sources")["sources"][0]["instances"] == 1);
    }

    let mut found = tidings.names("tidings");
    found.extend(routes(&release.plan, &alpha, &beta.gossip));
    found.extend(metrics(&alpha));
    found.extend(calls(&release.plan, &tidings, &alpha));
    found.extend(control(&release, &mut alpha));
    if !release.plan["identities"].is_null() {
        found.extend(with_identity(&release, &tidings));
    }
    found.retain(|fact| !DEPEND_ON_TIMING.iter().any(|field| fact.contains(field)));
    release.require_names(Program::Agent, &found);
}

/// The names that only an agent with an identity has. Its authority is new, because the frozen one is for another
/// cluster name than that of the test.
fn with_identity(release: &Release, tidings: &CommandLine<'_>) -> Facts {
    let plan = &release.plan["identities"];
    let works = |line: &&str| tidings.run(&line.replace("demo", cluster())).code == Some(0);
    let mut found: Facts =
        list(&plan["setup"]).iter().map(text).filter(works).map(|it| format!("calls: {it}")).collect();
    let agent = Agent::start(tidings, release, "epsilon", "");
    found.extend(calls(plan, tidings, &agent));
    eventually("the agent has counted", || !agent.get("/v2/identity")["offending_members"].is_null());
    eventually("the expected service is missed", || !list(&agent.get("/v2/services")["outages"]).is_empty());
    found.extend(routes(plan, &agent, PLANNED_BETA));
    found.extend(metrics(&agent));
    found
}

/// `beta` is the real address of the second member.
fn routes(plan: &Value, agent: &Agent, beta: &str) -> Facts {
    let mut found = Facts::new();
    for request in list(&plan["requests"]) {
        let (method, path) = (text(&request[0]), text(&request[1]));
        let body = serde_json::from_str(&request[2].to_string().replace(PLANNED_BETA, beta)).expect("JSON");
        let (status, answer) = agent.ask(method, path, &body);
        if (200..300).contains(&status) {
            found.insert(format!("routes: {method} {path} {status}"));
            let kind =
                if path == "/v2/stats" { "counters:".to_owned() } else { format!("JSON fields: {method} {path}") };
            found.extend(fields(&kind, &answer));
        }
    }
    found
}

/// The path and the type of every value, if `answer` is JSON.
fn fields(kind: &str, answer: &str) -> Facts {
    let type_of = |leaf: &Value| match leaf {
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        _ => "text",
    };
    let answer = serde_json::from_str(answer).unwrap_or_default();
    leaves(&answer).into_iter().map(|(path, leaf)| format!("{kind} {path} {}", type_of(leaf))).collect()
}

fn metrics(agent: &Agent) -> Facts {
    let (_, page) = agent.ask("GET", "/metrics", &Value::Null);
    let mut found: Facts =
        captured(r"(?m)^# TYPE (tidings_.*)", &page).iter().map(|it| format!("metrics: {it}")).collect();
    for series in captured(r"(?m)^(tidings_\w+)\{(.*)\}", &page).chunks(2) {
        let labels = captured(r#"\b((?:limit|queue|why|result|state)="\w+")"#, &series[1]);
        found.extend(labels.iter().map(|label| format!("labels: {} {label}", series[0])));
    }
    found
}

fn calls(plan: &Value, tidings: &CommandLine<'_>, agent: &Agent) -> Facts {
    let mut found = Facts::new();
    for line in list(&plan["calls"]).iter().map(text).filter(|line| Program::of(line) == Program::Agent) {
        let finished = tidings.run(&format!("TIDINGS_HTTP_ADDR={} {line}", agent.http));
        if finished.code == Some(0) {
            found.insert(format!("calls: {line}"));
            if line.ends_with("--output json") {
                found.extend(fields(&format!("JSON fields: {line}"), &finished.text));
            }
        }
    }
    found
}

/// Sends SIGHUP and the control commands, of which the last ends the agent. Returns the commands that it accepts, and
/// the fields of all lines that it has printed.
fn control(release: &Release, agent: &mut Agent) -> Facts {
    let mut found = Facts::new();
    let mut lines = std::mem::take(&mut agent.first_lines);
    agent.process.signal("HUP");
    lines.extend(lines_until(&agent.process, |event| event == "reloaded"));
    let mut stdin = agent.process.child.stdin.take().expect("it is piped");
    for command in release.planned("control") {
        // A command has one answer or several. The error for the line after it shows where they end.
        writeln!(stdin, "{command}\n?").expect("the agent reads");
        let answers = lines_until(&agent.process, |event| event == "error");
        let reason = text(&answers[answers.len() - 1]["reason"]).to_owned();
        lines.extend(answers);
        if reason.contains("\"?\"") {
            found.insert(format!("control: {}", command.split(' ').next().unwrap_or_default()));
        } else {
            lines.extend(lines_until(&agent.process, |event| event == "error"));
        }
    }
    writeln!(stdin, "drain").expect("the agent reads");
    lines.extend(lines_until(&agent.process, |event| event == "drained"));
    found.insert("control: drain".to_owned());
    lines.extend(agent.process.lines.iter().map(|line| serde_json::from_str::<Value>(&line).expect("JSON")));
    for line in &lines {
        let names = line.as_object().expect("an object").keys();
        found.extend(names.map(|name| format!("JSON lines: {} .{name}", text(&line["event"]))));
    }
    found
}
