//! What a worker publishes in its instances, so that callers find the same owners as it does.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::placement::{Bidder, Phase};
use crate::driver::{DriverCommand, WeakDriverHandle};
use crate::select::selector::PublishedSelector;
use tidings_core::records::{Instance, Key};
use tidings_core::view::ServiceInstance;

/// The most absent workers in a notice, which keeps it small. Callers wait for any further ones until they are down.
pub(super) const ABSENCES_MAX: usize = 256;

/// Each worker times a grace itself. So it also states for which silent workers it waits, and whose keys it has taken.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct WorkerNotice {
    pub(super) selector: PublishedSelector,
    pub(super) grace_ms: u64,
    pub(super) majority_of: Option<usize>,
    pub(super) lacks_majority: bool,
    /// The hash and the weight of each instance within its grace, or just after its restart.
    pub(super) waits_for: Vec<(u64, u32)>,
    /// The token of each silent instance whose grace has ended.
    pub(super) has_replaced: Vec<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) replicas: Option<usize>,
    /// With replicas: the hashes of the zone and of the member's name, for each entry of `waits_for`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) waits_at: Vec<(u64, u64)>,
    /// Whether this worker receives keys while it starts.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) receives: bool,
    /// Whether it holds its keys while it drains. One that has never served has none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) hands_over: bool,
    /// The token of each instance that has lately got its keys back, and a number that differs for each return.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) returns: Vec<(u64, u64)>,
}

impl WorkerNotice {
    pub(super) fn of(offered: &ServiceInstance) -> Option<Self> {
        serde_json::from_str(offered.instance.meta.get(Instance::WORKER)?).ok()
    }

    pub(super) fn awaited(&self) -> impl Iterator<Item = Bidder> {
        self.waits_for.iter().enumerate().map(|(index, &(hash, weight))| {
            let (zone, worker) = self.waits_at.get(index).copied().unwrap_or((0, hash));
            Bidder { hash, phase: Phase::Serving, weight, zone, worker }
        })
    }
}

/// Keeps a notice in this member's instances, until it is dropped.
#[derive(Debug)]
pub(super) struct NoticePublisher {
    driver: WeakDriverHandle,
    sent: BTreeMap<Key, WorkerNotice>,
}

impl NoticePublisher {
    pub(super) const fn new(driver: WeakDriverHandle) -> Self {
        Self { driver, sent: BTreeMap::new() }
    }

    /// Puts the notice into these instances, and takes it out of the others.
    pub(super) fn publish<'a>(&mut self, notice: &WorkerNotice, own: impl Iterator<Item = &'a ServiceInstance>) {
        let mut before = std::mem::take(&mut self.sent);
        for Instance { id, meta, .. } in own.map(|one| &*one.instance) {
            // A new registration of the id has no notice.
            if before.remove(id).as_ref() != Some(notice) || !meta.contains_key(Instance::WORKER) {
                self.send(id, Some(serde_json::to_string(notice).expect("it has only text and numbers").into()));
            }
            self.sent.insert(id.clone(), notice.clone());
        }
        before.keys().for_each(|id| self.send(id, None));
    }

    fn send(&self, id: &Key, notice: Option<Arc<str>>) {
        // A member that has stopped has no instances.
        let _ = self.driver.upgrade().map(|driver| driver.send(DriverCommand::NoteWorker { key: id.clone(), notice }));
    }
}

impl Drop for NoticePublisher {
    fn drop(&mut self) {
        self.sent.keys().for_each(|id| self.send(id, None));
    }
}
