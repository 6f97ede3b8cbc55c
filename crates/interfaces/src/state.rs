//! The state that all HTTP handlers share: the member, the services registered here, settings and counters. Knows
//! nothing of the APIs.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::http::StatusCode;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

use crate::large_answers::LargeAnswers;
use tidings::internal::CertificateEnd;
use tidings::internal::operator::TokenRule;
use tidings::registry::Registry;
use tidings_agent_runtime::catalog::caller::{CallerMachine, caller};
use tidings_agent_runtime::catalog::changes::{ChangedServices, Changes};
use tidings_agent_runtime::catalog::index::{ChangeIndexes, ScopedSubject, WaitFor, WatchedSubject};
use tidings_agent_runtime::catalog::index_updater::ChangeIndexUpdater;
use tidings_agent_runtime::catalog::outages::ServiceOutages;
use tidings_agent_runtime::connections::{CONNECTIONS_MAX, ClientConnections, max_connections, until_early_answer};
use tidings_agent_runtime::dns::DnsCountersHandle;
use tidings_agent_runtime::fallback::Fallback;
use tidings_agent_runtime::http::auth::{TokenAccess, TokenScope};
use tidings_agent_runtime::http::config::{HttpServerConfig, OptionalApis, ReloadableConfig};
use tidings_agent_runtime::http::counters::{GaugeGuard, HttpCounters, HttpStats};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::listener::Transport;
use tidings_agent_runtime::http::query::BlockingQuery;
use tidings_agent_runtime::services::LocalServices;
#[cfg(any(feature = "zookeeper", feature = "nacos"))]
use tidings_agent_runtime::services::dubbo_mapping::DubboMapping;
use tidings_agent_runtime::services::owner::Asker;
use tidings_agent_runtime::sources::{ExportedServices, SourceCounters};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Status, ViewReader};

const KNOWS_NOTHING: &str =
    "the agent has reached no other member since its start, and cannot tell which services exist";

