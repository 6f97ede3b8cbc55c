//! Health checks of services that fail and recover, as three members see them: real servers and members on loopback.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::time::Duration;

use crate::support::PATIENCE;
use crate::support::members::{builder, member, soon, until};
use crate::support::polling::{eventually, poll};
use crate::support::port::{ReservedPort, reserve};
use axum::http::StatusCode;
use rustls::version::{TLS12, TLS13};
use serde_json::{Value, json};
use tidings::Registry;
use tidings::registry::ServiceWatch;
use tidings_agent::checks::{
    AliasCheck, Check, CheckKind, CheckOutcome, CommandLine, GrpcCheck, HoldDown, HttpCheck, Level, OUTPUT_BYTES_MAX,
    TlsVerification, UdpCheck,
};
use tidings_agent::services::{
    ExistingInstance, LocalCheck, LocalServiceError, LocalServices, Origin, ServiceDefinition,
};
use tidings_agent_runtime::formats::json_body::JsonBody;
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_interfaces::consul::consul_check;
use tokio::net::{TcpListener, UdpSocket};
use tokio::task::JoinHandle;
use tokio::time::Instant;

const INTERVAL: Duration = Duration::from_millis(300);
const TIMEOUT: Duration = Duration::from_millis(250);

/// Three members of one cluster, and the local services of the first.
async fn three() -> (LocalServices, [Registry; 3]) {
    let a = member("a", &[]).await;
    let b = member("b", &[&a]).await;
    let c = member("c", &[&a, &b]).await;
    (soon(LocalServices::start(a.clone(), None)).await.expect("it starts"), [a, b, c])
}

/// Waits until every member sees this number of healthy instances.
async fn everywhere(watches: &mut [ServiceWatch], healthy: usize) {
    for watch in watches {
        until(watch, |service| service.healthy().len() == healthy).await;
    }
}

fn quick(kind: CheckKind) -> Check {
    Check::new(kind).every(INTERVAL).within(TIMEOUT)
}

fn instance(service: &str) -> Instance {
    Instance::new(service, SocketAddr::from(([127, 0, 0, 1], 80))).expect("it is right").with_id(service)
}

async fn register(services: &LocalServices, service: &str, check: Check) {
    let definition = ServiceDefinition::new(instance(service), Origin::Program).with_check(check);
    soon(services.register(definition, ExistingInstance::Refuse)).await.expect("it is registered");
}

/// Waits until `is_so` accepts a check, and returns the check.
async fn check_when(services: &LocalServices, id: &str, is_so: impl Fn(&LocalCheck) -> bool) -> Arc<LocalCheck> {
    poll(async || match services.check(id) {
        Some(check) if is_so(&check) => Ok(check),
        other => Err(format!("{id} is {other:?}")),
    })
    .await
}

/// Starts a server at an address.
type Serve = fn(SocketAddr) -> JoinHandle<()>;

/// A TCP server that can be killed and started again.
struct Subject {
    port: ReservedPort,
    serve: Serve,
    running: JoinHandle<()>,
}

impl Subject {
    fn start(serve: Serve) -> Self {
        let port = reserve();
        Self { running: serve(port.addr), port, serve }
    }

    fn kill(&self) {
        self.running.abort();
    }

    fn revive(&mut self) {
        self.running = (self.serve)(self.port.addr);
    }
}

fn http(addr: SocketAddr) -> JoinHandle<()> {
    tokio::spawn(async move {
        let app = axum::Router::new().route("/", axum::routing::get(|| async { "well" }));
        axum::serve(TcpListener::bind(addr).await.expect("it is reserved"), app).await.expect("it serves");
    })
}

fn tcp(addr: SocketAddr) -> JoinHandle<()> {
    tokio::spawn(async move {
        let listener = TcpListener::bind(addr).await.expect("it is reserved");
        while listener.accept().await.is_ok() {}
    })
}

fn udp(socket: Arc<UdpSocket>) -> JoinHandle<()> {
    tokio::spawn(async move {
        let mut buffer = [0; 64];
        while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
            let _ = socket.send_to(&buffer[..length], from).await;
        }
    })
}

fn grpc(addr: SocketAddr) -> JoinHandle<()> {
    tokio::spawn(async move {
        let (reporter, health) = tonic_health::server::health_reporter();
        reporter.set_service_status("shop", tonic_health::ServingStatus::Serving).await;
        tonic::transport::Server::builder().add_service(health).serve(addr).await.expect("it serves");
    })
}

