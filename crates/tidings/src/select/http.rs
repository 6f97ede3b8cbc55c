//! An HTTP client for a service. It picks an instance for each request, and another one if the first did not accept it.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Once};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http::header::{CONNECTION, HOST, HeaderName, TE, TRANSFER_ENCODING, UPGRADE};
use http::request::Parts;
use http::uri::Scheme;
use http::{HeaderMap, HeaderValue, Request, Response, Uri, Version};
use http_body::Body;
use hyper::body::Incoming;
use hyper_rustls::{FixedServerNameResolver, HttpsConnector, MaybeHttpsStream};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::{Client, Error as ClientError};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tokio::time::timeout;
use tower::util::BoxCloneSyncService;
use tower::{Service, service_fn};

use super::candidate::{Candidate, InFlight};
use super::exchange::{Payload, Tried, last_answer, outcome_of};
use super::guarded_body::GuardedBody;
use super::outcome::Outcome;
use super::request_body::{AttemptBody, BoxError, boxed};
use super::run::{CallError, ServiceClient};
use super::{Call, InstancePicker, Picker};
#[cfg(target_os = "linux")]
use crate::host::silence_limit::SilenceLimit;
use tidings_core::records::Endpoint;

pub use super::http_rules::{CONNECT_WITHIN, REPEATED_BODY_MAX};

/// How long the other side of a connection may leave keepalive probes unanswered. Without this limit, calls to a
/// machine that vanished would wait for a quarter of an hour, and for ever if no data is on the way.
const SILENT_WITHIN: Duration = Duration::from_secs(20);

/// How long an idle connection is kept, even if its instance is gone.
const IDLE_WITHIN: Duration = Duration::from_secs(60);

/// A response. The call counts as pending until the body of the response ends.
pub type ServiceResponse = Response<GuardedBody<Incoming, InFlight>>;

/// An HTTP client for one service. Of a request's URI it uses only the path and the query; the address is that of an
/// instance. Clones are cheap and share their connections.
///
/// If no connection can be made, the request goes to another instance, whatever its body. If a request fails later, it
/// is repeated only if that does no harm: its method is idempotent and its body is empty, or its extensions have a
/// [`Call::idempotent`] and its body fits into [`REPEATED_BODY_MAX`]. The `Call` can also set a key or a deadline. If
/// every try fails, the caller gets the last response, even if that is an error response. A request that can be
/// repeated also moves to another instance if its member becomes unreachable before the response begins.
///
/// The client is a [`tower::Service`] for every kind of body. So it can be the fallback of a router, and act as a
/// reverse proxy. The request keeps its `Host` header. Headers that concern a single connection are removed, including
/// `Upgrade`, so WebSockets are not forwarded.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let cluster = tidings::test_cluster::TestCluster::start(["shop", "a", "b"]).await?;
/// # for name in ["a", "b"] {
/// #     let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
/// #     cluster.member(name).register_listener("payments", &listener).await?.keep();
/// #     let app = axum::Router::new().fallback(async || "42");
/// #     if name == "a" { tokio::spawn(async { axum::serve(listener, app).await }); }
/// # }
/// # cluster.settle().await?;
/// # let registry = cluster.member("shop").clone();
/// use http_body_util::Empty;
/// use hyper::body::Bytes;
/// use tidings::select::http::HttpClient;
///
/// // One of the two instances refuses connections.
/// let payments = HttpClient::new(registry.service("payments"));
/// let answer = payments.request(hyper::Request::get("/balance").body(Empty::<Bytes>::new())?).await?;
/// assert_eq!(answer.status(), 200);
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct HttpClient<P = Picker> {
    service: ServiceClient<P>,
    client: Client<Connector, AttemptBody>,
    scheme: Scheme,
    is_http2: bool,
    /// The `Host` header for requests that name no host.
    host: Option<HeaderValue>,
    long_body_warning: Arc<Once>,
}

/// Makes the connections. All its errors are [`io::Error`]s, so that they can be told from errors of the connection
/// pool.
type Connector = BoxCloneSyncService<Uri, MaybeHttpsStream<InstanceConnection>, io::Error>;

#[cfg(target_os = "linux")]
type InstanceConnection = SilenceLimit;
#[cfg(not(target_os = "linux"))]
type InstanceConnection = hyper_util::rt::TokioIo<crate::host::tcp::TcpStream>;

