//! Responses with server-sent events: their limits, their ids, the comments that keep them open, and their end.

use std::fmt;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use serde::Serialize;
use serde_json::json;
use tokio::sync::{mpsc, watch};

use super::types::FIRST_EVENT_ID;
use tidings_agent_runtime::http::counters::HttpCounters;
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};
use tidings_agent_runtime::http::listener::Transport;
use tidings_agent_runtime::http::token_end::until_token_ends;

/// Maximum number of event streams that are open at the same time.
pub const STREAMS_MAX: u64 = 1_024;

/// The most bytes that wait for the clients of all streams. Beyond it, a stream has only one unsent event at a time.
const STREAMS_UNSENT_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Maximum number of events that are queued for a slow client. When this queue is full, the one of the source
/// overflows, and the client is told so.
const QUEUED_EVENTS_MAX: usize = 64;

/// A client has stalled if it takes no event for this long. The queue of its source then counts as full.
const STALLED_AFTER: Duration = Duration::from_secs(1);

/// Interval of comments, which keep proxies and clients from taking an idle connection for dead.
const COMMENT_EVERY: Duration = Duration::from_secs(15);
const COMMENT: &str = ":\n";

/// The name of the event that carries only the first id.
const POSITION: &str = "position";

/// What a stream sends.
pub(super) trait EventSource: Send + 'static {
    /// The size of its own queue when that is full.
    const QUEUE_BYTES: u64 = 512 * 1024;

    /// The lines of the next event; `None` ends the stream. No event may be lost if the future is dropped.
    fn next(&mut self) -> impl Future<Output = Option<String>> + Send;

    /// What the client must still learn when the server closes.
    fn last_event(&mut self) -> Option<String> {
        None
    }

    /// The id of its present position, if a client can come back with one.
    fn id(&self) -> Option<EventId> {
        None
    }
}

/// A position among the events of one start of the agent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct EventId {
    /// The nonce of the start.
    pub(super) start: u64,
    pub(super) number: u64,
}

impl EventId {
    /// The id with which a client comes back.
    pub(super) fn of_request(headers: &HeaderMap) -> Result<Option<Self>, ErrorResponse> {
        let Some(value) = headers.get("last-event-id").filter(|value| !value.is_empty()) else { return Ok(None) };
        let text = String::from_utf8_lossy(value.as_bytes());
        let wrong =
            || ErrorResponse::bad_request(format!("Last-Event-ID must be the id of an event, not \"{text:.64}\""));
        Self::parse(&text).map(Some).ok_or_else(wrong)
    }

    fn parse(text: &str) -> Option<Self> {
        let (start, number) = text.trim().split_once('-')?;
        Some(Self { start: u64::from_str_radix(start, 16).ok()?, number: number.parse().ok()? })
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}-{}", self.start, self.number)
    }
}

/// The place of one event stream. It counts as open until this is dropped.
pub(super) struct EventStreamPlace(Transport);

impl EventStreamPlace {
    pub(super) fn take(transport: Transport) -> Result<Self, ErrorResponse> {
        let before = transport.counters.streams_open.fetch_add(1, Ordering::Relaxed);
        let place = Self(transport);
        if before < STREAMS_MAX {
            return Ok(place);
        }
        place.0.counters.streams_refused.fetch_add(1, Ordering::Relaxed);
        let text = format!("{STREAMS_MAX} streams of events are open already, which is the limit");
        Err(ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text))
    }

    /// The source exists before the response, so the client misses nothing that happens afterwards.
    pub(super) fn respond(self, source: impl EventSource) -> Response {
        self.respond_after(None, source)
    }

    /// Like [`respond`](Self::respond), for a source with ids. The client gets the first id at once, so it can come
    /// back with one even if the stream ends before its first event.
    pub(super) fn respond_with_ids(self, source: impl EventSource, request: &HeaderMap) -> Response {
        let first_id = source.id();
        let mut response = self.respond_after(first_id.map(|id| opening(id, request)), source);
        let value = first_id.and_then(|id| HeaderValue::try_from(id.to_string()).ok());
        response.headers_mut().extend(value.map(|id| (HeaderName::from_static(FIRST_EVENT_ID), id)));
        response
    }

    fn respond_after(self, opening: Option<String>, source: impl EventSource) -> Response {
        let (queue, mut queued) = mpsc::channel(QUEUED_EVENTS_MAX);
        if let Some(opening) = opening {
            queue.try_send(opening.into()).expect("the queue is new");
        }
        let panics = self.0.panics.clone();
        tokio::spawn(panics.contained("sends events over HTTP", until_token_ends(Box::pin(self.send(source, queue)))));
        let chunks = futures_util::stream::poll_fn(move |context| {
            queued.poll_recv(context).map(|bytes| bytes.map(Ok::<_, std::convert::Infallible>))
        });
        let mut response = with_type(StatusCode::OK, "text/event-stream", Body::from_stream(chunks));
        response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response
    }

    /// Sends events to a client until it disconnects, the source ends or the server closes.
    async fn send<S: EventSource>(self, mut source: S, queue: mpsc::Sender<Bytes>) {
        let mut closing = self.0.closing.clone();
        let mut comment = tokio::time::interval(COMMENT_EVERY);
        if source.id().is_some() {
            // The opening had the first comment.
            comment.reset();
        }
        // Each unsent event holds a receiver.
        let unsent = watch::Sender::new(());
        while let Some(room) = self.wait_for_room(&queue, &unsent, S::QUEUE_BYTES).await {
            let lines = tokio::select! {
                biased;
                () = queue.closed() => return,
                _ = closing.wait_for(|is_closing| *is_closing) => source.last_event(),
                lines = source.next() => lines,
                // The first comment is sent at once. It shows the client that its subscription is active.
                _ = comment.tick() => Some(COMMENT.to_owned()),
            };
            let Some(lines) = lines else { return };
            let mut text = match source.id() {
                // Once they have an id, some clients take every empty line for an event.
                Some(_) if lines == COMMENT => lines,
                Some(id) => format!("{lines}id: {id}\n\n"),
                None => lines + "\n",
            };
            text.shrink_to_fit();
            let counted = CountedBytes::new(&self.0.counters, text.capacity() as u64);
            room.send(Bytes::from_owner(UnsentEvent { text, _counted: counted, _of_stream: unsent.subscribe() }));
        }
    }

    /// `None` if the client has gone, or has stalled while the memory for its source's queue is used up.
    async fn wait_for_room<'q>(
        &self,
        queue: &'q mpsc::Sender<Bytes>,
        unsent: &watch::Sender<()>,
        queue_bytes: u64,
    ) -> Option<mpsc::Permit<'q, Bytes>> {
        let counters = &self.0.counters;
        let is_used_up = || counters.streams_unsent_bytes.load(Ordering::Relaxed) > STREAMS_UNSENT_BYTES_MAX;
        let mut room = std::pin::pin!(async {
            if is_used_up() {
                unsent.closed().await;
            }
            queue.reserve().await.ok()
        });
        if let Ok(room) = tokio::time::timeout(STALLED_AFTER, &mut room).await {
            return room;
        }
        let _counted = CountedBytes::new(counters, queue_bytes);
        if queue_bytes > 0 && is_used_up() {
            counters.responses_limited.fetch_add(1, Ordering::Relaxed);
            return None;
        }
        room.await
    }
}

