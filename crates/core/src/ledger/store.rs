//! The statements that a member knows, by their place.

use std::ops::Bound;

use super::merge::IdHistory;
use super::replicas::{IdIndex, Replica};
use crate::collect::CollectTree as _;
use crate::records::shared::{Claim, RankedStatement, Retention, StatementSlot};
use crate::records::shared::{SessionKey, SharedId};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;

/// A statement, with its times by this member's monotonic clock.
#[derive(Clone, Debug)]
pub struct KeptStatement {
    /// The statement.
    pub statement: RankedStatement,
    /// The hash by which the pages of other agents list it.
    pub digest: u64,
    /// When this member stored it.
    pub learned_at: Time,
    /// When a member that only reads last found it on a page.
    pub(super) listed_at: Time,
    /// Until when it must be published.
    pub needed_until: Time,
    /// When a maintenance ends by itself.
    pub ends_at: Option<Time>,
    /// Where it came from.
    pub learned_from: LearnedFrom,
}

/// How a member has come to know a statement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LearnedFrom {
    /// A client of this agent has written it.
    Client,
    /// It follows from replicas, and other agents derive it too.
    Replicas,
    /// It is on a page of another agent.
    OtherAgent,
    /// It was in the data directory.
    Disk,
}

/// What a limit counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StatementClass {
    /// The statements that end registrations.
    Tombstones(Retention),
    /// The lasting tombstones that have found no lasting instance at their agent.
    Precautions,
    /// The statements that end operators' changes.
    EndsOfChanges,
    /// All others.
    Changes,
}

impl StatementClass {
    pub(super) const fn of(statement: &RankedStatement) -> Self {
        match statement.claim.is_tombstone() {
            true if statement.is_precaution => Self::Precautions,
            true => Self::Tombstones(statement.retention),
            false if statement.claim.is_end_of_change() => Self::EndsOfChanges,
            false => Self::Changes,
        }
    }

    pub(super) const COUNT: usize = 5;

    /// The classes whose oldest statements are dropped beyond their limit.
    pub(super) const EVICTABLE: [Self; 4] = [
        Self::Tombstones(Retention::Brief),
        Self::Tombstones(Retention::Lasting),
        Self::Precautions,
        Self::EndsOfChanges,
    ];

    pub(super) const fn index(self) -> usize {
        match self {
            Self::Tombstones(retention) => retention as usize,
            Self::Precautions => 2,
            Self::EndsOfChanges => 3,
            Self::Changes => 4,
        }
    }
}

/// The statements by their place.
#[derive(Default, Debug)]
pub struct StatementStore {
    by_slot: SortedMap<StatementSlot, Box<KeptStatement>>,
    /// The lengths that removed prefixes have had. An id is looked up with each of them.
    prefix_lengths: SortedSet<usize>,
    /// The ids that a statement places in a session.
    by_session: IdIndex<SessionKey>,
    units: [usize; StatementClass::COUNT],
}

impl StatementStore {
    pub(super) fn len(&self) -> usize {
        self.by_slot.len()
    }

    /// How much the statements of a class count towards its limit.
    pub const fn units(&self, class: StatementClass) -> usize {
        self.units[class.index()]
    }

    /// The statement in this place.
    pub fn at(&self, slot: &StatementSlot) -> Option<&KeptStatement> {
        self.by_slot.get(slot).map(|kept| &**kept)
    }

    /// The statements in the places after `slot`, or in all places.
    pub fn after(&self, slot: Option<&StatementSlot>) -> impl Iterator<Item = &KeptStatement> {
        self.by_slot.range((slot.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded)).map(|(_, kept)| &**kept)
    }

    /// The statements whose subject is `first`, or sorts after it.
    pub fn starting_at(&self, first: &SharedId) -> impl Iterator<Item = &RankedStatement> + use<'_> {
        self.by_slot.range(StatementSlot::first_of(first.clone())..).map(|(_, kept)| &kept.statement)
    }

    /// The statements with this subject.
    pub fn about(&self, subject: SharedId) -> impl Iterator<Item = &RankedStatement> {
        self.starting_at(&subject).take_while(move |one| one.subject == subject)
    }

    pub(super) fn ids_of_session(&self, session: SessionKey) -> impl Iterator<Item = &SharedId> {
        self.by_session.ids(session)
    }

    /// Gathers all statements that bear on an id with these replicas.
    pub fn history<'a>(&'a self, id: &SharedId, replicas: &'a [Replica]) -> IdHistory<'a> {
        if self.by_slot.is_empty() {
            return IdHistory { replicas, statements: Vec::new() };
        }
        let mut statements: Vec<_> = self.about(id.clone()).collect();
        let stated = statements.iter().filter_map(|one| stated_session(one));
        let sessions: SortedSet<_> = replicas.iter().filter_map(Replica::session).chain(stated).collect_tree();
        statements.extend(sessions.into_iter().flat_map(|session| self.about(session.subject())));
        let prefixes = self.prefix_lengths.iter().filter_map(|bytes| id.cut(*bytes));
        statements
            .extend(prefixes.flat_map(|prefix| self.about(prefix)).filter(|one| one.claim == Claim::PrefixRemoved));
        IdHistory { replicas, statements }
    }

    /// Replaces the statement in the same place.
    pub(super) fn insert(&mut self, kept: KeptStatement) {
        let statement = &kept.statement;
        self.remove(&statement.slot());
        self.units[StatementClass::of(statement).index()] += statement.units();
        if statement.claim == Claim::PrefixRemoved {
            self.prefix_lengths.insert(statement.subject.as_str().len());
        }
        if let Some(session) = stated_session(statement) {
            self.by_session.set(session, &statement.subject, true);
        }
        self.by_slot.insert(statement.slot(), Box::new(kept));
    }

    pub(super) fn remove(&mut self, slot: &StatementSlot) {
        let Some(kept) = self.by_slot.remove(slot) else { return };
        self.units[StatementClass::of(&kept.statement).index()] -= kept.statement.units();
        if let Some(session) = stated_session(&kept.statement) {
            let is_stated_again = self.about(slot.subject.clone()).any(|one| stated_session(one) == Some(session));
            self.by_session.set(session, &slot.subject, is_stated_again);
        }
    }

    pub(super) fn note_listed(&mut self, slot: &StatementSlot, now: Time) {
        if let Some(kept) = self.by_slot.get_mut(slot) {
            kept.listed_at = now;
        }
    }

    /// Keeps a statement at least until this time.
    pub fn prolong(&mut self, slot: &StatementSlot, until: Time) {
        if let Some(kept) = self.by_slot.get_mut(slot) {
            kept.needed_until = kept.needed_until.max(until);
        }
    }
}

const fn stated_session(statement: &RankedStatement) -> Option<SessionKey> {
    if let Claim::InSession(session) = statement.claim { session } else { None }
}
