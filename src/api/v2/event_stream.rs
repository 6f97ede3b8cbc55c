//! Responses with server-sent events: their limit, the comments that keep them open, and their end.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use serde::Serialize;
use tokio::sync::mpsc;

use crate::api::state::HttpState;
use crate::http::error_response::{ErrorResponse, with_type};

/// Maximum number of event streams that are open at the same time.
pub const STREAMS_MAX: u64 = 1_024;

/// Maximum number of events that are queued for a slow client. When this queue is full, the one of the source
/// overflows, and the client is told so.
const QUEUED_EVENTS_MAX: usize = 64;

/// Interval of comments, which keep proxies and clients from taking an idle connection for dead.
const COMMENT_EVERY: Duration = Duration::from_secs(15);

/// What a stream sends.
pub(super) trait EventSource: Send + 'static {
    /// The text of the next event; `None` ends the stream. No event may be lost if the future is dropped.
    fn next(&mut self, http: &HttpState) -> impl Future<Output = Option<String>> + Send;
}

/// The place of one event stream. It counts as open until this is dropped.
pub(super) struct EventStreamPlace(Arc<HttpState>);

impl EventStreamPlace {
    pub(super) fn take(http: &Arc<HttpState>) -> Result<Self, ErrorResponse> {
        let before = http.counters.streams_open.fetch_add(1, Ordering::Relaxed);
        let place = Self(Arc::clone(http));
        if before < STREAMS_MAX {
            return Ok(place);
        }
        http.counters.streams_refused.fetch_add(1, Ordering::Relaxed);
        let text = format!("{STREAMS_MAX} streams of events are open already, which is the limit");
        Err(ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text))
    }

    /// The source exists before the response, so the client misses nothing that happens afterwards.
    pub(super) fn respond(self, source: impl EventSource) -> Response {
        let (queue, mut queued) = mpsc::channel(QUEUED_EVENTS_MAX);
        let panics = self.0.registry.seam().panics().clone();
        tokio::spawn(panics.contained("sends events over HTTP", self.send(source, queue)));
        let chunks = futures_util::stream::poll_fn(move |context| {
            queued.poll_recv(context).map(|bytes| bytes.map(Ok::<_, std::convert::Infallible>))
        });
        let mut response = with_type(StatusCode::OK, "text/event-stream", Body::from_stream(chunks));
        response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response
    }

    /// Sends events to a client until it disconnects, the source ends or the server closes.
    async fn send(self, mut source: impl EventSource, queue: mpsc::Sender<Bytes>) {
        let mut closing = self.0.closing.clone();
        let mut comment = tokio::time::interval(COMMENT_EVERY);
        loop {
            let text = tokio::select! {
                biased;
                () = queue.closed() => return,
                _ = closing.wait_for(|is_closing| *is_closing) => return,
                text = source.next(&self.0) => text,
                // The first comment is sent at once. It shows the client that its subscription is active.
                _ = comment.tick() => Some(":\n\n".to_owned()),
            };
            let Some(text) = text else { return };
            if queue.send(text.into()).await.is_err() {
                return;
            }
        }
    }
}

impl Drop for EventStreamPlace {
    fn drop(&mut self) {
        self.0.counters.streams_open.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The text of an event with this name.
pub(super) fn event_text(name: &str, data: &impl Serialize) -> String {
    format!("event: {name}\ndata: {}\n\n", serde_json::to_string(data).expect("keys are text"))
}
