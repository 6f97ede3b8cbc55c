//! Finds the guests of this machine, the members behind its own bridges, so that its maintenance covers them.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::sleep;

use super::LocalServices;
use super::running::LocalServicesInner;
use tidings::internal::machine::guest_addresses;
use tidings_core::collect::CollectTree as _;

/// A container that starts at a new address during a maintenance may get calls for this long.
const LOOK_EVERY: Duration = Duration::from_millis(250);

impl LocalServices {
    /// From now on, a maintenance of the machine also covers the guests that join during it.
    #[doc(hidden)]
    pub fn watch_guests(&self) {
        let panics = self.registry().seam().panics().clone();
        tokio::spawn(panics.fatal("names the guests of the machine", watch(Arc::downgrade(&self.shared))));
    }

    /// The addresses of the guests that are present, and of those that the maintenance still names.
    #[doc(hidden)]
    pub async fn guests(&self) -> Vec<IpAddr> {
        let mut guests = present_guests(&self.shared).await;
        self.shared.with(|writes| guests.extend_from_slice(writes.guests()));
        guests.sort_unstable();
        guests.dedup();
        guests
    }
}

/// Names the guests that are present now, if the machine is in maintenance. Returns whether it is.
pub(super) async fn name_guests(shared: &LocalServicesInner) -> bool {
    let is_in_maintenance = shared.with(|writes| writes.machine_maintenance().is_some());
    if is_in_maintenance {
        let present = present_guests(shared).await;
        shared.with(|writes| writes.name_guests(&present));
    }
    is_in_maintenance
}

async fn watch(services: Weak<LocalServicesInner>) {
    let Some(mut changes) = services.upgrade().map(|shared| shared.signals.revision.subscribe()) else { return };
    while let Some(shared) = services.upgrade() {
        changes.mark_unchanged();
        let is_in_maintenance = name_guests(&shared).await;
        drop(shared);
        sleep(LOOK_EVERY).await;
        if !is_in_maintenance && changes.changed().await.is_err() {
            return;
        }
    }
}

async fn present_guests(shared: &LocalServicesInner) -> Vec<IpAddr> {
    let advertised = shared.registry.peer().addr.ip().to_canonical();
    let mut guests = tokio::task::spawn_blocking(move || guest_addresses(advertised)).await.unwrap_or_default();
    if !guests.is_empty() {
        let members = shared.registry.members();
        let present = members.iter().filter(|one| one.state.is_present());
        let addresses: BTreeSet<IpAddr> = present.map(|one| one.peer.addr.ip().to_canonical()).collect_tree();
        guests.retain(|ip| addresses.contains(ip));
    }
    guests.sort_unstable();
    guests.dedup();
    guests
}
