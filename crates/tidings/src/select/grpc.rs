//! A load-balancing channel for the clients that [tonic](https://docs.rs/tonic) generates. It picks an instance for
//! each call.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use http::{HeaderMap, Request, Response};
use hyper_util::client::legacy::Error as ClientError;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tonic::Status;
use tonic::body::Body;
use tower::Service;

use super::failover::NoRetryReason;
use super::http::HttpClient;
use super::run::{CallError, ServiceClient};
use super::{Call, InstancePicker, Picker};

/// A channel for generated clients: `GreeterClient::new(channel)`. It is always ready. Clones share their connections.
///
/// If no connection can be made, the call goes to another instance. If there is no instance, a call with a timeout
/// ([`tonic::Request::set_timeout`]) or a deadline waits for one. A call that was sent is repeated only if it is
/// marked with [`Call::idempotent`], its messages fit into [`REPEATED_BODY_MAX`](super::http::REPEATED_BODY_MAX), and
/// its response has not begun.
///
/// To mark a call, or to send it to the instance of a key, put a [`Call`] into the extensions of the request:
///
/// ```
/// # use tonic::transport::{Server, server::TcpIncoming};
/// # use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};
/// # static REACHED: std::sync::Mutex<Vec<&str>> = std::sync::Mutex::new(Vec::new());
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let cluster = tidings::test_cluster::TestCluster::start(["shop", "a", "b"]).await?;
/// # for name in ["a", "b"] {
/// #     let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
/// #     cluster.member(name).register_listener("payments", &listener).await?.keep();
/// #     let note = move |request| { REACHED.lock().unwrap().push(name); Ok(request) };
/// #     let mut server = Server::builder().layer(tonic::service::InterceptorLayer::new(note));
/// #     let server = server.add_service(tonic_health::server::health_reporter().1);
/// #     tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
/// # }
/// # cluster.settle().await?;
/// # let registry = cluster.member("shop").clone();
/// use tidings::select::Call;
/// use tidings::select::grpc::Channel;
///
/// let mut client = HealthClient::new(Channel::new(registry.service("payments")));
/// for _ in 0..20 {
///     let mut request = tonic::Request::new(HealthCheckRequest::default());
///     request.extensions_mut().insert(Call::by_key(b"customer-4711").idempotent());
///     client.check(request).await?;
/// }
/// # let mut servers_reached = REACHED.lock().unwrap().clone();
/// # servers_reached.dedup();
/// assert_eq!(servers_reached.len(), 1);
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Channel<P = Picker> {
    http: HttpClient<P>,
}

impl<P> Clone for Channel<P> {
    fn clone(&self) -> Self {
        Self { http: self.http.clone() }
    }
}

impl<P: InstancePicker> Channel<P> {
    /// A channel without TLS, for a [`ServiceClient`].
    pub fn new(service: ServiceClient<P>) -> Self {
        Self { http: HttpClient::build(service, None, true) }
    }

    /// A channel that always uses TLS. Every instance must have a certificate for `name`, whatever its address.
    pub fn tls(service: ServiceClient<P>, name: ServerName<'static>, config: ClientConfig) -> Self {
        Self { http: HttpClient::build(service, Some((name, config)), true) }
    }

    /// The client that makes the calls of this channel. It has the picker and the retry budget.
    pub fn service(&self) -> &ServiceClient<P> {
        self.http.service()
    }
}

impl<P: InstancePicker + Send + Sync + 'static> Service<Request<Body>> for Channel<P> {
    // Generated clients with an interceptor need a response body that implements `Default`.
    type Response = Response<Body>;
    type Error = Status;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Body>, Status>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        if let Some(timeout) = timeout(request.headers()) {
            let call = request.extensions_mut().get_or_insert_default::<Call>();
            *call = std::mem::take(call).within_at_most(timeout);
        }
        let answer = self.http.request(request);
        Box::pin(async move { Ok(answer.await.map_err(|error| status(&error))?.map(Body::new)) })
    }
}

/// The timeout in the header `grpc-timeout`, which has up to eight digits and a unit.
fn timeout(headers: &HeaderMap) -> Option<Duration> {
    let text = headers.get("grpc-timeout")?.to_str().ok()?;
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let count: u64 = digits.parse().ok().filter(|_| digits.len() <= 8)?;
    match unit {
        "H" => Some(Duration::from_secs(count * 3_600)),
        "M" => Some(Duration::from_secs(count * 60)),
        "S" => Some(Duration::from_secs(count)),
        "m" => Some(Duration::from_millis(count)),
        "u" => Some(Duration::from_micros(count)),
        "n" => Some(Duration::from_nanos(count)),
        _ => None,
    }
}

