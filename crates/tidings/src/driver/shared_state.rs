//! The state that a driver shares with the handles.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use tokio::sync::{Notify, watch};

use super::drain_delay::DrainDelay;
use super::join_diagnosis::JoinDiagnosis;
use super::join_progress::JoinProgress;
use super::member_troubles::MemberTroubles;
use super::message_router::MessageRouter;
use super::neighbours::NeighbourCounts;
use super::pulse::LoopPulse;
use super::recent_restarts::RecentRestarts;
use super::shared_writes::SharedWrites;
use crate::driver::explanation::Stories;
use crate::driver::gate::Gate;
use crate::driver::hub::Hub;
use crate::driver::name_counters::ServiceCounters;
use crate::driver::operator::OperatorDesk;
use crate::host::clock::MemberClock;
use crate::host::panics::Panics;
use crate::identity::MemberIdentity;
use crate::store::saved_view::SavedView;
use crate::trust::expiry::CertificateEnd;
use crate::trust::keys::Keyring;
use tidings_core::effect::Warning;
use tidings_core::membership::{Member, MemberState, NodeId, Peer};
use tidings_core::sorted_map::SortedMap;
use tidings_core::view::{Status, StopReason, ViewControl, ViewReader};

/// How many members that are no longer listed keep their names for explanations and events.
const DEPARTED_MAX: usize = 256;

/// The state of a driver that handles can read without sending a command.
#[derive(Debug)]
pub(crate) struct SharedDriverState {
    pub(crate) clock: MemberClock,
    pub(crate) cluster: Arc<str>,
    pub(crate) name: Arc<str>,
    pub(crate) local: SocketAddr,
    pub(crate) reader: ViewReader,
    pub(crate) pulse: LoopPulse,
    pub(crate) hub: Hub,
    pub(crate) router: MessageRouter,
    pub(super) writes: SharedWrites,
    pub(crate) stories: Stories,
    pub(crate) desk: Arc<OperatorDesk>,
    /// The view that an earlier start saved in the data directory.
    pub(crate) saved: Option<SavedView>,
    /// The addresses of the members that an earlier start knew, and that may still run.
    pub(crate) awaited: Vec<SocketAddr>,
    /// Changes whenever state that was set aside is released.
    pub(crate) releases: watch::Sender<()>,
    /// Whether the user has named join targets. The default target of `Builder::from_env` does not count.
    pub(crate) has_named_targets: bool,
    /// Counts the program's calls and tasks, and admits no new ones once the member drains.
    pub(crate) gate: Gate,
    /// Whether a drain of the member has timed out.
    pub(crate) has_drain_timed_out: AtomicBool,
    pub(crate) has_drain_begun: AtomicBool,
    pub(crate) drain_delay: DrainDelay,
    /// Held while a drain reads the listen queues, so that many drains need only one thread.
    pub(super) backlog_reading: tokio::sync::Mutex<()>,
    /// Notifies waiters when a member has answered a survey.
    pub(crate) survey_answered: Notify,
    /// Counters by service.
    pub(crate) service_counters: ServiceCounters,
    /// The current keyring. A program that saves the keys itself waits here for changes.
    pub(crate) keyring: watch::Sender<Option<Keyring>>,
    /// Whether a process without a key can become a member: there is no key and other machines reach the port, or there
    /// is a key but plaintext is accepted too.
    pub(crate) is_insecure: bool,
    pub(crate) panics: Panics,
    /// Whom this member is connected to; see [`neighbours`](super::neighbours).
    pub(crate) neighbours: NeighbourCounts,
    /// The stall figures that are not zero; see [`stall_figures`](super::stall_figures).
    pub(crate) stall_figures: ArcSwap<SortedMap<NodeId, Duration>>,
    pub(crate) troubles: ArcSwap<MemberTroubles>,
    /// The last members that have left or were forgotten, the latest first.
    pub(super) departed: ArcSwap<VecDeque<Arc<Member>>>,
    pub(crate) restarts: RecentRestarts,
    #[cfg(feature = "test-cluster")]
    pub(crate) faults: Arc<crate::net::link_faults::LinkFaults>,
    /// What keeps this member from joining; see [`join_diagnosis`](super::join_diagnosis).
    pub(crate) join_diagnosis: ArcSwapOption<JoinDiagnosis>,
    /// `None` until more than a handshake has arrived.
    pub(super) join_progress: ArcSwapOption<JoinProgress>,
    /// Whether the join has fetched all records, although the member may not be ready yet.
    pub(super) has_records: AtomicBool,
    /// When this member's certificate expires; `None` unless it is from files.
    pub(crate) certificate_end: Option<CertificateEnd>,
    pub(crate) identity: Option<Arc<MemberIdentity>>,
    pub(super) peer: ArcSwap<Peer>,
    /// The last warning about a process that has another cluster, wire version or key.
    pub(super) refusal: ArcSwapOption<Warning>,
    pub(super) status: watch::Sender<Status>,
    /// The serial of the last registration or query. The first one has the serial 1.
    pub(super) serials: AtomicU64,
}

