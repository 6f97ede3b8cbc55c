//! The `tidings` agent with the programs around it: the command that `tidings run` starts, systemd, and the files that
//! the agent reads again on SIGHUP.
#![cfg(unix)]

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::support::blocking::eventually;
use crate::support::certificates::{localhost, pem};
use crate::support::port::reserve;
use crate::support::process::{ANY_PORT, LINES_MAX, Process, node, output, tidings, tidings_at};
use crate::support::request::request;
use crate::support::{PATIENCE, cluster};
use serde_json::Value;

/// Sends an HTTP request to an agent; returns the status and the JSON body.
fn ask(addr: &str, method: &str, path: &str, token: &str, body: &Value) -> (u16, Value) {
    let answer = request(addr, method, path, token, body);
    let (status, body) = answer.expect("the agent listens before it is ready, and answers in time");
    (status, serde_json::from_str(&body).unwrap_or(Value::Null))
}

/// The JSON body of a GET request without a token. The status must be 200.
fn get(addr: &str, path: &str) -> Value {
    let (status, body) = ask(addr, "GET", path, "", &Value::Null);
    assert_eq!(status, 200, "{path}: {body}");
    body
}

fn put(addr: &str, path: &str, body: &Value) {
    let (status, answer) = ask(addr, "PUT", path, "", body);
    assert_eq!(status, 200, "{path}: {answer}");
}

#[test]
fn the_ready_line_has_the_addresses_that_the_servers_have_bound() {
    let agent = Process::start(&mut node("a", &["--http", ANY_PORT, "--dns", ANY_PORT]));
    let ready = agent.until("ready", |_| true);
    let [http, dns] = ["http", "dns"].map(|field| ready[field].as_str().expect("an address"));
    let _connection = TcpStream::connect(dns).expect("it listens");
    eventually("the agent has counted the connection", || get(http, "/v2/stats")["stats"]["dns_connections"] == 1);
}

fn run(more: &[&str]) -> Command {
    let mut command = tidings(&["run", "--name", "r", "--cluster", cluster(), "--bind", ANY_PORT]);
    command.args(more);
    command
}

#[test]
fn a_run_ends_with_its_commands_code() {
    let code = |words: &[&str]| Process::start(run(&["--"]).args(words).stderr(Stdio::null())).end().code();
    assert_eq!(code(&["sh", "-c", "exit 7"]), Some(7));
    assert_eq!(code(&["true"]), Some(0));
    assert_eq!(code(&["sh", "-c", "kill -9 $$"]), Some(137));
    assert_eq!(code(&["/no/such/command"]), Some(127));
    assert_eq!(code(&["/"]), Some(126));
    let web = reserve();
    let (_, _, stderr) = output(&mut run(&[&format!("web:{}", web.addr.port()), "--", "sh", "-c", "exit 7"]));
    assert!(stderr.ends_with("tidings: the command has ended with exit status: 7\n"), "{stderr}");
}

#[test]
fn a_run_without_a_command_or_with_a_check_of_nothing_is_a_usage_error() {
    for (more, needle) in [
        (&["--service", "name=w,addr=h:1"][..], "COMMAND"),
        (&["--check", "tcp:h:1", "--", "true"], "--check belongs to one --service"),
        (&["--check", "tcp:h", "--", "true"], "not HOST:PORT"),
        (&["--control", "stdin", "--", "true"], "no --control"),
        (&["./program"], "a command to run must follow --"),
        (&["web:80", "./program"], "the program must follow --"),
    ] {
        let (code, _, stderr) = output(&mut run(more));
        assert_eq!(code, Some(2), "{more:?}: {stderr}");
        assert!(stderr.contains(needle), "{more:?}: {stderr}");
    }
}

#[test]
fn a_run_drains_its_service_before_its_command_gets_sigterm() {
    let (b, addr) = Process::node("b", &[]);
    let script = "trap 'echo told; exit 3' TERM; trap 'echo hup' HUP; echo up; while :; do sleep 0.05; done";
    let mut command = run(&["--join", &addr, "--service", "name=web,addr=127.0.0.1:80,id=w,weight=3"]);
    let running = Process::start(command.args(["--check", "exec:true interval=100ms", "--", "sh", "-c", script]));
    assert_eq!(running.line(), "up");
    let is_passing = |line: &Value| line["instance"] == "w" && line["record"]["status"]["state"] == "passing";
    b.until("service_changed", is_passing);
    running.signal("HUP");
    assert_eq!(running.line(), "hup");
    running.signal("TERM");
    b.until("service_changed", |line| line["record"]["status"]["state"] == "draining");
    assert_eq!(running.line(), "told");
    b.until("service_down", |line| line["instance"] == "w" && line["reason"] == "member_left");
    assert_eq!(running.end().code(), Some(3));
}

