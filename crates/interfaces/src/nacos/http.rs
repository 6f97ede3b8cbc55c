//! The routes below `/nacos`, which the clients of version 1 and the logins of all clients use.

use std::sync::Arc;

use axum::Router;
use axum::extract::{FromRequest, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, Uri};
use axum::response::Response;
use axum::routing::{any, get, post, put};
use serde_json::{Map, Value, json};

use super::NacosApi;
use super::instance::NacosInstance;
use super::listing::{HostQuery, NacosHost, service_info};
use super::name::NacosName;
use super::write::{BEAT_INTERVAL, InstanceUpdate, STATED_INTERVAL, no_such_instance, stated_span};
use crate::warning_log::shortened;
use tidings_agent_runtime::http::auth::TokenScope;
use tidings_agent_runtime::http::error_response::{ErrorResponse, json, with_type};
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::http::request_json::read_in_time;
use tidings_agent_runtime::services::requester::Requester;

/// The codes in the answer to a heartbeat. After the second, the client registers again.
const BEAT_ACCEPTED: u32 = 10_200;
const BEAT_OF_UNKNOWN_INSTANCE: u32 = 20_404;

/// Clients log in again after this time, as with the default of Nacos. The token itself does not expire.
const TOKEN_TTL_S: u32 = 18_000;

type NacosState = State<Arc<NacosApi>>;

pub(super) fn routes() -> Router<Arc<NacosApi>> {
    Router::new()
        .route("/nacos/v1/auth/login", post(login))
        .route("/nacos/v1/auth/users/login", post(login))
        .route("/nacos/v3/auth/user/login", post(login))
        .route("/nacos/v1/ns/instance", get(instance).post(register).put(update).delete(deregister))
        .route("/nacos/v1/ns/instance/beat", put(beat))
        .route("/nacos/v1/ns/instance/list", get(instances))
        .route("/nacos/v1/ns/service/list", get(services))
        .route("/nacos/v1/ns/operator/metrics", get(status))
        .route("/nacos/", any(not_served))
        .route("/nacos/{*other}", any(not_served))
}

/// The parameters of a request, from its query and its form.
struct NacosParameters(QueryString);

impl NacosParameters {
    async fn read(request: Request, api: &NacosApi) -> Result<Self, ErrorResponse> {
        let (head, body) = request.into_parts();
        let form = read_in_time(body, &api.http.counters).await?;
        let both = format!("{}&{}", head.uri.query().unwrap_or_default(), String::from_utf8_lossy(&form));
        Ok(Self(QueryString::parse(Some(&both))?))
    }

    fn text(&self, name: &str) -> &str {
        self.0.value(name).unwrap_or_default()
    }

    fn parsed<T: std::str::FromStr>(&self, name: &str, form: &str) -> Result<Option<T>, ErrorResponse> {
        let wrong = |text| ErrorResponse::bad_request(format!("{name} must be {form}, not {:?}", shortened(text)));
        self.0.text(name).map(|text| text.to_lowercase().parse().map_err(|_| wrong(text))).transpose()
    }

    fn flag(&self, name: &str) -> Result<Option<bool>, ErrorResponse> {
        self.parsed(name, "true or false")
    }

    fn name(&self) -> Result<NacosName, ErrorResponse> {
        NacosName::new(self.text("namespaceId"), self.text("groupName"), self.text("serviceName"))
    }

    fn update(&self) -> Result<InstanceUpdate, ErrorResponse> {
        Ok(InstanceUpdate {
            weight: self.parsed("weight", "a number")?,
            enabled: self.flag("enabled")?.or(self.flag("enable")?),
        })
    }

    fn instance(&self) -> Result<NacosInstance, ErrorResponse> {
        let (update, default) = (self.update()?, NacosInstance::default());
        let (Some(ip), Some(port)) = (self.0.text("ip"), self.parsed("port", "0 to 65535")?) else {
            return Err(ErrorResponse::bad_request("name the instance with ip and port"));
        };
        Ok(NacosInstance {
            ip: ip.to_owned(),
            port,
            weight: update.weight.unwrap_or(default.weight),
            healthy: self.flag("healthy")?.unwrap_or(default.healthy),
            enabled: update.enabled.unwrap_or(default.enabled),
            ephemeral: self.flag("ephemeral")?.unwrap_or(default.ephemeral),
            cluster_name: self.0.text("clusterName").or(self.0.text("cluster")).map(str::to_owned),
            metadata: self.0.text("metadata").map(parse_metadata).transpose()?,
        })
    }
}

