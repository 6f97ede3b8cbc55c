//! Lets a test take over the node of its own member, to play a hostile one.

use std::fmt;

use super::DriverCommand;
use crate::registry::seam::AgentSeam;
use tidings_core::effect::Outbox;
use tidings_core::node::Node;
use tidings_core::view::StopReason;

type TamperFn = dyn FnOnce(&mut Node, &mut Outbox) + Send;

/// What a test does to a node.
pub(crate) struct Tampering(pub(super) Box<TamperFn>);

impl fmt::Debug for Tampering {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tampering").finish_non_exhaustive()
    }
}

impl AgentSeam<'_> {
    /// Runs `work` on the member's thread, and then sends what it has put into the outbox.
    ///
    /// # Errors
    /// The member stopped.
    pub async fn tamper<T: Send + 'static>(
        self,
        work: impl FnOnce(&mut Node, &mut Outbox) -> T + Send + 'static,
    ) -> Result<T, StopReason> {
        self.driver()
            .request(|done| DriverCommand::Tamper(Tampering(Box::new(|node, out| drop(done.send(work(node, out)))))))
            .await
    }
}
