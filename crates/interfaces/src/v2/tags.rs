//! `/v2/tags`, the tags of this agent's member, and the filter by tag of `/v2/members`.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;

use super::json::ok;
use super::types::{TagsChangeJson, TagsJson, TagsReplacementJson};
use super::write::read;
use crate::state::HttpState;
use tidings::registry::MemberChangeError;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_core::records::MemberTags;

pub(super) async fn show(State(http): State<Arc<HttpState>>) -> Response {
    ok(&TagsJson { tags: http.registry.tags() })
}

pub(super) async fn replace(
    State(http): State<Arc<HttpState>>,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    let TagsReplacementJson { tags } = read(body)?;
    http.registry.seam().set_tags(tags.clone()).await.map_err(refusal)?;
    Ok(ok(&TagsJson { tags }))
}

pub(super) async fn change(
    State(http): State<Arc<HttpState>>,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    let TagsChangeJson { set, remove } = read(body)?;
    Ok(ok(&TagsJson { tags: http.registry.change_tags(set, remove).await.map_err(refusal)? }))
}

fn refusal(error: MemberChangeError) -> ErrorResponse {
    match error {
        MemberChangeError::Invalid(error) => ErrorResponse::bad_request(error.to_string()),
        MemberChangeError::Stopped(reason) => reason.into(),
        error => ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
    }
}

/// The parameters `tag` of a request: each is a key, and the value that it must have, if any.
pub(super) struct TagFilter<'a>(Vec<(&'a str, Option<&'a str>)>);

impl<'a> TagFilter<'a> {
    /// Refuses a tag that no member can have, because waiting for it is useless.
    pub(super) fn of(query: &'a QueryString) -> Result<Self, ErrorResponse> {
        let parse = |text: &'a str| {
            let (key, value) = text.split_once('=').map_or((text, None), |(key, value)| (key, Some(value)));
            MemberTags::new([(key, value.unwrap_or_default())]).map(|_| (key, value))
        };
        let wanted = query.values("tag").map(parse).collect::<Result<_, _>>();
        wanted.map(Self).map_err(|error| ErrorResponse::bad_request(error.to_string()))
    }

    pub(super) fn matches(&self, tags: &MemberTags) -> bool {
        self.0
            .iter()
            .all(|(key, wanted)| tags.get(key).is_some_and(|value| wanted.is_none_or(|wanted| wanted == value)))
    }
}
