//! Middleware that runs before every handler: refuses requests that are not allowed, and counts all of them.

use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Version, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use super::state::HttpState;
use super::write_routes::{check_user, checks_limited_tokens, run_write};
use super::{Api, Style, ui};
use tidings_agent_runtime::connections::ClientOrigin;
use tidings_agent_runtime::http::auth::{TokenAccess, TokenScope};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::local_user::LocalUser;
use tidings_agent_runtime::http::query::{QueryError, QueryString};
use tidings_agent_runtime::http::token_end::{TOKEN_ENDED, TokenEnd};
use tidings_agent_runtime::services::requester::Requester;

/// A port with its APIs.
#[derive(Clone)]
pub(super) struct ServedPort {
    pub(super) http: Arc<HttpState>,
    pub(super) apis: &'static [Api],
    pub(super) addr: SocketAddr,
}

/// Runs the handler if the request is allowed, and counts the response.
pub(super) async fn authorize_and_count(
    State(port): State<ServedPort>,
    query: Result<QueryString, QueryError>,
    request: Request,
    next: Next,
) -> Response {
    let figures = &port.http.counters;
    figures.requests.fetch_add(1, Ordering::Relaxed);
    let api = Api::of_path(port.apis, request.uri().path());
    if let Some(api) = api.filter(|api| api.style == Style::Grpc) {
        return serve_grpc(&port.http, api, request, next).await;
    }
    let has_json_errors = api.is_some_and(|api| api.style == Style::JsonErrors);
    // Requests are counted by route, not by path: clients could invent any number of paths.
    let route = request.extensions().get::<MatchedPath>().cloned();
    let is_head = request.method() == Method::HEAD;
    let mut response = match authorize(&port, api, &request, query) {
        Ok(Some(admitted)) => admitted.run(&port.http, request, next).await,
        Ok(None) if request.method().is_safe() => run_read(&port.http, request, next).await,
        Ok(None) => next.run(request).await,
        Err(refusal) => refusal.into_response(),
    };
    let status = response.status();
    figures.by_route.count(&route_label(route.as_ref().map_or("", MatchedPath::as_str)), status.as_u16());
    match status {
        StatusCode::UNAUTHORIZED => {
            figures.unauthorized.fetch_add(1, Ordering::Relaxed);
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        StatusCode::FORBIDDEN => drop(figures.forbidden.fetch_add(1, Ordering::Relaxed)),
        StatusCode::PAYLOAD_TOO_LARGE | StatusCode::REQUEST_TIMEOUT => {
            figures.bodies_refused.fetch_add(1, Ordering::Relaxed);
        }
        StatusCode::NOT_IMPLEMENTED => drop(figures.unsupported.fetch_add(1, Ordering::Relaxed)),
        _ => {}
    }
    if status.is_client_error() {
        figures.client_errors.fetch_add(1, Ordering::Relaxed);
    } else if status.is_server_error() {
        figures.server_errors.fetch_add(1, Ordering::Relaxed);
    }
    if has_json_errors && !is_head && (status.is_client_error() || status.is_server_error()) {
        return as_json(response);
    }
    // Spring's client throws at a body of text, and so misses the status that tells it to register again.
    if status == StatusCode::NOT_FOUND && api.is_some_and(|api| api.style == Style::Eureka) {
        return status.into_response();
    }
    response
}

/// The client of a request that is allowed.
enum Admitted {
    User(LocalUser),
    Token(Requester, TokenEnd),
}

impl Admitted {
    /// Runs the handler. Its wait for a change and its stream end with the token, but a write that has begun does not.
    async fn run(self, http: &HttpState, request: Request, next: Next) -> Response {
        let is_read = request.method().is_safe();
        let answer = async |client| {
            if is_read {
                run_read(http, request, next).await
            } else {
                run_write(&http.registry, client, request, next).await
            }
        };
        let (client, end) = match self {
            Self::User(user) => return user.scope(answer(Requester::default())).await,
            Self::Token(client, end) => (client, end),
        };
        tokio::select! {
            biased;
            response = end.clone().scope(answer(client)) => response,
            () = end.wait(), if is_read => ErrorResponse::new(StatusCode::UNAUTHORIZED, TOKEN_ENDED).into_response(),
        }
    }
}

async fn run_read(http: &HttpState, request: Request, next: Next) -> Response {
    http.large_answers.answer(&http.counters, request, |request| next.run(request)).await
}

/// The label of a route in metrics. It does not show whether a parameter may contain slashes.
fn route_label(route: &str) -> Cow<'_, str> {
    if route.contains('*') { Cow::Owned(route.replace('*', "")) } else { Cow::Borrowed(route) }
}

