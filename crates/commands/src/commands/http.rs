//! HTTP client for an agent. Handles addresses, tokens, time limits and error responses. Each request uses its own
//! connection.

use std::path::PathBuf;
use std::time::Duration;

use hyper::body::Bytes;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, DATE, HOST, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use rustls::CertificateError;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tidings::internal::machine::variable;
use tidings_core::grammar::{parse_word, with_default_port};
use tidings_core::text_file::read_text_file;

use crate::HTTP_PORT;
use crate::exit::{CliFailure, Exit, chain};
use tidings_agent_runtime::connector::{self, ClientStream, ClientTls, ConnectError, ResponseBody, ResponseBodyError};
use tidings_agent_runtime::v2::{ErrorJson, FIRST_EVENT_ID};

/// The default port of gossip, which is mistaken for that of the API.
const GOSSIP_PORT: u16 = 7900;

/// Largest response body in bytes. A view with 100,000 instances takes about 50 MiB.
const ANSWER_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Longest line of an event stream in bytes. A record has at most 64 KiB.
const EVENT_BYTES_MAX: usize = 1024 * 1024;

/// Longest time without data on an event stream. The agent sends a comment every 15 s.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// Environment variable that holds a token. There is no option for the token itself, because every user of the machine
/// can see the arguments of a process.
const TOKEN_VARIABLE: &str = "TIDINGS_HTTP_TOKEN";

/// Largest size of a file with a token, in bytes.
const TOKEN_FILE_BYTES_MAX: u64 = 64 * 1024;

/// Advice for errors where the agent answers, but its member does not work.
pub(super) const ASK_DOCTOR: &str = "; tidings doctor looks further";

/// The response header with the index of a state. A request with this index waits for a newer state.
const INDEX: &str = "x-tidings-index";

/// The options that say which agent to ask, and how.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Agent")]
pub(crate) struct ApiArgs {
    /// The agent's HTTP address: HOST:PORT, http://HOST:PORT or https://HOST:PORT
    #[arg(long, env = "TIDINGS_HTTP_ADDR", value_name = "ADDR", default_value = "127.0.0.1:8500")]
    api: AgentAddress,

    /// A file with the token for the agent; the token can also be given in TIDINGS_HTTP_TOKEN
    #[arg(long, env = "TIDINGS_HTTP_TOKEN_FILE", value_name = "FILE")]
    token_file: Option<PathBuf>,

    /// Certificates of the authorities to trust for https, in PEM [default: those of the system]
    #[arg(long, env = "TIDINGS_HTTP_CA", value_name = "FILE")]
    ca: Option<PathBuf>,

    /// How long the agent may take to answer, such as 500ms, 10s or 1m
    #[arg(long, env = "TIDINGS_HTTP_TIMEOUT", value_name = "TIME", default_value = "10s")]
    #[arg(value_parser = crate::spec::parse_span)]
    timeout: Duration,
}

/// The HTTP address of an agent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct AgentAddress {
    is_tls: bool,
    host: String,
    port: u16,
}

impl std::fmt::Display for AgentAddress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "http{}://{}", if self.is_tls { "s" } else { "" }, self.authority())
    }
}

impl std::str::FromStr for AgentAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not HOST:PORT, http://HOST:PORT or https://HOST:PORT");
        let (scheme, rest) = text.trim().split_once("://").unwrap_or(("http", text.trim()));
        let is_tls = parse_word(scheme, &[("http", false), ("https", true)]).map_err(|_| wrong())?;
        let address = with_default_port(rest.strip_suffix('/').unwrap_or(rest), HTTP_PORT);
        let (host, port) = address.rsplit_once(':').ok_or_else(wrong)?;
        let host = if host.is_empty() { "127.0.0.1" } else { host };
        let port = port.parse().ok().filter(|port| *port != 0).ok_or_else(wrong)?;
        let host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
            Some(v6) if v6.parse::<std::net::Ipv6Addr>().is_ok() => v6,
            None if !host.contains([':', '/', '@', '?', '#', ' ', '[']) => host,
            _ => return Err(wrong()),
        };
        Ok(Self { is_tls, host: host.to_owned(), port })
    }
}

impl AgentAddress {
    fn authority(&self) -> String {
        let Self { host, port, .. } = self;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }
}

/// A client for one agent.
#[derive(Clone, Debug)]
pub(super) struct AgentClient {
    address: AgentAddress,
    token: Option<HeaderValue>,
    /// The id of the event after which a stream resumes.
    last_event: Option<HeaderValue>,
    ca: Option<PathBuf>,
    timeout: Duration,
}

