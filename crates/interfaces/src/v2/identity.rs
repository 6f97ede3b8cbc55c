//! `/v2/identity`: the identities of the members, and the rules that operators sign.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;

use super::json::ok;
use super::types::{IdentityJson, MemberCertificateJson, RulesSpreadJson, SignedRulesJson};
use super::write::{done, read};
use crate::state::HttpState;
use tidings::MemberState;
use tidings::internal::{ApplyRulesError, unix_ms};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_core::identity::{Certified, RulesError, SignedRules};

pub(super) async fn show(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    let registry = &http.registry;
    let state = registry.seam().identity_state().ok_or_else(no_identity)?;
    let (mut members, mut without_identity) = (Vec::new(), Vec::new());
    for member in registry.members().iter().filter(|member| member.state.is_present()) {
        match registry.seam().certificate_of(member.peer.id) {
            Some(certified) => members.push(certificate(&member.name, &certified)),
            None => without_identity.push(Arc::clone(&member.name)),
        }
    }
    Ok(ok(&IdentityJson {
        cluster: http.cluster.to_string(),
        own: certificate(registry.name(), &state.own),
        mode: state.mode,
        operators: state.operators.clone(),
        members,
        without_identity,
        offending_members: state.figures.offending_members,
        rules: state.rules.access().rules().clone(),
        signed_rules: state.rules.signed().map(SignedRulesJson::from).collect(),
        rules_signature: state.figures.rules_signature,
        refused_rules: state.figures.refused_rules.as_ref().map(|refused| refused.why.clone()),
        void_revocations: state.rules.void_revocations().iter().map(ToString::to_string).collect(),
        now: Some(unix_ms() / 1_000),
    }))
}

pub(super) async fn rules_spread(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    let registry = &http.registry;
    registry.seam().identity_state().ok_or_else(no_identity)?;
    let has_rules = registry.seam().members_with_rules().await?;
    let (mut with_rules, mut without_rules, mut silent) = (Vec::new(), Vec::new(), Vec::new());
    for member in registry.members().iter() {
        let list = match has_rules.get(&member.peer.id) {
            None if member.peer.id != registry.id() => continue,
            None | Some(true) => &mut with_rules,
            Some(false) if member.state == MemberState::Reachable => &mut without_rules,
            Some(false) => &mut silent,
        };
        list.push(member.name.to_string());
    }
    let alone = http.knows_nothing() || http.reader.is_alone() || http.reader.is_isolated();
    Ok(ok(&RulesSpreadJson { with_rules, without_rules, silent, alone }))
}

pub(super) async fn apply_rules(
    State(http): State<Arc<HttpState>>,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    let signed = SignedRules::try_from(&read::<SignedRulesJson>(body)?)
        .map_err(|error| ErrorResponse::bad_request(format!("chain and signature must be Base64: {error}")))?;
    if !http.registry.seam().apply_rules(signed).await.map_err(refusal)? {
        let text = "the agent has these or later rules already; read them, and retry the change";
        return Err(ErrorResponse::new(StatusCode::CONFLICT, text));
    }
    Ok(done("the rules are in force"))
}

fn certificate(member: &str, certified: &Certified) -> MemberCertificateJson {
    let &Certified { ref identity, not_before, not_after } = certified;
    MemberCertificateJson { member: member.into(), identity: identity.to_string(), not_before, not_after }
}

fn no_identity() -> ErrorResponse {
    ErrorResponse::new(StatusCode::CONFLICT, "this agent has no identity; ask one that runs with --identity")
}

fn refusal(error: ApplyRulesError) -> ErrorResponse {
    let status = match error {
        ApplyRulesError::NoIdentity => return no_identity(),
        ApplyRulesError::Stopped(reason) => return reason.into(),
        ApplyRulesError::Rules(RulesError::Malformed(_) | RulesError::TooLarge(_)) => StatusCode::BAD_REQUEST,
        ApplyRulesError::Rules(_) => StatusCode::CONFLICT,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    };
    ErrorResponse::new(status, error.to_string())
}
