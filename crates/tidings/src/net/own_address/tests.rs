//! These tests state the machine's addresses. `tests/system/network/test_addresses.py` has real interfaces.

use super::*;

const PUBLIC: &str = "198.51.100.1";
const PRIVATE: &str = "10.0.0.1";
const BRIDGE: &str = "172.17.0.1";

fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

fn address(text: &str, index: u32) -> LocalAddress {
    LocalAddress {
        interface: format!("if{index}"),
        index,
        ip: ip(text),
        prefix_len: if ip(text).is_ipv4() { 24 } else { 64 },
        reach: if text == BRIDGE { InterfaceReach::OwnGuests } else { InterfaceReach::OtherMachines },
        is_temporary: false,
        has_default_route: text == PUBLIC,
        leads_to_members: false,
    }
}

fn machine(all: &[&str]) -> Vec<LocalAddress> {
    all.iter().map(|text| address(text, text.split('.').next().unwrap().parse().unwrap())).collect()
}

fn saved(address: &str, is_proven: bool) -> SavedAddress {
    SavedAddress { preferred: Some((ip(address), 7900).into()), is_proven, provisional: None }
}

impl OwnAddress {
    fn on(listed: Vec<LocalAddress>, saved: SavedAddress) -> Self {
        let mut own = Self::new(Advertise::Auto, "[::]:7900".parse().unwrap(), saved);
        own.finds(listed);
        own
    }

    fn finds(&mut self, listed: Vec<LocalAddress>) -> String {
        self.listed = listed;
        self.choose();
        self.advertised().ip().to_string()
    }

    fn gets(&mut self, kind: DatagramKind, from: &str, at: &str) -> String {
        let arrival = DatagramArrival { kind, from: ip(from), at: ip(at) };
        self.note_arrival(Time::ZERO, arrival);
        self.note_accepted(arrival);
        self.advertised().ip().to_string()
    }
}

#[test]
fn a_provisional_address_follows_a_network_that_comes_up_late() {
    let mut own = OwnAddress::on(Vec::new(), SavedAddress::default());
    let listings: [&[_]; 5] = [&[], &[BRIDGE], &[BRIDGE, PUBLIC], &[BRIDGE, PUBLIC, PRIVATE], &[BRIDGE]];
    assert_eq!(listings.map(|all| own.finds(machine(all))), ["127.0.0.1", BRIDGE, PUBLIC, PRIVATE, PRIVATE]);
    assert_eq!(own.to_save().preferred, None);
}

#[test]
fn only_gossip_from_another_machine_proves_an_address() {
    let mut own = OwnAddress::on(machine(&[BRIDGE, PUBLIC]), SavedAddress::default());
    own.gets(DatagramKind::Gossip, "172.17.0.2", PUBLIC);
    own.gets(DatagramKind::Gossip, PUBLIC, PUBLIC);
    own.gets(DatagramKind::Gossip, "203.0.113.1", BRIDGE);
    own.gets(DatagramKind::HelloBack, "203.0.113.1", PUBLIC);
    own.gets(DatagramKind::Hello, "203.0.113.1", PUBLIC);
    assert!(own.is_provisional());
    own.gets(DatagramKind::Gossip, "203.0.113.1", PUBLIC);
    assert_eq!(own.to_save(), saved(PUBLIC, true));
}

#[test]
fn a_guess_gives_way_to_the_address_at_which_another_machine_joins() {
    let mut own = OwnAddress::on(machine(&[PRIVATE, PUBLIC, "10.0.0.200"]), SavedAddress::default());
    assert_eq!(own.gets(DatagramKind::Hello, "10.0.0.2", "10.0.0.200"), PRIVATE);
    assert_eq!(own.gets(DatagramKind::Hello, "203.0.113.1", PUBLIC), PUBLIC);
    assert_eq!(own.gets(DatagramKind::Hello, "10.0.0.2", PRIVATE), PUBLIC, "the first one has time for its proof");
}

#[test]
fn an_inherited_address_has_time_to_be_proven() {
    for (is_reached, expected) in [(true, PRIVATE), (false, PUBLIC)] {
        let mut own = OwnAddress::on(machine(&[PUBLIC, PRIVATE]), saved(PRIVATE, false));
        assert_eq!(own.gets(DatagramKind::Hello, "203.0.113.1", PUBLIC), PRIVATE);
        if is_reached {
            own.gets(DatagramKind::Gossip, "10.0.0.2", PRIVATE);
        }
        own.take_waiting_join(Time::ZERO + PROOF_WITHIN);
        assert_eq!(own.finds(machine(&[PUBLIC, PRIVATE])), expected);
    }
}

#[test]
fn an_inherited_bridge_stays_only_if_all_members_are_behind_it() {
    for (routes, expected) in [([false, false], PUBLIC), ([true, true], PUBLIC), ([true, false], BRIDGE)] {
        let mut listed = machine(&[BRIDGE, PUBLIC]);
        listed.iter_mut().zip(routes).for_each(|(one, leads)| one.leads_to_members = leads);
        assert_eq!(OwnAddress::on(listed, saved(BRIDGE, false)).current, ip(expected));
    }
}

#[test]
fn a_start_without_its_proven_address_keeps_that_saved_and_returns_to_it() {
    let mut own = OwnAddress::on(machine(&[BRIDGE]), saved(PUBLIC, true));
    assert_eq!(own.to_save(), SavedAddress { provisional: Some((ip(BRIDGE), 7900).into()), ..saved(PUBLIC, true) });
    assert_eq!(own.finds(machine(&[BRIDGE, PRIVATE, PUBLIC])), PUBLIC);
}

#[test]
fn a_proven_address_that_is_away_gives_way_only_to_a_new_one_that_leads_outside() {
    let mut own = OwnAddress::on(machine(&[PRIVATE, PUBLIC]), saved(PRIVATE, true));
    let listings: [&[_]; 4] = [&[PUBLIC], &[PUBLIC, BRIDGE], &[PUBLIC, "10.0.0.7"], &[PUBLIC, "10.0.0.7", PRIVATE]];
    assert_eq!(listings.map(|all| own.finds(machine(all))), [PRIVATE, PRIVATE, "10.0.0.7", PRIVATE]);
}

#[test]
fn a_new_address_of_the_same_interface_replaces_the_old_one() {
    let mut own = OwnAddress::on(machine(&[PRIVATE]), saved(PRIVATE, true));
    let listings: [&[_]; 2] = [&[PRIVATE, "10.0.0.2"], &["10.0.0.2"]];
    assert_eq!(listings.map(|all| own.finds(machine(all))), [PRIVATE, "10.0.0.2"]);
}

#[test]
fn a_temporary_address_is_neither_inherited_nor_joined() {
    let listed = vec![LocalAddress { is_temporary: true, ..address("fd00::9", 1) }, address("fd01::1", 1)];
    let mut own = OwnAddress::on(listed, saved("fd00::9", false));
    assert_eq!(own.gets(DatagramKind::Hello, "fd00::2", "fd00::9"), "fd01::1");
}

#[test]
fn a_stated_interface_or_network_wins_over_a_proven_address() {
    for how in ["iface:if172", "cidr:172.16.0.0/12"] {
        let mut own = OwnAddress::new(how.parse().unwrap(), "0.0.0.0:7900".parse().unwrap(), saved(PUBLIC, true));
        assert_eq!(own.finds(machine(&[PUBLIC, BRIDGE])), BRIDGE);
        assert_eq!(own.gets(DatagramKind::Hello, "203.0.113.1", PUBLIC), BRIDGE);
    }
}
