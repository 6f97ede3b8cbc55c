//! `tidings template` with a real agent: what it writes, when it runs the command, and which files it does not change.
#![cfg(unix)]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::support::PATIENCE;
use crate::support::port::{ReservedPort, reserve};
use crate::support::process::{LINES_MAX, Process, output, tidings_at};
use crate::support::request::request;
use serde_json::json;

impl Process {
    /// The next output line that contains `what`.
    #[track_caller]
    fn says(&self, what: &str) -> String {
        for _ in 0..LINES_MAX {
            let line = self.lines.recv_timeout(PATIENCE).unwrap_or_else(|_| panic!("no line contains {what:?}"));
            if line.contains(what) {
                return line;
            }
        }
        panic!("none of {LINES_MAX} lines contains {what:?}");
    }
}

/// Starts a process, and reads both its standard output and its standard error.
fn start(command: &mut Command) -> Process {
    Process::start(command.stderr(Stdio::piped()))
}

/// Starts an agent that serves HTTP at this address, and waits until it is ready.
fn agent(http: &str) -> Process {
    Process::node("a", &["--http", http]).0
}

#[track_caller]
fn ask(http: &str, arguments: &[&str]) {
    let (code, _, stderr) = output(&mut tidings_at(http, arguments));
    assert_eq!(code, Some(0), "{arguments:?}: {stderr}");
}

fn definition(http: &str, id: &str, more: &str) {
    ask(http, &["register", &format!("name=web,id={id},addr=127.0.0.1:80{more}")]);
}

/// A directory with the template `in.j2`, its output `out`, and the file `runs`. At each run the command appends the
/// output to `runs`.
struct Folder {
    dir: tempfile::TempDir,
    /// The address of the agent, which some tests start after the command, or twice.
    http: String,
    _port: ReservedPort,
}

impl Folder {
    fn new(template: &str) -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        std::fs::write(dir.path().join("in.j2"), template).expect("it can be written");
        let port = reserve();
        Self { dir, http: port.addr.to_string(), _port: port }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn spec(&self) -> String {
        let [file, out, runs] = ["in.j2", "out", "runs"].map(|name| self.path(name).display().to_string());
        format!("{file}:{out}:sh -c 'cat {out} >>{runs}'")
    }

    /// `tidings template` for these files.
    fn command(&self, more: &[&str]) -> Command {
        tidings_at(&self.http, &[&["template", &self.spec()], more].concat())
    }

    fn start(&self, more: &[&str]) -> Process {
        start(&mut self.command(more))
    }

    /// Runs the command to its end. Returns exit code, standard output, standard error.
    fn run(&self, more: &[&str]) -> (Option<i32>, String, String) {
        output(&mut self.command(more))
    }

