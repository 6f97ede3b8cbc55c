//! What an agent answers after a restart, with and without the other members: real processes on loopback.

use std::io::{Read as _, Write as _};
use std::net::{TcpStream, UdpSocket};
use std::path::Path;
use std::process::Stdio;

use crate::support;
use crate::support::blocking::block_on;
use crate::support::polling::eventually;
use crate::support::process::{ANY_PORT, Process, node, output, tidings_at};
use crate::support::request::request;
use crate::support::{PATIENCE, cluster};
use serde_json::{Value, json};

const NO_ERROR: u8 = 0;
const SERVFAIL: u8 = 2;
const NXDOMAIN: u8 = 3;

const PAYMENTS: [&str; 2] = ["--service", "name=payments,addr=127.0.0.1:81"];

struct Agent {
    process: Process,
    addr: String,
    http: String,
    dns: String,
}

impl Agent {
    fn start(name: &str, dir: &Path, more: &[&str]) -> Self {
        let mut command = node(name, more);
        command.args(["--http", ANY_PORT, "--dns", ANY_PORT, "--data-dir"]).arg(dir);
        let process = Process::start(command.stdin(Stdio::piped()));
        let ready = process.until("ready", |_| true);
        let [addr, http, dns] = ["addr", "http", "dns"].map(|key| ready[key].as_str().expect("an address").to_owned());
        Self { process, addr, http, dns }
    }

    fn ask(&self, method: &str, path: &str) -> (u16, Value) {
        let (status, body) = request(&self.http, method, path, "", &Value::Null).expect("it answers");
        (status, serde_json::from_str(&body).unwrap_or_default())
    }

    fn get(&self, path: &str) -> (u16, Value) {
        self.ask("GET", path)
    }

    fn until(&self, path: &str, status: u16) {
        block_on(eventually(path, async || self.get(path).0 == status));
    }

    /// Sends a request, and leaves the response to [`header`].
    fn send(&self, path: &str) -> TcpStream {
        let mut stream = TcpStream::connect(&self.http).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("it can be set");
        write!(stream, "GET {path} HTTP/1.1\r\nhost: {}\r\nconnection: close\r\n\r\n", self.http).expect("it is sent");
        stream
    }

