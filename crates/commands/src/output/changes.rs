//! Turns events into changes to print. Each change is reported once and with names, even if events were missed or
//! repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tidings_core::collect::CollectTree as _;
use tidings_core::effect::{Event, GoneReason, Report};
use tidings_core::membership::{Member, MemberState, NodeId};
use tidings_core::records::{Instance, InstanceSet, Key, PackedInstance};
use tidings_core::view::{Members, Service};

use tidings_agent_runtime::verdicts::instance_fields::changed_between;
use tidings_agent_runtime::verdicts::network_event::NetworkEvent;
use tidings_agent_runtime::verdicts::successors::is_replaced;

/// A change of the cluster that is printed.
#[derive(Clone, Debug)]
pub enum ClusterChange {
    Ready,
    MemberUp(Arc<Member>),
    MemberDown {
        member: Arc<Member>,
        reason: Option<GoneReason>,
        /// Whether a reachable member has taken its name.
        is_replaced: bool,
    },
    MemberLeft(Arc<Member>),
    /// The state of a member that is present has changed.
    MemberState(Arc<Member>),
    /// The tags of a member that is present have changed.
    MemberTags(Arc<Member>),
    Network(NetworkEvent),
    ServiceUp(MemberInstance),
    ServiceChanged {
        listed: MemberInstance,
        /// The names of the fields that have changed.
        changed: Vec<String>,
    },
    ServiceDown {
        listed: MemberInstance,
        reason: GoneReason,
    },
    Error {
        reason: String,
    },
}

impl ClusterChange {
    /// The name of the event, the same in lines of text and of JSON.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::MemberUp(_) => "member_up",
            Self::MemberDown { .. } => "member_down",
            Self::MemberLeft(_) => "member_left",
            Self::MemberState(member) => state_event(member.state),
            Self::MemberTags(_) => "member_tags",
            Self::Network(event) => event.name,
            Self::ServiceUp(_) => "service_up",
            Self::ServiceChanged { .. } => "service_changed",
            Self::ServiceDown { .. } => "service_down",
            Self::Error { .. } => "error",
        }
    }
}

/// Returns the name of the event for a member's new state.
const fn state_event(state: MemberState) -> &'static str {
    match state {
        MemberState::Reachable => "member_reachable",
        MemberState::Suspect => "member_suspect",
        MemberState::Unreachable => "member_unreachable",
        MemberState::Down => "member_down",
        MemberState::Left => "member_left",
    }
}

/// An instance with the member where it is registered.
#[derive(Clone, Debug)]
pub struct MemberInstance {
    pub member: Arc<str>,
    pub member_id: NodeId,
    pub instance: Arc<Instance>,
}

/// A difference between the view and what was printed. An instance stays packed until its turn comes.
#[derive(Debug)]
pub enum ViewDifference {
    Change(Box<ClusterChange>),
    Present(NodeId, PackedInstance),
    Gone(NodeId, PackedInstance, GoneReason),
}

/// How the instances of one member in a view relate to those that were reported.
#[derive(Default)]
struct ComparedInstances {
    /// How many of the reported ids the view has.
    known_ids: usize,
    /// The records that were not reported, sorted by id.
    new: Vec<PackedInstance>,
}

fn present_instances(services: &[Arc<Service>]) -> impl Iterator<Item = (NodeId, &PackedInstance)> {
    let present = services.iter().flat_map(|service| service.packed()).filter(|one| one.is_present);
    present.map(|one| (one.member.peer.id, &one.instance))
}

/// The state of the cluster as it was printed so far. The node first subscribes to events and then reads the view, so
/// that it misses no change. This type removes the changes that the node gets from both.
#[derive(Default, Debug)]
pub struct ReportedState {
    is_ready: bool,
    present: BTreeMap<NodeId, Arc<Member>>,
    /// The names of members. A name is kept while the member is present or one of its instances is reported as up.
    names: BTreeMap<NodeId, Arc<str>>,
    /// The instances of each member that has some.
    instances: BTreeMap<NodeId, InstanceSet>,
}