impl<P> Clone for HttpClient<P> {
    fn clone(&self) -> Self {
        let (service, client) = (self.service.clone(), self.client.clone());
        Self {
            service,
            client,
            scheme: self.scheme.clone(),
            is_http2: self.is_http2,
            host: self.host.clone(),
            long_body_warning: Arc::clone(&self.long_body_warning),
        }
    }
}

impl<P: InstancePicker> HttpClient<P> {
    /// A client that calls the service over HTTP/1.1 without TLS.
    pub fn new(service: ServiceClient<P>) -> Self {
        Self::build(service, None, false)
    }

    /// A client that calls the service over HTTP/1.1 with TLS, and never without. Every instance must have a
    /// certificate for `name`, whatever its address. Requests that name no host get `name` as their host.
    pub fn tls(service: ServiceClient<P>, name: ServerName<'static>, config: ClientConfig) -> Self {
        Self::build(service, Some((name, config)), false)
    }

    /// The client that makes the calls for this HTTP client. It has the picker and the retry budget.
    pub fn service(&self) -> &ServiceClient<P> {
        &self.service
    }

    pub(super) fn build(
        service: ServiceClient<P>,
        tls: Option<(ServerName<'static>, ClientConfig)>,
        is_http2: bool,
    ) -> Self {
        let scheme = if tls.is_some() { Scheme::HTTPS } else { Scheme::HTTP };
        let host = tls.as_ref().and_then(|(name, _)| HeaderValue::from_str(&name.to_str()).ok());
        let client = Client::builder(TokioExecutor::new())
            .timer(TokioTimer::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_WITHIN)
            .http2_only(is_http2)
            .build(connector(tls, is_http2));
        Self { service, client, scheme, is_http2, host, long_body_warning: Arc::new(Once::new()) }
    }
}

fn connector(tls: Option<(ServerName<'static>, ClientConfig)>, is_http2: bool) -> Connector {
    let mut http = HttpConnector::new();
    http.enforce_http(false);
    http.set_nodelay(true);
    http.set_keepalive(Some(SILENT_WITHIN / 2));
    http.set_keepalive_interval(Some(SILENT_WITHIN / 4));
    #[cfg(feature = "simulation")]
    let http = crate::simulation::adapters::connector(http, SILENT_WITHIN);
    #[cfg(target_os = "linux")]
    let http = tower::util::MapResponse::new(http, |stream| SilenceLimit::new(stream, SILENT_WITHIN));
    let is_tls = tls.is_some();
    let (name, mut config) = tls.unwrap_or_else(|| (ServerName::from(std::net::Ipv4Addr::LOCALHOST), no_tls()));
    config.alpn_protocols = vec![if is_http2 { b"h2".to_vec() } else { b"http/1.1".to_vec() }];
    let https = HttpsConnector::new(http, config, is_tls, Arc::new(FixedServerNameResolver::new(name)));
    BoxCloneSyncService::new(service_fn(move |uri| {
        let connecting = https.clone().call(uri);
        async move { timeout(CONNECT_WITHIN, connecting).await?.map_err(io::Error::other) }
    }))
}

/// The connector needs a TLS configuration even for connections without TLS. This configuration trusts no certificate.
fn no_tls() -> ClientConfig {
    ClientConfig::builder_with_provider(Arc::new(crate::trust::tls::all_algorithms()))
        .with_safe_default_protocol_versions()
        .expect("ring can do the default versions")
        .with_root_certificates(RootCertStore::empty())
        .with_no_client_auth()
}

impl<P: InstancePicker + Send + Sync + 'static> HttpClient<P> {
    /// Sends a request, and returns the response.
    ///
    /// # Errors
    /// See [`CallError`]: no instance answered.
    pub fn request<B>(
        &self,
        request: Request<B>,
    ) -> impl Future<Output = Result<ServiceResponse, CallError<ClientError>>> + Send + use<P, B>
    where
        B: Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
    {
        let (mut parts, body) = request.into_parts();
        let (client, body) = (self.clone(), boxed(body));
        let mut call = parts.extensions.remove::<Call>().unwrap_or_default();
        async move {
            let service = client.service.clone();
            let body = Payload::prepare(&service, &mut call, &parts.method, body, &client.long_body_warning).await?;
            OutgoingRequest::new(client, parts, body).through(&service, call).await
        }
    }
}

impl<P, B> Service<Request<B>> for HttpClient<P>
where
    P: InstancePicker + Send + Sync + 'static,
    B: Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = ServiceResponse;
    type Error = CallError<ClientError>;
    type Future = Pin<Box<dyn Future<Output = Result<ServiceResponse, Self::Error>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        Box::pin(self.request(request))
    }
}

