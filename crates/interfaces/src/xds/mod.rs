//! xDS: the aggregated discovery service (ADS) for gRPC clients and Envoy. `docs/interfaces/xds.md` describes the
//! resources.
//!
//! The module is public only for tests and fuzzing.

mod balancer;
mod built_endpoints;
pub mod messages;
mod resources;
pub mod session;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Extension, State};
use axum::response::Response;
use axum::routing::post;
use serde_json::json;
use tonic::Status;

use self::balancer::{BALANCER_KEY, LEAST_REQUEST, XdsBalancer};
use self::built_endpoints::BuiltEndpoints;
use self::messages::{DeltaDiscoveryRequest, DiscoveryRequest};
use self::session::{XDS_NAMES_MAX, XdsProblem, XdsRequest, XdsSession};
use super::state::HttpState;
use tidings_agent_runtime::catalog::changes::ChangeCursor;
use tidings_agent_runtime::connections::ClientOrigin;
use tidings_agent_runtime::http::config::HTTP_LOG;
use tidings_agent_runtime::http::grpc::{self, GrpcStream};

/// gRPC sends call credentials only over TLS, and quotes a node's id in its errors. So the token is in the metadata.
const TOKEN_KEY: &str = "tidings_token";

/// How long a stream may occupy the port before it shows its token.
const TOKEN_TIMEOUT: Duration = Duration::from_secs(30);

/// Where the client of a port finds its token.
#[derive(Clone, Copy)]
pub(super) struct TokenSource(pub(super) &'static str);

/// The bootstrap with which gRPC clients use the port of a program.
pub(super) fn bootstrap(addr: SocketAddr, token: &str) -> String {
    let server =
        json!({ "server_uri": addr, "channel_creds": [{ "type": "insecure" }], "server_features": ["xds_v3"] });
    let metadata = json!({ TOKEN_KEY: token, BALANCER_KEY: LEAST_REQUEST });
    json!({ "xds_servers": [server], "node": { "id": "tidings-run", "locality": {}, "metadata": metadata } })
        .to_string()
}

pub(super) fn router(source: TokenSource) -> Router<Arc<HttpState>> {
    let service = "/envoy.service.discovery.v3.AggregatedDiscoveryService";
    Router::new()
        .route(&format!("{service}/StreamAggregatedResources"), post(call::<DiscoveryRequest>))
        .route(&format!("{service}/DeltaAggregatedResources"), post(call::<DeltaDiscoveryRequest>))
        .route_layer(Extension(Arc::<BuiltEndpoints>::default()))
        .route_layer(Extension(source))
}

async fn call<R: XdsRequest>(
    State(http): State<Arc<HttpState>>,
    origin: Extension<ClientOrigin>,
    Extension(built): Extension<Arc<BuiltEndpoints>>,
    Extension(source): Extension<TokenSource>,
    body: Body,
) -> Response {
    let needs_token = http.config.tokens().is_some() && !origin.has_certificate;
    let refusal = match http.apis.xds_client_authority {
        Some(_) if !origin.has_certificate => "xDS needs a client certificate of the authority in --xds-client-ca",
        None if !origin.is_loopback => "xDS serves only clients on loopback; start the agent with --xds-client-ca",
        _ => {
            return grpc::stream(
                http.transport(),
                body,
                tidings_agent_runtime::http::request_json::BODY_BYTES_MAX,
                |stream| admit::<R>(http, built, needs_token.then_some(source), stream),
            );
        }
    };
    http.counters.forbidden.fetch_add(1, Ordering::Relaxed);
    Status::permission_denied(refusal).into_http()
}

/// Serves the client. With a `token_source`, it must show a token in its first request.
async fn admit<R: XdsRequest>(
    http: Arc<HttpState>,
    built: Arc<BuiltEndpoints>,
    token_source: Option<TokenSource>,
    mut stream: GrpcStream,
) -> Result<(), Status> {
    let Some(TokenSource(source)) = token_source else {
        let Some(first) = stream.receive::<R>().await? else { return Ok(()) };
        return Box::pin(serve(http, built, first, stream)).await;
    };
    let first = tokio::time::timeout(TOKEN_TIMEOUT, stream.receive::<R>()).await.unwrap_or(Ok(None))?;
    let token = first.as_ref().and_then(|request| request.node()?.metadata_text(TOKEN_KEY));
    let access = http.access_of(token);
    let token_end = http.config.token_end(token, &access);
    let Some(first) = first.filter(|_| access.scope.is_some()) else {
        http.counters.unauthorized.fetch_add(1, Ordering::Relaxed);
        return Err(Status::unauthenticated(format!("this port needs {source} as {TOKEN_KEY} in the node's metadata")));
    };
    tokio::select! {
        biased;
        () = token_end.wait() => Err(grpc::token_ended()),
        served = Box::pin(serve(http, built, first, stream)) => served,
    }
}

async fn serve<R: XdsRequest>(
    http: Arc<HttpState>,
    built: Arc<BuiltEndpoints>,
    first: R,
    mut stream: GrpcStream,
) -> Result<(), Status> {
    let balancer = first.node().map(XdsBalancer::asked_by).transpose().map_err(Status::invalid_argument)?;
    let mut session = XdsSession::sharing(built, balancer.unwrap_or_default());
    let mut has_warned = false;
    let mut wakes = http.changes.subscribe(session.topics());
    let mut cursor = ChangeCursor::default();
    let mut handled = session.handle(first);
    loop {
        match handled {
            Ok(()) => {}
            Err(XdsProblem::TooManyNames) => {
                return Err(grpc::limited(&http.counters, "names of a type", XDS_NAMES_MAX));
            }
            // The other resources of the stream still work, so it stays open.
            Err(problem) => {
                http.counters.xds_rejections.fetch_add(1, Ordering::Relaxed);
                if !std::mem::replace(&mut has_warned, true) {
                    tracing::warn!(target: HTTP_LOG, "an xDS client {problem}");
                }
            }
        }
        if session.take_has_new_names() {
            wakes.set_topics(session.topics());
        }
        if !http.knows_nothing() {
            for response in session.responses_after::<R>(&wakes.since(&mut cursor), &http.reader) {
                stream.send(&response).await?;
            }
        }
        handled = tokio::select! {
            request = stream.receive::<R>() => {
                let Some(request) = request? else { return Ok(()) };
                session.handle(request)
            }
            changed = wakes.changed() => Ok(changed.map_err(|_| Status::unavailable("the member has stopped"))?),
        };
    }
}
