//! Rewrites the reports of a node, so that a view has one replica of each shared instance: the one that counts.

use std::sync::Arc;

use super::hand_over::HandOver;
use super::replicas::{Replica, ReplicaPresence};
use super::{IdHistory, Ledger, LedgerRole};
use crate::effect::{Event, GoneReason, Report};
use crate::membership::{MemberState, NodeId};
use crate::records::shared::SharedId;
use crate::records::{Instance, Key, PackedInstance};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;

/// The most ids for which an agent remembers a replica with a lease that has vanished with its holder.
const DEPARTED_IDS_MAX: usize = 100_000;

/// What the view was told, and where that may be outdated.
#[derive(Default, Debug)]
pub(super) struct Showing {
    shown: SortedMap<SharedId, ShownReplica>,
    /// See [`Ledger::decisions`].
    decisions: u64,
    changed: SortedSet<SharedId>,
    /// When the maintenance of an id ends by itself.
    maintenance_ends: SortedSet<(Time, SharedId)>,
}

#[derive(Clone, Debug)]
struct ShownReplica {
    holder: NodeId,
    instance: PackedInstance,
    is_present: bool,
    /// A hash of the id, and of the ranks of its registration and of its operator's changes.
    decision: u64,
    /// The record without operators' changes, if it is that of an entry which is served or in a hand-over.
    last_served: Option<PackedInstance>,
    hand_over: Option<HandOver>,
}

impl Showing {
    pub(super) fn note_changed(&mut self, ids: impl IntoIterator<Item = SharedId>) {
        self.changed.extend(ids);
    }

    pub(super) fn move_maintenance_end(&mut self, id: &SharedId, from: Option<Time>, to: Option<Time>) {
        if let Some(from) = from {
            self.maintenance_ends.remove(&(from, id.clone()));
        }
        self.maintenance_ends.extend(to.map(|to| (to, id.clone())));
    }

    pub(super) fn next_wake(&self) -> Option<Time> {
        if self.changed.is_empty() { self.maintenance_ends.first().map(|(at, _)| *at) } else { Some(Time::ZERO) }
    }
}

