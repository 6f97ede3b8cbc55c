//! The port at which the program of `tidings run` looks services up, changes its own instances, and answers queries. It
//! is on loopback, and needs a token that only the program gets.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::rand::{SystemRandom, generate};
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::middleware::{as_json, token};
use super::program_lookups::{ProgramLookups, is_xds};
use super::state::HttpState;
use super::v2::json::{local_instance, ok};
use super::v2::messaging::OpenQueries;
use super::v2::patch;
use super::v2::types::{OneRegistrationJson, RegistrationsJson};
use tidings_agent_runtime::connections::{ClientConnections, ClientOrigin, max_connections};
use tidings_agent_runtime::fallback::Fallback;
use tidings_agent_runtime::http::auth::Tokens;
use tidings_agent_runtime::http::config::HttpServerConfig;
use tidings_agent_runtime::http::error_response::{ErrorResponse, method_not_allowed};
use tidings_agent_runtime::http::listener::{ConnectionHandler, PortProtocol, Transport, listen};
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::{LocalInstance, LocalServices};
use tidings_core::records::Key;

/// The most connections at once. A further one replaces an idle one. Each blocking query needs its own.
const CONNECTIONS_MAX: u64 = 1_024;

/// What must be escaped in a part of a URL's path.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'@').remove(b':');

/// A port that is open, and not yet served. Requests wait until it is.
#[derive(Debug)]
pub struct ProgramPort {
    listener: TcpListener,
    addr: SocketAddr,
    secret: String,
    tokens: Tokens,
    lookups: HttpServerConfig,
}

/// The instances of one program.
struct ProgramApi {
    services: LocalServices,
    ids: Vec<Key>,
    tokens: Tokens,
    lookups: ProgramLookups,
}

impl ProgramPort {
    /// Opens a free port, and makes a token for it.
    ///
    /// # Errors
    /// There is no loopback, or the system gives no random bytes.
    pub fn open() -> io::Result<Self> {
        let listener = listen(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))?;
        let random = generate::<[u8; 24]>(&SystemRandom::new()).map_err(|_| io::Error::other("no random bytes"))?;
        let secret = data_encoding::HEXLOWER.encode(&random.expose());
        let tokens = Tokens::parse(&format!("{secret} write")).map_err(io::Error::other)?;
        let addr = listener.local_addr()?;
        let mut lookups = HttpServerConfig::new(addr, "");
        lookups.tokens = Some(tokens.clone());
        Ok(Self { listener, addr, secret, tokens, lookups })
    }

    /// Names the member's region, and what is answered while the member knows nothing of its cluster.
    #[must_use]
    pub fn looking_up_in(mut self, datacenter: &str, fallback: Fallback) -> Self {
        self.lookups.datacenter = datacenter.into();
        self.lookups.fallback = fallback;
        self
    }

    /// The URL of the port, without a path.
    pub fn url(&self) -> String {
        format!("http://{}", self.addr)
    }

    /// The bootstrap with which gRPC clients use this port. It contains the token.
    #[cfg(feature = "xds")]
    pub fn xds_bootstrap(&self) -> String {
        super::xds::bootstrap(self.addr, &self.secret)
    }

    /// The URL of an instance.
    pub fn url_of(&self, id: &Key) -> String {
        format!("{}/v2/registrations/{}", self.url(), utf8_percent_encode(id.as_str(), ESCAPED))
    }

    /// The token that each request needs.
    pub fn token(&self) -> &str {
        &self.secret
    }

    /// Serves lookups, and the instances with these ids, until the future is dropped.
    pub async fn serve(self, services: LocalServices, ids: Vec<Key>) {
        let panics = services.registry().seam().panics().clone();
        let closing = watch::Sender::new(false);
        let transport = Transport { counters: Arc::default(), closing: closing.subscribe(), panics };
        let queries = OpenQueries::new(services.registry().clone(), transport.clone());
        let lookups = ProgramLookups::new({
            let services = services.clone();
            let closing = closing.subscribe();
            move || HttpState::new(services, self.lookups, self.addr, closing)
        });
        let api = Arc::new(ProgramApi { services, ids, tokens: self.tokens, lookups });
        let router = Router::new()
            .route("/v2/registrations", get(list))
            .route("/v2/registrations/{instance}", get(show).patch(change))
            .merge(queries.routes())
            .route_layer(from_fn(refuse_parameters))
            .method_not_allowed_fallback(method_not_allowed)
            .fallback(look_up)
            .layer(from_fn_with_state(Arc::clone(&api), authorize))
            .with_state(api);
        let handler = ConnectionHandler {
            connections: ClientConnections::new(CONNECTIONS_MAX.min(max_connections().0)),
            protocol: PortProtocol::Http(router),
            certificate: None,
            transport,
            origin: ClientOrigin::default(),
        };
        handler.accept(self.listener, Arc::new(watch::Sender::new(()))).await;
    }
}

impl ProgramApi {
    fn own(&self, id: &str) -> Result<Arc<LocalInstance>, ErrorResponse> {
        let own = self.ids.iter().find(|own| own.as_str() == id).and_then(|own| self.services.instance(own));
        let text = || format!("this program has no instance {id:.128?}; GET /v2/registrations lists its instances");
        own.ok_or_else(|| ErrorResponse::not_found(text()))
    }
}

async fn authorize(State(api): State<Arc<ProgramApi>>, query: QueryString, request: Request, next: Next) -> Response {
    let response = if !is_xds(&request) && api.tokens.scope(token(request.headers(), &query)).is_none() {
        let text = "this needs the token in TIDINGS_INSTANCE_TOKEN; send it as Authorization: Bearer TOKEN";
        ErrorResponse::new(StatusCode::UNAUTHORIZED, text).into_response()
    } else {
        next.run(request).await
    };
    if response.status().is_success() { response } else { as_json(response) }
}

async fn refuse_parameters(query: QueryString, request: Request, next: Next) -> Result<Response, ErrorResponse> {
    if let Some(unknown) = query.names().find(|name| *name != "token") {
        return Err(ErrorResponse::bad_request(format!("this port has no parameter {unknown:.128?}")));
    }
    Ok(next.run(request).await)
}

async fn look_up(State(api): State<Arc<ProgramApi>>, request: Request) -> Response {
    api.lookups.answer(request).await
}

async fn list(State(api): State<Arc<ProgramApi>>) -> Response {
    let own = api.services.instances().into_iter().filter(|local| api.ids.contains(&local.instance.id));
    ok(&RegistrationsJson { registrations: own.map(|local| local_instance(&local)).collect(), maintenance: None })
}

async fn show(State(api): State<Arc<ProgramApi>>, Path(id): Path<String>) -> Result<Response, ErrorResponse> {
    Ok(ok(&OneRegistrationJson { registration: local_instance(&*api.own(&id)?) }))
}

async fn change(
    State(api): State<Arc<ProgramApi>>,
    Path(id): Path<String>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    api.own(&id)?;
    patch::here(&api.services, &id, said).await
}
