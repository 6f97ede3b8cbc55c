//! The guests that the maintenance of this agent's machine covers: the members behind its own bridges.

use std::net::IpAddr;

use super::AgentWrites;
use tidings_core::ledger::GUESTS_MAX;

/// # Guests
impl AgentWrites {
    /// The addresses of the guests that the agent names; none unless its machine is in maintenance.
    pub fn guests(&self) -> &[IpAddr] {
        &self.guests
    }

    /// Names the guests that are present now, if the machine is in maintenance. Earlier ones stay named while there is
    /// room, because a container may restart, also while the agent is stopped.
    pub fn name_guests(&mut self, present: &[IpAddr]) {
        let is_named = present.iter().take(GUESTS_MAX).all(|ip| self.guests.contains(ip));
        if is_named || self.machine_maintenance().is_none() {
            return;
        }
        let earlier = self.guests.iter().filter(|ip| !present.contains(ip));
        self.guests = present.iter().chain(earlier).take(GUESTS_MAX).copied().collect();
        self.update_notice();
        self.saving.note_row(None);
        self.saving.save_soon(self.now());
    }
}
