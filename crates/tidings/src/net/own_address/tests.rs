//! These tests state the machine's addresses. `tests/system/network/test_addresses.py` has real interfaces.

use super::*;

const PUBLIC: &str = "198.51.100.1";
const PRIVATE: &str = "10.0.0.1";
const BRIDGE: &str = "172.17.0.1";
const SIX: &str = "fd00::1";

fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

/// Addresses with the same first number share an interface. A star marks the route to a member that has answered.
fn address(marked: &str) -> LocalAddress {
    let text = marked.trim_end_matches('*');
    let index = text.split('.').next().unwrap().parse().unwrap_or(10);
    LocalAddress {
        interface: format!("if{index}"),
        index,
        ip: ip(text),
        prefix_len: if ip(text).is_ipv4() { 24 } else { 64 },
        reach: if text == BRIDGE { InterfaceReach::OwnGuests } else { InterfaceReach::OtherMachines },
        is_temporary: false,
        has_default_route: text == PUBLIC,
        leads_to_seeds: false,
        leads_to_answer: text != marked,
    }
}

fn settled_at(address: &str) -> SavedAddress {
    SavedAddress { preferred: Some((ip(address), 7900).into()), is_proven: true, provisional: None }
}

impl OwnAddress {
    fn with(saved: SavedAddress) -> Self {
        Self::new(Advertise::Auto, "[::]:7900".parse().unwrap(), saved)
    }

    /// The advertised address after each of these listings, whose addresses are separated by spaces.
    fn follows<const N: usize>(&mut self, listings: [&str; N]) -> [String; N] {
        listings.map(|listing| {
            self.listed = listing.split_whitespace().map(address).collect();
            self.choose();
            self.current.to_string()
        })
    }
}

#[test]
fn the_first_guess_stays_unless_it_is_loopback_or_a_bridge() {
    let mut own = OwnAddress::with(SavedAddress::default());
    let listings = ["", "172.17.0.1", "172.17.0.1 198.51.100.1", "172.17.0.1 198.51.100.1 10.0.0.1", "172.17.0.1"];
    assert_eq!(own.follows(listings), ["127.0.0.1", BRIDGE, PUBLIC, PUBLIC, PUBLIC]);
    assert_eq!(own.to_save().preferred, None);
}

#[test]
fn a_restart_keeps_the_guess() {
    let saved = SavedAddress { provisional: Some((ip(PUBLIC), 7900).into()), ..SavedAddress::default() };
    assert_eq!(OwnAddress::with(saved).follows(["10.0.0.1 198.51.100.1"]), [PUBLIC]);
}

#[test]
fn the_route_to_a_member_that_has_answered_wins_and_ipv4_comes_first() {
    let mut own = OwnAddress::with(SavedAddress::default());
    let listings =
        ["10.0.0.1 198.51.100.1 fd00::1", "10.0.0.1 198.51.100.1 fd00::1*", "10.0.0.1 198.51.100.1* fd00::1*"];
    assert_eq!(own.follows(listings), [PRIVATE, SIX, PUBLIC]);
}

#[test]
fn only_gossip_from_another_machine_settles_an_address() {
    let mut own = OwnAddress::with(SavedAddress::default());
    own.follows(["172.17.0.1 198.51.100.1"]);
    for (from, at) in [("172.17.0.2", PUBLIC), (PUBLIC, PUBLIC), ("203.0.113.1", BRIDGE)] {
        own.note_gossip(ip(from), ip(at));
    }
    assert!(own.is_provisional());
    own.note_gossip(ip("203.0.113.1"), ip(PUBLIC));
    assert_eq!(own.to_save(), settled_at(PUBLIC));
    assert_eq!(own.follows(["198.51.100.1 10.0.0.1*"]), [PUBLIC]);
}

#[test]
fn an_address_that_was_only_stated_is_not_settled() {
    assert!(!OwnAddress::with(SavedAddress::stated((ip(PUBLIC), 7900).into())).is_settled);
}

#[test]
fn an_own_address_that_is_not_listed_yet_is_no_other_machine() {
    for own_ip in interfaces::ips() {
        let mut own = OwnAddress::with(SavedAddress::default());
        own.note_sender(Time::ZERO, own_ip);
        assert_eq!(own.answered, [None; 2], "{own_ip}");
    }
}

#[test]
fn a_saved_bridge_gives_way() {
    assert_eq!(OwnAddress::with(settled_at(BRIDGE)).follows(["172.17.0.1", "172.17.0.1 10.0.0.1"]), [BRIDGE, PRIVATE]);
}

#[test]
fn a_start_without_its_settled_address_keeps_that_saved_and_returns_to_it() {
    let mut own = OwnAddress::with(settled_at(PUBLIC));
    own.follows(["10.0.0.1"]);
    assert_eq!(own.to_save(), SavedAddress { provisional: Some((ip(PRIVATE), 7900).into()), ..settled_at(PUBLIC) });
    assert_eq!(own.follows(["10.0.0.1 198.51.100.1"]), [PUBLIC]);
}

#[test]
fn a_lost_address_gives_way_only_to_one_of_its_family_that_is_reached_or_on_its_interface() {
    let mut own = OwnAddress::with(settled_at(PRIVATE));
    let listings =
        ["10.0.0.1 198.51.100.1", "198.51.100.1 172.17.0.1 fd00::1*", "198.51.100.1 10.0.0.7", "198.51.100.1*"];
    assert_eq!(own.follows(listings), [PRIVATE, PRIVATE, "10.0.0.7", PUBLIC]);
}

#[test]
fn a_temporary_address_is_not_kept() {
    let mut own = OwnAddress::with(settled_at("fd00::9"));
    own.listed = vec![LocalAddress { is_temporary: true, ..address("fd00::9*") }, address(SIX)];
    own.choose();
    assert_eq!(own.current, ip(SIX));
}

#[test]
fn a_stated_interface_or_network_wins_over_a_settled_address() {
    for how in ["iface:if172", "cidr:172.16.0.0/12"] {
        let mut own = OwnAddress::new(how.parse().unwrap(), "0.0.0.0:7900".parse().unwrap(), settled_at(PUBLIC));
        assert_eq!(own.follows(["198.51.100.1* 172.17.0.1"]), [BRIDGE]);
    }
}
