//! The watches of all connections, and the events that wait for each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tidings_core::collect::CollectTree as _;
use tokio::sync::Notify;

use super::layout::split_path;
use super::replies::{NodeEvent, write_event};
use super::wire::WatchKind;
use tidings_agent_runtime::http::counters::HttpCounters;
use tidings_agent_runtime::services::session::SessionId;

/// Maximum number of watches on one connection.
const CONNECTION_WATCHES_MAX: usize = 65_536;

/// Maximum memory of the watches of all connections, in bytes.
const WATCH_BYTES_MAX: usize = 256 << 20;

/// About what a watch needs besides its path.
const WATCH_OVERHEAD_BYTES: usize = 128;

/// Maximum size of the events that wait for one connection, in bytes.
pub(super) const UNSENT_EVENT_BYTES_MAX: usize = 4 << 20;

/// The number of a connection.
pub(super) type WatcherId = u64;

#[derive(Debug, thiserror::Error)]
#[error(
    "the limit of {CONNECTION_WATCHES_MAX} watches on a connection, or of {WATCH_BYTES_MAX} bytes for all, is reached; \
     remove some, or use another agent"
)]
pub(super) struct TooManyWatches;

pub(super) struct WatchTable {
    by_path: BTreeMap<Arc<str>, BTreeSet<(WatchKind, WatcherId)>>,
    watchers: BTreeMap<WatcherId, ZooKeeperWatcher>,
    bytes: usize,
    counters: Arc<HttpCounters>,
}

struct ZooKeeperWatcher {
    session: SessionId,
    watches: BTreeSet<(Arc<str>, WatchKind)>,
    /// Whole frames. `None` once they have exceeded their limit, so that the client must connect and read anew.
    events: Option<Vec<u8>>,
    wake: Arc<Notify>,
}

impl WatchTable {
    pub(super) const fn new(counters: Arc<HttpCounters>) -> Self {
        Self { by_path: BTreeMap::new(), watchers: BTreeMap::new(), bytes: 0, counters }
    }

    /// Adds a connection. The result is notified of each of its events.
    pub(super) fn connect(&mut self, id: WatcherId, session: SessionId) -> Arc<Notify> {
        let wake = Arc::new(Notify::new());
        let watcher =
            ZooKeeperWatcher { session, watches: BTreeSet::new(), events: Some(Vec::new()), wake: Arc::clone(&wake) };
        self.watchers.insert(id, watcher);
        wake
    }

    pub(super) fn disconnect(&mut self, id: WatcherId) {
        for (path, kind) in self.watchers.remove(&id).into_iter().flat_map(|watcher| watcher.watches) {
            self.remove(id, &path, kind);
        }
    }

    /// Takes the events of a connection; `None` if some were lost.
    pub(super) fn take_events(&mut self, id: WatcherId) -> Option<Vec<u8>> {
        self.watchers.get_mut(&id)?.events.as_mut().map(std::mem::take)
    }

    pub(super) fn has(&self, id: WatcherId, path: &str, kind: WatchKind) -> bool {
        self.by_path.get(path).is_some_and(|watches| watches.contains(&(kind, id)))
    }

