//! How long a member keeps a statement.

use std::time::Duration;

use super::merge::ends;
use super::replicas::Replica;
use super::store::{KeptStatement, LearnedFrom, StatementClass};
use super::{CHANGES_MAX, Ledger, LedgerRole, MemberPhase};
use crate::records::shared::{Claim, RankedStatement, StatementSlot};
use crate::time::Time;
use crate::wire::statement_digest;

/// The batch size of garbage collection, small enough not to hold up the member.
const GC_BATCH: usize = 2_048;
const GC_BATCH_EVERY: Duration = Duration::from_secs(1);

/// The pause between two passes over all statements.
const GC_PAUSE: Duration = Duration::from_secs(5);

/// How far garbage collection has come.
#[derive(Default, Debug)]
pub(super) struct GarbageCollection {
    scanned_up_to: Option<StatementSlot>,
    next_step_at: Time,
    /// For each class, the time of the latest statement that was dropped for lack of room.
    evicted_up_to_us: [u64; StatementClass::COUNT],
    /// For each class, the size that starts the next search for such statements. All may still apply to a replica.
    evict_above: [usize; StatementClass::COUNT],
}

impl dyn LedgerRole + '_ {
    /// Keeps a statement, unless a later one has its place. `age` is how long it has been kept already.
    pub fn learn(&mut self, statement: RankedStatement, learned_from: LearnedFrom, age: Duration) {
        let slot = statement.slot();
        let class = StatementClass::of(&statement);
        let rank = statement.rank;
        if !self.ledger().store_if_newer(statement, learned_from, age) {
            if learned_from == LearnedFrom::OtherAgent {
                self.after_reading_again(&slot, rank);
            }
            return;
        }
        self.after_learning(&slot);
        // A joining member may still lack the replica that needs a statement.
        if StatementClass::EVICTABLE.contains(&class) && self.ledger().phase != MemberPhase::Joining {
            self.evict_beyond_limit(class);
        }
    }

    /// Garbage-collects a statement. A tombstone takes along the changes that it has ended, because those would apply
    /// again.
    pub fn collect(&mut self, slot: &StatementSlot) {
        let ledger = self.ledger();
        let Some(kept) = ledger.store.at(slot) else { return };
        let statement = kept.statement.clone();
        let was_ended = ledger.is_ended_change(&kept.statement);
        let ids = ledger.ids_touched_by(&statement);
        let is_tombstone = statement.claim.is_tombstone();
        ledger.showing.move_maintenance_end(&slot.subject, kept.ends_at, None);
        for id in ids.iter().filter(|_| is_tombstone) {
            let ledger = &*self.ledger();
            let is_ended = |one: &&RankedStatement| match one.claim {
                Claim::HolderAway => ledger.history(id).ends_rank(one.rank),
                _ => ledger.history(id).ends_change(&statement, one),
            };
            let ended: Vec<_> = ledger.store.about(id.clone()).filter(is_ended).map(RankedStatement::slot).collect();
            for change in &ended {
                self.collect(change);
            }
        }
        self.ledger().store.remove(slot);
        self.after_collection(&statement, was_ended, &ids);
        self.ledger().showing.note_changed(ids);
    }

    pub(super) fn run_gc_if_due(&mut self) {
        if self.ledger().phase == MemberPhase::Joining || !self.ledger().is_in_use {
            return;
        }
        let now = self.ledger().clock.now();
        if !self.take_gc_request() && now < self.ledger().gc.next_step_at {
            return;
        }
        for class in StatementClass::EVICTABLE {
            self.evict_beyond_limit(class);
        }
        let Ledger { store, gc, .. } = self.ledger();
        let next = store.after(gc.scanned_up_to.as_ref()).take(GC_BATCH);
        let slots: Vec<_> = next.map(|kept| kept.statement.slot()).collect();
        for slot in &slots {
            self.collect_if_expired(slot);
        }
        let gc = &mut self.ledger().gc;
        let is_last_step = slots.len() < GC_BATCH;
        gc.scanned_up_to = if is_last_step { None } else { slots.last().cloned() };
        gc.next_step_at = now + if is_last_step { GC_PAUSE } else { GC_BATCH_EVERY };
        if is_last_step {
            self.ledger().collect_outdated_replicas();
            self.after_gc();
        }
    }

    /// A member that cannot publish a statement must not go on acting on it alone.
    pub(super) fn keep_while_listed(&mut self, slot: &StatementSlot) {
        let Ledger { store, others, clock, bounds, .. } = self.ledger();
        let Some(kept) = store.at(slot) else { return };
        if others.listings(kept.digest) > 0 {
            store.note_listed(slot, clock.now());
        } else if clock.now() >= kept.listed_at + bounds.unlisted_kept {
            self.collect(slot);
        }
    }

    /// Drops the oldest sixteenth of the statements that apply to no known replica, as if their time were over.
    fn evict_beyond_limit(&mut self, class: StatementClass) {
        let ledger = &*self.ledger();
        // With this, all statements at their limits fit into the pages of an agent.
        let limit = ledger.bounds.removals_max / if class == StatementClass::EndsOfChanges { 2 } else { 1 };
        if ledger.store.units(class) <= limit.max(ledger.gc.evict_above[class.index()]) {
            return;
        }
        let all = ledger.store.after(None).map(|kept| &kept.statement);
        let mut by_age: Vec<_> = all.filter(|one| StatementClass::of(one) == class).collect();
        by_age.sort_unstable_by_key(|one| one.rank.time_us);
        let unused = by_age.into_iter().filter(|one| !ledger.is_needed_beyond_limit(one));
        let count = ledger.store.units(class) - limit + limit / 16;
        for (slot, time_us) in unused.take(count).map(|one| (one.slot(), one.rank.time_us)).collect::<Vec<_>>() {
            let evicted_up_to_us = &mut self.ledger().gc.evicted_up_to_us[class.index()];
            *evicted_up_to_us = time_us.max(*evicted_up_to_us);
            if let StatementClass::Tombstones(retention) = class {
                self.pass_horizon(retention, time_us);
            }
            self.collect(&slot);
        }
        let ledger = self.ledger();
        ledger.gc.evict_above[class.index()] = ledger.store.units(class) + limit / 16;
    }
}

