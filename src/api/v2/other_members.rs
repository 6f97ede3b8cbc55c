//! The parameter `member` of `/v2`: changes of any member's instances, and the counters and settings of any member.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::StatusCode;
use axum::response::Response;

use super::json::{ok, record};
use super::types::ChangedInstanceJson;
use crate::api::operations::{member, metrics};
use crate::api::state::HttpState;
use crate::http::error_response::ErrorResponse;
use crate::http::query::QueryString;
use crate::services::owner::InstanceChange;
use tidings::driver::operator::{ChangedInstance, MemberSettings, TokenRule};
use tidings_core::collect::CollectTree as _;
use tidings_core::membership::Member;
use tidings_core::records::Key;

/// As the value of `member`: whichever member has the instance, this agent first.
const ANY_MEMBER: &str = "*";

/// The most owners that the error about an ambiguous id names.
const OWNERS_NAMED_MAX: usize = 16;

/// Has the member `asked` change its instance, and responds when it has done so.
pub(super) async fn change_instance(
    http: &HttpState,
    asked: &str,
    id: &str,
    change: InstanceChange,
) -> Result<Response, ErrorResponse> {
    let id = Key::from(id);
    let owner = if asked == ANY_MEMBER { only_owner(http, &id)? } else { member(http, asked)? };
    let changed = http.services.change_at(owner.peer.id, &id, change, http.asker()).await?;
    Ok(ok(&ChangedInstanceJson {
        done: format!("instance {:?} of {} {}", id.as_str(), owner.name, outcome(&changed)),
        member: Arc::clone(&owner.name),
        member_id: owner.peer.id.to_string(),
        record: record(&Arc::new(changed.record)),
    }))
}

/// The counters of the member that the query names, or else of this agent.
pub(super) async fn stats_of(http: &HttpState, query: &QueryString) -> Result<BTreeMap<String, u64>, ErrorResponse> {
    Ok(match other_member(http, query)? {
        Some(other) => http.registry.stats_of(other.peer.id, has_read_token(http)).await?,
        None => metrics(http).await?.into_iter().map(|(name, value)| (name.to_owned(), value)).collect_tree(),
    })
}

/// The settings of the member that the query names, or else of this agent.
pub(super) async fn settings_of(http: &HttpState, query: &QueryString) -> Result<MemberSettings, ErrorResponse> {
    Ok(match other_member(http, query)? {
        Some(other) => http.registry.settings_of(other.peer.id, has_read_token(http)).await?,
        None => MemberSettings {
            settings: http.config.settings().iter().cloned().map(Into::into).collect(),
            ..http.registry.operator_desk().settings()
        },
    })
}

fn other_member(http: &HttpState, query: &QueryString) -> Result<Option<Arc<Member>>, ErrorResponse> {
    let asked = query.value("member").map(|asked| member(http, asked)).transpose()?;
    Ok(asked.filter(|asked| asked.peer.id != http.registry.id()))
}

/// Whether the middleware has checked a token of a request that only reads.
fn has_read_token(http: &HttpState) -> bool {
    http.config.token_rule() == TokenRule::Always
}

/// The one member that has an instance with this id. The last known instances of members that are down count only if
/// no other member has the id.
fn only_owner(http: &HttpState, id: &Key) -> Result<Arc<Member>, ErrorResponse> {
    if http.services.instance(id).is_some() {
        return member(http, &http.registry.id().to_string());
    }
    let services = http.reader.services();
    let all = services.iter().flat_map(|service| service.packed()).filter(|one| one.instance.id() == id);
    let (imports, own): (Vec<_>, Vec<_>) = all.partition(|one| one.instance.origin().is_some());
    let (present, lost): (Vec<_>, Vec<_>) = own.into_iter().partition(|one| one.is_present);
    let shown: String = id.as_str().chars().take(64).collect();
    match if present.is_empty() { &lost[..] } else { &present[..] } {
        [] if http.knows_nothing() => Err(http.cannot_tell()),
        [] => Err(match imports.first().and_then(|one| one.instance.origin()) {
            Some(origin) => {
                let text = format!("the instance {shown:?} is imported from {}; change it there", origin.source);
                ErrorResponse::new(StatusCode::CONFLICT, text)
            }
            None => ErrorResponse::not_found(format!("no member has an instance {shown:?}")),
        }),
        [only] => Ok(Arc::clone(&only.member)),
        several => {
            let mut names: Vec<&str> = several.iter().map(|one| &*one.member.name).collect();
            names.sort_unstable();
            names.truncate(OWNERS_NAMED_MAX);
            let text = format!(
                "{} members have an instance {shown:?}: {}; name one with --member or ?member=",
                several.len(),
                names.join(", ")
            );
            Err(ErrorResponse::new(StatusCode::CONFLICT, text))
        }
    }
}

fn outcome(ChangedInstance { record, is_withdrawn, drain }: &ChangedInstance) -> String {
    match (drain, is_withdrawn) {
        (Some(drain), _) => {
            format!("is withdrawn; {} of {} members knew before that it was draining", drain.confirmed, drain.members)
        }
        (None, true) => "is withdrawn".to_owned(),
        (None, false) => format!("has the status {} and weight {}", record.status.as_str(), record.weight),
    }
}
