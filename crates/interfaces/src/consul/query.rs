//! The query parameters that requests to `/v1` have in common, and the responses in the format that they ask for.

use std::borrow::Cow;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use serde::Serialize;

use super::filter::{FilterSchema, RequestFilter};
use super::shape::ConsulNode;
use super::{ConsulApi, JSON, NAMESPACE_DEFAULT};
use tidings_agent_runtime::catalog::caller::{CallerMachine, caller};
use tidings_agent_runtime::catalog::index::WatchedSubject;
use tidings_agent_runtime::catalog::regions::region_named;
use tidings_agent_runtime::formats::consul_original::ConsulOriginal;
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};
use tidings_agent_runtime::http::query::{BlockingQuery, QueryString};
use tidings_core::records::Instance;
use tidings_core::view::scope::{LookupRegion, LookupScope};

/// The query string of a request to `/v1`.
pub(super) struct ConsulQuery {
    pub(super) parameters: QueryString,
    /// The scope of the requested instances.
    pub(super) scope: LookupScope,
    pub(super) blocking: BlockingQuery,
    pub(super) is_pretty: bool,
}

/// The routes that answer from the fallback, also while the agent is joining.
const SERVICE_LOOKUPS: [&str; 3] = ["/v1/health/service/", "/v1/catalog/service/", "/v1/query/"];

/// The further routes that answer for other regions. Only services cross regions; members and agents do not.
const OTHERS_ABROAD: [&str; 3] = ["/v1/catalog/services", "/v1/catalog/datacenters", "/v1/health/checks/"];

/// The parameters that neither filter a response nor change its format, and `passing`, which has a cache of its own.
const CACHEABLE_PARAMETERS: [&str; 9] =
    ["index", "wait", "stale", "consistent", "cached", "passing", "dc", "token", "merge-central-config"];

impl FromRequestParts<ConsulApi> for ConsulQuery {
    type Rejection = ErrorResponse;

    /// Fails if a parameter is malformed, if this agent is not ready, or if the request is for a datacenter whose
    /// instances are not known.
    async fn from_request_parts(parts: &mut Parts, api: &ConsulApi) -> Result<Self, ErrorResponse> {
        let parameters = QueryString::from_request_parts(parts, api).await?;
        let blocking = parameters.blocking()?;
        for flag in ["stale", "consistent", "cached"] {
            parameters.flag(flag)?;
        }
        if !(api.http.fallback.is_active() && SERVICE_LOOKUPS.iter().any(|path| parts.uri.path().starts_with(path))) {
            api.http.require_ready()?;
        }
        let region = parameters.text("dc").map(|name| region_named(&api.http.reader, &api.http.datacenter, name));
        let no_path = |_| ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, "No path to datacenter");
        let region = region.transpose().map_err(no_path)?.unwrap_or_default();
        let is_of_services =
            SERVICE_LOOKUPS.iter().chain(&OTHERS_ABROAD).any(|path| parts.uri.path().starts_with(path));
        if region != LookupRegion::Home && !is_of_services {
            let text = "not implemented: only the services of another datacenter are known here; ask an agent there";
            return Err(ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, text));
        }
        let is_pretty = parameters.flag("pretty")?;
        let scope = match parameters.value("ns") {
            Some(NAMESPACE_DEFAULT) => LookupScope::of(None, parameters.value("group")),
            _ => parameters.scope("ns"),
        };
        Ok(Self { parameters, scope: scope.in_region(region), blocking, is_pretty })
    }
}

impl ConsulQuery {
    /// Parses the parameter `filter`, for objects with these fields.
    pub(super) fn filter(&self, documents: &FilterSchema) -> Result<RequestFilter, ErrorResponse> {
        RequestFilter::of(&self.parameters, documents)
    }

    pub(super) fn json(&self, value: &impl Serialize) -> Bytes {
        let text = if self.is_pretty { serde_json::to_vec_pretty(value) } else { serde_json::to_vec(value) };
        text.expect("keys are text, and nothing in an answer can fail to serialize").into()
    }

    /// A response with its change index, for requests that can wait for changes.
    pub(super) fn answer(&self, index: u64, value: &impl Serialize) -> Response {
        with_index(index, self.json(value))
    }

