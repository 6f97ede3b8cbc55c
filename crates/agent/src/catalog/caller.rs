//! The machine of the client for which a task works. It decides which instances on loopback get that client's calls.

use std::sync::Arc;

pub use tidings_core::view::CallerMachine;
use tidings_core::view::Service;

tokio::task_local! {
    static CALLER: CallerMachine;
}

/// Does `work` for a client on this machine. A task that `work` spawns must call this again.
pub fn run_for_caller<F: Future>(caller: CallerMachine, work: F) -> impl Future<Output = F::Output> {
    CALLER.scope(caller, work)
}

/// `None` if the agent works for itself.
pub(crate) fn client_machine() -> Option<CallerMachine> {
    CALLER.try_with(|caller| *caller).ok()
}

/// The machine of this task's client, or else the agent's own.
pub fn caller() -> CallerMachine {
    client_machine().unwrap_or_default()
}

/// A snapshot as it is for the client of this task.
pub fn for_caller(service: Arc<Service>) -> Arc<Service> {
    if service.has_loopback() { service.seen_from(caller()) } else { service }
}

/// [`for_caller`] for each of these.
pub fn all_for_caller(services: impl IntoIterator<Item = Arc<Service>>) -> Vec<Arc<Service>> {
    services.into_iter().map(for_caller).collect()
}
