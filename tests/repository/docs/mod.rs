//! Checks the documentation: its links, its example programs, the arguments of its commands, and the names in its
//! inline code. Commands that ask an agent are also run.
#![cfg(unix)]

mod http_api;
mod inline_names;
mod metrics;
mod rust_links;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::TryRecvError;

use crate::support::blocking::{eventually, poll};
use crate::support::cluster;
use crate::support::files::{File, files, none, root};
use crate::support::port::{ReservedPort, reserve};
use crate::support::process::{ANY_PORT, Process, output, tidings, without_settings};

/// The ports in the commands of the documentation: gossip, the web server, HTTP and DNS. The test that runs these
/// commands replaces them by its own.
const PORTS: [&str; 4] = ["7900", "8080", "8500", "8600"];

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let documents: BTreeMap<String, File> =
        files("", ".md").into_iter().map(|file| (file.name.clone(), file)).collect();
    let (mut breaches, mut followed) = (Vec::new(), 0);
    for file in documents.values() {
        let dir = Path::new(&file.name).parent().expect("it names a file");
        for (line, text) in prose(file) {
            let targets = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
            for target in targets.filter(|target| !target.contains("://")) {
                followed += 1;
                let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
                let path = if path.is_empty() { file.name.clone() } else { without_dots(&dir.join(path)) };
                if !root().join(&path).exists() {
                    breaches.push(file.breach(line, format!("there is no file {path}")));
                } else if !anchor.is_empty() && !documents.get(&path).is_some_and(|to| anchors(to).contains(anchor)) {
                    breaches.push(file.breach(line, format!("{path} has no heading #{anchor}")));
                }
            }
        }
    }
    assert!(followed > 50, "found only {followed} links: this test looks in the wrong place");
    none("every link leads to a file and a heading", breaches);
}

/// The lines outside of code blocks.
fn prose(file: &File) -> impl Iterator<Item = (usize, &str)> {
    let mut in_code = false;
    file.lines().filter(move |(_, text)| {
        let is_fence = text.trim_start().starts_with("```");
        in_code ^= is_fence;
        !in_code && !is_fence
    })
}

