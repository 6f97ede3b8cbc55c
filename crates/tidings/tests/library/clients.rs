//! The options of clients take effect, through `HttpClient`, reqwest and tonic.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, Request, StatusCode};
use axum::response::Redirect;
use axum::routing::any;
use tidings::Registry;
use tidings::select::balance::{Rendezvous, RoundRobin};
use tidings::select::failover::Failover;
use tidings::select::grpc::Channel;
use tidings::select::http::{HttpClient, REPEATED_BODY_MAX};
use tidings::select::reqwest::ByName;
use tidings::select::shard::Shards;
use tidings::select::{Call, InstanceRef, Picker, Selector, ServiceClient, Subset};
use tidings::test_cluster::TestCluster;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::time::timeout;
use tonic::transport::{Server, server::TcpIncoming};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

const PATIENCE: Duration = Duration::from_secs(20);
const SHORT: Duration = Duration::from_millis(200);

/// A caller, and three instances of `payments`. Only `a` is in the caller's zone.
async fn cluster(mut serve: impl FnMut(&'static str, TcpListener)) -> (TestCluster, Registry) {
    let zone = |name: &str, member: tidings::Builder| member.zone(if name == "shop" { "a" } else { name });
    // With the default timeout, a busy machine could take an instance out.
    let patient = |name: &str, member| zone(name, member).probe_timeout(Duration::from_millis(600));
    let cluster = TestCluster::start_with(["shop", "a", "b", "c"], patient).await.unwrap();
    for name in ["a", "b", "c"] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        cluster.member(name).register_listener("payments", &listener).await.unwrap().keep();
        serve(name, listener);
    }
    cluster.settle().await.unwrap();
    let shop = cluster.member("shop").clone();
    (cluster, shop)
}

fn serve(listener: TcpListener, app: Router) {
    tokio::spawn(async { axum::serve(listener, app).await });
}

fn settings() -> reqwest::ClientBuilder {
    let _ = tidings::internal::tls::all_algorithms().install_default();
    reqwest::Client::builder().no_proxy().tls_certs_only([])
}

fn picked(service: &ServiceClient) -> String {
    let names: BTreeSet<_> = (0..3).map(|_| service.pick().unwrap().offered().member.name.to_string()).collect();
    names.into_iter().collect()
}

#[tokio::test]
async fn a_call_with_a_key_reaches_its_owner_in_any_zone() {
    let (_cluster, shop) = cluster(|_, _| ()).await;
    let shards = Shards::of(&shop.lookup("payments").unwrap(), &Selector::new());
    for service in [
        shop.service("payments"),
        shop.service("payments").prefer_own_zone(&shop),
        shop.service("payments").prefer_own_zone(&shop).with_balancer(Rendezvous::default()),
        shop.service("payments").with_selector(Selector::new().near(["b"])),
        ServiceClient::new(Picker::new(shop.reader(), "payments").with_subset(Subset::of(1, "shop"))),
    ] {
        for key in 0..100 {
            let pick = service.pick_for(&Call::by_key(&[key])).unwrap();
            assert_eq!(Some(&InstanceRef::of(pick.offered())), shards.assign(&[key]));
        }
    }
}

#[tokio::test]
async fn settings_add_up_and_change_no_other_client() {
    let (_cluster, shop) = cluster(|_, _| ()).await;
    let in_turn = shop.service("payments").with_balancer(RoundRobin::default());
    assert_eq!(picked(&in_turn.clone().prefer_own_zone(&shop).with_selector(Selector::new())), "a");
    assert!(in_turn.clone().with_selector(Selector::new().tag("blue")).prefer_own_zone(&shop).pick().is_err());
    assert_eq!(picked(&in_turn), "abc");

    let used = Picker::new(shop.reader(), "payments");
    assert!(used.pick().is_ok());
    assert!(used.with_selector(Selector::new().tag("blue")).pick().is_err());
}

