//! Publishes the events of a node: to the view, to the log, and to all callers that wait for an event.

mod absence_log;
mod lifecycle_log;

use std::net::IpAddr;
use std::sync::Arc;

use tokio::sync::oneshot;

use self::absence_log::AbsenceLog;
use self::lifecycle_log::LifecycleLog;
use super::shared_state::SharedDriverState;
use crate::NODE_LOG;
use crate::host::interfaces;
use tidings_core::effect::{DeliveryResult, Event, GoneReason, InputError, KeyProblem, Report, Warning};
use tidings_core::membership::NodeId;
use tidings_core::records::Key;
use tidings_core::sorted_map::{SortedMap, SortedSet};
use tidings_core::sources::{ImportChanges, SourceStatus};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{OwnBridges, OwnMachine, Sizes, StopReason, View};

/// Collects events, and publishes them together.
pub(super) struct EventPublisher {
    view: View,
    /// The advertised address that the view was last told of.
    own_ip: Option<IpAddr>,
    bridges: OwnBridges,
    lifecycle: LifecycleLog,
    absences: AbsenceLog,
    shared: Arc<SharedDriverState>,
    unpublished: Vec<Report>,
    /// Callers that wait until a member is forgotten.
    forget_waiters: SortedMap<NodeId, Vec<oneshot::Sender<Result<(), InputError>>>>,
    /// Callers that wait until all members have confirmed the record of an instance, or a drain (`None`).
    confirm_waiters: Vec<(Option<Key>, oneshot::Sender<Arc<DeliveryResult>>)>,
    stop: Option<StopReason>,
    /// Whether members came, went or changed since the last `take_members_changed`.
    members_changed: bool,
    /// Whether the view should be saved again, since the last `take_changed_services`.
    services_changed: bool,
    /// The services that were published since then; `None` before the first call, which only a member with a data
    /// directory makes.
    changed_services: Option<SortedSet<Arc<str>>>,
}

impl EventPublisher {
    pub(super) fn new(view: View, shared: Arc<SharedDriverState>) -> Self {
        Self {
            view,
            own_ip: None,
            bridges: OwnBridges::default(),
            lifecycle: LifecycleLog::start(&shared),
            absences: AbsenceLog::new(shared.clock.now()),
            shared,
            unpublished: Vec::new(),
            forget_waiters: SortedMap::new(),
            confirm_waiters: Vec::new(),
            stop: None,
            members_changed: false,
            services_changed: false,
            changed_services: None,
        }
    }

    /// Tells the view of the address that this member advertises.
    pub(super) fn set_own_ip(&mut self, ip: IpAddr) {
        if self.own_ip.replace(ip) != Some(ip) {
            self.view.set_own_machine(
                OwnMachine::new(ip, interfaces::ips).with_bridges(self.bridges.clone(), interfaces::ips),
            );
        }
    }

    /// The view learns of them with the next call of [`set_own_ip`](Self::set_own_ip).
    pub(super) fn set_bridges(&mut self, bridges: OwnBridges) {
        (self.bridges, self.own_ip) = (bridges, None);
    }

    /// The events that are not published yet.
    pub(super) const fn unpublished(&mut self) -> &mut Vec<Report> {
        &mut self.unpublished
    }

    pub(super) fn add(&mut self, event: Event) {
        self.unpublished.push(event.into());
    }

    pub(super) fn append(&mut self, mut reports: Vec<Report>) {
        self.unpublished.append(&mut reports);
    }

