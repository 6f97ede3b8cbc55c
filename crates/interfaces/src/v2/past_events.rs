//! Turns the events of a member into sentences about what they mean for callers.
//!
//! The view may be ahead of the events, and would hide a short drain. So the writer keeps the state that the events
//! give.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::explain::why_not_serving;
use super::types::PastEvent;
use tidings::internal::DRAIN_TIMED_OUT_TAG;
use tidings_agent_runtime::catalog::outages::{ScopedServiceName, ServiceOutages, is_draining};
use tidings_agent_runtime::services::{NOT_DRAINED_TAG, PROGRAM_ENDED_TAG, PROGRAM_KILLED_TAG};
use tidings_agent_runtime::verdicts::network_event::NetworkEvent;
use tidings_core::effect::{Event, GoneReason, Report};
use tidings_core::ledger::metadata::is_at_stand_in;
use tidings_core::membership::{Member, MemberState, NodeId};
use tidings_core::records::{Instance, InstanceSet, InstanceStatus, Key, PackedInstance};
use tidings_core::sources::Origin;
use tidings_core::view::{Status, ViewReader};

pub(super) const WEIGHT_CHANGED: &str = "instance_weight_changed";

/// An event of the history. Most are pushed out before a client asks for them, so their instances stay packed.
pub(super) struct KeptEvent {
    /// Its text lacks the subject if there is an `instance`.
    pub(super) event: PastEvent,
    instance: Option<NamedInstance>,
}

#[derive(Clone)]
struct NamedInstance {
    owner: NodeId,
    owner_name: Arc<str>,
    packed: PackedInstance,
}

impl KeptEvent {
    pub(super) fn new(event: &'static str, text: impl Into<String>) -> Self {
        Self { event: PastEvent { event: event.into(), text: text.into(), ..PastEvent::default() }, instance: None }
    }

    /// Whether the event is about a whole service or the network.
    pub(super) fn is_major(&self) -> bool {
        !self.event.event.starts_with("member_") && !self.event.event.starts_with("instance_")
    }

    pub(super) fn service(&self) -> Option<&str> {
        self.instance.as_ref().map(|instance| instance.packed.service()).or(self.event.service.as_deref())
    }

    pub(super) fn to_json(&self) -> PastEvent {
        let Some(NamedInstance { owner, owner_name, packed }) = &self.instance else { return self.event.clone() };
        let Instance { service, namespace, group, id, version, address, .. } = &*packed.unpack();
        let scope = [("namespace", namespace), ("group", group)];
        let scope = scope.into_iter().filter_map(|(what, name)| Some(format!(" {what}={}", name.as_ref()?)));
        let mut subject = format!("{service}{}", scope.collect::<String>());
        if !self.is_major() {
            let version = version.as_ref().map(|version| format!(" {version}")).unwrap_or_default();
            subject = format!("{subject}{version} on {owner_name} ({address})");
        }
        PastEvent {
            text: format!("{subject} {}", self.event.text),
            service: Some(Arc::clone(service)),
            namespace: namespace.clone(),
            group: group.clone(),
            instance: Some(id.clone()),
            member_id: Some(owner.to_string()),
            ..self.event.clone()
        }
    }
}

fn scoped_name(instance: &PackedInstance) -> [Option<&str>; 3] {
    [Some(instance.service()), instance.namespace(), instance.group()]
}

#[derive(Default)]
pub(super) struct PastEventWriter {
    members: BTreeMap<NodeId, FollowedMember>,
    /// The member that has last joined or returned with each name.
    by_name: BTreeMap<Arc<str>, NodeId>,
    /// The number of healthy instances, for each service that has some.
    #[expect(clippy::disallowed_types, reason = "it is never listed")]
    serving: std::collections::HashMap<ScopedServiceName, usize>,
    /// What arrives during the join has not just happened.
    is_joining: bool,
    written: Vec<KeptEvent>,
    outages: Arc<ServiceOutages>,
}

#[derive(Default)]
struct FollowedMember {
    name: Arc<str>,
    /// Grows with each start of the member.
    epoch: u64,
    /// Why the instances of the member are not healthy. A suspicion of this agent alone does not count.
    why_out: Option<String>,
    has_drain_timed_out: bool,
    /// Whether the program of `tidings run` has stopped before the drain was over.
    has_stopped_early: bool,
    /// How the program of `tidings run` has ended, if that was outside a drain.
    program_end: Option<String>,
    /// The processes of that program that had to be killed.
    killed: Option<String>,
    instances: InstanceSet,
    /// Whether it stands for the node of imports. No event tells of its end.
    is_stand_in: bool,
    /// Its entries that stay listed until another agent serves them.
    in_hand_over: BTreeSet<Key>,
    /// Whether it is followed only for those.
    is_gone: bool,
}

