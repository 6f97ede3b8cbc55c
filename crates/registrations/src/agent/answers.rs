//! The steps between a write and its answer. Each write takes them in this order, from the first that it needs:
//!
//! 1. The agent applies a statement to its own replicas.
//! 2. The write is saved.
//! 3. The node has taken all changes so far, and the view shows them.
//! 4. The holder of a replica has applied an operator's change.

use std::collections::VecDeque;
use std::time::Duration;

use super::AgentWrites;
use crate::error::LocalServiceError;
use tidings_core::effect::InputError;
use tidings_core::ledger::{MemberPhase, SharedId};
use tidings_core::own::{OwnInstances, QueueMark};
use tidings_core::records::Key;
use tidings_core::time::Time;

/// How long the answer to a change waits until the holder has applied it. Only then does an instance get calls again.
const HOLDER_WAIT_MAX: Duration = Duration::from_secs(1);

/// Stands for a write that is made, and gets exactly one [answer](AgentWrites::take_answers).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[must_use = "the write is not done until its answer"]
pub struct WriteTicket(u64);

/// What becomes of a write whose save has failed.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) enum FailedSave {
    /// It holds, and its answer says that it is not saved.
    #[default]
    Reported,
    /// It holds, and its client repeats it after a restart.
    Ignored,
    /// It is taken back.
    Undone,
}

/// What the answer to a write promises.
#[derive(Default, Debug)]
pub(super) struct Promise {
    /// The instances whose records the node must take.
    pub(super) records: Vec<Key>,
    /// Whether other agents must learn of the write.
    pub(super) is_shared: bool,
    /// Whether the leases of those instances count from the answer. Their client can renew none before it.
    pub(super) starts_leases: bool,
    /// The id whose holder should have applied the write.
    pub(super) applied_to: Option<SharedId>,
    pub(super) failed_save: FailedSave,
    /// Set once a step has failed. The other steps are still taken, because the write is made.
    pub(super) failure: Option<LocalServiceError>,
}

impl Promise {
    pub(super) fn of_records(records: Vec<Key>) -> Self {
        Self { records, ..Self::default() }
    }

    pub(super) fn shared() -> Self {
        Self { is_shared: true, ..Self::default() }
    }
}

#[derive(Debug)]
struct OpenWrite {
    ticket: WriteTicket,
    promise: Promise,
}

/// The open writes, by the step for which they wait.
#[derive(Default, Debug)]
pub(super) struct Answers {
    /// Each with the time at which the ledger has planned its reconciliation.
    reconciliation: VecDeque<(Option<Time>, OpenWrite)>,
    /// Each with the revision that must be durable.
    save: VecDeque<(u64, OpenWrite)>,
    publication: VecDeque<(QueueMark, OpenWrite)>,
    /// Each with the end of its wait.
    holder: VecDeque<(Time, OpenWrite)>,
    /// Whether a holder may have applied a change since the last check.
    may_be_applied: bool,
    done: Vec<(WriteTicket, Result<(), LocalServiceError>)>,
    tickets: u64,
}

impl Answers {
    pub(super) fn note_followed(&mut self, now: Time) {
        for (at, _) in self.reconciliation.iter_mut().rev().take_while(|(at, _)| at.is_none()) {
            *at = Some(now);
        }
        self.may_be_applied = true;
    }

    pub(super) fn note_refusal(&mut self, id: &Key, error: &InputError) {
        // A write of the agent alone was made before the drain began, and holds.
        if matches!(error, InputError::Draining | InputError::HasLeft) {
            let replicas = self.promises_of(id).filter(|promise| promise.is_shared);
            for promise in replicas {
                promise.failure = Some(LocalServiceError::Leaving);
            }
        } else {
            for promise in self.promises_of(id) {
                promise.failure = Some(LocalServiceError::Refused(error.clone()));
            }
        }
    }

    pub(super) fn waits_for_reconciliation(&self) -> bool {
        !self.reconciliation.is_empty()
    }

    pub(super) fn waits_for_save(&self) -> bool {
        !self.save.is_empty()
    }

    pub(super) fn next_wake(&self) -> Option<Time> {
        if self.waits_for_reconciliation() {
            return Some(Time::ZERO);
        }
        self.holder.front().map(|(until, _)| if self.may_be_applied { Time::ZERO } else { *until })
    }

    fn promises_of(&mut self, id: &Key) -> impl Iterator<Item = &mut Promise> {
        let unsaved = self.save.iter_mut().map(|(_, write)| write);
        let writes = unsaved.chain(self.publication.iter_mut().map(|(_, write)| write));
        writes.map(|write| &mut write.promise).filter(move |promise| promise.records.contains(id))
    }

    fn open(&mut self, promise: Promise) -> OpenWrite {
        self.tickets += 1;
        OpenWrite { ticket: WriteTicket(self.tickets), promise }
    }

    fn finish(&mut self, write: OpenWrite) {
        self.done.push((write.ticket, write.promise.failure.map_or(Ok(()), Err)));
    }
}