/// A response of the agent.
#[derive(Debug)]
pub(super) struct AgentResponse {
    pub(super) status: StatusCode,
    /// The index of the state, if the response has one.
    pub(super) index: Option<u64>,
    /// The time of the agent's clock, from the header `date`.
    pub(super) date: Option<String>,
    pub(super) body: Bytes,
}

impl AgentClient {
    /// Creates a client from the options.
    ///
    /// # Errors
    /// The token cannot be read, or contains characters that are not allowed.
    pub(super) fn of(args: &ApiArgs) -> Result<Self, CliFailure> {
        let token = match &args.token_file {
            Some(path) => Some(
                read_text_file(path, TOKEN_FILE_BYTES_MAX)
                    .map_err(|error| CliFailure::new(Exit::Failed, format!("token file {path:?}: {error}")))?,
            ),
            None => variable(TOKEN_VARIABLE).map(|token| token.to_string_lossy().into_owned()),
        };
        Self::with_token(args, token)
    }

    /// A client for the port that `tidings run` has opened for this program.
    ///
    /// # Errors
    /// This process does not run below `tidings run`.
    pub(super) fn of_instance(args: &ApiArgs) -> Result<Self, CliFailure> {
        let text = |name| variable(name).map(|value| value.to_string_lossy().into_owned());
        let address = text("TIDINGS_INSTANCE_URL").and_then(|url| url.split_once("/v2/")?.0.parse().ok());
        let missing = "--for-instance needs TIDINGS_INSTANCE_URL; use it in the command of tidings run SERVICE:PORT";
        let address = address.ok_or_else(|| CliFailure::new(Exit::Usage, missing))?;
        Ok(Self::with_token(args, text("TIDINGS_INSTANCE_TOKEN"))?.at(address))
    }

    fn with_token(args: &ApiArgs, token: Option<String>) -> Result<Self, CliFailure> {
        let token = token.map(|token| {
            let mut value = HeaderValue::from_str(&format!("Bearer {}", token.trim())).map_err(|_| {
                CliFailure::new(
                    Exit::Usage,
                    "the token contains characters that are not allowed; is it the right file?",
                )
            })?;
            value.set_sensitive(true);
            Ok::<_, CliFailure>(value)
        });
        Ok(Self {
            address: args.api.clone(),
            token: token.transpose()?,
            last_event: None,
            ca: args.ca.clone(),
            timeout: args.timeout,
        })
    }

    /// Returns a client for another agent, with the same options.
    pub(super) fn at(&self, address: AgentAddress) -> Self {
        Self { address, ..self.clone() }
    }

    pub(super) fn address(&self) -> &AgentAddress {
        &self.address
    }

    /// Sends a GET request for `path` and returns the body of the response.
    ///
    /// # Errors
    /// The reason why the request failed, with the exit code and what to do next.
    pub(super) async fn read<T: DeserializeOwned>(&self, path: &str) -> Result<T, CliFailure> {
        Ok(self.get_newer(path, None).await?.1)
    }

    /// Like [`read`](Self::read), for a body that is only passed on or compared.
    pub(super) async fn get(&self, path: &str) -> Result<Value, CliFailure> {
        self.read(path).await
    }

    /// Sends a GET request for `path` and returns the index of the state and the body. If `index` is given, the agent
    /// answers when its state is newer than this index, but after [`LONG_POLL`] at the latest.
    pub(super) async fn get_newer<T: DeserializeOwned>(
        &self,
        path: &str,
        index: Option<u64>,
    ) -> Result<(Option<u64>, T), CliFailure> {
        let (path, patience) = blocking_query(path, index);
        let answer = self.send_checked(Method::GET, &path, None, patience).await?;
        Ok((answer.index, self.json(&answer.body)?))
    }

    /// Like [`get_newer`](Self::get_newer), but fetches only the change index. An absent service has one too.
    pub(super) async fn newer_index(&self, path: &str, index: Option<u64>) -> Result<u64, CliFailure> {
        let (path, patience) = blocking_query(path, index);
        let answer = self.send_any_status(Method::HEAD, &path, None, patience).await?;
        answer.index.ok_or_else(|| self.status_failure(answer.status, &answer.body))
    }

