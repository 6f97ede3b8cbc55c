//! `/v2/queries`: asks members.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;

use super::{LastParameter, bytes_of};
use crate::state::HttpState;
use crate::v2::event_stream::{EventSource, EventStreamPlace, event_text};
use crate::v2::json::ok;
use crate::v2::query::flag;
use crate::v2::types::{AuthorJson, DataJson, QueryAnswerJson, QueryAnswersJson, QueryEventJson, QueryRequestJson};
use crate::v2::write::read;
use tidings::messaging::limits::QUERY_TIMEOUT;
use tidings::messaging::{AnswerError, MemberAnswer, MemberAnswers};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::requester::require_topic;

/// The answers that a stream has yet to send; `None` after its last event.
struct AnswerEvents(Option<MemberAnswers>);

pub(super) async fn ask(
    State(http): State<Arc<HttpState>>,
    LastParameter(topic): LastParameter,
    parameters: QueryString,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    require_topic(&topic)?;
    let QueryRequestJson { content, service, tags, members, timeout_ms } = read(body)?;
    // A list that a program has computed can be empty by mistake.
    if members.as_ref().is_some_and(Vec::is_empty) {
        let text = "the list of members is empty; leave it out to ask all members";
        return Err(ErrorResponse::new(StatusCode::BAD_REQUEST, text));
    }
    // An agent that is joining would ask only the members that it knows so far.
    http.require_ready()?;
    let query = http.registry.query(&topic, bytes_of(&content)?);
    let query = query.with_timeout(timeout_ms.map_or(QUERY_TIMEOUT, Duration::from_millis));
    let query = service.iter().fold(query, |query, service| query.to_service(service));
    let query = tags.iter().fold(query, |query, (key, value)| query.with_tag(key, value));
    let query = members.iter().flatten().fold(query, |query, member| query.to_member(member));
    if flag(&parameters, "stream")? {
        return Ok(EventStreamPlace::take(http.transport())?.respond(AnswerEvents(Some(query.await?))));
    }
    Ok(ok(&QueryAnswersJson { answers: query.await?.all().await.into_iter().map(answer_json).collect() }))
}

impl EventSource for AnswerEvents {
    async fn next(&mut self) -> Option<String> {
        let Some(answer) = self.0.as_mut()?.next().await else {
            self.0 = None;
            return Some(event_text("end", &QueryEventJson::End));
        };
        Some(event_text("answer", &QueryEventJson::Answer(answer_json(answer))))
    }
}

fn answer_json(MemberAnswer { member, identity, result, .. }: MemberAnswer) -> QueryAnswerJson {
    QueryAnswerJson {
        author: AuthorJson { member: Arc::clone(&member.name), member_id: member.peer.id.to_string(), identity },
        result: result.as_ref().map_or_else(AnswerError::as_str, |_| "answered").to_owned(),
        content: result.as_deref().map(DataJson::of).unwrap_or_default(),
        error: result.err().map(|error| error.to_string()),
    }
}
