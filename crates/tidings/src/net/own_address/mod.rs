//! The address that a member has chosen for itself. It is provisional, and is chosen again and again, until gossip from
//! another machine has arrived there. A proven one stays for as long as the machine has it.

#[cfg(test)]
mod tests;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use super::address_ranking::AddressHints;
use super::advertise::{Advertise, AdvertiseError};
use crate::NODE_LOG;
use crate::host::interfaces::{self, InterfaceReach, LocalAddress};
use crate::host::machine::DEFAULT_GOSSIP;
use crate::store::data_dir::SavedAddress;
use tidings_core::membership::MemberState;
use tidings_core::time::Time;
use tidings_core::view::Members;
use tidings_core::wire::DatagramKind;

/// How often the machine's addresses are listed.
const ADDRESS_CHANGED_CHECK_EVERY: Duration = Duration::from_secs(3);

/// How often it is checked that the advertised address still exists on this machine. The check is cheap, and the other
/// members should learn a new address before they find the old one unreachable.
pub(crate) const ADDRESS_GONE_CHECK_EVERY: Duration = Duration::from_millis(300);

/// After a join at another address, one that is more than a guess has this long to be proven.
const PROOF_WITHIN: Duration = Duration::from_secs(2);

/// Limit on the lost addresses to which a member would return. The oldest is dropped first.
const PROVEN_MAX: usize = 16;

/// A datagram of a member of this cluster, with its two ends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DatagramArrival {
    pub(crate) kind: DatagramKind,
    pub(crate) from: IpAddr,
    pub(crate) at: IpAddr,
}

