//! Services registered at this agent: programs that do not embed the crate are registered by the agent's configuration,
//! over HTTP or on its standard input. [`LocalServices`] holds their registrations, checks and maintenance.
//!
//! What was registered over HTTP is [saved](Origin::Client) in the data directory. It is registered again, with its
//! checks, when [`LocalServices::start`] returns.

mod access;
mod aside;
mod attribution;
mod check_tasks;
#[cfg(any(feature = "zookeeper", feature = "nacos"))]
#[doc(hidden)]
pub mod dubbo_mapping;
mod files;
mod first_results;
mod guest_watch;
mod listener_watch;
mod local_instance;
mod local_ports;
mod machine_maintenance;
mod maintenance;
#[doc(hidden)]
pub mod owner;
mod port_watch;
#[doc(hidden)]
pub mod requester;
mod run_file;
mod running;
mod saver;
#[doc(hidden)]
pub mod session;
mod shared;
mod stats;
#[doc(hidden)]
pub mod withheld;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::watch;

use crate::checks::{Check, CheckOutcome};
use tidings::internal::NamedCounts;
use tidings::registry::{DrainedInstance, Registry};
use tidings_core::own::{FieldChange, InstanceChange};
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::view::StopReason;
use tidings_registrations::last_run::RunEnd;
use tidings_registrations::{AgentWrites, BatchError, MaintenanceReach, RemovalReach};

use self::access::{check_id_of_check, check_ids_of_checks};
pub use self::files::SERVICES_BYTES_MAX;
#[doc(hidden)]
pub use self::files::can_decode;
pub use self::local_instance::LocalInstance;
pub use self::maintenance::Maintenance;
use self::running::LocalServicesInner;
pub use self::stats::LocalServiceStats;
pub use tidings::internal::PROGRAM_ENDED_TAG;
pub(crate) use tidings_registrations::SERVICES_LOG;
#[doc(hidden)]
pub use tidings_registrations::check_definitions;
pub use tidings_registrations::{
    CHECKS_MAX, EXTERNAL_ADDRESS, EXTERNAL_ID, EXTERNAL_NODE, ExistingInstance, ExternalNode, LEASED_META_BYTES_MAX,
    LOCAL_CHECKS_MAX, LOCAL_INSTANCES_MAX, Lease, LocalCheck, LocalServiceError, Origin, ServiceDefinition,
};

/// A tag with which `tidings run` names the processes of its program that it had to kill.
#[doc(hidden)]
pub const PROGRAM_KILLED_TAG: &str = "tidings-killed";

/// A tag with which `tidings run` says that its program has stopped serving before the drain was over.
#[doc(hidden)]
pub const NOT_DRAINED_TAG: &str = "tidings-not-drained";

/// What becomes of the instances that ask for the default check.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DefaultCheck {
    /// They get it. The caller must [watch the listeners](LocalServices::watch_listeners).
    On,
    /// They do not get it, and lose a saved one.
    Off,
    /// They keep what is saved, and nothing looks at their ports.
    NotRun,
}

/// The services registered at this agent. Clones are handles to the same registrations.
///
/// Keeps the member running. When the last handle is dropped, every instance is withdrawn.
#[derive(Clone, Debug)]
pub struct LocalServices {
    shared: Arc<LocalServicesInner>,
}

impl LocalServices {
    /// Registers what is saved in `data_dir`, and accepts registrations from now on. Needs a tokio runtime with time
    /// and sockets: all checks run on it, also those added from another runtime. Only one `LocalServices` may use a
    /// directory, and its member must have locked it. If the member has services already, this returns a handle to
    /// those.
    ///
    /// # Errors
    /// The file of saved services cannot be read, or has a newer format. Damaged entries and refused instances are
    /// logged; the others are registered.
    pub async fn start(registry: Registry, data_dir: Option<PathBuf>) -> Result<Self, LocalServiceError> {
        Self::start_with(registry, data_dir, DefaultCheck::NotRun).await
    }

