//! xDS: the aggregated discovery service (ADS) for gRPC clients and Envoy. `docs/interfaces/xds.md` describes the
//! resources.
//!
//! The module is public only for tests and fuzzing.

mod built_endpoints;
pub mod messages;
mod resources;
pub mod session;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Router;
use axum::body::Body;
use axum::extract::{Extension, State};
use axum::response::Response;
use axum::routing::post;
use tonic::Status;

use self::built_endpoints::BuiltEndpoints;
use self::messages::{DeltaDiscoveryRequest, DiscoveryRequest};
use self::session::{XDS_NAMES_MAX, XdsProblem, XdsRequest, XdsSession};
use super::state::HttpState;
use crate::catalog::changes::ChangeCursor;
use crate::connections::ClientOrigin;
use crate::http::config::HTTP_LOG;
use crate::http::grpc::{self, GrpcStream};

pub(super) fn router() -> Router<Arc<HttpState>> {
    let service = "/envoy.service.discovery.v3.AggregatedDiscoveryService";
    Router::new()
        .route(&format!("{service}/StreamAggregatedResources"), post(call::<DiscoveryRequest>))
        .route(&format!("{service}/DeltaAggregatedResources"), post(call::<DeltaDiscoveryRequest>))
        .route_layer(Extension(Arc::<BuiltEndpoints>::default()))
}

async fn call<R: XdsRequest>(
    State(http): State<Arc<HttpState>>,
    origin: Extension<ClientOrigin>,
    Extension(built): Extension<Arc<BuiltEndpoints>>,
    body: Body,
) -> Response {
    let refusal = match http.apis.xds_client_authority {
        Some(_) if !origin.has_certificate => "xDS needs a client certificate of the authority in --xds-client-ca",
        None if !origin.is_loopback => "xDS serves only clients on loopback; start the agent with --xds-client-ca",
        _ => {
            return grpc::stream(http.transport(), body, crate::http::BODY_BYTES_MAX, |stream| {
                serve::<R>(http, XdsSession::sharing(built), stream)
            });
        }
    };
    http.counters.forbidden.fetch_add(1, Ordering::Relaxed);
    Status::permission_denied(refusal).into_http()
}

async fn serve<R: XdsRequest>(
    http: Arc<HttpState>,
    mut session: XdsSession,
    mut stream: GrpcStream,
) -> Result<(), Status> {
    let mut has_warned = false;
    let mut wakes = http.changes.subscribe(session.topics());
    let mut cursor = ChangeCursor::default();
    loop {
        let handled = tokio::select! {
            request = stream.receive::<R>() => {
                let Some(request) = request? else { return Ok(()) };
                let handled = session.handle(request);
                if session.take_has_new_names() {
                    wakes.set_topics(session.topics());
                }
                handled
            }
            changed = wakes.changed() => Ok(changed.map_err(|_| Status::unavailable("the member has stopped"))?),
        };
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
        if !http.knows_nothing() {
            for response in session.responses_after::<R>(&wakes.since(&mut cursor), &http.reader) {
                stream.send(&response).await?;
            }
        }
    }
}
