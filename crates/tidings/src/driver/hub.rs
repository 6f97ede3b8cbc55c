//! Passes changes on to their subscribers: readers that watch one service, and listeners to all events. This module
//! knows neither the node nor the network.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::{Notify, broadcast, watch};

use tidings_core::effect::Report;
use tidings_core::sorted_map::SortedMap;
use tidings_core::view::scope::LookupRegion;
use tidings_core::view::{Service, ViewReader};

/// How many events a listener can fall behind. Beyond that it loses the oldest ones, and learns how many it has lost.
pub(crate) const EVENTS_BEHIND_MAX: usize = 4_096;

/// A listener that sleeps through details is woken after this many, long before it would lose one.
const SLEPT_THROUGH_MAX: usize = EVENTS_BEHIND_MAX / 32;

/// Sends the changes of a view to the tasks that have subscribed to them.
#[derive(Debug)]
pub(crate) struct Hub {
    listeners: Mutex<Option<Listeners>>,
    published: Notify,
}

/// How many publications a listener to other regions can fall behind.
const ABROAD_BEHIND_MAX: usize = 64;

/// The region and the name of a service.
pub(crate) type WatchedService = (LookupRegion, Arc<str>);

#[derive(Debug)]
struct Listeners {
    services: SortedMap<WatchedService, watch::Sender<Arc<Service>>>,
    /// `None` until the first listener comes, because the channel takes all its memory at once.
    events: Option<broadcast::Sender<Report>>,
    abroad: broadcast::Sender<Arc<[Arc<str>]>>,
    /// Wakes the listeners that sleep through [details](Report::is_detail).
    notable: watch::Sender<()>,
    /// The number of events since they were woken last.
    slept_through: usize,
}

impl Listeners {
    fn send_events(&mut self, events: impl Iterator<Item = Report>) {
        let Some(sender) = self.events.as_ref().filter(|sender| sender.receiver_count() > 0) else { return };
        let mut is_notable = false;
        for event in events {
            is_notable = is_notable || !event.is_detail();
            self.slept_through += 1;
            // Fails only if the last listener was dropped just now.
            let _ = sender.send(event);
        }
        if is_notable || self.slept_through >= SLEPT_THROUGH_MAX {
            self.slept_through = 0;
            self.notable.send_replace(());
        }
    }
}

impl Hub {
    pub(crate) fn new() -> Self {
        let abroad = broadcast::Sender::new(ABROAD_BEHIND_MAX);
        let listeners = Listeners {
            services: SortedMap::new(),
            events: None,
            abroad,
            notable: watch::Sender::new(()),
            slept_through: 0,
        };
        Self { listeners: Mutex::new(Some(listeners)), published: Notify::new() }
    }

    /// Locks the listeners. A poisoned lock can be used, because nothing in here is left half changed.
    fn lock(&self) -> MutexGuard<'_, Option<Listeners>> {
        self.listeners.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends services to those that watch them, then events to the listeners. The view must already contain these
    /// changes. Watches may also name this member's region as `own_region`.
    pub(crate) fn publish(
        &self,
        services: Vec<Arc<Service>>,
        own_region: Option<Arc<str>>,
        events: impl Iterator<Item = Report>,
    ) {
        self.published.notify_waiters();
        let mut listeners = self.lock();
        let Some(listeners) = listeners.as_mut() else { return };
        for service in services {
            for region in [LookupRegion::Home].into_iter().chain(own_region.clone().map(LookupRegion::Named)) {
                if let Some(watched) = listeners.services.get(&(region, Arc::clone(service.name()))) {
                    watched.send_replace(Arc::clone(&service));
                }
            }
        }
        listeners.send_events(events);
    }

    /// Changes after events that are more than details, and after many details.
    pub(crate) fn notable_events(&self) -> watch::Receiver<()> {
        self.lock().as_ref().map_or_else(|| watch::channel(()).1, |listeners| listeners.notable.subscribe())
    }

    /// Completes at the first [`publish`](Self::publish) after this call, even one without services and events.
    pub(crate) fn next_publication(&self) -> impl Future<Output = ()> {
        self.published.notified()
    }

    /// Sends services of other regions, and those that failover has chosen, to those that watch them.
    pub(crate) fn publish_abroad(&self, services: Vec<(LookupRegion, Arc<Service>)>) {
        if services.is_empty() {
            return;
        }
        let listeners = self.lock();
        let Some(listeners) = listeners.as_ref() else { return };
        // Fails only if there is no listener.
        let _ = listeners.abroad.send(services.iter().map(|(_, service)| Arc::clone(service.name())).collect());
        for (region, service) in services {
            if let Some(watched) = listeners.services.get(&(region, Arc::clone(service.name()))) {
                watched.send_replace(service);
            }
        }
    }

    /// Subscribes to the names in [`publish_abroad`](Self::publish_abroad).
    pub(crate) fn changes_abroad(&self) -> broadcast::Receiver<Arc<[Arc<str>]>> {
        self.lock().as_ref().map_or_else(|| broadcast::channel(1).1, |listeners| listeners.abroad.subscribe())
    }

    /// The service that a watch of this reader follows. Without a failover order, failover stays at home.
    pub(crate) fn key(service: &str, reader: &ViewReader) -> WatchedService {
        match reader.scope().lookup_region() {
            LookupRegion::Failover if reader.failover_order().is_empty() => (LookupRegion::Home, service.into()),
            region => (region.clone(), service.into()),
        }
    }

    /// Subscribes to a service. The receiver has its current state and gets all later ones, with the instances of every
    /// namespace and group. It is closed at once if the hub is closed.
    pub(crate) fn watch(&self, service: &str, reader: &ViewReader) -> watch::Receiver<Arc<Service>> {
        let reader = reader.scoped(reader.scope().whole_region());
        let now = || reader.service(service).unwrap_or_else(|| Arc::new(Service::empty(service)));
        let mut listeners = self.lock();
        let Some(listeners) = listeners.as_mut() else { return watch::channel(now()).1 };
        // The state is read under the lock, so that no later change is missed.
        listeners.services.entry(Self::key(service, &reader)).or_insert_with(|| watch::Sender::new(now())).subscribe()
    }

    /// Removes a service from the hub if it is no longer watched.
    pub(crate) fn remove_unwatched(&self, service: &WatchedService) {
        if let Some(listeners) = self.lock().as_mut()
            && listeners.services.get(service).is_some_and(|watched| watched.receiver_count() == 0)
        {
            listeners.services.remove(service);
        }
    }

    /// Subscribes to all events from now on. The receiver is closed at once if the hub is closed.
    pub(crate) fn events(&self) -> broadcast::Receiver<Report> {
        match self.lock().as_mut() {
            Some(listeners) => {
                listeners.events.get_or_insert_with(|| broadcast::Sender::new(EVENTS_BEHIND_MAX)).subscribe()
            }
            None => broadcast::channel(1).1,
        }
    }

    /// Closes all watches and event streams. Subscribers still get what was sent before.
    pub(crate) fn close(&self) {
        *self.lock() = None;
    }

    #[cfg(test)]
    pub(crate) fn watched(&self) -> usize {
        self.lock().as_ref().map_or(0, |listeners| listeners.services.len())
    }
}
