//! What an agent states about a shared instance besides its registration, and how long that is kept.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::NamedLease;
use super::overrides::{StatusOverride, WeightOverride};
use super::rank::Rank;
use super::shared_id::{SessionKey, SharedId};
use crate::records::Instance;
use crate::records::limits::{REASON_BYTES_MAX, WEIGHT_MAX};

/// How long a statement about a leased instance is kept. That is as long as the longest planned restart.
pub const BRIEF_KEPT: Duration = Duration::from_secs(600);

/// How long a statement about an instance without a lease is kept.
pub const LASTING_KEPT: Duration = Duration::from_secs(7 * 24 * 3_600);

/// No id of an instance is longer than this, with its namespace and group.
const SUBJECT_BYTES_MAX: usize = 600;

/// A statement counts once more towards the limits for each time that it has this many bytes of text.
const UNIT_BYTES: usize = 128;

/// One write, or one fact that an agent has derived from writes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct RankedStatement {
    /// What it is about.
    pub subject: SharedId,
    /// Its place among all writes.
    pub rank: Rank,
    /// How long it is kept.
    pub retention: Retention,
    /// Whether its agent has checked a token.
    pub has_token: bool,
    /// What it says.
    pub claim: Claim,
    /// Whether the statement is made in doubt. A removal is then lasting only because its agent may not have seen all
    /// instances. With [`Claim::Superseded`], the holder withholds its replica instead of erasing it.
    #[serde(default)]
    pub is_precaution: bool,
}

/// What a statement says. The order of the variants is a part of the wire format.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Claim {
    /// The id was deleted. That ends its registrations and its operator's changes up to this rank.
    Removed,
    /// The same for all ids that begin with the subject.
    PrefixRemoved,
    /// The registrations up to this rank are over. The operator's changes stay.
    Superseded,
    /// A client has closed this session. That removes the ids which it had at this rank.
    SessionClosed(SessionKey),
    /// The registration with this rank was in this session. Only ids with an operator's change need that.
    InSession(Option<SessionKey>),
    /// An operator has set the weight, or has set it back.
    Weight(Option<WeightOverride>),
    /// An operator has begun or ended a maintenance.
    Maintenance(Option<StatedMaintenance>),
    /// An operator has set or ended an override.
    Override(Option<StatusOverride>),
    /// The lasting registration with this rank has vanished with its holder, and may return with it.
    HolderAway,
}

/// A maintenance as all agents read it, whatever their clocks say.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct StatedMaintenance {
    /// The reason, for people.
    pub reason: Arc<str>,
    /// How long after its statement it ends by itself.
    pub for_ms: Option<u64>,
}

/// How long a statement is kept after it was written, or after it last applied to a replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Retention {
    /// For [`BRIEF_KEPT`].
    Brief,
    /// For [`LASTING_KEPT`].
    Lasting,
}

impl Retention {
    /// Both kinds.
    pub const BOTH: [Self; 2] = [Self::Brief, Self::Lasting];

    /// The retention of statements about this instance.
    pub fn of(instance: &Instance) -> Self {
        if NamedLease::of(instance).is_some() { Self::Brief } else { Self::Lasting }
    }
}

/// The place of a statement. Of two statements in one place, only that with the higher rank is kept.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct StatementSlot {
    /// What the statement is about.
    pub subject: SharedId,
    kind: u8,
    variant: u64,
}

impl StatementSlot {
    pub(crate) const fn first_of(subject: SharedId) -> Self {
        Self { subject, kind: 0, variant: 0 }
    }

    /// The key in the journal.
    pub fn text(&self) -> String {
        format!("{}.{}.{:x}", self.subject.hashed(), self.kind, self.variant)
    }
}

impl Claim {
    /// Whether it ends registrations.
    pub const fn is_tombstone(&self) -> bool {
        matches!(self, Self::Removed | Self::PrefixRemoved | Self::Superseded | Self::SessionClosed(_))
    }

    /// Whether it is an operator's change.
    pub const fn is_change(&self) -> bool {
        matches!(self, Self::Weight(_) | Self::Maintenance(_) | Self::Override(_))
    }

    /// Whether it says that no change of its kind holds.
    pub const fn is_end_of_change(&self) -> bool {
        matches!(self, Self::Weight(None) | Self::Maintenance(None) | Self::Override(None))
    }
}

impl RankedStatement {
    /// A statement that holds whatever tokens an agent requires.
    pub fn new(subject: &SharedId, rank: Rank, retention: Retention, claim: Claim) -> Self {
        Self { subject: subject.clone(), rank, retention, has_token: true, claim, is_precaution: false }
    }

    /// The lasting statement that takes the place of this change, and ends it. `None` if this is no change, or is
    /// such a statement already.
    pub fn end_of_change(&self) -> Option<Self> {
        let claim = match self.claim {
            _ if self.claim.is_end_of_change() && self.retention == Retention::Lasting => return None,
            Claim::Weight(_) => Claim::Weight(None),
            Claim::Maintenance(_) => Claim::Maintenance(None),
            Claim::Override(_) => Claim::Override(None),
            _ => return None,
        };
        Some(Self::new(&self.subject, self.rank.edited(), Retention::Lasting, claim))
    }

    /// Its place.
    pub fn slot(&self) -> StatementSlot {
        // A later tombstone cannot stand in for one that is kept for longer, or has more rights.
        let strength = (self.retention as u64) << 1 | u64::from(self.has_token);
        let (kind, variant) = match self.claim {
            Claim::Removed => (0, strength),
            Claim::PrefixRemoved => (1, strength),
            Claim::Superseded => (2, strength),
            Claim::SessionClosed(_) => (3, strength),
            Claim::InSession(_) => (4, self.rank.time_us),
            Claim::Weight(_) => (5, 0),
            Claim::Maintenance(_) => (6, 0),
            Claim::Override(_) => (7, 0),
            Claim::HolderAway => (8, 0),
        };
        StatementSlot { subject: self.subject.clone(), kind, variant }
    }

    /// How much it counts towards the limits.
    pub fn units(&self) -> usize {
        let reason_bytes = if let Claim::Maintenance(Some(one)) = &self.claim { one.reason.len() } else { 0 };
        1 + (self.subject.as_str().len() + reason_bytes) / UNIT_BYTES
    }

    /// Whether its values are within the limits of an instance.
    pub(crate) fn is_valid(&self) -> bool {
        let is_within_limits = match &self.claim {
            Claim::Weight(Some(set)) => set.weight <= WEIGHT_MAX,
            Claim::Maintenance(Some(one)) => one.reason.len() <= REASON_BYTES_MAX,
            _ => true,
        };
        is_within_limits && self.subject.as_str().len() <= SUBJECT_BYTES_MAX
    }
}
