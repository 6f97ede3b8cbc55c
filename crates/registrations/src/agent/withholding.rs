//! The entries that an agent keeps for the operator, but does not publish.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::answers::Promise;
use super::registering::ReplicaCause;
use super::{AgentWrites, WriteTicket};
use crate::SERVICES_LOG;
use crate::entry_definition::EntryDefinition;
use crate::error::LocalServiceError;
use crate::rights::WriteRights;
use crate::saved::{SavedInstance, WithheldCause};
use tidings_core::effect::Report;
use tidings_core::ledger::{Rank, Replica, SharedId};
use tidings_core::node::Node;
use tidings_core::records::Key;
use tidings_core::time::Time;

/// The time between two scans for withheld ids that clients have written since.
const SCAN_EVERY: Duration = Duration::from_secs(1);

/// The batch size of one scan, small enough not to hold up the member.
const SCAN_BATCH: usize = 1_024;

#[derive(Default, Debug)]
pub(super) struct Withholding {
    pub(super) entries: BTreeMap<Key, SavedInstance>,
    unsaved: BTreeSet<Key>,
    /// An entry that is not logged yet.
    pub(super) unlogged: Option<Key>,
    next_scan_at: Time,
    next_key: Option<Key>,
}

impl Withholding {
    pub(super) fn take_unsaved(&mut self) -> Vec<(Key, Option<SavedInstance>)> {
        let ids = std::mem::take(&mut self.unsaved);
        ids.into_iter().map(|id| (id.clone(), self.entries.get(&id).cloned())).collect()
    }
}

/// # Withheld entries
impl AgentWrites {
    /// The entries that were probably removed while this agent was away, or whose holder was revoked.
    pub fn withheld(&self) -> impl Iterator<Item = &SavedInstance> {
        self.withholding.entries.values()
    }

    /// Registers a withheld entry anew, with its checks.
    pub fn register_withheld(&mut self, id: &Key, rights: &WriteRights) -> Result<WriteTicket, LocalServiceError> {
        let entry = self.withholding.entries.get(id).ok_or_else(|| LocalServiceError::unknown(id))?;
        entry.instance.iter().try_for_each(|instance| self.check_token(instance, rights))?;
        let promise =
            self.add_saved(entry.clone(), ReplicaCause::Registration, &WriteRights { client: None, ..rights.clone() })?;
        Ok(self.answer_after_save(promise))
    }

    /// Erases a withheld entry.
    pub fn discard_withheld(&mut self, id: &Key) -> Result<WriteTicket, LocalServiceError> {
        self.withholding.entries.get(id).ok_or_else(|| LocalServiceError::unknown(id))?;
        self.set_withheld(id, None);
        Ok(self.answer_after_save(Promise::default()))
    }

    pub(super) fn set_withheld(&mut self, id: &Key, entry: Option<SavedInstance>) {
        match entry {
            Some(entry) => {
                self.withholding.entries.insert(id.clone(), entry);
                self.withholding.unlogged = Some(id.clone());
            }
            None => drop(self.withholding.entries.remove(id)),
        }
        if self.has_disk() {
            self.withholding.unsaved.insert(id.clone());
            self.saving.note_withheld(self.now());
        }
    }

    /// Call this before the ledger reads the reports, which take the replicas away.
    pub(super) fn withhold_entries_of_revoked(&mut self, node: &Node, reports: &[Report]) {
        for report in reports {
            let Report::Down { owner, instance, .. } = report else { continue };
            if !instance.is_shared() || !node.is_revoked(*owner) {
                continue;
            }
            let record = instance.unpack();
            if self.ledger.end_entry_of_revoked(*owner, &record) {
                self.withhold_entry_of_revoked(&Replica::new(*owner, instance.clone(), &record));
            }
        }
    }

    fn withhold_entry_of_revoked(&mut self, replica: &Replica) {
        let mut entry = EntryDefinition::of(replica).unwrap_or_default().into_entry(&replica.instance.unpack());
        entry.withheld = Some(WithheldCause { holder: self.member_name(replica.holder), is_revoked: true });
        self.set_withheld(replica.instance.id(), Some(entry));
    }

    pub(super) fn withhold_own(&mut self, id: &Key) {
        // A stand-in has withheld the entry of a revoked holder before it reconciles its own replica.
        let known = self.withholding.entries.get(id).and_then(|entry| entry.withheld.clone());
        let cause = known.unwrap_or_else(|| WithheldCause { holder: self.setup.name.to_string(), is_revoked: false });
        self.set_withheld(id, self.saved_row(id).map(|row| SavedInstance { withheld: Some(cause), ..row }));
    }

    /// Drops the entries whose id a client has registered or removed since, and warns of new ones.
    pub(super) fn follow_withheld(&mut self) {
        if self.withholding.entries.is_empty() || self.now() < self.withholding.next_scan_at {
            return;
        }
        self.withholding.next_scan_at = self.now() + SCAN_EVERY;
        let first = self.withholding.next_key.take().unwrap_or_else(Key::member);
        let mut entries = self.withholding.entries.range(first..).map(|(_, entry)| entry);
        let decided = entries.by_ref().take(SCAN_BATCH).filter(|entry| self.is_decided_by_client(entry));
        let decided: Vec<_> = decided.map(|entry| entry.id.clone()).collect();
        self.withholding.next_key = entries.next().map(|entry| entry.id.clone());
        for id in &decided {
            self.set_withheld(id, None);
        }
        let count = self.withholding.entries.len();
        if let Some(id) = self.withholding.unlogged.take().filter(|_| count > 0) {
            tracing::warn!(target: SERVICES_LOG, such_as = %id, "{count} instances are withheld: they were probably \
                removed while this agent was out of touch, or their holder was revoked; `tidings withheld` lists \
                them, `tidings withheld register` registers them again, and `tidings withheld discard` erases them");
        }
    }

    /// A registration here ends the withholding only after its save, so that a crash cannot lose both.
    fn is_decided_by_client(&self, entry: &SavedInstance) -> bool {
        let Some((id, rank)) = entry.instance.as_ref().and_then(|one| Some((SharedId::of(one)?, Rank::of(one)))) else {
            return false;
        };
        let is_served =
            |replica: &Replica| replica.rank > rank || (replica.rank == rank && replica.holder != self.own.me());
        self.ledger.current(&id).is_some_and(is_served) || self.ledger.is_removed_by_client(&id, rank)
    }
}
