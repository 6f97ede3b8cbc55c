//! Serves the playground on loopback, and gives it the real time. In the page, only `transport.js` knows of HTTP.

use std::io::{self, Read, Write};
use std::net::Ipv4Addr;
use std::num::NonZero;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use oxhttp::Server;
use oxhttp::model::{Body, Request, Response, StatusCode};
use serde::de::DeserializeOwned;

use super::Playground;

/// The files of the page: path, media type and contents.
const FILES: [(&str, &str, &str); 4] = [
    ("/", "text/html", include_str!("page/index.html")),
    ("/page.css", "text/css", include_str!("page/page.css")),
    ("/page.js", "text/javascript", include_str!("page/page.js")),
    ("/transport.js", "text/javascript", include_str!("page/transport.js")),
];

/// The longest command has some 20 bytes, and the settings have some 90.
const COMMAND_BYTES_MAX: usize = 256;

/// A browser opens up to six connections.
const CONNECTIONS_MAX: usize = 64;

/// Longer than a browser keeps an idle connection, because oxhttp ends one with an error response.
const IDLE_MAX: Duration = Duration::from_secs(600);

/// Maximum time that one request simulates. So the cluster waits while no page is open, and a slow machine builds up
/// no backlog.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);

/// A playground behind HTTP. `GET /snapshot`, `POST /command` and `POST /settings` all answer with a snapshot.
#[derive(Debug)]
pub struct PlayServer {
    /// The playground, and when its time was last advanced.
    state: Mutex<(Playground, Instant)>,
}

type PlayRefusal = (StatusCode, String);

impl Default for PlayServer {
    /// A server that does not listen yet. Its cluster has two instances of each service in each rack.
    fn default() -> Self {
        Self { state: Mutex::new((Playground::new(24).expect("24 is within `MEMBERS`"), now())) }
    }
}

impl PlayServer {
    /// Listens on loopback, prints the address of the page, and serves until the process ends.
    ///
    /// # Errors
    /// If the port is taken or forbidden.
    pub fn serve(self, port: NonZero<u16>) -> io::Result<()> {
        let listening = Server::new(move |request| self.respond(request))
            .bind((Ipv4Addr::LOCALHOST, port.get()))
            .with_global_timeout(IDLE_MAX)
            .with_max_concurrent_connections(CONNECTIONS_MAX)
            .spawn()
            .map_err(|error| io::Error::other(format!("cannot listen on port {port}: {error}; try another --port")))?;
        writeln!(io::stdout(), "Open http://127.0.0.1:{port}/ in a browser. Ctrl-C ends the playground.")?;
        listening.join()
    }

    /// The response to a request. The URI must be absolute: oxhttp completes it from the `Host` header.
    pub fn respond(&self, request: &mut Request<Body>) -> Response<Body> {
        self.route(request).unwrap_or_else(|(status, why)| response(status, "text/plain", why))
    }

    fn route(&self, request: &mut Request<Body>) -> Result<Response<Body>, PlayRefusal> {
        if !is_local(request) {
            return Err((StatusCode::FORBIDDEN, "only the page at 127.0.0.1 or localhost may ask".to_owned()));
        }
        let path = request.uri().path();
        match (request.method().as_str(), path, FILES.iter().find(|file| file.0 == path)) {
            ("GET", _, Some((_, media_type, text))) => Ok(response(StatusCode::OK, media_type, (*text).to_owned())),
            ("GET", "/snapshot", _) => self.play(|_| Ok(())),
            ("POST", "/command", _) => {
                let command = read_json(request.body_mut())?;
                self.play(|playground| playground.apply(command).map_err(invalid))
            }
            ("POST", "/settings", _) => {
                let settings = read_json(request.body_mut())?;
                let refused = |error| (StatusCode::BAD_REQUEST, format!("{error}"));
                self.play(|playground| playground.try_settings(&settings).map_err(refused))
            }
            _ => Err((
                StatusCode::NOT_FOUND,
                "not found; try GET /, GET /snapshot, POST /command or POST /settings".to_owned(),
            )),
        }
    }

    fn play(
        &self,
        change: impl FnOnce(&mut Playground) -> Result<(), PlayRefusal>,
    ) -> Result<Response<Body>, PlayRefusal> {
        // The world panics if an invariant is violated, and the panic poisons the lock.
        let broken = |_| (StatusCode::INTERNAL_SERVER_ERROR, "the simulator found a bug; see its terminal".to_owned());
        let mut state = self.state.lock().map_err(broken)?;
        let (playground, advanced_at) = &mut *state;
        let before = std::mem::replace(advanced_at, now());
        playground.advance(advanced_at.duration_since(before).min(CATCH_UP_MAX));
        change(playground)?;
        let mut json = serde_json::json!(playground.snapshot());
        // The page tells by this that the server was restarted.
        json["process"] = std::process::id().into();
        Ok(response(StatusCode::OK, "application/json", json.to_string()))
    }
}

/// A foreign host means DNS rebinding, and a foreign origin means another site. Any port is allowed, for SSH tunnels.
fn is_local(request: &Request<Body>) -> bool {
    request.uri().authority().is_some_and(|authority| {
        matches!(authority.host(), "127.0.0.1" | "localhost")
            && request.headers().get("origin").is_none_or(|origin| *origin == format!("http://{authority}"))
    })
}

fn read_json<T: DeserializeOwned>(body: &mut Body) -> Result<T, PlayRefusal> {
    let mut bytes = Vec::new();
    body.take(COMMAND_BYTES_MAX as u64 + 1).read_to_end(&mut bytes).map_err(invalid)?;
    if bytes.len() > COMMAND_BYTES_MAX {
        return Err((StatusCode::PAYLOAD_TOO_LARGE, format!("a command must have at most {COMMAND_BYTES_MAX} bytes")));
    }
    serde_json::from_slice(&bytes).map_err(invalid)
}

fn invalid(error: impl std::error::Error) -> PlayRefusal {
    (StatusCode::BAD_REQUEST, format!("invalid command: {error}"))
}

fn response(status: StatusCode, media_type: &str, text: String) -> Response<Body> {
    Response::builder()
        .status(status)
        .header("content-type", format!("{media_type}; charset=utf-8"))
        .header("content-security-policy", "default-src 'self'; img-src data:; frame-ancestors 'none'")
        .header("x-content-type-options", "nosniff")
        .header("cache-control", "no-store")
        .body(Body::from(text))
        .expect("all headers are valid constants")
}

#[expect(clippy::disallowed_methods, reason = "the playground runs in real time")]
fn now() -> Instant {
    Instant::now()
}