/// A relative path without `..`, as in [`File::name`].
fn without_dots(path: &Path) -> String {
    let mut parts = Vec::new();
    for part in path.to_str().expect("it is text").split('/') {
        match part {
            ".." => drop(parts.pop()),
            "." | "" => {}
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

/// The anchors that GitHub gives to the headings of a document.
fn anchors(file: &File) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (_, text) in prose(file).filter(|(_, text)| text.starts_with('#')) {
        let anchor = anchor(text.trim_start_matches('#').trim());
        // GitHub numbers the headings with the same text, from the second one on.
        let numbered = (1..).map(|number| format!("{anchor}-{number}"));
        let free = std::iter::once(anchor.clone()).chain(numbered).find(|anchor| !found.contains(anchor));
        found.extend(free);
    }
    found
}

/// The anchor of the first heading with this title.
fn anchor(title: &str) -> String {
    title.to_lowercase().replace(' ', "-").chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

#[test]
fn the_programs_in_the_docs_are_the_examples_that_are_tested() {
    let mut shown = BTreeSet::new();
    for file in files("", ".md") {
        for block in file.text.split("<!-- examples/").skip(1) {
            let (name, rest) = block.split_once(" -->\n```rust").expect("a program follows");
            let (_attributes, rest) = rest.split_once('\n').expect("a program follows");
            let (program, _) = rest.split_once("```\n").expect("it ends");
            let example = fs::read_to_string(root().join("crates/tidings/examples").join(name));
            let is_part = example.expect("there is such an example").contains(program);
            assert!(is_part, "{} shows another program than examples/{name}", file.name);
            shown.insert(file.name.clone());
        }
    }
    assert!(shown.contains("README.md") && shown.contains("docs/reference/library.md"), "only {shown:?} show examples");
}

#[test]
fn no_example_in_a_doc_comment_is_only_compiled() {
    let mut breaches = Vec::new();
    for file in ["crates", "src"].into_iter().flat_map(|dir| files(dir, ".rs")) {
        for (line, text) in file.lines() {
            let Some(doc) = ["/// ", "//! "].iter().find_map(|mark| text.trim().strip_prefix(mark)) else { continue };
            let is_skipped = doc.starts_with("```") && (doc.contains("no_run") || doc.contains("ignore"));
            let opens_hidden_function =
                (doc.starts_with("# fn ") || doc.starts_with("# async fn ")) && doc.ends_with('{');
            if is_skipped || (opens_hidden_function && !doc.contains("fn main(")) {
                breaches.push(file.breach(line, "run this example in `main`, and assert what it promises"));
            }
        }
    }
    none("examples are run", breaches);
}

/// A command of a code block, with all its lines.
struct DocumentedCommand {
    line: usize,
    text: String,
}

/// The commands in the `sh` blocks of a document, and those after `$ ` in blocks that also show the output.
fn commands(file: &File) -> Vec<DocumentedCommand> {
    let mut found: Vec<DocumentedCommand> = Vec::new();
    let mut block = None;
    let mut is_open = false;
    for (line, text) in file.lines() {
        if let Some(language) = text.trim_start().strip_prefix("```") {
            block = if block.is_none() { Some(language) } else { None };
            continue;
        }
        match (block, text.strip_prefix("$ ")) {
            (Some(_), _) if is_open => {
                let command = &mut found.last_mut().expect("it is open").text;
                *command = format!("{command}\n{text}");
            }
            (Some("sh"), _) => found.push(DocumentedCommand { line, text: text.to_owned() }),
            (Some("text" | "console"), Some(text)) => found.push(DocumentedCommand { line, text: text.to_owned() }),
            _ => continue,
        }
        // The next line belongs to the same command if this one ends with a backslash or inside quotes.
        let command = &found.last().expect("it was found just now").text;
        is_open = command.ends_with('\\') || shell_words::split(command).is_err();
    }
    found
}

#[test]
fn every_command_in_the_docs_has_valid_arguments() {
    let (mut breaches, mut checked) = (Vec::new(), 0);
    for file in files("", ".md") {
        for command in commands(&file) {
            let words = shell_words::split(&command.text).expect("the quotes are closed");
            let is_operator = |word: &String| ["|", "||", "&", "&&", ";"].contains(&word.as_str());
            for (program, arguments) in words.split(is_operator).filter_map(call) {
                let Some(program) = built(program) else {
                    eprintln!("skipped, because `cargo sim` has not built {program}: {}", command.text);
                    continue;
                };
                checked += 1;
                if let Err(why) = check_arguments(program, arguments) {
                    breaches.push(file.breach(command.line, why));
                }
            }
        }
    }
    assert!(checked > 10, "found only {checked} commands: this test looks in the wrong place");
    none("every command in the docs has valid arguments", breaches);
}

/// The program of this repository that a command starts, also with `cargo run` or `cargo sim`, and its arguments.
fn call(words: &[String]) -> Option<(&'static str, &[String])> {
    let is_redirection = |word: &String| word.trim_start_matches(['1', '2', '&']).starts_with(['<', '>']);
    let end = words.iter().position(is_redirection).unwrap_or(words.len());
    // Variables can stand before the program: `TIDINGS_KEY=... tidings node`.
    let start = words[..end].iter().position(|word| !word.contains('='))?;
    let (program, arguments) = words[start..end].split_first()?;
    match program.as_str() {
        "tidings" => Some(("tidings", arguments)),
        "tidings-sim" => Some(("tidings-sim", arguments)),
        "cargo" if arguments.first()? == "sim" => Some(("tidings-sim", &arguments[1..])),
        "cargo" if arguments.first()? == "run" => {
            let (cargo, arguments) = arguments.split_at(arguments.iter().position(|word| word == "--")?);
            let is_sim = cargo.iter().any(|word| word == "tidings-sim");
            Some((if is_sim { "tidings-sim" } else { "tidings" }, &arguments[1..]))
        }
        _ => None,
    }
}

/// The program as a command. `None` for the simulator if it is not built. Cargo always builds `tidings` for this test.
fn built(program: &str) -> Option<Command> {
    if program == "tidings" {
        return Some(tidings(&[]));
    }
    let target = Path::new(env!("CARGO_BIN_EXE_tidings")).ancestors().nth(2)?;
    let path = target.join("sim").join(program);
    path.exists().then(|| without_settings(path))
}

/// Runs the program with these arguments and `--help`. The program then refuses wrong arguments, but does not notice
/// missing ones. So this function looks for the required flags in the help text.
fn check_arguments(mut program: Command, arguments: &[String]) -> Result<(), String> {
    // What follows `--` belongs to another program.
    let own = arguments.split(|word| word == "--").next().unwrap_or_default();
    let (code, help, stderr) = output(program.args(own).arg("--help"));
    if code != Some(0) {
        return Err(stderr.lines().next().unwrap_or("it fails").to_owned());
    }
    if own == ["--version"] {
        return Ok(());
    }
    let usage = help.lines().find(|line| line.starts_with("Usage: ")).ok_or("the help has no usage")?;
    let mut required = usage.split(' ').filter(|word| word.starts_with("--") && word.len() > 2);
    required.find(|flag| !own.iter().any(|word| word == flag)).map_or(Ok(()), |flag| Err(format!("{flag} is missing")))
}

#[test]
fn unknown_arguments_are_found() {
    let check = |arguments: &str| {
        let words = shell_words::split(arguments).expect("the quotes are closed");
        check_arguments(tidings(&[]), &words)
    };
    assert_eq!(check("node --name a --cluster demo"), Ok(()));
    assert!(check("node --name a --cluster demo --such").is_err_and(|why| why.contains("'--such'")));
    assert!(check("such").is_err_and(|why| why.contains("'such'")));
    assert_eq!(check("node --name a"), Err("--cluster is missing".to_owned()));
}

/// Starts the agent and the web server as the README says, and runs all commands of the documentation that ask the
/// agent for the service `web`.
#[test]
fn the_agent_of_the_readme_answers_the_commands_of_the_docs() {
    if !is_installed("python3") {
        return;
    }
    let documents = files("", ".md");
    let readme = documents.iter().find(|file| file.name == "README.md").expect("it is there");
    let (_, section) = readme.text.split_once("\n## As a node\n").expect("there is this section");
    let start = section.split("```sh\n").nth(1).and_then(|rest| rest.split("```").next()).expect("it has commands");
    let servers = DocumentedServers::start(start);
    let mut asked = 0;
    for command in documents.iter().flat_map(commands).filter(|command| asks_for_web(&command.text)) {
        asked += 1;
        if is_installed(command.text.split(' ').next().expect("it has a first word")) {
            servers.ask(&command.text.replace("INDEX", "0"));
        }
    }
    assert!(asked >= 8, "found only {asked} commands: this test looks in the wrong place");
}

/// Whether a command asks an agent for the service `web`. Commands with a POST do not count, because they change the
/// service. Neither do those with a selector, because they find no instance here.
fn asks_for_web(command: &str) -> bool {
    let asks = ["tidings get web", "curl ", "dig "].iter().any(|start| command.starts_with(start));
    asks && command.contains("web") && !command.contains("POST") && !command.contains("--selector")
}

/// Whether this program is installed. If not, prints that its commands are skipped, or fails if `TIDINGS_REQUIRE_PEERS`
/// is set.
fn is_installed(program: &str) -> bool {
    let found = program == "tidings"
        || Command::new("sh").args(["-c", &format!("command -v {program}")]).output().is_ok_and(|o| o.status.success());
    assert!(found || std::env::var_os("TIDINGS_REQUIRE_PEERS").is_none(), "{program} is not installed");
    if !found {
        eprintln!("skipped: {program} is not installed");
    }
    found
}

/// The agent and the web server that a code block starts in the background. They end when this is dropped.
struct DocumentedServers {
    agent: Process,
    web: Process,
    /// Their ports, in the order of [`PORTS`].
    ports: Vec<String>,
    _web_port: ReservedPort,
}

impl DocumentedServers {
    fn start(block: &str) -> Self {
        let jobs: Vec<&str> = block.lines().map(|line| line.strip_suffix(" &").expect("a background job")).collect();
        let [dev, run] = jobs[..] else { panic!("these are not an agent and a web server: {block}") };
        let start = |job: &str, settings: &[(&str, &str)]| {
            let mut command = bash(&format!("exec {job}"));
            command.env("TIDINGS_CLUSTER", cluster()).env("TIDINGS_BIND", ANY_PORT).envs(settings.iter().copied());
            Process::start(&mut command)
        };
        let agent = start(&format!("{dev} --http {ANY_PORT} --dns {ANY_PORT} --output jsonl"), &[]);
        let ready = agent.until("ready", |_| true);
        let [gossip, http, dns] = ["addr", "http", "dns"].map(|field| ready[field].as_str().expect("an address"));
        let web_port = reserve();
        let port = |addr: &str| addr.rsplit(':').next().expect("it has a port").to_owned();
        let ports = [gossip, &web_port.addr.to_string(), http, dns].map(port).to_vec();
        let web = start(&format!("{} 2>&1", with_ports(run, &ports)), &[("TIDINGS_JOIN", gossip)]);
        Self { agent, web, ports, _web_port: web_port }
    }

    /// Runs a command until it succeeds and prints the port of the web server.
    fn ask(&self, command: &str) {
        let [command, web, http] = [command, "8080", "127.0.0.1:8500"].map(|text| with_ports(text, &self.ports));
        let mut log = Vec::new();
        poll(|| {
            let (code, stdout, stderr) = output(bash(&command).env("TIDINGS_HTTP_ADDR", &http));
            let answer = stdout + &stderr;
            if code == Some(0) && answer.contains(&web) {
                return Ok(());
            }
            log.extend(self.agent.lines.try_iter().chain(self.web.lines.try_iter()));
            Err(format!("{command}\nfinds no web server at port {web}: {answer}\nOutput of the servers: {log:#?}"))
        });
    }
}

impl Drop for DocumentedServers {
    fn drop(&mut self) {
        // `tidings run` must end the web server, which is in a process group of its own. The output ends with both.
        self.web.signal("TERM");
        eventually("the web server has ended", || {
            self.web.lines.try_iter().for_each(drop);
            self.web.lines.try_recv() == Err(TryRecvError::Disconnected)
        });
    }
}

/// Replaces [`PORTS`] in a text.
fn with_ports(text: &str, ports: &[String]) -> String {
    // The ports are replaced in two steps, because a free port such as 48500 can contain one of [`PORTS`].
    let mark = |place: usize| format!("<port {place}>");
    let marked = PORTS.iter().enumerate().fold(text.to_owned(), |text, (place, port)| text.replace(port, &mark(place)));
    ports.iter().enumerate().fold(marked, |text, (place, port)| text.replace(&mark(place), port))
}

/// A shell that runs a script. It finds the tested `tidings`.
fn bash(script: &str) -> Command {
    let programs = Path::new(env!("CARGO_BIN_EXE_tidings")).parent().expect("it is in a directory").display();
    let path = std::env::var("PATH").unwrap_or_default();
    let mut command = without_settings("bash");
    command.args(["-c", script]).env("PATH", format!("{programs}:{path}"));
    command
}