impl FollowedMember {
    fn why_is_out(&self, instance: &PackedInstance) -> Option<String> {
        why_out(self.why_out.as_ref().filter(|_| !self.in_hand_over.contains(instance.id())), instance)
    }

    /// The instances that share the member's state.
    fn dependent_instances(&self) -> Vec<PackedInstance> {
        self.instances.iter().filter(|one| !self.in_hand_over.contains(one.id())).cloned().collect()
    }

    fn stand_in(origin: &Origin) -> Self {
        Self { name: format!("{} of {}", origin.node, origin.source).into(), is_stand_in: true, ..Self::default() }
    }
}

/// Why an instance is not healthy, given why those of its member are not.
fn why_out(of_member: Option<&String>, instance: &PackedInstance) -> Option<String> {
    of_member.cloned().or_else(|| if instance.is_serving() { None } else { why_not_serving(&instance.unpack()) })
}

impl PastEventWriter {
    pub(super) fn new(reader: &ViewReader, outages: Arc<ServiceOutages>) -> Self {
        let is_joining = reader.status() == Status::Joining;
        let mut writer = Self { is_joining: true, outages, ..Self::default() };
        reader.members().iter().for_each(|member| writer.set_member(member, None));
        for service in reader.services() {
            service.packed().for_each(|one| writer.set_instance(one.member.peer.id, &one.instance));
        }
        Self { written: Vec::new(), is_joining, ..writer }
    }

    pub(super) fn into_outages(self) -> Arc<ServiceOutages> {
        self.outages
    }

    /// Returns what is worth keeping of an event. `reason` says why its member is unreachable.
    pub(super) fn apply(&mut self, report: &Report, reason: Option<String>) -> Vec<KeptEvent> {
        match report {
            Report::Event(event) => self.apply_event(event, reason),
            Report::Up { owner, instance } | Report::Changed { owner, instance, .. } => {
                self.set_instance(*owner, instance);
            }
            Report::HandOver { owner, instance, begins } => self.set_hand_over(*owner, instance, *begins),
            Report::Down { reason: GoneReason::OwnerDown, .. } => {}
            Report::Down { owner, instance, reason } => self.remove_instance(*owner, instance.id(), *reason),
        }
        let written = std::mem::take(&mut self.written);
        if self.is_joining { Vec::new() } else { written }
    }

