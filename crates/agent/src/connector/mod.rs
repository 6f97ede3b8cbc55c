//! The connections that the agent and the command line open as clients: of health checks, of sources, and to an agent.
//!
//! Each request gets a connection of its own. Callers set the time limits, and word the errors for their users.

mod any_certificate;
mod response_body;
mod server_trust;
pub(crate) mod tcp;
mod tls;

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::Full;
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::{InvalidDnsNameError, ServerName};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;

pub use self::response_body::{ResponseBody, ResponseBodyError};
pub use self::tls::{TlsSetupError, verifying_config};
pub use self::tls::{handshake_advice, unverified_config, verifying_config_of};

/// The name of HTTP/1.1 in a handshake of TLS (ALPN).
pub const HTTP1: &[u8] = b"http/1.1";

/// A byte stream to a server, with or without TLS.
pub trait ClientStream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> ClientStream for T {}

/// How a connection is encrypted.
#[derive(Clone, Copy, Debug)]
pub struct ClientTls<'a> {
    /// The authorities to trust, and the client's certificate.
    pub config: &'a ClientConfig,
    /// The name that the server's certificate must have; `None` for the host.
    pub server_name: Option<&'a str>,
    /// The protocol inside, such as [`HTTP1`].
    pub protocol: &'a [u8],
}

impl<'a> ClientTls<'a> {
    /// For HTTP/1.1 with a server whose certificate names its host.
    pub const fn http1(config: &'a ClientConfig) -> Self {
        Self { config, server_name: None, protocol: HTTP1 }
    }
}

/// Why there is no connection.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The name was not resolved, or no address accepted the connection.
    #[error(transparent)]
    Tcp(io::Error),
    /// No certificate can have this name.
    #[error("{0:?}: {1}")]
    ServerName(String, InvalidDnsNameError),
    /// The handshake failed.
    #[error("TLS: {}{}", .0, handshake_advice(.0))]
    Tls(io::Error),
}

/// Opens a connection. An IPv6 address may have brackets.
///
/// # Errors
/// The step that failed.
pub async fn connect(host: &str, port: u16, tls: Option<ClientTls<'_>>) -> Result<Box<dyn ClientStream>, ConnectError> {
    let host = host.trim_matches(['[', ']']);
    let stream = tcp::connect((host, port)).await.map_err(ConnectError::Tcp)?;
    stream.set_nodelay(true).map_err(ConnectError::Tcp)?;
    let Some(tls) = tls else { return Ok(Box::new(stream)) };
    let name = tls.server_name.unwrap_or(host);
    let name = ServerName::try_from(name.to_owned()).map_err(|error| ConnectError::ServerName(name.into(), error))?;
    let mut config = tls.config.clone();
    config.alpn_protocols = vec![tls.protocol.to_vec()];
    let stream = tokio_rustls::TlsConnector::from(Arc::new(config)).connect(name, stream).await;
    Ok(Box::new(stream.map_err(ConnectError::Tls)?))
}

/// Sends a request over HTTP/1.1, and waits for the head of the response. The connection is closed when this future or
/// the body is dropped.
///
/// # Errors
/// The connection broke, or the answer is not HTTP.
pub async fn exchange(stream: Box<dyn ClientStream>, request: Request<Bytes>) -> hyper::Result<Response<ResponseBody>> {
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    // A `JoinSet` aborts its task when it is dropped.
    let mut task = JoinSet::new();
    task.spawn(connection);
    let response = sender.send_request(request.map(Full::new)).await?;
    Ok(response.map(|body| ResponseBody::new(body, task)))
}

/// Whether the error means that this machine or process has run out of a resource.
pub fn is_resource_shortage(error: &io::Error) -> bool {
    #[cfg(unix)]
    {
        use rustix::io::Errno;
        let ours = [Errno::MFILE, Errno::NFILE, Errno::NOMEM, Errno::NOBUFS, Errno::AGAIN, Errno::ADDRNOTAVAIL];
        error.raw_os_error().is_some_and(|code| ours.iter().any(|errno| errno.raw_os_error() == code))
    }
    #[cfg(not(unix))]
    {
        error.kind() == io::ErrorKind::OutOfMemory
    }
}