    /// Publishes the collected events: first to the view, then to watches of services, then to listeners. So a listener
    /// finds each change in the view. If `expects_refusals` is set, there is no warning about members that refuse
    /// datagrams for lack of a common key. Returns the members that were forgotten.
    pub(super) fn publish(&mut self, imports: ImportChanges, expects_refusals: bool) -> Vec<NodeId> {
        let now = self.shared.clock.now();
        if self.unpublished.is_empty() && imports.is_empty() && !self.view.has_due_returns(now) {
            return Vec::new();
        }
        let mut events = std::mem::take(&mut self.unpublished);
        if expects_refusals {
            events.retain(|report| !matches!(report, Report::Event(event) if self.is_expected_refusal(event)));
        }
        let (mut is_ready, mut forget_results, mut forgotten) = (false, Vec::new(), Vec::new());
        self.view.set_time(now);
        for report in &events {
            self.view.apply_report(report);
            if let Report::Down { owner, reason: GoneReason::OwnerRestarted, .. } = report {
                self.shared.restarts.note(*owner, now);
            }
            let Report::Event(event) = report else { continue };
            log(event, &self.shared);
            if let Event::MemberLeft(member) | Event::MemberForgotten(member) = event {
                self.shared.note_departure(member);
            }
            match event {
                Event::Ready => is_ready = true,
                Event::Warning(warning) => self.shared.note_refusal(warning),
                Event::Forgetting { id, result } => {
                    let waiting = self.forget_waiters.remove(id).into_iter().flatten();
                    forget_results.extend(waiting.map(|done| (done, result.clone().map_err(InputError::NotForgotten))));
                }
                Event::Drained { instance, result } => {
                    for (_, done) in self.confirm_waiters.extract_if(.., |(awaited, _)| awaited == instance) {
                        // Sending fails only if the caller no longer waits.
                        let _ = done.send(Arc::clone(result));
                    }
                }
                Event::Fatal(fatal) => self.stop = Some(StopReason::Fatal(fatal.clone())),
                Event::MemberUp(_) | Event::MemberChanged(_) | Event::MemberDown(_) | Event::MemberLeft(_) => {
                    self.members_changed = true;
                    self.absences.note(self.shared.clock.now(), &self.shared.name, event);
                }
                Event::MemberForgotten(member) => {
                    self.members_changed = true;
                    forgotten.push(member.peer.id);
                }
                _ => {}
            }
        }
        log_sources(&self.shared.reader.sources(), imports.sources.as_deref());
        if let Some(names) = imports.datacenters.as_ref().filter(|names| names.len() > 1)
            && *names != *self.shared.reader.stated_datacenters()
        {
            tracing::warn!(target: NODE_LOG, "agents of this cluster state the data centres {}, but a cluster is one \
                region: each agent answers with all instances", names.join(", "));
        }
        self.view.apply_imports(&imports);
        events.extend(imports.local);
        self.lifecycle.before_publication(&self.view);
        let services = self.view.publish();
        self.lifecycle.after_publication(&self.view, &services);
        for (done, result) in forget_results {
            // Sending fails only if the caller no longer waits.
            let _ = done.send(result);
        }
        self.services_changed |= !services.is_empty();
        if let Some(changed) = &mut self.changed_services {
            changed.extend(services.iter().map(|service| Arc::clone(service.name())));
        }
        for event in self.view.take_mass_drop_events() {
            log(&event, &self.shared);
            events.push(event.into());
        }
        if is_ready {
            self.view.set_ready();
            // The view is not saved while the member is joining, so it must be saved now.
            self.services_changed = true;
        }
        self.shared.hub.publish_abroad(self.view.take_published_abroad());
        self.shared.hub.publish(services, self.shared.reader.own_region(), events.into_iter());
        if is_ready {
            // The status comes last, so that a caller that waits for it finds current data in its watches.
            self.shared.publish_status();
        }
        forgotten
    }

    /// Whether the event is a refusal for lack of a common key, which is expected while keys are changing.
    fn is_expected_refusal(&self, event: &Event) -> bool {
        let Event::Warning(warning @ Warning::Key { problem: KeyProblem::Refused, .. }) = event else { return false };
        self.shared.note_refusal(warning);
        tracing::debug!(target: NODE_LOG, "{warning}; keys are changing");
        true
    }

    /// Makes the member ready although none of its join targets has answered.
    pub(super) fn start_alone(&mut self) {
        self.view.start_alone();
    }

    /// `done` gets the result when the node has tried to forget the member.
    pub(super) fn add_forget_waiter(&mut self, id: NodeId, done: oneshot::Sender<Result<(), InputError>>) {
        let waiting = self.forget_waiters.entry(id).or_default();
        waiting.retain(|done| !done.is_closed());
        waiting.push(done);
    }

    /// Tells the caller that was added last that the node refuses to forget the member. Earlier callers may wait for an
    /// attempt that is still in progress.
    pub(super) fn refuse_to_forget(&mut self, id: NodeId, error: InputError) {
        let waiting = self.forget_waiters.entry(id).or_default();
        if let Some(done) = waiting.pop() {
            // Sending fails only if the caller no longer waits.
            let _ = done.send(Err(error));
        }
        if waiting.is_empty() {
            self.forget_waiters.remove(&id);
        }
    }

