//! Reads request bodies within limits, and parses them as JSON.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use serde_json::Value;

use super::body;
use super::counters::HttpCounters;
use super::error_response::ErrorResponse;

/// Maximum size of a request body, in bytes.
pub const BODY_BYTES_MAX: usize = 512 * 1024;

/// Maximum number of bytes of all request bodies that are being read at the same time.
pub const BODIES_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Longest time for receiving a request body.
pub(crate) const BODY_WAIT_MAX: Duration = Duration::from_secs(10);

/// A request body parsed as JSON, whatever its content type. An empty body counts as an empty object.
pub(crate) struct RequestJson(pub(crate) Value);

impl<S: Sync> FromRequest<S> for RequestJson {
    type Rejection = ErrorResponse;

    async fn from_request(request: Request, _: &S) -> Result<Self, ErrorResponse> {
        let (head, body) = request.into_parts();
        let counters = head.extensions.get::<Arc<HttpCounters>>().expect("the listener adds them to every request");
        Ok(Self(body::parse(&read_in_time(body, counters).await?)?))
    }
}

/// Reads a request body within the limits of size and time.
pub(crate) async fn read_in_time(body: Body, figures: &HttpCounters) -> Result<Vec<u8>, ErrorResponse> {
    tokio::time::timeout(BODY_WAIT_MAX, read(body, figures)).await.unwrap_or_else(|_| {
        let text = format!("the body took more than {} s", BODY_WAIT_MAX.as_secs());
        Err(ErrorResponse::new(StatusCode::REQUEST_TIMEOUT, text).closing_connection())
    })
}

async fn read(body: Body, figures: &HttpCounters) -> Result<Vec<u8>, ErrorResponse> {
    let mut body = Limited::new(body, BODY_BYTES_MAX);
    let (mut bytes, mut held) = (Vec::new(), BodyBytesGuard { bytes: 0, total: &figures.bodies_bytes });
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| match error.is::<LengthLimitError>() {
            true => {
                let text = format!("the body has more than {BODY_BYTES_MAX} bytes");
                ErrorResponse::new(StatusCode::PAYLOAD_TOO_LARGE, text).closing_connection()
            }
            false => ErrorResponse::bad_request(format!("cannot read the request body: {error}")),
        })?;
        let Some(data) = frame.data_ref() else { continue };
        if !held.add(data.len() as u64) {
            figures.bodies_limited.fetch_add(1, Ordering::Relaxed);
            let text =
                format!("bodies of {BODIES_BYTES_MAX} bytes are being read already, which is the limit; try again");
            return Err(ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text).closing_connection());
        }
        bytes.extend_from_slice(data);
    }
    Ok(bytes)
}

/// Counts the bytes of one body towards the limit of all bodies, until this is dropped.
struct BodyBytesGuard<'a> {
    bytes: u64,
    total: &'a AtomicU64,
}

impl BodyBytesGuard<'_> {
    /// Adds `more` bytes. Returns whether all bodies together are still within the limit.
    fn add(&mut self, more: u64) -> bool {
        self.bytes += more;
        self.total.fetch_add(more, Ordering::Relaxed) + more <= BODIES_BYTES_MAX
    }
}

impl Drop for BodyBytesGuard<'_> {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use axum::http::header;
    use axum::response::IntoResponse as _;

    use super::*;

    #[tokio::test]
    async fn a_body_over_the_limit_of_all_is_refused_and_gives_back_what_it_held() {
        let figures = HttpCounters::default();
        let before = BODIES_BYTES_MAX - 3;
        figures.bodies_bytes.store(before, Ordering::Relaxed);
        assert_eq!(read(Body::from("{ }"), &figures).await.expect("there is room"), b"{ }");
        let refusal = read(Body::from("{  }"), &figures).await.expect_err("one byte too many");
        assert_eq!(refusal.status, StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(refusal.into_response().headers()[header::CONNECTION], "close");
        assert_eq!(figures.bodies_limited.load(Ordering::Relaxed), 1);
        assert_eq!(figures.bodies_bytes.load(Ordering::Relaxed), before);
    }
}
