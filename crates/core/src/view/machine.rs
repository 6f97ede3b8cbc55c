//! An instance on a loopback address gets calls only from its own machine. On any other, that address leads to another
//! program, or to none.
//!
//! The same holds for an instance behind a bridge of its machine, for callers that have that subnet on a bridge too.
//!
//! A machine is known by the address that its members advertise. Members that advertise loopback are on one machine.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use super::lists::{ListEntry as _, Lists};
use super::packed_entry::PackedEntry;
use super::snapshot::Service;
use crate::records::{Instance, PackedInstance};
use crate::sorted_map::SortedSet;

/// The machine of an agent's client.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum CallerMachine {
    /// That of the member.
    #[default]
    Own,
    /// The one with this address. `None` stands for a machine without instances.
    Other(Option<IpAddr>),
}

impl CallerMachine {
    /// The machine of a client that has reached the address `server` of this machine from the address `client`.
    pub fn of(client: IpAddr, server: Option<IpAddr>) -> Self {
        let client = client.to_canonical();
        let is_own = client.is_loopback() || server.is_some_and(|server| server.to_canonical() == client);
        if is_own { Self::Own } else { Self::Other(Some(client)) }
    }
}

/// The subnets of the bridges that lead only to a machine's own containers and virtual machines. Each is an address and
/// the length of its prefix.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct OwnBridges(Arc<[(IpAddr, u8)]>);

impl FromIterator<(IpAddr, u8)> for OwnBridges {
    fn from_iter<I: IntoIterator<Item = (IpAddr, u8)>>(subnets: I) -> Self {
        Self(subnets.into_iter().collect())
    }
}

impl OwnBridges {
    /// Whether the instance has an address in one of the subnets.
    pub(crate) fn contain(&self, instance: &Instance) -> bool {
        let Some(addr) = instance.address.socket_addr() else { return false };
        self.0.iter().any(|(network, bits)| is_within(addr.ip().to_canonical(), *network, *bits))
    }
}

/// Whether an address lies in the network with this address and length of its prefix.
pub fn is_within(ip: IpAddr, network: IpAddr, bits: u8) -> bool {
    let (ip, network, width) = match (ip, network) {
        (IpAddr::V4(ip), IpAddr::V4(network)) => (u128::from(u32::from(ip)), u128::from(u32::from(network)), 32),
        (IpAddr::V6(ip), IpAddr::V6(network)) => (u128::from(ip), u128::from(network), 128),
        _ => return false,
    };
    // For a prefix of 0 bits, `checked_shr` can refuse the shift, because it is as wide as the type. Every address
    // matches such a prefix.
    (ip ^ network).checked_shr(width - u32::from(bits)).unwrap_or(0) == 0
}

/// The addresses by which a view knows the machine of its member. Without any, all instances count as local.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct OwnMachine {
    addresses: Arc<[IpAddr]>,
    bridges: OwnBridges,
    /// All addresses of the machine, if it has bridges. Its other members may advertise any of them.
    beside_bridges: Arc<[IpAddr]>,
}

impl OwnMachine {
    /// The machine of a member that advertises this address. Loopback names no machine, so `all` must then list the
    /// addresses that the other members of the machine can advertise.
    pub fn new(advertised: IpAddr, all: impl FnOnce() -> Vec<IpAddr>) -> Self {
        let advertised = advertised.to_canonical();
        let others = if advertised.is_loopback() { all() } else { Vec::new() };
        Self { addresses: [advertised].into_iter().chain(others).collect(), ..Self::default() }
    }

    /// The same machine with these bridges. `all` lists its addresses.
    #[must_use]
    pub fn with_bridges(self, bridges: OwnBridges, all: impl FnOnce() -> Vec<IpAddr>) -> Self {
        let beside_bridges = if bridges.0.is_empty() { Arc::default() } else { all().into() };
        Self { bridges, beside_bridges, ..self }
    }

    /// Decides whether callers on this machine reach an instance.
    pub(super) fn judge(&self, one: &mut PackedEntry) {
        let Some(advertised) = self.addresses.first() else { return };
        let is_own = |machine: IpAddr| machine.is_loopback() || self.addresses.contains(&machine);
        if !one.instance.is_on_loopback() {
            let is_other = |machine: IpAddr| !is_own(machine) && !self.beside_bridges.contains(&machine);
            let is_behind_other = !self.bridges.0.is_empty() && stated_machine(one).is_some_and(is_other);
            one.is_out_of_reach = is_behind_other && self.bridges.contain(&one.instance.unpack());
            return;
        }
        one.is_held_elsewhere = !is_own(one.member.peer.addr.ip().to_canonical());
        let machine = machine_of(one);
        one.is_out_of_reach = !(is_own(machine) || (machine == UNKNOWN && advertised.is_loopback()));
    }
}

