//! Real agents after the death of others: closed ports and reused addresses are no partition, and an operator can
//! remove silent members.
#![cfg(unix)]

use std::net::UdpSocket;
use std::time::Duration;

use crate::support;
use crate::support::PATIENCE;
use crate::support::namespace::has_passed_in_own_network;
use crate::support::polling::eventually;
use crate::support::process::{Process, output, tidings, tidings_at};
use crate::support::request::request;
use serde_json::Value;
use tidings_core::membership::{Generation, NodeId, Peer};
use tidings_core::wire::{
    DATAGRAM_BYTES_MAX, DatagramKind, DatagramQuote, Header, QUOTE_BYTES, encode_hello, encode_key_refusal,
};
use tokio::time::Instant;

fn get(http: &str, path: &str) -> Value {
    let (_, body) = request(http, "GET", path, "", &Value::Null).expect("an answer");
    serde_json::from_str(&body).expect("JSON")
}

/// Starts an agent, and three members that have the instances of `batch`. All get the flags `more`.
fn cluster(more: &[&str]) -> (Process, String, Vec<Process>) {
    let (agent, http) = Process::agent("a", more);
    let seed = get(&http, "/v2/agent")["member"]["addr"].as_str().expect("an address").to_owned();
    let start = |name| {
        let service = format!("id={name},name=batch,addr=127.0.0.1:1");
        let (member, _) = Process::node(name, &[&["--join", &seed, "--service", &service], more].concat());
        agent.until("service_up", |line| line["member"] == name);
        member
    };
    let others = ["b", "c", "d"].map(start).into();
    (agent, http, others)
}

fn kept(http: &str) -> usize {
    let instances = get(http, "/v2/instances")["instances"].as_array().expect("a list").clone();
    instances.iter().filter(|instance| instance["kept"] == true).count()
}

/// Writes a new key to a file in `dir`, and returns its path.
fn key_file(dir: &tempfile::TempDir, name: &str) -> String {
    let path = dir.path().join(name).display().to_string();
    assert_eq!(output(&mut tidings(&["keygen", "--output", &path])).0, Some(0));
    path
}

fn addr_of(http: &str, name: &str) -> String {
    get(http, &format!("/v2/members/{name}"))["member"]["addr"].as_str().expect("an address").to_owned()
}

/// Stops the agent and ends the other members, so that no member meets a closed port.
fn end_unnoticed(agent: &Process, others: Vec<Process>) {
    others.iter().chain([agent]).for_each(|member| member.signal("STOP"));
    drop(others);
}

fn counter(http: &str, name: &str) -> u64 {
    let (_, metrics) = request(http, "GET", "/metrics", "", &Value::Null).expect("an answer");
    let line = metrics.lines().find(|line| line.starts_with(name)).expect("the metric exists");
    line.rsplit(' ').next().and_then(|value| value.parse().ok()).expect("a number")
}

#[test]
fn members_whose_addresses_other_clusters_have_taken_are_down_and_their_instances_are_not_kept() {
    let test = "members_whose_addresses_other_clusters_have_taken_are_down_and_their_instances_are_not_kept";
    if has_passed_in_own_network(&format!("known_deaths::{test}")) {
        return;
    }
    let dir = tempfile::tempdir().expect("a directory");
    let ours = key_file(&dir, "ours");
    let theirs = key_file(&dir, "theirs");
    let (agent, http, others) = cluster(&["--tuning", "evict_after=2s", "--key-file", &ours]);
    let addrs = ["b", "c", "d"].map(|name| addr_of(&http, name));
    end_unnoticed(&agent, others);
    let other = format!("{}-other", support::cluster());
    let _strangers = [
        Process::node("x", &["--bind", &addrs[0], "--cluster", &other, "--key-file", &theirs]),
        Process::node("y", &["--bind", &addrs[1], "--cluster", &other]),
        Process::node("z", &["--bind", &addrs[2]]),
    ];
    agent.signal("CONT");
    for _ in &addrs {
        agent.until("member_down", |_| true);
    }
    assert_eq!(kept(&http), 0);
}

