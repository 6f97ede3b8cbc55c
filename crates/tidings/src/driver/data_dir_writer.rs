//! Saves the member's state in its data directory.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;

use super::effect_runner::EffectRunner;
use super::saved_members::{MemberAddresses, UnmetMembers, departed_members};
use super::saved_state::OpenedDataDir;
use crate::NODE_LOG;
use crate::driver::stats::DriverStats;
use crate::host::clock::unix_ms;
use crate::host::panics::Panics;
use crate::identity::MemberIdentity;
use crate::store::data_dir::{AnnouncedRestart, ClusterMemory, DataDir, DataDirError, SavedAddress, SavedStart};
use crate::store::disk_watch;
use crate::store::saved_view::{SAVED_INSTANCES_MAX, VIEW_BYTES_MAX};
use crate::store::view_saver::ViewSaver;
use crate::trust::keys::Keyring;
use crate::trust::rotate::Trust;
use tidings_core::identity::{RuleBook, SignedRules};
use tidings_core::membership::{Epoch, NodeId, Peer};
use tidings_core::sorted_map::SortedSet;
use tidings_core::time::Time;
use tidings_core::view::ViewReader;

/// Minimum time between two writes of the members' addresses to the data directory. Failed writes are tried again after
/// the same time.
const SAVE_EVERY: Duration = Duration::from_secs(10);

/// A view without changes is saved again after this time. A start does not use a view that was saved long ago, and
/// after a power cut it cannot know that nothing had changed.
const VIEW_RENEW_EVERY: Duration = Duration::from_secs(24 * 60 * 60);

/// How long a member that leaves waits for its last write to the data directory.
const LEAVE_SAVE_MAX: Duration = Duration::from_millis(500);

/// How long a member that has stopped waits for a write in progress, to unlock the data directory.
const UNLOCK_WAIT_MAX: Duration = Duration::from_secs(2);

/// How long an operator waits until new rules are saved.
const RULES_SAVE_MAX: Duration = Duration::from_secs(3);

/// What the data directory should contain.
#[derive(Clone, Debug)]
struct DataDirState {
    id: NodeId,
    /// The id to save. A member with an identity derives its real id from it.
    drawn_id: NodeId,
    epoch: Epoch,
    address: SavedAddress,
    members: Vec<(NodeId, SocketAddr)>,
    memory: ClusterMemory,
    /// The keyring, if it was changed since the start.
    ring: Option<Keyring>,
    /// Incremented whenever the view should be saved again.
    view: u64,
    rules: Arc<[SignedRules]>,
    /// Incremented whenever the rules should be saved again.
    rules_version: u64,
}

/// Saves the member's state in the data directory. It writes outside the driver's thread, because a slow disk must not
/// stall the driver.
pub(super) struct DataDirWriter {
    path: PathBuf,
    dir: Arc<Mutex<DataDir>>,
    state: watch::Sender<DataDirState>,
    task: JoinHandle<()>,
    saved_at: Option<Time>,
    unmet: UnmetMembers,
    figures: Arc<DataDirWriterStats>,
    changed_services: ChangedServiceNames,
    /// How many entries of damaged files were lost at the start.
    lost: u64,
}

/// The services that have changed since the view was last saved. Its lock is never held during a write.
type ChangedServiceNames = Arc<Mutex<SortedSet<Arc<str>>>>;

#[derive(Default, Debug)]
struct DataDirWriterStats {
    /// How many instances did not fit into the saved view when it was last written.
    left_out: AtomicU64,
    /// Whether the last write failed.
    is_failing: AtomicBool,
    /// The version of the rules in the last attempt to write them, and its error.
    rules_written: watch::Sender<(u64, Option<String>)>,
}

