//! The leases of etcd clients. Each stands for the leases of the instances that were put with it.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error as _;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;
use tonic::Status;

use super::entry::EtcdEntry;
use super::keyspace::SharedKeyspace;
use super::messages::{IdMessage, LeaseGrantRequest, LeaseLeasesResponse, LeaseResponse, LeaseTimeToLiveRequest};
use crate::api::state::HttpState;
use crate::checks::CHECK_SPAN_MAX;
use crate::connections::ClientOrigin;
use crate::http::error_response::ErrorResponse;
use crate::http::grpc::{GrpcStream, limited};
use crate::services::{Lease, LocalServiceError};
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::view::ServiceInstance;

/// Maximum number of leases at one agent.
const ETCD_LEASES_MAX: usize = 16_384;

/// A lease with this many keys forgets those that it no longer holds.
const KEYS_CLEANED_FROM: usize = 16;

/// A shorter TTL is raised to this, as etcd does with its default settings.
const TTL_MIN_S: i64 = 2;

/// How long a keep-alive for an unknown lease waits for keys that were just put at another agent.
const GOSSIP_WAIT: Duration = Duration::from_millis(250);

/// The id of a lease consists of these highest bits, random bits, and its TTL in the lowest bits. A client with several
/// endpoints may get a lease from one agent and put its key at the next, which must then know the TTL.
const ID_MARK: i64 = 0b0101 << 60;
const ID_MARK_MASK: i64 = 0b1111 << 60;
const ID_TTL_MASK: i64 = (1 << 22) - 1;

pub(super) struct EtcdLeases {
    http: Arc<HttpState>,
    keyspace: Arc<SharedKeyspace>,
    table: Mutex<BTreeMap<i64, EtcdLease>>,
}

struct EtcdLease {
    ttl_s: u32,
    /// `None` if the lease has ended with its connection.
    renewed_at: Option<Instant>,
    /// The keys that were put with this lease. Some may have been deleted since, or put with another lease.
    keys: BTreeSet<Key>,
    is_revoked: bool,
}

impl EtcdLease {
    fn new(ttl_s: u32) -> Self {
        Self { ttl_s, renewed_at: Some(Instant::now()), keys: BTreeSet::new(), is_revoked: false }
    }

    fn remaining(&self) -> Option<Duration> {
        Duration::from_secs(self.ttl_s.into()).checked_sub(self.renewed_at?.elapsed()).filter(|_| !self.is_revoked)
    }
}

impl EtcdLeases {
    /// Begins with the leases of the instances that were saved in the data directory.
    pub(super) fn restore(http: Arc<HttpState>, keyspace: Arc<SharedKeyspace>) -> Self {
        let mut table = BTreeMap::new();
        for local in http.services.instances() {
            if let Some(entry) = EtcdEntry::of(&local.instance) {
                table
                    .entry(entry.lease)
                    .or_insert_with(|| EtcdLease::new(entry.ttl_s))
                    .keys
                    .insert(local.instance.id.clone());
            }
        }
        Self { http, keyspace, table: Mutex::new(table) }
    }

    pub(super) fn grant(&self, request: &LeaseGrantRequest) -> Result<LeaseResponse, Status> {
        let (ttl, max) = (request.ttl.max(TTL_MIN_S), CHECK_SPAN_MAX.as_secs() as i64);
        if ttl > max {
            return Err(Status::out_of_range(format!("the TTL of a lease must be at most {max} s, not {ttl} s")));
        }
        let random = RandomState::new().hash_one(0).cast_signed() & !(ID_MARK_MASK | ID_TTL_MASK);
        let id = if request.id == 0 { ID_MARK | random | ttl } else { request.id };
        let mut table = self.table_with_room(id)?;
        if table.get(&id).is_some_and(|lease| lease.remaining().is_some()) {
            return Err(Status::failed_precondition("etcdserver: lease already exists"));
        }
        table.insert(id, EtcdLease::new(ttl as u32));
        drop(table);
        Ok(self.response(id, ttl))
    }

    /// The TTL of a lease with which a key is to be put.
    pub(super) fn ttl_s(&self, id: i64) -> Result<u32, Status> {
        let ttl_s = match self.table().get(&id) {
            Some(lease) => self.is_valid(id, lease).then_some(lease.ttl_s),
            None => (id & ID_MARK_MASK == ID_MARK).then_some((id & ID_TTL_MASK) as u32),
        };
        ttl_s.filter(|ttl_s| *ttl_s > 0).ok_or_else(not_found)
    }

