//! `/v1`: the part of Consul's API that clients need, written from its documentation. `docs/interfaces/consul.md` lists
//! the clients that work.

mod agent;
mod catalog;
mod check_definition;
mod conversion;
mod digest;
mod events;
mod filter;
mod health;
mod kv;
mod prepared_query;
mod query;
mod register;
mod shape;
mod summaries;
mod texts;
mod unshared;
mod warnings;

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::Router;
use axum::extract::{FromRef, Request};
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::{get, put};
use bytes::Bytes;

use super::state::HttpState;
pub use check_definition::{consul_check, consul_check_ignored};
use conversion::ConsulShapes;
use digest::digest;
use query::ConsulQuery;
pub use register::consul_service;
use summaries::ConsulSummaries;
use tidings_agent_runtime::catalog::caller::all_for_caller;
use tidings_agent_runtime::catalog::index::{ChangeIndexes, LocalDataSource, ScopedSubject, WatchedSubject};
use tidings_agent_runtime::catalog::memo::InstanceMemo;
use tidings_agent_runtime::catalog::spellings::Spellings;
use tidings_agent_runtime::http::error_response::{ErrorResponse, check_service, with_type};
use tidings_core::view::Service;
use unshared::UnsharedExternals;
use warnings::RegistrationWarnings;
pub use warnings::has_unknown_field;

const JSON: &str = "application/json";

/// The namespace that Consul reports for instances without one.
const NAMESPACE_DEFAULT: &str = "default";

/// The state of the handlers of `/v1`.
#[derive(Clone)]
pub(super) struct ConsulApi {
    http: Arc<HttpState>,
    shapes: Arc<ConsulShapes>,
    indexes: Arc<ChangeIndexes>,
    warnings: Arc<RegistrationWarnings>,
    unshared: Arc<UnsharedExternals>,
    turns: Arc<AtomicUsize>,
    events: events::RecentEvents,
}

impl FromRef<ConsulApi> for Arc<HttpState> {
    fn from_ref(api: &ConsulApi) -> Self {
        Arc::clone(&api.http)
    }
}

