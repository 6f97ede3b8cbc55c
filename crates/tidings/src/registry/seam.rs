//! The seam between the library and the agent: all that the agent needs of a member beyond the public API.
//!
//! It is no part of that API, and any release may change it. Its methods for writes, drains, restarts, identities
//! and operators' requests are beside the code that they use.

use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{broadcast, watch};

use super::handle::WeakRegistry;
use super::{DrainedInstance, RegisterError, Registration, Registry, StopReason, drain};
use crate::driver::name_counters::ServiceCounters;
use crate::driver::stats::MemberStats;
use crate::driver::{DriverCommand, LoopPulse, MeasureRequest, Measured, MemberClock, MemberTroubles};
use crate::host::panics::Panics;
use crate::store::data_dir::DataDirError;
use crate::trust::expiry::CertificateEnd;
use crate::trust::keys::Keyring;
use tidings_core::detector::Rtt;
use tidings_core::effect::{Input, InputError};
use tidings_core::membership::{LastHeard, NodeId};
use tidings_core::records::{Instance, Key};
use tidings_core::sorted_map::SortedMap;
use tidings_core::wire::Story;

/// A member as its agent sees it.
#[derive(Clone, Copy, Debug)]
pub struct AgentSeam<'a>(pub(crate) &'a Registry);

/// Reads the current id of a member; see [`AgentSeam::id_reader`].
pub type IdReader = Box<dyn Fn() -> NodeId + Send + Sync>;

impl Registry {
    /// For the agent.
    #[doc(hidden)]
    pub const fn seam(&self) -> AgentSeam<'_> {
        AgentSeam(self)
    }
}

impl Deref for AgentSeam<'_> {
    type Target = Registry;

    fn deref(&self) -> &Registry {
        self.0
    }
}

/// # What the member knows of itself
impl<'a> AgentSeam<'a> {
    /// The members with large records, and those whose address is not reached. This is at most a second old.
    pub fn member_troubles(self) -> Arc<MemberTroubles> {
        self.driver().shared().troubles.load_full()
    }

    /// The name of a member that is listed, or has lately left or been forgotten.
    pub fn name_of(self, id: NodeId) -> Option<Arc<str>> {
        self.driver().shared().name_of(id)
    }

    /// The clock from which the driver gives the node its time.
    pub fn clock(self) -> MemberClock {
        self.driver().shared().clock
    }

    /// Tells whether the member's loop stands still.
    pub fn pulse(self) -> &'a LoopPulse {
        &self.0.driver().shared().pulse
    }

    /// Catches the panics of tasks that work for this member.
    pub fn panics(self) -> &'a Panics {
        &self.0.driver().shared().panics
    }

    /// The counters that this member keeps for each service.
    pub fn service_counters(self) -> &'a ServiceCounters {
        &self.0.driver().shared().service_counters
    }

    /// Returns a function that reads this member's id, which may change. It does not keep the member running.
    pub fn id_reader(self) -> IdReader {
        let shared = Arc::clone(self.driver().shared());
        Box::new(move || shared.peer().id)
    }

    /// The addresses of the members that an earlier start knew, and that may still run.
    pub fn awaited_members(self) -> &'a [SocketAddr] {
        &self.0.driver().shared().awaited
    }

    /// Why a process that has answered does not let this member join; `None` if none has refused it.
    pub fn join_refusal(self) -> Option<String> {
        let shared = self.driver().shared();
        let of_identity = || shared.join_diagnosis.load_full().filter(|found| found.is_about_identity);
        shared.refusal().map(|warning| warning.to_string()).or_else(|| Some(of_identity()?.text.clone()))
    }

    /// Stops saving the members that this start has not met, so that no later start waits for them.
    pub fn forget_saved_members(self) -> Result<(), StopReason> {
        self.driver().send(DriverCommand::ForgetSavedMembers)
    }

    /// Takes into use the state of an earlier cluster that was set aside last.
    pub async fn release_aside(self) -> Result<Result<(), DataDirError>, StopReason> {
        self.driver().request(DriverCommand::ReleaseAside).await
    }

    /// Changes whenever state that was set aside is released.
    pub fn releases(self) -> watch::Receiver<()> {
        self.driver().shared().releases.subscribe()
    }

    /// All counters, by their parts.
    pub async fn member_stats(self) -> Result<MemberStats, StopReason> {
        self.driver().request(DriverCommand::Stats).await
    }

    /// A handle that does not keep the member running.
    pub fn downgrade(self) -> WeakRegistry {
        WeakRegistry { driver: self.driver().downgrade() }
    }

    /// The round-trip times to the members that this one has probed, as used for its probe timeouts. In a large cluster
    /// a member probes only some of the others, so not all times are known.
    pub async fn rtts(self) -> Result<SortedMap<NodeId, Rtt>, StopReason> {
        self.driver().request(DriverCommand::Rtts).await
    }

    /// The stall figure of a member, also of this one: how long it has stalled recently, by its own measurement.
    /// `None` if this member knows of none: it is usually told only those of the next 32 members on the ring. A new
    /// figure shows here within seconds, and causes no event.
    pub fn stall_figure(self, member: NodeId) -> Option<Duration> {
        self.driver().shared().stall_figures.load().get(&member).copied()
    }

    /// How long ago the member that this evidence belongs to was last heard from; `None` if never.
    pub fn age(self, evidence: &LastHeard) -> Option<Duration> {
        evidence.last().map(|at| self.driver().shared().clock.now().since(at))
    }

    /// Notifies of every change of this member's keyring, so that a program can save it for a restart. The value
    /// contains the secret keys. It is `None` if the member has no key.
    pub fn keyring(self) -> watch::Receiver<Option<Keyring>> {
        self.driver().shared().keyring.subscribe()
    }

    /// When the member's certificate expires; `None` unless it is from files.
    pub fn certificate_end(self) -> Option<CertificateEnd> {
        self.driver().shared().certificate_end
    }
}

