//! `PATCH /v2/registrations/ID`: changes single fields of an instance.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use serde_json::Value;

use super::json::{self, ok};
use super::other_members::change_instance;
use super::types::{OneRegistrationJson, RegistrationPatchJson};
use super::write::{check_range, read};
use crate::state::HttpState;
use tidings::internal::operator::InstanceEdit;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::LocalServices;
use tidings_agent_runtime::services::owner::InstanceChange;
use tidings_core::records::limits::WEIGHT_MAX;
use tidings_core::records::{InstanceStatus, Key};

/// The agent keeps its own notes about an instance under such keys.
const RESERVED_PREFIX: &str = "tidings-";

pub(super) async fn at_any_member(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    match query.value("member") {
        Some(member) => change_instance(&http, member, &id, InstanceChange::Edit(edit(said)?)).await,
        None => here(&http.services, &id, said).await,
    }
}

/// Changes an instance that is registered at this agent.
pub(crate) async fn here(services: &LocalServices, id: &str, said: Value) -> Result<Response, ErrorResponse> {
    let local = services.edit(Key::from(id), edit(said)?).await?;
    Ok(ok(&OneRegistrationJson { registration: json::local_instance(&local) }))
}

fn edit(mut said: Value) -> Result<InstanceEdit, ErrorResponse> {
    // Null has a meaning only here, and `read` refuses it.
    let meta = said.get_mut("meta").and_then(Value::as_object_mut).map(std::mem::take).unwrap_or_default();
    let RegistrationPatchJson { meta: _, weight, own_status, tags, version, zone } = read(said)?;
    check_range("weight", weight.map(u64::from), 0, WEIGHT_MAX.into())?;
    let status = own_status.map(|status| status.parse()).transpose();
    let status = status.map_err(|error| ErrorResponse::bad_request(format!("own_status: {error}")))?;
    if matches!(status, Some(InstanceStatus::Maintenance(_))) {
        return Err(ErrorResponse::bad_request("own_status cannot be maintenance; use PUT of the route maintenance"));
    }
    let mut edit = InstanceEdit { status, tags, weight, zone, version, ..InstanceEdit::default() };
    let meta: BTreeMap<Arc<str>, Option<Arc<str>>> = serde_json::from_value(Value::Object(meta))
        .map_err(|error| ErrorResponse::bad_request(format!("the body: meta: {error}")))?;
    for (key, value) in meta {
        if key.starts_with(RESERVED_PREFIX) {
            let text = format!("the metadata key {key:.128?} is reserved; use one without {RESERVED_PREFIX:?}");
            return Err(ErrorResponse::bad_request(text));
        }
        match value {
            Some(value) => edit.meta.push((key, value)),
            None => edit.removed_meta.push(key),
        }
    }
    Ok(edit)
}
