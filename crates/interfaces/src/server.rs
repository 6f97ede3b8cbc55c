//! The HTTP server of the agent, for programs that do not embed the crate. It joins the APIs and the transport, on
//! threads of its own.
//!
//! [`HttpServer`] serves, on one address:
//!
//! - `/v2`, the native API in JSON, described by the OpenAPI file at `/v2/openapi.json`;
//! - `/v1`, the part of Consul's API that its clients need: catalog, health, agent and blocking queries;
//! - `/ui`, a page that displays the cluster in a browser;
//! - `/livez`, `/readyz`, and `/metrics` for Prometheus;
//! - `/v1/sd/prometheus`, service discovery for Prometheus;
//! - `/eureka`, for reading;
//! - if they are [opened](OptionalApis): writes to `/eureka`, and over gRPC the API of etcd and xDS.
//!
//! The APIs of ZooKeeper and Nacos have addresses of their own.
//! [`DnsServer`](tidings_agent_runtime::dns::DnsServer) answers DNS queries.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use crate::state::HttpState;
use tidings::internal::operator::OperatorDesk;
pub use tidings_agent_runtime::connections::CONNECTIONS_MAX;
use tidings_agent_runtime::connections::ClientOrigin;
use tidings_agent_runtime::http::auth::Tokens;
use tidings_agent_runtime::http::certificate::ServerCertificate;
use tidings_agent_runtime::http::config::HTTP_LOG;
use tidings_agent_runtime::http::config::{ConfigEntry, ReloadRequest, ReloadableConfig};
pub use tidings_agent_runtime::http::config::{HttpError, HttpServerConfig, HttpsFiles, OptionalApis};
use tidings_agent_runtime::http::counters::HttpCounters;
use tidings_agent_runtime::http::listener::{ConnectionHandler, PortProtocol, listen};
pub use tidings_agent_runtime::http::listener::{HEAD_BYTES_MAX, HEAD_WAIT_MAX, HTTP2_STREAMS_MAX};
use tidings_agent_runtime::http::local_user::{USERS_ARE_HIDDEN, UserSource};
use tidings_agent_runtime::http::ports::{listen_for_nacos, listen_for_zookeeper};
use tidings_agent_runtime::own_runtime::OwnRuntime;
use tidings_agent_runtime::services::LocalServices;

/// When the server closes, requests in progress have this time to finish.
pub const CLOSE_MAX: Duration = Duration::from_secs(2);

/// Maximum number of threads that serve requests.
const THREADS_MAX: usize = 4;

/// A running HTTP server. Dropping it closes all connections at once.
#[derive(Debug)]
pub struct HttpServer {
    addr: SocketAddr,
    local_addr: Option<SocketAddr>,
    zookeeper_addr: Option<SocketAddr>,
    nacos_addr: Option<SocketAddr>,
    certificate: Option<Arc<ServerCertificate>>,
    closing: watch::Sender<bool>,
    /// The sender of this channel is dropped when the last connection is closed.
    closed: watch::Receiver<()>,
    counters: Arc<HttpCounters>,
    rules: Arc<ReloadableConfig>,
    desk: Arc<OperatorDesk>,
    /// The threads of the server. They end when this is dropped.
    _threads: OwnRuntime,
}