    /// Sends a request and returns the JSON body. `patience` is added to the usual time limit.
    pub(super) async fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        patience: Duration,
    ) -> Result<T, CliFailure> {
        let answer = self.send_checked(method, path, body, patience).await?;
        self.json(&answer.body)
    }

    /// Sends a request and returns the response. A status other than 2xx is returned as an error.
    pub(super) async fn send_checked(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        patience: Duration,
    ) -> Result<AgentResponse, CliFailure> {
        let answer = self.send_any_status(method, path, body, patience).await?;
        if answer.status.is_success() { Ok(answer) } else { Err(self.status_failure(answer.status, &answer.body)) }
    }

    /// Sends a request and returns the response, whatever its status is.
    pub(super) async fn send_any_status(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        patience: Duration,
    ) -> Result<AgentResponse, CliFailure> {
        let within = self.timeout + patience;
        let answered = async {
            let response = self.exchange(method, path, body).await?;
            let (head, body) = response.into_parts();
            let text = |name: &str| Some(head.headers.get(name)?.to_str().ok()?.to_owned());
            let (index, date) = (text(INDEX).and_then(|index| index.parse().ok()), text(DATE.as_str()));
            Ok(AgentResponse { status: head.status, index, date, body: self.whole(body, within).await? })
        };
        tokio::time::timeout(within, answered).await.unwrap_or_else(|_| Err(self.timeout_failure(within)))
    }

    /// Opens a stream of server-sent events.
    ///
    /// # Errors
    /// The same as for [`get`](Self::get).
    pub(super) async fn events(&self, path: &str) -> Result<AgentEvents, CliFailure> {
        self.events_of(Method::GET, path, None).await
    }

    /// Like [`events`](Self::events), for any request.
    pub(super) async fn events_of(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<AgentEvents, CliFailure> {
        let begun = async {
            let response = self.exchange(method, path, body).await?;
            let (head, body) = response.into_parts();
            if head.status.is_success() {
                let api = Self { last_event: head.headers.get(FIRST_EVENT_ID).cloned(), ..self.clone() };
                return Ok(AgentEvents { api, body, data: None, id: None });
            }
            Err(self.status_failure(head.status, &self.whole(body, self.timeout).await?))
        };
        tokio::time::timeout(self.timeout, begun).await.unwrap_or_else(|_| Err(self.timeout_failure(self.timeout)))
    }

    async fn exchange(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response<ResponseBody>, CliFailure> {
        let stream = self.connect().await?;
        let mut request = Request::builder().method(method).uri(path).header(HOST, self.address.authority());
        request = request.header(ACCEPT, "application/json, text/event-stream, text/plain");
        if let Some(token) = &self.token {
            request = request.header(AUTHORIZATION, token);
        }
        if let Some(id) = &self.last_event {
            request = request.header("last-event-id", id);
        }
        if body.is_some() {
            request = request.header(CONTENT_TYPE, "application/json");
        }
        let body = body.map(Value::to_string).unwrap_or_default();
        let request = request
            .body(Bytes::from(body))
            .map_err(|error| CliFailure::new(Exit::Usage, format!("{path:?} is no path: {error}")))?;
        connector::exchange(stream, request).await.map_err(|error| self.connection_failure(&error))
    }

    async fn connect(&self) -> Result<Box<dyn ClientStream>, CliFailure> {
        let address = &self.address;
        let tls = address.is_tls.then(|| connector::verifying_config(self.ca.as_deref(), None)).transpose();
        let tls = tls.map_err(|error| {
            let option = if self.ca.is_some() { "--ca: " } else { "" };
            CliFailure::new(Exit::Failed, format!("{option}{}", chain(&error)))
        })?;
        let stream = connector::connect(&address.host, address.port, tls.as_ref().map(ClientTls::http1)).await;
        stream.map_err(|error| match error {
            ConnectError::Tcp(error) => {
                let is_local = address.host == "localhost"
                    || address.host.parse().is_ok_and(|ip: std::net::IpAddr| ip.is_loopback());
                let next = if is_local {
                    "start one with tidings dev, or say where it is with --api or TIDINGS_HTTP_ADDR. An agent that \
                     runs already needs --http 127.0.0.1:8500, or http in its configuration file"
                } else {
                    "an agent whose --http is 127.0.0.1 serves only its own machine; run the command there, or check \
                     --api, that agent's --http and the firewall"
                };
                CliFailure::new(Exit::Unreachable, format!("no agent answers at {address}: {error}; {next}"))
            }
            ConnectError::ServerName(_, error) => CliFailure::new(Exit::Usage, format!("--api {address}: {error}")),
            ConnectError::Tls(error) => {
                let (text, next) = (chain(&error), tls_advice(&error));
                CliFailure::new(Exit::Unreachable, format!("no TLS with the agent at {address}: {text}; {next}"))
            }
        })
    }

    async fn whole(&self, mut body: ResponseBody, within: Duration) -> Result<Bytes, CliFailure> {
        body.rest(ANSWER_BYTES_MAX, within).await.map(Bytes::from).map_err(|error| match error {
            ResponseBodyError::Silence(_) => self.timeout_failure(within),
            ResponseBodyError::Broken(error) => self.connection_failure(&error),
            ResponseBodyError::TooLong(limit) => {
                let text = format!("{} sent an answer of more than {limit} bytes", self.address);
                CliFailure::new(Exit::Unreachable, text)
            }
        })
    }

    pub(super) fn json<'b, T: Deserialize<'b>>(&self, body: &'b [u8]) -> Result<T, CliFailure> {
        serde_json::from_slice(body).map_err(|error| self.unreadable(&error))
    }

    /// Reads JSON that the agent has sent as a type of `/v2`.
    pub(super) fn typed<T: DeserializeOwned>(&self, json: &Value) -> Result<T, CliFailure> {
        T::deserialize(json).map_err(|error| self.unreadable(&error))
    }

    fn unreadable(&self, error: &serde_json::Error) -> CliFailure {
        let what = if error.is_data() { "is not as expected" } else { "is not JSON" };
        let next = "is it a tidings agent, of this version?";
        CliFailure::new(Exit::Failed, format!("the answer of {} {what}: {error}; {next}", self.address))
    }

    /// Creates the error for a response with a status of 400 or above.
    fn status_failure(&self, status: StatusCode, body: &[u8]) -> CliFailure {
        let told = serde_json::from_slice::<ErrorJson>(body).ok().map(|told| told.error);
        let message = told.as_ref().map(|told| told.message.clone()).unwrap_or_else(|| {
            let text = String::from_utf8_lossy(body);
            let line = text.trim().lines().next().unwrap_or_default();
            let words = if line.is_empty() { status.to_string() } else { line.chars().take(200).collect() };
            format!("{} answers: {words}", self.address)
        });
        let (exit, next) = match status {
            StatusCode::BAD_REQUEST | StatusCode::PAYLOAD_TOO_LARGE => (Exit::Usage, ""),
            StatusCode::UNAUTHORIZED => (Exit::Refused, "; give a token with --token-file or TIDINGS_HTTP_TOKEN"),
            // The agent refuses the host, the origin or the user of the request. Another token would not help.
            StatusCode::FORBIDDEN if told.as_ref().is_some_and(|told| told.code != "forbidden") => (Exit::Refused, ""),
            StatusCode::FORBIDDEN if message.contains("the policy does not allow") => {
                (Exit::Refused, "; see tidings policy")
            }
            StatusCode::FORBIDDEN => {
                (Exit::Refused, "; give a token that may do it with --token-file or TIDINGS_HTTP_TOKEN")
            }
            StatusCode::CONFLICT | StatusCode::TOO_MANY_REQUESTS => (Exit::Refused, ""),
            // An agent answers with JSON. Consul's agent uses the same port by default, and does not know the path.
            StatusCode::NOT_FOUND if told.is_none() => {
                (Exit::Unreachable, "; is it a tidings agent? Say where that is with --api or TIDINGS_HTTP_ADDR")
            }
            StatusCode::NOT_FOUND => (Exit::NotFound, ""),
            StatusCode::REQUEST_TIMEOUT => (Exit::Timeout, ""),
            StatusCode::SERVICE_UNAVAILABLE => (Exit::Unreachable, ASK_DOCTOR),
            _ => (Exit::Failed, ""),
        };
        let mut failure = CliFailure::new(exit, format!("{message}{next}"));
        failure.refuses_token = status == StatusCode::UNAUTHORIZED;
        failure
    }

    fn connection_failure(&self, error: &(dyn std::error::Error + 'static)) -> CliFailure {
        let next = match self.address.port {
            GOSSIP_PORT => "that is the usual port of gossip; give --api that of the agent's --http, by default 8500",
            _ => "is it a tidings agent, and http where it should be https?",
        };
        let text = format!("the connection to {} broke: {}; {next}", self.address, chain(error));
        CliFailure::new(Exit::Unreachable, text)
    }

    fn timeout_failure(&self, within: Duration) -> CliFailure {
        let next = "--timeout waits longer";
        CliFailure::new(
            Exit::Timeout,
            format!("the agent at {} did not answer within {within:?}; {next}", self.address),
        )
    }
}

/// What to do about a failed handshake.
fn tls_advice(error: &std::io::Error) -> &'static str {
    match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        )) => "its certificate has expired: renew the file of its --http-cert, and send it SIGHUP",
        Some(rustls::Error::InvalidCertificate(CertificateError::NotValidYetContext { .. })) => {
            "check the clocks of this machine and of the one that made the certificate"
        }
        _ => "name the authority that signed its certificate with --ca, or use http://",
    }
}

