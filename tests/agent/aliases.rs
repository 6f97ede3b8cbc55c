//! DNS for instances that have a host name: aliases in the server's own domains, and recursors for all others.

use std::net::SocketAddr;

use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::rdata::{A, CNAME, NS};
use hickory_proto::rr::{Name, RData, Record, RecordType};
use tidings::registry::{Registration, Registry};
use tidings::{Endpoint, Instance};
use tidings_agent::dns::{DnsServer, DnsServerConfig};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};

use crate::support::members::{member, soon};

struct NameServer {
    dns: DnsServer,
    registry: Registry,
    registered: Vec<Registration>,
}

impl NameServer {
    async fn start(domain: &str, recursors: &[SocketAddr]) -> Self {
        let registry = member(domain, &[]).await;
        let mut config = DnsServerConfig::new(([127, 0, 0, 1], 0).into());
        (config.domain, config.recursors) = (domain.into(), recursors.to_vec());
        Self { dns: DnsServer::open(&registry, config).unwrap(), registry, registered: Vec::new() }
    }

    async fn register(&mut self, service: &str, host: &str) {
        let instance = Instance::new(service, format!("{host}:80").parse::<Endpoint>().unwrap()).unwrap();
        let id = self.registered.len().to_string();
        self.registered.push(soon(self.registry.register(instance.with_id(id.as_str()))).await.unwrap());
    }

    async fn send(&self, name: &str, kind: RecordType) -> UdpSocket {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        socket.send_to(&query(name, kind), self.dns.addr()).await.unwrap();
        socket
    }

    async fn ask(&self, name: &str, kind: RecordType) -> Message {
        receive(&self.send(name, kind).await).await
    }

    async fn resolve(&self, service: &str) -> (ResponseCode, String) {
        let response = self.ask(&format!("{service}.service.tidings."), RecordType::A).await;
        (response.metadata.response_code, data(&response.answers))
    }
}

fn query(name: &str, kind: RecordType) -> Vec<u8> {
    let mut query = Message::new(1, MessageType::Query, OpCode::Query);
    query.metadata.recursion_desired = true;
    query.add_query(Query::query(Name::from_ascii(name).unwrap(), kind));
    query.to_vec().unwrap()
}

/// A query for addresses over TCP.
fn framed(name: &str) -> Vec<u8> {
    let query = query(name, RecordType::A);
    [&[0, query.len() as u8], &query[..]].concat()
}

async fn next_answers(stream: &mut TcpStream) -> String {
    let mut bytes = vec![0; soon(stream.read_u16()).await.unwrap().into()];
    stream.read_exact(&mut bytes).await.unwrap();
    data(&Message::from_vec(&bytes).unwrap().answers)
}

/// Receives a query at a recursor of the test, and answers with what `fill` adds.
async fn answer(recursor: &UdpSocket, fill: impl FnOnce(&mut Message)) {
    let mut bytes = [0; 512];
    let (len, client) = soon(recursor.recv_from(&mut bytes)).await.unwrap();
    let mut response = Message::from_vec(&bytes[..len]).unwrap();
    response.metadata.message_type = MessageType::Response;
    fill(&mut response);
    recursor.send_to(&response.to_vec().unwrap(), client).await.unwrap();
}

fn add_answer(response: &mut Message, data: RData) {
    response.answers.push(Record::from_rdata(response.queries[0].name.clone(), 0, data));
}

fn add_address(response: &mut Message) {
    add_answer(response, RData::A(A::new(10, 0, 0, 9)));
}

async fn receive(socket: &UdpSocket) -> Message {
    let mut bytes = [0; 512];
    let len = soon(socket.recv(&mut bytes)).await.unwrap();
    Message::from_vec(&bytes[..len]).unwrap()
}

