//! Turns the events of a member into sentences about what they mean for callers.
//!
//! The view may be ahead of the events, and would hide a short drain. So the writer keeps the state that the events
//! give.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::explain::why_not_serving;
use super::types::PastEvent;
use tidings::registry::DRAIN_TIMED_OUT_TAG;
use tidings_core::effect::{Event, GoneReason};
use tidings_core::membership::{Member, MemberState, NodeId};
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::view::{Status, ViewReader};

impl PastEvent {
    pub(super) fn new(event: &'static str, text: impl Into<String>) -> Self {
        Self { event: event.into(), text: text.into(), ..Self::default() }
    }

    /// Whether the event is about a whole service or the network.
    pub(super) fn is_major(&self) -> bool {
        !self.event.starts_with("member_") && !self.event.starts_with("instance_")
    }

    fn about(self, owner: NodeId, instance: Option<&Instance>) -> Self {
        let [service, namespace, group] = instance.map(scoped_name).unwrap_or_default();
        let (instance, member_id) = (instance.map(|instance| instance.id.clone()), Some(owner.to_string()));
        Self { service, namespace, group, instance, member_id, ..self }
    }
}

type ScopedName = [Option<Arc<str>>; 3];

fn scoped_name(instance: &Instance) -> ScopedName {
    [Some(Arc::clone(&instance.service)), instance.namespace.clone(), instance.group.clone()]
}

#[derive(Default)]
pub(super) struct PastEventWriter {
    members: BTreeMap<NodeId, FollowedMember>,
    /// The number of instances that get calls, for each service that has some.
    serving: BTreeMap<ScopedName, usize>,
    /// What arrives during the join has not just happened.
    is_joining: bool,
    written: Vec<PastEvent>,
}

#[derive(Default)]
struct FollowedMember {
    name: Arc<str>,
    /// Grows with each start of the member.
    epoch: u64,
    /// Why the instances of the member get no calls. A suspicion of this agent alone does not count.
    why_out: Option<String>,
    has_drain_timed_out: bool,
    /// Each instance, and why it gets no calls.
    instances: BTreeMap<Key, (Arc<Instance>, Option<String>)>,
}

impl PastEventWriter {
    pub(super) fn new(reader: &ViewReader) -> Self {
        let mut writer = Self { is_joining: reader.status() == Status::Joining, ..Self::default() };
        reader.members().iter().for_each(|member| writer.set_member(member, None));
        for one in reader.services().iter().flat_map(|service| service.all()) {
            writer.set_instance(one.member.peer.id, &one.instance);
        }
        Self { written: Vec::new(), ..writer }
    }

    /// Returns what is worth keeping of an event. `reason` says why its member is unreachable.
    pub(super) fn apply(&mut self, event: &Event, reason: Option<String>) -> Vec<PastEvent> {
        match event {
            Event::Ready => self.is_joining = false,
            Event::MemberUp(member) | Event::MemberChanged(member) => self.set_member(member, reason),
            Event::MemberDown(member) => {
                self.set_member(member, None);
                self.write_member("member_down", member, "is declared down");
            }
            Event::MemberLeft(member) => {
                self.remove_member(member.peer.id, GoneReason::OwnerLeft);
                self.write_member("member_left", member, "has left");
            }
            Event::MemberForgotten(member) => self.remove_member(member.peer.id, GoneReason::Forgotten),
            Event::ServiceUp { owner, instance } | Event::ServiceChanged { owner, instance, .. } => {
                self.set_instance(*owner, instance);
            }
            Event::ServiceDown { reason: GoneReason::OwnerDown, .. } => {}
            Event::ServiceDown { owner, instance, reason } => self.remove_instance(*owner, &instance.id, *reason),
            _ => self.written.extend(of_network(event)),
        }
        self.written.drain(..).filter(|_| !self.is_joining).collect()
    }

    fn set_member(&mut self, member: &Member, reason: Option<String>) {
        let (id, is_out) = (member.peer.id, !matches!(member.state, MemberState::Reachable | MemberState::Suspect));
        let followed = self.members.entry(id).or_default();
        followed.has_drain_timed_out = member.tags.get(DRAIN_TIMED_OUT_TAG).is_some();
        let is_new = std::mem::replace(&mut followed.name, Arc::clone(&member.name)).is_empty();
        let is_restarted = std::mem::replace(&mut followed.epoch, member.peer.epoch()) != followed.epoch && !is_new;
        let (event, what) = match (followed.why_out.is_some(), is_out) {
            (false, true) => {
                let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
                ("member_unreachable", format!("is unreachable{reason}"))
            }
            (_, false) if is_restarted => ("member_returned", "has restarted".to_owned()),
            (true, false) => ("member_returned", "is reachable again".to_owned()),
            _ if is_new => ("member_joined", "has joined".to_owned()),
            _ => return,
        };
        followed.why_out = is_out.then(|| format!("its member {what}"));
        let instances: Vec<_> = followed.instances.values().map(|(instance, _)| Arc::clone(instance)).collect();
        self.write_member(event, member, &what);
        instances.iter().for_each(|instance| self.set_instance(id, instance));
    }

