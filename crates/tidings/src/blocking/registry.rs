//! Uses a member from a thread.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use super::{Iter, Registration, ServiceClient, Timers, wait};
use crate::driver::DriverStartError;
use crate::messaging::{MemberAnswers, MessagingError, Query, QueryHandler, Subscriber, ValueWatch};
use crate::registry::{Drained, EventStream, MissingServices, RegisterError, StartError, StopReason};
use crate::{Builder, Instance, Service, ServiceWatch};

/// A [handle to a member](crate::Registry) whose calls block. Clones are handles to the same member.
#[derive(Clone, Debug)]
pub struct Registry {
    registry: crate::Registry,
    timers: Timers,
}

impl Registry {
    /// See [`Builder::start`].
    pub fn start(builder: Builder) -> Result<Self, StartError> {
        let timers = Timers::start().map_err(DriverStartError::Thread)?;
        Ok(Self { registry: wait(builder.start())?, timers })
    }

    /// See [`Registry::register`](crate::Registry::register).
    pub fn register(&self, instance: Instance) -> Result<Registration, RegisterError> {
        wait(self.registry.register(instance)).map(Registration)
    }

    /// See [`Registry::register_listener`](crate::Registry::register_listener).
    #[cfg(unix)]
    pub fn register_listener(
        &self,
        service: &str,
        listener: &(impl std::os::fd::AsFd + Sync),
    ) -> Result<Registration, RegisterError> {
        wait(self.registry.register_listener(service, listener)).map(Registration)
    }

    /// See [`Registry::service`](crate::Registry::service).
    pub fn service(&self, name: &str) -> ServiceClient {
        ServiceClient { client: self.registry.service(name), timers: self.timers.clone() }
    }

    /// See [`Registry::discover`](crate::Registry::discover).
    pub fn discover(&self, service: &str, timeout: Duration) -> Result<Arc<Service>, MissingServices> {
        wait(self.registry.discover(service, timeout))
    }

    /// See [`Registry::watch`](crate::Registry::watch).
    pub fn watch(&self, service: &str) -> Iter<ServiceWatch> {
        Iter::new(self.registry.watch(service))
    }

    /// See [`Registry::events`](crate::Registry::events).
    pub fn events(&self) -> Iter<EventStream> {
        Iter::new(self.registry.events())
    }

    /// See [`Registry::drain`](crate::Registry::drain).
    pub fn drain(&self, timeout: Duration) -> Result<Drained, StopReason> {
        wait(self.registry.drain(timeout))
    }

    /// See [`Registry::leave`](crate::Registry::leave).
    pub fn leave(&self) -> Result<(), StopReason> {
        wait(self.registry.leave())
    }

    /// See [`Registry::metrics`](crate::Registry::metrics).
    pub fn metrics(&self) -> Result<String, StopReason> {
        wait(self.registry.metrics())
    }

    /// See [`Registry::set_value`](crate::Registry::set_value).
    pub fn set_value(&self, key: &str, data: impl AsRef<[u8]>) -> Result<(), MessagingError> {
        wait(self.registry.set_value(key, data))
    }

    /// See [`Registry::remove_value`](crate::Registry::remove_value).
    pub fn remove_value(&self, key: &str) -> Result<(), MessagingError> {
        wait(self.registry.remove_value(key))
    }

    /// See [`Registry::watch_values`](crate::Registry::watch_values).
    pub fn watch_values(&self, prefix: &str) -> Iter<ValueWatch> {
        Iter::new(self.registry.watch_values(prefix))
    }

    /// See [`Registry::publish`](crate::Registry::publish).
    pub fn publish(&self, topic: &str, data: impl AsRef<[u8]>) -> Result<(), MessagingError> {
        wait(self.registry.publish(topic, data))
    }

    /// See [`Registry::subscribe`](crate::Registry::subscribe).
    pub fn subscribe(&self, topic: &str) -> Result<Iter<Subscriber>, MessagingError> {
        self.registry.subscribe(topic).map(Iter::new)
    }

    /// See [`Registry::handle_queries`](crate::Registry::handle_queries).
    pub fn handle_queries(&self, topic: &str) -> Result<Iter<QueryHandler>, MessagingError> {
        self.registry.handle_queries(topic).map(Iter::new)
    }

    /// Sends a [`Query`], such as `registry.query("load", "").to_service("web")`, and gives its answers.
    pub fn ask(&self, query: Query) -> Result<Iter<MemberAnswers>, MessagingError> {
        wait(query).map(Iter::new)
    }
}

impl Deref for Registry {
    type Target = crate::Registry;

    fn deref(&self) -> &crate::Registry {
        &self.registry
    }
}
