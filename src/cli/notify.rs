//! Notifies systemd (`Type=notify`): that the node is ready, how many members are reachable, and that the member still
//! runs (the watchdog). Does nothing if the service manager does not ask for notifications.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use sd_notify::NotifyState;
use tidings::registry::Registry;
use tidings_core::membership::MemberState;
use tidings_core::view::Status;
use tokio::task::JoinHandle;

/// Interval for updates of the status text.
const STATUS_EVERY: Duration = Duration::from_secs(2);

/// Sends notifications to the service manager until it is dropped.
#[derive(Debug)]
pub(super) struct Notify {
    task: Option<JoinHandle<()>>,
    /// Whether the service manager was told that the node is ready.
    is_ready: Arc<AtomicBool>,
}

/// How long the process runs, compared with its member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ProcessLifetime {
    /// The process ends with its member.
    EndsWithMember,
    /// The process may continue after its member has left.
    OutlivesMember,
}

impl Notify {
    /// Starts to send notifications.
    pub(super) fn start(registry: &Registry, lives: ProcessLifetime) -> Self {
        let is_asked = std::env::var_os("NOTIFY_SOCKET").is_some();
        let is_ready = Arc::<AtomicBool>::default();
        let task = is_asked.then(|| tokio::spawn(send_notifications(registry.clone(), lives, Arc::clone(&is_ready))));
        Self { task, is_ready }
    }

    /// Reports that a reload of the configuration has begun. Call [`reloaded`](Self::reloaded) at its end.
    pub(super) fn reloading(&self) {
        if let (true, Ok(now)) = (self.is_ready(), NotifyState::monotonic_usec_now()) {
            send(&[NotifyState::Reloading, now]);
        }
    }

    /// Reports that the reload has ended.
    pub(super) fn reloaded(&self) {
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
    pub(super) fn stopping(&self, within: Duration) {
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

fn send(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::warn!("cannot notify the service manager: {error}");
    }
}

async fn send_notifications(registry: Registry, lives: ProcessLifetime, is_ready: Arc<AtomicBool>) {
    if registry.ready().await.is_err() {
        return;
    }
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
        // The member's event loop answers this request. If the event loop hangs, there is no answer, and no watchdog
        // message is sent.
        if watchdog.is_some() && (is_in_time(registry.stats(), every).await || has_no_member(&registry, lives)) {
            send(&[NotifyState::Watchdog]);
        }
        let now = status(&registry);
        if now != told {
            send(&[NotifyState::Status(&now)]);
            told = now;
        }
    }
}

/// Whether the member has stopped while the process continues. Then there is no event loop to watch.
fn has_no_member(registry: &Registry, lives: ProcessLifetime) -> bool {
    lives == ProcessLifetime::OutlivesMember && matches!(registry.status(), Status::Stopped(_))
}

/// Whether `answer` arrives within the time `within` and is no error.
async fn is_in_time<T, E>(answer: impl Future<Output = Result<T, E>>, within: Duration) -> bool {
    matches!(tokio::time::timeout(within, answer).await, Ok(Ok(_)))
}

fn status(registry: &Registry) -> String {
    let members = registry.members();
    let reachable = members.iter().filter(|member| member.state == MemberState::Reachable).count();
    let s = if reachable == 1 { "" } else { "s" };
    format!("{reachable} member{s} reachable of {}, {} services", members.len(), registry.services().len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_watchdog_gets_no_message_if_the_event_loop_hangs() {
        let patience = Duration::from_secs(20);
        let stands = std::future::pending::<Result<(), ()>>();
        assert!(!is_in_time(stands, Duration::from_millis(10)).await);
        let registry =
            Registry::builder(&format!("notify-{}", std::process::id()), "a").start().await.expect("it starts");
        assert!(is_in_time(registry.stats(), patience).await);
        assert!(!has_no_member(&registry, ProcessLifetime::OutlivesMember));
        registry.leave().await.expect("it leaves");
        assert!(!is_in_time(registry.stats(), patience).await);
        assert!(!has_no_member(&registry, ProcessLifetime::EndsWithMember), "such a process ends");
        assert!(has_no_member(&registry, ProcessLifetime::OutlivesMember), "such a one goes on");
    }
}
