//! Takes on the instances without a lease whose holder has left, has failed, or is cut off.

use std::sync::Arc;
use std::time::Duration;

use super::registering::CopyCause;
use super::{Admission, AgentWrites, LOCAL_INSTANCES_MAX};
use crate::SERVICES_LOG;
use crate::entry_definition::EntryDefinition;
use crate::error::LocalServiceError;
use tidings_core::ledger::metadata::GUARDED;
use tidings_core::ledger::{KnownCopy, Rank, Retention};
use tidings_core::node::{Node, OWN_CHANGES_PER_SECOND};
use tidings_core::own::OwnInstance;
use tidings_core::records::{Instance, Key};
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
    /// Whether this agent requires a token for changes.
    requires_token: bool,
    /// When the log may next tell of an entry that was taken on, and of one that was not.
    next_line_at: [Time; 2],
}

/// # Entries of other agents
impl AgentWrites {
    /// Notes whether this agent requires a token for changes.
    pub const fn set_requires_token(&mut self, requires_token: bool) {
        self.taking_on.requires_token = requires_token;
    }

    /// Checks that a client of this agent may change an instance here. An entry that was registered with a token needs
    /// one still, although this agent may require none.
    pub fn check_protection(&self, id: &Key) -> Result<(), LocalServiceError> {
        self.own.get(id).filter(|own| self.is_taken_on(own)).map_or(Ok(()), |own| self.check_guard(own.stated()))
    }

    pub(super) fn check_guard(&self, entry: &Instance) -> Result<(), LocalServiceError> {
        if self.taking_on.requires_token || !entry.meta.contains_key(GUARDED) {
            return Ok(());
        }
        let owner = self.member_name(Rank::of(entry).writer);
        Err(LocalServiceError::GuardedElsewhere { id: entry.id.clone(), owner })
    }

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
        let admit = |_: &Self, instance: &Instance| {
            let allowed = node.check_own_instance(&Arc::new(instance.clone()));
            allowed.map_err(|forbidden| LocalServiceError::Forbidden { why: forbidden.to_string() })
        };
        let admission = Admission { admit: &admit, is_guarded: copy.is_guarded, is_holder_only: copy.is_holder_only };
        self.add_saved(entry, CopyCause::StandIn, admission).map(drop).map_err(|error| error.to_string())
    }

    fn may_log(&mut self, kind: usize) -> bool {
        let (now, next_at) = (self.now(), &mut self.taking_on.next_line_at[kind]);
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
