//! Removes a member that an operator says is gone.

use std::sync::Arc;

use axum::http::StatusCode;

use crate::state::HttpState;
use tidings::Registry;
use tidings::registry::{ForgetRefusal, MemberChangeError};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_core::effect::InputError;
use tidings_core::membership::{Member, MemberState, NodeId};

/// Finds an unreachable member by name or id, and declares it gone at the request of an operator.
pub(crate) async fn by_name(http: &HttpState, asked: &str, is_forced: bool) -> Result<Arc<Member>, ErrorResponse> {
    let member = super::member(http, asked)?;
    if let Some(within) = member.back_within.filter(|_| member.state == MemberState::Reachable) {
        return Err(refused(format!(
            "{asked:?} is restarting, and goes by itself unless it is back within {within:?}"
        )));
    }
    match forget(&http.registry, member.peer.id, is_forced).await {
        Ok(()) => Ok(member),
        Err(MemberChangeError::Stopped(reason)) => Err(reason.into()),
        Err(MemberChangeError::Refused(error)) => Err(refused(with_advice(&error))),
        Err(error) => Err(refused(error.to_string())),
    }
}

pub(crate) async fn forget(registry: &Registry, id: NodeId, is_forced: bool) -> Result<(), MemberChangeError> {
    if is_forced { registry.force_forget(id).await } else { registry.forget(id).await }
}

pub(crate) fn with_advice(error: &InputError) -> String {
    match error {
        InputError::NotForgotten(ForgetRefusal::CutOff) => {
            format!("{error}; if all others are gone for good, use tidings forget --unreachable --force")
        }
        _ => error.to_string(),
    }
}

pub(crate) fn refused(message: String) -> ErrorResponse {
    ErrorResponse::new(StatusCode::CONFLICT, message)
}