    fn apply_event(&mut self, event: &Event, reason: Option<String>) {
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
            _ => self.written.extend(of_network(event)),
        }
    }

    fn set_member(&mut self, member: &Member, reason: Option<String>) {
        let (id, is_out) = (member.peer.id, !matches!(member.state, MemberState::Reachable | MemberState::Suspect));
        if !is_out {
            self.by_name.insert(Arc::clone(&member.name), id);
        }
        let followed = self.members.entry(id).or_default();
        followed.is_gone = false;
        followed.has_drain_timed_out = member.tags.get(DRAIN_TIMED_OUT_TAG).is_some();
        followed.has_stopped_early = member.tags.get(NOT_DRAINED_TAG).is_some();
        let program_end = member.tags.get(PROGRAM_ENDED_TAG);
        followed.program_end = program_end.map(|how| format!("its program has ended with {how}"));
        followed.killed = member.tags.get(PROGRAM_KILLED_TAG).map(ToString::to_string);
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
        let was_out = std::mem::replace(&mut followed.why_out, is_out.then(|| format!("its member {what}")));
        let instances = followed.dependent_instances();
        self.write_member(event, member, &what);
        for instance in &instances {
            self.write_transition(id, instance, Some(why_out(was_out.as_ref(), instance)));
        }
    }

    fn remove_member(&mut self, id: NodeId, reason: GoneReason) {
        for instance in self.members.get(&id).map(FollowedMember::dependent_instances).unwrap_or_default() {
            self.remove_instance(id, instance.id(), reason);
        }
        let Some(gone) = self.members.get_mut(&id) else { return };
        gone.is_gone = true;
        if self.by_name.get(&gone.name) == Some(&id) {
            self.by_name.remove(&gone.name);
        }
        if gone.instances.is_empty() {
            self.members.remove(&id);
        }
    }

    fn set_hand_over(&mut self, owner: NodeId, instance: &PackedInstance, begins: bool) {
        let member = self.members.get_mut(&owner).filter(|member| member.instances.get(instance.id()).is_some());
        let Some(member) = member else { return };
        let before = member.why_is_out(instance);
        if begins {
            member.in_hand_over.insert(instance.id().clone());
        } else {
            member.in_hand_over.remove(instance.id());
        }
        self.write_transition(owner, instance, Some(before));
    }

    /// Whether another member has taken the name of one that does not answer.
    fn is_replaced(&self, id: NodeId) -> bool {
        let out = self.members.get(&id).filter(|member| member.why_out.is_some());
        out.and_then(|member| self.by_name.get(&member.name)).is_some_and(|latest| *latest != id)
    }

    /// The name of the owner of an instance in a sentence.
    fn owner_name(&self, id: NodeId) -> Arc<str> {
        let name = &self.members[&id].name;
        if self.is_replaced(id) { format!("the replaced {name}").into() } else { Arc::clone(name) }
    }

    fn write_member(&mut self, event: &'static str, member: &Member, what: &str) {
        let text = match self.is_replaced(member.peer.id) {
            true => format!("the replaced {} at {} {what}", member.name, member.peer.addr),
            false => format!("{} {what}", member.name),
        };
        let mut kept = KeptEvent::new(event, text);
        kept.event.member_id = Some(member.peer.id.to_string());
        self.written.push(kept);
    }

    fn set_instance(&mut self, owner: NodeId, instance: &PackedInstance) {
        let old = self.members.get(&owner).and_then(|member| member.instances.get(instance.id()));
        if old.is_some_and(|old| scoped_name(old) != scoped_name(instance)) {
            self.remove_instance(owner, instance.id(), GoneReason::Withdrawn);
        }
        let stand_in = || instance.origin().map(|origin| FollowedMember::stand_in(&origin)).unwrap_or_default();
        let member = self.members.entry(owner).or_insert_with(stand_in);
        let old = member.instances.replace(instance.clone());
        let before = old.as_ref().map(|old| member.why_is_out(old));
        if let Some(old) = old.as_ref().filter(|old| !old.has_same_version_and_weight(instance)) {
            for event in changed_fields(&old.unpack(), &instance.unpack()) {
                self.write_instance(event, owner, instance, 0);
            }
        }
        if let Some(old) = old.filter(|old| !old.has_same_address(instance)) {
            let what = format!("has moved from {} to {}", old.unpack().address, instance.unpack().address);
            self.write_instance(KeptEvent::new("instance_moved", what), owner, instance, 0);
        }
        self.write_transition(owner, instance, before);
    }

    /// `before` says why the instance was not healthy so far. It is `None` for a new instance.
    fn write_transition(&mut self, owner: NodeId, instance: &PackedInstance, before: Option<Option<String>>) {
        let member = &self.members[&owner];
        let why_out = member.why_is_out(instance);
        let is_draining = is_draining(instance) && member.why_out.is_none();
        let (event, what) = match (&before, &why_out) {
            (Some(before), now) if before == now => return,
            (None, None) => ("instance_registered", "is registered".to_owned()),
            (None, Some(why)) => ("instance_waiting", format!("is registered, but {why}")),
            (Some(_), None) if !instance.has_weight() => ("instance_healthy", "is healthy, with weight 0".to_owned()),
            (Some(_), None) => ("instance_healthy", "gets calls".to_owned()),
            (Some(_), Some(_)) if is_draining => ("instance_draining", "is draining".to_owned()),
            (Some(None), Some(why)) if member.why_out.is_some() => {
                ("instance_out", format!("is out without a drain, because {why}"))
            }
            (Some(_), Some(why)) => {
                ("instance_out", format!("is out, because {}", member.program_end.as_ref().unwrap_or(why)))
            }
        };
        let change = isize::from(why_out.is_none()) - isize::from(before == Some(None));
        self.write_instance(KeptEvent::new(event, &what), owner, instance, change);
        // The view loses an instance before its removal arrives here. So the loss is noted as soon as it fails.
        if before.is_some() {
            self.note_outage(owner, instance, || (!is_retired(instance)).then_some(what));
        }
    }

    fn remove_instance(&mut self, owner: NodeId, id: &Key, reason: GoneReason) {
        let Some(member) = self.members.get_mut(&owner) else { return };
        let Some(instance) = member.instances.take(id) else { return };
        let why_out = member.why_is_out(&instance);
        let was_in_hand_over = member.in_hand_over.remove(id);
        let program_end = member.program_end.clone();
        // An agent also withdraws instances that have failed. One that never worked is no loss.
        let is_deregistered = (reason == GoneReason::Withdrawn || member.is_stand_in)
            && (why_out.is_none() || !self.outages.has_seen_loss(&instance));
        let is_by_owner = matches!(reason, GoneReason::Withdrawn | GoneReason::OwnerLeft);
        let is_drained = is_by_owner && is_draining(&instance) && program_end.is_none();
        let (event, what) = match &why_out {
            _ if is_by_owner && self.members[&owner].has_stopped_early => (
                "instance_not_drained",
                "was withdrawn without a drain: its program stopped before tidings run told it to",
            ),
            _ if is_drained && self.members[&owner].has_drain_timed_out => {
                ("instance_drain_timed_out", "was withdrawn after a drain that timed out: calls may have been cut off")
            }
            _ if is_drained => ("instance_drained", "was withdrawn after a drain"),
            Some(_) => ("instance_removed", "is no longer listed"),
            None if was_in_hand_over || is_at_stand_in(&instance.unpack(), owner) => {
                ("instance_removed", "is no longer listed with that agent")
            }
            None if self.members[&owner].is_stand_in => ("instance_removed", "is no longer listed"),
            None if is_by_owner => ("instance_not_drained", "was withdrawn without a drain"),
            None => ("instance_not_drained", "is gone without a drain: its member was restarted or replaced"),
        };
        let because = |why: Option<&String>| why.map_or_else(|| what.to_owned(), |why| format!("{what}: {why}"));
        let killed = self.members[&owner].killed.as_ref().map(|killed| format!("; {killed} had to be killed"));
        let removal = KeptEvent::new(event, because(program_end.as_ref()) + &killed.unwrap_or_default());
        self.write_instance(removal, owner, &instance, -isize::from(why_out.is_none()));
        self.note_outage(owner, &instance, || {
            let has_failed = program_end.is_some() || !(is_deregistered || is_retired(&instance));
            has_failed.then(|| because(program_end.as_ref().or(why_out.as_ref())))
        });
        let member = &self.members[&owner];
        if (member.is_stand_in || member.is_gone) && member.instances.is_empty() {
            self.members.remove(&owner);
        }
    }

    /// Notes why a service has no healthy instance, if that is so. `failure` says what has happened to this instance,
    /// or returns `None` if it was taken out on purpose.
    fn note_outage(&self, owner: NodeId, instance: &PackedInstance, failure: impl FnOnce() -> Option<String>) {
        if self.is_joining || self.serving.contains_key(&ScopedServiceName::of(instance)) {
            return;
        }
        let Some(what) = failure() else { return self.outages.note_retirement(owner, instance) };
        let reason = format!("{} on {} {what}", instance.service(), self.owner_name(owner));
        self.outages.note_failure(owner, instance, &reason);
    }

    /// Writes an event of an instance, and one of its service if that gains its first or loses its last instance.
    /// `change` is by how much the number of healthy instances has grown.
    fn write_instance(&mut self, event: KeptEvent, owner: NodeId, instance: &PackedInstance, change: isize) {
        let name = ScopedServiceName::of(instance);
        let count = self.serving.entry(name.clone()).or_default();
        let (before, now) = (*count, count.saturating_add_signed(change));
        *count = now;
        if now == 0 {
            self.serving.remove(&name);
        } else if before == 0 {
            self.outages.note_recovery(&name);
        }
        if self.is_joining {
            return;
        }
        let of_service = match (before, now) {
            (1, 0) => Some(KeptEvent::new("service_lost", "has lost its last healthy instance")),
            (0, 1) => Some(KeptEvent::new("service_available", "has a healthy instance")),
            _ => None,
        };
        let named = NamedInstance { owner, owner_name: self.owner_name(owner), packed: instance.clone() };
        let events = [event].into_iter().chain(of_service);
        self.written.extend(events.map(|event| KeptEvent { instance: Some(named.clone()), ..event }));
    }
}