#[test]
fn a_run_whose_check_fails_is_out_of_the_healthy_set() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let sign = dir.path().join("alive");
    std::fs::write(&sign, "").expect("it is written");
    let (b, addr) = Process::node("b", &[]);
    let check = format!("'exec:cat {}' interval=50ms", sign.display());
    let mut command = run(&["--join", &addr, "--service", "name=web,addr=127.0.0.1:80,id=w", "--check", &check]);
    let running = Process::start(command.args(["--", "sh", "-c", "echo up; while :; do sleep 0.05; done"]));
    assert_eq!(running.line(), "up");
    let is = |state: &'static str| move |line: &Value| line["record"]["status"]["state"] == state;
    b.until("service_changed", is("passing"));
    std::fs::remove_file(&sign).expect("it is there");
    // Without the file, `cat` fails with the exit code 1, which means `warning` for a check.
    b.until("service_changed", is("warning"));
    std::fs::write(&sign, "").expect("it is written");
    b.until("service_changed", is("passing"));
    running.signal("TERM");
    assert_eq!(running.end().code(), Some(128 + 15));
    b.until("service_down", |line| line["instance"] == "w");
}

#[test]
fn a_run_tells_its_user_when_the_service_is_unhealthy_and_why() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let sign = dir.path().join("alive");
    std::fs::write(&sign, "").expect("it is written");
    let check =
        format!("exec:\"sh -c 'test -e {} || {{ echo the sign is gone; exit 2; }}'\" interval=50ms", sign.display());
    let mut command = run(&["web:8080", "--check", &check, "--", "sleep", "60"]);
    let running = Process::start(command.stderr(Stdio::piped()));
    let first = format!("tidings: r is the first member of the cluster {} and offers web at 127.0.0.1:8080", cluster());
    assert_eq!(running.line(), first);
    assert_eq!(running.line(), "tidings: web at 127.0.0.1:8080 is healthy");
    std::fs::remove_file(&sign).expect("it is there");
    let line = running.line();
    assert!(line.starts_with("tidings: web at 127.0.0.1:8080 is unhealthy and gets no calls: "), "{line}");
    assert!(line.ends_with("the sign is gone"), "{line}");
    std::fs::write(&sign, "").expect("it is written");
    assert_eq!(running.line(), "tidings: web at 127.0.0.1:8080 is healthy");
}

#[test]
fn a_run_without_a_check_is_healthy_once_its_address_accepts_connections() {
    let (b, addr) = Process::node("b", &[]);
    let web = reserve();
    let service = format!("name=web,addr={},id=w", web.addr);
    let running =
        Process::start(&mut run(&["--join", &addr, "--service", &service, "--", "sh", "-c", "echo up; sleep 60"]));
    let up = b.until("service_up", |line| line["instance"] == "w");
    assert_eq!(up["record"]["status"]["state"], "critical");
    let _listener = std::net::TcpListener::bind(web.addr).expect("it is reserved");
    b.until("service_changed", |line| line["record"]["status"]["state"] == "passing");
    drop(running);
    let service = "name=web,addr=127.0.0.1:9,id=v";
    let _running =
        Process::start(&mut run(&["--join", &addr, "--service", service, "--no-check", "--", "sleep", "60"]));
    let up = b.until("service_up", |line| line["instance"] == "v");
    assert_eq!(up["record"]["status"]["state"], "passing");
}

/// `tidings run` is process 1 of a PID namespace here, as in a container. Where namespaces are not allowed the test
/// does nothing, or fails if `TIDINGS_REQUIRE_PEERS` is set.
#[test]
fn a_run_that_is_the_first_process_leaves_no_zombie() {
    let is_allowed = Command::new("unshare").args(["--pid", "--fork", "true"]).status().is_ok_and(|s| s.success());
    if !is_allowed {
        assert!(std::env::var_os("TIDINGS_REQUIRE_PEERS").is_none(), "PID namespaces are not allowed here");
        return;
    }
    // Three shells exit before their `sleep` ends, so the first process inherits it. The script then runs until there
    // is neither a `sleep` nor a zombie.
    let script = "for n in 1 2 3; do sh -c 'sleep 0.01 &'; done; echo up; \
        while grep -l '^State:.Z' /proc/[0-9]*/status 2>/dev/null || pgrep sleep; do sleep 0.01; done >/dev/null; exit 7";
    let inner = run(&["--", "sh", "-c", script]);
    let mut command = Command::new("unshare");
    command.args(["--pid", "--fork", "--kill-child", "--mount-proc"]).arg(inner.get_program());
    let running = Process::start(command.args(inner.get_args()));
    assert_eq!(running.line(), "up");
    assert_eq!(running.end().code(), Some(7));
}

