//! The HTTP client of sources: one connection for each request, with time limits, TLS and a token from a file.

use std::fmt::{self, Display};
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::{AUTHORIZATION, HOST, RETRY_AFTER};
use http::{HeaderMap, HeaderValue, Request, Response, StatusCode, Uri};
use rustls::ClientConfig;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use crate::connector::{self, ClientTls, ConnectError, ResponseBody, ResponseBodyError};
use tidings_core::text_file::read_text_file;

/// The most addresses of one source.
const ADDRESSES_MAX: usize = 16;

/// The most bytes of a response, and of one line of a stream.
const JSON_BYTES_MAX: usize = 64 << 20;

/// The longest pause within the body of a response that is not a stream.
const BODY_SILENCE_MAX: Duration = Duration::from_secs(10);

/// The most characters of a server's own error text that are shown.
const REASON_CHARS_MAX: usize = 120;

/// The longest wait that a server can ask for with `Retry-After`.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(300);

const TOKEN_FILE_BYTES_MAX: u64 = 64 * 1024;

/// Why a source cannot be read or written.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{text}")]
pub struct SourceError {
    text: String,
    status: Option<StatusCode>,
    retry_after: Option<Duration>,
}

impl SourceError {
    pub(crate) fn new(text: impl Display) -> Self {
        Self { text: text.to_string(), status: None, retry_after: None }
    }

    /// The status with which the server has refused the request.
    pub const fn status(&self) -> Option<StatusCode> {
        self.status
    }

    /// How long the server has asked to be left alone.
    pub(crate) const fn retry_after(&self) -> Option<Duration> {
        self.retry_after
    }

    /// etcd and Kubernetes give their reason in JSON, and the others as text.
    fn refusal(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Self {
        let json = serde_json::from_slice::<serde_json::Value>(body).unwrap_or_default();
        let body = String::from_utf8_lossy(body);
        let reason = match json["message"].as_str().unwrap_or(body.trim()) {
            "" if status == StatusCode::NOT_FOUND => "is this the right port?",
            reason => reason,
        };
        let retry_after = headers.get(RETRY_AFTER).and_then(|value| parse_retry_after(value.to_str().ok()?));
        let text = format!("status {}: {reason:.REASON_CHARS_MAX$}", status.as_u16());
        Self { text, status: Some(status), retry_after }
    }

    fn silence(within: Duration) -> Self {
        Self::new(format!("no answer within {within:?}"))
    }
}

/// Reads seconds or a date (RFC 9110, section 10.2.3).
fn parse_retry_after(text: &str) -> Option<Duration> {
    let until_date = || {
        let date = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text).ok()?;
        Some(date.duration_since(jiff::Timestamp::now()).try_into().unwrap_or_default())
    };
    Some(text.trim().parse().map(Duration::from_secs).ok().or_else(until_date)?.min(RETRY_AFTER_MAX))
}

/// The address of a server: `http://HOST[:PORT]` or `https://HOST[:PORT]`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SourceUrl {
    is_tls: bool,
    /// An IPv6 address keeps its brackets.
    host: String,
    port: u16,
}

impl SourceUrl {
    /// Whether no other machine can read or change what is sent.
    pub fn is_private(&self) -> bool {
        let is_loopback = self.bare_host().parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_loopback());
        self.is_tls || is_loopback || self.host == "localhost"
    }

    /// Whether the scheme is `https`.
    pub const fn is_tls(&self) -> bool {
        self.is_tls
    }

    fn bare_host(&self) -> &str {
        self.host.trim_matches(['[', ']'])
    }
}

impl FromStr for SourceUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.contains('@') {
            return Err("an address must not contain a user or a password; put secrets into files".to_owned());
        }
        let wrong = || format!("{text:?} is not https://HOST:PORT or http://HOST:PORT");
        let uri: Uri = text.trim().to_ascii_lowercase().parse().map_err(|_| wrong())?;
        let (is_tls, default_port) = match uri.scheme_str() {
            Some("https") => (true, 443),
            Some("http") => (false, 80),
            _ => return Err(wrong()),
        };
        let (Some(authority), "/", None, false) = (uri.authority(), uri.path(), uri.query(), text.contains('#')) else {
            return Err(wrong());
        };
        let host = authority.host();
        let port = if authority.as_str() == host { Some(default_port) } else { authority.port_u16() };
        let port = port.filter(|port| *port != 0 && !host.is_empty()).ok_or_else(wrong)?;
        Ok(Self { is_tls, host: host.to_owned(), port })
    }
}

impl Display for SourceUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "http{}://{}:{}", if self.is_tls { "s" } else { "" }, self.host, self.port)
    }
}