/// Runs the handler of a gRPC call, which checks the token or certificate itself.
async fn serve_grpc(http: &HttpState, api: &Api, request: Request, next: Next) -> Response {
    http.counters.grpc_calls.fetch_add(1, Ordering::Relaxed);
    // Browsers send `Origin` with every POST request, so no web page gets past this.
    let response = if request.version() != Version::HTTP_2 || request.headers().contains_key(header::ORIGIN) {
        ErrorResponse::bad_request("this path is for gRPC clients, over HTTP/2").into_response()
    } else if let Some(switch) = api.closed_by(&http.apis) {
        tonic::Status::unimplemented(format!("this API is closed; start the tidings agent with --{}", switch.name))
            .into_http()
    } else if request.extensions().get::<MatchedPath>().is_none() {
        let text = format!("tidings does not serve {}; it serves xDS only as ADS, version 3", request.uri().path());
        tonic::Status::unimplemented(text).into_http()
    } else {
        next.run(request).await
    };
    if !response.status().is_success() || response.headers().contains_key("grpc-status") {
        http.counters.grpc_errors.fetch_add(1, Ordering::Relaxed);
    }
    response
}

/// Turns an error response into JSON, as `/v2` sends it. The HTTP library may have made the response.
pub(super) fn as_json(response: Response) -> Response {
    let refusal = response.extensions().get::<ErrorResponse>().cloned();
    let refusal = refusal.unwrap_or_else(|| {
        let reason = response.status().canonical_reason().unwrap_or("refused").to_lowercase();
        ErrorResponse::new(response.status(), reason)
    });
    let mut told = refusal.as_json();
    let index = header::HeaderName::from_static("x-tidings-index");
    for kept in [header::ALLOW, header::WWW_AUTHENTICATE, header::CONNECTION, index] {
        if let Some(value) = response.headers().get(&kept) {
            told.headers_mut().insert(kept, value.clone());
        }
    }
    told
}