impl DataDirWriter {
    /// Starts the task that writes.
    pub(super) fn start(opened: OpenedDataDir, trust: &Trust, view: ViewReader, panics: &Panics) -> Self {
        let OpenedDataDir { dir, start, rules, configured } = opened;
        if let Some(error) = &start.unwritten {
            tracing::warn!(target: NODE_LOG, "{error}: the id of this start is not saved, and a restart may come back as \
                another member; free space, or let this user write there (tried again every {} s)", SAVE_EVERY.as_secs());
        }
        let path = dir.path().to_owned();
        let memory = dir.memory.clone();
        let lost = dir.lost();
        let dir = Arc::new(Mutex::new(dir));
        let SavedStart { id, epoch, address, peers: members, unwritten } = start;
        let unmet = UnmetMembers::new(members.clone());
        let (tell, told) = watch::channel(DataDirState {
            id: trust.member_id(id),
            drawn_id: id,
            epoch,
            address,
            members,
            memory,
            ring: None,
            view: 0,
            rules: rules.into(),
            rules_version: 0,
        });
        let figures = Arc::new(DataDirWriterStats::default());
        figures.is_failing.store(unwritten.is_some(), Ordering::Relaxed);
        let changed_services = ChangedServiceNames::default();
        let view = ViewWriter {
            saver: Arc::new(Mutex::new(ViewSaver::new(&view, trust.member_id(id)))),
            changed_services: Arc::clone(&changed_services),
            identity: trust.identity.clone(),
            figures: Arc::clone(&figures),
        };
        let keep = save_changes(Arc::clone(&dir), told, configured, view);
        let task = tokio::spawn(panics.clone().fatal("writes the data directory", keep));
        // The first write saves the seeds of this run, and that its restart is over.
        tell.send_modify(|_| {});
        Self { path, dir, state: tell, task, saved_at: None, unmet, figures, changed_services, lost }
    }

    pub(super) fn save_if_due(&mut self, now: Time, effects: &mut EffectRunner) {
        if self.saved_at.is_some_and(|at| now.since(at) < SAVE_EVERY) {
            return;
        }
        self.saved_at = Some(now);
        if let Some(members) = effects.take_members() {
            self.save_members(now, members);
        }
        self.save_view(effects);
    }

    /// Saves the changes of the view, if there are any.
    pub(super) fn save_view(&self, effects: &mut EffectRunner) {
        if let Some(changed) = effects.take_changed_services() {
            self.changed_services.lock().unwrap_or_else(PoisonError::into_inner).extend(changed);
            self.state.send_modify(|known| known.view += 1);
        }
    }

    fn save_members(&mut self, now: Time, addresses: MemberAddresses) {
        let ending = addresses.ending.clone();
        let members = self.unmet.with_known(now, addresses);
        self.state.send_if_modified(|known| {
            let before = known.members.iter().map(|(id, _)| *id).chain(ending);
            let departed = departed_members(before.chain(known.memory.departed.iter().copied()), &members);
            let is_new = (&known.members, &known.memory.departed) != (&members, &departed);
            known.members = members;
            known.memory.departed = departed;
            is_new
        });
    }

    /// An operator says that the saved members which this start has not met are gone for good.
    pub(super) fn forget_unmet(&mut self, now: Time, effects: &EffectRunner) {
        self.unmet = UnmetMembers::new(Vec::new());
        self.save_members(now, effects.member_addresses(|_, _| false));
    }

    pub(super) fn note_restart(&self, restart: AnnouncedRestart) {
        self.state.send_modify(|known| known.memory.restart = Some(restart));
    }

    pub(super) fn update_ring(&self, ring: Keyring) {
        self.state.send_modify(|known| known.ring = Some(ring));
    }

    /// The rules that an earlier start has saved, until they are updated.
    pub(super) fn rules(&self) -> Vec<SignedRules> {
        self.state.borrow().rules.to_vec()
    }

    pub(super) fn update_rules(&self, rules: &RuleBook) {
        self.state.send_modify(|known| {
            known.rules = rules.to_save().cloned().collect();
            known.rules_version += 1;
        });
    }

    /// Tells `done` when the latest rules are written, or why they are not.
    pub(super) fn confirm_rules(&self, done: oneshot::Sender<Result<(), String>>) {
        let version = self.state.borrow().rules_version;
        let mut written = self.figures.rules_written.subscribe();
        tokio::spawn(async move {
            let attempt = written.wait_for(|(attempted, _)| *attempted >= version);
            let result = match tokio::time::timeout(RULES_SAVE_MAX, attempt).await {
                Ok(Ok(attempt)) => attempt.1.clone().map_or(Ok(()), Err),
                _ => Err(format!("the data directory was not written within {RULES_SAVE_MAX:?}; check its disk")),
            };
            // Sending fails only if the caller no longer waits.
            let _ = done.send(result);
        });
    }