/// How the servers of a source are reached. The files are read anew while the agent runs, so they can be replaced.
#[derive(Clone, Default, Debug)]
pub struct SourceAccess {
    /// The servers, which are tried in turn.
    pub addresses: Vec<SourceUrl>,
    /// A file with a bearer token.
    pub token_file: Option<PathBuf>,
    /// A PEM file with the authorities to trust; `None` for those of the system.
    pub authority: Option<PathBuf>,
    /// The PEM files of a client certificate and its key.
    pub identity: Option<(PathBuf, PathBuf)>,
}

impl SourceAccess {
    /// Checks the number of addresses, and reads the files once.
    ///
    /// # Errors
    /// The first problem.
    pub fn check(&self) -> Result<(), SourceError> {
        if !(1..=ADDRESSES_MAX).contains(&self.addresses.len()) {
            return Err(SourceError::new(format!("give 1 to {ADDRESSES_MAX} addresses, not {}", self.addresses.len())));
        }
        self.token().header()?;
        if self.authority.is_some() || self.identity.is_some() {
            self.tls()?;
        }
        Ok(())
    }

    /// A client for the address with this index, counted round.
    pub(crate) fn client(&self, index: usize) -> SourceClient {
        let url = self.addresses[index % self.addresses.len()].clone();
        SourceClient { tls: url.is_tls.then(|| self.tls()), url, server_name: None, token: self.token() }
    }

    fn token(&self) -> BearerToken {
        self.token_file.clone().map_or(BearerToken::None, BearerToken::InFile)
    }

    fn tls(&self) -> Result<Arc<ClientConfig>, SourceError> {
        let config = connector::verifying_config(self.authority.as_deref(), self.identity.as_ref());
        config.map(Arc::new).map_err(SourceError::new)
    }
}

/// The token that a client sends.
#[derive(Clone, Debug)]
pub(super) enum BearerToken {
    None,
    /// The file is read for each request.
    InFile(PathBuf),
    Given(HeaderValue),
}

impl BearerToken {
    /// `None` if the text is not one token.
    pub(super) fn given(text: &str) -> Option<Self> {
        bearer_header(text).map(Self::Given)
    }

    pub(super) fn header(&self) -> Result<Option<HeaderValue>, SourceError> {
        let path = match self {
            Self::None => return Ok(None),
            Self::Given(value) => return Ok(Some(value.clone())),
            Self::InFile(path) => path,
        };
        let failed = |why: &dyn Display| SourceError::new(format!("token file {path:?}: {why}"));
        let text = read_text_file(path, TOKEN_FILE_BYTES_MAX).map_err(|error| failed(&error))?;
        bearer_header(&text).map(Some).ok_or_else(|| failed(&"it must hold one token and nothing else"))
    }
}

fn bearer_header(text: &str) -> Option<HeaderValue> {
    let token =
        Some(text.trim()).filter(|token| !token.is_empty() && token.bytes().all(|one| one.is_ascii_graphic()))?;
    let mut value = HeaderValue::from_str(&format!("Bearer {token}")).ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// A client for one server.
#[derive(Clone, Debug)]
pub(crate) struct SourceClient {
    url: SourceUrl,
    token: BearerToken,
    /// `None` for plain HTTP.
    tls: Option<Result<Arc<ClientConfig>, SourceError>>,
    /// The name that the server's certificate must have; `None` for the host.
    server_name: Option<String>,
}

impl SourceClient {
    pub(super) fn new(url: SourceUrl, token: BearerToken, tls: ClientConfig, server_name: Option<String>) -> Self {
        Self { tls: url.is_tls.then(|| Ok(Arc::new(tls))), url, token, server_name }
    }

    pub(crate) const fn url(&self) -> &SourceUrl {
        &self.url
    }

    /// Sends a request whose URI is a path, and waits for the head of the response. Any status but 2xx is an error.
    pub(crate) async fn send(
        &self,
        mut request: Request<Bytes>,
        within: Duration,
    ) -> Result<SourceResponse, SourceError> {
        let host = HeaderValue::from_str(&format!("{}:{}", self.url.host, self.url.port)).map_err(SourceError::new)?;
        request.headers_mut().insert(HOST, host);
        request.headers_mut().extend(self.token.header()?.map(|token| (AUTHORIZATION, token)));
        let response = timeout(within, self.exchange(request)).await;
        let (head, mut body) = response.map_err(|_| SourceError::silence(within))??.into_parts();
        if head.status.is_success() {
            return Ok(SourceResponse { headers: head.headers, body });
        }
        // The status says enough if there is no text.
        let text = timeout(within.min(BODY_SILENCE_MAX), body.piece()).await.ok().and_then(Result::ok).flatten();
        Err(SourceError::refusal(head.status, &head.headers, &text.unwrap_or_default()))
    }

    async fn exchange(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, SourceError> {
        let tls = self.tls.clone().transpose()?;
        let server_name = self.server_name.as_deref();
        let tls = tls.as_deref().map(|config| ClientTls { server_name, ..ClientTls::http1(config) });
        let stream = connector::connect(&self.url.host, self.url.port, tls).await;
        let stream = stream.map_err(|error| match error {
            ConnectError::Tls(error) => no_tls(error),
            error => SourceError::new(error),
        })?;
        connector::exchange(stream, request).await.map_err(broken)
    }
}

fn no_tls(error: std::io::Error) -> SourceError {
    let advice = match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(rustls::CertificateError::UnknownIssuer)) => {
            "; give its authority with the source's flag that ends in -ca, or in the kubeconfig"
        }
        Some(rustls::Error::InvalidMessage(_)) => "; does it serve plain HTTP?",
        _ => "",
    };
    SourceError::new(format!("no TLS: {error}{advice}{}", connector::handshake_advice(&error)))
}