impl HttpServer {
    /// Starts the server on its own threads, so that requests do not delay the program's other tasks.
    ///
    /// # Errors
    /// See [`HttpError`].
    pub fn open(services: LocalServices, config: HttpServerConfig) -> Result<Self, HttpError> {
        config.check()?;
        let read = |files| ServerCertificate::read(files, config.apis.xds_client_authority.clone());
        let certificate = config.https.clone().map(read).transpose()?.map(Arc::new);
        let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get).min(THREADS_MAX);
        let threads = OwnRuntime::with_threads("tidings http", threads).map_err(HttpError::Threads)?;
        let handle = threads.handle().clone();
        let inside = handle.enter();
        let (listener, addr) = listen_for_http(config.bind)?;
        let (local, local_addr) = config.local_bind.map(listen_for_http).transpose()?.unzip();
        let zookeeper = config.apis.zookeeper.map(listen_for_zookeeper).transpose()?;
        let nacos = config.apis.nacos.map(listen_for_nacos).transpose()?;
        let [zookeeper_addr, nacos_addr] = [&zookeeper, &nacos].map(|ports| ports.as_ref().map(|ports| ports.addr));
        let closing = watch::Sender::new(false);
        let (closed_by_all, closed) = watch::channel(());
        let http = Arc::new(HttpState::new(services, config, addr, closing.subscribe()));
        let desk = Arc::clone(http.registry.seam().operator_desk());
        http.show_to_other_members();
        let panics = http.registry.seam().panics().clone();
        let counters = Arc::clone(&http.counters);
        let rules = Arc::clone(&http.config);
        let closed_by_all = Arc::new(closed_by_all);
        if let Some(certificate) = &certificate {
            certificate.publish_end(&counters);
            let warn = Arc::clone(certificate).warn_of_expiry();
            handle.spawn(panics.clone().contained("warns of the certificate's end", warn));
        }
        let users = UserSource::find(addr.port());
        if users == UserSource::Hidden && rules.tokens().is_none() {
            tracing::warn!(target: HTTP_LOG, "operators' requests are refused, because {USERS_ARE_HIDDEN}");
        }
        let routes = PortProtocol::Http(crate::router(&http));
        let served = [
            local.map(|local| (vec![local], routes.clone(), local_addr)),
            Some((vec![listener], routes, None)),
            zookeeper.and_then(|ports| Some((ports.listeners, crate::zookeeper_protocol(&http)?, None))),
            nacos.map(|ports| (ports.listeners, PortProtocol::Http(crate::nacos_router(&http, ports.addr)), None)),
        ];
        for (listeners, protocol, local_port) in served.into_iter().flatten() {
            let handler = ConnectionHandler {
                connections: Arc::clone(&http.connections),
                transport: http.transport(),
                protocol,
                certificate: certificate.clone().filter(|_| local_port.is_none()),
                origin: ClientOrigin { local_port, users, ..ClientOrigin::default() },
            };
            for listener in listeners {
                let accepting = handler.clone().accept(listener, Arc::clone(&closed_by_all));
                handle.spawn(panics.clone().fatal("accepts HTTP connections", accepting));
            }
        }
        drop(inside);
        Ok(Self {
            addr,
            local_addr,
            zookeeper_addr,
            nacos_addr,
            certificate,
            closing,
            closed,
            counters,
            rules,
            desk,
            _threads: threads,
        })
    }

    /// The address on which the server listens.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// The second address, on loopback and without TLS; `None` if there is none.
    pub fn local_addr(&self) -> Option<SocketAddr> {
        self.local_addr
    }

    /// The address for clients of ZooKeeper; `None` if that API is closed.
    pub fn zookeeper_addr(&self) -> Option<SocketAddr> {
        self.zookeeper_addr
    }

    /// The address for clients of Nacos; `None` if that API is closed.
    pub fn nacos_addr(&self) -> Option<SocketAddr> {
        self.nacos_addr
    }

    /// The URL of the server, with `http` or `https`.
    pub fn url(&self) -> String {
        format!("{}://{}", if self.certificate.is_some() { "https" } else { "http" }, self.addr)
    }

    /// Replaces the accepted tokens for all later requests. The streams of a token that loses a right end.
    pub fn set_tokens(&self, tokens: Tokens) {
        self.desk.require_tokens(tokens.rule());
        self.rules.set_tokens(tokens);
    }

    /// Reads the certificate files again and returns whether the certificate changed. Later connections get the new
    /// one; open connections continue. Does nothing without HTTPS.
    ///
    /// # Errors
    /// The files cannot be used, do not belong together, or would replace a valid certificate by an expired one. The
    /// previous certificate stays in use. The failure is logged and counted.
    pub fn reload_certificate(&self) -> Result<bool, HttpError> {
        self.certificate_reloader()()
    }

    /// [`reload_certificate`](Self::reload_certificate) as a function that another thread can call.
    #[doc(hidden)]
    pub fn certificate_reloader(&self) -> impl FnOnce() -> Result<bool, HttpError> + Send + use<> {
        let certificate = self.certificate.clone();
        let counters = Arc::clone(&self.counters);
        move || Ok(certificate.map_or(Ok(false), |certificate| certificate.reload(&counters))?)
    }

    /// The requests of `/v1/agent/reload`. Only the first caller gets them. Without a caller, they get status 501.
    #[doc(hidden)]
    pub fn reload_requests(&self) -> mpsc::Receiver<ReloadRequest> {
        let (sender, requests) = mpsc::channel(1);
        let _ = self.rules.reloader.set(sender);
        requests
    }

    /// Changes the timeout of drains whose request does not set one.
    pub fn set_drain_timeout(&self, timeout: Duration) {
        self.rules.set_drain_timeout(timeout);
    }

    /// Replaces the displayed settings that have the same keys as these.
    pub fn set_settings(&self, changed: Vec<ConfigEntry>) {
        self.rules.set_settings(changed);
    }

    /// Accepts no more connections, answers requests that wait for a change, and gives all other requests [`CLOSE_MAX`]
    /// to finish.
    pub async fn close(mut self) {
        self.closing.send_replace(true);
        let _ = timeout(CLOSE_MAX, async { while self.closed.changed().await.is_ok() {} }).await;
    }
}

/// Returns a listener and the address that it has got.
fn listen_for_http(bind: SocketAddr) -> Result<(TcpListener, SocketAddr), HttpError> {
    let failed = |error| HttpError::Bind { api: "HTTP", addr: bind, error };
    let listener = listen(bind).map_err(failed)?;
    let addr = listener.local_addr().map_err(failed)?;
    Ok((listener, addr))
}