    pub(super) fn add(&mut self, id: WatcherId, path: &str, kind: WatchKind) -> Result<(), TooManyWatches> {
        if self.has(id, path, kind) {
            return Ok(());
        }
        let bytes = self.bytes + path.len() + WATCH_OVERHEAD_BYTES;
        let has_room = |watcher: &&mut ZooKeeperWatcher| watcher.watches.len() < CONNECTION_WATCHES_MAX;
        let watcher =
            self.watchers.get_mut(&id).filter(has_room).filter(|_| bytes <= WATCH_BYTES_MAX).ok_or(TooManyWatches)?;
        let path = self.by_path.get_key_value(path).map_or_else(|| path.into(), |(path, _)| Arc::clone(path));
        watcher.watches.insert((Arc::clone(&path), kind));
        self.by_path.entry(path).or_default().insert((kind, id));
        self.bytes = bytes;
        self.counters.zookeeper_watches.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    pub(super) fn remove(&mut self, id: WatcherId, path: &str, kind: WatchKind) {
        let Some(path) = self.by_path.get_key_value(path).map(|(path, _)| Arc::clone(path)) else { return };
        let watches = self.by_path.get_mut(&path).expect("it was just found");
        if !watches.remove(&(kind, id)) {
            return;
        }
        if watches.is_empty() {
            self.by_path.remove(&path);
        }
        self.bytes -= path.len() + WATCH_OVERHEAD_BYTES;
        self.counters.zookeeper_watches.fetch_sub(1, Ordering::Relaxed);
        if let Some(watcher) = self.watchers.get_mut(&id) {
            watcher.watches.remove(&(path, kind));
        }
    }

    /// Gives an event to each connection that watches for it, and ends the watches that fire once.
    pub(super) fn fire(&mut self, path: &str, event: NodeEvent) {
        let (one_time, mut watchers): (&[_], _) = match event {
            NodeEvent::Created | NodeEvent::DataChanged => (&[WatchKind::Data], self.recursive_watchers(path)),
            NodeEvent::Deleted => (&[WatchKind::Data, WatchKind::Children], self.recursive_watchers(path)),
            NodeEvent::ChildrenChanged => (&[WatchKind::Children], BTreeSet::new()),
        };
        watchers.extend(self.watchers_of(path, WatchKind::Persistent));
        for &kind in one_time {
            for id in self.watchers_of(path, kind).collect::<Vec<_>>() {
                self.remove(id, path, kind);
                watchers.insert(id);
            }
        }
        watchers.into_iter().for_each(|id| self.send(id, path, event));
    }

    /// Gives an event only to recursive watches. For the others, a folder exists whether or not its parent lists it.
    pub(super) fn fire_recursive(&mut self, path: &str, event: NodeEvent) {
        self.recursive_watchers(path).into_iter().for_each(|id| self.send(id, path, event));
    }

    /// Gives an event only to the one-time watches that one session has on the data of a node, and ends them.
    pub(super) fn fire_in_session(&mut self, session: SessionId, path: &str, event: NodeEvent) {
        let is_of_session = |id: &WatcherId| self.watchers.get(id).is_some_and(|watcher| watcher.session == session);
        let watchers: Vec<_> = self.watchers_of(path, WatchKind::Data).filter(is_of_session).collect();
        for id in watchers {
            self.remove(id, path, WatchKind::Data);
            self.send(id, path, event);
        }
    }

    pub(super) fn send(&mut self, id: WatcherId, path: &str, event: NodeEvent) {
        let Some(watcher) = self.watchers.get_mut(&id) else { return };
        watcher.events.iter_mut().for_each(|events| write_event(events, event, path));
        watcher.events.take_if(|events| events.len() > UNSENT_EVENT_BYTES_MAX);
        watcher.wake.notify_one();
    }

    fn recursive_watchers(&self, path: &str) -> BTreeSet<WatcherId> {
        let upwards = std::iter::successors(Some(path), |path| Some(split_path(path)?.0));
        upwards.flat_map(|path| self.watchers_of(path, WatchKind::Recursive)).collect_tree()
    }

    fn watchers_of(&self, path: &str, kind: WatchKind) -> impl Iterator<Item = WatcherId> + use<'_> {
        let watches = self.by_path.get(path).into_iter();
        watches.flat_map(move |watches| watches.range((kind, 0)..=(kind, WatcherId::MAX))).map(|(_, id)| *id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_loses_its_events_and_gets_no_more_watches_beyond_their_limits() {
        let mut table = WatchTable::new(Arc::default());
        table.connect(1, 1);
        (0..CONNECTION_WATCHES_MAX).for_each(|n| table.add(1, &format!("/{n}"), WatchKind::Persistent).unwrap());
        assert!(table.add(1, "/more", WatchKind::Data).is_err());
        let long = "x".repeat(UNSENT_EVENT_BYTES_MAX / 2);
        table.send(1, &long, NodeEvent::Created);
        assert!(table.take_events(1).is_some());
        (0..2).for_each(|_| table.send(1, &long, NodeEvent::Created));
        assert_eq!(table.take_events(1), None);
        table.disconnect(1);
        assert_eq!((table.bytes, table.by_path.len(), table.counters.read().zookeeper_watches), (0, 0, 0));
    }
}
