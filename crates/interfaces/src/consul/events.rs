//! `/v1/event`: Consul's user events, as messages under one topic. Each agent keeps the latest ones that its filters
//! let through.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::Response;
use data_encoding::BASE64;
use regex_lite::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use xxhash_rust::xxh3::xxh3_128;

use super::ConsulApi;
use super::query::ConsulQuery;
use crate::state::HttpState;
use tidings::messaging::{MissedReason, Subscriber};
use tidings_agent_runtime::http::config::HTTP_LOG;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::request_json::read_in_time;
use tidings_agent_runtime::services::requester::require_topic;

/// The topic of all events.
const EVENT_TOPIC: &str = "consul/event";

/// How many events an agent keeps, as Consul does.
const EVENTS_KEPT: usize = 256;

/// The most memory of a compiled filter, in bytes.
const FILTER_BYTES_MAX: usize = 256 * 1024;

/// The latest events, oldest first.
pub(super) type RecentEvents = watch::Receiver<VecDeque<Arc<UserEvent>>>;

/// What a message says before its payload: one line of JSON.
#[derive(Serialize, Deserialize)]
struct EventHead {
    id: u128,
    name: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    node: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    service: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    tag: String,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct UserEvent {
    #[serde(rename = "ID")]
    id: String,
    name: String,
    payload: Option<String>,
    node_filter: String,
    service_filter: String,
    tag_filter: String,
    version: u8,
    #[serde(rename = "LTime")]
    number: u64,
    /// Clients compute this from the id, to find the last event that they have seen.
    #[serde(skip)]
    index: u64,
}

/// Collects the events from now on.
pub(super) fn collect(http: &Arc<HttpState>) -> RecentEvents {
    let (kept, recent) = watch::channel(VecDeque::new());
    let subscriber = http.registry.subscribe(EVENT_TOPIC).expect("the topic is valid");
    let follow = keep_recent(Arc::clone(http), subscriber, kept);
    tokio::spawn(http.registry.seam().panics().clone().contained("collects Consul's events", follow));
    recent
}

pub(super) async fn fire(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    query: ConsulQuery,
    request: Request,
) -> Result<Response, ErrorResponse> {
    require_topic(EVENT_TOPIC)?;
    let filter = |name| query.parameters.value(name).unwrap_or_default().to_owned();
    let id = xxh3_128(format!("{} {}", api.http.registry.peer().nonce, api.next_turn()).as_bytes());
    let head = EventHead { id, name, node: filter("node"), service: filter("service"), tag: filter("tag") };
    head.filters().map_err(ErrorResponse::bad_request)?;
    let payload = read_in_time(request.into_body(), &api.http.counters).await?;
    let line = serde_json::to_vec(&head).expect("it has only texts and a number");
    api.http.registry.publish(EVENT_TOPIC, [&line[..], b"\n", &payload].concat()).await?;
    Ok(query.local(&UserEvent::new(head, &payload, 0)))
}

pub(super) async fn list(State(api): State<ConsulApi>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let name = query.parameters.text("name");
    let is_wanted = |event: &&Arc<UserEvent>| name.is_none_or(|name| event.name == name);
    let index_of = |events: &VecDeque<Arc<UserEvent>>| events.iter().rfind(is_wanted).map_or(1, |last| last.index);
    let mut recent = api.events.clone();
    let changed = async { drop(recent.wait_for(|events| index_of(events) != query.blocking.index).await) };
    api.http.wait_as_long_poll(query.blocking, changed).await;
    let events = recent.borrow().clone();
    Ok(query.answer(index_of(&events), &events.iter().filter(is_wanted).collect::<Vec<_>>()))
}

async fn keep_recent(http: Arc<HttpState>, mut subscriber: Subscriber, kept: watch::Sender<VecDeque<Arc<UserEvent>>>) {
    let mut closing = http.closing.clone();
    for number in 1.. {
        let next = tokio::select! {
            next = subscriber.next() => next,
            _ = closing.wait_for(|is_closing| *is_closing) => None,
        };
        let message = match next {
            None => return,
            Some(Ok(message)) => message,
            // The loss of any publisher gives this notice, also if it has never fired an event.
            Some(Err(missed)) if missed.reason == MissedReason::SenderLost || kept.borrow().is_empty() => continue,
            Some(Err(missed)) => {
                tracing::warn!(target: HTTP_LOG, "Consul's events: {missed}");
                continue;
            }
        };
        let mut parts = message.data.splitn(2, |byte| *byte == b'\n');
        let Some(head) = parts.next().and_then(|line| serde_json::from_slice::<EventHead>(line).ok()) else {
            tracing::debug!(target: HTTP_LOG, "a message of {:?} is no event of Consul", message.sender.name);
            continue;
        };
        if head.is_for(&http) {
            let event = Arc::new(UserEvent::new(head, parts.next().unwrap_or_default(), number));
            kept.send_modify(|events| {
                events.push_back(event);
                events.drain(..events.len().saturating_sub(EVENTS_KEPT));
            });
        }
    }
}

impl EventHead {
    /// The filters for the node, the service and the tag. An empty one matches all.
    fn filters(&self) -> Result<[Regex; 3], String> {
        if !self.tag.is_empty() && self.service.is_empty() {
            return Err("a filter for the tag needs one for the service".to_owned());
        }
        let compile = |what, pattern| {
            let built = RegexBuilder::new(pattern).size_limit(FILTER_BYTES_MAX).build();
            built.map_err(|error| format!("the filter for the {what} is no regular expression: {error}"))
        };
        Ok([compile("node", &self.node)?, compile("service", &self.service)?, compile("tag", &self.tag)?])
    }

    fn is_for(&self, http: &HttpState) -> bool {
        let Ok([node, service, tag]) = self.filters() else { return false };
        let has_instance = || {
            http.services.instances().iter().map(|local| &local.instance).any(|instance| {
                service.is_match(&instance.service)
                    && (self.tag.is_empty() || instance.tags.iter().any(|one| tag.is_match(one)))
            })
        };
        node.is_match(http.registry.name()) && (self.service.is_empty() || has_instance())
    }
}

impl UserEvent {
    fn new(head: EventHead, payload: &[u8], number: u64) -> Self {
        let hex = format!("{:032x}", head.id);
        Self {
            id: [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-"),
            name: head.name,
            payload: (!payload.is_empty()).then(|| BASE64.encode(payload)),
            node_filter: head.node,
            service_filter: head.service,
            tag_filter: head.tag,
            version: 1,
            number,
            index: (head.id >> 64) as u64 ^ head.id as u64,
        }
    }
}
