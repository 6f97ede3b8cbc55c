//! Loads the state of a host into the processor's cache, while the event before its next one is handled.
//!
//! In a large world, that state has left the cache since the host's last event. The event would load it line by line,
//! and wait for each. Prefetched lines are loaded side by side.

use super::World;
use super::event::WorldEvent;
use crate::world::process::Process;

const CACHE_LINE_BYTES: usize = 64;

/// The hosts of a smaller world stay in the cache.
const PREFETCHED_HOSTS_MIN: usize = 200;

impl World {
    pub(super) fn prefetch_next(&self) {
        if self.hosts.len() >= PREFETCHED_HOSTS_MIN
            && let Some((at, event)) = self.net.queue.peek()
            && let Some(host) = self.net.host_of(event).map(|host| &self.hosts[host])
            && let Some(node) = host.node.as_ref().and_then(Process::as_tidings)
            && (!matches!(event, WorldEvent::Wake { .. }) || host.wants_wake_by(at))
        {
            prefetch(node);
            prefetch(host);
        }
    }
}

fn prefetch<T>(value: &T) {
    let start = std::ptr::from_ref(value).cast::<u8>();
    for offset in (0..size_of::<T>()).step_by(CACHE_LINE_BYTES) {
        branches::prefetch_read_data::<u8, 1>(start.wrapping_add(offset));
    }
}
