//! The faults that a test cluster gives to the network of one member.

use std::future::Future;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::watch;

use tidings_core::sorted_map::SortedSet;

/// The addresses that a member cannot reach. Datagrams are dropped where they are sent, so that no ICMP error about a
/// closed port comes back through a partition.
#[derive(Default, Debug)]
pub(crate) struct LinkFaults {
    cut: watch::Sender<SortedSet<SocketAddr>>,
    is_mute: AtomicBool,
}

impl LinkFaults {
    pub(crate) fn cut(&self, to: SocketAddr) {
        self.cut.send_modify(|cut| _ = cut.insert(to));
    }

    pub(crate) fn heal(&self) {
        self.cut.send_modify(SortedSet::clear);
    }

    /// Drops all further datagrams, because a killed process has no last words.
    pub(crate) fn mute(&self) {
        self.is_mute.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_cut(&self, to: SocketAddr) -> bool {
        self.cut.borrow().contains(&to)
    }

    pub(crate) fn drops_datagram(&self, to: SocketAddr) -> bool {
        self.is_mute.load(Ordering::Relaxed) || self.is_cut(to)
    }

    /// Waits until the link to `to` is cut, or until it works, as `is_cut` says. Ends early when `other` completes.
    pub(crate) async fn wait_until(&self, to: SocketAddr, is_cut: bool, other: impl Future) {
        let mut changes = self.cut.subscribe();
        tokio::select! {
            _ = changes.wait_for(|cut| cut.contains(&to) == is_cut) => {}
            _ = other => {}
        }
    }
}
