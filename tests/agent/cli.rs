//! The `tidings` command from outside: arguments, exit codes, events on standard output, commands on standard input.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;

use crate::support::blocking::{eventually, poll};
use crate::support::cluster;
use crate::support::process::{ANY_PORT, Process, node, outcome, output, tidings};
use crate::support::request::request;
use serde_json::Value;

/// The second key of a key rotation. Its id is 34.
const SECOND_KEY: &str = "tdk1_BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwdLsG-O";

/// Runs `tidings` to its end. Returns exit code, standard output, standard error.
fn run(arguments: &[&str]) -> (Option<i32>, String, String) {
    output(&mut tidings(arguments))
}

impl Process {
    fn say(&self, line: &str) {
        writeln!(self.child.stdin.as_ref().expect("open until closed by the test"), "{line}").unwrap();
    }

    /// Sends a command and returns its response, which is the next line with this event.
    #[track_caller]
    fn ask(&self, line: &str, event: &str) -> Value {
        self.say(line);
        self.until(event, |_| true)
    }
}

#[allow(dead_code, reason = "only cargo runs its `main`")]
#[path = "../../build.rs"]
mod build_script;

#[test]
fn the_version_names_the_release_and_what_the_build_script_has_found() {
    let (_, version, _) = output(&mut tidings(&["--version"]));
    let expected = concat!("tidings ", env!("CARGO_PKG_VERSION"), "\ncommit: ", env!("TIDINGS_BUILT_FROM"), "\n");
    assert!(version.starts_with(expected), "{version}");
}

#[cfg(debug_assertions)]
#[test]
fn a_debug_build_does_not_depend_on_the_commit() {
    assert_eq!(env!("TIDINGS_BUILT_FROM"), "unknown (debug build)");
}

#[test]
fn an_optimised_build_names_the_commit_of_the_checkout() {
    let mut git = std::process::Command::new("git");
    let head = git.args(["--git-dir=.git", "rev-parse", "--short=12", "HEAD"]).output();
    // An archive of the sources has no commit.
    let head = head.ok().filter(|head| head.status.success()).map(|head| String::from_utf8(head.stdout).expect("text"));
    let expected = std::env::var("TIDINGS_COMMIT").ok().or(head.map(|head| head.trim().to_owned()));
    assert_eq!(build_script::commit(), expected);
}

#[test]
fn a_quiet_node_prints_members_but_no_instances_and_a_setting_wins_over_that_default() {
    let (b, addr) = Process::node("b", &["--service", "name=web,addr=127.0.0.1:80"]);
    let joining = |name| {
        let mut command =
            tidings(&["node", "--name", name, "--cluster", cluster(), "--bind", ANY_PORT, "--join", &addr]);
        command.env("TIDINGS_DEFAULT_OUTPUT", "quiet");
        command
    };
    let quiet = Process::start(&mut joining("a"));
    let mut lines = vec![quiet.line()];
    let json = Process::start(joining("c").env("TIDINGS_OUTPUT", "jsonl"));
    json.until("service_up", |_| true);
    b.say("leave");
    while !lines.last().is_some_and(|line| line.contains("left")) {
        lines.push(quiet.line());
    }
    assert!(!lines.iter().any(|line| line.contains("web")), "{lines:#?}");
}

#[test]
fn help_and_version_are_no_errors() {
    let commands = [&["--help"][..], &["--version"], &["node", "--help"], &["demo", "--help"], &["man", "--help"]];
    for arguments in commands {
        let (code, stdout, stderr) = run(arguments);
        assert_eq!((code, stderr.as_str()), (Some(0), ""), "{arguments:?}");
        assert!(!stdout.is_empty());
    }
    let (_, help, _) = run(&["--help"]);
    for code in ["0  success", "1  failed", "2  usage", "6  timeout", "7  refused"] {
        assert!(help.contains(code), "{help}");
    }
}

#[test]
fn the_help_begins_with_how_to_start() {
    for flag in ["-h", "--help"] {
        let (_, help, _) = run(&[flag]);
        assert!(help.starts_with("Start with:\n  tidings dev "), "{help}");
        assert!(help.contains("tidings-sim --help"), "{help}");
    }
}

#[test]
fn the_help_groups_the_commands() {
    let (_, help, _) = run(&["--help"]);
    assert!(help.contains("\n\nCommands to find a problem:\n  doctor "), "{help}");
    assert!(help.contains("\n\nCommands to set up:\n  config "), "a new command needs a group: {help}");
}

#[cfg(unix)]
#[test]
fn the_short_help_of_a_member_fits_one_screen() {
    for command in ["node", "run"] {
        let (_, short, _) = output(tidings(&[command, "-h"]).env("COLUMNS", "80"));
        assert!(short.lines().count() < 24 && short.lines().all(|line| line.len() <= 80), "{short}");
        assert!(short.contains("--join <TARGET>") && run(&[command, "--help"]).1.contains("--dns-rate"), "{short}");
    }
}