fn changed_fields(before: &Instance, now: &Instance) -> impl Iterator<Item = KeptEvent> + use<> {
    let effect = if now.weight == 0 { ", so it gets no calls" } else { "" };
    let [old_weight, new_weight] = [before, now].map(Instance::exact_weight);
    let weight = || format!("has changed its weight from {old_weight} to {new_weight}{effect}");
    let [old, new] = [before, now].map(|instance| instance.version.as_deref().unwrap_or("none"));
    let version = || format!("has changed its version from {old} to {new}");
    let weight = (old_weight != new_weight).then(|| KeptEvent::new(WEIGHT_CHANGED, weight()));
    weight.into_iter().chain((old != new).then(|| KeptEvent::new("instance_version_changed", version())))
}

/// Whether an operator has taken the instance out.
fn is_retired(instance: &PackedInstance) -> bool {
    matches!(instance.unpack().status, InstanceStatus::Draining | InstanceStatus::Maintenance(_))
}

fn of_network(event: &Event) -> Option<KeptEvent> {
    if let Event::Warning(warning) = event {
        return Some(KeptEvent::new("member_warning", tidings::internal::warning_text(warning, None)));
    }
    let NetworkEvent { name, service, sentence, .. } = NetworkEvent::classify(event)?;
    let mut kept = KeptEvent::new(name, sentence);
    kept.event.service = service;
    Some(kept)
}
