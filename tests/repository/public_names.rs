//! Compares every name that users depend on with `tests/public-names.txt`: metrics, counters, settings, commands, and
//! the fields of JSON. So no name changes by accident.
//!
//! The names come from the program itself. Events that only a failure causes are known by their names alone, because
//! this test causes no failures.
#![cfg(unix)]

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::path::Path;
use std::process::Stdio;

use crate::support::PATIENCE;
use crate::support::process::{LINES_MAX, Process, node, output, tidings};
use crate::support::request::request;
use serde_json::Value;

/// The environment variable that makes this test write the list.
const UPDATE: &str = "UPDATE_PUBLIC_NAMES";

/// The control commands that the agent gets. Each answer is one line of JSON. The last command ends the agent.
const CONTROL: [&str; 14] = [
    "register name=web,addr=127.0.0.1:80,id=web,tag=a,meta.k=v,check=ttl:10m",
    "replace name=web,addr=127.0.0.1:80,id=web,version=1,zone=z,check=ttl:10m",
    "update web tag=b",
    "report service:web passing",
    "maintenance on web disk swap",
    "checks",
    "view",
    "stats",
    "explain a",
    "keys list",
    "withdraw web",
    "forget nobody",
    "?",
    "drain",
];

/// The names in the list, by the title of their section.
type Names<'a> = BTreeMap<&'a str, BTreeSet<String>>;

#[test]
fn public_names_are_those_of_the_list() {
    let mut agent = Agent::start();
    let mut names = Names::from([
        ("metrics", metrics(&agent.get("/metrics"))),
        ("stats", stats(&agent.json("/v2/stats"))),
        ("settings", settings()),
        ("commands", commands()),
        ("JSON of /v2", fields_of_v2(&agent.json("/v2/openapi.json"))),
    ]);
    let (mut events, control) = json_lines(&agent.answers());
    events.extend(listed(&agent.refusal, "; there are "));
    names.insert("events and JSON lines", events);
    names.insert("control commands", control);
    compare(&names);
}

fn compare(now: &Names) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/public-names.txt");
    let list = std::fs::read_to_string(&path).expect("the list is there");
    let listed = sections(&list);
    let gone: String = parts(&listed).difference(&parts(now)).map(|name| format!("\n- {name}")).collect();
    let new: String = parts(now).difference(&parts(&listed)).map(|name| format!("\n+ {name}")).collect();
    if gone.is_empty() && new.is_empty() {
        return;
    }
    assert!(
        std::env::var_os(UPDATE).is_some(),
        "these names have changed:{gone}{new}\n\nIf that is meant, write tests/public-names.txt again:\n  \
         {UPDATE}=1 cargo test --test repository public_names"
    );
    let section = |(title, names): (&&str, &BTreeSet<String>)| {
        let lines: String = names.iter().map(|name| format!("{name}\n")).collect();
        format!("# {title}\n{lines}")
    };
    std::fs::write(&path, now.iter().map(section).collect::<Vec<_>>().join("\n")).expect("it can be written");
}

fn sections(list: &str) -> Names<'_> {
    let (mut title, mut names) = ("", Names::new());
    for line in list.lines().filter(|line| !line.is_empty()) {
        match line.strip_prefix("# ") {
            Some(next) => title = next,
            None => drop(names.entry(title).or_default().insert(line.to_owned())),
        }
    }
    names
}

/// The single names in all lines, each with the title of its section. An operation may get a further parameter, and a
/// command a further argument, without the loss of a name.
fn parts(names: &Names) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (title, line) in names.iter().flat_map(|(title, lines)| lines.iter().map(move |line| (title, line))) {
        let without_arguments = if *title == "commands" { line.split(['[', '<']).next() } else { None };
        let mut words = without_arguments.unwrap_or(line).trim_end().split(" ?");
        let name = format!("{title}: {}", words.next().unwrap_or_default());
        found.extend(words.map(|parameter| format!("{name} ?{parameter}")));
        found.insert(name);
    }
    found
}

