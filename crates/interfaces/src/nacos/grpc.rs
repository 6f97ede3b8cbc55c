//! The calls over gRPC that have one request and one response.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Extension;
use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::{Value, json};

use super::NacosApi;
use super::connection::NacosConnection;
use super::instance::NacosInstance;
use super::listing::{HostQuery, service_info, with_json_field};
use super::messages::{NacosPayload, NacosRequest};
use super::name::NacosName;
use crate::warning_log::shortened;
use tidings_agent_runtime::connections::ClientOrigin;
use tidings_agent_runtime::http::auth::TokenScope;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::grpc::{reply, request};
use tidings_agent_runtime::http::token_end::TokenEnd;
use tidings_agent_runtime::services::requester::Requester;

/// Maximum number of instances in a batch.
const BATCH_INSTANCES_MAX: usize = 1_024;

/// Nacos has these two codes of its own. After the second, the client connects anew.
pub(super) const CONFIG_NOT_FOUND: StatusCode = StatusCode::MULTIPLE_CHOICES;
const CONNECTION_UNKNOWN: StatusCode = StatusCode::MOVED_PERMANENTLY;

/// The types of requests, each with the type of its response and the token that it needs.
const CALLS: [(&str, &str, Option<TokenScope>); 12] = [
    ("ServerCheckRequest", "ServerCheckResponse", None),
    ("HealthCheckRequest", "HealthCheckResponse", None),
    ("InstanceRequest", "InstanceResponse", Some(TokenScope::Write)),
    ("PersistentInstanceRequest", "InstanceResponse", Some(TokenScope::Write)),
    ("BatchInstanceRequest", "BatchInstanceResponse", Some(TokenScope::Write)),
    ("SubscribeServiceRequest", "SubscribeServiceResponse", Some(TokenScope::Read)),
    ("ServiceQueryRequest", "QueryServiceResponse", Some(TokenScope::Read)),
    ("ServiceListRequest", "ServiceListResponse", Some(TokenScope::Read)),
    ("ConfigQueryRequest", "ConfigQueryResponse", Some(TokenScope::Read)),
    ("ConfigBatchListenRequest", "ConfigChangeBatchListenResponse", Some(TokenScope::Read)),
    ("ConfigPublishRequest", "ConfigPublishResponse", Some(TokenScope::Write)),
    ("ConfigRemoveRequest", "ConfigRemoveResponse", Some(TokenScope::Write)),
];

pub(super) async fn call(
    State(api): State<Arc<NacosApi>>,
    Extension(origin): Extension<ClientOrigin>,
    body: Body,
) -> Response {
    match request(&api.http.counters, body).await {
        Ok(payload) => reply(&answer(&api, origin, &payload).await),
        Err(status) => status.into_http(),
    }
}

/// A failure has the type of the call too: after an `ErrorResponse`, clients repeat the call and doubt the connection.
async fn answer(api: &NacosApi, origin: ClientOrigin, payload: &NacosPayload) -> NacosPayload {
    let (kind, request) = (payload.kind(), payload.request());
    let known = CALLS.iter().find(|(request, ..)| *request == kind);
    let result = async {
        let mut client = Requester::default();
        let mut token_end = None;
        if let Some(needed) = known.map_or(Some(TokenScope::Read), |(.., needed)| *needed) {
            let allowed = api.authorize(payload.token(), needed);
            api.http.counters.forbidden.fetch_add(allowed.is_err().into(), Ordering::Relaxed);
            let access = allowed?;
            token_end = Some(
                api.http.config.token_end(payload.token().filter(|_| api.http.config.tokens().is_some()), &access),
            );
            client = access.requester;
        }
        let malformed =
            |error: &serde_json::Error| format!("its {kind} is malformed: {}", shortened(&error.to_string()));
        match (known, &request) {
            (None, _) => Err(api.refuse(StatusCode::NOT_IMPLEMENTED, &why_unsupported(kind))),
            (Some((.., None)), Err(error)) => Err(ErrorResponse::bad_request(malformed(error))),
            (Some(_), Err(error)) => Err(api.refuse(StatusCode::BAD_REQUEST, &malformed(error))),
            (Some(_), Ok(request)) => client.run(GrpcCall { api, origin, request, token_end }.run(kind)).await,
        }
    };
    let result = result.await;
    let needs_connection = result.as_ref().is_err_and(|error| error.status == CONNECTION_UNKNOWN);
    let response_kind = known.filter(|_| !needs_connection).map_or("ErrorResponse", |(_, response, _)| response);
    let is_success = result.is_ok();
    let (mut body, info) = match result {
        Ok(CallAnswer::Fields(fields)) => (fields, None),
        Ok(CallAnswer::ServiceInfo(info)) => (json!({}), Some(info)),
        Err(error) => (failure(kind, &error), None),
    };
    body["success"] = is_success.into();
    body["resultCode"] = if is_success { 200 } else { 500 }.into();
    body["errorCode"] = body["errorCode"].as_u64().unwrap_or(0).into();
    body["requestId"] = request.map(|request| request.request_id).unwrap_or_default().into();
    match info {
        Some(info) => NacosPayload::of_text(response_kind, with_json_field(&body, "serviceInfo", &info)),
        None => NacosPayload::new(response_kind, &body),
    }
}

enum CallAnswer {
    Fields(Value),
    /// This field is JSON already.
    ServiceInfo(Vec<u8>),
}

