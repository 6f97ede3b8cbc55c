//! An agent that runs in the copy of a release, and the JSON that it returns.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Stdio;

use serde_json::Value;

use crate::command_line::{CommandLine, captured};
use crate::release::Release;
use crate::support::blocking::{eventually, poll};
use crate::support::cluster;
use crate::support::process::{ANY_PORT, Process};
use crate::support::request::request;

/// The two members of every plan.
pub(crate) const MEMBERS: [&str; 2] = ["alpha", "beta"];

pub(crate) struct Agent {
    pub(crate) process: Process,
    /// The lines that it has printed up to `ready`.
    pub(crate) first_lines: Vec<Value>,
    pub(crate) gossip: String,
    pub(crate) http: String,
    log: AgentLog,
}

impl Agent {
    /// Starts the member `name` of the plan, on free ports and in the cluster of the test.
    pub(crate) fn start(tidings: &CommandLine<'_>, release: &Release, name: &str, more: &str) -> Self {
        let planned = release.plan["members"][name].as_str().expect("the plan has this member");
        let options = planned.replace("--cluster demo", &format!("--cluster {}", cluster()));
        let fixed = format!("--name {name} --bind {ANY_PORT} --http {ANY_PORT} --output jsonl --control stdin");
        let log = AgentLog(tidings.dir.join(format!("{name}.log")));
        let mut command = tidings.command(&format!("tidings node {fixed} {options} {more}"));
        let process = Process::start(command.stdin(Stdio::piped()).stderr(File::create(&log.0).expect("it is made")));
        let first_lines = lines_until(&process, |event| event == "ready");
        let address = |field: &str| first_lines[first_lines.len() - 1][field].as_str().expect("text").to_owned();
        Self { gossip: address("addr"), http: address("http"), process, first_lines, log }
    }

    /// The status and the body of the response.
    pub(crate) fn ask(&self, method: &str, path: &str, body: &Value) -> (u16, String) {
        let addr = if path.starts_with("/nacos/") { &self.log.nacos_addr() } else { &self.http };
        request(addr, method, path, "", body).expect("a response")
    }

    pub(crate) fn get(&self, path: &str) -> Value {
        serde_json::from_str(&self.ask("GET", path, &Value::Null).1).expect("JSON")
    }

    /// Waits until the agent has measured the round trip to the member `name`.
    pub(crate) fn wait_for(&self, name: &str) {
        let is_measured = || !self.get(&format!("/v2/members/{name}/explain"))["rtt_us"].is_null();
        eventually("the members have met", is_measured);
    }
}

/// The file with the standard error of an agent. It is printed if the test fails.
struct AgentLog(PathBuf);

impl AgentLog {
    /// Only the log names this address, at the level `info`.
    fn nacos_addr(&self) -> String {
        poll(|| captured(r"serving Nacos at (\S+)\n", &self.text()).pop().ok_or("Nacos is not served".to_owned()))
    }

    fn text(&self) -> String {
        fs::read_to_string(&self.0).unwrap_or_default()
    }
}

impl Drop for AgentLog {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprint!("{}", self.text());
        }
    }
}

/// Reads JSON lines up to and including the first whose event `is_last` accepts.
pub(crate) fn lines_until(process: &Process, is_last: impl Fn(&str) -> bool) -> Vec<Value> {
    let lines = std::cell::RefCell::new(Vec::new());
    process.find(|line| {
        lines.borrow_mut().push(line.clone());
        is_last(text(&line["event"]))
    });
    lines.into_inner()
}

/// Every value in a JSON document that is not null, with a path such as `.ports.admin` or `.tags[]`.
pub(crate) fn leaves(value: &Value) -> Vec<(String, &Value)> {
    let below =
        |step: String, inner| leaves(inner).into_iter().map(move |(path, leaf)| (format!("{step}{path}"), leaf));
    match value {
        Value::Null => Vec::new(),
        Value::Object(fields) => fields.iter().flat_map(|(name, inner)| below(format!(".{name}"), inner)).collect(),
        Value::Array(all) => all.iter().flat_map(|inner| below("[]".to_owned(), inner)).collect(),
        leaf => vec![(String::new(), leaf)],
    }
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