#[test]
fn a_misspelt_variable_is_named_without_its_value() {
    let told = |arguments: &[&str], name: &str| output(tidings(arguments).env(format!("TIDINGS_{name}"), "secret")).2;
    for (name, meant) in [("JION", "JOIN"), ("KEYS", "KEY"), ("BIND_ADDR", "BIND")] {
        let text = told(&["man"], name);
        assert!(
            text.contains(&format!("{name} is unknown and has no effect; did you mean TIDINGS_{meant}?")),
            "{text}"
        );
        assert!(!text.contains("secret"), "{text}");
    }
    assert!(told(&["node"], "NAEM").contains("did you mean TIDINGS_NAME?"));
    for name in ["HTTP_TOKEN", "HTTP_ADDR", "KUBERNETES_DEFAULT_NAMESPACE", "PORT", "SERVICE_HOST", "OF_A_SCRIPT"] {
        assert_eq!(told(&["man"], name), "");
    }
}

#[test]
fn every_option_has_an_environment_variable() {
    for command in ["node", "demo"] {
        let (_, help, _) = run(&[command, "--help"]);
        let options = help.lines().filter(|line| line.trim_start().starts_with("--") && line.starts_with("      --"));
        let options = options.count();
        assert!(options > 0);
        assert_eq!(help.matches("[env: TIDINGS_").count(), options, "{help}");
    }
}

#[test]
fn a_wrong_argument_ends_with_code_2_and_says_what_is_wrong() {
    let base = ["node", "--name", "a", "--cluster", cluster()];
    let cases: &[(&[&str], &[&str])] = &[
        (&["--bind", "example.com"], &["--bind", "example.com"]),
        (&["--join", "7901"], &["--join", "\"7901\"", "HOST:PORT"]),
        (&["--join", "127.0.0.1:0"], &["--join", "HOST:PORT"]),
        (&["--join-timeout", "30"], &["--join-timeout", "\"30\"", "ms, s, m, h or d"]),
        (&["--join-policy", "maybe"], &["maybe", "require", "warn", "background"]),
        (&["--output", "xml"], &["xml", "table", "jsonl"]),
        (&["--control", "tcp"], &["tcp", "stdin"]),
        (&["--zone", " a"], &["zone \" a\"", "white space"]),
        (&["--service", "name=web"], &["--service", "addr is missing"]),
        (&["--service", "name=web,addr=h:1,wieght=2"], &["\"wieght\"", "did you mean weight?", "allowed"]),
        (&["--service", "name=web,addr=h:1,weight=x"], &["weight=\"x\"", "0 to 65535"]),
        (&["--service", "name=web,addr=h:1", "--service", "name=web,addr=i:1"], &["\"web@a:1\"", "id="]),
    ];
    for (arguments, parts) in cases {
        let all: Vec<_> = base.iter().chain(*arguments).copied().collect();
        let (code, stdout, stderr) = run(&all);
        assert_eq!((code, stdout.as_str()), (Some(2), ""), "{arguments:?}: {stderr}");
        for part in *parts {
            assert!(stderr.contains(part), "{arguments:?} gave {stderr:?} without {part:?}");
        }
    }
    for arguments in
        [&[][..], &["nod"], &["node"], &["node", "--name", "", "--cluster", cluster()], &["demo", "--nodes", "2"]]
    {
        assert_eq!(run(arguments).0, Some(2), "{arguments:?}");
    }
}

#[test]
fn an_address_that_others_can_reach_is_refused_with_code_7() {
    let (code, stdout, stderr) = output(&mut node("a", &["--bind", "0.0.0.0:0"]));
    assert_eq!(code, Some(7), "{stderr}");
    assert!(stderr.contains("0.0.0.0:0") && stderr.contains("loopback"), "{stderr}");
    assert!(["--key-file FILE", "tidings keygen", "--insecure"].iter().all(|next| stderr.contains(next)), "{stderr}");
    let error: Value = serde_json::from_str(stdout.trim_end()).unwrap();
    assert_eq!(error["event"], "error");
    assert!(error["reason"].as_str().unwrap().contains("loopback"));
}

#[test]
fn http_that_others_can_reach_is_refused_with_the_flags_that_protect_it() {
    let (code, _, stderr) = output(&mut node("a", &["--http", "0.0.0.0:0"]));
    assert_eq!(code, Some(7), "{stderr}");
    let flags = ["--http-tokens", "--http-cert", "--http-key", "--insecure"];
    assert!(flags.iter().all(|flag| stderr.contains(flag)), "{stderr}");
}

#[test]
fn commands_of_consul_and_etcd_are_answered_in_one_line_with_code_2() {
    for (command, next) in [
        ("agent", "tidings dev"),
        ("version", "tidings --version"),
        ("catalog", "tidings services"),
        ("reload", "kill -HUP"),
        ("info", "tidings stats"),
        ("put", "tidings register"),
    ] {
        let (code, stdout, stderr) = run(&[command, "-dev"]);
        assert_eq!((code, stdout.as_str(), stderr.lines().count()), (Some(2), "", 1), "{stderr}");
        assert!(stderr.contains(next), "{stderr}");
    }
}

/// Starts `tidings dev` on free ports. Returns it with the lines that it prints before the first event.
fn dev(more: &[&str]) -> (Process, Vec<String>) {
    let mut command = tidings(&["dev", "--bind", ANY_PORT, "--http", ANY_PORT, "--dns", ANY_PORT]);
    let dev = Process::start(command.args(more).stderr(Stdio::piped()));
    let greeting = std::iter::from_fn(|| Some(dev.line())).take_while(|line| !line.starts_with("Only this machine"));
    let greeting = greeting.collect();
    (dev, greeting)
}