/// Whether the machine of a view can decide about this instance.
pub(super) fn depends_on_machine(instance: &PackedInstance) -> bool {
    instance.is_on_loopback() || instance.may_contain(Instance::MACHINE)
}

/// The machine of an import, and that of an entry whose agent is gone.
const UNKNOWN: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

/// The machine of an instance on loopback.
fn machine_of(one: &PackedEntry) -> IpAddr {
    stated_machine(one).unwrap_or_else(|| one.member.peer.addr.ip().to_canonical())
}

fn stated_machine(one: &PackedEntry) -> Option<IpAddr> {
    let instance = one.instance.may_contain(Instance::MACHINE).then(|| one.instance.unpack())?;
    Some(instance.meta.get(Instance::MACHINE)?.parse().unwrap_or(UNKNOWN))
}

/// The address of the clients that reach an instance; `None` unless it is on loopback. The address of a client that has
/// registered one counts only on the machine of its agent: every host has a container at 172.17.0.2.
fn client_address(one: &PackedEntry) -> Option<IpAddr> {
    let is_ambiguous = || one.is_held_elsewhere && stated_machine(one).is_some();
    one.instance.is_on_loopback().then(|| if is_ambiguous() { UNKNOWN } else { machine_of(one) })
}

impl PackedEntry {
    /// Whether the instance is healthy for the callers on any machine.
    #[doc(hidden)]
    pub fn is_healthy_somewhere(&self) -> bool {
        self.is_healthy_on_its_machine() && !(self.is_out_of_reach && machine_of(self) == UNKNOWN)
    }
}

/// What a snapshot with instances on loopback keeps for callers on other machines.
#[derive(Clone, Debug)]
pub(super) struct SeenFromOutside {
    /// The machines that have such an instance.
    machines: SortedSet<IpAddr>,
    /// The snapshot for all other machines.
    service: Arc<Service>,
}

impl Service {
    /// This snapshot as it is for a caller on that machine. It is the same one unless an instance is on loopback.
    #[doc(hidden)]
    pub fn seen_from(self: &Arc<Self>, caller: CallerMachine) -> Arc<Self> {
        let CallerMachine::Other(address) = caller else { return Arc::clone(self) };
        if !self.has_loopback() {
            return Arc::clone(self);
        }
        let outside = self.seen_from_outside().get_or_init(|| {
            let machines = self.packed().filter_map(client_address).collect();
            Box::new(SeenFromOutside { machines, service: self.judged_for(None) })
        });
        match address.filter(|address| outside.machines.contains(address)) {
            Some(address) => self.judged_for(Some(address)),
            None => Arc::clone(&outside.service),
        }
    }

