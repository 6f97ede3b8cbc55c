//! Asks each interface of an agent which instances of a service get calls, as its clients would.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hickory_proto::op::{Message as DnsMessage, MessageType, OpCode, Query};
use hickory_proto::rr::{Name, RData, RecordType};
use prost::Message as _;
use serde_json::{Value, json};
use tidings_agent::dns::{DnsServer, DnsServerConfig};
use tidings_interfaces::xds::messages::{ClusterLoadAssignment, DiscoveryRequest, DiscoveryResponse};
use tidings_interfaces::xds::session::ResourceType;
use tokio::net::UdpSocket;
use tokio_stream::StreamExt as _;

use crate::other_registries::registries::nacos::NacosClient;
use crate::other_registries::registries::zookeeper_client::ZkClient;
use crate::other_registries::{ADS, Agent, next};
use crate::support::members::soon;
use crate::support::process::{output, tidings_at};
use crate::support::request::request;

/// The keys of the private metadata in this test begin with this, in every spelling.
const PRIVATE: [&str; 4] = ["tidings-etcd", "tidings_etcd", "tidings-zookeeper", "tidings-nacos"];

/// A new protocol needs a variant here.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Interface {
    Library,
    V2Service,
    V2Instances,
    Consul,
    Dns,
    Prometheus,
    Template,
    Etcd,
    Eureka,
    Xds,
    ZooKeeper,
    NacosHttp,
    NacosGrpc,
}

impl Interface {
    pub(super) const ALL: [Self; 13] = [
        Self::Library,
        Self::V2Service,
        Self::V2Instances,
        Self::Consul,
        Self::Dns,
        Self::Prometheus,
        Self::Template,
        Self::Etcd,
        Self::Eureka,
        Self::Xds,
        Self::ZooKeeper,
        Self::NacosHttp,
        Self::NacosGrpc,
    ];
}

pub(super) struct Interfaces {
    pub(super) agent: Agent,
    dns: DnsServer,
}

impl Interfaces {
    pub(super) fn of(agent: Agent) -> Self {
        let dns = DnsServer::open(&agent.registry, DnsServerConfig::new(any_port())).unwrap();
        Self { agent, dns }
    }

    /// The ports of the instances that get calls.
    pub(super) async fn ports(&self, interface: Interface, service: &str) -> BTreeSet<u16> {
        match interface {
            Interface::Library => self.library(service),
            Interface::V2Service => self.v2(&format!("/v2/services/{service}?healthy=true"), service),
            Interface::V2Instances => self.v2("/v2/instances?healthy=true", service),
            Interface::Consul => self.consul(service),
            Interface::Dns => self.dns(service).await,
            Interface::Prometheus => self.prometheus(service),
            Interface::Template => self.template(service),
            Interface::Etcd => self.etcd(service).await,
            Interface::Eureka => self.eureka(service),
            Interface::Xds => self.xds(service).await,
            Interface::ZooKeeper => self.zookeeper(service).await,
            Interface::NacosHttp => healthy_in_nacos(
                &self
                    .agent
                    .nacos_hosts(&format!("serviceName={service}&accessToken={}", self.agent.token))
                    .await
                    .into(),
            ),
            Interface::NacosGrpc => {
                let client = NacosClient::open(&self.agent).await;
                healthy_in_nacos(
                    &client.call("ServiceQueryRequest", json!({ "serviceName": service })).await["serviceInfo"]["hosts"],
                )
            }
        }
    }

    fn library(&self, name: &str) -> BTreeSet<u16> {
        let service = self.agent.registry.reader().service(name).unwrap();
        service.all().iter().filter(|one| service.is_usable(one)).map(|one| one.instance.address.port).collect()
    }

    fn v2(&self, path: &str, service: &str) -> BTreeSet<u16> {
        let answer = self.get(path);
        let records = rows(&answer["instances"]).map(|row| &row["record"]);
        records.filter(|record| record["service"] == service).map(|record| port(&record["address"]["port"])).collect()
    }

    /// `?passing` would leave out instances with a warning, as in Consul.
    fn consul(&self, service: &str) -> BTreeSet<u16> {
        let answer = self.get(&format!("/v1/health/service/{service}"));
        let serves = |entry: &&Value| rows(&entry["Checks"]).all(|check| check["Status"] != "critical");
        rows(&answer).filter(serves).map(|entry| port(&entry["Service"]["Port"])).collect()
    }

    /// `NODE ID` of each instance that a client such as fabio would call, from any of Consul's lists of checks.
    pub(super) fn ids_with_a_passing_check(&self, service: &str) -> BTreeSet<String> {
        let lists = ["state/any", "state/passing", "node/b", &format!("checks/{service}")];
        let lists = lists.map(|list| self.get(&format!("/v1/health/{list}")));
        let checks = lists.iter().flat_map(rows).filter(|check| check["ServiceName"] == service);
        let id = |check: &Value| ["Node", "ServiceID"].map(|key| check[key].as_str().unwrap()).join(" ");
        checks.filter(|check| check["Status"] != "critical").map(id).collect()
    }