    /// Like [`start`](Self::start), with a choice for the instances that have no check.
    #[doc(hidden)]
    pub async fn start_with(
        registry: Registry,
        data_dir: Option<PathBuf>,
        default_check: DefaultCheck,
    ) -> Result<Self, LocalServiceError> {
        if let Some(shared) = LocalServicesInner::of(&registry) {
            return Ok(Self { shared });
        }
        let before_restore = |shared: &LocalServicesInner| match default_check {
            DefaultCheck::On => drop(shared.read_listeners()),
            DefaultCheck::Off => shared.with(AgentWrites::turn_off_default_checks),
            DefaultCheck::NotRun => {}
        };
        let services = Self { shared: LocalServicesInner::start(registry, data_dir, before_restore).await? };
        services.serve_other_members();
        Ok(services)
    }

    /// Discards the saved levels of the program's checks that it has not defined again since the start. Until then,
    /// such a check starts with the level that it had before the restart.
    #[doc(hidden)]
    pub fn discard_saved_levels(&self) {
        self.shared.with(AgentWrites::discard_saved_levels);
    }

    /// Notes in the data directory how the run ends, and retries a failed save. For the end of an agent, after its
    /// member has left. A failure is logged.
    #[doc(hidden)]
    pub async fn close_files(&self) {
        let has_left = self.registry().reader().stop_reason() == Some(StopReason::Left);
        self.close_files_after(if has_left { RunEnd::Stop } else { RunEnd::Unannounced }).await;
    }

    /// Like [`close_files`](Self::close_files), but a start `within` this time keeps the levels of all checks.
    #[doc(hidden)]
    pub async fn close_files_for_restart(&self, within: Duration) {
        self.close_files_after(RunEnd::Restart { within_ms: within.as_millis() as u64 }).await;
    }

    async fn close_files_after(&self, end: RunEnd) {
        let Some(saver) = &self.shared.saver else { return };
        if let Err(LocalServiceError::NotSaved(error)) = saver.close(&self.shared, end).await {
            tracing::warn!(target: SERVICES_LOG, %error, "registered services could not be saved at the end");
        }
    }

    /// The member that publishes the instances.
    pub fn registry(&self) -> &Registry {
        &self.shared.registry
    }

    /// Registers an instance and returns it as other members see it. An empty id becomes `service@member:port`. An
    /// existing check with the same id and kind keeps its level and output. When this returns, the instance is being
    /// published. Dropping the future does not cancel the registration.
    ///
    /// # Errors
    /// See [`LocalServiceError`]. Nothing is registered then.
    pub async fn register(
        &self,
        definition: ServiceDefinition,
        existing: ExistingInstance,
    ) -> Result<Arc<LocalInstance>, LocalServiceError> {
        let rights = &self.shared.rights();
        let service = Arc::clone(&definition.instance.service);
        self.shared.read_listeners_for(std::slice::from_ref(&definition));
        let begun = check_ids_of_checks(&definition.checks)
            .and_then(|()| self.shared.begin(|writes| writes.register(definition, existing, rights)));
        self.note_registration(&service, begun.is_ok());
        let (pending, id) = begun?;
        self.shared.answer(pending).await?;
        self.require_instance(&id)
    }

    /// Like [`register`](Self::register) for each of these instances, but registers all or none, and saves once.
    #[doc(hidden)]
    pub async fn register_all(
        &self,
        definitions: Vec<ServiceDefinition>,
        existing: ExistingInstance,
    ) -> Result<Vec<Arc<LocalInstance>>, BatchError> {
        let rights = &self.shared.rights();
        let stated: Vec<_> = definitions.iter().map(|one| Arc::clone(&one.instance.service)).collect();
        self.shared.read_listeners_for(&definitions);
        let checked = definitions.iter().enumerate().try_for_each(|(index, definition)| {
            check_ids_of_checks(&definition.checks).map_err(|error| BatchError { index: Some(index), error })
        });
        let begun =
            checked.and_then(|()| self.shared.begin(|writes| writes.register_all(definitions, existing, rights)));
        stated.iter().for_each(|service| self.note_registration(service, begun.is_ok()));
        let (pending, ids) = begun?;
        self.shared.answer(pending).await?;
        Ok(ids.iter().map(|id| self.require_instance(id)).collect::<Result<_, _>>()?)
    }

