//! Takes on the instances without a lease whose holder has left, has failed, or is cut off.

use std::time::Duration;

use super::registering::CopyCause;
use super::{AgentWrites, LOCAL_INSTANCES_MAX};
use crate::SERVICES_LOG;
use crate::entry_definition::EntryDefinition;
use crate::rights::WriteRights;
use tidings_core::ledger::{KnownCopy, Rank, Retention};
use tidings_core::node::{Node, OWN_CHANGES_PER_SECOND};
use tidings_core::own::OwnInstance;
use tidings_core::time::Time;

/// An agent takes on entries only while it has fewer instances than this. The rest is for its own clients.
pub const TAKEN_ON_BELOW: usize = LOCAL_INSTANCES_MAX - 1_000;

/// Orphans wait while this many changes do, so that they hold up no client for long.
const BACKLOG_MAX: usize = OWN_CHANGES_PER_SECOND as usize / 4;
const BACKLOG_LOOK_EVERY: Duration = Duration::from_millis(20);

/// The least time between two lines in the log. A holder may have thousands of entries.
const LOG_EVERY: Duration = Duration::from_secs(10);

#[derive(Default, Debug)]
pub(super) struct TakingOn {
    /// When the log may next tell of an entry that was taken on, and of one that was not.
    next_line_at: [Time; 2],
}

/// # Entries of other agents
impl AgentWrites {
    pub(super) fn is_taken_on(&self, own: &OwnInstance) -> bool {
        is_entry(own) && Rank::of(own.stated()).is_taken_on_by(self.own.me(), own.stated().registered_at)
    }

    pub(super) fn next_orphan(&self) -> Option<Time> {
        let not_before = if self.own.backlog() < BACKLOG_MAX { Time::ZERO } else { self.now() + BACKLOG_LOOK_EVERY };
        self.ledger.next_orphan().map(|at| at.max(not_before))
    }

    pub(super) fn take_on_orphans(&mut self, node: &Node) {
        if self.next_orphan().is_none_or(|at| at > self.now()) {
            return;
        }
        for (id, copy) in self.ledger.take_due_orphans() {
            let key = copy.instance.id();
            // The ledger learns of a copy here only when that is published.
            if self.shared_copy(key).is_some_and(|own| Rank::of(&own) >= copy.rank) {
                continue;
            }
            if self.ledger.drop_orphan_in_doubt(&id, &copy) {
                self.withhold_copy_of_other(&copy);
                continue;
            }
            match self.take_on(&copy, node) {
                Ok(()) if self.may_log(0) => {
                    let holder = self.member_name(copy.holder);
                    tracing::info!(target: SERVICES_LOG, id = %key, %holder,
                        "serving the instances without a lease of an agent that is gone; agent_taken_on counts them");
                }
                Ok(()) => {}
                Err(why) => {
                    if self.ledger.note_refused_orphan(id) && self.may_log(1) {
                        tracing::warn!(target: SERVICES_LOG, id = %key, %why,
                            "cannot serve an instance whose holder is gone; agent_not_taken counts them; start its \
                            holder or a further agent, or deregister it");
                    }
                }
            }
        }
    }

    /// Returns the reason of a refusal.
    fn take_on(&mut self, copy: &KnownCopy, node: &Node) -> Result<(), String> {
        let unknown = "its checks are not known: its holder is of an earlier release, or they are too large";
        let entry = EntryDefinition::of(copy).ok_or(unknown)?.into_entry(&copy.instance.unpack());
        if self.table.instances().len() >= TAKEN_ON_BELOW {
            return Err(format!("this agent has {TAKEN_ON_BELOW} instances, and takes on no more"));
        }
        let rights = &WriteRights {
            has_token: copy.is_guarded,
            limit: None,
            policy: node.instance_policy(),
            is_holder_only: copy.is_holder_only,
        };
        self.add_saved(entry, CopyCause::StandIn, rights).map(drop).map_err(|error| error.to_string())
    }

    fn may_log(&mut self, kind: usize) -> bool {
        let now = self.now();
        let next_at = &mut self.taking_on.next_line_at[kind];
        let is_due = now >= *next_at;
        if is_due {
            *next_at = now + LOG_EVERY;
        }
        is_due
    }
}

/// Whether this is the copy of a shared instance without a lease.
pub(super) fn is_entry(own: &OwnInstance) -> bool {
    own.is_shared() && Retention::of(own.stated()) == Retention::Lasting
}
