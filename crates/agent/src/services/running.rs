//! Runs the [state machine for writes](tidings_registrations) in the member, and carries out what it asks for: it
//! answers callers, starts the tasks of checks, and wakes the saver.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use tokio::runtime::Handle;
use tokio::sync::{Notify, oneshot, watch};

use super::LocalServiceError;
use super::check_tasks::CheckTasks;
use super::local_instance::failed_checks;
use super::local_ports::ListenerReader;
use super::saver::{ServicesSaver, keep_saving};
use crate::catalog::index_updater::LocalChanges;
use crate::formats::consul_original::ConsulOriginal;
use tidings::internal::{Panics, unix_ms};
use tidings::registry::Registry;
use tidings_core::effect::{Input, InputError, Report};
use tidings_core::member_writes::{MemberWrites, ProgramWrites};
use tidings_core::node::Node;
use tidings_core::own::OwnInstances;
use tidings_core::records::Key;
use tidings_core::time::{ClockReading, Time};
use tidings_core::wire::{Story, StoryStep};
use tidings_registrations::{AgentSetup, AgentWrites, SavedFiles, WriteTicket};

type Answer = Result<(), LocalServiceError>;

/// What all handles of `LocalServices` share. Tasks hold only weak references to it, so that it is dropped with the
/// last handle.
#[derive(Debug)]
pub(super) struct LocalServicesInner {
    pub(super) registry: Registry,
    pub(super) signals: Arc<WriteSignals>,
    pub(super) saver: Option<ServicesSaver>,
    /// The runtime on which checks, saves and drains run.
    pub(super) runtime: Handle,
    pub(super) listeners: ListenerReader,
    /// Keeps other writes away while a caller's function changes an instance. The member need not wait for that.
    turn: Mutex<()>,
}

/// What the writes tell the agent's tasks.
#[derive(Default, Debug)]
pub(super) struct WriteSignals {
    pub(super) revision: watch::Sender<u64>,
    pub(super) changed_services: LocalChanges,
    pub(super) output_revision: AtomicU64,
    pub(super) has_reload_failed: AtomicBool,
    pub(super) awaits_first_results: watch::Sender<bool>,
    pub(super) save_is_due: Notify,
}

/// A write that is made. It goes on whether its answer is awaited or not.
pub(super) struct PendingAnswer(oneshot::Receiver<Answer>);

/// The state machine, as the member holds it. It must not keep the member running.
#[derive(Debug)]
struct RunningWrites {
    writes: AgentWrites,
    services: Weak<LocalServicesInner>,
    signals: Arc<WriteSignals>,
    callers: BTreeMap<WriteTicket, oneshot::Sender<Answer>>,
    checks: CheckTasks,
    runtime: Handle,
    panics: Panics,
    /// Whether the task that saves has ended with its runtime.
    has_lost_saver: bool,
}

impl LocalServicesInner {
    /// The services that run in this member already.
    pub(super) fn of(registry: &Registry) -> Option<Arc<Self>> {
        registry.seam().with_writes(|running: &mut RunningWrites| Weak::clone(&running.services))?.upgrade()
    }

    /// See [`LocalServices::start`](super::LocalServices::start).
    pub(super) async fn start(
        registry: Registry,
        data_dir: Option<PathBuf>,
        before_restore: impl FnOnce(&Self),
    ) -> Result<Arc<Self>, LocalServiceError> {
        let (saver, saved) = match data_dir {
            Some(dir) => Some(ServicesSaver::open(dir).await?).unzip(),
            None => (None, None),
        };
        let (signals, runtime) = (Arc::default(), Handle::current());
        let listeners = ListenerReader::default();
        let shared = Arc::new(Self { registry, signals, saver, runtime, listeners, turn: Mutex::default() });
        shared.registry.seam().extend_writes(|member| RunningWrites::new(&shared, member, saved));
        before_restore(&shared);
        let weak = Arc::downgrade(&shared);
        shared
            .registry
            .seam()
            .tell_failed_checks(move |id| weak.upgrade().map_or_else(Story::default, |all| all.story(id)));
        let restored = loop {
            if let Ok((restored, ())) =
                shared.begin(|writes| writes.restore_next().map(|ticket| (ticket, ())).ok_or(()))
            {
                break restored;
            }
            tokio::task::yield_now().await;
        };
        // The log names each instance that the member refused. The others are published.
        let _ = shared.answer(restored).await;
        if let Some(saver) = &shared.saver {
            let releases = super::aside::follow_releases(&shared, saver.dir.clone());
            tokio::spawn(shared.registry.seam().panics().clone().fatal("takes in released instances", releases));
            let saving = keep_saving(Arc::downgrade(&shared), Arc::clone(&shared.signals));
            tokio::spawn(shared.registry.seam().panics().clone().fatal("saves registered services", saving));
        }
        Ok(shared)
    }

    /// Uses the state machine. The member waits meanwhile, so `work` must be short.
    pub(super) fn with<T>(&self, work: impl FnOnce(&mut AgentWrites) -> T) -> T {
        self.with_running(|running| work(&mut running.writes))
    }

    /// Makes a write, and waits for its answer.
    pub(super) async fn write(
        &self,
        make: impl FnOnce(&mut AgentWrites) -> Result<WriteTicket, LocalServiceError>,
    ) -> Answer {
        let (pending, ()) = self.begin(|writes| make(writes).map(|ticket| (ticket, ())))?;
        self.answer(pending).await
    }

