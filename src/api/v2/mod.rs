//! `/v2`, the native API. `src/api/v2/openapi.json` describes it.

mod events;
mod explain;
mod forget;
mod history;
mod json;
mod measure;
mod other_members;
mod past_events;
mod query;
mod read;
mod tags;
#[doc(hidden)]
pub mod types;
mod write;

use std::collections::BTreeMap;
use std::hash::Hasher as _;
use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::extract::{FromRef, MatchedPath, Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::Next;
use axum::response::Response;
use axum::routing::{get, post, put};
use serde_json::Value;
use tokio::sync::Mutex;
use xxhash_rust::xxh3::Xxh3;

pub use self::events::STREAMS_MAX;
use self::query::V2Query;
use self::read::SharedView;
use super::operations::join::{JOIN_WAIT, addresses, join_addresses};
use super::operations::{drain_all, member};
use super::state::HttpState;
use crate::catalog::index::{ChangeIndexes, LocalDataSource, ScopedSubject, WatchedSubject};
use crate::http::error_response::{ErrorResponse, with_type};
use crate::http::query::{QueryError, QueryString};
use tidings::net::driver::unix_ms;
use tidings_core::view::{Service, Status, ViewReader};

/// The OpenAPI description of `/v2`.
const OPENAPI: &str = include_str!("openapi.json");

/// The query parameters of each operation in the OpenAPI description, by path and method.
static PARAMETERS: LazyLock<BTreeMap<(String, String), Vec<String>>> = LazyLock::new(|| {
    let contract: Value = serde_json::from_str(OPENAPI).expect("the contract is JSON, as its tests show");
    let all = |value: &Value| value.as_object().cloned().unwrap_or_default();
    let of_query = |parameter: &&Value| parameter["in"] == "query";
    let name = |parameter: &Value| parameter["name"].as_str().unwrap_or_default().to_owned();
    let mut parameters = BTreeMap::new();
    for (path, operations) in all(&contract["paths"]) {
        for (method, operation) in all(&operations) {
            let known = operation["parameters"].as_array().into_iter().flatten().filter(of_query).map(name).collect();
            parameters.insert((path.clone(), method.to_uppercase()), known);
        }
    }
    parameters
});

/// Refuses query parameters that the OpenAPI description does not have, because a request with a misspelt filter would
/// get everything. `token` is always allowed.
async fn refuse_unknown_parameters(
    path: MatchedPath,
    query: Result<QueryString, QueryError>,
    request: Request,
    next: Next,
) -> Result<Response, ErrorResponse> {
    let method = if request.method() == Method::HEAD { Method::GET } else { request.method().clone() };
    let known = PARAMETERS.get(&(path.as_str().to_owned(), method.to_string()));
    if let Some(known) = known.filter(|_| path.as_str().starts_with("/v2/")) {
        let query = query?;
        if let Some(unknown) = query.names().find(|name| *name != "token" && !known.iter().any(|known| known == name)) {
            let known =
                if known.is_empty() { "it has none".to_owned() } else { format!("it has {}", known.join(", ")) };
            return Err(ErrorResponse::bad_request(format!(
                "{method} {} has no parameter {unknown:?}; {known}",
                path.as_str()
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
    /// The last response with the whole view. Locked while a new one is made, so that concurrent requests share it.
    shared_view: Arc<Mutex<Option<SharedView>>>,
    kept_events: history::KeptEvents,
}

impl FromRef<V2Api> for Arc<HttpState> {
    fn from_ref(api: &V2Api) -> Self {
        Arc::clone(&api.http)
    }
}

impl V2Api {
    pub(super) fn new(http: Arc<HttpState>) -> Self {
        http.registry.time_stalls_closely();
        let reader = http.reader.clone();
        let hash = Box::new(move |subject: ScopedSubject<'_>| digest(&reader, subject));
        let indexes = Arc::new(ChangeIndexes::new(http.reader.clone(), unix_ms(), hash, LocalDataSource::none()));
        // No response of `/v2` with an index has data that only this agent has.
        http.follow(&indexes, tokio::sync::watch::channel(0).1);
        Self { kept_events: history::KeptEvents::start(&http), http, indexes, shared_view: Arc::default() }
    }

    /// Waits as the query asks, and returns the change index for the response. Data that is read afterwards is at least
    /// as new.
    async fn wait_for_change(&self, subject: WatchedSubject<'_>, query: &V2Query) -> u64 {
        self.http.wait_for_change(&self.indexes, subject.within(&query.scope), query.blocking).await
    }
}

/// The routes of `/v2`, and the health endpoints.
pub(super) fn router(http: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    let api = V2Api::new(Arc::clone(http));
    Router::new()
        .route("/livez", get(livez))
        .route("/readyz", get(readyz))
        .route("/v2/openapi.json", get(openapi))
        .route("/v2/agent", get(read::agent))
        .route("/v2/config", get(read::config))
        .route("/v2/stats", get(read::stats))
        .route("/v2/members", get(read::members))
        .route("/v2/members/{member}", get(read::member))
        .route("/v2/members/{member}/explain", get(explain::member))
        .route("/v2/members/{member}/instances/{instance}/explain", get(explain::instance))
        .route("/v2/history", get(history::history))
        .route("/v2/members/{member}/forget", post(forget::one))
        .route("/v2/forget", post(forget::unreachable))
        .route("/v2/rtt", get(read::rtt))
        .route("/v2/measure", post(measure::measure))
        .route("/v2/services", get(read::services))
        .route("/v2/services/{service}", get(read::service))
        .route("/v2/instances", get(read::instances))
        .route("/v2/view", get(read::view))
        .route("/v2/agreement", get(read::agreement))
        .route("/v2/events", get(events::events))
        .route("/v2/registrations", get(read::local_instances).post(write::register_instance))
        .route(
            "/v2/registrations/{instance}",
            get(read::local_instance_by_id).put(write::register_instance_with_id).delete(write::withdraw),
        )
        .route("/v2/registrations/{instance}/weight", put(write::weight))
        .route("/v2/registrations/{instance}/maintenance", put(write::maintain).delete(write::end_maintenance))
        .route("/v2/registrations/{instance}/drain", post(write::drain_instance))
        .route("/v2/checks", get(read::checks))
        .route("/v2/checks/{check}", put(write::report_check))
        .route("/v2/maintenance", put(write::maintain_all).delete(write::end_maintenance_all))
        .route("/v2/tags", get(tags::show).put(tags::replace).post(tags::change))
        .route("/v2/drain", post(write::drain))
        .route("/v2/leave", post(write::leave))
        .route("/v2/join", post(write::join))
        .route("/v2/keys", get(write::keys).post(write::add_key))
        .route("/v2/keys/{key}", axum::routing::delete(write::remove_key))
        .route("/v2/keys/{key}/use", post(write::use_key))
        .route_layer(axum::middleware::from_fn(refuse_unknown_parameters))
        .with_state(api)
}

/// A hash of the response about a subject, for its change index. The time since a member was last heard from is left
/// out, because it changes all the time.
fn digest(reader: &ViewReader, ScopedSubject { subject, scope }: ScopedSubject<'_>) -> u64 {
    let reader = reader.scoped(scope.clone());
    let mut hasher = Xxh3::new();
    let mut take = |value: &dyn std::fmt::Debug| {
        hasher.write(format!("{value:?}").as_bytes());
        hasher.write_u8(0);
    };
    let mut take_service = |service: &Service| {
        take(&(service.name(), service.kept()));
        for offered in service.all() {
            let (member, is) = (&offered.member, (offered.is_present, offered.is_kept()));
            take(&(&offered.instance, member.peer.id, &member.name, member.state, is));
        }
    };
    match subject {
        WatchedSubject::Service(name) => {
            if let Some(service) = reader.service(name) {
                take_service(&service);
            }
        }
        WatchedSubject::Members => {
            for member in reader.members().iter() {
                take(&(member.peer, &member.name, &member.zone, member.state, &member.software, member.wire));
                take(&(&member.tags, member.back_within, member.has_ended));
            }
        }
        WatchedSubject::Services | WatchedSubject::Checks | WatchedSubject::All => {
            reader.services().iter().for_each(|service| take_service(service));
        }
    }
    hasher.finish()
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
    let is_draining = || http.registry.gate().is_closed().then(|| "the agent is draining".to_owned());
    match http.why_unready().or_else(is_draining) {
        Some(why) => text(StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")),
        None if http.reader.is_alone() || http.fallback.is_active() => {
            text(StatusCode::OK, "ready, but alone: no member that it should join has answered yet\n")
        }
        None => text(StatusCode::OK, "ready\n"),
    }
}

async fn openapi() -> Response {
    with_type(StatusCode::OK, "application/json", OPENAPI)
}
