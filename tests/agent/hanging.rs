//! A log or a disk that hangs freezes no member, and a member that stands still says so.
#![cfg(target_os = "linux")]

use std::io::{BufReader, Read as _, Write as _};
use std::net::UdpSocket;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::Stdio;

use crate::support::blocking::eventually;
use crate::support::members::web;
use crate::support::process::{ANY_PORT, Process, node, output, tidings_at};
use crate::support::request::request;
use crate::support::{PATIENCE, polling};
use serde_json::{Value, json};
use tidings::test_cluster::TestCluster;
use tidings_agent::dns::{DnsServer, DnsServerConfig};
use tidings_agent::server::{HttpServer, HttpServerConfig};
use tidings_agent::services::LocalServices;
use tidings_agent_runtime::log::{LOG_WAITING_BYTES_MAX, LogThread};

fn get(http: &str, path: &str) -> (u16, String) {
    request(http, "GET", path, "", &Value::Null).expect("an answer")
}

fn stat(http: &str, name: &str) -> u64 {
    let stats: Value = serde_json::from_str(&get(http, "/v2/stats").1).expect("JSON");
    stats["stats"][name].as_u64().expect("a number")
}

/// A standard error that takes no further byte, and its other end.
fn full_log() -> (Stdio, UnixStream) {
    let (mut log, reader) = UnixStream::pair().expect("a pair of sockets");
    log.set_nonblocking(true).expect("it can be set");
    log.write_all(&vec![b'\n'; 16 << 20]).expect_err("it has less room");
    log.set_nonblocking(false).expect("it can be set");
    reader.set_read_timeout(Some(PATIENCE)).expect("it can be set");
    (OwnedFd::from(log).into(), reader)
}

#[test]
fn a_member_whose_log_is_not_read_works_and_ends() {
    let (log, _reader) = full_log();
    let a = Process::start(node("a", &["--log-level", "trace"]).stdin(Stdio::piped()).stderr(log));
    let (b, _) = Process::node("b", &["--join", &a.ready("addr")]);
    a.until("member_up", |line| line["member"] == "b");
    a.signal("TERM");
    b.until("member_left", |line| line["member"] == "a");
    assert_eq!(a.end().code(), Some(0));
}

#[test]
fn lines_that_cannot_be_written_are_counted() {
    let full = std::fs::File::create("/dev/full").expect("Linux has it");
    let a = Process::start(node("a", &["--log-level", "trace", "--http", ANY_PORT]).stderr(full));
    let http = a.ready("http");
    eventually("a line is counted", || stat(&http, "log_lines_dropped") > 0);
    assert!(output(&mut tidings_at(&http, &["doctor"])).1.contains("log lines were dropped"));
}

/// Runs itself as a second process, which logs more than can wait, and panics.
#[test]
fn the_last_lines_and_a_panic_are_written_in_order_once_the_log_is_read() {
    const NAME: &str = "hanging::the_last_lines_and_a_panic_are_written_in_order_once_the_log_is_read";
    const LINES: usize = 2 * LOG_WAITING_BYTES_MAX / 1_000;
    if std::env::var_os("FLOODS_THE_LOG").is_some() {
        let _log = LogThread::start().expect("a thread");
        tracing_subscriber::fmt().with_writer(|| tidings_agent_runtime::log::LogWriter).with_ansi(false).init();
        (0..LINES).for_each(|line| tracing::warn!("{:1000} line {line}", ""));
        std::thread::spawn(|| panic!("on purpose")).join().expect_err("it panics");
        println!("flooded");
        return;
    }
    let (log, reader) = full_log();
    let mut command = std::process::Command::new(std::env::current_exe().expect("its path"));
    let flood = Process::start(command.args([NAME, "--nocapture"]).env("FLOODS_THE_LOG", "1").stderr(log));
    drop(command);
    (0..10).find(|_| flood.line().ends_with("flooded")).expect("no write blocks");
    let mut text = String::new();
    BufReader::new(reader).read_to_string(&mut text).expect("it ends");
    let numbers: Vec<usize> = text.lines().filter_map(|line| line.rsplit_once(" line ")?.1.parse().ok()).collect();
    assert!(numbers.is_sorted() && numbers.len() < LINES && numbers.last() == Some(&(LINES - 1)), "{numbers:?}");
    let (_, end) = text.split_once("on purpose").expect("the panic is logged");
    assert!(end.contains(&format!(" {} log lines were dropped", LINES - numbers.len())), "{end}");
}