    async fn dns(&self, service: &str) -> BTreeSet<u16> {
        let texts = self.resolve(service, RecordType::TXT).await;
        assert_public(&texts.answers.iter().map(ToString::to_string).collect::<String>());
        let served = |data: &RData| match data {
            RData::SRV(srv) if srv.weight > 0 => Some(srv.port),
            _ => None,
        };
        self.resolve(service, RecordType::SRV).await.answers.iter().filter_map(|record| served(&record.data)).collect()
    }

    pub(super) async fn resolve(&self, service: &str, kind: RecordType) -> DnsMessage {
        let mut query = DnsMessage::new(1, MessageType::Query, OpCode::Query);
        query.add_query(Query::query(Name::from_ascii(format!("{service}.service.tidings.")).unwrap(), kind));
        let socket = UdpSocket::bind(any_port()).await.unwrap();
        socket.send_to(&query.to_vec().unwrap(), self.dns.addr()).await.unwrap();
        let mut response = [0; 2_048];
        let len = soon(socket.recv(&mut response)).await.unwrap();
        DnsMessage::from_vec(&response[..len]).unwrap()
    }

    fn prometheus(&self, service: &str) -> BTreeSet<u16> {
        let answer = self.get(&format!("/v1/sd/prometheus?service={service}&healthy"));
        rows(&answer).map(|group| port_of_address(group["targets"][0].as_str().unwrap())).collect()
    }

    fn template(&self, service: &str) -> BTreeSet<u16> {
        let dir = tempfile::tempdir().unwrap();
        let (source, out) = (dir.path().join("in.j2"), dir.path().join("out"));
        let each = format!("{{% for one in instances('{service}') %}}");
        std::fs::write(&source, each + "{{ one.port }} {{ one.meta | tojson }}\n{% endfor %}end").unwrap();
        let files = format!("{}:{}", source.display(), out.display());
        let api = self.agent.http.addr().to_string();
        let (code, _, stderr) = output(&mut tidings_at(&api, &["template", "--once", &files]));
        assert_eq!(code, Some(0), "{stderr}");
        let text = std::fs::read_to_string(out).unwrap();
        assert_public(&text);
        text.lines().filter_map(|line| line.split_once(' ')).map(|(port, _)| port.parse().unwrap()).collect()
    }

    async fn etcd(&self, service: &str) -> BTreeSet<u16> {
        let keys = self.agent.keys().await;
        keys.iter().filter(|key| key.starts_with(&format!("{service}/"))).map(|key| port_of_address(key)).collect()
    }

    fn eureka(&self, service: &str) -> BTreeSet<u16> {
        let answer = self.get("/eureka/apps");
        let app = rows(&answer["applications"]["application"]).filter(|app| app["name"] == service.to_uppercase());
        let up = app.flat_map(|app| rows(&app["instance"])).filter(|instance| instance["status"] == "UP");
        up.map(|instance| port(&instance["port"]["$"])).collect()
    }

    async fn xds(&self, service: &str) -> BTreeSet<u16> {
        const HEALTHY: i32 = 1;
        let type_url = ResourceType::Endpoints.url().into();
        let request = DiscoveryRequest { type_url, resource_names: vec![service.into()], ..Default::default() };
        let requests = tokio_stream::once(request).chain(tokio_stream::pending());
        let mut responses = self.agent.stream::<_, DiscoveryResponse>(ADS, requests).await.unwrap();
        let assignment = ClusterLoadAssignment::decode(&*next(&mut responses).await.resources[0].value).unwrap();
        let all = assignment.endpoints.into_iter().flat_map(|zone| zone.lb_endpoints);
        let addresses = all.filter(|one| one.health_status == HEALTHY).map(|one| one.endpoint?.address?.socket_address);
        addresses.map(|address| address.unwrap().port_value.try_into().unwrap()).collect()
    }

    async fn zookeeper(&self, service: &str) -> BTreeSet<u16> {
        let (mut client, mut ports) = (ZkClient::open(&self.agent).await, BTreeSet::new());
        for child in client.children(&format!("/services/{service}")).await.unwrap() {
            let data = client.data(&format!("/services/{service}/{child}")).await.unwrap();
            assert_public(&data);
            let instance: Value = serde_json::from_str(&data).unwrap();
            ports.extend((instance["enabled"] != false).then(|| port(&instance["port"])));
        }
        ports
    }

    pub(super) fn get(&self, path: &str) -> Value {
        let (status, body) = request(&self.agent.http.addr().to_string(), "GET", path, "", &Value::Null).unwrap();
        assert_eq!(status, 200, "{path}: {body}");
        assert_public(&body);
        serde_json::from_str(&body).unwrap()
    }
}

fn healthy_in_nacos(hosts: &Value) -> BTreeSet<u16> {
    assert_public(&hosts.to_string());
    rows(hosts).filter(|host| host["healthy"] == true).map(|host| port(&host["port"])).collect()
}

#[track_caller]
fn assert_public(answer: &str) {
    assert!(!PRIVATE.iter().any(|key| answer.contains(key)), "private metadata in {answer}");
}

fn any_port() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().unwrap().iter()
}

fn port(number: &Value) -> u16 {
    number.as_u64().unwrap().try_into().unwrap()
}

fn port_of_address(text: &str) -> u16 {
    text.rsplit_once(':').unwrap().1.parse().unwrap()
}
