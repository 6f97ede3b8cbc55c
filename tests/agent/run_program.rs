//! What the program of `tidings run` inherits, how all its processes are stopped, and how it talks to its member.
#![cfg(target_os = "linux")]

use std::io::Write as _;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Stdio};

use crate::support::blocking::{eventually, poll};
use crate::support::namespace::has_passed_in_own_network;
use crate::support::process::{ANY_PORT, Process, node, output, tidings, tidings_at, without_settings};
use crate::support::request::request;
use crate::support::{cluster, port};
use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};

const TIDINGS: &str = env!("CARGO_BIN_EXE_tidings");

/// An agent that watches the members of `tidings run`.
struct Watcher {
    process: Process,
    seed: String,
    http: String,
}

impl Watcher {
    fn start() -> Self {
        let process = Process::start(&mut node("a", &["--http", ANY_PORT]));
        let ready = process.until("ready", |_| true);
        let [seed, http] = ["addr", "http"].map(|field| ready[field].as_str().expect("an address").to_owned());
        Self { process, seed, http }
    }

    /// Runs a script as the member `name`, and waits until its instance is listed. The script ends with its input.
    fn run(&self, name: &str, options: &[&str], script: &str) -> Process {
        let mut command = run(&["--name", name, "--join", &self.seed]);
        command.args(options).args(["--", "sh", "-c", script]);
        let run = Process::start(command.stdin(Stdio::piped()).stderr(Stdio::piped()));
        self.process.until("service_up", |line| line["member"] == name);
        run
    }

    fn get(&self, path: &str) -> Value {
        serde_json::from_str(&request(&self.http, "GET", path, "", &Value::Null).expect("an answer").1).expect("JSON")
    }

    fn instance_of(&self, member: &str) -> Value {
        self.get(&format!("/v2/instances?member={member}"))["instances"][0]["record"].clone()
    }

    fn wait_for_status(&self, member: &str, status: &str) {
        poll(|| {
            let instance = self.instance_of(member);
            (instance["status"]["state"] == status).then_some(()).ok_or_else(|| instance.to_string())
        });
    }

    /// The history's last word on the instance of a member that has left.
    fn removal_of(&self, member: &str) -> String {
        poll(|| {
            let history = self.get("/v2/history");
            let mut texts = history["events"].as_array().expect("a list").iter().filter_map(|one| one["text"].as_str());
            let is_removal = |text: &&str| text.contains("was withdrawn") || text.contains("no longer listed");
            let removal = texts.find(|text| text.contains(&format!(" on {member} ")) && is_removal(text));
            removal.map(str::to_owned).ok_or_else(|| history.to_string())
        })
    }
}

fn run(options: &[&str]) -> Command {
    let mut command = tidings(&["run", "--cluster", cluster(), "--bind", ANY_PORT, "--drain-delay", "0s"]);
    command.args(options);
    command
}

/// The rest of the next line that begins with this text.
#[track_caller]
fn after(process: &Process, start: &str) -> String {
    (0..100).find_map(|_| process.line().strip_prefix(start).map(str::to_owned)).expect("such a line")
}