impl dyn LedgerRole + '_ {
    /// Takes the reports of the node since the last call, and replaces them by what the view must be told.
    pub fn follow(&mut self, reports: &mut Vec<Report>) {
        self.before_reports();
        self.rewrite(reports);
        self.run_gc_if_due();
        self.show_changed(reports);
    }

    fn rewrite(&mut self, reports: &mut Vec<Report>) {
        let concerns_ledger = |report: &Report| match report {
            Report::Event(_) | Report::HandOver { .. } => true,
            Report::Up { instance, .. } | Report::Down { instance, .. } => instance.is_shared(),
            Report::Changed { before, instance, .. } => before.is_shared() || instance.is_shared(),
        };
        let Some(first) = reports.iter().position(concerns_ledger) else { return };
        for report in reports.split_off(first) {
            self.pass_on(report, reports);
        }
    }

    /// Tells the view of the ids whose statements have changed.
    fn show_changed(&mut self, out: &mut Vec<Report>) {
        let Ledger { showing, clock, hand_overs, .. } = self.ledger();
        showing.changed.extend(hand_overs.due(clock.now()));
        while showing.maintenance_ends.first().is_some_and(|(at, _)| *at <= clock.now()) {
            showing.changed.extend(showing.maintenance_ends.pop_first().map(|(_, id)| id));
        }
        while let Some(id) = self.ledger().showing.changed.pop_first() {
            self.show(&id, GoneReason::Withdrawn, out);
        }
    }

    fn pass_on(&mut self, report: Report, out: &mut Vec<Report>) {
        match report {
            Report::Up { owner, instance } if instance.is_shared() => {
                self.note_replica(owner, instance, Some(ReplicaPresence::Present), out);
            }
            Report::Down { owner, instance, reason: GoneReason::OwnerDown } if instance.is_shared() => {
                self.note_replica(owner, instance, Some(ReplicaPresence::HolderDown), out);
            }
            Report::Down { owner, instance, reason } if instance.is_shared() => {
                let Some(id) = SharedId::of(&instance.unpack()) else { return };
                self.note_gone(&id, owner, instance.id(), reason);
                self.show(&id, reason, out);
            }
            Report::Changed { owner, before, instance } if before.is_shared() || instance.is_shared() => {
                if SharedId::of(&before.unpack()) == SharedId::of(&instance.unpack()) {
                    return self.note_replica(owner, instance, None, out);
                }
                self.pass_on(Report::Down { owner, instance: before, reason: GoneReason::Withdrawn }, out);
                self.pass_on(Report::Up { owner, instance }, out);
            }
            Report::Event(ref event) => {
                self.note_event(event, out);
                out.push(report);
            }
            other => out.push(other),
        }
    }

    fn note_event(&mut self, event: &Event, out: &mut Vec<Report>) {
        match event {
            Event::MemberUp(member) | Event::MemberChanged(member) | Event::MemberDown(member) => {
                self.ledger().note_reachable(
                    member.peer.id,
                    matches!(member.state, MemberState::Reachable | MemberState::Suspect),
                    out,
                );
            }
            Event::MemberLeft(member) => self.note_unlisted(member.peer.id, GoneReason::OwnerLeft, out),
            Event::MemberForgotten(member) => self.note_unlisted(member.peer.id, GoneReason::Forgotten, out),
            _ => {}
        }
    }

    /// A member that leaves or takes a new id gets no report about each of its own instances.
    fn note_unlisted(&mut self, holder: NodeId, reason: GoneReason, out: &mut Vec<Report>) {
        let Ledger { others, replicas, .. } = self.ledger();
        others.set_reachable(holder, true);
        let replicas = replicas.ids_of_holder(holder).flat_map(|id| replicas.of(id));
        let held = replicas.filter(|replica| replica.holder == holder && !replica.has_departed());
        for instance in held.map(|replica| replica.instance.clone()).collect::<Vec<_>>() {
            self.pass_on(Report::Down { owner: holder, instance, reason }, out);
        }
    }

    /// Adds or replaces a replica. Without `presence`, that stays as it was.
    fn note_replica(
        &mut self,
        holder: NodeId,
        packed: PackedInstance,
        presence: Option<ReplicaPresence>,
        out: &mut Vec<Report>,
    ) {
        let instance = packed.unpack();
        let Some(id) = SharedId::of(&instance) else { return };
        let mut replica = Replica::new(holder, packed, &instance);
        replica.is_holder_reachable = self.ledger().others.is_reachable(holder);
        self.ledger().observe(replica.rank.time_us);
        self.ledger().replicas.edit(&id, |replicas| {
            let before = replicas.iter().find(|other| other.is_at(holder, &instance.id)).map(|other| other.presence);
            replica.presence = presence.or(before).unwrap_or(ReplicaPresence::Present);
            let has_returned =
                |other: &Replica| other.has_departed() && other.holder == holder && other.rank <= replica.rank;
            replicas.retain(|other| !other.is_at(holder, &instance.id) && !has_returned(other));
            replicas.push(replica);
        });
        self.show(&id, GoneReason::Withdrawn, out);
    }

    fn note_gone(&mut self, id: &SharedId, holder: NodeId, key: &Key, reason: GoneReason) {
        let known = self.ledger().replicas.of(id).iter().find(|replica| replica.is_at(holder, key));
        let Some(mut gone) = known.cloned() else { return };
        let may_return = reason != GoneReason::Withdrawn;
        if may_return {
            self.pass_on_clock(gone.rank.time_us);
        }
        let is_remembered = may_return
            && self.remembers_departed_replicas()
            && (gone.lease.is_none() || self.ledger().replicas.with_departed().len() < DEPARTED_IDS_MAX);
        gone.presence =
            ReplicaPresence::Departed { at: self.ledger().clock.now(), may_run: reason == GoneReason::Forgotten };
        self.ledger().replicas.edit(id, |replicas| {
            // The client had moved on from such a replica, so it must not move after this one has ended.
            let is_left_behind = |other: &Replica| {
                let has_stopped = matches!(other.presence, ReplicaPresence::Departed { may_run: false, .. });
                let has_moved_on = has_stopped && other.seniority() < gone.seniority();
                // One replica is enough to stand in for an instance without a lease.
                let is_spare = is_remembered && other.has_departed() && other.lease.is_none();
                other.rank == gone.rank && (has_moved_on || is_spare)
            };
            replicas.retain(|other| !other.is_at(holder, key) && !is_left_behind(other));
            replicas.extend(is_remembered.then_some(gone));
        });
    }

    /// Tells the view what counts of an id now. `reason` is why a replica that it had is gone.
    fn show(&mut self, id: &SharedId, reason: GoneReason, out: &mut Vec<Report>) {
        self.before_showing(id);
        self.ledger().update_view(id, reason, out);
    }
}

impl Ledger {
    /// The record that callers get for this replica, once all its statements are applied.
    pub fn as_shown(&self, replica: &Replica) -> Instance {
        let instance = replica.instance.unpack();
        self.changes_for(&instance).anticipate(Arc::unwrap_or_clone(instance))
    }

    /// A hash of the shown registrations and of their operators' changes. Members that agree have the same hash. It is
    /// 0 without shared instances.
    pub const fn decisions(&self) -> u64 {
        self.showing.decisions
    }

    /// Takes in another agent's replica from the data directory, unless that registration or a later one is in view.
    pub fn remember(&mut self, holder: NodeId, instance: &Instance) {
        let Some(id) = SharedId::of(instance) else { return };
        let mut replica = Replica::new(holder, Arc::new(instance.clone()).into(), instance);
        replica.presence = ReplicaPresence::Departed { at: self.clock.now(), may_run: true };
        self.observe(replica.rank.time_us);
        if self.replicas.of(&id).iter().all(|other| other.rank < replica.rank) {
            self.replicas.edit(&id, |replicas| replicas.push(replica));
        }
        self.showing.changed.insert(id);
    }

    /// Looks at all ids again, because the role has changed.
    pub fn show_all_again(&mut self) {
        self.showing.note_changed(self.replicas.all().map(|(id, _)| id.clone()));
    }

