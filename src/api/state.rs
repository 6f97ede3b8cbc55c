//! The state that all HTTP handlers share: the member, the services registered here, settings and counters. Knows
//! nothing of the APIs.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::http::StatusCode;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::catalog::changes::Changes;
use crate::catalog::index::{ChangeIndexes, ScopedSubject, WaitFor, WatchedSubject};
use crate::catalog::index_updater::ChangeIndexUpdater;
use crate::connections::{CONNECTIONS_MAX, ClientConnections, ConnectionCounters, max_connections};
use crate::dns::DnsCountersHandle;
use crate::fallback::Fallback;
use crate::http::certificate::{CertificateReloads, ServerCertificate};
use crate::http::config::{HttpServerConfig, OptionalApis, ReloadableConfig};
use crate::http::error_response::ErrorResponse;
use crate::http::query::BlockingQuery;
use crate::services::LocalServices;
use tidings::net::name_counters::NameCounters;
use tidings::registry::Registry;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Status, ViewReader};

const KNOWS_NOTHING: &str =
    "the agent has reached no other member since its start, and cannot tell which services exist";

/// Counters of HTTP requests.
#[derive(Default, Debug)]
pub(crate) struct HttpCounters {
    pub(crate) requests: AtomicU64,
    pub(crate) client_errors: AtomicU64,
    pub(crate) server_errors: AtomicU64,
    pub(crate) unauthorized: AtomicU64,
    pub(crate) forbidden: AtomicU64,
    pub(crate) bodies_refused: AtomicU64,
    /// Request bodies refused because too many bytes of others were being read.
    pub(crate) bodies_limited: AtomicU64,
    /// Bytes of request bodies that are being read now.
    pub(crate) bodies_bytes: AtomicU64,
    pub(crate) unsupported: AtomicU64,
    /// Requests that are waiting for a change now.
    pub(crate) polls_open: AtomicU64,
    /// Event streams that are open now.
    pub(crate) streams_open: AtomicU64,
    /// Event streams refused because too many were open.
    pub(crate) streams_refused: AtomicU64,
    pub(crate) grpc_calls: AtomicU64,
    /// gRPC calls that ended with an error.
    pub(crate) grpc_errors: AtomicU64,
    pub(crate) grpc_streams_open: AtomicU64,
    /// gRPC streams, watches, leases and subscriptions that were refused at a limit.
    pub(crate) grpc_limited: AtomicU64,
    /// xDS responses that a client rejected, and requests for types of resources that do not exist here.
    pub(crate) xds_rejections: AtomicU64,
    /// Requests by route and status code.
    pub(crate) by_route: NameCounters<u16>,
}

/// The state that all HTTP handlers share.
pub(crate) struct HttpState {
    pub(crate) registry: Registry,
    pub(crate) services: LocalServices,
    /// Reads the instances of all scopes. For one request, [`within`](Self::within) narrows that to the requested
    /// scope.
    pub(crate) reader: ViewReader,
    pub(crate) fallback: Fallback,
    pub(crate) changes: Arc<Changes>,
    pub(crate) cluster: Arc<str>,
    pub(crate) datacenter: Arc<str>,
    pub(crate) config: Arc<ReloadableConfig>,
    /// The address on which the HTTP server listens.
    pub(crate) addr: SocketAddr,
    pub(crate) closing: watch::Receiver<bool>,
    pub(crate) connection_counters: Arc<ConnectionCounters>,
    pub(crate) connections: Arc<ClientConnections>,
    certificate: Option<Arc<ServerCertificate>>,
    pub(crate) counters: HttpCounters,
    pub(crate) dns: Option<DnsCountersHandle>,
    pub(crate) apis: OptionalApis,
    pub(crate) started_at: Instant,
}

impl fmt::Debug for HttpState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpState").field("addr", &self.addr).finish_non_exhaustive()
    }
}