/// An `fsync` that never returns once the file `$HANG` exists.
#[cfg(target_env = "gnu")]
const HANGING_FSYNC: &str = r#"
#include <stdlib.h>
#include <unistd.h>
int fsync(int fd) { while (access(getenv("HANG"), F_OK) == 0) pause(); return 0; }
"#;

#[test]
#[cfg(target_env = "gnu")]
fn a_disk_that_hangs_is_named_and_does_not_hold_the_exit() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    std::fs::write(dir.path().join("hang.c"), HANGING_FSYNC).expect("it is written");
    let mut compile = std::process::Command::new("cc");
    let (code, _, errors) = output(compile.args(["-shared", "-fPIC", "-o", "hang.so", "hang.c"]).current_dir(&dir));
    assert_eq!(code, Some(0), "{errors}");
    let mut command = node("a", &["--http", ANY_PORT, "--data-dir", "data"]);
    command.current_dir(&dir).env("LD_PRELOAD", dir.path().join("hang.so")).env("HANG", "hang");
    let a = Process::start(&mut command);
    let http = a.ready("http");
    assert_eq!(stat(&http, "state_hanging"), 0);

    std::fs::write(dir.path().join("hang"), "").expect("it is written");
    let web = json!({ "Name": "web", "Port": 80 });
    let (status, why) = request(&http, "PUT", "/v1/agent/service/register", "", &web).expect("an answer");
    assert!(status >= 500 && why.contains("the disk did not answer"), "{status} {why}");
    eventually("doctor names the disk", || output(&mut tidings_at(&http, &["doctor"])).1.contains("the disk hangs"));
    a.signal("TERM");
    assert_eq!(a.end().code(), Some(0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_stands_still_fails_its_probes_and_its_answers_are_stale() {
    let mut cluster = TestCluster::start(["a"]).await.expect("it starts");
    let registry = cluster.member("a").clone();
    let _web = registry.register(web(80)).await.expect("it is registered");
    let services = LocalServices::start(registry.clone(), None).await.expect("nothing is read");
    let any_port = ANY_PORT.parse().expect("an address");
    let server = HttpServer::open(services, HttpServerConfig::new(any_port, cluster.name())).expect("it opens");
    let dns = DnsServer::open(&registry, DnsServerConfig::new(any_port)).expect("it opens");
    let http = server.addr().to_string();
    let statuses = || ["/livez", "/readyz", "/v1/health/service/web"].map(|path| get(&http, path).0);
    let stale_dns_answers = || {
        let socket = UdpSocket::bind(ANY_PORT).expect("a free port");
        socket.set_read_timeout(Some(PATIENCE)).expect("it can be set");
        let query = b"\0\x01\0\0\0\x01\0\0\0\0\0\0\x03web\x07service\x07tidings\0\0\x01\0\x01";
        socket.send_to(query, dns.addr()).and_then(|_| socket.recv(&mut [0; 512])).expect("an answer");
        dns.counts().read().each().find(|(name, _)| *name == "dns_answers_stale").expect("a counter").1
    };
    assert_eq!((statuses(), stale_dns_answers()), ([200; 3], 0));

    cluster.pause("a").await;
    polling::eventually("the probes fail", async || statuses() == [503, 503, 500]).await;
    let services: Value = serde_json::from_str(&get(&http, "/v2/services/web").1).expect("JSON");
    assert_eq!((&services["stale"], stale_dns_answers()), (&json!(true), 1));

    cluster.resume("a");
    polling::eventually("the probes pass", async || statuses() == [200; 3]).await;
}