impl ReportedState {
    /// The change to print if a member has other tags than were reported. Call this before the member is taken into
    /// account: one event can change both its tags and its state.
    pub fn tag_change(&self, member: &Arc<Member>) -> Option<ClusterChange> {
        let known = self.present.get(&member.peer.id).filter(|known| known.peer.is_same_start(&member.peer))?;
        (known.tags != member.tags).then(|| ClusterChange::MemberTags(Arc::clone(member)))
    }

    /// Whether the instance was reported for this service, and not as gone.
    pub fn lists(&self, owner: NodeId, id: &Key, service: &str) -> bool {
        self.instances.get(&owner).and_then(|reported| reported.get(id)).is_some_and(|one| one.service() == service)
    }

    /// Takes an event into account. Returns the change to print, if there is one.
    pub fn handle_report(&mut self, report: Report) -> Option<ClusterChange> {
        match report {
            Report::Event(event) => self.handle_event(event),
            Report::Up { owner, instance } | Report::Changed { owner, instance, .. } => {
                self.instance_present(owner, instance)
            }
            Report::HandOver { .. } => None,
            Report::Down { owner, instance, reason } => self.instance_gone(owner, instance.id(), reason),
        }
    }

    /// Takes a difference into account. Returns the change to print, if there is one.
    pub fn handle_difference(&mut self, difference: ViewDifference) -> Option<ClusterChange> {
        match difference {
            ViewDifference::Change(change) => Some(*change),
            ViewDifference::Present(owner, instance) => self.instance_present(owner, instance),
            ViewDifference::Gone(owner, instance, reason) => self.instance_gone(owner, instance.id(), reason),
        }
    }

    fn handle_event(&mut self, event: Event) -> Option<ClusterChange> {
        match event {
            Event::Ready => self.ready(),
            Event::MemberUp(member) => self.member_up(member),
            Event::MemberChanged(member) => {
                let known = self.present.get_mut(&member.peer.id)?;
                self.names.insert(member.peer.id, Arc::clone(&member.name));
                let before = std::mem::replace(known, Arc::clone(&member));
                (before.state != member.state).then_some(ClusterChange::MemberState(member))
            }
            Event::MemberDown(member) => {
                self.member_gone(member.peer.id)?;
                Some(self.member_down(member, None))
            }
            Event::MemberLeft(member) => {
                self.member_gone(member.peer.id)?;
                Some(ClusterChange::MemberLeft(member))
            }
            // Usually the member was reported as down long before. If not, another member has taken its address.
            Event::MemberForgotten(member) => {
                self.member_gone(member.peer.id)?;
                Some(self.member_down(member, Some(GoneReason::Forgotten)))
            }
            Event::Warning(warning) => {
                Some(ClusterChange::Error { reason: tidings::internal::warning_text(&warning, None) })
            }
            // A fatal event ends the process, which prints the reason.
            other => NetworkEvent::classify(&other).map(ClusterChange::Network),
        }
    }

    /// Compares the view with what was reported so far and returns the differences: everything at the start, and later
    /// the changes whose events were missed. Each must then be [handled](Self::handle_difference), in this order.
    pub fn compare_with_view(
        &mut self,
        is_ready: bool,
        members: &Members,
        services: &[Arc<Service>],
    ) -> impl Iterator<Item = ViewDifference> + use<> {
        let compared = self.compare_instances(services);
        let present: BTreeSet<_> = members.iter().filter(|m| m.state.is_present()).map(|m| m.peer.id).collect();
        let listed: BTreeMap<_, _> = members.iter().map(|member| (member.peer.id, &**member)).collect();
        let whole = |change| ViewDifference::Change(Box::new(change));
        let mut differences: Vec<_> = is_ready.then(|| self.ready()).flatten().map(whole).into_iter().collect();
        for (owner, old) in self.unlisted_instances(services, &compared) {
            let reason = self.why_gone(owner, listed.get(&owner).copied());
            differences.push(ViewDifference::Gone(owner, old, reason));
        }
        differences.extend(self.compare_members(members, &present).into_iter().map(whole));
        let new = compared
            .into_iter()
            .flat_map(|(owner, of_owner)| of_owner.new.into_iter().map(move |one| ViewDifference::Present(owner, one)));
        differences.into_iter().chain(new)
    }

