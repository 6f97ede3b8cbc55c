//! `/v2/withheld`: the entries that this agent keeps but does not publish, and what an operator does with them.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::Value;

use super::json::{ok, record};
use super::types::{WithheldChoiceJson, WithheldEntryJson, WithheldFailureJson, WithheldJson, WithheldOutcomeJson};
use super::write::{done, read};
use crate::state::HttpState;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::withheld::{WithheldAction, WithheldChoice, WithheldEntry};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Key;

pub(super) async fn list(State(http): State<Arc<HttpState>>) -> Response {
    ok(&WithheldJson { withheld: http.services.withheld().iter().map(entry_json).collect() })
}

pub(super) async fn register(
    State(http): State<Arc<HttpState>>,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    resolve(&http, WithheldAction::Register, body).await
}

pub(super) async fn discard(
    State(http): State<Arc<HttpState>>,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    resolve(&http, WithheldAction::Discard, body).await
}

pub(super) async fn release(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    let folders = http.services.set_aside().len();
    let released = http.registry.seam().release_aside().await?;
    released.map_err(|error| ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))?;
    Ok(done(
        if folders == 0 { "nothing is set aside at this agent" } else { "the saved state is in use again" }.to_owned(),
    ))
}

fn entry_json(entry: &WithheldEntry) -> WithheldEntryJson {
    let reason = entry.cause.as_ref().map(|cause| if cause.is_revoked { "holder_revoked" } else { "probably_removed" });
    WithheldEntryJson {
        id: entry.id.to_string(),
        record: record(&entry.instance),
        checks: entry.checks,
        reason: reason.map(str::to_owned),
        holder: entry.cause.as_ref().map(|cause| cause.holder.clone()),
    }
}

async fn resolve(http: &HttpState, action: WithheldAction, body: Value) -> Result<Response, ErrorResponse> {
    let results = http.services.resolve_withheld(action, choice(body)?).await;
    let (mut ids, mut failed) = (Vec::new(), Vec::new());
    for (id, result) in results.map_err(|error| ErrorResponse::not_found(error.to_string()))? {
        match result {
            Ok(()) => ids.push(id.to_string()),
            Err(error) => failed.push(WithheldFailureJson { id: id.to_string(), error: error.to_string() }),
        }
    }
    Ok(ok(&WithheldOutcomeJson { done: in_words(action, ids.len(), failed.len()), ids, failed }))
}

/// An empty body must not mean all entries, because nothing undoes a discard.
fn choice(body: Value) -> Result<WithheldChoice, ErrorResponse> {
    let WithheldChoiceJson { ids, all } = read(body)?;
    match (ids.is_empty(), all) {
        (true, true) => Ok(WithheldChoice::All),
        (false, false) => Ok(WithheldChoice::Ids(ids.iter().map(|id| Key::from(id.as_str())).collect_tree())),
        _ => {
            Err(ErrorResponse::bad_request("the body must have either \"ids\" with at least one id, or \"all\": true"))
        }
    }
}

fn in_words(action: WithheldAction, done: usize, failed: usize) -> String {
    let what = match action {
        WithheldAction::Register => "registered again",
        WithheldAction::Discard => "discarded",
    };
    match (done, failed) {
        (0, 0) => "no entry is withheld at this agent".to_owned(),
        (1, 0) => format!("1 entry is {what}"),
        (_, 0) => format!("{done} entries are {what}"),
        _ => format!("{done} of {} entries are {what}", done + failed),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use tidings_core::ledger::metadata::ETCD_LEASE;
    use tidings_core::records::Instance;

    #[test]
    fn a_body_names_ids_or_all_but_not_both() {
        assert_eq!(choice(json!({ "all": true })).ok(), Some(WithheldChoice::All));
        assert_eq!(choice(json!({ "ids": ["a"] })).ok(), Some(WithheldChoice::Ids([Key::from("a")].into())));
        for wrong in [json!({}), json!({ "ids": [] }), json!({ "ids": ["a"], "all": true }), json!({ "id": "a" })] {
            assert!(choice(wrong.clone()).is_err(), "{wrong}");
        }
    }

    #[test]
    fn private_metadata_is_not_listed() {
        let instance = Instance::on_port("web", 80).unwrap().with_meta(ETCD_LEASE, "0/0").with_meta("rack", "b7");
        let entry = WithheldEntry { id: Key::from("web/1"), instance: Arc::new(instance), checks: 0, cause: None };
        assert_eq!(json!(entry_json(&entry))["record"]["meta"], json!({ "rack": "b7" }));
    }
}