    fn text(&self, name: &str) -> String {
        read(&self.path(name))
    }
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

const LIST: &str = "{% for i in instances('web') %}{{ i.id }} {% endfor %};\n";

#[test]
fn a_file_is_made_at_every_change_and_the_command_runs_once_for_each() {
    let folder = Folder::new(LIST);
    let _agent = agent(&folder.http);
    let template = folder.start(&[]);
    template.says("ran sh");
    assert_eq!(folder.text("out"), ";\n");
    definition(&folder.http, "w1", "");
    template.says("ran sh");
    assert_eq!(folder.text("out"), "w1 ;\n");
    // The template shows neither of these two changes, so the command does not run. The third change is processed after
    // them, so its run proves that.
    definition(&folder.http, "w1", ",meta.x=1");
    ask(&folder.http, &["register", "name=db,addr=127.0.0.1:5432"]);
    definition(&folder.http, "w2", "");
    template.says("ran sh");
    assert_eq!(folder.text("out"), "w1 w2 ;\n");
    ask(&folder.http, &["maint", "on", "w1"]);
    template.says("ran sh");
    assert_eq!(folder.text("out"), "w2 ;\n");
    assert_eq!(folder.text("runs"), ";\nw1 ;\nw1 w2 ;\nw2 ;\n", "the command ran once for each change");
}

#[test]
fn changes_of_services_that_no_template_reads_cause_no_request() {
    let folder = Folder::new(LIST);
    let _agent = agent(&folder.http);
    let template = folder.start(&["--settle", "1ms"]);
    template.says("ran sh");
    definition(&folder.http, "w1", "");
    template.says("ran sh");
    let runs = || {
        let (_, metrics) = request(&folder.http, "GET", "/metrics", "", &json!(null)).expect("the agent answers");
        let of_runs = metrics.lines().filter(|line| line.starts_with("tidings_http_requests_total"));
        let counts = of_runs
            .filter(|line| line.contains("/v2/view") || line.contains("/v2/members"))
            .filter_map(|line| line.rsplit(' ').next());
        counts.map(|count| count.parse::<u32>().expect("a number")).sum::<u32>()
    };
    let before = runs();
    for port in 1..=20 {
        ask(&folder.http, &["register", &format!("name=db,addr=127.0.0.1:{port}")]);
    }
    // The runs after the start and after the last change may still have been under way.
    assert!(before > 0 && runs() <= before + 3, "{before} and {}", runs());
}

#[test]
fn a_template_follows_a_service_that_it_begins_to_read_later() {
    let folder = Folder::new("{% for i in instances('web') %}{{ instances(i.meta.next) | length }}{% endfor %};");
    let _agent = agent(&folder.http);
    ask(&folder.http, &["register", "name=db,id=d1,addr=127.0.0.1:5432"]);
    let template = folder.start(&[]);
    template.says("ran sh");
    definition(&folder.http, "w1", ",meta.next=db");
    template.says("ran sh");
    ask(&folder.http, &["register", "name=db,id=d2,addr=127.0.0.1:5433"]);
    template.says("ran sh");
    assert_eq!(folder.text("runs"), ";1;2;", "no file was made without the service");
}

#[test]
fn the_file_stays_while_the_agent_is_gone_and_is_updated_afterwards() {
    let folder = Folder::new(LIST);
    let first = agent(&folder.http);
    definition(&folder.http, "w1", "");
    let template = folder.start(&[]);
    template.says("ran sh");
    drop(first);
    // SIGHUP makes the command ask the agent again, and so notice that the agent is gone.
    template.signal("HUP");
    template.says("the files stay as they are");
    assert_eq!(folder.text("out"), "w1 ;\n");
    let _second = agent(&folder.http);
    definition(&folder.http, "w2", "");
    template.says("ran sh");
    while folder.text("out") != "w2 ;\n" {
        template.says("ran sh");
    }
}

#[test]
fn a_template_that_becomes_wrong_leaves_the_file_and_names_the_line() {
    let folder = Folder::new(LIST);
    let _agent = agent(&folder.http);
    let template = folder.start(&[]);
    template.says("ran sh");
    std::fs::write(folder.path("in.j2"), "one\n{{ nothing }}\n").expect("it can be written");
    template.signal("HUP");
    let line = template.says("in.j2:2");
    assert!(line.contains("stays as it is"), "{line}");
    assert_eq!(folder.text("out"), ";\n");
    std::fs::write(folder.path("in.j2"), "mended\n").expect("it can be written");
    template.signal("HUP");
    template.says("ran sh");
    assert_eq!(folder.text("out"), "mended\n");
}

#[test]
fn a_command_that_fails_is_run_again_without_another_change() {
    let folder = Folder::new(LIST);
    let _agent = agent(&folder.http);
    let mark = folder.path("mark").display().to_string();
    let [file, out] = ["in.j2", "out"].map(|name| folder.path(name).display().to_string());
    let script = format!("test -e {mark} || {{ touch {mark}; echo not yet >&2; exit 3; }}");
    let spec = format!("{file}:{out}:sh -c '{script}'");
    let template = start(&mut tidings_at(&folder.http, &["template", &spec]));
    let why = template.says("exit status: 3");
    assert!(why.contains("not yet") && why.contains("next try in 1s"), "{why}");
    template.says("ran sh");
}

#[test]
fn a_failed_command_runs_again_at_the_next_start() {
    let folder = Folder::new(LIST);
    let _agent = agent(&folder.http);
    std::fs::create_dir(folder.path("runs")).expect("it can be made");
    assert_eq!(folder.run(&["--once"]).0, Some(1), "the command cannot write there");
    std::fs::remove_dir(folder.path("runs")).expect("it is empty");
    assert_eq!(folder.run(&["--once"]).0, Some(0));
    assert_eq!((folder.text("out").as_str(), folder.text("runs").as_str()), (";\n", ";\n"));
}

#[test]
fn once_renders_the_file_once_and_dry_writes_nothing() {
    let folder = Folder::new(LIST);
    let (code, _, stderr) = folder.run(&["--once", "--within", "1ms"]);
    assert_eq!(code, Some(5), "{stderr}");
    let _agent = agent(&folder.http);
    definition(&folder.http, "w1", "");
    let (code, stdout, _) = folder.run(&["--dry"]);
    assert_eq!((code, stdout.as_str()), (Some(0), "w1 ;\n"));
    assert!(!folder.path("out").exists());
    for _ in 0..2 {
        assert_eq!(folder.run(&["--once"]).0, Some(0));
    }
    assert_eq!(folder.text("runs"), "w1 ;\n", "the second run changes nothing");
    std::fs::write(folder.path("in.j2"), "{{ fail('no') }}").expect("it can be written");
    let (code, _, stderr) = folder.run(&["--once"]);
    assert_eq!(code, Some(1));
    assert!(stderr.contains("in.j2:1"));
    assert_eq!(folder.text("out"), "w1 ;\n");
}

/// The file that a template of `contrib/templates` gives.
pub(crate) fn shipped(http: &str, name: &str) -> String {
    let spec = format!("{}/contrib/templates/{name}:unused", env!("CARGO_MANIFEST_DIR"));
    let (code, stdout, stderr) = output(&mut tidings_at(http, &["template", &spec, "--dry"]));
    assert_eq!(code, Some(0), "{name}: {stderr}");
    stdout
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in {text}");
    }
}

