//! What the records of agents say about shared instances: ids, ranks, statements, and the private metadata of a
//! replica. The [ledger](crate::ledger) decides what follows from them.

mod details;
pub mod metadata;
mod overrides;
mod page;
mod rank;
mod seen;
mod shared_id;
mod statement;

pub use details::NamedLease;
pub use overrides::{StatusOverride, WeightOverride};
pub use page::{
    AgentNotice, GUESTS_MAX, HEADER_PAGE, LedgerHeader, LedgerPage, MachineOrder, Maintenance, PAGES_MAX,
    REPEATED_ORDERS_MAX, SyncState,
};
pub(crate) use rank::RANK_TIME_MAX_US;
pub use rank::Rank;
pub use seen::VersionVector;
pub use shared_id::{IdSpace, SessionKey, SharedId};
pub use statement::{BRIEF_KEPT, Claim, LASTING_KEPT, RankedStatement, Retention, StatedMaintenance, StatementSlot};
