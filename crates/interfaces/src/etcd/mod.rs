//! The part of etcd's API, version 3, with which programs register and find services. `docs/interfaces/etcd.md` lists
//! the calls.
//!
//! Each key is an instance. Its value travels in the metadata of the instance, so every agent can derive
//! all keys from its view. The module is public only for tests and fuzzing.

mod agents;
pub mod entry {
    //! Turns a key and its value into a service instance, and back.

    pub use tidings_agent_runtime::formats::etcd_entry::EtcdEntry;
}
mod key_access;
mod key_watch;
mod keyspace;
mod kv;
mod lease;
pub mod messages;
mod removed_keys;
mod revision;
mod watch;
mod watched_ranges;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use axum::routing::{get, post};
use serde_json::json;
use tokio::time::Instant;
use tonic::Status;

use self::agents::EtcdAgents;
use self::keyspace::{KeyRange, SharedKeyspace};
use self::messages::{
    AuthenticateRequest, AuthenticateResponse, MemberListResponse, RangeRequest, RangeResponse, StatusResponse,
};
use super::state::HttpState;
use crate::by_machine::ByMachine;
use tidings_agent_runtime::catalog::caller::{CallerMachine, caller};
use tidings_agent_runtime::connections::ClientOrigin;
use tidings_agent_runtime::http::auth::TokenScope;
use tidings_agent_runtime::http::error_response::json;
use tidings_agent_runtime::http::grpc::{self, reply, request};
use tidings_agent_runtime::http::token_end::TokenEnd;
use tidings_agent_runtime::services::requester::Requester;
use tidings_agent_runtime::services::session::Sessions;

/// The version of etcd whose API this agent follows. With `RejectOldCluster`, client 3.7 refuses an older one.
const ETCD_VERSION: &str = "3.6.0";

/// Maximum size of a request on a stream of watches or keep-alives.
const STREAM_REQUEST_BYTES_MAX: usize = 4_096;

pub(super) fn router(http: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    let (sessions, agents) = (lease::start_sessions(http), Arc::new(EtcdAgents::start(http)));
    let server = EtcdServer { http: Arc::clone(http), sessions, agents, apis: ByMachine::default() };
    // Watchers that come from another agent need the deletions from before their first call.
    server.api_for(http.usual_caller());
    Router::new()
        .route("/etcdserverpb.{*method}", post(call))
        .route("/v3lockpb.{*method}", post(call))
        .route("/v3electionpb.{*method}", post(call))
        .route("/health", get(health))
        .route("/version", get(version))
        .with_state(Arc::new(server))
}

/// What all calls share.
struct EtcdServer {
    http: Arc<HttpState>,
    sessions: Arc<Sessions>,
    agents: Arc<EtcdAgents>,
    apis: ByMachine<Arc<EtcdApi>>,
}

impl EtcdServer {
    fn api_for(&self, caller: CallerMachine) -> &Arc<EtcdApi> {
        self.apis.of(caller, |machine| {
            Arc::new(EtcdApi {
                http: Arc::clone(&self.http),
                keyspace: SharedKeyspace::start(&self.http, machine),
                sessions: Arc::clone(&self.sessions),
                agents: Arc::clone(&self.agents),
            })
        })
    }
}

/// What the calls share that read one keyspace.
struct EtcdApi {
    http: Arc<HttpState>,
    keyspace: Arc<SharedKeyspace>,
    sessions: Arc<Sessions>,
    agents: Arc<EtcdAgents>,
}

async fn call(State(server): State<Arc<EtcdServer>>, call: Request) -> Response {
    dispatch(Arc::clone(server.api_for(caller())), call).await.unwrap_or_else(Status::into_http)
}

async fn dispatch(api: Arc<EtcdApi>, call: Request) -> Result<Response, Status> {
    let needed = match method_of(call.uri()) {
        "Auth/Authenticate" => return Ok(reply(&api.authenticate(grpc::anonymous_request(call.into_body()).await?)?)),
        "KV/Put" | "KV/DeleteRange" | "Lease/LeaseGrant" | "Lease/LeaseRevoke" | "Lease/LeaseKeepAlive" => {
            TokenScope::Write
        }
        _ => TokenScope::Read,
    };
    let (client, token_end) = api.authorize(call.headers(), needed)?;
    token_end.scope(client.clone().run(answer(api, call, client))).await
}

fn method_of(uri: &Uri) -> &str {
    uri.path().trim_start_matches("/etcdserverpb.")
}

