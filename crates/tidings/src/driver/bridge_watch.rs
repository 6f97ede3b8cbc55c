//! Follows the bridges of this machine, which decide about the instances behind the bridges of others.

use std::net::IpAddr;

use crate::host::interfaces::{bridges_beside, ips};
use crate::net::own_address::ADDRESS_CHANGED_CHECK_EVERY;
use tidings_core::time::Time;
use tidings_core::view::OwnBridges;

/// Finds the bridges again when the machine's addresses have changed.
#[derive(Default, Debug)]
pub(super) struct BridgeWatch {
    next_at: Time,
    /// The machine's addresses at the last search, and the advertised one.
    searched_with: Option<(Vec<IpAddr>, IpAddr)>,
}

impl BridgeWatch {
    /// The bridges, if they may have changed.
    pub(super) fn changed(&mut self, now: Time, advertised: IpAddr) -> Option<OwnBridges> {
        if now < self.next_at {
            return None;
        }
        // A tick may come a little early.
        self.next_at = now + ADDRESS_CHANGED_CHECK_EVERY * 9 / 10;
        let present = Some((ips(), advertised));
        (std::mem::replace(&mut self.searched_with, present) != self.searched_with).then(|| bridges_beside(advertised))
    }
}