fn is_running(id: &str) -> bool {
    std::fs::read_to_string(format!("/proc/{id}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

/// A shell command for a server that listens at this address, and prints `drained` after SIGTERM.
fn server(addr: SocketAddr) -> String {
    format!("'{TIDINGS}' node --name server --cluster other --bind {ANY_PORT} --http {addr} --output jsonl")
}

#[test]
fn the_program_inherits_limits_ignored_signals_and_descriptors() {
    // The shell reads its own mask, because it blocks all signals while it starts a command.
    let show = "while read -r line; do case $line in Sig[BI]*) echo $line; esac; done </proc/$$/status; \
        cat /proc/$$/limits; ls /proc/$$/fd; echo $((LISTEN_PID - $$))";
    let inherited = |command: &Command| {
        let prepare = "trap '' HUP INT USR1; ulimit -Sn 300; export LISTEN_PID=$$; exec \"$@\" 7</dev/null";
        let mut shell = without_settings("sh");
        let (code, text, errors) =
            output(shell.args(["-c", prepare, "-"]).arg(command.get_program()).args(command.get_args()));
        assert_eq!(code, Some(0), "{errors}");
        text
    };
    let alone = inherited(Command::new("sh").args(["-c", show]));
    assert!(alone.contains(" 300 ") && alone.contains("\n7\n"), "{alone}");
    assert_eq!(inherited(run(&["web:80", "--"]).args(["sh", "-c", show])), alone);
}

#[test]
fn a_signal_that_was_ignored_stops_nothing() {
    let inner =
        run(&["web:80", "--no-check", "--", "sh", "-c", "trap 'echo user' USR2; echo up; until read line; do :; done"]);
    let mut shell = without_settings("sh");
    shell.args(["-c", "trap '' HUP INT; exec \"$@\"", "-"]).arg(inner.get_program()).args(inner.get_args());
    let running = Process::start(shell.stdin(Stdio::piped()).stderr(Stdio::piped()));
    after(&running, "up");
    ["HUP", "INT", "USR2"].into_iter().for_each(|signal| running.signal(signal));
    after(&running, "user");
    running.signal("TERM");
    assert_eq!(running.end().code(), Some(143));
}

#[test]
fn the_server_behind_a_shell_gets_the_signal_and_the_rest_after_it() {
    // The second shell survives the signal, and waits for its helper.
    for (name, trap, code) in [("dies", "", 143), ("survives", "trap : TERM;", 0)] {
        let (a, reserved) = (Watcher::start(), port::reserve());
        let script = format!("{trap} sleep 1000 & echo helper $!; {} | cat; wait; true", server(reserved.addr));
        let run = a.run(name, &[&format!("web:{}", reserved.addr.port()), "--drain-timeout", "20s"], &script);
        let helper = after(&run, "helper ");
        a.wait_for_status(name, "passing");
        run.signal("TERM");
        // The reader of the pipe has outlived the server.
        (0..100).find(|_| run.line().contains(r#""event":"drained""#)).expect("the server's last line");
        assert_eq!(run.end().code(), Some(code));
        assert!(!is_running(&helper));
        assert!(a.removal_of(name).ends_with("was withdrawn after a drain"));
    }
}

#[test]
fn a_process_that_had_to_be_killed_is_in_the_history() {
    let (a, reserved) = (Watcher::start(), port::reserve());
    // It has left the process group, and its parent has ended.
    let daemon = "(setsid sh -c 'trap \"\" TERM; echo daemon $$; exec sleep 1000' &)";
    let options = [&format!("web:{}", reserved.addr.port()), "--drain-timeout", "1s"];
    let run = a.run("r", &options, &format!("{daemon}; {} >/dev/null; true", server(reserved.addr)));
    let daemon = after(&run, "daemon ");
    a.wait_for_status("r", "passing");
    run.signal("TERM");
    assert_eq!(run.end().code(), Some(8));
    assert!(!is_running(&daemon));
    assert!(a.removal_of("r").ends_with(&format!("; sleep ({daemon}) had to be killed")));
}

#[test]
fn a_launcher_may_leave_a_daemon_but_a_killed_program_leaves_nothing() {
    for (end, code, is_left) in [("exit 0", 0, true), ("kill -KILL $$", 137, false)] {
        let script = format!("sleep 1000 >/dev/null 2>&1 & echo $!; {end}");
        let (ended, daemon, errors) = output(&mut run(&["--", "sh", "-c", &script]));
        let was_running = is_running(daemon.trim());
        if was_running {
            assert_eq!(output(without_settings("kill").arg(daemon.trim())).0, Some(0));
        }
        assert_eq!((ended, was_running, errors.contains("warning")), (Some(code), is_left, is_left), "{errors}");
    }
}

#[test]
fn the_stop_signal_drains_and_replaces_sigterm() {
    let a = Watcher::start();
    for signal in ["USR1", "TERM"] {
        let options = ["web:80", "--no-check", "--stop-signal", "SIGUSR1"];
        let run = a.run(signal, &options, "trap 'exit 3' USR1; echo up; read line");
        after(&run, "up");
        run.signal(signal);
        assert_eq!(run.end().code(), Some(3));
        assert!(a.removal_of(signal).ends_with("was withdrawn after a drain"));
    }
}

#[test]
fn a_job_that_succeeds_is_no_outage() {
    let a = Watcher::start();
    for (name, options, code, is_outage) in
        [("job", &["--job"][..], 0, false), ("failed", &["--job"], 1, true), ("server", &[], 0, true)]
    {
        let service = format!("{name}-service:80");
        let mut run = a.run(name, &[&[&service, "--no-check"], options].concat(), &format!("read line; exit {code}"));
        drop(run.child.stdin.take());
        assert_eq!(run.end().code(), Some(code));
        a.removal_of(name);
        let doctor = output(&mut tidings_at(&a.http, &["doctor"])).1;
        assert_eq!(doctor.contains(&format!("{name}-service")), is_outage, "{doctor}");
    }
}

#[test]
fn a_program_changes_its_instance_with_its_token_and_keeps_its_check() {
    let (a, reserved) = (Watcher::start(), port::reserve());
    let service = format!("name=web,id=a/b c,addr={},meta.old=1", reserved.addr);
    let script = "echo \"told $TIDINGS_INSTANCE_ID|$TIDINGS_INSTANCE_URL|$TIDINGS_INSTANCE_TOKEN\"; read line";
    let run = a.run("r", &[&service, "--no-stall-check"], script);
    let told = after(&run, "told ");
    let listener = TcpListener::bind(reserved.addr).expect("it is reserved");
    let [id, url, token] = told.split('|').collect::<Vec<_>>()[..] else { panic!("{told}") };
    let (addr, path) = url.strip_prefix("http://").and_then(|url| Some(url.split_at(url.find('/')?))).expect("a URL");
    let patch = |token: &str, path: &str, body: Value| request(addr, "PATCH", path, token, &body).expect("an answer").0;
    assert_eq!(id, "a/b c");
    a.wait_for_status("r", "passing");

    assert_eq!(patch("", path, json!({ "weight": 0 })), 401);
    assert_eq!(patch(&token.replace(|_| true, "0"), path, json!({ "weight": 0 })), 401);
    assert_eq!(patch(token, "/v2/registrations/other", json!({ "weight": 0 })), 404);
    assert_eq!(request(addr, "POST", "/v2/leave", token, &Value::Null).expect("an answer").0, 404);
    assert_eq!(
        patch(token, path, json!({ "weight": 7, "meta": { "load": "3", "old": null }, "own_status": "critical" })),
        200
    );
    a.wait_for_status("r", "critical");
    assert!((0..100).any(|_| run.line().ends_with("it has stated the status critical")));
    let instance = a.instance_of("r");
    assert_eq!((&instance["weight"], &instance["meta"]), (&json!(7), &json!({ "load": "3" })));

    assert_eq!(patch(token, path, json!({ "own_status": "passing" })), 200);
    a.wait_for_status("r", "passing");
    drop(listener);
    a.wait_for_status("r", "critical");
}

#[test]
fn a_program_without_a_service_looks_up_only_with_its_token() {
    let a = Watcher::start();
    let _web = a.run("w", &["web:80", "--no-check"], "read line");
    let script = "echo \"told $TIDINGS_MEMBER_URL $TIDINGS_INSTANCE_TOKEN\"; read line";
    let caller = Process::start(run(&["--join", &a.seed, "--", "sh", "-c", script]).stdin(Stdio::piped()));
    let told = after(&caller, "told http://");
    let (addr, token) = told.split_once(' ').expect("two words");
    let status = |path: &str, token: &str| request(addr, "GET", path, token, &Value::Null).expect("an answer").0;
    eventually("it finds the service", || status("/v2/services/web?healthy=true&dc=dc1", token) == 200);
    for path in ["/v2/services", "/v2/services/web", "/v2/services/web/owner?key=k", "/v2/instances"] {
        assert_eq!([status(path, token), status(path, "")], [200, 401], "{path}");
    }
    assert_eq!(status("/v2/services/web?helthy=true", token), 400);
    assert_eq!(status("/v2/registrations?member=a", token), 400);
    assert_eq!(status("/v2/config", token), 404);
}

#[test]
fn a_member_of_the_program_joins_through_its_parent_without_a_seed() {
    let a = Watcher::start();
    let script = "echo \"told $TIDINGS_PARENT\"; read line";
    let mut command = run(&["--name", "p", "--zone", "z1", "--join", &a.seed, "--", "sh", "-c", script]);
    let parent = Process::start(command.stdin(Stdio::piped()));
    let environment = [("TIDINGS_PARENT".to_owned(), after(&parent, "told "))].into();
    let builder = tidings::Builder::from_env_copy(&environment, &[].into()).expect("the variable is right");
    let worker = tidings::blocking::Registry::start(builder).expect("it joins");
    let member = |name: &str| worker.members().iter().find(|one| &*one.name == name).cloned();
    eventually("it knows the cluster", || member("a").is_some() && member("p").is_some());
    let parent_id = member("p").expect("it is known").peer.id.to_string();
    assert_eq!(worker.tags().get(tidings::MemberTags::WORKER_OF), Some(&*parent_id));
    assert_eq!(&*member(worker.name()).expect("it knows itself").zone, "z1");
}

#[test]
fn a_member_of_the_program_gets_the_key_file_of_its_parent_but_never_a_key() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let key = tidings::registry::ClusterKey::new([7; 32]).secret_text();
    let file = dir.path().join("key");
    std::fs::write(&file, &*key).expect("it is written");
    std::fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o600)).expect("it is ours");
    let members_of_worker = |options: &[&str], variable: (&str, &str), inherited: &[(&str, &str)]| {
        let mut command = run(options);
        command.args(["--", "sh", "-c", "echo \"told $TIDINGS_PARENT\"; read line"]).current_dir(&dir);
        let parent = Process::start(command.env(variable.0, variable.1).stdin(Stdio::piped()));
        let told = after(&parent, "told ");
        assert!(!told.contains(key.as_str()));
        let variables = [&[("TIDINGS_PARENT", &*told), ("TIDINGS_BIND", ANY_PORT)], inherited].concat();
        let environment = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let builder = tidings::Builder::from_env_copy(&environment, &[].into()).expect("the variables are right");
        tidings::blocking::Registry::start(builder).expect("it starts").members().len()
    };
    // This process is in another directory than the parent.
    let relative = ("TIDINGS_KEY_FILE", "key");
    assert_eq!(members_of_worker(&[], relative, &[relative]), 2);
    let of_same_group = ("TIDINGS_INSECURE", "no");
    assert_eq!(members_of_worker(&["--key-file", "key"], of_same_group, &[of_same_group]), 2);
    assert_eq!(members_of_worker(&[], ("TIDINGS_KEY", &key), &[]), 1);
}

#[test]
fn only_a_bootstrap_of_the_user_is_kept() {
    const CONFIG: &str = "GRPC_XDS_BOOTSTRAP_CONFIG";
    let told = |variables: &[(&str, &str)]| output(run(&["--", "printenv", CONFIG]).envs(variables.iter().copied())).1;
    assert_eq!(told(&[(CONFIG, "{}")]), "{}\n");
    assert_eq!(told(&[("GRPC_XDS_BOOTSTRAP", "own.json")]), "");
    assert!(told(&[(CONFIG, "of outer"), ("TIDINGS_INSTANCE_TOKEN", "outer")]).contains("xds_servers"));
    let for_java = "-Dio.grpc.xds.bootstrapConfig={}";
    assert_eq!(told(&[("JAVA_OPTS", &format!("-Xmx1g {for_java}"))]), "");
    let print = format!("echo ${{{CONFIG}-unset}}");
    assert_eq!(output(&mut run(&["--", "sh", "-c", &print, for_java])).1, "unset\n");
}

#[test]
fn maint_warns_if_a_restart_would_end_the_maintenance() {
    let (a, dir) = (Watcher::start(), tempfile::tempdir().expect("a temporary directory"));
    for (name, options) in [("forgets", &[][..]), ("keeps", &["--data-dir", dir.path().to_str().expect("text")])] {
        let _run =
            a.run(name, &[&[&format!("name=web,id={name},addr=:80"), "--no-check"], options].concat(), "read line");
        let (code, _, warning) = output(&mut tidings_at(&a.http, &["maint", "on", name]));
        assert_eq!((code, warning.contains("--data-dir")), (Some(0), options.is_empty()), "{warning}");
        assert_eq!(output(&mut tidings_at(&a.http, &["maint", "off", name])).2, "");
    }
}

#[test]
fn the_default_check_connects_from_loopback() {
    if has_passed_in_own_network("run_program::the_default_check_connects_from_loopback") {
        return;
    }
    if std::env::var_os("TEST_HAS_OWN_NETWORK").is_none() {
        return eprintln!("skipped: this user cannot make a network namespace");
    }
    assert_eq!(output(without_settings("ip").args(["address", "add", "192.0.2.1/32", "dev", "lo"])).0, Some(0));
    let listener = TcpListener::bind("192.0.2.1:3306").expect("the namespace has it");
    for options in [&[][..], &["--no-stall-check"]] {
        let mut command = run(&[&["name=db,addr=192.0.2.1:3306"], options, &["--", "cat"]].concat());
        let _run = Process::start(command.stdin(Stdio::piped()));
        assert!((0..2).all(|_| listener.accept().expect("a connection").1.ip().is_loopback()));
    }
}

#[test]
fn the_default_check_finds_one_hung_worker_among_several() {
    let worker = |addr: SocketAddr| {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
        socket.set_reuse_port(true).and_then(|()| socket.bind(&addr.into())).expect("it can be shared");
        socket.listen(1_024).map(|()| TcpListener::from(socket)).expect("it listens")
    };
    let serve = |listener: TcpListener| std::thread::spawn(move || listener.incoming().take(10_000).for_each(drop));
    let hung = worker(ANY_PORT.parse().expect("an address"));
    let addr = hung.local_addr().expect("it is bound");
    (0..100).for_each(|_| drop(TcpStream::connect(addr)));
    let a = Watcher::start();
    let _substitute = a.run("healthy", &["web:80", "--no-check"], "read line");
    let run = a.run("r", &[&format!("name=web,addr={addr}")], "read line");
    (0..3).for_each(|_| drop(serve(worker(addr))));
    (0..100).find(|_| run.line().contains("one of its workers hangs")).expect("it is found");
    a.wait_for_status("r", "critical");
    serve(hung);
    a.wait_for_status("r", "passing");
}

#[test]
fn a_node_ends_with_its_input_only_if_it_is_told_to() {
    let a = Watcher::start();
    let mut child = Process::start(node("child", &["--join", &a.seed, "--exit-on-eof"]).stdin(Stdio::piped()));
    child.ready("addr");
    drop(child.child.stdin.take());
    a.process.until("member_left", |line| line["member"] == "child");
    assert_eq!(child.end().code(), Some(0));
    let (code, _, error) = output(&mut tidings(&["node", "--name", "b", "--cluster", cluster(), "--exit-on-eof"]));
    assert!(code == Some(2) && error.contains("--control"), "{error}");
}

#[test]
fn a_node_prints_the_events_of_earlier_commands_before_it_ends() {
    // The event and the last command arrive together, so one start would pass by chance.
    for _ in 0..20 {
        let mut node = Process::start(node("a", &[]).stdin(Stdio::piped()));
        let mut stdin = node.child.stdin.take().expect("it is piped");
        stdin.write_all(b"register name=web,addr=127.0.0.1:80,id=web\nwithdraw web\ndrain\n").expect("it reads");
        node.until("service_down", |line| line["service"] == "web");
    }
}

#[test]
fn a_node_that_is_the_first_process_collects_orphans_and_leaves_checks_their_codes() {
    let namespace = ["--pid", "--fork", "--kill-child", "--mount-proc"];
    if output(without_settings("unshare").args(namespace).arg("true")).0 != Some(0) {
        return eprintln!("skipped: this user cannot make a PID namespace");
    }
    // Each run leaves an orphan. From the tenth on it passes, unless zombies have piled up.
    let dir = tempfile::tempdir().expect("a temporary directory");
    let script =
        "(true &); echo >>runs; [ $(wc -l <runs) -ge 10 ] && [ $(grep -l ') Z ' /proc/[0-9]*/stat | wc -l) -lt 5 ]";
    std::fs::write(dir.path().join("check.sh"), script).expect("it is written");
    let inner = node("a", &["--service", "name=web,addr=:80,check='exec:sh check.sh' interval=100ms timeout=20s"]);
    let mut command = without_settings("unshare");
    let first =
        Process::start(command.args(namespace).arg(inner.get_program()).args(inner.get_args()).current_dir(&dir));
    first.find(|line| line["record"]["status"]["state"] == "passing");
}

#[test]
fn a_job_that_has_failed_its_check_is_no_outage_either() {
    let (a, reserved) = (Watcher::start(), port::reserve());
    let service = format!("name=job-service,addr={}", reserved.addr);
    let mut run = a.run("r", &[&service, "--job", "--no-stall-check"], "read line; true");
    let listener = TcpListener::bind(reserved.addr).expect("it is reserved");
    a.wait_for_status("r", "passing");
    drop(listener);
    a.wait_for_status("r", "critical");
    drop(run.child.stdin.take());
    a.removal_of("r");
    let doctor = output(&mut tidings_at(&a.http, &["doctor"])).1;
    assert!(!doctor.contains("job-service"), "{doctor}");
}

#[test]
fn a_daemon_is_stopped_only_if_it_descends_from_the_command() {
    let daemon = |name| format!("setsid -f env -i sh -c 'echo {name} $$; exec sleep 1000 >/dev/null 2>&1'");
    for (options, is_own_left) in [(&[][..], false), (&["--stop-command-only"], true)] {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let inner = run(&[options, &["--", "sh", "-c", &format!("{}; read line", daemon("own"))]].concat());
        let wait = "for _ in $(seq 600); do [ -e go ] || sleep 0.1; done";
        let inherited = "sleep 1000 >/dev/null & echo inherited $!";
        let mut shell = without_settings("sh");
        shell.args(["-c", &format!("{inherited}; ({wait}; {}) & exec \"$@\"", daemon("foreign")), "-"]);
        shell.arg(inner.get_program()).args(inner.get_args()).current_dir(&dir);
        let running = Process::start(shell.stdin(Stdio::piped()));
        let [inherited, own] = ["inherited ", "own "].map(|start| after(&running, start));
        std::fs::write(dir.path().join("go"), "").expect("it is written");
        let foreign = after(&running, "foreign ");
        running.signal("TERM");
        assert_eq!(running.end().code(), Some(143));
        let ends = |id: String| is_running(&id) && output(without_settings("kill").arg(id)).0 == Some(0);
        assert_eq!([inherited, foreign, own].map(ends), [true, true, is_own_left]);
    }
}

#[test]
fn a_stopped_program_behind_a_shell_gets_the_named_signal() {
    let script = "sh -c 'trap \"echo got; exit\" USR1; echo up $$; kill -STOP $$; read line'; true";
    let running = Process::start(run(&["--stop-signal", "USR1", "--", "sh", "-c", script]).stdin(Stdio::piped()));
    let stat = format!("/proc/{}/stat", after(&running, "up "));
    eventually("it is stopped", || std::fs::read_to_string(&stat).is_ok_and(|stat| stat.contains(") T ")));
    running.signal("TERM");
    after(&running, "got");
    assert_eq!(running.end().code(), Some(143));
}

#[test]
fn a_script_ends_although_it_or_its_job_ignores_the_signal() {
    for (signal, script, code) in
        [("INT", "sh -c 'echo up; exec sleep 100' & wait", 143), ("USR1", "trap '' USR1; echo up; read line", 8)]
    {
        let mut command = run(&["--stop-signal", signal, "--drain-timeout", "3s", "--", "env", "--default-signal"]);
        let running = Process::start(command.args(["sh", "-c", script]).stdin(Stdio::piped()));
        after(&running, "up");
        running.signal("TERM");
        assert_eq!(running.end().code(), Some(code), "{script}");
    }
}

#[test]
fn an_older_listener_gets_no_calls_until_the_program_listens_somewhere() {
    let (a, own) = (Watcher::start(), port::reserve());
    let older = TcpListener::bind(ANY_PORT).expect("a port");
    let addr = older.local_addr().expect("it is bound");
    let service = format!("name=web,addr={addr}");
    let mut run = a.run("r", &[&service, "--no-stall-check"], &format!("read line; exec {}", server(own.addr)));
    assert!(after(&run, "tidings: web at ").contains("gets no calls: another program had the port first"));

    run.child.stdin.as_mut().expect("it is piped").write_all(b"\n").expect("it reads");
    a.wait_for_status("r", "passing");
    assert!(after(&run, "tidings: warning: ").contains(&own.addr.to_string()));

    let _checked = a.run("checked", &[&service, "--check", &format!("tcp:{addr}")], "read line");
    a.wait_for_status("checked", "passing");
}

#[test]
fn a_listener_that_the_program_has_inherited_is_its_own() {
    let (a, listener) = (Watcher::start(), TcpListener::bind(ANY_PORT).expect("a port"));
    let service = format!("name=web,addr={}", listener.local_addr().expect("it is bound"));
    let mut command = run(&[&service, "--name", "r", "--join", &a.seed, "--no-stall-check", "--", "sleep", "100"]);
    let _run = Process::start(command.stdin(std::os::fd::OwnedFd::from(listener)));
    a.wait_for_status("r", "passing");
}

#[test]
fn a_program_on_loopback_gets_no_calls_at_another_address_whatever_its_check_says() {
    let a = Watcher::start();
    for name in ["tcp", "ttl"] {
        let own = port::reserve();
        let check =
            if name == "tcp" { format!("tcp:{} interval=1s", own.addr) } else { "ttl:1h initial=passing".into() };
        let service = format!("name=web,addr=127.0.0.9:{}", own.addr.port());
        let run = a.run(name, &[&service, "--check", &check], &format!("exec {}", server(own.addr)));
        let reason = format!("gets no calls: your program listens only on {}", own.addr);
        let mut before = (0..100).map(|_| run.line()).take_while(|line| !line.contains(&reason));
        assert!(before.all(|line| name == "ttl" || !line.ends_with("is healthy")));
        a.wait_for_status(name, "critical");
    }
}

#[test]
fn doctor_names_a_configured_service_that_callers_do_not_reach() {
    let (other, closed) = (Watcher::start(), port::reserve());
    let listener = TcpListener::bind(ANY_PORT).expect("a port");
    let own = listener.local_addr().expect("it is bound");
    let published = [format!("127.0.0.9:{}", own.port()), closed.addr.to_string(), other.http.clone(), own.to_string()];
    let mut command = node("b", &["--http", ANY_PORT]);
    for (id, addr) in published.iter().enumerate() {
        command.args(["--service", &format!("name=web,id=web-{id},addr={addr},check=tcp:{own}")]);
    }
    let agent = Process::start(&mut command);
    let doctor = output(&mut tidings_at(&agent.ready("http"), &["doctor"])).1;
    let found: Vec<&str> = doctor.lines().filter(|line| line.contains(&format!("program listens on {own}"))).collect();
    assert!(found.len() == 3 && found[2].contains("another process"), "{doctor}");
    assert!(found[..2].iter().all(|line| line.contains("wrong") && line.contains("refuses")), "{doctor}");
}
