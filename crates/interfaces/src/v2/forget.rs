//! The handlers of `/v2` that remove members which are gone.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use tokio::task::JoinSet;

use super::query::flag;
use super::write::done;
use crate::operations::forget::{by_name, forget, refused, with_advice};
use crate::state::HttpState;
use tidings::registry::{ForgetRefusal, MemberChangeError};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_core::effect::InputError;
use tidings_core::membership::{Member, MemberState};
use tidings_core::node::FORGETS_MAX;
use tidings_core::view::Status;

/// How many members an error names.
const NAMED_MAX: usize = 5;

pub(super) async fn one(
    State(http): State<Arc<HttpState>>,
    Path(asked): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    let member = by_name(&http, &asked, flag(&query, "force")?).await?;
    Ok(done(format!("member {:?} ({}) is forgotten", &*member.name, member.peer.id)))
}

pub(super) async fn unreachable(
    State(http): State<Arc<HttpState>>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    let is_forced = flag(&query, "force")?;
    if http.reader.is_isolated() && !is_forced {
        return Err(refused(with_advice(&InputError::NotForgotten(ForgetRefusal::CutOff))));
    }
    let lost = lost_members(&http, is_forced);
    let is_joining_alone = http.registry.status() == Status::Joining && http.reader.members().len() <= 1;
    if is_forced && (http.fallback.end().await || is_joining_alone) {
        http.registry.seam().forget_saved_members()?;
        return Ok(done("the agent no longer waits for other members".to_owned()));
    }
    let mut refusals = Vec::new();
    for some in lost.chunks(FORGETS_MAX) {
        let mut under_way = JoinSet::new();
        for member in some {
            let (registry, member) = (http.registry.clone(), Arc::clone(member));
            under_way.spawn(async move { (forget(&registry, member.peer.id, is_forced).await, member) });
        }
        for (result, member) in under_way.join_all().await {
            match result {
                Ok(()) | Err(MemberChangeError::Refused(InputError::NotForgotten(ForgetRefusal::Gone { .. }))) => {}
                Err(MemberChangeError::Stopped(reason)) => return Err(reason.into()),
                Err(error) => refusals.push(format!("{:?}: {error}", &*member.name)),
            }
        }
    }
    let forgotten = format!("forgot {} of {} unreachable members", lost.len() - refusals.len(), lost.len());
    if refusals.is_empty() {
        return Ok(done(forgotten));
    }
    refusals.sort_unstable();
    refusals.truncate(NAMED_MAX);
    Err(refused(format!("{forgotten}; {}", refusals.join("; "))))
}

/// The members that count as unreachable, or are down without proof. An agent that is cut off reaches none, whatever
/// their states are.
fn lost_members(http: &HttpState, is_forced: bool) -> Vec<Arc<Member>> {
    let (me, is_isolated) = (http.registry.peer().id, http.reader.is_isolated());
    let is_lost = |member: &&Arc<Member>| match member.state {
        MemberState::Unreachable => true,
        MemberState::Suspect => is_forced,
        MemberState::Reachable => is_isolated && member.peer.id != me,
        MemberState::Down => !member.has_ended,
        MemberState::Left => false,
    };
    http.reader.members().iter().filter(is_lost).cloned().collect()
}
