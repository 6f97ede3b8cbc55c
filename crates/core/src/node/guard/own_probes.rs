//! A report about another member may be a lie, so this member believes it only after its own probes.

use std::time::Duration;

use crate::effect::Outbox;
use crate::identity::IdentityCheck;
use crate::membership::history::Observation;
use crate::membership::status_update::{Finding, StatusUpdate};
use crate::membership::{Generation, NodeId};
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::Probe;

/// The most probes for one report. They leave in the first half of the probe timeout.
const PROBES: u32 = 4;

/// Copies of a disproved report cause no probes for this long.
const DISPROVED_FOR: Duration = Duration::from_millis(500);

/// How long this member remembers that it has passed a report on. Rumors have died by then.
const PASSED_ON_KEPT: Duration = Duration::from_secs(30);

/// The reports that are being checked, and those that were checked lately, by their subjects.
#[derive(Default, Debug)]
pub(super) struct OwnProbes {
    open: SortedMap<NodeId, ReportCheck>,
    disproved: SortedMap<NodeId, (StatusUpdate, Time)>,
    /// The highest generation and version that was passed on unchecked.
    passed_on: SortedMap<NodeId, ((Generation, u64), Time)>,
}

#[derive(Debug)]
struct ReportCheck {
    report: StatusUpdate,
    /// Where to pass the report on once it is believed; `None` if that is done.
    until: Option<u64>,
    number: u32,
    timeout: Duration,
    next_at: Time,
    sent: u32,
    answered: u32,
}

impl OwnProbes {
    pub(super) fn remove_old(&mut self, now: Time) {
        self.disproved.retain(|_, (_, at)| now.since(*at) < DISPROVED_FOR);
        self.passed_on.retain(|_, (_, at)| now.since(*at) < PASSED_ON_KEPT);
    }

    /// Whether a report may be passed on before it is checked. Each goes round once, so lies do not circle.
    fn take_turn(&mut self, now: Time, report: &StatusUpdate) -> bool {
        let rank = (report.generation, report.version());
        let is_first = self.passed_on.get(&report.subject).is_none_or(|(known, _)| *known < rank);
        if is_first {
            self.passed_on.insert(report.subject, (rank, now));
        }
        is_first
    }
}

impl ReportCheck {
    fn is_disproved(&self) -> bool {
        self.answered >= if self.report.finding == Finding::Lossy { PROBES / 2 } else { 1 }
    }
}

impl Node {
    /// Begins to probe the subject of a report. Returns whether to pass the report on meanwhile.
    pub(in crate::node) fn check_report(
        &mut self,
        now: Time,
        report: &StatusUpdate,
        until: u64,
        out: &mut Outbox,
    ) -> bool {
        let Some(guard) = &mut self.guard else { return false };
        let probes = &mut guard.own_probes;
        let id = report.subject;
        if probes.disproved.get(&id).is_some_and(|(known, at)| known == report && now.since(*at) < DISPROVED_FOR) {
            return false;
        }
        let is_passed_on = probes.take_turn(now, report);
        let check = probes.open.entry(id).or_insert_with(|| ReportCheck {
            report: *report,
            until: Some(until),
            number: self.detector.next_probe_number(),
            timeout: self.detector.timeout_after_loss(id),
            next_at: now,
            sent: 0,
            answered: 0,
        });
        if is_passed_on {
            check.report = *report;
            check.until = None;
        }
        if check.sent == 0 {
            self.step_report_check(now, id, out);
        }
        is_passed_on
    }

    /// The report about a member that is being checked.
    pub(in crate::node) fn unchecked_report(&self, id: NodeId) -> Option<StatusUpdate> {
        Some(self.guard.as_ref()?.own_probes.open.get(&id)?.report).filter(|report| self.is_news(report))
    }

    pub(in crate::node) fn next_report_check(&self) -> Option<Time> {
        self.guard.as_ref()?.own_probes.open.values().map(|check| check.next_at).min()
    }

    pub(in crate::node) fn step_report_checks(&mut self, now: Time, out: &mut Outbox) {
        let Some(guard) = &self.guard else { return };
        let due = guard.own_probes.open.iter().filter(|(_, check)| check.next_at <= now);
        for id in due.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.step_report_check(now, id, out);
        }
    }

    /// Counts the answer to a probe, which may disprove a report about its sender.
    pub(in crate::node) fn note_own_probe_answer(&mut self, now: Time, id: NodeId, number: u32) {
        let Some(guard) = &mut self.guard else { return };
        let Some(check) = guard.own_probes.open.get_mut(&id).filter(|check| check.number == number) else { return };
        check.answered += 1;
        if check.is_disproved() {
            let report @ StatusUpdate { finding, by, witnesses, .. } = check.report;
            guard.own_probes.open.remove(&id);
            guard.own_probes.disproved.insert(id, (report, now));
            self.members.history.add(now, id, Observation::UpdateDisputed { finding, by, confirmations: witnesses });
            self.count_refusal(IdentityCheck::OwnProbe);
        }
    }

    /// Believes the report that is being checked about a member, if there is one.
    pub(in crate::node) fn confirm_report(&mut self, now: Time, id: NodeId, out: &mut Outbox) {
        let check = self.guard.as_mut().and_then(|guard| guard.own_probes.open.remove(&id));
        let Some(check) = check.filter(|check| self.is_news(&check.report)) else { return };
        self.believe_update(now, &check.report, out);
        // The probes have given the subject its time to refute.
        self.reports.schedule_state(now, id, now);
        if let Some(until) = check.until {
            self.gossip_update(now, &check.report, until);
        }
    }

    fn step_report_check(&mut self, now: Time, id: NodeId, out: &mut Outbox) {
        let subject = self.present(id);
        let Some(guard) = &mut self.guard else { return };
        let (Some(check), Some(subject)) = (guard.own_probes.open.get_mut(&id), subject) else {
            guard.own_probes.open.remove(&id);
            return;
        };
        if check.sent == PROBES {
            return self.confirm_report(now, id, out);
        }
        check.sent += 1;
        let gap = check.timeout / (2 * PROBES);
        check.next_at = now + if check.sent < PROBES { gap } else { check.timeout - gap * (PROBES - 1) };
        let ping = Probe::Ping { number: check.number, suspicion: None, heartbeats: None };
        let mut datagram = self.begin_datagram_to(&subject);
        datagram.probe(&ping).expect("a probe fits a datagram");
        self.push_gossip(&subject, datagram, out);
    }
}
