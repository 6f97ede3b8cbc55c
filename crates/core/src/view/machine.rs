//! An instance on a loopback address gets calls only from its own machine. On any other, that address leads to another
//! program, or to none.
//!
//! A machine is known by the address that its members advertise. Members that advertise loopback are on one machine.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use super::lists::{ListEntry as _, Lists};
use super::packed_entry::PackedEntry;
use super::snapshot::Service;
use crate::records::Instance;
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

/// The addresses by which a view knows the machine of its member. Without any, all instances count as local.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct OwnMachine(Arc<[IpAddr]>);

impl OwnMachine {
    /// The machine of a member that advertises this address. Loopback names no machine, so `all` must then list the
    /// addresses that the other members of the machine can advertise.
    pub fn new(advertised: IpAddr, all: impl FnOnce() -> Vec<IpAddr>) -> Self {
        let advertised = advertised.to_canonical();
        let others = if advertised.is_loopback() { all() } else { Vec::new() };
        Self([advertised].into_iter().chain(others).collect())
    }

    /// Decides whether callers on this machine reach an instance.
    pub(super) fn judge(&self, one: &mut PackedEntry) {
        let Some(advertised) = self.0.first().filter(|_| one.instance.is_on_loopback()) else { return };
        let is_own = |machine: IpAddr| machine.is_loopback() || self.0.contains(&machine);
        one.is_held_elsewhere = !is_own(one.member.peer.addr.ip().to_canonical());
        let machine = machine_of(one);
        one.is_out_of_reach = !(is_own(machine) || (machine == UNKNOWN && advertised.is_loopback()));
    }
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
            one.is_out_of_reach = client_address(&one).is_some_and(|machine| Some(machine) != caller);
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