impl AgentWrites {
    /// The answers that are ready.
    pub fn take_answers(&mut self) -> Vec<(WriteTicket, Result<(), LocalServiceError>)> {
        std::mem::take(&mut self.answers.done)
    }

    pub(super) fn answer_after_reconciliation(&mut self, promise: Promise) -> WriteTicket {
        self.begin_answer(promise, |this, write| this.answers.reconciliation.push_back((None, write)))
    }

    pub(super) fn answer_after_save(&mut self, promise: Promise) -> WriteTicket {
        self.begin_answer(promise, Self::wait_for_save)
    }

    pub(super) fn answer_after_publication(&mut self, promise: Promise) -> WriteTicket {
        self.begin_answer(promise, Self::wait_for_publication)
    }

    pub(super) fn answer_now(&mut self, promise: Promise) -> WriteTicket {
        self.begin_answer(promise, |this, write| this.answers.finish(write))
    }

    /// Call this only when the view shows all that the ledger has followed.
    pub(super) fn end_wait_for_reconciliation(&mut self) {
        let next_reconciliation = self.ledger.next_reconciliation();
        let is_over =
            |planned_at: &Option<Time>| planned_at.is_some_and(|at| next_reconciliation.is_none_or(|next| next > at));
        while let Some(write) = pop_if(&mut self.answers.reconciliation, is_over) {
            self.wait_for_save(write);
        }
    }

    /// Fails all writes that wait for a save.
    pub(super) fn end_wait_for_save(&mut self, failure: &dyn Fn() -> LocalServiceError) {
        while let Some((_, mut write)) = self.answers.save.pop_front() {
            let failure = match (write.promise.failed_save, failure()) {
                (FailedSave::Ignored, LocalServiceError::NotSaved(_)) => None,
                (FailedSave::Undone, LocalServiceError::NotSaved(error)) => {
                    Some(LocalServiceError::RegistrationNotSaved(error))
                }
                (_, failure) => Some(failure),
            };
            write.promise.failure = write.promise.failure.or(failure);
            self.wait_for_publication(write);
        }
    }

    /// Call this only when the view shows all that the ledger has followed.
    pub(super) fn end_wait_for_holders(&mut self) {
        self.answers.may_be_applied = false;
        for (until, write) in std::mem::take(&mut self.answers.holder) {
            let awaits_holder = write.promise.applied_to.as_ref().is_some_and(|id| self.ledger.awaits_holder(id));
            if awaits_holder && self.now() < until && self.stopped.is_none() {
                self.answers.holder.push_back((until, write));
            } else {
                self.answers.finish(write);
            }
        }
    }

    /// Moves on the writes that are saved, and those that are published.
    pub(super) fn advance(&mut self) {
        let has_stopped = self.stopped.is_some();
        while let Some(write) = pop_if(&mut self.answers.reconciliation, |_| has_stopped) {
            self.wait_for_save(write);
        }
        while let Some(write) = pop_if(&mut self.answers.save, |revision| self.saving.is_durable(*revision)) {
            self.wait_for_publication(write);
        }
        let has_open_pages = !self.pages_in_flight.is_empty() || self.saving.has_saved_pages();
        let is_over = |own: &OwnInstances, mark| has_stopped || (!has_open_pages && own.has_published(mark));
        while let Some(write) = pop_if(&mut self.answers.publication, |mark| is_over(&self.own, *mark)) {
            self.wait_for_holder(write);
        }
        if has_stopped {
            self.end_wait_for_holders();
        }
    }

    fn begin_answer(&mut self, promise: Promise, first_step: impl FnOnce(&mut Self, OpenWrite)) -> WriteTicket {
        let write = self.answers.open(promise);
        let ticket = write.ticket;
        first_step(self, write);
        self.advance();
        ticket
    }

    fn wait_for_save(&mut self, write: OpenWrite) {
        self.answers.save.push_back((self.saving.revision(), write));
    }

    fn wait_for_publication(&mut self, write: OpenWrite) {
        self.answers.publication.push_back((self.own.mark(), write));
    }

    fn wait_for_holder(&mut self, mut write: OpenWrite) {
        let promise = &mut write.promise;
        match &self.stopped {
            _ if promise.is_shared && self.ledger.phase == MemberPhase::Left => {
                promise.failure = Some(LocalServiceError::Leaving);
            }
            Some(reason) if !promise.records.is_empty() => {
                promise.failure = Some(LocalServiceError::MemberStopped(reason.clone()));
            }
            _ => {}
        }
        if promise.starts_leases {
            for id in &promise.records {
                self.renew_lease(id);
            }
        }
        if promise.applied_to.is_none() || promise.failure.is_some() {
            return self.answers.finish(write);
        }
        self.answers.may_be_applied = true;
        self.answers.holder.push_back((self.now() + HOLDER_WAIT_MAX, write));
    }
}

/// The first write of a step, if its wait is over.
fn pop_if<T>(step: &mut VecDeque<(T, OpenWrite)>, is_over: impl Fn(&T) -> bool) -> Option<OpenWrite> {
    step.front().filter(|(awaited, _)| is_over(awaited))?;
    step.pop_front().map(|(_, write)| write)
}
