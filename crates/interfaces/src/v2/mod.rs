//! `/v2`, the native API. `routes` lists its operations, and `types` has their bodies.

mod address_mismatches;
mod callers;
mod connected;
mod digest;
mod earlier_stats;
mod event_stream;
mod events;
mod explain;
mod forget;
mod history;
mod identity;
pub(super) mod json;
mod key_owner;
mod maintenance;
mod measure;
mod measure_workload;
pub(super) mod messaging;
mod openapi;
mod operation;
mod other_members;
mod outages;
mod parameters;
mod past_events;
pub(super) mod patch;
mod query;
mod read;
mod routes;
mod service_changes;
mod sources;
mod tags;
mod withheld;
#[doc(hidden)]
mod write;

use std::sync::Arc;

use axum::Router;
use axum::extract::{FromRef, MatchedPath, Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::Next;
use axum::response::Response;

pub use self::event_stream::STREAMS_MAX;
use self::query::V2Query;
use super::operations::join::{JOIN_WAIT, addresses, join_addresses};
use super::operations::{drain_all, member};
use super::state::HttpState;
use tidings_agent_runtime::catalog::index::{ChangeIndexes, LocalDataSource, WatchedSubject};
use tidings_agent_runtime::catalog::memo::InstanceMemo;
use tidings_agent_runtime::catalog::summaries::ServiceSummaries;
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};
use tidings_agent_runtime::http::query::{QueryError, QueryString};
pub(crate) use tidings_agent_runtime::v2 as types;
use tidings_core::view::Status;

/// Refuses query parameters that the operation does not have, because a request with a misspelt filter would
/// get everything. `token` is always allowed.
async fn refuse_unknown_parameters(
    path: MatchedPath,
    query: Result<QueryString, QueryError>,
    request: Request,
    next: Next,
) -> Result<Response, ErrorResponse> {
    let method = if request.method() == Method::HEAD { Method::GET } else { request.method().clone() };
    let operation = routes::all().find(|operation| operation.route() == path.as_str() && operation.method == method);
    if let Some(operation) = operation.filter(|operation| operation.path.starts_with("/v2/")) {
        let query = query?;
        let known: Vec<&str> = operation.query_names().collect();
        if let Some(unknown) = query.names().find(|name| *name != "token" && !known.contains(name)) {
            let known =
                if known.is_empty() { "it has none".to_owned() } else { format!("it has {}", known.join(", ")) };
            return Err(ErrorResponse::bad_request(format!(
                "{method} {} has no parameter {unknown:?}; {known}",
                operation.path
            )));
        }
    }
    Ok(next.run(request).await)
}

/// The state of the handlers of `/v2`.
#[derive(Clone)]
pub(super) struct V2Api {
    http: Arc<HttpState>,
    indexes: Arc<ChangeIndexes>,
    summaries: Arc<ServiceSummaries<types::ServiceSummaryJson>>,
    instance_texts: Arc<InstanceMemo<Arc<[u8]>>>,
    kept_events: history::KeptEvents,
    recent_surveys: Arc<callers::RecentSurveys>,
    earlier_stats: earlier_stats::EarlierStats,
    open_queries: Arc<messaging::OpenQueries>,
    followed_topics: Arc<messaging::FollowedTopics>,
}

impl FromRef<V2Api> for Arc<messaging::OpenQueries> {
    fn from_ref(api: &V2Api) -> Self {
        Arc::clone(&api.open_queries)
    }
}

impl FromRef<V2Api> for Arc<HttpState> {
    fn from_ref(api: &V2Api) -> Self {
        Arc::clone(&api.http)
    }
}

impl V2Api {
    pub(super) fn new(http: Arc<HttpState>) -> Self {
        http.registry.seam().time_stalls_closely();
        Self {
            kept_events: history::KeptEvents::start(&http),
            earlier_stats: earlier_stats::EarlierStats::start(&http),
            ..Self::without_history(http)
        }
    }

    fn without_history(http: Arc<HttpState>) -> Self {
        let hash = digest::digest(http.reader.clone(), &http.changes);
        let indexes = ChangeIndexes::new(http.reader.clone(), http.first_index(), hash, LocalDataSource::none());
        let indexes = Arc::new(indexes.following(&http.changes));
        // No response of `/v2` with an index has data that only this agent has.
        http.follow(&indexes, None);
        let summaries = Arc::new(ServiceSummaries::new(&http.reader, Some(&http.changes)));
        Self {
            kept_events: history::KeptEvents::default(),
            earlier_stats: earlier_stats::EarlierStats::default(),
            open_queries: messaging::OpenQueries::new(http.registry.clone(), http.transport()),
            http,
            indexes,
            summaries,
            instance_texts: Arc::default(),
            recent_surveys: Arc::default(),
            followed_topics: Arc::default(),
        }
    }

    /// Waits as the query asks, and returns the change index for the response. Data that is read afterwards is at least
    /// as new.
    async fn wait_for_change(&self, subject: WatchedSubject<'_>, query: &V2Query) -> u64 {
        self.http.wait_for_change(&self.indexes, subject.within(&query.scope), query.blocking).await
    }
}

/// The routes of `/v2`, and the health endpoints.
pub(super) fn router(http: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    router_of(V2Api::new(Arc::clone(http)), |_| true)
}

/// The routes that look services up.
pub(super) fn lookup_router(http: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    let is_lookup = |path: &str| path.starts_with("/v2/services") || path == "/v2/instances";
    router_of(V2Api::without_history(Arc::clone(http)), is_lookup)
}

fn router_of(api: V2Api, is_served: fn(&str) -> bool) -> Router<Arc<HttpState>> {
    let operations = routes::all().filter(|operation| is_served(operation.path));
    let served = operations.filter_map(|operation| Some((operation.route(), operation.handler.clone()?)));
    served
        .fold(Router::new(), |router, (path, handler)| router.route(&path, handler))
        .route_layer(axum::middleware::from_fn(refuse_unknown_parameters))
        .with_state(api)
}

fn text(status: StatusCode, text: impl Into<String>) -> Response {
    with_type(status, "text/plain; charset=utf-8", text.into())
}

async fn livez(State(http): State<Arc<HttpState>>) -> Response {
    match http.reader.status() {
        Status::Stopped(reason) => text(StatusCode::SERVICE_UNAVAILABLE, format!("stopped: {reason}\n")),
        Status::Joining | Status::Ready => match http.why_frozen() {
            Some(why) => text(StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")),
            None => text(StatusCode::OK, "alive\n"),
        },
    }
}

async fn readyz(State(http): State<Arc<HttpState>>) -> Response {
    let is_draining = || http.registry.seam().is_draining().then(|| "the agent is draining".to_owned());
    let is_checking = *http.services.first_results_awaited().borrow();
    let is_checking = || is_checking.then(|| "the checks of the agent have not all run yet".to_owned());
    match http.why_unready().or_else(is_draining).or_else(is_checking) {
        Some(why) => text(StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")),
        None if http.reader.is_alone() || http.fallback.is_active() => {
            text(StatusCode::OK, "ready, but alone: no member that it should join has answered yet\n")
        }
        None => text(StatusCode::OK, "ready\n"),
    }
}
