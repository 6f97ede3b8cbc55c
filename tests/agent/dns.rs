//! DNS over real sockets: members on loopback, queried over UDP and TCP.

use std::net::SocketAddr;

use crate::support::members::{builder, member, soon, until, web};
use crate::support::polling::eventually;
use tidings_agent::dns::{DnsError, DnsServer, DnsServerConfig, TCP_CONNECTIONS_MAX};
use tidings_agent_runtime::formats::json_body::JsonBody;
use tidings_core::records::Instance;
use tidings_interfaces::consul::consul_service;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};

const A: u16 = 1;
const SRV: u16 = 33;

/// A query with an EDNS buffer size of 1,232 bytes.
fn question(id: u16, name: &str, kind: u16) -> Vec<u8> {
    let mut bytes = id.to_be_bytes().to_vec();
    bytes.extend([1, 0, 0, 1, 0, 0, 0, 0, 0, 1]);
    for label in name.split('.') {
        bytes.push(u8::try_from(label.len()).expect("a label"));
        bytes.extend(label.as_bytes());
    }
    bytes.push(0);
    bytes.extend(kind.to_be_bytes());
    bytes.extend([0, 1, 0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0]);
    bytes
}

/// Fields from the header of a response. `is_cut` is the flag TC: the response is truncated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Header {
    id: u16,
    is_cut: bool,
    code: u8,
    answers: u16,
}

impl Header {
    fn of(bytes: &[u8]) -> Self {
        let number = |at: usize| u16::from_be_bytes([bytes[at], bytes[at + 1]]);
        Self { id: number(0), is_cut: bytes[2] & 2 != 0, code: bytes[3] & 0xf, answers: number(6) }
    }
}

async fn over_udp(to: SocketAddr, question: &[u8]) -> Vec<u8> {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    socket.connect(to).await.expect("it is local");
    socket.send(question).await.expect("it is sent");
    let mut answer = vec![0; 65_536];
    let len = soon(socket.recv(&mut answer)).await.expect("an answer");
    answer.truncate(len);
    answer
}

async fn write(stream: &mut TcpStream, question: &[u8]) {
    let mut framed = u16::try_from(question.len()).expect("short").to_be_bytes().to_vec();
    framed.extend(question);
    stream.write_all(&framed).await.expect("it is sent");
}

async fn read(stream: &mut TcpStream) -> Vec<u8> {
    let len = soon(stream.read_u16()).await.expect("an answer");
    let mut answer = vec![0; usize::from(len)];
    soon(stream.read_exact(&mut answer)).await.expect("all of it");
    answer
}

fn plan() -> DnsServerConfig {
    DnsServerConfig::new(SocketAddr::from(([127, 0, 0, 1], 0)))
}

#[tokio::test]
async fn services_of_other_members_are_answered_over_udp_and_tcp() {
    let a = member("a", &[]).await;
    let b = member("b", &[&a]).await;
    let dns = DnsServer::open(&a, plan()).expect("it opens");
    let _offered = b.register(web(80)).await.expect("it is registered");
    until(&mut a.watch("web"), |web| !web.healthy().is_empty()).await;
    let asked = question(7, "web.service.tidings", A);
    let found = Header { id: 7, is_cut: false, code: 0, answers: 1 };
    let answer = over_udp(dns.addr(), &asked).await;
    assert_eq!(Header::of(&answer), found);
    let mut stream = soon(TcpStream::connect(dns.addr())).await.expect("it listens");
    write(&mut stream, &asked).await;
    assert_eq!(read(&mut stream).await, answer);
    let stats = dns.stats();
    assert_eq!((stats.udp, stats.tcp, stats.answered, stats.connections_open), (1, 1, 2, 1));
    soon(dns.close()).await;
    let mut rest = Vec::new();
    // Another test may use the port by now, so only this connection can show that the server is closed.
    assert_eq!(soon(stream.read_to_end(&mut rest)).await.expect("it ends"), 0, "it is closed with the server");
}

/// The priorities of the SRV records in a response, in their order. Finds only records with a TTL of 0.
fn priorities(answer: &[u8]) -> Vec<u16> {
    let begins = [0, 33, 0, 1, 0, 0, 0, 0];
    let records = answer.windows(12).filter(|bytes| bytes.starts_with(&begins));
    records.map(|bytes| u16::from_be_bytes([bytes[10], bytes[11]])).collect()
}

