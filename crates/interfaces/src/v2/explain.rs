//! Why a member or an instance is in its state, in words.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;

use super::json::{instance_json, member_with_troubles, ok};
use super::types::{CauseJson, ExplanationJson, InstanceExplanationJson, MemberJson, millis};
use crate::state::HttpState;
use tidings::internal::Explanation;
use tidings_agent_runtime::catalog::caller::all_for_caller;
use tidings_agent_runtime::catalog::listing::{listed, listed_with_id, services_with};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::verdicts::calls::{LEAVE_LOOPBACK, ON_REMOTE_LOOPBACK};
use tidings_core::membership::Member;
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::view::ServiceInstance;

pub(super) async fn member(
    State(http): State<Arc<HttpState>>,
    Path(asked): Path<String>,
) -> Result<Response, ErrorResponse> {
    let explanation = explain(&http, &*super::member(&http, &asked)?).await?;
    Ok(ok(&ExplanationJson {
        member: MemberJson {
            fault: explanation.fault.map(|fault| fault.as_str().to_owned()),
            ..member_with_troubles(&http, &explanation.member)
        },
        finding: explanation.standing.finding.as_str().to_owned(),
        incarnation: explanation.standing.incarnation,
        by: explanation.standing.by.to_string(),
        by_member: explanation.published_by,
        confirmations: explanation.standing.confirmations,
        confirmed_by: explanation.story.confirmed_by,
        rtt_us: explanation.rtt.map(|rtt| rtt.smoothed.as_micros() as u64),
        stall_figure_ms: millis(explanation.stall_figure),
        allowed_pause_ms: millis(explanation.allowed_pause),
        cause: CauseJson {
            reason: explanation.reason,
            told_by: explanation.told_by,
            missing: explanation.missing.map(|missing| missing.to_string()),
            history: explanation.story.steps,
        },
    }))
}

pub(super) async fn instance(
    State(http): State<Arc<HttpState>>,
    Path((asked, id)): Path<(String, String)>,
) -> Result<Response, ErrorResponse> {
    let member = match super::member(&http, &asked) {
        Ok(member) => member,
        Err(unknown) => return explain_import(&http, &asked, &id).ok_or(unknown),
    };
    let services =
        services_with(&http.reader, |one| one.member.peer.id == member.peer.id && one.instance.id().as_str() == id);
    let services = all_for_caller(services);
    let key = Key::from(id.as_str());
    let mut all = services.iter().flat_map(|service| listed_with_id(service, &key));
    let found = all.find(|one| one.member.peer.id == member.peer.id);
    let found = found.ok_or_else(|| ErrorResponse::not_found(format!("{} has no instance {id:?}", member.name)))?;
    let Explanation { reason, mut story, mut told_by, mut missing, .. } = explain(&http, &member).await?;
    if reason.is_none() {
        let checks = http.registry.seam().failed_checks(&found).await?;
        (told_by, missing) = (member.name.to_string(), checks.as_ref().err().cloned());
        story = checks.unwrap_or_default();
    }
    let reason = reason.map(|reason| format!("its member {} is {}: {reason}", member.name, member.state.as_str()));
    let cause = CauseJson {
        reason: reason.or_else(|| why_no_calls(&found)),
        told_by,
        missing: missing.map(|missing| missing.to_string()),
        history: story.steps,
    };
    Ok(ok(&InstanceExplanationJson { instance: instance_json(&http, found), cause }))
}

/// The explanation of an import, if `stand_in` is the id of the member that it is shown with.
fn explain_import(http: &HttpState, stand_in: &str, id: &str) -> Option<Response> {
    let is_it = |member: &Member, key: &Key| key.as_str() == id && member.peer.id.to_string() == stand_in;
    let services = all_for_caller(services_with(&http.reader, |one| is_it(&one.member, one.instance.id())));
    let found = services.iter().flat_map(listed).find(|one| is_it(&one.member, &one.instance.id))?;
    let origin = found.instance.origin.as_ref()?;
    let source = &origin.source;
    let stale = origin.stale_since.map_or("", |_| "; no importer reaches that source, so this is the last known state");
    let cause = CauseJson {
        reason: why_no_calls(&found),
        told_by: source.to_string(),
        missing: Some(format!("it is imported from {source}, which alone knows its checks{stale}")),
        history: Vec::new(),
    };
    Some(ok(&InstanceExplanationJson { instance: instance_json(http, found), cause }))
}

/// Why an instance of a reachable member gets no calls; `None` if it does.
fn why_no_calls(one: &ServiceInstance) -> Option<String> {
    let why = || format!("it is {ON_REMOTE_LOOPBACK}; {LEAVE_LOOPBACK}");
    why_not_serving(&one.instance).or_else(|| one.is_out_of_reach().then(why))
}

/// Why the status of an instance is not healthy; `None` if it is.
pub(super) fn why_not_serving(instance: &Instance) -> Option<String> {
    Some(match &instance.status {
        InstanceStatus::Passing | InstanceStatus::Warning => return None,
        _ if instance.meta.contains_key(Instance::LEASE_EXPIRED) => "its lease has run out".to_owned(),
        InstanceStatus::Maintenance(reason) if reason.is_empty() => "it is in maintenance".to_owned(),
        InstanceStatus::Maintenance(reason) => format!("it is in maintenance ({reason})"),
        InstanceStatus::Critical => "its health is critical".to_owned(),
        status => format!("it is {status}"),
    })
}

async fn explain(http: &HttpState, member: &Member) -> Result<Explanation, ErrorResponse> {
    let explanation = http.registry.seam().explain(member.peer.id).await?;
    explanation.ok_or_else(|| ErrorResponse::not_found(format!("no member {:?} is known", member.name)))
}
