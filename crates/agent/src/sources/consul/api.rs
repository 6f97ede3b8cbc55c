//! The requests to a Consul agent.

use std::time::Duration;

use http::{Method, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use crate::sources::client::{SourceClient, SourceError};
use crate::sources::other_registry::{ANSWER_WITHIN, json_request};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');

/// The most rights that Consul checks in one request.
const RIGHTS_MAX: usize = 64;

/// Tells the answers of a query apart. The index alone does not, because a change of rights moves no index.
#[derive(Clone, Copy, Default)]
pub(super) struct AnswerVersion {
    /// 0 before the first answer.
    pub(super) index: u64,
    hash: u64,
}

#[derive(Clone, Copy)]
pub(super) struct ConsulClient<'a>(pub(super) &'a SourceClient);

impl ConsulClient<'_> {
    /// A blocking query, which waits for a change after `known`, unless it is the first. Returns the new version, and
    /// the answer if it differs. The leader answers it, so a Consul without one gives an error.
    pub(super) async fn query<T: DeserializeOwned>(
        self,
        path: &str,
        known: AnswerVersion,
        wait: Duration,
    ) -> Result<(AnswerVersion, Option<T>), SourceError> {
        let path = format!("{path}?index={}&wait={}ms", known.index, wait.as_millis());
        let response = self.0.send(json_request(Method::GET, &path, &Value::Null)?, wait + ANSWER_WITHIN).await?;
        let stated = response.headers().get("x-consul-index").and_then(|index| index.to_str().ok()?.parse().ok());
        let stated: u64 =
            stated.ok_or_else(|| SourceError::new("the answer has no X-Consul-Index; is this Consul?"))?;
        let index = stated.max(1);
        if index < known.index {
            return Err(SourceError::new("its index has gone back, as after a restart"));
        }
        let (hash, answer) = response.json_unless((index == known.index).then_some(known.hash)).await?;
        Ok((AnswerVersion { index, hash }, answer))
    }

    /// Whether the token may read any node. Every catalog has those of Consul's servers.
    pub(super) async fn shows_nodes(self) -> Result<bool, SourceError> {
        let response =
            self.0.send(json_request(Method::GET, "/v1/catalog/nodes", &Value::Null)?, ANSWER_WITHIN).await?;
        Ok(response.json::<Option<Vec<IgnoredAny>>>().await?.is_some_and(|nodes| !nodes.is_empty()))
    }

    /// Whether Consul says that the token may read none of these services. Consul's web page uses this route. A server
    /// that lacks it denies nothing.
    pub(super) async fn denies_all(self, services: &[String]) -> Result<bool, SourceError> {
        let right = |name| json!({ "Resource": "service", "Segment": name, "Access": "read" });
        let rights: Value = services.iter().take(RIGHTS_MAX).map(right).collect();
        let lacks_route = |status: StatusCode| status.is_client_error() || status == StatusCode::NOT_IMPLEMENTED;
        match self.0.send(json_request(Method::POST, "/v1/internal/acl/authorize", &rights)?, ANSWER_WITHIN).await {
            Err(error) if error.status().is_some_and(lacks_route) => Ok(false),
            response => Ok(response?.json::<Vec<Value>>().await?.iter().all(|right| right["Allow"] == false)),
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
