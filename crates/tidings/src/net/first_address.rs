//! Chooses the address that a starting member advertises, if its machine has several. A new interface, such as the
//! bridge of a container engine, must neither stop the member nor move it.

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
    /// How long it waits for a seed on this machine, if nothing else decides.
    pub(crate) patience: Duration,
    pub(crate) cluster: &'a str,
    pub(crate) trust: &'a Trust,
    pub(crate) clock: MemberClock,
}

impl FirstAddress<'_> {
    /// # Errors
    /// No address fits, or nothing decides between several.
    pub(crate) async fn choose(&self) -> Result<SocketAddr, AdvertiseError> {
        let gives_up_at = self.clock.now() + self.patience;
        let has_local_seed = self.seeds.iter().any(|seed| seed.ip().is_loopback() && self.is_another_member(seed));
        loop {
            match self.how.resolve(self.bound, self.preferred().await?) {
                Err(AdvertiseError::Ambiguous { .. }) if has_local_seed && self.clock.now() < gives_up_at => {
                    tokio::time::sleep(AGENT_ANSWERS_WITHIN).await;
                }
                chosen => return chosen,
            }
        }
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
        for member in self.local_members(&listed) {
            if let Some(ip) = self.address_of(member).await.filter(|ip| choices.contains(ip)) {
                return Ok(Some(ip));
            }
        }
        let mut routed = self.seeds.iter().filter_map(|seed| source_towards(*seed)).filter(|ip| choices.contains(ip));
        Ok(routed.next().filter(|first| routed.all(|other| other == *first)))
    }

    /// Where the machine's agent may listen: at a seed on this machine, or at the default port.
    fn local_members(&self, listed: &[LocalAddress]) -> Vec<SocketAddr> {
        let is_local = |seed: &SocketAddr| seed.ip().is_loopback() || listed.iter().any(|one| one.ip == seed.ip());
        let all = self.seeds.iter().copied().filter(is_local).chain([DEFAULT_GOSSIP]);
        all.filter(|member| self.is_another_member(member)).take(ASKED_MAX).collect()
    }

    fn is_another_member(&self, local: &SocketAddr) -> bool {
        local.port() != self.bound.port()
    }

    async fn address_of(&self, member: SocketAddr) -> Option<IpAddr> {
        let mut probe = HelloProbe::new(self.cluster, self.trust, self.clock.now(), member).ok()?;
        Some(probe.ask(HelloSize::Smallest, AGENT_ANSWERS_WITHIN).await.ok()?.addr.ip())
    }
}

/// The address from which the routing table would send to a seed. Connecting a UDP socket sends nothing.
fn source_towards(seed: SocketAddr) -> Option<IpAddr> {
    let any: IpAddr = if seed.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(seed).ok()?;
    Some(socket.local_addr().ok()?.ip())
}
