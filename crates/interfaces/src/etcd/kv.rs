//! The calls that read and write keys.

use std::sync::Arc;

use axum::http::HeaderMap;
use prost::Message as _;
use tokio::time::Instant;
use tonic::Status;

use super::key_access::{check_key, check_value, own_folder};
use super::keyspace::KeyRange;
use super::messages::{
    DeleteRangeRequest, DeleteRangeResponse, KeyValue, PutRequest, PutResponse, RangeRequest, RangeResponse, RequestOp,
    ResponseOp, TxnRequest, TxnResponse,
};
use super::{EtcdApi, lease, needs_consensus, not_joined};
use tidings_agent_runtime::catalog::listing::has_lost_its_lease;
use tidings_agent_runtime::formats::etcd_entry::{EtcdEntry, NO_LEASE, service_of};
use tidings_agent_runtime::http::auth::TokenScope;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::LocalServiceError;
use tidings_agent_runtime::services::requester::{Requester, require_service};
use tidings_core::ledger::{IdSpace, Retention, SharedId};
use tidings_core::records::Instance;
use tidings_registrations::ledger::Removal;

/// Maximum number of operations in a transaction, as in etcd.
const TXN_OPERATIONS_MAX: usize = 128;

/// A transaction reads no further range once its response has this size.
const TXN_RESPONSE_BYTES_MAX: usize = 4 * 1024 * 1024;