    /// The response code for the addresses of a service, and the number of answers.
    fn resolve(&self, service: &str) -> (u8, u8) {
        let mut query = vec![0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
        for label in [service, "service", "tidings", ""] {
            query.push(u8::try_from(label.len()).expect("a label"));
            query.extend(label.as_bytes());
        }
        query.extend([0, 1, 0, 1]);
        let (socket, mut response) = (UdpSocket::bind(ANY_PORT).expect("a free port"), [0; 512]);
        socket.set_read_timeout(Some(PATIENCE)).expect("it can be set");
        socket.send_to(&query, &self.dns).expect("it is sent");
        socket.recv(&mut response).expect("a response");
        (response[3] & 0xf, response[7])
    }

    /// The port of the first passing instance, in which `/v2` and Consul's API must agree.
    fn stale_port(&self, service: &str) -> Value {
        let (_, v2) = self.get(&format!("/v2/services/{service}?healthy=true"));
        let (_, consul) = self.get(&format!("/v1/health/service/{service}?passing"));
        assert_eq!(v2["stale"], true, "{v2}");
        assert_eq!(v2["instances"][0]["record"]["address"]["port"], consul[0]["Service"]["Port"], "{v2} {consul}");
        assert_eq!(self.get(&format!("/v1/catalog/service/{service}")).0, 200);
        assert_eq!(self.resolve(service), (NO_ERROR, 1));
        consul[0]["Service"]["Port"].clone()
    }

    fn assert_says_no_such_service(&self) {
        assert_eq!((self.get("/v2/services/other").0, self.get("/v1/health/service/other").0), (404, 200));
        assert_eq!(self.resolve("other"), (NXDOMAIN, 0));
    }

    fn stop(self) {
        self.process.signal("TERM");
        assert!(self.process.end().success());
    }
}

fn header(mut stream: TcpStream, name: &str) -> String {
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    let value = response.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    value.unwrap_or_else(|| panic!("no {name} in {response}")).to_owned()
}

/// An agent `a` that has stopped. Its only other member offered `payments`, and was killed afterwards.
struct AfterCluster {
    dir: tempfile::TempDir,
    /// The address of that member, and the join target of `a`.
    seed: String,
    /// Keeps that address silent, as on a machine that is off.
    silent: UdpSocket,
}

fn after_a_cluster() -> AfterCluster {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (b, seed) = Process::node("b", &PAYMENTS);
    let a = Agent::start("a", dir.path(), &["--join", &seed]);
    a.until("/v2/services/payments", 200);
    a.stop();
    drop(b);
    AfterCluster { dir, silent: UdpSocket::bind(&seed).expect("the port is free again"), seed }
}

/// A join target that never answers.
fn silent() -> (UdpSocket, String) {
    let socket = UdpSocket::bind(ANY_PORT).expect("a free port");
    let addr = socket.local_addr().expect("it is bound").to_string();
    (socket, addr)
}

#[test]
fn an_agent_that_reaches_none_of_its_members_never_says_no_such_service() {
    for has_target in [true, false] {
        let AfterCluster { dir, seed, silent: _silent } = after_a_cluster();
        let warn = ["--join", &seed, "--join-policy", "warn", "--join-timeout", "100ms"];
        let join = if has_target { &warn[..] } else { &[] };
        let a = Agent::start("a", dir.path(), &[join, &["--service", "name=own,addr=127.0.0.1:82"]].concat());
        let watch = Process::start(&mut tidings_at(&a.http, &["watch", "later"]));
        assert_eq!((a.stale_port("payments"), a.stale_port("own")), (81.into(), 82.into()));
        for path in [
            "/v2/services/other",
            "/v1/health/service/other",
            "/v1/health/service/payments?tag=other",
            "/v1/health/service/payments?consistent",
            "/v1/catalog/service/other",
            "/v1/catalog/services",
            "/v1/sd/prometheus",
        ] {
            assert_eq!(a.get(path).0, 500, "{path}");
        }
        assert_eq!(a.resolve("other"), (SERVFAIL, 0));
        assert_eq!(a.get("/v2/view").1["stale"], true, "templates go by this");
        assert_eq!(a.get("/v2/services").1["services"][1]["service"], "payments");
        assert_eq!((a.get("/readyz").0, a.get("/v1/agent/services").0), (200, 200));

        // The cluster returns without the service. A client that has the stale answer is told at once.
        let path = "/v1/health/service/payments";
        assert_eq!(header(a.send(path), "x-consul-knownleader"), "false");
        let waiting = a.send(&format!("{path}?index={}&wait=5m", header(a.send(path), "x-consul-index")));
        let _c = Process::node("c", &["--join", &a.addr, "--service", "name=later,addr=127.0.0.1:83"]);
        assert_eq!(header(waiting, "x-consul-knownleader"), "true");
        assert_eq!((a.get("/v2/services/payments").0, a.get("/v2/services/later").0), (404, 200));
        assert!(watch.line().contains("later"));
        a.assert_says_no_such_service();
    }
}

#[test]
fn an_agent_that_expects_no_member_knows_its_cluster() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (_silent, seed) = silent();
    let first = Agent::start("a", dir.path(), &["--join", &seed, "--join-policy", "warn", "--join-timeout", "100ms"]);
    first.assert_says_no_such_service();
    let (b, _) = Process::node("b", &[&PAYMENTS[..], &["--join", &first.addr]].concat());
    first.until("/v2/services/payments", 200);
    b.signal("TERM");
    first.until("/v2/members/b", 404);
    first.stop();
    Agent::start("a", dir.path(), &[]).assert_says_no_such_service();
}

#[test]
fn an_agent_says_why_it_waits_and_one_command_ends_the_wait() {
    let AfterCluster { dir, seed, silent: _silent } = after_a_cluster();
    let a = Agent::start("a", dir.path(), &[]);
    let (code, findings, _) = output(&mut tidings_at(&a.http, &["doctor"]));
    assert!(code != Some(0) && findings.contains(&seed), "{findings}");
    assert_eq!(output(&mut tidings_at(&a.http, &["forget", "--unreachable", "--force"])).0, Some(0));
    a.assert_says_no_such_service();
    assert_eq!(a.get("/v2/services/payments").0, 404);
    a.stop();
    Agent::start("a", dir.path(), &[]).assert_says_no_such_service();
}