    fn judged_for(self: &Arc<Self>, caller: Option<IpAddr>) -> Arc<Self> {
        let name = Arc::clone(self.name());
        if self.own_packed().len() == 0 {
            let parts = self.parts().iter().map(|part| part.seen_from(CallerMachine::Other(caller))).collect();
            return Arc::new(Self::combined(name, self.scope().clone(), parts));
        }
        let mut packed = Lists::default();
        for mut one in self.packed().cloned() {
            one.is_out_of_reach = client_address(&one).map_or(one.is_out_of_reach, |machine| Some(machine) != caller);
            one.set_kept(self.kept().is_some());
            packed.put(one);
        }
        let part = Self::part(name, self.scope().clone(), packed, self.kept(), self.revision());
        Arc::new(part.with_loopback(true).with_fractions(self.whole_weights().is_some()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::effect::Event;
    use crate::membership::{Generation, Member, MemberState, NodeId, Peer};
    use crate::view::scope::LookupScope;
    use crate::view::{UnhealthyReason, View};

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn member(id: u64, address: &str, state: MemberState) -> Event {
        let peer =
            Peer { id: NodeId(id), addr: (ip(address), 7900).into(), generation: Generation::first(1), nonce: 1 };
        Event::MemberChanged(Arc::new(Member::new(peer, format!("m{id}")).with_state(state)))
    }

    fn up(owner: u64, id: &str, address: &str, change: impl FnOnce(Instance) -> Instance) -> Event {
        let instance = change(Instance::new("web", address).unwrap().with_id(id));
        Event::ServiceUp { owner: NodeId(owner), instance: Arc::new(instance) }
    }

    fn machine(advertised: &str) -> OwnMachine {
        OwnMachine::new(ip(advertised), || vec![ip("10.0.0.1")])
    }

    /// Each instance is named after the machine that reaches it.
    fn view_at(advertised: &str) -> View {
        let mut view = View::new();
        view.set_own_machine(machine(advertised));
        let events = [
            member(1, "10.0.0.1", MemberState::Reachable),
            member(2, "10.0.0.2", MemberState::Reachable),
            member(3, "127.0.0.1", MemberState::Reachable),
            up(1, "all", "10.0.0.1:80", |one| one),
            up(1, "first", "127.0.0.1:80", |one| one),
            up(2, "second", "localhost:80", |one| one.with_namespace("test")),
            up(2, "client", "[::1]:80", |one| one.with_meta(Instance::MACHINE, "10.0.0.9")),
            up(3, "local", "127.0.0.2:80", |one| one),
        ];
        events.iter().for_each(|event| view.apply(event));
        view.publish();
        view
    }

    fn called(view: &View, caller: CallerMachine) -> Vec<String> {
        let web = view.reader().scoped(LookupScope::all()).service("web").unwrap().seen_from(caller);
        let called = crate::view::calls::judged(&web).filter(|(_, verdict)| verdict.gets_calls());
        let ids: BTreeSet<_> = called.map(|(one, _)| one.instance.id().to_string()).collect();
        assert_eq!(web.all().len(), 5, "every instance stays listed");
        ids.into_iter().collect()
    }

    #[test]
    fn an_instance_on_loopback_gets_calls_only_from_its_own_machine() {
        assert_eq!(called(&view_at("10.0.0.1"), CallerMachine::Own), ["all", "first", "local"]);
        assert_eq!(called(&view_at("10.0.0.2"), CallerMachine::Own), ["all", "local", "second"]);
        assert_eq!(called(&view_at("127.0.0.1"), CallerMachine::Own), ["all", "first", "local"]);
        let web = view_at("10.0.0.2").reader().service("web").unwrap();
        assert!(web.unhealthy().iter().all(|one| one.unhealthy_reason() == Some(UnhealthyReason::Loopback)));
    }

    #[test]
    fn an_instance_behind_a_bridge_is_skipped_only_where_another_bridge_has_its_subnet() {
        let is_called = |advertised: &str, bridge: &str, mark: fn(Instance) -> Instance| {
            let mut view = View::new();
            let all = || if advertised == "192.168.0.1" { vec![ip("10.0.0.1")] } else { Vec::new() };
            view.set_own_machine(machine(advertised).with_bridges([(ip(bridge), 16)].into_iter().collect(), all));
            view.apply(&member(1, "10.0.0.1", MemberState::Reachable));
            view.apply(&up(1, "guest", "172.17.0.2:80", mark));
            view.publish();
            view.reader().service("web").unwrap().unhealthy().is_empty()
        };
        let behind_bridge = |one: Instance| one.with_meta(Instance::MACHINE, "10.0.0.1");
        assert!(!is_called("10.0.0.2", "172.17.0.1", behind_bridge));
        assert!(is_called("10.0.0.1", "172.17.0.1", behind_bridge), "on its own machine");
        assert!(is_called("192.168.0.1", "172.17.0.1", behind_bridge), "at another address of its own machine");
        assert!(is_called("10.0.0.2", "172.18.0.1", behind_bridge), "on a routed bridge");
        assert!(is_called("10.0.0.2", "172.17.0.1", |one| one), "its owner has no such bridge");
    }

    #[test]
    fn the_usual_names_of_loopback_count_as_loopback() {
        let is_loopback = |name: &str| crate::records::Host::Name(name.into()).is_loopback();
        assert!(["LOCALHOST.", "localhost.localdomain", "ip6-localhost", "app.localhost"].into_iter().all(is_loopback));
        assert!(!["localhost.example.com", "notlocalhost"].into_iter().any(is_loopback));
    }

    #[test]
    fn a_client_counts_by_its_own_address() {
        let view = view_at("10.0.0.1");
        let of = |client| called(&view, CallerMachine::of(ip(client), Some(ip("10.0.0.1"))));
        assert_eq!(of("10.0.0.7"), ["all"]);
        assert_eq!(of("10.0.0.2"), ["all", "second"]);
        assert_eq!(of("10.0.0.9"), ["all"]);
        assert_eq!(called(&view_at("10.0.0.2"), CallerMachine::of(ip("::ffff:10.0.0.9"), None)), ["all", "client"]);
        assert_eq!([of("10.0.0.1"), of("::1")], [["all", "first", "local"]; 2]);
    }

    #[test]
    fn the_view_follows_a_new_address_of_its_member() {
        let mut view = view_at("10.0.0.1");
        view.set_own_machine(machine("10.0.0.2"));
        view.publish();
        assert_eq!(called(&view, CallerMachine::Own), ["all", "local", "second"]);
    }

    #[test]
    fn an_instance_on_loopback_is_a_last_resort_only_on_its_own_machine() {
        for (advertised, expected) in [("10.0.0.2", true), ("10.0.0.1", false)] {
            let mut view = view_at(advertised);
            view.apply(&member(2, "10.0.0.2", MemberState::Suspect));
            view.publish();
            assert_eq!(called(&view, CallerMachine::Own).contains(&"second".to_owned()), expected);
            assert_eq!(called(&view, CallerMachine::Other(None)), ["all"]);
        }
    }
}
