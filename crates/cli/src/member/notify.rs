//! Notifies systemd (`Type=notify`): that the node is ready, how many members are reachable, and that the member still
//! runs (the watchdog). Does nothing if the service manager does not ask for notifications.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use sd_notify::NotifyState;
use tidings::registry::Registry;
use tidings_agent_runtime::services::LocalServices;
use tidings_commands::output::table::count;
use tidings_core::membership::MemberState;
use tidings_core::view::Status;
use tokio::task::JoinHandle;

use crate::CLI_LOG;

/// Interval for updates of the status text.
const STATUS_EVERY: Duration = Duration::from_secs(2);

/// The time that remains for the rest of the start after a join: the unit's own `TimeoutStartSec`.
const START_EXTENSION_US: u32 = 90_000_000;

/// Sends notifications to the service manager until it is dropped.
#[derive(Debug)]
pub(crate) struct Notify {
    task: Option<JoinHandle<()>>,
    /// Whether the service manager was told that the node is ready.
    is_ready: Arc<AtomicBool>,
}

/// How long the process runs, compared with its member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ProcessLifetime {
    /// The process ends with its member.
    EndsWithMember,
    /// The process may continue after its member has left.
    OutlivesMember,
}

impl Notify {
    /// Starts to send notifications. The node counts as ready once it serves, even if its policy lets it join later.
    pub(crate) fn start(services: &LocalServices, lives: ProcessLifetime) -> Self {
        let is_asked = std::env::var_os("NOTIFY_SOCKET").is_some();
        let is_ready = Arc::<AtomicBool>::default();
        let (registry, mut is_checking) = (services.registry().clone(), services.first_results_awaited());
        let notifications = send_notifications(registry, lives, Arc::clone(&is_ready));
        let notify = async move {
            drop(is_checking.wait_for(|is_checking| !is_checking).await);
            notifications.await;
        };
        Self { task: is_asked.then(|| tokio::spawn(notify)), is_ready }
    }

    /// Reports that a reload of the configuration has begun. Call [`reloaded`](Self::reloaded) at its end.
    pub(crate) fn reloading(&self) {
        if let (true, Ok(now)) = (self.is_ready(), NotifyState::monotonic_usec_now()) {
            send(&[NotifyState::Reloading, now]);
        }
    }

    /// Reports that the reload has ended.
    pub(crate) fn reloaded(&self) {
        if self.is_ready() {
            send(&[NotifyState::Ready]);
        }
    }

    /// Whether the node was reported as ready. Before the node is ready, no reload may be reported, because systemd
    /// would take the end of the reload for the end of the start.
    fn is_ready(&self) -> bool {
        self.is_ready.load(Ordering::Relaxed)
    }

    /// Reports that the process is ending, and that this may take as long as `within`.
    pub(crate) fn stopping(&self, within: Duration) {
        if self.task.is_some() {
            let within = u32::try_from(within.as_micros()).unwrap_or(u32::MAX);
            send(&[NotifyState::Stopping, NotifyState::Status("draining"), NotifyState::ExtendTimeoutUsec(within)]);
        }
    }
}

impl Drop for Notify {
    fn drop(&mut self) {
        if let Some(task) = &self.task {
            task.abort();
        }
    }
}

/// Keeps the service manager from ending a start that still joins. The start has its own limits.
pub(crate) async fn extend_start() -> Infallible {
    loop {
        tokio::time::sleep(STATUS_EVERY).await;
        send(&[NotifyState::Status("joining"), NotifyState::ExtendTimeoutUsec(START_EXTENSION_US)]);
    }
}

fn send(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::warn!(target: CLI_LOG, "cannot notify the service manager: {error}");
    }
}

async fn send_notifications(registry: Registry, lives: ProcessLifetime, is_ready: Arc<AtomicBool>) {
    let mut told = status(&registry);
    is_ready.store(true, Ordering::Relaxed);
    send(&[NotifyState::Ready, NotifyState::Status(&told)]);
    let watchdog = sd_notify::watchdog_enabled();
    // The watchdog expects a message within `limit`. Three messages are sent in that time, so that one of them may be
    // late.
    let every = watchdog.map_or(STATUS_EVERY, |limit| (limit / 3).min(STATUS_EVERY));
    let mut looks = tokio::time::interval(every);
    loop {
        looks.tick().await;
        if watchdog.is_some() && is_alive(&registry, lives) {
            send(&[NotifyState::Watchdog]);
        }
        let now = status(&registry);
        if now != told {
            send(&[NotifyState::Status(&now)]);
            told = now;
        }
    }
}

/// Whether the member's loop runs, by the rule of `/livez`. A process that outlives its member has no loop to watch
/// once the member has stopped.
fn is_alive(registry: &Registry, lives: ProcessLifetime) -> bool {
    match registry.status() {
        Status::Stopped(_) => lives == ProcessLifetime::OutlivesMember,
        Status::Joining | Status::Ready => registry.seam().pulse().standstill().is_none(),
    }
}

fn status(registry: &Registry) -> String {
    let members = registry.members();
    let reachable = members.iter().filter(|member| member.state == MemberState::Reachable).count();
    let services = count(registry.services().len(), "service");
    format!("{} reachable of {}, {services}", count(reachable, "member"), members.len())
}

#[cfg(test)]
mod tests {
    use tidings::test_cluster::TestCluster;

    use super::*;

    #[tokio::test]
    async fn the_watchdog_gets_no_message_if_the_event_loop_hangs() {
        let mut cluster = TestCluster::start(["a"]).await.expect("it starts");
        let registry = cluster.member("a").clone();
        assert!(is_alive(&registry, ProcessLifetime::EndsWithMember));
        cluster.pause("a").await;
        let mut looks = tokio::time::interval(Duration::from_millis(50));
        let hangs = async {
            while is_alive(&registry, ProcessLifetime::OutlivesMember) {
                looks.tick().await;
            }
        };
        tokio::time::timeout(Duration::from_secs(20), hangs).await.expect("it is noticed");
        cluster.resume("a");
        registry.leave().await.expect("it leaves");
        assert!(!is_alive(&registry, ProcessLifetime::EndsWithMember), "such a process ends");
        assert!(is_alive(&registry, ProcessLifetime::OutlivesMember), "such a one goes on");
    }
}