    /// Registers the instance of an [`EtcdEntry`].
    pub(super) async fn register(&self, instance: Instance) -> Result<(), Status> {
        let EtcdEntry { lease: id, ttl_s, .. } = EtcdEntry::of(&instance).expect("callers pass only such instances");
        let key = instance.id.clone();
        if let Some(local) = self.http.services.instance(&key) {
            let in_use = || failed(LocalServiceError::IdInUse { id: key.to_string() });
            // go-zero puts its key again when it sees the deletion. That must not undo a drain.
            if EtcdEntry::of(&local.instance).ok_or_else(in_use)?.lease == id
                && local.instance.status == InstanceStatus::Draining
            {
                return Ok(());
            }
        }
        // The key is added first, because the registration goes on even if the client cancels this call.
        self.add_key(id, ttl_s, &key)?;
        let lease = Lease { ttl: Duration::from_secs(ttl_s.into()), deregister_after: self.http.apis.deregister_after };
        self.http.services.register_leased(instance, lease).await.map_err(failed)?;
        if self.table().get(&id).is_some_and(|lease| lease.is_revoked) {
            self.deregister(&key).await?;
        }
        self.add_key(id, ttl_s, &key)
    }

    fn add_key(&self, id: i64, ttl_s: u32, key: &Key) -> Result<(), Status> {
        let mut table = self.table_with_room(id)?;
        let lease = table.entry(id).or_insert_with(|| EtcdLease::new(ttl_s));
        if lease.keys.len() >= KEYS_CLEANED_FROM {
            lease.keys.retain(|key| self.holds(id, key));
        }
        lease.keys.insert(key.clone());
        Ok(())
    }

    pub(super) async fn deregister(&self, key: &Key) -> Result<(), Status> {
        match self.http.services.deregister(key).await {
            Ok(_) | Err(LocalServiceError::UnknownInstance { .. } | LocalServiceError::NotSaved(_)) => Ok(()),
            Err(error) => Err(failed(error)),
        }
    }

    pub(super) async fn revoke(&self, request: IdMessage) -> Result<LeaseResponse, Status> {
        let id = request.id;
        if let Some(other) = self.held_elsewhere(id).iter().find(|one| one.is_healthy() && self.keys(id).is_empty()) {
            let text = format!("the keys of this lease belong to the agent {}; revoke it there", other.member.name);
            return Err(Status::failed_precondition(text));
        }
        self.table().get_mut(&id).filter(|lease| self.is_valid(id, lease)).ok_or_else(not_found)?.is_revoked = true;
        for key in self.keys(id) {
            self.deregister(&key).await?;
        }
        Ok(self.response(0, 0))
    }

    pub(super) fn time_to_live(&self, request: &LeaseTimeToLiveRequest) -> LeaseResponse {
        let times = self.table().get(&request.id).and_then(|lease| Some((lease.remaining()?, lease.ttl_s)));
        let Some((remaining, granted)) = times else { return self.response(request.id, -1) };
        let keys = self.keys(request.id).iter().filter(|_| request.keys).map(ToString::to_string).collect();
        LeaseResponse { granted_ttl: granted.into(), keys, ..self.response(request.id, remaining.as_secs() as i64) }
    }

    pub(super) fn list(&self) -> LeaseLeasesResponse {
        let header = self.keyspace.read().header();
        let leases =
            self.table().iter().filter_map(|(&id, lease)| lease.remaining().map(|_| IdMessage { id })).collect();
        LeaseLeasesResponse { header, leases }
    }

    /// Renews leases as long as the client asks for it.
    ///
    /// A lease that is renewed repeatedly over one stream also ends when the connection breaks. That holds only on
    /// loopback, where a connection breaks only with its process.
    pub(super) async fn keep_alive(&self, mut stream: GrpcStream, origin: ClientOrigin) -> Result<(), Status> {
        // For each lease, the time of its last renewal over this stream, unless that was the first.
        let mut repeated: BTreeMap<i64, Option<Instant>> = BTreeMap::new();
        let broken = loop {
            let id = match stream.receive::<IdMessage>().await {
                Ok(Some(request)) => request.id,
                Err(error) if origin.is_loopback && error.source().is_some() => break error,
                ended => return ended.map(drop),
            };
            // A key that was put at another agent just now may be unknown here at the first renewal.
            if repeated.get(&id).is_none_or(Option::is_none) {
                self.take_over(id).await?;
            }
            let ttl_s = self.renew(id).await?;
            if repeated.len() < ETCD_LEASES_MAX {
                repeated.entry(id).and_modify(|at| *at = Some(Instant::now())).or_default();
            }
            stream.send(&self.response(id, ttl_s.into())).await?;
        };
        // A lease that was renewed elsewhere in the meantime does not depend on this connection.
        repeated.retain(|id, at| self.table().get(id).is_some_and(|lease| lease.renewed_at <= *at));
        for id in repeated.into_keys() {
            self.expire(id).await;
        }
        Err(broken)
    }

