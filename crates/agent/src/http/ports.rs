//! Binds the ports of the APIs that have addresses of their own.

use std::io;
use std::net::SocketAddr;

use tokio::net::TcpListener;

use super::config::HttpError;
use super::listener::listen;

/// Clients of Nacos add this to the configured port to find that of gRPC.
const NACOS_GRPC_OFFSET: u16 = 1_000;

/// How many free ports are tried for port 0, until one has a free port for gRPC too.
const FREE_PORT_ATTEMPTS: usize = 16;

/// The listeners of one API.
pub struct ApiPorts {
    /// The address that clients are given.
    pub addr: SocketAddr,
    pub listeners: Vec<TcpListener>,
}

pub fn listen_for_zookeeper(addr: SocketAddr) -> Result<ApiPorts, HttpError> {
    bind("ZooKeeper", addr)
}

pub fn listen_for_nacos(addr: SocketAddr) -> Result<ApiPorts, HttpError> {
    let bind_both = || {
        let mut ports = bind("Nacos", addr)?;
        ports
            .listeners
            .extend(bind("the gRPC of Nacos, at its port plus 1000,", nacos_grpc_addr(ports.addr)?)?.listeners);
        Ok(ports)
    };
    let attempts = if addr.port() == 0 { FREE_PORT_ATTEMPTS } else { 1 };
    (1..attempts).find_map(|_| bind_both().ok()).map_or_else(bind_both, Ok)
}

pub(crate) fn nacos_grpc_addr(mut addr: SocketAddr) -> Result<SocketAddr, HttpError> {
    let Some(port) = addr.port().checked_add(NACOS_GRPC_OFFSET) else {
        let highest = u16::MAX - NACOS_GRPC_OFFSET;
        let text = format!("its gRPC needs the port plus {NACOS_GRPC_OFFSET}, so the highest is {highest}");
        return Err(HttpError::Bind { api: "Nacos", addr, error: io::Error::other(text) });
    };
    addr.set_port(port);
    Ok(addr)
}

fn bind(api: &'static str, addr: SocketAddr) -> Result<ApiPorts, HttpError> {
    let failed = |error| HttpError::Bind { api, addr, error };
    let listener = listen(addr).map_err(failed)?;
    Ok(ApiPorts { addr: listener.local_addr().map_err(failed)?, listeners: vec![listener] })
}
