//! The instances that a client has registered over one gRPC connection.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use super::NacosApi;
use super::instance::NacosInstance;
use super::name::NacosName;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::session::{SessionId, SessionTerms};
use tidings_core::collect::CollectTree as _;
use tidings_core::ledger::{Replica, Retention, SharedId};
use tidings_core::membership::Peer;
use tidings_core::records::{Instance, Key};
use tidings_registrations::ledger::Removal;

/// The stream notices a silent client sooner. This time is for an instance that a restarted agent has restored: the
/// client for Python needs up to 30 s after a reconnect to register it again.
const RESTORED_TTL: Duration = Duration::from_secs(45);

/// These bits of a session's id are those of its agent's epoch. So every agent can tell a restored session.
const EPOCH_BITS: u64 = 0xffff;

pub(super) struct ConnectionInstances {
    session: SessionId,
    /// Locked for a whole change.
    stated: Mutex<BTreeMap<Key, StatedInstance>>,
}

struct StatedInstance {
    name: NacosName,
    instance: Instance,
    /// Whether to register the instance again if it is gone. That holds after its lease has run out, and after another
    /// client has registered the same address. Otherwise an operator has withdrawn it.
    may_return: bool,
}

impl ConnectionInstances {
    pub(super) fn new(agent: &Peer) -> Self {
        let session = (RandomState::new().hash_one(0) & !EPOCH_BITS) | (agent.epoch() & EPOCH_BITS);
        Self { session: session.cast_signed(), stated: Mutex::default() }
    }

    pub(super) const fn terms(&self) -> SessionTerms {
        SessionTerms { id: self.session, ttl: RESTORED_TTL }
    }

    /// Registers these instances, and then withdraws the others that the connection has under their name.
    pub(super) async fn replace(
        &self,
        api: &NacosApi,
        name: &NacosName,
        instances: Vec<Instance>,
    ) -> Result<(), ErrorResponse> {
        let mut stated = self.stated.lock().await;
        let ids: BTreeSet<_> = instances.iter().map(|instance| instance.id.clone()).collect_tree();
        for instance in instances {
            api.register_in_session(instance.clone()).await?;
            stated.insert(instance.id.clone(), StatedInstance { name: name.clone(), instance, may_return: false });
        }
        let is_earlier = |id: &Key, one: &StatedInstance| one.name == *name && !ids.contains(id);
        if !stated.iter().any(|(id, one)| is_earlier(id, one)) {
            return Ok(());
        }
        let own = self.own_ids(api);
        let earlier = stated.iter().filter(|(id, one)| is_earlier(id, one) && own.contains(id));
        let earlier = earlier.filter_map(|(_, one)| SharedId::of(&one.instance));
        api.http
            .services
            .remove_of_service(
                &name.service,
                earlier.map(|id| Removal::Id(id, Retention::Brief)).collect(),
                api.http.asker(),
            )
            .await?;
        stated.retain(|id, one| !is_earlier(id, one));
        Ok(())
    }

    /// Withdraws the instances that the connection has under this name.
    pub(super) async fn deregister(
        &self,
        api: &NacosApi,
        name: &NacosName,
        named: &NacosInstance,
    ) -> Result<(), ErrorResponse> {
        if self.stated.lock().await.values().any(|one| one.name == *name) {
            return self.replace(api, name, Vec::new()).await;
        }
        // The client may have registered it over an earlier connection, which may have ended just now.
        api.http.services.wait_for_gossip(Instant::now()).await;
        let id = named.shared_id(name);
        if api.http.services.current(&id).is_none_or(|copy| has_lost_its_client(api, &copy)) {
            let removals = vec![Removal::Id(id, Retention::Brief)];
            api.http.services.remove_of_service(&name.service, removals, api.http.asker()).await?;
        }
        Ok(())
    }

    /// Renews the lease. After a failure, the next call tries again.
    pub(super) async fn renew(&self, api: &NacosApi) {
        let mut stated = self.stated.lock().await;
        if stated.is_empty() {
            return;
        }
        let _ = api.sessions.renew(self.session).await;
        let own = self.own_ids(api);
        let mut withdrawn = Vec::new();
        for (id, one) in stated.iter_mut() {
            if own.contains(id) {
                one.may_return = false;
                continue;
            }
            match SharedId::of(&one.instance).and_then(|id| api.http.services.current(&id)) {
                Some(other) if other.is_served() => one.may_return = true,
                None if !one.may_return => withdrawn.push(id.clone()),
                _ => one.may_return = api.register_in_session(one.instance.clone()).await.is_err(),
            }
        }
        withdrawn.iter().for_each(|id| drop(stated.remove(id)));
    }

    /// Unless the client is known to have ended, the lease only runs out. So self-preservation applies to a failure of
    /// the network.
    pub(super) async fn end(&self, api: &NacosApi, has_client_ended: bool) {
        let mut stated = self.stated.lock().await;
        let (sessions, id) = (&api.sessions, self.session);
        let is_over = stated.is_empty() || (has_client_ended && sessions.release(id).await.is_ok());
        if !is_over {
            let own = self.own_ids(api);
            stated.iter_mut().for_each(|(id, one)| one.may_return |= own.contains(id));
            sessions.expire(id).await;
        }
    }

    fn own_ids(&self, api: &NacosApi) -> BTreeSet<Key> {
        api.sessions.instance_ids(self.session).into_iter().collect_tree()
    }
}

/// Whether a leased instance has no client any more: its lease has run out, or its connection has ended with an earlier
/// start of its agent. As in Nacos, a connection cannot deregister what another client still renews.
fn has_lost_its_client(api: &NacosApi, copy: &Replica) -> bool {
    let Some((lease, session)) = copy.lease.zip(copy.session()) else { return false };
    let members = api.http.reader.members();
    let holder = members.iter().find(|member| member.peer.id == copy.holder);
    let is_restored = holder.is_none_or(|one| one.peer.epoch() & EPOCH_BITS != session.id.cast_unsigned() & EPOCH_BITS);
    !copy.is_served() || (lease.ttl == RESTORED_TTL && is_restored)
}