/// The advertised address, and what decides the next one.
#[derive(Debug)]
pub(crate) struct OwnAddress {
    how: Advertise,
    bound: SocketAddr,
    current: IpAddr,
    /// Whether the present address led to other machines when it was last seen.
    led_outside: bool,
    /// The oldest first. All but the last were lost.
    proven: Vec<IpAddr>,
    /// The addresses that were there beside a proven one. They do not replace it while it is away.
    bystanders: Vec<IpAddr>,
    hints: AddressHints,
    /// A join at another address, which counts at this time.
    waiting_join: Option<(IpAddr, Time)>,
    seeds: Vec<SocketAddr>,
    /// The saved members, and the first container that has joined.
    other_members: Vec<IpAddr>,
    has_guest: bool,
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
        saved_members: &[SocketAddr],
    ) -> Result<Self, AdvertiseError> {
        let mut own = Self::new(how, bound, saved);
        own.seeds = seeds.to_vec();
        own.other_members = saved_members.iter().map(SocketAddr::ip).collect();
        own.list(Time::ZERO)?;
        own.choose();
        if own.present().is_none() && own.how != Advertise::Auto {
            return Err(AdvertiseError::none_of(&own.listed));
        }
        Ok(own)
    }

    fn new(how: Advertise, bound: SocketAddr, saved: SavedAddress) -> Self {
        let preferred = saved.preferred.map(|addr| addr.ip());
        Self {
            how,
            bound,
            current: Ipv4Addr::UNSPECIFIED.into(),
            led_outside: false,
            proven: preferred.filter(|_| saved.is_proven).into_iter().collect(),
            bystanders: Vec::new(),
            hints: AddressHints { inherited: preferred.filter(|_| !saved.is_proven), ..AddressHints::default() },
            waiting_join: None,
            seeds: Vec::new(),
            other_members: Vec::new(),
            has_guest: false,
            listed: Vec::new(),
            listed_at: Time::ZERO,
            is_lost: false,
        }
    }

    pub(crate) fn advertised(&self) -> SocketAddr {
        let ip = if self.current.is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { self.current };
        SocketAddr::new(ip, self.bound.port())
    }

    pub(crate) fn is_provisional(&self) -> bool {
        self.proven.last() != Some(&self.current)
    }

    pub(crate) fn warn_if_only_local(&self) {
        let is_only_local = self.present().is_none_or(|one| one.reach == InterfaceReach::OwnGuests);
        if is_only_local && self.how == Advertise::Auto && self.is_provisional() && self.hints.agent.is_none() {
            tracing::warn!(target: NODE_LOG, "this member advertises {}, which other machines may not reach; it takes \
                a better address as soon as the machine has one", self.advertised());
        }
    }

    /// Whether the address of the machine's agent could make a difference.
    pub(super) fn is_in_doubt(&self) -> bool {
        self.is_provisional() && self.how.choices(&self.listed, self.bound.ip()).len() > 1
    }

    /// What the next start needs. A provisional address replaces none that it would prefer.
    pub(crate) fn to_save(&self) -> SavedAddress {
        let with_port = |ip| SocketAddr::new(ip, self.bound.port());
        let preferred = self.proven.last().copied().or(self.hints.inherited).map(with_port);
        let provisional = Some(self.advertised()).filter(|addr| Some(*addr) != preferred);
        let is_proven = !self.proven.is_empty() && !matches!(self.how, Advertise::Interface(_));
        SavedAddress { preferred, is_proven, provisional }
    }

    /// Where the machine's agent may listen: at a seed on this machine, or at the default port.
    pub(super) fn possible_agents(&self) -> Vec<SocketAddr> {
        let default = (!self.seeds.contains(&DEFAULT_GOSSIP)).then_some(DEFAULT_GOSSIP);
        let all = self.seeds.iter().copied().filter(|seed| self.is_local(seed.ip())).chain(default);
        all.filter(|member| member.port() != self.bound.port()).collect()
    }

    /// Returns whether this member may advertise that address too.
    pub(super) fn take_address_of_agent(&mut self, ip: IpAddr) -> bool {
        let fits = self.how.choices(&self.listed, self.bound.ip()).iter().any(|one| one.ip == ip);
        if fits {
            self.hints.agent = Some(ip);
            self.choose();
        }
        fits
    }

    pub(crate) fn set_seeds(&mut self, now: Time, seeds: &[SocketAddr]) {
        if self.seeds != seeds {
            self.seeds = seeds.to_vec();
            self.refresh(now);
        }
    }

    /// Follows the machine's addresses and its agent. Call it every [`ADDRESS_GONE_CHECK_EVERY`].
    pub(crate) fn follow(&mut self, now: Time, members: &Members) {
        let is_due = now.since(self.listed_at) + ADDRESS_GONE_CHECK_EVERY > ADDRESS_CHANGED_CHECK_EVERY;
        if is_due || (!self.is_lost && interfaces::is_foreign(self.current)) {
            self.refresh(now);
        }
        if self.is_in_doubt() {
            self.hints.agent = self.address_of_agent(members).or(self.hints.agent);
            self.take_waiting_join(now);
            self.choose();
        }
    }

    /// Call this for a provisional address, before the node answers the datagram with that address.
    pub(crate) fn note_arrival(&mut self, now: Time, arrival: DatagramArrival) {
        if !self.is_local(arrival.at) && now.since(self.listed_at) >= ADDRESS_GONE_CHECK_EVERY {
            self.refresh(now);
        }
        if arrival.kind != DatagramKind::Hello || self.is_local(arrival.from) {
            return;
        }
        if !self.is_guest(arrival.from) {
            self.note_join(now, arrival.at);
        } else if !std::mem::replace(&mut self.has_guest, true) {
            // It may be a machine on the network of a bridge whose uplink looks like a container's.
            self.other_members.insert(0, arrival.from);
            self.refresh(now);
        }
    }

    /// Call this when the node has accepted the datagram. Only gossip proves an address, because only gossip is sent to
    /// the advertised one.
    pub(crate) fn note_accepted(&mut self, DatagramArrival { kind, from, at }: DatagramArrival) {
        if kind == DatagramKind::Gossip && at == self.current && !self.is_local(from) && !self.is_guest(from) {
            self.prove();
        }
    }

    fn prove(&mut self) {
        if self.is_provisional() {
            self.proven.push(self.current);
            self.proven.drain(..self.proven.len().saturating_sub(PROVEN_MAX));
            (self.hints, self.waiting_join) = Default::default();
            self.note_bystanders(true);
        }
    }

    fn note_join(&mut self, now: Time, at: IpAddr) {
        let choices = self.how.choices(&self.listed, self.bound.ip());
        // All backends of a balancer may have its address, on an interface that leads nowhere.
        let is_stable =
            choices.iter().any(|one| one.ip == at && !one.is_temporary && one.reach != InterfaceReach::Nowhere);
        // A further address in the same subnet reaches no more machines, and may be a virtual one that moves on.
        if !is_stable || self.present().is_some_and(|one| one.has_in_subnet(at) && !one.is_temporary) {
            return;
        }
        let is_guess = self.present().is_none_or(|one| self.hints.is_guess(one));
        let counts_at = self.waiting_join.map_or(now + PROOF_WITHIN, |(_, counts_at)| counts_at);
        self.waiting_join = Some((at, if is_guess { now } else { counts_at }));
        self.take_waiting_join(now);
        self.choose();
    }

    fn take_waiting_join(&mut self, now: Time) {
        if let Some((at, _)) = self.waiting_join.take_if(|(_, counts_at)| *counts_at <= now) {
            self.hints.joined = Some(at);
        }
    }

    /// Of two members with a network, only one follows the other. The address of a bridge may be another machine's.
    fn address_of_agent(&self, members: &Members) -> Option<IpAddr> {
        let order = |port: u16| (port != DEFAULT_GOSSIP.port(), port);
        let mut ports: Vec<_> = self.possible_agents().iter().map(SocketAddr::port).collect();
        ports.retain(|port| order(*port) < order(self.bound.port()) || !self.led_outside);
        let is_here = |ip| self.find(ip).is_some_and(|one| one.reach != InterfaceReach::OwnGuests && !ip.is_loopback());
        let reachable = members.iter().filter(|member| member.state == MemberState::Reachable);
        let agents =
            reachable.map(|member| member.peer.addr).filter(|at| ports.contains(&at.port()) && is_here(at.ip()));
        agents.min_by_key(|at| order(at.port())).map(|at| at.ip())
    }

    fn refresh(&mut self, now: Time) {
        let listed = self.list(now);
        self.choose();
        let was_lost = self.is_lost;
        self.is_lost = listed.is_err() || (self.present().is_none() && !self.current.is_unspecified());
        if self.is_lost && !was_lost {
            let why = listed.err().map_or("this machine has lost it".to_owned(), |error| error.to_string());
            tracing::warn!(target: NODE_LOG,
                "the advertised address {} stays until it is back or a new one appears: {why}", self.current);
        }
    }

    fn list(&mut self, now: Time) -> Result<(), AdvertiseError> {
        self.listed_at = now;
        self.listed = interfaces::addresses()?;
        if self.proven != [self.current] || self.present().is_none() {
            let members = self.seeds.iter().map(SocketAddr::ip).chain(self.other_members.iter().copied());
            interfaces::add_facts(&mut self.listed, &members.collect::<Vec<_>>());
        }
        Ok(())
    }

    /// Takes the oldest proven address that the machine has, or else the best provisional one.
    fn choose(&mut self) {
        let fits = |ip: &IpAddr| self.find(*ip).is_some_and(|one| self.how.fits(one, self.bound.ip()));
        if let Some(index) = self.proven.iter().position(fits) {
            let is_new = std::mem::replace(&mut self.current, self.proven[index]) != self.current;
            self.proven.truncate(index + 1);
            self.led_outside = true;
            self.note_bystanders(is_new);
        } else if let Some((ip, reach)) = self.best_provisional().map(|one| (one.ip, one.reach)) {
            (self.current, self.led_outside) = (ip, reach == InterfaceReach::OtherMachines);
            if matches!(self.how, Advertise::Interface(_)) {
                self.prove();
            }
        }
    }

    fn best_provisional(&self) -> Option<&LocalAddress> {
        let mut choices = self.how.choices(&self.listed, self.bound.ip());
        // An operator who names an interface or a network allows each of its addresses.
        if self.how == Advertise::Auto {
            let is_away = self.led_outside && self.present().is_none();
            choices.retain(|one| !self.bystanders.contains(&one.ip) || Some(one.ip) == self.hints.joined);
            choices.retain(|one| !is_away || one.reach == InterfaceReach::OtherMachines);
        }
        self.hints.best(&choices)
    }

    /// An address that appears later on the interface of the proven one is no bystander: it may be about to replace it.
    fn note_bystanders(&mut self, is_newly_proven: bool) {
        let interface = self.present().map(|one| one.index);
        let was_there = |one: &LocalAddress| is_newly_proven || self.bystanders.contains(&one.ip);
        let others = self.listed.iter().filter(|one| one.ip != self.current);
        self.bystanders =
            others.filter(|one| Some(one.index) != interface || was_there(one)).map(|one| one.ip).collect();
    }

    fn find(&self, ip: IpAddr) -> Option<&LocalAddress> {
        self.listed.iter().find(|one| one.ip == ip)
    }

    fn present(&self) -> Option<&LocalAddress> {
        self.find(self.current)
    }

    fn is_local(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || self.find(ip).is_some()
    }

    /// Whether the address is behind one of this machine's own bridges.
    fn is_guest(&self, ip: IpAddr) -> bool {
        self.listed.iter().any(|one| one.reach == InterfaceReach::OwnGuests && one.has_in_subnet(ip))
    }
}
