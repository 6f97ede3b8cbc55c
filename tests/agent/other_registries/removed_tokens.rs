//! The streams, sessions and blocking queries of a token end with it, and those of other tokens stay.

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use super::registries::nacos::NacosClient;
use super::registries::zookeeper_client::{EPHEMERAL, ZkClient, field, int};
use super::*;
use tidings_agent_runtime::sources::ExportedServices;
use tidings_interfaces::xds::messages::{NodeMetadata, NodeMetadataValue, XdsNode};

const REMOVED: &str = "the-token-that-is-removed";
const KEPT: &str = "the-token-that-is-kept";

fn tokens(all: &[&str]) -> Tokens {
    Tokens::parse(&all.iter().map(|token| format!("{token} write\n")).collect::<String>()).unwrap()
}

async fn guarded() -> Agent {
    agent_with(|config| {
        config.tokens = Some(tokens(&[REMOVED, KEPT]));
        config.exported = ExportedServices::new(&["*".to_owned()]).unwrap();
    })
    .await
}

async fn send(agent: &Agent, token: &str, line: &str, body: &str) -> BufReader<TcpStream> {
    let mut stream = TcpStream::connect(agent.http.addr()).await.unwrap();
    let head = format!("authorization: Bearer {token}\r\nconnection: close\r\ncontent-length: {}", body.len());
    stream.write_all(format!("{line} HTTP/1.1\r\nhost: localhost\r\n{head}\r\n\r\n{body}").as_bytes()).await.unwrap();
    BufReader::new(stream)
}

async fn open_stream(agent: &Agent, token: &str, line: &str, body: &str) -> BufReader<TcpStream> {
    let (mut stream, mut status) = (send(agent, token, line, body).await, String::new());
    soon(stream.read_line(&mut status)).await.unwrap();
    assert!(status.contains(" 200 "), "{line}: {status}");
    stream
}

async fn rest_of(mut stream: BufReader<TcpStream>) -> String {
    let mut text = String::new();
    soon(stream.read_to_string(&mut text)).await.unwrap();
    text
}

#[tokio::test]
async fn streams_and_blocking_queries_over_http_end_with_their_token() {
    let a = guarded().await;
    let registration = |service: &str| json!({ "service": service, "address": { "port": 80 } }).to_string();
    let _kept = open_stream(&a, KEPT, "POST /v2/connected-registrations", &registration("db")).await;
    let mut streams = vec![open_stream(&a, REMOVED, "POST /v2/connected-registrations", &registration("web")).await];
    for line in ["GET /v2/events", "GET /v2/messages/orders", "POST /v2/handlers/ask", "GET /peer/1/export"] {
        streams.push(open_stream(&a, REMOVED, line, "").await);
    }
    let first = rest_of(send(&a, KEPT, "GET /v1/health/service/idle", "").await).await;
    let index = first.lines().find_map(|line| line.strip_prefix("x-consul-index: ")).unwrap();
    let waiting = send(&a, REMOVED, &format!("GET /v1/health/service/idle?index={index}&wait=10m"), "").await;
    let waits = async || rest_of(send(&a, KEPT, "GET /v2/stats", "").await).await.contains(r#""http_polls_open":1"#);
    eventually("the query waits", waits).await;

    a.http.set_tokens(tokens(&[KEPT]));
    assert!(rest_of(waiting).await.contains("the token was removed"));
    for stream in streams {
        rest_of(stream).await;
    }
    a.until_web(|web| web.healthy().is_empty()).await;
    assert_eq!(a.registry.lookup("db").unwrap().healthy().len(), 1);
}

#[tokio::test]
async fn streams_of_etcd_xds_and_nacos_end_with_their_token() {
    let a = guarded().await;
    let mut streams = Vec::new();
    let mut nacos_clients = Vec::new();
    for token in [REMOVED, KEPT] {
        let fields = [("tidings_token".to_owned(), NodeMetadataValue { string_value: token.to_owned() })].into();
        let node = Some(XdsNode { metadata: Some(NodeMetadata { fields }), ..Default::default() });
        let (type_url, resource_names) = (ResourceType::Endpoints.url().into(), vec!["web".into()]);
        let request = tokio_stream::once(DiscoveryRequest { node, type_url, resource_names, ..Default::default() });
        let xds = stream_at::<_, ()>(&a.channel, "", ADS, request.chain(tokio_stream::pending())).await;
        let create = WatchCreateRequest { key: "web/1".into(), ..Default::default() };
        let request = tokio_stream::once(WatchRequest { create: Some(create), ..Default::default() });
        let watch = stream_at(&a.channel, token, "/etcdserverpb.Watch/Watch", request).await;
        let renewals = tokio_stream::once(IdMessage { id: 1 }).chain(tokio_stream::pending());
        for stream in [xds, watch, stream_at(&a.channel, token, KEEP_ALIVE, renewals).await] {
            streams.push(stream.unwrap());
            next(streams.last_mut().unwrap()).await;
        }
        let nacos = NacosClient::open(&a).await;
        nacos.call_with(token, "SubscribeServiceRequest", json!({ "serviceName": "web", "subscribe": true })).await;
        nacos_clients.push(nacos);
    }
    a.http.set_tokens(tokens(&[KEPT]));
    for stream in &mut streams[..3] {
        assert_refused(soon(stream.message()).await, "the token was removed");
    }
    assert_refused(soon(nacos_clients[0].pushes.message()).await, "the token was removed");
    let a = Agent { token: KEPT, ..a };
    a.put("web/1", "10.0.0.1:80", 0).await.unwrap();
    for stream in &mut streams[3..5] {
        next(stream).await;
    }
    next(&mut nacos_clients[1].pushes).await;
}

#[tokio::test]
async fn a_session_of_zookeeper_is_not_kept_without_its_token() {
    let a = guarded().await;
    let show = async |client: &mut ZkClient, token: &str| {
        client.call(100, &[int(0), field("digest"), field(format!("any:{token}"))]).await.unwrap();
    };
    let mut client = ZkClient::open(&a).await;
    show(&mut client, REMOVED).await;
    let node = json!({ "name": "web", "id": "1", "address": "10.0.0.1", "port": 80 }).to_string();
    client.create("/services/web/1", &node, EPHEMERAL).await.unwrap();
    a.http.set_tokens(tokens(&[KEPT]));
    assert_eq!(client.frame().await, None);
    a.until_web(|web| web.healthy().is_empty()).await;

    let mut client = ZkClient::resume(&a, &client.session).await.unwrap();
    client.call(11, &[]).await.unwrap();
    assert!(a.services.instances().iter().all(|one| !one.instance.status.is_serving()));
    show(&mut client, KEPT).await;
    a.until_web(|web| web.healthy().len() == 1).await;
}
