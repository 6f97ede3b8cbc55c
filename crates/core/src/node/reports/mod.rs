//! What the program is told about members and their instances, and when.
//!
//! The program holds every instance of the table that is not in `unreported_instances`. It holds them as up exactly if
//! it was last told that their owner is present. Each event follows from these two facts.

mod batches;
pub(super) mod imports;
#[cfg(test)]
mod imports_tests;
mod joint_restart;
mod pages;
pub(super) mod restart;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use crate::effect::{Event, GoneReason, Outbox, Report};
use crate::membership::{Member, MemberState, NodeId, Peer};
use crate::node::Node;
use crate::records::stored::StoredRecord;
use crate::records::table::MergeResult;
use crate::records::{Key, MemberRecord, PackedInstance, RecordContent};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::Record;
use batches::ReportBatches;

/// What the program was told last, and what it has yet to be told.
#[derive(Debug)]
pub(super) struct Reports {
    /// This member as the program last saw it.
    own: Option<Arc<Member>>,
    /// Instances that arrived while their owner was down, or before the owner's own record. The program learns of them
    /// together with the owner.
    unreported_instances: SortedSet<(NodeId, Key)>,
    /// Members whose state changed, and from when on the program may learn of it.
    changed_states: SortedMap<NodeId, Time>,
    /// When the program learns of changed states next.
    states_at: Option<Time>,
    batches: ReportBatches,
    /// Reports with proof have batches of their own, so that no other report delays them.
    proven_batches: ReportBatches,
    /// The reports of the present input that an outbox cannot hold, each with the number of events before it there.
    packed: Vec<(usize, Report)>,
    restarts: restart::AwaitedRestarts,
    agents_before: joint_restart::AgentsBeforeRestart,
    imports: imports::Imports,
    /// The pages of other agents that the ledger has yet to read, by number and owner.
    changed_pages: SortedSet<(u16, NodeId)>,
}

impl Reports {
    pub(super) fn new() -> Self {
        Self {
            own: None,
            unreported_instances: SortedSet::new(),
            changed_states: SortedMap::new(),
            states_at: None,
            batches: ReportBatches::without_proof(),
            proven_batches: ReportBatches::with_proof(),
            packed: Vec::new(),
            restarts: restart::AwaitedRestarts::default(),
            agents_before: joint_restart::AgentsBeforeRestart::default(),
            imports: imports::Imports::default(),
            changed_pages: SortedSet::new(),
        }
    }

    /// Adds a report after the events that the outbox has so far.
    pub(super) fn add(&mut self, report: Report, out: &Outbox) {
        self.packed.push((out.events.len(), report));
    }

    /// Moves the reports of the present input to `into`, in order. Its events in the outbox begin at `first_event`.
    pub(super) fn take_all(&mut self, first_event: usize, out: &mut Outbox, into: &mut Vec<Report>) {
        let mut packed = std::mem::take(&mut self.packed).into_iter().peekable();
        for (index, event) in (first_event..).zip(out.events.drain(first_event..)) {
            into.extend(std::iter::from_fn(|| packed.next_if(|(at, _)| *at <= index)).map(|(_, report)| report));
            into.push(Report::Event(event));
        }
        into.extend(packed.map(|(_, report)| report));
    }

    /// Tells the program about this member itself, with the content of its own record.
    pub(super) fn report_self(&mut self, now: Time, me: Peer, record: MemberRecord, out: &mut Outbox) {
        let last_heard = self.own.as_ref().map(|member| member.last_heard.clone()).unwrap_or_default();
        last_heard.note(now);
        let member = Arc::new(Member {
            peer: me,
            name: record.name,
            zone: record.zone,
            state: if record.has_left { MemberState::Left } else { MemberState::Reachable },
            last_heard,
            software: record.software,
            wire: record.wire,
            tags: record.tags,
            has_ended: false,
            back_within: None,
        });
        let is_first = self.own.replace(member.clone()).is_none();
        out.events.push(match (record.has_left, is_first) {
            (true, _) => Event::MemberLeft(member),
            (false, true) => Event::MemberUp(member),
            (false, false) => Event::MemberChanged(member),
        });
    }

    /// This member as the program last saw it.
    pub(super) fn own(&self) -> Option<Arc<Member>> {
        self.own.clone()
    }

