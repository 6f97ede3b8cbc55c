//! The calls for leases. A lease of etcd is a [session](tidings_agent_runtime::services::session).

use std::collections::BTreeMap;
use std::error::Error as _;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tonic::Status;

use super::messages::{IdMessage, LeaseGrantRequest, LeaseLeasesResponse, LeaseResponse, LeaseTimeToLiveRequest};
use super::{EtcdApi, not_joined};
use crate::state::HttpState;
use tidings_agent_runtime::checks::CHECK_SPAN_MAX;
use tidings_agent_runtime::connections::ClientOrigin;
use tidings_agent_runtime::formats::etcd_entry::stated_status;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::grpc::{GrpcStream, limited};
use tidings_agent_runtime::services::session::{Renewal, SESSIONS_MAX, SessionError, SessionTerms, Sessions};
use tidings_core::ledger::IdSpace;

/// A shorter TTL is raised to this, as etcd does with its default settings.
const TTL_MIN_S: i64 = 2;

/// The id of a lease consists of these highest bits, random bits, and its TTL in the lowest bits. A client with several
/// endpoints may get a lease from one agent and put its key at the next, which must then know the TTL.
const ID_MARK: i64 = 0b0101 << 60;
const ID_MARK_MASK: i64 = 0b1111 << 60;
const ID_TTL_MASK: i64 = (1 << 22) - 1;

pub(super) fn start_sessions(http: &HttpState) -> Arc<Sessions> {
    Sessions::start(http.services.clone(), IdSpace::Etcd, stated_status, http.apis.deregister_after)
}

pub(super) fn grant(api: &EtcdApi, request: &LeaseGrantRequest) -> Result<LeaseResponse, Status> {
    let ttl_s = request.ttl.max(TTL_MIN_S);
    let max_s = whole_seconds(CHECK_SPAN_MAX);
    if ttl_s > max_s {
        return Err(Status::out_of_range(format!("the TTL of a lease must be at most {max_s} s, not {ttl_s} s")));
    }
    let random = RandomState::new().hash_one(0).cast_signed() & !(ID_MARK_MASK | ID_TTL_MASK);
    let id = if request.id == 0 { ID_MARK | random | ttl_s } else { request.id };
    let terms = SessionTerms { id, ttl: Duration::from_secs(ttl_s.cast_unsigned()) };
    api.sessions.open(terms).map_err(|error| failed(api, error))?;
    Ok(response(api, id, ttl_s))
}

/// The TTL of a lease with which a key is to be put.
pub(super) fn ttl_s(api: &EtcdApi, id: i64) -> Result<u32, Status> {
    let in_id = || (id & ID_MARK_MASK == ID_MARK && !api.sessions.has_ended(id)).then_some(id & ID_TTL_MASK);
    let ttl_s = api.sessions.ttl(id).map(whole_seconds).or_else(in_id).filter(|ttl_s| *ttl_s > 0);
    ttl_s.and_then(|ttl_s| ttl_s.try_into().ok()).ok_or_else(|| failed(api, SessionError::Unknown))
}

pub(super) async fn revoke(api: &EtcdApi, request: IdMessage) -> Result<LeaseResponse, Status> {
    let id = request.id;
    if !api.sessions.has_instances(id) && !api.sessions.has_ended(id) {
        // The client may have put a key at another agent just now.
        api.http.services.wait_for_gossip(Instant::now()).await;
    }
    if api.sessions.ttl(id).is_none() && api.http.knows_nothing() {
        return Err(not_joined());
    }
    // A lease without keys is known only at other agents. Its client must not get an error for that.
    ttl_s(api, id)?;
    api.sessions.close(id, api.http.asker()).await.map_err(|error| failed(api, error))?;
    Ok(response(api, 0, 0))
}

pub(super) fn time_to_live(api: &EtcdApi, request: &LeaseTimeToLiveRequest) -> LeaseResponse {
    let id = request.id;
    let Some((remaining, granted)) = api.sessions.remaining(id).zip(api.sessions.ttl(id)) else {
        return response(api, id, -1);
    };
    let keys = api.sessions.instance_ids(id).iter().filter(|_| request.keys).map(ToString::to_string).collect();
    LeaseResponse { granted_ttl: whole_seconds(granted), keys, ..response(api, id, whole_seconds(remaining)) }
}

pub(super) fn list(api: &EtcdApi) -> LeaseLeasesResponse {
    let leases = api.sessions.running().into_iter().map(|id| IdMessage { id }).collect();
    LeaseLeasesResponse { header: api.keyspace.read().header(), leases }
}

/// Renews leases as long as the client asks for it.
///
/// A lease that is renewed repeatedly over one stream also ends when the connection breaks. That holds only on
/// loopback, where a connection breaks only with its process.
pub(super) async fn keep_alive(api: Arc<EtcdApi>, mut stream: GrpcStream, origin: ClientOrigin) -> Result<(), Status> {
    // For each lease, its last renewal over this stream, unless that was the first.
    let mut repeated: BTreeMap<i64, Option<Renewal>> = BTreeMap::new();
    let broken = loop {
        let id = match stream.receive::<IdMessage>().await {
            Ok(Some(request)) => request.id,
            Err(error) if origin.is_loopback && error.source().is_some() => break error,
            ended => return ended.map(drop),
        };
        let renewal = renew(&api, id).await?;
        if repeated.len() < SESSIONS_MAX || repeated.contains_key(&id) {
            repeated.entry(id).and_modify(|last| *last = renewal).or_default();
        }
        // A TTL of 0 tells the client that the lease is gone.
        stream.send(&response(&api, id, renewal.map_or(0, |renewal| whole_seconds(renewal.terms.ttl)))).await?;
    };
    for renewal in repeated.into_values().flatten() {
        api.sessions.end_with_connection(renewal).await;
    }
    Err(broken)
}

/// The error of etcd. Clients recognise its errors by their exact text.
pub(super) fn failed(api: &EtcdApi, error: SessionError) -> Status {
    match error {
        SessionError::Unknown => Status::not_found("etcdserver: requested lease not found"),
        SessionError::Exists => Status::failed_precondition("etcdserver: lease already exists"),
        SessionError::TooMany => limited(&api.http.counters, "leases", SESSIONS_MAX),
        SessionError::Instance(error) => ErrorResponse::from(error).into(),
    }
}

/// Renews a lease; `None` if it is gone.
async fn renew(api: &EtcdApi, id: i64) -> Result<Option<Renewal>, Status> {
    match api.sessions.renew(id).await {
        Ok(renewal) => Ok(Some(renewal)),
        Err(SessionError::Unknown) => match api.http.why_outdated().filter(|_| !api.sessions.has_ended(id)) {
            Some(why) => Err(Status::unavailable(format!("{why}; try again"))),
            None => Ok(None),
        },
        Err(error) => Err(failed(api, error)),
    }
}

fn response(api: &EtcdApi, id: i64, ttl: i64) -> LeaseResponse {
    LeaseResponse { header: api.keyspace.read().header(), id, ttl, ..LeaseResponse::default() }
}

const fn whole_seconds(span: Duration) -> i64 {
    span.as_secs().cast_signed()
}