#[test]
fn that_command_also_ends_a_join_in_the_background() {
    let (_silent, seed) = silent();
    let port = crate::support::port::reserve();
    let http = port.addr.to_string();
    let _a = Process::start(&mut node("a", &["--http", &http, "--join", &seed, "--join-policy", "background"]));
    let is_ready = || request(&http, "GET", "/readyz", "", &Value::Null).map(|(status, _)| status == 200);
    block_on(eventually("it waits", async || is_ready() == Some(false)));
    assert_eq!(output(&mut tidings_at(&http, &["forget", "--unreachable", "--force"])).0, Some(0));
    block_on(eventually("it is ready", async || is_ready() == Some(true)));
}

#[cfg(target_os = "linux")]
#[test]
fn a_member_of_this_machine_whose_port_refuses_is_not_awaited() {
    let AfterCluster { dir, silent, .. } = after_a_cluster();
    drop(silent);
    let a = Agent::start("a", dir.path(), &[]);
    a.assert_says_no_such_service();
    assert_eq!(a.get("/v2/services/payments").0, 404);
}

#[test]
fn an_agent_that_its_seed_refuses_never_says_no_such_service() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let other_cluster = format!("not-{}", cluster());
    let (_other, seed) = Process::node("b", &["--cluster", &other_cluster]);
    let a = Agent::start("a", dir.path(), &["--join", &seed, "--join-policy", "warn", "--join-timeout", "2s"]);
    assert_eq!((a.get("/v2/services/other").0, a.resolve("other")), (500, (SERVFAIL, 0)));
}

#[test]
fn shared_instances_stay_in_their_cluster_until_they_are_released() {
    let [staging_dir, production_dir, dir] = [(); 3].map(|()| tempfile::tempdir().expect("a directory"));
    let staging = Agent::start("staging", staging_dir.path(), &[]);
    let production = Agent::start("production", production_dir.path(), &[]);
    let laptop = Agent::start("laptop", dir.path(), &["--join", &staging.addr]);
    let db = json!({"Node": "db", "Address": "192.0.2.1", "Service": {"Service": "db", "Port": 5432}});
    assert_eq!(request(&laptop.http, "PUT", "/v1/catalog/register", "", &db).expect("it answers").0, 200);
    staging.until("/v2/services/db", 200);
    laptop.stop();

    let laptop = Agent::start("laptop", dir.path(), &[&["--join", &production.addr][..], &PAYMENTS].concat());
    production.until("/v2/services/payments", 200);
    for agent in [&laptop, &production] {
        assert_eq!((agent.get("/v2/services/db").0, agent.get("/v2/members/staging").0), (404, 404));
    }
    let (_, findings, _) = output(&mut tidings_at(&laptop.http, &["doctor"]));
    assert!(findings.contains("aside-"), "{findings}");

    drop(staging);
    assert_eq!(output(&mut tidings_at(&laptop.http, &["withheld", "release"])).0, Some(0));
    production.until("/v2/services/db", 200);
}

/// A single agent with a shared instance gets these options, and seeds that name it and `other`. Returns whether it
/// still has the instance.
fn keeps_shared_instance_with_seed(other: &str, more: &[&str]) -> bool {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let a = Agent::start("a", dir.path(), &[]);
    let db = json!({"Node": "db", "Address": "192.0.2.1", "Service": {"Service": "db", "Port": 5432}});
    assert_eq!(request(&a.http, "PUT", "/v1/catalog/register", "", &db).expect("it answers").0, 200);
    let own = a.addr.clone();
    a.stop();
    let seeds = ["--bind", &own, "--join", &own, "--join", other, "--join-policy", "warn", "--join-timeout", "100ms"];
    let a = Agent::start("a", dir.path(), &[&seeds, more].concat());
    let is_kept = a.get("/v2/agent").1["set_aside"].is_null();
    a.until("/v2/services/db", if is_kept { 200 } else { 404 });
    is_kept
}

