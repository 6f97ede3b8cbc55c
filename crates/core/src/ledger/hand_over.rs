//! Keeps an entry listed between the loss of the agent that serves it and the arrival of another replica.

use super::{IdHistory, Ledger, Replica};
use crate::effect::GoneReason;
use crate::records::shared::SharedId;
use crate::sorted_map::SortedSet;
use crate::time::Time;

/// One entry that is listed although no agent serves it.
#[derive(Clone, Copy, Debug)]
pub(super) struct HandOver {
    until: Time,
    /// Why its last replica is gone.
    reason: GoneReason,
}

/// All hand-overs that are under way.
#[derive(Default, Debug)]
pub(super) struct HandOvers {
    deadlines: SortedSet<(Time, SharedId)>,
    ids: SortedSet<SharedId>,
    rules_hash: u64,
    has_new_rules: bool,
}

impl HandOvers {
    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.deadlines.first().map(|(at, _)| *at)
    }

    pub(super) fn replace(&mut self, id: &SharedId, before: Option<HandOver>, after: Option<HandOver>) {
        if let Some(before) = before {
            self.deadlines.remove(&(before.until, id.clone()));
            self.ids.remove(id);
        }
        if let Some(after) = after {
            self.deadlines.insert((after.until, id.clone()));
            self.ids.insert(id.clone());
        }
    }

    /// The ids in a hand-over that begin with this prefix. No replica of them may be left.
    pub(super) fn ids_with_prefix(&self, prefix: &SharedId) -> impl Iterator<Item = &SharedId> {
        self.ids.range(prefix..).take_while(move |id| id.starts_with(prefix))
    }

    /// The ids whose hand-over must end now.
    pub(super) fn due(&self, now: Time) -> impl Iterator<Item = SharedId> {
        self.deadlines.iter().take_while(move |(until, _)| self.is_over(*until, now)).map(|(_, id)| id.clone())
    }

    /// Why the entry is gone, if its hand-over ends without a new replica or a removal.
    pub(super) fn reason_of_failure(&self, hand_over: HandOver, now: Time) -> Option<GoneReason> {
        self.is_over(hand_over.until, now).then_some(hand_over.reason)
    }

    fn is_over(&self, until: Time, now: Time) -> bool {
        self.has_new_rules || now >= until
    }
}

impl Ledger {
    /// Notes the rules by which the node has made its next reports. New rules end all hand-overs: they may revoke a
    /// holder that has left, whose certificate is no longer known.
    pub(crate) const fn note_rules(&mut self, hash: u64) {
        self.hand_overs.has_new_rules = self.hand_overs.rules_hash != hash;
        self.hand_overs.rules_hash = hash;
    }

    /// Whether the view keeps `last`, the replica of an entry that was served last. `so_far` is its hand-over if that
    /// has begun, and `reason` says why a replica of the id has just vanished.
    pub(super) fn hand_over(
        &self,
        last: &Replica,
        history: &IdHistory<'_>,
        so_far: Option<HandOver>,
        reason: GoneReason,
    ) -> Option<HandOver> {
        let replaces = |other: &Replica| other.rank > last.rank || (other.rank == last.rank && other.is_served());
        if history.replicas.iter().any(replaces) || history.tombstones_of(last).next().is_some() {
            return None;
        }
        // A withdrawal may arrive before its tombstone. But a stand-in also withdraws when the holder has returned.
        let is_withdrawn =
            reason == GoneReason::Withdrawn && history.replicas.iter().all(|other| other.holder != last.holder);
        if so_far.is_none() && is_withdrawn && !last.is_stand_in() {
            return None;
        }
        let now = self.clock.now();
        let mut hand_over = so_far.unwrap_or(HandOver { until: now + self.bounds.hand_over_max, reason });
        if reason != GoneReason::Withdrawn {
            hand_over.reason = reason;
        }
        (!self.hand_overs.is_over(hand_over.until, now)).then_some(hand_over)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::effect::Report;
    use crate::ledger::{LedgerRole, Rank, metadata};
    use crate::membership::NodeId;
    use crate::records::{Instance, PackedInstance};

    #[test]
    fn new_rules_end_the_hand_over_of_a_holder_that_has_left() {
        let owner = NodeId(1);
        let mut entry = Instance::on_port("web", 80).unwrap().with_id("web/1").with_meta(metadata::ETCD_LEASE, "0/0");
        Rank { time_us: 1, writer: owner, edits: 0 }.write(&mut entry);
        let instance = PackedInstance::from(Arc::new(entry));
        let mut ledger = Ledger::new(NodeId(2));
        let mut follow = |rules_hash, mut reports| {
            ledger.note_rules(rules_hash);
            <dyn LedgerRole>::follow(&mut ledger, &mut reports);
            reports
        };
        follow(7, vec![Report::Up { owner, instance: instance.clone() }]);
        let left = Report::Down { owner, instance, reason: GoneReason::OwnerLeft };
        assert!(matches!(follow(7, vec![left])[..], [Report::HandOver { begins: true, .. }]));
        assert!(matches!(follow(8, Vec::new())[..], [Report::Down { .. }]));
    }
}
