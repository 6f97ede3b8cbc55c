//! The address that a member chooses for itself: the source address of its route to a member on another machine that
//! has answered. It is settled once gossip of such a member arrives there, and then stays while the machine has it.

#[cfg(test)]
mod tests;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use super::advertise::{Advertise, AdvertiseError, rank_as_guess};
use crate::NODE_LOG;
use crate::host::interfaces::{self, InterfaceReach, LocalAddress};
use crate::host::machine::DEFAULT_GOSSIP;
use crate::store::data_dir::SavedAddress;
use tidings_core::membership::MemberState;
use tidings_core::time::Time;
use tidings_core::view::Members;

/// How often the machine's addresses are listed.
pub(crate) const ADDRESS_CHANGED_CHECK_EVERY: Duration = Duration::from_secs(3);

/// How often it is checked that the advertised address still exists on this machine. The check is cheap, and the other
/// members should learn a new address before they find the old one unreachable.
pub(crate) const ADDRESS_GONE_CHECK_EVERY: Duration = Duration::from_millis(300);

/// The advertised address, and what decides the next one.
#[derive(Debug)]
pub(crate) struct OwnAddress {
    how: Advertise,
    bound: SocketAddr,
    current: IpAddr,
    /// The settled address, or else the first guess that leads to other machines.
    kept: Option<IpAddr>,
    is_settled: bool,
    /// The interface on which this start has last seen `kept`.
    kept_interface: Option<u32>,
    /// The last members on other machines that have answered over IPv4, and over IPv6.
    answered: [Option<IpAddr>; 2],
    /// What the agent of this machine advertises. Members know their machine by that.
    agent: Option<IpAddr>,
    seeds: Vec<SocketAddr>,
    listed: Vec<LocalAddress>,
    listed_at: Time,
    is_lost: bool,
}

impl OwnAddress {
    /// Chooses the first address. Without any network, that is loopback.
    ///
    /// # Errors
    /// The machine's addresses cannot be listed, or none is on the stated interface or in the stated network.
    pub(crate) fn start(
        how: Advertise,
        bound: SocketAddr,
        saved: SavedAddress,
        seeds: &[SocketAddr],
    ) -> Result<Self, AdvertiseError> {
        let mut own = Self { seeds: seeds.to_vec(), ..Self::new(how, bound, saved) };
        own.list(Time::ZERO)?;
        own.choose();
        if own.find(own.current).is_none() && own.how != Advertise::Auto {
            return Err(AdvertiseError::none_of(&own.listed));
        }
        Ok(own)
    }

    fn new(how: Advertise, bound: SocketAddr, saved: SavedAddress) -> Self {
        Self {
            how,
            bound,
            current: Ipv4Addr::LOCALHOST.into(),
            kept: saved.preferred.or(saved.provisional).map(|addr| addr.ip()),
            is_settled: saved.is_proven,
            kept_interface: None,
            answered: [None; 2],
            agent: None,
            seeds: Vec::new(),
            listed: Vec::new(),
            listed_at: Time::ZERO,
            is_lost: false,
        }
    }

    pub(crate) const fn advertised(&self) -> SocketAddr {
        SocketAddr::new(self.current, self.bound.port())
    }

    pub(crate) fn is_provisional(&self) -> bool {
        !self.is_settled || self.kept != Some(self.current) || self.is_lost || self.is_only_local()
    }

    pub(crate) fn warn_if_only_local(&self) {
        if self.is_only_local() && self.how == Advertise::Auto && self.agent.is_none() {
            tracing::warn!(target: NODE_LOG, "this member advertises {}, which other machines may not reach; it takes \
                a better address as soon as the machine has one", self.advertised());
        }
    }

    /// Whether the address of the machine's agent could make a difference.
    pub(super) fn is_in_doubt(&self) -> bool {
        self.is_provisional() && self.how.choices(&self.listed, self.bound.ip()).len() > 1
    }

    /// What the next start needs.
    pub(crate) fn to_save(&self) -> SavedAddress {
        let preferred = self.kept.filter(|_| self.is_settled).map(|ip| SocketAddr::new(ip, self.bound.port()));
        let provisional = Some(self.advertised()).filter(|addr| Some(*addr) != preferred);
        SavedAddress { preferred, is_proven: self.is_settled, provisional }
    }

    /// Where the machine's agent may listen: at a seed on this machine, or at the default port.
    pub(super) fn possible_agents(&self) -> Vec<SocketAddr> {
        let default = (!self.seeds.contains(&DEFAULT_GOSSIP)).then_some(DEFAULT_GOSSIP);
        let all = self.seeds.iter().copied().filter(|seed| self.is_local(seed.ip())).chain(default);
        all.filter(|member| member.port() != self.bound.port()).collect()
    }

    /// Returns whether this member may advertise that address too.
    pub(super) fn take_address_of_agent(&mut self, ip: IpAddr) -> bool {
        self.agent = Some(ip);
        self.choose();
        self.current == ip
    }

    pub(crate) fn set_seeds(&mut self, seeds: &[SocketAddr]) {
        self.seeds = seeds.to_vec();
    }

    /// Follows the machine's addresses and its agent. Call it every [`ADDRESS_GONE_CHECK_EVERY`].
    pub(crate) fn follow(&mut self, now: Time, members: &Members) {
        let is_due = now.since(self.listed_at) + ADDRESS_GONE_CHECK_EVERY > ADDRESS_CHANGED_CHECK_EVERY;
        if is_due || (!self.is_lost && interfaces::is_foreign(self.current)) {
            self.refresh(now);
        }
        if self.is_in_doubt() {
            self.agent = self.address_of_agent(members);
            self.choose();
        }
    }