/// Returns the client of the request, unless the route is open to all or checks the token itself.
fn authorize(
    port: &ServedPort,
    api: Option<&Api>,
    request: &Request,
    query: Result<QueryString, QueryError>,
) -> Result<Option<Admitted>, ErrorResponse> {
    let (http, path) = (&port.http, request.uri().path());
    if is_probe(http, path) {
        return Ok(None);
    }
    let query = query?;
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    api.map_or(Ok(()), |api| require_open(http, api, is_read))?;
    let basic = basic_token(request.headers()).filter(|_| api.is_some_and(|api| api.style == Style::Eureka));
    let token = token(request.headers(), &query).or(basic.as_deref());
    // Foreign web pages know no token, so a request with a valid one cannot come from such a page.
    let tokens = http.config.tokens();
    if api.is_some_and(|api| api.style == Style::Nacos) {
        let is_open = tokens.is_none_or(|tokens| tokens.scope(None).is_some());
        return if is_open { refuse_foreign_pages(port.addr, request).map(|()| None) } else { Ok(None) };
    }
    if token.is_none() || tokens.is_none() {
        refuse_foreign_pages(port.addr, request)?;
    }
    let needed = required_scope(request.method(), path);
    let Some(tokens) = tokens else { return admit_user(request, needed).map(Some) };
    // The web page is served without a token, because the page itself asks its user for one.
    if is_read && ui::is_page(path) {
        return Ok(None);
    }
    let is_export = api.is_some_and(|api| api.style == Style::Peer);
    let access = tokens.access(token);
    let admit = |access: TokenAccess| {
        let end = http.config.token_end(token, &access);
        Ok(Some(Admitted::Token(access.requester, end)))
    };
    if access.scope.is_none() && tokens.is_for_export(token) {
        return match is_export {
            true => admit(access),
            false => Err(ErrorResponse::new(StatusCode::FORBIDDEN, "this token opens only the export")),
        };
    }
    match access.scope {
        Some(scope) if scope >= needed => admit(access),
        _ if access.scope_for_instances() >= Some(needed) && checks_limited_tokens(request) => admit(access),
        Some(scope) => {
            let scope = if access.requester.is_limited() { "register" } else { scope.as_str() };
            let text = format!("this needs a token with the scope {needed}; yours has {scope}");
            Err(ErrorResponse::new(StatusCode::FORBIDDEN, text))
        }
        None if is_export && token.is_none_or(str::is_empty) => {
            let text = "this needs a token with the scope export; give it with --peer-token-file";
            Err(ErrorResponse::new(StatusCode::UNAUTHORIZED, text))
        }
        None if token.is_none_or(str::is_empty) => {
            Err(ErrorResponse::new(StatusCode::UNAUTHORIZED, format!("this needs a token with the scope {needed}")))
        }
        None => Err(ErrorResponse::new(StatusCode::UNAUTHORIZED, "this token is not known here")),
    }
}

/// Decides about a request to an agent without tokens.
fn admit_user(request: &Request, needed: TokenScope) -> Result<Admitted, ErrorResponse> {
    let origin = request.extensions().get::<ClientOrigin>();
    let user = origin.map_or(LocalUser::Unnamed, |origin| LocalUser::of(origin, request.headers()));
    if needed == TokenScope::Write {
        check_user(user, request)?;
    }
    Ok(Admitted::User(user))
}

/// Whether a path is for probes, which have no token. etcd answers its two without one too.
fn is_probe(http: &HttpState, path: &str) -> bool {
    matches!(path, "/livez" | "/readyz") || (http.apis.etcd && matches!(path, "/health" | "/version"))
}

/// Refuses a request for an API that this agent lacks, or has not opened for it.
fn require_open(http: &HttpState, api: &Api, is_read: bool) -> Result<(), ErrorResponse> {
    let Some(switch) = api.closed_by(&http.apis) else { return Ok(()) };
    let name = switch.name;
    let why = match (api.routes, switch.closes_reads) {
        (None, _) => format!("this agent was built without the feature {name}"),
        (_, true) => format!("this API is closed; start the tidings agent with --{name}"),
        (_, false) if is_read => return Ok(()),
        (_, false) => format!("this API is open only for reading; start the tidings agent with --{name}"),
    };
    Err(ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, why))
}

fn required_scope(method: &Method, path: &str) -> TokenScope {
    // `/v2/keys` shows which member has which key, so it is not for every reader.
    let is_read = matches!(*method, Method::GET | Method::HEAD | Method::OPTIONS) && !path.starts_with("/v2/keys");
    if is_read { TokenScope::Read } else { TokenScope::Write }
}

/// The token of a request, from any of the places where clients put it.
pub(super) fn token<'a>(headers: &'a HeaderMap, query: &'a QueryString) -> Option<&'a str> {
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let bearer = header("authorization").and_then(|value| {
        let (kind, token) = value.split_once(' ')?;
        kind.eq_ignore_ascii_case("bearer").then(|| token.trim())
    });
    let given = [bearer, header("x-consul-token"), query.value("token")];
    given.into_iter().flatten().find(|token| !token.is_empty())
}