/// SRV records have the priority 1 for the own zone, 2 for a zone with a measured round-trip time, and 3 for a zone
/// without one. The 3 appears only after the other zone was measured.
#[tokio::test]
async fn the_near_option_orders_by_own_zone_then_by_measured_distance() {
    let a = soon(builder("a", &[]).zone("a").start()).await.expect("it starts");
    let b = soon(builder("b", &[&a]).zone("b").start()).await.expect("it starts");
    let mut plan = plan();
    plan.orders_by_distance = true;
    let dns = DnsServer::open(&a, plan).expect("it opens");
    let _offered = [
        b.register(web(83).with_zone("c")).await.expect("it is registered"),
        b.register(web(82)).await.expect("it is registered"),
        a.register(web(81)).await.expect("it is registered"),
    ];
    let asked = question(7, "web.service.tidings", SRV);
    let is_measured = async || priorities(&over_udp(dns.addr(), &asked).await) == [1, 2, 3];
    eventually("the other zone is measured", is_measured).await;
}

#[tokio::test]
async fn questions_that_come_together_are_answered_in_their_order() {
    let a = member("a", &[]).await;
    let dns = DnsServer::open(&a, plan()).expect("it opens");
    let _offered = a.register(web(80)).await.expect("it is registered");
    let mut stream = soon(TcpStream::connect(dns.addr())).await.expect("it listens");
    let (mut reader, mut writer) = stream.split();
    let count = 2_000;
    let asks = async {
        let mut all = Vec::new();
        for id in 0..count {
            let asked = question(id, if id % 2 == 0 { "web.service.tidings" } else { "wbe.service.tidings" }, SRV);
            all.extend(u16::try_from(asked.len()).expect("short").to_be_bytes());
            all.extend(asked);
        }
        // The pieces do not end where queries end, because TCP keeps no message boundaries.
        for piece in all.chunks(1_003) {
            writer.write_all(piece).await.expect("it is sent");
        }
    };
    let reads = async {
        for id in 0..count {
            let mut answer = vec![0; usize::from(reader.read_u16().await.expect("an answer"))];
            reader.read_exact(&mut answer).await.expect("all of it");
            let is_known = id % 2 == 0;
            let (code, answers) = if is_known { (0, 1) } else { (3, 0) };
            assert_eq!(Header::of(&answer), Header { id, is_cut: false, code, answers });
        }
    };
    soon(async { tokio::join!(asks, reads) }).await;
    assert_eq!(dns.stats().tcp, u64::from(count));
}

#[tokio::test]
async fn a_response_truncated_over_udp_is_complete_over_tcp() {
    let a = member("a", &[]).await;
    let dns = DnsServer::open(&a, plan()).expect("it opens");
    let mut kept = Vec::new();
    for port in 1..=100 {
        kept.push(a.register(web(port)).await.expect("it is registered"));
    }
    let asked = question(9, "web.service.tidings", SRV);
    let answer = over_udp(dns.addr(), &asked).await;
    let header = Header::of(&answer);
    assert!(header.is_cut && header.answers > 10 && answer.len() <= 1_232, "{header:?}");
    let mut stream = soon(TcpStream::connect(dns.addr())).await.expect("it listens");
    write(&mut stream, &asked).await;
    assert_eq!(Header::of(&read(&mut stream).await), Header { id: 9, is_cut: false, code: 0, answers: 100 });
}

#[tokio::test]
async fn a_connection_with_an_invalid_query_is_closed_and_counted() {
    let a = member("a", &[]).await;
    let dns = DnsServer::open(&a, plan()).expect("it opens");
    for junk in [&[255, 255, 1][..], &[0, 3, 1, 2, 3]] {
        let mut stream = soon(TcpStream::connect(dns.addr())).await.expect("it listens");
        stream.write_all(junk).await.expect("it is sent");
        // A connection that is closed before everything was read may also be reset.
        assert!(!matches!(soon(stream.read(&mut [0; 64])).await, Ok(1..)));
    }
    eventually("both are closed", async || dns.stats().connections_open == 0).await;
    assert_eq!((dns.stats().connections, dns.stats().connections_broken), (2, 2));
}

