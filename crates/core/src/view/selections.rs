//! How often load balancers chose each instance. The counts of all load balancers that read a view belong to the view,
//! because the view is all that they have in common.

#![allow(clippy::disallowed_types, reason = "a lock guards the list of choosers; lookups do not take it")]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use super::call_results::RecentCalls;
use crate::membership::NodeId;
use crate::records::Key;

/// How often each instance was chosen, by service, load-balancing algorithm, instance id and the name of its member.
pub type SelectionCounts = BTreeMap<(Arc<str>, Arc<str>, Key, Arc<str>), u64>;

/// Chooses among the instances of services, and counts its choices.
pub trait Chooser: std::fmt::Debug + Send + Sync {
    /// Adds the choices so far to `selections`. Must not register or retire a chooser, because the caller holds the
    /// lock of the list of choosers.
    fn add_to(&self, selections: &mut SelectionCounts);

    /// The instances of this member that were chosen for calls which are not over. It must not wait: `None` means that
    /// it cannot tell just now.
    fn with_open_calls(&self, _owner: NodeId) -> Option<Vec<Key>> {
        Some(Vec::new())
    }

    /// Adds the recent calls to this service, or to all. It must not wait: `false` means that it cannot tell just now.
    fn add_recent_calls(&self, _service: Option<&str>, _calls: &mut RecentCalls) -> bool {
        true
    }

    /// Whether any call to an instance that it has chosen is not over.
    fn has_open_calls(&self) -> bool {
        false
    }
}

/// Limit on the entries that count the choices of retired choosers. Beyond it, their choices of further instances are
/// counted by service and algorithm only, under an empty instance id.
const RETIRED_MAX: usize = 4_096;

/// All choosers that use a view.
#[derive(Default, Debug)]
pub(super) struct Choosers(Mutex<ChooserList>);

#[derive(Default, Debug)]
struct ChooserList {
    live: Vec<Weak<dyn Chooser>>,
    /// The counts of choosers that no longer exist.
    retired: SelectionCounts,
    /// The retired choosers whose calls go on. A drain waits for these too.
    still_calling: Vec<Arc<dyn Chooser>>,
}

impl Choosers {
    /// Locks the list, even if a thread panicked while it held the lock: every change leaves the list consistent.
    fn lock(&self) -> MutexGuard<'_, ChooserList> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The choices of all choosers since the start.
    pub(super) fn selections(&self) -> SelectionCounts {
        let choosers = self.lock();
        let mut selections = choosers.retired.clone();
        choosers.live.iter().filter_map(Weak::upgrade).for_each(|chooser| chooser.add_to(&mut selections));
        selections
    }

    pub(super) fn with_open_calls(&self, owner: NodeId) -> Option<Vec<Key>> {
        let (mut ids, choosers) = (Vec::new(), self.lock());
        for chooser in choosers.live.iter().filter_map(Weak::upgrade).chain(choosers.still_calling.iter().cloned()) {
            ids.extend(chooser.with_open_calls(owner)?);
        }
        Some(ids)
    }

    pub(super) fn recent_calls(&self, service: Option<&str>) -> (RecentCalls, bool) {
        let (mut calls, mut is_whole) = (RecentCalls::new(), true);
        for chooser in self.lock().live.iter().filter_map(Weak::upgrade) {
            is_whole &= chooser.add_recent_calls(service, &mut calls);
        }
        (calls, is_whole)
    }

    pub(super) fn register<C: Chooser + 'static>(&self, chooser: &Arc<C>) {
        let chooser: Weak<C> = Arc::downgrade(chooser);
        self.lock().live.push(chooser);
    }

    /// Removes a chooser and keeps its counts. Both happen under one lock, so that no total ever decreases.
    pub(super) fn retire<C: Chooser + 'static>(&self, chooser: &Arc<C>) {
        let mut choosers = self.lock();
        choosers.live.retain(|other| !std::ptr::addr_eq(other.as_ptr(), Arc::as_ptr(chooser)));
        if chooser.has_open_calls() {
            // Only a full list is searched, so the cost for each chooser is constant.
            let still_calling = &mut choosers.still_calling;
            if still_calling.len() == still_calling.capacity() {
                still_calling.retain(|retired| retired.has_open_calls());
                still_calling.reserve(still_calling.len());
            }
            still_calling.push(Arc::<C>::clone(chooser));
        }
        let mut chosen = SelectionCounts::new();
        chooser.add_to(&mut chosen);
        for (mut key, count) in chosen {
            if choosers.retired.len() >= RETIRED_MAX && !choosers.retired.contains_key(&key) {
                (key.2, key.3) = (Key::member(), Arc::default());
            }
            *choosers.retired.entry(key).or_default() += count;
        }
    }
}
