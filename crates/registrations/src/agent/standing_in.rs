//! Stands in for the holder of an entry that has left, has failed, or is cut off.

use std::time::Duration;

use super::registering::ReplicaCause;
use super::{AgentWrites, LOCAL_INSTANCES_MAX};
use crate::SERVICES_LOG;
use crate::checks::Level;
use crate::entry_definition::EntryDefinition;
use crate::last_run::Absence;
use crate::rights::WriteRights;
use tidings_core::ledger::{Rank, Replica, ReplicaPresence, Retention};
use tidings_core::node::{Node, OWN_CHANGES_PER_SECOND};
use tidings_core::own::OwnInstance;
use tidings_core::time::Time;

/// An agent stands in for entries only while it has fewer instances than this. The rest is for its own clients.
pub const STANDS_IN_BELOW: usize = LOCAL_INSTANCES_MAX - 1_000;

/// Orphans wait while this many changes do, so that they hold up no client for long.
const BACKLOG_MAX: usize = OWN_CHANGES_PER_SECOND as usize / 4;
const BACKLOG_POLL_EVERY: Duration = Duration::from_millis(20);

/// The least time between two lines in the log. A holder may have thousands of entries.
const LOG_EVERY: Duration = Duration::from_secs(10);

#[derive(Default, Debug)]
pub(super) struct StandingIn {
    success_log: LogLimit,
    refusal_log: LogLimit,
}

/// # Entries of other agents
impl AgentWrites {
    pub(super) fn is_stand_in(&self, own: &OwnInstance) -> bool {
        is_entry(own) && Rank::of(own.stated()).is_stand_in_at(self.own.me(), own.stated().registered_at)
    }

    pub(super) fn next_orphan(&self) -> Option<Time> {
        let not_before = if self.own.backlog() < BACKLOG_MAX { Time::ZERO } else { self.now() + BACKLOG_POLL_EVERY };
        self.ledger.next_orphan().map(|at| at.max(not_before))
    }

    pub(super) fn stand_in_for_orphans(&mut self, node: &Node) {
        if self.next_orphan().is_none_or(|at| at > self.now()) {
            return;
        }
        for (id, replica) in self.ledger.take_due_orphans() {
            let key = replica.instance.id();
            // The ledger learns of a replica here only when that is published.
            if self.shared_replica(key).is_some_and(|own| Rank::of(&own) >= replica.rank) {
                continue;
            }
            match self.stand_in_for(&replica, node) {
                Ok(()) if self.standing_in.success_log.allows(self.now()) => {
                    let holder = self.member_name(replica.holder);
                    tracing::info!(target: SERVICES_LOG, id = %key, %holder,
                        "serving the instances without a lease of an agent that is gone; agent_taken_on counts them");
                }
                Ok(()) => {}
                Err(why) => {
                    if self.ledger.note_refused_orphan(id) && self.standing_in.refusal_log.allows(self.now()) {
                        tracing::warn!(target: SERVICES_LOG, id = %key, %why,
                            "cannot serve an instance whose holder is gone; agent_not_taken counts them; start its \
                            holder or a further agent, or deregister it");
                    }
                }
            }
        }
    }

    /// Returns the reason of a refusal.
    fn stand_in_for(&mut self, replica: &Replica, node: &Node) -> Result<(), String> {
        let unknown = "its checks are not known: they are too large, or a release before 0.1.4 has registered it";
        let mut entry = EntryDefinition::of(replica).ok_or(unknown)?.into_entry(&replica.instance.unpack());
        // No agent has checked such a replica since this one saved it, however long ago that was.
        let is_from_disk =
            matches!(replica.presence, ReplicaPresence::Departed { at, .. } if at <= self.restoring.began_at);
        for saved in &mut entry.checks {
            if is_from_disk && !Absence::Reboot.keeps_level_of(&saved.check.kind) {
                saved.level = Level::Critical;
            }
        }
        if self.table.instances().len() >= STANDS_IN_BELOW {
            return Err(format!("this agent has {STANDS_IN_BELOW} instances, and takes on no more"));
        }
        let rights = &WriteRights {
            has_token: replica.is_guarded,
            limit: None,
            policy: node.instance_policy(),
            is_holder_only: replica.is_holder_only,
            client: None,
        };
        self.add_saved(entry, ReplicaCause::StandIn, rights).map(drop).map_err(|error| error.to_string())
    }
}

/// Allows one line in [`LOG_EVERY`].
#[derive(Default, Debug)]
struct LogLimit {
    next_at: Time,
}

impl LogLimit {
    fn allows(&mut self, now: Time) -> bool {
        let is_due = now >= self.next_at;
        if is_due {
            self.next_at = now + LOG_EVERY;
        }
        is_due
    }
}

/// Whether this is the replica of a shared instance without a lease.
pub(super) fn is_entry(own: &OwnInstance) -> bool {
    own.is_shared() && Retention::of(own.stated()) == Retention::Lasting
}
