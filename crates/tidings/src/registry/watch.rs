//! Follows the changes in a member's view.

use std::sync::Arc;

use tokio::sync::{broadcast, watch};

use crate::driver::SharedDriverState;
use crate::driver::hub::{Hub, WatchedService};
use tidings_core::effect::{Event, Report};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Diff, Service, Status, StopReason, ViewReader};

/// Watches the changes of one service. A slow reader may miss intermediate states, but never the latest one.
///
/// ```
/// # use tidings::{Instance, Registry};
/// use futures_util::StreamExt as _;
///
/// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
/// # let registry = Registry::builder("demo", "shop").start().await?;
/// let mut added = registry.watch("payments").into_stream().map(|diff| diff.added.len());
/// # let _payments = registry.register(Instance::new("payments", "127.0.0.1:8080")?).await?;
/// assert_eq!(added.next().await, Some(1));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// # })?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct ServiceWatch {
    shared: Arc<SharedDriverState>,
    /// `None` only while the watch is being dropped.
    updates: Option<watch::Receiver<Arc<Service>>>,
    key: WatchedService,
    scope: LookupScope,
    current: Arc<Service>,
}

impl ServiceWatch {
    pub(super) fn new(shared: &Arc<SharedDriverState>, service: &str, reader: &ViewReader) -> Self {
        let updates = shared.hub.watch(service, reader);
        let scope = reader.scope().clone();
        let current = updates.borrow().within_or_empty(&scope);
        Self { shared: Arc::clone(shared), updates: Some(updates), key: Hub::key(service, reader), scope, current }
    }

    /// The service as it was at the start of the watch, or at the last [`changed`](Self::changed).
    pub fn current(&self) -> &Arc<Service> {
        &self.current
    }

    /// Waits until the member has joined, and updates [`current`](Self::current). Until the member has joined, its view
    /// may contain only the member itself.
    pub(crate) async fn joined(&mut self) -> Result<(), StopReason> {
        if let Status::Stopped(reason) = self.shared.wait_for_status(|status| *status != Status::Joining).await {
            return Err(reason);
        }
        if let Some(updates) = &mut self.updates {
            self.current = updates.borrow_and_update().within_or_empty(&self.scope);
        }
        Ok(())
    }

    /// Waits until the service is published again, even if none of its instances changed.
    pub(crate) async fn published(&mut self) -> Result<(), StopReason> {
        let Some(updates) = &mut self.updates else { return Err(self.shared.stop_reason().await) };
        if updates.changed().await.is_ok() {
            self.current = updates.borrow_and_update().within_or_empty(&self.scope);
            return Ok(());
        }
        Err(self.shared.stop_reason().await)
    }

    /// Waits until the service differs from [`current`](Self::current), and returns the difference. The future can be
    /// dropped and created again without losing a change.
    ///
    /// # Errors
    /// The member stopped. All changes before the stop have been returned.
    pub async fn changed(&mut self) -> Result<Diff, StopReason> {
        let Some(updates) = &mut self.updates else { return Err(self.shared.stop_reason().await) };
        while updates.changed().await.is_ok() {
            let now = updates.borrow_and_update().within_or_empty(&self.scope);
            let diff = self.current.diff(&now);
            self.current = now;
            if !diff.is_empty() {
                return Ok(diff);
            }
        }
        Err(self.shared.stop_reason().await)
    }
}

impl Drop for ServiceWatch {
    fn drop(&mut self) {
        self.updates = None;
        self.shared.hub.remove_unwatched(&self.key);
    }
}

/// Receives every event of a member, in order.
#[derive(Debug)]
pub struct EventStream {
    events: broadcast::Receiver<Report>,
    notable: watch::Receiver<()>,
}

impl EventStream {
    pub(super) fn new(shared: &SharedDriverState) -> Self {
        // In this order, no event can arrive without its wake-up.
        let notable = shared.hub.notable_events();
        Self { events: shared.hub.events(), notable }
    }

    /// Waits for an event that is more than a [detail](Report::is_detail), or for many details. The caller then takes
    /// all events that wait. Returns `false` once the member has stopped.
    #[doc(hidden)]
    pub async fn until_notable(&mut self) -> bool {
        self.notable.changed().await.is_ok()
    }

    /// The next event; `None` once the member has stopped. The view already contains the change that an event reports.
    ///
    /// # Errors
    /// This reader was too slow and lost the oldest events. The next call continues with the events that are left.
    pub async fn next(&mut self) -> Option<Result<Event, Lagged>> {
        loop {
            match self.next_report().await? {
                Ok(report) if !is_for_program(&report) => {}
                next => return Some(next.map(Report::into_event)),
            }
        }
    }