    /// Like [`answer`](Self::answer), but all clients that ask for the plain response of this kind share it. One change
    /// can wake thousands of them.
    pub(super) fn shared_answer(
        &self,
        api: &ConsulApi,
        subject: WatchedSubject<'_>,
        kind: u8,
        index: u64,
        body: impl FnOnce() -> Bytes,
    ) -> Response {
        let is_for_this_client = match subject {
            WatchedSubject::Service(name) if caller() != CallerMachine::Own => {
                api.shapes.spellings.services(name, &self.scope).iter().any(|service| service.has_loopback())
            }
            WatchedSubject::Checks => api.http.differs_for_caller(),
            _ => false,
        };
        let subject = subject.within(&self.scope);
        if is_for_this_client
            || subject.subject == WatchedSubject::Abroad
            || !self.parameters.has_only(&CACHEABLE_PARAMETERS)
        {
            return with_index(index, body());
        }
        let cached = api.indexes.cached_response(subject, kind);
        let (index, body) = cached.unwrap_or_else(|| api.indexes.cache_response(subject, kind, body));
        with_index(index, body)
    }

    /// A response of an agent that knows nothing, marked as Consul marks one of a server without a leader. Fails in
    /// place of an empty list.
    pub(super) fn stale_answer(
        &self,
        api: &ConsulApi,
        index: u64,
        found: &[impl Serialize],
    ) -> Result<Response, ErrorResponse> {
        if found.is_empty() || self.parameters.flag("consistent")? {
            return Err(api.http.cannot_tell());
        }
        let mut response = self.answer(index, &found);
        let alone_ms = u64::try_from(api.http.started_at.elapsed().as_millis()).unwrap_or(u64::MAX);
        response.headers_mut().insert("x-consul-knownleader", HeaderValue::from_static("false"));
        response.headers_mut().insert("x-consul-lastcontact", HeaderValue::from(alone_ms));
        Ok(response)
    }

    /// A response without a change index, about this agent only.
    pub(super) fn local(&self, value: &impl Serialize) -> Response {
        with_type(StatusCode::OK, JSON, self.json(value))
    }

    /// Whether a node has all requested metadata.
    pub(super) fn meets_node_meta(&self, node: &ConsulNode<'_>) -> bool {
        self.parameters.values("node-meta").all(|pair| {
            let (key, value) = pair.split_once(':').unwrap_or((pair, ""));
            node.meta.get(key).is_some_and(|found| found == value)
        })
    }

    /// Whether these are all requested tags, in any case.
    pub(super) fn has_tags(&self, tags: &[Cow<'_, str>]) -> bool {
        self.parameters.values("tag").all(|tag| tags.iter().any(|own| own.eq_ignore_ascii_case(tag)))
    }

    /// Like [`has_tags`](Self::has_tags), for the tags of an instance. They are read only if the request names one.
    pub(super) fn tag_filter(&self) -> impl Fn(&Instance) -> bool {
        let takes_all = self.parameters.values("tag").next().is_none();
        move |instance| takes_all || self.has_tags(&ConsulOriginal::of(instance).tags(instance))
    }

    pub(super) fn asks_for_node_meta(&self) -> bool {
        self.parameters.value("node-meta").is_some()
    }
}

/// A response with its change index, from JSON that is ready.
pub(super) fn with_index(index: u64, body: Bytes) -> Response {
    let mut response = with_type(StatusCode::OK, JSON, body);
    let headers = response.headers_mut();
    headers.insert("x-consul-index", HeaderValue::from(index));
    headers.insert("x-consul-knownleader", HeaderValue::from_static("true"));
    headers.insert("x-consul-lastcontact", HeaderValue::from_static("0"));
    // Every agent answers from its own view, as a server of Consul does when it is asked with `stale`.
    headers.insert("x-consul-effective-consistency", HeaderValue::from_static("stale"));
    headers.insert("x-consul-default-acl-policy", HeaderValue::from_static("allow"));
    headers.insert("x-consul-query-backend", HeaderValue::from_static("blocking-query"));
    response
}
