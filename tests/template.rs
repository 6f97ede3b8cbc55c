//! `tidings template` with a real agent: what it writes, when it runs the command, and which files it does not change.
#![cfg(unix)]

pub mod support;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use support::PATIENCE;
use support::port::{ReservedPort, reserve};
use support::process::{LINES_MAX, Process, output, tidings_at};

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

fn offer(http: &str, id: &str, more: &str) {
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
    offer(&folder.http, "w1", "");
    template.says("ran sh");
    assert_eq!(folder.text("out"), "w1 ;\n");
    // The template shows neither of these two changes, so the command does not run. The third change is processed after
    // them, so its run proves that.
    offer(&folder.http, "w1", ",meta.x=1");
    ask(&folder.http, &["register", "name=db,addr=127.0.0.1:5432"]);
    offer(&folder.http, "w2", "");
    template.says("ran sh");
    assert_eq!(folder.text("out"), "w1 w2 ;\n");
    ask(&folder.http, &["maint", "on", "w1"]);
    template.says("ran sh");
    assert_eq!(folder.text("out"), "w2 ;\n");
    assert_eq!(folder.text("runs"), ";\nw1 ;\nw1 w2 ;\nw2 ;\n", "the command ran once for each change");
}

#[test]
fn the_file_stays_while_the_agent_is_gone_and_is_updated_afterwards() {
    let folder = Folder::new(LIST);
    let first = agent(&folder.http);
    offer(&folder.http, "w1", "");
    let template = folder.start(&[]);
    template.says("ran sh");
    drop(first);
    // SIGHUP makes the command ask the agent again, and so notice that the agent is gone.
    template.signal("HUP");
    template.says("the files stay as they are");
    assert_eq!(folder.text("out"), "w1 ;\n");
    let _second = agent(&folder.http);
    offer(&folder.http, "w2", "");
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
    offer(&folder.http, "w1", "");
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

#[test]
fn the_shipped_templates_can_be_rendered() {
    let (_agent, http) = Process::agent("a", &[]);
    offer(&http, "w1", ",weight=5");
    ask(&http, &["register", "name=an odd; name,addr=db.example:5432"]);
    let all = Path::new(env!("CARGO_MANIFEST_DIR")).join("contrib/templates");
    let mut made = Vec::new();
    for name in ["nginx.conf.j2", "haproxy.cfg.j2", "Caddyfile.j2", "hosts.j2"] {
        let spec = format!("{}:unused", all.join(name).display());
        let (code, stdout, stderr) = output(&mut tidings_at(&http, &["template", &spec, "--dry"]));
        assert_eq!(code, Some(0), "{name}: {stderr}");
        made.push(stdout);
    }
    assert!(made[0].contains("upstream web {\n    server 127.0.0.1:80 weight=5;\n}"), "{}", made[0]);
    assert!(made[0].contains("upstream an_odd__name_"), "{}", made[0]);
    assert!(made[1].contains("    server w1 127.0.0.1:80 weight 5 check inter 1s\n"), "{}", made[1]);
    assert!(made[2].contains("reverse_proxy 127.0.0.1:80 {\n"), "{}", made[2]);
    assert!(made[3].contains("127.0.0.1 a.node.tidings a\n"), "{}", made[3]);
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
