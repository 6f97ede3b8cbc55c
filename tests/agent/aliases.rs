//! DNS for instances that have a host name: aliases in the server's own domains, and recursors for all others.

use std::net::SocketAddr;

use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, Record, RecordType};
use tidings::registry::{Registration, Registry};
use tidings::{Endpoint, Instance};
use tidings_agent::dns::{DnsServer, DnsServerConfig};
use tokio::net::UdpSocket;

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
        let mut query = Message::new(1, MessageType::Query, OpCode::Query);
        query.metadata.recursion_desired = true;
        query.add_query(Query::query(Name::from_ascii(name).unwrap(), kind));
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        socket.send_to(&query.to_vec().unwrap(), self.dns.addr()).await.unwrap();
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