/// A running agent with all its interfaces.
struct Agent {
    process: Process,
    http: String,
    /// The error for an event that does not exist. It names all events of `/v2/events`.
    refusal: String,
}

impl Agent {
    fn start() -> Self {
        let (_, key, _) = output(&mut tidings(&["keygen"]));
        let mut command = node("a", &["--http", "127.0.0.1:0", "--dns", "127.0.0.1:0"]);
        let process = Process::start(command.env("TIDINGS_KEY", key.trim()).stdin(Stdio::piped()));
        let http = process.ready("http");
        let mut agent = Self { process, http, refusal: String::new() };
        agent.refusal = agent.get("/v2/events?event=none");
        agent
    }

    /// The body of a response, whatever its status is.
    fn get(&self, path: &str) -> String {
        request(&self.http, "GET", path, "", &Value::Null).expect("a response in time").1
    }

    fn json(&self, path: &str) -> Value {
        serde_json::from_str(&self.get(path)).expect("JSON")
    }

    /// Sends every control command, and SIGHUP before them. Returns all lines until the agent has ended.
    fn answers(&mut self) -> Vec<Value> {
        self.process.signal("HUP");
        let mut lines = Vec::new();
        let mut stdin = self.process.child.stdin.take().expect("it is piped");
        let next = || {
            let line = self.process.lines.recv_timeout(PATIENCE).ok()?;
            Some(serde_json::from_str::<Value>(&line).expect("JSON"))
        };
        while let Some(line) = next().filter(|_| lines.len() < LINES_MAX) {
            if line["event"] == "reloaded" {
                CONTROL.iter().for_each(|command| writeln!(stdin, "{command}").expect("the agent reads"));
            }
            lines.push(line);
        }
        lines
    }
}

/// The names of all metrics. Of a metric with a single label, each value of the label is also listed, except for the
/// labels `le` and `version`.
fn metrics(page: &str) -> BTreeSet<String> {
    let families = page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    let labels =
        page.lines().filter_map(|line| line.strip_prefix("tidings_")?.rsplit_once(' ')).filter(|(series, _)| {
            series.matches("=\"").count() == 1 && !series.contains("le=\"") && !series.contains("version=\"")
        });
    let labels = labels.map(|(series, _)| format!("tidings_{series}"));
    // Metrics of the process exist only on Linux, and have the names of Prometheus's client libraries.
    families.filter(|name| !name.starts_with("process_")).map(str::to_owned).chain(labels).collect()
}

fn stats(answer: &Value) -> BTreeSet<String> {
    let parts = ["stats", "http"].map(|part| answer[part].as_object().expect("an object"));
    parts.into_iter().flat_map(|part| part.keys().cloned()).collect()
}

/// The keys of the configuration file. Those of the table `[tuning]` are printed as comments with a value.
fn settings() -> BTreeSet<String> {
    let (_, shown, _) = output(&mut tidings(&["config", "show"]));
    let name = |line: &str| match (line.strip_prefix("# "), line.split_once(" = ")) {
        (None, Some((name, _))) => Some(name.to_owned()),
        (Some(line), Some(_)) => line.split_once(" = ").map(|(name, _)| format!("tuning.{name}")),
        (Some(line), None) => line.strip_suffix(" is not set").map(str::to_owned),
        (None, None) => None,
    };
    shown.lines().filter_map(name).collect()
}