#[test]
fn the_shipped_templates_can_be_rendered() {
    let (_agent, http) = Process::agent("a", &[]);
    definition(&http, "w1", ",weight=5");
    ask(&http, &["register", "name=an odd; name,addr=localhost:5432"]);
    let nginx = ["upstream web {\n    server 127.0.0.1:80 weight=5;\n}", "upstream an_odd__name_", " 127.0.0.1:5432 "];
    assert_has(&shipped(&http, "nginx.conf.j2"), &nginx);
    assert_has(&shipped(&http, "haproxy.cfg.j2"), &["    server w1 127.0.0.1:80 weight 5 check inter 1s\n"]);
    assert_has(&shipped(&http, "Caddyfile.j2"), &["reverse_proxy 127.0.0.1:80 {\n"]);
    assert_has(&shipped(&http, "hosts.j2"), &["127.0.0.1 a.node.tidings\n"]);
}

#[test]
fn the_shipped_templates_leave_out_what_a_proxy_would_refuse_and_keep_real_names() {
    let (_agent, http) = Process::agent("db1.example.com", &[]);
    for service in [
        json!({ "Name": "cron" }),
        json!({ "Name": "web", "ID": "job" }),
        json!({ "Name": "web", "ID": "w-1", "Port": 80, "Weights": { "Passing": 300, "Warning": 1 } }),
        json!({ "Name": "Web", "Port": 81 }),
        json!({ "Name": "web", "ID": "a{$b" }),
        // No resolver sends a query for a name with an empty label.
        json!({ "Name": "user-api", "Address": "a..b", "Port": 82 }),
    ] {
        assert_eq!(request(&http, "PUT", "/v1/agent/service/register", "", &service).expect("an answer").0, 200);
    }
    let [nginx, haproxy, caddy] = ["nginx.conf.j2", "haproxy.cfg.j2", "Caddyfile.j2"].map(|name| shipped(&http, name));
    for text in [&nginx, &haproxy, &caddy] {
        assert!(!text.contains(":0") && text.contains("# Left out: \"job\" has no port."), "{text}");
    }
    assert!(!caddy.contains("{$"), "{caddy}");
    assert_has(&nginx, &["upstream web {", "upstream Web_", "upstream user-api {\n    # Left out: the host a..b "]);
    assert_eq!(nginx.matches("server 127.0.0.1:1 down;").count(), 2, "{nginx}");
    assert_has(&haproxy, &["backend user-api\n", "# Left out: the host a..b ", "server w-1 127.0.0.1:80 weight 256 "]);
    assert_has(&shipped(&http, "hosts.j2"), &["127.0.0.1 db1.example.com.node.tidings\n"]);
}