pub(super) fn range(api: &EtcdApi, request: &RangeRequest) -> Result<RangeResponse, Status> {
    if api.http.knows_nothing() {
        return Err(not_joined());
    }
    let range = KeyRange::new(&request.key, &request.range_end);
    let keyspace = api.keyspace.read_range(&range);
    if request.revision > 0 && keyspace.is_outdated(request.revision, &range) {
        let text = format!("keys changed after revision {}, and tidings keeps only the latest", request.revision);
        return Err(Status::failed_precondition(text));
    }
    let mut found: Vec<&KeyValue> = keyspace.range(&range).map(|stored| &stored.kv).collect();
    let count = found.len() as i64;
    let is_within = |revision, min, max| revision >= min && (max == 0 || revision <= max);
    found.retain(|kv| {
        !request.count_only
            && is_within(kv.mod_revision, request.min_mod_revision, request.max_mod_revision)
            && is_within(kv.create_revision, request.min_create_revision, request.max_create_revision)
    });
    sort(&mut found, request);
    let limit = usize::try_from(request.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
    let mut kvs: Vec<_> = found.iter().copied().take(limit).cloned().collect();
    if request.keys_only {
        kvs.iter_mut().for_each(|kv| kv.value.clear());
    }
    Ok(RangeResponse { header: keyspace.header(), kvs, more: found.len() > limit, count })
}

fn sort(found: &mut [&KeyValue], request: &RangeRequest) {
    found.sort_by(|a, b| match request.sort_target {
        1 => a.version.cmp(&b.version),
        2 => a.create_revision.cmp(&b.create_revision),
        3 => a.mod_revision.cmp(&b.mod_revision),
        4 => a.value.cmp(&b.value),
        _ => a.key.cmp(&b.key),
    });
    if request.sort_order == 2 {
        found.reverse();
    }
}

pub(super) async fn put(api: &EtcdApi, request: &PutRequest) -> Result<PutResponse, Status> {
    let (instance, previous) = check_put(api, request)?;
    let registered = match lease_of(&instance) {
        Some(NO_LEASE) => api.http.services.register_lasting(instance, Vec::new()).await.map_err(Into::into),
        _ => api.sessions.register(instance).await,
    };
    registered.map_err(|error| lease::failed(api, error))?;
    Ok(PutResponse { header: api.keyspace.read().header(), prev_kv: previous.filter(|_| request.prev_kv) })
}

fn lease_of(instance: &Instance) -> Option<i64> {
    EtcdEntry::of(instance).map(|entry| entry.lease)
}

/// Returns the instance that a put registers, and the key that it replaces.
fn check_put(api: &EtcdApi, request: &PutRequest) -> Result<(Instance, Option<KeyValue>), Status> {
    let range = KeyRange::new(&request.key, &[]);
    let previous = api.keyspace.read_range(&range).range(&range).next().map(|stored| stored.kv.clone());
    let existing = || previous.as_ref().ok_or_else(|| Status::invalid_argument("etcdserver: key not found"));
    let lease = if request.ignore_lease { existing()?.lease } else { request.lease };
    let value = if request.ignore_value { &existing()?.value } else { &request.value };
    let refused = |why: &str| Status::invalid_argument(format!("cannot put the key {}: {why}", quoted(&request.key)));
    let (Ok(key), Ok(value)) = (str::from_utf8(&request.key), str::from_utf8(value)) else {
        return Err(refused("key and value must be UTF-8"));
    };
    let ttl_s = if lease == NO_LEASE { 0 } else { lease::ttl_s(api, lease)? };
    let mut instance = EtcdEntry { key, value, lease, ttl_s }.to_instance().map_err(|why| refused(&why))?;
    instance.namespace = api.http.apis.prefixes.namespace_of(key);
    api.sessions.check_registration(&instance).map_err(ErrorResponse::from)?;
    check_key(&api.http.apis.prefixes, key).and_then(|()| check_value(value)).map_err(ErrorResponse::from)?;
    if api.http.services.instance(&instance.id).is_some_and(|local| EtcdEntry::of(&local.instance).is_none()) {
        return Err(lease::failed(api, LocalServiceError::IdInUse { id: key.to_owned() }.into()));
    }
    Ok((instance, previous))
}

/// Deletes keys at all agents that have them. `asked_at` is when the request arrived.
pub(super) async fn delete_range(
    api: &EtcdApi,
    request: &DeleteRangeRequest,
    asked_at: Instant,
) -> Result<DeleteRangeResponse, Status> {
    let mut instances = instances_to_delete(api, request);
    if instances.is_empty() {
        // The client may have put the key at another agent just now.
        api.http.services.wait_for_gossip(asked_at).await;
        instances = instances_to_delete(api, request);
    }
    if instances.is_empty() && api.http.knows_nothing() {
        return Err(not_joined());
    }
    let range = KeyRange::new(&request.key, &request.range_end);
    let is_generated =
        request.range_end.is_empty() && api.keyspace.read_range(&range).range(&range).any(|key| key.is_generated);
    if is_generated && instances.is_empty() {
        let why = "it shows an instance that no client of etcd has registered; remove that with tidings deregister";
        return Err(Status::failed_precondition(format!("cannot delete the key {}: {why}", quoted(&request.key))));
    }
    let mut prev_kvs: Vec<_> = api
        .keyspace
        .read_range(&range)
        .range(&range)
        .filter(|key| !key.is_generated)
        .map(|key| key.kv.clone())
        .collect();
    let (http, removals) = (&api.http, removals(api, request, &instances));
    let removed = match str::from_utf8(&request.key).ok().and_then(|key| own_folder(&http.apis.prefixes, key)) {
        Some(service) => http.services.remove_of_service(service, removals, http.asker()).await,
        None => http.services.remove(removals, http.asker()).await,
    };
    removed.map_err(ErrorResponse::from)?;
    // A key of a stopped agent is in no list, but it has existed until now.
    let deleted = prev_kvs.len().max(instances.iter().filter(|one| !has_lost_its_lease(one)).count()) as i64;
    prev_kvs.retain(|_| request.prev_kv);
    Ok(DeleteRangeResponse { header: api.keyspace.read().header(), deleted, prev_kvs })
}

/// The keyspace lacks the instances that are expired, in maintenance, or at a stopped agent. They must go too.
fn instances_to_delete(api: &EtcdApi, request: &DeleteRangeRequest) -> Vec<Arc<Instance>> {
    let prefix = match (str::from_utf8(&request.key), request.range_end.is_empty()) {
        (Ok(key), true) => SharedId::prefix_of_name(IdSpace::Etcd, key),
        _ => SharedId::prefix(IdSpace::Etcd, deleted_prefix(request).unwrap_or_default()),
    };
    let range = KeyRange::new(&request.key, &request.range_end);
    let mut copies = api.http.services.current_with_prefix(&prefix);
    copies.retain(|copy| range.contains(copy.instance.id().as_str().as_bytes()));
    copies.iter().map(|copy| copy.instance.unpack()).collect()
}

/// The deletion of a key or a prefix also ends what this agent has not seen. Another range ends the `known` keys.
fn removals(api: &EtcdApi, request: &DeleteRangeRequest, known: &[Arc<Instance>]) -> Vec<Removal> {
    if let Some(prefix) = deleted_prefix(request) {
        return vec![Removal::Prefix(SharedId::prefix(IdSpace::Etcd, prefix))];
    }
    let key = str::from_utf8(&request.key).ok().filter(|key| request.range_end.is_empty() && service_of(key).is_some());
    let unseen = key
        .filter(|_| known.is_empty())
        .map(|key| SharedId::new(IdSpace::Etcd, key, api.http.apis.prefixes.namespace_of(key).as_deref(), None));
    let ids = known.iter().filter_map(|instance| SharedId::of(instance)).chain(unseen);
    ids.map(|id| Removal::Id(id, Retention::Lasting)).collect()
}

/// The prefix, if the range is that of all keys which begin with one.
fn deleted_prefix(request: &DeleteRangeRequest) -> Option<&str> {
    match (&request.key[..], &request.range_end[..]) {
        ([] | [0], [0]) => Some(""),
        ([start @ .., last], [same @ .., next]) if start == same && last.checked_add(1) == Some(*next) => {
            str::from_utf8(&request.key).ok().filter(|prefix| !prefix.contains(char::is_control))
        }
        _ => None,
    }
}

/// Checks all operations of a transaction, and then runs one after the other.
pub(super) async fn txn(api: &EtcdApi, request: &TxnRequest, headers: &HeaderMap) -> Result<TxnResponse, Status> {
    if !request.compare.is_empty() {
        return Err(needs_consensus("comparisons, and so locks and elections,"));
    }
    if request.success.len() > TXN_OPERATIONS_MAX {
        let count = request.success.len();
        return Err(Status::invalid_argument(format!("{count} operations, the limit is {TXN_OPERATIONS_MAX}")));
    }
    let asked_at = Instant::now();
    let checked = request.success.iter().map(|bytes| check_operation(api, bytes, headers));
    let mut responses = Vec::new();
    for operation in checked.collect::<Result<Vec<_>, _>>()? {
        let mut response = ResponseOp::default();
        if let Some(request) = &operation.range {
            if responses.iter().map(ResponseOp::encoded_len).sum::<usize>() > TXN_RESPONSE_BYTES_MAX {
                let text = format!("the response exceeds {TXN_RESPONSE_BYTES_MAX} bytes; read the ranges one by one");
                return Err(Status::resource_exhausted(text));
            }
            response.range = Some(range(api, request)?);
        } else if let Some(request) = &operation.put {
            response.put = Some(put(api, request).await?);
        } else if let Some(request) = &operation.delete_range {
            response.delete_range = Some(delete_range(api, request, asked_at).await?);
        }
        responses.push(response);
    }
    Ok(TxnResponse { header: api.keyspace.read().header(), succeeded: true, responses })
}

fn check_operation(api: &EtcdApi, bytes: &[u8], headers: &HeaderMap) -> Result<RequestOp, Status> {
    let operation = RequestOp::decode(bytes).map_err(|error| Status::invalid_argument(error.to_string()))?;
    if operation.range.is_none() {
        api.authorize(headers, TokenScope::Write)?;
    }
    match (&operation.range, &operation.put, &operation.delete_range) {
        (None, None, Some(request)) if Requester::limited().is_some() => {
            let deleted = instances_to_delete(api, request);
            deleted.iter().try_for_each(|one| require_service(&one.service)).map_err(ErrorResponse::from)?;
        }
        (Some(_), None, None) | (None, None, Some(_)) => {}
        (None, Some(request), None) => drop(check_put(api, request)?),
        _ => return Err(Status::unimplemented("an operation of a transaction must be a get, a put or a delete")),
    }
    Ok(operation)
}

/// The beginning of a key, for an error message.
fn quoted(key: &[u8]) -> String {
    format!("{:?}", String::from_utf8_lossy(&key[..key.len().min(128)]))
}