impl HttpState {
    pub(crate) fn new(
        services: LocalServices,
        config: HttpServerConfig,
        addr: SocketAddr,
        certificate: Option<Arc<ServerCertificate>>,
        closing: watch::Receiver<bool>,
    ) -> Self {
        let registry = services.registry().clone();
        Self {
            reader: registry.reader().scoped(LookupScope::all()),
            changes: Changes::start(&registry, config.fallback.clone()),
            registry,
            services,
            fallback: config.fallback,
            cluster: config.cluster,
            datacenter: config.datacenter,
            config: ReloadableConfig::new(config.tokens, config.settings, config.drain_timeout),
            addr,
            closing,
            connection_counters: Arc::default(),
            connections: ClientConnections::new(CONNECTIONS_MAX.min(max_connections().0)),
            certificate,
            counters: HttpCounters::default(),
            dns: config.dns,
            apis: config.apis,
            started_at: Instant::now(),
        }
    }

    /// Why this agent's view may be incomplete or outdated; `None` if there is no reason.
    pub(crate) fn why_outdated(&self) -> Option<String> {
        self.why_unready().or_else(|| self.fallback.is_active().then(|| KNOWS_NOTHING.to_owned()))
    }

    /// Why this agent is not ready; `None` if it is. One that started alone is ready, because the others may only be
    /// started after that.
    pub(crate) fn why_unready(&self) -> Option<String> {
        if let Some(why) = self.why_frozen() {
            return Some(why);
        }
        match self.reader.status() {
            Status::Joining => Some("the agent has not joined yet: what it knows may lack a lot".to_owned()),
            Status::Stopped(reason) => Some(format!("the agent's member has stopped: {reason}")),
            Status::Ready if self.reader.is_isolated() => {
                Some("the agent is cut off from all other members: what it knows may be old".to_owned())
            }
            Status::Ready => None,
        }
    }

    /// Fails with status 500 if this agent's view may be incomplete or outdated. Clients of `/v1` and Eureka understand
    /// no warning, but keep their previous data after an error.
    pub(crate) fn require_current(&self) -> Result<(), ErrorResponse> {
        fail_with(self.why_outdated())
    }

    /// Fails with status 500 unless this agent is ready. That is enough for answers about the agent itself.
    pub(crate) fn require_ready(&self) -> Result<(), ErrorResponse> {
        fail_with(self.why_unready())
    }

    /// Whether the view lacks the other members. Clients would take an empty answer for the truth, and drop their
    /// addresses.
    pub(crate) fn knows_nothing(&self) -> bool {
        self.reader.status() == Status::Joining || self.fallback.is_active()
    }