    /// Notes a datagram of this cluster, before the node answers it with a provisional address.
    pub(crate) fn note_sender(&mut self, now: Time, from: IpAddr) {
        // A guest may be a machine on the network of a bridge whose uplink looks like a container's.
        if self.is_local(from) || (self.is_guest(from) && !self.is_only_local()) {
            return;
        }
        let last = &mut self.answered[usize::from(from.is_ipv6())];
        // The list may lack an address that this machine has just got.
        let is_new = *last != Some(from) && interfaces::is_foreign(from);
        if is_new {
            *last = Some(from);
        }
        if is_new || now.since(self.listed_at) >= ADDRESS_GONE_CHECK_EVERY {
            self.refresh(now);
        }
    }

    /// Notes gossip that the node has accepted. Only gossip is sent to the advertised address.
    pub(crate) fn note_gossip(&mut self, from: IpAddr, at: IpAddr) {
        if at == self.current && !self.is_local(from) && !self.is_guest(from) {
            (self.kept, self.is_settled) = (Some(at), true);
            (self.answered, self.agent) = Default::default();
            self.choose();
        }
    }

    /// Of two members with a network, only one follows the other. The address of a bridge may be another machine's.
    fn address_of_agent(&self, members: &Members) -> Option<IpAddr> {
        let order = |port: u16| (port != DEFAULT_GOSSIP.port(), port);
        let mut ports: Vec<_> = self.possible_agents().iter().map(SocketAddr::port).collect();
        ports.retain(|port| order(*port) < order(self.bound.port()) || self.is_only_local());
        let is_here = |ip| self.find(ip).is_some_and(LocalAddress::may_lead_outside);
        let reachable = members.iter().filter(|member| member.state == MemberState::Reachable);
        let agents =
            reachable.map(|member| member.peer.addr).filter(|at| ports.contains(&at.port()) && is_here(at.ip()));
        agents.min_by_key(|at| order(at.port())).map(|at| at.ip())
    }

    fn refresh(&mut self, now: Time) {
        let listed = self.list(now);
        self.choose();
        let was_lost = self.is_lost;
        self.is_lost = listed.is_err() || !self.is_local(self.current);
        if self.is_lost && !was_lost {
            let why = listed.err().map_or("this machine has lost it".to_owned(), |error| error.to_string());
            tracing::warn!(target: NODE_LOG,
                "the advertised address {} stays until it is back or a member reaches another: {why}", self.current);
        }
    }

    fn list(&mut self, now: Time) -> Result<(), AdvertiseError> {
        self.listed_at = now;
        self.listed = interfaces::addresses()?;
        let answered: Vec<_> = self.answered.into_iter().flatten().collect();
        interfaces::add_facts(&mut self.listed, &self.seeds.iter().map(SocketAddr::ip).collect::<Vec<_>>(), &answered);
        Ok(())
    }

    fn choose(&mut self) {
        let mut choices = self.how.choices(&self.listed, self.bound.ip());
        // An operator who names an interface or a network allows each of its addresses.
        if self.how == Advertise::Auto && self.kept_interface.is_some() {
            choices
                .retain(|one| self.kept.is_some_and(|kept| self.find(kept).is_some() || self.may_replace(kept, one)));
        }
        let Some(best) = choices.into_iter().min_by_key(|one| (self.rank(one), rank_as_guess(one))) else { return };
        let is_first_guess = !self.is_settled && self.kept_interface.is_none();
        if self.kept == Some(best.ip) || (is_first_guess && best.reach == InterfaceReach::OtherMachines) {
            (self.kept, self.kept_interface) = (Some(best.ip), best.may_lead_outside().then_some(best.index));
        }
        self.current = best.ip;
    }

    /// A new address on the same interface needs no answer, or each new lease would get this member reported. The
    /// family stays, because members that have only the old one could not follow.
    fn may_replace(&self, lost: IpAddr, other: &LocalAddress) -> bool {
        let is_reached = other.leads_to_answer || Some(other.ip) == self.agent || other.ip == self.current;
        let is_successor = is_reached || Some(other.index) == self.kept_interface;
        other.may_lead_outside() && (!self.is_settled || (is_successor && other.ip.is_ipv4() == lost.is_ipv4()))
    }

    /// The lowest wins.
    fn rank(&self, one: &LocalAddress) -> [bool; 8] {
        let is_kept = Some(one.ip) == self.kept;
        [
            !(is_kept && self.is_settled && one.may_lead_outside() && !one.is_temporary),
            Some(one.ip) != self.agent,
            !one.may_lead_outside(),
            one.is_temporary,
            !one.leads_to_answer,
            one.leads_to_answer && one.ip.is_ipv6(),
            !is_kept,
            one.ip != self.current || one.reach != InterfaceReach::OtherMachines,
        ]
    }

    fn find(&self, ip: IpAddr) -> Option<&LocalAddress> {
        self.listed.iter().find(|one| one.ip == ip)
    }

    /// Whether the present address is loopback or that of a bridge.
    fn is_only_local(&self) -> bool {
        self.current.is_loopback() || self.find(self.current).is_some_and(|one| !one.may_lead_outside())
    }

    fn is_local(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || self.find(ip).is_some()
    }

    /// Whether the address is behind one of this machine's own bridges.
    fn is_guest(&self, ip: IpAddr) -> bool {
        self.listed.iter().any(|one| one.reach == InterfaceReach::OwnGuests && one.has_in_subnet(ip))
    }
}