    /// Notes that this member is alive at `now`. Programs can ask for each member when it was last alive.
    pub(super) fn note_alive(&self, now: Time) {
        if let Some(member) = &self.own {
            member.last_heard.note(now);
        }
    }

    /// Tells the program that this member is gone under its present id.
    pub(super) fn forget_self(&mut self, out: &mut Outbox) {
        out.events.extend(self.own.take().map(Event::MemberForgotten));
    }

    /// Whether the program has yet to be told about an instance.
    pub(super) fn is_unreported(&self, owner: NodeId, key: &Key) -> bool {
        !self.unreported_instances.is_empty() && self.unreported_instances.contains(&(owner, key.clone()))
    }

    /// Like [`is_unreported`](Self::is_unreported), for an instance that is reported or deleted now.
    fn take_unreported(&mut self, owner: NodeId, key: &Key) -> bool {
        !self.unreported_instances.is_empty() && self.unreported_instances.remove(&(owner, key.clone()))
    }

    /// Schedules a report to the program that a member's state has changed. The program learns of it at `due` if the
    /// state is still the same, together with other changes at about that time.
    pub(super) fn schedule_state(&mut self, now: Time, id: NodeId, due: Time) {
        self.changed_states.insert(id, due);
        let at = due.max(self.batches.next_at());
        self.states_at = Some(self.states_at.map_or(at, |earlier| earlier.min(at)).max(now));
    }

    /// Schedules the report of a member that is proven to have ended. Other changes that are due go with it.
    pub(super) fn schedule_proven_state(&mut self, now: Time, id: NodeId) {
        self.changed_states.insert(id, now);
        let at = now.max(self.proven_batches.next_at());
        self.states_at = Some(self.states_at.map_or(at, |earlier| earlier.min(at)));
        self.proven_batches.count(now);
    }

    /// When [`take_changed_states`](Self::take_changed_states) returns something next.
    pub(super) const fn next_states(&self) -> Option<Time> {
        self.states_at
    }

    /// Takes the members whose changed state is to be reported now, in order of their ids.
    fn take_changed_states(&mut self, now: Time) -> Vec<NodeId> {
        let (due, later): (SortedMap<_, _>, _) =
            std::mem::take(&mut self.changed_states).into_iter().partition(|(_, due)| *due <= now);
        self.changed_states = later;
        due.into_keys().collect()
    }

    /// Schedules the report of the changed states that are left.
    fn schedule_next_states(&mut self) {
        let next = self.changed_states.values().min();
        self.states_at = next.map(|due| (*due).max(self.batches.next_at()));
    }
}

impl Node {
    /// Whether the program takes the present start of a member to be present.
    fn is_start_reported(&self, id: NodeId) -> bool {
        id == self.config.id
            || self.roster.get(id).is_some_and(|entry| entry.is_reported_present() && !entry.is_report_outdated)
    }

    /// The content of a member's own record, if it is known.
    pub(super) fn member_record(&self, id: NodeId) -> Option<Arc<MemberRecord>> {
        match self.table.member_record(id)?.content()? {
            RecordContent::Member(record) => Some(record),
            RecordContent::Instance(_) | RecordContent::Unknown => None,
        }
    }

    /// Tells the program about a present member once the member's own record is known, and about those of its
    /// instances that the program does not hold as up.
    pub(super) fn report_member(&mut self, now: Time, id: NodeId, out: &mut Outbox) {
        let Some(record) = self.member_record(id) else { return };
        let record = self.with_rightful_name(id, record);
        let Some(entry) = self.roster.get(id).filter(|entry| entry.state.is_present()) else { return };
        let was_present = entry.is_reported_present();
        let is_new = !self.is_start_reported(id);
        if record.name == self.config.name {
            self.own.joining.add_namesake(id);
            self.contacts.ask(entry.peer.addr, now, &mut self.rng);
        } else {
            self.own.joining.remove_namesake(id);
        }
        let Some(member) = self.roster.set_reported(id, record) else { return };
        out.events.push(if is_new { Event::MemberUp(member) } else { Event::MemberChanged(member) });
        for instance in self.table.live(id).filter_map(|(_, _, held)| held.instance()) {
            if self.reports.take_unreported(id, instance.id()) || !was_present {
                self.reports.add(Report::Up { owner: id, instance }, out);
            }
        }
    }

