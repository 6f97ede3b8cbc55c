//! etcd, ZooKeeper and Eureka keep a history of what their clients have seen. Clients on other machines must not see
//! the instances on this machine's loopback, so they share a second one.

use std::sync::OnceLock;

use tidings_agent_runtime::catalog::caller::CallerMachine;

/// One value for the clients on the agent's machine, and one for all others. Each is made for its first client.
#[derive(Debug)]
pub(crate) struct ByMachine<T>([OnceLock<T>; 2]);

impl<T> Default for ByMachine<T> {
    fn default() -> Self {
        Self([OnceLock::new(), OnceLock::new()])
    }
}

impl<T> ByMachine<T> {
    /// The value for this client. `make` gets the machine that stands for all clients of that value.
    pub(crate) fn of(&self, caller: CallerMachine, make: impl FnOnce(CallerMachine) -> T) -> &T {
        match caller {
            CallerMachine::Own => self.0[0].get_or_init(|| make(CallerMachine::Own)),
            CallerMachine::Other(_) => self.0[1].get_or_init(|| make(CallerMachine::Other(None))),
        }
    }
}