impl FromRequest<Arc<NacosApi>> for NacosParameters {
    type Rejection = ErrorResponse;

    async fn from_request(request: Request, api: &Arc<NacosApi>) -> Result<Self, ErrorResponse> {
        let is_read = request.method().is_safe();
        let ClientParameters(client, parameters) = ClientParameters::from_request(request, api).await?;
        if let Some(limit) = client.limit().filter(|_| !is_read) {
            return Err(limit.refusal("write anything but instances").into());
        }
        Ok(parameters)
    }
}

/// The parameters of a route that takes tokens for single services. Its handler must write inside [`Requester::run`].
struct ClientParameters(Requester, NacosParameters);

impl FromRequest<Arc<NacosApi>> for ClientParameters {
    type Rejection = ErrorResponse;

    /// Also checks the token. The client for Node sends its password in place of one.
    async fn from_request(request: Request, api: &Arc<NacosApi>) -> Result<Self, ErrorResponse> {
        let needed =
            if matches!(*request.method(), Method::GET | Method::HEAD) { TokenScope::Read } else { TokenScope::Write };
        let header = ["accessToken", "authorization"].into_iter().find_map(|name| request.headers().get(name).cloned());
        let in_header = header.as_ref().map(HeaderValue::to_str).and_then(Result::ok);
        let parameters = NacosParameters::read(request, api).await?;
        let token = parameters.0.text("accessToken").or(parameters.0.text("password"));
        let access = api.authorize(token.or(in_header.map(|token| token.trim_start_matches("Bearer "))), needed)?;
        Ok(Self(access.requester, parameters))
    }
}

/// Reads JSON, or `KEY=VALUE,KEY=VALUE`.
fn parse_metadata(text: &str) -> Result<Map<String, Value>, ErrorResponse> {
    let pairs = || {
        let pairs = text.split(',').map(|pair| pair.split_once('=').map(|(key, value)| (key.to_owned(), value.into())));
        pairs.collect::<Option<_>>().filter(|_| !text.starts_with('{'))
    };
    let metadata = serde_json::from_str::<Option<_>>(text).ok().map(Option::unwrap_or_default).or_else(pairs);
    metadata.ok_or_else(|| {
        ErrorResponse::bad_request(format!(
            "metadata must be a JSON object or KEY=VALUE,KEY=VALUE, not {:?}",
            shortened(text)
        ))
    })
}

/// Returns the password as the token. So it is also valid at other agents, and after a restart.
async fn login(State(api): NacosState, request: Request) -> Result<Response, ErrorResponse> {
    let parameters = NacosParameters::read(request, &api).await?;
    let token = if api.http.config.tokens().is_some() { parameters.text("password") } else { "none" };
    api.authorize(Some(token), TokenScope::Read)?;
    Ok(json(StatusCode::OK, &json!({ "accessToken": token, "tokenTtl": TOKEN_TTL_S, "globalAdmin": false })))
}

async fn register(
    State(api): NacosState,
    ClientParameters(client, parameters): ClientParameters,
) -> Result<&'static str, ErrorResponse> {
    client.run(api.register(&parameters.name()?, &parameters.instance()?)).await.map(|()| "ok")
}

async fn update(
    State(api): NacosState,
    ClientParameters(client, parameters): ClientParameters,
) -> Result<&'static str, ErrorResponse> {
    client.run(api.update(&parameters.name()?, &parameters.instance()?, parameters.update()?)).await.map(|()| "ok")
}

async fn deregister(
    State(api): NacosState,
    ClientParameters(client, parameters): ClientParameters,
) -> Result<&'static str, ErrorResponse> {
    client.run(api.deregister(&parameters.name()?, &parameters.instance()?)).await.map(|()| "ok")
}