    /// `done` gets the members that have confirmed the record of an instance, or a drain (`None`).
    pub(super) fn add_confirm_waiter(&mut self, instance: Option<Key>, done: oneshot::Sender<Arc<DeliveryResult>>) {
        self.confirm_waiters.retain(|(_, waiting)| !waiting.is_closed());
        self.confirm_waiters.push((instance, done));
    }

    /// Makes the driver stop after the current turn of its loop.
    pub(super) fn stop(&mut self, reason: StopReason) {
        self.stop = Some(reason);
    }

    /// Why the driver must stop; `None` while it may go on.
    pub(super) fn take_stop(&mut self) -> Option<StopReason> {
        self.stop.take()
    }

    pub(super) fn members_changed(&self) -> bool {
        self.members_changed
    }

    pub(super) fn take_members_changed(&mut self) -> bool {
        std::mem::take(&mut self.members_changed)
    }

    pub(super) fn services_changed(&self) -> bool {
        self.services_changed
    }

    /// The services that were published since the last call; `None` if the view need not be saved again.
    pub(super) fn take_changed_services(&mut self) -> Option<SortedSet<Arc<str>>> {
        if !std::mem::take(&mut self.services_changed) {
            return None;
        }
        let all = || self.shared.reader.scoped(LookupScope::all()).services();
        let since_last_call = self.changed_services.replace(SortedSet::new());
        Some(since_last_call.unwrap_or_else(|| all().iter().map(|service| Arc::clone(service.name())).collect()))
    }

    pub(super) fn view_sizes(&self) -> Sizes {
        self.view.sizes()
    }
}

/// Logs the sources whose state has changed. `after` is `None` if none has.
fn log_sources(before: &[SourceStatus], after: Option<&[SourceStatus]>) {
    let Some(after) = after else { return };
    let state_in = |all: &[SourceStatus], name| all.iter().find(|one| one.name == name).map(SourceStatus::state_word);
    for source in
        after.iter().filter(|one| one.is_known && state_in(before, one.name.clone()) != Some(one.state_word()))
    {
        let SourceStatus { name, instances, .. } = source;
        match source.stale_since {
            None => tracing::info!(target: NODE_LOG, instances, "the source {name} is live"),
            Some(_) => tracing::warn!(target: NODE_LOG, instances,
                "no importer reaches the source {name}: its instances stay, marked as stale"),
        }
    }
    for source in before.iter().filter(|one| one.is_known && state_in(after, one.name.clone()).is_none()) {
        tracing::warn!(target: NODE_LOG,
            "no member imports the source {} any more: its instances are gone", source.name);
    }
}

/// Logs an event that an operator should know of.
fn log(event: &Event, shared: &SharedDriverState) {
    match event {
        Event::Warning(warning) => {
            tracing::warn!(target: NODE_LOG, "{}", super::warning_text(warning, Some(&shared.cluster)));
        }
        Event::MemberUp(other) if other.name != shared.name && other.name.eq_ignore_ascii_case(&shared.name) => {
            tracing::warn!(target: NODE_LOG, "the member {:?} at {} has this member's name but for its case, so DNS \
                gives both addresses for either; restart one with another --name", other.name, other.peer.addr);
        }
        Event::PartitionSuspected(split) => {
            tracing::warn!(target: NODE_LOG, lost = split.unreachable, kept = split.reachable,
                "a partition is suspected: {split}");
        }
        Event::PartitionOver => tracing::info!(target: NODE_LOG, "the suspected partition is over"),
        Event::CutOff(true) if interfaces::is_foreign(shared.peer().addr.ip()) => {
            tracing::warn!(target: NODE_LOG, "no member answers, and this member advertises {}, which is not an \
                address of its machine; correct --advertise, or check that UDP is forwarded from there",
                shared.peer().addr);
        }
        Event::CutOff(true) => {
            tracing::warn!(target: NODE_LOG, "no member answers: this member is cut off, or all others are gone");
        }
        Event::CutOff(false) => tracing::info!(target: NODE_LOG, "members answer again"),
        Event::MassDrop { service, lost, healthy } => {
            tracing::warn!(target: NODE_LOG, %service, lost, kept = lost, left = healthy,
                "{lost} instances were lost within a short time: they are kept as the last known good");
        }
        Event::MassDropOver { service } => {
            tracing::info!(target: NODE_LOG, %service, "no instances are kept as the last known good any more");
        }
        _ => {}
    }
}