#[test]
fn a_single_agent_keeps_its_shared_instances_if_it_grows_and_not_if_it_moves() {
    let (_silent, silent_seed) = silent();
    assert!(keeps_shared_instance_with_seed(&silent_seed, &[]));
    let (_stranger, seed) = Process::node("b", &[]);
    assert!(!keeps_shared_instance_with_seed(&seed, &[]));
    let dir = tempfile::tempdir().expect("a temporary directory");
    let key = dir.path().join("key");
    assert_eq!(output(tidings_at("", &["keygen", "--output"]).arg(&key)).0, Some(0));
    assert!(!keeps_shared_instance_with_seed(&silent_seed, &["--key-file", key.to_str().expect("text")]));
}

#[cfg(unix)]
#[test]
fn the_first_agent_back_from_a_joint_restart_has_the_services_of_the_other() {
    let [seed_dir, a_dir, b_dir] = [(); 3].map(|()| tempfile::tempdir().expect("a directory"));
    let seed = Agent::start("seed", seed_dir.path(), &[]);
    let join = ["--join", seed.addr.as_str(), "--restart-timeout", "10m"];
    let a = Agent::start("a", a_dir.path(), &[&join[..], &PAYMENTS].concat());
    let b = Agent::start("b", b_dir.path(), &join);
    b.until("/v2/services/payments", 200);
    // An agent announces its restart only to the members that it knows.
    a.until("/v2/members/b", 200);
    let mut silent = Vec::new();
    for agent in [a, b] {
        agent.process.signal("USR2");
        assert!(agent.process.end().success());
        silent.push(UdpSocket::bind(&agent.addr).expect("the port is free again"));
    }
    let b = Agent::start("b", b_dir.path(), &join);
    assert_eq!(b.get("/v1/health/service/payments?passing").1.as_array().map(Vec::len), Some(1));
}

#[test]
fn a_cluster_file_that_a_power_cut_has_left_as_zeros_is_written_again() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    Agent::start("a", dir.path(), &[]).stop();
    let path = dir.path().join("cluster");
    let whole = std::fs::read(&path).expect("it was saved");
    std::fs::write(&path, vec![0; whole.len()]).expect("it is written");
    Agent::start("a", dir.path(), &[]).stop();
    assert_eq!(std::fs::read(&path).expect("it is there"), whole);
}

#[cfg(unix)]
#[test]
fn a_named_pipe_in_the_data_directory_is_refused() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let made = std::process::Command::new("mkfifo").arg(dir.path().join("services.jsonl")).status();
    assert!(made.expect("it runs").success());
    let (code, _, stderr) = output(node("a", &["--http", ANY_PORT, "--data-dir"]).arg(dir.path()));
    assert!(code != Some(0) && stderr.contains("named pipe"), "{stderr}");
}

#[test]
fn the_fixed_list_is_the_last_source() {
    let fixed = ["--fallback", "name=payments,addr=127.0.0.1:91", "--fallback", "name=Db,addr=127.0.0.1:92"];
    let AfterCluster { dir, silent: _silent, .. } = after_a_cluster();
    let a = Agent::start("a", dir.path(), &fixed);
    assert_eq!((a.stale_port("payments"), a.stale_port("Db")), (81.into(), 92.into()));
    drop(a);

    let (dir, (_silent, seed)) = (tempfile::tempdir().expect("a temporary directory"), silent());
    let warn = ["--join", &seed, "--join-policy", "warn", "--join-timeout", "100ms"];
    let new = Agent::start("new", dir.path(), &[&fixed[..], &warn].concat());
    assert_eq!(new.stale_port("payments"), 91);
    let _c = Process::node("c", &["--join", &new.addr]);
    new.until("/v2/services/payments", 404);
}

#[test]
fn wrong_settings_for_isolation_are_refused() {
    let db = "name=db,addr=127.0.0.1:1";
    for (arguments, error) in [
        (&["--fallback", "name=db,addr=:1"][..], "needs a host"),
        (&["--fallback", "name=db,addr=127.0.0.1:1,check=ttl:1s"], "is not checked"),
        (&["--fallback", db, "--fallback", db], "have the id"),
        (&["--exit-after-isolation", "0s"], "the least is 250ms"),
    ] {
        let (code, _, stderr) = output(&mut node("a", arguments));
        assert!(code == Some(2) && stderr.contains(error), "{arguments:?}: {code:?} {stderr}");
    }
}

