//! Asks the agent of this machine which address it advertises, so that a starting member can take the same.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use super::hello_probe::{HelloProbe, HelloSize};
use super::own_address::OwnAddress;
use crate::host::clock::MemberClock;
use crate::trust::rotate::Trust;

/// How long to wait for each answer of the machine's agent, and between two attempts to reach it.
const AGENT_ANSWERS_WITHIN: Duration = Duration::from_millis(100);

/// Limit on the members of this machine that are asked for their address.
const ASKED_MAX: usize = 4;

/// What a starting member needs to ask its agent.
pub(crate) struct AgentSearch<'a> {
    pub(crate) seeds: &'a [SocketAddr],
    /// How long it waits if all its seeds are on this machine, and none of them runs.
    pub(crate) patience: Duration,
    pub(crate) cluster: &'a str,
    pub(crate) trust: &'a Trust,
    pub(crate) clock: MemberClock,
}

impl AgentSearch<'_> {
    /// Gives `own` the address of the agent, if that can decide anything.
    pub(crate) async fn inform(&self, own: &mut OwnAddress) {
        let gives_up_at = self.clock.now() + self.patience;
        while own.is_in_doubt() {
            let mut stopped_seeds = 0;
            for member in own.possible_agents().into_iter().take(ASKED_MAX) {
                match self.address_of(member).await {
                    Ok(ip) if own.take_address_of_agent(ip) => return,
                    Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                        stopped_seeds += usize::from(self.seeds.contains(&member));
                    }
                    _ => {}
                }
            }
            let are_on_loopback = self.seeds.iter().all(|seed| seed.ip().is_loopback());
            let must_wait = !self.seeds.is_empty() && are_on_loopback && stopped_seeds == self.seeds.len();
            if !must_wait || self.clock.now() >= gives_up_at {
                return;
            }
            tokio::time::sleep(AGENT_ANSWERS_WITHIN).await;
        }
    }

    async fn address_of(&self, member: SocketAddr) -> io::Result<IpAddr> {
        let mut probe =
            HelloProbe::new(self.cluster, self.trust, self.clock.now(), member).map_err(io::Error::other)?;
        Ok(probe.ask(HelloSize::Smallest, AGENT_ANSWERS_WITHIN).await?.addr.ip())
    }
}
