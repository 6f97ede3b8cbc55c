//! Accepts connections within limits, with or without TLS, and serves the protocol that it is handed.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::BodyExt as _;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use hyper::header::{CONNECTION, HeaderValue};
use hyper::service::{Service as _, service_fn};
use hyper::{Request, Response, StatusCode, Version};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::certificate::ServerCertificate;
use super::config::HTTP_LOG;
use super::counters::HttpCounters;
use super::error_response::ErrorResponse;
use super::slow_clients::MinimumSpeedStream;
use super::unsent::UnsentResponses;
use crate::catalog::caller::{CallerMachine, run_for_caller};
use crate::connections::{CURRENT_CONNECTION, ClientConnection, ClientConnections, ClientOrigin};
use tidings::internal::Panics;

/// Maximum number of connections that wait in the operating system's queue until they are accepted.
const BACKLOG: u32 = 4_096;

/// Longest time for receiving the head of a request. An idle HTTP/1.1 connection is closed after the same time.
pub const HEAD_WAIT_MAX: Duration = Duration::from_secs(60);

/// Maximum size of the head of a request, in bytes. Heads are read before the client is authenticated.
pub const HEAD_BYTES_MAX: usize = 16 * 1024;

/// Maximum number of requests that one HTTP/2 connection has open. The client holds further ones back.
pub const HTTP2_STREAMS_MAX: u32 = 1_024;

/// Time without a frame after which an HTTP/2 client gets a ping. If it does not answer, its streams end.
const HTTP2_PING_AFTER: Duration = Duration::from_secs(30);

/// Longest time for a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Pause after a connection could not be accepted, most likely because the process has no file descriptor left.
const ACCEPT_RETRY_AFTER: Duration = Duration::from_millis(50);

/// What the tasks of one server share.
#[derive(Clone)]
pub struct Transport {
    pub counters: Arc<HttpCounters>,
    /// Becomes true when the server closes.
    pub closing: watch::Receiver<bool>,
    pub panics: Panics,
}

pub fn listen(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = if addr.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    #[cfg(unix)]
    socket.set_reuseaddr(true)?;
    socket.bind(addr)?;
    socket.listen(BACKLOG)
}

/// Waits until the server closes.
async fn until_closing(closing: &mut watch::Receiver<bool>) {
    // An error means that the server was dropped, which counts as closing.
    let _ = closing.wait_for(|is_closing| *is_closing).await;
}

/// A connection with or without TLS. With one type for both, the code of the HTTP library is compiled only once.
pub trait ClientStream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> ClientStream for S {}

/// What is spoken on a port.
#[derive(Clone)]
pub enum PortProtocol {
    Http(Router),
    /// Another protocol. The function serves one connection, and its future is dropped when the server closes.
    Stream(Arc<dyn Fn(AcceptedStream) -> BoxFuture<'static, ()> + Send + Sync>),
}

/// A connection for [`PortProtocol::Stream`], after its TLS handshake.
pub struct AcceptedStream {
    pub stream: Box<dyn ClientStream>,
    pub connection: Arc<ClientConnection>,
    pub origin: ClientOrigin,
}

/// What is needed to accept and serve connections. Each connection gets a clone.
#[derive(Clone)]
pub struct ConnectionHandler {
    pub connections: Arc<ClientConnections>,
    pub protocol: PortProtocol,
    pub certificate: Option<Arc<ServerCertificate>>,
    pub transport: Transport,
    pub origin: ClientOrigin,
}

impl ConnectionHandler {
    pub async fn accept(mut self, listener: TcpListener, open: Arc<watch::Sender<()>>) {
        loop {
            let accepted = tokio::select! {
                biased;
                () = until_closing(&mut self.transport.closing) => return,
                accepted = listener.accept() => accepted,
            };
            match accepted {
                Ok((stream, _)) => self.handle_connection(stream, &open).await,
                Err(error) => {
                    self.transport.counters.accepts_failed.fetch_add(1, Ordering::Relaxed);
                    tracing::debug!(target: HTTP_LOG, %error, "a connection could not be accepted");
                    // Most likely the process has no file descriptor left. Closing an idle connection frees one for the
                    // next attempt.
                    self.connections.evict_idle();
                    sleep(ACCEPT_RETRY_AFTER).await;
                }
            }
        }
    }