#[tokio::test]
async fn a_refusal_proves_nothing_without_a_fresh_quote_or_from_the_member_itself() {
    if has_passed_in_own_network(
        "known_deaths::a_refusal_proves_nothing_without_a_fresh_quote_or_from_the_member_itself",
    ) {
        return;
    }
    let dir = tempfile::tempdir().expect("a directory");
    let key = key_file(&dir, "key");
    let (agent, http) = Process::agent("a", &["--key-file", &key]);
    let (member, addr) = Process::node("b", &["--key-file", &key, "--join", &addr_of(&http, "a")]);
    agent.until("member_up", |line| line["member"] == "b");
    let itself = header_of(&addr);
    end_unnoticed(&agent, vec![member]);
    let socket = UdpSocket::bind(&addr).expect("the port is free again");
    socket.set_read_timeout(Some(PATIENCE)).expect("it is not zero");
    agent.signal("CONT");
    let agent_addr = addr_of(&http, "a");
    let refuse = |nonce, quote: Option<DatagramQuote>| {
        let sender = Peer { id: NodeId(1), addr: addr.parse().unwrap(), generation: Generation::first(1), nonce };
        let mut refusal = encode_key_refusal(1, &sender);
        quote.inspect(|quote| quote.add_to_refusal(&mut refusal));
        socket.send_to(&refusal, &agent_addr).expect("it is sent");
    };
    let received = || counter(&http, "tidings_refusals_received_total");

    let old = next_quote(&socket);
    let old_since = Instant::now();
    while old_since.elapsed() < Duration::from_millis(1_100) {
        next_quote(&socket);
    }
    refuse(1, None);
    refuse(1, Some(DatagramQuote([0; QUOTE_BYTES])));
    refuse(1, Some(old));
    refuse(itself.nonce, Some(next_quote(&socket)));
    eventually("the agent has the refusals", async || received() == 4).await;
    assert_eq!(counter(&http, "tidings_ports_closed_total"), 0);
    eventually("a fresh quote of another process counts", async || {
        refuse(1, Some(next_quote(&socket)));
        counter(&http, "tidings_ports_closed_total") > 0
    })
    .await;
}

/// The header of a datagram from the member at `addr`: its refusal of a datagram of another cluster.
fn header_of(addr: &str) -> Header {
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    socket.set_read_timeout(Some(PATIENCE)).expect("it is not zero");
    let me = Peer { id: NodeId(1), addr: socket.local_addr().unwrap(), generation: Generation::first(1), nonce: 1 };
    socket.send_to(&encode_hello("other", &me, 1, 1), addr).expect("it is sent");
    let mut bytes = [0; DATAGRAM_BYTES_MAX];
    socket.recv(&mut bytes).expect("the member refuses");
    Header::read(&bytes).expect("it has a header").0
}

/// Waits for gossip, such as a probe, and returns its quote.
fn next_quote(socket: &UdpSocket) -> DatagramQuote {
    let mut bytes = [0; DATAGRAM_BYTES_MAX];
    let gossip = (0..1_000).find_map(|_| {
        let length = socket.recv(&mut bytes).expect("the agent sends probes");
        DatagramQuote::of(&bytes[..length]).filter(|_| bytes[0] == DatagramKind::Gossip as u8)
    });
    gossip.expect("some datagrams are gossip")
}

// Only Linux reports closed ports to programs.
#[cfg(target_os = "linux")]
#[test]
fn killed_members_are_down_after_evict_after_and_their_instances_are_not_kept() {
    let (agent, http, others) = cluster(&["--tuning", "evict_after=2s"]);
    others.iter().for_each(|member| member.signal("KILL"));
    for _ in &others {
        agent.until("member_down", |_| true);
    }
    assert_eq!(kept(&http), 0);
}

#[test]
fn the_last_member_forgets_silent_ones_only_if_forced() {
    let (agent, http, others) = cluster(&[]);
    others.iter().for_each(|member| member.signal("STOP"));
    agent.until("isolated", |_| true);
    assert!(kept(&http) > 0);
    let (code, _, stderr) = output(&mut tidings_at(&http, &["forget", "--unreachable"]));
    assert!(code == Some(7) && stderr.contains("--force"), "{stderr}");
    let (code, stdout, stderr) = output(&mut tidings_at(&http, &["forget", "--unreachable", "--force"]));
    assert!(code == Some(0) && stdout.contains("forgot 3 of 3"), "{stdout}{stderr}");
    assert_eq!(kept(&http), 0);
    assert_eq!(request(&http, "GET", "/readyz", "", &Value::Null).expect("an answer").0, 200);
}

#[test]
fn a_silent_member_that_is_down_is_kept_and_a_fault_until_it_is_forgotten() {
    let flags = ["--tuning", "evict_after=2s"];
    let (agent, http, _others) = cluster(&flags);
    let services = ["--service", "id=1,name=web,addr=127.0.0.1:3", "--service", "id=2,name=web,addr=127.0.0.1:2"];
    let (silent, _) = Process::node("e", &[&["--join", &addr_of(&http, "a")], &services[..], &flags].concat());
    for _ in 0..2 {
        agent.until("service_up", |line| line["member"] == "e");
    }
    silent.signal("STOP");
    agent.until("member_down", |line| line["member"] == "e");
    let is_fault = || output(&mut tidings_at(&http, &["doctor"])).1.contains("down: e");
    assert_eq!((kept(&http), is_fault()), (2, true));
    let (code, stdout, stderr) = output(&mut tidings_at(&http, &["forget", "--unreachable"]));
    assert!(code == Some(0) && stdout.contains("forgot 1 of 1"), "{stdout}{stderr}");
    assert_eq!((kept(&http), is_fault()), (0, false));
}
