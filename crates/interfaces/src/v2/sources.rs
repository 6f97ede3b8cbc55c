//! `/v2/sources`: what the cluster imports, and what this agent exports.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;

use super::json::ok;
use super::types::{ExportJson, ImporterJson, SourceJson, SourcesJson};
use crate::state::HttpState;
use tidings::internal::unix_ms;
use tidings_core::sources::{ImporterStatus, SourceStatus};

pub(super) async fn sources(State(http): State<Arc<HttpState>>) -> Response {
    let stated = http.reader.stated_datacenters();
    let exports = http.sources.exports().into_iter();
    let exports =
        exports.map(|(to, state)| ExportJson { to: to.into(), instances: state.instances, problem: state.problem });
    ok(&SourcesJson {
        datacenter: Arc::clone(&http.datacenter),
        other_datacenters: stated.iter().filter(|name| !name.eq_ignore_ascii_case(&http.datacenter)).cloned().collect(),
        failover: http.reader.failover_order().to_vec(),
        sources: http.reader.sources().iter().map(source).collect(),
        exported: http.exported.names().cloned().collect(),
        peers: http.stats().peers_open,
        exports: exports.collect(),
    })
}

fn source(status: &SourceStatus) -> SourceJson {
    let importer = |importer: &ImporterStatus| ImporterJson {
        member: Arc::clone(&importer.name),
        live: importer.is_live,
        problem: Some(Arc::clone(&importer.problem)).filter(|problem| !problem.is_empty()),
    };
    SourceJson {
        name: Arc::clone(&status.name),
        kind: status.kind,
        state: status.state_word().into(),
        stale_ms: status.stale_since.map(|since| unix_ms().saturating_sub(since)),
        instances: status.instances,
        importers: status.importers.iter().map(importer).collect(),
    }
}