    async fn handle_connection(&self, stream: TcpStream, open: &Arc<watch::Sender<()>>) {
        let number = self.transport.counters.connections.fetch_add(1, Ordering::Relaxed);
        let Some(connection) = self.connections.admit().await.map(Arc::new) else {
            self.transport.counters.connections_refused.fetch_add(1, Ordering::Relaxed);
            return;
        };
        // Responses are small and clients wait for them, so they are sent without delay.
        let _ = stream.set_nodelay(true);
        let (mut handler, open) = (self.clone(), Arc::clone(open));
        handler.origin.connection = number;
        // Without its addresses, a connection that is already broken would count as one from another machine.
        let (Ok(client), Ok(server)) = (stream.peer_addr(), stream.local_addr()) else { return };
        handler.origin.ends = Some([client, server]);
        handler.origin.is_loopback = client.ip().to_canonical().is_loopback();
        handler.origin.machine = CallerMachine::of(client.ip(), Some(server.ip()));
        tokio::spawn(async move {
            let panics = handler.transport.panics.clone();
            let stream =
                MinimumSpeedStream::new(stream, Arc::clone(&handler.transport.counters), Arc::clone(&connection));
            tokio::select! {
                biased;
                () = connection.evicted() => {}
                _ = panics.contained("serves an HTTP connection", handler.handshake(stream, Arc::clone(&connection))) => {}
            }
            drop((connection, open));
        });
    }