    /// Makes a write that also returns a value at once.
    pub(super) fn begin<T, E>(
        &self,
        make: impl FnOnce(&mut AgentWrites) -> Result<(WriteTicket, T), E>,
    ) -> Result<(PendingAnswer, T), E> {
        self.begin_in_turn(&self.take_turn(), make)
    }

    pub(super) fn take_turn(&self) -> MutexGuard<'_, ()> {
        self.turn.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn begin_in_turn<T, E>(
        &self,
        _turn: &MutexGuard<'_, ()>,
        make: impl FnOnce(&mut AgentWrites) -> Result<(WriteTicket, T), E>,
    ) -> Result<(PendingAnswer, T), E> {
        self.with_running(|running| {
            let (ticket, value) = make(&mut running.writes)?;
            let (caller, answer) = oneshot::channel();
            running.callers.insert(ticket, caller);
            Ok((PendingAnswer(answer), value))
        })
    }

    pub(super) async fn answer(&self, PendingAnswer(mut answer): PendingAnswer) -> Answer {
        let answer = tokio::select! {
            biased;
            answer = &mut answer => answer,
            _ = self.registry.stopped() => {
                // The member takes no more turns, so the writes learn of its end only from a caller.
                self.with(|_| ());
                answer.await
            }
        };
        answer.unwrap_or(Err(LocalServiceError::Stopped))
    }

    /// From now on, a write that must be saved fails.
    pub(super) fn note_lost_saver(&self) {
        self.with_running(|running| running.has_lost_saver = true);
    }

    fn with_running<T>(&self, work: impl FnOnce(&mut RunningWrites) -> T) -> T {
        let result = self.registry.seam().with_writes(|running: &mut RunningWrites| {
            if let Some(reason) = self.registry.reader().stop_reason() {
                running.writes.note_stop(reason);
            }
            let result = work(running);
            running.carry_out();
            result
        });
        result.expect("the start has given the member these writes")
    }

    fn story(&self, id: &str) -> Story {
        let id = Key::from(id);
        let (checks, refusal) = self.with(|writes| {
            let is_stand_in = writes.registered(&id).is_some_and(|(own, _)| own.health.is_stand_in);
            let checks = [writes.checks_of(Some(&id)), if is_stand_in { Vec::new() } else { writes.checks_of(None) }];
            (checks, writes.refusal_at(&id))
        });
        let mut story = failed_checks(checks.into_iter().flatten(), unix_ms());
        story.steps.extend(refusal.map(|what| StoryStep { ago_ms: 0, what }));
        story
    }
}

impl Drop for LocalServicesInner {
    fn drop(&mut self) {
        self.registry.seam().with_writes(|running: &mut RunningWrites| {
            if Arc::ptr_eq(&running.signals, &self.signals) {
                running.close();
            }
        });
        self.signals.save_is_due.notify_one();
    }
}

impl RunningWrites {
    fn new(services: &Arc<LocalServicesInner>, member: ProgramWrites, saved: Option<SavedFiles>) -> Self {
        let setup =
            AgentSetup { name: Arc::clone(services.registry.name()), describe_weights: ConsulOriginal::with_weights };
        Self {
            writes: AgentWrites::start(member, setup, saved),
            services: Arc::downgrade(services),
            signals: Arc::clone(&services.signals),
            callers: BTreeMap::new(),
            checks: CheckTasks::default(),
            runtime: services.runtime.clone(),
            panics: services.registry.seam().panics().clone(),
            has_lost_saver: false,
        }
    }

    /// Withdraws all instances. The receivers of changes learn of the end once the signals are dropped.
    fn close(&mut self) {
        self.writes.close();
        (self.signals, self.checks) = Default::default();
    }

    fn carry_out(&mut self) {
        let (writes, signals) = (&mut self.writes, &self.signals);
        if self.has_lost_saver && (writes.is_saving() || writes.is_save_due()) {
            writes.fail_save(&|| LocalServiceError::Stopped);
        } else if writes.is_save_due() {
            signals.save_is_due.notify_one();
        }
        self.checks.update(&self.runtime, &self.services, &self.panics, writes.take_redefined_checks());
        signals.output_revision.store(writes.output_revision(), Ordering::Relaxed);
        signals.revision.send_if_modified(|told| std::mem::replace(told, writes.revision()) != *told);
        signals.changed_services.tell(writes.take_changed_services());
        for (ticket, answer) in writes.take_answers() {
            // Sending fails only if the caller no longer waits.
            let _ = self.callers.remove(&ticket).map(|caller| caller.send(answer));
        }
    }
}

impl MemberWrites for RunningWrites {
    fn set_time(&mut self, reading: ClockReading) {
        self.writes.set_time(reading);
    }

    fn own(&mut self) -> &mut OwnInstances {
        self.writes.own()
    }

    fn follow(&mut self, node: &mut Node, reports: &mut Vec<Report>) {
        self.writes.follow(node, reports);
        self.carry_out();
    }

    fn take_inputs(&mut self) -> Vec<Input<'static>> {
        self.writes.take_inputs()
    }

    fn note_results(&mut self, results: Vec<Result<(), InputError>>) -> Vec<(Key, InputError)> {
        let refusals = self.writes.note_results(results);
        self.carry_out();
        refusals
    }

    fn next_wake(&self) -> Option<Time> {
        self.writes.next_wake()
    }

    fn into_program(mut self: Box<Self>) -> ProgramWrites {
        self.close();
        Box::new(self.writes).into_program()
    }
}
