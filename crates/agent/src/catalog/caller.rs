//! The machine of the client for which a task works. It decides which instances on loopback get that client's calls.

use std::sync::Arc;

use tidings_core::ledger::metadata::{ETCD_LEASE, ZOOKEEPER};
pub use tidings_core::view::CallerMachine;
use tidings_core::view::{PackedEntry, Service};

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

/// A snapshot as it is for the client of this task, with whole weights.
pub fn for_caller(service: Arc<Service>) -> Arc<Service> {
    let seen = if service.has_loopback() { service.seen_from(caller()) } else { service };
    seen.with_whole_weights()
}

/// [`for_caller`] for each of these.
pub fn all_for_caller(services: impl IntoIterator<Item = Arc<Service>>) -> Vec<Arc<Service>> {
    services.into_iter().map(for_caller).collect()
}

/// A snapshot for clients that read weights from stored values. Their own values stay as they wrote them, so if the
/// service has such a value, no weight is scaled.
pub fn with_weights_for_values(service: Arc<Service>) -> Arc<Service> {
    let scaled = Arc::clone(&service).with_whole_weights();
    let is_value = |one: &PackedEntry| one.instance.has_meta(ETCD_LEASE) || one.instance.has_meta(ZOOKEEPER);
    if Arc::ptr_eq(&scaled, &service) || service.packed().any(is_value) { service } else { scaled }
}