/// The gRPC status for a call that no instance answered.
fn status(error: &CallError<ClientError>) -> Status {
    match error {
        CallError::Failed { why: NoRetryReason::Deadline, .. } | CallError::Failed { last: None, .. } => {
            Status::deadline_exceeded(error.to_string())
        }
        CallError::Failed { last: Some(last), .. } | CallError::Rejected(last) => {
            Status::unavailable(format!("{error}: {last}"))
        }
        CallError::NoInstance(nobody) => Status::unavailable(nobody.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use tokio::net::TcpListener;
    use tonic::transport::Server;
    use tonic::transport::server::TcpIncoming;
    use tonic::{Code, Request};
    use tonic_health::ServingStatus;
    use tonic_health::pb::HealthCheckRequest;
    use tonic_health::pb::health_client::HealthClient;

    use super::*;
    use crate::select::balance::Maglev;
    use crate::select::discovery::{Discovery, InMemory};
    use tidings_core::records::Instance;

    fn health(id: &str, address: SocketAddr) -> Instance {
        Instance::new("health", address).unwrap().with_id(id)
    }

    /// Starts a health server that reports only the service `name` as serving, and returns its address.
    async fn serve(name: &str) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (reporter, health) = tonic_health::server::health_reporter();
        reporter.set_service_status(name, ServingStatus::Serving).await;
        tokio::spawn(Server::builder().add_service(health).serve_with_incoming(TcpIncoming::from(listener)));
        address
    }

    fn channel(memory: &InMemory) -> Channel {
        let picker = Picker::new(memory.reader(), "health").with_balancer(Box::new(Maglev::default()));
        Channel::new(ServiceClient::new(picker))
    }

    fn ask(name: &str, key: &[u8]) -> Request<HealthCheckRequest> {
        let mut request = Request::new(HealthCheckRequest { service: name.to_owned() });
        request.extensions_mut().insert(Call::by_key(key));
        request
    }

    #[tokio::test]
    async fn calls_with_the_same_key_go_to_the_same_instance() {
        let memory = InMemory::of([health("a", serve("a").await), health("b", serve("b").await)]).unwrap();
        let channel = channel(&memory);
        for key in 0..20_u8 {
            let home = channel.service().picker().pick_for(&Call::by_key(&[key])).unwrap().instance().id.clone();
            let mut client = HealthClient::with_interceptor(channel.clone(), Ok);
            client.check(ask(home.as_str(), &[key])).await.expect("its home answers");
        }
    }

    #[tokio::test]
    async fn a_call_that_was_not_sent_gets_a_second_try_and_one_without_instances_ends_in_time() {
        let gone = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
        let memory = InMemory::of([health("gone", gone), health("a", serve("a").await)]).unwrap();
        let channel = channel(&memory);
        for key in 0..20_u8 {
            HealthClient::new(channel.clone()).check(ask("a", &[key])).await.expect("another one answers");
        }
        assert_eq!(channel.service().picker().stats().for_refused, 1);
        let mut nobody = HealthClient::new(self::channel(&InMemory::new()));
        assert_eq!(nobody.check(ask("a", b"")).await.unwrap_err().code(), Code::Unavailable);
        // This server accepts the connection, but never answers.
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let memory = InMemory::of([health("silent", silent.local_addr().unwrap())]).unwrap();
        let mut request = ask("a", b"");
        request.set_timeout(Duration::from_millis(50));
        let status = HealthClient::new(self::channel(&memory)).check(request).await.unwrap_err();
        assert_eq!(status.code(), Code::DeadlineExceeded);
    }

    #[test]
    fn a_timeout_is_read_as_grpc_writes_it() {
        let read =
            |text: &str| timeout(&HeaderMap::from_iter([("grpc-timeout".parse().unwrap(), text.parse().unwrap())]));
        assert_eq!(read("2S"), Some(Duration::from_secs(2)));
        assert_eq!(read("99999999H"), Some(Duration::from_secs(99_999_999 * 3_600)));
        assert_eq!(["", "S", "2", "2x", "123456789S", "-1S"].map(read), [None; 6]);
    }
}