#[test]
fn no_two_items_get_the_same_name() {
    let folder = Folder::new(
        "{% for name, _ in ['a b', 'a b' | ident, 'X', 'x', 'x', 'x'] | with_names %}{{ name }} {% endfor %}\n\
         {% for name, _ in [{'id': 't', 'at': 'm-1'}, {'id': 't', 'at': 'm-2'}] | with_names('id', twins_by='at') %}\n\
         {{ name }} {% endfor %}",
    );
    let _agent = agent(&folder.http);
    let (_, stdout, stderr) = folder.run(&["--dry"]);
    let names: Vec<&str> = stdout.split_whitespace().collect();
    assert!(matches!(names[..], [_, _, _, "x", _, _, "t.m-1", "t.m-2"]), "{stdout}{stderr}");
    assert_eq!(names.iter().map(|name| name.to_lowercase()).collect::<BTreeSet<_>>().len(), 8, "{stdout}");
}

#[test]
fn once_runs_a_failing_check_once_although_another_template_needs_further_services() {
    let folder = Folder::new("text");
    let _agent = agent(&folder.http);
    definition(&folder.http, "db", "");
    let [other, other_out, out, checks] =
        ["other.j2", "other", "out", "checks"].map(|name| folder.path(name).display().to_string());
    let by_id = "{% for i in instances('web') %}{{ instances(i.id) | length }}{% endfor %}";
    std::fs::write(&other, by_id).expect("it can be written");
    let check = format!("{out}:sh -c 'echo ran >>{checks}; false' {{}}");
    let (code, _, stderr) = folder.run(&[&format!("{other}:{other_out}"), "--once", "--check", &check]);
    assert_eq!(code, Some(1), "{stderr}");
    assert_eq!([folder.text("checks"), folder.text("other")], ["ran\n", "0"]);
}