    /// Withdraws an instance, with its checks and its maintenance.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownInstance`], and [`LocalServiceError::NotSaved`].
    pub async fn deregister(&self, id: &Key) -> Result<Arc<LocalInstance>, LocalServiceError> {
        self.deregister_if(id, &self.shared.rights(), |_| true).await
    }

    /// Withdraws an instance if it was registered by `origin`. An instance that the other origin registered under this
    /// id stays.
    ///
    /// # Errors
    /// As for [`deregister`](Self::deregister); also [`LocalServiceError::UnknownInstance`] if the other origin
    /// registered it.
    pub async fn deregister_from(&self, id: &Key, origin: Origin) -> Result<Arc<LocalInstance>, LocalServiceError> {
        self.deregister_if(id, &self.shared.rights(), |registered_by| registered_by == origin).await
    }

    /// Withdraws an instance without losing a call. The agent publishes that the instance is draining, waits until all
    /// members know this, waits a moment longer for calls in progress, and then withdraws the instance. After `timeout`
    /// it withdraws the instance in any case. If the id is registered again during the drain, the new instance stays.
    /// One whose client sends heartbeats stays as draining until they end, or until it is registered again.
    ///
    /// # Errors
    /// As for [`deregister`](Self::deregister). After [`LocalServiceError::Refused`] and
    /// [`LocalServiceError::MemberStopped`] the draining could not be published, and the instance stays as it was.
    pub async fn drain(&self, id: &Key, timeout: Duration) -> Result<DrainedInstance, LocalServiceError> {
        self.drain_up_to(id, timeout, RemovalReach::UntilNow, self.shared.rights()).await
    }

    /// Changes anything of an instance but its id. The closure sees the instance as it was registered: its
    /// [`Instance::status`] does not include checks and maintenance.
    ///
    /// # Errors
    /// See [`LocalServiceError`]. Only after [`LocalServiceError::NotSaved`] is the change made nevertheless.
    pub async fn update(
        &self,
        id: &Key,
        change: impl FnOnce(&mut Instance) + Send + 'static,
    ) -> Result<Arc<LocalInstance>, LocalServiceError> {
        let rights = &self.shared.rights();
        let (pending, ()) = {
            let turn = self.shared.take_turn();
            let read =
                self.shared.with(|writes| writes.check_access(Some(id), rights).and_then(|()| writes.stated(id)))?;
            let mut instance = read.clone();
            change(&mut instance);
            self.shared
                .begin_in_turn(&turn, |writes| writes.update(&read, instance, rights).map(|ticket| (ticket, ())))?
        };
        self.shared.answer(pending).await?;
        self.require_instance(id)
    }

    /// Ends the status `starting` of an instance. Has no effect on an instance with another status.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownInstance`].
    pub async fn ready(&self, id: &Key) -> Result<(), LocalServiceError> {
        let is_starting = |instance: &mut Instance| {
            if instance.status == InstanceStatus::Starting {
                instance.status = InstanceStatus::Passing;
            }
        };
        self.update(id, is_starting).await.map(drop)
    }

    /// Changes the weight of an instance. With a data directory, the weight survives a restart. It also survives
    /// later registrations of the id, until one of them states another weight than the present one did.
    ///
    /// # Errors
    /// As for [`update`](Self::update).
    pub async fn set_weight(&self, id: &Key, weight: u32) -> Result<(), LocalServiceError> {
        self.set(id, FieldChange::Weight(weight), &self.shared.rights()).await
    }