/// Receives messages of the sd_notify protocol until one has, for each of `wanted`, a line that starts with it.
fn told(socket: &UnixDatagram, wanted: &[&str]) -> String {
    let mut buffer = [0; 4_096];
    for _ in 0..LINES_MAX {
        let length = socket.recv(&mut buffer).expect("a message in time");
        let message = String::from_utf8_lossy(&buffer[..length]).into_owned();
        if wanted.iter().all(|wanted| message.lines().any(|line| line.starts_with(wanted))) {
            return message;
        }
    }
    panic!("no message with {wanted:?}");
}

#[test]
fn a_service_manager_is_notified_of_join_watchdog_reload_and_stop() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("notify");
    let socket = UnixDatagram::bind(&path).expect("a socket");
    socket.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    let mut command =
        tidings(&["node", "--name", "a", "--cluster", cluster(), "--bind", ANY_PORT, "--service", "name=w,addr=h:1"]);
    // Nothing reads the socket during the drain.
    command.args(["--drain-delay", "0s"]);
    let node = Process::start(command.env("NOTIFY_SOCKET", &path).env("WATCHDOG_USEC", "600000"));
    let ready = told(&socket, &["READY=1", "STATUS="]);
    assert!(ready.contains("STATUS=1 member reachable of 1"), "{ready}");
    for _ in 0..3 {
        told(&socket, &["WATCHDOG=1"]);
    }
    node.signal("HUP");
    told(&socket, &["RELOADING=1", "MONOTONIC_USEC="]);
    told(&socket, &["READY=1"]);
    node.signal("TERM");
    told(&socket, &["STOPPING=1", "EXTEND_TIMEOUT_USEC="]);
    assert_eq!(node.end().code(), Some(0));
}

#[test]
fn a_reload_before_the_first_check_does_not_report_the_agent_as_ready() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("notify");
    let socket = UnixDatagram::bind(&path).expect("a socket");
    socket.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    // This server never answers, so the first check does not end.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let addr = silent.local_addr().expect("it is bound");
    let service = format!("name=web,addr={addr},check=http://{addr}/ interval=60s timeout=60s");
    let mut command = node("a", &["--service", &service, "--drain-timeout", "0s"]);
    let node = Process::start(command.env("NOTIFY_SOCKET", &path));
    node.until("estimate", |_| true);
    node.signal("HUP");
    node.until("reloaded", |_| true);
    node.signal("TERM");
    let mut messages = (0..LINES_MAX).map(|_| told(&socket, &[]));
    let first = messages.find(|message| !message.starts_with("STATUS=joining")).expect("a further message");
    assert!(first.starts_with("STOPPING=1"), "{first}");
    assert_eq!(node.end().code(), Some(0));
}

#[test]
fn a_service_manager_does_not_end_an_agent_whose_seeds_are_off() {
    for (policy, wanted) in [("background", "READY=1"), ("require", "EXTEND_TIMEOUT_USEC=")] {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("notify");
        let socket = UnixDatagram::bind(&path).expect("a socket");
        socket.set_read_timeout(Some(PATIENCE)).expect("it can be set");
        // This socket is a seed that never answers.
        let silent = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        let seed = silent.local_addr().expect("it is bound").to_string();
        let mut command = node("a", &["--join", &seed, "--join-policy", policy]);
        let _node = Process::start(command.env("NOTIFY_SOCKET", &path));
        let first = told(&socket, &[]);
        assert!(first.lines().any(|line| line.starts_with(wanted)), "{policy}: {first}");
    }
}

#[test]
fn a_run_pings_the_watchdog_after_its_member_has_left() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (path, sign) = (dir.path().join("notify"), dir.path().join("end"));
    let socket = UnixDatagram::bind(&path).expect("a socket");
    socket.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    let (b, addr) = Process::node("b", &[]);
    let wait = format!("while [ ! -e {} ]; do sleep 0.05; done; exit 0", sign.display());
    let script = format!("trap '{wait}' TERM; echo up; while :; do sleep 0.05; done");
    let mut command = run(&["--join", &addr, "--drain-timeout", "100ms", "--", "sh", "-c", &script]);
    let running = Process::start(command.env("NOTIFY_SOCKET", &path).env("WATCHDOG_USEC", "600000"));
    assert_eq!(running.line(), "up");
    running.signal("TERM");
    b.until("member_left", |line| line["member"] == "r");
    // Discards the messages that were sent before the member left.
    socket.set_nonblocking(true).expect("it can be set");
    let mut buffer = [0; 4_096];
    while socket.recv(&mut buffer).is_ok() {}
    socket.set_nonblocking(false).expect("it can be set");
    for _ in 0..3 {
        told(&socket, &["WATCHDOG=1"]);
    }
    std::fs::write(&sign, "").expect("it is written");
    assert_eq!(running.end().code(), Some(8), "the drain has timed out");
}

