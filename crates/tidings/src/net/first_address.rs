//! Chooses the address that a starting member advertises, if its machine has several. A new interface, such as the
//! bridge of a container engine, must neither stop the member nor move it.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use super::advertise::{Advertise, AdvertiseError, LocalAddress, candidates};
use super::hello_probe::{HelloProbe, HelloSize};
use crate::host::clock::MemberClock;
use crate::host::machine::DEFAULT_GOSSIP;
use crate::trust::rotate::Trust;

/// How long to wait for each answer of the machine's agent, and between two attempts to reach it.
const AGENT_ANSWERS_WITHIN: Duration = Duration::from_millis(100);

/// Limit on the members of this machine that are asked for their address.
const ASKED_MAX: usize = 4;

/// What a starting member knows of its address.
pub(crate) struct FirstAddress<'a> {
    pub(crate) how: &'a Advertise,
    pub(crate) bound: SocketAddr,
    /// What its last start has advertised.
    pub(crate) saved: Option<SocketAddr>,
    pub(crate) seeds: &'a [SocketAddr],
    /// How long it waits if all its seeds are on this machine, and none of them runs.
    pub(crate) patience: Duration,
    pub(crate) cluster: &'a str,
    pub(crate) trust: &'a Trust,
    pub(crate) clock: MemberClock,
}

impl FirstAddress<'_> {
    /// # Errors
    /// No address fits, or nothing decides between several.
    pub(crate) async fn choose(&self) -> Result<SocketAddr, AdvertiseError> {
        self.how.resolve(self.bound, self.preferred().await?)
    }

    /// The saved address, or else that of the machine's agent, or else the one that leads to the seeds.
    async fn preferred(&self) -> Result<Option<IpAddr>, AdvertiseError> {
        if !self.how.can_change(self.bound) {
            return Ok(None);
        }
        let listed = candidates()?;
        let choices = self.how.choices(&listed, self.bound.ip());
        if choices.len() < 2 {
            return Ok(None);
        }
        if let Some(saved) = self.saved.filter(|saved| choices.contains(&saved.ip())) {
            return Ok(Some(saved.ip()));
        }
        let mut routed = self.seeds.iter().filter_map(|seed| source_towards(*seed)).filter(|ip| choices.contains(ip));
        let routed = routed.next().filter(|first| routed.all(|other| other == *first));
        let gives_up_at = self.clock.now() + self.patience;
        loop {
            let mut stopped_seeds = 0;
            for member in self.local_members(&listed) {
                match self.address_of(member).await {
                    Ok(ip) if choices.contains(&ip) => return Ok(Some(ip)),
                    Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                        stopped_seeds += usize::from(self.seeds.contains(&member));
                    }
                    _ => {}
                }
            }
            if routed.is_some()
                || self.seeds.is_empty()
                || stopped_seeds < self.seeds.len()
                || self.clock.now() >= gives_up_at
            {
                return Ok(routed);
            }
            tokio::time::sleep(AGENT_ANSWERS_WITHIN).await;
        }
    }

    /// Where the machine's agent may listen: at a seed on this machine, or at the default port.
    fn local_members(&self, listed: &[LocalAddress]) -> Vec<SocketAddr> {
        let is_local = |seed: &SocketAddr| seed.ip().is_loopback() || listed.iter().any(|one| one.ip == seed.ip());
        let default = (!self.seeds.contains(&DEFAULT_GOSSIP)).then_some(DEFAULT_GOSSIP);
        let all = self.seeds.iter().copied().filter(is_local).chain(default);
        all.filter(|member| member.port() != self.bound.port()).take(ASKED_MAX).collect()
    }

    async fn address_of(&self, member: SocketAddr) -> io::Result<IpAddr> {
        let mut probe =
            HelloProbe::new(self.cluster, self.trust, self.clock.now(), member).map_err(io::Error::other)?;
        Ok(probe.ask(HelloSize::Smallest, AGENT_ANSWERS_WITHIN).await?.addr.ip())
    }
}

/// The address from which the routing table would send to a seed. Connecting a UDP socket sends nothing.
fn source_towards(seed: SocketAddr) -> Option<IpAddr> {
    let any: IpAddr = if seed.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(seed).ok()?;
    Some(socket.local_addr().ok()?.ip())
}
