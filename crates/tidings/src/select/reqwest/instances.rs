//! One reqwest client for each address of an instance.
//!
//! reqwest takes the name for TLS, the `Host` header and the key of its pool from the URL. So the URL must keep the
//! service's name, and only a client of its own can keep the connections of one instance apart.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder};
use reqwest_middleware::{Error, Result};
use tower::timeout::TimeoutLayer;

use crate::select::Candidate;
use crate::select::http::CONNECT_WITHIN;

pub(super) struct InstanceClients {
    settings: Box<dyn Fn() -> ClientBuilder + Send + Sync>,
    by_address: Mutex<BTreeMap<String, InstanceClient>>,
}

struct InstanceClient {
    /// Alive while a picker knows the instance.
    presence: Weak<dyn Any + Send + Sync>,
    client: ClientSlot,
}

type ClientSlot = Arc<tokio::sync::Mutex<Option<Client>>>;

impl InstanceClients {
    pub(super) fn new(settings: impl Fn() -> ClientBuilder + Send + Sync + 'static) -> Self {
        Self { settings: Box::new(settings), by_address: Mutex::default() }
    }

    pub(super) fn builder(&self) -> ClientBuilder {
        (self.settings)()
    }

    /// The client that sends every request to this instance.
    pub(super) async fn of(&self, instance: &Candidate) -> Result<Client> {
        let mut slot = self.slot(instance).lock_owned().await;
        if let Some(client) = &*slot {
            return Ok(client.clone());
        }
        let builder = self
            .builder()
            .dns_resolver(Arc::new(FixedAddress(instance.address().to_string())))
            .no_proxy()
            // A refused connection after a redirect would look as if no instance had received the request.
            .redirect(Policy::none())
            .connector_layer(TimeoutLayer::new(CONNECT_WITHIN));
        // Building may read the system's certificates from disk.
        let building = tokio::task::spawn_blocking(move || Ok(slot.insert(builder.build()?).clone()));
        building.await.map_err(Error::middleware)?
    }

    fn slot(&self, instance: &Candidate) -> ClientSlot {
        let address = instance.address().to_string();
        // A panic cannot leave the map half changed, so a poisoned lock can be used.
        let mut clients = self.by_address.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = clients.get(&address) {
            return Arc::clone(&known.client);
        }
        // Removes the clients of instances that are gone, and the one for this instance's earlier address.
        let presence = instance.presence();
        clients.retain(|_, known| known.presence.strong_count() > 0 && !known.presence.ptr_eq(&presence));
        let client = ClientSlot::default();
        clients.insert(address, InstanceClient { presence, client: Arc::clone(&client) });
        client
    }
}

/// Resolves every name to one `host:port`.
struct FixedAddress(String);

impl Resolve for FixedAddress {
    fn resolve(&self, _: Name) -> Resolving {
        let address = self.0.clone();
        Box::pin(async move { Ok(Box::new(tokio::net::lookup_host(address).await?) as Addrs) })
    }
}