impl SharedDriverState {
    /// The last reason why this member could not join through a process that answered: the process has another cluster,
    /// wire version or key.
    pub(crate) fn refusal(&self) -> Option<Arc<Warning>> {
        self.refusal.load_full()
    }

    /// Stores the warning if it says why this member could not join through a process.
    pub(super) fn note_refusal(&self, warning: &Warning) {
        if matches!(warning, Warning::OtherCluster { .. } | Warning::WireVersion { .. } | Warning::Key { .. }) {
            self.refusal.store(Some(Arc::new(warning.clone())));
        }
    }

    pub(super) fn note_departure(&self, member: &Arc<Member>) {
        let earlier = self.departed.load();
        self.departed.store(Arc::new([member].into_iter().chain(&**earlier).take(DEPARTED_MAX).cloned().collect()));
    }

    /// Counts a question for an operator that has failed, if no reachable member is at its address. Only a failure at
    /// a reachable member says something about streams.
    pub(super) fn note_failed_question(&self, to: SocketAddr) {
        if !self.reader.members().iter().any(|one| one.peer.addr == to && one.state == MemberState::Reachable) {
            self.desk.to_lost_members.add(1);
        }
    }

    /// The name of a member that is listed, or has lately left or been forgotten.
    pub(crate) fn name_of(&self, id: NodeId) -> Option<Arc<str>> {
        let (listed, departed) = (self.reader.members(), self.departed.load());
        listed.iter().chain(&**departed).find(|member| member.peer.id == id).map(|member| Arc::clone(&member.name))
    }

    /// Whether this start of a member is no longer listed although it did not leave, as when another took its address.
    pub(crate) fn was_forgotten(&self, member: &Member) -> bool {
        let is_same = |one: &&Arc<Member>| one.peer.is_same_start(&member.peer);
        let has_not_left = self.departed.load().iter().find(is_same).is_some_and(|one| one.state != MemberState::Left);
        has_not_left && self.reader.members().iter().find(is_same).is_none()
    }

    /// How long ago the last part of the records has arrived; `None` if none has.
    pub(crate) fn since_join_progress(&self) -> Option<Duration> {
        self.join_progress.load().as_ref().map(|progress| self.clock.now().since(progress.at))
    }

    pub(crate) fn peer(&self) -> Peer {
        **self.peer.load()
    }

    pub(crate) fn note_peer(&self, peer: Peer) {
        self.peer.store(Arc::new(peer));
    }

    pub(crate) fn next_serial(&self) -> u64 {
        self.serials.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub(crate) fn status(&self) -> watch::Receiver<Status> {
        self.status.subscribe()
    }

    /// Waits until `is_such` is true for the status, and returns that status.
    pub(crate) async fn wait_for_status(&self, is_such: impl FnMut(&Status) -> bool) -> Status {
        // `self` owns the sender, so it cannot be dropped during the wait.
        self.status().wait_for(is_such).await.map_or_else(|_| self.reader.status(), |status| status.clone())
    }

    /// Waits until the driver has stopped, and returns why.
    pub(crate) async fn stop_reason(&self) -> StopReason {
        match self.wait_for_status(|status| matches!(status, Status::Stopped(_))).await {
            Status::Stopped(reason) => reason,
            Status::Joining | Status::Ready => StopReason::Dropped,
        }
    }

    pub(crate) fn publish_status(&self) {
        self.status.send_replace(self.reader.status());
    }

    /// Publishes that the driver has stopped. Call it after everything that belongs to the driver was dropped.
    pub(super) fn publish_stop(&self, reason: StopReason) {
        ViewControl(&self.reader).stop(reason);
        self.pulse.expect_at(None);
        // Closing the gate ends the servers that wait for it. The stop reason is stored first, so that they can read
        // it.
        self.gate.close();
        self.publish_status();
        self.hub.close();
        self.router.close();
    }
}
