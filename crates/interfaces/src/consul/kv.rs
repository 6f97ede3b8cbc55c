//! `/v1/kv`: a store that is always empty. Many clients read optional settings from it, and go on only after a 404.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use bytes::Bytes;

use super::query::with_index;
use crate::state::HttpState;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;

/// The change index of every key.
const KEYS_INDEX: u64 = 1;

/// Says that there is no such key. A blocking query waits first, or else its client would ask without a pause.
pub(super) async fn read(State(http): State<Arc<HttpState>>, query: QueryString) -> Result<Response, ErrorResponse> {
    let blocking = query.blocking()?;
    http.wait_as_long_poll(blocking, std::future::pending()).await;
    let mut response = with_index(KEYS_INDEX, Bytes::new());
    *response.status_mut() = StatusCode::NOT_FOUND;
    Ok(response)
}
