//! The export that gateways of other regions read: a snapshot of the exported services and then their changes, as
//! lines of JSON. It is the only route that a peer's token opens.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use axum::routing::get;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use super::state::HttpState;
use tidings_agent_runtime::catalog::changes::{ChangeCursor, ChangedServices, Topic};
use tidings_agent_runtime::http::counters::GaugeGuard;
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};
use tidings_agent_runtime::http::token_end::until_token_ends;
use tidings_agent_runtime::sources::export::{own_instances, why_unfit_to_export};
use tidings_agent_runtime::sources::peer::{EXPORT_PATH, NEW_HEADER, REGION_HEADER};
use tidings_core::sources::{Export, ExportMessage, HEARTBEAT_EVERY, Import, is_new_and_alone};

/// The most peers that read the export at the same time. Each needs a copy of it.
const PEERS_MAX: u64 = 64;

pub(super) fn router(_: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    Router::new().route(EXPORT_PATH, get(export))
}

async fn export(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    if http.exported.is_empty() {
        return Err(ErrorResponse::not_found("this agent exports nothing; start it with --export"));
    }
    if !http.has_tls && !http.addr.ip().to_canonical().is_loopback() {
        let text = "the export needs HTTPS; start this agent with --http-cert and --http-key";
        return Err(ErrorResponse::new(StatusCode::FORBIDDEN, text));
    }
    let unavailable = |why: String| Err(ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, why));
    if let Some(why) = why_unfit_to_export(&http.registry, &http.fallback) {
        return unavailable(why.to_owned());
    }
    if http.stats().peers_open >= PEERS_MAX {
        return unavailable(format!("{PEERS_MAX} peers read the export already, which is the limit"));
    }
    let region = HeaderValue::from_str(&http.datacenter).unwrap_or(HeaderValue::from_static("?"));
    let is_new = is_new_and_alone(&http.reader, http.started_at.elapsed());
    let (lines, mut sent) = mpsc::channel(1);
    let panics = http.registry.seam().panics().clone();
    tokio::spawn(panics.contained("sends the export to a peer", until_token_ends(send(http, lines))));
    let body = futures_util::stream::poll_fn(move |context| sent.poll_recv(context));
    let mut response = with_type(StatusCode::OK, "application/x-ndjson", Body::from_stream(body));
    response.headers_mut().insert(REGION_HEADER, region);
    if is_new {
        response.headers_mut().insert(NEW_HEADER, HeaderValue::from_static("true"));
    }
    Ok(response)
}

/// Sends until the peer has gone, the server closes, or this agent can no longer speak for its region.
async fn send(http: Arc<HttpState>, lines: mpsc::Sender<serde_json::Result<Bytes>>) {
    let _open = GaugeGuard::new(&http.counters.peers_open);
    let (wakes, mut closing) = (http.changes.subscribe([Topic::Any].into()), http.closing.clone());
    let (mut export, mut cursor) = (Export::default(), ChangeCursor::default());
    let mut heartbeats = interval(HEARTBEAT_EVERY);
    heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut messages = export.snapshot(changed(&http, &mut cursor, &Export::default()));
    while why_unfit_to_export(&http.registry, &http.fallback).is_none() {
        for message in messages {
            let line = serde_json::to_string(&message).map(|text| Bytes::from(text + "\n"));
            if lines.send(line).await.is_err() {
                return;
            }
            heartbeats.reset();
        }
        messages = tokio::select! {
            _ = closing.wait_for(|is_closing| *is_closing) => return,
            _ = heartbeats.tick() => vec![ExportMessage::default()],
            woken = wakes.changed() => match woken {
                Ok(()) => export.changes(changed(&http, &mut cursor, &export)),
                Err(_) => return,
            },
        };
    }
}

/// The exported services that may have changed since the cursor, each with its instances.
fn changed(http: &HttpState, cursor: &mut ChangeCursor, export: &Export) -> Vec<(Arc<str>, Vec<Import>)> {
    let names = match http.changes.since(cursor) {
        ChangedServices::These(names) => names,
        ChangedServices::All => {
            let present = http.reader.services().into_iter().map(|service| Arc::clone(service.name()));
            present.chain(export.services().cloned()).collect()
        }
    };
    let instances = |name: &str| {
        let own = http.reader.peek(name).map(|service| own_instances(&service)).unwrap_or_default();
        with_distinct_ids(own).map(Import::seen_from_abroad).collect()
    };
    let exported = names.into_iter().filter(|name| http.exported.has(name));
    exported.map(|name| (Arc::clone(&name), instances(&name))).collect()
}

/// If two running members have the same name, their instances have equal ids, and a peer would keep only one instance.
/// So each further instance gets a number after the name of its node.
fn with_distinct_ids(instances: Vec<Import>) -> impl Iterator<Item = Import> {
    let mut counts = BTreeMap::new();
    instances.into_iter().map(move |mut import| {
        let count = counts.entry(import.id()).and_modify(|count| *count += 1).or_insert(1_usize);
        if *count > 1 && import.instance.status.is_serving() {
            import.node = format!("{}-{count}", import.node).into();
        }
        import
    })
}