/// Stops a service and starts it again. Every member must see both.
async fn dies_and_recovers(registries: &[Registry], service: &str, mut set_alive: impl FnMut(bool)) {
    let mut watches: Vec<ServiceWatch> = registries.iter().map(|registry| registry.watch(service)).collect();
    everywhere(&mut watches, 1).await;
    set_alive(false);
    everywhere(&mut watches, 0).await;
    set_alive(true);
    everywhere(&mut watches, 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn network_checks_remove_a_killed_service_and_restore_it() {
    let (services, registries) = three().await;
    let kinds: [(&str, Serve); 3] = [("http", http), ("tcp", tcp), ("grpc", grpc)];
    for (name, serve) in kinds {
        let mut subject = Subject::start(serve);
        let addr = subject.port.addr.to_string();
        let kind = match name {
            "http" => CheckKind::Http(HttpCheck::new(format!("http://{addr}/"))),
            "tcp" => CheckKind::Tcp { addr },
            _ => CheckKind::Grpc(GrpcCheck { addr, service: "shop".into(), tls: None }),
        };
        register(&services, name, quick(kind)).await;
        dies_and_recovers(&registries, name, |is_alive| if is_alive { subject.revive() } else { subject.kill() }).await;
        subject.kill();
    }
    // The socket stays bound while its server is dead, so that no other test gets the port.
    let socket = Arc::new(UdpSocket::bind("127.0.0.1:0").await.expect("a free port"));
    let addr = socket.local_addr().expect("it is bound").to_string();
    let mut running = udp(Arc::clone(&socket));
    register(&services, "udp", quick(CheckKind::Udp(UdpCheck { addr, payload: "?".into(), must_answer: true }))).await;
    let set_alive = |is_alive| if is_alive { running = udp(Arc::clone(&socket)) } else { running.abort() };
    dies_and_recovers(&registries, "udp", set_alive).await;
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn command_function_and_alias_checks_remove_a_failed_service() {
    let (services, registries) = three().await;
    let dir = tempfile::tempdir().expect("a temporary directory");
    let sign = dir.path().join("alive");
    let set_sign = |is_alive: bool| {
        let changed = if is_alive { std::fs::write(&sign, "") } else { std::fs::remove_file(&sign) };
        changed.expect("it can be changed");
    };
    set_sign(true);
    let line = CommandLine { program: "test".into(), args: vec!["-e".into(), sign.display().to_string()] };
    // `test` fails with the exit code 1, which means `warning` for a check. The shell turns it into 2, which means
    // `critical`.
    let line = CommandLine {
        program: "sh".into(),
        args: vec!["-c".into(), format!("{} {} || exit 2", line.program, line.args.join(" "))],
    };
    register(&services, "command", quick(CheckKind::Command(line))).await;
    dies_and_recovers(&registries, "command", set_sign).await;

    let is_well = Arc::new(AtomicBool::new(true));
    let asked = Arc::clone(&is_well);
    let function = Check::function(move || {
        let is_well = asked.load(Ordering::SeqCst);
        async move { if is_well { CheckOutcome::passing("") } else { CheckOutcome::critical("ill") } }
    });
    register(&services, "function", function.every(INTERVAL).within(TIMEOUT)).await;
    dies_and_recovers(&registries, "function", |is| is_well.store(is, Ordering::SeqCst)).await;
    let alias = CheckKind::Alias(AliasCheck { instance: Some("function".into()), member: None });
    register(&services, "alias", Check::new(alias)).await;
    dies_and_recovers(&registries, "alias", |is| is_well.store(is, Ordering::SeqCst)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_service_without_ttl_reports_becomes_critical() {
    let (services, registries) = three().await;
    register(&services, "ttl", Check::ttl(INTERVAL)).await;
    let report = || {
        let services = services.clone();
        tokio::spawn(async move {
            let mut beat = tokio::time::interval(INTERVAL / 4);
            loop {
                beat.tick().await;
                services.report("service:ttl", CheckOutcome::passing("")).await.expect("it is there");
            }
        })
    };
    let mut reporting = report();
    dies_and_recovers(&registries, "ttl", |is_alive| {
        if is_alive {
            reporting = report();
        } else {
            reporting.abort();
        }
    })
    .await;
    reporting.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_alias_of_a_member_follows_it_and_its_instances() {
    let (services, [_, b, c]) = three().await;
    let alias = |instance: Option<&str>| {
        let alias = AliasCheck { instance: instance.map(str::to_owned), member: Some("c".into()) };
        Check::new(CheckKind::Alias(alias))
    };
    let registration = soon(c.register(instance("db"))).await.expect("it is registered");
    register(&services, "behind-member", alias(None)).await;
    register(&services, "behind-instance", alias(Some("db"))).await;
    let mut watches = [b.watch("behind-member"), b.watch("behind-instance")];
    everywhere(&mut watches, 1).await;
    soon(registration.update(|db| db.status = InstanceStatus::Critical)).await.expect("it is changed");
    until(&mut watches[1], |service| service.healthy().is_empty()).await;
    assert_eq!(watches[0].current().healthy().len(), 1);
    assert!(services.check("service:behind-instance").expect("there").output.contains("db is critical"));
    registration.keep();
    soon(c.leave()).await.expect("it leaves");
    until(&mut watches[0], |service| service.healthy().is_empty()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flapping_service_is_held_down_until_it_has_been_well_for_a_while() {
    let (services, registries) = three().await;
    let _steady = registries[1].register(instance("web")).await.expect("it is registered");
    let is_well = Arc::new(AtomicBool::new(true));
    let asked = Arc::clone(&is_well);
    let mut check = Check::function(move || {
        let is_well = asked.load(Ordering::SeqCst);
        async move { if is_well { CheckOutcome::passing("") } else { CheckOutcome::critical("ill") } }
    });
    let hold = Duration::from_millis(1_500);
    check.interval = Duration::from_millis(20);
    check.hold_down = Some(HoldDown { falls: 3, within: PATIENCE, first: hold, longest: hold });
    register(&services, "web", check).await;
    let mut watches: Vec<ServiceWatch> = registries.iter().map(|registry| registry.watch("web")).collect();
    for _ in 0..2 {
        everywhere(&mut watches, 2).await;
        is_well.store(false, Ordering::SeqCst);
        everywhere(&mut watches, 1).await;
        is_well.store(true, Ordering::SeqCst);
        everywhere(&mut watches, 2).await;
        assert_eq!(services.stats().held_down, 0, "it has not fallen three times yet");
    }
    is_well.store(false, Ordering::SeqCst);
    everywhere(&mut watches, 1).await;
    let began = Instant::now();
    is_well.store(true, Ordering::SeqCst);
    let held = check_when(&services, "service:web", |check| check.held_down_for.is_some_and(|left| left < hold)).await;
    assert_eq!((held.level, &*held.output), (Level::Critical, ""), "it passes, and is held down");
    everywhere(&mut watches, 2).await;
    // A slow machine only adds to the measured time.
    assert!(began.elapsed() >= hold, "held down for {:?}", began.elapsed());
    assert!(services.stats().held_down > 10);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_service_that_passes_while_it_is_held_down_is_not_deregistered() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    let _steady = services.registry().register(instance("web").with_id("steady")).await.expect("it is registered");
    let runs = AtomicU16::new(0);
    let mut check = Check::function(move || {
        let is_first = runs.fetch_add(1, Ordering::SeqCst) == 0;
        async move { if is_first { CheckOutcome::critical("ill") } else { CheckOutcome::passing("well") } }
    });
    let hold = Duration::from_secs(2);
    check.hold_down = Some(HoldDown { falls: 1, within: PATIENCE, first: hold, longest: hold });
    check.deregister_critical_after = Some(hold * 3 / 4);
    register(&services, "web", check.every(Duration::from_millis(20)).with_initial(Level::Passing)).await;
    check_when(&services, "service:web", |check| check.level == Level::Passing && &*check.output == "well").await;
    assert!(services.stats().held_down > 0);
}

/// Registers a check in Consul's format, and returns it with its first result.
async fn first_result(services: &LocalServices, definition: Value) -> Arc<LocalCheck> {
    let check = consul_check(JsonBody::of(&definition).expect("it is an object")).expect("it is accepted");
    let service = format!("web{}", services.instances().len());
    register(services, &service, check).await;
    check_when(services, &format!("service:{service}"), |check| check.checked_ms.is_some()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn targets_and_redirections_lead_where_they_lead_in_consul() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    // Redirects to the query, if there is one. Otherwise it repeats the request.
    let app = axum::Router::new().fallback(async |request: axum::extract::Request| {
        let status = if request.uri().query().is_some() { StatusCode::FOUND } else { StatusCode::OK };
        let location = request.uri().query().unwrap_or_default().to_owned();
        let credentials = request.headers().get("authorization").map(|value| value == "Basic dXNlcjpwQHNz");
        let credentials = credentials.map(|is_right| if is_right { "user" } else { "stranger" });
        let said = format!("{} {} {}", request.method(), request.uri(), credentials.unwrap_or("anonymous"));
        (status, [("location", location)], said)
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let port = listener.local_addr().expect("it is bound").port();
    let server = tokio::spawn(async move { axum::serve(listener, app).await });
    let user = format!("http://user:p%40ss@127.0.0.1:{port}");
    for (url, seen) in [
        (format!("HTTP://:{port}"), "PUT / anonymous"),
        (format!("http://:{port}/a b"), "PUT /a%20b anonymous"),
        (format!("http://:{port}/a/b?ok/"), "GET /a/ok/ anonymous"),
        (format!("http://:{port}/a/b?../ok"), "GET /ok anonymous"),
        (format!("{user}/a?./ok"), "GET /ok user"),
        (format!("{user}/a?//localhost:{port}/ok"), "GET /ok anonymous"),
    ] {
        let check = first_result(&services, json!({ "http": url, "method": "PUT", "interval": "20ms" })).await;
        assert!(check.level == Level::Passing && check.output.ends_with(seen), "{url}: {}", check.output);
        assert!(!check.output.contains("p%40ss"), "{}", check.output);
    }
    let tcp = first_result(&services, json!({ "tcp": format!(":{port}"), "interval": "20ms" })).await;
    assert_eq!(tcp.level, Level::Passing, "{}", tcp.output);
    server.abort();
}

/// A certificate that states version 1 of X.509, which `openssl x509 -req` makes and rcgen does not.
fn version_1_certificate() -> rustls::sign::CertifiedKey {
    let key = rcgen::KeyPair::generate().expect("a key");
    let certificate = rcgen::CertificateParams::default().self_signed(&key).expect("a certificate");
    let mut bytes = certificate.der().to_vec();
    let version_3 = [0xa0, 3, 2, 1, 2];
    let at = bytes.windows(version_3.len()).position(|field| field == version_3).expect("it has a version");
    bytes[at + version_3.len() - 1] = 0;
    let key = rustls::pki_types::PrivateKeyDer::try_from(key.serialize_der()).expect("it is a key");
    let key = rustls::crypto::ring::sign::any_supported_type(&key).expect("it can sign");
    rustls::sign::CertifiedKey::new(vec![bytes.into()], key)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_status_decides_at_a_server_with_an_old_certificate_that_sends_no_close_notify() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    for (version, status, level) in [(&TLS12, 200, Level::Passing), (&TLS13, 429, Level::Warning)] {
        let provider = Arc::new(tidings::internal::tls::all_algorithms());
        let config = rustls::ServerConfig::builder_with_provider(provider).with_protocol_versions(&[version]);
        let certificate = Arc::new(rustls::sign::SingleCertAndKey::from(version_1_certificate()));
        let config = config.expect("they fit").with_no_client_auth().with_cert_resolver(certificate);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let url = format!("https://{}/", listener.local_addr().expect("it is bound"));
        tokio::spawn(async move {
            let mut stream =
                tokio_rustls::TlsAcceptor::from(Arc::new(config)).accept(listener.accept().await?.0).await?;
            let _ = stream.read(&mut [0; 1_024]).await?;
            stream.write_all(format!("HTTP/1.0 {status} So\r\n\r\nthe body").as_bytes()).await?;
            stream.flush().await
        });
        let check = first_result(&services, json!({ "http": url, "tls_skip_verify": true, "interval": "1h" })).await;
        assert!(check.level == level && check.output.ends_with("the body"), "{}", check.output);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_http_check_sends_its_request_and_evaluates_the_response() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    let status = Arc::new(AtomicU16::new(200));
    let answer = Arc::clone(&status);
    let app = axum::Router::new().fallback(move |request: axum::extract::Request| {
        let status = StatusCode::from_u16(answer.load(Ordering::SeqCst)).expect("one of ours");
        let path = request.uri().path().to_owned();
        async move {
            if path == "/from" {
                return (StatusCode::FOUND, [("location", "/to")], String::new());
            }
            let (parts, body) = request.into_parts();
            let body = axum::body::to_bytes(body, 1_000).await.expect("it is short");
            let said = format!("{} {path} {:?} {body:?}", parts.method, parts.headers.get("x-mine"));
            let padding = if path == "/long" { "x".repeat(10 * OUTPUT_BYTES_MAX) } else { String::new() };
            (status, [("location", "")], said + &padding)
        }
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let addr = listener.local_addr().expect("it is bound");
    let server = tokio::spawn(async move { axum::serve(listener, app).await });

    let mut post = HttpCheck::new(format!("http://{addr}/path"));
    post.method = "POST".into();
    post.headers.insert("X-Mine".into(), vec!["1".into()]);
    post.body = "hello".into();
    register(&services, "post", quick(CheckKind::Http(post))).await;
    let check = check_when(&services, "service:post", |check| check.level == Level::Passing).await;
    assert!(check.output.contains("200 OK Output: POST /path Some(\"1\") b\"hello\""), "{}", check.output);
    for (code, level) in [(429, Level::Warning), (503, Level::Critical), (204, Level::Passing), (404, Level::Critical)]
    {
        status.store(code, Ordering::SeqCst);
        check_when(&services, "service:post", |check| check.level == level).await;
    }
    status.store(200, Ordering::SeqCst);
    let follow = HttpCheck::new(format!("http://{addr}/from"));
    let stay = HttpCheck { follows_redirects: false, ..follow.clone() };
    register(&services, "follow", quick(CheckKind::Http(follow))).await;
    register(&services, "stay", quick(CheckKind::Http(stay))).await;
    register(&services, "long", quick(CheckKind::Http(HttpCheck::new(format!("http://{addr}/long"))))).await;
    let followed = check_when(&services, "service:follow", |check| check.checked_ms.is_some()).await;
    assert!(followed.level == Level::Passing && followed.output.contains("GET /to"), "{}", followed.output);
    let stayed = check_when(&services, "service:stay", |check| check.checked_ms.is_some()).await;
    assert!(stayed.level == Level::Critical && stayed.output.contains("302"), "{}", stayed.output);
    let long = check_when(&services, "service:long", |check| check.checked_ms.is_some()).await;
    assert_eq!((long.level, long.output.len()), (Level::Passing, OUTPUT_BYTES_MAX));
    server.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_check_that_gets_no_answer_is_critical_at_its_timeout() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    // This server accepts connections and never answers.
    let silent = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let addr = silent.local_addr().expect("it is bound").to_string();
    let deaf = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let udp = |must_answer| {
        let addr = deaf.local_addr().expect("it is bound").to_string();
        CheckKind::Udp(UdpCheck { addr, payload: String::new(), must_answer })
    };
    register(&services, "http", quick(CheckKind::Http(HttpCheck::new(format!("http://{addr}/"))))).await;
    register(&services, "grpc", quick(CheckKind::Grpc(GrpcCheck { addr, service: String::new(), tls: None }))).await;
    register(&services, "udp", quick(udp(true))).await;
    register(&services, "quiet", quick(udp(false))).await;
    for id in ["service:http", "service:grpc", "service:udp"] {
        let check = check_when(&services, id, |check| check.checked_ms.is_some()).await;
        assert_eq!(check.level, Level::Critical, "{id}");
        assert!(check.output.contains("250ms"), "{id}: {}", check.output);
    }
    check_when(&services, "service:quiet", |check| check.level == Level::Passing).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_self_signed_certificate_is_refused_unless_verification_is_off() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    let own = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    let key = rustls::pki_types::PrivateKeyDer::try_from(own.signing_key.serialize_der()).expect("it is a key");
    let provider = Arc::new(tidings::internal::tls::all_algorithms());
    let config = rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config = config.expect("they fit").with_no_client_auth().with_single_cert(vec![own.cert.der().clone()], key);
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config.expect("they fit")));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let addr = listener.local_addr().expect("it is bound");
    let server = tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let acceptor = acceptor.clone();
            tokio::spawn(async move {
                use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
                let Ok(mut stream) = acceptor.accept(stream).await else { return };
                let _ = stream.read(&mut [0; 1_024]).await;
                let _ = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok").await;
                let _ = stream.shutdown().await;
            });
        }
    });
    let strict = HttpCheck::new(format!("https://{addr}/"));
    let trusting = HttpCheck { tls: TlsVerification { skips_verify: true, server_name: None }, ..strict.clone() };
    register(&services, "strict", quick(CheckKind::Http(strict)).within(PATIENCE)).await;
    register(&services, "trusting", quick(CheckKind::Http(trusting)).within(PATIENCE)).await;
    let refused = check_when(&services, "service:strict", |check| check.checked_ms.is_some()).await;
    assert!(refused.level == Level::Critical && refused.output.contains("certificate"), "{}", refused.output);
    let taken = check_when(&services, "service:trusting", |check| check.checked_ms.is_some()).await;
    assert_eq!((taken.level, taken.output.ends_with("Output: ok")), (Level::Passing, true), "{}", taken.output);
    server.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_grpc_check_works_over_tls_if_verification_is_off() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    let plain = Subject::start(grpc);
    let own = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    let key = rustls::pki_types::PrivateKeyDer::try_from(own.signing_key.serialize_der()).expect("it is a key");
    let provider = Arc::new(tidings::internal::tls::all_algorithms());
    let config = rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config = config.expect("they fit").with_no_client_auth().with_single_cert(vec![own.cert.der().clone()], key);
    let mut config = config.expect("they fit");
    config.alpn_protocols = vec![b"h2".to_vec()];
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let addr = listener.local_addr().expect("it is bound").to_string();
    let behind = plain.port.addr;
    let server = tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let acceptor = acceptor.clone();
            tokio::spawn(async move {
                let Ok(mut outside) = acceptor.accept(stream).await else { return };
                let mut inside = tokio::net::TcpStream::connect(behind).await.expect("it serves");
                let _ = tokio::io::copy_bidirectional(&mut outside, &mut inside).await;
            });
        }
    });
    let check = |skips_verify| {
        let tls = Some(TlsVerification { skips_verify, server_name: None });
        quick(CheckKind::Grpc(GrpcCheck { addr: addr.clone(), service: "shop".into(), tls })).within(PATIENCE)
    };
    register(&services, "strict", check(false)).await;
    register(&services, "trusting", check(true)).await;
    let refused = check_when(&services, "service:strict", |check| check.checked_ms.is_some()).await;
    assert!(refused.level == Level::Critical && refused.output.contains("certificate"), "{}", refused.output);
    let taken = check_when(&services, "service:trusting", |check| check.level == Level::Passing).await;
    assert!(taken.output.contains("SERVING"), "{}", taken.output);
    let unknown = CheckKind::Grpc(GrpcCheck { addr: plain.port.addr.to_string(), service: "other".into(), tls: None });
    register(&services, "unknown", quick(unknown)).await;
    let unknown = check_when(&services, "service:unknown", |check| check.checked_ms.is_some()).await;
    assert!(unknown.level == Level::Critical && unknown.output.contains("NotFound"), "{}", unknown.output);
    server.abort();
    plain.kill();
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_command_is_killed_at_its_timeout_with_its_children_and_its_output_is_cut() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let shell =
        |script: String| CheckKind::Command(CommandLine { program: "sh".into(), args: vec!["-c".into(), script] });
    let file = dir.path().join("child");
    // The interval is longer than the test, so the command is started only once.
    let hang = quick(shell(format!("sleep 1000 & echo $! > {}; wait", file.display()))).every(2 * PATIENCE);
    register(&services, "hang", hang).await;
    let check = check_when(&services, "service:hang", |check| check.checked_ms.is_some()).await;
    assert!(check.level == Level::Critical && check.output.contains("250ms"), "{}", check.output);
    let child = std::fs::read_to_string(&file).expect("it was started");
    let is_gone = || {
        let stat = std::fs::read_to_string(Path::new("/proc").join(child.trim()).join("stat"));
        // A killed process stays a zombie until its new parent waits for it.
        stat.map_or(true, |stat| stat.contains(") Z "))
    };
    eventually("the child is killed", async || is_gone()).await;

    register(&services, "loud", quick(shell("yes | head -c 100000; exit 1".into()))).await;
    let check = check_when(&services, "service:loud", |check| check.checked_ms.is_some()).await;
    assert_eq!(check.level, Level::Warning);
    assert!((OUTPUT_BYTES_MAX - 1..=OUTPUT_BYTES_MAX).contains(&check.output.len()), "{}", check.output.len());
    register(&services, "none", quick(CheckKind::Command(CommandLine { program: "/no/such".into(), args: vec![] })))
        .await;
    let check = check_when(&services, "service:none", |check| check.checked_ms.is_some()).await;
    assert!(check.level == Level::Critical && check.output.contains("/no/such"), "{}", check.output);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_function_that_panics_is_critical_and_asked_again() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    let is_mended = Arc::new(AtomicBool::new(false));
    let seen_by_function = Arc::clone(&is_mended);
    let function = Check::function(move || {
        let is_mended = seen_by_function.load(Ordering::SeqCst);
        async move {
            assert!(is_mended, "the call fails on purpose");
            CheckOutcome::passing("well")
        }
    });
    register(&services, "web", function.every(INTERVAL)).await;
    let check = check_when(&services, "service:web", |check| check.checked_ms.is_some()).await;
    assert!(check.level == Level::Critical && check.output.contains("panic"), "{}", check.output);
    is_mended.store(true, Ordering::SeqCst);
    check_when(&services, "service:web", |check| check.level == Level::Passing).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_service_that_stays_critical_is_deregistered() {
    let (services, [_, b, _]) = three().await;
    let mut seen = b.watch("web");
    let mut check = Check::ttl(INTERVAL).with_initial(Level::Passing);
    check.deregister_critical_after = Some(INTERVAL);
    register(&services, "web", check).await;
    until(&mut seen, |web| web.healthy().len() == 1).await;
    until(&mut seen, |web| web.healthy().is_empty()).await;
    until(&mut seen, |web| web.all().is_empty()).await;
    assert_eq!((services.stats().deregistered_critical, services.instances().len()), (1, 0));
    let unknown = soon(services.report("service:web", CheckOutcome::passing(""))).await.unwrap_err();
    assert!(matches!(unknown, LocalServiceError::UnknownCheck { .. }));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_instance_that_is_starting_waits_for_each_of_its_checks_to_pass_once() {
    let (services, [_, b, _]) = three().await;
    let mut seen = b.watch("web");
    let starting = instance("web").with_status(InstanceStatus::Starting);
    let definition = ServiceDefinition::new(starting, Origin::Client)
        .with_check(Check::ttl(PATIENCE))
        .with_check(Check::ttl(PATIENCE));
    let local = soon(services.register(definition, ExistingInstance::Refuse)).await.expect("it is registered");
    let ids: Vec<&str> = local.checks.iter().map(|check| &*check.check.id).collect();
    assert_eq!((&local.instance.status, ids), (&InstanceStatus::Starting, vec!["service:web:1", "service:web:2"]));
    soon(services.report("service:web:1", CheckOutcome::warning(""))).await.expect("it is there");
    assert_eq!(services.instance(&Key::from("web")).expect("there").instance.status, InstanceStatus::Starting);
    soon(services.report("service:web:2", CheckOutcome::passing(""))).await.expect("it is there");
    until(&mut seen, |web| web.all().first().is_some_and(|one| one.instance.status == InstanceStatus::Warning)).await;
    soon(services.report("service:web:2", CheckOutcome::critical(""))).await.expect("it is there");
    until(&mut seen, |web| web.all().first().is_some_and(|one| one.instance.status == InstanceStatus::Critical)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checks_over_a_limit_or_not_allowed_over_http_are_refused() {
    let services = soon(LocalServices::start(member("a", &[]).await, None)).await.expect("it starts");
    let command = Check::new(CheckKind::Command(CommandLine { program: "true".into(), args: Vec::new() }));
    let definition = |checks: Vec<Check>| {
        checks.into_iter().fold(ServiceDefinition::new(instance("web"), Origin::Client), ServiceDefinition::with_check)
    };
    let refused =
        soon(services.register(definition(vec![command.clone()]), ExistingInstance::Refuse)).await.unwrap_err();
    assert!(matches!(refused, LocalServiceError::KindNotAllowed { kind: "command" }));
    let many = vec![Check::ttl(PATIENCE); tidings_agent::services::CHECKS_MAX + 1];
    let refused = soon(services.register(definition(many), ExistingInstance::Refuse)).await.unwrap_err();
    assert!(refused.to_string().contains("65 checks of an instance, the limit is 64"), "{refused}");
    assert!(services.instances().is_empty() && services.stats().limited == 1);
    let full = vec![Check::ttl(PATIENCE); tidings_agent::services::CHECKS_MAX];
    soon(services.register(definition(full), ExistingInstance::Refuse)).await.expect("as many as may be");
    let web = Key::from("web");
    let one_more = Check::ttl(PATIENCE).with_id("more");
    let refused = soon(services.add_check(Some(&web), one_more.clone(), Origin::Client)).await.unwrap_err();
    assert!(matches!(refused, LocalServiceError::TooMany { .. }));
    assert!(soon(services.add_check(None, command, Origin::Client)).await.is_err());
    soon(services.add_check(None, one_more, Origin::Client)).await.expect("the member has none yet");
    assert_eq!(services.instance(&web).expect("there").instance.status, InstanceStatus::Critical);
    soon(services.remove_check("more")).await.expect("it is there");
    assert!(matches!(soon(services.remove_check("more")).await, Err(LocalServiceError::UnknownCheck { .. })));
    let other = ServiceDefinition::new(instance("other"), Origin::Client)
        .with_check(Check::ttl(PATIENCE).with_id("service:web:1"));
    let refused = soon(services.register(other, ExistingInstance::Refuse)).await.unwrap_err();
    assert!(matches!(refused, LocalServiceError::CheckIdInUse { .. }));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn services_registered_over_http_survive_a_restart_and_those_of_the_program_do_not() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let start = async || {
        let builder = builder("a", &[]).data_dir(dir.path());
        let registry = soon(builder.start()).await.expect("it starts");
        soon(LocalServices::start(registry, Some(dir.path().to_owned()))).await.expect("it starts")
    };
    let services = start().await;
    let checked = ServiceDefinition::new(instance("web"), Origin::Client).with_check(Check::ttl(PATIENCE));
    soon(services.register(checked, ExistingInstance::Refuse)).await.expect("it is registered");
    soon(services.report("service:web", CheckOutcome::passing("well"))).await.expect("it is there");
    register(&services, "mine", Check::ttl(PATIENCE)).await;
    let further = Check::ttl(PATIENCE).with_id("further").with_initial(Level::Warning);
    soon(services.add_check(Some(&Key::from("mine")), further, Origin::Client)).await.expect("it is added");
    check_when(&services, "service:web", |_| services.stats().saves >= 3).await;
    let registry = services.registry().clone();
    let mut watch = registry.watch("web");
    // The member ends without a leave message, as in a crash.
    drop((services, registry));
    while watch.changed().await.is_ok() {}

    let services = start().await;
    let there = services.instances();
    assert_eq!(there.iter().map(|one| one.instance.id.as_str()).collect::<Vec<_>>(), ["web"]);
    assert_eq!((&there[0].instance.status, there[0].checks[0].level), (&InstanceStatus::Passing, Level::Passing));
    assert_eq!(services.registry().lookup("web").expect("it is healthy").healthy().len(), 1);
    register(&services, "mine", Check::ttl(PATIENCE)).await;
    assert_eq!(services.check("further").expect("it is back").level, Level::Warning);
    soon(services.deregister(&Key::from("web"))).await.expect("it is there");
    let registry = services.registry().clone();
    let mut watch = registry.watch("web");
    drop((services, registry));
    while watch.changed().await.is_ok() {}
    assert!(start().await.instances().is_empty());
}

#[tokio::test]
async fn a_registration_over_http_is_kept_only_with_a_data_directory() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let registry = member("a", &[]).await;
    for (id, data_dir) in [("lost", None), ("kept", Some(dir.path().to_owned()))] {
        let is_kept = data_dir.is_some();
        let services = soon(LocalServices::start(registry.clone(), data_dir)).await.expect("it starts");
        let definition = ServiceDefinition::new(instance(id), Origin::Client);
        let there = soon(services.register(definition, ExistingInstance::Refuse)).await.expect("it is registered");
        assert_eq!((there.is_saved, services.stats().lost_at_restart), (is_kept, u64::from(!is_kept)));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_save_undoes_a_registration_but_no_other_change() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let registry = member("a", &[]).await;
    let services = soon(LocalServices::start(registry, Some(dir.path().to_owned()))).await.expect("it starts");
    let register = async |instance| {
        soon(services.register(ServiceDefinition::new(instance, Origin::Client), ExistingInstance::Replace)).await
    };
    register(instance("web")).await.expect("it is saved");
    // A directory stands where the temporary file would be written: even root cannot write there.
    let blocker = dir.path().join("services.jsonl.new");
    std::fs::create_dir(&blocker).expect("it is made");
    let check = || Check::ttl(Duration::from_secs(60)).with_id("c");
    for refused in [
        register(instance("web").with_tag("v2")).await.unwrap_err(),
        register(instance("db")).await.unwrap_err(),
        soon(services.add_check(Some(&Key::from("web")), check(), Origin::Client)).await.unwrap_err(),
        soon(services.add_check(None, check(), Origin::Client)).await.unwrap_err(),
    ] {
        assert!(matches!(refused, LocalServiceError::RegistrationNotSaved(_)), "{refused}");
    }
    assert_eq!((services.instances().len(), services.checks().len()), (1, 0));
    assert!(services.registry().lookup("web").expect("it is offered").healthy()[0].instance.tags.is_empty());
    let unsaved = soon(services.set_weight(&Key::from("web"), 5)).await.unwrap_err();
    assert!(matches!(unsaved, LocalServiceError::NotSaved(_)), "{unsaved}");
    assert_eq!(services.instances()[0].instance.weight, 5);
    std::fs::remove_dir(&blocker).expect("it is empty");
    soon(services.set_weight(&Key::from("web"), 7)).await.expect("now it can be written");
    let kept = std::fs::read_to_string(dir.path().join("services.jsonl")).expect("it is there");
    assert!(kept.contains("\"weight\":7") && !kept.contains("v2"), "{kept}");
}