    /// Why an instance of `owner` is missing in a view that lists this member as `now`.
    fn why_gone(&self, owner: NodeId, now: Option<&Member>) -> GoneReason {
        // Members that have left are removed from a view at once.
        let Some(now) = now else { return GoneReason::OwnerLeft };
        match self.present.get(&owner) {
            _ if !now.state.is_present() => GoneReason::OwnerDown,
            Some(reported) if !reported.peer.is_same_start(&now.peer) => GoneReason::OwnerRestarted,
            _ => GoneReason::Withdrawn,
        }
    }

    /// This makes no copy of the whole view, because the allocator would keep its memory.
    fn compare_instances(&self, services: &[Arc<Service>]) -> BTreeMap<NodeId, ComparedInstances> {
        let mut compared: BTreeMap<_, ComparedInstances> = BTreeMap::new();
        for (owner, one) in present_instances(services) {
            let reported = self.instances.get(&owner).and_then(|reported| reported.get(one.id()));
            let of_owner = compared.entry(owner).or_default();
            // An instance that is moving to another service may be in both snapshots, and must not count twice.
            let is_known = reported.is_some_and(|known| known.is_same(one) || known.service() == one.service());
            of_owner.known_ids += usize::from(is_known);
            if !reported.is_some_and(|known| known.is_same(one)) {
                of_owner.new.push(one.clone());
            }
        }
        compared.values_mut().for_each(|of_owner| of_owner.new.sort_unstable_by(|a, b| a.id().cmp(b.id())));
        compared
    }

    /// The reported instances whose ids the view lacks, sorted by owner and id.
    fn unlisted_instances(
        &self,
        services: &[Arc<Service>],
        compared: &BTreeMap<NodeId, ComparedInstances>,
    ) -> Vec<(NodeId, PackedInstance)> {
        let known_ids = |owner| compared.get(owner).map_or(0, |of_owner| of_owner.known_ids);
        let with_losses = self.instances.iter().filter(|(owner, reported)| known_ids(*owner) < reported.len());
        let mut unlisted: BTreeMap<_, _> =
            with_losses.map(|(owner, reported)| (*owner, reported.clone())).collect_tree();
        for (owner, one) in present_instances(services) {
            if let Some(of_owner) = unlisted.get_mut(&owner) {
                of_owner.take(one.id());
            }
        }
        unlisted.iter().flat_map(|(owner, of_owner)| of_owner.iter().map(|one| (*owner, one.clone()))).collect()
    }

    fn compare_members(&mut self, members: &Members, present: &BTreeSet<NodeId>) -> Vec<ClusterChange> {
        let mut changes = Vec::new();
        let gone: Vec<_> = self.present.values().filter(|m| !present.contains(&m.peer.id)).cloned().collect();
        for member in gone {
            self.member_gone(member.peer.id);
            let is_kept = members.iter().any(|m| m.peer.id == member.peer.id);
            // A view still contains members that are down. Members that have left are removed immediately.
            changes.push(if is_kept { self.member_down(member, None) } else { ClusterChange::MemberLeft(member) });
        }
        for member in members.iter().filter(|m| m.state.is_present()) {
            let was = self.present.get(&member.peer.id).map_or(MemberState::Reachable, |before| before.state);
            changes.extend(self.tag_change(member));
            changes.extend(self.member_up(Arc::clone(member)));
            if was != member.state {
                changes.push(ClusterChange::MemberState(Arc::clone(member)));
            }
        }
        changes
    }