/// How long a request for a newer state waits at the agent. After that, the client sends it again.
const LONG_POLL: Duration = Duration::from_secs(60);

/// The path that waits for another index than this one, and how much longer than usual its answer may take.
fn blocking_query(path: &str, index: Option<u64>) -> (String, Duration) {
    let Some(index) = index else { return (path.to_owned(), Duration::ZERO) };
    let joint = if path.contains('?') { '&' } else { '?' };
    (format!("{path}{joint}index={index}&wait={}s", LONG_POLL.as_secs()), LONG_POLL * 2)
}

/// A stream of server-sent events.
#[derive(Debug)]
pub(super) struct AgentEvents {
    api: AgentClient,
    body: ResponseBody,
    /// The parts of the event that is being read. They count once it is complete.
    data: Option<Value>,
    id: Option<HeaderValue>,
}

impl AgentEvents {
    /// A client whose streams resume after the last event of this one.
    pub(super) const fn resuming(&self) -> &AgentClient {
        &self.api
    }

    /// Whether the stream can be resumed. A stream of queries has no ids, and a proxy may drop the first one.
    pub(super) const fn has_ids(&self) -> bool {
        self.api.last_event.is_some()
    }

    /// Returns the data of the next event.
    ///
    /// # Errors
    /// The stream ended, because the agent stopped or the connection broke, or an event is too long.
    pub(super) async fn next(&mut self) -> Result<Value, CliFailure> {
        let Self { api, body, .. } = self;
        let failure = |api: &AgentClient, error| match error {
            ResponseBodyError::Silence(time) => {
                let text = format!("the agent at {} sent nothing for {time:?}: it is gone", api.address);
                CliFailure::new(Exit::Unreachable, text)
            }
            ResponseBodyError::Broken(error) => api.connection_failure(&error),
            ResponseBodyError::TooLong(limit) => {
                CliFailure::new(Exit::Failed, format!("{} sent an event of more than {limit} bytes", api.address))
            }
        };
        while let Some(line) = body.line(EVENT_BYTES_MAX, SILENCE_MAX).await.map_err(|error| failure(api, error))? {
            // The data of an event is always one line. Other lines hold the event name, which the data repeats, or a
            // comment that keeps the connection open.
            if let Some(data) = line.strip_prefix(b"data:") {
                self.data = Some(api.json(data.trim_ascii())?);
            } else if let Some(id) = line.strip_prefix(b"id:") {
                self.id = HeaderValue::from_bytes(id.trim_ascii()).ok();
            } else if let Some(data) = self.data.take_if(|_| line.trim_ascii().is_empty()) {
                api.last_event = self.id.take();
                return Ok(data);
            }
        }
        Err(CliFailure::new(Exit::Unreachable, format!("the agent at {} ended the stream of events", api.address)))
    }
}