/// Writes a file with the mode 600, which the agent requires for tokens and keys.
fn write(path: &Path, text: &str) {
    std::fs::write(path, text).expect("it can be written");
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600)).expect("it is ours");
}

#[test]
fn what_consul_refuses_is_logged_once_and_a_client_cannot_flood_the_log() {
    let log = tempfile::NamedTempFile::new().expect("a temporary file");
    let mut command = node("a", &["--http", ANY_PORT]);
    let node = Process::start(command.stdin(Stdio::piped()).stderr(log.reopen().expect("it opens")));
    let http = node.ready("http");
    let register = |service: &Value| put(&http, "/v1/agent/service/register", service);
    let mut web = serde_json::json!({ "Name": "web", "Prot": 80, "Address": "0.0.0.0", "Check": { "TTL": "1h" } });
    register(&web);
    register(&web);
    (0..200).for_each(|number| web[format!("Field{number}")] = Value::Null);
    register(&web);
    node.signal("TERM");
    node.end();
    let log = std::fs::read_to_string(log.path()).expect("it is text");
    let counts =
        ["Prot", "Address 0.0.0.0", "Consul refuses", "further warnings"].map(|text| log.matches(text).count());
    assert_eq!(counts, [1, 1, 100, 1], "{log}");
}

#[test]
fn what_is_ignored_in_a_check_is_logged_once_and_without_its_value() {
    let log = tempfile::NamedTempFile::new().expect("a temporary file");
    let mut command = node("a", &["--http", ANY_PORT]);
    let node = Process::start(command.stdin(Stdio::piped()).stderr(log.reopen().expect("it opens")));
    let http = node.ready("http");
    let check = serde_json::json!({ "Name": "beat", "TTL": "1h", "HTTP": "http://user:secret@localhost/",
        "Timeuot": "1s", "Shell": "", "DeregisterCriticalServiceAfter": "5s" });
    for _ in 0..2 {
        put(&http, "/v1/agent/service/register", &serde_json::json!({ "Name": "web", "Check": check }));
        put(&http, "/v1/agent/check/register", &check);
    }
    node.signal("TERM");
    node.end();
    let log = std::fs::read_to_string(log.path()).expect("it is text");
    let counts = ["also has ttl", "Timeuot", "raised to 60s", "Shell", "secret"].map(|text| log.matches(text).count());
    assert_eq!(counts, [2, 2, 2, 0, 0], "{log}");
}

#[test]
fn a_sighup_reads_the_tokens_again_and_wrong_ones_change_nothing() {
    const OLD: &str = "0123456789abcdef-old";
    const NEW: &str = "0123456789abcdef-new";
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (settings, tokens) = (dir.path().join("tidings.toml"), dir.path().join("tokens"));
    let config = |more: &str| {
        let tokens = tokens.display();
        write(&settings, &format!("bind = \"127.0.0.1:0\"\nhttp = \"{ANY_PORT}\"\nhttp_tokens = \"{tokens}\"\n{more}"));
    };
    config("");
    write(&tokens, &format!("{OLD} write\n"));
    let (node, http) = Process::agent("a", &["--config", settings.to_str().expect("text")]);
    let status = |token: &str| ask(&http, "GET", "/v2/members", token, &Value::Null).0;
    assert_eq!((status(OLD), status(NEW), status("")), (200, 401, 401));

    write(&tokens, &format!("{NEW} write\n"));
    config("drain_timeout = \"1s\"\n");
    node.signal("HUP");
    let reloaded = node.until("reloaded", |_| true);
    assert_eq!(reloaded["changed"], serde_json::json!(["drain_timeout", "http_tokens"]));
    assert_eq!((status(OLD), status(NEW)), (401, 200));
    let (_, shown) = ask(&http, "GET", "/v2/config", NEW, &Value::Null);
    let timeout = shown["settings"].as_array().expect("a list").iter().find(|one| one["key"] == "drain_timeout");
    assert_eq!(timeout.expect("it is there")["value"], "1s");

    write(&tokens, &format!("{NEW} write\nshort write\n"));
    node.signal("HUP");
    let error = node.until("error", |_| true);
    assert!(error["reason"].as_str().is_some_and(|reason| reason.contains("nothing changed")), "{error}");
    assert_eq!(status(NEW), 200);
    write(&tokens, &format!("# the same\n{NEW} write\n"));
    node.signal("HUP");
    assert_eq!(node.until("reloaded", |_| true)["changed"], serde_json::json!([]));

    let consul_reload = |token: &str| ask(&http, "PUT", "/v1/agent/reload", token, &Value::Null).0;
    write(&tokens, &format!("{NEW} write\nshort write\n"));
    assert_eq!((consul_reload(""), consul_reload(NEW)), (401, 500));
    write(&tokens, &format!("{OLD} write\n"));
    assert_eq!((consul_reload(NEW), status(OLD)), (200, 200));
}