    async fn handshake(mut self, stream: MinimumSpeedStream<TcpStream>, connection: Arc<ClientConnection>) {
        let Some(certificate) = &self.certificate else { return self.serve(Box::new(stream), connection).await };
        match timeout(HANDSHAKE_TIMEOUT, certificate.acceptor().accept(stream)).await {
            Ok(Ok(stream)) => {
                self.origin.has_certificate = stream.get_ref().1.peer_certificates().is_some();
                self.serve(Box::new(stream), connection).await;
            }
            Ok(Err(error)) => {
                self.transport.counters.handshakes_failed.fetch_add(1, Ordering::Relaxed);
                tracing::debug!(target: HTTP_LOG, %error, "a TLS handshake failed");
            }
            Err(_) => {
                self.transport.counters.handshakes_failed.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    async fn serve(mut self, stream: Box<dyn ClientStream>, connection: Arc<ClientConnection>) {
        match self.protocol.clone() {
            PortProtocol::Http(router) => self.serve_http(router, stream, connection).await,
            PortProtocol::Stream(serve) => {
                let serving = serve(AcceptedStream { stream, connection, origin: self.origin });
                tokio::select! {
                    biased;
                    () = until_closing(&mut self.transport.closing) => {}
                    () = run_for_caller(self.origin.machine, serving) => {}
                }
            }
        }
    }

    async fn serve_http(mut self, router: Router, stream: Box<dyn ClientStream>, connection: Arc<ClientConnection>) {
        let mut builder = auto::Builder::new(TokioExecutor::new());
        builder.http1().timer(TokioTimer::new()).header_read_timeout(HEAD_WAIT_MAX).max_buf_size(HEAD_BYTES_MAX);
        builder.http2().timer(TokioTimer::new()).keep_alive_interval(HTTP2_PING_AFTER);
        builder.http2().max_concurrent_streams(HTTP2_STREAMS_MAX).max_header_list_size(HEAD_BYTES_MAX as u32);
        let (router, origin, first_request) = (TowerToHyperService::new(router), self.origin, Notify::new());
        let counters = Arc::clone(&self.transport.counters);
        let unsent = UnsentResponses::new(Arc::clone(&self.transport.counters));
        let service = service_fn(|mut request: Request<Incoming>| {
            first_request.notify_one();
            request.extensions_mut().insert(origin);
            request.extensions_mut().insert(Arc::clone(&counters));
            let answer =
                respond(router.clone(), request, Arc::clone(&connection), unsent.clone(), Arc::clone(&counters));
            run_for_caller(origin.machine, answer)
        });
        let mut serving = pin!(builder.serve_connection(TokioIo::new(stream), service));
        let ended = tokio::select! {
            biased;
            ended = serving.as_mut() => ended,
            // The library has no time limit for the first bytes, which tell the version of HTTP.
            Err(_) = timeout(HEAD_WAIT_MAX, first_request.notified()) => return,
            () = until_closing(&mut self.transport.closing) => {
                serving.as_mut().graceful_shutdown();
                serving.await
            }
            () = connection.until_yielding() => {
                serving.as_mut().graceful_shutdown();
                serving.await
            }
        };
        if let Err(error) = ended {
            self.transport.counters.connections_broken.fetch_add(1, Ordering::Relaxed);
            tracing::debug!(target: HTTP_LOG, %error, "a connection broke");
        }
    }
}

/// The ends of the paths with which clients keep their instances registered.
const LEASE_METHODS: [&str; 6] =
    ["/connected-registrations", "/LeaseGrant", "/LeaseKeepAlive", "KV/Put", "/Request/request", "/requestBiStream"];

/// Answers a request. The connection counts as in use from the moment when the whole request has arrived, or when the
/// response begins if that is sooner. It stays in use until the whole response is written.
fn respond(
    router: TowerToHyperService<Router>,
    request: Request<Incoming>,
    connection: Arc<ClientConnection>,
    unsent: UnsentResponses,
    counters: Arc<HttpCounters>,
) -> impl Future<Output = Result<Response<impl Body<Data = Bytes, Error = axum::Error>>, Infallible>> {
    let open = Arc::new(OpenRequest { connection, is_admitted: OnceLock::new() });
    let renews_lease = LEASE_METHODS.iter().any(|method| request.uri().path().ends_with(method));
    let is_http2 = request.version() == Version::HTTP_2;
    let is_open = !request.body().is_end_stream() || open.received();
    let answer = is_open.then(|| router.call(request.map(|body| TrackedRequestBody { body, open: Arc::clone(&open) })));
    async move {
        // The connection is being evicted: its task is about to drop this future.
        let Some(answer) = answer else { return std::future::pending().await };
        let mut answer = CURRENT_CONNECTION.scope(Arc::clone(&open.connection), answer).await?;
        if !open.received() {
            return std::future::pending().await;
        }
        if UnsentResponses::size(&answer).is_none()
            && let Err(error) = open.connection.begin_stream(renews_lease)
        {
            counters.streams_refused.fetch_add(1, Ordering::Relaxed);
            answer = ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, error.to_string()).as_json();
        }
        if !is_http2 && open.connection.is_yielding() {
            // Otherwise the client would send its next query on this connection, and get an error.
            answer.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        // An HTTP/2 client can hold a complete response back by flow control. That must not keep its connection in use.
        let (answer, under_way) = match UnsentResponses::size(&answer).filter(|_| is_http2) {
            Some(bytes) => (unsent.admit(answer, bytes), None),
            None => (answer, Some(open)),
        };
        Ok(answer.map(|body| {
            body.map_err(move |error| {
                // This moves `under_way` into the closure, so that it is dropped together with the body.
                let _ = &under_way;
                error
            })
        }))
    }
}

/// The body of a request. Marks the connection as in use when the body is complete.
struct TrackedRequestBody {
    body: Incoming,
    open: Arc<OpenRequest>,
}

impl Body for TrackedRequestBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Self::Data>, Self::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        if self.body.is_end_stream() && !self.open.received() {
            // The connection is being evicted. The request must have no effect, because its client would get no
            // response.
            return Poll::Pending;
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A request that is being served. Dropping this tells the connection that the response is complete.
struct OpenRequest {
    connection: Arc<ClientConnection>,
    /// Set once the connection counts this request.
    is_admitted: OnceLock<bool>,
}

impl OpenRequest {
    /// Marks the connection as in use. `false` if it is being evicted.
    fn received(&self) -> bool {
        *self.is_admitted.get_or_init(|| self.connection.request_received())
    }
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        if self.is_admitted.get().is_some() {
            self.connection.answered();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::config::{HttpError, HttpServerConfig};
    use crate::http::slow_clients::{WRITE_BYTES_MIN, WRITE_WAIT_MAX};

    const ANSWER_BYTES: usize = 1024 * 1024;

    /// A server whose only response is larger than all buffers between server and client.
    fn handler() -> (ConnectionHandler, watch::Sender<bool>) {
        handler_with(axum::routing::get(|| async { "x".repeat(ANSWER_BYTES) }))
    }

    fn handler_with(answer: axum::routing::MethodRouter) -> (ConnectionHandler, watch::Sender<bool>) {
        let closing = watch::Sender::new(false);
        let handler = ConnectionHandler {
            connections: ClientConnections::new(1),
            protocol: PortProtocol::Http(Router::new().route("/", answer)),
            certificate: None,
            transport: Transport {
                counters: Arc::default(),
                closing: closing.subscribe(),
                panics: Panics::without_member(),
            },
            origin: ClientOrigin::default(),
        };
        (handler, closing)
    }

    /// Serves the client at the other end of `server`.
    async fn serve(handler: ConnectionHandler, server: tokio::io::DuplexStream) -> tokio::task::JoinHandle<()> {
        let connection = Arc::new(handler.connections.admit().await.expect("the first one"));
        let stream = MinimumSpeedStream::new(server, Arc::clone(&handler.transport.counters), Arc::clone(&connection));
        tokio::spawn(handler.serve(Box::new(stream), connection))
    }

    fn counted(traffic: &HttpCounters) -> (u64, u64) {
        (traffic.connections_broken.load(Ordering::Relaxed), traffic.connections_slow.load(Ordering::Relaxed))
    }

    /// A client that has sent a request, and the task that serves it.
    async fn asked(handler: ConnectionHandler) -> (tokio::io::DuplexStream, tokio::task::JoinHandle<()>) {
        use tokio::io::AsyncWriteExt as _;
        let (mut client, server) = tokio::io::duplex(4_096);
        let serving = serve(handler, server).await;
        client.write_all(b"GET / HTTP/1.1\r\nhost: h\r\n\r\n").await.unwrap();
        (client, serving)
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_sends_nothing_is_disconnected() {
        let (handler, _closing) = handler();
        let (_client, server) = tokio::io::duplex(4_096);
        timeout(HEAD_WAIT_MAX * 2, serve(handler, server).await).await.expect("it is disconnected").unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_reads_nothing_is_disconnected() {
        let (handler, _closing) = handler();
        let traffic = Arc::clone(&handler.transport.counters);
        let began = tokio::time::Instant::now();
        let (_client, serving) = asked(handler).await;
        timeout(WRITE_WAIT_MAX * 4, serving).await.expect("it is let go").unwrap();
        assert!(began.elapsed() < WRITE_WAIT_MAX * 2, "{:?}", began.elapsed());
        assert_eq!(counted(&traffic), (1, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_reads_too_little_is_disconnected() {
        use tokio::io::AsyncReadExt as _;
        let (handler, _closing) = handler();
        let traffic = Arc::clone(&handler.transport.counters);
        let began = tokio::time::Instant::now();
        let (mut client, serving) = asked(handler).await;
        // Each read lets the server write a little, but too slowly ever to finish.
        while client.read_exact(&mut [0; 1_024]).await.is_ok() {
            tokio::time::advance(WRITE_WAIT_MAX / 6).await;
        }
        timeout(WRITE_WAIT_MAX, serving).await.expect("it was let go").unwrap();
        assert!(began.elapsed() < WRITE_WAIT_MAX * 2, "{:?}", began.elapsed());
        assert_eq!(counted(&traffic), (1, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_is_slow_and_keeps_on_reading_gets_its_whole_answer() {
        use tokio::io::AsyncReadExt as _;
        let (handler, _closing) = handler();
        let traffic = Arc::clone(&handler.transport.counters);
        let (mut client, serving) = asked(handler).await;
        let mut part = vec![0; WRITE_BYTES_MIN as usize * 2 / 3];
        let (mut read, began) = (0, tokio::time::Instant::now());
        while read + part.len() < ANSWER_BYTES {
            client.read_exact(&mut part).await.expect("it goes on");
            read += part.len();
            tokio::time::advance(WRITE_WAIT_MAX / 2).await;
        }
        client.read_exact(&mut part[..ANSWER_BYTES - read]).await.expect("it goes on to its end");
        assert!(began.elapsed() > WRITE_WAIT_MAX * 10, "it is slow: {:?}", began.elapsed());
        drop(client);
        serving.await.unwrap();
        assert_eq!(counted(&traffic).1, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_waits_for_a_response_is_not_slow() {
        use tokio::io::AsyncReadExt as _;
        let answer = axum::routing::get(|| async {
            let never = timeout(crate::http::query::WAIT_MAX, std::future::pending::<()>());
            never.await.is_err().to_string()
        });
        let (handler, _closing) = handler_with(answer);
        let (mut client, _serving) = asked(handler).await;
        let mut line = [0; 15];
        client.read_exact(&mut line).await.expect("an answer in the end");
        assert_eq!(&line, b"HTTP/1.1 200 OK");
    }

    #[tokio::test(start_paused = true)]
    async fn a_head_over_the_limit_is_refused_before_it_is_whole() {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
        for (bytes, status) in [(HEAD_BYTES_MAX / 2, "200"), (HEAD_BYTES_MAX + 1, "431")] {
            let (handler, _closing) = handler();
            let (mut client, server) = tokio::io::duplex(256 * 1024);
            let serving = serve(handler, server).await;
            let head = format!("GET / HTTP/1.1\r\nhost: h\r\nx: {}", "x".repeat(bytes));
            client.write_all(head.as_bytes()).await.unwrap();
            if status == "200" {
                client.write_all(b"\r\n\r\n").await.unwrap();
            }
            let mut line = [0; 12];
            client.read_exact(&mut line).await.unwrap();
            assert_eq!(String::from_utf8_lossy(&line), format!("HTTP/1.1 {status}"));
            drop(client);
            serving.await.unwrap();
        }
    }

    #[test]
    fn only_a_protected_or_explicitly_insecure_server_accepts_other_machines() {
        let config = |addr: &str| HttpServerConfig::new(addr.parse().expect("an address"), "c");
        for local in ["127.0.0.1:0", "[::1]:0", "[::ffff:127.0.0.1]:0"] {
            assert!(config(local).check().is_ok(), "{local}");
        }
        for open in ["0.0.0.0:0", "[::]:0", "192.0.2.1:80"] {
            assert!(matches!(config(open).check(), Err(HttpError::NotLoopback { .. })), "{open}");
        }
        let insecure = HttpServerConfig { is_insecure: true, ..config("0.0.0.0:0") };
        assert!(insecure.check().is_ok());
    }
}