    /// What this member has saved of its address, in this start or in an earlier one.
    pub(super) fn saved_address(&self) -> SavedAddress {
        self.state.borrow().address
    }

    /// Saves this member's id, epoch and address, if one of them has changed.
    pub(super) fn save_member_id(&self, peer: &Peer, id_salt: Option<u32>, address: SavedAddress) {
        self.state.send_if_modified(|known| {
            if known.id != peer.id {
                known.drawn_id = id_salt.map_or(peer.id, |salt| NodeId(salt.into()));
            }
            let now = (peer.id, peer.epoch(), address);
            let is_new = (known.id, known.epoch, known.address) != now;
            (known.id, known.epoch, known.address) = now;
            is_new
        });
    }

    pub(super) fn count(&self, stats: &mut DriverStats) {
        stats.saved_view_left_out = self.figures.left_out.load(Ordering::Relaxed);
        stats.state_unwritten = self.figures.is_failing.load(Ordering::Relaxed).into();
        stats.state_hanging = disk_watch::is_hanging(&self.path).into();
        stats.state_entries_lost = self.lost;
    }

    /// Writes what is not written yet, but waits no longer than [`LEAVE_SAVE_MAX`].
    pub(super) async fn finish(mut self, now: Time, members: MemberAddresses) {
        self.save_members(now, members);
        self.state.send_modify(|known| known.view += 1);
        drop(self.state);
        if tokio::time::timeout(LEAVE_SAVE_MAX, self.task).await.is_err() {
            tracing::warn!(target: NODE_LOG, "the data directory is too slow: the newest members may not be saved");
        }
    }

    /// Returns a function that unlocks the data directory, after any write in progress. If that write hangs, the
    /// function returns, and the directory stays locked until the write ends.
    pub(super) fn closer(&self) -> impl FnOnce() + use<> {
        let dir = Arc::clone(&self.dir);
        move || {
            let (tell_closed, closed) = std::sync::mpsc::channel::<()>();
            // Without a thread, the directory is unlocked when its last user drops it.
            let _ = std::thread::Builder::new().spawn(move || {
                dir.lock().unwrap_or_else(PoisonError::into_inner).close();
                drop(tell_closed);
            });
            let _ = closed.recv_timeout(UNLOCK_WAIT_MAX);
        }
    }
}

/// Saves what this member knows of the services of other members.
#[derive(Clone)]
struct ViewWriter {
    saver: Arc<Mutex<ViewSaver>>,
    changed_services: ChangedServiceNames,
    identity: Option<Arc<MemberIdentity>>,
    figures: Arc<DataDirWriterStats>,
}

impl ViewWriter {
    fn save(&self, dir: &DataDir, me: NodeId) -> Result<(), DataDirError> {
        let (mut saver, now) = (self.saver.lock().unwrap_or_else(PoisonError::into_inner), unix_ms() / 1_000);
        let changed = std::mem::take(&mut *self.changed_services.lock().unwrap_or_else(PoisonError::into_inner));
        saver.note_changed(changed);
        saver.set_own_id(me);
        saver.save(dir, |id| self.identity.as_ref()?.certificate_of(id), now)?;
        let left_out = saver.left_out() as u64;
        if self.figures.left_out.swap(left_out, Ordering::Relaxed) == 0 && left_out > 0 {
            tracing::warn!(target: NODE_LOG, left_out, "the saved view has no room for all instances: it holds \
                {SAVED_INSTANCES_MAX}, with {} MiB in all", VIEW_BYTES_MAX >> 20);
        }
        Ok(())
    }
}

