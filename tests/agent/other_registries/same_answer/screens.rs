//! Reads from each screen which instances of a service get calls, as a person or a program would.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::process::Stdio;
use std::sync::{Arc, Mutex};

use serde_json::Value;
use tidings::registry::Registry;
use tidings_commands::output::jsonl::OwnMember;
use tidings_commands::output::printer::{PrintMode, Printer};
use tidings_commands::output::view::ShownView;
use tidings_commands::output::{Output, table};
use tidings_core::view::scope::LookupScope;

use super::interfaces::Interfaces;
use crate::support::process::{outcome, output, tidings_at, without_settings};

/// All instances in these tests are in this network.
const NETWORK: &str = "10.0.0.";

/// Gives the view on its input to the scripts of the web page, and prints what the page says of each instance.
const ASK_THE_PAGE: &str = "
import { readFileSync } from 'node:fs';
import { callsOf, facts } from './facts.js';
import { addressOf, idOf, takeView } from './known.js';
takeView(JSON.parse(readFileSync('view.json', 'utf8')));
for (const one of facts().instances) console.log(`${idOf(one)} at ${addressOf(one)} ${callsOf(one).words}`);
";

/// What all screens of an agent show at one moment.
pub(super) struct Screens<'a> {
    interfaces: &'a Interfaces,
    pub(super) top: String,
    pub(super) table: String,
    pub(super) services: String,
    pub(super) doctor: String,
    /// `None` if Node.js is not installed.
    page: Option<String>,
}

impl<'a> Screens<'a> {
    pub(super) fn of(interfaces: &'a Interfaces) -> Self {
        let view = ShownView::of(&interfaces.agent.registry.scoped(LookupScope::all()), &"test".into());
        Self {
            interfaces,
            top: top(interfaces),
            table: plain(&table::render(&view, None, 300, 300)),
            services: command(interfaces, &["services"]),
            doctor: command(interfaces, &["doctor"]),
            page: page(&interfaces.get("/v2/view")),
        }
    }

    /// Says how each screen differs from `expected`, the ports that get calls. The ids of the instances begin with the
    /// name of their service and a slash.
    pub(super) fn differences(&self, service: &str, expected: &BTreeSet<u16>) -> Vec<String> {
        let listed = self.interfaces.agent.registry.reader().service(service);
        let listed: Vec<_> = listed.iter().flat_map(|service| service.all().iter()).collect();
        let (get, explain) = ["get", "explain"].map(|name| command(self.interfaces, &[name, service])).into();
        let says_yes = |rest: &str| rest.get(1..).is_some_and(|calls| calls.starts_with("yes"));
        let explained_out = ports(&explain, service, |rest| rest.starts_with("getsnocalls"));
        let all_ports = listed.iter().map(|one| one.instance.address.port);
        let mut answers = vec![
            ("get", ports(&get, service, says_yes)),
            ("top", ports(&self.top, service, says_yes)),
            ("the table", ports(&self.table, service, says_yes)),
            // It passes over the healthy instances of a service in trouble.
            ("explain", all_ports.filter(|port| !explained_out.contains(port)).collect()),
        ];
        answers.extend(
            self.page.iter().map(|page| ("the page", ports(page, service, |rest| rest.starts_with("getscalls")))),
        );
        let wrong = answers.into_iter().filter(|(_, ports)| ports != expected);
        let mut wrong: Vec<_> = wrong.map(|(screen, ports)| format!("{screen} shows {ports:?}")).collect();
        let row = self.services.lines().find_map(|line| line.strip_prefix(&format!("{service} ")));
        let called = row.and_then(|row| row.split_whitespace().nth(3)?.parse().ok()).unwrap_or(0);
        wrong.extend((called != expected.len()).then(|| format!("services shows {row:?}")));
        wrong.into_iter().map(|what| format!("{service}: {what}, but {expected:?} get calls")).collect()
    }
}

pub(super) fn command(interfaces: &Interfaces, arguments: &[&str]) -> String {
    output(&mut tidings_at(&interfaces.agent.http.addr().to_string(), arguments)).1
}