#[test]
fn a_dev_member_says_where_everything_is_and_how_others_join() {
    let (_dev, greeting) = dev(&["--name", "laptop", "--cluster", cluster()]);
    let of = |what: &str| {
        let found = greeting.iter().find_map(|line| line.trim_start().strip_prefix(what));
        found.unwrap_or_else(|| panic!("{what}: {greeting:#?}")).trim()
    };
    assert!(greeting.contains(&format!("laptop is a member of the cluster {}.", cluster())), "{greeting:#?}");
    let (_by_default, of_default) = dev(&["--name", "laptop"]);
    assert!(of_default.iter().any(|line| line == "laptop is a member of the cluster dev."), "{of_default:#?}");
    // Events go to another stream, and may come first. Their lines begin with the date.
    assert!(
        of_default.iter().all(|line| line.starts_with(char::is_numeric) || line.chars().count() <= 80),
        "{of_default:#?}"
    );
    assert!(of("page").ends_with("/ui/") && of("DNS").starts_with("127.0.0.1:"));
    // The printed command, with free ports for HTTP and DNS, because the default ones may be in use.
    let join: Vec<&str> = of("tidings dev").split(' ').collect();
    let (_other, _) = dev(&[&["--name", "other"], &join[..]].concat());
    let (code, members, stderr) = run(&["members", "--api", of("HTTP")]);
    assert!(code == Some(0) && members.contains("laptop") && members.contains("other"), "{members}{stderr}");
    let (code, services, stderr) = run(&["services", "--api", of("tidings get web --api")]);
    assert!(code == Some(0) && services.contains("tidings register"), "{services}{stderr}");
}

#[test]
fn a_seed_that_does_not_answer_ends_with_code_6() {
    // This socket holds its port and never answers.
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let seed = silent.local_addr().unwrap().to_string();
    let (code, _, stderr) = output(&mut node("a", &["--join", &seed, "--join-timeout", "300ms"]));
    assert_eq!(code, Some(6), "{stderr}");
    assert!(stderr.contains(&seed), "{stderr}");
}

#[test]
fn arguments_can_come_from_the_environment() {
    let settings = [("TIDINGS_NAME", "a"), ("TIDINGS_CLUSTER", "c"), ("TIDINGS_BIND", "0.0.0.0:0")];
    assert_eq!(output(tidings(&["node", "--output", "jsonl"]).envs(settings)).0, Some(7));
}

#[test]
fn the_control_channel_answers_every_line() {
    let (node, _) = Process::node("a", &["--service", r"name=web,addr=127.0.0.1:80,meta.list=a\,b"]);
    let up = node.until("service_up", |_| true);
    assert_eq!((&up["service"], &up["instance"], &up["member"]), (&"web".into(), &"web@a:80".into(), &"a".into()));
    assert_eq!(up["record"]["meta"]["list"], "a,b");

    let answer = node.ask("register name=api,addr=127.0.0.1:81,id=api-1,tag=x,tag=y,zone=z", "registered");
    assert_eq!((&answer["service"], &answer["instance"]), (&"api".into(), &"api-1".into()));
    node.until("service_up", |line| line["instance"] == "api-1");

    assert_eq!(node.ask("update api-1 tag=v2 zone= meta.k=v", "updated")["instance"], "api-1");
    let changed = node.until("service_changed", |line| line["instance"] == "api-1");
    assert_eq!(changed["record"]["tags"], serde_json::json!(["v2"]));
    assert_eq!((&changed["record"]["zone"], &changed["record"]["meta"]["k"]), (&Value::Null, &"v".into()));

    let view = node.ask("view", "view");
    assert_eq!(view["member"], "a");
    assert_eq!(view["members"][0]["state"], "reachable");
    let names: Vec<_> = view["services"].as_array().unwrap().iter().map(|s| s["service"].as_str().unwrap()).collect();
    assert_eq!(names, ["api", "web"]);
    assert_eq!(view["services"][0]["instances"][0]["record"]["id"], "api-1");

    assert_eq!(node.ask("withdraw api-1", "withdrawn")["instance"], "api-1");
    assert_eq!(node.until("service_down", |line| line["instance"] == "api-1")["reason"], "withdrawn");
    assert!(node.ask("stats", "stats")["stats"].is_object());
    assert_eq!(node.ask("tags set a=1,b=2", "tags")["tags"], serde_json::json!({ "a": "1", "b": "2" }));
    assert_eq!(node.ask("tags remove a", "tags")["tags"], serde_json::json!({ "b": "2" }));

    let long = format!("register name=web,addr=h:1,meta.k={}", "x".repeat(130 * 1024));
    let refusals = [
        (
            "jump",
            "allowed: register, replace, update, withdraw, report, checks, maintenance, drain, leave, view, stats",
        ),
        ("tags a=1", "tags takes set KEY=VALUE"),
        ("regsiter name=x", "did you mean register?"),
        ("withdraw api-1", "registered are: web@a:80"),
        ("update web@a:80 wieght=1", "did you mean weight?"),
        ("register name=web,addr=127.0.0.1:80", "already registered"),
        (&long, "131072 bytes"),
    ];
    for (line, part) in refusals {
        let error = node.ask(line, "error");
        assert!(error["reason"].as_str().unwrap().contains(part), "{line:.40} gave {error}");
    }

    node.ask("leave", "left");
    assert_eq!(node.end().code(), Some(0));
}