impl ConsulApi {
    pub(super) fn new(http: Arc<HttpState>) -> Self {
        let (reader, services) = (http.reader.clone(), http.services.clone());
        let spellings = Arc::new(Spellings::new(&reader, Arc::clone(&http.changes)));
        let summaries = ConsulSummaries::new(&reader, &http.changes);
        let shapes = ConsulShapes {
            reader,
            spellings,
            summaries,
            texts: texts::ConsulTexts::default(),
            entry_hashes: InstanceMemo::default(),
            services: services.clone(),
            datacenter: Arc::clone(&http.datacenter),
        };
        let shapes = Arc::new(shapes);
        let (hashed, local, changes) = (Arc::clone(&shapes), Arc::clone(&shapes), services.changes());
        let local = LocalDataSource {
            version: Box::new(move || *changes.borrow()),
            output_version: Box::new(move || services.output_revision()),
            has_local_data: Box::new(move |subject| local.is_local(subject)),
        };
        let hash = Box::new(move |subject: ScopedSubject<'_>| digest(&hashed, subject));
        let indexes = ChangeIndexes::new(http.reader.clone(), http.first_index(), hash, local).following(&http.changes);
        let indexes = Arc::new(indexes.ignoring_case(Arc::clone(&shapes.spellings)));
        http.follow(&indexes, Some(http.services.changed_services()));
        Self {
            events: events::collect(&http),
            http,
            shapes,
            indexes,
            warnings: Arc::default(),
            unshared: Arc::default(),
            turns: Arc::default(),
        }
    }

    /// A number that grows with each call.
    fn next_turn(&self) -> usize {
        self.turns.fetch_add(1, Ordering::Relaxed)
    }

    /// The services that have this name in any case. They come from the fallback while it is active.
    fn services_named(&self, name: &str, query: &ConsulQuery) -> Vec<Arc<Service>> {
        let kept = self.http.fallback.services_named(&self.http.within(&query.scope), &name.to_ascii_lowercase());
        all_for_caller(kept.unwrap_or_else(|| self.shapes.spellings.services(name, &query.scope)))
    }

    /// Waits as the query asks, and returns the change index for the response. Data that is read afterwards is at least
    /// as new. Fails if this agent's view may be incomplete or outdated after the wait.
    async fn wait_for_change(&self, subject: WatchedSubject<'_>, query: &ConsulQuery) -> Result<u64, ErrorResponse> {
        if let WatchedSubject::Service(name) = subject {
            check_service(name)?;
        }
        let index = self.http.wait_for_change(&self.indexes, subject.within(&query.scope), query.blocking).await;
        self.http.require_current()?;
        Ok(index)
    }

    /// Like [`wait_for_change`](Self::wait_for_change), for a lookup that the fallback can answer. Also returns whether
    /// the answer is stale.
    async fn wait_for_service(&self, name: &str, query: &ConsulQuery) -> Result<(u64, bool), ErrorResponse> {
        check_service(name)?;
        let subject = WatchedSubject::Service(name).within(&query.scope);
        let index = self.http.wait_for_change(&self.indexes, subject, query.blocking).await;
        let is_stale = self.http.fallback.is_active();
        if !is_stale {
            self.http.require_current()?;
        }
        Ok((index, is_stale))
    }
}

/// All supported routes under `/v1`. Names and ids may contain slashes, and clients do not escape them.
pub(super) fn router(http: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    let api = ConsulApi::new(Arc::clone(http));
    Router::new()
        .route("/v1/catalog/services", get(catalog::services))
        .route("/v1/catalog/service/{*service}", get(catalog::service))
        .route("/v1/catalog/nodes", get(catalog::nodes))
        .route("/v1/catalog/node/{*node}", get(catalog::node))
        .route("/v1/catalog/node-services/{*node}", get(catalog::node_services))
        .route("/v1/catalog/datacenters", get(catalog::datacenters))
        .route("/v1/catalog/register", put(catalog::register))
        .route("/v1/catalog/deregister", put(catalog::deregister))
        .route("/v1/health/service/{*service}", get(health::service))
        .route("/v1/health/checks/{*service}", get(health::checks))
        .route("/v1/health/node/{*node}", get(health::node))
        .route("/v1/health/state/{state}", get(health::state))
        .route("/v1/query/{service}/execute", get(prepared_query::execute))
        .route("/v1/status/leader", get(agent::leader))
        .route("/v1/status/peers", get(agent::peers))
        .route("/v1/agent/self", get(agent::agent_self))
        .route("/v1/agent/host", get(agent::host))
        .route("/v1/agent/version", get(agent::version))
        .route("/v1/agent/members", get(agent::members))
        .route("/v1/agent/metrics", get(agent::metrics))
        .route("/v1/agent/services", get(agent::services))
        .route("/v1/agent/service/{*id}", get(agent::service))
        .route("/v1/agent/checks", get(agent::checks))
        .route("/v1/agent/health/service/name/{*name}", get(agent::health_by_name))
        .route("/v1/agent/health/service/id/{*id}", get(agent::health_by_id))
        .route("/v1/agent/service/register", put(agent::register))
        .route("/v1/agent/service/deregister/{*id}", put(agent::deregister))
        .route("/v1/agent/service/maintenance/{*id}", put(agent::service_maintenance))
        .route("/v1/agent/maintenance", put(agent::maintenance))
        .route("/v1/agent/check/register", put(agent::register_check))
        .route("/v1/agent/check/deregister/{*id}", put(agent::deregister_check))
        .route("/v1/agent/check/pass/{*id}", put(agent::pass))
        .route("/v1/agent/check/warn/{*id}", put(agent::warn))
        .route("/v1/agent/check/fail/{*id}", put(agent::fail))
        .route("/v1/agent/check/update/{*id}", put(agent::update))
        .route("/v1/agent/join/{address}", put(agent::join))
        .route("/v1/agent/reload", put(agent::reload))
        .route("/v1/agent/leave", put(agent::leave))
        .route("/v1/agent/force-leave/{*node}", put(agent::force_leave))
        .route("/v1/event/fire/{*name}", put(events::fire))
        .route("/v1/event/list", get(events::list))
        .route("/v1/kv/", get(kv::read).fallback(fallback))
        .route("/v1/kv/{*key}", get(kv::read).fallback(fallback))
        .with_state(api)
}

/// The parts of Consul's API that are not supported, by the start of their path, each with the reason.
const UNSUPPORTED: [(&str, &str); 21] = [
    ("/v1/session/", "sessions are locks, and locks need consensus, which tidings does without"),
    ("/v1/kv", "tidings has no store that all can write; each member has values of its own, see /v2/values"),
    ("/v1/txn", "transactions need consensus, which tidings does without"),
    ("/v1/query", "no prepared queries are stored; /v1/query/SERVICE/execute follows the agent's --failover"),
    ("/v1/connect/", "there is no service mesh here: tidings tells where services are and carries no traffic"),
    ("/v1/discovery-chain/", "there is no service mesh here"),
    ("/v1/config", "there are no central configuration entries; each agent has its own, see /v2/config"),
    ("/v1/acl/", "there are no ACLs; an agent has tokens with the scopes read and write, in a file"),
    ("/v1/operator/", "there are no servers to operate: every agent is a member like the others"),
    ("/v1/coordinate/", "there are no network coordinates; measured round-trip times are at /v2/rtt"),
    ("/v1/snapshot", "there is nothing to save: every member holds the whole view"),
    ("/v1/peering", "peers are settings of an agent: see --peer and /v2/sources"),
    ("/v1/namespace", "namespaces are a field of an instance, and not managed"),
    ("/v1/partition", "there are no admin partitions"),
    ("/v1/catalog/connect/", "there is no service mesh here"),
    ("/v1/catalog/gateway-services/", "there is no service mesh here"),
    ("/v1/health/connect/", "there is no service mesh here"),
    ("/v1/health/ingress/", "there is no service mesh here"),
    ("/v1/agent/connect/", "there is no service mesh here: tidings makes no certificates for services"),
    ("/v1/agent/token/", "tokens are in the file that the agent was started with"),
    ("/v1/agent/", "this call to the agent is not offered"),
];

/// Answers requests without a route: status 501 with the reason for unsupported parts of Consul's API, otherwise 404.
pub(super) async fn fallback(request: Request) -> ErrorResponse {
    let path = request.uri().path();
    let reason = UNSUPPORTED.iter().find(|(first, _)| path.starts_with(first)).map(|(_, reason)| *reason);
    match reason {
        Some(reason) => ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, format!("not implemented: {reason}")),
        None => ErrorResponse::not_found(format!("there is nothing at {path}")),
    }
}

/// An empty response with status 200, which clients take for success.
fn empty_ok() -> Response {
    with_type(StatusCode::OK, JSON, Bytes::new())
}

fn owned(text: &str) -> Cow<'static, str> {
    Cow::Owned(text.to_owned())
}