/// The query that directs a request to a member; empty for the agent itself.
pub(super) fn member_query(member: Option<&str>) -> String {
    member.map(|member| format!("?member={}", percent_encoded(member))).unwrap_or_default()
}

/// Encodes a text as one part of a path or a query, so that none of its characters has a special meaning.
pub(super) fn percent_encoded(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_read_in_every_usual_form() {
        for (text, shown) in [
            ("127.0.0.1:8500", "http://127.0.0.1:8500"),
            ("http://agent.internal:80/", "http://agent.internal:80"),
            ("HTTP://agent", "http://agent:8500"),
            (":80", "http://127.0.0.1:80"),
            ("https://[::1]:8501", "https://[::1]:8501"),
        ] {
            assert_eq!(text.parse::<AgentAddress>().map(|address| address.to_string()), Ok(shown.to_owned()));
        }
        for wrong in ["", "80", "agent:0", "agent:x", "ftp://a:1", "a:1/v2", "http://u@h:1"] {
            assert!(wrong.parse::<AgentAddress>().unwrap_err().contains("HOST:PORT"), "{wrong}");
        }
    }

    #[test]
    fn a_name_is_encoded_as_one_part_of_a_path() {
        assert_eq!(percent_encoded("web@a:80"), "web%40a%3A80");
        assert_eq!(percent_encoded("a/../b?c=ü"), "a%2F..%2Fb%3Fc%3D%C3%BC");
    }
}
