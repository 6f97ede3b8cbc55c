//! The agent's one reading of the view, which all its interfaces share. It knows no protocol.
//!
//! - [`listing`] decides which instances are listed, and which of them get calls.
//! - [`caller`] knows the machine of the client, on which that depends for instances on loopback.
//! - [`metadata`] keeps the private metadata of one interface from the clients of the others.
//! - [`outages`] says which services have no healthy instance, including those that are no longer listed.
//! - [`regions`] says which region a question is about.
//! - [`spellings`] finds services by their name in any case.
//! - [`summaries`] remembers something of every service, and leaves its instances packed.
//! - `packed` decodes instances in passing.
//! - [`memo`] keeps the text or the hash of each instance until it changes.
//! - [`changes`] says which services have changed, and wakes the tasks that wait for them. `report_queues` passes its
//!   reports on to the readers of single services.
//! - [`index`] has the numbers of blocking queries, and [`index_updater`] keeps them current.

pub mod caller;
pub mod changes;
pub mod index;
pub mod index_updater;
pub mod listing;
pub mod memo;
pub mod metadata;
pub mod outages;
pub mod pace;
pub mod packed;
pub mod regions;
mod report_queues;
pub mod spellings;
pub mod summaries;