#[test]
fn commands_that_arrive_together_act_and_are_answered_in_their_order() {
    let (node, _) = Process::node("a", &[]);
    let register = |service, id| format!("register name={service},id={id},addr=127.0.0.1:80\n");
    let commands = [register("first", "x"), register("second", "x"), register("third", "y"), "withdraw x\n".to_owned()];
    node.say(&(commands.concat() + register("fourth", "x").trim_end()));
    let is_answer = |line: &Value| ["registered", "withdrawn", "error"].iter().any(|event| line["event"] == *event);
    let answers = [(); 5].map(|()| node.find(is_answer));
    let answers = answers.map(|answer| format!("{} {}", answer["event"], answer["service"]).replace('"', ""));
    assert_eq!(answers, ["registered first", "error null", "registered third", "withdrawn first", "registered fourth"]);
}

/// The leave gives more events at once than can wait for the output.
#[test]
fn each_change_of_a_flood_is_printed_once() {
    const INSTANCES: usize = 4_500;
    let (a, addr) = Process::node("a", &[]);
    let (b, _) = Process::node("b", &["--join", &addr]);
    let each_once = |event: &str, reason: Option<&str>| {
        let lines = (0..INSTANCES).map(|_| b.until(event, |_| true));
        let lines = lines.inspect(|line| assert_eq!(line["reason"].as_str(), reason));
        let printed: BTreeSet<_> = lines.map(|line| line["instance"].to_string()).collect();
        assert_eq!(printed.len(), INSTANCES, "{event}");
    };
    let commands: Vec<_> =
        (0..INSTANCES).map(|n| format!("register name=s{},id={n},addr=127.0.0.1:80", n / 50)).collect();
    a.say(&commands.join("\n"));
    each_once("service_up", None);
    a.say("leave");
    each_once("service_down", Some("member_left"));
    b.until("member_left", |_| true);
}

#[test]
fn register_takes_every_spec_that_standard_input_takes() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (node, http) = Process::agent("a", &["--data-dir", dir.path().to_str().expect("text")]);
    let saved = || std::fs::read_to_string(dir.path().join("services.jsonl")).expect("it is there");
    let checks = "check=http://127.0.0.1:1/ redirects=no hold=0,check=UDP:127.0.0.1:1 answer=yes,check=member:b";
    let long = format!("name=web, addr=:80, status=Maintenance:Disk, warning_weight=3, {checks},");
    for spec in ["web:80", &long] {
        node.ask(&format!("replace {spec}"), "registered");
        let by_input = definitions(&saved());
        node.ask("withdraw web@a:80", "withdrawn");
        let (code, _, stderr) = run(&["register", "--api", &http, spec]);
        assert_eq!((code, definitions(&saved())), (Some(0), by_input), "{stderr}");
    }
}

/// The saved registrations, without their times and the results of their checks.
fn definitions(saved: &str) -> Vec<Value> {
    let lines = saved.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let definition = |line: Value| {
        let line = &line["entry"];
        let checks: Vec<_> = line["checks"].as_array().into_iter().flatten().map(|saved| &saved["check"]).collect();
        serde_json::json!([line["instance"]["status"], line["warning_weight"], checks])
    };
    lines.map(definition).collect()
}