/// A request that is sent to one instance after another until one accepts it.
struct OutgoingRequest {
    client: Client<Connector, AttemptBody>,
    scheme: Scheme,
    parts: Parts,
    body: Payload,
}

impl OutgoingRequest {
    fn new<P>(client: HttpClient<P>, mut parts: Parts, body: Payload) -> Arc<Self> {
        // In a proxy, the request may have come over another HTTP version than the instance uses. HTTP/2 has the host
        // in the URI, HTTP/1.1 in a header.
        parts.version = Version::HTTP_11;
        if client.is_http2 {
            parts.headers.remove(HOST);
        } else {
            remove_hop_by_hop(&mut parts.headers);
            let named = || parts.uri.authority().and_then(|host| HeaderValue::from_str(host.as_str()).ok());
            if !parts.headers.contains_key(HOST)
                && let Some(host) = named().or_else(|| client.host.clone())
            {
                parts.headers.insert(HOST, host);
            }
        }
        Arc::new(Self { client: client.client, scheme: client.scheme, parts, body })
    }

    async fn through<P: InstancePicker>(
        self: Arc<Self>,
        service: &ServiceClient<P>,
        call: Call,
    ) -> Result<ServiceResponse, CallError<ClientError>> {
        // Each try owns its data. If its future borrowed from the caller, the compiler could not prove that it is
        // `Send`.
        let attempt = move |instance: Arc<Candidate>| {
            let outgoing = Arc::clone(&self);
            async move { outgoing.attempt(&instance).await }
        };
        last_answer(service.call(call, attempt).await)
    }

    async fn attempt(&self, instance: &Candidate) -> Tried<ServiceResponse, ClientError> {
        match self.send(&instance.address()).await {
            Ok(mut answer) => {
                remove_hop_by_hop(answer.headers_mut());
                let answer = answer.map(|body| GuardedBody::new(body, Some(instance.in_flight())));
                self.body.answered(instance, answer.status(), outcome_of(answer.status(), answer.headers()), answer)
            }
            Err(error) => self.body.unanswered(instance, Outcome::of_error(&error), error),
        }
    }

    async fn send(&self, address: &Endpoint) -> Result<Response<Incoming>, ClientError> {
        loop {
            let mut parts = self.parts.clone();
            parts.uri = uri_at(address, &self.scheme, &parts.uri);
            match self.client.request(Request::from_parts(parts, self.body.attempt())).await {
                // Over HTTP/2, the first call makes the connection, and other calls wait for it. This error means that
                // the first call was cancelled. So this call tries again, and one of the waiting calls makes the
                // connection.
                Err(error) if error.is_connect() && !has_connector_error(&error) => {}
                answer => return answer,
            }
        }
    }
}

fn has_connector_error(error: &ClientError) -> bool {
    error.source().is_some_and(<dyn Error>::is::<io::Error>)
}

/// Removes the headers that concern a single connection: RFC 9110, section 7.6.1.
fn remove_hop_by_hop(headers: &mut HeaderMap) {
    let named = headers.get_all(CONNECTION).iter().filter_map(|names| names.to_str().ok());
    let named: Vec<HeaderName> =
        named.flat_map(|names| names.split(',')).filter_map(|name| name.trim().parse().ok()).collect();
    let always = [CONNECTION, TE, TRANSFER_ENCODING, UPGRADE].into_iter();
    let always = always.chain(["keep-alive", "proxy-connection"].map(HeaderName::from_static));
    for name in always.chain(named) {
        headers.remove(name);
    }
}