impl Ledger {
    /// Runs the next batch of garbage collection without its usual pause.
    pub const fn run_gc_soon(&mut self) {
        self.gc.next_step_at = Time::ZERO;
    }

    /// How long ago a statement was written, by the hybrid logical clock.
    pub fn age_of(&self, statement: &RankedStatement) -> Duration {
        Duration::from_micros(self.clock.time_us().saturating_sub(statement.rank.time_us))
    }

    /// Whether a statement still decides something about a known replica.
    pub fn applies_to_a_replica(&self, statement: &RankedStatement) -> bool {
        if statement.claim.is_tombstone() {
            let ids = self.ids_touched_by(statement);
            return ids.iter().flat_map(|id| self.replicas.of(id)).any(|replica| ends(statement, replica));
        }
        let history = self.history(&statement.subject);
        let is_registered = self.current(&statement.subject).is_some();
        match statement.claim {
            Claim::HolderAway => history.winner().is_some_and(Replica::has_departed),
            Claim::InSession(_) if !history.statements.iter().any(|one| one.claim.is_change()) => false,
            Claim::InSession(_) => {
                history.decides_a_closing(statement) || (is_registered && history.is_last_session(statement))
            }
            _ => is_registered && history.changes().any(|change| change == statement),
        }
    }

    /// Whether this is an operator's change that a removal has ended.
    pub fn is_ended_change(&self, statement: &RankedStatement) -> bool {
        statement.claim.is_change() && !self.history(&statement.subject).changes().any(|change| change == statement)
    }

    /// When a maintenance ends by itself, judged by its rank.
    pub fn maintenance_end(&self, statement: &RankedStatement) -> Option<Time> {
        let Claim::Maintenance(Some(stated)) = &statement.claim else { return None };
        Some(self.clock.now() + Duration::from_millis(stated.for_ms?).saturating_sub(self.age_of(statement)))
    }

    fn has_room_for(&self, statement: &RankedStatement) -> bool {
        match StatementClass::of(statement) {
            // Agents that do not hear each other may each fill the limit.
            StatementClass::Changes => self.store.units(StatementClass::Changes) < 2 * CHANGES_MAX,
            class if statement.rank.time_us > self.gc.evicted_up_to_us[class.index()] => true,
            _ => self.is_needed_beyond_limit(statement) || self.ends_a_kept_change(statement),
        }
    }

    /// Without such a tombstone, this member alone would apply the change to the next registration. Its eviction takes
    /// the change along.
    fn ends_a_kept_change(&self, statement: &RankedStatement) -> bool {
        let is_ended_at = |id| {
            let history = self.history(id);
            history.statements.iter().any(|change| history.ends_change(statement, change))
        };
        statement.claim.is_tombstone() && self.ids_touched_by(statement).iter().any(is_ended_at)
    }

    /// The holder of a registered id may still apply a change whose tombstone it has dropped, so it must get the end.
    fn is_needed_beyond_limit(&self, statement: &RankedStatement) -> bool {
        match StatementClass::of(statement) {
            StatementClass::EndsOfChanges => self.current(&statement.subject).is_some(),
            _ => self.applies_to_a_replica(statement),
        }
    }

    /// Returns whether the statement was stored.
    fn store_if_newer(&mut self, statement: RankedStatement, learned_from: LearnedFrom, age: Duration) -> bool {
        let now = self.clock.now();
        let slot = statement.slot();
        let digest = statement_digest(&statement);
        // A statement that has just arrived is new, even if the clocks make it seem old.
        let is_new = learned_from == LearnedFrom::OtherAgent && self.phase != MemberPhase::Joining;
        let least = if is_new { self.bounds.brief_kept } else { Duration::ZERO };
        let needed_until = now + self.bounds.kept(statement.retention).saturating_sub(age).max(least);
        let before = self.store.at(&slot);
        if before.is_some_and(|kept| (kept.statement.rank, kept.digest) >= (statement.rank, digest)) {
            if learned_from == LearnedFrom::Disk {
                self.store.prolong(&slot, needed_until);
            }
            return false;
        }
        if !statement.is_valid() || (before.is_none() && !self.has_room_for(&statement)) {
            return false;
        }
        let ends_at = self.maintenance_end(&statement);
        self.showing.move_maintenance_end(&slot.subject, before.and_then(|kept| kept.ends_at), ends_at);
        self.observe(statement.rank.time_us);
        self.showing.note_changed(self.ids_touched_by(&statement));
        self.store.insert(KeptStatement {
            statement,
            digest,
            learned_at: now,
            listed_at: now,
            needed_until,
            ends_at,
            learned_from,
        });
        true
    }

    /// The last replica of an instance without a lease stays, because only a removal ends that.
    fn collect_outdated_replicas(&mut self) {
        let now = self.clock.now();
        let bounds = self.bounds;
        for id in self.replicas.with_departed().clone() {
            let has_holder = self.replicas.of(&id).iter().any(|replica| !replica.has_departed());
            let goes = |replica: &Replica| replica.is_outdated(now, &bounds) && (has_holder || replica.lease.is_some());
            if self.replicas.of(&id).iter().any(goes) {
                self.replicas.edit(&id, |replicas| replicas.retain(|replica| !goes(replica)));
            }
        }
    }
}