#[cfg(unix)]
#[test]
fn saved_services_are_restored_once_with_their_checks_after_a_kill() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let data = dir.path().to_str().expect("text").to_owned();
    let service = "name=fixed,addr=127.0.0.1:1,check=ttl:30s initial=passing";
    let (a, seed) = Process::node("a", &["--data-dir", &data, "--service", service]);
    let (b, seed) = Process::node("b", &["--join", &seed]);
    let offered = a.ask("replace name=web,addr=127.0.0.1:80,check=ttl:30s,check=exec:true", "error");
    assert!(offered["reason"].as_str().unwrap().contains("the agent's own configuration"), "{offered}");
    for _ in 0..2 {
        a.ask("replace name=web,addr=127.0.0.1:80,id=w,check=ttl:60s name='the beat'", "registered");
    }
    a.ask("report service:w passing well", "reported");
    a.ask("maintenance on fixed@a:1 for=10m disk swap", "maintenance");
    statuses_until(&b, &[("fixed@a:1", "maintenance"), ("w", "passing")]);
    // The status of a check is saved a moment after the response.
    let kept = dir.path().join("services.jsonl");
    let is_kept = || std::fs::read_to_string(&kept).is_ok_and(|text| text.contains(r#""level":"passing""#));
    eventually("the level is saved", is_kept);
    drop(a);

    let (again, _) = Process::node("a", &["--data-dir", &data, "--service", service, "--join", &seed]);
    let checks = again.ask("checks", "checks");
    let checks: Vec<(&str, &str)> = checks["checks"]
        .as_array()
        .unwrap()
        .iter()
        .map(|check| (check["id"].as_str().unwrap(), check["level"].as_str().unwrap()))
        .collect();
    assert_eq!(checks, [("service:fixed@a:1", "passing"), ("service:w", "passing")]);
    statuses_until(&b, &[("fixed@a:1", "maintenance"), ("w", "passing")]);
    again.ask("withdraw w", "withdrawn");
    assert!(!std::fs::read_to_string(&kept).expect("it is there").contains("\"web\""));
}

#[test]
fn a_node_survives_the_end_of_its_input_and_leaves_on_a_signal() {
    for name in ["TERM", "INT"] {
        let (mut node, _) = Process::node("a", &[]);
        node.ask("view", "view");
        drop(node.child.stdin.take());
        node.signal(name);
        assert_eq!(node.end().code(), Some(0), "SIG{name}");
    }
}

#[test]
fn a_closed_pipe_is_a_normal_end() {
    let mut command = node("a", &[]);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    let mut line = String::new();
    stdout.read_line(&mut line).unwrap();
    assert!(line.contains(r#""event":"ready""#), "{line}");
    drop(stdout);
    // The output is closed, so the next response fails, and that ends the node. Standard input stays open and cannot
    // end it. The command is repeated because a process that another test starts can hold this pipe between its fork
    // and its exec, and receive a response in that time.
    let mut stdin = child.stdin.take().unwrap();
    eventually("the node has ended", || {
        let _ = stdin.write_all(b"view\n");
        child.try_wait().unwrap().is_some()
    });
    assert_eq!(outcome(child), (Some(0), String::new(), String::new()));
}

#[test]
fn a_table_into_a_pipe_is_lines_without_colour() {
    let arguments = ["node", "--name", "a", "--cluster", cluster(), "--bind", ANY_PORT, "--service"];
    let mut command = tidings(&arguments);
    let node = Process::start(command.arg("name=web,addr=127.0.0.1:80,tag=v1,check=none").env("CLICOLOR_FORCE", "0"));
    let lines: Vec<String> = (0..4).map(|_| node.line()).collect();
    assert!(lines.iter().all(|line| !line.contains('\x1b')), "{lines:?}");
    assert!(lines[0].contains("ready"), "{lines:?}");
    assert!(lines[1].contains("member_up          a 127.0.0.1:"), "{lines:?}");
    assert!(lines[3].contains("estimate           all members know of a crash after 0.3"), "{lines:?}");
    assert!(lines[2].contains("service_up         web@a:80 at 127.0.0.1:80 passing tag=v1"), "{lines:?}");
}

#[test]
fn only_an_unreachable_member_can_be_forgotten() {
    let (a, seed) = Process::node("a", &[]);
    let (b, _) = Process::node("b", &["--join", &seed]);
    a.until("member_up", |line| line["member"] == "b");
    let refused = a.ask("forget b", "error");
    assert!(refused["reason"].as_str().unwrap().contains("only a member that is unreachable"), "{refused}");
    assert!(a.ask("forget c", "error")["reason"].as_str().unwrap().contains("no member"));
    drop(b);
    a.until("member_unreachable", |line| line["member"] == "b");
    // A member cannot be forgotten while the last message from it is recent, so the command is repeated.
    eventually("b is forgotten", || {
        a.say("forget b");
        let answer = a.find(|line| line["event"] == "forgotten" || line["event"] == "error");
        answer["event"] == "forgotten" && answer["member"] == "b"
    });
    let story = a.ask("explain b", "explanation");
    assert_eq!((story["state"].as_str(), story["finding"].as_str()), (Some("down"), Some("forgotten")), "{story}");
}

/// Asks for the view until `is_wanted` accepts it. `is_wanted` gets the members as (name, state), the instances as
/// (member, id).
fn view_until(node: &Process, is_wanted: impl Fn(&[(String, String)], &[(String, String)]) -> bool) {
    let pairs = |list: &[&Value], a: &str, b: &dyn Fn(&Value) -> Value| -> Vec<(String, String)> {
        list.iter().map(|v| (v[a].as_str().unwrap().to_owned(), b(v).as_str().unwrap().to_owned())).collect()
    };
    poll(|| {
        let view = node.ask("view", "view");
        let members: Vec<&Value> = view["members"].as_array().unwrap().iter().collect();
        let services = view["services"].as_array().unwrap();
        let instances: Vec<&Value> = services.iter().flat_map(|s| s["instances"].as_array().unwrap()).collect();
        let members = pairs(&members, "member", &|v| v["state"].clone());
        let instances = pairs(&instances, "member", &|v| v["record"]["id"].clone());
        is_wanted(&members, &instances).then_some(()).ok_or_else(|| format!("the view is {view}"))
    });
}

/// Waits until the view lists exactly these instances, as (id, status).
#[cfg(unix)]
fn statuses_until(node: &Process, wanted: &[(&str, &str)]) {
    poll(|| {
        let view = node.ask("view", "view");
        let services = view["services"].as_array().unwrap().clone();
        let instances = services.iter().flat_map(|service| service["instances"].as_array().unwrap().clone());
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let mut seen: Vec<_> =
            instances.map(|one| (text(&one["record"]["id"]), text(&one["record"]["status"]["state"]))).collect();
        seen.sort_unstable();
        let is_wanted = seen.iter().map(|(id, status)| (id.as_str(), status.as_str())).eq(wanted.iter().copied());
        is_wanted.then_some(()).ok_or_else(|| format!("the view has {seen:?}, not {wanted:?}"))
    });
}

#[test]
fn two_nodes_see_each_other_and_each_change() {
    let (a, seed) = Process::node("a", &["--service", "name=web,addr=127.0.0.1:80,id=web-a"]);
    let service = "name=web,addr=127.0.0.1:81,id=web-b";
    let (b, addr) = Process::node("b", &["--join", &seed, "--service", service]);

    let up = a.until("member_up", |line| line["member"] == "b");
    assert_eq!(up["addr"], addr);
    let up = a.until("service_up", |line| line["instance"] == "web-b");
    assert_eq!((&up["member"], &up["record"]["address"]["port"]), (&"b".into(), &81.into()));
    // The member `b` also gets the instances that were registered before it joined.
    b.until("service_up", |line| line["instance"] == "web-a");
    let members = [("a", "reachable"), ("b", "reachable")].map(|(a, b)| (a.to_owned(), b.to_owned()));
    let instances = [("a", "web-a"), ("b", "web-b")].map(|(a, b)| (a.to_owned(), b.to_owned()));
    for node in [&a, &b] {
        view_until(node, |m, i| m == members && i == instances);
    }

    b.ask("update web-b tag=v2 weight=7", "updated");
    let changed = a.until("service_changed", |line| line["instance"] == "web-b");
    assert_eq!((&changed["record"]["tags"][0], &changed["record"]["weight"]), (&"v2".into(), &7.into()));
    b.ask("withdraw web-b", "withdrawn");
    let down = a.until("service_down", |line| line["instance"] == "web-b");
    assert_eq!(down["reason"], "withdrawn");
    b.ask("register name=api,addr=127.0.0.1:82", "registered");
    a.until("service_up", |line| line["instance"] == "api@b:82");

    b.ask("leave", "left");
    assert_eq!(b.end().code(), Some(0));
    // The events about the member and about its instance can come in either order.
    let mut said = Vec::new();
    while said.len() < 2 {
        let line = a.find(|_| true);
        assert_eq!(line["member"], "b", "{line}");
        said.push((line["event"].as_str().unwrap().to_owned(), line["reason"].as_str().map(str::to_owned)));
    }
    said.sort();
    let expected = [("member_left", None), ("service_down", Some("member_left"))];
    assert_eq!(said, expected.map(|(event, reason)| (event.to_owned(), reason.map(str::to_owned))));
    view_until(&a, |members, instances| members.len() == 1 && instances.len() == 1);
}

#[test]
fn a_node_drains_and_leaves_on_sigterm() {
    let (a, seed) = Process::node("a", &[]);
    let (b, _) = Process::node("b", &["--join", &seed, "--service", "name=web,addr=127.0.0.1:81"]);
    a.until("service_up", |line| line["member"] == "b");
    b.signal("TERM");
    let drained = b.until("drained", |line| line["member"] == "b");
    assert_eq!((&drained["clean"], &drained["confirmed"]), (&Value::from(true), &Value::from(1)), "{drained}");
    assert_eq!(b.end().code(), Some(0));
    a.until("service_changed", |line| line["record"]["status"]["state"] == "draining");
    a.until("member_left", |line| line["member"] == "b");
}

#[test]
fn a_drain_that_times_out_names_the_silent_member_and_ends_with_code_8() {
    let (a, seed) = Process::node("a", &[]);
    let arguments = ["--join", &seed, "--service", "name=web,addr=127.0.0.1:81", "--drain-timeout", "150ms"];
    let (b, _) = Process::node("b", &arguments);
    a.until("service_up", |line| line["member"] == "b");
    view_until(&b, |members, _| members.len() == 2);
    a.signal("STOP");
    b.say("drain");
    let drained = b.until("drained", |line| line["member"] == "b");
    a.signal("CONT");
    assert_eq!((&drained["clean"], &drained["unconfirmed"][0]["member"]), (&Value::from(false), &Value::from("a")));
    assert_eq!(drained["unconfirmed"][0]["reason"], "silent", "{drained}");
    assert_eq!(b.end().code(), Some(8));
}

#[test]
fn a_name_that_is_taken_is_refused_with_code_7() {
    let (_a, seed) = Process::node("a", &[]);
    let (code, stdout, stderr) = output(&mut node("a", &["--join", &seed]));
    assert_eq!(code, Some(7), "{stderr}");
    assert!(stderr.contains("\"a\"") && stderr.contains(&seed), "{stderr}");
    assert!(stdout.contains(r#""event":"error""#), "{stdout}");
}

#[test]
fn a_port_in_use_is_named() {
    let (_a, addr) = Process::node("a", &[]);
    let (code, _, stderr) = output(&mut node("b", &["--bind", &addr]));
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stderr.contains(&addr), "{stderr}");
}

#[test]
fn another_clusters_member_is_not_joined_and_both_say_why() {
    let (a, seed) = Process::node("a", &[]);
    let other = format!("other-{}", cluster());
    let arguments = ["--cluster", &other, "--join", &seed, "--join-timeout", "2s"];
    let (code, _, stderr) = output(&mut node("b", &arguments));
    assert_eq!(code, Some(6), "{stderr}");
    let error = a.until("error", |_| true);
    assert!(error["reason"].as_str().unwrap().contains("another cluster"), "{error}");
}

#[test]
fn the_demo_ends_well() {
    let (code, stdout, stderr) = run(&["demo"]);
    assert_eq!(code, Some(0), "{stdout}{stderr}");
    for step in ["started", "registers", "tags", "noticed", "leaves", "joins late", "done in"] {
        assert!(stdout.contains(step), "{stdout}");
    }
}

#[test]
fn a_config_file_gives_settings_and_its_errors_are_located() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("t.toml");
    let file = path.to_str().expect("a plain path");
    std::fs::write(&path, "cluster = \"from-file\"\nname = \"a\"\nzone = \"z\"\n").expect("it is written");
    let (code, _, stderr) = run(&["config", "check", "--config", file]);
    assert_eq!((code, stderr.as_str()), (Some(0), ""));
    let mut command = tidings(&["config", "show", "--origin", "--config", file, "--", "--name", "b"]);
    let (code, stdout, stderr) = output(command.env("TIDINGS_ZONE", "y"));
    assert_eq!(code, Some(0), "{stderr}");
    let of = |key: &str| stdout.lines().find(|line| line.starts_with(key)).unwrap_or_default().to_owned();
    assert!(of("cluster = \"from-file\"").ends_with("t.toml:1"), "{stdout}");
    assert!(of("name = \"b\"").ends_with("flag --name"), "{stdout}");
    assert!(of("zone = \"y\"").ends_with("environment TIDINGS_ZONE"), "{stdout}");

    std::fs::write(&path, "cluster = \"c\"\nnaem = \"a\"\n").expect("it is written");
    for arguments in [&["config", "check", "--config", file][..], &["node", "--name", "a", "--config", file]] {
        let (code, _, stderr) = run(arguments);
        assert_eq!(code, Some(2));
        assert!(stderr.contains("t.toml:2: unknown key \"naem\"; did you mean \"name\"?"), "{stderr}");
    }
    let (code, _, stderr) = run(&["node", "--config", "/no/such/file.toml"]);
    assert_eq!(code, Some(2));
    assert!(stderr.contains("/no/such/file.toml"), "{stderr}");
}

#[test]
fn a_config_check_accepts_and_refuses_the_services_that_a_node_does() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("t.toml");
    let check = |text: &str| {
        std::fs::write(&path, text).expect("it is written");
        run(&["config", "check", "--config", path.to_str().expect("a plain path")])
    };
    let service = "[[service]]\nname = \"web\"\naddr = \"h:80\"\nmeta = { notes = \"a\\nb\" }\n";
    let (code, _, stderr) = check(service);
    assert_eq!((code, stderr.as_str()), (Some(0), ""), "a line break does not end the service");
    let (code, _, stderr) = check(&service.repeat(2));
    assert_eq!(code, Some(2), "{stderr}");
    assert!(stderr.contains("two services have the id"), "{stderr}");
}

/// Imports a file with these bytes. Returns exit code, standard output, standard error.
fn import(content: impl AsRef<[u8]>, more: &[&str]) -> (Option<i32>, String, String) {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(file.path(), content).expect("it is written");
    output(tidings(&["import", "consul"]).arg(file.path()).args(more))
}

#[test]
fn an_agent_starts_with_the_services_and_check_ids_that_consul_would_have() {
    let (code, tables, notes) = import(
        r#"
        service { name = "last" port = 2 }
        services { name = "last" port = 1 check { id = "stays" ttl = "1h" } }
        services = [
            { name = "one" port = 3 check { ttl = "8760h" } weights { passing = 10 } },
            { name = "three" port = 4 check { ttl = "1h" } checks = [{ h2ping = "h:1" }, { alias_service = "one" }] },
            { name = "a" check { id = "shared" ttl = "1h" } tagged_addresses "lan" { address = "h" port = 6 } },
            { name = "b" port = 7 check { id = "shared" ttl = "1h" } meta = [{ team = "shop" }] },
        ]
        check { name = "beat" service_id = "one" ttl = "1h" deregister_critical_service_after = "5s" }
        "#,
        &[],
    );
    assert_eq!((code, notes.lines().count()), (Some(1), 4), "{notes}");
    assert!(notes.contains(r#"a check of "three" is not imported"#), "{notes}");
    for line in ["warning_weight = 1", r#"deregister_after = "60s""#, r#""lan" = "h:6""#, r#""team" = "shop""#] {
        assert!(tables.contains(line), "{line}: {tables}");
    }
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(file.path(), tables).expect("it is written");
    let config = file.path().to_str().expect("a plain path");
    let (_agent, http) = Process::agent("a", &["--config", config, "--bind", ANY_PORT, "--http", ANY_PORT]);
    let get = |path: &str| -> Value {
        serde_json::from_str(&request(&http, "GET", path, "", &Value::Null).expect("an answer").1).expect("JSON")
    };
    assert_eq!(get("/v1/agent/services")["last"]["Port"], 2);
    let checks = get("/v1/agent/checks");
    let text =
        |check: &Value| format!("{} {} {}", check["CheckID"], check["ServiceID"], check["Type"]).replace('"', "");
    assert_eq!(
        checks.as_object().expect("a map").values().map(text).collect::<BTreeSet<_>>(),
        BTreeSet::from(
            [
                "beat one ttl",
                "service:one one ttl",
                "service:three:2 three alias",
                "service:three:3 three ttl",
                "shared b ttl",
                "stays last ttl"
            ]
            .map(String::from)
        )
    );
}

#[test]
fn a_strict_import_fails_and_prints_no_tables_if_anything_is_left_out() {
    let whole = r#"{"service": {"name": "web", "port": 80, "check": {"ttl": "9s"}}}"#;
    assert_eq!(import(whole, &["--strict"]), import(whole, &[]));
    let partial = whole.replace(r#""ttl""#, r#""http": "http://user:secret@h/", "ttl""#);
    assert_eq!(import(&partial, &[]).0, Some(0));
    let (code, tables, notes) = import(&partial, &["--strict"]);
    assert_eq!((code, tables.as_str()), (Some(1), ""));
    assert!(notes.contains("http: not imported") && !notes.contains("secret"), "{notes}");
}

#[test]
fn an_import_reads_files_of_windows_and_refuses_endless_ones() {
    let clean = "service {\n  name = \"web\"\n}\n";
    let windows = format!("\u{feff}{}", clean.replace('\n', "\r\n"));
    let utf_16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!([import(windows, &[]), import(utf_16, &[])], [import(clean, &[]), import(clean, &[])]);
    let (code, _, error) = import(format!("/* {clean}"), &[]);
    assert!(code == Some(1) && error.contains("line 1: expected */"), "{error}");
    let (code, _, error) = run(&["import", "consul", "/dev/zero"]);
    assert!(code == Some(1) && error.contains("4 MiB"), "{error}");
}

#[test]
fn a_run_does_not_take_the_settings_of_this_machines_agent() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let settings = format!("cluster = \"{}\"\nname = \"agent\"\n", cluster());
    std::fs::write(dir.path().join("tidings.toml"), settings).expect("it is written");
    for (file, joined) in [(&[][..], "cluster dev"), (&["--config", "tidings.toml"], "agent is the first member")] {
        let mut command = tidings(&["run", "--bind", "127.0.0.1:0"]);
        let (code, _, stderr) = output(command.args(file).args(["--", "true"]).current_dir(dir.path()));
        assert_eq!(code, Some(0), "{stderr}");
        assert!(stderr.contains(joined), "{stderr}");
    }
}

#[test]
fn a_node_runs_on_what_a_file_says() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("t.toml");
    let silent = std::net::UdpSocket::bind(ANY_PORT).unwrap();
    let (cluster, seed) = (cluster(), silent.local_addr().unwrap().to_string());
    let text = format!(
        "cluster = \"{cluster}\"\nname = \"a\"\nbind = \"{ANY_PORT}\"\njoin = [\"{seed}\"]\njoin_timeout = \"100ms\"\n\
         output = \"jsonl\"\nlog_format = \"json\"\n"
    );
    std::fs::write(&path, text).expect("it is written");
    let (code, stdout, stderr) = run(&["node", "--config", path.to_str().expect("a plain path")]);
    assert_eq!(code, Some(6), "the seed must not answer: {stdout} {stderr}");
    assert!(stdout.contains(&seed), "{stdout}");
}

#[test]
fn a_generated_key_joins_two_nodes_and_is_rotated_by_command() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("key");
    let file = file.to_str().unwrap();
    assert_eq!(run(&["keygen", "--output", file]).0, Some(0));
    assert_eq!(run(&["keygen", "--output", file]).0, Some(1), "a key is never overwritten");
    let (a, seed) = Process::node("a", &["--key-file", file]);
    let _b = Process::node("b", &["--key-file", file, "--join", &seed]);
    a.until("member_up", |line| line["member"] == "b");

    let keys = a.ask("keys list", "keys");
    let old = keys["keys"][0]["id"].as_u64().unwrap();
    assert_eq!((&keys["keys"][0]["in_use"], &keys["keys"][0]["lacking"]), (&true.into(), &Value::Array(Vec::new())));
    // A keyring cannot have two keys with the same id. So if the first key also has the id 34, the test uses another
    // second key.
    let pair = (old == 34).then_some("tdk1_CAgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgleMz4");
    let keys = a.ask(&format!("keys add {}", pair.unwrap_or(SECOND_KEY)), "keys");
    let new = keys["keys"][1]["id"].as_u64().unwrap();
    let keys = a.ask(&format!("keys use {new}"), "keys");
    assert_eq!(keys["keys"][1]["in_use"], true);
    let keys = a.ask(&format!("keys remove {old}"), "keys");
    assert_eq!(keys["keys"].as_array().unwrap().len(), 1);
    assert_eq!(keys["keys"][0]["lacking"], Value::Array(Vec::new()), "b has the new key too");
    let refusal = a.ask(&format!("keys remove {new}"), "error");
    assert!(refusal["reason"].as_str().unwrap().contains("in use"), "{refusal}");
}

#[test]
fn a_key_file_that_others_can_read_is_refused_with_code_7() {
    use std::os::unix::fs::PermissionsExt as _;
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    std::fs::write(file.path(), run(&["keygen"]).1).unwrap();
    std::fs::set_permissions(file.path(), std::fs::Permissions::from_mode(0o644)).unwrap();
    let (code, _, stderr) = output(&mut node("a", &["--key-file", path]));
    assert_eq!(code, Some(7), "{stderr}");
    assert!(stderr.contains("644") && stderr.contains("--allow-readable-key-file"), "{stderr}");
    Process::node("a", &["--key-file", path, "--allow-readable-key-file"]);
}

#[test]
fn a_join_with_another_key_ends_with_code_6_and_both_say_why() {
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str| dir.path().join(name).to_str().unwrap().to_owned();
    for name in ["ours", "theirs"] {
        assert_eq!(run(&["keygen", "--output", &file(name)]).0, Some(0));
    }
    let (a, seed) = Process::node("a", &["--key-file", &file("ours")]);
    let theirs = file("theirs");
    let (code, _, stderr) = output(&mut node("b", &["--key-file", &theirs, "--join", &seed, "--join-timeout", "2s"]));
    // The exit code is not 7, because a service manager does not restart the agent after 7, and any host can forge a
    // refusal.
    assert_eq!(code, Some(6), "{stderr}");
    assert!(stderr.contains("cluster key"), "{stderr}");
    let error = a.until("error", |_| true);
    assert!(error["reason"].as_str().unwrap().contains("cluster key"), "{error}");
}