#[test]
fn a_sighup_reads_the_certificate_again_and_a_broken_one_is_tried_again_while_the_old_one_serves() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = |name: &str| dir.path().join(name).to_str().expect("text").to_owned();
    let (certificate, key) = (path("cert.pem"), path("key.pem"));
    let write_pem = |path: &str, label: &str, der: &[u8]| write(Path::new(path), &pem(label, der));
    let (first, second) = (localhost(), localhost());
    write_pem(&certificate, "CERTIFICATE", first.cert.der());
    write_pem(&key, "PRIVATE KEY", &first.signing_key.serialize_der());
    let (node, http) = Process::agent("a", &["--http-cert", &certificate, "--http-key", &key]);
    let port = http.rsplit(':').next().expect("a port");
    let trusts = |pair: &rcgen::CertifiedKey<rcgen::KeyPair>| {
        let ca = path("ca.pem");
        write_pem(&ca, "CERTIFICATE", pair.cert.der());
        output(&mut tidings(&["members", "--api", &format!("https://localhost:{port}"), "--ca", &ca])).0 == Some(0)
    };
    assert!(trusts(&first) && !trusts(&second));

    write_pem(&certificate, "CERTIFICATE", second.cert.der());
    node.signal("HUP");
    let reloaded = node.until("reloaded", |_| true);
    assert!(reloaded["failed"][0].as_str().is_some_and(|wrong| wrong.starts_with("http_cert: ")), "{reloaded}");
    assert_eq!((&reloaded["changed"], &reloaded["retry_ms"]), (&serde_json::json!([]), &Value::from(1_000)));
    assert!(trusts(&first), "the old certificate stays in use");
    write_pem(&key, "PRIVATE KEY", &second.signing_key.serialize_der());
    let reloaded = node.until("reloaded", |line| line["failed"] == serde_json::json!([]));
    assert_eq!(reloaded["changed"], serde_json::json!(["http_cert"]), "the agent tries again without another signal");
    assert!(trusts(&second) && !trusts(&first));
}

#[test]
fn a_failed_reload_is_retried_and_keeps_services_replaced_over_http() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let settings = dir.path().join("tidings.toml");
    let config = |services: &[(&str, &str)]| {
        let of = |(name, check): &(&str, &str)| {
            format!("[[service]]\nname = \"{name}\"\nid = \"{name}\"\naddr = \"127.0.0.1:80\"\n{check}\n")
        };
        let services: String = services.iter().map(of).collect();
        write(&settings, &format!("bind = \"127.0.0.1:0\"\nhttp = \"{ANY_PORT}\"\n{services}"));
    };
    config(&[("web", ""), ("api", "")]);
    let (node, http) = Process::agent("a", &["--config", settings.to_str().expect("text")]);
    let address = serde_json::json!({ "host": "127.0.0.1", "port": 81 });
    let check = serde_json::json!({ "kind": "ttl", "ttl_ms": 600_000, "id": "beat" });
    let of_door = |service: &str| serde_json::json!({ "service": service, "address": address, "checks": [check] });
    put(&http, "/v2/registrations/web", &of_door("web"));

    let beat = "[[service.check]]\ntarget = \"ttl:10m\"\nid = \"beat\"";
    config(&[("db", beat)]);
    node.signal("HUP");
    let reloaded = node.until("reloaded", |_| true);
    assert_eq!(reloaded["withdrawn"], serde_json::json!(["api"]), "web was replaced over HTTP");
    assert!(reloaded["failed"][0].as_str().is_some_and(|wrong| wrong.starts_with("db: check \"beat\"")), "{reloaded}");
    assert_eq!((&reloaded["registered"], &reloaded["retry_ms"]), (&serde_json::json!([]), &Value::from(1_000)));
    let (status, _) = ask(&http, "DELETE", "/v2/registrations/web", "", &Value::Null);
    assert_eq!(status, 200);
    let reloaded = node.until("reloaded", |line| line["failed"] == serde_json::json!([]));
    assert_eq!((&reloaded["registered"], &reloaded["retry_ms"]), (&serde_json::json!(["db"]), &Value::Null));
}