/// # Instances and imports
impl AgentSeam<'_> {
    /// Registers an instance without counting that. [`Instance::registered_at`] is set only if it is 0.
    pub async fn register_uncounted(self, instance: Instance) -> Result<Registration, RegisterError> {
        Registration::begin(&self, instance).await
    }

    /// Like [`register`](Registry::register), for an instance whose address was taken from a listener. It warns if
    /// that is on loopback while this member is not.
    pub async fn register_listening(self, instance: Instance) -> Result<Registration, RegisterError> {
        let is_loopback = |addr: SocketAddr| addr.ip().to_canonical().is_loopback();
        let member = self.peer().addr;
        if instance.address.socket_addr().is_some_and(is_loopback) && !is_loopback(member) {
            tracing::warn!(target: crate::NODE_LOG, "the server of {:?} listens only on loopback, at {}, so it gets no \
                calls from other machines: let it listen on 0.0.0.0 or {}; if only this machine \
                calls it, state the host of the instance yourself", instance.service, instance.address, member.ip());
        }
        self.register(instance).await
    }

    /// Waits until all members have the current record of this member's instance `id`, and a little longer for calls
    /// that were already sent.
    pub async fn wait_until_confirmed(self, id: &Key, timeout: Duration) -> Result<DrainedInstance, StopReason> {
        drain::wait_until_confirmed(self.driver(), id, timeout).await
    }

    /// Sets what [`failed_checks`](Self::failed_checks) returns for the agent's instances. The function runs on
    /// the member's thread, and must not wait.
    pub fn tell_failed_checks(self, tell: impl Fn(&str) -> Story + Send + Sync + 'static) {
        self.driver().shared().stories.of_instances.get_or_init(|| Box::new(tell));
    }

    /// Gives the member the inputs of an importer. The results end after a refusal for the rate limit.
    pub async fn publish_imports(self, inputs: Vec<Input<'static>>) -> Result<Vec<Result<(), InputError>>, StopReason> {
        self.driver().request(|done| DriverCommand::Import(inputs, done)).await
    }

    /// Receives the names of services that change in other regions or for failover. Events never tell of those.
    pub fn changes_abroad(self) -> broadcast::Receiver<Arc<[Arc<str>]>> {
        self.driver().shared().hub.changes_abroad()
    }
}

/// # Measurements
impl AgentSeam<'_> {
    /// Probes these members in turn for the time `lasts`, within the limits of [`Input::Measure`]. `None` if another
    /// measurement runs. The probes end when the future is dropped.
    pub async fn measure(self, members: Vec<NodeId>, lasts: Duration) -> Result<Option<Measured>, StopReason> {
        self.driver().request(|done| DriverCommand::Measure(MeasureRequest { members, lasts, done })).await
    }

    /// Once the member has stalled, it wakes up 20 times a second, so that [`measure`](Self::measure) knows the
    /// lengths of further stalls.
    pub fn time_stalls_closely(self) {
        // A member that has stopped has no stalls.
        let _ = self.driver().send(DriverCommand::TimeStallsClosely);
    }
}
