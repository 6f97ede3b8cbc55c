//! Removes a member when no other one is left to confirm that it is gone.

use super::{ForgetError, Registry};
use crate::driver::DriverCommand;
use tidings_core::membership::NodeId;

impl Registry {
    /// Like [`forget`](Self::forget), but asks no other member, and also works while this one is cut off. It is meant
    /// for the last member of a cluster. Other members accept it only if they cannot reach the removed one either.
    ///
    /// # Errors
    /// See [`ForgetError`]. A member that answers this one is not removed.
    pub async fn force_forget(&self, id: NodeId) -> Result<(), ForgetError> {
        let result = self.driver().request(|done| DriverCommand::ForceForget(id, done)).await;
        result.map_err(ForgetError::Stopped)?.map_err(ForgetError::Refused)
    }
}
