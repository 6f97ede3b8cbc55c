//! `GET /v2/maintenance`: what the maintenance of a machine covers.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;

use super::json::ok;
use super::types::MaintenanceScopeJson;
use crate::state::HttpState;

pub(super) async fn scope(State(http): State<Arc<HttpState>>) -> Response {
    let guests = http.services.guests().await;
    ok(&MaintenanceScopeJson { guests })
}
