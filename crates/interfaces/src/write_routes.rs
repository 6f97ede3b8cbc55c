//! Tells the HTTP routes that any service may write from those for operators, and runs both for their client.

use axum::extract::{MatchedPath, Request};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::Response;

use tidings::Registry;
use tidings::internal::operator::NotedChange;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::local_user::LocalUser;
use tidings_agent_runtime::services::requester::Requester;

/// The routes that write only through [`tidings_agent_runtime::services`], which checks and notes each change. The
/// routes that this file does not list refuse the writes of a token for single services.
const INSTANCE_ROUTES: [&str; 20] = [
    "/v2/connected-registrations",
    "/v2/registrations",
    "/v2/registrations/{instance}",
    "/v2/registrations/{instance}/weight",
    "/v2/registrations/{instance}/maintenance",
    "/v2/registrations/{instance}/drain",
    "/v2/checks/{check}",
    "/v2/maintenance",
    "/v1/catalog/register",
    "/v1/catalog/deregister",
    "/v1/agent/maintenance",
    "/v1/agent/service/register",
    "/v1/agent/service/deregister/{*id}",
    "/v1/agent/service/maintenance/{*id}",
    "/v1/agent/check/register",
    "/v1/agent/check/deregister/{*id}",
    "/v1/agent/check/pass/{*id}",
    "/v1/agent/check/warn/{*id}",
    "/v1/agent/check/fail/{*id}",
    "/v1/agent/check/update/{*id}",
];

/// The routes that check the topic or the key against the client's token. They are too frequent to be noted.
const MESSAGING_ROUTES: [&str; 6] = [
    "/v2/values/{*key}",
    "/v2/messages/{*topic}",
    "/v2/queries/{*topic}",
    "/v2/handlers/{*topic}",
    "/v2/answers/{query}",
    "/v1/event/fire/{*name}",
];

/// The routes of instances below `/eureka` and `/eureka/{parameters}`.
const EUREKA_ROUTES: [&str; 4] =
    ["/apps/{app}", "/apps/{app}/{id}", "/apps/{app}/{id}/status", "/apps/{app}/{id}/metadata"];

/// The routes of instances that change all those of the agent.
const AGENT_MAINTENANCE_ROUTES: [&str; 2] = ["/v2/maintenance", "/v1/agent/maintenance"];

/// The further routes that every user may write at an agent without tokens. They reach no further than a registration.
const OPEN_ROUTES: [&str; 5] =
    ["/v2/tags", "/v2/measure", "/v2/withheld/register", "/v2/withheld/discard", "/v1/agent/reload"];

/// At an agent without tokens, refuses a request with the scope `write` unless its user may make it.
pub(super) fn check_user(user: LocalUser, request: &Request) -> Result<(), ErrorResponse> {
    let Some(route) = request.extensions().get::<MatchedPath>().map(MatchedPath::as_str) else { return Ok(()) };
    let is_open = checks_limited_tokens(request) || OPEN_ROUTES.contains(&route) || route.starts_with("/v1/kv/");
    if is_open && !AGENT_MAINTENANCE_ROUTES.contains(&route) {
        Ok(())
    } else if route.starts_with("/v2/keys") && !request.method().is_safe() {
        user.require_named_operator("a change of the cluster keys")
    } else {
        user.require_operator("this request").map(drop)
    }
}

/// Whether the route checks by itself what a token for single services may do.
pub(super) fn checks_limited_tokens(request: &Request) -> bool {
    let route = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    match route.strip_prefix("/eureka") {
        Some(rest) => EUREKA_ROUTES.contains(&rest.trim_start_matches("/{parameters}").trim_end_matches('/')),
        None => INSTANCE_ROUTES.contains(&route) || MESSAGING_ROUTES.contains(&route),
    }
}

/// Runs the handler of a write. The request of an operator is noted, unless it is refused.
pub(super) async fn run_write(registry: &Registry, client: Requester, request: Request, next: Next) -> Response {
    if checks_limited_tokens(&request) {
        return client.run(next.run(request)).await;
    }
    // The query is left out, because it may hold the token.
    let what = format!("{} {} was requested", request.method(), request.uri().path());
    let mut note = PendingNote { registry, client: &client, what: Some(what) };
    let response = client.clone().run(next.run(request)).await;
    note.what.take_if(|_| response.status().is_client_error() || response.status() == StatusCode::NOT_IMPLEMENTED);
    response
}

/// Notes a request when it is dropped, so also if the client disconnects while its change goes on.
struct PendingNote<'a> {
    registry: &'a Registry,
    client: &'a Requester,
    what: Option<String>,
}

impl Drop for PendingNote<'_> {
    fn drop(&mut self) {
        if let Some(what) = self.what.take() {
            let change = NotedChange { service: None, instance: None, what };
            self.registry.seam().note_change(&change, None, self.client.token_name.as_deref());
        }
    }
}