fn data(records: &[Record]) -> String {
    records.iter().map(|record| record.data.to_string()).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn an_alias_in_an_own_domain_is_followed_and_a_loop_ends() {
    let mut a = NameServer::start("tidings", &[]).await;
    a.register("web", "10.0.0.1").await;
    a.register("web", "[fd00::1]").await;
    for (service, target) in [("www", "web"), ("shop", "www"), ("loop", "loop"), ("old", "gone")] {
        a.register(service, &format!("{target}.service.consul")).await;
    }
    assert_eq!(a.resolve("shop").await.1, "www.service.consul. web.service.consul. 10.0.0.1");
    assert_eq!(data(&a.ask("www.service.tidings.", RecordType::AAAA).await.answers), "web.service.consul. fd00::1");
    assert_eq!(data(&a.ask("www.service.tidings.", RecordType::SRV).await.additionals), "10.0.0.1 fd00::1");
    assert_eq!(data(&a.ask("shop.service.tidings.", RecordType::CNAME).await.answers), "www.service.consul.");
    assert_eq!(data(&a.ask("web.service.tidings.", RecordType::CNAME).await.answers), "");
    assert_eq!(a.resolve("old").await, (ResponseCode::NXDomain, "gone.service.consul.".into()));
    assert_eq!(a.resolve("loop").await, (ResponseCode::ServFail, String::new()));
    assert_eq!(a.dns.stats().aliases_cut, 1);
}

#[tokio::test]
async fn recursors_are_asked_in_turn_and_only_for_host_names_of_instances() {
    let (refusing, mut recursor) = (NameServer::start("invalid", &[]).await, NameServer::start("test", &[]).await);
    recursor.register("hosted", "10.0.0.9").await;
    let mut a = NameServer::start("tidings", &[refusing.dns.addr(), recursor.dns.addr()]).await;
    a.register("db", "hosted.service.test").await;
    assert_eq!(a.resolve("db").await, (ResponseCode::NoError, "hosted.service.test. 10.0.0.9".into()));
    assert_eq!(a.ask("hosted.service.test.", RecordType::A).await.metadata.response_code, ResponseCode::Refused);
    for number in 0..40 {
        recursor.register("hosted", &format!("10.0.1.{number}")).await;
    }
    assert!(a.ask("db.service.tidings.", RecordType::A).await.metadata.truncation);
    assert_eq!((refusing.dns.stats().udp, recursor.dns.stats().udp, recursor.dns.stats().tcp), (1, 2, 1));
}

#[tokio::test]
async fn a_silent_recursor_holds_few_queries_and_delays_no_others() {
    let silent = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let mut a = NameServer::start("tidings", &[silent.local_addr().unwrap()]).await;
    a.register("db", "hosted.test").await;
    a.register("web", "10.0.0.1").await;
    let mut waiting = Vec::new();
    for _ in 0..70 {
        waiting.push(a.send("db.service.tidings.", RecordType::A).await);
    }
    assert_eq!(a.resolve("web").await.1, "10.0.0.1");
    for socket in &waiting {
        assert_eq!(receive(socket).await.metadata.response_code, ResponseCode::ServFail);
    }
    let stats = a.dns.stats();
    assert!(stats.recursor_failed <= 64 && stats.recursor_failed + stats.recursions_full == 70, "{stats:?}");
}

#[tokio::test]
async fn a_recursor_that_only_refers_to_others_is_passed_over() {
    let mut recursor = NameServer::start("test", &[]).await;
    recursor.register("hosted", "10.0.0.9").await;
    let referrals: [fn(&mut Message); 3] = [
        |response| response.authorities.push(Record::from_rdata(Name::root(), 0, RData::NS(NS(Name::root())))),
        |response| add_answer(response, RData::CNAME(CNAME(Name::root()))),
        |_| {},
    ];
    for referral in referrals {
        let referring = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let mut a = NameServer::start("tidings", &[referring.local_addr().unwrap(), recursor.dns.addr()]).await;
        a.register("db", "hosted.service.test").await;
        let ((_, found), ()) = tokio::join!(a.resolve("db"), answer(&referring, referral));
        assert_eq!(found, "hosted.service.test. 10.0.0.9");
        let none = a.ask("db.service.tidings.", RecordType::AAAA).await;
        assert_eq!((none.metadata.response_code, a.dns.stats().recursor_failed), (ResponseCode::NoError, 1));
    }
}

#[tokio::test]
async fn a_lost_query_is_sent_again_and_holds_up_no_other_on_its_connection() {
    let recursor = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let mut a = NameServer::start("tidings", &[recursor.local_addr().unwrap()]).await;
    a.register("db", "hosted.test").await;
    a.register("web", "10.0.0.1").await;
    let mut stream = TcpStream::connect(a.dns.addr()).await.unwrap();
    stream.write_all(&["db.service.tidings.", "web.service.tidings."].map(framed).concat()).await.unwrap();
    stream.shutdown().await.unwrap();
    assert_eq!(next_answers(&mut stream).await, "10.0.0.1");
    receive(&recursor).await;
    answer(&recursor, add_address).await;
    assert_eq!(next_answers(&mut stream).await, "hosted.test. 10.0.0.9");
}

#[tokio::test]
async fn one_connection_gets_answers_to_more_queries_than_may_wait_for_a_recursor() {
    let mut recursor = NameServer::start("test", &[]).await;
    recursor.register("hosted", "10.0.0.9").await;
    let mut a = NameServer::start("tidings", &[recursor.dns.addr()]).await;
    a.register("db", "hosted.service.test").await;
    let mut stream = TcpStream::connect(a.dns.addr()).await.unwrap();
    stream.write_all(&framed("db.service.tidings.").repeat(100)).await.unwrap();
    for _ in 0..100 {
        assert_eq!(next_answers(&mut stream).await, "hosted.service.test. 10.0.0.9");
    }
}
