//! Lets the servers of an agent see whether the member's loop stands still.

use super::Registry;
use crate::driver::LoopPulse;

impl Registry {
    /// Tells whether the member's loop stands still.
    #[doc(hidden)]
    pub fn pulse(&self) -> &LoopPulse {
        &self.driver().shared().pulse
    }
}