/// The usage of every command, and its flags.
fn commands() -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut left = vec![Vec::new()];
    let global = flags(&help(&[]));
    while let Some(command) = left.pop() {
        let text = help(&command);
        let usage = text.lines().find_map(|line| line.strip_prefix("Usage: ")).expect("every command has a usage");
        found.insert(usage.to_owned());
        let name = [&["tidings".to_owned()], &command[..]].concat().join(" ");
        let own = flags(&text).into_iter().filter(|flag| command.is_empty() || !global.contains(flag));
        found.extend(own.map(|flag| format!("{name} {flag}")));
        let is_list = |part: &&str| part.starts_with("Commands:") || part.starts_with("Commands to ");
        let listed = text.split("\n\n").filter(is_list).flat_map(|list| list.lines().skip(1));
        let names = listed.filter(|line| !line.starts_with("   ")).filter_map(|line| line.split_whitespace().next());
        left.extend(names.filter(|name| *name != "help").map(|name| [&command[..], &[name.to_owned()]].concat()));
    }
    found
}

fn help(command: &[String]) -> String {
    output(tidings(&[]).args(command).arg("--help")).1
}

/// The flags of a help text. Each stands at the begin of its line, after two spaces or, without a short form, after
/// six. The examples at the end of the text are left out, because their lines can look the same.
fn flags(help: &str) -> BTreeSet<String> {
    let help = help.split("\nExamples:").next().unwrap_or_default();
    let is_flag = |line: &&str| line.starts_with("  -") || line.starts_with("      --");
    help.lines().filter(is_flag).map(|line| line.trim().split("  ").next().unwrap_or_default().to_owned()).collect()
}

/// Every operation of `/v2` with its parameters, and the fields of every schema with their fixed values.
fn fields_of_v2(document: &Value) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (path, operations) in document["paths"].as_object().expect("an object") {
        for (method, operation) in operations.as_object().expect("an object") {
            let parameters = operation["parameters"].as_array().into_iter().flatten();
            let names = parameters.filter(|one| one["in"] == "query").filter_map(|one| one["name"].as_str());
            let query: String = names.map(|name| format!(" ?{name}")).collect();
            found.insert(format!("{} {path}{query}", method.to_uppercase()));
        }
    }
    for (name, schema) in document["components"]["schemas"].as_object().expect("an object") {
        add_fields(schema, name, &mut found);
    }
    found
}

fn add_fields(schema: &Value, path: &str, found: &mut BTreeSet<String>) {
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        add_fields(field, &path, found);
        found.insert(path);
    }
    for part in ["items", "additionalProperties"].iter().filter_map(|part| schema.get(part)) {
        add_fields(part, path, found);
    }
    found.extend(schema["enum"].as_array().into_iter().flatten().map(|value| format!("{path} = {value}")));
}

/// The events of these lines with their fields, and the control commands, which the error for `?` lists.
fn json_lines(lines: &[Value]) -> (BTreeSet<String>, BTreeSet<String>) {
    let (mut events, mut control) = (BTreeSet::new(), BTreeSet::new());
    for line in lines {
        let event = line["event"].as_str().expect("every line has an event");
        events.insert(event.to_owned());
        add_keys(line, event, &mut events);
        control.extend(listed(line["reason"].as_str().unwrap_or_default(), "; allowed: "));
    }
    assert!(!control.is_empty(), "no error lists the control commands: {lines:?}");
    (events, control)
}

fn add_keys(value: &Value, path: &str, found: &mut BTreeSet<String>) {
    match value {
        Value::Array(all) => all.iter().for_each(|one| add_keys(one, path, found)),
        Value::Object(fields) => {
            for (name, value) in fields {
                let path = format!("{path}.{name}");
                // The keys in `meta` are not fixed, and those in `stats` are in a section of their own.
                if !matches!(name.as_str(), "meta" | "stats") {
                    add_keys(value, &path, found);
                }
                found.insert(path);
            }
        }
        _ => {}
    }
}

/// The names that follow the words `after` in a text, separated by commas.
fn listed(text: &str, after: &str) -> Vec<String> {
    let names = text.split_once(after).map(|(_, names)| names.split('"').next().unwrap_or_default());
    names.into_iter().flat_map(|names| names.split(", ")).map(str::to_owned).collect()
}