fn broken(error: hyper::Error) -> SourceError {
    if error.is_parse() {
        return SourceError::new("the answer is not HTTP; does it need https://?");
    }
    let cause = std::error::Error::source(&error).map_or_else(|| error.to_string(), ToString::to_string);
    SourceError::new(format!("the connection broke: {cause}"))
}

/// A response whose body is yet to be read.
#[derive(Debug)]
pub(crate) struct SourceResponse {
    headers: HeaderMap,
    body: ResponseBody,
}

impl SourceResponse {
    pub(crate) const fn headers(&self) -> &HeaderMap {
        &self.headers
    }

    pub(crate) const fn bytes_read(&self) -> usize {
        self.body.bytes_read()
    }

    /// The whole body.
    pub(crate) async fn json<T: DeserializeOwned>(mut self) -> Result<T, SourceError> {
        parse(&self.body.rest(JSON_BYTES_MAX, BODY_SILENCE_MAX).await.map_err(unreadable)?)
    }

    /// The hash of the whole body, and the body unless its hash is `known`.
    pub(crate) async fn json_unless<T: DeserializeOwned>(
        mut self,
        known: Option<u64>,
    ) -> Result<(u64, Option<T>), SourceError> {
        let body = self.body.rest(JSON_BYTES_MAX, BODY_SILENCE_MAX).await.map_err(unreadable)?;
        let hash = xxhash_rust::xxh3::xxh3_64(&body);
        Ok((hash, (known != Some(hash)).then(|| parse(&body)).transpose()?))
    }

    /// The next line of a stream of JSON values; `None` at its end. Fails if no byte arrives for `silence_max`. The
    /// future can be dropped without losing a line.
    pub(crate) async fn line<T: DeserializeOwned>(&mut self, silence_max: Duration) -> Result<Option<T>, SourceError> {
        while let Some(line) = self.body.line(JSON_BYTES_MAX, silence_max).await.map_err(unreadable)? {
            if !line.trim_ascii().is_empty() {
                return parse(line).map(Some);
            }
        }
        let last = self.body.rest(JSON_BYTES_MAX, silence_max).await.map_err(unreadable)?;
        if last.trim_ascii().is_empty() { Ok(None) } else { parse(&last).map(Some) }
    }
}

fn unreadable(error: ResponseBodyError) -> SourceError {
    match error {
        ResponseBodyError::Silence(within) => SourceError::silence(within),
        ResponseBodyError::Broken(error) => broken(error),
        ResponseBodyError::TooLong(limit) => SourceError::new(format!("the answer has over {} MiB", limit >> 20)),
    }
}

fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, SourceError> {
    serde_json::from_slice(bytes).map_err(|error| SourceError::new(format!("the answer is not as expected: {error}")))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn only_tls_and_loopback_are_private() {
        let read = |text: &str| text.parse::<SourceUrl>().map(|url| (url.to_string(), url.is_private()));
        assert_eq!(read(" HTTPS://Gate.example/"), Ok(("https://gate.example:443".to_owned(), true)));
        assert_eq!(read("http://[::1]:8500"), Ok(("http://[::1]:8500".to_owned(), true)));
        assert_eq!(read("http://localhost.example:1"), Ok(("http://localhost.example:1".to_owned(), false)));
        for wrong in
            ["", "host:1", "ftp://a", "http://a:0", "http://a:99999", "http://a/v1", "http://u:p@a", "http://:1"]
        {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_server_can_ask_for_a_wait_up_to_the_limit() {
        let waits =
            ["8", "99999999999", "Sun, 06 Nov 1994 08:49:37 GMT", "Fri, 01 Jan 9999 00:00:00 GMT", "-1", "soon"];
        let seconds = waits.map(|text| parse_retry_after(text).map(|wait| wait.as_secs()));
        assert_eq!(seconds, [Some(8), Some(300), Some(0), Some(300), None, None]);
    }

    proptest! {
        #[test]
        fn an_address_is_refused_or_reads_back(text in "(https?://)?[a1:./\\[\\]?#]{0,10}") {
            if let Ok(url) = text.parse::<SourceUrl>() {
                prop_assert_eq!(url.to_string().parse(), Ok(url));
            }
        }
    }
}