/// The state that all HTTP handlers share.
pub(crate) struct HttpState {
    pub(crate) registry: Registry,
    pub(crate) services: LocalServices,
    /// Reads the instances of all scopes. For one request, [`within`](Self::within) narrows that to the requested
    /// scope.
    pub(crate) reader: ViewReader,
    pub(crate) fallback: Fallback,
    pub(crate) changes: Arc<Changes>,
    pub(crate) outages: Arc<ServiceOutages>,
    pub(crate) cluster: Arc<str>,
    pub(crate) datacenter: Arc<str>,
    pub(crate) config: Arc<ReloadableConfig>,
    /// The address on which the HTTP server listens.
    pub(crate) addr: SocketAddr,
    pub(crate) has_tls: bool,
    pub(crate) exported: ExportedServices,
    pub(crate) sources: SourceCounters,
    pub(crate) closing: watch::Receiver<bool>,
    pub(crate) connections: Arc<ClientConnections>,
    pub(crate) counters: Arc<HttpCounters>,
    pub(crate) large_answers: LargeAnswers,
    pub(crate) dns: Option<DnsCountersHandle>,
    pub(crate) apis: OptionalApis,
    pub(crate) started_at: Instant,
    #[cfg(any(feature = "zookeeper", feature = "nacos"))]
    dubbo_mapping: std::sync::OnceLock<Arc<DubboMapping>>,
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
        closing: watch::Receiver<bool>,
    ) -> Self {
        let registry = services.registry().clone();
        Self {
            reader: registry.reader().scoped(LookupScope::all()),
            changes: Changes::start(&registry, &config.fallback),
            registry,
            services,
            fallback: config.fallback,
            outages: ServiceOutages::new(&config.expected_services),
            cluster: config.cluster,
            datacenter: config.datacenter,
            config: ReloadableConfig::new(config.tokens, config.settings, config.drain_timeout),
            addr,
            has_tls: config.https.is_some(),
            exported: config.exported,
            sources: config.sources,
            closing,
            connections: ClientConnections::new(CONNECTIONS_MAX.min(max_connections().0)),
            counters: Arc::default(),
            large_answers: LargeAnswers::default(),
            dns: config.dns,
            apis: config.apis,
            started_at: Instant::now(),
            #[cfg(any(feature = "zookeeper", feature = "nacos"))]
            dubbo_mapping: std::sync::OnceLock::new(),
        }
    }

    /// Dubbo's mapping. The first call starts it, and must be made within a tokio runtime.
    #[cfg(any(feature = "zookeeper", feature = "nacos"))]
    pub(crate) fn dubbo_mapping(&self) -> Arc<DubboMapping> {
        Arc::clone(self.dubbo_mapping.get_or_init(|| DubboMapping::start(self.services.clone(), &self.changes)))
    }

    /// Counts a definition of a service that Dubbo has reported. Dubbo would log a refusal every 3 s, for minutes.
    #[cfg(any(feature = "zookeeper", feature = "nacos"))]
    pub(crate) fn note_dropped_definition(&self) {
        if self.counters.dubbo_definitions_dropped.fetch_add(1, std::sync::atomic::Ordering::Relaxed) == 0 {
            let text = "Dubbo's definitions of services are accepted and not stored; only its console reads them";
            tracing::info!(target: tidings_agent_runtime::http::config::HTTP_LOG, "{text}");
        }
    }

    /// Where the address of the HTTP server lets most clients be expected.
    #[cfg(any(feature = "etcd", feature = "zookeeper"))]
    pub(crate) fn usual_caller(&self) -> CallerMachine {
        CallerMachine::of(self.addr.ip(), None)
    }

    /// Whether any service may look different to the client of this task than to the agent.
    pub(crate) fn differs_for_caller(&self) -> bool {
        caller() != CallerMachine::Own && self.reader.services().iter().any(|service| service.has_loopback())
    }

    /// What a client with this token may do; `None` if nothing.
    pub(crate) fn access_of(&self, token: Option<&str>) -> TokenAccess {
        let open = TokenAccess { scope: Some(TokenScope::Write), ..TokenAccess::default() };
        self.config.tokens().map_or(open, |tokens| tokens.access(token))
    }

    /// The client of a request that changes something. If this agent requires a token for that, it has checked one.
    pub(crate) fn asker(&self) -> Asker {
        Asker { has_token: self.config.token_rule() >= TokenRule::ForChanges }
    }

    /// Lets the tokens also guard the requests of other members, and adds the counters of the servers to the answers.
    pub(crate) fn show_to_other_members(self: &Arc<Self>) {
        let desk = self.registry.seam().operator_desk();
        if let Some(tokens) = self.config.tokens() {
            desk.require_tokens(tokens.rule());
        }
        let weak = Arc::downgrade(self);
        desk.add_stats(move || {
            let Some(http) = weak.upgrade() else { return Vec::new() };
            http.stats().each().chain(http.dns.iter().flat_map(|dns| dns.read().each())).collect()
        });
    }

    /// Why this agent's view may be incomplete or outdated; `None` if there is no reason.
    pub(crate) fn why_outdated(&self) -> Option<String> {
        self.why_unready().or_else(|| self.fallback.reason().map(|why| format!("{KNOWS_NOTHING}: {why}")))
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
        let late = self.registry.seam().pulse().standstill()?;
        Some(format!("the agent's member has been stalled for {} s: its view is stale", late.as_secs()))
    }

    /// A reader that sees only the instances in `scope`.
    pub(crate) fn within(&self, scope: &LookupScope) -> ViewReader {
        self.reader.scoped(scope.clone())
    }

    /// Where the change indexes of this start begin: the time in milliseconds, plus a number that follows from the name
    /// of the member. Without that, agents that start together give the same index to different answers, and a client
    /// that moves misses the difference. The sum has 13 digits, which Lua still prints in full.
    pub(crate) fn first_index(&self) -> u64 {
        let members = self.registry.members();
        let me = members.iter().find(|member| member.peer.id == self.registry.id());
        tidings::internal::unix_ms() + me.map_or(0, |me| xxhash_rust::xxh3::xxh3_64(me.name.as_bytes()) >> 24)
    }

    /// Starts a task that keeps these indexes current. `local` tells of changes of data that only this agent has.
    pub(crate) fn follow(&self, indexes: &Arc<ChangeIndexes>, local: Option<broadcast::Receiver<ChangedServices>>) {
        let updater = ChangeIndexUpdater::new(&self.changes, local, Arc::clone(indexes));
        tokio::spawn(self.registry.seam().panics().clone().fatal("informs HTTP clients of changes", updater.run()));
    }

    /// Waits as a blocking query asks, and returns the change index for the response. Data that is read afterwards is
    /// at least as new.
    pub(crate) async fn wait_for_change(
        &self,
        indexes: &ChangeIndexes,
        subject: ScopedSubject<'_>,
        query: BlockingQuery,
    ) -> u64 {
        if let WatchedSubject::Service(name) = subject.subject {
            self.note_discovery(name, subject.scope);
        }
        let _open = (query.index != 0).then(|| GaugeGuard::new(&self.counters.polls_open));
        let _watcher = match subject.subject {
            WatchedSubject::Service(name) if query.index != 0 => {
                self.registry.seam().service_counters().readers.watch(name)
            }
            _ => None,
        };
        let _urgency = (query.index != 0).then(|| self.changes.urgency());
        let query = WaitFor { index: query.index, wait: query.wait };
        let mut fallback = self.fallback.changes();
        if !fallback.is_active() {
            return self.wait_while_room(indexes, subject, query).await;
        }
        // A stale answer has the index before that of the view. So its client gets the first current answer at once,
        // even if the view itself does not change.
        let of_view = WaitFor { index: if query.index == 0 { 0 } else { query.index.saturating_add(1) }, ..query };
        let index = tokio::select! {
            index = self.wait_while_room(indexes, subject, of_view) => index,
            () = fallback.next() => indexes.current(subject),
        };
        index.saturating_sub(self.fallback.is_active().into())
    }

    /// Waits for `change` as long as a blocking query may, unless the server closes or needs the connection.
    pub(crate) async fn wait_as_long_poll(&self, query: BlockingQuery, change: impl Future<Output = ()>) {
        if query.index == 0 {
            return;
        }
        let (_open, mut closing) = (GaugeGuard::new(&self.counters.polls_open), self.closing.clone());
        tokio::select! {
            biased;
            () = change => {}
            _ = tokio::time::timeout(query.wait, closing.wait_for(|is_closing| *is_closing)) => {}
            () = until_early_answer() => {}
        }
    }

    /// Waits for a change, unless the server closes or needs the connection for another client.
    async fn wait_while_room(&self, indexes: &ChangeIndexes, subject: ScopedSubject<'_>, query: WaitFor) -> u64 {
        let mut closing = self.closing.clone();
        tokio::select! {
            biased;
            index = indexes.wait_for_change(subject, query, &mut closing) => index,
            () = until_early_answer() => indexes.current(subject),
        }
    }

    /// Counts a request for the instances of a service.
    pub(crate) fn note_discovery(&self, name: &str, scope: &LookupScope) {
        let is_known = self.reader.service(name).is_some();
        self.registry.seam().service_counters().note_discovery(name, scope.namespace_and_group(), is_known);
    }

    /// The counters of the HTTP server, with the numbers that other parts keep.
    pub(crate) fn stats(&self) -> HttpStats {
        let mut stats = self.counters.read();
        stats.connections_open = self.connections.open();
        stats.connections_evicted = self.connections.evicted();
        stats.polls_ended_early = self.connections.answered_early();
        stats.member_certificate_end = self.registry.seam().certificate_end().map_or(0, CertificateEnd::unix_seconds);
        stats.log_lines_dropped = tidings_agent_runtime::log::lines_dropped();
        stats
    }

    pub(crate) fn transport(&self) -> Transport {
        Transport {
            counters: Arc::clone(&self.counters),
            closing: self.closing.clone(),
            panics: self.registry.seam().panics().clone(),
        }
    }
}

fn fail_with(why: Option<String>) -> Result<(), ErrorResponse> {
    why.map_or(Ok(()), |why| Err(ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, why)))
}