#[test]
fn a_long_isolation_ends_the_process() {
    let limit = ["--exit-after-isolation", "500ms"];
    let (first, seed) = Process::node("first", &limit);
    let AfterCluster { dir, silent: _silent, .. } = after_a_cluster();
    assert_eq!(Agent::start("a", dir.path(), &limit).process.end().code(), Some(9));
    // The first member of a cluster has been alone for longer than that, and still runs.
    let (second, _) = Process::node("second", &["--join", &seed]);
    let (third, _) = Process::node("third", &["--join", &seed]);
    second.signal("STOP");
    third.signal("STOP");
    assert_eq!(first.end().code(), Some(9));
}

#[test]
fn a_configured_check_keeps_its_status_over_a_restart() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let start = |check: &str| {
        Agent::start("a", dir.path(), &["--service", &format!("id=db,name=db,addr=127.0.0.1:1,check={check}")])
    };
    let status = |agent: &Agent| agent.get("/v2/services/db").1["instances"][0]["record"]["status"].to_string();
    let mut a = start("ttl:60s");
    for (report, level) in [("pass", "passing"), ("fail", "critical"), ("warn", "warning")] {
        assert_eq!(a.ask("PUT", &format!("/v1/agent/check/{report}/service:db")).0, 200);
        let file = || std::fs::read_to_string(dir.path().join("checks.jsonl")).unwrap_or_default();
        let entry = format!(r#"{{"id":"service:db","kind":"ttl","level":"{level}","since_ms":"#);
        block_on(eventually("the status is saved", async || file().contains(&entry)));
        drop(a);
        a = start("ttl:60s");
        assert!(status(&a).contains(level), "{}", status(&a));
    }
    a.stop();
    let closed = support::port::reserve();
    assert!(
        status(&start(&format!("tcp:{}", closed.addr))).contains("critical"),
        "a check of another kind starts anew"
    );
}

#[cfg(unix)]
#[test]
fn a_planned_restart_keeps_the_services_and_a_stop_removes_them() {
    let [seed_dir, dir] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    let seed = Agent::start("seed", seed_dir.path(), &[]);
    let join = ["--join", seed.addr.as_str(), "--restart-timeout", "10m"];
    let retired = ["--service", "name=retired,addr=127.0.0.1:82"];
    let first = Agent::start("a", dir.path(), &[&join[..], &PAYMENTS, &retired].concat());
    seed.until("/v2/services/payments", 200);
    seed.until("/v2/services/retired", 200);

    first.process.signal("USR2");
    assert!(first.process.end().success());
    assert_eq!(seed.get("/v1/health/service/payments?passing").1.as_array().map(Vec::len), Some(1));
    let (_, members, _) = output(&mut tidings_at(&seed.http, &["members"]));
    assert!(members.contains("restarting"), "{members}");
    for command in [&["explain", "a"][..], &["doctor"], &["forget", "a"]] {
        let (_, stdout, stderr) = output(&mut tidings_at(&seed.http, command));
        assert!(format!("{stdout}{stderr}").contains("restarting"), "{command:?}: {stdout}{stderr}");
    }

    let second = Agent::start("a", dir.path(), &[&join[..], &PAYMENTS].concat());
    let gone = seed.process.until("service_down", |_| true);
    assert_eq!((&gone["service"], &gone["reason"]), (&"retired".into(), &"member_restarted".into()));
    assert_eq!(seed.get("/v1/health/service/payments?passing").1.as_array().map(Vec::len), Some(1));

    second.process.signal("TERM");
    assert_eq!(seed.process.until("service_down", |_| true)["reason"], "member_left");
}

#[test]
fn a_restart_timeout_beyond_the_limit_is_refused() {
    let (code, _, stderr) = output(&mut node("a", &["--restart-timeout", "11m"]));
    assert!(code == Some(2) && stderr.contains("11m") && stderr.contains("the limit is 10m"), "{stderr}");
}
