//! Measures the links to other members, and the stalls of this one.

use std::time::Duration;

use super::{Registry, StopReason};
use crate::driver::{DriverCommand, MeasureRequest, Measured};
use tidings_core::membership::NodeId;

impl Registry {
    /// For the agent: probes these members in turn for the time `lasts`, within the limits of
    /// [`Input::Measure`](tidings_core::effect::Input::Measure). `None` if another measurement runs. The probes end
    /// when the future is dropped.
    ///
    /// # Errors
    /// The member stopped.
    #[doc(hidden)]
    pub async fn measure(&self, members: Vec<NodeId>, lasts: Duration) -> Result<Option<Measured>, StopReason> {
        self.driver().request(|done| DriverCommand::Measure(MeasureRequest { members, lasts, done })).await
    }

    /// For the agent: once the member has stalled, it wakes up 20 times a second, so that [`measure`](Self::measure)
    /// knows the lengths of further stalls.
    #[doc(hidden)]
    pub fn time_stalls_closely(&self) {
        // A member that has stopped has no stalls.
        let _ = self.driver().send(DriverCommand::TimeStallsClosely);
    }
}