#[test]
fn services_registered_over_http_survive_kill_9_with_their_checks() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let data = dir.path().join("data");
    let (b, seed) = Process::node("b", &[]);
    let start = || {
        let more = ["--join", &seed, "--data-dir", data.to_str().expect("text")];
        Process::agent("a", &[&more[..], &["--service", "name=own,addr=127.0.0.1:82,id=own"]].concat())
    };
    let (mut a, http) = start();
    let register = |name: &str, ttl: &str| {
        let check = serde_json::json!({ "TTL": ttl });
        put(&http, "/v1/agent/service/register", &serde_json::json!({ "Name": name, "Port": 80, "Check": check }));
    };
    register("web", "4s");
    register("db", "10m");
    put(&http, "/v1/agent/check/pass/service:web", &Value::Null);
    // The status of a check is saved a moment after the response.
    let kept = data.join("services.jsonl");
    eventually("the status is saved", || {
        std::fs::read_to_string(&kept).is_ok_and(|kept| kept.contains("\"level\":\"passing\""))
    });
    a.child.kill().expect("it runs");
    a.child.wait().expect("it is ours");

    let (again, http) = start();
    let mine = get(&http, "/v1/agent/services");
    let ids: Vec<&String> = mine.as_object().expect("an object").keys().collect();
    assert_eq!(ids, ["db", "own", "web"], "all services are restored before the ready event");
    let checks = get(&http, "/v1/agent/checks");
    assert_eq!(checks.as_object().expect("an object").len(), 2);
    let is = |check: &str| checks[check]["Status"].as_str().expect("text").to_owned();
    assert_eq!((is("service:db"), is("service:web")), ("critical".to_owned(), "passing".to_owned()), "as before");
    // No further report comes for the check of `web`. Its TTL of 4 s starts again at the restart.
    again.until("service_changed", |line| line["instance"] == "web" && line["record"]["status"]["state"] == "critical");
    let output = get(&http, "/v1/agent/checks")["service:web"]["Output"].as_str().expect("text").to_owned();
    assert!(output.contains("nothing was heard for 4s"), "{output}");
    for service in ["web", "db", "own"] {
        let entries = get(&http, &format!("/v1/health/service/{service}"));
        assert_eq!(entries.as_array().map(Vec::len), Some(1), "{service}: {entries}");
    }
    again.signal("TERM");
    b.until("service_down", |line| line["instance"] == "own" && line["reason"] == "member_left");
    assert_eq!(again.end().code(), Some(0));
}

/// By service id: the versions that a service may have after a kill. These are the version from the last confirmed
/// request, and the version from a request that got no response. `null` means not registered.
type Allowed = BTreeMap<String, Vec<Value>>;

/// Registers, changes and deregisters services until the agent no longer answers.
fn change(http: &str, client: &str, allowed: &mut Allowed, answered: &AtomicUsize) {
    for n in 0.. {
        let id = format!("{}-{}", client.split('.').next().unwrap_or_default(), n % 5);
        let version = if n % 3 == 2 { Value::Null } else { Value::from(format!("{client}.{n}")) };
        let (path, body) = if version.is_null() {
            (format!("/v1/agent/service/deregister/{id}"), Value::Null)
        } else {
            let body = serde_json::json!({ "Name": "s", "ID": id, "Port": 1, "Meta": { "v": version } });
            ("/v1/agent/service/register".to_owned(), body)
        };
        let before = allowed.entry(id).or_insert_with(|| vec![Value::Null]);
        match request(http, "PUT", &path, "", &body) {
            Some((200, _)) => *before = vec![version],
            // The service to deregister was not registered, which is fine.
            Some((404, _)) if version.is_null() => {}
            Some(other) => panic!("{path}: {other:?}"),
            None => return before.push(version),
        }
        answered.fetch_add(1, Ordering::Relaxed);
    }
}

#[test]
fn every_confirmed_change_survives_kill_9() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    // The clients call until they get no answer, so no other test may get the port after the kill.
    let port = reserve();
    let http = port.addr.to_string();
    let start = || Process::node("k", &["--http", &http, "--data-dir", dir.path().to_str().expect("text")]).0;
    let mut node = start();
    let mut clients = [Allowed::new(), Allowed::new()];
    for round in 0..5 {
        let answered = AtomicUsize::new(0);
        std::thread::scope(|scope| {
            for (n, allowed) in clients.iter_mut().enumerate() {
                let (http, answered) = (&http, &answered);
                scope.spawn(move || change(http, &format!("{n}.{round}"), allowed, answered));
            }
            eventually("20 requests are answered", || answered.load(Ordering::Relaxed) >= 20);
            node.child.kill().expect("it runs");
            node.child.wait().expect("it is ours");
        });
        node = start();
        let there = get(&http, "/v1/agent/services");
        for (id, allowed) in clients.iter_mut().flatten() {
            let now = there[id]["Meta"]["v"].clone();
            assert!(allowed.contains(&now), "after kill {round}, {id} is {now} and not one of {allowed:?}");
            *allowed = vec![now];
        }
    }
}