    /// Puts an instance into maintenance, or ends its maintenance with `None`.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownInstance`], [`LocalServiceError::Invalid`] for a reason over its limit, and
    /// [`LocalServiceError::Refused`] if the reason makes the record too large: nothing changed. After
    /// [`LocalServiceError::NotSaved`] the change is made, but not saved.
    pub async fn set_maintenance(&self, id: &Key, maintenance: Option<Maintenance>) -> Result<(), LocalServiceError> {
        self.set(id, FieldChange::Maintenance(maintenance.map(Into::into)), &self.shared.rights()).await
    }

    /// Puts all instances of the member into maintenance, also those registered later. `None` ends this maintenance.
    ///
    /// # Errors
    /// [`LocalServiceError::Invalid`] for a reason over its limit, and [`LocalServiceError::Refused`] if the reason
    /// makes the record of an instance too large: nothing changed. After [`LocalServiceError::NotSaved`] the change is
    /// made, but not saved.
    pub async fn set_member_maintenance(&self, maintenance: Option<Maintenance>) -> Result<(), LocalServiceError> {
        self.set_maintenance_of_all(maintenance, MaintenanceReach::Agent).await
    }

    async fn set_maintenance_of_all(
        &self,
        maintenance: Option<Maintenance>,
        reach: MaintenanceReach,
    ) -> Result<(), LocalServiceError> {
        let rights = &self.shared.rights();
        let maintenance = maintenance.map(Into::into);
        let what = InstanceChange::from(FieldChange::Maintenance(maintenance.clone())).in_words();
        self.shared
            .change(None, what, |writes| Ok((writes.set_member_maintenance(maintenance, reach, rights)?, ())))
            .await
    }

    /// Adds a check to an instance, or to the member if `instance` is `None`. A check of the member affects all its
    /// instances. An existing check with the same id is replaced. If both are of the same kind, the level and the
    /// output stay.
    ///
    /// # Errors
    /// See [`LocalServiceError`]. Nothing is added then.
    pub async fn add_check(
        &self,
        instance: Option<&Key>,
        check: Check,
        origin: Origin,
    ) -> Result<Arc<LocalCheck>, LocalServiceError> {
        let rights = &self.shared.rights();
        let (pending, id) = self.shared.begin(|writes| {
            writes.check_access(instance, rights)?;
            check_id_of_check(if check.id.is_empty() { &check.name } else { &check.id })?;
            writes.add_check(instance, check, origin)
        })?;
        self.shared.answer(pending).await?;
        self.check(&id).ok_or_else(|| LocalServiceError::unknown_check(&id))
    }

    /// Removes a check.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownCheck`], and [`LocalServiceError::NotSaved`].
    pub async fn remove_check(&self, id: &str) -> Result<(), LocalServiceError> {
        let rights = &self.shared.rights();
        self.shared
            .write(|writes| writes.check_access_to_check(id, rights).and_then(|()| writes.remove_check(id)))
            .await
    }

    /// Reports the result of a check that this agent does not run itself, such as a TTL check.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownCheck`]: register the check again. [`LocalServiceError::NotReportable`]: this agent
    /// runs the check itself.
    pub async fn report(&self, check: &str, outcome: CheckOutcome) -> Result<(), LocalServiceError> {
        let rights = &self.shared.rights();
        self.shared
            .write(|writes| writes.check_access_to_check(check, rights).and_then(|()| writes.report(check, outcome)))
            .await
    }

    /// All instances registered at this agent, by id.
    pub fn instances(&self) -> Vec<Arc<LocalInstance>> {
        // The member does not wait for the whole list.
        self.first_ids(usize::MAX).iter().filter_map(|id| self.instance(id)).collect()
    }

    /// The first ids of the instances registered at this agent.
    #[doc(hidden)]
    pub fn first_ids(&self, count: usize) -> Vec<Key> {
        self.shared.with(|writes| writes.ids().take(count).cloned().collect())
    }

    /// The instance with this id; `None` if it is not registered at this agent.
    pub fn instance(&self, id: &Key) -> Option<Arc<LocalInstance>> {
        self.shared.with(|writes| LocalInstance::read(writes, id))
    }