    fn ready(&mut self) -> Option<ClusterChange> {
        let was_ready = std::mem::replace(&mut self.is_ready, true);
        (!was_ready).then_some(ClusterChange::Ready)
    }

    fn member_up(&mut self, member: Arc<Member>) -> Option<ClusterChange> {
        let id = member.peer.id;
        self.names.insert(id, Arc::clone(&member.name));
        let before = self.present.insert(id, Arc::clone(&member));
        let is_known = before.is_some_and(|before| before.peer.is_same_start(&member.peer));
        (!is_known).then_some(ClusterChange::MemberUp(member))
    }

    fn member_down(&self, member: Arc<Member>, reason: Option<GoneReason>) -> ClusterChange {
        ClusterChange::MemberDown { is_replaced: is_replaced(&member, self.present.values()), member, reason }
    }

    fn member_gone(&mut self, id: NodeId) -> Option<Arc<Member>> {
        let member = self.present.remove(&id);
        self.forget_name(id);
        member
    }

    fn instance_present(&mut self, owner: NodeId, instance: PackedInstance) -> Option<ClusterChange> {
        let before = self.instances.entry(owner).or_default().replace(instance.clone());
        if before.as_ref().is_some_and(|before| before.is_same(&instance) || *before == instance) {
            return None;
        }
        let listed = self.listed(owner, instance.unpack());
        let Some(before) = before else { return Some(ClusterChange::ServiceUp(listed)) };
        let changed = changed_between(&before.unpack(), &listed.instance);
        Some(ClusterChange::ServiceChanged { listed, changed })
    }

    fn instance_gone(&mut self, owner: NodeId, id: &Key, reason: GoneReason) -> Option<ClusterChange> {
        let reported = self.instances.get_mut(&owner)?;
        let instance = reported.take(id)?;
        if reported.is_empty() {
            self.instances.remove(&owner);
        }
        let listed = self.listed(owner, instance.unpack());
        self.forget_name(owner);
        Some(ClusterChange::ServiceDown { listed, reason })
    }

    fn listed(&self, owner: NodeId, instance: Arc<Instance>) -> MemberInstance {
        let node = instance.origin.as_ref().map(|origin| &origin.node);
        let member = node.or_else(|| self.names.get(&owner)).cloned().unwrap_or_else(|| Arc::from(owner.to_string()));
        MemberInstance { member, member_id: owner, instance }
    }