/// Writes each new state from `told` to the data directory. If several arrive during a write, only the newest is
/// written. Tries again after an error.
async fn save_changes(
    dir: Arc<Mutex<DataDir>>,
    mut told: watch::Receiver<DataDirState>,
    configured: Option<Keyring>,
    view: ViewWriter,
) {
    let figures = Arc::clone(&view.figures);
    let mut has_failed = figures.is_failing.load(Ordering::Relaxed);
    let mut ring_kept = None;
    let mut view_kept = Some(0);
    let mut renewals = tokio::time::interval_at(tokio::time::Instant::now() + VIEW_RENEW_EVERY, VIEW_RENEW_EVERY);
    let mut rules_kept = 0;
    loop {
        let more = tokio::select! {
            changed = told.changed() => changed.is_ok(),
            () = tokio::time::sleep(SAVE_EVERY), if has_failed => true,
            _ = renewals.tick() => {
                view_kept = None;
                true
            }
        };
        if !more {
            return;
        }
        let DataDirState { id, drawn_id, epoch, address, members, memory, ring, view: view_now, rules, rules_version } =
            told.borrow_and_update().clone();
        let new_ring = ring.clone().filter(|_| ring != ring_kept).zip(configured.clone());
        let dir = Arc::clone(&dir);
        let new_view = (Some(view_now) != view_kept).then(|| view.clone());
        let rules_written = figures.rules_written.clone();
        let save = move || {
            let mut dir = dir.lock().unwrap_or_else(PoisonError::into_inner);
            let rules = if rules_version == rules_kept { Ok(()) } else { dir.save_rules(&rules) };
            rules_written.send_replace((rules_version, rules.as_ref().err().map(ToString::to_string)));
            let ring = new_ring.map_or(Ok(()), |(ring, configured)| dir.save_ring(&ring, &configured));
            let view = new_view.map_or(Ok(()), |view| view.save(&dir, id));
            dir.memory = memory;
            dir.save(drawn_id, epoch, address, &members).and(rules).and(ring).and(view)
        };
        // Another thread would have the real clock.
        let saved = if crate::host::is_simulated() { Ok(save()) } else { tokio::task::spawn_blocking(save).await };
        has_failed = !matches!(saved, Ok(Ok(())));
        figures.is_failing.store(has_failed, Ordering::Relaxed);
        match saved {
            Ok(Ok(())) => (ring_kept, view_kept, rules_kept) = (ring, Some(view_now), rules_version),
            Ok(Err(error)) => {
                tracing::warn!(target: NODE_LOG, "{error}; trying again in {} s", SAVE_EVERY.as_secs());
            }
            Err(error) => match error.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                // The write was cancelled, because the runtime is shutting down.
                Err(_) => return,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::saved_view::{SAVED_AGE_MAX, SavedView};
    use tidings_core::effect::Event;
    use tidings_core::membership::{Generation, Member};
    use tidings_core::records::Instance;
    use tidings_core::view::View;

    #[tokio::test(start_paused = true)]
    async fn a_view_without_changes_is_saved_again_before_it_is_too_old() {
        let (folder, addr) = (tempfile::tempdir().unwrap(), SocketAddr::from(([127, 0, 0, 1], 7_900)));
        let other = Peer { id: NodeId(2), addr, generation: Generation::first(1), nonce: 1 };
        let mut view = View::new();
        view.apply(&Event::MemberUp(Arc::new(Member::new(other, "other"))));
        view.apply(&Event::ServiceUp { owner: NodeId(2), instance: Arc::new(Instance::new("web", addr).unwrap()) });
        view.publish();
        view.set_ready();
        let (dir, start) = DataDir::open("test", folder.path(), NodeId(1), unix_ms() / 1_000).unwrap();
        let opened = OpenedDataDir { dir, start, rules: Vec::new(), configured: None };
        let panics = Panics::new(Arc::new(|_, _| ()));
        let writer = DataDirWriter::start(opened, &Trust::default(), view.reader(), &panics);
        let mut writes = writer.figures.rules_written.subscribe();
        let mut wait_for_write = async || {
            tokio::time::timeout(SAVED_AGE_MAX / 2, writes.changed()).await.expect("a write begins").unwrap();
            // The write has the lock until it ends.
            drop(writer.dir.lock());
        };
        writer.changed_services.lock().unwrap().insert("web".into());
        writer.state.send_modify(|known| known.view += 1);
        wait_for_write().await;
        std::fs::remove_file(folder.path().join("view.jsonl")).expect("the change was saved");

        wait_for_write().await;
        assert_eq!(SavedView::read(folder.path(), unix_ms() / 1_000).unwrap().map(|saved| saved.len()), Some(1));
    }
}