/// The token in the user part of a URL, which clients send as Basic authentication: the password, or else the user.
fn basic_token(headers: &HeaderMap) -> Option<String> {
    let (kind, encoded) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    let encoded = kind.eq_ignore_ascii_case("basic").then(|| encoded.trim())?;
    let text = String::from_utf8(data_encoding::BASE64.decode(encoded.as_bytes()).ok()?).ok()?;
    let (user, password) = text.split_once(':').unwrap_or((&text, ""));
    [password, user].into_iter().find(|token| !token.is_empty()).map(str::to_owned)
}

/// Refuses requests of foreign web pages to an agent that needs no token. A browser on this machine lets every page
/// send simple requests to any address. A page can also let its own host name resolve to this agent (DNS rebinding).
fn refuse_foreign_pages(addr: SocketAddr, request: &Request) -> Result<(), ErrorResponse> {
    let addr = request.extensions().get::<ClientOrigin>().and_then(|origin| origin.local_port).unwrap_or(addr);
    let headers = request.headers();
    let of = |name| headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
    let host = of(header::HOST).or(request.uri().authority().map(axum::http::uri::Authority::as_str));
    if addr.ip().to_canonical().is_loopback()
        && let Some(host) = host
        && !is_local_name(host)
    {
        let text = format!("the host {host:?} is not this agent's: without a token, ask by address or localhost");
        return Err(ErrorResponse::new(StatusCode::FORBIDDEN, text).with_code("wrong_host"));
    }
    if let Some(origin) = of(header::ORIGIN)
        && origin.split_once("://").map(|(_, of)| of) != host
    {
        let text = format!("a web page of {origin:?} cannot use an agent without a token");
        return Err(ErrorResponse::new(StatusCode::FORBIDDEN, text).with_code("wrong_origin"));
    }
    Ok(())
}

fn is_local_name(host: &str) -> bool {
    let is_port = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let name = match host.rsplit_once(':') {
        Some((name, port)) if is_port(port) && !name.is_empty() => name,
        _ => host,
    };
    let inner = name.strip_prefix('[').and_then(|name| name.strip_suffix(']')).unwrap_or(name);
    name.eq_ignore_ascii_case("localhost")
        || name.to_ascii_lowercase().ends_with(".localhost")
        || inner.parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_and_localhost_are_names_of_this_machine() {
        for local in ["127.0.0.1:8500", "localhost", "LocalHost:1", "a.localhost:80", "[::1]:8500", "[::1]", "10.0.0.1"]
        {
            assert!(is_local_name(local), "{local}");
        }
        for other in ["evil.example", "evil.example:8500", "127.0.0.1.evil.example", "", ":80", "localhost.evil"] {
            assert!(!is_local_name(other), "{other}");
        }
    }

    #[test]
    fn reading_needs_less_than_writing_and_keys_are_not_for_readers() {
        assert_eq!(required_scope(&Method::GET, "/v1/catalog/services"), TokenScope::Read);
        assert_eq!(required_scope(&Method::PUT, "/v1/agent/service/register"), TokenScope::Write);
        assert_eq!(required_scope(&Method::DELETE, "/v2/registrations/x"), TokenScope::Write);
        assert_eq!(required_scope(&Method::GET, "/v2/keys"), TokenScope::Write);
    }

    #[test]
    fn a_token_is_found_wherever_clients_put_it() {
        let mut headers = HeaderMap::new();
        let (empty, query) = (QueryString::parse(None).unwrap(), QueryString::parse(Some("token=q")).unwrap());
        assert_eq!(token(&headers, &empty), None);
        assert_eq!(token(&headers, &query), Some("q"));
        headers.insert("x-consul-token", HeaderValue::from_static(""));
        assert_eq!(token(&headers, &query), Some("q"), "an empty one is none");
        headers.insert("x-consul-token", HeaderValue::from_static("h"));
        assert_eq!(token(&headers, &query), Some("h"));
        headers.insert("authorization", HeaderValue::from_static("bearer b"));
        assert_eq!(token(&headers, &query), Some("b"));
    }
}
