//! The planned restart of an agent, whose instances run in other processes and outlast it.

use std::sync::Arc;
use std::time::Duration;

use super::CONFIRM_WAIT_MAX;
use crate::driver::DriverCommand;
use crate::registry::seam::AgentSeam;
use tidings_core::effect::DeliveryResult;
use tidings_core::records::{Key, RestartPhase};
use tidings_core::view::StopReason;

impl AgentSeam<'_> {
    /// Tells all members that this one will leave, and be back with the same id `within` this time. They keep its
    /// instances for that long. Returns which members have confirmed it.
    pub async fn announce_restart(self, within: Duration) -> Result<Arc<DeliveryResult>, StopReason> {
        let seconds = u16::try_from(within.as_millis().div_ceil(1_000)).unwrap_or(u16::MAX);
        self.driver().send(DriverCommand::SetRestart(RestartPhase::Announced { seconds }))?;
        // The others count the time from the announcement, so most of it must be left for the restart.
        let within = CONFIRM_WAIT_MAX.min(within / 4);
        self.driver().request(|done| DriverCommand::Confirm { key: Key::member(), within, done }).await
    }

    /// Tells the members that wait for this one that it has registered all its instances again. They drop the others.
    pub fn announce_restored(self) {
        if !self.awaited_members().is_empty() {
            // If the member has stopped, the others learn that instead.
            let _ = self.driver().send(DriverCommand::SetRestart(RestartPhase::Restored));
        }
    }
}
