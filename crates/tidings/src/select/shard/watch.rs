//! Applies the rules of ownership to the view and the clock of a running member.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use super::notice::NoticePublisher;
use super::placement::{Phase, REPLICAS_MAX};
use super::returns::OwnReturns;
use super::rules::{Abstention, OwnershipRules, phase_of};
use super::{KeyChanges, OwnedKeys, Shards};
use crate::NODE_LOG;
use crate::driver::{SharedDriverState, WeakDriverHandle};
use crate::registry::{Pass, Registry, ServiceWatch};
use crate::select::{Selector, SettingError};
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
    returns: OwnReturns,
    handover: Option<Handover>,
}

#[derive(Debug)]
struct Handover {
    /// Makes a drain of the member wait. `None` if the drain had begun already.
    _pass: Option<Pass>,
    /// The phase of this member's instance at the last decision.
    phase: Option<Phase>,
    reported: Option<Phase>,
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
            returns: OwnReturns::default(),
            handover: None,
        }
    }

    /// Waits this long before it takes the keys of a worker that has crashed or fallen silent; default zero. If that
    /// worker returns in time, with the same member name and instance id, no key moves. Its jobs may not run meanwhile.
    ///
    /// A worker that leaves, fails its health check, or drains without a handover gives its keys up at once.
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

    /// Gives each key to this many workers; default 1. They lie in different zones while there are enough zones. A
    /// worker that comes or goes changes at most one replica of a key. Callers find the workers with
    /// [`ServiceClient::replicas`](crate::ServiceClient::replicas).
    ///
    /// # Errors
    /// `count` is not 1 to [`REPLICAS_MAX`].
    pub fn with_replicas(mut self, count: usize) -> Result<Self, SettingError> {
        if !(1..=REPLICAS_MAX).contains(&count) {
            return Err(SettingError::Replicas { count });
        }
        self.rules.set_replicas(count);
        Ok(self)
    }

    /// Lets this worker receive keys before it serves, and hand them over before it leaves.
    ///
    /// - Register the instance as [`Starting`](crate::InstanceStatus::Starting). The watch reports its future keys as
    ///   [`incoming`](KeyChanges::incoming). Fetch their data, and then set the status to `Passing`.
    /// - When the worker [drains](KeyChanges::is_draining), it keeps its keys, and they become incoming at their next
    ///   holders. Copy the data there, and then call [`finish_handover`](Self::finish_handover). A drain of the member
    ///   waits for that until its time is up.
    #[must_use]
    pub fn with_handover(mut self) -> Self {
        self.rules.enable_handover();
        self.handover = Some(Handover { _pass: self.shared.gate.task().ok(), phase: None, reported: None });
        self
    }

    /// Lets the next holders take the keys of this draining worker, and lets its drain end. Dropping the watch does the
    /// same.
    pub fn finish_handover(self) {}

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

    /// Waits until the member gains or loses keys, or another fact of [`KeyChanges`] is new. Call it again at once, and
    /// run the jobs in other tasks. The future can be dropped and created again without losing a change.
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
                self.log(&moved);
                return Ok(moved);
            }
            let due = self.rules.next_due(now).into_iter().chain(self.returns.report_at()).min();
            let until_due = due.map(|due| due.since(now));
            let awaits_drain = self.handover.as_ref().is_some_and(|it| it.phase != Some(Phase::Draining));
            tokio::select! {
                published = self.watch.published() => published?,
                over = sleep(&self.driver, until_due) => over?,
                () = shared.gate.closed(), if awaits_drain => {}
                // The first member that this one meets may have no instance of the service.
                () = view_changed, if self.abstention == Some(Abstention::Alone) => {}
            }
        }
    }

    fn log(&self, moved: &KeyChanges<K>) {
        let (service, gained, lost) = (self.watch.current().name(), moved.gained.len(), moved.lost.len());
        if moved.was_out {
            tracing::warn!(target: NODE_LOG, "other workers of {service} had taken this member's keys for a while");
        }
        if !moved.is_empty() {
            let incoming = Some(moved.incoming.len()).filter(|count| *count > 0);
            tracing::info!(target: NODE_LOG, gained, lost, incoming, owned = self.held().len(),
                "keys of {service} moved");
        }
    }

    fn update(&mut self, now: Time) -> Option<KeyChanges<K>> {
        let mut moved = self.move_keys(now);
        moved.was_out = self.returns.take_report(now);
        let mut has_news = moved.was_out || !moved.is_empty();
        if let Some(Handover { phase, reported, .. }) = &mut self.handover {
            moved.is_starting = *phase == Some(Phase::Starting);
            moved.is_draining = *phase == Some(Phase::Draining);
            has_news |= std::mem::replace(reported, *phase) != *phase;
        }
        has_news.then_some(moved)
    }

    fn move_keys(&mut self, now: Time) -> KeyChanges<K> {
        // The member may have got a new id since the last call.
        let me_before = self.owned.me();
        self.owned.set_me(self.shared.peer().id);
        let decision = self.decide(now);
        if self.owned.me() == me_before && self.applied.as_ref() == Some(&decision) {
            decision.into_iter().for_each(|shards| self.owned.refresh(shards));
            return self.owned.no_changes();
        }
        self.note_abstention(decision.as_ref().err().copied());
        match self.applied.insert(decision) {
            Ok(shards) => self.owned.update(shards),
            Err(_) => self.owned.give_up(),
        }
    }

    fn decide(&mut self, now: Time) -> Result<Shards, Abstention> {
        self.note_phase(None);
        if self.shared.has_named_targets && self.reader.is_alone() {
            return Err(Abstention::Alone);
        }
        // The snapshot of the watch may still be from the time when the member was alone.
        let name = Arc::clone(self.watch.current().name());
        let service = self.reader.service(&name).unwrap_or_else(|| Arc::new(Service::empty(&name)));
        let surplus_before = self.rules.surplus();
        let has_ended = |one: &Member| self.shared.was_forgotten(one) || self.shared.restarts.has(one.peer.id, now);
        self.rules.note_restarts(&self.reader.members(), has_ended, now);
        let decision = self.rules.decide(&service, self.owned.me(), now);
        let me = self.owned.me();
        let workers: Vec<_> = service.all().iter().filter(|one| self.rules.is_worker(one)).collect();
        let own = workers.iter().copied().filter(|one| one.member.peer.id == me);
        self.notices.publish(&self.rules.notice(decision.as_ref().err().copied(), now), own.clone());
        // A worker that may own no keys does not know its incoming ones yet.
        self.note_phase(own.filter_map(phase_of).filter(|phase| decision.is_ok() || *phase != Phase::Starting).min());
        if self.rules.tracks_returns() {
            self.returns.note(&workers, self.shared.peer(), now);
        }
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

    fn note_phase(&mut self, of_instance: Option<Phase>) {
        let Some(handover) = &mut self.handover else { return };
        // The gate closes when all members know of the drain, so that all writers include the next holders.
        if self.shared.gate.is_closed() {
            handover.phase = Some(Phase::Draining);
        } else if !self.shared.has_drain_begun.load(Relaxed) {
            handover.phase = of_instance;
        }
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
