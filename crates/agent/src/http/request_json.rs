//! Reads request bodies within limits, and parses them as JSON.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use serde_json::Value;

use super::counters::HttpCounters;
use super::error_response::ErrorResponse;
use super::unfinished::UnfinishedBody;
use crate::formats::json_body;

/// Maximum size of a request body, in bytes.
pub const BODY_BYTES_MAX: usize = 512 * 1024;

/// Maximum size of the body of a batch of registrations, in bytes.
pub const BATCH_BYTES_MAX: usize = 2 * 1024 * 1024;

/// Longest time for receiving a request body.
const BODY_WAIT_MAX: Duration = Duration::from_secs(10);

/// A request body parsed as JSON, whatever its content type. An empty body counts as an empty object.
pub struct RequestJson<const BYTES_MAX: usize = BODY_BYTES_MAX>(pub Value);

impl<S: Sync, const BYTES_MAX: usize> FromRequest<S> for RequestJson<BYTES_MAX> {
    type Rejection = ErrorResponse;

    async fn from_request(request: Request, _: &S) -> Result<Self, ErrorResponse> {
        let (head, body) = request.into_parts();
        let counters = head.extensions.get::<Arc<HttpCounters>>().expect("the listener adds them to every request");
        Ok(Self(json_body::parse(&read_at_most(body, BYTES_MAX, counters).await?)?))
    }
}

/// Reads a request body within the limits of size and time.
pub async fn read_in_time(body: Body, figures: &HttpCounters) -> Result<Vec<u8>, ErrorResponse> {
    read_at_most(body, BODY_BYTES_MAX, figures).await
}

/// Like [`read_in_time`], with another limit for the size.
pub(super) async fn read_at_most(
    body: Body,
    bytes_max: usize,
    figures: &HttpCounters,
) -> Result<Vec<u8>, ErrorResponse> {
    tokio::time::timeout(BODY_WAIT_MAX, read(body, bytes_max, figures)).await.unwrap_or_else(|_| {
        let text = format!("the body took more than {} s", BODY_WAIT_MAX.as_secs());
        Err(ErrorResponse::new(StatusCode::REQUEST_TIMEOUT, text).closing_connection())
    })
}

async fn read(body: Body, bytes_max: usize, figures: &HttpCounters) -> Result<Vec<u8>, ErrorResponse> {
    let mut body = Limited::new(body, bytes_max);
    let mut unfinished = UnfinishedBody::new(figures);
    loop {
        let frame = tokio::select! {
            frame = body.frame() => frame,
            error = unfinished.dropped() => return Err(error),
        };
        let Some(frame) = frame else { return unfinished.finish() };
        let frame = frame.map_err(|error| match error.is::<LengthLimitError>() {
            true => {
                let text = format!("the body has more than {bytes_max} bytes, which is the limit; send less at once");
                ErrorResponse::new(StatusCode::PAYLOAD_TOO_LARGE, text).closing_connection()
            }
            false => ErrorResponse::bad_request(format!("cannot read the request body: {error}")),
        })?;
        if let Some(data) = frame.data_ref() {
            unfinished.append(data)?;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use axum::http::header;
    use axum::response::IntoResponse as _;

    use super::*;
    use crate::http::unfinished::BODIES_BYTES_MAX;

    #[tokio::test]
    async fn a_body_over_the_limit_of_all_drops_the_oldest_and_gives_back_what_it_held() {
        let figures = HttpCounters::default();
        let mut oldest = UnfinishedBody::new(&figures);
        oldest.append(&vec![0; BODIES_BYTES_MAX as usize - 8]).expect("there is room");
        for _ in 0..2 {
            assert_eq!(read_in_time(Body::from("12345678"), &figures).await.expect("there is room"), b"12345678");
        }
        assert_eq!(figures.bodies_limited.load(Ordering::Relaxed), 0);
        read_in_time(Body::from("123456789"), &figures).await.expect("the oldest makes room");
        assert_eq!(figures.bodies_limited.load(Ordering::Relaxed), 1);
        let refusal = oldest.dropped().await;
        assert_eq!(refusal.status, StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(refusal.into_response().headers()[header::CONNECTION], "close");
        assert!(oldest.finish().is_err());
    }
}
