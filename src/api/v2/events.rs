//! `/v2/events`: everything that happens in the cluster after the request, as server-sent events.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use futures_core::Stream;
use serde_json::{Map, Value, json};
use tokio::sync::mpsc;

use super::json::{MemberJson, partition};
use crate::api::state::HttpState;
use crate::catalog::metadata::public_record;
use crate::http::error_response::{ErrorResponse, with_type};
use crate::http::query::QueryString;
use tidings::registry::EventStream;
use tidings_core::effect::Event;
use tidings_core::records::Instance;

/// Maximum number of event streams that are open at the same time.
pub const STREAMS_MAX: u64 = 1_024;

/// Maximum number of events that are queued for a slow client. When this queue is full, the member's own event queue
/// overflows, and the client gets an event `lagged`.
const QUEUED_EVENTS_MAX: usize = 64;

/// Interval of comments, which keep proxies and clients from taking an idle connection for dead.
const COMMENT_EVERY: Duration = Duration::from_secs(15);

/// The names of all events.
const NAMES: [&str; 20] = [
    "ready",
    "member_up",
    "member_changed",
    "member_down",
    "member_left",
    "member_forgotten",
    "service_up",
    "service_changed",
    "service_down",
    "partition_suspected",
    "partition_over",
    "isolated",
    "rejoined",
    "mass_drop",
    "mass_drop_over",
    "forgetting",
    "drained",
    "warning",
    "fatal",
    "lagged",
];

/// The events that a client asks for.
struct EventFilter {
    service: Option<String>,
    names: Vec<String>,
}

impl EventFilter {
    fn matches(&self, name: &str, services: &[&str]) -> bool {
        let is_named = self.names.is_empty() || self.names.iter().any(|wanted| wanted == name) || name == "lagged";
        let is_of = match &self.service {
            None => true,
            Some(service) => services.contains(&service.as_str()) || name == "lagged",
        };
        is_named && is_of
    }
}

pub(super) async fn events(State(http): State<Arc<HttpState>>, query: QueryString) -> Result<Response, ErrorResponse> {
    let names: Vec<String> = query.values("event").map(str::to_owned).collect();
    if let Some(wrong) = names.iter().find(|name| !NAMES.contains(&name.as_str())) {
        return Err(ErrorResponse::bad_request(format!("there is no event {wrong:?}; there are {}", NAMES.join(", "))));
    }
    let wish = EventFilter { service: query.value("service").map(str::to_owned), names };
    let open = EventStreamGuard::new(Arc::clone(&http))?;
    let (tell, told) = mpsc::channel(QUEUED_EVENTS_MAX);
    // The agent subscribes to events before it sends the response, so that the client misses nothing that happens
    // afterwards.
    let events = http.registry.events();
    let panics = http.registry.panics().clone();
    tokio::spawn(panics.contained("sends events over HTTP", send_events(open, events, wish, tell)));
    let mut response = with_type(StatusCode::OK, "text/event-stream", Body::from_stream(EventBody(told)));
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// Counts an event stream as open until this is dropped.
struct EventStreamGuard(Arc<HttpState>);

impl EventStreamGuard {
    fn new(http: Arc<HttpState>) -> Result<Self, ErrorResponse> {
        let before = http.counters.streams_open.fetch_add(1, Ordering::Relaxed);
        let open = Self(http);
        if before < STREAMS_MAX {
            return Ok(open);
        }
        open.0.counters.streams_refused.fetch_add(1, Ordering::Relaxed);
        let text = format!("{STREAMS_MAX} streams of events are open already, which is the limit");
        Err(ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text))
    }
}