/// An unknown instance is registered from its heartbeat, because the client for Node ignores the code.
async fn beat(
    State(api): NacosState,
    ClientParameters(client, parameters): ClientParameters,
) -> Result<Response, ErrorResponse> {
    let (name, whole) = (parameters.name()?, parameters.0.text("beat"));
    let stated = match whole {
        Some(whole) => {
            serde_json::from_str(whole).map_err(|error| ErrorResponse::bad_request(format!("beat: {error}")))?
        }
        None => parameters.instance()?,
    };
    let is_known = client.clone().run(api.renew(&name, &stated)).await?;
    if !is_known && whole.is_some() {
        client.run(api.register(&name, &stated)).await?;
    }
    let code = if is_known || whole.is_some() { BEAT_ACCEPTED } else { BEAT_OF_UNKNOWN_INSTANCE };
    let interval_ms = stated_span(&stated, STATED_INTERVAL).unwrap_or(BEAT_INTERVAL).as_millis();
    Ok(json(StatusCode::OK, &json!({ "code": code, "clientBeatInterval": interval_ms, "lightBeatEnabled": false })))
}

async fn instance(State(api): NacosState, parameters: NacosParameters) -> Result<Response, ErrorResponse> {
    let (name, stated) = (parameters.name()?, parameters.instance()?);
    let found = api.find(&name, &stated, |one| NacosHost::of(one, &name)).await?;
    let mut host = json!(found.first().ok_or_else(|| no_such_instance(&name, &stated))?);
    host["service"] = name.with_group().into();
    Ok(json(StatusCode::OK, &host))
}

async fn instances(State(api): NacosState, parameters: NacosParameters) -> Result<Response, ErrorResponse> {
    let query = HostQuery::new(parameters.name()?, parameters.text("clusters"))?;
    let (time, mut hosts) = api.listing.discover(&query)?;
    let is_subscriber = !matches!(parameters.text("udpPort"), "" | "0");
    if hosts.is_empty() && is_subscriber {
        hosts.extend(api.listing.last_host(&query).map(Into::into));
    }
    if parameters.flag("healthyOnly")? == Some(true) {
        hosts.retain(|host| host.healthy);
    }
    Ok(with_type(StatusCode::OK, "application/json", service_info(&query, &query.name.with_group(), time, &hosts)))
}

async fn services(State(api): NacosState, parameters: NacosParameters) -> Result<Response, ErrorResponse> {
    let page = parameters.parsed("pageNo", "a whole number")?.unwrap_or(1);
    let size = parameters.parsed("pageSize", "a whole number")?.unwrap_or(u64::MAX);
    let (count, names) =
        api.listing.services(parameters.text("namespaceId"), parameters.text("groupName"), page, size)?;
    Ok(json(StatusCode::OK, &json!({ "count": count, "doms": names })))
}

/// Needs no token, as in Nacos.
async fn status(State(api): NacosState) -> Response {
    json(StatusCode::OK, &json!({ "status": if api.http.why_outdated().is_none() { "UP" } else { "DOWN" } }))
}

async fn not_served(State(api): NacosState, uri: Uri, _authorized: NacosParameters) -> ErrorResponse {
    if uri.path().contains("/cs/") {
        return api.refuse_configuration();
    }
    let why = format!(
        "{:?} is not served; of the HTTP API there are the instances below /nacos/v1/ns",
        shortened(uri.path())
    );
    api.refuse(StatusCode::NOT_IMPLEMENTED, &why)
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn parameters_are_refused_or_give_the_port_that_they_name(
            query in r#"ip=h&port=[0-9]{1,6}(&(weight|enable|ephemeral|metadata)=(True|nan|a=b,c|null|\{"a":1\}|.{0,3})){0,3}"#,
        ) {
            let parameters = NacosParameters(QueryString::parse(Some(&query)).unwrap());
            if let Ok(instance) = parameters.instance().map_err(|error| error.text).and_then(|one| one.to_instance("web")) {
                proptest::prop_assert_eq!(Ok(instance.address.port), parameters.text("port").parse());
            }
        }
    }
}