#[test]
fn without_a_data_directory_registrations_are_reported_as_not_saved() {
    let (_node, http) = Process::agent("a", &["--no-data-dir"]);
    let address = serde_json::json!({ "host": "127.0.0.1", "port": 81 });
    put(&http, "/v2/registrations/web", &serde_json::json!({ "service": "web", "address": address }));
    assert_eq!(get(&http, "/v2/registrations/web")["registration"]["kept"], false);
    let (_, found, _) = output(&mut tidings_at(&http, &["doctor"]));
    assert!(found.contains("start the agent without --no-data-dir"), "{found}");
}

#[test]
fn a_join_command_gets_no_secrets_from_the_environment() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let seen = dir.path().join("seen");
    let find = format!("exec:sh -c 'env > {}'", seen.display());
    let mut command = node("a", &["--join", &find, "--join-policy", "background"]);
    let (_, key, _) = output(&mut tidings(&["keygen"]));
    let node = Process::start(command.env("TIDINGS_KEY", key.trim()).env("TIDINGS_HTTP_TOKEN", "secret"));
    node.until("estimate", |_| true);
    let seen = std::fs::read_to_string(seen).expect("it was run");
    assert!(seen.contains("PATH=") && !seen.contains("TIDINGS_"), "{seen}");
}

#[test]
fn a_config_file_found_by_default_is_refused_if_others_can_write_it() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("tidings.toml");
    write(&path, "cluster = \"c\"\n");
    let check = |place: &Path, mode: u32| {
        std::fs::set_permissions(place, std::fs::Permissions::from_mode(mode)).expect("it is ours");
        let (code, _, stderr) = output(tidings(&["config", "check"]).current_dir(dir.path()));
        (code == Some(0), stderr)
    };
    assert_eq!(check(dir.path(), 0o755), (true, String::new()));
    for place in [&path, dir.path()] {
        let (is_used, why) = check(place, 0o777);
        assert!(!is_used && why.contains("mode 777") && why.contains("--config FILE"), "{why}");
        assert!(check(place, 0o755).0);
    }
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o666)).expect("it is ours");
    let (code, _, why) = output(&mut tidings(&["config", "check", "--config", path.to_str().expect("text")]));
    assert!(code != Some(0) && why.contains("chmod go-w"), "{why}");
}

#[test]
fn a_sighup_applies_a_changed_config_file_and_ignores_an_invalid_one() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("tidings.toml");
    let write = |text: &str| {
        let mut file = std::fs::File::create(&path).expect("it can be written");
        file.write_all(text.as_bytes()).expect("it can be written");
    };
    let service = |name: &str, more: &str| format!("[[service]]\nname = \"{name}\"\naddr = \"127.0.0.1:80\"\n{more}\n");
    let base = "bind = \"127.0.0.1:0\"\n";
    write(&format!("{base}{}{}", service("web", ""), service("api", "")));
    let (node, _) = Process::node("a", &["--config", path.to_str().expect("text")]);
    let list = |line: &Value, of: &str| line[of].as_array().expect("a list").clone();

    let check = "[[service.check]]\ntarget = \"ttl:30s\"\ninitial = \"warning\"";
    write(&format!("{base}drain_timeout = \"1s\"\nzone = \"z\"\n{}{}", service("web", check), service("db", "")));
    node.signal("HUP");
    let reloaded = node.until("reloaded", |_| true);
    assert_eq!(list(&reloaded, "changed"), ["drain_timeout", "service"]);
    assert_eq!(list(&reloaded, "needs_restart"), ["zone"]);
    assert_eq!(list(&reloaded, "registered"), ["db@a:80", "web@a:80"]);
    assert_eq!(list(&reloaded, "withdrawn"), ["api@a:80"]);
    node.until("service_changed", |line| {
        line["instance"] == "web@a:80" && line["record"]["status"]["state"] == "warning"
    });

    write("bnid = \"127.0.0.1:0\"\n");
    node.signal("HUP");
    let error = node.until("error", |_| true);
    assert!(error["reason"].as_str().expect("text").contains("nothing changed"), "{error}");
    assert!(error["reason"].as_str().expect("text").contains("did you mean \"bind\"?"), "{error}");
    write(&format!("{base}{}", service("db", "")));
    node.signal("HUP");
    let reloaded = node.until("reloaded", |_| true);
    assert_eq!(list(&reloaded, "withdrawn"), ["web@a:80"], "the invalid file had changed nothing");
    node.signal("TERM");
    assert_eq!(node.end().code(), Some(0));
}

#[test]
fn every_option_of_a_run_has_an_environment_variable() {
    let (_, help, _) = output(&mut tidings(&["run", "--help"]));
    let (help, _) = help.split_once("Examples:").expect("there are examples");
    let options = help.lines().filter(|line| line.starts_with("      --")).count();
    assert!(options > 20);
    assert_eq!(help.matches("[env: TIDINGS_").count(), options, "{help}");
}