impl Drop for EventStreamGuard {
    fn drop(&mut self) {
        self.0.counters.streams_open.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Sends events to a client until it disconnects, the member stops or the server closes.
async fn send_events(open: EventStreamGuard, mut events: EventStream, wish: EventFilter, tell: mpsc::Sender<Bytes>) {
    let http = &open.0;
    let mut closing = http.closing.clone();
    let mut comment = tokio::time::interval(COMMENT_EVERY);
    loop {
        let text = tokio::select! {
            biased;
            () = tell.closed() => return,
            _ = closing.wait_for(|is_closing| *is_closing) => return,
            event = events.next() => match event {
                Some(Ok(event)) => event_text(http, &event, &wish),
                Some(Err(lagged)) => {
                    let mut fields = Map::new();
                    fields.insert("lost".to_owned(), Value::from(lagged.0));
                    Some(line("lagged", fields))
                }
                None => return,
            },
            // The first comment is sent at once. It shows the client that its subscription is active.
            _ = comment.tick() => Some(":\n\n".to_owned()),
        };
        if let Some(text) = text
            && tell.send(text.into()).await.is_err()
        {
            return;
        }
    }
}

/// The event as text for the stream; `None` if the client did not ask for it.
fn event_text(http: &HttpState, event: &Event, wish: &EventFilter) -> Option<String> {
    let mut fields = Map::new();
    let mut put = |key: &str, value: Value| drop(fields.insert(key.to_owned(), value));
    let mut services: Vec<&str> = Vec::new();
    let of_instance = |owner: &tidings_core::membership::NodeId, instance: &Instance| {
        let record = serde_json::to_value(public_record(instance)).expect("keys are text");
        let id = instance.id.to_string();
        [("service", json!(&*instance.service)), ("instance", json!(id)), ("record", record)]
            .into_iter()
            .chain([("member_id", json!(owner.to_string()))])
    };
    let of_member = |member| serde_json::to_value(MemberJson::of(http, member)).expect("keys are text");
    let name = match event {
        Event::Ready => "ready",
        Event::MemberUp(member) => {
            put("member", of_member(member));
            "member_up"
        }
        Event::MemberChanged(member) => {
            put("member", of_member(member));
            "member_changed"
        }
        Event::MemberDown(member) => {
            put("member", of_member(member));
            "member_down"
        }
        Event::MemberLeft(member) => {
            put("member", of_member(member));
            "member_left"
        }
        Event::MemberForgotten(member) => {
            put("member", of_member(member));
            "member_forgotten"
        }
        Event::ServiceUp { owner, instance } => {
            services.push(&instance.service);
            of_instance(owner, instance).for_each(|(key, value)| put(key, value));
            "service_up"
        }
        Event::ServiceChanged { owner, before, instance } => {
            services.extend([&*before.service, &*instance.service]);
            of_instance(owner, instance).for_each(|(key, value)| put(key, value));
            "service_changed"
        }
        Event::ServiceDown { owner, instance, reason } => {
            services.push(&instance.service);
            of_instance(owner, instance).for_each(|(key, value)| put(key, value));
            put("reason", json!(reason.as_str()));
            "service_down"
        }
        Event::PartitionSuspected(split) => {
            put("reason", json!(split.to_string()));
            if let Value::Object(sides) = json!(partition(split)) {
                sides.into_iter().for_each(|(key, value)| put(&key, value));
            }
            "partition_suspected"
        }
        Event::PartitionOver => "partition_over",
        Event::CutOff(true) => "isolated",
        Event::CutOff(false) => "rejoined",
        Event::Forgetting { id, result } => {
            put("member_id", json!(id.to_string()));
            if let Err(why) = result {
                put("reason", json!(why.to_string()));
            }
            "forgetting"
        }
        Event::MassDrop { service, lost, healthy: kept } => {
            services.push(service);
            put("service", json!(&**service));
            put("lost", json!(lost));
            put("kept", json!(kept));
            "mass_drop"
        }
        Event::MassDropOver { service } => {
            services.push(service);
            put("service", json!(&**service));
            "mass_drop_over"
        }
        Event::Drained { .. } => "drained",
        Event::Warning(warning) => {
            put("reason", json!(warning.to_string()));
            "warning"
        }
        Event::Fatal(fatal) => {
            put("reason", json!(fatal.to_string()));
            "fatal"
        }
    };
    wish.matches(name, &services).then(|| line(name, fields))
}

fn line(name: &'static str, fields: Map<String, Value>) -> String {
    let mut all = Map::new();
    all.insert("ts".to_owned(), Value::from(format!("{:.6}", jiff::Timestamp::now())));
    all.insert("event".to_owned(), Value::from(name));
    all.extend(fields);
    format!("event: {name}\ndata: {}\n\n", Value::Object(all))
}

/// The queued events as a response body.
struct EventBody(mpsc::Receiver<Bytes>);

impl Stream for EventBody {
    type Item = Result<Bytes, std::convert::Infallible>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_recv(context).map(|bytes| bytes.map(Ok))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::members::member;
    use crate::fixture::polling::eventually;
    use crate::http::server::HttpServerConfig;
    use crate::services::LocalServices;

    #[tokio::test]
    async fn one_stream_more_than_the_limit_is_refused_and_counted_until_one_ends() {
        let registry = member("a", &[]).await;
        let offers = LocalServices::start(registry, None).await.expect("nothing is kept");
        let closing = tokio::sync::watch::Sender::new(false);
        let plan = HttpServerConfig::new("127.0.0.1:0".parse().expect("an address"), "events-test");
        let addr = plan.bind;
        let http = Arc::new(HttpState::new(offers, plan, addr, closing.subscribe()));
        let query = QueryString::parse(None).expect("no parameters");
        let one = async || events(State(Arc::clone(&http)), query.clone()).await;
        let mut open = Vec::new();
        for _ in 0..STREAMS_MAX {
            open.push(one().await.expect("there is room"));
        }
        let refused = one().await.unwrap_err();
        assert_eq!(refused.status, StatusCode::SERVICE_UNAVAILABLE);
        assert!(refused.text.contains("1024"), "{}", refused.text);
        let count = |counter: &std::sync::atomic::AtomicU64| counter.load(Ordering::Relaxed);
        assert_eq!((count(&http.counters.streams_refused), count(&http.counters.streams_open)), (1, STREAMS_MAX));
        // A client that disconnects drops the response. The task that sends its events notices that.
        open.pop();
        eventually("the stream has ended", async || count(&http.counters.streams_open) < STREAMS_MAX).await;
        one().await.expect("whoever goes makes room");
    }
}