fn failure(kind: &str, error: &ErrorResponse) -> Value {
    // Python cannot read this response without its fields.
    let mut body = if kind == "ServiceListRequest" { json!({ "count": 0, "serviceNames": [] }) } else { json!({}) };
    body["errorCode"] = error.status.as_u16().into();
    body["message"] = error.text.clone().into();
    body
}

fn why_unsupported(kind: &str) -> String {
    match kind {
        "LockOperationRequest" => {
            "locks need consensus, and tidings is eventually consistent; keep Nacos for them".to_owned()
        }
        _ => format!("tidings is only a service registry: it has no {:?}", shortened(kind)),
    }
}

pub(super) struct GrpcCall<'a> {
    pub(super) api: &'a NacosApi,
    origin: ClientOrigin,
    pub(super) request: &'a NacosRequest,
    /// `None` for a call that needs no token.
    token_end: Option<TokenEnd>,
}

impl GrpcCall<'_> {
    async fn run(&self, kind: &str) -> Result<CallAnswer, ErrorResponse> {
        let (api, request) = (self.api, self.request);
        api.connections.get(self.origin.connection).inspect(|connection| self.note_at(connection));
        let query = || HostQuery::new(self.name()?, &request.clusters);
        match kind {
            "SubscribeServiceRequest" => {
                let query = query()?;
                self.connection().await?.subscribe(api, query, request.subscribe).map(CallAnswer::ServiceInfo)
            }
            "ServiceQueryRequest" => {
                let query = query()?;
                let (time, mut hosts) = api.listing.discover(&query)?;
                hosts.retain(|host| host.healthy || !request.healthy_only);
                Ok(CallAnswer::ServiceInfo(service_info(&query, &query.name.name, time, &hosts)))
            }
            _ => self.run_without_hosts(kind).await.map(CallAnswer::Fields),
        }
    }

    async fn run_without_hosts(&self, kind: &str) -> Result<Value, ErrorResponse> {
        let (api, request) = (self.api, self.request);
        match kind {
            // With `supportAbilityNegotiation`, clients would wait for a further message.
            "ServerCheckRequest" => {
                Ok(json!({ "connectionId": format!("{}_{}", api.http.registry.id(), self.origin.connection) }))
            }
            "HealthCheckRequest" => Ok(json!({})),
            "InstanceRequest" | "PersistentInstanceRequest" => self.register_or_deregister().await,
            "BatchInstanceRequest" => self.replace_instances(&request.instances).await,
            "ServiceListRequest" => {
                let (count, names) = api.listing.services(
                    &request.namespace,
                    &request.group_name,
                    request.page_no,
                    request.page_size,
                )?;
                Ok(json!({ "count": count, "serviceNames": names }))
            }
            "ConfigQueryRequest" => self.query_config(),
            "ConfigBatchListenRequest" => self.listen_to_configs().await,
            "ConfigPublishRequest" => self.publish_config().await,
            _ => Err(api.refuse_configuration()),
        }
    }

    async fn register_or_deregister(&self) -> Result<Value, ErrorResponse> {
        let stated = self.request.instance.as_ref().ok_or_else(|| ErrorResponse::bad_request("instance is missing"))?;
        match (&*self.request.operation.to_lowercase(), stated.ephemeral) {
            ("registerinstance", true) => return self.replace_instances(std::slice::from_ref(stated)).await,
            ("deregisterinstance", true) => {
                self.connection().await?.instances.deregister(self.api, &self.name()?, stated).await?;
            }
            ("registerinstance", false) => self.api.register(&self.name()?, stated).await?,
            ("deregisterinstance", false) => self.api.deregister(&self.name()?, stated).await?,
            (other, _) => {
                let text = format!("type must be registerInstance or deregisterInstance, not {:?}", shortened(other));
                return Err(ErrorResponse::bad_request(text));
            }
        }
        Ok(json!({ "type": self.request.operation }))
    }

    /// A connection has one registration for each service. The next one replaces it.
    async fn replace_instances(&self, stated: &[NacosInstance]) -> Result<Value, ErrorResponse> {
        if stated.len() > BATCH_INSTANCES_MAX {
            let text = format!("the batch has {} instances, the limit is {BATCH_INSTANCES_MAX}", stated.len());
            return Err(ErrorResponse::bad_request(text));
        }
        let (api, name, connection) = (self.api, self.name()?, self.connection().await?);
        let lease = connection.instances.terms();
        let instances = stated.iter().map(|one| one.instance_of(&name, Some(lease))).collect::<Result<Vec<_>, _>>()?;
        connection.instances.replace(api, &name, instances).await?;
        Ok(json!({ "type": self.request.operation }))
    }

    fn name(&self) -> Result<NacosName, ErrorResponse> {
        NacosName::new(&self.request.namespace, &self.request.group_name, &self.request.service_name)
    }

    pub(super) async fn connection(&self) -> Result<Arc<NacosConnection>, ErrorResponse> {
        let connection = self.api.connections.wait_for(self.origin.connection).await;
        let connection = connection.inspect(|connection| self.note_at(connection));
        connection.ok_or_else(|| ErrorResponse::new(CONNECTION_UNKNOWN, "this connection has no stream; connect anew"))
    }

    fn note_at(&self, connection: &NacosConnection) {
        connection.note_heard();
        self.token_end.iter().for_each(|end| connection.note_token(end));
    }
}
