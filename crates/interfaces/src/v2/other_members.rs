//! The parameter `member` of `/v2`: changes of any member's instances, and the counters and settings of any member.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use axum::http::StatusCode;
use axum::response::Response;

use super::json::{ok, record};
use super::types::ChangedInstanceJson;
use crate::operations::{member, metrics};
use crate::state::HttpState;
use tidings::internal::operator::{ChangedInstance, MemberSettings, TokenRule};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::local_user::LocalUser;
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::services::owner::InstanceChange;
use tidings_core::collect::CollectTree as _;
use tidings_core::ledger::{Replica, ReplicaPresence};
use tidings_core::membership::{Member, NodeId};
use tidings_core::own::FieldChange;
use tidings_core::records::{Instance, InstanceStatus, Key};

/// As the value of `member`: whichever member has the instance, this agent first.
const ANY_MEMBER: &str = "*";

/// The most owners that the error about an ambiguous id names.
const OWNERS_NAMED_MAX: usize = 16;

/// Changes the instance of the member `asked`, and responds when that is done.
pub(super) async fn change_instance(
    http: &HttpState,
    asked: &str,
    id: &str,
    change: InstanceChange,
) -> Result<Response, ErrorResponse> {
    let id = Key::from(id);
    let named = (asked != ANY_MEMBER).then(|| member(http, asked)).transpose()?.map(|member| member.peer.id);
    let is_here = http.services.instance(&id).is_some();
    let named = named.or(is_here.then(|| http.registry.id()));
    let shared = http.services.with_writes(|writes| writes.ledger().current_with_key(&id, named));
    let owner = match named {
        Some(named) => shared.first().map_or(named, |copy| copy.holder),
        None => only_owner(http, &id, &shared)?,
    };
    if let Some(user) = LocalUser::current().filter(|_| !is_on_this_machine(http, owner)) {
        user.require_operator("a change of an instance of another machine")?;
    }
    let name = http.services.member_name(owner);
    let copy = shared.iter().find(|copy| copy.holder == owner);
    let changed = match copy {
        Some(copy) => http.services.change_shared(copy, change.clone(), http.asker()).await?,
        None => http.services.change_at(owner, &id, change.clone(), http.asker()).await?,
    };
    let done = match (copy.is_some_and(Replica::has_departed), changed.is_withdrawn) {
        (true, true) => format!("instance {:?} of a stopped agent is withdrawn", id.as_str()),
        (true, false) => format!("instance {:?} of a stopped agent has this change when it returns", id.as_str()),
        (false, false) if stays_in_maintenance(&change, &changed.record) => format!(
            "instance {:?} is still in maintenance: either its program has set that status, and must end it, or all of \
             {name} or its machine is in maintenance, which tidings maint off at the agent there ends",
            id.as_str()
        ),
        (false, _) => format!("instance {:?} of {name} {}", id.as_str(), outcome(&changed)),
    };
    Ok(ok(&ChangedInstanceJson {
        done,
        member: name.into(),
        member_id: owner.to_string(),
        record: record(&Arc::new(changed.record)),
    }))
}

fn is_on_this_machine(http: &HttpState, member: NodeId) -> bool {
    let own = http.registry.peer();
    let is_here = |ip: IpAddr| ip == own.addr.ip() || ip.to_canonical().is_loopback();
    member == own.id || http.reader.members().iter().any(|one| one.peer.id == member && is_here(one.peer.addr.ip()))
}

fn stays_in_maintenance(change: &InstanceChange, record: &Instance) -> bool {
    *change == FieldChange::Maintenance(None).into() && matches!(record.status, InstanceStatus::Maintenance(_))
}

/// The counters of the member that the query names, or else of this agent.
pub(super) async fn stats_of(http: &HttpState, query: &QueryString) -> Result<BTreeMap<String, u64>, ErrorResponse> {
    Ok(match other_member(http, query)? {
        Some(other) => http.registry.seam().stats_of(other.peer.id, has_read_token(http)).await?,
        None => metrics(http).await?.into_iter().map(|(name, value)| (name.to_owned(), value)).collect_tree(),
    })
}

/// The settings of the member that the query names, or else of this agent.
pub(super) async fn settings_of(http: &HttpState, query: &QueryString) -> Result<MemberSettings, ErrorResponse> {
    Ok(match other_member(http, query)? {
        Some(other) => http.registry.seam().settings_of(other.peer.id, has_read_token(http)).await?,
        None => MemberSettings {
            settings: http.config.settings().iter().cloned().map(Into::into).collect(),
            ..http.registry.seam().operator_desk().settings()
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

/// The one member that has an instance with this id. The last known instances of members that are down or
/// stopped count only if no other member has the id.
fn only_owner(http: &HttpState, id: &Key, shared: &[Replica]) -> Result<NodeId, ErrorResponse> {
    let services = http.reader.services();
    let all = services.iter().flat_map(|service| service.packed()).filter(|one| one.instance.id() == id);
    let (imports, own): (Vec<_>, Vec<_>) = all.partition(|one| one.instance.origin().is_some());
    let own = own.iter().filter(|one| !one.instance.is_shared()).map(|one| (one.member.peer.id, one.is_present));
    let holders = shared.iter().map(|copy| (copy.holder, copy.presence == ReplicaPresence::Present));
    let (present, lost): (Vec<_>, Vec<_>) = own.chain(holders).partition(|(_, is_present)| *is_present);
    let shown: String = id.as_str().chars().take(64).collect();
    match if present.is_empty() { &lost[..] } else { &present[..] } {
        [] if http.why_outdated().is_some() => Err(http.cannot_tell()),
        [] => Err(match imports.first().and_then(|one| one.instance.origin()) {
            Some(origin) => {
                let text = format!("the instance {shown:?} is imported from {}; change it there", origin.source);
                ErrorResponse::new(StatusCode::CONFLICT, text)
            }
            None => {
                http.services.check_not_unseen(id)?;
                ErrorResponse::not_found(format!("no member has an instance {shown:?}"))
            }
        }),
        [(only, _)] => Ok(*only),
        several => {
            let mut names: Vec<_> = several.iter().map(|(owner, _)| http.services.member_name(*owner)).collect();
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
    let end = super::write::drain_end(record);
    match (drain, is_withdrawn) {
        (Some(drain), _) => {
            format!("is {end}; {} of {} members knew before that it was draining", drain.confirmed, drain.members)
        }
        (None, true) => "is withdrawn".to_owned(),
        (None, false) => format!("has the status {} and weight {}", record.status.as_str(), record.weight),
    }
}