    fn note_reachable(&mut self, holder: NodeId, is_reachable: bool, out: &mut Vec<Report>) {
        if !self.others.set_reachable(holder, is_reachable) {
            return;
        }
        for id in self.replicas.ids_of_holder(holder).cloned().collect::<Vec<_>>() {
            self.replicas.edit(&id, |replicas| {
                let of_holder = replicas.iter_mut().filter(|replica| replica.holder == holder);
                for replica in of_holder {
                    replica.is_holder_reachable = is_reachable;
                }
            });
            let is_only_lease = matches!(self.replicas.of(&id), [only] if only.lease.is_some());
            // A hand-over is reported before the loss of the holder, so that no listener takes the entry for lost.
            if !is_reachable && self.showing.shown.get(&id).is_some_and(|shown| shown.last_served.is_some()) {
                self.update_view(&id, GoneReason::Withdrawn, out);
            }
            if !is_only_lease || !self.showing.shown.contains_key(&id) {
                self.showing.changed.insert(id);
            }
        }
    }

    fn update_view(&mut self, id: &SharedId, reason: GoneReason, out: &mut Vec<Report>) {
        let history = self.history(id);
        let winner = history.winner().filter(|replica| !replica.has_departed());
        let after =
            self.to_show_in_hand_over(id, &history, reason).or_else(|| Some(self.to_show(id, &history, winner?)));
        let before = match &after {
            Some(after) => self.showing.shown.insert(id.clone(), after.clone()),
            None => self.showing.shown.remove(id),
        };
        for replica in before.iter().chain(&after) {
            self.showing.decisions ^= replica.decision;
        }
        let hand_over = before.as_ref().and_then(|shown| shown.hand_over);
        self.hand_overs.replace(id, hand_over, after.as_ref().and_then(|shown| shown.hand_over));
        let failure = hand_over.and_then(|hand_over| self.hand_overs.reason_of_failure(hand_over, self.clock.now()));
        report_difference(before, after, failure.unwrap_or(reason), out);
    }

    fn to_show_in_hand_over(&self, id: &SharedId, history: &IdHistory<'_>, reason: GoneReason) -> Option<ShownReplica> {
        let shown = self.showing.shown.get(id)?;
        let record = shown.last_served.as_ref()?;
        let last = Replica::new(shown.holder, record.clone(), &record.unpack());
        let hand_over = self.hand_over(&last, history, shown.hand_over, reason)?;
        // Whether a removal without a token has ended the operator's changes depends on the replica.
        let history = self.store.history(id, std::slice::from_ref(&last));
        Some(ShownReplica { hand_over: Some(hand_over), ..self.to_show(id, &history, &last) })
    }

    fn to_show(&self, id: &SharedId, history: &IdHistory<'_>, winner: &Replica) -> ShownReplica {
        let mut shown = winner.instance.clone();
        if history.changes().next().is_some() {
            let instance = shown.unpack();
            let changes = self.changes_in(history, &instance);
            if !changes.are_applied_to(&instance) {
                shown = Arc::new(changes.anticipate(Arc::unwrap_or_clone(instance))).into();
            }
        }
        let mut hasher = xxhash_rust::xxh3::Xxh3::new();
        hasher.update(id.as_str().as_bytes());
        let changes = history.changes().filter(|change| !change.claim.is_end_of_change());
        for rank in changes.map(|change| change.rank).chain([winner.rank]) {
            hasher.update(&rank.time_us.to_le_bytes());
        }
        let is_present = winner.presence == ReplicaPresence::Present;
        let is_served_entry = winner.lease.is_none() && winner.is_served();
        ShownReplica {
            holder: winner.holder,
            instance: shown,
            is_present,
            decision: hasher.digest(),
            last_served: is_served_entry.then(|| winner.instance.clone()),
            hand_over: None,
        }
    }
}

/// A new replica is reported before the end of the old one, so that a listener never finds the instance missing.
fn report_difference(
    before: Option<ShownReplica>,
    after: Option<ShownReplica>,
    reason: GoneReason,
    out: &mut Vec<Report>,
) {
    let mut gone = before;
    if let Some(ShownReplica { holder: owner, instance, is_present, hand_over, .. }) = after {
        let same = gone.take_if(|before| before.holder == owner && before.instance.id() == instance.id());
        if let Some(before) = same.as_ref().filter(|before| before.hand_over.is_some() != hand_over.is_some()) {
            out.push(Report::HandOver { owner, instance: before.instance.clone(), begins: hand_over.is_some() });
        }
        let was_present = same.as_ref().is_none_or(|before| before.is_present);
        match same.filter(|_| was_present || !is_present) {
            None => out.push(Report::Up { owner, instance: instance.clone() }),
            Some(before) if before.instance.is_same(&instance) || before.instance == instance => {}
            Some(before) => out.push(Report::Changed { owner, before: before.instance, instance: instance.clone() }),
        }
        if was_present && !is_present {
            out.push(Report::Down { owner, instance, reason: GoneReason::OwnerDown });
        }
    }
    out.extend(gone.map(|gone| Report::Down { owner: gone.holder, instance: gone.instance, reason }));
}
