//! Follows which instances get calls, for the JSON lines of a node.
//!
//! The answer can change without a change of the record: the member fails, or the last healthy instance of the service
//! does. It is always read from the view, which may be a little ahead of the events.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tidings_core::membership::NodeId;
use tidings_core::records::Key;
use tidings_core::view::calls::{CallVerdict, JudgedEntry, has_kept, judged_at, judged_unhealthy};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{PackedEntry, ViewReader};

use super::changes::{MemberInstance, ReportedState};

/// An instance that has begun or ceased to get calls.
#[derive(Debug)]
pub struct CallChange {
    pub one: PackedEntry,
    pub verdict: CallVerdict,
}

/// The last printed answers of one service. An instance that gets calls has its entry here, which the line about its
/// end needs.
type PrintedCalls = BTreeMap<(NodeId, Key), Option<PackedEntry>>;

/// The answers that were printed so far. An instance that is listed, and has no entry here, gets calls.
#[derive(Debug)]
pub struct ReportedCalls {
    reader: ViewReader,
    printed: BTreeMap<Arc<str>, PrintedCalls>,
    /// The services in which answers may have changed; `None` for all.
    due: Option<BTreeSet<Arc<str>>>,
}

impl ReportedCalls {
    pub fn new(reader: &ViewReader) -> Self {
        Self { reader: reader.scoped(LookupScope::all()), printed: BTreeMap::new(), due: None }
    }

    /// Notes an event about members or the network, which may change any answer.
    pub fn note_cluster_event(&mut self) {
        self.due = None;
    }

    /// The answer for a line about an instance. After a line about its end, it `is_listed` no more.
    pub fn answer(&mut self, listed: &MemberInstance, is_listed: bool) -> CallVerdict {
        let (name, place) = (&listed.instance.service, (listed.member_id, listed.instance.id.clone()));
        let service = self.reader.service(name);
        // Only kept instances depend on the others of their service.
        if let Some(due) = &mut self.due
            && !due.contains(name)
            && service.as_ref().is_some_and(has_kept)
        {
            due.insert(Arc::clone(name));
        }
        let found = service.as_ref().and_then(|service| judged_at(service, place.0, &place.1));
        let verdict = found.map_or(CallVerdict::Out, |(_, verdict)| verdict);
        let printed = self.printed.entry(Arc::clone(name)).or_default();
        match verdict {
            CallVerdict::Healthy if is_listed => drop(printed.remove(&place)),
            CallVerdict::Out if !is_listed => drop(printed.remove(&place)),
            _ => drop(printed.insert(place, found.and_then(if_called))),
        }
        if printed.is_empty() {
            self.printed.remove(name);
        }
        verdict
    }

    /// The answers that differ from the printed ones. They count as printed from now on.
    pub fn take_changes(&mut self, reported: &ReportedState) -> Vec<CallChange> {
        let due = self.due.replace(BTreeSet::new()).unwrap_or_else(|| {
            let services = self.reader.services();
            let in_doubt = services.iter().filter(|service| service.healthy_len() < service.len());
            in_doubt.map(|service| service.name()).chain(self.printed.keys()).cloned().collect()
        });
        due.into_iter().flat_map(|name| self.compare(name, reported)).collect()
    }

    fn compare(&mut self, name: Arc<str>, reported: &ReportedState) -> Vec<CallChange> {
        let (mut before, service) = (self.printed.remove(&name).unwrap_or_default(), self.reader.service(&name));
        let (mut after, mut changes) = (PrintedCalls::new(), Vec::new());
        for (one, verdict) in service.iter().flat_map(judged_unhealthy) {
            let place = (one.member.peer.id, one.instance.id().clone());
            let is_listed = reported.lists(place.0, &place.1, &name);
            if before.remove(&place).map_or(is_listed, |entry| entry.is_some()) != verdict.gets_calls() {
                changes.push(CallChange { one: one.clone(), verdict });
            }
            if is_listed || verdict.gets_calls() {
                after.insert(place, if_called((one, verdict)));
            }
        }
        for (place, entry) in before {
            let healthy = service.as_ref().and_then(|service| judged_at(service, place.0, &place.1));
            match (healthy, reported.lists(place.0, &place.1, &name)) {
                (Some((one, verdict)), true) => {
                    changes.extend(entry.is_none().then(|| CallChange { one: one.clone(), verdict }));
                }
                (None, false) => changes.extend(entry.map(|one| CallChange { one, verdict: CallVerdict::Out })),
                // A line about the instance itself is still to come.
                _ => drop(after.insert(place, entry)),
            }
        }
        self.printed.extend((!after.is_empty()).then_some((name, after)));
        changes
    }
}

fn if_called((one, verdict): JudgedEntry<'_>) -> Option<PackedEntry> {
    verdict.gets_calls().then(|| one.clone())
}
