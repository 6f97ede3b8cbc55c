//! Applies the rules of ownership to the view and the clock of a running member.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use super::notice::NoticePublisher;
use super::rules::{Abstention, OwnershipRules};
use super::{KeyChanges, OwnedKeys, Shards};
use crate::NODE_LOG;
use crate::driver::{SharedDriverState, WeakDriverHandle};
use crate::registry::{Registry, ServiceWatch};
use crate::select::Selector;
use tidings_core::membership::Member;
use tidings_core::time::Time;
use tidings_core::view::{Service, StopReason, ViewControl, ViewReader};

/// Watches which keys a running member gains and loses. The [module](super) has an example, and says why this is no
/// lock.
///
/// Give all workers the same keys, selector and options. Each publishes its selector and options in its instances, for
/// [calls to the owner](crate::Call::to_owner).
#[derive(Debug)]
pub struct KeyWatch<K> {
    owned: OwnedKeys<K>,
    rules: OwnershipRules,
    watch: ServiceWatch,
    reader: ViewReader,
    shared: Arc<SharedDriverState>,
    /// For timers, which the program's runtime may lack.
    driver: WeakDriverHandle,
    notices: NoticePublisher,
    /// The number of keys, for the metrics.
    gauge: Arc<AtomicU64>,
    abstention: Option<Abstention>,
    /// The decision for which the owned keys are current.
    applied: Option<Result<Shards, Abstention>>,
}

impl<K: AsRef<[u8]> + Clone + Ord> KeyWatch<K> {
    /// Divides `keys` among the instances of `service` that the selector accepts, and watches for changes. The member
    /// gets keys only if one of these instances is its own.
    pub fn of(registry: &Registry, service: &str, selector: Selector, keys: impl IntoIterator<Item = K>) -> Self {
        let selector = selector.within(registry.reader().scope());
        Self {
            owned: OwnedKeys::new(registry.id(), keys),
            watch: registry.scoped(selector.whole_region()).watch(service),
            reader: registry.reader().scoped(selector.whole_region()),
            rules: OwnershipRules::new(selector),
            shared: Arc::clone(registry.driver().shared()),
            driver: registry.driver().downgrade(),
            notices: NoticePublisher::new(registry.driver().downgrade()),
            gauge: registry.seam().service_counters().add_key_watch(service),
            abstention: None,
            applied: None,
        }
    }

    /// Waits this long before it takes the keys of a worker that has crashed or fallen silent; default zero. If that
    /// worker returns in time, with the same member name and instance id, no key moves. Its jobs may not run meanwhile.
    ///
    /// A worker that drains, leaves or fails its health check hands its keys over at once.
    #[must_use]
    pub fn with_grace(mut self, grace: Duration) -> Self {
        self.rules.set_grace(grace);
        self
    }

    /// Owns keys only while the member reaches more than half of `workers`, including itself. So at most one side of a
    /// partition keeps working. Without a majority no job runs, so this makes sense from three workers on.
    ///
    /// A worker is a member with an instance that the selector accepts, healthy or not, but not with weight 0. If the
    /// member meets more workers than stated, it logs a warning, and needs a majority of those.
    ///
    /// A worker counts for 2.5 s after its last message, so a minority gives up its keys within 3 s. For this, the
    /// member probes each other worker about once a second, while [`next`](Self::next) is awaited.
    #[must_use]
    pub fn with_majority_of(mut self, workers: usize) -> Self {
        self.rules.set_majority_of(workers);
        self
    }

    /// Replaces the set of keys, for this worker only. [`next`](Self::next) then reports the new keys that the member
    /// owns as gained, and the removed ones as lost. No other key moves.
    ///
    /// ```
    /// # use tidings::select::{Selector, shard::KeyWatch};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let cluster = tidings::test_cluster::TestCluster::start(["worker"]).await?;
    /// # let registry = cluster.member("worker");
    /// # let address = std::net::SocketAddr::from(([127, 0, 0, 1], 80));
    /// # let _instance = registry.register(tidings::Instance::new("jobs", address)?).await?;
    /// let mut keys = KeyWatch::of(registry, "jobs", Selector::new(), ["backup", "invoices"]);
    /// assert_eq!(keys.next().await.expect("the member runs").gained, ["backup", "invoices"]);
    ///
    /// keys.set_keys(["invoices", "reports"]);
    /// let moved = keys.next().await.expect("the member runs");
    /// assert_eq!((moved.lost, moved.gained), (vec!["backup"], vec!["reports"]));
    /// # Ok(())
    /// # }
    /// ```
    pub fn set_keys(&mut self, keys: impl IntoIterator<Item = K>) {
        self.owned.set_keys(keys);
        self.applied = None;
    }