    /// All checks by id, of instances and of the member.
    pub fn checks(&self) -> Vec<Arc<LocalCheck>> {
        let ids: Vec<_> = self.shared.with(|writes| writes.check_ids().cloned().collect());
        ids.iter().filter_map(|id| self.check(id)).collect()
    }

    /// The checks of the member, by id. They affect all its instances.
    pub fn member_checks(&self) -> Vec<Arc<LocalCheck>> {
        self.shared.with(|writes| writes.checks_of(None))
    }

    /// The check with this id, of an instance or of the member.
    pub fn check(&self, id: &str) -> Option<Arc<LocalCheck>> {
        self.shared.with(|writes| writes.check(id))
    }

    /// The maintenance that applies to all instances of the member; `None` if there is none.
    pub fn member_maintenance(&self) -> Option<Maintenance> {
        self.shared.with(|writes| writes.instances().member_maintenance().cloned()).map(Into::into)
    }

    /// A number that is incremented at each change of instances, checks, levels and maintenance. It stays the same if
    /// only the output of a check changes.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.shared.signals.revision.subscribe()
    }

    /// Tells which services the [changes](Self::changes) from now on concern.
    #[doc(hidden)]
    pub fn changed_services(&self) -> tokio::sync::broadcast::Receiver<crate::catalog::changes::ChangedServices> {
        self.shared.signals.changed_services.subscribe()
    }

    /// A hash of what only this agent knows of an instance and of its member.
    #[doc(hidden)]
    pub fn local_state_hash(&self, id: &Key) -> u64 {
        let mut hasher = xxhash_rust::xxh3::Xxh3Default::new();
        self.shared.with(|writes| [None, Some(id)].into_iter().for_each(|of| writes.hash_local_state(of, &mut hasher)));
        hasher.digest()
    }

    /// A number that is incremented when the output of a check changes.
    #[doc(hidden)]
    pub fn output_revision(&self) -> u64 {
        self.shared.signals.output_revision.load(Ordering::Relaxed)
    }

    /// Counters since the start, and current numbers.
    pub fn stats(&self) -> LocalServiceStats {
        let has_reload_failed = self.shared.signals.has_reload_failed.load(Ordering::Relaxed);
        self.shared
            .with(|writes| LocalServiceStats::of(&writes.counts(), writes.ledger().decisions(), has_reload_failed))
    }

    /// Shows the outcome of a reload in the metrics and the history. The reason may quote a secret, and is only logged.
    #[doc(hidden)]
    pub fn note_reload(&self, has_failed: bool) {
        let had_failed = self.shared.signals.has_reload_failed.swap(has_failed, Ordering::Relaxed);
        if has_failed {
            self.registry().seam().note_request("a reload of the settings has failed; the agent's log says why");
        } else if had_failed {
            self.registry().seam().note_request("the settings were reloaded");
        }
    }

    /// A hash of what the ledger has decided about shared instances. It is equal at agents that agree.
    #[doc(hidden)]
    pub fn decisions(&self) -> u64 {
        self.shared.with(|writes| writes.ledger().decisions())
    }

    /// Check results since the start, by service and level. Checks of the member are counted under the service "". The
    /// second number counts results of services beyond the limit on names.
    #[doc(hidden)]
    pub fn results(&self) -> (NamedCounts<&'static str>, u64) {
        self.shared.with(|writes| (writes.results().each(), writes.results().left_out()))
    }

    /// Uses the state machine for writes. The member waits meanwhile, so `work` must be short.
    #[doc(hidden)]
    pub fn with_writes<T>(&self, work: impl FnOnce(&mut AgentWrites) -> T) -> T {
        self.shared.with(work)
    }

    fn require_instance(&self, id: &Key) -> Result<Arc<LocalInstance>, LocalServiceError> {
        self.instance(id).ok_or_else(|| LocalServiceError::unknown(id))
    }

    fn note_registration(&self, service: &str, is_made: bool) {
        self.registry().seam().service_counters().note_registration(service, is_made);
    }
}

#[cfg(test)]
mod tests;
