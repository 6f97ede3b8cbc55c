//! Ranks the addresses of this machine, for a member that has no proven one.

use std::net::IpAddr;

use crate::host::interfaces::{InterfaceReach, LocalAddress};

/// The addresses that come before any ranking, in this order.
#[derive(Clone, Default, Debug)]
pub(super) struct AddressHints {
    /// Where a member on another machine has joined this one.
    pub(super) joined: Option<IpAddr>,
    /// What a start has saved that sought no proof: its address was stated, or it ran 0.1.6.
    pub(super) inherited: Option<IpAddr>,
    /// What the agent of this machine advertises.
    pub(super) agent: Option<IpAddr>,
}

impl AddressHints {
    pub(super) fn best<'a>(&self, choices: &[&'a LocalAddress]) -> Option<&'a LocalAddress> {
        let find = |hint: Option<IpAddr>| choices.iter().copied().find(|one| Some(one.ip) == hint);
        let inherited = find(self.inherited).filter(|one| !is_saved_by_mistake(one, choices));
        let ranked = || choices.iter().copied().min_by_key(|one| rank(one));
        find(self.joined).or(inherited).or(find(self.agent)).or_else(ranked)
    }

    /// Whether nothing but the ranking of interfaces speaks for an address.
    pub(super) fn is_guess(&self, one: &LocalAddress) -> bool {
        let leads_to_members = one.leads_to_members && one.reach != InterfaceReach::OwnGuests;
        !leads_to_members && ![self.joined, self.inherited, self.agent].contains(&Some(one.ip))
    }
}

/// A bridge for containers is right only if all known members are behind it.
fn is_saved_by_mistake(saved: &LocalAddress, choices: &[&LocalAddress]) -> bool {
    let has_all_members = choices.iter().all(|one| one.leads_to_members == (one.ip == saved.ip));
    saved.is_temporary || (saved.reach == InterfaceReach::OwnGuests && !has_all_members)
}

/// The lowest wins. IPv4 comes before IPv6, because every member can reach it.
fn rank(one: &LocalAddress) -> [bool; 7] {
    [
        one.reach == InterfaceReach::OwnGuests,
        one.is_temporary,
        !one.leads_to_members,
        one.reach == InterfaceReach::Nowhere,
        one.ip.is_ipv6(),
        !is_private(one.ip),
        !one.has_default_route,
    ]
}

const fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_private(),
        IpAddr::V6(ip) => ip.is_unique_local(),
    }
}
