//! A middleware with which [reqwest](https://docs.rs/reqwest) calls services by name: see [`ByName`].

mod instances;

use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http::Extensions;
use http_body::{Body, Frame, SizeHint};
use reqwest::{ClientBuilder, Request, Response, Url};
use reqwest_middleware::{Middleware, Next};
use tokio::time::Instant;

use self::instances::InstanceClients;
use super::exchange::{Payload, Tried, last_answer, outcome_of};
use super::http_rules::is_service_name;
use super::request_body::{AttemptBody, BoxError, boxed};
use super::run::Clients;
use super::{Call, CallError, Candidate, Failure, Outcome, ServiceClient};
use crate::Registry;
use tidings_core::view::ViewReader;

#[doc(no_inline)]
pub use reqwest_middleware::{ClientWithMiddleware, Error};

/// One tick of tokio's timer. A request's own timeout ends this much before the deadline of its call, so that the
/// caller gets reqwest's usual error.
const TIMER_TICK: Duration = Duration::from_millis(1);

/// Lets reqwest 0.13 call `http://payments/orders`, with balancing, ejection and retries.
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
/// # let _ = rustls::crypto::ring::default_provider().install_default();
/// use std::time::Duration;
/// use tidings::select::Call;
/// use tidings::select::reqwest::ByName;
///
/// let client = ByName::new(&registry, || reqwest::Client::builder().user_agent("shop"))
///     .with_service(registry.service("payments").with_deadline(Duration::from_secs(10)))
///     .into_client()?;
///
/// // One of the two instances refuses connections.
/// assert_eq!(client.get("http://payments/orders").send().await?.text().await?, "42");
/// let order = client.post("http://payments/orders").body("tea").with_extension(Call::new().idempotent());
/// assert_eq!(order.send().await?.status(), 200);
/// # Ok(())
/// # }
/// ```
///
/// **A host without a dot and without a port is a service,** except `localhost`. All other requests pass through.
/// [`with_service`](Self::with_service) and [`pass_through`](Self::pass_through) make exceptions. What is registered
/// does not matter: a service without instances is never looked up in DNS, and no member can take over a public name.
/// A URL drops its default port, so `http://minio:80` is the service `minio` too.
///
/// For a request to a service:
/// - Retries follow the rules of [`HttpClient`](super::http::HttpClient). A [`Call`] goes into `with_extension`.
/// - The `Host` header has the service's name. With `https`, every instance needs a certificate for that name.
/// - The timeout of the request is the deadline for all tries. It replaces the service's deadline, and the timeout of
///   the builder, which otherwise applies to each try.
/// - The builder's proxies, resolver and redirect policy are not used. The caller gets a redirect as the response.
///   Do not give the builder's `resolve` the name of a service: reqwest would send all its calls to that address.
/// - The error is reqwest's error of the last try. If there is none, because no instance was found or the service's
///   deadline has passed, it is an [`Error::Middleware`] with a [`CallError<Error>`]. `is_timeout` is false for that;
///   set the timeout of the request if you rely on it.
///
/// If a client has other middleware, add this one last, with `reqwest_middleware::ClientBuilder::with`. It sends the
/// requests to services itself, so they reach neither later middleware nor the wrapped client. So pass the
/// function that makes the wrapped client's builder to [`new`](Self::new), or they lack its headers and certificates.
pub struct ByName {
    reader: ViewReader,
    services: Clients,
    /// The hosts that the program has named. Those without a client pass through.
    exceptions: BTreeMap<String, Option<ServiceClient>>,
    instances: Arc<InstanceClients>,
    long_body_warning: Once,
}

impl ByName {
    /// A middleware for the services that this member knows. It does not keep the member running.
    ///
    /// `settings` is `reqwest::Client::builder`, or a function that adds headers, certificates and the like to it. Each
    /// instance gets a client with these settings. To share cookies among them, set a `cookie_provider`.
    pub fn new(registry: &Registry, settings: impl Fn() -> ClientBuilder + Send + Sync + 'static) -> Self {
        Self {
            reader: registry.reader(),
            services: Clients::default(),
            exceptions: BTreeMap::new(),
            instances: Arc::new(InstanceClients::new(settings)),
            long_body_warning: Once::new(),
        }
    }

    /// Calls one service through this client, with its deadline, selector and other settings. A service whose name has
    /// a dot or a capital letter can be called only after this.
    #[must_use]
    pub fn with_service(mut self, service: ServiceClient) -> Self {
        self.exceptions.insert(service.picker().service().to_ascii_lowercase(), Some(service));
        self
    }

