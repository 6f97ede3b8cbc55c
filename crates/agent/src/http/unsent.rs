//! Limits the responses that wait for one HTTP/2 client. It can hold them back by flow control while its socket stays
//! writable, so the minimum reading speed does not notice it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::body::{Body, Bytes, HttpBody as _};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use http_body_util::BodyExt as _;

use super::counters::HttpCounters;
use super::error_response::ErrorResponse;

/// A connection gets no further responses while this many bytes wait for its client.
const UNSENT_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Marks a response that is complete although its body does not know its size.
#[derive(Clone, Copy)]
pub(super) struct CompleteResponse {
    pub(super) bytes: u64,
}

/// The complete responses of one connection that are not written yet.
#[derive(Clone)]
pub(super) struct UnsentResponses {
    bytes: Arc<AtomicU64>,
    counters: Arc<HttpCounters>,
}

impl UnsentResponses {
    pub(super) fn new(counters: Arc<HttpCounters>) -> Self {
        Self { bytes: Arc::default(), counters }
    }

    /// The size of a complete response; `None` for a stream.
    pub(super) fn size(response: &Response) -> Option<u64> {
        let marked = response.extensions().get::<CompleteResponse>().map(|complete| complete.bytes);
        marked.or(response.body().size_hint().exact())
    }

    /// Counts a response until it is written, or replaces it by an error.
    pub(super) fn admit(self, response: Response, bytes: u64) -> Response {
        let before = self.bytes.fetch_add(bytes, Ordering::Relaxed);
        let counted = Arc::new(CountedResponse { total: self.bytes, bytes });
        if before >= UNSENT_BYTES_MAX {
            self.counters.responses_limited.fetch_add(1, Ordering::Relaxed);
            let text = format!("{before} bytes of responses are unread, the limit is {UNSENT_BYTES_MAX}; read them");
            return ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text).into_response();
        }
        // The HTTP library drops the body before it has written the data, so the data itself holds the count.
        let hold = move |data| Bytes::from_owner(CountedData { data, _response: Arc::clone(&counted) });
        response.map(|body| Body::new(body.map_frame(move |frame| frame.map_data(&hold))))
    }
}

struct CountedResponse {
    total: Arc<AtomicU64>,
    bytes: u64,
}

impl Drop for CountedResponse {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

struct CountedData {
    data: Bytes,
    _response: Arc<CountedResponse>,
}

impl AsRef<[u8]> for CountedData {
    fn as_ref(&self) -> &[u8] {
        &self.data
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn responses_are_refused_until_the_data_of_earlier_ones_is_written() {
        let unsent = UnsentResponses::new(Arc::default());
        let respond = || unsent.clone().admit("data".into_response(), UNSENT_BYTES_MAX);
        let data = respond().into_body().frame().await;
        assert_eq!(respond().status(), StatusCode::SERVICE_UNAVAILABLE);
        drop(data);
        assert_eq!(respond().status(), StatusCode::OK);
    }
}