/// The ports in the rows of a service. `is_meant` gets the rest of a row after the port, without spaces.
fn ports(screen: &str, service: &str, is_meant: impl Fn(&str) -> bool) -> BTreeSet<u16> {
    let port = |row: &str| {
        let row: String = row.split_whitespace().collect();
        let (before, rest) = row.rsplit_once(NETWORK)?;
        let (_, rest) = rest.split_once(':')?;
        let (port, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
        let id = before.strip_prefix(&format!("{service}{service}/")).or(before.strip_prefix(&format!("{service}/")));
        (id.is_some() && is_meant(rest)).then(|| port.parse().ok())?
    };
    screen.split(['\n', '│']).filter_map(port).collect()
}

fn plain(text: &str) -> String {
    anstream::adapter::strip_str(text).to_string()
}

/// The first picture of `tidings top` in a large terminal. It lacks the spaces, which are moves of the cursor.
fn top(interfaces: &Interfaces) -> String {
    let mut script = without_settings("script");
    script.args(["-qec", "stty rows 200 cols 250; exec \"$PROGRAM\" top", "/dev/null"]).env("SHELL", "sh");
    script
        .env("PROGRAM", env!("CARGO_BIN_EXE_tidings"))
        .env("TIDINGS_HTTP_ADDR", interfaces.agent.http.addr().to_string());
    let mut child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("util-linux is installed");
    let mut keys = child.stdin.take().unwrap();
    keys.write_all(b"q\n").unwrap();
    plain(&outcome(child).1)
}

fn page(view: &Value) -> Option<String> {
    without_settings("node").arg("--version").output().ok()?;
    let dir = tempfile::tempdir().unwrap();
    for file in
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/crates/interfaces/src/ui")).unwrap().map(Result::unwrap)
    {
        std::fs::copy(file.path(), dir.path().join(file.file_name())).unwrap();
    }
    let files = [("package.json", r#"{"type":"module"}"#), ("ask.js", ASK_THE_PAGE), ("view.json", &view.to_string())];
    files.iter().for_each(|(name, text)| std::fs::write(dir.path().join(name), text).unwrap());
    let (code, stdout, stderr) = output(without_settings("node").arg("ask.js").current_dir(dir.path()));
    assert_eq!(code, Some(0), "{stderr}");
    Some(stdout)
}

/// What `tidings node --output jsonl` prints for a member.
#[derive(Clone, Default)]
pub(super) struct JsonLines(Arc<Mutex<Vec<u8>>>);

impl JsonLines {
    pub(super) fn follow(registry: &Registry) -> Self {
        let (lines, registry) = (Self::default(), registry.scoped(LookupScope::all()));
        let output = Output::to(lines.clone()).unwrap();
        tokio::spawn(async move {
            let (cluster, name, peer) = ("test".into(), Arc::clone(registry.name()), registry.peer());
            let me = OwnMember { cluster, name, peer, is_insecure: false, http: None, dns: None };
            let (mut events, mut printer) =
                (registry.events(), Printer::new(PrintMode::Jsonl, &registry, &me, &output));
            printer.print_differences().await.unwrap();
            while let Some(first) = events.next_report().await {
                printer.print_events(first, &mut events).await.unwrap();
            }
        });
        lines
    }

    /// The ports that a program would call, which believes the last `gets_calls` of each instance.
    pub(super) fn ports(&self, service: &str) -> BTreeSet<u16> {
        let bytes = self.0.lock().unwrap().clone();
        let mut last = BTreeMap::new();
        for line in serde_json::Deserializer::from_slice(&bytes).into_iter::<Value>().map(Result::unwrap) {
            if line["service"] == service && line["gets_calls"].is_boolean() {
                last.insert([&line["member_id"], &line["instance"]].map(Value::to_string), line);
            }
        }
        let called = last.into_values().filter(|line| line["gets_calls"] == true);
        called.map(|line| line["record"]["address"]["port"].as_u64().unwrap().try_into().unwrap()).collect()
    }
}

impl Write for JsonLines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
