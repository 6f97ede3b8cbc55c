//! Chooses and binds the ports of a member.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use super::{DriverConfig, DriverStartError};
use crate::NODE_LOG;
use crate::host::interfaces::has_ipv6;
use crate::host::random::random;
use crate::host::tcp::TcpListener;
use crate::net::seeds::ResolvedSeeds;
use crate::net::socket::{BindError, Socket};

/// The ports of programs that state none, so that one rule of a firewall can open them.
const PROGRAM_PORTS: RangeInclusive<u16> = 7950..=7999;

/// How many times the driver tries to bind a port that is in use, before a last attempt. A member that was dropped just
/// now, perhaps by a cancelled start, frees its port some milliseconds later.
const BIND_TRIES: usize = 20;
/// Time between two attempts to bind a port that is in use.
const BIND_RETRY_AFTER: Duration = Duration::from_millis(5);

/// The UDP port, and the TCP port if it had to be bound with it.
type BoundPorts = (Arc<Socket>, Option<TcpListener>);

pub(super) async fn bind_ports(plan: &DriverConfig, seeds: &ResolvedSeeds) -> Result<BoundPorts, DriverStartError> {
    let has_secret = plan.trust.has_secret();
    let mut addr = plan.bind;
    if has_secret && addr.ip() == Ipv4Addr::UNSPECIFIED && may_have_only_ipv6(seeds) && has_ipv6() {
        addr.set_ip(Ipv6Addr::UNSPECIFIED.into());
    }
    if plan.takes_program_port && has_secret && addr.port() == 0 {
        if let Some(bound) = bind_program_port(addr, random()?, plan.neighbour_connections).await? {
            return Ok(bound);
        }
        let (first, last) = PROGRAM_PORTS.into_inner();
        tracing::warn!(target: NODE_LOG, "the ports {first} to {last} are all in use, so this member takes any free \
            one; behind a firewall, give it an open port with --bind (TIDINGS_BIND)");
    }
    Ok(match plan.neighbour_connections && addr.port() == 0 {
        true => bind_any_port_with_tcp(addr).await?,
        false => (bind(addr).await?, None),
    })
}

/// Whether the seeds on other machines have only IPv6, or none of them is known yet.
fn may_have_only_ipv6(seeds: &ResolvedSeeds) -> bool {
    let remote = || seeds.addrs.iter().map(|seed| seed.ip().to_canonical()).filter(|ip| !ip.is_loopback());
    remote().all(|ip| ip.is_ipv6()) && (remote().next().is_some() || !seeds.are_all)
}

/// Tries the ports from a random one on, so that a program seldom takes the address of one that has just ended.
async fn bind_program_port(mut addr: SocketAddr, salt: u64, with_tcp: bool) -> Result<Option<BoundPorts>, BindError> {
    let count = PROGRAM_PORTS.len();
    for port in PROGRAM_PORTS.cycle().skip((salt % count as u64) as usize).take(count) {
        addr.set_port(port);
        let socket = match Socket::bind(addr) {
            Err(BindError::InUse { .. }) => continue,
            bound => bound?,
        };
        if !with_tcp {
            return Ok(Some((socket, None)));
        }
        match TcpListener::bind(addr).await {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            listener => return Ok(Some((socket, listener.ok()))),
        }
    }
    Ok(None)
}

async fn bind(addr: SocketAddr) -> Result<Arc<Socket>, BindError> {
    for _ in 0..BIND_TRIES {
        match Socket::bind(addr) {
            Err(BindError::InUse { .. }) => tokio::time::sleep(BIND_RETRY_AFTER).await,
            bound => return bound,
        }
    }
    Socket::bind(addr)
}

/// Binds a port that is free for TCP too. The kernel chooses it for UDP alone, and a member that does not listen on TCP
/// seems to be a silent host when it is paused.
async fn bind_any_port_with_tcp(addr: SocketAddr) -> Result<BoundPorts, BindError> {
    for _ in 0..BIND_TRIES {
        let socket = bind(addr).await?;
        match TcpListener::bind(socket.local_addr()).await {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            listener => return Ok((socket, listener.ok())),
        }
    }
    Ok((bind(addr).await?, None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_port_that_is_freed_just_now_can_be_bound() {
        let before = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
        let addr = before.local_addr().expect("it is bound");
        let mut bound = std::pin::pin!(bind(addr));
        tokio::select! {
            biased;
            bound = &mut bound => panic!("it is in use: {bound:?}"),
            () = async {} => drop(before),
        }
        assert_eq!(bound.await.expect("it is free").local_addr(), addr);
    }

    #[tokio::test]
    async fn programs_take_each_of_their_ports_once() {
        // No other test binds this address, which Linux has on loopback.
        let any = SocketAddr::from(([127, 0, 0, if cfg!(target_os = "linux") { 79 } else { 1 }], 0));
        let mut taken = Vec::new();
        while let Some((socket, listener)) = bind_program_port(any, 17, true).await.expect("it can be bound") {
            assert!(PROGRAM_PORTS.contains(&socket.local_addr().port()) && listener.is_some());
            taken.push((socket, listener));
        }
        // Members of other tests may hold a few at all addresses.
        assert!((30..=50).contains(&taken.len()), "{}", taken.len());
    }

    #[tokio::test]
    async fn a_port_that_the_kernel_chooses_is_free_for_tcp_too() {
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        // About seven of the ports below would be among these.
        let _taken: Vec<_> = (0..100).map(|_| std::net::TcpListener::bind(any).expect("a free port")).collect();
        for _ in 0..2_000 {
            let (socket, listener) = bind_any_port_with_tcp(any).await.expect("a free port");
            assert_eq!(listener.and_then(|listener| listener.local_addr().ok()), Some(socket.local_addr()));
        }
    }
}
