//! The requests to a Consul agent.

use std::time::Duration;

use http::{Method, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::sources::client::{SourceClient, SourceError};
use crate::sources::other_registry::{ANSWER_WITHIN, json_request};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');

#[derive(Clone, Copy)]
pub(super) struct ConsulClient<'a>(pub(super) &'a SourceClient);

impl ConsulClient<'_> {
    /// A blocking query, which waits for a change after `index`, unless that is 0. Returns the new index, and the
    /// answer if that index differs. The leader answers it, so a Consul without one gives an error.
    pub(super) async fn query<T: DeserializeOwned>(
        self,
        path: &str,
        index: u64,
        wait: Duration,
    ) -> Result<(u64, Option<T>), SourceError> {
        let path = format!("{path}?index={index}&wait={}ms", wait.as_millis());
        let response = self.0.send(json_request(Method::GET, &path, &Value::Null)?, wait + ANSWER_WITHIN).await?;
        let stated = response.headers().get("x-consul-index").and_then(|index| index.to_str().ok()?.parse().ok());
        let stated: u64 =
            stated.ok_or_else(|| SourceError::new("the answer has no X-Consul-Index; is this Consul?"))?;
        match stated.max(1) {
            new if new < index => Err(SourceError::new("its index has gone back, as after a restart")),
            new if new == index => Ok((new, None)),
            new => Ok((new, Some(response.json().await?))),
        }
    }

    /// Registers a service with a check that has its id. Consul keeps the status of a check that it has already.
    pub(super) async fn register(
        self,
        id: &str,
        mut service: Value,
        status: &str,
        ttl: Duration,
    ) -> Result<(), SourceError> {
        service["ID"] = id.into();
        service["Check"] = json!({
            "CheckID": id,
            "Name": "Exported by tidings",
            "Status": status,
            "TTL": format!("{}s", ttl.as_secs()),
            // Consul takes no shorter time.
            "DeregisterCriticalServiceAfter": "1m",
        });
        self.put("/v1/agent/service/register", &service).await?;
        self.renew(id, status).await
    }

    /// Sets the status of a service, and starts its TTL anew.
    pub(super) async fn renew(self, id: &str, status: &str) -> Result<(), SourceError> {
        self.put(&format!("/v1/agent/check/update/{}", escaped(id)), &json!({ "Status": status })).await
    }

    /// Removes a service of this Consul agent, unless it is gone already.
    pub(super) async fn deregister(self, id: &str) -> Result<(), SourceError> {
        let result = self.put(&format!("/v1/agent/service/deregister/{}", escaped(id)), &Value::Null).await;
        result.or_else(|error| if error.status() == Some(StatusCode::NOT_FOUND) { Ok(()) } else { Err(error) })
    }

    /// Removes a service of another Consul agent from the catalog. If that agent lives, it puts the service back at
    /// its next synchronisation.
    pub(super) async fn remove_from_catalog(self, node: &str, id: &str) -> Result<(), SourceError> {
        self.put("/v1/catalog/deregister", &json!({ "Node": node, "ServiceID": id })).await
    }

    async fn put(self, path: &str, body: &Value) -> Result<(), SourceError> {
        self.0.send(json_request(Method::PUT, path, body)?, ANSWER_WITHIN).await.map(drop)
    }
}

pub(super) fn escaped(name: &str) -> String {
    utf8_percent_encode(name, ESCAPED).to_string()
}