impl Drop for EventStreamPlace {
    fn drop(&mut self) {
        self.0.counters.streams_open.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The lines of an event with this name.
pub(super) fn event_text(name: &str, data: &impl Serialize) -> String {
    format!("event: {name}\ndata: {}\n", serde_json::to_string(data).expect("keys are text"))
}

/// The first comment and the first id of a stream.
///
/// By the standard, an id needs no event. But npm's `eventsource` drops such an id, and httpx-sse takes it for an empty
/// `message`. So the libraries for server-sent events, which accept no other type, get a whole event. Other clients get
/// none: a script that reads only the lines with data would print it.
fn opening(id: EventId, request: &HeaderMap) -> String {
    let accepts_only_events = request.get(header::ACCEPT).is_some_and(|accepted| accepted == "text/event-stream");
    let event = if accepts_only_events { event_text(POSITION, &json!({ "event": POSITION })) } else { String::new() };
    format!("{COMMENT}\n{event}id: {id}\n\n")
}

/// Counts against [`STREAMS_UNSENT_BYTES_MAX`] until it is dropped.
struct CountedBytes(Arc<HttpCounters>, u64);

impl CountedBytes {
    fn new(counters: &Arc<HttpCounters>, bytes: u64) -> Self {
        counters.streams_unsent_bytes.fetch_add(bytes, Ordering::Relaxed);
        Self(Arc::clone(counters), bytes)
    }
}

impl Drop for CountedBytes {
    fn drop(&mut self) {
        self.0.streams_unsent_bytes.fetch_sub(self.1, Ordering::Relaxed);
    }
}

/// The HTTP library drops this when it has written the text.
struct UnsentEvent {
    text: String,
    _counted: CountedBytes,
    _of_stream: watch::Receiver<()>,
}

impl AsRef<[u8]> for UnsentEvent {
    fn as_ref(&self) -> &[u8] {
        self.text.as_bytes()
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt as _;
    use proptest::prelude::*;
    use tidings_test_support::members::member;
    use tidings_test_support::polling::eventually;

    use super::*;

    const EVENT_BYTES: u64 = 16 * 1024;

    struct Endless;

    impl EventSource for Endless {
        async fn next(&mut self) -> Option<String> {
            Some("x".repeat(EVENT_BYTES as usize - 1))
        }
    }

    #[tokio::test]
    async fn stalled_clients_share_one_limit_and_hold_up_no_other() {
        let closing = watch::Sender::new(false);
        let panics = member("a", &[]).await.seam().panics().clone();
        let transport = Transport { counters: Arc::default(), closing: closing.subscribe(), panics };
        let open = || EventStreamPlace::take(transport.clone()).expect("there is room").respond(Endless);
        let HttpCounters { streams_open, streams_unsent_bytes: unsent, .. } = &*transport.counters;
        let stalled: Vec<_> = (0..100).map(|_| open()).collect();
        eventually("they are ended", async || streams_open.load(Ordering::Relaxed) == 0).await;
        assert!(unsent.load(Ordering::Relaxed) <= STREAMS_UNSENT_BYTES_MAX + 100 * EVENT_BYTES);
        let mut reading = open().into_body();
        for _ in 0..2 * QUEUED_EVENTS_MAX {
            assert!(reading.frame().await.is_some());
        }
        drop((stalled, reading));
        eventually("all is free", async || unsent.load(Ordering::Relaxed) == 0).await;
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn an_id_reads_back_and_a_longer_text_is_none(start: u64, number: u64, more in "[-a-zä]{1,9}") {
            let id = EventId { start, number };
            prop_assert_eq!(EventId::parse(&id.to_string()), Some(id));
            prop_assert_eq!(EventId::parse(&format!("{id}{more}")), None);
        }
    }
}
