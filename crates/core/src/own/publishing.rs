//! Gives the node the records that have changed, and takes its answers.

use std::sync::Arc;
use std::time::Duration;

use super::deadlines::DeadlineIndex;
use super::queue::PublicationQueue;
use super::{OwnInstance, OwnInstances};
use crate::effect::{Input, InputError};
use crate::records::{Instance, Key};
use crate::sorted_map::SortedSet;
use crate::time::Time;

/// The most changes of each kind that a member makes in one turn. It answers no probe meanwhile.
pub const CHANGES_PER_TURN: usize = 64;

/// How long a record waits that the policy forbids, or for which the node has no room. Only an operator can end that.
const REFUSED_RETRY_AFTER: Duration = Duration::from_secs(5);

/// Stands for all changes up to one moment; see [`OwnInstances::has_published`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QueueMark(u64);

#[derive(Default, Debug)]
pub(super) struct Publishing {
    /// The ids whose record may be outdated at the node. One that is held may have an earlier record to publish.
    queue: PublicationQueue<Key, Option<Arc<Instance>>>,
    /// The inputs that have no result yet. `None` is a withdrawal.
    in_flight: Vec<(Key, Option<Arc<Instance>>)>,
    /// The ids that have changed since those inputs were taken.
    overtaken: SortedSet<Key>,
    refused: DeadlineIndex<Key, Time>,
    /// The number of instances whose record the node has.
    at_node_len: usize,
    delays: u64,
}

impl Publishing {
    pub(super) fn touch(&mut self, id: &Key) {
        self.push(id);
    }

    pub(super) fn note_removed(&mut self, id: &Key, removed: &OwnInstance) {
        self.at_node_len -= usize::from(removed.at_node.is_some());
        *self.push(id) = None;
    }

    pub(super) fn next_wake(&self) -> Option<Time> {
        self.queue.first_place().map(|_| self.queue.retry_at()).into_iter().chain(self.refused.next()).min()
    }

    fn push(&mut self, id: &Key) -> &mut Option<Arc<Instance>> {
        if !self.in_flight.is_empty() {
            self.overtaken.insert(id.clone());
        }
        self.queue.push(id.clone())
    }
}

/// # Publishing
impl OwnInstances {
    /// The next inputs for the node. Report what it has said to [`note_results`](Self::note_results).
    pub fn take_inputs(&mut self) -> Vec<Input<'static>> {
        let now = self.clock.now;
        for id in self.publishing.refused.due(now).take(CHANGES_PER_TURN).cloned().collect::<Vec<_>>() {
            self.publishing.refused.set(&id, None);
            self.publishing.touch(&id);
        }
        if now < self.publishing.queue.retry_at() {
            return Vec::new();
        }
        let first = self.publishing.queue.iter().take(CHANGES_PER_TURN);
        for (id, earlier) in first.map(|(id, earlier)| (id.clone(), earlier.clone())).collect::<Vec<_>>() {
            match self.due_record(&id, earlier) {
                Some(record) => self.publishing.in_flight.push((id, record)),
                None => self.publishing.queue.remove(&id),
            }
        }
        let input = |(id, record): &(Key, Option<Arc<Instance>>)| match record {
            Some(record) => Input::Register(Arc::clone(record)),
            None => Input::Withdraw(id.clone()),
        };
        self.publishing.in_flight.iter().map(input).collect()
    }

    /// Takes one result for each of the last inputs, once the view shows them. The results may end early. Returns the
    /// refusals, except those for the rate limit.
    pub fn note_results(
        &mut self,
        results: &mut dyn Iterator<Item = Result<(), InputError>>,
    ) -> Vec<(Key, InputError)> {
        let now = self.clock.now;
        let overtaken = std::mem::take(&mut self.publishing.overtaken);
        let mut refusals = Vec::new();
        for ((id, record), result) in std::mem::take(&mut self.publishing.in_flight).into_iter().zip(results) {
            if self.publishing.queue.waits_after(now, &result) {
                self.publishing.delays += 1;
                break;
            }
            if !overtaken.contains(&id) {
                self.publishing.queue.remove(&id);
            }
            match result {
                // The instance may have ended before it was published.
                Ok(()) | Err(InputError::UnknownInstance(_)) => self.set_at_node(&id, record),
                Err(error) => {
                    if matches!(
                        error,
                        InputError::NotAccepted(_) | InputError::Forbidden(_) | InputError::TooManyRecords { .. }
                    ) {
                        self.publishing.delays += 1;
                        self.publishing.refused.set(&id, Some(now + REFUSED_RETRY_AFTER));
                    }
                    refusals.push((id, error));
                }
            }
        }
        refusals
    }

    /// Notes that the node has the present record of an id already, or with `None` its withdrawal. A writer that runs
    /// beside the node can ask it before the change, and so refuse all that the node refuses.
    pub fn note_published(&mut self, id: &Key, record: Option<Arc<Instance>>) {
        self.publishing.queue.remove(id);
        self.set_at_node(id, record);
    }

    /// Publishes no further record of an instance until it is [released](Self::release). A withdrawal is not held.
    pub fn hold(&mut self, id: &Key) {
        if let Some(own) = self.table.get_mut(id) {
            own.is_held = true;
        }
    }

    /// Ends a hold. With `only`, the hold stays, and just this earlier record is published.
    pub fn release(&mut self, id: &Key, only: Option<Arc<Instance>>) {
        if let Some(own) = self.table.get_mut(id) {
            own.is_held = only.is_some();
            *self.publishing.push(id) = only;
        }
    }

    /// Stands for all changes so far.
    pub const fn mark(&self) -> QueueMark {
        QueueMark(self.publishing.queue.next_place())
    }

    /// Whether the node has taken or refused all changes before this mark, except those that are held.
    pub fn has_published(&self, mark: QueueMark) -> bool {
        self.publishing.queue.first_place().is_none_or(|first| first >= mark.0)
    }

    /// The number of changes that wait for the rate limit.
    pub fn backlog(&self) -> usize {
        if self.clock.now < self.publishing.queue.retry_at() { self.publishing.queue.len() } else { 0 }
    }

    /// The number of instances for which the node has no record yet.
    pub fn unpublished_len(&self) -> usize {
        self.table.len() - self.publishing.at_node_len
    }

    /// How often a change could not be published at once.
    pub const fn delays(&self) -> u64 {
        self.publishing.delays
    }

    /// What the node must get for an id: a record, or a withdrawal. `None` if it needs nothing.
    fn due_record(&self, id: &Key, earlier: Option<Arc<Instance>>) -> Option<Option<Arc<Instance>>> {
        let Some(own) = self.table.get(id) else { return Some(None) };
        let record = match () {
            () if own.is_withdrawn => None,
            () if own.is_held => Some(earlier?),
            () => Some(self.record_of(own)),
        };
        (record != own.at_node).then_some(record)
    }

    fn set_at_node(&mut self, id: &Key, record: Option<Arc<Instance>>) {
        if let Some(own) = self.table.get_mut(id) {
            self.publishing.at_node_len += usize::from(record.is_some());
            self.publishing.at_node_len -= usize::from(std::mem::replace(&mut own.at_node, record).is_some());
        }
    }
}
