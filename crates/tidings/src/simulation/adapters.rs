//! Lets axum, tonic and hyper's client use the sockets of a simulation.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use super::{TcpListener, TcpStream};

/// A real listener fails if the process has no descriptor left.
const ACCEPT_AGAIN_AFTER: Duration = Duration::from_secs(1);

impl axum::serve::Listener for TcpListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        loop {
            match Self::accept(self).await {
                Ok(accepted) => return accepted,
                Err(_) => tokio::time::sleep(ACCEPT_AGAIN_AFTER).await,
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Self::local_addr(self)
    }
}

impl futures_core::Stream for TcpListener {
    type Item = io::Result<TcpStream>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.poll_accept(context).map_ok(|(stream, _)| stream).map(Some)
    }
}

#[cfg(feature = "tonic")]
impl tonic::transport::server::Connected for TcpStream {
    type ConnectInfo = tonic::transport::server::TcpConnectInfo;

    fn connect_info(&self) -> Self::ConnectInfo {
        Self::ConnectInfo { local_addr: self.local_addr().ok(), remote_addr: self.peer_addr().ok() }
    }
}

#[cfg(feature = "http")]
pub(crate) use self::client::connector;

#[cfg(feature = "http")]
mod client {
    use std::error::Error;
    use std::time::Duration;

    use http::Uri;
    use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
    use hyper_util::rt::TokioIo;
    use tower::util::BoxCloneSyncService;
    use tower::{Service as _, service_fn};

    use super::TcpStream;
    use crate::simulation::current::{is_simulated, look_up};
    use crate::simulation::sockets::Socket;
    use crate::simulation::tcp::SimulatedStream;

    type BoxError = Box<dyn Error + Send + Sync>;

    impl Connection for TcpStream {
        fn connected(&self) -> Connected {
            self.real().map_or_else(Connected::new, Connection::connected)
        }
    }

    /// Connects as `real` does, unless it is called on a simulated host. `silent_within` is its limit for keepalive.
    pub(crate) fn connector(
        real: HttpConnector,
        silent_within: Duration,
    ) -> BoxCloneSyncService<Uri, TokioIo<TcpStream>, BoxError> {
        BoxCloneSyncService::new(service_fn(move |uri: Uri| {
            let mut real = real.clone();
            async move {
                let socket = if is_simulated() {
                    let to = look_up(uri.authority().map_or("", |authority| authority.as_str()))?;
                    let stream = SimulatedStream::connect(to).await?;
                    stream.limit_silence(silent_within);
                    Socket::Simulated(stream)
                } else {
                    Socket::Real(real.call(uri).await?.into_inner())
                };
                Ok(TokioIo::new(TcpStream(socket)))
            }
        }))
    }
}