#[tokio::test]
async fn an_option_without_effect_warns_once() {
    let (_cluster, shop) = cluster(|_, _| ()).await;
    let zoneless = Registry::builder(tidings_test_support::cluster(), "shop").start().await.unwrap();
    let log = tempfile::NamedTempFile::new().unwrap();
    let subscriber = tracing_subscriber::fmt().with_writer(log.reopen().unwrap()).finish();
    // With a single subscriber, tracing lets the first thread at a log line decide for all threads whether it is on.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    let _logging = tracing::subscriber::set_default(subscriber);

    let in_turn = shop.service("payments").with_balancer(RoundRobin::default()).with_retries(8);
    let by_key = shop.service("payments").with_balancer(Rendezvous::default());
    let http = HttpClient::new(shop.service("nobody"));
    for key in 0..3 {
        drop((in_turn.pick_for(&Call::by_key(&[key])), by_key.pick_for(&Call::by_key(&[key]))));
        let long = Request::post("/").extension(Call::new().idempotent());
        http.request(long.body(Body::from(vec![0; REPEATED_BODY_MAX + 1])).unwrap()).await.unwrap_err();
    }
    let hedging = Failover::single_try().with_hedge_after(SHORT);
    zoneless.service("payments").prefer_own_zone(&zoneless).with_deadline(SHORT).with_failover(hedging).unwrap();

    let log = std::fs::read_to_string(log.path()).unwrap();
    for warning in ["ignores the key", "not 8", "only once", "TIDINGS_ZONE", "has no effect"] {
        assert_eq!(log.matches(warning).count(), 1, "{warning}: {log}");
    }
}

#[tokio::test]
async fn only_a_marked_call_with_a_short_body_is_sent_again() {
    static RECEIVED: Mutex<Vec<Bytes>> = Mutex::new(Vec::new());
    let busy = async |body: Bytes| {
        RECEIVED.lock().unwrap().push(body);
        StatusCode::SERVICE_UNAVAILABLE
    };
    let (_cluster, shop) = cluster(|_, listener| serve(listener, Router::new().fallback(busy))).await;
    let service = shop.service("payments").with_retries(1);
    let http = HttpClient::new(service.clone());
    let by_name = ByName::new(&shop, settings).with_service(service).into_client().unwrap();
    for (call, length, tries) in [
        (Call::new().idempotent(), REPEATED_BODY_MAX, 2),
        (Call::new().idempotent(), REPEATED_BODY_MAX + 1, 1),
        (Call::new(), 5, 1),
        (Call::new(), 0, 1),
    ] {
        let body: Bytes = (0..length).map(|n| n as u8).collect();
        let received = || std::mem::take(&mut *RECEIVED.lock().unwrap());
        http.request(Request::post("/").extension(call.clone()).body(Body::from(body.clone())).unwrap()).await.unwrap();
        assert!(received() == vec![body.clone(); tries], "HttpClient, {length} bytes");
        by_name.post("http://payments/").with_extension(call).body(body.clone()).send().await.unwrap();
        assert!(received() == vec![body; tries], "reqwest, {length} bytes");
    }
}

#[tokio::test]
async fn an_open_stream_is_sent_without_waiting_for_its_end() {
    let (_cluster, shop) = cluster(|_, listener| serve(listener, Router::new().fallback(async || ()))).await;
    let open = Body::from_stream(tonic::codegen::tokio_stream::pending::<std::io::Result<Bytes>>());
    let request = Request::post("/").extension(Call::new().idempotent().within(PATIENCE)).body(open).unwrap();
    HttpClient::new(shop.service("payments")).request(request).await.unwrap();
}

