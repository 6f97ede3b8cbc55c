//! `/v2/handlers` and `/v2/answers`: a client gets queries as events, and answers each with a request of its own.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use super::{LastParameter, author_of, bytes_of};
use crate::v2::event_stream::{EventSource, EventStreamPlace, event_text};
use crate::v2::types::{AnswerRequestJson, DataJson, HandledQueryJson, millis};
use crate::v2::write::{done, read};
use tidings::Registry;
use tidings::messaging::{IncomingQuery, QueryHandler};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::listener::Transport;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::requester::require_topic;

/// The most queries that one client has got and not answered. Further ones wait.
const UNANSWERED_MAX: usize = 256;

/// The queries that wait for the answer of a client, by their ids. Dropping the sender tells their handler of the end.
pub(crate) struct OpenQueries {
    registry: Registry,
    transport: Transport,
    by_id: Mutex<BTreeMap<String, (IncomingQuery, oneshot::Sender<()>)>>,
    count: AtomicU64,
}

struct HandlerEvents {
    handler: QueryHandler,
    open: Arc<OpenQueries>,
    /// One task for each open query of this client.
    unanswered: JoinSet<()>,
}

/// Removes a query at its deadline, or when its client disconnects.
struct OpenQueryGuard {
    open: Arc<OpenQueries>,
    id: String,
}

pub(super) async fn handle(
    State(open): State<Arc<OpenQueries>>,
    LastParameter(topic): LastParameter,
) -> Result<Response, ErrorResponse> {
    require_topic(&topic)?;
    let place = EventStreamPlace::take(open.transport.clone())?;
    let handler = open.registry.handle_queries(&topic)?;
    Ok(place.respond(HandlerEvents { handler, open, unanswered: JoinSet::new() }))
}

pub(super) async fn answer(
    State(open): State<Arc<OpenQueries>>,
    LastParameter(id): LastParameter,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    let AnswerRequestJson { content, error } = read(body)?;
    let data = bytes_of(&content)?;
    if error.is_some() && !data.is_empty() {
        return Err(ErrorResponse::bad_request("the body: give data or an error, not both"));
    }
    let query = open.take_for_client(&id)?;
    match error {
        Some(error) => query.fail(&error),
        None => query.answer(data)?,
    }
    Ok(done("answered the query"))
}

impl OpenQueries {
    pub(crate) fn new(registry: Registry, transport: Transport) -> Arc<Self> {
        Arc::new(Self { registry, transport, by_id: Mutex::default(), count: AtomicU64::new(0) })
    }

    /// The two routes, for a port that lacks the rest of `/v2`.
    pub(crate) fn routes<S>(self: Arc<Self>) -> Router<S> {
        Router::new()
            .route("/v2/handlers/{*topic}", post(handle))
            .route("/v2/answers/{query}", post(answer))
            .with_state(self)
    }

    fn take_for_client(&self, id: &str) -> Result<IncomingQuery, ErrorResponse> {
        let mut by_id = self.lock();
        by_id.get(id).map_or(Ok(()), |(query, _)| require_topic(&query.topic))?;
        let missing = || ErrorResponse::not_found("no such query waits: it has an answer, or its deadline has passed");
        by_id.remove(id).map(|(query, _)| query).ok_or_else(missing)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, (IncomingQuery, oneshot::Sender<()>)>> {
        self.by_id.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EventSource for HandlerEvents {
    async fn next(&mut self) -> Option<String> {
        let query = loop {
            tokio::select! {
                Some(_) = self.unanswered.join_next() => {}
                query = self.handler.next(), if self.unanswered.len() < UNANSWERED_MAX => break query?,
            }
        };
        // The nonce keeps a late answer from meeting a query of the agent's next start.
        let id =
            format!("{:016x}-{}", self.open.registry.peer().nonce, self.open.count.fetch_add(1, Ordering::Relaxed));
        let event = HandledQueryJson {
            id: id.clone(),
            topic: Arc::clone(&query.topic),
            timeout_ms: millis(query.timeout),
            content: DataJson::of(&query.data),
            author: author_of(&query.asker),
        };
        let ((end, ended), timeout) = (oneshot::channel(), query.timeout);
        self.open.lock().insert(id.clone(), (query, end));
        let guard = OpenQueryGuard { open: Arc::clone(&self.open), id };
        self.unanswered.spawn(async move {
            let _ = tokio::time::timeout(timeout, ended).await;
            drop(guard);
        });
        Some(event_text("query", &event))
    }
}

impl Drop for OpenQueryGuard {
    fn drop(&mut self) {
        self.open.lock().remove(&self.id);
    }
}