    /// Notes that the program is told about a member in another state, and returns the member for the event. `None` if
    /// the program does not take the member to be present: only [`report_member`](Self::report_member) brings it back.
    pub(super) fn report_state(&mut self, id: NodeId, state: MemberState) -> Option<Arc<Member>> {
        self.roster.get(id).filter(|entry| entry.is_reported_present())?;
        self.roster.set_reported_state(id, state)
    }

    /// Tells the program about members whose state has changed, if that is due.
    pub(super) fn report_states(&mut self, now: Time, out: &mut Outbox) {
        if self.reports.states_at.is_none_or(|at| now < at) {
            return;
        }
        let is_news = |id: NodeId| {
            let entry = self.roster.get(id)?;
            let is_reported = entry.reported.is_some() && entry.reported_state == entry.state;
            (!is_reported && entry.state.is_present()).then_some((id, entry.state))
        };
        let news: Vec<_> = self.reports.take_changed_states(now).into_iter().filter_map(is_news).collect();
        if !news.is_empty() {
            self.check_partition(now, out);
        }
        if news.iter().any(|(_, state)| *state == MemberState::Unreachable) {
            self.report_partition(out);
        }
        for (id, state) in news {
            if let Some(member) = self.report_state(id, state) {
                // A report that a member is suspect must not delay the next report, which may say what other members
                // found about it.
                if state != MemberState::Suspect {
                    self.reports.batches.count(now);
                }
                out.events.push(Event::MemberChanged(member));
            }
        }
        self.reports.schedule_next_states();
    }

    /// Tells the program what a new record has changed. If the owner is down, the program still has its old instances,
    /// so changes and withdrawals are reported. New instances are reported when the owner is back.
    pub(super) fn report_change(&mut self, record: &Record, merge: MergeResult, out: &mut Outbox) {
        let MergeResult::New { before, after } = merge else { return };
        let owner = record.owner.id;
        if before.is_some() && self.reports.is_unreported(owner, &record.key) {
            if after.is_none() {
                self.reports.take_unreported(owner, &record.key);
            }
            return;
        }
        let report = match (before, after) {
            (None, Some(instance)) => {
                let Some(report) = self.report_when_present(owner, instance) else { return };
                report
            }
            (Some(before), Some(instance)) if before != instance => Report::Changed { owner, before, instance },
            (Some(instance), None) => Report::Down { owner, instance, reason: GoneReason::Withdrawn },
            (Some(_), Some(_)) | (None, _) => return,
        };
        self.reports.add(report, out);
    }

    /// The report of a new instance; `None` if it waits until the program is told of its owner.
    pub(super) fn report_when_present(&mut self, owner: NodeId, instance: PackedInstance) -> Option<Report> {
        if self.is_start_reported(owner) {
            return Some(Report::Up { owner, instance });
        }
        self.reports.unreported_instances.insert((owner, instance.id().clone()));
        None
    }

    /// Tells the program that the instances of a member are down, although their records are kept.
    pub(super) fn report_services_down(&mut self, id: NodeId, reason: GoneReason, out: &Outbox) {
        for instance in self.table.live(id).filter_map(|(_, _, held)| held.instance()) {
            if !self.reports.is_unreported(id, instance.id()) {
                self.reports.add(Report::Down { owner: id, instance, reason }, out);
            }
        }
    }

    /// Tells the program that an instance was withdrawn, which this member learned only now.
    pub(super) fn report_withdrawn(&mut self, id: NodeId, held: &Arc<StoredRecord>, out: &Outbox) {
        self.report_deleted(id, held, GoneReason::Withdrawn, out);
    }

    /// Deletes the records of a member, and tells the program if it knew of them.
    pub(super) fn drop_records(&mut self, id: NodeId, reason: GoneReason, out: &Outbox) {
        for held in self.table.remove(id) {
            self.report_deleted(id, &held, reason, out);
        }
    }

    fn report_deleted(&mut self, owner: NodeId, held: &Arc<StoredRecord>, reason: GoneReason, out: &Outbox) {
        self.note_record(owner, &held.key);
        if let Some(instance) = held.instance()
            && !self.reports.take_unreported(owner, &held.key)
        {
            self.reports.add(Report::Down { owner, instance, reason }, out);
        }
    }
}
