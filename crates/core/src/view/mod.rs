//! The view: immutable snapshots of all services and members, which readers load without a lock and without waiting. It
//! is built from events, and depends neither on the node nor on sockets.
//!
//! Instances stay packed until their service is first read. That reader decodes its snapshot. The writer notices this
//! at the next change, and from then on publishes decoded snapshots of that service.

mod call_results;
pub mod calls;
mod directory;
mod entries;
mod failover;
mod lists;
mod machine;
mod owned;
mod owners;
mod packed_entry;
mod reader;
mod regions;
mod reused_addresses;
pub mod scope;
mod selections;
pub mod self_preservation;
mod serialize;
mod snapshot;
pub mod sorted;
mod stand_in;
mod status;
mod whole_weights;
mod writer;

pub use call_results::{CALLS_WINDOW, CallCounters, CallMisses, CallTally, CallTrouble, NO_INSTANCE, RecentCalls};
pub use directory::{ServiceSlot, SlotListener};
pub use failover::FAILOVER_RETURN_AFTER;
pub use lists::Instances;
pub use machine::{CallerMachine, OwnBridges, OwnMachine, is_within};
pub use packed_entry::PackedEntry;
pub use reader::{LookupError, Members, ViewControl, ViewReader};
pub use selections::{Chooser, SelectionCounts};
pub use snapshot::{Diff, KeepReason, Service, ServiceInstance, UnhealthyReason};
pub use status::{Status, StopReason};
pub use writer::{Sizes, View};

#[cfg(test)]
mod tests;
