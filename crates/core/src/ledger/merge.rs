//! The rule of merging: what counts of an id, given its replicas and its statements in any order.

use super::replicas::Replica;
use crate::records::shared::Rank;
use crate::records::shared::SessionKey;
use crate::records::shared::{Claim, RankedStatement};

/// All that is known of one id.
pub struct IdHistory<'a> {
    /// The replicas, at all agents.
    pub replicas: &'a [Replica],
    /// The statements about the id, about its prefixes, and about its sessions.
    pub statements: Vec<&'a RankedStatement>,
}

impl<'a> IdHistory<'a> {
    /// The replica that counts: one of the latest registration, unless that has ended. Its end brings no earlier
    /// registration back.
    pub fn winner(&self) -> Option<&'a Replica> {
        self.latest().filter(|replica| self.tombstones_of(replica).next().is_none())
    }

    /// The statements that end this replica.
    pub fn tombstones_of(&self, replica: &Replica) -> impl Iterator<Item = &'a RankedStatement> {
        self.statements.iter().copied().filter(move |statement| ends(statement, replica))
    }

    /// Whether a statement ends a registration without a session that has this rank.
    pub fn ends_rank(&self, rank: Rank) -> bool {
        let is_of_id = |claim: &Claim| claim.is_tombstone() && !matches!(claim, Claim::SessionClosed(_));
        self.statements.iter().any(|one| is_of_id(&one.claim) && rank <= one.rank)
    }

    /// The operator's changes that hold: those after the last removal of the id.
    pub fn changes(&self) -> impl Iterator<Item = &'a RankedStatement> {
        let removed_at = self.statements.iter().filter(|one| self.removes(one)).map(|one| one.rank).max();
        self.statements.iter().copied().filter(move |one| one.claim.is_change() && Some(one.rank) > removed_at)
    }

    /// The session that statements name for the id at this rank, with the rank of the last such statement.
    pub fn stated_session_at(&self, rank: Rank) -> Option<(Rank, Option<SessionKey>)> {
        let stated = self.statements.iter().filter(|one| one.rank <= rank).filter_map(|one| match one.claim {
            Claim::InSession(session) => Some((one.rank, session)),
            _ => None,
        });
        stated.max()
    }

    /// Whether this very tombstone ends an operator's change. Another one may be news that is not complete yet.
    pub(super) fn ends_change(&self, tombstone: &RankedStatement, change: &RankedStatement) -> bool {
        let is_set = change.claim.is_change() && !change.claim.is_end_of_change();
        is_set && change.rank <= tombstone.rank && self.removes(tombstone)
    }

    /// Whether no later statement places the id in another session than this one does.
    pub(super) fn is_last_session(&self, stated: &RankedStatement) -> bool {
        let mut later = self.statements.iter().filter(|one| one.rank > stated.rank);
        !later.any(|one| matches!(one.claim, Claim::InSession(_)) && one.claim != stated.claim)
    }

    /// Whether this statement tells which session had the id when one of its sessions was closed.
    pub(super) fn decides_a_closing(&self, stated: &RankedStatement) -> bool {
        let mut closings = self.statements.iter().filter(|one| matches!(one.claim, Claim::SessionClosed(_)));
        closings.any(|closing| self.stated_session_at(closing.rank).is_some_and(|(rank, _)| rank == stated.rank))
    }

    /// Of the replicas of one registration, a served one comes before a silent one, and a second opinion before the
    /// stand-in that needs it.
    fn latest(&self) -> Option<&'a Replica> {
        self.replicas.iter().max_by_key(|replica| {
            (
                replica.rank,
                !replica.has_departed(),
                replica.is_served(),
                !replica.needs_second_opinion,
                replica.seniority(),
            )
        })
    }

    /// Whether the id was gone after this statement. A session takes along only the ids that were still its own.
    fn removes(&self, statement: &RankedStatement) -> bool {
        let is_meant = match statement.claim {
            Claim::Removed | Claim::PrefixRemoved => true,
            Claim::SessionClosed(session) => self.session_at(statement.rank) == Some(session),
            _ => false,
        };
        is_meant && self.latest().is_none_or(|replica| replica.rank > statement.rank || has_right(statement, replica))
    }

    fn session_at(&self, rank: Rank) -> Option<SessionKey> {
        let of_replicas = self
            .replicas
            .iter()
            .filter(|replica| replica.rank <= rank)
            .map(|replica| (replica.rank, replica.session()));
        of_replicas.chain(self.stated_session_at(rank)).max()?.1
    }
}

/// Whether a statement about the id, a prefix or a session of a replica ends that replica.
pub(super) fn ends(statement: &RankedStatement, replica: &Replica) -> bool {
    let is_meant = match &statement.claim {
        Claim::SessionClosed(session) => replica.session() == Some(*session),
        claim => claim.is_tombstone(),
    };
    is_meant && replica.rank <= statement.rank && has_right(statement, replica)
}

const fn has_right(statement: &RankedStatement, replica: &Replica) -> bool {
    statement.has_token || !replica.is_guarded
}