#[test]
fn a_file_that_fails_its_check_does_not_replace_the_old_one_until_a_change_mends_it() {
    let folder = Folder::new(LIST);
    let _agent = agent(&folder.http);
    let check = |command: &str| format!("{}:{command}", folder.path("out").display());
    let no_bad = check("sh -c '! grep bad $0' {}");
    let template = folder.start(&["--check", &no_bad]);
    template.says("ran sh");
    definition(&folder.http, "bad", "");
    assert_has(&template.says("fails its check"), &["exit status: 1: bad ;", "stays as it is"]);
    assert_eq!(folder.run(&["--once", "--check", &no_bad]).0, Some(1));
    let (code, _, stderr) = folder.run(&["--once", "--check", &check("tail -f {}"), "--command-timeout", "50ms"]);
    assert!(code == Some(1) && stderr.contains("took more than 50ms"), "{stderr}");
    assert_eq!(folder.text("out"), ";\n");
    definition(&folder.http, "good", "");
    ask(&folder.http, &["deregister", "bad"]);
    template.says("ran sh");
    assert_eq!(folder.text("runs"), ";\ngood ;\n");
    for (wrong, why) in [(check("true"), "needs the argument {}"), ("other:true {}".into(), "not the OUT")] {
        let (code, _, stderr) = folder.run(&["--check", &wrong]);
        assert!(code == Some(2) && stderr.contains(why), "{stderr}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_template_that_needs_too_much_memory_gives_an_error() {
    let folder = Folder::new("");
    let _agent = agent(&folder.http);
    for template in [
        "{% set n = namespace(s='x') %}{% for _ in range(64) %}{% set n.s = n.s ~ n.s %}{% endfor %}",
        "{% set s = cluster[0] * 99999999 %}{{ [s, s, s, s] | join | length }}",
        "{{ ([cluster] * 99999999) | list | length }}",
    ] {
        std::fs::write(folder.path("in.j2"), template).expect("it can be written");
        let (code, _, stderr) = folder.run(&["--once"]);
        assert!(code == Some(1) && stderr.contains("in.j2: the template needs more than 256 MiB"), "{stderr}");
    }
    // The engine counts this filter's work before it allocates.
    std::fs::write(folder.path("in.j2"), "{{ 'x\ny' | indent(99999999999) }}").expect("it can be written");
    let (code, _, stderr) = folder.run(&["--once"]);
    assert!(code == Some(1) && stderr.contains("in.j2:2: engine ran out of fuel"), "{stderr}");
}

#[test]
fn a_signal_does_not_wait_for_a_template_that_does_not_end() {
    let folder = Folder::new(LIST);
    let _agent = agent(&folder.http);
    let endless = "{% set s = cluster * 999999 %}{% for _ in range(99999) %}{{ s | upper | length }}{% endfor %}";
    std::fs::write(folder.path("endless.j2"), endless).expect("it can be written");
    let second = format!("{}:{}", folder.path("endless.j2").display(), folder.path("second").display());
    let template = folder.start(&[&second, "--once"]);
    template.says("wrote");
    template.signal("TERM");
    template.says("endless.j2: a signal arrived");
    assert_eq!(template.end().code(), Some(1), "a script must not take the file for written");
    assert!(!folder.path("second").exists());
    assert_eq!(folder.text("runs"), "", "the command must not see only one of two files");
}

#[test]
fn templates_from_windows_give_the_file_of_clean_ones() {
    let folder = Folder::new("\u{feff}one\r\n{% include 'part.j2' %}\r\n");
    let part: Vec<u8> = "\u{feff}twö\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(folder.path("part.j2"), part).expect("it can be written");
    std::fs::write(folder.path("token"), "\u{feff}secret\r\n").expect("it can be written");
    let _agent = agent(&folder.http);
    let (_, stdout, stderr) = folder.run(&["--dry", "--token-file", &folder.path("token").to_string_lossy()]);
    assert_eq!(stdout, "one\ntwö\n", "{stderr}");
}

#[test]
fn an_endless_file_is_refused_with_its_limit() {
    let (_agent, http) = Process::agent("a", &[]);
    for line in [
        "template /dev/zero:out",
        "members --token-file /dev/zero",
        "keys add --key-file /dev/zero",
        &format!("members --ca /dev/zero --api https://{http}"),
    ] {
        let (code, _, stderr) = output(&mut tidings_at(&http, &line.split(' ').collect::<Vec<_>>()));
        assert!(matches!(code, Some(1 | 2)) && stderr.contains("larger than the limit of"), "{line}: {stderr}");
    }
}

#[test]
fn invalid_templates_and_arguments_are_errors_at_the_start() {
    let folder = Folder::new("{% if %}");
    let (code, _, stderr) = folder.run(&[]);
    assert_eq!(code, Some(2));
    assert!(stderr.contains("in.j2:1"));
    let again = Folder::new(LIST);
    let (code, _, stderr) = again.run(&[&again.spec()]);
    assert_eq!(code, Some(2));
    assert!(stderr.contains("would be made of"));
}