#[tokio::test]
async fn at_the_limit_of_connections_the_one_that_was_idle_for_longest_is_closed() {
    let a = member("a", &[]).await;
    let dns = DnsServer::open(&a, plan()).expect("it opens");
    let mut streams = Vec::new();
    // The test opens connections until one is evicted. The limit is below the maximum if this process may open only few
    // file descriptors.
    while dns.stats().connections_evicted == 0 {
        assert!(streams.len() <= TCP_CONNECTIONS_MAX, "there is no limit");
        streams.push(soon(TcpStream::connect(dns.addr())).await.expect("it listens"));
        eventually("it is accepted", async || dns.stats().connections >= streams.len() as u64).await;
    }
    assert!(!matches!(soon(streams[0].read(&mut [0; 64])).await, Ok(1..)), "it is closed");
    let last = streams.last_mut().expect("there are many");
    write(last, &question(1, "web.service.tidings", A)).await;
    assert_eq!(Header::of(&read(last).await).code, 3, "a new connection is served");
}

#[tokio::test]
async fn an_address_in_use_is_an_error() {
    let a = member("a", &[]).await;
    let dns = DnsServer::open(&a, plan()).expect("it opens");
    let error = DnsServer::open(&a, DnsServerConfig::new(dns.addr())).expect_err("the address is in use");
    assert!(matches!(error, DnsError::Bind { addr, .. } if addr == dns.addr()), "{error}");
}

#[tokio::test]
async fn a_tag_of_a_consul_client_is_found_although_the_record_has_no_room_for_it() {
    let a = member("a", &[]).await;
    let dns = DnsServer::open(&a, plan()).expect("it opens");
    let tags: Vec<_> = (0..300).map(|number| format!("t{number}")).collect();
    let said = serde_json::json!({ "Name": "web", "Port": 80, "Tags": tags });
    let web = consul_service(JsonBody::of(&said).expect("an object"), "127.0.0.1").expect("it is right").instance;
    assert!(!web.tags.contains("t299"));
    let _offered = a.register(web).await.expect("it is registered");
    let asked = question(1, "t299.web.service.tidings", A);
    eventually("it is found", async || Header::of(&over_udp(dns.addr(), &asked).await).answers > 0).await;
}

#[tokio::test]
async fn a_service_in_capitals_that_comes_later_is_found_soon() {
    let a = member("a", &[]).await;
    let dns = DnsServer::open(&a, plan()).expect("it opens");
    let shop = Instance::new("WebShop", SocketAddr::from(([127, 0, 0, 1], 80))).expect("it is right");
    let _offered = a.register(shop).await.expect("it is registered");
    let asked = question(1, "webshop.service.tidings", A);
    eventually("it is found", async || Header::of(&over_udp(dns.addr(), &asked).await).answers > 0).await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_response_comes_from_the_queried_address() {
    let a = member("a", &[]).await;
    let dns = DnsServer::open(&a, DnsServerConfig::new(SocketAddr::from(([0, 0, 0, 0], 0)))).expect("it opens");
    let _offered = a.register(web(80)).await.expect("it is registered");
    // On Linux, 127.0.0.2 is another address of this machine. The connected socket accepts a response only from there.
    let to = SocketAddr::from(([127, 0, 0, 2], dns.addr().port()));
    assert_eq!(Header::of(&over_udp(to, &question(3, "web.service.tidings", A)).await).answers, 1);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_response_above_the_mtu_arrives_whole() {
    if crate::support::namespace::has_passed_in_own_network("dns::a_response_above_the_mtu_arrives_whole") {
        return;
    }
    let a = member("a", &[]).await;
    for port in 1..=60 {
        soon(a.register(web(port).with_id(port.to_string().as_str()))).await.expect("it is registered").keep();
    }
    let mut asked = question(1, "web.service.tidings", SRV);
    let buffer_size = asked.len() - 8;
    asked[buffer_size..][..2].copy_from_slice(&8_192_u16.to_be_bytes());
    for (bind, client) in [("127.0.0.1", "127.0.0.1"), ("[::]", "127.0.0.1"), ("[::]", "[::1]")] {
        let Ok(socket) = UdpSocket::bind(format!("{client}:0")).await else { continue };
        let mut config = DnsServerConfig::new(format!("{bind}:0").parse().expect("an address"));
        config.udp_bytes_max = 4_096;
        // The machine may have no IPv6.
        let Ok(dns) = DnsServer::open(&a, config).inspect_err(|_| assert_eq!(bind, "[::]")) else { continue };
        socket.send_to(&asked, format!("{client}:{}", dns.addr().port())).await.expect("it is sent");
        let mut answer = [0; 4_096];
        let len = soon(socket.recv(&mut answer)).await.expect("an answer");
        assert!(len > 1_500 && Header::of(&answer).answers == 60, "{bind} to {client}: {len} bytes");
    }
}
