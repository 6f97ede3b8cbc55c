//! What several APIs do with the agent's member, each in its own words.

pub(crate) mod forget;
pub(crate) mod join;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;

use super::state::HttpState;
use tidings::registry::Drained;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_core::collect::CollectTree as _;
use tidings_core::declared_counter::DeclaredCounter;
use tidings_core::membership::{Member, NodeId};

/// Every metric by name: of the member, the registered services, the HTTP server and DNS.
pub(crate) async fn metrics(http: &HttpState) -> Result<BTreeMap<&'static str, u64>, ErrorResponse> {
    let stats = http.registry.seam().member_stats().await?;
    let of_agent = agent_counters(http).map(|(counter, value)| (counter.name, value));
    Ok(stats.each().chain(of_agent).collect_tree())
}

/// The counters of the registered services, of the HTTP server, and of DNS if it runs.
pub(crate) fn agent_counters(http: &HttpState) -> impl Iterator<Item = (&'static DeclaredCounter, u64)> {
    let of_dns = http.dns.iter().flat_map(|dns| dns.read().declared());
    http.services.stats().declared().chain(http.stats().declared()).chain(of_dns)
}

/// Finds a member by name or id. A name takes precedence over an id. If several members have the name, one that is
/// present takes precedence.
pub(crate) fn member(http: &HttpState, asked: &str) -> Result<Arc<Member>, ErrorResponse> {
    let members = http.reader.members();
    let named = members.iter().filter(|member| *member.name == *asked).max_by_key(|member| member.state.is_present());
    let id = || u64::from_str_radix(asked, 16).ok().filter(|_| asked.len() == 16).map(NodeId);
    let found = named.or_else(|| id().and_then(|id| members.iter().find(|member| member.peer.id == id)));
    found.cloned().ok_or_else(|| ErrorResponse::not_found(format!("no member {asked:?} is known")))
}

/// Drains the member to the end, even if the client disconnects. A drain that is cancelled would leave the member
/// draining for ever.
pub(crate) async fn drain_all(http: &Arc<HttpState>, timeout: Duration) -> Result<Drained, ErrorResponse> {
    let http = Arc::clone(http);
    let drained = tokio::spawn(async move { http.registry.drain(timeout).await }).await;
    let drained = drained.map_err(|error| {
        ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, format!("the drain was cut off: {error}"))
    })?;
    drained.map_err(Into::into)
}
