//! The port at which the program of `tidings run` reads and changes its own instances, and answers queries. It is on
//! loopback, needs a token that only the program gets, and has a few routes of `/v2`.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::rand::{SystemRandom, generate};
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::middleware::{as_json, token};
use super::v2::json::{local_instance, ok};
use super::v2::messaging::OpenQueries;
use super::v2::patch;
use super::v2::types::{OneRegistrationJson, RegistrationsJson};
use crate::connections::{ClientConnections, ClientOrigin};
use crate::http::auth::Tokens;
use crate::http::error_response::{ErrorResponse, method_not_allowed};
use crate::http::listener::{ConnectionHandler, PortProtocol, Transport, listen};
use crate::http::query::QueryString;
use crate::http::request_json::RequestJson;
use crate::services::{LocalInstance, LocalServices};
use tidings_core::records::Key;

/// The most connections at once. A further one replaces an idle one.
const CONNECTIONS_MAX: u64 = 64;

/// What must be escaped in a part of a URL's path.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'@').remove(b':');

/// A port that is open, and not yet served. Requests wait until it is.
#[derive(Debug)]
pub struct ProgramPort {
    listener: TcpListener,
    addr: SocketAddr,
    secret: String,
    tokens: Tokens,
}

/// The instances of one program.
struct ProgramApi {
    services: LocalServices,
    ids: Vec<Key>,
    tokens: Tokens,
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
        Ok(Self { addr: listener.local_addr()?, listener, secret, tokens })
    }

    /// The URL of an instance.
    pub fn url_of(&self, id: &Key) -> String {
        format!("http://{}/v2/registrations/{}", self.addr, utf8_percent_encode(id.as_str(), ESCAPED))
    }

    /// The token that each request needs.
    pub fn token(&self) -> &str {
        &self.secret
    }

    /// Serves the instances with these ids until the future is dropped.
    pub async fn serve(self, services: LocalServices, ids: Vec<Key>) {
        let panics = services.registry().seam().panics().clone();
        let closing = watch::Sender::new(false);
        let transport = Transport { counters: Arc::default(), closing: closing.subscribe(), panics };
        let queries = OpenQueries::new(services.registry().clone(), transport.clone());
        let api = Arc::new(ProgramApi { services, ids, tokens: self.tokens });
        let router = Router::new()
            .route("/v2/registrations", get(list))
            .route("/v2/registrations/{instance}", get(show).patch(change))
            .merge(queries.routes())
            .method_not_allowed_fallback(method_not_allowed)
            .fallback(async || {
                let served = "/v2/registrations, /v2/handlers and /v2/answers";
                ErrorResponse::not_found(format!("this port serves only {served}; --http opens the rest"))
            })
            .layer(from_fn_with_state(Arc::clone(&api), authorize))
            .with_state(api);
        let handler = ConnectionHandler {
            connections: ClientConnections::new(CONNECTIONS_MAX),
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
    let response = if api.tokens.scope(token(request.headers(), &query)).is_none() {
        let text = "this needs the token in TIDINGS_INSTANCE_TOKEN; send it as Authorization: Bearer TOKEN";
        ErrorResponse::new(StatusCode::UNAUTHORIZED, text).into_response()
    } else if let Some(unknown) = query.names().find(|name| *name != "token") {
        ErrorResponse::bad_request(format!("this port has no parameter {unknown:.128?}")).into_response()
    } else {
        next.run(request).await
    };
    if response.status().is_success() { response } else { as_json(response) }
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
