//! Removes a member when no other one is left to confirm that it is gone.

use super::{MemberChangeError, Registry};
use crate::driver::DriverCommand;
use tidings_core::identity::IdentityRight;
use tidings_core::membership::NodeId;

/// # For operators: forgetting a member
impl Registry {
    /// Declares an unreachable member gone, at the request of an operator. This does not wait for the time
    /// `evict_after` or for the end of a suspected partition. Other members first probe the unreachable member once
    /// more, which takes a few seconds at most. Then it is down at every member. If it still runs after all, it begins
    /// a new generation when it can reach the others again.
    ///
    /// # Errors
    /// See [`MemberChangeError`]; the member stays as it was.
    pub async fn forget(&self, id: NodeId) -> Result<(), MemberChangeError> {
        self.check_may_forget()?;
        let result = self.driver().request(|done| DriverCommand::Forget(id, done)).await;
        result.map_err(MemberChangeError::Stopped)?.map_err(MemberChangeError::Refused)
    }

    /// Like [`forget`](Self::forget), but asks no other member, and also works while this one is cut off. It is meant
    /// for the last member of a cluster. Other members accept it only if they cannot reach the removed one either.
    ///
    /// # Errors
    /// See [`MemberChangeError`]. A member that answers this one is not removed.
    pub async fn force_forget(&self, id: NodeId) -> Result<(), MemberChangeError> {
        self.check_may_forget()?;
        let result = self.driver().request(|done| DriverCommand::ForceForget(id, done)).await;
        result.map_err(MemberChangeError::Stopped)?.map_err(MemberChangeError::Refused)
    }

    fn check_may_forget(&self) -> Result<(), MemberChangeError> {
        self.seam().check_own_right(IdentityRight::Change).map_err(|why| MemberChangeError::Refused(why.into()))
    }
}