    /// Like [`next`](Self::next), but decodes no instance.
    #[doc(hidden)]
    pub async fn next_report(&mut self) -> Option<Result<Report, Lagged>> {
        match self.events.recv().await {
            Ok(event) => Some(Ok(event)),
            Err(broadcast::error::RecvError::Lagged(lost)) => Some(Err(Lagged(lost))),
            Err(broadcast::error::RecvError::Closed) => None,
        }
    }

    /// Returns the next event if it has arrived already, and `None` otherwise. Does not wait.
    pub fn try_next(&mut self) -> Option<Result<Event, Lagged>> {
        let next =
            std::iter::from_fn(|| self.try_next_report()).find(|next| next.as_ref().map_or(true, is_for_program));
        Some(next?.map(Report::into_event))
    }

    /// Like [`try_next`](Self::try_next), but decodes no instance.
    #[doc(hidden)]
    pub fn try_next_report(&mut self) -> Option<Result<Report, Lagged>> {
        match self.events.try_recv() {
            Ok(event) => Some(Ok(event)),
            Err(broadcast::error::TryRecvError::Lagged(lost)) => Some(Err(Lagged(lost))),
            Err(broadcast::error::TryRecvError::Empty | broadcast::error::TryRecvError::Closed) => None,
        }
    }
}

/// A program gets the answers to its requests from their futures, and not as events.
fn is_for_program(report: &Report) -> bool {
    report.is_event() && !matches!(report, Report::Event(Event::Forgetting { .. } | Event::Drained { .. }))
}

/// The number of events that were lost because their reader was too slow.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0} events were lost: the reader is too slow")]
pub struct Lagged(pub u64);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::fixture::{member, soon, web};

    #[tokio::test]
    async fn members_services_and_events_can_be_serialised() {
        let a = member("a", &[]).await;
        let mut events = a.events();
        let _web = soon(a.register(web(80))).await.unwrap();
        let service = serde_json::json!(a.lookup("web").unwrap());
        let first = &service["instances"][0];
        assert!(first["is_healthy"] == true && first["instance"]["address"]["port"] == 80, "{service}");
        assert_eq!((&first["member"]["name"], &first["member"]["state"]), (&"a".into(), &"reachable".into()));
        let all: Vec<_> = std::iter::from_fn(|| events.try_next()).map(|one| serde_json::json!(one.unwrap())).collect();
        assert!(all.iter().any(|event| event["service_up"]["instance"] == first["instance"]), "{all:?}");
    }

    #[tokio::test]
    async fn a_slow_watch_misses_states_but_not_the_last() {
        let a = member("a", &[]).await;
        let registration = soon(a.register(web(80))).await.unwrap();
        let mut watch = a.watch("web");
        for weight in 2..=9 {
            soon(registration.update(|instance| instance.weight = weight)).await.unwrap();
        }
        let diff = soon(watch.changed()).await.unwrap();
        assert_eq!(diff.changed.len(), 1);
        assert_eq!((diff.changed[0].0.instance.weight, diff.changed[0].1.instance.weight), (1, 9));
    }

    #[tokio::test]
    async fn the_hub_forgets_a_service_without_watches() {
        let a = member("a", &[]).await;
        let (one, two) = (a.watch("web"), a.watch("web"));
        drop(one);
        assert_eq!(a.driver().shared().hub.watched(), 1);
        drop(two);
        assert_eq!(a.driver().shared().hub.watched(), 0);
    }

    #[tokio::test]
    async fn an_event_arrives_after_its_change_is_in_the_view() {
        let a = member("a", &[]).await;
        let mut events = a.events();
        let _registration = soon(a.register(web(80))).await.unwrap();
        loop {
            let event = soon(events.next()).await.expect("it runs").expect("one event is not too many");
            if let Event::ServiceUp { instance, .. } = event {
                assert_eq!(a.lookup(&instance.service).unwrap().healthy()[0].instance, instance);
                return;
            }
        }
    }

    #[tokio::test]
    async fn a_listener_sleeps_through_details_and_loses_none() {
        let a = member("a", &[]).await;
        let registration = soon(a.register(web(80))).await.unwrap();
        let mut events = a.events();
        let mut changes = 0;
        while !events.notable.has_changed().unwrap() && changes < 5_000 {
            let load = changes.to_string().into();
            soon(registration.update(|instance| drop(instance.meta.insert("load".into(), load)))).await.unwrap();
            changes += 1;
        }
        assert!(changes > 100 && soon(events.until_notable()).await);
        assert_eq!(std::iter::from_fn(|| events.try_next()).flatten().count(), changes);
        soon(registration.update(|instance| instance.status = crate::InstanceStatus::Critical)).await.unwrap();
        assert!(soon(events.until_notable()).await);
    }
}
