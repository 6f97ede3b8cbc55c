//! The server's part of a drain: it waits until no request is on its way any more, and only then may the server stop
//! accepting. Every drain goes through this, whether of one instance or of all, and in whatever language.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::SharedDriverState;
use super::gate::CALL_IN_FLIGHT_MAX;
use super::held_receipts::{OPEN_CALLS_CHECK_EVERY, OPEN_CALLS_WAIT_MAX};
use crate::NODE_LOG;
use crate::host::tcp_backlog::{self, Backlog, Waiting};
use tidings_core::effect::DeliveryResult;
use tidings_core::records::{Instance, Key};
use tidings_core::sorted_map::SortedSet;
use tidings_core::time::Time;

/// How often the backlog is read while it is not empty.
const BACKLOG_CHECK_EVERY: Duration = Duration::from_millis(20);

/// How often a drain lets the server work off its whole backlog. At a port that is shared, or that has callers outside
/// the cluster, there may always be a further one.
const BACKLOG_ROUNDS_MAX: usize = 3;

/// How long unread bytes are waited for while the server makes no progress. It may never read them.
const UNREAD_WAIT_MAX: Duration = Duration::from_millis(1_500);

type Confirmations = Arc<DeliveryResult>;

/// The requests that may still come to the instances of one drain.
pub(super) struct LastRequests {
    shared: Arc<SharedDriverState>,
    ids: SortedSet<Key>,
    ports: SortedSet<u16>,
    began: Time,
    timeout: Duration,
}

impl LastRequests {
    pub(super) fn new(shared: &Arc<SharedDriverState>, instances: &[Arc<Instance>], timeout: Duration) -> Self {
        shared.drain_delay.choose_default(!instances.is_empty() && shared.writes.lock().writes.own().has_agent());
        let ports = instances.iter().flat_map(|one| one.ports.values().chain([&one.address.port]));
        Self {
            shared: Arc::clone(shared),
            ids: instances.iter().map(|one| one.id.clone()).collect(),
            ports: ports.copied().filter(|port| *port != 0).collect(),
            began: shared.clock.now(),
            timeout,
        }
    }

    /// For the drain of the member: passes the confirmations on at once, and closes the gate after the last request.
    pub(super) async fn close_gate(
        self,
        heard: oneshot::Receiver<Confirmations>,
        done: oneshot::Sender<Confirmations>,
    ) {
        // There is no result if the member leaves or stops, which also closes the gate.
        let Ok(heard) = heard.await else { return };
        let _ = done.send(Arc::clone(&heard));
        tokio::select! {
            biased;
            () = self.shared.gate.closed() => {}
            () = self.wait(&heard) => self.shared.gate.close(),
        }
    }

    /// For the drain of one instance: passes the confirmations on after the last request.
    pub(super) async fn report(self, heard: oneshot::Receiver<Confirmations>, done: oneshot::Sender<Confirmations>) {
        let Ok(heard) = heard.await else { return };
        self.wait(&heard).await;
        let _ = done.send(heard);
    }

    async fn wait(&self, heard: &DeliveryResult) {
        if self.timeout.is_zero() {
            return;
        }
        let left_until = |end: Time| end.since(self.shared.clock.now());
        let _ = timeout(left_until(self.began + OPEN_CALLS_WAIT_MAX.min(self.timeout)), self.own_calls()).await;
        if heard.confirmed + heard.unconfirmed.len() > 0 {
            sleep(CALL_IN_FLIGHT_MAX.min(left_until(self.began + self.timeout))).await;
        }
        let delayed_until = self.shared.drain_delay.wait(self.began, self.timeout, sleep).await;
        if let Err(error) = self.backlog_worked_off(delayed_until + self.timeout).await {
            tracing::warn!(target: NODE_LOG, %error, "the drain cannot see the listen queue, so a busy server may \
                lose requests: allow netlink sockets, or set a drain delay");
        }
    }

    /// This member is a caller like any other.
    async fn own_calls(&self) {
        let called = || self.shared.reader.instances_with_open_calls(self.shared.peer().id);
        while called().is_none_or(|ids| ids.iter().any(|id| self.ids.contains(id))) {
            sleep(OPEN_CALLS_CHECK_EVERY).await;
        }
    }

    async fn backlog_worked_off(&self, deadline: Time) -> io::Result<()> {
        let clock = self.shared.clock;
        for _ in 0..BACKLOG_ROUNDS_MAX {
            let mut awaited = self.read_backlog().await?;
            if awaited.is_empty() {
                break;
            }
            let mut progress_at = clock.now();
            while !awaited.is_empty() {
                let queued = awaited.values().filter(|waiting| **waiting == Waiting::QueuedRequest).count();
                let gives_up_at = if queued > 0 { deadline } else { deadline.min(progress_at + UNREAD_WAIT_MAX) };
                if gives_up_at <= clock.now() {
                    self.warn_of_queued(queued);
                    return Ok(());
                }
                sleep(BACKLOG_CHECK_EVERY).await;
                let mut left = self.read_backlog().await?;
                left.retain(|connection, _| awaited.contains_key(connection));
                if left != awaited {
                    progress_at = clock.now();
                }
                awaited = left;
            }
        }
        Ok(())
    }

    async fn read_backlog(&self) -> io::Result<Backlog> {
        if self.ports.is_empty() || crate::host::is_simulated() {
            return Ok(Backlog::new());
        }
        let _turn = self.shared.backlog_reading.lock().await;
        let ports = self.ports.clone();
        tokio::task::spawn_blocking(move || tcp_backlog::read(&ports)).await?
    }

    fn warn_of_queued(&self, requests: usize) {
        if requests > 0 {
            tracing::warn!(target: NODE_LOG, requests, ports = ?self.ports, "requests are still in the listen queue \
                after {:?}: let the server accept during the drain, or give the drain more time", self.timeout);
        }
    }
}