/// The request's URI with the address of an instance. If the address is not valid in a URI, the result has no address,
/// and sending the request fails.
fn uri_at(address: &Endpoint, scheme: &Scheme, uri: &Uri) -> Uri {
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let uri = Uri::builder().scheme(scheme.clone()).authority(address.to_string()).path_and_query(path).build();
    uri.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::Relaxed;

    use axum::Router;
    use axum::http::StatusCode;
    use axum::response::IntoResponse;
    use axum::routing::any;
    use http_body::Frame;
    use http_body_util::{BodyExt, Empty, Full};
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpListener;

    use super::*;
    use crate::select::balance::RoundRobin;
    use crate::select::discovery::{Discovery, InMemory};
    use tidings_core::records::Instance;

    /// Serves `app` until the test ends, and returns its address.
    async fn serve(app: Router) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move { axum::serve(listener, app).await });
        address
    }

    /// An address where no server listens.
    async fn refusing() -> SocketAddr {
        TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap()
    }

    fn web(id: &str, address: SocketAddr) -> Instance {
        Instance::new("web", address).unwrap().with_id(id)
    }

    fn client(memory: &InMemory) -> HttpClient {
        let picker = Picker::new(memory.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
        HttpClient::new(ServiceClient::new(picker))
    }

    async fn text(answer: ServiceResponse) -> Bytes {
        answer.into_body().collect().await.unwrap().to_bytes()
    }

    #[tokio::test]
    async fn an_instance_that_moves_is_called_at_its_new_port() {
        let named = |name: &'static str| Router::new().fallback(any(async move || name));
        let (old, new) = (serve(named("old")).await, serve(named("new")).await);
        let memory = InMemory::of([web("a", old)]).unwrap();
        let client = client(&memory);
        let ask = async || text(client.request(Request::new(Empty::new())).await.unwrap()).await;
        assert_eq!(ask().await, "old");
        memory.register(web("a", new)).unwrap();
        assert_eq!(ask().await, "new");
    }

    #[tokio::test]
    async fn a_body_that_was_not_sent_goes_to_another_instance_and_one_that_was_does_not() {
        let echo = Router::new().fallback(any(async |body: Bytes| body));
        let busy = Router::new().fallback(any(async |_: Bytes| StatusCode::SERVICE_UNAVAILABLE.into_response()));
        let memory = InMemory::of([web("gone", refusing().await), web("there", serve(echo).await)]).unwrap();
        let client = client(&memory);
        let post = async || client.request(Request::post("/").body(Full::from("hello")).unwrap()).await.unwrap();
        for _ in 0..4 {
            assert_eq!(text(post().await).await, "hello");
        }
        assert_eq!(client.service().picker().stats().for_refused, 1);
        memory.register(web("gone", serve(busy).await)).unwrap();
        let statuses = [post().await.status(), post().await.status()];
        assert!(statuses.contains(&StatusCode::SERVICE_UNAVAILABLE), "{statuses:?}");
        for _ in 0..4 {
            // A request without a body can be sent again.
            assert_eq!(client.request(Request::new(Empty::new())).await.unwrap().status(), StatusCode::OK);
        }
    }

    #[tokio::test]
    async fn a_streamed_answer_is_pending_until_its_end() {
        let stream = Router::new().fallback(any(async || "a long answer"));
        let memory = InMemory::of([web("a", serve(stream).await)]).unwrap();
        let client = client(&memory);
        let pending = || client.service().picker().candidates().unwrap()[0].pending();
        let answer = client.request(Request::new(Empty::new())).await.unwrap();
        assert_eq!(pending(), 1, "its headers are here, and its body is not");
        text(answer).await;
        assert_eq!(pending(), 0);
    }

    #[tokio::test]
    async fn a_request_that_may_have_done_something_is_not_repeated() {
        let calls = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&calls);
        let busy = Router::new().fallback(any(async move || {
            counted.fetch_add(1, Relaxed);
            StatusCode::SERVICE_UNAVAILABLE
        }));
        let memory = InMemory::of([web("a", serve(busy.clone()).await), web("b", serve(busy).await)]).unwrap();
        let client = client(&memory);
        let answer = client.request(Request::post("/capture").body(Empty::new()).unwrap()).await;
        assert_eq!(answer.unwrap().status(), StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(calls.load(Relaxed), 1);
        client.request(Request::new(Empty::new())).await.unwrap();
        assert_eq!(calls.load(Relaxed), 3, "what is idempotent goes to both");
    }

    /// The body of a client that hangs up after its first part.
    struct HungUp(bool);

    impl Body for HungUp {
        type Data = Bytes;
        type Error = &'static str;

        fn poll_frame(
            mut self: Pin<&mut Self>,
            _: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, &'static str>>> {
            let is_first = !std::mem::replace(&mut self.0, true);
            Poll::Ready(Some(if is_first { Ok(Frame::data(Bytes::from("hel"))) } else { Err("it hung up") }))
        }
    }

    #[tokio::test]
    async fn uploads_that_break_off_do_not_count_against_the_instance() {
        let echo = Router::new().fallback(any(async |body: Bytes| body));
        let memory = InMemory::of([web("a", serve(echo).await)]).unwrap();
        let client = client(&memory);
        for _ in 0..20 {
            let answer = client.request(Request::post("/").body(HungUp(false)).unwrap()).await;
            assert!(matches!(answer, Err(CallError::Rejected(_))), "{answer:?}");
        }
        let stats = client.service().picker().stats();
        assert_eq!((stats.for_failures, stats.prevented), (0, 0));
    }

    #[tokio::test]
    async fn calls_that_wait_for_the_connection_of_one_that_is_given_up_connect_themselves() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let memory = InMemory::of([web("a", listener.local_addr().unwrap())]).unwrap();
        let service = ServiceClient::new(Picker::new(memory.reader(), "web"));
        let tls = Some((ServerName::try_from("web.example").unwrap(), no_tls()));
        let client = HttpClient::build(service, tls, true);
        let call = || tokio::spawn(client.request(Request::new(Empty::<Bytes>::new())));
        let first = call();
        let _connecting = listener.accept().await.unwrap();
        let second = call();
        tokio::task::yield_now().await;
        first.abort();
        let _connecting = timeout(10 * CONNECT_WITHIN, listener.accept()).await.expect("it connects").unwrap();
        assert!(!second.is_finished());
        assert_eq!(client.service().picker().stats().for_refused, 0);
    }

    #[tokio::test]
    async fn a_request_keeps_its_host_and_loses_what_concerns_one_connection() {
        let seen = async |request: http::Request<axum::body::Body>| format!("{:?}", request.headers());
        let memory = InMemory::of([web("a", serve(Router::new().fallback(any(seen))).await)]).unwrap();
        let client = client(&memory);
        let request = Request::get("/").header("host", "shop.example").header("connection", "close, x-hop");
        let request = request.header("x-hop", "1").header("upgrade", "websocket").header("x-end", "1");
        let answer = client.request(request.body(Empty::new()).unwrap()).await.unwrap();
        assert_eq!(text(answer).await, r#"{"host": "shop.example", "x-end": "1"}"#);
        // A request that came over HTTP/2 has the host in its URI. The client writes it to the `Host` header.
        let answer = client.request(Request::get("http://shop.example/").body(Empty::new()).unwrap()).await.unwrap();
        assert_eq!(text(answer).await, r#"{"host": "shop.example"}"#);
    }

    /// The client must accept bodies that are not `Sync`, because those of axum and tonic are not.
    #[tokio::test]
    async fn bodies_need_not_be_sync() {
        let echo = Router::new().fallback(any(async |body: Bytes| body));
        let memory = InMemory::of([web("a", serve(echo).await)]).unwrap();
        let proxy = Router::new()
            .fallback_service(tower::ServiceBuilder::new().map_err(|error| panic!("{error}")).service(client(&memory)));
        let proxied = InMemory::of([web("proxy", serve(proxy).await)]).unwrap();
        let answer = self::client(&proxied).request(Request::post("/").body(Full::from("hello")).unwrap()).await;
        assert_eq!(text(answer.unwrap()).await, "hello");
    }

    #[tokio::test]
    async fn a_client_with_tls_sends_nothing_in_clear() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let memory = InMemory::of([web("a", listener.local_addr().unwrap())]).unwrap();
        let service = ServiceClient::new(Picker::new(memory.reader(), "web"));
        let name = ServerName::try_from("web.example").unwrap();
        for is_http2 in [false, true] {
            let client = HttpClient::build(service.clone(), Some((name.clone(), no_tls())), is_http2);
            let call = tokio::spawn(client.request(Request::new(Empty::<Bytes>::new())));
            let (mut stream, _) = listener.accept().await.unwrap();
            // 22 is the type of a TLS record with a handshake (RFC 8446, section 5.1).
            assert_eq!(stream.read_u8().await.unwrap(), 22);
            call.abort();
        }
    }
}
