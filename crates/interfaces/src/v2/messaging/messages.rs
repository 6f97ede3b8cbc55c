//! `/v2/messages`: publishing and subscribing.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use tokio::sync::watch;

use super::recent_deliveries::{NextDelivery, RESUMES_WITHIN, RecentDeliveries};
use super::{LastParameter, author_of, bytes_of};
use crate::state::HttpState;
use crate::v2::V2Api;
use crate::v2::event_stream::{EventId, EventSource, EventStreamPlace, STREAMS_MAX, event_text};
use crate::v2::json::ok;
use crate::v2::types::{DataJson, DataRequestJson, DeliveryJson, TopicJson};
use crate::v2::write::{done, read};
use tidings::messaging::{Message, MessagingError, Missed, Subscriber};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::requester::require_topic;
use tidings_core::records::check_name;

/// How often a followed topic is checked for clients.
const USE_CHECKED_EVERY: Duration = Duration::from_secs(1);

/// The topics that this agent follows for its clients.
#[derive(Default)]
pub(in crate::v2) struct FollowedTopics(Mutex<RecentDeliveries>);

/// The position of one client in a topic.
struct SubscriberEvents {
    api: V2Api,
    topic: Arc<str>,
    position: EventId,
    changes: watch::Receiver<()>,
    /// The notice with which the stream begins.
    first: Option<String>,
}

pub(super) async fn publish(
    State(http): State<Arc<HttpState>>,
    LastParameter(topic): LastParameter,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    require_topic(&topic)?;
    let DataRequestJson { content } = read(body)?;
    http.registry.publish(&topic, bytes_of(&content)?).await?;
    Ok(done(format!("published a message under {topic:?}")))
}

pub(super) async fn topic(
    State(http): State<Arc<HttpState>>,
    LastParameter(topic): LastParameter,
) -> Result<Response, ErrorResponse> {
    check_name("topic", &topic).map_err(MessagingError::Name)?;
    let text = http.registry.lasting_notice(&topic).map(|notice| notice.to_string());
    Ok(ok(&TopicJson { may_miss_messages: http.registry.may_miss_messages(&topic), text }))
}

pub(super) async fn subscribe(
    State(api): State<V2Api>,
    LastParameter(topic): LastParameter,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    let last = EventId::of_request(&headers)?;
    let place = EventStreamPlace::take(api.http.transport())?;
    let topic = Arc::<str>::from(topic);
    let registry = &api.http.registry;
    let mut recent = api.followed_topics.lock();
    // A new subscription begins with a lasting notice by itself.
    let (changes, lasting) = if let Some(changes) = recent.join(&topic) {
        (changes, registry.lasting_notice(&topic))
    } else {
        let following = follow(api.clone(), Arc::clone(&topic), registry.subscribe(&topic)?);
        tokio::spawn(registry.seam().panics().clone().contained("follows a topic", following));
        (recent.begin(Arc::clone(&topic)), None)
    };
    let now = EventId { start: registry.peer().nonce, number: recent.last_number() };
    let (position, first) = match last {
        None => (now, lasting.as_ref().map(notice_text)),
        Some(last) if last.start == now.start && recent.after(&topic, last.number) != NextDelivery::Lost => {
            (last, None)
        }
        Some(last) => (now, Some(event_text("missed", &DeliveryJson::after_reconnect(last.start != now.start)))),
    };
    drop(recent);
    Ok(place.respond_with_ids(SubscriberEvents { api, topic, position, changes, first }, &headers))
}

impl FollowedTopics {
    fn lock(&self) -> MutexGuard<'_, RecentDeliveries> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EventSource for SubscriberEvents {
    const QUEUE_BYTES: u64 = 0;

    fn id(&self) -> Option<EventId> {
        // No topic is complete after 0, so a client that misses the first notice gets another.
        Some(if self.first.is_some() { EventId { number: 0, ..self.position } } else { self.position })
    }

    async fn next(&mut self) -> Option<String> {
        loop {
            if let Some(text) = self.first.take().or_else(|| self.advance()) {
                return Some(text);
            }
            self.changes.changed().await.ok()?;
        }
    }
}

impl SubscriberEvents {
    fn advance(&mut self) -> Option<String> {
        let recent = self.api.followed_topics.lock();
        let (number, text) = match recent.after(&self.topic, self.position.number) {
            NextDelivery::Event(number, text) => (number, text.to_owned()),
            NextDelivery::Lost => (recent.last_number(), notice_text(&self.api.http.registry.note_slow_reader())),
            NextDelivery::NotYet => return None,
        };
        self.position.number = number;
        Some(text)
    }
}

/// Keeps the deliveries of a topic until no client has used it for a while, or the agent stops.
async fn follow(api: V2Api, topic: Arc<str>, mut subscriber: Subscriber) {
    let mut checks = tokio::time::interval(USE_CHECKED_EVERY);
    let mut closing = api.http.closing.clone();
    loop {
        tokio::select! {
            next = subscriber.next() => match next {
                Some(Ok(message)) => api.followed_topics.lock().push(&topic, message_text(message)),
                Some(Err(notice)) => api.followed_topics.lock().push(&topic, notice_text(&notice)),
                None => break,
            },
            _ = checks.tick() => {
                let mut recent = api.followed_topics.lock();
                let are_too_many = recent.topics_len() as u64 > STREAMS_MAX;
                if recent.unused_for(&topic).is_some_and(|unused| are_too_many || unused >= RESUMES_WITHIN) {
                    return recent.end(&topic);
                }
            }
            _ = closing.wait_for(|is_closing| *is_closing) => break,
        }
    }
    api.followed_topics.lock().end(&topic);
}

fn message_text(Message { sender, number, topic, data, .. }: Message) -> String {
    let author = author_of(&sender);
    event_text("message", &DeliveryJson::Message { topic, number, content: DataJson::of(&data), author })
}

fn notice_text(notice: &Missed) -> String {
    let reason = notice.reason.as_str().to_owned();
    let author = notice.sender.as_deref().map(author_of);
    event_text("missed", &DeliveryJson::Missed { reason, text: notice.to_string(), restarted: false, author })
}
