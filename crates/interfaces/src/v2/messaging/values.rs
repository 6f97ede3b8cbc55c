//! `/v2/values`: the values of all members, and the changes of this agent's.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use xxhash_rust::xxh3::Xxh3;

use super::{LastParameter, bytes_of};
use crate::state::HttpState;
use crate::v2::query::V2Query;
use crate::v2::read::with_index;
use crate::v2::types::{AuthorJson, DataJson, DataRequestJson, ValueJson, ValuesJson};
use crate::v2::write::{done, read};
use tidings::NodeId;
use tidings::messaging::MemberValue;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::requester::require_topic;

/// An index has at most 53 bits, so that JavaScript reads it exactly.
const INDEX_BITS: u32 = 53;

/// The values that a request asks for.
struct ValueFilter<'a> {
    key: Option<&'a str>,
    prefix: &'a str,
    member: Option<NodeId>,
}

pub(super) async fn list(State(http): State<Arc<HttpState>>, query: V2Query) -> Result<Response, ErrorResponse> {
    let member = query.parameters.value("member").map(|name| crate::v2::member(&http, name)).transpose()?;
    let filter = ValueFilter {
        key: query.parameters.value("key"),
        prefix: query.parameters.value("prefix").unwrap_or_default(),
        member: member.map(|member| member.peer.id),
    };
    let mut watch = http.registry.watch_values(filter.key.unwrap_or(filter.prefix));
    let mut values = filter.apply(watch.next().await.unwrap_or_default());
    let until_changed = async {
        while index_of(&values) == query.blocking.index
            && let Some(newer) = watch.next().await
        {
            values = filter.apply(newer);
        }
    };
    http.wait_as_long_poll(query.blocking, until_changed).await;
    let shown = values.iter().map(|value| value_json(&http, value)).collect();
    Ok(with_index(index_of(&values), &ValuesJson { values: shown, stale: http.why_outdated().is_some() }))
}

pub(super) async fn set(
    State(http): State<Arc<HttpState>>,
    LastParameter(key): LastParameter,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    require_topic(&key)?;
    let DataRequestJson { content } = read(body)?;
    http.registry.set_value(&key, bytes_of(&content)?).await?;
    Ok(done(format!("set the value {key:?}")))
}

pub(super) async fn remove(
    State(http): State<Arc<HttpState>>,
    LastParameter(key): LastParameter,
) -> Result<Response, ErrorResponse> {
    require_topic(&key)?;
    if http.registry.values().of_member(http.registry.id(), &key).is_none() {
        let shown: String = key.chars().take(128).collect();
        return Err(ErrorResponse::not_found(format!("this agent has no value {shown:?}; it can remove only its own")));
    }
    http.registry.remove_value(&key).await?;
    Ok(done(format!("removed the value {key:?}")))
}

impl ValueFilter<'_> {
    fn apply(&self, mut values: Vec<MemberValue>) -> Vec<MemberValue> {
        values.retain(|value| {
            value.key.starts_with(self.prefix)
                && self.key.is_none_or(|key| *value.key == *key)
                && self.member.is_none_or(|id| value.member.peer.id == id)
        });
        values.sort_by(|one, other| (&one.key, &one.member.name).cmp(&(&other.key, &other.member.name)));
        values
    }
}

/// The index is a hash of the answer, so it is the same at every agent that has the same values. It is never 0.
fn index_of(values: &[MemberValue]) -> u64 {
    let mut hash = Xxh3::new();
    for value in values {
        let head = format!("{} {} {} {:?}", value.member.peer.id, value.member.state, value.data.len(), value.key);
        hash.update(head.as_bytes());
        hash.update(&value.data);
    }
    (hash.digest() >> (u64::BITS - INDEX_BITS)).max(1)
}

fn value_json(http: &HttpState, value: &MemberValue) -> ValueJson {
    let (id, member) = (value.member.peer.id, Arc::clone(&value.member.name));
    let identity = http.registry.seam().proven_identity(id).map(Arc::from);
    let author = AuthorJson { member, member_id: id.to_string(), identity };
    ValueJson { key: Arc::clone(&value.key), content: DataJson::of(&value.data), author, state: value.member.state }
}