    /// The error in place of an empty answer, while this agent [knows nothing](Self::knows_nothing).
    pub(crate) fn cannot_tell(&self) -> ErrorResponse {
        let why = self.why_outdated().unwrap_or_else(|| KNOWS_NOTHING.to_owned());
        ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, why)
    }

    /// Says so if the member's loop stands still.
    pub(crate) fn why_frozen(&self) -> Option<String> {
        let late = self.registry.pulse().standstill()?;
        Some(format!("the agent's member has stood still for {} s: what it knows is old", late.as_secs()))
    }

    /// A reader that sees only the instances in `scope`.
    pub(crate) fn within(&self, scope: &LookupScope) -> ViewReader {
        self.reader.scoped(scope.clone())
    }

    /// Starts a task that keeps these indexes current. `local` tells of changes of data that only this agent has.
    pub(crate) fn follow(&self, indexes: &Arc<ChangeIndexes>, local: watch::Receiver<u64>) {
        let updater = ChangeIndexUpdater::new(&self.changes, local, Arc::clone(indexes));
        tokio::spawn(self.registry.panics().clone().fatal("informs HTTP clients of changes", updater.run()));
    }

    /// Waits as a blocking query asks, and returns the change index for the response. Data that is read afterwards is
    /// at least as new.
    pub(crate) async fn wait_for_change(
        &self,
        indexes: &ChangeIndexes,
        subject: ScopedSubject<'_>,
        query: BlockingQuery,
    ) -> u64 {
        self.note_discovery(subject.subject);
        let _open = (query.index != 0).then(|| GaugeGuard::new(&self.counters.polls_open));
        let mut closing = self.closing.clone();
        let query = WaitFor { index: query.index, wait: query.wait };
        if !self.fallback.is_active() {
            return indexes.wait_for_change(subject, query, &mut closing).await;
        }
        // A stale answer has the index before that of the view. So its client gets the first current answer at once,
        // even if the view itself does not change.
        let of_view = WaitFor { index: if query.index == 0 { 0 } else { query.index.saturating_add(1) }, ..query };
        let index = tokio::select! {
            index = indexes.wait_for_change(subject, of_view, &mut closing) => index,
            () = self.fallback.ended() => indexes.current(subject),
        };
        index.saturating_sub(self.fallback.is_active().into())
    }

    /// Counts a request for the instances of a service.
    pub(crate) fn note_discovery(&self, subject: WatchedSubject<'_>) {
        if let WatchedSubject::Service(name) = subject {
            self.registry.service_counters().note_discovery(name, self.reader.service(name).is_some());
        }
    }

    /// The names of all metrics of the HTTP server, in the order in which [`each`](Self::each) reads them.
    pub(crate) const METRICS: [&'static str; 28] = [
        "http_requests",
        "http_client_errors",
        "http_server_errors",
        "http_unauthorized",
        "http_forbidden",
        "http_bodies_refused",
        "http_bodies_limited",
        "http_unsupported",
        "http_polls_open",
        "http_streams_open",
        "http_streams_refused",
        "http_grpc_calls",
        "http_grpc_errors",
        "http_grpc_streams_open",
        "http_grpc_limited",
        "http_xds_rejections",
        "http_responses_limited",
        "http_connections",
        "http_connections_open",
        "http_connections_refused",
        "http_connections_evicted",
        "http_connections_broken",
        "http_connections_slow",
        "http_accepts_failed",
        "http_handshakes_failed",
        "http_certificates_loaded",
        "http_certificates_refused",
        "log_lines_dropped",
    ];

    /// Every metric of the HTTP server, as its name and value.
    pub(crate) fn each(&self) -> impl Iterator<Item = (&'static str, u64)> + use<> {
        let (figures, traffic) = (&self.counters, &self.connection_counters);
        let of = |figure: &AtomicU64| figure.load(Ordering::Relaxed);
        let certificate = self.certificate.as_ref();
        let readings = |one: fn(&CertificateReloads) -> &AtomicU64| {
            certificate.map_or(0, |certificate| of(one(&certificate.reloads)))
        };
        let values = [
            of(&figures.requests),
            of(&figures.client_errors),
            of(&figures.server_errors),
            of(&figures.unauthorized),
            of(&figures.forbidden),
            of(&figures.bodies_refused),
            of(&figures.bodies_limited),
            of(&figures.unsupported),
            of(&figures.polls_open),
            of(&figures.streams_open),
            of(&figures.streams_refused),
            of(&figures.grpc_calls),
            of(&figures.grpc_errors),
            of(&figures.grpc_streams_open),
            of(&figures.grpc_limited),
            of(&figures.xds_rejections),
            of(&traffic.responses_limited),
            of(&traffic.connections),
            self.connections.open(),
            of(&traffic.refused_full),
            self.connections.evicted(),
            of(&traffic.broken),
            of(&traffic.slow),
            of(&traffic.accept_failed),
            of(&traffic.handshakes_failed),
            readings(|readings| &readings.taken),
            readings(|readings| &readings.refused),
            crate::log::lines_dropped(),
        ];
        Self::METRICS.into_iter().zip(values)
    }
}

fn fail_with(why: Option<String>) -> Result<(), ErrorResponse> {
    why.map_or(Ok(()), |why| Err(ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, why)))
}

/// Increments a counter, and decrements it when dropped.
pub(crate) struct GaugeGuard<'a>(&'a AtomicU64);

impl<'a> GaugeGuard<'a> {
    pub(crate) fn new(counter: &'a AtomicU64) -> Self {
        counter.fetch_add(1, Ordering::Relaxed);
        Self(counter)
    }
}

impl Drop for GaugeGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
