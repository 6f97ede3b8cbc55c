//! The rules for agents of earlier releases, and for what they have saved.
//!
//! This file is about agents of 0.1.2, which read no statements. They withdraw a copy that a later one replaces, but
//! must be asked to withdraw one that was removed: a *stray* copy.

mod horizons;
mod rollback;
mod unranked;

use std::collections::BTreeSet;

use crate::ledger::{AgentLedger, Removal, WriteRefusal};
use crate::{AgentWrites, LocalServiceError, WriteRights, WriteTicket};
use tidings_core::ledger::{IdHistory, KnownCopy, NamedLease, Rank, Retention, SharedId};
use tidings_core::own::CopyWithdrawal;
use tidings_core::records::Instance;

/// A removed copy at a holder of an earlier release.
#[derive(Clone, Debug)]
pub struct StrayCopy {
    /// The copy.
    pub copy: KnownCopy,
    /// Whether a token was checked for its removal. The request to the holder has the same rights.
    pub has_token: bool,
}

impl StrayCopy {
    /// `None` unless a statement ends the copy.
    fn of(copy: &KnownCopy, history: &IdHistory<'_>) -> Option<Self> {
        let has_token = history.endings_of(copy).map(|ending| ending.has_token).max()?;
        Some(Self { copy: copy.clone(), has_token })
    }
}

/// What an agent knows of the copies at such holders.
#[derive(Default, Debug)]
pub(crate) struct OldHolders {
    /// The ids that have a removed copy there.
    stray: BTreeSet<SharedId>,
    unranked: unranked::UnrankedEntries,
    pub(crate) has_news: bool,
    /// The ranks of the operators' changes that were in the journal at the start, until the copies are restored.
    pub(crate) saved_changes: BTreeSet<Rank>,
    /// Whether the journal had a version vector. If not, an agent of 0.1.3 or earlier has written it.
    pub(crate) has_saved_contact: bool,
}

impl AgentLedger {
    /// Whether there may be new [stray copies](Self::stray_copies) since the last call.
    pub fn take_news_of_strays(&mut self) -> bool {
        std::mem::take(&mut self.old_holders.has_news)
    }

    /// The ended copies at holders of earlier releases. This agent must ask those to withdraw them.
    pub fn stray_copies(&mut self) -> Vec<StrayCopy> {
        let mut ids = std::mem::take(&mut self.old_holders.stray);
        ids.retain(|id| !self.stray_copies_of(id).is_empty());
        let copies = ids.iter().flat_map(|id| self.stray_copies_of(id)).collect();
        self.old_holders.stray = ids;
        let mut copies = if self.is_keeper() { copies } else { Vec::new() };
        copies.extend(self.stray_unranked_entries());
        copies
    }

    fn stray_copies_of(&self, id: &SharedId) -> Vec<StrayCopy> {
        let unbound = self.ledger.copies.of(id).iter().filter(|copy| copy.is_answered_for() && !copy.is_holder_bound);
        unbound.filter_map(|copy| StrayCopy::of(copy, &self.ledger.history(id))).collect()
    }

    pub(crate) fn look_for_strays(&mut self, id: &SharedId) {
        if !self.stray_copies_of(id).is_empty() {
            self.old_holders.has_news |= self.old_holders.stray.insert(id.clone());
        }
    }

    /// Such a holder makes an operator's change in its copy alone. The change must outlast that copy.
    pub(crate) fn state_changes_of_old_holder(&mut self, id: &SharedId, before: &KnownCopy) {
        if !before.is_holder_bound {
            let before = before.instance.unpack();
            let rank = self.rank_to_remove(&before).edited();
            for statement in self.unstated_changes(id, &before, rank) {
                self.state(statement);
            }
        }
    }

    fn state_withdrawal(&mut self, id: SharedId, copy: &Instance, which: CopyWithdrawal) -> Result<(), WriteRefusal> {
        let counts = self.current(&id).is_none_or(|current| current.rank <= Rank::of(copy));
        match NamedLease::of(copy).and_then(|lease| lease.session).filter(|_| which.closes_session) {
            Some(session) => self.close_session(session, true)?,
            None if counts => self.remove(&[Removal::Id(id, Retention::of(copy))], self.rank_to_remove(copy), true)?,
            None => self.supersede(copy),
        }
        Ok(())
    }
}

impl AgentWrites {
    /// Does what such an agent means when it asks this one to withdraw a copy. It also asks for copies that were
    /// replaced, and its next registration ranks by its own clock. So the statement ends no later registration.
    pub fn withdraw_copy(
        &mut self,
        copy: &Instance,
        which: CopyWithdrawal,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        let id = SharedId::of(copy).ok_or_else(|| LocalServiceError::unknown(&copy.id))?;
        self.check_access(Some(&copy.id), rights)?;
        self.state(&copy.id, |ledger| ledger.state_withdrawal(id, copy, which))
    }
}