    /// Leaves this host to DNS although it has no dot, such as the name of a container.
    #[must_use]
    pub fn pass_through(mut self, host: &str) -> Self {
        self.exceptions.insert(host.to_ascii_lowercase(), None);
        self
    }

    /// A client with only this middleware. It has the methods of reqwest's client; `json`, `query` and `form` need the
    /// features of these names in the crate `reqwest-middleware`. Clones are cheap and share their connections.
    ///
    /// # Errors
    /// reqwest rejects the settings.
    pub fn into_client(self) -> reqwest::Result<ClientWithMiddleware> {
        Ok(reqwest_middleware::ClientBuilder::new(self.instances.builder().build()?).with(self).build())
    }

    fn service_of(&self, url: &Url) -> Option<ServiceClient> {
        let host = url.domain().filter(|_| url.port().is_none() && matches!(url.scheme(), "http" | "https"))?;
        match self.exceptions.get(host) {
            Some(exception) => exception.clone(),
            None => is_service_name(host).then(|| self.services.of(&self.reader, host)),
        }
    }

    async fn call(
        &self,
        service: &ServiceClient,
        mut call: Call,
        mut head: Request,
    ) -> Result<Response, CallError<Error>> {
        let began = Instant::now();
        if let Some(timeout) = head.timeout() {
            call = call.within_at_most(timeout.saturating_add(TIMER_TICK));
        }
        let body = boxed(head.body_mut().take().unwrap_or_default());
        let body = Payload::prepare(service, &mut call, head.method(), body, &self.long_body_warning).await?;
        let request = Arc::new(NamedRequest { instances: Arc::clone(&self.instances), head, body, began });
        // Each try owns its data, so that the compiler can prove that its future is `Send`.
        let attempt = move |instance: Arc<Candidate>| {
            let request = Arc::clone(&request);
            async move { request.attempt(&instance).await }
        };
        last_answer(service.call(call, attempt).await)
    }
}

fn naming_service(error: CallError<Error>, service: &str) -> Error {
    let message = format!("cannot call {service:?}: {error}");
    match Error::middleware(error) {
        Error::Middleware(cause) => Error::Middleware(cause.context(message)),
        other => other,
    }
}

impl fmt::Debug for ByName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ByName").field("exceptions", &self.exceptions.keys()).finish_non_exhaustive()
    }
}

#[async_trait::async_trait]
impl Middleware for ByName {
    async fn handle(&self, request: Request, extensions: &mut Extensions, next: Next<'_>) -> Result<Response, Error> {
        if crate::host::is_simulated() {
            let why = "reqwest opens real sockets, so it cannot call a simulated host: use HttpClient there";
            return Err(Error::middleware(std::io::Error::other(why)));
        }
        let Some(service) = self.service_of(request.url()) else { return next.run(request, extensions).await };
        let call = extensions.get::<Call>().cloned().unwrap_or_default();
        self.call(&service, call, request).await.map_err(|error| match error {
            CallError::Failed { last: Some(last), .. } | CallError::Rejected(last) => last,
            error @ CallError::NoInstance(_) => Error::middleware(error),
            error => naming_service(error, service.picker().service()),
        })
    }
}

/// A request to a service, which is sent to one instance after another until one accepts it.
struct NamedRequest {
    instances: Arc<InstanceClients>,
    /// The request without its body.
    head: Request,
    body: Payload,
    began: Instant,
}

impl NamedRequest {
    async fn attempt(&self, instance: &Candidate) -> Tried<Response, Error> {
        let client = self.instances.of(instance).await.map_err(|error| Failure::Rejected(Err(error)))?;
        let mut request = self.head.try_clone().expect("only a body can prevent a clone, and the head has none");
        *request.body_mut() = Some(reqwest::Body::wrap(SyncBody(Mutex::new(self.body.attempt()))));
        *request.timeout_mut() = self.head.timeout().map(|timeout| timeout.saturating_sub(self.began.elapsed()));
        match client.execute(request).await {
            Ok(mut answer) => {
                answer.extensions_mut().insert(Arc::new(instance.in_flight()));
                self.body.answered(instance, answer.status(), outcome_of(answer.status(), answer.headers()), answer)
            }
            // The settings forbid this request, for example with `https_only`. The instance did nothing wrong.
            Err(error) if error.is_builder() => Err(Failure::Rejected(Err(error.into()))),
            Err(error) => self.body.unanswered(instance, Outcome::of_error(&error), error.into()),
        }
    }
}

/// reqwest takes only bodies that are `Sync`.
struct SyncBody(Mutex<AttemptBody>);

impl SyncBody {
    fn lock(&self) -> MutexGuard<'_, AttemptBody> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Body for SyncBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        Pin::new(&mut *self.lock()).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.lock().is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.lock().size_hint()
    }
}
