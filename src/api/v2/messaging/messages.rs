//! `/v2/messages`: publishing and subscribing.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;

use super::{LastParameter, author_of, bytes_of};
use crate::api::state::HttpState;
use crate::api::v2::event_stream::{EventSource, EventStreamPlace, event_text};
use crate::api::v2::types::{DataJson, DataRequestJson, DeliveryJson};
use crate::api::v2::write::{done, read};
use crate::http::error_response::ErrorResponse;
use crate::http::request_json::RequestJson;
use crate::services::requester::require_topic;
use tidings::messaging::{Message, Subscriber};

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

pub(super) async fn subscribe(
    State(http): State<Arc<HttpState>>,
    LastParameter(topic): LastParameter,
) -> Result<Response, ErrorResponse> {
    Ok(EventStreamPlace::take(&http)?.respond(http.registry.subscribe(&topic)?))
}

impl EventSource for Subscriber {
    async fn next(&mut self, _: &HttpState) -> Option<String> {
        Some(match Self::next(self).await? {
            Ok(Message { sender, number, topic, data, .. }) => {
                let (content, author) = (DataJson::of(&data), author_of(&sender));
                event_text("message", &DeliveryJson::Message { topic, number, content, author })
            }
            Err(missed) => {
                let (reason, author) = (missed.reason.as_str().to_owned(), missed.sender.as_deref().map(author_of));
                event_text("missed", &DeliveryJson::Missed { reason, text: missed.to_string(), author })
            }
        })
    }
}