    async fn expire(&self, id: i64) {
        self.table().entry(id).and_modify(|lease| lease.renewed_at = None);
        for key in self.keys(id) {
            // This fails only if the key was deleted just now.
            let _ = self.http.services.expire_lease(&key).await;
        }
    }

    /// Renews a lease and returns its TTL; 0 tells the client that the lease is gone.
    async fn renew(&self, id: i64) -> Result<u32, Status> {
        if !self.table().contains_key(&id) {
            tokio::time::sleep(GOSSIP_WAIT).await;
            self.take_over(id).await?;
        }
        let ttl_s = match self.table().get_mut(&id).filter(|lease| self.is_valid(id, lease)) {
            Some(lease) => {
                lease.renewed_at = Some(Instant::now());
                lease.ttl_s
            }
            None if self.http.reader.status() == tidings_core::view::Status::Joining => return Err(super::not_joined()),
            None => return Ok(0),
        };
        for key in self.keys(id) {
            // This fails only if the key was deleted just now.
            let _ = self.http.services.renew_lease(&key).await;
        }
        Ok(ttl_s)
    }

    /// Registers the keys that other agents have with this lease, because their client now renews the lease here.
    async fn take_over(&self, id: i64) -> Result<(), Status> {
        for ServiceInstance { instance, .. } in self.held_elsewhere(id) {
            // A running lease that has had the key here has deleted it, or still holds it.
            let is_settled = |lease: &EtcdLease| {
                lease.is_revoked || (lease.keys.contains(&instance.id) && lease.remaining().is_some())
            };
            if !self.table().get(&id).is_some_and(is_settled) && self.http.services.instance(&instance.id).is_none() {
                self.register(Instance::clone(&instance).with_status(InstanceStatus::Passing)).await?;
            }
        }
        Ok(())
    }

    /// The instances that other agents have with this lease, the latest first.
    fn held_elsewhere(&self, id: i64) -> Vec<ServiceInstance> {
        let (services, me) = (self.http.reader.services(), self.http.registry.id());
        let others = services.iter().flat_map(|service| service.all()).filter(|one| one.member.peer.id != me);
        let has_lease = |one: &&ServiceInstance| EtcdEntry::of(&one.instance).is_some_and(|entry| entry.lease == id);
        let mut found: Vec<_> = others.filter(has_lease).cloned().collect();
        found.sort_by_key(|one| std::cmp::Reverse(one.instance.registered_at));
        found
    }

    /// Whether a lease can be used. One that has run out can, until its instances are withdrawn.
    fn is_valid(&self, id: i64, lease: &EtcdLease) -> bool {
        lease.remaining().is_some() || (!lease.is_revoked && lease.keys.iter().any(|key| self.holds(id, key)))
    }

    /// The keys that have this lease now.
    fn keys(&self, id: i64) -> Vec<Key> {
        let table = self.table();
        table.get(&id).into_iter().flat_map(|lease| &lease.keys).filter(|key| self.holds(id, key)).cloned().collect()
    }

    fn holds(&self, id: i64, key: &Key) -> bool {
        let local = self.http.services.instance(key);
        local.is_some_and(|local| EtcdEntry::of(&local.instance).is_some_and(|entry| entry.lease == id))
    }

    fn response(&self, id: i64, ttl: i64) -> LeaseResponse {
        LeaseResponse { header: self.keyspace.read().header(), id, ttl, ..LeaseResponse::default() }
    }

    /// The table, if it has the lease `id` or room for it. Leases that have ended are removed only to make room.
    fn table_with_room(&self, id: i64) -> Result<MutexGuard<'_, BTreeMap<i64, EtcdLease>>, Status> {
        let mut table = self.table();
        if table.len() >= ETCD_LEASES_MAX && !table.contains_key(&id) {
            table.retain(|id, lease| self.is_valid(*id, lease));
            if table.len() >= ETCD_LEASES_MAX {
                return Err(limited(&self.http.counters, "leases", ETCD_LEASES_MAX));
            }
        }
        Ok(table)
    }

    fn table(&self) -> MutexGuard<'_, BTreeMap<i64, EtcdLease>> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn not_found() -> Status {
    Status::not_found("etcdserver: requested lease not found")
}

fn failed(error: LocalServiceError) -> Status {
    ErrorResponse::from(error).into()
}