#[test]
fn completions_and_manual_pages_are_printed() {
    let output = |arguments: &[&str]| output(&mut tidings(arguments));
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let (code, script, _) = output(&["completions", shell]);
        assert!(code == Some(0) && script.contains("drain-timeout"), "{shell}");
    }
    let (code, page, _) = output(&["man"]);
    assert!(code == Some(0) && page.contains(".TH tidings") && page.contains("Exit codes"), "{page}");
    let (code, page, _) = output(&["man", "node"]);
    assert!(code == Some(0) && page.contains("drain"), "{page}");
    let (code, _, stderr) = output(&["man", "nod"]);
    assert!(code == Some(2) && stderr.contains("did you mean node?"), "{stderr}");
}

/// The same command, in a process that can open at most `most` file descriptors.
fn with_descriptors(most: u32, command: &Command) -> Command {
    let mut limited = Command::new("sh");
    limited.args(["-c", &format!("ulimit -n {most}; exec \"$0\" \"$@\"")]);
    limited.arg(command.get_program()).args(command.get_args()).stdin(Stdio::null());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => limited.env(name, value),
            None => limited.env_remove(name),
        };
    }
    limited
}

#[test]
fn idle_connections_do_not_use_up_the_file_descriptors() {
    let service = "name=web,addr=127.0.0.1:80,check=exec:true interval=50ms";
    let agent = node("a", &["--http", ANY_PORT, "--service", service]);
    let node = Process::start(&mut with_descriptors(200, &agent));
    let http = node.ready("http");
    let is_passing = || get(&http, "/v2/checks")["checks"][0]["status"] == "passing";
    eventually("the check passes", is_passing);

    let mut events = TcpStream::connect(&http).expect("it listens");
    events.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    write!(events, "GET /v2/events HTTP/1.1\r\nhost: {http}\r\n\r\n").expect("it reads");
    let mut events = BufReader::new(events).lines();
    assert_eq!(events.next().expect("an answer").expect("text"), "HTTP/1.1 200 OK");
    let _idle: Vec<_> = (0..400).map(|_| TcpStream::connect(&http).expect("it listens")).collect();

    let figure = |name: &str| get(&http, "/v2/stats")["stats"][name].as_u64().expect("a number");
    let before = figure("agent_check_results");
    eventually("more checks have run", || figure("agent_check_results") > before + 3);
    assert_eq!(figure("agent_checks_not_run"), 0);
    assert!(is_passing());
    put(&http, "/v2/maintenance", &serde_json::json!({ "reason": "disk" }));
    let told = events.map_while(Result::ok).take(LINES_MAX).any(|line| line.contains("service_changed"));
    assert!(told, "an open event stream is not closed as idle");
}

/// Sends a GET request over a connection that stays open; returns the JSON body.
fn ask_on(stream: &mut BufReader<TcpStream>, path: &str) -> Value {
    write!(stream.get_mut(), "GET {path} HTTP/1.1\r\nhost: localhost\r\n\r\n").expect("it reads");
    let head: Vec<String> =
        stream.by_ref().lines().map(|line| line.expect("a line")).take_while(|line| !line.is_empty()).collect();
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")).expect("a length");
    let mut body = vec![0; length.parse().expect("a number")];
    stream.read_exact(&mut body).expect("a body");
    serde_json::from_slice(&body).expect("JSON")
}

#[cfg(target_os = "linux")]
#[test]
fn a_check_that_cannot_be_run_keeps_its_status() {
    use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};
    let service = "name=web,addr=127.0.0.1:80,check=exec:true interval=20ms";
    let (node, http) = Process::agent("a", &["--service", service]);
    let stream = TcpStream::connect(&http).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    let mut stream = BufReader::new(stream);
    eventually("the check passes", || ask_on(&mut stream, "/v2/checks")["checks"][0]["status"] == "passing");
    // From now on the agent cannot open any file or socket.
    let pid = Pid::from_raw(i32::try_from(node.child.id()).expect("a process id"));
    let none = Rlimit { current: Some(3), maximum: getrlimit(Resource::Nofile).maximum };
    prlimit(pid, Resource::Nofile, none).expect("it is our own child");
    eventually("the check cannot be run", || {
        ask_on(&mut stream, "/v2/stats")["stats"]["agent_checks_not_run"].as_u64() > Some(5)
    });
    let check = ask_on(&mut stream, "/v2/checks")["checks"][0].clone();
    assert_eq!(check["status"], "passing", "{check}");
    assert!(check["output"].as_str().expect("text").starts_with("could not be run, and stays passing: "), "{check}");
}
