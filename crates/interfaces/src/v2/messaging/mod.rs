//! Values, messages and queries in `/v2`. The agent's member is their author.

mod handlers;
mod messages;
mod queries;
mod recent_deliveries;
mod values;

use axum::extract::{FromRequestParts, Path};
use axum::http::Method;
use axum::http::request::Parts;
use bytes::Bytes;

pub(crate) use self::handlers::OpenQueries;
pub(super) use self::messages::FollowedTopics;
use super::operation::Operation;
use super::parameters::{INDEX, OF_VALUE_MEMBER, QUERY_ID, STREAM, TOPIC, VALUE_KEY, VALUE_PREFIX, VALUES_UNDER, WAIT};
use super::types::{
    AnswerRequestJson, AuthorJson, DataJson, DataRequestJson, DoneJson, QueryAnswersJson, QueryRequestJson, TopicJson,
    ValuesJson,
};
use tidings::messaging::MessageSender;
use tidings_agent_runtime::http::error_response::ErrorResponse;

const EVENT_STREAM: &[&str] = &["text/event-stream"];

pub(super) fn operations() -> Vec<Operation> {
    vec![
        Operation::new(Method::GET, "/v2/values", values::list)
            .about("values", "The values of all members.")
            .with(&[VALUES_UNDER, VALUE_PREFIX, OF_VALUE_MEMBER, INDEX, WAIT])
            .answers::<ValuesJson>()
            .fails(&[404]),
        Operation::new(Method::PUT, "/v2/values/{key}", values::set)
            .about("set_value", "Set a value of this agent's member, until it restarts.")
            .with(&[VALUE_KEY])
            .may_take::<DataRequestJson>()
            .answers::<DoneJson>()
            .fails(&[409, 429]),
        Operation::new(Method::DELETE, "/v2/values/{key}", values::remove)
            .about("remove_value", "Remove a value of this agent's member.")
            .with(&[VALUE_KEY])
            .answers::<DoneJson>()
            .fails(&[404, 429]),
        Operation::new(Method::POST, "/v2/messages/{topic}", messages::publish)
            .about("publish", "Publish a message.")
            .with(&[TOPIC])
            .may_take::<DataRequestJson>()
            .answers::<DoneJson>()
            .fails(&[429]),
        Operation::new(Method::GET, "/v2/messages/{topic}", messages::subscribe)
            .about("subscribe", "The messages of a topic from now on, as server-sent events.")
            .details(
                "The event `message` has `topic`, `number`, the data and the sender. The event `missed` stands where \
                 messages may be missing. It has a `text`, the sender if there is one, and as its `reason` one of \
                 `expired`, `sender_lost`, `policy_changed` and `slow_reader`. A client that connects again sends the \
                 last `id` as `Last-Event-ID`. The stream then resumes, or begins with `missed`. That has \
                 `restarted: true` if the agent has restarted, and has lost its values. Every stream first gives an \
                 `id`. With `Accept: text/event-stream`, that comes in the event `position`, which clients ignore.",
            )
            .with(&[TOPIC])
            .answers_raw(200, EVENT_STREAM, "An endless stream. A comment every 15 s keeps the connection open."),
        Operation::new(Method::GET, "/v2/topics/{topic}", messages::topic)
            .about("topic", "Whether a notice of missed messages still holds for a topic.")
            .with(&[TOPIC])
            .answers::<TopicJson>(),
        Operation::new(Method::POST, "/v2/queries/{topic}", queries::ask)
            .about("query", "Ask members, and wait until each has a result.")
            .details(
                "With `stream=true`, each result is a server-sent event `answer` as soon as it comes, and the event \
                 `end` follows the last one. The status is 404 if no member meets the conditions.",
            )
            .with(&[TOPIC, STREAM])
            .may_take::<QueryRequestJson>()
            .answers::<QueryAnswersJson>()
            .fails(&[404, 429]),
        Operation::new(Method::POST, "/v2/handlers/{topic}", handlers::handle)
            .about("handle_queries", "Take the queries of a topic as server-sent events, while the connection lasts.")
            .details(
                "The event `query` has an `id`, `topic`, `timeout_ms`, the data and the asker. The status is 409 if \
                 the topic has a handler at this agent already.",
            )
            .with(&[TOPIC])
            .answers_raw(200, EVENT_STREAM, "An endless stream. A comment every 15 s keeps the connection open.")
            .fails(&[409]),
        Operation::new(Method::POST, "/v2/answers/{query}", handlers::answer)
            .about("answer", "Answer a query that a handler has got.")
            .details("The status is 404 if the query has an answer already, or its deadline has passed.")
            .with(&[QUERY_ID])
            .may_take::<AnswerRequestJson>()
            .answers::<DoneJson>()
            .fails(&[404]),
    ]
}

/// The topic, the key or the id at the end of a path.
pub(super) struct LastParameter(String);

impl<S: Send + Sync> FromRequestParts<S> for LastParameter {
    type Rejection = ErrorResponse;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ErrorResponse> {
        let path = Path::from_request_parts(parts, state).await;
        path.map(|Path(text)| Self(text)).map_err(|_| ErrorResponse::bad_request("the path must be UTF-8"))
    }
}

fn bytes_of(content: &DataJson) -> Result<Bytes, ErrorResponse> {
    content.bytes().map_err(|error| ErrorResponse::bad_request(format!("the body: {error}")))
}

fn author_of(sender: &MessageSender) -> AuthorJson {
    AuthorJson { member: sender.name.clone(), member_id: sender.id.to_string(), identity: sender.identity.clone() }
}