#[tokio::test]
async fn only_a_marked_grpc_call_leaves_a_frozen_server() {
    let mut frozen = None;
    let (mut cluster, shop) = cluster(|name, listener| {
        if name == "a" {
            frozen = Some(listener);
        } else {
            let server = Server::builder().add_service(tonic_health::server::health_reporter().1);
            tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
        }
    })
    .await;
    let check = async |call: Call| {
        let mut request = tonic::Request::new(HealthCheckRequest::default());
        request.extensions_mut().insert(call);
        // The earlier deadline of a call must win.
        request.set_timeout(2 * PATIENCE);
        let mut client = HealthClient::new(Channel::new(shop.service("payments").prefer_own_zone(&shop)));
        timeout(PATIENCE, client.check(request)).await.unwrap()
    };
    let frozen = frozen.unwrap();
    let (mut marked, mut unmarked) = (pin!(check(Call::new().idempotent())), pin!(check(Call::new())));
    let _connections = tokio::select! {
        connections = async { [frozen.accept().await.unwrap(), frozen.accept().await.unwrap()] } => connections,
        ended = async { tokio::join!(&mut marked, &mut unmarked) } => panic!("the calls went elsewhere: {ended:?}"),
    };
    assert_eq!(check(Call::new().within(SHORT)).await.unwrap_err().code(), tonic::Code::DeadlineExceeded);

    // A closed port is proof at once. On a machine that stalls, the members would wait out a pause for long.
    cluster.kill("a").await;
    marked.await.unwrap();
    assert!(timeout(SHORT, unmarked).await.is_err(), "it still waits for the frozen server");
}

#[tokio::test]
async fn reqwest_balances_services_and_leaves_other_hosts_alone() {
    let app = |name: &'static str| {
        Router::new()
            .route("/moved", any(async || Redirect::to("/")))
            .route("/hang", any(std::future::pending::<()>))
            .fallback(async move |headers: HeaderMap| {
                format!("{name} {:?} {:?}", headers["host"], headers["user-agent"])
            })
    };
    let (_cluster, shop) = cluster(|name, listener| serve(listener, app(name))).await;
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let through = reqwest::Proxy::all(format!("http://{}", proxy.local_addr().unwrap())).unwrap();
    serve(proxy, app("proxy"));
    let client = ByName::new(&shop, move || settings().user_agent("shop").proxy(through.clone()))
        .with_service(shop.service("payments").with_balancer(RoundRobin::default()))
        .pass_through("minio")
        .into_client()
        .unwrap();
    let get = async |host: &str| client.get(format!("http://{host}/")).send().await.unwrap().text().await.unwrap();

    let answers = BTreeSet::from([get("payments").await, get("payments").await, get("payments").await]);
    assert_eq!(answers, ["a", "b", "c"].map(|name| format!(r#"{name} "payments" "shop""#)).into());
    for host in ["minio", "payments.test", "payments:8080"] {
        assert_eq!(get(host).await, format!(r#"proxy "{host}" "shop""#));
    }
    let unknown = client.get("http://paymnets/").send().await.unwrap_err();
    assert_eq!(unknown.to_string(), r#"no service "paymnets" is known"#);
    assert_eq!(client.post("http://payments/moved").send().await.unwrap().status(), StatusCode::SEE_OTHER);
    timeout(PATIENCE, client.get("http://payments/hang").timeout(SHORT).send()).await.unwrap().unwrap_err();
}

#[tokio::test]
async fn reqwest_checks_the_name_of_the_service_in_the_certificate() {
    for (certified, is_accepted) in [("payments", true), ("127.0.0.1", false)] {
        let own = rcgen::generate_simple_self_signed([certified.to_owned()]).unwrap();
        let root = reqwest::Certificate::from_der(own.cert.der()).unwrap();
        let key = own.signing_key.serialize_der().try_into().unwrap();
        let config = rustls::ServerConfig::builder_with_provider(tidings::internal::tls::all_algorithms().into());
        let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let config = Arc::new(config.with_single_cert(vec![own.cert.der().clone()], key).unwrap());
        let (_cluster, shop) = cluster(|_, listener| {
            let acceptor = tokio_rustls::TlsAcceptor::from(Arc::clone(&config));
            tokio::spawn(async move {
                let mut stream = acceptor.accept(listener.accept().await?.0).await?;
                stream.read_u8().await?;
                stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await?;
                stream.read_to_end(&mut Vec::new()).await
            });
        })
        .await;
        let client = ByName::new(&shop, move || settings().tls_certs_only([root.clone()])).into_client().unwrap();
        match client.get("https://payments/").send().await {
            Ok(_) => assert!(is_accepted),
            Err(error) => assert!(!is_accepted && format!("{error:?}").contains("NotValidForName"), "{error:?}"),
        }
    }
}