async fn answer(api: Arc<EtcdApi>, call: Request, client: Requester) -> Result<Response, Status> {
    let (head, body) = call.into_parts();
    let (http, method) = (&Arc::clone(&api.http), method_of(&head.uri));
    // Keep-alives do not wait for the join. A client whose keep-alives fail for a whole TTL gives its lease up.
    if method == "Watch/Watch" && http.knows_nothing() {
        return Err(not_joined());
    }
    let origin = head.extensions.get::<ClientOrigin>().copied().unwrap_or_default();
    Ok(match method {
        "KV/Range" => reply(&api.stamped_range(&request(&http.counters, body).await?)?),
        "KV/Put" => reply(&kv::put(&api, &request(&http.counters, body).await?).await?),
        "KV/DeleteRange" => {
            reply(&kv::delete_range(&api, &request(&http.counters, body).await?, Instant::now()).await?)
        }
        "KV/Txn" => reply(&kv::txn(&api, &request(&http.counters, body).await?, &head.headers).await?),
        "Watch/Watch" => {
            grpc::stream(http.transport(), body, STREAM_REQUEST_BYTES_MAX, |stream| watch::serve(api, stream))
        }
        "Lease/LeaseGrant" => reply(&lease::grant(&api, &request(&http.counters, body).await?)?),
        "Lease/LeaseRevoke" => reply(&lease::revoke(&api, request(&http.counters, body).await?).await?),
        "Lease/LeaseTimeToLive" => reply(&lease::time_to_live(&api, &request(&http.counters, body).await?)),
        "Lease/LeaseKeepAlive" => grpc::stream(http.transport(), body, STREAM_REQUEST_BYTES_MAX, |stream| {
            client.run(lease::keep_alive(api, stream, origin))
        }),
        "Lease/LeaseLeases" => request(&http.counters, body).await.map(|()| reply(&lease::list(&api)))?,
        "Maintenance/Status" => request(&http.counters, body).await.map(|()| reply(&api.status()))?,
        // `etcdctl endpoint health` asks for alarms. There are none.
        "Maintenance/Alarm" => request(&http.counters, body).await.map(|()| reply(&()))?,
        "Cluster/MemberList" => {
            let () = request(&http.counters, body).await?;
            reply(&api.members(&head.uri, origin).await)
        }
        _ if method.starts_with("/v3") => return Err(needs_consensus("locks and elections")),
        _ => return Err(Status::unimplemented(format!("tidings is only a service registry: it has no {method}"))),
    })
}

impl EtcdApi {
    fn authorize(&self, headers: &HeaderMap, needed: TokenScope) -> Result<(Requester, TokenEnd), Status> {
        let token = headers.get("token").or(headers.get("authorization")).and_then(|value| value.to_str().ok());
        let token = token.map(|token| token.strip_prefix("Bearer ").unwrap_or(token));
        let access = self.http.access_of(token);
        match access.scope_for_instances() {
            Some(scope) if scope >= needed => {
                Ok((access.requester.clone(), self.http.config.token_end(token, &access)))
            }
            None if token.is_some() => {
                self.http.counters.unauthorized.fetch_add(1, Ordering::Relaxed);
                // Clients recognise etcd's errors by their exact text.
                Err(Status::unauthenticated("etcdserver: invalid auth token"))
            }
            _ => {
                self.http.counters.forbidden.fetch_add(1, Ordering::Relaxed);
                let text = format!("this needs a token with the scope {needed}; give it as the password of any user");
                Err(Status::permission_denied(text))
            }
        }
    }

    /// Returns the password as the token for further calls. So it is also valid at other agents, and after a restart.
    fn authenticate(&self, request: AuthenticateRequest) -> Result<AuthenticateResponse, Status> {
        let token = match self.http.config.tokens() {
            None => "none".to_owned(),
            Some(tokens) if tokens.scope(Some(&request.password)).is_some() => request.password,
            Some(_) => {
                self.http.counters.unauthorized.fetch_add(1, Ordering::Relaxed);
                return Err(Status::invalid_argument("etcdserver: authentication failed, invalid user ID or password"));
            }
        };
        Ok(AuthenticateResponse { header: self.keyspace.read().header(), token })
    }

    /// Reads a range, with a revision from which the client can watch that range at any agent.
    fn stamped_range(&self, request: &RangeRequest) -> Result<RangeResponse, Status> {
        let mut response = kv::range(self, request)?;
        let range = KeyRange::new(&request.key, &request.range_end);
        let mut keyspace = self.keyspace.read_range(&range);
        if let Some(header) = &mut response.header
            && let Some(since) = keyspace.difference_since(header.revision, &range)
        {
            let keys = keyspace.hash(&range) ^ since;
            header.revision = keyspace.stamp(header.revision, keys);
        }
        Ok(response)
    }

    fn status(&self) -> StatusResponse {
        let header = self.keyspace.read().header();
        StatusResponse { header, version: ETCD_VERSION.to_owned(), leader: self.http.registry.id().0, raft_term: 1 }
    }

    async fn members(&self, called: &Uri, origin: ClientOrigin) -> MemberListResponse {
        let members = self.agents.usable_by(&self.http, called, origin).await;
        MemberListResponse { header: self.keyspace.read().header(), members }
    }
}

async fn health(State(server): State<Arc<EtcdServer>>) -> Response {
    let why = server.http.why_outdated();
    let status = if why.is_none() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    json(status, &json!({ "health": why.is_none().to_string(), "reason": why.unwrap_or_default() }))
}

async fn version() -> Response {
    json(StatusCode::OK, &json!({ "etcdserver": ETCD_VERSION, "etcdcluster": ETCD_VERSION }))
}

fn needs_consensus(what: &str) -> Status {
    Status::unimplemented(format!("{what} need consensus, and tidings is eventually consistent; keep etcd for them"))
}

fn not_joined() -> Status {
    Status::unavailable("the agent has not joined its cluster yet; try again")
}