    fn forget_name(&mut self, id: NodeId) {
        if !self.present.contains_key(&id) && !self.instances.contains_key(&id) {
            self.names.remove(&id);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use tidings_core::membership::{Generation, Peer};
    use tidings_core::view::View;

    use super::*;

    fn member(id: u64, state: MemberState) -> Arc<Member> {
        let addr = SocketAddr::from(([127, 0, 0, 1], 7900));
        let peer = Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: id };
        Arc::new(Member::new(peer, format!("n{id}")).with_state(state))
    }

    fn web(weight: u32) -> Arc<Instance> {
        let addr = SocketAddr::from(([127, 0, 0, 1], 80));
        Arc::new(Instance::new("web", addr).unwrap().with_id("web-1").with_weight(weight))
    }

    fn up(id: u64) -> Event {
        Event::MemberUp(member(id, MemberState::Reachable))
    }

    fn instance_up(id: u64, weight: u32) -> Event {
        Event::ServiceUp { owner: NodeId(id), instance: web(weight) }
    }

    /// Applies the events to the view and returns the changes that a comparison with the view then gives.
    fn look(told: &mut ReportedState, view: &mut View, events: &[Event]) -> Vec<ClusterChange> {
        events.iter().for_each(|event| view.apply(event));
        view.publish();
        let reader = view.reader();
        let differences = told.compare_with_view(true, &reader.members(), &reader.services());
        differences.filter_map(|difference| told.handle_difference(difference)).collect()
    }

    #[test]
    fn events_repeat_no_change_that_the_view_showed() {
        let (mut told, mut view) = (ReportedState::default(), View::new());
        let events = [up(1), instance_up(1, 1)];
        let changes = look(&mut told, &mut view, &events);
        assert!(
            matches!(&changes[..], [ClusterChange::Ready, ClusterChange::MemberUp(_), ClusterChange::ServiceUp(_)]),
            "{changes:?}"
        );
        for event in events.into_iter().chain([Event::Ready]) {
            assert!(told.handle_report(event.into()).is_none());
        }
    }

    #[test]
    fn a_comparison_with_the_view_replaces_lost_events() {
        let (mut told, mut view) = (ReportedState::default(), View::new());
        look(&mut told, &mut view, &[up(1), up(2), up(3), instance_up(1, 1), instance_up(2, 1)]);
        let lost = [
            Event::MemberLeft(member(2, MemberState::Left)),
            Event::MemberDown(member(3, MemberState::Down)),
            Event::ServiceChanged { owner: NodeId(1), before: web(1), instance: web(2) },
            up(4),
        ];
        let changes = look(&mut told, &mut view, &lost);
        let [
            ClusterChange::ServiceDown { listed, .. },
            ClusterChange::MemberLeft(two),
            ClusterChange::MemberDown { member: three, .. },
            ClusterChange::MemberUp(four),
            ClusterChange::ServiceChanged { listed: heavier, changed },
        ] = &changes[..]
        else {
            panic!("{changes:?}")
        };
        assert_eq!((&*listed.member, &*two.name, &*three.name, &*four.name), ("n2", "n2", "n3", "n4"));
        assert_eq!((heavier.instance.weight, &changed[..]), (2, &["weight".to_owned()][..]));
        assert!(look(&mut told, &mut view, &[]).is_empty());
    }

    #[test]
    fn an_instance_keeps_its_members_name_until_it_is_reported_as_gone() {
        let mut told = ReportedState::default();
        for event in [up(1), instance_up(1, 1), Event::MemberLeft(member(1, MemberState::Left))] {
            assert!(told.handle_report(event.into()).is_some());
        }
        let gone = Event::ServiceDown { owner: NodeId(1), instance: web(1), reason: GoneReason::OwnerLeft };
        let Some(ClusterChange::ServiceDown { listed, .. }) = told.handle_report(gone.into()) else { panic!() };
        assert_eq!(&*listed.member, "n1");
        assert!(told.names.is_empty(), "nothing is kept of who is gone");
    }

    #[test]
    fn a_member_that_is_declared_down_after_its_successor_has_joined_is_told_apart() {
        let mut told = ReportedState::default();
        let successor = Member::new(member(2, MemberState::Reachable).peer, "n1").with_state(MemberState::Reachable);
        for event in [up(1), up(3), Event::MemberUp(Arc::new(successor))] {
            told.handle_event(event);
        }
        let is_replaced = [1, 3].map(|id| {
            let change = told.handle_event(Event::MemberDown(member(id, MemberState::Down)));
            matches!(change, Some(ClusterChange::MemberDown { is_replaced: true, .. }))
        });
        assert_eq!(is_replaced, [true, false]);
    }

    #[test]
    fn a_member_that_is_forgotten_while_up_is_told_as_down() {
        let mut told = ReportedState::default();
        assert!(told.handle_event(up(1)).is_some());
        let forgotten = || Event::MemberForgotten(member(1, MemberState::Reachable));
        let change = told.handle_event(forgotten());
        assert!(matches!(change, Some(ClusterChange::MemberDown { reason: Some(GoneReason::Forgotten), .. })));
        assert!(told.handle_event(forgotten()).is_none());
    }
}
