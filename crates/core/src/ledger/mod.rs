//! Shared instances: those that clients of etcd, Eureka, Nacos, ZooKeeper and Consul's catalog write at any agent.
//!
//! The agent that takes a registration holds a *replica* of it, as a record of its own. Removals and operators' changes
//! are *statements*, also in records of the agent that took them. Each write has a *rank*, and `merge` decides from
//! the ranks what counts. So no write waits for another agent. `docs/design/shared-instances.md` has the guarantees.
//!
//! Every member has a [`Ledger`] between its node and its view. This is the half that reads:
//!
//! - `reading`: the pages of agents; `retention`, `bounds`: how long a statement is kept
//! - `showing`: the view gets only the replica that counts; `hand_over`: and keeps an entry until a stand-in has it
//!
//! An agent adds the half that writes, in the crate `tidings-registrations`, as its [`LedgerRole`].

mod bounds;
mod clock;
mod hand_over;
mod merge;
mod other_agents;
mod reading;
mod replicas;
mod retention;
mod role;
mod showing;
mod store;

use std::time::Duration;

pub use bounds::{CHANGES_MAX, LedgerBounds, REMOVALS_MAX};
pub use clock::HybridClock;
pub use merge::IdHistory;
pub use other_agents::{KEEPERS, OtherAgents};
pub use reading::{HEADERS_WAIT, Horizons};
pub use replicas::{Replica, ReplicaPresence, ReplicaTable};
pub use role::LedgerRole;
pub use store::{KeptStatement, LearnedFrom, StatementClass, StatementStore};

use crate::membership::NodeId;
use crate::own::OperatorChanges;
use crate::records::Instance;
pub use crate::records::shared::*;
use crate::time::{ClockReading, Time};

/// What one member knows of shared instances. It costs nothing in a cluster that has none.
///
/// Call [`set_time`](Self::set_time) before anything else.
#[derive(Debug)]
pub struct Ledger {
    /// The id of this member.
    pub me: NodeId,
    /// How far this member has come.
    pub phase: MemberPhase,
    /// How long statements are kept, and how many.
    pub bounds: LedgerBounds,
    /// The clock that ranks writes.
    pub clock: HybridClock,
    /// The replicas of all agents.
    pub replicas: ReplicaTable,
    /// The statements of all agents.
    pub store: StatementStore,
    /// What the other agents publish.
    pub others: OtherAgents,
    /// Which statements are no longer published.
    pub horizons: Horizons,
    is_in_use: bool,
    showing: showing::Showing,
    hand_overs: hand_over::HandOvers,
    gc: retention::GarbageCollection,
}

/// Where a member stands in its life.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemberPhase {
    /// It has not seen the records of the others yet.
    Joining,
    /// It has joined, or has started alone.
    Ready,
    /// It publishes no further instances.
    Draining,
    /// It publishes nothing.
    Left,
}

impl Ledger {
    /// The ledger of a member that has just started.
    pub fn new(me: NodeId) -> Self {
        Self {
            me,
            phase: MemberPhase::Joining,
            bounds: LedgerBounds::default(),
            clock: HybridClock::default(),
            replicas: ReplicaTable::default(),
            store: StatementStore::default(),
            others: OtherAgents::default(),
            horizons: Horizons::default(),
            is_in_use: false,
            showing: showing::Showing::default(),
            hand_overs: hand_over::HandOvers::default(),
            gc: retention::GarbageCollection::default(),
        }
    }

    /// Sets the time of the next calls.
    pub fn set_time(&mut self, reading: ClockReading) {
        self.clock.advance(reading);
    }

    /// When the view must be told of a change even if the node gets no input. The node's own wake-ups, one each second,
    /// are enough for all other work.
    pub fn next_wake(&self) -> Option<Time> {
        self.showing.next_wake().into_iter().chain(self.hand_overs.next_deadline()).min()
    }

    /// Whether the cluster has shared instances.
    pub const fn is_in_use(&self) -> bool {
        self.is_in_use
    }

    /// Moves the clock past the time of a write.
    pub fn observe(&mut self, time_us: u64) {
        self.clock.observe(time_us);
        self.is_in_use = true;
    }

    /// The replica of an id that counts, also if its holder is stopped; `None` if the id is not registered.
    pub fn current(&self, id: &SharedId) -> Option<&Replica> {
        self.history(id).winner().filter(|replica| !replica.is_abandoned(self.clock.now()))
    }

    /// The operator's changes that hold for this replica.
    pub fn changes_for(&self, instance: &Instance) -> OperatorChanges {
        SharedId::of(instance).map(|id| self.changes_in(&self.history(&id), instance)).unwrap_or_default()
    }

    /// The number of statements that this member knows.
    pub fn statements_len(&self) -> usize {
        self.store.len()
    }

    /// All that is known of an id.
    pub fn history(&self, id: &SharedId) -> IdHistory<'_> {
        self.store.history(id, self.replicas.of(id))
    }

    /// The operator's changes that hold for a replica with this history.
    pub fn changes_in(&self, history: &IdHistory<'_>, instance: &Instance) -> OperatorChanges {
        let mut changes = OperatorChanges::default();
        for statement in history.changes() {
            match &statement.claim {
                Claim::Weight(set) => {
                    changes.weight = set.filter(|set| set.instead_of == OperatorChanges::registered_weight(instance));
                }
                Claim::Override(status) => changes.status = *status,
                Claim::Maintenance(Some(stated)) => {
                    let ends_at = self.store.at(&statement.slot()).and_then(|kept| kept.ends_at);
                    let left = ends_at.map(|at| at.since(self.clock.now()));
                    let until_ms = left.map(|left| self.clock.unix_ms() + left.as_micros().div_ceil(1_000) as u64);
                    let applied = Maintenance { reason: stated.reason.clone(), until_ms };
                    changes.maintenance = (left != Some(Duration::ZERO)).then_some(applied);
                }
                _ => {}
            }
        }
        changes
    }

    /// The ids that a statement may bear on.
    pub fn ids_touched_by(&self, statement: &RankedStatement) -> Vec<SharedId> {
        match statement.claim {
            Claim::PrefixRemoved => {
                let stated = self.store.starting_at(&statement.subject);
                let stated = stated.take_while(|one| one.subject.starts_with(&statement.subject));
                let changed = stated.filter(|one| one.claim.is_change() || one.claim == Claim::HolderAway);
                let changed = changed.map(|one| &one.subject);
                let handed_over = self.hand_overs.ids_with_prefix(&statement.subject);
                self.replicas.ids_with_prefix(&statement.subject).chain(changed).chain(handed_over).cloned().collect()
            }
            Claim::SessionClosed(session) => {
                self.replicas.ids_of_session(session).chain(self.store.ids_of_session(session)).cloned().collect()
            }
            _ => vec![statement.subject.clone()],
        }
    }
}