    fn remove_member(&mut self, id: NodeId, reason: GoneReason) {
        let keys: Vec<_> =
            self.members.get(&id).into_iter().flat_map(|member| member.instances.keys()).cloned().collect();
        keys.iter().for_each(|key| self.remove_instance(id, key, reason));
        self.members.remove(&id);
    }

    fn write_member(&mut self, event: &'static str, member: &Member, what: &str) {
        self.written.push(PastEvent::new(event, format!("{} {what}", member.name)).about(member.peer.id, None));
    }

    fn set_instance(&mut self, owner: NodeId, instance: &Arc<Instance>) {
        let old = self.members.get(&owner).and_then(|member| member.instances.get(&instance.id));
        if old.is_some_and(|(old, _)| scoped_name(old) != scoped_name(instance)) {
            self.remove_instance(owner, &instance.id, GoneReason::Withdrawn);
        }
        let member = self.members.entry(owner).or_default();
        let why_out = member.why_out.clone().or_else(|| why_not_serving(instance));
        let before = member.instances.insert(instance.id.clone(), (Arc::clone(instance), why_out.clone()));
        let before = before.map(|(_, why_out)| why_out);
        let is_draining = instance.status == InstanceStatus::Draining && member.why_out.is_none();
        let (event, what) = match (&before, &why_out) {
            (Some(before), now) if before == now => return,
            (None, None) => ("instance_registered", "is registered".to_owned()),
            (None, Some(why)) => ("instance_waiting", format!("is registered, but {why}")),
            (Some(_), None) => ("instance_healthy", "gets calls".to_owned()),
            (Some(_), Some(_)) if is_draining => ("instance_draining", "is draining".to_owned()),
            (Some(None), Some(why)) if member.why_out.is_some() => {
                ("instance_out", format!("is out without a drain, because {why}"))
            }
            (Some(_), Some(why)) => ("instance_out", format!("gets no calls, because {why}")),
        };
        let change = isize::from(why_out.is_none()) - isize::from(before == Some(None));
        self.write_instance(PastEvent::new(event, what), owner, instance, change);
    }

    fn remove_instance(&mut self, owner: NodeId, id: &Key, reason: GoneReason) {
        let Some((instance, why_out)) = self.members.get_mut(&owner).and_then(|member| member.instances.remove(id))
        else {
            return;
        };
        let is_by_owner = matches!(reason, GoneReason::Withdrawn | GoneReason::OwnerLeft);
        let is_drained = is_by_owner && instance.status == InstanceStatus::Draining;
        let (event, what) = match &why_out {
            _ if is_drained && self.members[&owner].has_drain_timed_out => {
                ("instance_drain_timed_out", "was withdrawn after a drain that timed out: calls may have been cut off")
            }
            _ if is_drained => ("instance_drained", "was withdrawn after a drain"),
            Some(_) => ("instance_removed", "is no longer listed"),
            None if is_by_owner => ("instance_not_drained", "was withdrawn without a drain"),
            None => ("instance_not_drained", "is gone without a drain: its member was restarted or replaced"),
        };
        self.write_instance(PastEvent::new(event, what), owner, &instance, -isize::from(why_out.is_none()));
    }

    /// Writes an event of an instance, and one of its service if that gains its first or loses its last instance.
    /// `change` is by how much the number of instances that get calls has grown.
    fn write_instance(&mut self, event: PastEvent, owner: NodeId, instance: &Instance, change: isize) {
        let (service, member) = (&instance.service, &self.members[&owner].name);
        let version = instance.version.as_ref().map(|version| format!(" {version}")).unwrap_or_default();
        let scope = [("namespace", &instance.namespace), ("group", &instance.group)];
        let scope = scope.into_iter().filter_map(|(what, name)| Some(format!(" {what}={}", name.as_ref()?)));
        let service = format!("{service}{}", scope.collect::<String>());
        let text = format!("{service}{version} on {member} ({}) {}", instance.address, event.text);
        let before = self.serving.remove(&scoped_name(instance)).unwrap_or(0);
        let now = before.saturating_add_signed(change);
        self.serving.extend((now > 0).then(|| (scoped_name(instance), now)));
        let of_service = match (before, now) {
            (1, 0) => Some(PastEvent::new("service_lost", format!("{service} has lost its last healthy instance"))),
            (0, 1) => Some(PastEvent::new("service_available", format!("{service} has a healthy instance"))),
            _ => None,
        };
        let events = [PastEvent { text, ..event }].into_iter().chain(of_service);
        self.written.extend(events.map(|event| event.about(owner, Some(instance))));
    }
}

fn of_network(event: &Event) -> Option<PastEvent> {
    Some(match event {
        Event::PartitionSuspected(sides) => {
            PastEvent::new("partition_suspected", format!("a network partition is suspected: {sides}"))
        }
        Event::PartitionOver => PastEvent::new("partition_over", "the suspected partition is over"),
        Event::CutOff(true) => PastEvent::new("isolated", "no other member answers this agent"),
        Event::CutOff(false) => PastEvent::new("rejoined", "other members answer this agent again"),
        Event::Warning(warning) => PastEvent::new("member_warning", warning.to_string()),
        _ => return None,
    })
}