    /// Waits until the member gains or loses keys, and returns them. Call it again at once, and run the jobs in other
    /// tasks. The future can be dropped and created again without losing a change.
    ///
    /// The member owns no keys while others may have them: while it is joining or isolated, and while it has met no
    /// member although it was given join targets other than itself. When the member stops, it loses its last keys.
    /// After that, this returns `None`.
    pub async fn next(&mut self) -> Option<KeyChanges<K>> {
        let moved = match self.next_while_running().await {
            Ok(moved) => Some(moved),
            Err(_) => Some(self.owned.give_up()).filter(|moved| !moved.is_empty()),
        };
        self.gauge.store(self.held().len() as u64, Relaxed);
        moved
    }

    /// The keys that belong to the member, as of the last result of [`next`](Self::next).
    pub fn held(&self) -> &BTreeSet<K> {
        self.owned.held()
    }

    async fn next_while_running(&mut self) -> Result<KeyChanges<K>, StopReason> {
        let shared = Arc::clone(&self.shared);
        loop {
            self.watch.joined().await?;
            let view_changed = shared.hub.next_publication();
            let now = shared.clock.now();
            if let Some(moved) = self.update(now) {
                let (service, gained, lost) = (self.watch.current().name(), moved.gained.len(), moved.lost.len());
                tracing::info!(target: NODE_LOG, gained, lost, owned = self.held().len(), "keys of {service} moved");
                return Ok(moved);
            }
            let until_due = self.rules.next_due(now).map(|due| due.since(now));
            tokio::select! {
                published = self.watch.published() => published?,
                over = sleep(&self.driver, until_due) => over?,
                // The first member that this one meets may have no instance of the service.
                () = view_changed, if self.abstention == Some(Abstention::Alone) => {}
            }
        }
    }

    fn update(&mut self, now: Time) -> Option<KeyChanges<K>> {
        // The member may have got a new id since the last call.
        let me_before = self.owned.me();
        self.owned.set_me(self.shared.peer().id);
        let decision = self.decide(now);
        if self.owned.me() == me_before && self.applied.as_ref() == Some(&decision) {
            decision.into_iter().for_each(|shards| self.owned.refresh(shards));
            return None;
        }
        self.note_abstention(decision.as_ref().err().copied());
        let moved = match self.applied.insert(decision) {
            Ok(shards) => self.owned.update(shards),
            Err(_) => self.owned.give_up(),
        };
        Some(moved).filter(|moved| !moved.is_empty())
    }

    fn decide(&mut self, now: Time) -> Result<Shards, Abstention> {
        if self.shared.has_named_targets && self.reader.is_alone() {
            return Err(Abstention::Alone);
        }
        // The snapshot of the watch may still be from the time when the member was alone.
        let name = self.watch.current().name();
        let service = self.reader.service(name).unwrap_or_else(|| Arc::new(Service::empty(name)));
        let surplus_before = self.rules.surplus();
        let has_ended = |one: &Member| self.shared.was_forgotten(one) || self.shared.restarts.has(one.peer.id, now);
        self.rules.note_restarts(&self.reader.members(), has_ended, now);
        let decision = self.rules.decide(&service, self.owned.me(), now);
        let me = self.owned.me();
        let own = service.all().iter().filter(|one| one.member.peer.id == me && self.rules.is_worker(one));
        self.notices.publish(&self.rules.notice(decision.as_ref().err().copied(), now), own);
        for worker in self.rules.workers_to_probe(&service, self.owned.me(), now) {
            ViewControl(&self.reader).doubt(worker);
        }
        let surplus = self.rules.surplus();
        if surplus > surplus_before {
            tracing::warn!(target: NODE_LOG,
                "the workers of {name} are {surplus} more than stated; if they stay, raise `with_majority_of`");
        }
        decision
    }

    fn note_abstention(&mut self, abstention: Option<Abstention>) {
        if std::mem::replace(&mut self.abstention, abstention) == abstention {
            return;
        }
        let service = self.watch.current().name();
        match abstention {
            Some(reason) => tracing::warn!(target: NODE_LOG, "this member owns no key of {service}: {reason}"),
            None => tracing::info!(target: NODE_LOG, "this member may own keys of {service} now"),
        }
    }
}

/// Waits for `span`, and for ever without one. It does not keep the member running.
async fn sleep(driver: &WeakDriverHandle, span: Option<Duration>) -> Result<(), StopReason> {
    match span.and_then(|span| Some(driver.upgrade()?.sleep(span))) {
        Some(over) => over.await,
        None => std::future::pending().await,
    }
}
